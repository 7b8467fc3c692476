#include "log/reading/evicted.h"

#include "log/reading/pool.h"
#include "log/reading/probe.h"
#include "log/reading/read.h"
#include "log/reading/view.h"
#include "log/segment/tail.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* A segment that may have the record, as it was when the read began. */
struct candidate {
	struct log_tail base, end;
	uint32_t position;
	uint64_t mends;
	bool was_cut;
	struct runs *outline; /* NULL until the run has read it */
};

struct segment_search {
	struct candidate *candidates; /* oldest first */
	size_t count, capacity;
	struct log_span bounds;          /* of the log's records in them */
	const struct candidate *current; /* the one that the stand-in copies; NULL: none */
	const struct candidate *failed;  /* one that could not be searched, */
	int error;                       /* and why */
	bool found;
};

/* ---- The summaries ---- */

/* The index in log->segments of the first segment of summary k, or of the nearest one that exists. */
static size_t first_of(const struct log *log, size_t k)
{
	const uint64_t number = log->summaries.first + k * SUMMARY_SEGMENTS;
	const uint64_t lowest = log->segments[0]->number;
	return number < lowest ? 0 : MIN(number - lowest, log->segment_count);
}

/* The log's records in a segment whose runs are in memory; NULL if it has none. */
static const struct log_span *known_span(const struct log_segment *segment, uint32_t id)
{
	const struct runs *runs = segment_runs(segment);
	const struct view *view = runs == NULL ? NULL : runs_view(runs, id);
	return view == NULL ? NULL : &view->span;
}

static bool may_have(const struct log_segment *segment, const struct summary_row *row)
{
	return segment_is_evicted(segment) && summary_has(row, segment->number);
}

void evicted_narrow(const struct log *log, const struct log_read *read, size_t *low, size_t *high)
{
	for (size_t k = log->summaries.count; k-- > 0;) {
		const struct summary_row *row = summary_find(&log->summaries.all[k], read->log);
		if (row == NULL)
			continue;
		if (view_compare(read, &row->span) >= 0) {
			*low = first_of(log, k);
			return;
		}
		*high = first_of(log, k + 1);
	}
}

/* As evicted_first, within summary k. The outlines in memory show where its evicted segments have no records. */
static uint64_t first_in(const struct log *log, size_t k, const struct summary_row *row, uint64_t from)
{
	bool unknown = false; /* a segment after the last known one may have records */
	from = MAX(from, row->span.offset);
	for (size_t i = first_of(log, k); i < first_of(log, k + 1); i++) {
		const struct log_span *span = known_span(log->segments[i], row->span.log);
		if (span == NULL) {
			unknown = unknown || may_have(log->segments[i], row);
			continue;
		}
		if (unknown && from < span->offset)
			break;
		unknown = false;
		from = MAX(from, span->next_offset);
	}
	return unknown && from < row->span.next_offset ? from : UINT64_MAX;
}

uint64_t evicted_first(const struct log *log, uint32_t id, uint64_t from)
{
	uint64_t lowest = UINT64_MAX;
	for (size_t k = 0; k < log->summaries.count; k++) {
		const struct summary_row *row = summary_find(&log->summaries.all[k], id);
		if (row == NULL || row->span.next_offset <= from || row->span.offset >= lowest)
			continue;
		const uint64_t first = first_in(log, k, row, from);
		lowest = MIN(lowest, first);
	}
	return lowest;
}

/* ---- The begin ---- */

/* Lists the evicted segments of summary k that lie between the nearest known ones around the record. */
static int list(const struct log *log, const struct log_read *read, size_t k, struct segment_search *search)
{
	const struct summary_row *row = summary_find(&log->summaries.all[k], read->log);
	if (row == NULL || view_compare(read, &row->span) != 0)
		return 0;
	search->bounds = row->span;
	for (size_t i = first_of(log, k); i < first_of(log, k + 1); i++) {
		const struct log_segment *segment = log->segments[i];
		const struct log_span *span = known_span(segment, read->log);
		if (span != NULL && view_compare(read, span) <= 0) {
			search->bounds.next_offset = span->offset;
			search->bounds.next_position = span->position;
			break;
		}
		if (span != NULL) {
			search->count = 0;
			search->bounds.offset = span->next_offset;
			search->bounds.position = span->next_position;
		}
		if (!may_have(segment, row))
			continue;
		if (log_reserve((void **)&search->candidates, &search->capacity, search->count,
		                sizeof *search->candidates) != 0)
			return -ENOMEM;
		search->candidates[search->count++] = (struct candidate){segment->base, segment->end, segment->position,
		                                                         segment->mends,
		                                                         store_was_cut(&segment->history)};
	}
	return 0;
}

int evicted_begin(const struct log *log, struct log_read *read)
{
	struct segment_search listed = {0};
	int rc = 0;
	for (size_t k = 0; rc == 0 && k < log->summaries.count; k++)
		rc = list(log, read, k, &listed);
	if (rc == 0 && listed.count == 0)
		rc = -ENOENT;
	if (rc == 0)
		rc = expect_load(&read->expected, log, listed.candidates[0].base.entry + 1,
		                 listed.candidates[listed.count - 1].end.entry);
	struct segment_search *search = rc == 0 ? malloc(sizeof *search) : NULL;
	struct log_segment *stand_in = search != NULL ? malloc(sizeof *stand_in) : NULL;
	if (stand_in == NULL) {
		free(listed.candidates);
		free(search);
		return rc != 0 ? rc : -ENOMEM;
	}
	*search = listed;
	*stand_in = (struct log_segment){.handle = -1, .index_handle = -1, .gone = true};
	read->segment_search = search;
	read->segment = stand_in;
	return 0;
}

/* ---- The run ---- */

/* Makes the stand-in a copy of the candidate, and drops what the read has opened of another one. */
static void stand_for(struct log_read *read, const struct candidate *candidate)
{
	if (read->handle >= 0)
		read->disk->close(read->disk, read->handle);
	read->handle = -1;
	index_destroy(read->index);
	read->index = NULL;
	read->segment_search->current = candidate;
	read->segment->base = candidate->base;
	read->segment->end = candidate->end;
	read->limit = candidate->position;
	read->was_cut = candidate->was_cut;
}

static bool probe(struct log_read *read, size_t i, struct log_span *span)
{
	struct segment_search *search = read->segment_search;
	struct candidate *candidate = &search->candidates[i];
	char path[PATH_MAX];
	stand_for(read, candidate);
	segment_path(path, read->folder, candidate->base.entry + 1, LOG_SUFFIX_INDEX);
	int rc = candidate->outline != NULL
	                 ? 0
	                 : index_load_outline(&candidate->outline, read->disk, path, &candidate->end);
	if (rc == -EBADMSG || rc == -ENOENT) {
		rc = read_open_store(read, true);
		rc = rc == 0 ? read_load_index(read) : rc;
	}
	if (rc != 0) {
		search->failed = candidate;
		search->error = rc;
		return false;
	}
	const struct runs *runs = read->index != NULL ? read->index->runs : candidate->outline;
	const struct view *view = runs == NULL ? NULL : runs_view(runs, read->log);
	if (view != NULL)
		*span = view->span;
	return view != NULL;
}

int evicted_run(struct log_read *read, bool wait)
{
	struct segment_search *search = read->segment_search;
	if (search->found)
		return 0;
	if (!wait)
		return -EAGAIN;
	search->failed = NULL;
	search->found = probe_files(read, search->count, search->bounds, probe, &(size_t){0});
	if (!search->found && search->failed == NULL) {
		stand_for(read, search->candidates);
		return -EBADMSG;
	}
	if (!search->found)
		stand_for(read, search->failed);
	read->record.entry = read->segment->base.entry + 1;
	read->outline = search->current->outline;
	read->has_runs = true;
	read->lazy = read->index == NULL && lazy_credit(read->segment) > 0;
	return search->found ? 0 : search->error;
}

/* ---- The end ---- */

/* The log's segment for a candidate; NULL if it has been deleted or changed since the read began. */
static struct log_segment *segment_of(const struct log *log, const struct candidate *candidate)
{
	struct log_segment *segment = log_segment_of(log, candidate->base.entry + 1);
	return segment != NULL && segment->mends == candidate->mends && tail_same(&segment->end, &candidate->end)
	               ? segment
	               : NULL;
}

void evicted_end(struct log *log, struct log_read *read)
{
	struct segment_search *search = read->segment_search;
	struct log_segment *segment = segment_of(log, search->current != NULL ? search->current : search->candidates);
	if (segment != NULL) {
		free(read->segment);
		read->segment = segment;
		segment->pins++;
		segment->used = ++log->reads;
	} else if (read->status == -EBADMSG || read->status == -ENOENT) {
		read->status = -ESTALE;
	}
	for (size_t i = 0; i < search->count; i++) {
		struct runs *outline = search->candidates[i].outline;
		segment = outline == NULL ? NULL : segment_of(log, &search->candidates[i]);
		if (segment == NULL || !segment_is_evicted(segment)) {
			runs_destroy(outline);
			continue;
		}
		segment->outline = outline;
		segment->evicted = false;
		segment->used = ++log->reads;
	}
	free(search->candidates);
	free(search);
	read->segment_search = NULL;
	pool_shrink(log);
}
