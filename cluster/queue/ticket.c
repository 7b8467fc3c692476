#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- Tickets ---- */

#define IN_WINDOW (TICKETS_OUT | TICKETS_ACKED | STATE(TICKET_FAILED) | STATE(TICKET_RESTING))
#define WITH_TAKE (STATE(TICKET_WAITING) | STATE(TICKET_OUT))
#define BETWEEN_ATTEMPTS (STATE(TICKET_FAILED) | STATE(TICKET_RESTING))
#define WITHOUT_TAKE (STATE(TICKET_ORPHANED) | STATE(TICKET_RESTING) | STATE(TICKET_SET_ASIDE))
#define END STATE(TICKET_ENDED)

static const uint32_t moves[TICKET_STATES] = {
	[TICKET_NEW] = STATE(TICKET_WAITING) | STATE(TICKET_OUT) | STATE(TICKET_PROPOSED) | STATE(TICKET_RESTING),
	[TICKET_WAITING] = STATE(TICKET_OUT) | END,
	[TICKET_OUT] = STATE(TICKET_ACKED) | STATE(TICKET_FAILED) | STATE(TICKET_RESTING) | STATE(TICKET_ORPHANED) |
                       END,
	[TICKET_ORPHANED] = STATE(TICKET_OUT) | STATE(TICKET_RESTING) | END, /* silence is never a failed attempt */
	[TICKET_ACKED] = STATE(TICKET_PROPOSED) | STATE(TICKET_DEFERRED) | END,
	[TICKET_DEFERRED] = STATE(TICKET_ACKED) | END,
	[TICKET_FAILED] = STATE(TICKET_RESTING) | STATE(TICKET_OUT) | END,
	[TICKET_RESTING] = STATE(TICKET_SET_ASIDE) | STATE(TICKET_RESTING) | STATE(TICKET_OUT) | END,
	[TICKET_PROPOSED] = END,
	[TICKET_SET_ASIDE] = END,
};

uint32_t queue_search(const struct queue *queue, uint64_t offset)
{
	uint32_t low = 0, high = queue->count;
	while (low < high) {
		const uint32_t middle = low + (high - low) / 2;
		if (queue->window[middle]->offset < offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct ticket *queue_ticket(const struct queue *queue, uint64_t offset)
{
	const uint32_t i = queue_search(queue, offset);
	return i < queue->count && queue->window[i]->offset == offset ? queue->window[i] : NULL;
}

static struct ticket_list *list_of(struct queue *queue, enum ticket_state state)
{
	if (state == TICKET_ACKED || state == TICKET_FAILED)
		return &queue->cluster->queues.dispatch.pending;
	if (state == TICKET_PROPOSED || state == TICKET_SET_ASIDE)
		return &queue->cluster->queues.dispatch.proposed;
	return state == TICKET_WAITING ? &queue->waiting : NULL;
}

/* Puts the ticket into the window or takes it out, as its new state demands. */
static void update_window(struct queue *queue, struct ticket *ticket)
{
	const uint32_t i = queue_search(queue, ticket->offset);
	if (STATE_IN(ticket->state, IN_WINDOW)) {
		assert(queue->count < queue->capacity);
		assert(i == queue->count || queue->window[i]->offset != ticket->offset); /* no record is out twice */
		memmove(queue->window + i + 1, queue->window + i, (queue->count++ - i) * sizeof(struct ticket *));
		queue->window[i] = ticket;
		queue->cluster->queues.dispatch.in_windows++;
	} else {
		assert(i < queue->count && queue->window[i] == ticket);
		memmove(queue->window + i, queue->window + i + 1, (--queue->count - i) * sizeof(struct ticket *));
		queue->cluster->queues.dispatch.in_windows--;
	}
}

void ticket_move(struct ticket *ticket, enum ticket_state next)
{
	struct queue *queue = ticket->queue;
	const enum ticket_state last = ticket->state;
	struct ticket_list *from = list_of(queue, last), *to = list_of(queue, next);
	STATE_MOVE(moves, ticket->state, next);
	if (from != NULL)
		TAILQ_REMOVE(from, ticket, link);
	if (to != NULL)
		TAILQ_INSERT_TAIL(to, ticket, link);
	queue->counts[last]--;
	queue->counts[next]++;
	if (ticket->at_once)
		queue->at_once += (next == TICKET_WAITING) - (last == TICKET_WAITING);
	if (ticket->pause_ns != 0)
		queue->retry.postponed += STATE_IN(next, BETWEEN_ATTEMPTS) - STATE_IN(last, BETWEEN_ATTEMPTS);
	if (STATE_IN(last, IN_WINDOW) != STATE_IN(next, IN_WINDOW))
		update_window(queue, ticket);
	if (next == TICKET_PROPOSED || next == TICKET_SET_ASIDE)
		ticket->entry = queue->cluster->machine.entry;
	assert(!STATE_IN(next, ticket->session == NULL ? WITH_TAKE : WITHOUT_TAKE));
	assert(ticket->session == NULL || ticket->session->slots[ticket->id % SERVICE_TAKES_MAX] == ticket);
	assert(!STATE_IN(next, IN_WINDOW) || queue->grant != 0);
	assert(queue->retry.postponed <= queue->counts[TICKET_FAILED] + queue->counts[TICKET_RESTING]);
	/* An entry would read a failure of attempt 0 as an acknowledgement. */
	assert(!STATE_IN(next, TICKETS_OUT | STATE(TICKET_FAILED)) || ticket->attempt != 0);
}

struct ticket *ticket_create(struct queue *queue, const struct update *update)
{
	if (queue->tickets == queue->capacity) {
		const uint32_t capacity = 2 * queue->tickets + 4;
		struct ticket **window = realloc(queue->window, capacity * sizeof(struct ticket *));
		if (window == NULL)
			return NULL;
		queue->window = window;
		queue->capacity = capacity;
	}
	struct ticket *ticket = malloc(sizeof *ticket);
	if (ticket == NULL)
		return NULL;
	*ticket = (struct ticket){.state = TICKET_NEW,
	                          .queue = queue,
	                          .attempt = update->attempt,
	                          .token = update->token,
	                          .offset = update->offset,
	                          .since_ns = update->since_ns,
	                          .worker = update->worker,
	                          .at_once = update->kind == UPDATE_WANTS_NOW};
	queue->tickets++;
	queue->counts[TICKET_NEW]++;
	return ticket;
}

void ticket_rest(struct ticket *ticket, uint64_t delay_ms)
{
	struct queue *queue = ticket->queue;
	ticket_move(ticket, TICKET_RESTING);
	ticket->due_ms = cluster_now(queue->cluster) + delay_ms;
	ticket->failed_ms = 0;
	if (ticket->due_ms < queue->due_ms)
		queue->due_ms = ticket->due_ms;
	queue_touch(queue);
}

void ticket_end(struct ticket *ticket, int status)
{
	sessions_answer(ticket, status);
	ticket_move(ticket, TICKET_ENDED);
	ticket->queue->tickets--;
	free(ticket->reason);
	free(ticket);
}

/* ---- Queues ---- */

void queue_touch(struct queue *queue)
{
	struct cluster *cluster = queue->cluster;
	if (queue->touched)
		return;
	queue->touched = true;
	TAILQ_INSERT_TAIL(&cluster->queues.dispatch.touched, queue, touch);
}

void queue_touch_all(struct cluster *cluster)
{
	for (struct queue *queue = TAILQ_FIRST(&cluster->queues.dispatch.all); queue != NULL;
	     queue = TAILQ_NEXT(queue, link))
		if (!queue->idle)
			queue_touch(queue);
}

static void log_changed(void *arg)
{
	queue_touch(arg);
}

struct queue *queue_find(struct cluster *cluster, uint32_t reader, const struct readers_row *row)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (dispatch->slots == NULL && row != NULL)
		dispatch->slots = calloc(SERVICE_READER_SLOTS, sizeof(struct queue *));
	if (dispatch->slots == NULL)
		return NULL;
	struct queue *queue = dispatch->slots[reader % SERVICE_READER_SLOTS];
	if (queue != NULL && queue->reader == reader)
		return queue;
	if (row == NULL)
		return NULL;
	if (queue != NULL)
		queue_destroy(queue, -EIDRM);
	queue = malloc(sizeof *queue);
	if (queue == NULL)
		return NULL;
	*queue = (struct queue){.cluster = cluster, .reader = reader, .log = row->reader.log};
	TAILQ_INIT(&queue->waiting);
	TAILQ_INSERT_TAIL(&dispatch->all, queue, link);
	service_watch_log(&cluster->service, &queue->watch, queue->log, log_changed, queue);
	return dispatch->slots[reader % SERVICE_READER_SLOTS] = queue;
}

const struct readers_row *queue_refresh(struct queue *queue)
{
	const struct readers_row *row = readers_row(&queue->cluster->machine.logs.readers, queue->reader);
	if (row == NULL)
		return NULL;
	const uint64_t grant = row->holder == READERS_WORKERS ? row->grant : 0;
	for (uint32_t i = grant == queue->grant ? queue_search(queue, row->reader.offset) : queue->count; i > 0; i--)
		ticket_end(queue->window[i - 1], -ECANCELED);
	if (grant != queue->grant) {
		queue->cursor = 0;
		queue->retry.restored = false;
	}
	queue->grant = grant;
	return row;
}

static void end_all(struct ticket_list *list, const struct queue *queue, int status)
{
	for (struct ticket *ticket = TAILQ_FIRST(list), *next; ticket != NULL; ticket = next) {
		next = TAILQ_NEXT(ticket, link);
		if (ticket->queue == queue)
			ticket_end(ticket, status);
	}
}

void queue_destroy(struct queue *queue, int status)
{
	struct cluster *cluster = queue->cluster;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	for (uint32_t i = queue->count; i > 0; i--)
		ticket_end(queue->window[i - 1], status);
	end_all(&queue->waiting, queue, status);
	if (queue->tickets > 0)
		end_all(&dispatch->proposed, queue, status);
	assert(queue->tickets == 0);
	if (queue->touched)
		TAILQ_REMOVE(&dispatch->touched, queue, touch);
	TAILQ_REMOVE(&dispatch->all, queue, link);
	dispatch->slots[queue->reader % SERVICE_READER_SLOTS] = NULL;
	service_unwatch(&cluster->service, &queue->watch);
	free(queue->window);
	free(queue);
}

/* The answers are never sent: members tell the next leader of their takes. */
void queue_destroy_all(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	for (struct queue *queue = TAILQ_FIRST(&dispatch->all), *next; queue != NULL; queue = next) {
		next = TAILQ_NEXT(queue, link);
		queue_destroy(queue, -ESHUTDOWN);
	}
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		assert(dispatch->sessions[i].count == 0);
		free(dispatch->sessions[i].slots);
		updates_finish(&dispatch->sessions[i].updates);
		dispatch->sessions[i] = (struct queue_session){0};
	}
	free(dispatch->slots);
	dispatch->slots = NULL;
	dispatch->term = dispatch->confirmed_ms = 0;
	dispatch->adopted = false;
}

bool queue_leads(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const bool leads = cluster->failure == 0 && cluster_ready(cluster) && cluster->term == core_term(cluster->core);
	if (dispatch->term != 0 && (!leads || dispatch->term != cluster->term))
		queue_destroy_all(cluster);
	if (leads && dispatch->term == 0) {
		dispatch->term = cluster->term;
		dispatch->since_ms = cluster_now(cluster);
	}
	return leads;
}
