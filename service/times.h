/* times: an index for finding a record by the time that its producer gave it. A part of service.h.
 *
 * Such times are in no order, so no bisection finds them. The index cuts each log into *spans* of about
 * SERVICE_SPAN_SIZE bytes, and knows the latest time in each. A search reads only the spans that reach its time, and
 * the records that no span covers. So the index may lack anything, and a span's time may be too late, but never too
 * early.
 *
 * It is a member's own, and not replicated. The member adds what it appends, and a search adds what it reads. */
#ifndef CLOG_SERVICE_TIMES_H
#define CLOG_SERVICE_TIMES_H

#include <stddef.h>
#include <stdint.h>

#define SERVICE_SPAN_SIZE (4U << 20) /* bytes at which a span is full */
#define SERVICE_SPAN_RECORD_SIZE 32U /* bytes that a record counts for besides its value */

struct service_span {
	uint64_t begin, end; /* offsets */
	uint64_t latest_ns;
	uint32_t log;
	uint32_t size; /* bytes */
};

/* All zeros is an empty one. */
struct service_times {
	struct service_spans **logs; /* by id modulo SERVICE_LOG_SLOTS */
	uint64_t count;              /* spans */
	uint64_t added_size;         /* bytes that it has ever been told of */
};

/* Without memory the span is left out. A log replaces any other one in its slot. */
void service_times_add(struct service_times *times, struct service_span span);
/* The first offset from that one on whose record may have that time, or a later one. */
uint64_t service_times_skip(const struct service_times *times, uint32_t log, uint64_t offset, uint64_t time_ns);
/* Gives the spans of the log in a slot, by offset and borrowed until the next change. Returns their count. */
size_t service_times_at(const struct service_times *times, uint32_t slot, const struct service_span **spans);
/* Drops the spans of a log that end at or below `begin`, or above `end`. */
void service_times_keep(struct service_times *times, uint32_t log, uint64_t begin, uint64_t end);
void service_times_finish(struct service_times *times);

#endif
