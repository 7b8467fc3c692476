/* Keeping no more than is wanted: the leader looks how much there is, and how old it is, and proposes a trim of what is
 * past a limit. All members trim by that entry.
 *
 * **By size** whole segments go, and the last one stays. Among many logs (retention/expiry.c) a log keeps its newest records
 * that have so many bytes, and up to an eighth more.
 *
 * **By age** each record goes, with all before it: never sooner than the limit says, and at the latest when it is a quarter
 * older, or two seconds where that is more. The age is what the leader has seen (age.h), so that no clock can be wrong
 * about it. What was there when the leader started goes by the records' times once its clock has been steady for
 * CLUSTER_CLOCK_STEADY_MS (clock.h), or when the leader has had it for as long as the limit. */
#ifndef CLOG_CLUSTER_RETENTION_RETAIN_H
#define CLOG_CLUSTER_RETENTION_RETAIN_H

#include "cluster/retention/age.h"

#include <stdbool.h>

struct cluster;

struct retain {
	struct age age;
	uint64_t again_ms;     /* when records may be trimmed by their age again */
	uint64_t look_ms;      /* when those from before the start are looked at again */
	uint64_t start_offset; /* the first record of which this member has seen how old it is */
	bool waits;            /* it was told that those from before wait */
	bool reads; /* the last search has met a record that is being looked up */
};

/* Whether there is a limit to what is kept. */
bool retain_wanted(const struct cluster *cluster);
void retain_start(struct cluster *cluster);
/* Notes how old records are. As leader: proposes to trim what is past the limit. */
void retain_look(struct cluster *cluster);

/* What a record's time says of it. One that is still to come, or from before there was clog, came from a wrong clock. */
enum verdict { PAST, FRESH, WRONG };
enum verdict retain_judge(uint64_t limit_ns, uint64_t time_ns, uint64_t now_ns);
/* Whether records from before the start may be judged by their times yet. */
bool retain_trusts_clock(struct cluster *cluster);
/* The time between two trims by age. */
uint64_t retain_step_ms(uint64_t limit_ns);

#endif
