/* search: finds records across logs, for `clog read` and `clog tail`. It needs only the members' ordinary reads.
 *
 *     search.c      finds where each log's range begins and ends, and follows the logs
 *     choice.h      which logs the names and patterns of --merge stand for
 *     merge.h       gives the records of all chosen logs in the order of their appends
 *     lanes.h       reads those logs ahead, within a fixed amount of memory
 *     past.h        reads their history instead, for as long as that has the records
 *     selection.h   decides which records are printed, and in which form
 *     sorter.h      sorts records for --written
 *     label.h       the text of --label
 *     heap.h        orders the sources of a merge
 *     packed.h      a record in memory or in a temporary file */
#ifndef CLOG_CMD_SEARCH_SEARCH_H
#define CLOG_CMD_SEARCH_SEARCH_H

#include <stdint.h>

struct clog_error;
struct selection;
struct target;

/* How long before its range a search by producers' times starts reading, because a producer's clock may be ahead. If it
 * meets a record that was dated further ahead, it goes back by that much more. */
#define SEARCH_LEAD_NS (UINT64_C(3600) * 1000000000)

struct search {
	const char *logs; /* the value of --merge, checked by choice_check; NULL: only the target's log */
	bool kept;        /* also read the records that compaction has kept */
	bool follow;
	bool is_tail; /* start with the last `tail_count` records that the selection accepts */
	uint64_t tail_count;
	/* For --history. */
	const char *place;     /* the folder or bucket, or NULL to read only the cluster */
	bool is_default_place; /* as `is_default` in past.h */
	const char *life;      /* the value of --life, or NULL */
	bool has_range;        /* of offsets in the one log: */
	uint64_t first, end;   /* `end` is UINT64_MAX for the log's end */
};

/* Passes the records of the selection's range of time to it, and ends it. Warns on stderr of logs that a pattern cannot
 * show, and of a range that a trim may have cut. A trim or a removal during the search is reported too, and the other
 * records still follow. That fails the search in the end, unless it follows and has a log left.
 * Returns CLOG_OK, or another status with a sentence. */
int search_logs(const struct search *search, const struct target *target, struct selection *selection,
                struct clog_error *err);

#endif
