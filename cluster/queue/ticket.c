#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- Tickets ---- */

static bool is_placed(enum ticket_stage stage)
{
	return stage != TICKET_WAITS && stage != TICKET_PROPOSED;
}

uint32_t queue_search(const struct queue *queue, uint64_t offset)
{
	uint32_t low = 0, high = queue->count;
	while (low < high) {
		const uint32_t middle = low + (high - low) / 2;
		if (queue->window[middle]->note.offset < offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct ticket *queue_ticket(const struct queue *queue, uint64_t offset)
{
	const uint32_t i = queue_search(queue, offset);
	return i < queue->count && queue->window[i]->note.offset == offset ? queue->window[i] : NULL;
}

void ticket_unlist(struct ticket *ticket)
{
	if (ticket->list != NULL)
		TAILQ_REMOVE(ticket->list, ticket, link);
	ticket->list = NULL;
}

static void enter(struct ticket *ticket, enum ticket_stage stage)
{
	struct queue *queue = ticket->queue;
	struct dispatch *dispatch = &queue->cluster->queues.dispatch;
	struct ticket_list *const lists[TICKET_STAGES] = {[TICKET_WAITS] = &queue->waiting,
	                                                  [TICKET_ACKED] = &dispatch->pending,
	                                                  [TICKET_FAILED] = &dispatch->pending,
	                                                  [TICKET_PROPOSED] = &dispatch->proposed};
	ticket->stage = stage;
	ticket->list = lists[stage];
	queue->stages[stage]++;
	queue->hurried += stage == TICKET_WAITS && ticket->note.kind == NOTE_WANTS_NOW;
	if (ticket->list != NULL)
		TAILQ_INSERT_TAIL(ticket->list, ticket, link);
}

/* With `unplace` also the window. */
static void leave(struct ticket *ticket, bool unplace)
{
	struct queue *queue = ticket->queue;
	ticket_unlist(ticket);
	queue->stages[ticket->stage]--;
	queue->hurried -= ticket->stage == TICKET_WAITS && ticket->note.kind == NOTE_WANTS_NOW;
	if (!unplace || !is_placed(ticket->stage))
		return;
	const uint32_t i = queue_search(queue, ticket->note.offset);
	memmove(queue->window + i, queue->window + i + 1, (--queue->count - i) * sizeof(struct ticket *));
	queue->cluster->queues.dispatch.placed--;
}

void ticket_move(struct ticket *ticket, enum ticket_stage stage)
{
	leave(ticket, !is_placed(stage));
	enter(ticket, stage);
}

struct ticket *ticket_create(struct queue *queue, const struct note *note)
{
	struct ticket *ticket = malloc(sizeof *ticket);
	if (ticket == NULL)
		return NULL;
	*ticket = (struct ticket){.queue = queue, .note = *note};
	ticket->note.status = 0;
	enter(ticket, TICKET_WAITS);
	return ticket;
}

int ticket_place(struct ticket *ticket, uint64_t offset)
{
	struct queue *queue = ticket->queue;
	if (queue->count == queue->capacity) {
		const uint32_t capacity = 2 * queue->count + 4;
		struct ticket **window = realloc(queue->window, capacity * sizeof(struct ticket *));
		if (window == NULL)
			return -ENOMEM;
		queue->window = window;
		queue->capacity = capacity;
	}
	const uint32_t i = queue_search(queue, offset);
	memmove(queue->window + i + 1, queue->window + i, (queue->count++ - i) * sizeof(struct ticket *));
	queue->window[i] = ticket;
	queue->cluster->queues.dispatch.placed++;
	ticket->note.offset = offset;
	ticket->note.grant = queue->grant;
	ticket_move(ticket, TICKET_OUT);
	return 0;
}

void ticket_rest(struct ticket *ticket, uint64_t delay_ms)
{
	struct queue *queue = ticket->queue;
	ticket_move(ticket, TICKET_RESTS);
	ticket->due_ms = cluster_now(queue->cluster) + delay_ms;
	if (ticket->due_ms < queue->due_ms)
		queue->due_ms = ticket->due_ms;
	queue_touch(queue);
}

void ticket_end(struct ticket *ticket, int status)
{
	crew_answer(ticket, status);
	leave(ticket, true);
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
	if (grant != queue->grant)
		queue->cursor = 0;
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
	if (queue->stages[TICKET_PROPOSED] > 0)
		end_all(&dispatch->proposed, queue, status);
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
		free(dispatch->crews[i].slots);
		notes_finish(&dispatch->crews[i].notes);
		dispatch->crews[i] = (struct crew){0};
	}
	free(dispatch->slots);
	dispatch->slots = NULL;
	dispatch->term = dispatch->confirmed_ms = 0;
	dispatch->reclaimed = false;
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
