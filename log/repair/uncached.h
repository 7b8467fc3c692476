/* A disk that reads what another one has on its medium rather than in the page cache, and leaves the cache as it is.
 *
 * It has only open, close, read and size, for one file at a time. */
#ifndef CLOG_LOG_REPAIR_UNCACHED_H
#define CLOG_LOG_REPAIR_UNCACHED_H

#include "log/log.h"

struct uncached {
	struct log_disk disk;
	struct log_disk *inner;
	int direct; /* a second handle of the open file; negative where the filesystem has no direct reads */
	unsigned char *buffer;
	size_t buffer_size;
	uint64_t bytes; /* read so far */
};

void uncached_init(struct uncached *uncached, struct log_disk *inner);
void uncached_finish(struct uncached *uncached);

#endif
