#include "log/segment/runs.h"

#include "log/bytes.h"
#include "log/crc.h"
#include "log/frame/notes.h"
#include "log/segment/index.h"

#include <errno.h>
#include <stdlib.h>

#define FEW_RUNS 32u /* below this, a view's array grows faster: with thousands of logs, realloc dominates */
#define AHEAD 32u    /* runs whose views are prefetched together */

void runs_outline(struct runs *runs)
{
	for (uint32_t i = 0, first = 0; runs != NULL && i < runs->view_count; i++) {
		free(runs->views[i].runs);
		runs->views[i].runs = NULL;
		runs->views[i].first = first;
		first += runs->views[i].count;
		runs->run_memory = 0;
	}
}

size_t runs_memory(const struct runs *runs)
{
	if (runs == NULL)
		return 0;
	return sizeof *runs + runs->slot_count * (sizeof *runs->slots + sizeof *runs->views / 2) + runs->run_memory;
}

void runs_destroy(struct runs *runs)
{
	if (runs == NULL)
		return;
	runs_outline(runs);
	free(runs->views);
	free(runs->slots);
	free(runs);
}

/* ---- Views by log ---- */

static uint32_t home_of(const struct runs *runs, uint32_t log)
{
	return (uint32_t)((uint64_t)(log * 0x9e3779b9u) * runs->slot_count >> 32);
}

static uint32_t *slot_of(const struct runs *runs, uint32_t log)
{
	uint32_t i = home_of(runs, log);
	while (runs->slots[i] != 0 && runs->views[runs->slots[i] - 1].span.log != log)
		i = i + 1 < runs->slot_count ? i + 1 : 0;
	return &runs->slots[i];
}

const struct view *runs_view(const struct runs *runs, uint32_t log)
{
	const uint32_t place = runs->view_count == 0 ? 0 : *slot_of(runs, log);
	return place == 0 || runs->views[place - 1].count == 0 ? NULL : &runs->views[place - 1];
}

uint32_t runs_attributes_of(const struct view *view, uint64_t count)
{
	const uint64_t all = view->span.next_offset - view->span.offset;
	return count < all ? (uint32_t)(view->attributes * count / all) : view->attributes;
}

void runs_sample(const struct runs *runs, uint64_t seed, struct runs_sample *sample)
{
	sample->attributes = 0;
	for (uint32_t i = 0; i < runs->view_count; i++)
		sample->attributes += runs->views[i].attributes;
	if (sample->attributes == 0)
		return;
	const uint64_t phase = (uint32_t)(seed * 0x9e3779b9U) % sample->attributes;
	const struct view *view = runs->views;
	uint64_t before = 0; /* bytes in the views before `view` */
	for (uint32_t k = 0; k < RUNS_SAMPLED; k++) {
		const uint64_t byte = (k * sample->attributes + phase) / RUNS_SAMPLED;
		for (; before + view->attributes <= byte; view++)
			before += view->attributes;
		const uint64_t records = view->span.next_offset - view->span.offset;
		sample->logs[k] = view->span.log;
		sample->offsets[k] = view->span.offset + (byte - before) * records / view->attributes;
	}
}

static int reserve_views(struct runs *runs, uint32_t count)
{
	struct view *views = realloc(runs->views, count * sizeof *views);
	if (views == NULL)
		return -ENOMEM;
	runs->views = views;
	uint32_t *slots = calloc(2 * (size_t)count, sizeof *slots);
	if (slots == NULL)
		return -ENOMEM;
	free(runs->slots);
	runs->slots = slots;
	runs->slot_count = 2 * count;
	for (uint32_t i = 0; i < runs->view_count; i++)
		*slot_of(runs, views[i].span.log) = i + 1;
	return 0;
}

/* Finds a log's view, or adds an empty one. NULL if out of memory. */
static struct view *view_for(struct runs *runs, uint32_t log)
{
	if (2 * runs->view_count == runs->slot_count && reserve_views(runs, runs->view_count * 3 / 2 + 4) != 0)
		return NULL;
	uint32_t *slot = slot_of(runs, log);
	if (*slot == 0) {
		runs->views[runs->view_count] = (struct view){.span.log = log};
		*slot = ++runs->view_count;
	}
	return &runs->views[*slot - 1];
}

/* ---- Adding and cutting ---- */

static int reserve_runs(struct runs *runs, struct view *view, uint32_t capacity)
{
	struct index_run *grown = realloc(view->runs, capacity * sizeof *grown);
	if (grown == NULL)
		return -ENOMEM;
	runs->run_memory += (capacity - view->capacity) * sizeof *grown;
	view->runs = grown;
	view->capacity = capacity;
	return 0;
}

/* Adds a run to its log's view. A run that goes backwards in its log, or jumps further than a segment can reach, is
 * invalid and ignored: its records belong to no log. */
static int add(struct runs *runs, uint32_t record, const struct log_run *run, uint32_t attributes)
{
	if (run->count == 0 || run->offset >= LOG_RUN_VOID || run->position >= LOG_RUN_VOID)
		return 0;
	struct view *view = view_for(runs, run->log);
	if (view == NULL || (view->count == view->capacity &&
	                     reserve_runs(runs, view, (view->count < FEW_RUNS ? 4 : 2) * view->count + 1) != 0))
		return -ENOMEM;
	struct log_span *span = &view->span;
	if (view->count == 0)
		*span = (struct log_span){run->log, run->offset, run->offset, run->position, run->position};
	if (run->offset < span->next_offset || run->position < span->next_position ||
	    run->offset - span->offset > INT32_MAX || run->position - span->position > INT32_MAX)
		return 0;
	struct index_run *end = view->runs + view->count;
	if (view->count > 0 && end[-1].record + end[-1].count == record && run->offset == span->next_offset &&
	    run->position == span->next_position)
		end[-1].count += run->count;
	else
		view->runs[view->count++] = (struct index_run){record, run->count,
		                                               (uint32_t)(run->offset - span->offset),
		                                               (uint32_t)(run->position - span->position)};
	span->next_offset = run->offset + run->count;
	span->next_position = run->position + run->size;
	view->attributes += attributes;
	runs->attributed |= attributes > 0;
	return 0;
}

/* Creates index->runs at the first frame of version 2, and assigns the `count` earlier records to log 0. Lost records
 * just before that frame are left out, because they may have belonged to any log. */
static int begin(struct log_index *index, uint32_t count, uint64_t first_serial, uint64_t first_position)
{
	if (index->runs != NULL)
		return 0;
	while (count > 0 && index_is_lost(index, count - 1))
		count--;
	const struct log_run run = {0, count, index_stream_at(index, count), first_serial, first_position};
	struct runs *runs = calloc(1, sizeof *runs);
	const int rc = runs == NULL ? -ENOMEM : add(runs, 0, &run, 0);
	if (rc == 0)
		index->runs = runs;
	else
		runs_destroy(runs);
	return rc;
}

/* Clamps the stream positions of a run's records to the run's known bounds. The index only guesses the positions of
 * lost records, but positions in the run's log depend on those bounds. */
static void bound_guesses(struct index_record *records, const struct log_run *run, uint32_t stream)
{
	for (uint32_t i = 0; i < run->count; i++) {
		if (i == 0 || records[i].stream < stream)
			records[i].stream = stream;
		else if (records[i].stream > stream + run->size)
			records[i].stream = stream + run->size;
	}
}

/* Decodes up to AHEAD runs of a frame, starting with `first`, and prefetches their views. Thousands of views do not fit
 * the CPU cache, so each loop prefetches one level of pointers and lets its misses overlap. */
static void look_ahead(const struct runs *runs, const struct frame_header *header, const unsigned char *bytes,
                       uint32_t first, struct log_run ahead[AHEAD])
{
	const struct view *likely[AHEAD];
	const uint32_t count = header->runs - first < AHEAD ? header->runs - first : AHEAD;
	for (uint32_t i = 0; i < count; i++)
		frame_decode_run(bytes, header, first + i, &ahead[i]);
	if (runs->view_count == 0)
		return;
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t place = runs->slots[home_of(runs, ahead[i].log)];
		likely[i] = &runs->views[place - (place > 0)];
		__builtin_prefetch(likely[i]);
		__builtin_prefetch(&likely[i]->capacity);
	}
	for (uint32_t i = 0; i < count; i++)
		if (likely[i]->count > 0)
			__builtin_prefetch(likely[i]->runs + likely[i]->count - 1);
}

int runs_add_frame(struct log_index *index, const struct frame_header *header, const unsigned char *bytes, bool damaged)
{
	const struct log_header *shown = &header->shown;
	if (shown->type != LOG_RECORDS || (!shown->extended && index->runs == NULL))
		return 0;
	uint32_t record = index->record_count - shown->count, stream = index->stream_size - header->data_size;
	struct log_run run = {0, shown->count, header->data_size, shown->first_offset, shown->stream_size};
	if (!shown->extended)
		return add(index->runs, record, &run, 0);
	int rc = begin(index, record, shown->first_offset - record, shown->stream_size - stream);
	if (damaged && frame_check_rows(bytes, header) != 0)
		return rc;
	struct log_run ahead[AHEAD] = {0};
	const unsigned char *note = NULL;
	for (uint32_t i = 0; rc == 0 && i < header->runs; i++) {
		if (i % AHEAD == 0)
			look_ahead(index->runs, header, bytes, i, ahead);
		run = ahead[i % AHEAD];
		if (damaged)
			bound_guesses(index->records + record, &run, stream);
		rc = add(index->runs, record, &run,
		         header->attributes_size > 0 ? notes_pass(bytes, header, &note, run.count) : 0);
		record += run.count;
		stream += run.size;
	}
	return rc;
}

static uint32_t size_of(const struct log_index *index, uint32_t record, uint32_t count)
{
	return index_stream_at(index, record + count) - index_stream_at(index, record);
}

int runs_add_from(struct log_index *index, const struct log_index *from, uint32_t record, const struct log_tail *base)
{
	if (from->runs == NULL)
		return 0;
	int rc = begin(index, record, base->next_offset, base->stream_size);
	for (uint32_t i = 0; i < from->runs->view_count; i++) {
		const struct view *view = &from->runs->views[i];
		for (uint32_t k = 0; rc == 0 && k < view->count; k++) {
			const struct index_run *old = &view->runs[k];
			const uint32_t known = record > old->record ? record - old->record : 0;
			if (known >= old->count)
				continue;
			const struct log_run run = {.log = view->span.log,
			                            .count = old->count - known,
			                            .size = size_of(from, old->record + known, old->count - known),
			                            .offset = view->span.offset + old->offset + known,
			                            .position = view->span.position + old->position +
			                                        size_of(from, old->record, known)};
			rc = add(index->runs, old->record + known, &run, runs_attributes_of(view, run.count));
		}
	}
	return rc;
}

void runs_cut(struct log_index *index)
{
	for (uint32_t i = 0; index->runs != NULL && i < index->runs->view_count; i++) {
		struct view *view = &index->runs->views[i];
		while (view->count > 0 && view->runs[view->count - 1].record >= index->record_count)
			view->count--;
		if (view->count == 0) {
			view->attributes = 0;
			continue;
		}
		struct index_run *last = &view->runs[view->count - 1];
		if (last->count > index->record_count - last->record)
			last->count = index->record_count - last->record;
		view->attributes = runs_attributes_of(view, last->offset + last->count);
		view->span.next_offset = view->span.offset + last->offset + last->count;
		view->span.next_position = view->span.position + last->position +
		                           size_of(index, last->record, last->count);
	}
}

/* ---- Encoding ---- */

uint32_t runs_count(const struct runs *runs)
{
	uint32_t count = 0;
	for (uint32_t i = 0; i < runs->view_count; i++)
		count += runs->views[i].count;
	return count;
}

struct index_run runs_decode_row(const unsigned char *row)
{
	return (struct index_run){take_u32(row), take_u32(row + 4), take_u32(row + 8), take_u32(row + 12)};
}

static uint32_t row_checksum(const struct log_index *index, const struct view *view, const unsigned char *row)
{
	unsigned char bytes[40];
	memcpy(bytes, row, 16);
	put_u32(bytes + 16, index_stream_at(index, take_u32(row)));
	put_u32(bytes + 20, view->span.log);
	put_u64(bytes + 24, view->span.offset);
	put_u64(bytes + 32, view->span.position);
	return crc32c(bytes, sizeof bytes);
}

bool runs_row_valid(const struct log_index *index, const struct view *view, const unsigned char *row)
{
	return take_u32(row + 16) == row_checksum(index, view, row);
}

void runs_encode(const struct log_index *index, unsigned char *views_to, unsigned char *runs_to)
{
	const struct runs *runs = index->runs;
	for (uint32_t i = 0; i < runs->view_count; i++, views_to += runs_view_size(runs->attributed)) {
		const struct view *view = &runs->views[i];
		put_u32(views_to, view->span.log);
		put_u32(views_to + 4, view->count);
		put_u64(views_to + 8, view->span.offset);
		put_u64(views_to + 16, view->span.next_offset);
		put_u64(views_to + 24, view->span.position);
		put_u64(views_to + 32, view->span.next_position);
		if (runs->attributed)
			put_u32(views_to + 40, view->attributes);
		for (uint32_t k = 0; k < view->count; k++, runs_to += RUNS_RUN_SIZE) {
			put_u32(runs_to, view->runs[k].record);
			put_u32(runs_to + 4, view->runs[k].count);
			put_u32(runs_to + 8, view->runs[k].offset);
			put_u32(runs_to + 12, view->runs[k].position);
			put_u32(runs_to + 16, row_checksum(index, view, runs_to));
		}
	}
}

int runs_decode_outline(struct runs **runs, const unsigned char *bytes, uint32_t view_count, bool attributed)
{
	*runs = calloc(1, sizeof **runs);
	if (*runs == NULL || reserve_views(*runs, view_count + 1) != 0)
		return -ENOMEM;
	(*runs)->attributed = attributed;
	for (uint32_t i = 0; i < view_count; i++, bytes += runs_view_size(attributed)) {
		struct view *view = view_for(*runs, take_u32(bytes));
		if (view == NULL || (*runs)->view_count != i + 1)
			return -EBADMSG;
		view->count = take_u32(bytes + 4);
		view->attributes = attributed ? take_u32(bytes + 40) : 0;
		view->span = (struct log_span){take_u32(bytes), take_u64(bytes + 8), take_u64(bytes + 16),
		                               take_u64(bytes + 24), take_u64(bytes + 32)};
	}
	runs_outline(*runs);
	return 0;
}

int runs_decode(struct log_index *index, const unsigned char *bytes, uint32_t run_count)
{
	for (uint32_t i = 0; i < index->runs->view_count; i++) {
		struct view *view = &index->runs->views[i];
		if (view->count > run_count)
			return -EBADMSG;
		run_count -= view->count;
		view->capacity = 0;
		if (reserve_runs(index->runs, view, view->count + 1) != 0)
			return -ENOMEM;
		for (uint32_t k = 0, end = 0; k < view->count; k++, bytes += RUNS_RUN_SIZE) {
			const struct index_run run = runs_decode_row(bytes);
			if (run.count == 0 || run.record < end ||
			    (uint64_t)run.record + run.count > index->record_count)
				return -EBADMSG;
			end = run.record + run.count;
			view->runs[k] = run;
		}
	}
	return run_count == 0 ? 0 : -EBADMSG;
}
