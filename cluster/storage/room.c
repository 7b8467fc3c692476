#include "cluster/state.h"

#include "log/space.h"

#include <errno.h>
#include <sys/param.h>

#define TRIM_FRAME_SIZE 160u /* the most bytes in the frame of a trim */
#define FRAME_OVERHEAD 128u  /* bytes of a frame besides its one item */
#define ITEM_OVERHEAD 8u     /* bytes that each record needs in a frame besides its data */
#define PROBE_SIZE 18432u    /* a follower reports a full disk if it has no room for this many bytes of records */

static uint32_t margin_size(const struct cluster *cluster)
{
	return COMMANDS_SIZE + cluster->machine.logs.count * TRIM_FRAME_SIZE;
}

bool room_for_records(const struct cluster *cluster, uint32_t size)
{
	return log_room_for_records(cluster->log, size + SETTINGS_SIZE + margin_size(cluster)) != -ENOSPC;
}

static bool has_room_above_margin(const struct cluster *cluster, uint32_t size)
{
	return log_room_with_overflow(cluster->log, size + margin_size(cluster)) != -ENOSPC;
}

bool room_is_removal(const struct cluster *cluster, const struct log_frame *frame, const struct log_run *runs,
                     size_t count)
{
	if (log_frame_data_size(frame) > 0 || MUTANT(REMOVALS_REFUSED))
		return false;
	for (size_t i = 0; i < count; i++) {
		const struct catalog_row *row = catalog_row(&cluster->machine.logs, runs[i].log);
		if (row == NULL || !row->log.compact)
			return false;
	}
	uint32_t removals = 0;
	for (struct log_bytes notes = log_frame_notes(frame); notes.size > 0;) {
		const struct log_bytes note = log_notes_next(&notes);
		bool null;
		removals += service_attributes_key((struct service_bytes){note.data, note.size}, &null).data != NULL &&
		            null;
	}
	return removals > 0 && removals == log_frame_count(frame);
}

/* ---- The leader ---- */

bool room_is_short(const struct cluster *cluster)
{
	return members_full(cluster) || !room_for_records(cluster, 0);
}

bool room_is_filling(const struct cluster *cluster)
{
	return room_is_short(cluster) || !room_for_records(cluster, cluster->storage.reclaim.segment_size / 2);
}

static bool has_headroom(const struct cluster *cluster, enum log_headroom needed)
{
	return log_headroom(cluster->log) >= needed || room_for_records(cluster, LOG_RECORD_SIZE_MAX);
}

/* Whether this member and enough other voters for a majority have the needed reserve on disk, and have reported that
 * after storing `entry`. */
static bool majority_has(const struct cluster *cluster, enum log_headroom needed, uint64_t entry)
{
	const struct machine_members *members = &cluster->machine.members;
	size_t count = 0;
	if (!has_headroom(cluster, needed))
		return false;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		const struct peer *peer = peer_known(cluster, member->id);
		if (member->role != SERVICE_VOTER)
			continue;
		count += member->id == cluster->identity.id ||
		         (peer != NULL && presence_has(cluster, peer) && (!peer->full || peer->headroom >= needed) &&
		          core_match(cluster->core, member->id) >= entry);
	}
	return count > machine_voters(members) / 2;
}

bool room_is_scarce(const struct cluster *cluster)
{
	return room_is_short(cluster) && !majority_has(cluster, LOG_HEADROOM_COMMANDS, 0);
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
	disk_retry_chores(cluster);
	return -ENOSPC;
}

int room_admit_setting(struct cluster *cluster, uint32_t size)
{
	const bool scarce = room_is_short(cluster);
	if (scarce && cluster->storage.full_size + size + FRAME_OVERHEAD > SETTINGS_SIZE)
		return -ENOSPC;
	const int rc = room_admit(cluster, size);
	if (rc == 0)
		cluster->storage.full_size = scarce ? cluster->storage.full_size + size + FRAME_OVERHEAD : 0;
	return rc;
}

/* Only one copy at a time may use the reserves, so that the followers' reports of space include all earlier ones. */
int room_for_copy(const struct cluster *cluster, bool moves)
{
	const uint64_t last = MIN(cluster->storage.copy_entry, cluster->machine.entry);
	if (last > cluster->applied.entry)
		return VERDICT_WAIT;
	return majority_has(cluster, moves ? LOG_HEADROOM_MOVES : LOG_HEADROOM_COPIES, last) ? 0 : -ENOSPC;
}

/* Whether the reserve has been too small for moves for half a deadline. A shorter lack is normal: each overflow store
 * that moves fill comes back only when reclaim has freed their originals. */
static bool stays_drained(struct cluster *cluster)
{
	uint64_t *const until_ms = &cluster->storage.drained_ms;
	if (has_headroom(cluster, LOG_HEADROOM_MOVES))
		*until_ms = 0;
	else if (*until_ms == 0)
		*until_ms = cluster_now(cluster) + cluster->deadline_ms / 2;
	return *until_ms != 0 && cluster_now(cluster) >= *until_ms;
}

int room_admit_copy(struct cluster *cluster, uint32_t size, bool moves)
{
	const bool drained = stays_drained(cluster);
	if (!members_full(cluster) && room_for_records(cluster, size))
		return 0;
	int rc = MUTANT(COPIES_WAIT) ? -ENOSPC : room_for_copy(cluster, moves);
	if (rc == 0)
		rc = room_admit(cluster, size);
	if (rc == 0)
		cluster->storage.copy_entry = cluster->machine.entry + 1;
	/* Hand over now: another voter may have room, and no append may come along to trigger the hand-over. If all
	 * disks are full, one with a larger reserve can still make the move that frees them. */
	if (rc == -ENOSPC && !members_full(cluster) && !cluster_alone(cluster))
		members_hand_over(cluster);
	else if (rc == -ENOSPC && moves && drained)
		members_hand_over_by_headroom(cluster, LOG_HEADROOM_MOVES);
	return rc;
}

/* Whether key removals may still use most of the disk's reserve: up to one overflow store, the size of a pack. */
static bool removals_move(const struct cluster *cluster)
{
	return cluster->storage.removed_size < reclaim_pack_size(cluster);
}

bool room_delays_removal(struct cluster *cluster, uint32_t size)
{
	struct storage *storage = &cluster->storage;
	const bool fits = !members_full(cluster) && room_for_records(cluster, size + FRAME_OVERHEAD);
	const int rc = fits ? 0 : room_for_copy(cluster, removals_move(cluster));
	if (rc == 0)
		storage->removal_ms = 0;
	/* Wait up to half a deadline: reclaim may soon make room for the next overflow store. */
	if (rc == -ENOSPC && storage->removal_ms == 0)
		storage->removal_ms = cluster_now(cluster) + cluster->deadline_ms / 2;
	return rc == VERDICT_WAIT || cluster_now(cluster) < storage->removal_ms;
}

int room_admit_removal(struct cluster *cluster, uint32_t size)
{
	const int rc = room_admit_copy(cluster, size, removals_move(cluster));
	cluster->storage.removed_size += rc == 0 ? size : 0;
	return rc;
}

void room_note_records(struct cluster *cluster)
{
	cluster->storage.removed_size = cluster->storage.removal_ms = 0;
}

/* ---- A follower ---- */

/* Whether the leader has reported the entry as on its disk but not committed, so that it needs this follower. */
static bool is_awaited(struct cluster *cluster, const struct message *append, uint64_t entry)
{
	const struct peer *leader = peer_find(cluster, append->from, false);
	return leader != NULL && entry > append->append.commit && entry <= leader->alive.match;
}

static bool is_affordable_copy(const struct cluster *cluster, const struct log_frame *frame)
{
	struct catalog_change change;
	catalog_change_of(frame, &change);
	const struct log_run *runs = change.data;
	const struct catalog_row *row = change.size > 0 ? catalog_row(&cluster->machine.logs, runs[0].log) : NULL;
	return (change.aside.reader != 0 || (row != NULL && row->is_companion && row->agenda.reader == 0) ||
	        room_is_removal(cluster, frame, runs, change.size / sizeof *runs)) &&
	       log_headroom(cluster->log) >= LOG_HEADROOM_MOVES;
}

/* Whether a follower's disk has room for a frame. `size` includes the frames before it in the message. */
static bool takes(struct cluster *cluster, const struct message *append, const struct log_frame *frame, uint32_t size)
{
	const struct log_header *header = log_frame_header(frame);
	if (header->type != LOG_RECORDS)
		return log_room_with_overflow(cluster->log, size) != -ENOSPC;
	return room_for_records(cluster, size) ||
	       ((is_awaited(cluster, append, header->entry) || is_affordable_copy(cluster, frame)) &&
	        has_room_above_margin(cluster, size));
}

size_t room_take(struct cluster *cluster, const struct message *append, struct log_frame *const *frames, size_t count)
{
	const uint32_t half = cluster->storage.reclaim.segment_size / 2;
	size_t size = 0, taken = 0;
	for (; taken < count; taken++) {
		size += log_frame_header(frames[taken])->size;
		if (size > LOG_SEGMENT_SIZE_MAX || !takes(cluster, append, frames[taken], (uint32_t)size))
			break;
	}
	/* Report a full disk half a segment early. This also runs for heartbeats, so that freed space is noticed. */
	cluster->storage.full = taken < count || !room_for_records(cluster, half > PROBE_SIZE ? half : PROBE_SIZE);
	if (cluster->storage.full)
		disk_retry_chores(cluster);
	return taken;
}

void room_report(const struct cluster *cluster, struct message_append_result *result)
{
	result->full = cluster->storage.full;
	result->headroom = result->full ? log_headroom(cluster->log) : 0;
}

void room_look(struct cluster *cluster)
{
	const struct peer *leader = peer_find(cluster, cluster->leader, false);
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (!MUTANT(TRIMS_NOT_ASKED) && cluster->storage.full && !cluster_leads(cluster) && leader != NULL &&
	    leader->alive.match > tail.entry)
		refill_ask_trims(cluster, leader->id);
}
