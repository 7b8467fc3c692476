/* stream_cache: on a `clog mount`, serves small reads of a stream from larger pieces, since each fetch is a round trip.
 *
 * A stream's bytes never change. But a piece is dropped when the server might refuse it: after a trim, a change of
 * rights or a replacement of the cluster, and after STREAM_CACHE_MS. */
#ifndef CLOG_FS_FILES_STREAM_CACHE_H
#define CLOG_FS_FILES_STREAM_CACHE_H

#include "base/buffer/buffer.h"
#include "fs/core/timer.h"
#include "service/service.h"

#define STREAM_CACHE_COUNT 32U              /* pieces of up to SERVICE_READ_SIZE_MAX; a further one evicts the oldest */
#define STREAM_CACHE_FIRST_SIZE (64U << 10) /* bytes of a piece that continues no other, as for head(1) */
#define STREAM_CACHE_MS 60000U

struct fs;

/* All zero at first. */
struct stream_piece {
	struct buffer bytes;
	uint32_t log;
	uint64_t position;
	uint64_t settings_entry;
	uint64_t used_ms;
	struct timer expiry;
};

/* Whether reads of this size go through the cache. */
bool stream_cache_serves(const struct fs *fs, uint32_t size);
/* Returns all the bytes of such a read, borrowed until the loop goes on. Or NULL: then fetch *fetch_size bytes. */
const void *stream_cache_find(struct fs *fs, const struct service_log *log, uint64_t position, uint32_t size,
                              uint32_t *fetch_size);
/* Keeps a copy of the answer to such a fetch, if there is memory for it. */
void stream_cache_add(struct fs *fs, const struct service_read *read);
void stream_cache_finish(struct fs *fs);

#endif
