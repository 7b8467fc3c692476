/* A reader's lowest `in_flight` unhandled records go to its takes, in the order in which these came. retry.c says
 * which records do not count. */
#include "cluster/queue/ticket.h"

#include <errno.h>

/* Why no more records go out. */
enum halt {
	HALT_EMPTY,  /* there is none to give */
	HALT_MOMENT, /* there may be one after a step that is under way */
};

static uint64_t timeouts_ms(const struct cluster *cluster, unsigned count)
{
	return (uint64_t)count * cluster->election_ms;
}

/* ---- Whether this is still the leader ---- */

static void confirmed(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (command->status == 0 && dispatch->confirming_term == dispatch->term) {
		dispatch->confirmed_ms = dispatch->confirming_ms;
		queue_touch_all(cluster);
	}
	dispatch->confirming_term = 0;
}

bool dispatch_is_confirmed(struct cluster *cluster, uint64_t now_ms)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const uint64_t age_ms = dispatch->confirmed_ms == 0 ? UINT64_MAX : now_ms - dispatch->confirmed_ms;
	if (cluster_alone(cluster))
		return true;
	if (age_ms >= cluster->election_ms / 2 && dispatch->confirming_term == 0 && !cluster->stopping) {
		dispatch->confirming_term = dispatch->term;
		dispatch->confirming_ms = now_ms;
		dispatch->confirm = (struct service_command){.kind = SERVICE_END, .cb = confirmed, .arg = cluster};
		request_add(cluster, &dispatch->confirm, (uint32_t)timeouts_ms(cluster, DISPATCH_CONFIRMED));
	}
	return age_ms < timeouts_ms(cluster, DISPATCH_CONFIRMED);
}

bool dispatch_may_be_deposed(struct cluster *cluster)
{
	return queue_leads(cluster) && !dispatch_is_confirmed(cluster, cluster_now(cluster));
}

/* ---- Takes and holds, in turns ---- */

bool dispatch_inherits(const struct cluster *cluster, const struct readers_row *row)
{
	return !cluster->queues.dispatch.adopted && row->holder == READERS_WORKERS && row->grant != 0 &&
	       row->grant <= cluster->ready_entry && !MUTANT(NO_RECLAIM);
}

static uint64_t log_end(const struct queue *queue)
{
	const struct catalog_row *log = catalog_row(&queue->cluster->logs.served, queue->log);
	return log == NULL ? 0 : log->log.next_offset;
}

/* The place; or the log's beginning, if a trim has passed the place while the reader did not belong to the workers. */
static uint64_t first_kept(const struct queue *queue, const struct readers_row *row)
{
	const struct catalog_row *log = catalog_row(&queue->cluster->machine.logs, queue->log);
	return log != NULL && log->log.first_offset > row->reader.offset ? log->log.first_offset : row->reader.offset;
}

static bool has_work(const struct queue *queue, const struct readers_row *row)
{
	return queue->counts[TICKET_WAITING] > 0 && !row->reader.paused && first_kept(queue, row) < log_end(queue);
}

bool dispatch_admits_hold(struct cluster *cluster, const struct readers_row *row)
{
	if (!queue_leads(cluster) || MUTANT(TAKES_IGNORE_HOLDS))
		return true;
	const uint64_t now_ms = cluster_now(cluster);
	struct queue *queue = queue_find(cluster, row->reader.id, NULL);
	if (queue == NULL)
		return !dispatch_inherits(cluster, row);
	queue_refresh(queue);
	queue_touch(queue);
	if (row->holder != READERS_WORKERS)
		return !has_work(queue, row);
	if (now_ms >= queue->hold_ms) {
		queue->patience_ms = timeouts_ms(cluster, DISPATCH_PATIENCE);
		queue->turn_ms = queue->turn_ms > now_ms ? queue->turn_ms : now_ms;
	} else if (now_ms > queue->turn_ms && now_ms - queue->turn_ms >= queue->patience_ms &&
	           queue->count > queue->counts[TICKET_RESTING]) {
		queue->turn_ms = now_ms + queue->patience_ms;
		queue->patience_ms *= 2;
	}
	queue->hold_ms = now_ms + timeouts_ms(cluster, DISPATCH_SILENT);
	return !dispatch_inherits(cluster, row) && queue->count == queue->counts[TICKET_RESTING] &&
	       (now_ms >= queue->turn_ms || !has_work(queue, row));
}

/* Gives the reader to the workers, if no process holds it. */
static enum halt acquire(struct queue *queue, const struct readers_row *row)
{
	struct cluster *cluster = queue->cluster;
	const struct readers_place place = readers_swap((struct readers_place){
		queue->reader, READERS_SET, READERS_WORKERS, cluster->machine.entry + 1, first_kept(queue, row)});
	const struct control control = {.type = CONTROL_PLACES, .value = &place, .value_size = sizeof place};
	if (!has_work(queue, row) ||
	    (row->holder != 0 && row->holder != READERS_WORKERS && !lease_has_lapsed(cluster, row)))
		return HALT_EMPTY;
	if (settle_control(cluster, &control)) {
		queue_refresh(queue);
		queue->turn_ms = UINT64_MAX;
	}
	return HALT_MOMENT;
}

/* ---- Handing out ---- */

static uint32_t in_flight(const struct readers_row *row)
{
	return row->reader.delivery.in_flight > 1 ? row->reader.delivery.in_flight : 1;
}

/* Gives the record to the take that has waited longest, whose ticket also gets the reason. */
static void give(struct queue *queue, const struct readers_row *row, uint64_t offset, char *reason)
{
	struct ticket *ticket = TAILQ_FIRST(&queue->waiting);
	struct cluster_host *host = queue->cluster->host;
	const uint32_t failures = marks_failures(row, offset);
	ticket->offset = offset;
	ticket->reason = reason;
	queue->retry.went_last = failures > 0;
	ticket->attempt = failures < UINT32_MAX ? failures + 1 : failures;
	ticket->since_ns = host->time_ns(host);
	ticket_move(ticket, TICKET_OUT);
	sessions_give(ticket);
}

static bool can_give(const struct queue *queue, const struct readers_row *row)
{
	return queue->counts[TICKET_WAITING] > 0 &&
	       queue->counts[TICKET_OUT] + queue->counts[TICKET_ORPHANED] < in_flight(row);
}

static uint32_t acked(const struct queue *queue)
{
	return queue->counts[TICKET_ACKED] + queue->counts[TICKET_DEFERRED];
}

/* The records that were handed back and are due come again, or are set aside. */
static void give_again(struct queue *queue, const struct readers_row *row, uint64_t now_ms, bool gives)
{
	const uint32_t limit = in_flight(row) + acked(queue) + retry_waiting(queue, row);
	if (queue->counts[TICKET_RESTING] == 0 || now_ms < queue->due_ms)
		return;
	queue->due_ms = UINT64_MAX;
	for (uint32_t i = 0; i < queue->count;) {
		struct ticket *ticket = queue->window[i];
		const uint64_t offset = ticket->offset;
		const bool due = ticket->state == TICKET_RESTING && now_ms >= ticket->due_ms;
		if (due && retry_is_exhausted(ticket, row)) {
			aside_begin(ticket);
			gives = gives && in_flight(row) > 1;
		} else if (due && gives && i < limit && offset < queue->cursor && can_give(queue, row)) {
			char *reason = ticket->reason;
			ticket->reason = NULL;
			ticket_end(ticket, 0);
			give(queue, row, offset, reason);
		}
		/* A record that was set aside has left the window. */
		if (i == queue->count || queue->window[i]->offset != offset)
			continue;
		ticket = queue->window[i];
		if (ticket->state == TICKET_RESTING && ticket->due_ms < queue->due_ms)
			queue->due_ms = ticket->due_ms;
		i++;
	}
}

/* Moves the cursor to the next record that is neither handled nor in the window. Returns how many tickets are below
 * it. */
static uint32_t seek(struct queue *queue, const struct readers_row *row)
{
	for (;; queue->cursor++) {
		queue->cursor = marks_unhandled(row, queue->cursor, NULL);
		const uint32_t i = queue_search(queue, queue->cursor);
		if (i == queue->count || queue->window[i]->offset != queue->cursor)
			return i;
	}
}

/* Whether whatever becomes of the record will find room among the marks. */
static bool has_mark_room(const struct queue *queue, const struct readers_row *row)
{
	const struct cluster *cluster = queue->cluster;
	return queue->cursor == row->reader.offset ||
	       (queue->count < 2 * SERVICE_IN_FLIGHT_MAX && marks_count(row) + queue->count < SERVICE_MARKS_MAX - 1 &&
	        cluster->machine.logs.readers.shared_marks + cluster->queues.dispatch.in_windows < MARKS_SHARED_MAX);
}

static enum halt give_new(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	const uint64_t end = log_end(queue);
	while (can_give(queue, row)) {
		const uint32_t count = seek(queue, row) + 1, limit = in_flight(row) + acked(queue);
		const int rc = queue->cursor < end && has_mark_room(queue, row) ? delay_check(queue, row, now_ms)
		                                                                : -EAGAIN;
		if (rc != 0 || (count > limit && !retry_admits(queue, row, count - limit, now_ms)))
			return rc == VERDICT_WAIT ? HALT_MOMENT : HALT_EMPTY;
		give(queue, row, queue->cursor, NULL);
	}
	return HALT_EMPTY;
}

/* In order, a record waits until what has moved the place to it cannot be lost any more. */
static bool awaits_order(const struct queue *queue, const struct readers_row *row)
{
	const struct readers_row *served = readers_row(&queue->cluster->logs.served.readers, queue->reader);
	return in_flight(row) == 1 &&
	       (acked(queue) > 0 || served == NULL || served->reader.offset != row->reader.offset);
}

static enum halt hand_out(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	struct cluster *cluster = queue->cluster;
	if (cluster->stopping || cluster->machine.logs.lost)
		return HALT_MOMENT;
	if (queue->grant == 0)
		return acquire(queue, row);
	if (queue->grant > cluster->applied.entry || dispatch_inherits(cluster, row) ||
	    !dispatch_is_confirmed(cluster, now_ms))
		return row->reader.offset < log_end(queue) ? HALT_MOMENT : HALT_EMPTY;
	if (queue->turn_ms == UINT64_MAX)
		queue->turn_ms = now_ms + timeouts_ms(cluster, DISPATCH_TURN);
	const bool yields = (now_ms < queue->hold_ms && now_ms >= queue->turn_ms) ||
	                    (row->reader.paused && !MUTANT(PAUSED_IGNORED));
	if (!retry_prepare(queue, row))
		return HALT_MOMENT;
	/* Retries and new records take turns, or enough failing records would keep all workers busy for ever. */
	if (!yields && queue->retry.went_last && retry_waiting(queue, row) > 0)
		give_new(queue, row, now_ms);
	seek(queue, row);
	give_again(queue, row, now_ms, !yields && !awaits_order(queue, row));
	if (awaits_order(queue, row))
		return HALT_MOMENT;
	return yields ? HALT_EMPTY : give_new(queue, row, now_ms);
}

static void end_at_once(struct queue *queue)
{
	for (struct ticket *ticket = TAILQ_LAST(&queue->waiting, ticket_list), *next; queue->at_once > 0;
	     ticket = next) {
		next = TAILQ_PREV(ticket, ticket_list, link);
		if (ticket->at_once)
			ticket_end(ticket, -ENODATA);
	}
}

static void serve(struct queue *queue, uint64_t now_ms)
{
	struct cluster *cluster = queue->cluster;
	const struct readers_row *row = queue_refresh(queue);
	if (row == NULL && readers_row(&cluster->logs.served.readers, queue->reader) == NULL) {
		queue_destroy(queue, -EIDRM);
		return;
	}
	if (row != NULL && hand_out(queue, row, now_ms) == HALT_EMPTY)
		end_at_once(queue);
	if (row != NULL && queue->grant > cluster->applied.entry)
		queue_touch(queue);
	queue->idle = row != NULL && first_kept(queue, row) >= log_end(queue) && queue->at_once == 0;
}

void dispatch_follow(struct cluster *cluster, uint32_t reader)
{
	struct queue *queue = queue_find(cluster, reader, NULL);
	if (queue != NULL)
		queue_touch(queue);
}

void dispatch_skip(struct cluster *cluster, uint32_t reader, uint64_t offset)
{
	struct queue *queue = queue_leads(cluster) ? queue_find(cluster, reader, NULL) : NULL;
	struct ticket *ticket = queue != NULL ? queue_ticket(queue, offset) : NULL;
	if (ticket != NULL && !MUTANT(SKIP_KEEPS_TICKET))
		ticket_end(ticket, -ECANCELED);
}

void dispatch_resume(struct cluster *cluster)
{
	if (cluster->queues.dispatch.awaits_lookup)
		queue_touch_all(cluster);
	cluster->queues.dispatch.awaits_lookup = false;
}

void dispatch_advance(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (cluster->machine.logs.level < SERVICE_QUEUE_LEVEL || !queue_leads(cluster))
		return;
	const uint64_t now_ms = cluster_now(cluster);
	settle_answer(cluster);
	/* One that is touched again meanwhile is for the next turn. */
	const struct queue *last = TAILQ_LAST(&dispatch->touched, queue_list);
	for (bool more = last != NULL; more && cluster->failure == 0;) {
		struct queue *queue = TAILQ_FIRST(&dispatch->touched);
		more = queue != last;
		TAILQ_REMOVE(&dispatch->touched, queue, touch);
		queue->touched = false;
		serve(queue, now_ms);
	}
	sessions_send(cluster);
}

/* ---- Time ---- */

static void look_at_window(struct queue *queue, uint64_t now_ms)
{
	for (uint32_t i = 0; i < queue->count; i++) {
		struct ticket *ticket = queue->window[i];
		const bool lapsed = ticket->state == TICKET_ORPHANED && now_ms >= ticket->due_ms;
		if (lapsed && MUTANT(SILENCE_COUNTS))
			ticket_move(ticket, TICKET_FAILED);
		else if (lapsed && !MUTANT(ORPHANS_KEPT))
			ticket_rest(ticket, 0);
		else if (ticket->state == TICKET_DEFERRED)
			ticket_move(ticket, TICKET_ACKED);
	}
}

void dispatch_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	if (!queue_leads(cluster) || cluster->machine.logs.level < SERVICE_QUEUE_LEVEL)
		return;
	sessions_look(cluster);
	for (struct queue *queue = TAILQ_FIRST(&cluster->queues.dispatch.all), *next; queue != NULL; queue = next) {
		next = TAILQ_NEXT(queue, link);
		if (queue->tickets == 0 && now_ms >= queue->hold_ms) {
			queue_destroy(queue, 0);
		} else if (!queue->idle) {
			look_at_window(queue, now_ms);
			queue_touch(queue);
		}
	}
}
