/* service/readers/ has what consumers use: readers and holds (here), work queues (queue.h) with their settings
 * (delivery.h), answers (words.h) and dead letters (letters.h), groups' members (rosters.h), figures (activity.h,
 * excess.h) and notes for operators (notes.h). early.h finds the waits that a reader's holder ignores.
 *
 * May use: text/amount.c and text/printable.c, to read a worker's answer; text/when.c and text/reader_text.h,
 * for due times.
 *
 * Readers that remember their place: the second part of the interface, after service.h.
 *
 * A reader belongs to a log, and has a name and a replicated *place*: the offset of the first record that is not
 * handled yet. Commands create, move and remove it. One process at a time *holds* it, in the whole cluster: it reads
 * records as anybody does, and acknowledges them. Every record is handled at least once: it is delivered again unless
 * its acknowledgement was committed before the holder's member died. */
#ifndef CLOG_SERVICE_READERS_READERS_H
#define CLOG_SERVICE_READERS_READERS_H

#include "service/service.h"

#define SERVICE_READERS_MAX 10000u  /* the most readers, in all logs together */
#define SERVICE_READER_SLOTS 16384u /* the ids of the readers that exist at one time differ modulo this */
#define SERVICE_HOLDS_MAX 16384u    /* the limit of a member's pool of consumers that hold or await a reader */
/* The reader with which `clog history save` holds retention back. Its offset vouches that the records below it are
 * saved, so only a hold with `saves` consumes from it. Other holds, takes, SERVICE_SKIP and SERVICE_COMMIT fail with
 * -EPERM (REFUSAL_HISTORY_READER), whoever asks. That hold, and each command that creates, changes or removes the
 * reader, needs the right admin. */
#define SERVICE_HISTORY_READER "clog.history"

/* What a reader's `keep` holds back from retention (excess.h), as last measured. All 0 from an older member. */
struct service_excess {
	uint64_t size;   /* bytes of values that are past the retention; if 0, ignore the other fields */
	uint64_t offset; /* the first record that the reader has not finished */
	uint64_t due_ns; /* when that job is due, since 1970; 0: it does not wait, or the leader has not said yet */
	bool urgent;     /* the excess is to blame for a cap or a full disk that is near */
};

/* A named reader of a log, as far as its state is committed and has reached this service. */
struct service_reader {
	uint32_t id; /* from 1; never reused */
	uint32_t log;
	char name[SERVICE_LOG_NAME_SIZE];
	uint64_t offset;  /* the first record not handled yet; may be below the log's first offset after a trim */
	uint64_t handled; /* records above `offset` that workers have already acknowledged (queue.h) */
	uint64_t skipped; /* records lost to trims, retention or SERVICE_SKIP before they were handled */
	uint32_t failing; /* records that have failed and are not done */
	uint32_t waiting; /* records that have failed or were postponed, and are not done */
	uint32_t put_off; /* those of `waiting` that wait for a due time or after `release TIME`; only at a member */
	bool held;        /* a process or a group holds it, or did until its lease ran out; workers do not count */
	bool has_agenda;  /* it has a hidden log of waiting jobs (slip.h), which `waiting` may not include yet */
	struct service_excess excess;
	struct service_delivery delivery;
	SERVICE_READER_FLAGS(SERVICE_FLAG_FIELD)
	bool of_group; /* a consumer group created it, so it expires */
	/* The text that a Kafka group has committed with the offset, or NULL. It is dropped when the offset moves.
	 * Valid until the loop runs again. A client has it only after SERVICE_FIND_READERS with marks. */
	const char *metadata;
};

/* Whether `clog history save` uses the reader. It always lags, ignores due times, and has no holder between runs. */
static inline bool service_reader_is_history(const struct service_reader *reader)
{
	return strcmp(reader->name, SERVICE_HISTORY_READER) == 0;
}

/* of_group is stored and sent along with the flags, but no command sets it. */
#define SERVICE_OF_GROUP_BIT 15

/* A reader's flags as bits. */
static inline unsigned service_reader_flags(const struct service_reader *owner)
{
	return (unsigned)owner->of_group << SERVICE_OF_GROUP_BIT SERVICE_READER_FLAGS(SERVICE_FLAG_READ);
}

/* Sets each of the reader's flags that is in `mask` to its value in `bits`. */
static inline void service_reader_set_flags(struct service_reader *owner, unsigned mask, unsigned bits)
{
	SERVICE_READER_FLAGS(SERVICE_FLAG_WRITE)
	SERVICE_FLAG_WRITE(, of_group, , SERVICE_OF_GROUP_BIT, )
}

/* Gives the reader with the id, or -EIDRM. This and the next three functions know a log's readers at least as of the
 * last SERVICE_FIND_READERS for it. */
int service_reader(struct service *service, uint32_t id, struct service_reader *reader);
/* Gives a log's reader with the name, or -ENOENT. */
int service_reader_find(struct service *service, uint32_t log, const char *name, struct service_reader *reader);
/* Whether the reader with the id is SERVICE_HISTORY_READER. */
bool service_reader_is_reserved(struct service *service, uint32_t id);
/* Lists a log's readers by name: gives the first one after that name, which is "" at first and may be reader->name.
 * False at the end. */
bool service_reader_next(struct service *service, uint32_t log, const char *after, struct service_reader *reader);
/* How many of the records that are still in the log the reader has not handled. */
uint64_t service_reader_lag(const struct service_log *log, const struct service_reader *reader);
/* Whether a SERVICE_MOVE_READER's target is above the reader's offset, as this service knows it. */
bool service_moves_forward(struct service *service, const struct service_command *command);
/* A static sentence that says why a reader's name is invalid, or NULL. Unlike a log's name, it has no @ and none is
 * reserved. It may have %XX in upper case, which is how a Kafka group's id spells its other bytes. */
const char *service_reader_name_flaw(const char *name, size_t size);

/* A process that holds a reader or takes its records, as `holders` shows it. */
struct service_worker {
	char name[SERVICE_NAME_SIZE]; /* its user or client, as events name it; cut to fit */
	uint32_t pid;                 /* 0: not known */
};

/* How much is known about the origin of a receipt, with which a worker resumes or answers a job. One from a restored
 * cluster or from a removed reader with the same name would refer to another record. */
enum service_proof {
	SERVICE_PROOF_FULL, /* this cluster gave it out, for this reader; or no receipt is involved */
	/* it names this reader's id but no cluster, as receipts of version 0.3.0 do, so it may be this cluster's */
	SERVICE_PROOF_READER,
	SERVICE_PROOF_NONE,
};
/* A hash of this cluster's id and the reader's id, by which a worker's receipt shows its origin. Never 0. */
uint32_t service_origin(struct service *service, uint32_t reader);
/* service_token makes a random token with a checksum of this cluster and reader, for receipts that have no field for
 * their origin. service_token_proof verifies that checksum. */
uint64_t service_token(struct service *service, uint32_t reader);
enum service_proof service_token_proof(struct service *service, uint32_t reader, uint64_t token);

/* A consumer's request for exclusive use of a reader. The caller keeps it in place until service_release. */
struct service_hold {
	/* The request, which the caller sets. */
	uint32_t reader;
	/* Identifies the consumer: random, not 0. The same token resumes after a restart, or at another member. */
	uint64_t token;
	enum service_proof proof; /* whether a token from a receipt is known to come from this cluster */
	struct service_worker worker;
	struct pool_user user; /* the principal whose share of the holds this takes (gate_user) */
	bool checks; /* the caller wants the service to maintain for_takes and checked_end */
	bool saves;  /* it acknowledges only records that it has saved as history; an interface first asks gate_hold */
	/* Kept up to date by the service. */
	int status; /* 0, or why the hold has ended: -EIDRM (reader or log removed), -ESHUTDOWN, -EHOSTUNREACH */
	/* The caller may hand out records. False while another process holds the reader, and while this member cannot
	 * renew its lease, which the leader gives to another process after 3 s. */
	bool held;
	bool delayed; /* `held` is false only because a renewal is late, as on a slow link; only at a member */
	/* The reader is paused: hand out no new record, as if the log ended here. The hold stays held, acknowledgements
	 * count, and the timeout starts again at the resume. A client learns of a change with its next renewal. */
	bool paused;
	/* Identifies the current period of holding; 0 before the first. It changes if another process has held the
	 * reader or its offset was set. The caller then drops its unacknowledged records and continues at `offset`. */
	uint64_t grant;
	uint64_t offset; /* the reader's committed offset */
	/* Only at a client: the server's service_reader_needs_takes at the last renewal; an older server always says
	 * false. That answer is newer than all records below checked_end. */
	bool for_takes;
	uint64_t checked_end;
	/* Only at a client: the reader's delay and waiting jobs at the last renewal; 0 from an older server. */
	uint64_t delay_ns;
	uint32_t waiting;
	/* Private to the service. */
	void (*cb)(struct service_hold *hold, void *arg);
	void *arg;
	void *state;
};

/* Acquires the reader as soon as it is free, and keeps renewing the lease. cb is called whenever a field of the hold
 * has changed; it may make any call. -EIDRM, -EAGAIN (SERVICE_HOLDS_MAX), -ESHUTDOWN, -EHOSTUNREACH (this member lacks
 * the log, or lags), -EINVAL (no token), -ESTALE (the proof is too weak: use a new token), -ENOMEM, -EPERM
 * (SERVICE_HISTORY_READER). */
int service_hold(struct service *service, struct service_hold *hold, void (*cb)(struct service_hold *hold, void *arg),
                 void *arg);
/* Clears hold->held, without a call of cb, if the lease has run out by the loop's clock. A timer does that as well, but
 * a process that was paused may serve requests before its timers run. Call it before telling a program that it still
 * holds the reader. */
void service_hold_check(struct service *service, struct service_hold *hold);
/* Acknowledges all records below the offset, under the current hold->grant. This is cheap, since offsets are committed
 * in batches; hold->offset shows when. The reader never moves backwards by this, nor past the log's end. */
void service_acknowledge(struct service *service, struct service_hold *hold, uint64_t offset);
/* Commits the acknowledged offset without delay, for a caller that waits for hold->offset. Otherwise a member with many
 * busy readers may delay the commit for up to 4 s. */
void service_commit_place(struct service *service, struct service_hold *hold);
/* Reports whether the holder is processing records; `true` restarts the reader's timeout. When that runs out, the hold
 * loses the reader, and asks for it again only after the next call of this. A new grant begins as not busy. */
void service_hold_busy(struct service *service, struct service_hold *hold, bool busy);
/* Finds the next range of records that no queue worker has acknowledged (queue.h). Returns its first offset, from
 * `offset` on, and sets *end to its end, or UINT64_MAX. A holder hands out only such records. */
uint64_t service_hold_unhandled(struct service *service, const struct service_hold *hold, uint64_t offset,
                                uint64_t *end);
/* Ends a hold, even a failed one; cb is not called any more. Its acknowledgements are still committed, and then the
 * next process gets the reader. With `stay` that waits for the lease to run out, so the same token can resume. */
void service_release(struct service *service, struct service_hold *hold, bool stay);

/* ---- Consumer groups ----
 *
 * A group keeps its offset in each log as a reader with the group's name. A *coordinator* at the leader manages its
 * members (rosters.h). SERVICE_COMMIT stores offsets, in the order of the calls. It is never forwarded or repeated: it
 * fails with -EHOSTUNREACH unless this member leads in the command's `term`, and with -ETIMEDOUT (unknown) if that term
 * ends under it. With status 0 each row has its own result. Rows that change nothing cost no entry.
 *
 * With `holds`, the group holds the readers until it has no members: holds and takes wait meanwhile. A reader that a
 * group created is removed once it has been unused and the group without members for seven days, unless it has
 * `keep`. */

#define SERVICE_GROUP_LEVEL 3u              /* the format level of consumer groups; the first commit raises to it */
#define SERVICE_COMMIT_NO_OFFSET UINT64_MAX /* as a commit's offset: only hold the reader, and do not create it */

/* As a commit's offset: deletes the group's offset, by removing the reader if the group created it. A reader that a
 * user created, or gave `keep` or a delivery, must stay and must not skip records. It keeps its offset, or moves up to
 * the log's first record if a trim has overtaken it. */
#define SERVICE_COMMIT_RESET (UINT64_MAX - 1)
/* Whether SERVICE_COMMIT_RESET removes this reader: a group created it, and no user has configured it. */
bool service_reader_resets(const struct service_reader *reader);

/* Limits for a commit's metadata text. Each reader has OWN_SIZE bytes, and longer texts share SHARED_SIZE. */
#define SERVICE_METADATA_LEVEL 4u
#define SERVICE_METADATA_SIZE_MAX 4096u /* bytes, without the NUL */
#define SERVICE_METADATA_OWN_SIZE 96u
#define SERVICE_METADATA_SHARED_SIZE (1u << 20)
#define SERVICE_ALL_METADATA_SIZE (SERVICE_READERS_MAX * (SERVICE_METADATA_OWN_SIZE + 2) + SERVICE_METADATA_SHARED_SIZE)

/* A row of SERVICE_COMMIT: a consumer group's offset in one log. */
struct service_commit {
	uint32_t log;
	/* The command skips a row whose status is not 0. Results: -ERANGE (past the log's end), -EBUSY (a process or
	 * workers hold the reader), -ENOSPC, -EMLINK (there are SERVICE_READERS_MAX), -EIDRM (no such log), -EINVAL (an
	 * earlier row has the same log), -EPROTONOSUPPORT (as for SERVICE_CREATE_LOG), -EUCLEAN, -EIO, -EMSGSIZE (its
	 * metadata is over a limit). */
	int status;
	uint64_t offset;
	/* The text to store with the offset; borrowed; NULL or empty: none. Unless `incidental` is set, it raises the
	 * cluster to SERVICE_METADATA_LEVEL. Below that level only the offset is stored, and this becomes NULL. */
	const char *metadata;
	bool incidental;
};

/* The right that a group needs on the log for this commit: consume, or admin to move a reader with `keep` backwards. */
enum service_right service_commit_right(struct service *service, const char *name, const struct service_commit *commit);
/* Registers the Kafka coordinator's function that says whether the named group has members; NULL: no group has. The
 * function must not call the service. */
void service_coordinate(struct service *service, bool (*has_members)(void *arg, const char *name), void *arg);

#endif
