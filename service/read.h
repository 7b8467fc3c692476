/* Reading records, and waiting for more: a part of service.h. */
#ifndef CLOG_SERVICE_READ_H
#define CLOG_SERVICE_READ_H

#include "service/attributes.h"
#include "service/refresh.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct service;

#define SERVICE_READ_SIZE_MAX (1u << 20)   /* bytes of the stream in one read */

struct service_record {
	uint64_t offset;
	uint64_t entry; /* of the log that holds it */
	uint64_t term;
	uint64_t time_ns; /* when it was appended, in ns since 1970 */
	uint32_t size;    /* bytes of its value */
	uint32_t crc32c;  /* of its value; 0 from SERVICE_STAT */
	/* Encoded, and borrowed until service_read_end. Every read that gives a record gives them. */
	struct service_bytes attributes;
	/* As in its attributes: it takes size + 1 bytes of the stream. Wherever a read gives its value, that newline
	 * follows. */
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
	SERVICE_LOCATE = 5,   /* the same, of the record that has the byte at the position */
	/* record.offset and record_position of the first record from time_ns on, or of the log's end */
	SERVICE_SEEK = 6,
	/* Reads by key (keys.h). They also fail with -EMEDIUMTYPE (the log is not compacted) and -ENOBUFS (it has too
	 * many keys), and with -EIO if any of its records is damaged. The first one waits until the member has read the
	 * log. */
	SERVICE_KEY = 7,      /* as RECORD, of the key's current value. The status is -ENOENT if it has none */
	SERVICE_KEY_STAT = 8, /* the same, but only the record's offset, time_ns and size */
	/* The keys that begin with `prefix`, after `key`, or from the first if that is null, for service_keys_next:
	 * about size bytes of them, and at least one if there is any. */
	SERVICE_KEYS = 9,
	/* A block of log/blocks.h with the record at the offset, in data: about size bytes, or a block of the archive
	 * as it is stored, which may begin earlier. The caller checks it. Members before 0.5.0 answer -EINVAL. */
	SERVICE_BLOCK = 10,
};

/* Whether every version serves the kind. It needs neither a log's views nor its keys. */
static inline bool service_read_is_basic(enum service_read_kind kind)
{
	return kind == SERVICE_STAT || kind == SERVICE_RECORD || kind == SERVICE_STREAM || kind == SERVICE_RANGE;
}

/* Whether the answer is only bytes, of which `size` are asked for. */
static inline bool service_read_gives_bytes(enum service_read_kind kind)
{
	return kind == SERVICE_STREAM || kind == SERVICE_BLOCK;
}

/* Whether the answer has record_position. */
static inline bool service_read_finds_position(enum service_read_kind kind)
{
	return kind == SERVICE_POSITION || kind == SERVICE_LOCATE || kind == SERVICE_SEEK;
}

/* Whether the read goes by `key`, and its answer has as_of. */
static inline bool service_read_is_by_key(enum service_read_kind kind)
{
	return kind == SERVICE_KEY || kind == SERVICE_KEY_STAT || kind == SERVICE_KEYS;
}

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
	/* A read that finds the log's end refreshes first (refresh.h). One by key always does, and it waits for a
	 * leader: it is linearizable, or fails with -EHOSTUNREACH. */
	bool fresh;
	/* A RANGE or a SEEK also sees the records that compaction has kept, from service_log_start on. Their offsets
	 * have gaps: a RANGE begins with the first record at or above the offset. Their entry and term are their
	 * copies', and they have no position. */
	bool kept;
	struct service_bytes key, prefix; /* borrowed until the answer */
	/* The answer. Only committed records are seen: -ENOENT past them (a stream gives 0 bytes), -ESTALE below the
	 * first kept, -EIO where the bytes fail their checksum, -ENOMEM. A record that the member had when it started
	 * may be committed, or not: the answer waits until that is known (service_state.settled), else -ETIMEDOUT, or
	 * -ESHUTDOWN when the member stops. */
	int status;
	struct service_record record;
	uint64_t record_position; /* of its first byte in the stream */
	/* Of a read by key, also with -ENOENT: the answer takes in all records below this offset. */
	uint64_t as_of;
	uint64_t key_count; /* SERVICE_KEYS: of the whole log */
	bool more;          /* SERVICE_KEYS: further keys follow */
	const void *data; /* borrowed until service_read_end */
	uint32_t data_size;
	uint32_t memory_size; /* bytes that a member keeps until then */
	/* Private to the service. */
	service_read_cb cb;
	void *arg;
	void *state;
	struct service *service;
	struct service_refresh refresh;
};

/* Reads. DONE, PENDING or an error. After DONE and in or after the callback the caller calls service_read_end once. */
int service_read(struct service *service, struct service_read *read, service_read_cb cb, void *arg);
/* Gives back what data points to. */
void service_read_end(struct service *service, struct service_read *read);
/* Goes through the answer of a RANGE: *position is 0 at first. Gives the next record and its bytes, which are borrowed
 * from the read; false at the end. */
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
 * than before, or the state is settled; and when the settings or logs_entry have changed. cb may watch, unwatch, read
 * and append. */
void service_watch(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg);
/* The same for one log, so that many watches cost nothing while their logs are quiet: cb is called at least when that
 * log has grown, was trimmed or removed, and when the state is settled or the settings have changed. */
void service_watch_log(struct service *service, struct service_watch *watch, uint32_t log, void (*cb)(void *arg),
                       void *arg);
/* The same for the list of logs: cb is called at least when a log was created or removed. Unlike the other watches,
 * this one lets an unused client slow down. */
void service_watch_list(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg);
void service_unwatch(struct service *service, struct service_watch *watch);

#endif
