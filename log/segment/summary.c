#include "log/segment/summary.h"

#include "base/search/search.h"
#include "log/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* The index of a log's row, or the count of rows if it has none. */
static size_t place_of(const struct summary *summary, uint32_t log)
{
	if (summary->count == 0)
		return 0;
	/* Ids are given out in order, so they seldom have gaps. */
	size_t i = log - summary->rows[0].span.log;
	if (i >= summary->count || summary->rows[i].span.log != log)
		i = SEARCH_FIRST(k, 0, summary->count, summary->rows[k].span.log >= log);
	return i < summary->count && summary->rows[i].span.log == log ? i : summary->count;
}

const struct summary_row *summary_find(const struct summary *summary, uint32_t log)
{
	const size_t i = place_of(summary, log);
	return i < summary->count ? &summary->rows[i] : NULL;
}

static int by_log(const void *left, const void *right)
{
	const struct summary_row *a = left;
	const struct summary_row *b = right;
	return a->span.log < b->span.log ? -1 : a->span.log > b->span.log;
}

static bool lacks_row(const struct summary *summary, const struct view *view)
{
	return view->count > 0 && summary_find(summary, view->span.log) == NULL;
}

/* Gives each log of the outline a row. */
static int add_rows(struct summary *summary, const struct runs *outline)
{
	size_t count = summary->count;
	for (uint32_t i = 0; i < outline->view_count; i++)
		count += lacks_row(summary, &outline->views[i]);
	if (count == summary->count)
		return 0;
	struct summary_row *rows = realloc(summary->rows, count * sizeof *rows);
	if (rows == NULL)
		return -ENOMEM;
	summary->rows = rows;
	struct summary_row *fresh = rows + summary->count;
	for (uint32_t i = 0; i < outline->view_count; i++)
		if (lacks_row(summary, &outline->views[i]))
			*fresh++ = (struct summary_row){.span = outline->views[i].span};
	summary->count = count;
	qsort(rows, count, sizeof *rows, by_log);
	return 0;
}

int summaries_add(struct summaries *summaries, uint64_t number, const struct runs *outline)
{
	const size_t place = (number - summaries->first) / SUMMARY_SEGMENTS;
	while (summaries->count <= place) {
		if (log_reserve((void **)&summaries->all, &summaries->capacity, summaries->count,
		                sizeof *summaries->all) != 0)
			return -ENOMEM;
		summaries->all[summaries->count++] = (struct summary){0};
	}
	struct summary *summary = &summaries->all[place];
	if (add_rows(summary, outline) != 0)
		return -ENOMEM;
	for (uint32_t i = 0; i < outline->view_count; i++) {
		const struct view *view = &outline->views[i];
		if (view->count == 0)
			continue;
		struct summary_row *row = &summary->rows[place_of(summary, view->span.log)];
		row->segments[number % SUMMARY_SEGMENTS / 64] |= (uint64_t)1 << number % 64;
		row->span.offset = MIN(row->span.offset, view->span.offset);
		row->span.position = MIN(row->span.position, view->span.position);
		row->span.next_offset = MAX(row->span.next_offset, view->span.next_offset);
		row->span.next_position = MAX(row->span.next_position, view->span.next_position);
	}
	return 0;
}

void summaries_trim(struct summaries *summaries, uint64_t number)
{
	for (; summaries->first + SUMMARY_SEGMENTS <= number; summaries->first += SUMMARY_SEGMENTS) {
		if (summaries->count == 0)
			continue;
		free(summaries->all[0].rows);
		summaries->count--;
		memmove(summaries->all, summaries->all + 1, summaries->count * sizeof *summaries->all);
	}
}

void summaries_finish(struct summaries *summaries)
{
	for (size_t i = 0; i < summaries->count; i++)
		free(summaries->all[i].rows);
	free(summaries->all);
	*summaries = (struct summaries){0};
}
