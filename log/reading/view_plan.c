/* Plans a read of one log: uses the segment's index to find the parts of the store that the read needs. */
#include "log/reading/view.h"

#include "log/archive/block.h"
#include "log/reading/read.h"

#include <errno.h>

#define EXTENTS_MAX 4096U        /* extents in one read */
#define PLAN_SIZE_MAX (4U << 20) /* bytes of items in one read; the last item may exceed it */
#define PLAN_AHEAD 12U           /* how many runs ahead to prefetch: each run's row in the index is a cache miss */
#define PLAN_STRIDE 32U          /* so many records join a read at once, if they are contiguous in the store */

static struct index_run run_at(const struct log_index *index, const struct view *view, uint32_t k, bool checked)
{
	return view->runs != NULL ? view->runs[k] : lazy_run(index->lazy, view, k, checked);
}

/* Finds the record at the read's offset or position, and its run k. Returns false if the view has a hole there. */
static bool locate(struct log_read *read, const struct log_index *index, const struct view *view, uint32_t *k,
                   uint32_t *record)
{
	const bool by_position = view_by_position(read);
	const uint64_t asked = by_position ? read->position - view->span.position : read->offset - view->span.offset;
	uint32_t low = 0, high = view->count;
	while (high - low > 1) {
		const uint32_t middle = low + (high - low) / 2;
		const struct index_run probe = run_at(index, view, middle, false);
		if ((by_position ? probe.position : probe.offset) <= asked)
			low = middle;
		else
			high = middle;
	}
	*k = low;
	const struct index_run run = run_at(index, view, low, true);
	const uint32_t stream = index_stream_at(index, run.record);
	const uint64_t within = asked - (by_position ? run.position : run.offset);
	if (within >= (by_position ? index_stream_at(index, run.record + run.count) - stream : run.count))
		return false;
	*record = by_position ? index_record_at(index, stream + (uint32_t)within) : run.record + (uint32_t)within;
	read->record.offset = view->span.offset + run.offset + (*record - run.record);
	read->record.size = index_record_size(index, *record);
	read->record.entry = read->segment->base.entry + 1 +
	                     index_frame_at(index, index_record(index, *record).position);
	read->record_stream = view->span.position + run.position + (index_record(index, *record).stream - stream);
	read->skip = by_position ? read->position - read->record_stream : 0;
	return *record - run.record < run.count;
}

/* Adds `count` adjacent records, of `size` bytes in total, to the read's extents. -ENODATA if the plan must end before
 * them. */
static int plan_some(struct log_read *read, const struct log_index *index, uint32_t record, uint32_t count,
                     uint32_t size)
{
	const uint32_t position = index_record(index, record).position;
	if (size > LOG_RECORD_SIZE_MAX || (uint64_t)position + (uint64_t)count * ITEM_HEADER_SIZE + size > read->limit)
		return -ENODATA;
	struct log_extent *last = read->extent_count > 0 ? &read->extents[read->extent_count - 1] : NULL;
	if (last == NULL || last->position + last->size != position || last->record + last->count != record) {
		if (read->extent_count == EXTENTS_MAX)
			return -ENODATA;
		const uint32_t frame = last == NULL || view_reads_headers(read) ? index_frame_at(index, position) : 0;
		if (log_reserve((void **)&read->extents, &read->extent_capacity, read->extent_count, sizeof *last) != 0)
			return -ENOMEM;
		last = &read->extents[read->extent_count++];
		*last = (struct log_extent){.position = position,
		                            .record = record,
		                            .frame = frame,
		                            .frame_position = index_frame(index, frame)};
	}
	last->size += count * ITEM_HEADER_SIZE + size;
	last->count += count;
	return 0;
}

/* The least space that `count` records of `size` total bytes take in the result. For a range read, `count` is 1. */
static uint64_t answer_size(const struct log_read *read, uint32_t count, uint32_t size)
{
	if (read->kind == LOG_READ_RANGE)
		return read_range_size(size);
	return size + (read->kind == LOG_READ_BLOCK ? (uint64_t)count * BLOCK_SIZE_SIZE : 0);
}

/* How many of a run's next records to plan at once: PLAN_STRIDE if they are adjacent and all fit, else 1. */
static uint32_t stride(const struct log_read *read, const struct log_index *index, uint32_t record, uint32_t left,
                       uint64_t answer)
{
	if (left <= PLAN_STRIDE || (read->kind != LOG_READ_STREAM && read->kind != LOG_READ_BLOCK))
		return 1;
	const struct index_record first = index_record(index, record);
	const struct index_record after = index_record(index, record + PLAN_STRIDE);
	const uint32_t size = after.stream - first.stream;
	const bool whole = after.position == first.position + PLAN_STRIDE * ITEM_HEADER_SIZE + size;
	const bool fits = size <= LOG_RECORD_SIZE_MAX && after.position <= read->limit &&
	                  answer + answer_size(read, PLAN_STRIDE, size) <= read->size;
	return whole && fits ? PLAN_STRIDE : 1;
}

static int plan_records(struct log_read *read, const struct log_index *index, const struct view *view,
                        uint32_t k, uint32_t record)
{
	struct index_run run = run_at(index, view, k, true);
	const bool stream = read->kind == LOG_READ_STREAM, range = view_has_many(read);
	uint64_t answer = 0, planned = 0;
	for (;;) {
		const uint32_t count = stride(read, index, record, run.record + run.count - record, answer);
		const uint32_t size = index_stream_at(index, record + count) - index_record(index, record).stream;
		answer += answer_size(read, count, size);
		if (range && planned > 0 && answer > read->size)
			return 0;
		const int rc = plan_some(read, index, record, count, size);
		if (rc != 0)
			return planned > 0 ? 0 : rc == -ENODATA ? -EBADMSG : rc;
		planned += (uint64_t)count * ITEM_HEADER_SIZE + size;
		if ((!stream && !range) || answer >= read->skip + read->size || planned >= PLAN_SIZE_MAX)
			return 0;
		record += count;
		if (record < run.record + run.count)
			continue;
		if (++k == view->count)
			return 0;
		if (index->lazy == NULL && k + PLAN_AHEAD < view->count)
			__builtin_prefetch(&index->records[view->runs[k + PLAN_AHEAD].record]);
		const uint32_t offset = run.offset + run.count;
		run = run_at(index, view, k, true);
		if (run.offset != offset)
			return 0;
		record = run.record;
	}
}

int view_plan(struct log_read *read, const struct log_index *index)
{
	const struct log_tail *base = &read->segment->base;
	struct index_run all = {.count = index->record_count};
	const struct view plain = {
		.span = {.offset = base->next_offset, .position = base->stream_size}, .runs = &all, .count = 1};
	const struct view *view = index->runs != NULL ? runs_view(index->runs, read->log)
	                          : read->log == 0    ? &plain
	                                              : NULL;
	uint32_t k, record;
	read->record = (struct log_record){.entry = base->entry + 1};
	read->extent_count = 0;
	if (view == NULL || !locate(read, index, view, &k, &record) || index_is_lost(index, record))
		return -EBADMSG;
	return index_record(index, record).position < read->limit ? plan_records(read, index, view, k, record)
	                                                          : -ENOENT;
}

uint32_t view_first_record(const struct log_read *read)
{
	return read->extents[0].record;
}
