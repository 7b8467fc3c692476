/* How old records are, as this member has seen it: where the log's end was, and when, by the clock that never goes
 * back.
 *
 * So a member tells the age of all that was appended since its start without the time of day, which may be wrong and
 * may leap. What was there before is at least as old as the start. */
#ifndef CLOG_CLUSTER_CORE_AGE_H
#define CLOG_CLUSTER_CORE_AGE_H

#include <stddef.h>
#include <stdint.h>

#define AGE_MARKS 512u
#define AGE_LATE 8u /* a record's age is told at most an eighth of it too low, over ten years */

struct age {
	struct age_mark {
		uint64_t next_offset; /* all below had been appended */
		uint64_t at_ms;
	} marks[AGE_MARKS]; /* lowest first */
	size_t count;
};

/* The log's committed end is there now. */
void age_note(struct age *age, uint64_t next_offset, uint64_t now_ms);
/* The offset below which all records are known to be older than that; 0: none are. */
uint64_t age_older(const struct age *age, uint64_t limit_ms, uint64_t now_ms);

#endif
