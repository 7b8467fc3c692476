/* The logs that a cluster serves: a part of service.h. */
#ifndef CLOG_SERVICE_LOGS_H
#define CLOG_SERVICE_LOGS_H

#include "service/flags.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct service;

#define SERVICE_CAP_SLACK (1U << 20) /* bytes beyond its cap up to which a record may follow a removal */

#define SERVICE_NAME_SIZE 64      /* bytes of a member's or cluster's name, its NUL included */
#define SERVICE_LOG_NAME_SIZE 256 /* the same of a log's or a reader's */
#define SERVICE_NAME_LEVEL 3u     /* of a name that has 64 bytes or more, an @ or a % */

/* A cluster serves many logs. Requests name one by its id, which is never given twice: a log that is removed and
 * created again under its name has a new id. A request for an id that does not exist fails with -EIDRM, and changes
 * nothing. */
#define SERVICE_DEFAULT_LOG 0u /* the id of the log that always exists */
#define SERVICE_DEFAULT_LOG_NAME "log"
#define SERVICE_LOGS_MAX 10000u  /* besides that one */
#define SERVICE_LOG_SLOTS 16384u /* the ids of the logs that exist at one time differ modulo this */

/* A log, as far as it is committed and here. */
struct service_log {
	uint32_t id;
	/* What an append changes, close together: the offset of the record to come, the position after the last byte of
	 * the joined stream, and the time of the last record in ns since 1970 (0: there is none). */
	uint64_t next_offset, stream_end, time_ns;
	uint64_t first_offset, stream_begin; /* of the first record that is kept */
	uint64_t retain_bytes, retain_ns;    /* what is kept at most; 0: all, for ever */
	uint64_t cap;                        /* see service_log_refuses; 0: none */
	/* So many offsets below first_offset were compacted, and not trimmed. Of their records kept_count remain, with
	 * values of kept_size bytes in all, for reads with `kept` (read.h). They outlast the flag, until the next
	 * trim. */
	uint64_t compacted, kept_count, kept_size;
	/* Its topic's (configs.h), or NULL. Only a member shows them. Borrowed until the loop goes on. */
	const char *configs;
	bool counts_twice; /* towards SERVICE_LOGS_MAX, since it is or was compacted. Only a member shows it */
	bool has_due;      /* one of its records has had a due time (readers/due.h) */
	SERVICE_LOG_FLAGS(SERVICE_FLAG_FIELD)
	char name[SERVICE_LOG_NAME_SIZE]; /* last, so that a copy can end with it */
};

/* As an assignment, but leaves out the room for a long name if that is unused: with thousands of logs it is not in the
 * processor's cache. */
static inline void service_log_copy(struct service_log *to, const struct service_log *from)
{
	if (from->name[SERVICE_NAME_SIZE - 1] == '\0')
		memcpy(to, from, offsetof(struct service_log, name) + SERVICE_NAME_SIZE);
	else
		*to = *from;
}

/* The lowest offset that a read with `kept` may ask for: Kafka's log start offset. */
static inline uint64_t service_log_start(const struct service_log *log)
{
	return log->first_offset - log->compacted;
}

/* Bytes of the values that it holds, as its retention and its cap count them. */
static inline uint64_t service_log_size(const struct service_log *log)
{
	return log->stream_end - log->stream_begin + log->kept_size;
}

/* Whether its cap refuses an append whose values have `size` bytes. A compacted log still accepts removals. No pass
 * reaches the last record, so a removal frees nothing until another record follows: the log accepts that one too. */
static inline bool service_log_refuses(const struct service_log *log, uint64_t size)
{
	if (log->cap == 0 || service_log_size(log) < log->cap)
		return false;
	const bool removal_waits = log->next_offset == log->first_offset + 1 && log->stream_end == log->stream_begin &&
	                           log->kept_size - log->cap < SERVICE_CAP_SLACK;
	return !log->compact || (size > 0 && !removal_waits);
}

/* Whether no trim may drop a key's current value. */
static inline bool service_log_spares_keys(const struct service_log *log)
{
	return log->compact && !log->expire_keys;
}

/* A log's flags as bits. */
static inline unsigned service_log_flags(const struct service_log *owner)
{
	return 0 SERVICE_LOG_FLAGS(SERVICE_FLAG_READ);
}

/* Sets the flags in the mask to the bits. */
static inline void service_log_set_flags(struct service_log *owner, unsigned mask, unsigned bits)
{
	SERVICE_LOG_FLAGS(SERVICE_FLAG_WRITE)
}

/* Part k of a log begins with the record that has byte k * SERVICE_PART_SIZE of its stream, or with its first
 * record. */
#ifndef CLOG_SIMULATED
#define SERVICE_PART_SIZE (16u << 20)
#else /* A simulation (cluster/mutant.h) has few and small records. */
#define SERVICE_PART_SIZE (16u << 10)
#endif
/* Under whole_parts with an age limit, parts also end by age, so that a slow log expires: the next one begins with the
 * first record that is at least this much newer than the one with the part's first byte. 0: they end by size alone. */
static inline uint64_t service_part_span_ns(const struct service_log *log)
{
	const uint64_t least_ns = 1000000000u;
	if (!log->whole_parts || log->retain_ns == 0 || log->retain_ns > UINT64_MAX / 8)
		return 0;
	return log->retain_ns < least_ns ? least_ns : log->retain_ns;
}

/* Gives the log with the id, in constant time. -EIDRM; never for the default log. */
int service_log(struct service *service, uint32_t id, struct service_log *log);
/* Gives the log with the name. -ENOENT, also for one that was just created at another member (see SERVICE_FIND_LOG). */
int service_log_find(struct service *service, const char *name, struct service_log *log);
/* Lists the logs by slot (id modulo SERVICE_LOG_SLOTS), the default log first: gives the first one in *slot or above,
 * and moves *slot past it. False at the end. A listing may be resumed at any later time. */
bool service_log_next(struct service *service, uint32_t *slot, struct service_log *log);
/* Why no log can be created under a name of so many bytes, as a static sentence; NULL: one can. A name has 1 to 255 of
 * A-Z a-z 0-9 . _ - and no dot first, and is none of the names at the top of the mount. The name of a log, "log"
 * included, may be followed within those 255 by @ and a number from 1 to 99999: that is a further partition of a Kafka
 * topic. */
const char *service_log_name_flaw(const char *name, size_t size);
/* The level that a cluster needs for a log or a reader with this valid name. Creating it raises the cluster to that
 * level. */
uint32_t service_name_level(const char *name, size_t size);

#endif
