/* Streams the leader's log to each other member, sending each entry once.
 *
 * libraft says which entries a member should get, and repeats that after a heartbeat without an answer, which on a busy
 * machine or with a slow disk is always. So its appends only set the entry up to which the log is wanted. Sent entries
 * are not repeated, since the connection delivers them in order. The member reports what it has on disk, and at most a
 * window is sent beyond that. Meanwhile, empty appends with the stream's position serve as heartbeats. A member that
 * lacks an entry rejects them, and the stream restarts where it says.
 *
 * All members get an entry at once. Sending to the third one late would spare a shared disk a third of its syncs, but
 * on separate disks every append would wait for the slower of two fixed members. */
#include "cluster/state.h"

#include "base/pool/ceiling.h"

#include <errno.h>

/* Resets the stream of entries to a member. The result of a disk read that is still running will be discarded. */
static void stop(struct flow *flow)
{
	flow->open = flow->placed = false;
	flow->wanted = flow->announced = 0;
	flow->first = flow->count = 0;
	flow->size = 0;
}

void flow_wait(struct peer *peer)
{
	stop(&peer->flow);
	peer->flow.waits = true;
}

static bool leads(const struct cluster *cluster, const struct flow *flow)
{
	return flow->append.term == core_term(cluster->core) && core_role(cluster->core) == CORE_LEADER;
}

/* ---- The window ---- */

static void note_sent(struct flow *flow, const struct piece *piece)
{
	flow->sent += piece->count;
	flow->sent_term = piece->term;
	flow->size += piece->size;
	/* If the ring is full, this piece is merged into the last one. */
	if (flow->count < FLOW_PIECES_MAX)
		flow->pieces[(flow->first + flow->count++) % FLOW_PIECES_MAX] = (struct flow_piece){0};
	struct flow_piece *last = &flow->pieces[(flow->first + flow->count - 1) % FLOW_PIECES_MAX];
	last->entry = flow->sent;
	last->size += piece->size;
}

static void note_durable(struct flow *flow, uint64_t entry)
{
	while (flow->count > 0 && flow->pieces[flow->first].entry <= entry) {
		flow->size -= flow->pieces[flow->first].size;
		flow->first = (flow->first + 1) % FLOW_PIECES_MAX;
		flow->count--;
	}
}

/* Whether more may be sent to the peer. One with a full disk gets a single piece at a time, since it may refuse it. */
static bool has_window(const struct peer *peer)
{
	return peer->flow.size < (peer->full ? 1 : ceiling_part(FLOW_WINDOW_SIZE, 2 * CEILING_CACHE_PARTS));
}

/* ---- Sending ---- */

/* The last entry that may be sent to the peer now. A voter gets the entry that demotes it only after the commit.
 * Otherwise, if the leader died, it could not be elected, and its longer log would keep it from voting for the
 * others. */
static uint64_t last_allowed(const struct cluster *cluster, const struct peer *peer)
{
	const struct machine *machine = &cluster->machine;
	uint64_t change = machine->members.entry;
	if (MUTANT(NO_WITHHOLD) || change <= cluster->commit || peer->flow.wanted < change ||
	    !machine_is_voter(&machine->before, peer->id) || machine_is_voter(&machine->members, peer->id))
		return peer->flow.wanted;
	return change - 1;
}

static void send_append(struct cluster *cluster, struct peer *peer, struct message *message)
{
	peer->flow.said_ms = cluster_now(cluster);
	peer_send_now(cluster, peer->id, peer_address(cluster, peer->id), message);
}

static void send_piece(struct cluster *cluster, struct peer *peer, struct piece *piece)
{
	struct flow *flow = &peer->flow;
	struct message message = flow->append;
	uint64_t last = flow->sent + piece->count;
	message.append.entry = flow->sent;
	message.append.entry_term = flow->sent_term;
	message.append.count = piece->count;
	if (message.append.commit > last)
		message.append.commit = last;
	message.data = piece->data;
	message.size = piece->size;
	note_sent(flow, piece);
	if (last < cluster->commit)
		pace_sent(&cluster->peers.pace, &flow->pause, cluster_now(cluster), piece->size);
	send_append(cluster, peer, &message);
	piece_finish(piece);
}

/* Sends a snapshot to a peer whose next entry has been trimmed. */
static void send_base(struct cluster *cluster, struct peer *peer)
{
	const struct message install = {.type = MESSAGE_INSTALL, .term = peer->flow.append.term};
	peer_send(cluster, peer->id, &install);
}

/* Sends the peer the next piece of the log. Returns false if there is nothing to send, or sending must wait. */
static bool send_next(struct cluster *cluster, struct peer *peer)
{
	struct flow *flow = &peer->flow;
	struct piece piece;
	uint64_t last = last_allowed(cluster, peer);
	if (!flow->placed || flow->waits || flow->load != NULL || flow->sent >= last || !has_window(peer) ||
	    !pace_allows(&cluster->peers.pace, &flow->pause, cluster_now(cluster)))
		return false;
	enum cluster_way way = cluster->host->way(cluster->host, peer->id, peer_address(cluster, peer->id));
	/* Without a connection, the entries in flight are lost, so the stream must restart. */
	if (way == CLUSTER_WAY_NONE)
		stop(flow);
	if (way != CLUSTER_WAY_FREE)
		return false;
	const uint32_t size = pace_piece_size(&cluster->peers.pace, cluster_now(cluster));
	int rc = piece_find(cluster, peer, flow->sent + 1, (uint32_t)(last - flow->sent), size, &flow->load, &piece);
	if (rc == 0)
		send_piece(cluster, peer, &piece);
	else if (rc == -ESTALE)
		send_base(cluster, peer);
	else if (rc != VERDICT_WAIT)
		stop(flow);
	return rc == 0;
}

void flow_pump(struct cluster *cluster, struct peer *peer)
{
	if (leads(cluster, &peer->flow) && !cluster_drains(cluster))
		while (send_next(cluster, peer))
			;
}

void flow_resume(struct cluster *cluster)
{
	const uint64_t *const until_ms = &cluster->peers.pace.catching_ms;
	for (size_t i = 0; *until_ms != 0 && cluster_now(cluster) < *until_ms && i < cluster->peers.count; i++)
		flow_pump(cluster, &cluster->peers.all[i]);
}

void flow_loaded(struct cluster *cluster, struct peer *peer)
{
	struct flow *flow = &peer->flow;
	struct log_read *load = flow->load;
	struct piece piece;
	uint64_t last = last_allowed(cluster, peer);
	uint64_t entry = load->entry;
	bool wanted = flow->placed && !flow->waits && leads(cluster, flow) && entry == flow->sent + 1 && entry <= last;
	flow->load = NULL;
	if (piece_take(cluster, load, wanted ? (uint32_t)(last - flow->sent) : 1, &piece) != 0)
		stop(flow);
	else if (wanted)
		send_piece(cluster, peer, &piece);
	else
		piece_finish(&piece);
}

/* Sends an empty append with the stream's position, unless an append was sent in the last half heartbeat. */
static void say_place(struct cluster *cluster, struct peer *peer)
{
	struct flow *flow = &peer->flow;
	struct message message = flow->append;
	if (cluster_now(cluster) - flow->said_ms < cluster->heartbeat_ms / 2)
		return;
	message.append.entry = flow->sent;
	message.append.entry_term = flow->sent_term;
	message.append.count = 0;
	send_append(cluster, peer, &message);
}

void flow_append(struct cluster *cluster, uint64_t id, const struct message *message)
{
	struct peer *peer = peer_find(cluster, id, true);
	if (peer == NULL || cluster_drains(cluster))
		return;
	struct flow *flow = &peer->flow;
	if (flow->append.term != message->term)
		stop(flow);
	flow->append = *message;
	if (flow->waits)
		return;
	if (!flow->open) {
		/* First probe with an empty append whether the peer has the preceding entry. */
		struct message probe = *message;
		probe.append.count = 0;
		send_append(cluster, peer, &probe);
		return;
	}
	if (!flow->placed) {
		flow->placed = true;
		flow->sent = message->append.entry;
		flow->sent_term = message->append.entry_term;
	}
	if (message->append.entry + message->append.count > flow->wanted)
		flow->wanted = message->append.entry + message->append.count;
	/* The search for that entry ends in a snapshot. */
	if (flow->wanted == 0 && shim_lacks_first_entry(message, core_base(cluster->core)))
		flow->wanted = 1;
	flow_pump(cluster, peer);
	if (flow->placed)
		say_place(cluster, peer);
}

void flow_result(struct cluster *cluster, struct peer *peer, const struct message *message)
{
	struct flow *flow = &peer->flow;
	const struct message_append_result *result = &message->append_result;
	if (!leads(cluster, flow) || message->term != flow->append.term || result->stale || flow->waits)
		return;
	if (result->rejected > 0) {
		stop(flow);
		return;
	}
	flow->open = true;
	note_durable(flow, result->last_entry);
	if (trace_on())
		cluster->hooks->replicated(cluster, peer->id, flow->traced, result->last_entry);
	flow->traced = result->last_entry;
	/* The peer may already have entries beyond those sent in this stream; skip them. */
	if (flow->placed && result->last_entry > flow->sent) {
		flow->sent = result->last_entry;
		flow->sent_term = log_term(cluster->log, result->last_entry);
	}
}
