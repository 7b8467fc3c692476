/* Appends of a member that does not lead: each batch is sent to the leader under this member's session, or its caller's, and
 * again if it or its answer was lost, or the leader was. The machine knows what it has seen of a session, so a batch that
 * comes twice is appended once.
 *
 * No timer can tell a lost batch from one on a slow link. So a *probe* follows an unanswered batch: its header without the records.
 * Messages keep their order, so the leader's answer that it has no such batch can only come first if something was lost. */
#include "cluster/state.h"

#include <assert.h>
#include <errno.h>

/* Of those under callers' sessions, none of which grows. With the others they must find room in a peer's queue. */
#define CALLERS_SENT_MAX 128u
#define CALLERS_SENT_SIZE_MAX (8u << 20) /* bytes of records, but for one batch */
static_assert(FORWARD_SENT_MAX + CALLERS_SENT_MAX + 1 <= OUTGOING_MAX, "there is room in a peer's queue");
#define PROBES_WAITING_MAX                                                                                             \
	(OUTGOING_MAX - FORWARD_SENT_MAX - CALLERS_SENT_MAX - 1) /* they leave that room to batches */
#define NOT_RECEIVED (-ENOMSG)                                   /* the answer to a probe */

/* ---- The session ---- */

/* The machine keeps so many results of a session: what is unanswered must not reach further back. */
static bool has_room(const struct cluster *cluster)
{
	uint64_t oldest = cluster->appends.session.next_ordinal;
	for (enum batch_state state = BATCH_WAITING; state < BATCH_DONE; state++) {
		if (state == BATCH_GATHERED)
			continue;
		for (const struct batch *batch = BATCH_FIRST(cluster, state); batch != NULL; batch = batch->next)
			if (batch->origin == 0 && batch->session != 0 && batch->key == 0 && batch->ordinal < oldest)
				oldest = batch->ordinal;
	}
	return cluster->appends.session.next_ordinal - oldest < MACHINE_RESULTS_MAX - 1;
}

bool forward_prepare(struct cluster *cluster, struct batch *batch)
{
	struct session *session = &cluster->appends.session;
	struct machine_result result;
	if (batch->origin != 0 || batch->session != 0 || batch_has_parts(batch) || cluster_alone(cluster))
		return true;
	/* It may have ended while it was unused: the outcome of a batch sent under it would be unknown, despite its
	 * patience. */
	if (batch->patience != NULL && session->id <= cluster->machine.entry &&
	    machine_find(&cluster->machine, session->id, 0, session->next_sequence, 1, &result) == MACHINE_ENDED)
		session->id = 0;
	if (session->id == 0) {
		session->wanted = true;
		return false;
	}
	if (!has_room(cluster))
		return false;
	batch->session = session->id;
	batch->sequence = session->next_sequence;
	batch->ordinal = session->next_ordinal++;
	session->next_sequence += log_frame_count(batch->frame);
	return true;
}

bool forward_wants_session(struct cluster *cluster, struct message *message, unsigned char code[CONTROL_SIZE])
{
	const struct control control = {.type = CONTROL_SESSION};
	if (!cluster->appends.session.wanted || cluster->appends.session.asked || cluster->leader == 0 ||
	    (cluster_leads(cluster) && !cluster_ready(cluster)))
		return false;
	/* Asked again it keeps its number: one that is slow is opened once. */
	if (cluster->appends.session.number == 0)
		cluster->appends.session.number = request_number(cluster);
	cluster->appends.session.asked = true;
	control_encode(&control, code);
	*message = (struct message){
		.type = MESSAGE_CONTROL,
		.term = core_term(cluster->core),
		.request = {.number = cluster->appends.session.number, .expected = MESSAGE_ANYWHERE},
		.data = code,
		.size = CONTROL_SIZE};
	return true;
}

static bool session_result(struct cluster *cluster, const struct message_result *result)
{
	struct session *session = &cluster->appends.session;
	if (session->number == 0 || result->number != session->number)
		return false;
	session->number = 0;
	if (result->status == 0) {
		session->wanted = session->asked = false;
		session->id = result->value;
		session->next_sequence = 1;
		cluster->host->wake_soon(cluster->host);
	}
	return true;
}

void forward_session_ended(struct cluster *cluster, uint64_t session)
{
	if (cluster->appends.session.id == session)
		cluster->appends.session.id = 0;
}

/* ---- Sending ---- */

/* The batch's records in a frame of their own, as bytes. */
static int make_frame(const struct batch *batch, struct log_frame **frame)
{
	const struct log_tail nothing = {0};
	const struct log_header header = {.term = 1, .type = LOG_RECORDS};
	int rc = log_frame_create(frame);
	if (rc == 0)
		rc = log_frame_add_frame(*frame, batch->frame);
	if (rc == 0 && (!place_is_plain(batch) || log_frame_attributes_size(batch->frame) > 0))
		rc = log_frame_add_runs(*frame, batch->runs, batch->run_count);
	if (rc == 0 && batch->produced)
		rc = produce_add_rows(batch, *frame);
	if (rc == 0)
		log_frame_close(*frame, &nothing, &header);
	return rc;
}

static uint64_t condition_of(const struct batch *batch)
{
	/* No log reaches that far. */
	const uint64_t offset = batch->expected < MESSAGE_BY_KEY ? batch->expected : MESSAGE_BY_KEY - 1;
	return batch->expected == SERVICE_ANYWHERE ? MESSAGE_ANYWHERE : offset + (batch->by_key ? MESSAGE_BY_KEY : 0);
}

static struct message header_of(const struct cluster *cluster, const struct batch *batch)
{
	/* A spare hears of terms from the leader alone. */
	return (struct message){.type = MESSAGE_FORWARD,
	                        .term = cluster->members.spare ? cluster->members.spare_term : core_term(cluster->core),
	                        .early = early_wanted(cluster),
	                        .request = {.number = batch->number,
	                                    .session = batch->session,
	                                    .key = batch->key,
	                                    .sequence = batch->sequence,
	                                    .expected = condition_of(batch),
	                                    .locks = {batch->locks[0], batch->locks[1]}}};
}

static int send_batch(struct cluster *cluster, struct batch *batch)
{
	struct log_frame *frame = NULL;
	struct buffer packed = {0};
	size_t size = 0;
	int rc = make_frame(batch, &frame);
	const void *data = rc == 0 ? log_frame_bytes(frame, &size) : NULL;
	if (rc == 0 && batch->identified)
		rc = ids_pack(batch, data, size, &packed);
	if (rc == 0) {
		/* Without a session, the leader recognises it by its number. */
		if (batch->number == 0 || !batch_has_parts(batch))
			batch->number = request_number(cluster);
		if (batch->proposed_ns == 0)
			batch->proposed_ns = cluster->host->time_ns(cluster->host);
		batch->exposed_before = batch->exposed;
		batch->exposed = true;
		batch->wait = batch->wait == 0 ? cluster->election_ms : (uint64_t)2 * cluster->election_ms;
		batch->again = cluster_now(cluster) + batch->wait;
		struct message message = header_of(cluster, batch);
		if (trace_on())
			spans_give(batch, &message.request);
		message.data = batch->identified ? packed.data : data;
		message.size = batch->identified ? packed.size : size;
		peer_send(cluster, cluster->leader, &message);
	}
	buffer_finish(&packed);
	log_frame_unref(frame);
	return rc;
}

/* What is at the leader, and whether there may be more. */
struct sending {
	size_t own, callers, callers_size;
	bool own_held, callers_held, produced_held;
};

static void count_sent(const struct cluster *cluster, struct sending *sending)
{
	*sending = (struct sending){0};
	for (const struct batch *batch = BATCH_FIRST(cluster, BATCH_FORWARDED); batch != NULL; batch = batch->next) {
		sending->produced_held = sending->produced_held || batch->produced;
		sending->own += batch->key == 0 && !batch->produced;
		sending->callers += batch->key != 0;
		sending->callers_size += batch->key != 0 ? batch->size : 0;
	}
}

/* Whether the same batch, given twice, is at the leader: this one waits for what becomes of that. */
static bool has_twin(const struct cluster *cluster, const struct batch *batch)
{
	for (const struct batch *other = BATCH_FIRST(cluster, BATCH_FORWARDED); other != NULL; other = other->next)
		if (other->session == batch->session && other->key == batch->key && other->sequence == batch->sequence)
			return true;
	return false;
}

/* Sends a batch, if it may be sent now. What is not sent holds up what comes after it of its kind. */
static bool send_own(struct cluster *cluster, struct batch *batch, struct sending *sending)
{
	/* Without memory for its bytes it waits for the next look. */
	sending->own_held = sending->own_held || sending->own >= FORWARD_SENT_MAX ||
	                    !forward_prepare(cluster, batch) || send_batch(cluster, batch) != 0;
	sending->own += !sending->own_held;
	return !sending->own_held;
}

static bool send_callers(struct cluster *cluster, struct batch *batch, struct sending *sending)
{
	if (has_twin(cluster, batch))
		return false;
	sending->callers_held = sending->callers_held || sending->callers >= CALLERS_SENT_MAX ||
	                        (sending->callers > 0 && sending->callers_size + batch->size > CALLERS_SENT_SIZE_MAX) ||
	                        send_batch(cluster, batch) != 0;
	sending->callers += !sending->callers_held;
	sending->callers_size += sending->callers_held ? 0 : batch->size;
	return !sending->callers_held;
}

/* One at a time: the next one must not overtake one that is lost. */
static bool send_produced(struct cluster *cluster, struct batch *batch, struct sending *sending)
{
	const bool held = sending->produced_held;
	sending->produced_held = !MUTANT(PRODUCED_OVERTAKES);
	return !held && send_batch(cluster, batch) == 0;
}

static bool send_any(struct cluster *cluster, struct batch *batch, struct sending *sending)
{
	if (batch->produced)
		return send_produced(cluster, batch, sending);
	return batch->key == 0 ? send_own(cluster, batch, sending) : send_callers(cluster, batch, sending);
}

/* An older leader would ignore the batch's locks. Its cluster has never had any. */
static bool lacks_fence(const struct cluster *cluster, const struct batch *batch)
{
	const struct peer *leader = batch_is_fenced(batch) ? peer_known(cluster, cluster->leader) : NULL;
	return leader != NULL && leader->heard_ms != 0 && leader->level < SERVICE_LOCKS_LEVEL;
}

void forward_send(struct cluster *cluster)
{
	struct sending sending;
	struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING), *next;
	if (cluster->leader == 0 || cluster->leader == cluster->identity.id || batch == NULL ||
	    !writer_vote_saved(cluster))
		return;
	count_sent(cluster, &sending);
	for (; batch != NULL && !sending.callers_held && !level_awaited(cluster, batch); batch = next) {
		next = batch->next;
		if (batch->append_count == 0)
			batch_destroy(cluster, batch);
		else if (lacks_fence(cluster, batch))
			append_settle(cluster, batch, -ENOLCK, 0, 0);
		else if (ids_withhold(cluster, batch))
			continue;
		else if (send_any(cluster, batch, &sending))
			batch_move(cluster, batch, BATCH_FORWARDED, NULL);
	}
}

/* Whether a batch, or the entry that answers it, may still be on its way. A copy would then only delay both. */
static bool is_congested(struct cluster *cluster, struct peer *leader)
{
	if (cluster->host->way(cluster->host, leader->id, peer_address(cluster, leader->id)) == CLUSTER_WAY_BUSY)
		leader->slow_ms = cluster_now(cluster);
	return leader->slow_ms != 0 && cluster_now(cluster) < leader->slow_ms + (uint64_t)2 * cluster->election_ms;
}

static void probe(struct cluster *cluster, const struct peer *leader, struct batch *batch)
{
	const struct message message = header_of(cluster, batch);
	if (leader->outgoing_count >= PROBES_WAITING_MAX)
		return;
	batch->again = cluster_now(cluster) + cluster->election_ms;
	peer_send(cluster, leader->id, &message);
}

void forward_repeat(struct cluster *cluster)
{
	struct batch *batch = BATCH_FIRST(cluster, BATCH_FORWARDED), *waiting = BATCH_FIRST(cluster, BATCH_WAITING);
	struct peer *leader = batch == NULL ? NULL : peer_find(cluster, cluster->leader, false);
	cluster->appends.session.asked = false;
	if (MUTANT(NO_REPEAT))
		return;
	const bool probes = leader != NULL && leader->alive.probes && !MUTANT(NO_PROBES);
	const uint64_t grace_ms = leader != NULL && !probes && is_congested(cluster, leader) ? cluster->deadline_ms / 2
	                                                                                     : 0;
	for (struct batch *next; batch != NULL; batch = next) {
		next = batch->next;
		if (cluster_now(cluster) < batch->again + grace_ms)
			continue;
		if (probes)
			probe(cluster, leader, batch);
		else
			batch_move(cluster, batch, BATCH_WAITING, waiting);
	}
	forward_send(cluster);
}

struct batch *forward_find(const struct cluster *cluster, uint64_t number)
{
	struct batch *batch = BATCH_FIRST(cluster, BATCH_FORWARDED);
	while (batch != NULL && batch->number != number)
		batch = batch->next;
	return batch;
}

bool forward_result(struct cluster *cluster, const struct message_result *result)
{
	if (session_result(cluster, result))
		return true;
	/* A late or repeated answer finds none: the batch is in another state, or has a new number. */
	struct batch *found = forward_find(cluster, result->number);
	if (found == NULL)
		return false;
	if (result->status == NOT_RECEIVED) {
		batch_move(cluster, found, BATCH_WAITING, BATCH_FIRST(cluster, BATCH_WAITING));
		forward_send(cluster);
		return true;
	}
	int status = result->status;
	/* An earlier leader may have had it while there was a session. */
	if (status == -EKEYEXPIRED && found->exposed_before && !MUTANT(SENT_HAS_EXPIRED))
		status = -ETIMEDOUT;
	if (status == -ETIMEDOUT)
		forward_session_ended(cluster, found->session);
	append_settle(cluster, found, status, result->entry, result->value);
	return true;
}

/* ---- At the leader ---- */

static bool is_known(struct batch *first, uint64_t origin, const struct message_request *request)
{
	for (struct batch *batch = first; batch != NULL; batch = batch->next)
		if (batch->origin == origin && batch->session == request->session && batch->key == request->key &&
		    (batch_has_parts(batch) ? batch->number == request->number
		                            : batch->sequence == request->sequence) &&
		    !MUTANT(TAKEN_TWICE)) {
			/* Sent again: the answer goes to the newer question. */
			batch->number = request->number;
			return true;
		}
	return false;
}

/* Fills a new batch from a message. 0, -EBADMSG or -ENOMEM. */
static int unpack(const struct cluster *cluster, const struct message *message, struct batch *batch)
{
	const struct message_request *request = &message->request;
	struct log_frame *frame;
	size_t used;
	int rc = log_frame_parse(&frame, message->data, message->size, &used);
	if (rc != 0)
		return rc;
	log_frame_unref(batch->frame);
	batch->frame = frame;
	batch->frame_closed = true;
	batch->by_key = request->expected / MESSAGE_BY_KEY == 1 && cluster->machine.logs.level >= SERVICE_KEYS_LEVEL;
	batch->expected = request->expected - (batch->by_key ? MESSAGE_BY_KEY : 0);
	batch->origin = message->from;
	batch->number = request->number;
	batch->takes_early = message->early || MUTANT(EARLY_TO_OLD_MEMBER);
	batch->session = request->session;
	batch->key = request->key;
	batch->sequence = request->sequence;
	memcpy(batch->locks, request->locks, sizeof batch->locks);
	batch->size = message->size;
	if (log_frame_header(frame)->type != LOG_RECORDS || log_frame_count(frame) == 0)
		return -EBADMSG;
	rc = place_receive(cluster, batch);
	if (rc == 0 && used < message->size)
		return ids_receive(cluster, batch, (const char *)message->data + used, message->size - used);
	return rc == 0 && request->session == 0 ? produce_receive(cluster, batch) : rc;
}

void forward_receive(struct cluster *cluster, const struct message *message)
{
	const struct message_request *request = &message->request;
	/* The leader does not know the principals at other members, so each member counts as one. */
	/* In the leader's pool of waiting appends, each other member counts as one principal. */
	const struct pool_user sender = {.id = UINT64_C(1) << 62 | message->from, .name = "another member"};
	/* One that was sent in another term may have been refused by that term's leader since: its sender asks again. */
	if (!cluster_leads(cluster) || message->term != core_term(cluster->core) ||
	    (request->session == 0) != (request->sequence == 0) || cluster->stopping ||
	    (cluster->appends.backlog.size.total > 0 &&
	     !pool_allows(&cluster->appends.backlog.size, &sender, message->size)))
		return;
	for (enum batch_state state = BATCH_WAITING; state < BATCH_DONE; state++)
		if (is_known(BATCH_FIRST(cluster, state), message->from, request))
			return;
	if (message->size == 0) {
		const struct message_result result = {.number = request->number, .status = NOT_RECEIVED};
		request_send_result(cluster, message->from, &result, NULL, 0);
		return;
	}
	struct batch *batch = batch_create();
	if (batch == NULL)
		return;
	if (unpack(cluster, message, batch) != 0) {
		batch_destroy(cluster, batch);
		return;
	}
	if (trace_on())
		batch->traced = spans_take(request, cluster->host->time_ns(cluster->host));
	pool_force(&cluster->appends.backlog.size, &sender, &batch->forwarded, batch->size);
	batch_move(cluster, batch, BATCH_WAITING, NULL);
	cluster->host->wake_soon(cluster->host);
}
