/* What stays in memory of segments whose outlines (runs.h) are evicted: enough to choose the index files to search.
 *
 * Segments are numbered, and SUMMARY_SEGMENTS of them in a row share a summary. That has a row for each of their logs,
 * so 10,000 active logs cost 2.8 KB for each segment, where an outline takes 720 KB.
 *
 * A row only grows. After a trim, a truncation or damage it may promise records that the segments lack, but it never
 * hides a record of an evicted outline. */
#ifndef CLOG_LOG_SEGMENT_SUMMARY_H
#define CLOG_LOG_SEGMENT_SUMMARY_H

#include "log/segment/runs.h"

#define SUMMARY_SEGMENTS 256U

struct summary_row {
	struct log_span span;                     /* covers all of the log's records in these segments */
	uint64_t segments[SUMMARY_SEGMENTS / 64]; /* a bit for each segment that has some */
};

struct summary {
	struct summary_row *rows; /* sorted by log */
	size_t count;
};

/* The summaries of a log's segments, oldest first. A zeroed struct is empty. */
struct summaries {
	struct summary *all;
	size_t count, capacity;
	uint64_t first; /* the number of the first segment of all[0]; a multiple of SUMMARY_SEGMENTS */
};

/* Adds the outline of segment `number`. After -ENOMEM the summary may have only a part of it. */
int summaries_add(struct summaries *summaries, uint64_t number, const struct runs *outline);
/* Frees the summaries that end at or before segment `number`. */
void summaries_trim(struct summaries *summaries, uint64_t number);
/* Frees all, and leaves the struct empty. */
void summaries_finish(struct summaries *summaries);

/* A log's row, or NULL. */
const struct summary_row *summary_find(const struct summary *summary, uint32_t log);

/* Whether segment `number`, which belongs to the row's summary, may have records of the row's log. */
static inline bool summary_has(const struct summary_row *row, uint64_t number)
{
	return (row->segments[number % SUMMARY_SEGMENTS / 64] >> number % 64 & 1) != 0;
}

#endif
