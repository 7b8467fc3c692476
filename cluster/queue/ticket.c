#include "cluster/queue/ticket.h"

#include "base/search/search.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- Tickets ---- */

#define BUSY (TICKETS_OUT | TICKETS_ACKED | STATE(TICKET_FAILED))
#define IN_WINDOW (BUSY | STATE(TICKET_RESTING))
#define WITH_TAKE (STATE(TICKET_WAITING) | STATE(TICKET_OUT))
#define WITHOUT_TAKE (STATE(TICKET_ORPHANED) | STATE(TICKET_RESTING) | STATE(TICKET_SET_ASIDE))
#define END STATE(TICKET_ENDED)

static const uint32_t moves[TICKET_STATES] = {
	[TICKET_NEW] = STATE(TICKET_WAITING) | STATE(TICKET_OUT) | STATE(TICKET_PROPOSED) | STATE(TICKET_SET_ASIDE) |
                       END,
	[TICKET_WAITING] = STATE(TICKET_OUT) | END,
	[TICKET_OUT] = STATE(TICKET_ACKED) | STATE(TICKET_FAILED) | STATE(TICKET_RESTING) | STATE(TICKET_ORPHANED) |
                       END,
	[TICKET_ORPHANED] = STATE(TICKET_OUT) | STATE(TICKET_RESTING) | END, /* silence is never a failed attempt */
	[TICKET_ACKED] = STATE(TICKET_PROPOSED) | STATE(TICKET_DEFERRED) | END,
	[TICKET_DEFERRED] = STATE(TICKET_ACKED) | END,
	[TICKET_FAILED] = STATE(TICKET_RESTING) | STATE(TICKET_OUT) | END,
	[TICKET_RESTING] = STATE(TICKET_OUT) | END,
	[TICKET_PROPOSED] = END,
	[TICKET_SET_ASIDE] = END,
};

static uint32_t window_index(const struct queue *queue, uint64_t offset)
{
	return SEARCH_FIRST(i, 0, queue->count, queue->window[i]->offset >= offset);
}

struct ticket *queue_ticket(const struct queue *queue, uint64_t offset)
{
	const uint32_t i = window_index(queue, offset);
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

/* Inserts the ticket into the queue's sorted array `window` or removes it, as its new state demands. */
static void update_window(struct queue *queue, struct ticket *ticket)
{
	const uint32_t i = window_index(queue, ticket->offset);
	if (STATE_IN(ticket->state, IN_WINDOW)) {
		assert(queue->count < queue->capacity);
		assert(i == queue->count || queue->window[i]->offset != ticket->offset); /* no record is out twice */
		memmove(queue->window + i + 1, queue->window + i, (queue->count++ - i) * sizeof(struct ticket *));
		queue->window[i] = ticket;
	} else {
		assert(i < queue->count && queue->window[i] == ticket);
		memmove(queue->window + i, queue->window + i + 1, (--queue->count - i) * sizeof(struct ticket *));
	}
}

/* Updates the count of records in progress, and the record's waiting job, when a ticket gains or loses a record. */
static void update_job(struct queue *queue, const struct ticket *ticket)
{
	const bool busy = STATE_IN(ticket->state, BUSY);
	queue->cluster->queues.dispatch.in_windows += busy ? 1 : UINT32_MAX;
	if (ticket->state == TICKET_PROPOSED)
		agenda_remove(queue, ticket->offset);
	else
		agenda_note_hand(queue, ticket->offset, busy);
}

static void count_outcome(const struct queue *queue, const struct ticket *ticket)
{
	struct tally *tally = &queue->cluster->queues.dispatch.tallies[queue->reader % SERVICE_READER_SLOTS];
	if (tally->reader != queue->reader)
		*tally = (struct tally){.reader = queue->reader};
	tally->done += ticket->state == TICKET_ACKED;
	tally->failed += ticket->state == TICKET_FAILED && !ticket->puts_off;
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
	if (last == TICKET_OUT)
		count_outcome(queue, ticket);
	if (ticket->at_once)
		queue->at_once += (next == TICKET_WAITING) - (last == TICKET_WAITING);
	if (STATE_IN(last, BUSY) != STATE_IN(next, BUSY))
		update_job(queue, ticket);
	if (STATE_IN(last, IN_WINDOW) != STATE_IN(next, IN_WINDOW))
		update_window(queue, ticket);
	if (next == TICKET_PROPOSED || next == TICKET_SET_ASIDE)
		ticket->entry = queue->cluster->machine.entry;
	assert(!STATE_IN(next, ticket->session == NULL ? WITH_TAKE : WITHOUT_TAKE));
	assert(ticket->session == NULL || ticket->session->slots[ticket->id % TAKE_SLOTS] == ticket);
	assert(!STATE_IN(next, IN_WINDOW) || queue->grant != 0);
	assert(!STATE_IN(next, IN_WINDOW) || queue->agenda.loaded);
	/* In an entry, a mark with 0 failures means an acknowledgement, so a failed attempt must not have number 0. */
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
	/* A follower may have acknowledged records that are not applied here (core/early.h). */
	const struct cluster *cluster = queue->cluster;
	if (ticket->at_once && early_last_open(cluster) != 0 && !MUTANT(EARLY_JOB_NOT_TAKEN)) {
		const struct catalog_row *log = catalog_row(&cluster->machine.logs, queue->log);
		ticket->end = log != NULL ? log->log.next_offset : 0;
	}
	queue->tickets++;
	queue->counts[TICKET_NEW]++;
	return ticket;
}

void ticket_rest(struct ticket *ticket, const struct job *job)
{
	struct queue *queue = ticket->queue;
	const struct job returned = {.offset = ticket->offset,
	                             .since_ms = (int64_t)cluster_now(queue->cluster) + queue->agenda.rule.skew_ms,
	                             .cause = JOB_RETURNED,
	                             .seen = true};
	ticket_move(ticket, TICKET_RESTING);
	const struct job *known = timetable_find(&queue->agenda.jobs, ticket->offset);
	const bool saved = job != NULL ? job->saved : known != NULL && known->saved;
	if (job != NULL || known == NULL)
		agenda_put(queue, job != NULL ? job : &returned);
	if (ticket->declined && (saved || ticket->reason == NULL))
		ticket_end(ticket, 0);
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

uint64_t queue_start(const struct queue *queue, const struct readers_row *row)
{
	const struct catalog_row *log = catalog_row(&queue->cluster->machine.logs, queue->log);
	return log != NULL && log->log.first_offset > row->reader.offset ? log->log.first_offset : row->reader.offset;
}

uint64_t queue_log_end(const struct queue *queue)
{
	const struct catalog_row *log = catalog_row(&queue->cluster->logs.served, queue->log);
	return log == NULL ? 0 : log->log.next_offset;
}

const struct catalog_row *queue_agenda(const struct queue *queue)
{
	const struct catalog *table = &queue->cluster->machine.logs;
	const struct readers_row *row = readers_row(&table->readers, queue->reader);
	return row != NULL ? agendas_find(table, row) : NULL;
}

uint32_t queue_busy(const struct queue *queue)
{
	return queue->count - queue->counts[TICKET_RESTING];
}

bool queue_is_worked(const struct readers_row *row)
{
	return row->holder == READERS_WORKERS ||
	       (row->holder == 0 && service_delivery_settings(&row->reader.delivery) != 0);
}

const char *queue_log_name(const struct cluster *cluster, uint32_t log)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, log);
	return row == NULL ? "" : row->log.name;
}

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
	if (dispatch->tallies == NULL && row != NULL)
		dispatch->tallies = calloc(SERVICE_READER_SLOTS, sizeof(struct tally));
	if (dispatch->slots == NULL && dispatch->tallies != NULL && row != NULL)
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
	agenda_init(queue, row);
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
	const bool rewound = row->rewound > queue->agenda.rewound, goes_on = grant == queue->grant && !rewound;
	for (uint32_t i = goes_on ? window_index(queue, row->reader.offset) : queue->count; i > 0; i--)
		ticket_end(queue->window[i - 1], -ECANCELED);
	queue->cursor = goes_on ? queue->cursor : 0;
	queue->aside.end = rewound ? 0 : queue->aside.end;
	queue->grant = grant;
	agenda_refresh(queue, row);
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
	if (queue->revised)
		TAILQ_REMOVE(&dispatch->revised, queue, revise);
	agenda_finish(queue);
	TAILQ_REMOVE(&dispatch->all, queue, link);
	dispatch->slots[queue->reader % SERVICE_READER_SLOTS] = NULL;
	service_unwatch(&cluster->service, &queue->watch);
	free(queue->window);
	free(queue);
}

/* The tickets' answers are never sent. Members report their takes again to the next leader. */
void queue_destroy_all(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	for (struct queue *queue = TAILQ_FIRST(&dispatch->all), *next; queue != NULL; queue = next) {
		next = TAILQ_NEXT(queue, link);
		queue_destroy(queue, -ESHUTDOWN);
	}
	sessions_reset(dispatch);
	waiting_finish(cluster);
	assert(dispatch->jobs == 0 && dispatch->in_windows == 0);
	free(dispatch->slots);
	free(dispatch->tallies);
	dispatch->slots = NULL;
	dispatch->tallies = NULL;
	dispatch->term = dispatch->confirmed_ms = 0;
	dispatch->adopted = dispatch->recheck = false;
}

bool queue_lease_is_over(const struct queue *queue, uint64_t end_ms)
{
	const struct cluster *cluster = queue->cluster;
	const uint64_t now_ms = cluster_now(cluster), stood_ms = cluster_stood_ms(cluster);
	return now_ms >= end_ms &&
	       (stood_ms == 0 || now_ms >= stood_ms + cluster_timeouts_ms(cluster, LEASE_AT_LEADER));
}

bool queue_leads(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const bool leads = cluster->failure == 0 && cluster_ready(cluster) && cluster->term == core_term(cluster->core);
	if (dispatch->term != 0 && (!leads || dispatch->term != cluster->term))
		queue_destroy_all(cluster);
	if (leads && dispatch->term == 0) {
		dispatch->term = cluster->term;
		dispatch->ends.since_ms = cluster_now(cluster);
		dispatch->recheck = cluster->machine.logs.level >= SERVICE_QUEUE_LEVEL;
	}
	return leads;
}
