#include "fs/files/stream_cache.h"

#include "fs/private.h"

#include <sys/param.h>

bool stream_cache_serves(const struct fs *fs, uint32_t size)
{
	return fs->service->is_remote && size <= SERVICE_READ_SIZE_MAX / 2;
}

static void expire(struct timer *timer)
{
	struct stream_piece *const piece = CONTAINER_OF(timer, struct stream_piece, expiry);
	buffer_finish(&piece->bytes);
	piece->used_ms = 0;
}

void stream_cache_finish(struct fs *fs)
{
	for (struct stream_piece *piece = fs->pieces; piece < fs->pieces + STREAM_CACHE_COUNT; piece++) {
		timer_stop(&fs->timers, &piece->expiry);
		expire(&piece->expiry);
	}
}

/* Returns a piece that has this range, or NULL. An empty range may lie at its end. */
static struct stream_piece *piece_with(struct fs *fs, uint32_t log, uint64_t position, uint32_t size)
{
	for (struct stream_piece *piece = fs->pieces; piece < fs->pieces + STREAM_CACHE_COUNT; piece++)
		if (piece->bytes.size > 0 && piece->log == log && piece->position <= position &&
		    position + size <= piece->position + piece->bytes.size)
			return piece;
	return NULL;
}

const void *stream_cache_find(struct fs *fs, const struct service_log *log, uint64_t position, uint32_t size,
                              uint32_t *fetch_size)
{
	struct stream_piece *const piece = piece_with(fs, log->id, position, size);
	struct service_state state;
	service_state(fs->service, &state);
	if (piece != NULL && position >= log->stream_begin && piece->settings_entry == state.settings_entry &&
	    state.failure == 0) {
		piece->used_ms = uv_now(fs->timers.loop);
		return (const char *)piece->bytes.data + (position - piece->position);
	}
	const bool continues = piece_with(fs, log->id, position, 0) != NULL;
	*fetch_size = continues ? SERVICE_READ_SIZE_MAX : MAX(size, STREAM_CACHE_FIRST_SIZE);
	return NULL;
}

static struct stream_piece *least_used(struct fs *fs)
{
	struct stream_piece *least = fs->pieces;
	for (struct stream_piece *piece = least + 1; piece < fs->pieces + STREAM_CACHE_COUNT; piece++)
		least = piece->used_ms < least->used_ms ? piece : least;
	return least;
}

void stream_cache_add(struct fs *fs, const struct service_read *read)
{
	/* A piece replaces the one that it continues, so each reader takes only one. */
	struct stream_piece *const continued = piece_with(fs, read->log, read->position, 0);
	struct stream_piece *const piece = continued != NULL ? continued : least_used(fs);
	struct service_state state;
	service_state(fs->service, &state);
	piece->bytes.size = 0;
	(void)buffer_add(&piece->bytes, read->data, read->data_size);
	piece->log = read->log;
	piece->position = read->position;
	piece->settings_entry = state.settings_entry;
	piece->used_ms = uv_now(fs->timers.loop);
	timer_set(&fs->timers, &piece->expiry, piece->used_ms + STREAM_CACHE_MS, expire);
}
