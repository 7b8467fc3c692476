/* At a start, the log rewrites and syncs the data that it has read back, before it relies on that data.
 *
 * A kernel that fails to write a page keeps the page, marks it clean, and reports the error once, to a process that
 * then exits. The next process reads bytes that are not on the disk, and its sync finds nothing to write. */
#ifndef CLOG_LOG_SEGMENT_SETTLE_H
#define CLOG_LOG_SEGMENT_SETTLE_H

#include "log/segment/segment.h"

/* Buffers frames that are written back to the store they were read from, so that the writes are large. */
struct settle {
	struct log_disk *disk;
	int handle;
	struct log_cell *cell;   /* the cell that holds the store's durable mark */
	struct store_mark *mark; /* is saved with STORE_UNREADABLE before an unreadable page is overwritten (end.h) */
	unsigned char *buffer;
	size_t filled;
	uint64_t position; /* where the buffered bytes belong in the store */
};

/* Queues checked bytes for rewriting. They must directly follow the previous ones. -ENOMEM, or the disk's error. */
int settle_add(struct settle *settle, const void *bytes, size_t size, uint64_t position);
/* Writes the remaining bytes if rc is 0, and frees the buffer in any case. Returns rc, or the disk's error. */
int settle_finish(struct settle *settle, int rc);
/* Durably rewrites the store's mark, wipes the bytes after the last frame, and moves the mark to that frame's end. With
 * `lost`, the mark is a replacement for one that could not be read. With `near_lost`, the caller has just cleared its
 * flag `near`. */
int settle_end(struct log_disk *disk, struct log_segment *segment, const struct store_mark *mark, bool lost,
               bool near_lost);

#endif
