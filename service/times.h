/* times: an index for finding a record by the time that its producer gave it. A part of service.h.
 *
 * Producers' times are unordered, so a binary search cannot work. The index cuts each log into *spans* of about
 * SERVICE_SPAN_SIZE bytes, and knows the latest time in each. A search reads only the spans that reach its time, and
 * the records that no span covers. So any span may be missing, and a span's time may be too late, but never too early.
 *
 * Each member builds its own index, without replication. It adds what it appends, and a search adds what it reads. */
#ifndef CLOG_SERVICE_TIMES_H
#define CLOG_SERVICE_TIMES_H

#include <stddef.h>
#include <stdint.h>

#define SERVICE_SPAN_SIZE (4U << 20) /* bytes at which a span is full */
#define SERVICE_SPAN_RECORD_SIZE 32U /* bytes that each record adds to a span's size besides its value */

struct service_span {
	uint64_t begin, end; /* the offsets of its first record, and after its last */
	uint64_t latest_ns;
	uint32_t log;
	uint32_t size; /* bytes */
};

/* An index of the latest producer's time in each span (range of offsets) of each log. All zeros is an empty index. */
struct service_times {
	struct service_spans **logs; /* by id modulo SERVICE_LOG_SLOTS */
	uint64_t count;              /* of spans, in all logs */
	uint64_t added_size;         /* the total bytes of all spans that were ever added */
};

/* Adds a span to the index, or drops it if memory runs out. Its log replaces any other log in the same slot. */
void service_times_add(struct service_times *times, struct service_span span);
/* Skips the spans that are older than time_ns: returns the first offset from `offset` on that may be that new. */
uint64_t service_times_skip(const struct service_times *times, uint32_t log, uint64_t offset, uint64_t time_ns);
/* Gives the spans of the log in a slot, by offset and borrowed until the next change. Returns their count. */
size_t service_times_at(const struct service_times *times, uint32_t slot, const struct service_span **spans);
/* Drops a log's spans that end at or below the offset `begin`, or above the offset `end`. */
void service_times_keep(struct service_times *times, uint32_t log, uint64_t begin, uint64_t end);
void service_times_finish(struct service_times *times);

#endif
