/* Settling: what a start reads back and relies on is written again before the sync that makes it count.
 *
 * A kernel that fails to write a page keeps the page, marks it clean and says so once, to a process that then ends. The
 * next one reads bytes that are not on the disk, and its sync finds nothing to write. */
#ifndef CLOG_LOG_SEGMENT_SETTLE_H
#define CLOG_LOG_SEGMENT_SETTLE_H

#include "log/segment/segment.h"

/* Frames on their way back to the store that they were read from, gathered to write them in large pieces. */
struct settle {
	struct log_disk *disk;
	int handle;
	struct log_cell *cell;   /* of the store's mark */
	struct store_mark *mark; /* gets STORE_UNREADABLE, durably, before such a page is overwritten (end.h) */
	unsigned char *buffer;
	size_t filled;
	uint64_t position; /* of the first byte gathered */
};

/* Adds bytes that were read and checked; they follow those added before. -ENOMEM, or the disk's error. */
int settle_add(struct settle *settle, const void *bytes, size_t size, uint64_t position);
/* Writes what is left, after no error, and frees the buffer. Returns rc, or the disk's error. */
int settle_finish(struct settle *settle, int rc);
/* Makes the mark durable as it was read, or as it was made in place of a lost one, and wipes the place after the last
 * frame. With `near_lost`, the mark has just lost its flag `near`. */
int settle_end(struct log_disk *disk, struct log_segment *segment, const struct store_mark *mark, bool lost,
               bool near_lost);

#endif
