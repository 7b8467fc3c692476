/* service: what a log can do for its users.
 *
 * Doors (fs/, rpc/) call this interface; a member of the cluster implements it (cluster/), and so does a client over the
 * network (client/). Everything happens on the loop's thread. A request belongs to its caller, who keeps it in place
 * until it is answered.
 *
 * Asynchronous calls return a negative errno (refused, the callback is never called), SERVICE_DONE (the answer is in
 * the request already, the callback is never called) or SERVICE_PENDING (the callback is called once, later). */
#ifndef CLOG_SERVICE_SERVICE_H
#define CLOG_SERVICE_SERVICE_H

#include "service/health.h"
#include "trace/trace.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct clog_error;

#define SERVICE_RECORD_SIZE_MAX 1044480u   /* bytes in a record: 255 pages */
#define SERVICE_BATCH_COUNT_MAX (2u << 20) /* records in one append */
#define SERVICE_READ_SIZE_MAX (1u << 20)   /* bytes of the stream in one read */
#define SERVICE_NAME_SIZE 64               /* bytes of a member's or cluster's name, its NUL included */
#define SERVICE_ADDRESS_SIZE 264           /* bytes of HOST:PORT, its NUL included */
#define SERVICE_MEMBERS_MAX 16             /* members of a cluster, whatever their role */
#define SERVICE_AWAY_SIZE 256u             /* bytes of the names of voters that cannot be reached, the NUL included */

/* What asynchronous calls return besides errors. */
enum { SERVICE_PENDING = 0, SERVICE_DONE = 1 };

struct service;
struct service_hold;

/* ---- Logs ---- */

/* A cluster serves many logs. Requests name one by its id, which is never given twice: a log that is removed and created
 * again under its name has a new id. A request for an id that does not exist fails with -EIDRM, and changes nothing. */
#define SERVICE_DEFAULT_LOG 0u /* the id of the log that always exists */
#define SERVICE_DEFAULT_LOG_NAME "log"
#define SERVICE_LOGS_MAX 10000u  /* besides that one */
#define SERVICE_LOG_SLOTS 16384u /* the ids of the logs that exist at one time differ modulo this */

/* A log, as far as it is committed and here. The fields that service_state has, too, mean the same. */
struct service_log {
	uint32_t id;
	uint64_t next_offset, stream_end, time_ns; /* what an append changes, close together */
	char name[SERVICE_NAME_SIZE];
	uint64_t first_offset, stream_begin;
	uint64_t retain_bytes, retain_ns;
	bool whole_parts; /* a trim, by hand or by retention, stops at the beginning of a part, unless it empties the log */
};
/* Part k of a log begins with the record that has byte k * SERVICE_PART_SIZE of its stream, or with its first record. */
#define SERVICE_PART_SIZE (16u << 20)

/* Gives the log with the id, in constant time. -EIDRM; never for the default log. */
int service_log(struct service *service, uint32_t id, struct service_log *log);
/* Gives the log with the name. -ENOENT, also for one that was just created at another member (see SERVICE_FIND_LOG). */
int service_log_find(struct service *service, const char *name, struct service_log *log);
/* Lists the logs by slot (id modulo SERVICE_LOG_SLOTS), the default log first: gives the first one in *slot or above, and
 * moves *slot past it. False at the end. A listing may be resumed at any later time. */
bool service_log_next(struct service *service, uint32_t *slot, struct service_log *log);
/* Why no log can be created under a name of so many bytes, as a static sentence; NULL: one can. A name has 1 to 63 of
 * A-Z a-z 0-9 . _ - and no dot first, and is none of the names at the top of the mount. */
const char *service_log_name_flaw(const char *name, size_t size);

/* ---- Append ---- */

struct service_append;
typedef void (*service_append_cb)(struct service_append *append, void *arg);

struct service_append {
	/* The answer. Status 0: the records are on disk at a quorum, at first_offset and up, and can be read here.
	 * Refused, nothing was appended: -ESHUTDOWN, -ENOSPC, -EHOSTUNREACH (the deadline passed and they were never
	 * proposed), -EEXIST (conditional: there is a record at that offset), -ENXIO (conditional: the log does not
	 * reach to that offset), -EKEYEXPIRED (under a session: it has ended, and these records were not sent under it
	 * before), -EINVAL (under a session: it has another key, or other records have some of these numbers),
	 * -EIDRM (the log was removed), -EUCLEAN (damage on the only member's disk hides where the logs end).
	 * Unknown, they may yet be found in the log: -ETIMEDOUT (the deadline passed, or a session that knew has ended),
	 * -ECONNABORTED (the service failed). */
	int status;
	uint64_t first_offset;
	uint32_t count;
	/* The span of the request that it is for: all 0 after the call, and set by the caller, if there is one, once that has
	 * returned SERVICE_PENDING. The append's stages become spans below it. */
	struct trace_scope span;
	/* Private to the service. */
	service_append_cb cb;
	void *arg;
	struct service_append *next;
	uint64_t begun_ns;
	uint64_t expected; /* SERVICE_ANYWHERE: none */
	uint64_t session;  /* 0: none of the caller's */
	uint64_t session_key;
	uint64_t sequence; /* of the first record */
	uint64_t deadline; /* of the service's clock, ms */
	uint32_t log;
	uint32_t run, place; /* in its batch, and in that run */
};
/* What an append expects that may get any offset. */
#define SERVICE_ANYWHERE UINT64_MAX

/* Appends count records, which lie one after the other in data, as one batch: consecutive offsets, all or none. data
 * and sizes are borrowed for the call. Always PENDING or an error: -EMSGSIZE (a record or the batch is too large),
 * -EINVAL (count is 0 or over SERVICE_BATCH_COUNT_MAX), -EAGAIN (the queue is full; when it has drained,
 * service_ready's callback is called), -ESHUTDOWN (the service is stopping, its disk failed,
 * or the member was removed), -ENOMEM. */
int service_append(struct service *service, struct service_append *append, const void *data, const uint32_t *sizes,
                   uint32_t count, service_append_cb cb, void *arg);
/* The same, if the first record gets the offset `expected`, and else not at all. */
int service_append_at(struct service *service, struct service_append *append, uint64_t expected, const void *data,
                      const uint32_t *sizes, uint32_t count, service_append_cb cb, void *arg);

/* A session of the caller's (SERVICE_OPEN_SESSION), under which a batch that is given again is appended once, whichever
 * member it is given to. A batch keeps its records and its first number when it is given again; the numbers of others are
 * higher. At most SERVICE_SESSION_BATCHES of a session may be unanswered: of older ones it is not known any more. */
struct service_session {
	uint64_t id;
	uint64_t key; /* whoever has it may append under the session */
};
#define SERVICE_SESSION_BATCHES 63u
/* As service_append_at, under a session of the caller's; expected may be SERVICE_ANYWHERE. The batch is appended under the
 * numbers sequence (from 1), sequence + 1 and so on. */
int service_append_under(struct service *service, struct service_append *append, const struct service_session *session,
                         uint64_t sequence, uint64_t expected, const void *data, const uint32_t *sizes, uint32_t count,
                         service_append_cb cb, void *arg);

/* Where an append goes. */
struct service_target {
	uint32_t log;
	uint64_t expected;                     /* offset in that log, or SERVICE_ANYWHERE */
	const struct service_session *session; /* NULL: none. One session serves any number of logs */
	uint64_t sequence;                     /* under the session */
};
/* The three calls above, which append to the default log, in one and for any log. Also -EIDRM. */
int service_append_to(struct service *service, struct service_append *append, const struct service_target *target,
                      const void *data, const uint32_t *sizes, uint32_t count, service_append_cb cb, void *arg);

/* Why an append or a command was refused at once, where the service can say more than the status does; else NULL.
 * Static. */
const char *service_reason(struct service *service, int status);

/* Asks for cb to be called once, when an append that was answered -EAGAIN may be tried again. A door has one such
 * question at a time, and there are at most SERVICE_READY_MAX. */
void service_ready(struct service *service, void (*cb)(void *arg), void *arg);
#define SERVICE_READY_MAX 32
/* Takes the question back, if it is asked. */
void service_unready(struct service *service, void (*cb)(void *arg), void *arg);

/* ---- Read ---- */

struct service_record {
	uint64_t offset;
	uint64_t entry; /* of the log that holds it */
	uint64_t term;
	uint64_t time_ns; /* when it was appended, in ns since 1970 */
	uint32_t size;    /* bytes */
	uint32_t crc32c;  /* of its bytes; 0 from SERVICE_STAT */
};

enum service_read_kind {
	SERVICE_STAT,   /* attributes of the record at offset */
	SERVICE_RECORD, /* attributes and bytes of the record at offset */
	SERVICE_STREAM, /* at most size bytes of all records joined, from the position */
	SERVICE_RANGE, /* records from the offset on, for service_read_next: about size bytes of them, and at least one */
	SERVICE_POSITION, /* as STAT, with record_position */
	SERVICE_LOCATE,   /* the same, of the record that has the byte at the position */
	SERVICE_SEEK, /* record.offset and record_position of the first record from time_ns on, or of the log's end */
};

struct service_read;
typedef void (*service_read_cb)(struct service_read *read, void *arg);

struct service_read {
	/* Asked, set by the caller. */
	enum service_read_kind kind;
	uint32_t log;
	uint64_t offset;
	uint64_t position; /* counted from the log's very first record, trimmed ones too */
	uint32_t size;     /* up to SERVICE_READ_SIZE_MAX */
	uint64_t time_ns;  /* since 1970 */
	/* The answer. Only committed records are seen: -ENOENT past them (a stream gives 0 bytes), -ESTALE below the
	 * first kept, -EIO where the bytes fail their checksum, -ENOMEM. A record that the member had when it started
	 * may be committed, or not: the answer waits until that is known (service_state.settled), else -ETIMEDOUT, or
	 * -ESHUTDOWN when the member stops. */
	int status;
	struct service_record record;
	uint64_t record_position; /* of its first byte in the stream */
	const void *data; /* borrowed until service_read_end */
	uint32_t data_size;
	/* Private to the service. */
	service_read_cb cb;
	void *arg;
	void *state;
};

/* Reads. DONE, PENDING or an error. After DONE and in or after the callback the caller calls service_read_end once. */
int service_read(struct service *service, struct service_read *read, service_read_cb cb, void *arg);
/* Gives back what data points to. */
void service_read_end(struct service *service, struct service_read *read);
/* Goes through the answer of a RANGE: *position is 0 at first. Gives the next record and its bytes, which are borrowed from
 * the read; false at the end. */
bool service_read_next(const struct service_read *read, uint32_t *position, struct service_record *record,
                       const void **data);

/* Who waits for more: in the caller's memory, and in place until service_unwatch. */
struct service_watch {
	/* Private to the service. */
	void (*cb)(void *arg);
	void *arg;
	struct service_watch *next, **place;
};
/* From now on cb(arg) is called, on the loop, each time that there is more to read: some log has a higher next_offset
 * than before, or the state is settled; and when the settings or logs_entry have changed. cb may watch, unwatch, read and
 * append. */
void service_watch(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg);
/* The same for one log, so that many watches cost nothing while their logs are quiet: cb is called at least when that log has
 * grown, was trimmed or removed, and when the state is settled or the settings have changed. */
void service_watch_log(struct service *service, struct service_watch *watch, uint32_t log, void (*cb)(void *arg),
                       void *arg);
void service_unwatch(struct service *service, struct service_watch *watch);

/* ---- Ask ---- */

/* The member, and the default log as it knows it: what is committed and here. */
struct service_state {
	uint64_t first_offset; /* lowest kept */
	uint64_t next_offset;  /* of the record to come */
	uint64_t stream_begin; /* position of the first byte kept in the joined stream */
	uint64_t stream_end;   /* position after its last byte */
	uint64_t time_ns;      /* of the last record, in ns since 1970; 0 when there is none */
	uint64_t start_ns;     /* when this service was started */
	uint64_t term;
	uint64_t commit;                  /* entry */
	uint64_t cluster;                 /* its id, which a restore or a recovery changes; 0: not known yet */
	uint64_t self;                    /* this member's id */
	uint64_t leader;                  /* its id, 0 while there is none */
	uint64_t retain_bytes, retain_ns; /* what is kept at most, by what the log says here; 0: all, for ever */
	bool settled; /* it is known what is committed of the records that the member had when it started: until then
	               * next_offset and stream_end may lie below what it has acknowledged */
	/* Its data folder is a copy, and may be an old one: it does not count towards a majority until a leader has brought
	 * it up to date. */
	bool probation;
	/* HOST:PORT of another process that runs as this member, on a copy of its data folder; empty or NULL: there is none.
	 * Borrowed until the loop goes on. */
	const char *duplicate;
	bool full;                        /* records find no room on the disk: here, or at a majority */
	bool removed;                     /* this member is in the cluster no more */
	bool spare;                       /* it gets no entries, so its list of members may be an old one */
	bool settings_known;              /* see service_settings */
	uint64_t settings_entry;          /* that last changed the settings; 0: none has */
	bool whole_parts;
	uint32_t log_count;               /* logs besides the default one */
	uint64_t logs_entry;              /* that last created, removed or trimmed a log, or set its retention; 0: none has been created */
	int failure;                      /* 0, or the negative errno of the failure that stopped appends here */
	int64_t clock_ahead_s; /* how far this member's clock is ahead (or, negative, behind) of the others'; 0: it is not far */
	/* When the first of this member's certificates expires, in seconds since 1970, if that is soon, or it has expired; 0: it
	 * is not soon. */
	uint64_t certificate_until_s;
	/* How many members vote, and how many of them cannot be reached from this one; their names, separated by commas.
	 * Borrowed until the loop goes on; NULL: nobody has told of members. */
	unsigned voters, voters_away;
	const char *away;
	enum service_condition condition; /* this member's */
	/* Another member, by its name, because of whose condition no further one may be stopped; borrowed likewise. */
	const char *weak;
	enum service_condition weak_condition; /* SERVICE_WELL: there is none */
};
void service_state(struct service *service, struct service_state *state);

/* What a member is to the cluster: it votes; it has the log and does not vote; it has neither. */
enum service_role { SERVICE_VOTER, SERVICE_STANDBY, SERVICE_SPARE };
/* What a member is doing now. */
enum service_member_state { SERVICE_LEADER, SERVICE_FOLLOWER, SERVICE_CANDIDATE, SERVICE_UNREACHABLE };

struct service_member {
	uint64_t id; /* 1 to 2^48 - 1 */
	char name[SERVICE_NAME_SIZE];
	char address[SERVICE_ADDRESS_SIZE]; /* empty when the member listens to no peers */
	enum service_role role;
	bool pinned; /* the role was given by hand: the leader does not change it */
	enum service_member_state state;
	enum service_condition condition; /* as it has told the member that lists it, which lists itself as well */
	uint64_t match;     /* the last entry known to be durable there */
	uint64_t lag;       /* entries that it is behind the leader's last; of one that cannot be reached 1 at least */
	uint64_t silent_ms; /* since it was last heard, 1 at least; 0: not known, or it is the one that tells */
};
/* Gives up to capacity members, in the configuration's order. Returns how many there are. */
size_t service_members(struct service *service, struct service_member *members, size_t capacity);

/* Where another member serves gRPC, HOST:PORT, as it has told this one; empty where that is not known. Borrowed until the
 * loop goes on. */
const char *service_rpc_address(struct service *service, uint64_t member);

/* The words used in files and on the command line: "voter", "leader" and so on. Static. */
const char *service_role_name(enum service_role role);
const char *service_member_state_name(enum service_member_state state);

/* ---- Settings ---- */

/* What all members keep alike besides the log: values under keys, such as who may do what (auth/auth.h). A key has 1 to
 * SERVICE_KEY_SIZE - 1 bytes of a-z A-Z 0-9 . _ / -. */
#define SERVICE_KEY_SIZE 96u                  /* bytes, the NUL included */
#define SERVICE_VALUE_SIZE_MAX (32u << 10)    /* bytes of one */
#define SERVICE_SETTINGS_SIZE_MAX (64u << 10) /* bytes of all, their keys and 16 for each */
#define SERVICE_SETTINGS_MAX 512u             /* how many there are at most */

struct service_setting {
	const char *key;
	const void *value;
	size_t size; /* bytes, 1 at least */
};
/* Gives up to capacity settings, by their keys, lowest first; how many there are. They are committed, or were in this
 * member's log when it started. A member that has not got the log as far as where it came in does not know them yet
 * (settings_known), nor does a spare, ever. Borrowed until the loop goes on. */
size_t service_settings(struct service *service, struct service_setting *settings, size_t capacity);
struct service_command;
/* Says of a command that was refused for want of room (-ENOSPC) where there is none: among the settings, or on the disks. Static. */
const char *service_full_sentence(struct service *service, const struct service_command *command);
#define SERVICE_SETTINGS_FULL "the settings are full (512, and 64 KiB in all): revoke tokens that are not needed"

/* A number for those who watch over a member, under the name that its metrics have for it (observe/metrics.def). Figures of
 * one name differ in the label's value. */
struct service_figure {
	const char *name; /* static */
	double value;
	const char *label;                /* the labels' keys, separated by blanks; static; NULL: there is none */
	char text[2 * SERVICE_NAME_SIZE]; /* and their values */
};
#define SERVICE_FIGURE_LOGS_MAX 100 /* logs with figures of their own: those that keep the most bytes */
#define SERVICE_FIGURE_READERS_MAX 100 /* and readers: those that lag the most */
#define SERVICE_FIGURES_MAX (22 + SERVICE_FIGURE_READERS_MAX + 3 * SERVICE_MEMBERS_MAX + 3 * SERVICE_FIGURE_LOGS_MAX)
/* Gives the member's figures; their count. */
size_t service_figures(struct service *service, struct service_figure figures[SERVICE_FIGURES_MAX]);

/* ---- Command ---- */

struct service_command;
typedef void (*service_command_cb)(struct service_command *command, void *arg);

enum service_command_kind {
	SERVICE_END,          /* the log's end, no older than the call: value is the offset of the next record */
	SERVICE_TRIM,         /* records below the offset go */
	SERVICE_RETAIN,       /* keep at most so many bytes, and so long */
	SERVICE_SET_ROLE,     /* of a member */
	SERVICE_REMOVE,       /* a member */
	SERVICE_TRANSFER,     /* leadership to a member */
	SERVICE_SET,          /* a setting; without a value it goes */
	SERVICE_OPEN_SESSION, /* value is the id of a new session with the key */
	SERVICE_CREATE_LOG,   /* value is the id of a new log with the name */
	SERVICE_REMOVE_LOG,   /* one that is trimmed to its end */
	SERVICE_FIND_LOG, /* value is the id of the log with the name, no older than the call; service_log knows it then */
	SERVICE_WHOLE_PARTS, /* sets the log's whole_parts to `on` */
	/* Readers (readers.h) of the log. Errors as for logs; -EINVAL for an offset past the end. */
	SERVICE_CREATE_READER, /* value is the id of a new one with the name, at the offset or at the log's first */
	SERVICE_REMOVE_READER,
	SERVICE_MOVE_READER,  /* to the offset, also while it is held */
	SERVICE_KEEP_READER,  /* sets its keep to `on` */
	SERVICE_FIND_READERS, /* as END; then what is known of the log's readers is no older than the call */
};

struct service_command {
	/* Asked, set by the caller. */
	enum service_command_kind kind;
	uint32_t log; /* END, TRIM, RETAIN, REMOVE_LOG, and all from WHOLE_PARTS on */
	uint32_t reader;
	bool on;
	const char *name;        /* CREATE_LOG, FIND_LOG, CREATE_READER; borrowed until it is answered */
	uint64_t offset;         /* TRIM */
	uint64_t bytes, time_ns; /* RETAIN; 0: all, for ever */
	uint64_t member;         /* SET_ROLE, REMOVE, TRANSFER: its id */
	enum service_role role;  /* SET_ROLE */
	const char *key;         /* SET; borrowed, as the value is, until it is answered */
	const void *setting;     /* SET: the value */
	size_t setting_size;     /* SET: its bytes; 0: the setting goes */
	bool force;              /* SET: by a client, the access list also where it shuts that client out */
	uint64_t session_key;    /* OPEN_SESSION: any number but 0, that nobody guesses */
	/* The answer. Refused: -EINVAL (past the end; leadership for a member that does not vote), -ENOENT (no such
	 * member), -EBUSY (another change of the members is under way, or the last voter would go), -ENOSPC (a setting:
	 * there is no room for it), -EHOSTUNREACH (no leader by the deadline), -ESHUTDOWN. -ETIMEDOUT, -ECONNABORTED:
	 * unknown. All commands but TRANSFER may be given again without harm.
	 * CREATE_LOG: -EEXIST (value is the id of that log), -EMLINK (there are SERVICE_LOGS_MAX), -EPROTONOSUPPORT (the
	 * member whose id is in value runs an older version, or cannot be asked). REMOVE_LOG: -ENOTEMPTY. FIND_LOG:
	 * -ENOENT. -EIDRM and -EUCLEAN as for an append. */
	int status;
	uint64_t value;
	/* Private to the service. */
	service_command_cb cb;
	void *arg;
	struct service_command *next;
	uint64_t deadline;
	uint64_t number;
	uint64_t entry;
	uint64_t again; /* when it may be asked again, and how long that is after the time before */
	uint64_t wait;
	uint64_t token; /* tells a repetition of this command from another one like it */
	bool sent;
};

/* Always PENDING or an error: -ESHUTDOWN (as for an append), -ENOMEM, -EAGAIN (too many are under way), -EINVAL (a key
 * or a new log's name that is invalid), -EPERM (removing the default log), -EIDRM, -EMSGSIZE (a value of more than SERVICE_VALUE_SIZE_MAX bytes). */
int service_command(struct service *service, struct service_command *command, service_command_cb cb, void *arg);

/* Why a command about a member (SET_ROLE, REMOVE, TRANSFER) ended with that status, for a person. NULL: strerror says it,
 * or it is another command. Static. */
const char *service_member_reason(enum service_command_kind kind, int status);

/* Why a command failed with that status, for a person, where the cause lies in a log, a reader or a name; else NULL. The sentence is
 * static or in text, and never contains the name. */
#define SERVICE_REASON_SIZE 256u
const char *service_log_reason(struct service *service, const struct service_command *command, int status,
                               char text[SERVICE_REASON_SIZE]);

/* ---- Amounts ---- */

/* Read an amount as people type it: "10GB", "1.5 GiB", "7 days", "1d 12h". Letter case and blanks do not matter, and a
 * fraction is rounded down. GB is 10^9 bytes, GiB and G are 2^30; a size without a unit is in bytes; a year has 365 days.
 * -EINVAL with a sentence that names what is wrong, also for more than 2^64 - 1 bytes or ns. */
int service_parse_bytes(const char *text, size_t size, uint64_t *bytes, struct clog_error *err);
int service_parse_time(const char *text, size_t size, uint64_t *time_ns, struct clog_error *err);

/* ---- Implement ---- */

/* Bytes that a record takes in the answer of a RANGE: the record as it is above, and its bytes, up to a multiple of 8. */
size_t service_range_size(uint32_t size);

/* What an implementation provides: the calls above, whose common checks are made, and cb and arg set, before it is
 * called. */
struct service_ops {
	int (*append)(struct service *service, struct service_append *append, const void *data, const uint32_t *sizes,
	              uint32_t count);
	/* Somebody waits for room in the queue: service_tell_ready is called when there is some. */
	void (*ready)(struct service *service);
	int (*read)(struct service *service, struct service_read *read);
	void (*read_end)(struct service *service, struct service_read *read);
	void (*state)(struct service *service, struct service_state *state);
	size_t (*members)(struct service *service, struct service_member *members, size_t capacity);
	const char *(*rpc_address)(struct service *service, uint64_t member); /* NULL: it is never known */
	size_t (*settings)(struct service *service, struct service_setting *settings, size_t capacity); /* NULL: none */
	int (*command)(struct service *service, struct service_command *command);
	/* The log in a slot from 1 up, and that of a name, or NULL; borrowed until the loop goes on. The default log is never
	 * asked for: state tells of it. Both NULL: there are no others. */
	const struct service_log *(*log_at)(struct service *service, uint32_t slot);
	const struct service_log *(*log_named)(struct service *service, const char *name);
	/* Likewise a reader by its id, and a log's first one at or after a name. All five NULL: there are no readers. */
	const struct service_reader *(*reader)(struct service *service, uint32_t id);
	const struct service_reader *(*reader_from)(struct service *service, uint32_t log, const char *name,
	                                            bool after);
	int (*hold)(struct service *service, struct service_hold *hold);
	void (*acknowledge)(struct service *service, struct service_hold *hold, uint64_t offset);
	void (*release)(struct service *service, struct service_hold *hold, bool stay);
};

#define SERVICE_WATCH_LISTS 2048u /* that the watches of single logs are spread over */
/* Embedded in what implements it; all but ops is zero at first, and is service.c's own. */
struct service {
	const struct service_ops *ops;
	struct {
		void (*cb)(void *arg);
		void *arg;
	} ready[SERVICE_READY_MAX];
	size_t ready_count;
	struct service_watch *watches, *next_watch;
	bool marks_logs; /* set by an implementation that calls service_mark_log: else all logs count as changed */
	struct service_watch *log_watches[SERVICE_WATCH_LISTS]; /* by id modulo their number */
	uint64_t marked[SERVICE_WATCH_LISTS / 64];
	uint64_t certificate_until_s;
	unsigned voters, voters_away;
	char away[SERVICE_AWAY_SIZE];
	char weak[SERVICE_NAME_SIZE];
	enum service_condition weak_condition;
};

/* From now on service_state gives this certificate_until_s. */
void service_tell_certificate(struct service *service, uint64_t until_s);
/* The members, or their states, may have changed: from now on service_state gives the voters as service_members has them. */
void service_tell_members(struct service *service);

/* Whether so many bytes are the key of a setting. */
bool service_is_key(const char *key, size_t size);
/* Whether somebody waits for room in the queue; and tells those who do. */
bool service_awaits_room(const struct service *service);
void service_tell_ready(struct service *service);
/* A log has changed, or any may have: the next service_tell_more calls its watches, too. */
void service_mark_log(struct service *service, uint32_t log);
void service_mark_logs(struct service *service);
/* There is more to read: tells who watches. Not from within another call of it. */
void service_tell_more(struct service *service);

#endif
