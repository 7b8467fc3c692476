/* clog: a replicated commit log, from C programs. Link with libclog: pkg-config --cflags --libs clog.
 *
 * All calls wait for what they ask for, at most as long as the options say. A handle may be used by any thread, one at a time;
 * several handles are independent. Nothing runs between calls: connections that end meanwhile are made anew by the next one.
 * A handle does not go along to the child of a fork. The process's signals are left alone.
 *
 * Calls return 0 or a negative errno, as docs/reference/errors.md has them. Of an append it is either refused, and nothing was
 * appended, or unknown (clog_unknown): then it may yet be found in the log, and is not to be sent again blindly. What breaks
 * on the way is tried again by the library itself, and is appended once.
 *
 * A handle belongs to the cluster that it was opened on. Once a restore or a recovery has replaced that, every call fails with
 * -EREMCHG (refused): close the handle, open a new one, and check the offsets that you remember. An append that was in
 * progress then has an unknown outcome. */
#ifndef CLOG_CLIENT_LIB_CLOG_H
#define CLOG_CLIENT_LIB_CLOG_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CLOG_RECORD_SIZE_MAX 1044480u /* bytes in a record */
#define CLOG_BATCH_COUNT_MAX 65536u   /* records in one append; */
#define CLOG_BATCH_SIZE_MAX 900000u   /* bytes of them, if they are more than one */
#define CLOG_HEADERS_MAX 64u          /* of a record */
#define CLOG_ANYWHERE UINT64_MAX      /* as an expected offset: any */
#define CLOG_SENTENCE_SIZE 512u       /* bytes of a sentence, its NUL included */

/* A log that is open. */
struct clog_log;

/* Copied. Without TLS a token goes only to this machine, unless servers begins with "plaintext://". The client then uses only
 * those servers, and discovers no others. Where a message mentions --tls, it means tls_folder. */
struct clog_options {
	const char *servers;    /* HOST:PORT[,HOST:PORT...]: where to begin */
	const char *tls_folder; /* ca.pem, and cert.pem and key.pem where there are any; NULL: no TLS */
	const char *token_file; /* a token, which others may not read; NULL: none */
	uint32_t deadline_ms;   /* in which a call is answered; 0: 10,000 */
};

/* Opens the log "log": waits until a server has told its state. Where it fails, the sentence says why, if it is not NULL. -EINVAL,
 * -ENOMEM, -EACCES (a key or token that others can read, or who one says to be is not let in), -EHOSTUNREACH, -EPROTO, or the
 * file system's errors. */
int clog_open(struct clog_log **log, const struct clog_options *options, char sentence[CLOG_SENTENCE_SIZE]);
/* The same for the log of that name. Also -ENOENT. Once that log is removed, calls about it fail with -EIDRM, even if another
 * is created under its name. */
int clog_open_log(struct clog_log **log, const struct clog_options *options, const char *name,
                  char sentence[CLOG_SENTENCE_SIZE]);
/* NULL is allowed. */
void clog_close(struct clog_log *log);

/* What was wrong when the last call failed, for a person: which server, and what it said; may be empty. Valid until the next
 * call. */
const char *clog_sentence(const struct clog_log *log);
/* The name of that cause, for a program: "NO_SUCH_KEY". docs/reference/errors.md lists them. Static; empty if the last
 * call has succeeded, or the cause has no name. Later versions may give a more exact name. */
const char *clog_refusal(const struct clog_log *log);
/* Whether an append that failed so may yet be found in the log: 1 or 0. */
int clog_unknown(int error);

/* ---- Append ---- */

/* Bytes of the caller's. */
struct clog_bytes {
	const void *data;
	size_t size;
};

/* Appends a record; returns when it is on disk at a quorum, with its offset, if that is not NULL. Refused: -EMSGSIZE, -EACCES,
 * -ENOSPC, -EHOSTUNREACH, -ESHUTDOWN, -ENOMEM, -ENODATA (the log is compacted, and the record has no key), -EDQUOT
 * (the log has reached its cap). Unknown:
 * -ETIMEDOUT, -ECONNABORTED. */
int clog_append(struct clog_log *log, const void *data, size_t size, uint64_t *offset);
/* The same if the record gets the offset `expected`. Refused besides: -EEXIST (there is a record), -ENXIO (the log does not
 * reach to there). */
int clog_append_at(struct clog_log *log, uint64_t expected, const void *data, size_t size);
/* Appends records under consecutive offsets, of which the first is given, all or none. -EINVAL: there are none, or more than
 * CLOG_BATCH_COUNT_MAX; -EMSGSIZE. */
int clog_append_many(struct clog_log *log, const struct clog_bytes *records, size_t count, uint64_t *first_offset);

/* In a key and in a header's value, NULL data means null, which differs from empty. */
struct clog_header {
	struct clog_bytes name, value;
};

enum {
	CLOG_NULL_VALUE = 1, /* the record's value is null, not just empty: a tombstone */
	CLOG_NEWLINE = 2     /* joined views, such as the file `stream`, show a newline after the value */
};

/* What a record may carry besides its value, at most 64 KiB in all. All zeros: nothing. To copy a record, pass its attributes on
 * unchanged. */
struct clog_attributes {
	struct clog_bytes key;
	const struct clog_header *headers; /* names may repeat, and keep their order */
	size_t header_count;
	uint64_t time_ns; /* the producer's, in ns since 1970; 0: none */
	unsigned flags;
};

/* As clog_append_many, with attributes for each record, unless that is NULL. They count towards CLOG_BATCH_SIZE_MAX, with 4 more
 * bytes a record. Unless `expected` is CLOG_ANYWHERE, the first record must get that offset, as for clog_append_at. Refused
 * besides: -E2BIG (a record's attributes), -EINVAL (an unknown flag, or CLOG_NULL_VALUE with bytes or CLOG_NEWLINE),
 * -EPROTONOSUPPORT (a member needs an upgrade). The header clog.due, such as "10m" or "2026-12-18T09:00Z", keeps a record
 * from workers until then: -EDOM (it is malformed), -ERANGE (the log's retention would drop the record before). */
int clog_append_with(struct clog_log *log, uint64_t expected, const struct clog_bytes *records,
                     const struct clog_attributes *attributes, size_t count, uint64_t *first_offset);
/* As clog_append_with, but safe to call again after an unknown outcome, also from another process. Within the cluster's
 * window, five minutes by default, a call with the same log, credential, id, records and attributes gets the first
 * one's offset, and appends nothing. *repeated is then 1, and else 0; it may be NULL. An id has 1 to 255 bytes
 * (-EINVAL). Refused besides: -ENOPROTOOPT (ids are off), -ETOOMANYREFS (the window has too many), -EREMOTEIO (the
 * cluster's list of them is damaged). */
int clog_append_once(struct clog_log *log, struct clog_bytes id, const struct clog_bytes *records,
                     const struct clog_attributes *attributes, size_t count, uint64_t *first_offset, int *repeated);

/* ---- Read ---- */

struct clog_record {
	uint64_t offset;
	uint64_t term;    /* of Raft, in which it was appended */
	uint64_t time_ns; /* when it was appended, in ns since 1970 */
	const void *data; /* until the handle's next call */
	size_t size;      /* bytes */
};

/* Reads a record. -ENOENT: it is not there yet; -ESTALE: it was trimmed; -EIO: its bytes fail their checksum there; -EACCES,
 * -EHOSTUNREACH. */
int clog_read(struct clog_log *log, uint64_t offset, struct clog_record *record);
/* Reads the record at *offset, and waits for it where it is to come: at most timeout_ms, or for ever where that is negative.
 * Moves *offset to the next one. -EAGAIN: it has not come in time. -ESTALE: it was trimmed; *offset is then the first that is
 * kept. Others leave *offset as it was, and may be tried again: one who follows goes on so over a failure of servers.
 * A handle's first such call may take a round trip, of at most 250 ms, to learn where the log ends. */
int clog_next(struct clog_log *log, uint64_t *offset, int timeout_ms, struct clog_record *record);
/* The same, but it also gives the records that compaction has kept below the log's first offset. Their offsets have gaps, so
 * it gives the first record at or above *offset. */
int clog_next_kept(struct clog_log *log, uint64_t *offset, int timeout_ms, struct clog_record *record);
/* The attributes of the record that the last call gave; empty if it gave none. Never NULL, and valid as long as its data. */
const struct clog_attributes *clog_read_attributes(struct clog_log *log);
/* Where the log begins, and the offset of the record to come: no older than the call, by the leader. Each may be NULL.
 * -EHOSTUNREACH where there is none. */
int clog_ends(struct clog_log *log, uint64_t *first_offset, uint64_t *next_offset);
/* Gives the offset of the first record appended at or after a time, in ns since 1970, or else of the record to come. */
int clog_seek(struct clog_log *log, uint64_t time_ns, uint64_t *offset);

/* ---- Manage logs ---- */

/* Changes need the right to admin the log (-EACCES). Like an append, one that fails is refused or unknown. */

/* Drops the records below an offset. -EINVAL: it is past the end; -EPERM: the log is compacted, without expire_keys. */
int clog_trim(struct clog_log *log, uint64_t offset);
/* From now on the log keeps at most so many bytes, for at most so long; 0: no limit. */
int clog_retain(struct clog_log *log, uint64_t bytes, uint64_t age_ns);
/* These set one limit, or lift it with 0, and keep the other. -EPROTONOSUPPORT: the member needs an upgrade. Like
 * clog_retain they refuse (-EINVAL) an age that is not longer than the delay of a reader without keep. */
int clog_retain_bytes(struct clog_log *log, uint64_t bytes);
int clog_retain_age(struct clog_log *log, uint64_t age_ns);
/* Sets the size at which the log refuses appends with -EDQUOT; 0 removes the cap. No other call changes it. A cluster's
 * first cap raises its level (-EPROTONOSUPPORT: a member needs an upgrade). */
int clog_cap(struct clog_log *log, uint64_t bytes);
/* Sets whether trims and retention drop only whole parts, as log shippers need. */
int clog_whole_parts(struct clog_log *log, int on);
/* Sets whether the log is compacted: it keeps each key's current value, and takes only records with a key. Its retention then
 * limits only the history. Turning this on raises the cluster's format (-EPROTONOSUPPORT: a member needs an upgrade). */
int clog_compact(struct clog_log *log, int on);
/* Sets whether the retention and trims of a compacted log drop current values, too. */
int clog_expire_keys(struct clog_log *log, int on);
/* Read or set any on/off setting by the name of its file in the mount, such as "append_time" or "paused": one of the log,
 * or of its named reader unless `reader` is NULL. Reading needs the right to read or to admin. -EINVAL: there is no such
 * flag; -ENOENT: there is no such reader. Setting can also fail as the flag's own call does. */
int clog_flag(struct clog_log *log, const char *reader, const char *flag, int *on);
int clog_set_flag(struct clog_log *log, const char *reader, const char *flag, int on);
/* Compacts the log now, up to its last record or to its slowest reader. Waits until that is done, even past the deadline,
 * and gives the log's new first offset, unless that is NULL. -EMEDIUMTYPE: the log is not compacted; -EIO: a damaged record
 * stops it; -ENOSPC; -ETXTBSY: a reader keeps a value readable that was replaced or removed before the call (an older
 * server cannot tell). It is safe to repeat. */
int clog_compact_now(struct clog_log *log, uint64_t *first_offset);

/* The next three take any handle of the cluster. clog_open gives one to whoever has a right on some log. */

/* Creates a log. -EEXIST, -EINVAL (the name), -EMLINK (there are 10,000), -EPROTONOSUPPORT (a member needs an upgrade). */
int clog_create(struct clog_log *log, const char *name);
/* Removes a log that is trimmed to its end. -ENOENT, -ENOTEMPTY, -EBUSY (it is a dead-letter log), -EPERM (it is "log"). */
int clog_remove(struct clog_log *log, const char *name);

/* Later versions may add fields at the end. */
struct clog_info {
	const char *name;
	uint64_t first_offset, next_offset;
	uint64_t bytes;                   /* of the records that are kept */
	uint64_t retain_bytes, retain_ns; /* 0: no limit */
	int whole_parts;
	int compact, expire_keys;
	uint64_t start_offset;           /* where clog_next_kept may begin */
	uint64_t kept_count, kept_bytes; /* of the records below first_offset that compaction has kept */
	uint64_t cap;                    /* 0: none */
};
/* Calls each(info, arg) for every log on which the caller has some right, in no particular order; the cluster may have others.
 * info is borrowed for that call, which must not use the handle. A result other than 0 ends the listing and is returned. */
int clog_list(struct clog_log *log, int (*each)(const struct clog_info *info, void *arg), void *arg);

/* ---- Keys ---- */

/* In a compacted log, a key's value is the last record with that key, and its version is that record's offset. These calls are
 * linearizable. Reading needs the right to read, and changing to produce; a condition, an append and a rename need both.
 * Those that look a key up also fail with -EMEDIUMTYPE (the log is not compacted), -ENOBUFS (it has too many keys) or -EIO. */

enum { CLOG_STALE = 1 /* a read does not ask the leader: it may miss recent changes, but none of this handle's */ };

/* Gives a key's value, with its version as the offset. clog_read_attributes has its headers. -ENOENT: there is no such key. */
int clog_key_get(struct clog_log *log, struct clog_bytes key, unsigned flags, struct clog_record *record);

/* Later versions may add fields at the end. */
struct clog_key_info {
	struct clog_bytes key;
	uint64_t version;
	uint64_t time_ns; /* when the value was appended, in ns since 1970 */
	uint64_t size;    /* bytes of the value */
	/* The listing has seen all records below this offset. It grows in a long listing, so follow the changes from the
	 * first key's. */
	uint64_t as_of;
};
/* Calls each(info, arg) for every key that begins with the prefix, in the order of their bytes. info is borrowed for that call,
 * which may use the handle. A result other than 0 ends the listing and is returned. */
int clog_key_list(struct clog_log *log, struct clog_bytes prefix, unsigned flags,
                  int (*each)(const struct clog_key_info *info, void *arg), void *arg);

/* A change has a condition: the version that the key must have (0 is one, too), or one of these. */
#define CLOG_KEY_ANY UINT64_MAX           /* none */
#define CLOG_KEY_ABSENT (UINT64_MAX - 1)  /* the key must not exist */
#define CLOG_KEY_PRESENT (UINT64_MAX - 2) /* it must exist: -ENOENT */

/* The tag of the value with this version and time, as in clog_record or clog_key_info. It is a condition like the
 * version, but does not recur after a restore or a recovery, or in a new log of the same name. Use it if it may
 * outlive the handle. */
uint64_t clog_key_tag(uint64_t version, uint64_t time_ns);

/* Like an append, a change happens once, also over a failover, and one that fails is refused or unknown. It sets *version,
 * unless that is NULL: to the new version or, with -EEXIST (a condition has failed), to the one that it found, which may be
 * CLOG_KEY_ABSENT. -EAGAIN: other writers of the key came between too often. */

/* Sets a key's value. attributes may be NULL; their key is ignored. This loop increments a counter, however many processes run
 * it at once:
 *
 *     const struct clog_bytes name = {"visits", 6};
 *     int status;
 *     do {
 *         uint64_t count = 0;
 *         status = clog_key_get(log, name, 0, &record);
 *         if (status != 0 && status != -ENOENT)
 *             return 1;
 *         if (status == 0 && record.size == sizeof count)
 *             memcpy(&count, record.data, sizeof count);
 *         count++;
 *         status = clog_key_put(log, name, (struct clog_bytes){&count, sizeof count}, NULL,
 *                               status == 0 ? record.offset : CLOG_KEY_ABSENT, NULL);
 *     } while (status == -EEXIST);
 */
int clog_key_put(struct clog_log *log, struct clog_bytes key, struct clog_bytes value,
                 const struct clog_attributes *attributes, uint64_t condition, uint64_t *version);
/* Adds to the end of a key's value, or creates the key. Concurrent calls lose nothing. */
int clog_key_append(struct clog_log *log, struct clog_bytes key, struct clog_bytes value, uint64_t condition,
                    uint64_t *version);
/* Removes a key; the version is that of its tombstone. */
int clog_key_remove(struct clog_log *log, struct clog_bytes key, uint64_t condition, uint64_t *version);
/* Moves a value and its headers to another key, atomically. -ENOENT: there is no such key; -EINVAL: the keys are the same. */
int clog_key_rename(struct clog_log *log, struct clog_bytes key, uint64_t condition, struct clog_bytes new_key,
                    uint64_t new_condition, uint64_t *version);

/* ---- Named readers ---- */

/* A reader remembers its place in a log: the offset of the first record that is not handled yet.
 * docs/reference/rights.md says which right each of these calls needs. -ENOENT: there is no such reader. */

/* Creates one at the offset, or at the log's first if that is higher. As clog_create; -EINVAL also past the end. */
int clog_reader_create(struct clog_log *log, const char *name, uint64_t offset);
/* Sets its place, also while it is open. -EINVAL: past the end. */
int clog_reader_move(struct clog_log *log, const char *name, uint64_t offset);
/* Sets whether retention spares the records that it has not handled. */
int clog_reader_keep(struct clog_log *log, const char *name, int keep);
/* Pauses it, or resumes it. While it is paused nobody gets new records; those in hand can still be acknowledged. This needs the
 * right to admin the log. A cluster's first pause or skip raises its format. -EBUSY: a Kafka group holds the reader. */
int clog_reader_pause(struct clog_log *log, const char *name, int paused);
/* Makes one record done without handling it, also while somebody has it. -EINVAL: it is not there yet; -EBUSY likewise;
 * -EOVERFLOW: the reader remembers too many single records. */
int clog_reader_skip(struct clog_log *log, const char *name, uint64_t offset);
/* Removes it, also while it is open. */
int clog_reader_remove(struct clog_log *log, const char *name);

/* Later versions may add fields at the end. */
struct clog_reader_info {
	const char *name;
	uint64_t offset;
	int keep;
	int paused;
	uint64_t lag;     /* records that the log keeps and that are not handled */
	uint64_t skipped; /* records that trims, retention or a skip took before they were handled */
	/* Each of these is -1 if it is not known, as at a server of an older version. */
	int64_t workers;   /* that have a record or wait for one, and 1 for a process or group that holds the reader */
	int64_t in_flight; /* records that workers have */
	int64_t failing;   /* records that have failed and are not done */
	int64_t dead;      /* records that wait in its dead-letter log; -1 also if that log is hidden from the caller */
	int64_t age_ms;    /* of its oldest unhandled record, less its delay; 0: no record is due */
	int64_t waiting;   /* the failing records, and those that were put off or have a due time */
};
/* As clog_list, for the log's readers, sorted by name. */
int clog_reader_list(struct clog_log *log, int (*each)(const struct clog_reader_info *info, void *arg), void *arg);

/* An open reader. One process in the cluster gets its records at a time; the others wait, and take over when that one closes it,
 * dies or is cut off. Unlike a log's handle it has a thread, with all signals blocked, which holds the reader between calls.
 * It gets every record at once: only a clog_worker waits for due times, delays and retry pauses. A consumer looks like this:
 *
 *     struct clog_reader *reader;
 *     struct clog_record record;
 *     if (clog_reader_open(&reader, &options, "orders", "billing", sentence) != 0)
 *         return 1;
 *     while (clog_reader_next(reader, -1, &record) == 0 && handle(record.data, record.size) == 0)
 *         clog_reader_acknowledge(reader);
 *     return clog_reader_close(reader) != 0;
 */
struct clog_reader;

/* Opens an existing reader of a log (NULL: "log"), without waiting for its turn. As clog_open_log. */
int clog_reader_open(struct clog_reader **reader, const struct clog_options *options, const char *log_name,
                     const char *name, char sentence[CLOG_SENTENCE_SIZE]);
/* Gives the next record; its data is valid until this call is made again. Waits for its turn, for servers and for the record: at
 * most timeout_ms (-EAGAIN), or for ever if that is negative. After a takeover or a move it goes on at the committed place.
 * In a compacted log it also gives the records that compaction has kept, whose offsets have gaps.
 * -ESTALE: records were trimmed unread; the next call goes on behind them. -EIDRM (removed), -EACCES, -EIO. */
int clog_reader_next(struct clog_reader *reader, int timeout_ms, struct clog_record *record);
/* As clog_read_attributes, for the last clog_reader_next. */
const struct clog_attributes *clog_reader_attributes(struct clog_reader *reader);
/* Marks all records given so far as handled. Does not wait: the place is committed in the background. */
void clog_reader_acknowledge(struct clog_reader *reader);
/* Waits until the acknowledgements are committed. After an error their records may come again: -ETIMEDOUT, -ECANCELED (the
 * reader was moved or taken over), -EIDRM, -EACCES. */
int clog_reader_commit(struct clog_reader *reader);
/* Commits likewise, and closes the reader whatever the result. Unacknowledged records come again. NULL is allowed. */
int clog_reader_close(struct clog_reader *reader);

/* ---- Work queues ---- */

/* A reader's records can go to many workers, one record at a time. The first take or delivery setting in a cluster raises its
 * format, which needs the right to admin the log and all members upgraded (-EPROTONOSUPPORT). */

/* How a reader's records are handed out. All zeros is the default. */
struct clog_delivery {
	uint32_t in_flight;      /* records that are out at once; 0 means 1, which keeps their order */
	uint32_t attempts;       /* after so many failed ones a record goes to the dead-letter log; 0: never */
	uint64_t timeout_ns;     /* after which a record in hand goes to somebody else; 0: never */
	const char *dead_letter; /* that log's name; NULL without attempts */
};
/* Replaces these four settings of a reader; its retry and delay stay. -ENOENT also: there is no such dead-letter log; -EACCES
 * also: the caller may not produce to it; -EINVAL: a limit, the reader's own log as dead_letter, or only one of
 * attempts and dead_letter. */
int clog_reader_set_delivery(struct clog_log *log, const char *name, const struct clog_delivery *delivery);

/* All settings as text, as in the mount: "in_flight=16 timeout=5m retry=10s..1h delay=1m attempts=20 dead_letter=failed". Errors
 * as above; -EINVAL also for a text that is malformed, or a delay that the log's retention would overtake. */
#define CLOG_DELIVERY_TEXT_SIZE 1024
/* Gives them, no older than the call. A dead-letter log that is hidden from the caller is "?". */
int clog_reader_delivery(struct clog_log *log, const char *name, char settings[CLOG_DELIVERY_TEXT_SIZE]);
/* Sets those in the text and keeps the others. "timeout=none" lifts one. */
int clog_reader_change_delivery(struct clog_log *log, const char *name, const char *settings);
/* Sets those in the text and lifts the others. "default" lifts all. */
int clog_reader_replace_delivery(struct clog_log *log, const char *name, const char *settings);

/* Which dead letters to send back. All zeros means all of the reader's. */
struct clog_redrive {
	const char *dead_letter; /* the log that has them; NULL: the one in the reader's delivery */
	uint64_t first, end;     /* offsets in that log; end is the one after the last, and 0 means the log's end */
	int with_unlabelled;     /* also send the records that lack the headers clog.log and clog.reader */
	/* Set by the call, also when it fails. */
	uint64_t sent;
	uint64_t foreign;    /* left, because they are another reader's */
	uint64_t unlabelled; /* left for want of with_unlabelled */
	uint64_t damaged;    /* left, because they cannot be read */
};
/* Appends a reader's dead letters to its log again. No letter is sent twice, so after any error it is safe to call this
 * again. -ENOENT also: there is no such dead-letter log; -EACCES also: the caller may not produce to this log, or not
 * consume from that one; -EBUSY, -EOVERFLOW: the sentence says what to do. */
int clog_reader_redrive(struct clog_log *log, const char *name, struct clog_redrive *redrive);
/* The same, with one more count. In a compacted log both calls leave a letter whose key was changed or removed since, and
 * this one sets *outdated to their number. */
int clog_reader_redrive_keys(struct clog_log *log, const char *name, struct clog_redrive *redrive, uint64_t *outdated);

struct clog_reader_status {
	uint64_t offset;  /* its place */
	uint64_t lag;     /* records that the log keeps and that are not handled */
	uint64_t handled; /* records above its place that workers have acknowledged */
	uint64_t skipped; /* records that trims and retention took before they were handled */
	/* dead_letter is valid until the handle's next call, and empty if that log is hidden from the caller. */
	struct clog_delivery delivery;
};
/* Describes a reader, no older than the call. */
int clog_reader_status(struct clog_log *log, const char *name, struct clog_reader_status *status);

/* Later versions may add fields at the end. */
struct clog_holder {
	uint64_t offset;    /* of the record, or the place of a reader that it holds as a whole */
	uint32_t attempt;   /* from 1; 0: it holds the whole reader */
	uint32_t pid;       /* 0: not known */
	uint64_t since_ns;  /* since 1970 */
	const char *worker; /* its user or client */
	const char *member; /* the name of the member that serves it; empty: not known */
};
/* As clog_list, for those who have a reader's records, by offset. */
int clog_reader_holders(struct clog_log *log, const char *name,
                        int (*each)(const struct clog_holder *holder, void *arg), void *arg);

/* Later versions may add fields at the end. */
struct clog_failing {
	uint64_t offset;
	uint32_t attempts;  /* that have failed */
	uint64_t next_ns;   /* from when it may come again, since 1970; 0: a worker has it */
	const char *reason; /* that its worker last gave: one line of UTF-8; empty: not known */
	const char
		*why; /* "retry" after a failure, "release" if a worker has put it off, "due" for its header clog.due */
};
/* As clog_list, for a reader's records that have failed and are not done, by offset. */
int clog_reader_failing(struct clog_log *log, const char *name,
                        int (*each)(const struct clog_failing *failing, void *arg), void *arg);
/* The same, together with the records that were put off or have a due time. */
int clog_reader_waiting(struct clog_log *log, const char *name,
                        int (*each)(const struct clog_failing *waiting, void *arg), void *arg);

#define CLOG_WAKE_ALL UINT64_MAX /* as the offset below: every record whose last attempt has failed */
/* Ends the wait of the record at the offset, so that it goes to a worker now. Sets *woken, unless that is NULL, to the number of
 * records whose wait it has ended. The first call raises the cluster's format, as described above. -EINVAL: no such record yet. */
int clog_reader_wake(struct clog_log *log, const char *name, uint64_t offset, uint64_t *woken);

/* A worker has at most one record in hand. Like an open reader it has a thread, which keeps that record between calls, also when
 * a server fails. If the process dies, the record goes to another worker as a failed attempt. Run this loop in any number of
 * threads or processes, each with its own worker. A long job must call clog_worker_working before the reader's timeout expires.
 *
 *     struct clog_worker *worker;
 *     struct clog_record job;
 *     if (clog_worker_open(&worker, &options, "jobs", "resize", sentence) != 0)
 *         return 1;
 *     while (clog_worker_take(worker, -1, &job, NULL) == 0) {
 *         if (handle(job.data, job.size) == 0)
 *             clog_worker_ok(worker);
 *         else
 *             clog_worker_retry(worker, 0, "the image cannot be read");
 *     }
 *     fprintf(stderr, "%s\n", clog_worker_sentence(worker));
 *     clog_worker_close(worker);
 */
struct clog_worker;

/* Opens a worker on an existing reader of a log (NULL: "log"). As clog_reader_open. */
int clog_worker_open(struct clog_worker **worker, const struct clog_options *options, const char *log_name,
                     const char *name, char sentence[CLOG_SENTENCE_SIZE]);
/* Takes a record, whose data is valid until this call is made again, and gives the number of the attempt, from 1, unless that is
 * NULL. Waits at most timeout_ms (-EAGAIN), or for ever if that is negative; with 0 it asks the leader once. -EBUSY: the last
 * record was neither acknowledged nor handed back. -EIDRM, -EACCES, -EIO, -EPROTONOSUPPORT, -EHOSTUNREACH (with 0). */
int clog_worker_take(struct clog_worker *worker, int timeout_ms, struct clog_record *record, uint32_t *attempt);
/* As clog_read_attributes, for the last clog_worker_take. */
const struct clog_attributes *clog_worker_attributes(struct clog_worker *worker);
/* Acknowledges the record in hand, and returns when a majority has that: then it never comes again. After an error the record is
 * not in hand either: -ECANCELED (it was taken from this worker), -ETIMEDOUT (unknown), -EINVAL (there was none), -EIDRM, -EACCES,
 * -EHOSTUNREACH, -ENOSPC. After the record's timeout it still succeeds, unless another worker has got the record meanwhile. */
int clog_worker_ok(struct clog_worker *worker);
/* The next four hand the record back, and wait and fail as clog_worker_ok does. A reason may be NULL, and is cut to one line of
 * 200 bytes. -EPROTONOSUPPORT: an older member has ignored the pause or the verdict, and counted a plain failed attempt. */

/* The record comes again at once, and no attempt is counted: for a worker that is shutting down. */
int clog_worker_release(struct clog_worker *worker);
/* The record comes again after pause_ns, and no attempt is counted. -EPROTONOSUPPORT, -ENOSPC: it is handed back, but its time is
 * not stored, so it may come early. */
int clog_worker_release_for(struct clog_worker *worker, uint64_t pause_ns, const char *reason);
/* A failed attempt. The record comes again after pause_ns, or after the reader's own pause if that is 0. */
int clog_worker_retry(struct clog_worker *worker, uint64_t pause_ns, const char *reason);
/* The record goes to the dead-letter log now. If the reader has none, this is a failed attempt. */
int clog_worker_fail(struct clog_worker *worker, const char *reason);
/* Restarts the timeout of the record in hand, without waiting. Errors as for clog_worker_ok, as far as they are known already. */
int clog_worker_working(struct clog_worker *worker);
/* Hands the record back as a failed attempt, if there is one, without waiting. It comes again after a delay. */
void clog_worker_hand_back(struct clog_worker *worker);
/* As clog_sentence and clog_refusal. */
const char *clog_worker_sentence(const struct clog_worker *worker);
const char *clog_worker_refusal(const struct clog_worker *worker);
/* Hands back likewise, and closes the worker. NULL is allowed. */
void clog_worker_close(struct clog_worker *worker);

#ifdef __cplusplus
}
#endif

#endif
