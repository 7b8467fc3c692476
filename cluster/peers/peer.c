/* What goes to each other member, in order, but for the leader's log (flow.c).
 *
 * A message that wants frames or the base is loaded when its turn has come and the way to the peer is free, so that a
 * slow peer holds the numbers of entries in memory, not their bytes. Small messages overtake records that wait; all others
 * keep their order. */
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SMALL_SIZE_MAX (16u << 10) /* bytes of data that are sent whatever is on the way already */

struct outgoing {
	struct outgoing *next;
	struct message message;
	unsigned char data[]; /* a copy of the message's data */
};

/* ---- Peers ---- */

static void take_first(struct peer *peer)
{
	struct outgoing *outgoing = peer->first;
	peer->first = outgoing->next;
	if (peer->first == NULL)
		peer->last = &peer->first;
	peer->outgoing_count--;
	peer->outgoing_size -= outgoing->message.size;
	if (outgoing->message.type == MESSAGE_INSTALL)
		peer->flow.waits = false;
	free(outgoing);
}

static void clear(struct peer *peer)
{
	while (peer->first != NULL)
		take_first(peer);
}

/* The list's own pointer to its end lies in the peer, which has moved. */
static void place(struct peer *peer)
{
	if (peer->first == NULL)
		peer->last = &peer->first;
}

/* A stranger that was not heard of for longest makes room. */
static bool make_room(struct cluster *cluster)
{
	size_t least = PEERS_MAX;
	for (size_t i = 0; i < PEERS_MAX; i++) {
		struct peer *peer = &cluster->peers.all[i];
		if (member_index(cluster, peer->id) < cluster->machine.members.count || peer->load != NULL ||
		    peer->flow.load != NULL)
			continue;
		if (least == PEERS_MAX || peer->heard_ms < cluster->peers.all[least].heard_ms)
			least = i;
	}
	if (least == PEERS_MAX)
		return false;
	clear(&cluster->peers.all[least]);
	buffer_finish(&cluster->peers.all[least].frames);
	cluster->peers.all[least] = cluster->peers.all[--cluster->peers.count];
	place(&cluster->peers.all[least]);
	return true;
}

struct peer *peer_find(struct cluster *cluster, uint64_t id, bool add)
{
	for (size_t i = 0; i < cluster->peers.count; i++)
		if (cluster->peers.all[i].id == id)
			return &cluster->peers.all[i];
	if (!add || id == 0 || id == cluster->identity.id)
		return NULL;
	if (cluster->peers.count == PEERS_MAX && !make_room(cluster))
		return NULL;
	struct peer *peer = &cluster->peers.all[cluster->peers.count++];
	*peer = (struct peer){.id = id};
	place(peer);
	return peer;
}

const struct peer *peer_known(const struct cluster *cluster, uint64_t id)
{
	for (size_t i = 0; i < cluster->peers.count; i++)
		if (cluster->peers.all[i].id == id)
			return &cluster->peers.all[i];
	return NULL;
}

bool peer_heard(const struct cluster *cluster, uint64_t id)
{
	const struct peer *peer = peer_known(cluster, id);
	return peer != NULL && peer->heard_ms != 0 &&
	       cluster_now(cluster) - peer->heard_ms < (uint64_t)2 * cluster->election_ms;
}

void peer_keep_answer(struct cluster *cluster, uint64_t id, const struct message_result *result)
{
	struct peer *peer = peer_find(cluster, id, false);
	if (peer != NULL)
		peer->answers[peer->answer_count++ % PEER_ANSWERS_MAX] = *result;
}

const struct message_result *peer_kept_answer(const struct cluster *cluster, uint64_t id, uint64_t number)
{
	const struct peer *peer = peer_known(cluster, id);
	for (size_t i = 0; peer != NULL && number != 0 && i < PEER_ANSWERS_MAX; i++)
		if (peer->answers[i].number == number)
			return &peer->answers[i];
	return NULL;
}

void peer_mark_lost(struct peer *peer, bool lost)
{
	peer->lost = lost;
}

void peer_hold(struct cluster *cluster, const struct message *message, unsigned char *data)
{
	cluster->peers.held = (struct held){.message = *message, .data = data};
	cluster->peers.held.message.data = data;
}

void peers_finish(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->peers.count; i++) {
		clear(&cluster->peers.all[i]);
		buffer_finish(&cluster->peers.all[i].frames);
	}
	cluster->peers.count = 0;
	mend_finish(cluster);
	free(cluster->peers.held.data);
}

/* ---- Sending ---- */

void peer_send_now(struct cluster *cluster, uint64_t id, const char *address, struct message *message)
{
	struct peer *peer = peer_find(cluster, id, false);
	if (message->type == MESSAGE_ALIVE)
		peer->told = message->alive;
	if (cluster->members.twin.shut_out || (message->type != MESSAGE_ALIVE && !writer_vote_saved(cluster)))
		return;
	message->from = cluster->identity.id;
	message->cluster = cluster->guesses.founder && cluster->role != CORE_LEADER ? 0 : cluster->machine.cluster;
	message->level = CATALOG_LEVEL_MAX;
	message->start = cluster->start;
	message->number = ++cluster->peers.sent_number;
	if (message->type == MESSAGE_APPEND || message->type == MESSAGE_INSTALL)
		message->elected = ballot_start(cluster, id);
	if (peer != NULL)
		announce_sent(peer, message);
	early_sent(cluster, message);
	cluster->host->send(cluster->host, id, address, message);
}

const char *peer_address(const struct cluster *cluster, uint64_t id)
{
	size_t i = member_index(cluster, id);
	return i < cluster->machine.members.count ? cluster->machine.members.members[i].address : "";
}

/* Whether the message's term is the one that it may still be sent in: a leader of old has nothing to say. */
static bool is_current(const struct cluster *cluster, const struct message *message)
{
	return message->term == core_term(cluster->core) && core_role(cluster->core) == CORE_LEADER;
}

/* Sends the piece as a message of its own, and leaves in the first one what is not sent yet. */
static void send_piece(struct cluster *cluster, struct peer *peer, struct piece *piece)
{
	struct message *whole = &peer->first->message;
	struct message message = *whole;
	message.data = piece->data;
	message.size = piece->size;
	message.fetch.count = piece->count;
	whole->fetch.first_entry += piece->count;
	peer_send_now(cluster, peer->id, peer_address(cluster, peer->id), &message);
	piece_finish(piece);
	if (whole->fetch.first_entry > whole->fetch.last_entry)
		take_first(peer);
}

static uint32_t frames_wanted(const struct peer *peer)
{
	const struct message_fetch *fetch = &peer->first->message.fetch;
	return (uint32_t)(fetch->last_entry - fetch->first_entry + 1);
}

/* The base as it is now, with the machine there. It may be past the one that the core knows, which learns of a commit, and
 * so of a trim, later than the log does: a new leader perhaps only once the peer has what it needs. Returns false while
 * the state is looked up. */
static bool send_base(struct cluster *cluster, struct peer *peer)
{
	struct message message = peer->first->message;
	struct log_stat stat;
	struct lookup_answer state;
	log_stat(cluster->log, &stat);
	log_base(cluster->log, &message.install.base);
	/* Among many logs, records are hidden here because they are archived here: the peer must keep them. */
	message.install.archived = served_by_views(cluster);
	message.install.first_offset = message.install.archived ? message.install.base.next_offset : stat.first_offset;
	message.install.first_stream = message.install.archived ? message.install.base.stream_size : stat.stream_begin;
	const struct lookup_question question = {.kind = LOG_READ_STATE, .number = message.install.base.entry};
	const bool current = question.number >= peer->first->message.install.base.entry;
	const int rc = current ? lookup(cluster, question, &state) : 0;
	if (rc == VERDICT_WAIT)
		return false;
	if (current && rc == 0) {
		message.data = state.data;
		message.size = state.size;
		peer_send_now(cluster, peer->id, peer_address(cluster, peer->id), &message);
	} else if (log_base_lost(cluster->log)) {
		mend_needed(cluster, message.install.base.entry + 1);
	}
	take_first(peer);
	return true;
}

/* Returns false when it must be waited for. What cannot be read here is lost on the way. */
static bool send_frames(struct cluster *cluster, struct peer *peer)
{
	struct piece piece;
	uint64_t entry = peer->first->message.fetch.first_entry;
	int rc = piece_find(cluster, peer, entry, frames_wanted(peer), CLUSTER_PIECE_SIZE, &peer->load, &piece);
	if (rc == 0)
		send_piece(cluster, peer, &piece);
	else if (rc != VERDICT_WAIT)
		take_first(peer);
	return rc != VERDICT_WAIT;
}

/* The frames that the first message waited for are there. */
static void send_loaded(struct cluster *cluster, struct peer *peer)
{
	struct piece piece;
	struct log_read *load = peer->load;
	peer->load = NULL;
	if (piece_take(cluster, load, peer->first == NULL ? 1 : frames_wanted(peer), &piece) != 0) {
		if (peer->first != NULL)
			take_first(peer);
	} else if (peer->first != NULL && peer->first->message.fetch.first_entry == load->entry) {
		send_piece(cluster, peer, &piece);
	} else {
		piece_finish(&piece);
	}
}

/* Sends the first message. Returns false when it must wait. */
static bool send_first(struct cluster *cluster, struct peer *peer)
{
	struct message *message = &peer->first->message;
	bool frames = message->type == MESSAGE_FETCH_RESULT && message->fetch.last_entry > 0;
	if (message->type == MESSAGE_INSTALL && !is_current(cluster, message)) {
		take_first(peer);
		return true;
	}
	bool large = frames || message->type == MESSAGE_INSTALL || message->size > SMALL_SIZE_MAX;
	enum cluster_way way = large ? cluster->host->way(cluster->host, peer->id, peer_address(cluster, peer->id))
	                             : CLUSTER_WAY_FREE;
	if (way == CLUSTER_WAY_BUSY)
		return false;
	/* It is not even made ready for who is not there. */
	if (way == CLUSTER_WAY_NONE) {
		take_first(peer);
		return true;
	}
	if (frames)
		return send_frames(cluster, peer);
	if (message->type == MESSAGE_INSTALL)
		return send_base(cluster, peer);
	peer_send_now(cluster, peer->id, peer_address(cluster, peer->id), message);
	take_first(peer);
	return true;
}

static void peer_pump(struct cluster *cluster, struct peer *peer)
{
	if (!writer_vote_saved(cluster))
		return;
	while (peer->first != NULL && peer->load == NULL && !cluster_drains(cluster))
		if (!send_first(cluster, peer))
			break;
	flow_pump(cluster, peer);
}

void peers_pump(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->peers.count; i++)
		peer_pump(cluster, &cluster->peers.all[i]);
}

void peers_forget_disks(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->peers.count; i++)
		cluster->peers.all[i].full = false;
}

void peer_load_done(void *arg, struct log_read *read)
{
	struct cluster *cluster = arg;
	for (size_t i = 0; i < cluster->peers.count; i++) {
		struct peer *peer = &cluster->peers.all[i];
		bool own = peer->load == read;
		if (!own && peer->flow.load != read)
			continue;
		if (own)
			send_loaded(cluster, peer);
		else
			flow_loaded(cluster, peer);
		if (cluster->failure == 0)
			peer_pump(cluster, peer);
		return;
	}
}

/* Raft's own messages keep their order, and so do those of one type. */
static bool overtakes(const struct cluster *cluster, const struct peer *peer, const struct message *message)
{
	if (peer->first == NULL || slow_is_bulk(message->type) || message->size > SMALL_SIZE_MAX ||
	    !writer_vote_saved(cluster) || cluster_drains(cluster))
		return false;
	for (const struct outgoing *outgoing = peer->first; outgoing != NULL; outgoing = outgoing->next)
		if (!slow_is_bulk(outgoing->message.type) || outgoing->message.type == MESSAGE_INSTALL)
			return false;
	return true;
}

void peer_send(struct cluster *cluster, uint64_t id, const struct message *message)
{
	struct peer *peer = peer_find(cluster, id, true);
	if (peer != NULL && overtakes(cluster, peer, message)) {
		struct message copy = *message;
		peer_send_now(cluster, id, peer_address(cluster, id), &copy);
		return;
	}
	if (peer == NULL || peer->outgoing_count >= OUTGOING_MAX ||
	    peer->outgoing_size + message->size > OUTGOING_SIZE_MAX)
		return;
	struct outgoing *outgoing = malloc(sizeof *outgoing + message->size);
	if (outgoing == NULL)
		return;
	*outgoing = (struct outgoing){.message = *message};
	outgoing->message.data = message->size > 0 ? memcpy(outgoing->data, message->data, message->size) : NULL;
	/* What comes after a base must not overtake it. */
	if (message->type == MESSAGE_INSTALL)
		flow_wait(peer);
	*peer->last = outgoing;
	peer->last = &outgoing->next;
	peer->outgoing_count++;
	peer->outgoing_size += message->size;
	peer_pump(cluster, peer);
}

void peer_send_to(struct cluster *cluster, const char *address, const struct message *message)
{
	struct message copy = *message;
	peer_send_now(cluster, 0, address, &copy);
}

void peer_send_core(void *arg, uint64_t id, const struct message *message)
{
	struct cluster *cluster = arg;
	struct message full = *message;
	if (full.type == MESSAGE_APPEND) {
		flow_append(cluster, id, &full);
		return;
	}
	if (full.type == MESSAGE_APPEND_RESULT)
		room_report(cluster, &full.append_result);
	ballot_complete_message(cluster, id, &full);
	peer_send(cluster, id, &full);
	if (full.type == MESSAGE_VOTE)
		ballot_ask_others(cluster, &full);
}

void cluster_writable(struct cluster *cluster, uint64_t member)
{
	struct peer *peer = peer_find(cluster, member, false);
	if (peer != NULL && cluster->started && cluster->failure == 0)
		peer_pump(cluster, peer);
}
