/* The leader's end of its talk with each member (notes.h). */
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* ---- Tickets and their crews ---- */

static struct ticket *in_slot(const struct crew *crew, uint32_t id)
{
	return crew->slots == NULL ? NULL : crew->slots[id % SERVICE_TAKES_MAX];
}

static void tell_over(struct crew *crew, uint32_t id, int status)
{
	notes_add(&crew->notes, &(struct note){.kind = NOTE_OVER, .id = id, .status = status});
}

static void part(struct ticket *ticket)
{
	ticket->crew->slots[ticket->note.id % SERVICE_TAKES_MAX] = NULL;
	ticket->crew->count--;
	ticket->crew = NULL;
}

void crew_answer(struct ticket *ticket, int status)
{
	if (ticket->crew == NULL)
		return;
	tell_over(ticket->crew, ticket->note.id, status);
	part(ticket);
}

void crew_give(struct ticket *ticket)
{
	const struct note *note = &ticket->note;
	notes_add(&ticket->crew->notes, &(struct note){.kind = NOTE_GIVEN,
	                                               .id = note->id,
	                                               .attempt = note->attempt,
	                                               .offset = note->offset,
	                                               .grant = note->grant,
	                                               .since_ns = note->since_ns});
}

static uint64_t silent_since(const struct cluster *cluster, const struct crew *crew)
{
	return slow_since(cluster, crew->member, crew->heard_ms);
}

/* Its member no longer speaks for it. A record stays out until the lease is over. */
static void orphan(struct ticket *ticket)
{
	const struct cluster *cluster = ticket->queue->cluster;
	ticket->due_ms = silent_since(cluster, ticket->crew) + (uint64_t)LEASE_AT_LEADER * cluster->election_ms;
	part(ticket);
	if (ticket->stage == TICKET_WAITS)
		ticket_end(ticket, 0);
}

/* Gives the ticket to the note's take; one that had it before is over. */
static void attach(struct crew *crew, struct ticket *ticket, const struct note *note)
{
	crew_answer(ticket, -ECANCELED);
	crew->slots[note->id % SERVICE_TAKES_MAX] = ticket;
	crew->count++;
	ticket->crew = crew;
	ticket->member = crew->member;
	ticket->epoch = crew->epoch;
	ticket->note.id = note->id;
	if (note->worker.name[0] != '\0')
		ticket->note.worker = note->worker;
}

static void end_epoch(struct crew *crew)
{
	for (uint32_t i = 0; crew->count > 0 && i < SERVICE_TAKES_MAX; i++)
		if (crew->slots[i] != NULL)
			orphan(crew->slots[i]);
	notes_finish(&crew->notes);
	crew->epoch = crew->sent = crew->received = crew->renewed_ms = 0;
	crew->asked = crew->owed = false;
}

/* ---- Notes ---- */

/* A take whose connection broke asks again under its token, and must not get a second record. */
static int want(struct crew *crew, struct queue *queue, const struct note *note)
{
	for (uint32_t i = 0; i < queue->count; i++) {
		struct ticket *ticket = queue->window[i];
		if (ticket->note.token == note->token && ticket->stage == TICKET_OUT) {
			attach(crew, ticket, note);
			crew_give(ticket);
			return 0;
		}
	}
	struct ticket *ticket = ticket_create(queue, note);
	if (ticket == NULL)
		return -ENOMEM;
	attach(crew, ticket, note);
	return 0;
}

/* Whether the note's record can be one that an earlier leader gave out, and that nobody has had since. */
static bool is_reclaimable(const struct queue *queue, const struct readers_row *row, const struct note *note)
{
	const struct cluster *cluster = queue->cluster;
	return note->status == 0 && queue->grant != 0 && queue->grant <= cluster->ready_entry &&
	       note->offset >= queue->cursor && note->attempt > marks_failures(row, note->offset) &&
	       queue->count < SERVICE_IN_FLIGHT_MAX &&
	       readers_has_record(&cluster->machine.logs, queue->reader, note->offset);
}

/* Finds or makes the ticket of a take that says that it has a record. Returns why there is none. */
static int adopt(struct crew *crew, struct queue *queue, const struct readers_row *row, const struct note *note)
{
	struct ticket *ticket = queue_ticket(queue, note->offset);
	const bool acks = note->kind == NOTE_OK, handled = marks_is_handled(row, note->offset);
	if (note->attempt == 0 || (note->grant != 0 && note->grant != queue->grant))
		return -ECANCELED;
	if (ticket != NULL) {
		const bool lives = ticket->stage == TICKET_OUT || (ticket->stage == TICKET_ACKED && acks);
		if (!lives || ticket->note.token != note->token || ticket->note.attempt != note->attempt ||
		    (ticket->crew != NULL && !acks && note->kind != NOTE_HAS))
			return -ECANCELED;
		attach(crew, ticket, note);
		return 0;
	}
	if (handled ? !acks : !is_reclaimable(queue, row, note))
		return -ECANCELED;
	ticket = ticket_create(queue, note);
	if (ticket == NULL)
		return -ENOMEM;
	if (handled) {
		/* The entry that says so may not be committed yet. */
		ticket->note.status = -EALREADY;
		ticket->entry = queue->cluster->machine.entry;
		ticket_move(ticket, TICKET_PROPOSED);
	} else if (ticket_place(ticket, note->offset) != 0) {
		ticket_end(ticket, 0);
		return -ENOMEM;
	}
	attach(crew, ticket, note);
	return 0;
}

/* The first note about a take in this epoch. */
static int meet(struct cluster *cluster, struct crew *crew, const struct note *note)
{
	const struct readers_row *served = readers_row(&cluster->logs.served.readers, note->reader);
	const bool wants = note->kind == NOTE_WANTS || note->kind == NOTE_WANTS_NOW;
	if (cluster->machine.logs.lost)
		return -EUCLEAN;
	if (served == NULL)
		return note->reader <= cluster->logs.served.readers.last_id ? -EIDRM : -EHOSTUNREACH;
	if (crew->slots == NULL)
		crew->slots = calloc(SERVICE_TAKES_MAX, sizeof(struct ticket *));
	struct queue *queue = crew->slots == NULL ? NULL : queue_find(cluster, note->reader, served);
	if (queue == NULL)
		return -ENOMEM;
	const struct readers_row *row = queue_refresh(queue);
	queue_touch(queue);
	return wants ? want(crew, queue, note) : row == NULL ? -ECANCELED : adopt(crew, queue, row, note);
}

static void take_note(struct cluster *cluster, struct crew *crew, const struct note *note)
{
	struct ticket *ticket = in_slot(crew, note->id);
	if (ticket != NULL && ticket->note.id != note->id)
		orphan(ticket);
	const int rc = in_slot(crew, note->id) == NULL ? meet(cluster, crew, note) : 0;
	ticket = in_slot(crew, note->id);
	if (ticket == NULL) {
		tell_over(crew, note->id, rc);
	} else if (ticket->stage == TICKET_WAITS && note->kind == NOTE_UNSEEN) {
		ticket_end(ticket, 0);
	} else if (ticket->stage != TICKET_OUT) {
		return;
	} else if (note->kind == NOTE_HAS) {
		crew_give(ticket);
	} else if (note->kind == NOTE_OK) {
		ticket_move(ticket, TICKET_ACKED);
		queue_touch(ticket->queue);
		if (MUTANT(OK_EARLY))
			crew_answer(ticket, 0);
	} else if (note->kind == NOTE_FAILED) {
		crew_answer(ticket, 0);
		ticket_move(ticket, TICKET_FAILED);
	} else if (note->kind == NOTE_UNSEEN) {
		crew_answer(ticket, 0);
		ticket_rest(ticket, 0);
	}
}

/* A process has described all its takes: the other records that were given to it never arrived. */
static void take_back_unseen(struct cluster *cluster, const struct crew *crew)
{
	for (struct queue *queue = TAILQ_FIRST(&cluster->queues.dispatch.all); queue != NULL;
	     queue = TAILQ_NEXT(queue, link))
		for (uint32_t i = 0; i < queue->count; i++) {
			struct ticket *ticket = queue->window[i];
			/* The upper half of an epoch counts the member's starts. */
			if (ticket->stage == TICKET_OUT && ticket->crew == NULL && ticket->member == crew->member &&
			    ticket->epoch >> 32 == crew->epoch >> 32)
				ticket_rest(ticket, 0);
		}
}

/* ---- Messages ---- */

/* NULL if it is no member. The crew of one that was removed is used again. */
static struct crew *crew_of(struct cluster *cluster, uint64_t member)
{
	const struct machine_members *members = &cluster->machine.members;
	struct crew *vacant = NULL;
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct crew *crew = &cluster->queues.dispatch.crews[i];
		if (crew->member == member)
			return crew;
		if (vacant == NULL || vacant->member != 0)
			vacant = machine_members_has(members, crew->member) ? vacant : crew;
	}
	if (vacant == NULL)
		return NULL;
	end_epoch(vacant);
	vacant->member = member;
	vacant->complete = false;
	return vacant;
}

static void check_reclaimed(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct machine_members *members = &cluster->machine.members;
	uint64_t due_ms = 0; /* when the leases of all that have not described their takes are over */
	for (size_t i = 0; !dispatch->reclaimed && i < members->count; i++) {
		bool complete = members->members[i].role == SERVICE_SPARE;
		for (size_t k = 0; k < SERVICE_MEMBERS_MAX; k++)
			complete = complete ||
			           (dispatch->crews[k].member == members->members[i].id && dispatch->crews[k].complete);
		if (!complete)
			due_ms = MAX(due_ms, slow_since(cluster, members->members[i].id, dispatch->since_ms) +
			                             (uint64_t)LEASE_AT_LEADER * cluster->election_ms);
	}
	if (dispatch->reclaimed || cluster_now(cluster) < due_ms)
		return;
	dispatch->reclaimed = true;
	queue_touch_all(cluster);
}

static void send_to(struct cluster *cluster, struct crew *crew, uint64_t epoch, uint64_t number)
{
	struct message message = {.type = MESSAGE_TAKES_RESULT, .round = epoch};
	crew->asked = false;
	queues_send(cluster, crew->member, &message, &crew->notes, &(struct notes_head){number, crew->renewed_ms, 0});
}

void crew_receive(struct cluster *cluster, const struct message *message, const struct notes_head *head)
{
	struct note note;
	const bool heard = queue_leads(cluster) && message->term == cluster->term &&
	                   cluster->machine.logs.level >= SERVICE_QUEUE_LEVEL;
	struct crew *crew = heard ? crew_of(cluster, message->from) : NULL;
	if (crew == NULL || message->round == 0 || message->round < crew->epoch)
		return;
	if (message->round != crew->epoch || head->number != crew->received + 1)
		end_epoch(crew);
	if (head->number != crew->received + 1) {
		send_to(cluster, crew, message->round, 0);
		return;
	}
	crew->epoch = message->round;
	crew->received++;
	crew->stamp_ms = head->stamp_ms;
	crew->heard_ms = cluster_now(cluster);
	crew->asked = crew->asked || (head->flags & NOTES_ASKS) != 0;
	crew->complete = (head->flags & NOTES_COMPLETE) != 0;
	for (size_t position = 0; notes_next(message->data, message->size, &position, &note);)
		take_note(cluster, crew, &note);
	if (head->number == 1)
		take_back_unseen(cluster, crew);
	check_reclaimed(cluster);
}

void crew_send(struct cluster *cluster)
{
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct crew *crew = &cluster->queues.dispatch.crews[i];
		const bool answers = crew->asked || crew->notes.size > 0;
		if (!answers && !crew->owed)
			continue;
		/* A leader that may be deposed renews no lease. */
		crew->owed = crew->count > 0 && !dispatch_is_confirmed(cluster, cluster_now(cluster));
		if (!crew->owed && crew->count > 0)
			crew->renewed_ms = crew->stamp_ms;
		if (answers || !crew->owed)
			send_to(cluster, crew, crew->epoch, ++crew->sent);
	}
}

void crew_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct crew *crew = &cluster->queues.dispatch.crews[i];
		if (crew->count > 0 &&
		    now_ms >= silent_since(cluster, crew) + (uint64_t)DISPATCH_SILENT * cluster->election_ms)
			end_epoch(crew);
	}
	check_reclaimed(cluster);
}
