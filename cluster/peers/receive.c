/* What comes from other members. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/data/origin.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FRAMES_MAX 4096u       /* in one message; a right sender puts in no more than are in flight */
#define DROPPED_TELL_MS 60000u /* that a member's messages are dropped is told again after that long */

/* ---- Frames ---- */

struct frames {
	struct log_frame **frames;
	size_t count;
};

static void frames_finish(struct frames *frames)
{
	for (size_t i = 0; i < frames->count; i++)
		log_frame_unref(frames->frames[i]);
	free(frames->frames);
}

/* Makes frames of a message's bytes: so many, one entry after the other, the first one after `entry`. */
static int frames_make(struct frames *frames, const struct message *message, uint64_t entry, uint32_t count)
{
	const unsigned char *at = message->data;
	size_t left = message->size, used;
	*frames = (struct frames){0};
	if (count > FRAMES_MAX)
		return -EBADMSG;
	if (count > 0)
		frames->frames = calloc(count, sizeof *frames->frames);
	if (count > 0 && frames->frames == NULL)
		return -ENOMEM;
	while (frames->count < count) {
		int rc = log_frame_parse(&frames->frames[frames->count], at, left, &used);
		if (rc != 0)
			return rc;
		const struct log_header *header = log_frame_header(frames->frames[frames->count++]);
		if (header->entry != ++entry || header->term > message->term || header->term == 0)
			return -EBADMSG;
		at += used;
		left -= used;
	}
	return left == 0 ? 0 : -EBADMSG;
}

/* The entry from which on the log is to be cut if the frames are taken; 0: none. */
static uint64_t would_cut(const struct cluster *cluster, const struct frames *frames)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	for (size_t i = 0; i < frames->count; i++) {
		const struct log_header *header = log_frame_header(frames->frames[i]);
		if (header->entry <= tail.entry && header->entry > core_base(cluster->core) &&
		    core_term_of(cluster->core, header->entry) != header->term)
			return header->entry;
	}
	return 0;
}

/* ---- Raft's messages ---- */

/* A message that cannot be true is as good as lost. Its sender may say it again and again: it is told now and then. */
static void complain(struct cluster *cluster, const struct message *message, const char *reason)
{
	struct peer *peer = peer_find(cluster, message->from, false);
	size_t i = member_index(cluster, message->from);
	if (peer == NULL)
		return;
	peer->dropped++;
	progress_dropped(cluster, message);
	if (!observe_limit_allows(&peer->dropped_event, cluster_now(cluster), DROPPED_TELL_MS))
		return;
	bool known = i < cluster->machine.members.count;
	observe_event(OBSERVE_WARNING, "message_malformed",
	              OBSERVE_TEXT("name", known ? cluster->machine.members.members[i].name : ""),
	              OBSERVE_NUMBER("from", message->from), OBSERVE_NUMBER("type", message->type),
	              OBSERVE_TEXT("reason", reason), OBSERVE_NUMBER("count", peer->dropped));
}

static void complain_of_data(struct cluster *cluster, const struct message *message, int rc)
{
	if (rc != -ENOMEM)
		complain(cluster, message, "the message's payload cannot be decoded");
}

static int give(struct cluster *cluster, const struct message *message, struct log_frame *const *frames, size_t count)
{
	return core_receive(cluster->core, cluster_now(cluster), message, frames, count, NULL);
}

/* Gives the core an APPEND frame by frame: whether an entry can be is known once those before it are in the machine. */
static int give_frames(struct cluster *cluster, const struct message *message, const struct frames *frames,
                       size_t count)
{
	struct message piece = *message;
	int rc = count == 0 ? give(cluster, message, NULL, 0) : 0;
	for (size_t i = 0; i < count && rc == 0; i++) {
		struct log_frame *frame = frames->frames[i];
		uint64_t entry = log_frame_header(frame)->entry;
		piece.append.count = 1;
		piece.append.commit = message->append.commit < entry ? message->append.commit : entry;
		rc = give(cluster, &piece, &frame, 1);
		piece.append.entry = entry;
		piece.append.entry_term = log_frame_header(frame)->term;
	}
	return rc;
}

/* Holds the message until the log can be cut. */
static void hold(struct cluster *cluster, const struct message *message)
{
	if (cluster->peers.held.message.type != 0)
		return;
	unsigned char *data = malloc(message->size + 1);
	if (data == NULL)
		return;
	if (message->size > 0)
		memcpy(data, message->data, message->size);
	peer_hold(cluster, message, data);
}

static void receive_append(struct cluster *cluster, const struct message *message)
{
	struct frames frames;
	struct message append = *message;
	int rc = frames_make(&frames, message, message->append.entry, message->append.count);
	const char *flaw = rc == 0 ? validate_frames(cluster, message, frames.frames, frames.count) : NULL;
	uint64_t cut = rc == 0 && flaw == NULL ? would_cut(cluster, &frames) : 0;
	bool damaged = cut != 0 && !mend_allows_cut(cluster, cut - 1);
	if (flaw != NULL) {
		complain(cluster, message, flaw);
	} else if (cut != 0 && !damaged && cluster_log_busy(cluster)) {
		hold(cluster, message);
	} else if (rc == 0) {
		/* Behind damage nothing is cut: what is before is taken, so that it is known to be committed and mended,
		 * and the rest comes again. */
		size_t count = damaged ? (size_t)(cut - 1 - append.append.entry)
		                       : room_take(cluster, message, frames.frames, frames.count);
		append.append.count = (uint32_t)count;
		if (append.append.commit > append.append.entry + count)
			append.append.commit = append.append.entry + count;
		rc = give_frames(cluster, &append, &frames, count);
		if (rc == VERDICT_IMPOSSIBLE) {
			complain(cluster, message, "the message contains an invalid log entry");
			rc = 0;
		}
		cluster_check(cluster, rc, "cannot append an entry received from the leader");
		rc = 0;
	}
	if (rc != 0)
		complain_of_data(cluster, message, rc);
	frames_finish(&frames);
}

static void receive_install(struct cluster *cluster, const struct message *message)
{
	struct machine machine;
	machine_init(&machine);
	int rc = machine_decode(&machine, message->data, message->size);
	if (rc == 0 && machine.entry == message->install.base.entry && message->install.base.entry > 0) {
		if (refill_admits(cluster, message, &machine))
			rc = core_receive(cluster->core, cluster_now(cluster), message, NULL, 0, &machine.members);
		cluster_check(cluster, rc, "cannot install the leader's snapshot");
	} else {
		complain_of_data(cluster, message, rc);
	}
	machine_finish(&machine);
}

void receive_held(struct cluster *cluster)
{
	refill_release(cluster);
	if (cluster->peers.held.message.type == 0 || cluster_log_busy(cluster) || cluster->failure != 0)
		return;
	/* It stays in its place while it is taken: the base's data is taken from there. */
	if (validate_message(cluster, &cluster->peers.held.message) != NULL)
		observe_event(OBSERVE_DEBUG, "message_outdated",
		              OBSERVE_NUMBER("from", cluster->peers.held.message.from));
	else if (cluster->peers.held.message.type == MESSAGE_INSTALL)
		receive_install(cluster, &cluster->peers.held.message);
	else
		receive_append(cluster, &cluster->peers.held.message);
	free(cluster->peers.held.data);
	cluster->peers.held = (struct held){0};
}

static void receive_raft(struct cluster *cluster, const struct message *sent, struct peer *peer)
{
	struct message copy = *sent;
	const struct message *message = &copy;
	if (sent->type == MESSAGE_APPEND || sent->type == MESSAGE_INSTALL)
		guesses_spare(cluster, &copy);
	const char *flaw = validate_message(cluster, message);
	if (flaw != NULL) {
		complain(cluster, message, flaw);
		return;
	}
	/* Whom a leader sends its log is one of its members. */
	if (message->type == MESSAGE_APPEND || message->type == MESSAGE_INSTALL)
		join_confirm(cluster);
	/* In order: what follows a message that is held is lost. */
	bool behind = cluster->peers.held.message.type != 0 && cluster->peers.held.message.from == message->from;
	if (message->type == MESSAGE_APPEND_RESULT) {
		peer->full = message->append_result.full;
		peer->headroom = message->append_result.headroom;
		flow_result(cluster, peer, message);
	}
	/* Who must not stand for election does not either when it is asked to. */
	if (message->type == MESSAGE_TIMEOUT_NOW &&
	    (mend_wanted(cluster) || cluster_detached(cluster) || cluster->members.progress.hung))
		return;
	if (!probation_hears(cluster, message))
		return;
	if (message->type == MESSAGE_INSTALL) {
		hold(cluster, message);
		receive_held(cluster);
	} else if (message->type == MESSAGE_APPEND && !behind) {
		receive_append(cluster, message);
		progress_heard(cluster, message);
	} else if (message->type == MESSAGE_VOTE) {
		ballot_answer(cluster, message);
	} else if (message->type == MESSAGE_VOTE_RESULT) {
		ballot_take(cluster, message);
	} else if (message->type != MESSAGE_APPEND) {
		cluster_check(cluster, give(cluster, message, NULL, 0), "cannot process a message from another member");
		if (message->type == MESSAGE_APPEND_RESULT && cluster->failure == 0)
			flow_pump(cluster, peer);
	}
}

/* ---- All ---- */

/* Whether the sender is in another cluster: two that were founded apart, or parted by a recovery, must not mix. */
static bool is_alien(const struct cluster *cluster, const struct message *message)
{
	const struct machine_members *members = &cluster->machine.members;
	const uint64_t own = cluster->machine.cluster;
	if (MUTANT(ALIEN_TAKEN) || message->cluster == 0 || message->cluster == own)
		return false;
	if (own == 0)
		return message->type == MESSAGE_JOIN;
	const struct origin_side self = {own, machine_members_has(members, cluster->identity.id)};
	const struct origin_side other = {message->cluster, machine_members_has(members, message->from)};
	return !origin_agrees(self, other) && !(other.known && guesses_allow_cluster(cluster, other.cluster));
}

/* Who is not heard may have been removed, and not know it: then it asks in vain. */
static void tell_removed(struct cluster *cluster, const struct message *message)
{
	const struct message answer = {.type = MESSAGE_REMOVED,
	                               .term = core_term(cluster->core),
	                               .configuration = cluster->machine.members.entry};
	/* A member's message is dropped too, if it is a late answer to this leader's own request to join. */
	if (cluster_ready(cluster) && core_settled(cluster->core) &&
	    !machine_members_has(&cluster->machine.members, message->from))
		peer_send(cluster, message->from, &answer);
}

static void note_clock(struct cluster *cluster, struct peer *peer)
{
	/* By the clock that never goes back, so that it stays right when this member's own leaps. */
	uint64_t up_ns = cluster_now(cluster) * 1000000u;
	peer->clock_ns = peer->alive.time_ns > up_ns ? peer->alive.time_ns - up_ns : 0;
}

static void receive_result(struct cluster *cluster, const struct message *message)
{
	if (message->early)
		early_hold(cluster, message);
	else if (!ask_is_overtaken(cluster, message) && !survey_result(cluster, message) &&
	         place_result(cluster, message))
		ask_take_rows(cluster, message);
}

void receive_early(struct cluster *cluster)
{
	for (struct early_result *result; (result = early_release(cluster)) != NULL; free(result))
		receive_result(cluster, &result->message);
}

static void receive_alive(struct cluster *cluster, const struct message *message, struct peer *peer)
{
	/* A member that has started again may have another disk, and on probation it answers no append. */
	if (peer->alive_start != 0 && message->start > peer->alive_start)
		peer->full = false;
	peer->alive = message->alive;
	peer->alive_start = message->start;
	progress_heard(cluster, message);
	probation_told(cluster, message);
	twin_told(cluster, message->data, message->size);
	note_clock(cluster, peer);
}

static void dispatch(struct cluster *cluster, const struct message *message, struct peer *peer)
{
	switch (message->type) {
	case MESSAGE_VOTE:
	case MESSAGE_VOTE_RESULT:
	case MESSAGE_APPEND:
	case MESSAGE_APPEND_RESULT:
	case MESSAGE_INSTALL:
	case MESSAGE_TIMEOUT_NOW:
		receive_raft(cluster, message, peer);
		break;
	case MESSAGE_FORWARD:
		forward_receive(cluster, message);
		break;
	case MESSAGE_CONTROL:
	case MESSAGE_END:
	case MESSAGE_CHANGE:
	case MESSAGE_JOIN:
		promise_receive(cluster, message);
		break;
	case MESSAGE_FETCH:
	case MESSAGE_FETCH_RESULT:
		mend_receive(cluster, message);
		break;
	case MESSAGE_REFILL:
	case MESSAGE_REFILL_RESULT:
		if (message->type == MESSAGE_REFILL || !stranded_receive(cluster, message))
			refill_receive(cluster, message);
		break;
	case MESSAGE_TAKES:
	case MESSAGE_TAKES_RESULT:
		queues_receive(cluster, message);
		break;
	case MESSAGE_LOCKS:
	case MESSAGE_LOCKS_RESULT:
		locking_receive(cluster, message);
		break;
	case MESSAGE_ECHO:
		echo_receive(cluster, message);
		break;
	case MESSAGE_ECHO_RESULT:
		echo_result(cluster, message);
		break;
	case MESSAGE_RESULT:
		receive_result(cluster, message);
		break;
	case MESSAGE_LEADER:
		join_pointed(cluster, message);
		break;
	case MESSAGE_REMOVED:
		join_removed(cluster, message);
		break;
	case MESSAGE_ALIVE:
		receive_alive(cluster, message, peer);
		break;
	}
}

static bool listens(const struct cluster *cluster, const struct message *message)
{
	return cluster->started && !cluster_drains(cluster) && cluster->failure == 0 &&
	       !cluster->members.twin.shut_out && message->from != cluster->identity.id;
}

void cluster_receive(struct cluster *cluster, const struct message *message)
{
	if (!listens(cluster, message))
		return;
	if (is_alien(cluster, message)) {
		observe_event(OBSERVE_WARNING, "other_cluster", OBSERVE_NUMBER("from", message->from),
		              OBSERVE_NUMBER("cluster", message->cluster));
		return;
	}
	struct peer *peer = peer_find(cluster, message->from, true);
	/* A member that has moved asks on a connection of its own, and what it says on the other one overtakes that. It is
	 * only told who leads: that is as right out of order. */
	bool asks = message->type == MESSAGE_JOIN && !cluster_leads(cluster);
	if (peer == NULL || (!asks && shim_drop_disorder(&peer->order, message)))
		return;
	peer->heard_ms = cluster_now(cluster);
	peer->level = message->level;
	if (message->version != NULL)
		memcpy(peer->version, message->version, sizeof peer->version);
	else
		peer->version[0] = '\0';
	slow_note(cluster, peer, message, true);
	if (asks) {
		member_point(cluster, message);
		bootstrap_asked(cluster, message);
	} else if (sender_allowed(cluster, message)) {
		dispatch(cluster, message, peer);
	} else {
		tell_removed(cluster, message);
	}
	cluster_advance(cluster);
}

/* Raft is given a message that the sender could have sent just before, and that says nothing new about any log. */
void cluster_arriving(struct cluster *cluster, const struct message *message)
{
	if (!listens(cluster, message) || is_alien(cluster, message) || !sender_allowed(cluster, message))
		return;
	struct peer *peer = peer_find(cluster, message->from, false);
	const uint64_t now_ms = cluster_now(cluster);
	if (peer == NULL || message->start != peer->order.start || message->number <= peer->order.number)
		return;
	slow_note(cluster, peer, message, false);
	if (now_ms < peer->heard_ms + cluster->heartbeat_ms)
		return;
	peer->heard_ms = now_ms;
	struct message empty = *message;
	if (message->type == MESSAGE_APPEND) {
		empty.append.count = 0;
		empty.append.commit = MIN(message->append.commit, message->append.entry);
		receive_raft(cluster, &empty, peer);
	} else if (message->type == MESSAGE_FORWARD && cluster_leads(cluster) &&
	           message->term == core_term(cluster->core)) {
		empty.type = MESSAGE_APPEND_RESULT;
		empty.append_result = (struct message_append_result){.last_entry = core_match(cluster->core, peer->id)};
		cluster_check(cluster, give(cluster, &empty, NULL, 0), "cannot process a message from another member");
	}
	cluster_advance(cluster);
}
