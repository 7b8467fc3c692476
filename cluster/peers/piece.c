/* Collects the frames that go to a member in one message. They come from memory while they are being written, and later
 * from disk: at once if they are cached, otherwise by a read on another thread. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <stdlib.h>

/* Fills the piece with up to `count` frames from `entry` on that are still in memory. A single frame is not copied. */
static void gather_pending(struct cluster *cluster, struct peer *peer, uint64_t entry, uint32_t count,
                           struct piece *piece)
{
	while (piece->count < count) {
		struct log_frame *frame = log_pending_frame(cluster->log, entry + piece->count);
		size_t size;
		if (frame == NULL)
			return;
		const void *bytes = log_frame_bytes(frame, &size);
		if (piece->count > 0 && piece->size + size > CLUSTER_PIECE_SIZE)
			return;
		if (piece->count == 0) {
			piece->data = bytes;
		} else {
			if (piece->count == 1) {
				peer->frames.size = 0;
				if (buffer_add(&peer->frames, piece->data, piece->size) != 0)
					return;
			}
			if (buffer_add(&peer->frames, bytes, size) != 0)
				return;
			piece->data = peer->frames.data;
		}
		piece->size += size;
		piece->count++;
		piece->term = log_frame_header(frame)->term;
	}
}

/* Fills the piece with the first `count` frames of a finished read, which has already verified them. */
static void take_frames(const struct log_read *read, uint32_t count, struct piece *piece)
{
	piece->data = read->data;
	while (piece->count < count && piece->size < read->data_size) {
		struct log_header header;
		const unsigned char *at = (const unsigned char *)read->data + piece->size;
		if (log_frame_peek(at, read->data_size - piece->size, &header) != 0)
			return;
		piece->size += header.size;
		piece->count++;
		piece->term = header.term;
	}
}

int piece_take(struct cluster *cluster, struct log_read *load, uint32_t count, struct piece *piece)
{
	int rc = log_read_end(cluster->log, load);
	if (rc == -EBADMSG) {
		/* Each heartbeat retries this read, so report the damage only if it is new. */
		if (!log_is_damaged(cluster->log, load->entry))
			observe_event(OBSERVE_ERROR, "entry_damaged", OBSERVE_NUMBER("entry", load->entry));
		mend_suspect(cluster, load->entry);
		mend_needed(cluster, load->entry);
	}
	*piece = (struct piece){.load = load};
	if (rc == 0)
		take_frames(load, count, piece);
	if (piece->count > 0)
		return 0;
	piece_finish(piece);
	return -EIO;
}

int piece_find(struct cluster *cluster, struct peer *peer, uint64_t entry, uint32_t count, uint32_t size,
               struct log_read **waits, struct piece *piece)
{
	*piece = (struct piece){0};
	gather_pending(cluster, peer, entry, count, piece);
	if (piece->count > 0)
		return 0;
	struct log_read *load = malloc(sizeof *load);
	if (load == NULL)
		return -ENOMEM;
	*load = (struct log_read){.kind = LOG_READ_FRAMES, .entry = entry, .size = size};
	const int rc = log_read_begin(cluster->log, load);
	if (rc != 0) {
		free(load);
		return rc;
	}
	if (disk_read(cluster, load, peer_load_done))
		return piece_take(cluster, load, count, piece);
	*waits = load;
	return VERDICT_WAIT;
}

void piece_finish(struct piece *piece)
{
	if (piece->load == NULL)
		return;
	log_read_finish(piece->load);
	free(piece->load);
	piece->load = NULL;
}
