#include "log/segment/settle.h"

#include "log/pages.h"
#include "log/segment/tear.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SETTLE_PIECE (64u << 10) /* bytes buffered for one write */

/* Writes frames back. If their last page is unreadable, it first records that in the mark: a frame that ends with zeros
 * still looks valid then, but later frames in that page are lost, and the write would hide the loss. */
static int rewrite(struct settle *settle, const void *bytes, size_t size, uint64_t position)
{
	struct log_disk *disk = settle->disk;
	int rc = settle->mark->end == STORE_OPEN ? pages_unreadable(disk, settle->handle, 1, position + size - 1) : 0;
	if (rc > 0) {
		settle->mark->end = STORE_UNREADABLE;
		rc = store_settle_mark(disk, settle->handle, settle->cell, settle->mark);
		rc = rc == 0 ? disk->sync(disk, settle->handle) : rc;
	}
	return rc == 0 ? pages_write(disk, settle->handle, bytes, size, position) : rc;
}

static int flush(struct settle *settle)
{
	size_t size = settle->filled;
	settle->filled = 0;
	return size == 0 ? 0 : rewrite(settle, settle->buffer, size, settle->position);
}

int settle_add(struct settle *settle, const void *bytes, size_t size, uint64_t position)
{
	if (settle->buffer == NULL)
		settle->buffer = malloc(SETTLE_PIECE);
	if (settle->buffer == NULL)
		return -ENOMEM;
	int rc = settle->filled + size > SETTLE_PIECE ? flush(settle) : 0;
	if (rc != 0 || size > SETTLE_PIECE)
		return rc != 0 ? rc : rewrite(settle, bytes, size, position);
	if (settle->filled == 0)
		settle->position = position;
	memcpy(settle->buffer + settle->filled, bytes, size);
	settle->filled += size;
	return 0;
}

int settle_finish(struct settle *settle, int rc)
{
	rc = rc == 0 ? flush(settle) : rc;
	free(settle->buffer);
	settle->buffer = NULL;
	return rc;
}

/* The frames past the mark are durable now, and may be acknowledged. So the mark must cover them, even if no round
 * follows. It then names no near cell, which the wipe would destroy. */
static int advance_mark(struct log_disk *disk, struct log_segment *segment, const struct store_mark *mark)
{
	const struct store_mark whole = {.tail = segment->end,
	                                 .position = segment->position,
	                                 .size = mark->size,
	                                 .end = mark->end,
	                                 .damaged = mark->damaged,
	                                 .history = segment->history};
	if (mark->position == whole.position && mark->intent.entry == 0 && !mark->near)
		return 0;
	const int rc = store_write_mark(disk, segment->handle, &segment->mark, &whole);
	return rc == 0 ? disk->sync(disk, segment->handle) : rc;
}

/* The mark may have changed since it was read. So if its slot is the only valid one, it goes into the other. */
static int write_again(struct log_disk *disk, struct log_segment *segment, const struct store_mark *mark)
{
	return mark->flawed ? store_write_mark(disk, segment->handle, &segment->mark, mark)
	                    : store_settle_mark(disk, segment->handle, &segment->mark, mark);
}

int settle_end(struct log_disk *disk, struct log_segment *segment, const struct store_mark *mark, bool lost,
               bool near_lost)
{
	int rc = lost ? store_replace_page(disk, segment->handle, &segment->base, mark, &segment->mark)
	              : write_again(disk, segment, mark);
	/* Sync the mark first: the wipe may destroy evidence of a loss, or the stop marker the old mark needs. */
	if (rc == 0 && (mark->end != STORE_OPEN || near_lost))
		rc = disk->sync(disk, segment->handle);
	if (rc == 0)
		rc = store_wipe(disk, segment->handle, segment->position);
	if (rc == 0 && mark->near)
		rc = near_write_stop(disk, segment->handle, segment->position);
	if (rc == 0)
		rc = disk->sync(disk, segment->handle);
	if (rc == 0)
		rc = advance_mark(disk, segment, mark);
	return rc == 0 && segment->history.blank ? tear_wipe(disk, segment) : rc;
}
