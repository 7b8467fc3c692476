#include "cluster/machine/marks.h"

#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"
#include "cluster/mutant.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define CAPACITY_KEPT_MAX 128u /* of a reader without marks */

struct marks_change marks_swap(struct marks_change change)
{
	static_assert(sizeof change == CONTROL_OUTCOME_SIZE, "no gaps");
	return (struct marks_change){htole32(change.reader), htole32(change.failures), htole64(change.offset),
	                             htole64(change.pause_ns)};
}

static uint64_t end_of(const struct service_mark *mark)
{
	return mark->offset + mark->count;
}

/* ---- Finding ---- */

/* The first mark that ends above the offset. */
static uint32_t search(const struct readers_row *row, uint64_t offset)
{
	uint32_t low = 0, high = row->mark_count;
	while (low < high) {
		const uint32_t middle = low + (high - low) / 2;
		if (end_of(&row->marks[middle]) <= offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct service_mark *marks_at(const struct readers_row *row, uint64_t offset)
{
	const uint32_t i = search(row, offset);
	return i < row->mark_count && row->marks[i].offset <= offset ? &row->marks[i] : NULL;
}

uint64_t marks_unhandled(const struct readers_row *row, uint64_t offset, uint64_t *end)
{
	if (offset < row->reader.offset)
		offset = row->reader.offset;
	uint32_t i = search(row, offset);
	for (; i < row->mark_count && row->marks[i].offset <= offset && row->marks[i].failures == 0; i++)
		offset = end_of(&row->marks[i]);
	if (end == NULL)
		return offset;
	while (i < row->mark_count && row->marks[i].failures != 0)
		i++;
	*end = i < row->mark_count ? row->marks[i].offset : UINT64_MAX;
	return offset;
}

bool marks_is_handled(const struct readers_row *row, uint64_t offset)
{
	return marks_unhandled(row, offset, NULL) != offset;
}

uint32_t marks_failures(const struct readers_row *row, uint64_t offset)
{
	const struct service_mark *mark = marks_at(row, offset);
	return mark == NULL ? 0 : mark->failures;
}

size_t marks_list(const struct readers *readers, uint32_t log, struct service_reader_mark *marks)
{
	const struct readers_row *row;
	size_t count = 0;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++)
		for (uint32_t k = 0; k < row->mark_count && count < SERVICE_ALL_MARKS_MAX; k++)
			marks[count++] = (struct service_reader_mark){row->reader.id, row->marks[k]};
	return count;
}

/* ---- Changing ---- */

/* How many of a reader's marks count towards MARKS_SHARED_MAX. */
static uint32_t shared(const struct readers_row *row)
{
	return row->mark_count - (row->mark_count > 0 && row->marks[0].offset == row->reader.offset);
}

static bool has_room(const struct readers *readers, const struct readers_row *row, uint64_t offset)
{
	return offset == row->reader.offset ||
	       (readers->shared_marks < MARKS_SHARED_MAX && shared(row) < SERVICE_MARKS_MAX - 1);
}

int marks_reserve(struct readers_row *row, uint32_t more)
{
	if (row->mark_count + more <= row->mark_capacity)
		return 0;
	const uint32_t capacity = 2 * row->mark_count + more;
	struct service_mark *marks = realloc(row->marks, capacity * sizeof *marks);
	if (marks == NULL)
		return -ENOMEM;
	row->marks = marks;
	row->mark_capacity = capacity;
	return 0;
}

static void drop(struct readers_row *row, uint32_t i, uint32_t count)
{
	row->mark_count -= count;
	if (count > 0)
		memmove(row->marks + i, row->marks + i + count, (row->mark_count - i) * sizeof *row->marks);
}

static bool can_join(const struct service_mark *mark, const struct service_mark *next)
{
	return mark->failures == 0 && next->failures == 0 && end_of(mark) == next->offset &&
	       mark->count <= UINT32_MAX - next->count;
}

/* Joins mark i and the next one, if they are adjacent ranges. */
static void join(struct readers_row *row, uint32_t i)
{
	if (i + 1 >= row->mark_count || !can_join(&row->marks[i], &row->marks[i + 1]))
		return;
	row->marks[i].count += row->marks[i + 1].count;
	drop(row, i + 1, 1);
}

void marks_advance(struct readers *readers, struct readers_row *row, uint64_t offset)
{
	const uint64_t before = row->reader.offset;
	readers->shared_marks -= shared(row);
	row->reader.offset = offset;
	row->reader.offset = marks_unhandled(row, offset, NULL);
	if (row->reader.offset != before)
		readers_set_metadata(readers, row, NULL);
	const uint32_t passed = search(row, row->reader.offset);
	for (uint32_t i = 0; i < passed; i++) {
		row->reader.handled -= row->marks[i].failures == 0 ? row->marks[i].count : 0;
		row->failed_count -= row->marks[i].failures != 0;
	}
	drop(row, 0, passed);
	readers_show(row);
	readers->shared_marks += shared(row);
}

/* Whether the mark of one unhandled record replaces one, joins one, or finds room. */
static bool can_place(const struct readers *readers, const struct readers_row *row, const struct service_mark *mark)
{
	const uint32_t i = search(row, mark->offset);
	return has_room(readers, row, mark->offset) || marks_at(row, mark->offset) != NULL ||
	       (i > 0 && can_join(&row->marks[i - 1], mark)) || (i < row->mark_count && can_join(mark, &row->marks[i]));
}

bool marks_can_acknowledge(const struct readers *readers, const struct readers_row *row, uint64_t offset)
{
	return can_place(readers, row, &(struct service_mark){.offset = offset, .count = 1});
}

void marks_note(struct readers *readers, struct readers_row *row, struct marks_change change)
{
	const uint64_t offset = change.offset;
	const uint32_t failures = change.failures;
	const struct service_mark mark = {offset, 1, failures, change.pause_ns};
	const uint32_t i = search(row, offset);
	const bool replaces = marks_at(row, offset) != NULL;
	if (marks_is_handled(row, offset))
		return;
	if (failures == 0 && (offset == row->reader.offset || MUTANT(OK_MOVES_PLACE))) {
		marks_advance(readers, row, offset + 1);
		return;
	}
	if (!can_place(readers, row, &mark))
		return;
	readers->shared_marks -= shared(row);
	assert(replaces || row->mark_count < row->mark_capacity);
	if (!replaces)
		memmove(row->marks + i + 1, row->marks + i, (row->mark_count++ - i) * sizeof mark);
	row->marks[i] = mark;
	row->reader.handled += failures == 0;
	row->failed_count += (failures != 0) - replaces;
	readers_show(row);
	join(row, i);
	if (i > 0)
		join(row, i - 1);
	readers->shared_marks += shared(row);
}

int marks_add(struct readers *readers, struct readers_row *row, struct service_mark mark)
{
	const uint64_t least = row->mark_count > 0 ? end_of(&row->marks[row->mark_count - 1])
	                                           : row->reader.offset + (mark.failures == 0);
	if (mark.offset < least || mark.offset >= LOG_RUN_VOID || mark.count == 0 ||
	    (mark.failures != 0 ? mark.count != 1 : mark.pause_ns != 0) || !has_room(readers, row, mark.offset))
		return -EBADMSG;
	if (marks_reserve(row, 1) != 0)
		return -ENOMEM;
	row->marks[row->mark_count++] = mark;
	row->reader.handled += mark.failures == 0 ? mark.count : 0;
	row->failed_count += mark.failures != 0;
	readers_show(row);
	readers->shared_marks += mark.offset != row->reader.offset;
	return 0;
}

void marks_forget(struct readers *readers, struct readers_row *row, uint64_t offset)
{
	if (marks_failures(row, offset) == 0)
		return;
	readers->shared_marks -= shared(row);
	drop(row, search(row, offset), 1);
	row->failed_count--;
	readers_show(row);
	readers->shared_marks += shared(row);
}

bool marks_next_failed(const struct readers_row *row, uint64_t offset, struct marks_failure *failure)
{
	uint32_t i = search(row, offset);
	while (i < row->mark_count && row->marks[i].failures == 0)
		i++;
	if (i < row->mark_count)
		*failure = (struct marks_failure){row->marks[i].offset, row->marks[i].failures, row->marks[i].pause_ns};
	return i < row->mark_count;
}

bool marks_admit(const struct catalog *catalog, const struct readers_row *row, struct marks_need need)
{
	return row->mark_count + need.own < SERVICE_MARKS_MAX - 1 &&
	       catalog->readers.shared_marks + need.all < MARKS_SHARED_MAX;
}

void marks_clear(struct readers *readers, struct readers_row *row)
{
	readers->shared_marks -= shared(row);
	free(row->marks);
	row->marks = NULL;
	row->mark_count = row->mark_capacity = 0;
	row->reader.handled = row->failed_count = 0;
	readers_show(row);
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

int marks_apply(struct readers *readers, const struct control *control)
{
	const size_t count = marks_change_count(control);
	int rc = 0;
	/* Memory first, so that the entry is taken in whole or not at all. */
	for (size_t i = 0; i < count; i++) {
		struct readers_row *row = readers_row(readers, marks_change_of(control, i).reader);
		if (row != NULL && marks_reserve(row, ++row->marks_coming) != 0)
			rc = -ENOMEM;
	}
	for (size_t i = 0; i < count; i++) {
		const struct marks_change change = marks_change_of(control, i);
		struct readers_row *row = readers_row(readers, change.reader);
		if (row == NULL)
			continue;
		row->marks_coming = 0;
		if (rc == 0)
			marks_note(readers, row, change);
	}
	for (size_t i = 0; i < count; i++) {
		struct readers_row *row = readers_row(readers, marks_change_of(control, i).reader);
		if (row != NULL && row->mark_count == 0 && row->mark_capacity > CAPACITY_KEPT_MAX)
			marks_clear(readers, row);
	}
	return rc;
}

int marks_skip(struct catalog *catalog, struct readers_row *row, uint64_t offset)
{
	struct readers *readers = &catalog->readers;
	const struct catalog_row *log = catalog_row(catalog, row->reader.log);
	if (marks_reserve(row, 1) != 0)
		return -ENOMEM;
	/* The place of a reader with marks follows trims, which have counted the records below. */
	if (log != NULL && row->reader.offset < log->trimmed_offset)
		marks_advance(readers, row, log->trimmed_offset);
	if (marks_is_handled(row, offset))
		return 0;
	marks_note(readers, row, (struct marks_change){.offset = offset});
	row->reader.skipped += marks_is_handled(row, offset);
	if (row->holder != READERS_WORKERS)
		row->grant = 0;
	return 0;
}

bool marks_reads_kept(const struct readers_row *row)
{
	return row->mark_count == 0 && (row->holder == READERS_GROUP || (row->reader.of_group && row->holder == 0));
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
		if (row->mark_count > 0 || (row->holder == READERS_WORKERS && row->grant != 0)) {
			marks_advance(readers, row, offset);
			lost = row->reader.offset - place - (handled - row->reader.handled);
		}
		row->reader.skipped += lost;
		row->unreported += lost;
		readers->newly_skipped += lost;
	}
}
