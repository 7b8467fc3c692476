#include "cluster/state.h"

#include "log/space.h"

#include <errno.h>

#define TRIM_FRAME_SIZE 160u /* bytes at most */
#define FRAME_OVERHEAD 128u  /* bytes of a frame besides its one item */
#define ITEM_OVERHEAD 8u     /* and of a record besides its own */
#define PROBE_SIZE 18432u    /* bytes of records that a follower has room for at least, unless it reports a full disk */

static uint32_t margin_size(const struct cluster *cluster)
{
	return COMMANDS_SIZE + cluster->machine.logs.count * TRIM_FRAME_SIZE;
}

bool room_for_records(const struct cluster *cluster, uint32_t size)
{
	return log_room(cluster->log, size + SETTINGS_SIZE + margin_size(cluster)) != -ENOSPC;
}

static bool has_room_above_margin(const struct cluster *cluster, uint32_t size)
{
	return log_room_with_overflow(cluster->log, size + margin_size(cluster)) != -ENOSPC;
}

/* ---- The leader ---- */

bool room_is_short(const struct cluster *cluster)
{
	return members_full(cluster) || !room_for_records(cluster, 0);
}

bool room_is_far_ahead(const struct cluster *cluster)
{
	const struct log_tail *applied = &cluster->applied;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	const uint64_t size = tail.stream_size - applied->stream_size +
	                      (tail.next_offset - applied->next_offset) * ITEM_OVERHEAD +
	                      (tail.entry - applied->entry) * FRAME_OVERHEAD;
	return size >= ROOM_AHEAD_SIZE_MAX && !cluster_alone(cluster);
}

int room_admit(struct cluster *cluster, uint32_t size)
{
	if (has_room_above_margin(cluster, size + FRAME_OVERHEAD))
		return 0;
	chore_retry(cluster);
	return -ENOSPC;
}

int room_admit_setting(struct cluster *cluster, uint32_t size)
{
	const bool scarce = room_is_short(cluster);
	if (scarce && cluster->retention.full_size + size + FRAME_OVERHEAD > SETTINGS_SIZE)
		return -ENOSPC;
	const int rc = room_admit(cluster, size);
	if (rc == 0)
		cluster->retention.full_size = scarce ? cluster->retention.full_size + size + FRAME_OVERHEAD : 0;
	return rc;
}

/* ---- A follower ---- */

/* Whether an entry was on the leader's disk when it last said how far it is, and is still not committed. */
static bool is_awaited(struct cluster *cluster, const struct message *append, uint64_t entry)
{
	const struct peer *leader = peer_find(cluster, append->from, false);
	return leader != NULL && entry > append->append.commit && entry <= leader->alive.match;
}

/* size: of the frame and those before it in the message. */
static bool takes(struct cluster *cluster, const struct message *append, const struct log_header *header, uint32_t size)
{
	if (header->type != LOG_RECORDS)
		return log_room_with_overflow(cluster->log, size) != -ENOSPC;
	return room_for_records(cluster, size) ||
	       (is_awaited(cluster, append, header->entry) && has_room_above_margin(cluster, size));
}

size_t room_take(struct cluster *cluster, const struct message *append, struct log_frame *const *frames, size_t count)
{
	const uint32_t half = cluster->retention.reclaim.segment_size / 2;
	size_t size = 0, taken = 0;
	for (; taken < count; taken++) {
		const struct log_header *header = log_frame_header(frames[taken]);
		size += header->size;
		if (size > LOG_SEGMENT_SIZE_MAX || !takes(cluster, append, header, (uint32_t)size))
			break;
	}
	/* There may be room by the time the next one comes; a heartbeat has none, and only looks. */
	cluster->retention.full = taken < count || !room_for_records(cluster, half > PROBE_SIZE ? half : PROBE_SIZE);
	if (cluster->retention.full)
		chore_retry(cluster);
	return taken;
}

void room_look(struct cluster *cluster)
{
	const struct peer *leader = peer_find(cluster, cluster->leader, false);
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (!MUTANT(TRIMS_NOT_ASKED) && cluster->retention.full && !cluster_leads(cluster) && leader != NULL &&
	    leader->alive.match > tail.entry)
		refill_ask_trims(cluster, leader->id);
}
