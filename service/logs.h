/* The logs that a cluster serves: a part of service.h. */
#ifndef CLOG_SERVICE_LOGS_H
#define CLOG_SERVICE_LOGS_H

#include "service/flags.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct service;

#define SERVICE_CAP_SLACK (1U << 20) /* bytes over its cap up to which a log accepts a record after a removal */

#define SERVICE_NAME_SIZE 64      /* bytes of a member's or cluster's name, its NUL included */
#define SERVICE_LOG_NAME_SIZE 256 /* bytes of a log's or reader's name, its NUL included */
#define SERVICE_NAME_LEVEL 3u     /* the format level for names with 64 bytes or more, an @ or a % */

/* A cluster serves many logs. Requests name one by its id, which is never given twice: a log that is removed and
 * created again under its name has a new id. A request for an id that does not exist fails with -EIDRM, and changes
 * nothing. */
#define SERVICE_DEFAULT_LOG 0u /* the id of the log that always exists */
#define SERVICE_DEFAULT_LOG_NAME "log"
#define SERVICE_LOGS_MAX 10000u  /* the most logs, not counting the default log */
#define SERVICE_LOG_SLOTS 16384u /* the ids of the logs that exist at one time differ modulo this */

/* A description of a log, covering the records that are committed and stored at this member. */
struct service_log {
	uint32_t id;
	/* These change with each append, so they lie together: the next record's offset, the byte position of the end
	 * of all values joined, and the time of the last record in ns since 1970 (0: there is no record). */
	uint64_t next_offset, stream_end, time_ns;
	uint64_t first_offset, stream_begin; /* the offset and byte position of the first record not trimmed */
	uint64_t retain_bytes, retain_ns;    /* the retention's limits on size and age; 0: no limit */
	uint64_t cap;                        /* bytes at which appends are refused (service_log_refuses); 0: none */
	/* `compacted` offsets below first_offset were compacted rather than trimmed. kept_count of their records
	 * survive, with values of kept_size bytes in all; reads with `kept` see them (read.h). They remain after
	 * `compact` is turned off, until the next trim. */
	uint64_t compacted, kept_count, kept_size;
	/* Its Kafka topic's settings (configs.h), or NULL; only at a member. Valid until the loop runs again. */
	const char *configs;
	bool counts_twice; /* it is or was compacted, so it counts twice towards SERVICE_LOGS_MAX; only at a member */
	bool has_due;      /* one of its records has had a due time (readers/due.h) */
	bool knows_readers; /* SERVICE_FIND_READERS has been answered for it; only at a client */
	SERVICE_LOG_FLAGS(SERVICE_FLAG_FIELD)
	char name[SERVICE_LOG_NAME_SIZE]; /* last, so that service_log_copy can skip its unused end */
};

/* Copies a log like an assignment, but skips the unused end of a short name's array. With thousands of logs, those
 * bytes are not in the processor's cache. */
static inline void service_log_copy(struct service_log *to, const struct service_log *from)
{
	if (from->name[SERVICE_NAME_SIZE - 1] == '\0')
		memcpy(to, from, offsetof(struct service_log, name) + SERVICE_NAME_SIZE);
	else
		*to = *from;
}

/* The log's lowest offset, including its compacted part: Kafka's log start offset. */
static inline uint64_t service_log_start(const struct service_log *log)
{
	return log->first_offset - log->compacted;
}

/* Whether a trim or a compaction may have removed records that were appended from since_ns on. `offset` is the answer
 * to a SERVICE_SEEK for that time, with this `kept`. The times of removed records are unknown, so only an older record
 * proves that none is missing. */
static inline bool service_log_may_lack(const struct service_log *log, bool kept, uint64_t since_ns, uint64_t offset)
{
	const uint64_t start = kept ? service_log_start(log) : log->first_offset;
	const bool all_are_older = start == log->next_offset && log->time_ns != 0 && log->time_ns < since_ns;
	return start > 0 && offset <= start && !all_are_older;
}

/* The total bytes of the log's values, as its retention and its size cap count them. */
static inline uint64_t service_log_size(const struct service_log *log)
{
	return log->stream_end - log->stream_begin + log->kept_size;
}

/* Whether the log's size cap refuses an append with `size` bytes of values. A compacted log still accepts removals.
 * Compaction skips the last record, so a removal frees nothing until a record follows; that one is accepted too. */
static inline bool service_log_refuses(const struct service_log *log, uint64_t size)
{
	if (log->cap == 0 || service_log_size(log) < log->cap)
		return false;
	const bool removal_waits = log->next_offset == log->first_offset + 1 && log->stream_end == log->stream_begin &&
	                           log->kept_size - log->cap < SERVICE_CAP_SLACK;
	return !log->compact || (size > 0 && !removal_waits);
}

/* Whether retention trims the log to its size limit now: it is over the limit by an eighth, or at its cap. */
static inline bool service_log_has_grown(const struct service_log *log)
{
	const uint64_t size = log->stream_end - log->stream_begin, limit = log->retain_bytes;
	return limit > 0 && size > limit && (size - limit > limit / 8 || (log->cap != 0 && size >= log->cap));
}

/* Whether the log protects its keys' current values from trims and retention. */
static inline bool service_log_spares_keys(const struct service_log *log)
{
	return log->compact && !log->expire_keys;
}

/* A log's flags as bits. */
static inline unsigned service_log_flags(const struct service_log *owner)
{
	return 0 SERVICE_LOG_FLAGS(SERVICE_FLAG_READ);
}

/* Sets each of the log's flags that is in `mask` to its value in `bits`. */
static inline void service_log_set_flags(struct service_log *owner, unsigned mask, unsigned bits)
{
	SERVICE_LOG_FLAGS(SERVICE_FLAG_WRITE)
}

/* Bytes of a *part*, a slice of a log's joined values. Part k begins with the record that has byte k *
 * SERVICE_PART_SIZE of that stream, or with the log's first record. */
#ifndef CLOG_SIMULATED
#define SERVICE_PART_SIZE (16u << 20)
#else /* A simulation (cluster/mutant.h) has few and small records. */
#define SERVICE_PART_SIZE (16u << 10)
#endif
/* The time span at which a part (a slice of the log) ends, so that a slow log with whole_parts still expires. The next
 * begins with the first record this much newer than the one with the part's first byte. 0: only size ends parts. */
static inline uint64_t service_part_span_ns(const struct service_log *log)
{
	const uint64_t least_ns = 1000000000u;
	if (!log->whole_parts || log->retain_ns == 0 || log->retain_ns > UINT64_MAX / 8)
		return 0;
	return log->retain_ns < least_ns ? least_ns : log->retain_ns;
}

/* Gives the log with the id, in constant time. -EIDRM; never for the default log. */
int service_log(struct service *service, uint32_t id, struct service_log *log);
/* Gives the log in a slot (its id modulo SERVICE_LOG_SLOTS), in constant time. False if the slot is vacant. */
bool service_log_at(struct service *service, uint32_t slot, struct service_log *log);
/* Gives the log with the name. -ENOENT, also for one that was just created at another member (see SERVICE_FIND_LOG). */
int service_log_find(struct service *service, const char *name, struct service_log *log);
/* Lists the logs by slot (id modulo SERVICE_LOG_SLOTS), the default log first: gives the first one in *slot or above,
 * and moves *slot past it. False at the end. A listing may be resumed at any later time. */
bool service_log_next(struct service *service, uint32_t *slot, struct service_log *log);
/* A static sentence that says why the name is invalid for a new log, or NULL if it is valid. A name has 1 to 255 of A-Z
 * a-z 0-9 . _ -, no dot first, and differs from the names at the top of the mount. Within those 255, a log's name
 * ("log" too) may be followed by @ and a number from 1 to 99999, which names a further partition of a Kafka topic. */
const char *service_log_name_flaw(const char *name, size_t size);
/* The level that a cluster needs for a log or a reader with this valid name. Creating it raises the cluster to that
 * level. */
uint32_t service_name_level(const char *name, size_t size);

#endif
