/* Reading records, and waiting for more: a part of service.h. */
#ifndef CLOG_SERVICE_READ_H
#define CLOG_SERVICE_READ_H

#include "base/pool/pool.h"
#include "service/attributes.h"
#include "service/refresh.h"

#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct service;

#define SERVICE_READ_SIZE_MAX (1u << 20) /* the most bytes that one read can ask for */

struct service_record {
	uint64_t offset;
	uint64_t entry; /* the index of the Raft entry that holds the record */
	uint64_t term;
	uint64_t time_ns; /* when it was appended, in ns since 1970 */
	uint32_t size;    /* bytes of its value */
	uint32_t crc32c;  /* of its value; SERVICE_STAT leaves it 0 */
	/* The encoded attributes, borrowed until service_read_end. Every read that returns a record sets them. */
	struct service_bytes attributes;
	/* A copy of the attribute `newline`. The record then takes size + 1 bytes of the joined stream, and a newline
	 * follows its value in a read's data. */
	bool newline;
};

/* The numbers are ReadRequest.kind on the wire. Their order means nothing: use the predicates below. */
enum service_read_kind {
	SERVICE_STAT = 0,   /* the record at offset, without its value */
	SERVICE_RECORD = 1, /* the record at offset, with its value in data */
	SERVICE_STREAM = 2, /* at most size bytes of all records joined, from the position */
	/* records from the offset on, for service_read_next: about size bytes of them, and at least one */
	SERVICE_RANGE = 3,
	SERVICE_POSITION = 4, /* as STAT, with record_position */
	SERVICE_LOCATE = 5,   /* as POSITION, for the record that contains the byte at the position */
	/* record.offset and record_position of the first record from time_ns on, or of the log's end. If damage hides
	 * which one that is, the status is -EIO. A member's record_position is then a lower bound. */
	SERVICE_SEEK = 6,
	/* Reads by key (keys.h). They also fail with -EMEDIUMTYPE (the log is not compacted) and -ENOBUFS (it has too
	 * many keys), and with -EIO if any of its records is damaged. The first such read waits until the member has
	 * indexed the log's keys. */
	SERVICE_KEY = 7, /* as RECORD, of the key's current value. The status is -ENOENT if it has none */
	/* As KEY, but gives only the record's offset, time_ns and size. With a `size`, it may give all that KEY does
	 * for a value of at most so many bytes: `data` is not NULL then. */
	SERVICE_KEY_STAT = 8,
	/* The keys that begin with `prefix`, after `key`, or from the first if that is null, for service_keys_next:
	 * about size bytes of them, and at least one if there is any. */
	SERVICE_KEYS = 9,
	/* A block of log/blocks.h with the record at the offset, in data: about size bytes, or a block of the archive
	 * as it is stored, which may begin earlier. The caller checks it. Members before 0.5.0 answer -EINVAL. */
	SERVICE_BLOCK = 10,
};

/* Whether servers of every version support this kind of read. It needs no per-log view or index of keys. */
static inline bool service_read_is_basic(enum service_read_kind kind)
{
	return kind == SERVICE_STAT || kind == SERVICE_RECORD || kind == SERVICE_STREAM || kind == SERVICE_RANGE;
}

/* Whether this kind of read returns plain bytes, about `size` of them, rather than records. */
static inline bool service_read_gives_bytes(enum service_read_kind kind)
{
	return kind == SERVICE_STREAM || kind == SERVICE_BLOCK;
}

/* Whether this kind of read sets record_position, a record's byte position in the joined stream. */
static inline bool service_read_finds_position(enum service_read_kind kind)
{
	return kind == SERVICE_POSITION || kind == SERVICE_LOCATE || kind == SERVICE_SEEK;
}

/* Whether this kind of read selects by `key`. Its answer then has as_of. */
static inline bool service_read_is_by_key(enum service_read_kind kind)
{
	return kind == SERVICE_KEY || kind == SERVICE_KEY_STAT || kind == SERVICE_KEYS;
}

struct service_read;
typedef void (*service_read_cb)(struct service_read *read, void *arg);

struct service_read {
	/* The request, which the caller sets. */
	enum service_read_kind kind;
	uint32_t log;
	uint64_t offset;
	uint64_t position; /* a byte of the joined stream; trimmed records count, too */
	uint32_t size;     /* up to SERVICE_READ_SIZE_MAX */
	uint64_t time_ns;  /* since 1970 */
	/* If the read hits the log's end, it first asks the leader for newer records (refresh.h). A read by key then
	 * always asks, and waits for a leader: it is linearizable, or fails with -EHOSTUNREACH. */
	bool fresh;
	/* Lets a RANGE or a SEEK also see the records that survived compaction, from service_log_start on. Their
	 * offsets have gaps, so a RANGE begins with the first record at or above the offset. They have no position, and
	 * their entry and term are those of the copies that compaction made. */
	bool kept;
	struct service_bytes key, prefix; /* borrowed until the answer */
	struct pool_user user;            /* the principal for which the caller reads */
	struct clog_error *cause;         /* as in service_command */
	/* The answer. Reads see only committed records: -ENOENT past them (a stream gives 0 bytes), -ESTALE for trimmed
	 * ones, -EIO for a checksum failure, -ENOMEM. After a restart, a member does not know at first whether its last
	 * records are committed. A read of those waits until it does (service_state.settled), or fails with -ETIMEDOUT,
	 * or with -ESHUTDOWN when the member stops. */
	int status;
	struct service_record record;
	uint64_t record_position; /* the position of the record's first byte in the joined stream */
	/* For a read by key, even after -ENOENT: the answer reflects all records below this offset. */
	uint64_t as_of;
	uint64_t key_count; /* SERVICE_KEYS: the number of keys in the whole log */
	bool more;          /* SERVICE_KEYS: further keys follow */
	const void *data; /* borrowed until service_read_end */
	uint32_t data_size;
	uint32_t memory_size; /* bytes of memory that a member holds for this answer until service_read_end */
	/* Private to the service. */
	service_read_cb cb;
	void *arg;
	void *state;
	struct service *service;
	struct service_refresh refresh;
};

/* Starts a read: DONE, PENDING or an error. After DONE, or in or after the callback, call service_read_end once. */
int service_read(struct service *service, struct service_read *read, service_read_cb cb, void *arg);
/* Releases the memory that read->data points to. */
void service_read_end(struct service *service, struct service_read *read);
/* Goes through the answer of a RANGE: *position is 0 at first. Gives the next record and its bytes, which are borrowed
 * from the read; false at the end. */
bool service_read_next(const struct service_read *read, uint32_t *position, struct service_record *record,
                       const void **data);

/* A subscription to changes of the logs. The caller keeps it in place until service_unwatch. */
struct service_watch {
	/* Private to the service. */
	void (*cb)(void *arg);
	void *arg;
	struct service_watch *next, **place;
};
/* Calls cb(arg), on the loop, whenever there is more to read: a log has grown, or a restarted member has learned where
 * its logs end (service_state.settled). Also when the settings or logs_entry have changed. cb may watch, unwatch, read
 * and append. */
void service_watch(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg);
/* Tells a callback of service_watch or service_watch_list which logs may have been created since its last call, or have
 * changed as for service_watch_log. Returns the lowest such slot (logs.h) from `slot` on, or SERVICE_LOG_SLOTS. */
uint32_t service_changed_slot(const struct service *service, uint32_t slot);
/* Like service_watch for one log, so that many watches cost nothing while their logs are quiet. cb is called at least
 * when that log has grown, was trimmed or removed, and when service_state.settled or the settings change. */
void service_watch_log(struct service *service, struct service_watch *watch, uint32_t log, void (*cb)(void *arg),
                       void *arg);
/* Like service_watch for the list of logs: cb is called at least when a log was created or removed. Unlike the other
 * watches, this one does not keep an idle client from slowing down. */
void service_watch_list(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg);
void service_unwatch(struct service *service, struct service_watch *watch);

#endif
