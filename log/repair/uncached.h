/* Wraps a disk so that reads come from the device (O_DIRECT), and neither use nor change the page cache.
 *
 * It has only open, close, read and size, for one file at a time. */
#ifndef CLOG_LOG_REPAIR_UNCACHED_H
#define CLOG_LOG_REPAIR_UNCACHED_H

#include "log/log.h"

struct uncached {
	struct log_disk disk;
	struct log_disk *inner;
	int direct; /* the open file's O_DIRECT handle; negative if the filesystem does not support that */
	unsigned char *buffer;
	size_t buffer_size;
	uint64_t bytes; /* total bytes read so far */
};

void uncached_init(struct uncached *uncached, struct log_disk *inner);
void uncached_finish(struct uncached *uncached);

#endif
