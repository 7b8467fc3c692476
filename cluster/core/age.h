/* Measures the age of records with the monotonic clock, by sampling the log's end from time to time.
 *
 * So a member knows the age of everything appended since it started, without the wall clock, which may be wrong or
 * jump. Earlier records are at least as old as the start. */
#ifndef CLOG_CLUSTER_CORE_AGE_H
#define CLOG_CLUSTER_CORE_AGE_H

#include <stddef.h>
#include <stdint.h>

#define AGE_MARKS 512u
#define AGE_LATE 8u /* an age of up to ten years is underestimated by at most 1/AGE_LATE */

struct age {
	struct age_mark {
		uint64_t next_offset; /* all records below this offset had been appended by at_ms */
		uint64_t at_ms;
	} marks[AGE_MARKS]; /* samples of the log's end, oldest first */
	size_t count;
};

/* Records that the committed log ends at next_offset at the time now_ms. */
void age_note(struct age *age, uint64_t next_offset, uint64_t now_ms);
/* Returns the offset below which all records are known to be older than limit_ms; 0 if none are. */
uint64_t age_older(const struct age *age, uint64_t limit_ms, uint64_t now_ms);

#endif
