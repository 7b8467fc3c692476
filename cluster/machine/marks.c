#include "cluster/machine/marks.h"

#include "base/search/search.h"
#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"
#include "cluster/mutant.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define CAPACITY_KEPT_MAX 128u /* a reader without marks frees its arrays if they have more slots than this */

struct marks_change marks_swap(struct marks_change change)
{
	static_assert(sizeof change == CONTROL_OUTCOME_SIZE, "no gaps");
	return (struct marks_change){htole32(change.reader), htole32(change.failures), htole64(change.offset),
	                             htole64(change.pause_ns)};
}

/* ---- Finding ---- */

/* The index in row->failed of the first failure at or above the offset. */
static uint32_t search(const struct readers_row *row, uint64_t offset)
{
	return SEARCH_FIRST(i, 0, row->failed_count, row->failed[i].offset >= offset);
}

uint64_t marks_unhandled(const struct readers_row *row, uint64_t offset, uint64_t *end)
{
	return ranges_skip(&row->ranges, MAX(offset, row->reader.offset), end);
}

bool marks_is_handled(const struct readers_row *row, uint64_t offset)
{
	return marks_unhandled(row, offset, NULL) != offset;
}

uint32_t marks_failures(const struct readers_row *row, uint64_t offset)
{
	const uint32_t i = search(row, offset);
	return i < row->failed_count && row->failed[i].offset == offset ? row->failed[i].failures : 0;
}

bool marks_next_failed(const struct readers_row *row, uint64_t offset, struct marks_failure *failure)
{
	const uint32_t i = search(row, offset);
	if (i < row->failed_count)
		*failure = row->failed[i];
	return i < row->failed_count;
}

size_t marks_list_from(const struct readers_row *row, uint64_t offset, struct service_reader_mark *marks, size_t max)
{
	struct ranges_cursor cursor = ranges_seek(&row->ranges, offset);
	struct ranges_range range;
	bool has_range = ranges_next(&cursor, &range);
	size_t count = 0;
	for (uint32_t i = search(row, offset); count < max && (has_range || i < row->failed_count); count++) {
		struct service_mark *const mark = &marks[count].mark;
		marks[count].reader = row->reader.id;
		if (has_range && (i == row->failed_count || range.offset < row->failed[i].offset)) {
			const uint64_t first = MAX(range.offset, offset);
			*mark = (struct service_mark){first, (uint32_t)(range.offset + range.count - first)};
			has_range = ranges_next(&cursor, &range);
		} else {
			const struct marks_failure *const failed = &row->failed[i++];
			*mark = (struct service_mark){failed->offset, 1, failed->failures, failed->pause_ns};
		}
	}
	return count;
}

/* ---- Limits ---- */

/* How many of a reader's marks count towards SERVICE_MARKS_MAX. */
static uint32_t counted(const struct readers *readers, const struct readers_row *row)
{
	return readers->ranges_by_size ? row->failed_count : marks_count(row);
}

static bool fails_at_place(const struct readers_row *row)
{
	return row->failed_count > 0 && row->failed[0].offset == row->reader.offset;
}

/* How many of a reader's marks count towards MARKS_SHARED_MAX. */
static uint32_t shared(const struct readers *readers, const struct readers_row *row)
{
	return counted(readers, row) - fails_at_place(row);
}

/* Every change of a reader's marks or offset goes between begin_change and end_change, which maintain the totals. */
static void begin_change(struct readers *readers, const struct readers_row *row)
{
	readers->shared_marks -= shared(readers, row);
	readers->ranges_size -= row->ranges.size;
}

static void end_change(struct readers *readers, struct readers_row *row)
{
	readers->shared_marks += shared(readers, row);
	readers->ranges_size += row->ranges.size;
	row->reader.handled = row->ranges.records;
	readers_show(row);
}

void marks_set_level(struct readers *readers, uint32_t level)
{
	readers->ranges_by_size = level >= SERVICE_AGENDA_LEVEL;
	readers->shared_marks = 0;
	for (uint32_t i = 0; i < readers->count; i++)
		readers->shared_marks += shared(readers, readers->rows[i]);
}

bool marks_are_countable(const struct readers *readers)
{
	uint32_t all = 0;
	for (uint32_t i = 0; i < readers->count; i++) {
		const uint32_t own = marks_count(readers->rows[i]) - fails_at_place(readers->rows[i]);
		if (own >= SERVICE_MARKS_MAX)
			return false;
		all += own;
	}
	return all <= MARKS_SHARED_MAX;
}

/* Whether the limits on the number of marks allow one more at the offset. */
static bool has_room(const struct readers *readers, const struct readers_row *row, uint64_t offset)
{
	return offset == row->reader.offset ||
	       (readers->shared_marks < MARKS_SHARED_MAX && shared(readers, row) < SERVICE_MARKS_MAX - 1);
}

static uint32_t free_size(const struct readers *readers)
{
	return SERVICE_RANGES_SIZE_MAX - readers->ranges_size;
}

static bool can_fail(const struct readers *readers, const struct readers_row *row, uint64_t offset)
{
	return has_room(readers, row, offset) || marks_failures(row, offset) != 0;
}

bool marks_can_acknowledge(const struct readers *readers, const struct readers_row *row, uint64_t offset)
{
	if (!readers->ranges_by_size)
		return can_fail(readers, row, offset) || ranges_cost(&row->ranges, offset).joins;
	return offset == row->reader.offset || free_size(readers) >= RANGES_GROWTH_MAX ||
	       ranges_cost(&row->ranges, offset).size <= (int)free_size(readers);
}

bool marks_admit(const struct catalog *catalog, const struct readers_row *row, struct marks_need need)
{
	const struct readers *const readers = &catalog->readers;
	const bool countable = counted(readers, row) + need.own < SERVICE_MARKS_MAX - 1 &&
	                       readers->shared_marks + need.all < MARKS_SHARED_MAX;
	if (!readers->ranges_by_size)
		return countable;
	return (countable || need.slips) &&
	       row->ranges.size + ((uint64_t)MAX(need.own, need.all) + 1) * RANGES_GROWTH_MAX <= free_size(readers);
}

/* ---- Changing ---- */

static int reserve_failed(struct readers_row *row, uint32_t more)
{
	if (row->failed_count + more <= row->failed_capacity)
		return 0;
	const uint32_t capacity = 2 * row->failed_count + more;
	struct marks_failure *const failed = realloc(row->failed, capacity * sizeof *failed);
	if (failed == NULL)
		return -ENOMEM;
	row->failed = failed;
	row->failed_capacity = capacity;
	return 0;
}

int marks_reserve(struct readers *readers, struct readers_row *row)
{
	return ranges_reserve(&row->ranges, 1) == 0 ? ranges_pool_reserve(&readers->pages, 1) : -ENOMEM;
}

static void drop_failed(struct readers_row *row, uint32_t i, uint32_t count)
{
	row->failed_count -= count;
	if (count > 0)
		memmove(row->failed + i, row->failed + i + count, (row->failed_count - i) * sizeof *row->failed);
}

void marks_advance(struct readers *readers, struct readers_row *row, uint64_t offset)
{
	offset = ranges_skip(&row->ranges, offset, NULL);
	if (offset != row->reader.offset)
		readers_set_metadata(readers, row, NULL);
	begin_change(readers, row);
	row->reader.offset = offset;
	ranges_drop_below(&row->ranges, offset);
	drop_failed(row, 0, search(row, offset));
	end_change(readers, row);
}

void marks_acknowledge(struct readers *readers, struct readers_row *row, uint64_t offset)
{
	if (marks_is_handled(row, offset))
		return;
	if (offset == row->reader.offset || MUTANT(OK_MOVES_PLACE)) {
		marks_advance(readers, row, offset + 1);
		return;
	}
	if (!marks_can_acknowledge(readers, row, offset))
		return;
	marks_forget(readers, row, offset);
	begin_change(readers, row);
	ranges_add(&row->ranges, &readers->pages, offset);
	end_change(readers, row);
}

static void note_failure(struct readers *readers, struct readers_row *row, struct marks_failure failure)
{
	if (marks_is_handled(row, failure.offset) || !can_fail(readers, row, failure.offset))
		return;
	const uint32_t i = search(row, failure.offset);
	begin_change(readers, row);
	if (i == row->failed_count || row->failed[i].offset != failure.offset) {
		assert(row->failed_count < row->failed_capacity);
		memmove(row->failed + i + 1, row->failed + i, (row->failed_count++ - i) * sizeof failure);
	}
	row->failed[i] = failure;
	end_change(readers, row);
}

int marks_add(struct readers *readers, struct readers_row *row, struct service_mark mark)
{
	const bool failed = mark.failures != 0;
	const uint64_t behind_failed = row->failed_count > 0 ? row->failed[row->failed_count - 1].offset + 1 : 0;
	if (mark.offset < MAX(behind_failed, row->ranges.end) || mark.offset < row->reader.offset + !failed ||
	    mark.offset >= LOG_RUN_VOID || mark.count == 0 || (failed ? mark.count != 1 : mark.pause_ns != 0))
		return -EBADMSG;
	if ((failed || !readers->ranges_by_size) && !has_room(readers, row, mark.offset))
		return -EOVERFLOW;
	if ((failed ? reserve_failed(row, 1) : marks_reserve(readers, row)) != 0)
		return -ENOMEM;
	if (failed) {
		note_failure(readers, row, (struct marks_failure){mark.offset, mark.failures, mark.pause_ns});
		readers->has_undated = true;
		return 0;
	}
	const uint32_t room = free_size(readers);
	begin_change(readers, row);
	const bool fits = ranges_append(&row->ranges, &readers->pages, (struct ranges_range){mark.offset, mark.count},
	                                readers->ranges_by_size, room);
	end_change(readers, row);
	return fits ? 0 : -EOVERFLOW;
}

int marks_decode_ranges(struct readers *readers, struct readers_row *row, struct input *input)
{
	const uint32_t room = free_size(readers);
	if (row->ranges.count > 0)
		return -EBADMSG;
	begin_change(readers, row);
	const int rc = ranges_decode(&row->ranges, input, room);
	end_change(readers, row);
	if (rc != 0)
		return rc;
	for (uint32_t i = 0; i < row->failed_count; i++)
		if (marks_is_handled(row, row->failed[i].offset))
			return -EBADMSG;
	struct ranges_cursor cursor = ranges_seek(&row->ranges, 0);
	struct ranges_range first;
	return ranges_next(&cursor, &first) && first.offset <= row->reader.offset ? -EBADMSG : 0;
}

void marks_date(struct readers *readers, uint64_t time_ns)
{
	if (!readers->has_undated || time_ns == 0)
		return;
	readers->has_undated = false;
	for (uint32_t i = 0; i < readers->count; i++)
		for (uint32_t k = 0; k < readers->rows[i]->failed_count; k++)
			if (readers->rows[i]->failed[k].failed_ns == 0)
				readers->rows[i]->failed[k].failed_ns = time_ns;
}

void marks_forget(struct readers *readers, struct readers_row *row, uint64_t offset)
{
	if (marks_failures(row, offset) == 0)
		return;
	begin_change(readers, row);
	drop_failed(row, search(row, offset), 1);
	end_change(readers, row);
}

void marks_clear(struct readers *readers, struct readers_row *row)
{
	begin_change(readers, row);
	ranges_finish(&row->ranges);
	free(row->failed);
	row->failed = NULL;
	row->failed_count = row->failed_capacity = 0;
	end_change(readers, row);
}

/* ---- Commands ---- */

static size_t row_size(const struct control *control)
{
	return control->type == CONTROL_OUTCOMES ? CONTROL_OUTCOME_SIZE : CONTROL_MARK_SIZE;
}

size_t marks_change_count(const struct control *control)
{
	return control->value_size / row_size(control);
}

struct marks_change marks_change_of(const struct control *control, size_t i)
{
	struct marks_change change = {0};
	memcpy(&change, (const char *)control->value + i * row_size(control), row_size(control));
	return marks_swap(change);
}

bool marks_fit(const struct catalog *catalog, const struct control *control)
{
	for (size_t i = 0; i < marks_change_count(control); i++) {
		const struct marks_change change = marks_change_of(control, i);
		if (!readers_has_record(catalog, change.reader, change.offset) ||
		    (change.failures == 0 && change.pause_ns != 0))
			return false;
	}
	return true;
}

/* Allocates all the memory that applying the control's rows may need. */
static int reserve_rows(struct readers *readers, const struct control *control)
{
	uint32_t acknowledged = 0;
	for (size_t i = 0; i < marks_change_count(control); i++) {
		const struct marks_change change = marks_change_of(control, i);
		struct readers_row *const row = readers_row(readers, change.reader);
		if (row == NULL)
			continue;
		acknowledged += change.failures == 0;
		if ((change.failures == 0 ? ranges_reserve(&row->ranges, ++row->acknowledgements_coming)
		                          : reserve_failed(row, ++row->failures_coming)) != 0)
			return -ENOMEM;
	}
	return ranges_pool_reserve(&readers->pages, acknowledged);
}

int marks_apply(struct readers *readers, const struct control *control, uint64_t time_ns)
{
	const size_t count = marks_change_count(control);
	/* Allocate first, so that the entry applies completely or not at all. */
	const int rc = reserve_rows(readers, control);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		const struct marks_change change = marks_change_of(control, i);
		struct readers_row *row = readers_row(readers, change.reader);
		if (row != NULL && change.failures == 0)
			marks_acknowledge(readers, row, change.offset);
		else if (row != NULL)
			note_failure(readers, row,
			             (struct marks_failure){change.offset, change.failures, change.pause_ns, time_ns});
	}
	for (size_t i = 0; i < count; i++) {
		struct readers_row *row = readers_row(readers, marks_change_of(control, i).reader);
		if (row == NULL)
			continue;
		row->acknowledgements_coming = row->failures_coming = 0;
		if (marks_count(row) == 0 && row->failed_capacity + row->ranges.capacity > CAPACITY_KEPT_MAX)
			marks_clear(readers, row);
	}
	return rc;
}

int marks_skip(struct catalog *catalog, struct readers_row *row, uint64_t offset)
{
	struct readers *readers = &catalog->readers;
	const struct catalog_row *log = catalog_row(catalog, row->reader.log);
	if (marks_reserve(readers, row) != 0)
		return -ENOMEM;
	/* A reader with marks must not lag behind a trim. The trim has already counted the records below as lost. */
	if (log != NULL && row->reader.offset < log->trimmed_offset)
		marks_advance(readers, row, log->trimmed_offset);
	if (marks_is_handled(row, offset))
		return 0;
	marks_acknowledge(readers, row, offset);
	row->reader.skipped += marks_is_handled(row, offset);
	if (row->holder != READERS_WORKERS)
		row->grant = 0;
	return 0;
}

bool marks_reads_kept(const struct readers_row *row)
{
	return marks_count(row) == 0 && (row->holder == READERS_GROUP || (row->reader.of_group && row->holder == 0));
}

void marks_trim(struct catalog *catalog, uint32_t log, uint64_t first, uint64_t offset, bool compacts)
{
	struct readers *readers = &catalog->readers;
	struct readers_row *row;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++) {
		const uint64_t place = row->reader.offset, handled = row->reader.handled;
		if (place >= offset || (compacts && marks_reads_kept(row)))
			continue;
		uint64_t lost = first < offset ? offset - (place > first ? place : first) : 0;
		if (marks_count(row) > 0 || (row->holder == READERS_WORKERS && row->grant != 0)) {
			marks_advance(readers, row, offset);
			lost = row->reader.offset - place - (handled - row->reader.handled);
		}
		row->reader.skipped += lost;
		row->unreported += lost;
		readers->newly_skipped += lost;
	}
}
