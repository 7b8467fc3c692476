/* The leader's session with each member (session/session.h): it applies the member's updates to tickets, and answers.
 * It ignores an update that does not fit its ticket's state. */
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* ---- Tickets and their sessions ---- */

static struct ticket *in_slot(const struct queue_session *session, uint32_t id)
{
	return session->slots == NULL ? NULL : session->slots[id % TAKE_SLOTS];
}

static void tell_over(struct queue_session *session, uint32_t id, int status)
{
	updates_add(&session->end.rows, &(struct update){.kind = UPDATE_OVER, .id = id, .status = status});
}

static void part(struct ticket *ticket)
{
	ticket->session->slots[ticket->id % TAKE_SLOTS] = NULL;
	ticket->session->count--;
	ticket->session = NULL;
	if (ticket->expired) { /* that failure will never count */
		free(ticket->reason);
		ticket->reason = NULL;
		ticket->expired = false;
	}
}

void sessions_answer(struct ticket *ticket, int status)
{
	if (ticket->session == NULL)
		return;
	/* No `ok`, `retry` or `fail` succeeds before its entry is applied. */
	assert(status != 0 || ticket->state == TICKET_WAITING || ticket->state == TICKET_OUT ||
	       (ticket->state == TICKET_PROPOSED && ticket->entry <= ticket->queue->cluster->applied.entry));
	tell_over(ticket->session, ticket->id, status);
	part(ticket);
}

void sessions_give(struct ticket *ticket)
{
	assert(ticket->state == TICKET_OUT);
	updates_add(&ticket->session->end.rows, &(struct update){.kind = UPDATE_GIVEN,
	                                                         .id = ticket->id,
	                                                         .attempt = ticket->attempt,
	                                                         .offset = ticket->offset,
	                                                         .grant = ticket->queue->grant,
	                                                         .since_ns = ticket->since_ns});
}

/* Detaches a ticket from its session. If it has a record, no other worker gets that until the member's lease ends. */
static void orphan(struct ticket *ticket)
{
	ticket->due_ms = MAX(ticket->displaced_ms, session_lease_end_ms(ticket->queue->cluster, &ticket->session->end));
	part(ticket);
	if (ticket->state == TICKET_WAITING)
		ticket_end(ticket, 0);
	else if (ticket->state == TICKET_OUT)
		ticket_move(ticket, TICKET_ORPHANED);
}

/* Whether the update comes from a worker's request that no leader has answered yet. */
static bool is_request(const struct update *update)
{
	return update->grant == 0;
}

/* Attaches the ticket to the update's take, and cancels any take that had it before. */
static void attach(struct queue_session *session, struct ticket *ticket, const struct update *update)
{
	assert(in_slot(session, update->id) == NULL);
	uint64_t lease_end_ms = 0;
	if (ticket->session != NULL && (ticket->session != session || update->attempt == 0))
		lease_end_ms = session_lease_end_ms(ticket->queue->cluster, &ticket->session->end);
	else if (ticket->state == TICKET_ORPHANED && ticket->member != session->end.member)
		lease_end_ms = ticket->due_ms;
	ticket->displaced_ms = MAX(ticket->displaced_ms, lease_end_ms);
	if (is_request(update))
		ticket->last_asked = session->end.member;
	sessions_answer(ticket, -ECANCELED);
	session->slots[update->id % TAKE_SLOTS] = ticket;
	session->count++;
	ticket->session = session;
	ticket->member = session->end.member;
	ticket->epoch = session->end.epoch;
	ticket->id = update->id;
	if (update->worker.name[0] != '\0')
		ticket->worker = update->worker;
	if (ticket->state == TICKET_ORPHANED)
		ticket_move(ticket, TICKET_OUT);
}

/* Whether the worker may still have the record through another take than the attached one (queues.h). */
static bool may_be_elsewhere(const struct ticket *ticket)
{
	return !queue_lease_is_over(ticket->queue, ticket->displaced_ms);
}

void sessions_promise(struct ticket *ticket)
{
	struct queue_session *session = ticket->session;
	const struct update take = {.id = ticket->id};
	struct ticket *promise = session == NULL ? NULL : ticket_create(ticket->queue, &take);
	if (promise == NULL) {
		sessions_answer(ticket, -ETIMEDOUT);
		return;
	}
	part(ticket);
	attach(session, promise, &take);
	ticket_move(promise, TICKET_PROPOSED);
}

/* ---- Updates that wait for an agenda ---- */

static bool has_takes(const struct queue_session *session)
{
	return session->count > 0 || session->deferred_count > 0;
}

static bool wants(const struct update *update)
{
	return update->kind == UPDATE_WANTS || update->kind == UPDATE_WANTS_NOW;
}

/* Stores an update until its queue's agenda is loaded. Returns VERDICT_WAIT, or -ENOMEM. */
static int defer(struct queue_session *session, struct queue *queue, const struct update *update)
{
	struct session_rows *deferred = &session->deferred;
	const size_t size = deferred->bytes.size;
	assert(session->deferred_count < DISPATCH_DEFERRED_MAX);
	updates_add(deferred, update);
	if (deferred->failed) {
		deferred->bytes.size = size;
		deferred->failed = false;
		return -ENOMEM;
	}
	session->deferred_count++;
	queue->deferred++;
	return VERDICT_WAIT;
}

/* Drops a session's deferred updates. Their workers may have records, so those queues wait until the lease ends. */
static void drop_deferred(struct cluster *cluster, struct queue_session *session)
{
	const struct buffer *bytes = &session->deferred.bytes;
	const uint64_t due_ms = session_lease_end_ms(cluster, &session->end);
	struct update update;
	for (size_t position = 0; updates_next(bytes->data, bytes->size, &position, &update);) {
		struct queue *queue = queue_find(cluster, update.reader, NULL);
		if (queue == NULL)
			continue;
		queue->deferred--;
		queue->unknown_ms = wants(&update) ? queue->unknown_ms : MAX(queue->unknown_ms, due_ms);
	}
	session_rows_finish(&session->deferred);
	session->deferred_count = 0;
}

static void end_epoch(struct cluster *cluster, struct queue_session *session)
{
	if (session->deferred_count > 0)
		drop_deferred(cluster, session);
	for (uint32_t i = 0; session->count > 0 && i < TAKE_SLOTS; i++)
		if (session->slots[i] != NULL)
			orphan(session->slots[i]);
	session_leader_forget(&session->end);
	session->asked = session->owed = false;
}

/* ---- Updates ---- */

/* Whether the record still waits after a `release TIME`. That counts no attempt, so a new leader cannot tell a take
 * from before the release, and may have adopted one. */
static bool is_released(const struct queue *queue, uint64_t offset)
{
	const struct job *job = timetable_find(&queue->agenda.jobs, offset);
	return job != NULL && job->cause == SERVICE_CAUSE_RELEASE && retry_put_off_ns(queue, job) != 0;
}

/* Handles a take that wants a record. After a broken connection it asks again with its token, and gets the same one. */
static int want(struct queue_session *session, struct queue *queue, const struct update *update)
{
	for (uint32_t i = 0; i < queue->count; i++) {
		struct ticket *ticket = queue->window[i];
		if (ticket->token == update->token && STATE_IN(ticket->state, TICKETS_OUT) &&
		    !is_released(queue, ticket->offset)) {
			attach(session, ticket, update);
			sessions_give(ticket);
			return 0;
		}
	}
	struct ticket *ticket = ticket_create(queue, update);
	if (ticket == NULL)
		return -ENOMEM;
	attach(session, ticket, update);
	ticket_move(ticket, TICKET_WAITING);
	return 0;
}

/* Whether an earlier leader can have given out the update's record, and no worker has had it in this term. */
static bool is_adoptable(const struct queue *queue, const struct job *job, const struct update *update)
{
	const struct cluster *cluster = queue->cluster;
	return update->status == 0 && queue->grant != 0 && queue->grant <= cluster->ready_entry &&
	       (job != NULL ? !job->seen && update->attempt > job->failures : update->offset >= queue->cursor) &&
	       queue_busy(queue) < SERVICE_IN_FLIGHT_MAX &&
	       readers_has_record(&cluster->machine.logs, queue->reader, update->offset);
}

/* Whether an entry has already recorded the worker's answer in this update, or has made it pointless. */
static bool is_resolved(const struct job *job, bool handled, const struct update *update)
{
	if (handled)
		return update->kind == UPDATE_FAILED || update->kind == UPDATE_OK || update_puts_off(update);
	if (job != NULL && update_puts_off(update))
		return job->seen && job->saved && !job->in_hand && job->cause == SERVICE_CAUSE_RELEASE;
	return job != NULL && update->kind == UPDATE_FAILED && job->failures >= update->attempt;
}

/* Attaches an existing ticket to a take that has its token and attempt. Returns 0 or -ECANCELED. */
static int resume(struct queue_session *session, struct ticket *ticket, const struct update *update)
{
	const bool acks = update->kind == UPDATE_OK;
	const bool late = acks && !ticket->declined &&
	                  (ticket->state == TICKET_FAILED || ticket->state == TICKET_RESTING);
	const bool same_answer = ticket->puts_off ? update_puts_off(update) : update->kind == UPDATE_FAILED;
	const uint32_t repeated = acks ? TICKETS_ACKED : same_answer ? STATE(TICKET_FAILED) : 0;
	const bool displaces = update->kind == UPDATE_HAS &&
	                       (is_request(update) || ticket->member != ticket->last_asked);
	if (!(late || STATE_IN(ticket->state, TICKETS_OUT | repeated)) || ticket->token != update->token ||
	    ticket->attempt != update->attempt || (ticket->session != NULL && !acks && !displaces))
		return -ECANCELED;
	attach(session, ticket, update);
	if (late && ticket->state == TICKET_FAILED) { /* that failure will never count */
		free(ticket->reason);
		ticket->reason = NULL;
	}
	if (late)
		ticket_move(ticket, TICKET_OUT);
	return 0;
}

/* Finds or creates the ticket of a take that claims to have a record. Returns 0, or the error that ends the take. */
static int adopt(struct queue_session *session, struct queue *queue, const struct readers_row *row,
                 const struct update *update)
{
	struct ticket *known = queue_ticket(queue, update->offset);
	const struct job *job = timetable_find(&queue->agenda.jobs, update->offset);
	const bool handled = marks_is_handled(row, update->offset), resolved = is_resolved(job, handled, update);
	if (update->attempt == 0 || (update->grant != 0 && update->grant != queue->grant))
		return -ECANCELED;
	if (!resolved && known != NULL)
		return resume(session, known, update);
	if (!resolved && (handled || !is_adoptable(queue, job, update)))
		return -ECANCELED;
	struct ticket *ticket = ticket_create(queue, update);
	if (ticket == NULL)
		return -ENOMEM;
	attach(session, ticket, update);
	const struct session_table *ends = &queue->cluster->queues.dispatch.ends;
	ticket->displaced_ms = ends->since_ms + session_lease_ms(queue->cluster, ends->kind);
	/* The entry that has the take's outcome may not be committed yet, so the answer waits for it. */
	ticket->status = resolved ? -EALREADY : 0;
	ticket_move(ticket, resolved ? TICKET_PROPOSED : TICKET_OUT);
	return 0;
}

/* Finds or creates the ticket for the first update about a take in this epoch. Returns 0, the error that ends
 * the take, or VERDICT_WAIT if the update is deferred. */
static int meet(struct cluster *cluster, struct queue_session *session, const struct update *update)
{
	const struct readers_row *served = readers_row(&cluster->logs.served.readers, update->reader);
	if (cluster->machine.logs.lost)
		return -EUCLEAN;
	if (served == NULL)
		return update->reader <= cluster->logs.served.readers.last_id ? -EIDRM : -EHOSTUNREACH;
	if (session->slots == NULL)
		session->slots = calloc(TAKE_SLOTS, sizeof(struct ticket *));
	struct queue *queue = session->slots == NULL ? NULL : queue_find(cluster, update->reader, served);
	if (queue == NULL)
		return -ENOMEM;
	const struct readers_row *row = queue_refresh(queue);
	queue_touch(queue);
	if (!queue->agenda.loaded)
		return defer(session, queue, update);
	if (wants(update))
		return want(session, queue, update);
	const int rc = row == NULL ? -ECANCELED : adopt(session, queue, row, update);
	if (rc == -ECANCELED && row != NULL && update->kind == UPDATE_HAS)
		dispatch_doubt(queue, row, update->offset);
	return rc;
}

void sessions_fail(struct ticket *ticket)
{
	struct queue *queue = ticket->queue;
	ticket->expired = false;
	queue->brake.failures += !ticket->puts_off && ticket->attempt == 1 && queue->brake.failures < UINT32_MAX;
	if (MUTANT(RETRY_EARLY))
		sessions_answer(ticket, 0);
	ticket_move(ticket, TICKET_FAILED);
}

/* Applies a worker's failure or `release TIME` to its ticket. */
static void fail(struct ticket *ticket, const struct update *update)
{
	struct queue *queue = ticket->queue;
	const struct readers_row *row = readers_row(&queue->cluster->machine.logs.readers, queue->reader);
	const bool can_set_aside = row != NULL && row->reader.delivery.attempts != 0;
	char reason[SERVICE_FAILURE_SIZE];
	ticket->declined = !update->presumed;
	ticket->puts_off = update_puts_off(update);
	ticket->pause_ns = update->pause_ns != SERVICE_PAUSE_FINAL || can_set_aside ? update->pause_ns : 0;
	service_failure_copy(reason, update->reason, update->reason_size);
	free(ticket->reason);
	ticket->reason = reason[0] != '\0' ? strdup(reason) : NULL;
	ticket->last_asked = 0;
	ticket->expired = update->presumed && may_be_elsewhere(ticket);
	if (!ticket->expired)
		sessions_fail(ticket);
}

static void apply_update(struct cluster *cluster, struct queue_session *session, const struct update *update)
{
	struct ticket *ticket = in_slot(session, update->id);
	if (ticket != NULL && ticket->id != update->id)
		orphan(ticket);
	const int rc = in_slot(session, update->id) == NULL ? meet(cluster, session, update) : 0;
	ticket = in_slot(session, update->id);
	if (ticket == NULL) {
		if (rc != VERDICT_WAIT)
			tell_over(session, update->id, rc);
	} else if (ticket->state == TICKET_WAITING && update->kind == UPDATE_UNSEEN) {
		ticket_end(ticket, 0);
	} else if (ticket->state != TICKET_OUT) {
		return;
	} else if (update->kind == UPDATE_HAS) {
		sessions_give(ticket);
	} else if (update->kind == UPDATE_STAYS) {
		ticket->last_asked = 0;
	} else if (update->kind == UPDATE_OK) {
		ticket_move(ticket, TICKET_ACKED);
		ticket->queue->brake.failures = 0;
		queue_touch(ticket->queue);
		if (MUTANT(OK_EARLY))
			sessions_answer(ticket, 0);
	} else if (update->kind == UPDATE_FAILED || update_puts_off(update)) {
		fail(ticket, update);
	} else if (update->kind == UPDATE_UNSEEN && update->presumed && may_be_elsewhere(ticket)) {
		tell_over(session, update->id, 0);
		orphan(ticket);
		ticket->due_ms = ticket->displaced_ms;
	} else if (update->kind == UPDATE_UNSEEN) {
		ticket->declined = !update->presumed;
		sessions_answer(ticket, 0);
		ticket_rest(ticket, NULL);
	}
}

void sessions_replay(struct cluster *cluster, uint32_t reader)
{
	struct update update;
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct queue_session *session = &cluster->queues.dispatch.sessions[i];
		struct buffer *bytes = &session->deferred.bytes;
		/* The updates for other readers move to the front of the buffer, so this allocates nothing. */
		size_t size = sizeof(struct session_head);
		for (size_t position = 0, end = 0; updates_next(bytes->data, bytes->size, &position, &update);
		     end = position) {
			if (update.reader == reader) {
				session->deferred_count--;
				apply_update(cluster, session, &update);
				continue;
			}
			memmove((char *)bytes->data + size, (char *)bytes->data + sizeof(struct session_head) + end,
			        position - end);
			size += position - end;
		}
		bytes->size = size > sizeof(struct session_head) ? size : 0;
		assert((bytes->size == 0) == (session->deferred_count == 0));
	}
}

/* After a member's first report of an epoch, frees the records that it did not mention: they never reached it. */
static void take_back_unseen(struct cluster *cluster, const struct queue_session *session)
{
	for (struct queue *queue = TAILQ_FIRST(&cluster->queues.dispatch.all); queue != NULL;
	     queue = TAILQ_NEXT(queue, link))
		for (uint32_t i = queue->count; i > 0; i--) {
			struct ticket *ticket = queue->window[i - 1];
			if (ticket->state == TICKET_ORPHANED && ticket->member == session->end.member &&
			    session_same_process(ticket->epoch, session->end.epoch) && !may_be_elsewhere(ticket))
				ticket_rest(ticket, NULL);
		}
}

/* ---- Messages ---- */

void sessions_reset(struct dispatch *dispatch)
{
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct queue_session *session = &dispatch->sessions[i];
		assert(session->count == 0);
		free(session->slots);
		session_rows_finish(&session->deferred);
		session_leader_reset(&session->end, dispatch->ends.kind, 0);
		*session = (struct queue_session){.end = session->end};
		dispatch->ends.all[i] = &session->end;
	}
}

/* Finds or assigns a member's session. NULL if none is vacant. */
static struct queue_session *session_of(struct cluster *cluster, uint64_t member)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const size_t index = session_table_find(&dispatch->ends, &cluster->machine.members, member);
	struct queue_session *session = index < SERVICE_MEMBERS_MAX ? &dispatch->sessions[index] : NULL;
	if (session != NULL && session->end.member != member) {
		end_epoch(cluster, session);
		session_leader_reset(&session->end, dispatch->ends.kind, member);
	}
	return session;
}

/* Ends a new leader's grace period once it knows all records that earlier leaders gave out, or their leases end. */
static void check_adopted(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (cluster->machine.members.entry != cluster->told_entry)
		session_note_members(cluster);
	if (dispatch->adopted || !session_grace_is_over(cluster, &dispatch->ends))
		return;
	dispatch->adopted = true;
	queue_touch_all(cluster);
}

void sessions_receive(struct cluster *cluster, const struct message *message, const struct session_head *head)
{
	struct update update;
	const bool heard = queue_leads(cluster) && message->term == cluster->term &&
	                   cluster->machine.logs.level >= SERVICE_QUEUE_LEVEL;
	struct queue_session *session = heard ? session_of(cluster, message->from) : NULL;
	if (session == NULL)
		return;
	const enum session_order order = session_leader_judge(&session->end, message->round, head->number);
	if (order == SESSION_STALE)
		return;
	if (order != SESSION_NEXT)
		end_epoch(cluster, session);
	if (order == SESSION_GAP && head->number != 1) {
		session_refuse(cluster, &session->end, message->round);
		return;
	}
	if (session_leader_accept(&session->end, message->round, head, cluster_now(cluster)))
		session->asked = true;
	for (size_t position = 0; updates_next(message->data, message->size, &position, &update);) {
		if (session->deferred_count == DISPATCH_DEFERRED_MAX) {
			end_epoch(cluster, session);
			session_refuse(cluster, &session->end, message->round);
			return;
		}
		apply_update(cluster, session, &update);
	}
	if (head->number == 1)
		take_back_unseen(cluster, session);
	check_adopted(cluster);
}

void sessions_send(struct cluster *cluster)
{
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct queue_session *session = &cluster->queues.dispatch.sessions[i];
		const bool answers = session->asked || session->end.rows.bytes.size > 0;
		if (!answers && !session->owed)
			continue;
		/* A leader that may be deposed renews no lease. */
		session->owed = has_takes(session) && !dispatch_is_confirmed(cluster, cluster_now(cluster));
		if (!session->owed && has_takes(session))
			session->end.renewed_ms = session->end.stamp_ms;
		session->asked = false;
		if (answers || !session->owed)
			session_answer(cluster, &session->end);
	}
}

void sessions_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster), silent_ms = cluster_timeouts_ms(cluster, DISPATCH_SILENT);
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct queue_session *session = &cluster->queues.dispatch.sessions[i];
		if (has_takes(session) && now_ms >= session_silent_since_ms(cluster, &session->end) + silent_ms)
			end_epoch(cluster, session);
	}
	check_adopted(cluster);
}
