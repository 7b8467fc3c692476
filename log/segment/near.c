#include "log/segment/near.h"

#include "log/pages.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* FRAME_HEADER_SIZE is added because a start also wipes that many bytes after the last frame. */
static_assert(2 * NEAR_ROUND_SIZE_MAX + FRAME_HEADER_SIZE <= PAGES_SIZE - LOG_CELL_SIZE, "small rounds spare the cell");
static_assert(NEAR_STOP_SIZE == FRAME_ALIGN && sizeof NEAR_STOP == NEAR_STOP_SIZE + 1, "a stop cannot be torn");

uint64_t near_position(uint64_t position)
{
	return (position / PAGES_SIZE + 2) * PAGES_SIZE - (uint64_t)LOG_CELL_SIZE;
}

/* Updates the streak of small rounds, and returns whether it is long enough for the near mark to be worthwhile. */
static bool count_round(struct near *near, uint64_t begin, struct near_round round)
{
	/* The smallest stores hold too few rounds for a whole streak. */
	const uint64_t enough = MIN(NEAR_STREAK, 1 + round.limit / LOG_SEGMENT_SIZE_MIN);
	if (round.end == 0)
		return false;
	if (round.end - begin > NEAR_ROUND_SIZE_MAX || near_position(round.end) + (uint64_t)LOG_CELL_SIZE > round.limit)
		near->streak = 0;
	else if (near->streak < NEAR_STREAK)
		near->streak++;
	return near->streak >= enough;
}

/* Creates a near cell at `at`. It writes both slots, because a reused store may still have an old cell there. */
static int make_cell(struct near *near, struct log_disk *disk, int handle, const struct store_mark *mark, uint64_t at)
{
	near->ready = at;
	near->cell.generation = 0;
	const int rc = store_write_mark_at(disk, handle, at, &near->cell, mark);
	return rc == 0 ? store_write_mark_at(disk, handle, at, &near->cell, mark) : rc;
}

int near_write(struct near *near, struct log_disk *disk, int handle, struct log_cell *head, struct store_mark mark,
               struct near_round round)
{
	const bool pays = count_round(near, mark.position, round);
	const bool overruns = near->named != 0 && round.end + FRAME_HEADER_SIZE > near->named;
	mark.near = pays && near->ready == near_position(mark.position);
	const bool in_head = !mark.near || near->named != near->ready;
	near->named = mark.near ? near->ready : 0;
	int rc = in_head ? store_write_mark(disk, handle, head, &mark)
	                 : store_write_mark_at(disk, handle, near->named, &near->cell, &mark);
	if (rc == 0 && overruns)
		rc = disk->sync(disk, handle);
	if (rc == 0 && pays && near->ready != near_position(round.end))
		rc = make_cell(near, disk, handle, &mark, near_position(round.end));
	return rc == 0 ? in_head : rc;
}

int near_read(struct log_disk *disk, int handle, const struct store_mark *head, struct store_mark *latest)
{
	const uint64_t at = near_position(head->position);
	struct store_mark mark;
	*latest = *head;
	if (!head->near)
		return 0;
	const int rc = store_read_mark_at(disk, handle, at, &(struct log_cell){0}, &mark);
	if (rc == LOG_CELL_UNREADABLE || (rc == 0 && mark.position > at))
		return -EBADMSG;
	if (rc == 0 && mark.position > head->position)
		*latest = mark;
	latest->flawed = head->flawed || (rc == 0 && mark.flawed);
	return rc;
}

int near_write_stop(struct log_disk *disk, int handle, uint64_t position)
{
	return pages_write(disk, handle, NEAR_STOP, NEAR_STOP_SIZE, position);
}

int near_has_stop(struct log_disk *disk, int handle, uint64_t position)
{
	char bytes[NEAR_STOP_SIZE];
	const ssize_t size = pages_read(disk, handle, bytes, sizeof bytes, position, true);
	return size < 0 ? (int)size : size == sizeof bytes && memcmp(bytes, NEAR_STOP, sizeof bytes) == 0;
}

bool near_may_be_cell(uint64_t position, const unsigned char *bytes, uint32_t size)
{
	const uint32_t begin = position % LOG_CELL_SLOT_SIZE, checksum = LOG_CELL_SLOT_SIZE - 4;
	const uint32_t from = MAX(begin, STORE_SLOT_USED), to = MIN(begin + size, checksum);
	return position % PAGES_SIZE >= PAGES_SIZE - LOG_CELL_SIZE && (begin > 0 || memcmp(bytes, "CELL", 4) == 0) &&
	       (from >= to || are_zeros(bytes + (from - begin), to - from));
}
