/* A reader's lowest `in_flight` unhandled records go to its takes, first come, first served. Jobs that
 * wait in the timetable do not count, unless they are in JOBS_HOLDING. */
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <sys/param.h>

/* Why a queue hands out no more records for now. */
enum halt {
	HALT_EMPTY,  /* no record is available */
	HALT_MOMENT, /* a record may be available once a pending step, such as a read, is done */
};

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
		request_add(cluster, &dispatch->confirm, (uint32_t)cluster_timeouts_ms(cluster, DISPATCH_CONFIRMED));
	}
	return age_ms < cluster_timeouts_ms(cluster, DISPATCH_CONFIRMED);
}

bool dispatch_may_be_deposed(struct cluster *cluster)
{
	return queue_leads(cluster) && !dispatch_is_confirmed(cluster, cluster_now(cluster));
}

/* ---- Takes and holds, in turns ---- */

bool dispatch_inherits(const struct cluster *cluster, const struct readers_row *row)
{
	const struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct queue *queue = dispatch->slots != NULL ? dispatch->slots[row->reader.id % SERVICE_READER_SLOTS]
	                                                    : NULL;
	const bool unknown = queue != NULL && (queue->deferred > 0 ||
	                                       (queue->unknown_ms != 0 && cluster_now(cluster) < queue->unknown_ms));
	return (!dispatch->adopted || unknown) && row->holder == READERS_WORKERS && row->grant != 0 &&
	       row->grant <= cluster->ready_entry && !MUTANT(NO_RECLAIM);
}

void dispatch_doubt(struct queue *queue, const struct readers_row *row, uint64_t offset)
{
	const struct session_table *ends = &queue->cluster->queues.dispatch.ends;
	if (!marks_is_handled(row, offset))
		queue->unknown_ms = MAX(queue->unknown_ms,
		                        ends->since_ms + session_lease_ms(queue->cluster, ends->kind));
}

static bool has_work(const struct queue *queue, const struct readers_row *row)
{
	return queue->counts[TICKET_WAITING] > 0 && !row->reader.paused &&
	       queue_start(queue, row) < queue_log_end(queue);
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
		queue->patience_ms = cluster_timeouts_ms(cluster, DISPATCH_PATIENCE);
		queue->turn_ms = MAX(queue->turn_ms, now_ms);
	} else if (now_ms > queue->turn_ms && now_ms - queue->turn_ms >= queue->patience_ms && queue_busy(queue) > 0) {
		queue->turn_ms = now_ms + queue->patience_ms;
		queue->patience_ms *= 2;
	}
	queue->hold_ms = now_ms + cluster_timeouts_ms(cluster, DISPATCH_SILENT);
	return !dispatch_inherits(cluster, row) && queue_busy(queue) == 0 && !aside_is_imminent(queue) &&
	       (now_ms >= queue->turn_ms || !has_work(queue, row));
}

/* Proposes to make the workers the reader's holder, if there is work for them and no process holds it. */
static enum halt acquire(struct queue *queue, const struct readers_row *row)
{
	struct cluster *cluster = queue->cluster;
	const struct readers_place place = readers_swap((struct readers_place){
		queue->reader, READERS_SET, READERS_WORKERS, cluster->machine.entry + 1, queue_start(queue, row)});
	const struct control control = {.type = CONTROL_PLACES, .value = &place, .value_size = sizeof place};
	if (!(has_work(queue, row) || aside_is_awaited(queue, row)) ||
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
	return MAX(row->reader.delivery.in_flight, 1);
}

/* Gives a record to the take that has waited longest. Its ticket inherits any unsaved reason of the last failure. */
static void give(struct queue *queue, uint64_t offset, uint64_t now_ms)
{
	struct ticket *ticket = TAILQ_FIRST(&queue->waiting), *resting = queue_ticket(queue, offset);
	struct cluster_host *host = queue->cluster->host;
	const struct job *job = timetable_find(&queue->agenda.jobs, offset);
	const uint32_t failures = job != NULL ? job->failures : 0;
	if (job == NULL || (failures == 0 && job->cause != JOB_RETURNED))
		brake_note(queue, job == NULL ? BRAKE_RECORD : BRAKE_JOB, now_ms);
	queue->job_went_last = job != NULL;
	if (resting != NULL) {
		ticket->reason = resting->reason;
		resting->reason = NULL;
		ticket_end(resting, 0);
	}
	ticket->offset = offset;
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

/* Whether the reader's in_flight limit lets the record at this offset go out. A failure that is not in the timetable
 * yet counts as in flight, unless the reader's settings let later records overtake it. */
static bool is_in_reach(struct queue *queue, const struct readers_row *row, uint64_t offset)
{
	const bool failures_count = in_flight(row) == 1 || row->reader.delivery.retry_ns == 0;
	return queue->counts[TICKET_OUT] + queue->counts[TICKET_ORPHANED] +
	               (failures_count ? queue->counts[TICKET_FAILED] : 0) +
	               timetable_rank(&queue->agenda.jobs, JOBS_HOLDING, offset) <
	       in_flight(row);
}

/* Hands out the waiting job that has been due longest; or, while any job holds others back, the lowest due one. The
 * brake's probe goes first. */
static bool give_job(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	struct timetable *jobs = &queue->agenda.jobs;
	unsigned sets = JOBS(AGAIN) | JOBS(HOLDING);
	if (timetable_due_ms(jobs, JOBS(FRESH)) <= (int64_t)now_ms && brake_admits(queue, BRAKE_JOB, now_ms))
		sets |= JOBS(FRESH);
	const int64_t due_ms = timetable_due_ms(jobs, sets);
	if (due_ms > (int64_t)now_ms)
		return false;
	const bool by_offset = timetable_count(jobs, JOBS_HOLDING) > 0;
	const struct job *job = (sets & JOBS(FRESH)) != 0 && !by_offset ? brake_choose_job(queue, now_ms) : NULL;
	if (job == NULL)
		job = timetable_next(jobs, sets, 0, by_offset ? (int64_t)now_ms : due_ms);
	/* A lower new record goes first, unless it may have to wait for the room that only finished jobs can make. */
	if ((by_offset && job->offset >= queue->cursor && agenda_has_room(queue)) ||
	    !is_in_reach(queue, row, job->offset))
		return false;
	give(queue, job->offset, now_ms);
	return true;
}

/* Hands out the next new record. 0, -EAGAIN if none may go out, or VERDICT_WAIT while a read is pending. */
static int give_new(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	if (queue->cursor >= queue_log_end(queue) || !is_in_reach(queue, row, queue->cursor) ||
	    !brake_has_room(queue, row, now_ms))
		return -EAGAIN;
	if (!intake_knows(queue, queue->cursor + 1))
		return agenda_has_room(queue) ? VERDICT_WAIT : -EAGAIN;
	const int rc = brake_admits(queue, BRAKE_RECORD, now_ms) ? delay_check(queue, now_ms) : -EAGAIN;
	if (rc == 0)
		give(queue, brake_choose(queue, row), now_ms);
	return rc;
}

/* Alternates between retries and new records. Otherwise many failing records would keep all workers busy for ever. */
static enum halt give_all(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	while (can_give(queue, row)) {
		const bool found = intake_seek(queue, row, &queue->cursor), job_first = !queue->job_went_last;
		if (job_first && give_job(queue, row, now_ms))
			continue;
		const int rc = found ? give_new(queue, row, now_ms) : VERDICT_WAIT;
		if (rc != 0 && (job_first || !give_job(queue, row, now_ms)))
			return rc == VERDICT_WAIT ? HALT_MOMENT : HALT_EMPTY;
	}
	return HALT_EMPTY;
}

/* Whether the next record must wait: with in_flight=1, the previous record's outcome has to be applied first. */
static bool awaits_order(const struct queue *queue, const struct readers_row *row)
{
	const struct readers_row *served = readers_row(&queue->cluster->logs.served.readers, queue->reader);
	return in_flight(row) == 1 &&
	       (queue->counts[TICKET_ACKED] + queue->counts[TICKET_DEFERRED] > 0 || served == NULL ||
	        served->reader.offset != row->reader.offset || served->reader.handled != row->reader.handled);
}

static enum halt hand_out(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	struct cluster *cluster = queue->cluster;
	if (cluster->stopping || cluster->machine.logs.lost || !intake_advance(queue, row))
		return HALT_MOMENT;
	if (queue->grant == 0)
		return acquire(queue, row);
	if (queue->grant > cluster->applied.entry || dispatch_inherits(cluster, row) ||
	    !dispatch_is_confirmed(cluster, now_ms))
		return row->reader.offset < queue_log_end(queue) ? HALT_MOMENT : HALT_EMPTY;
	if (queue->turn_ms == UINT64_MAX)
		queue->turn_ms = now_ms + cluster_timeouts_ms(cluster, DISPATCH_TURN);
	const bool yields = (now_ms < queue->hold_ms && now_ms >= queue->turn_ms) ||
	                    (row->reader.paused && !MUTANT(PAUSED_IGNORED));
	aside_advance(queue, row);
	if (awaits_order(queue, row))
		return HALT_MOMENT;
	return yields ? HALT_EMPTY : give_all(queue, row, now_ms);
}

static void end_at_once(struct queue *queue)
{
	for (struct ticket *ticket = TAILQ_LAST(&queue->waiting, ticket_list), *next;
	     ticket != NULL && queue->at_once > 0; ticket = next) {
		next = TAILQ_PREV(ticket, ticket_list, link);
		if (ticket->at_once && ticket->end <= queue_log_end(queue))
			ticket_end(ticket, -ENODATA);
	}
}

static void serve(struct queue *queue, uint64_t now_ms)
{
	struct cluster *cluster = queue->cluster;
	const struct readers_row *row = queue_refresh(queue);
	if (row == NULL && readers_row(&cluster->logs.served.readers, queue->reader) == NULL) {
		const uint32_t reader = queue->reader, deferred = queue->deferred;
		queue_destroy(queue, -EIDRM);
		if (deferred > 0)
			sessions_replay(cluster, reader);
		return;
	}
	if (row != NULL && hand_out(queue, row, now_ms) == HALT_EMPTY)
		end_at_once(queue);
	if (row != NULL && queue->grant > cluster->applied.entry)
		queue_touch(queue);
	queue->idle = row != NULL && queue_start(queue, row) >= queue_log_end(queue) && queue->at_once == 0 &&
	              row->agenda == 0 && queue->agenda.loaded;
}

void dispatch_follow(struct cluster *cluster, uint32_t reader)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	struct queue *queue = queue_find(cluster, reader, NULL);
	dispatch->recheck = dispatch->term != 0 && cluster->machine.logs.level >= SERVICE_QUEUE_LEVEL;
	if (queue != NULL)
		queue_touch(queue);
}

void dispatch_skip(struct cluster *cluster, uint32_t reader, uint64_t offset)
{
	struct queue *queue = queue_leads(cluster) ? queue_find(cluster, reader, NULL) : NULL;
	struct ticket *ticket = queue != NULL ? queue_ticket(queue, offset) : NULL;
	if (queue == NULL || MUTANT(SKIP_KEEPS_TICKET))
		return;
	if (ticket != NULL)
		ticket_end(ticket, -ECANCELED);
	agenda_remove(queue, offset);
	slips_publish(cluster, false);
}

void dispatch_resume(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (!dispatch->awaits_lookup)
		return;
	dispatch->awaits_lookup = false;
	queue_touch_all(cluster);
	waiting_resume(cluster);
}

void dispatch_advance(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (cluster->machine.logs.level < SERVICE_QUEUE_LEVEL || !queue_leads(cluster))
		return;
	const uint64_t now_ms = cluster_now(cluster);
	settle_answer(cluster);
	/* A queue that is scheduled again during this loop waits for the next turn. */
	const struct queue *last = TAILQ_LAST(&dispatch->touched, queue_list);
	for (bool more = last != NULL; more && cluster->failure == 0;) {
		struct queue *queue = TAILQ_FIRST(&dispatch->touched);
		more = queue != last;
		TAILQ_REMOVE(&dispatch->touched, queue, touch);
		queue->touched = false;
		serve(queue, now_ms);
	}
	if (dispatch->awaits_intake && cluster->failure == 0) {
		dispatch->awaits_intake = false;
		waiting_resume(cluster);
		cluster->hooks->retry_requests(cluster);
	}
	sessions_send(cluster);
}

/* ---- Time ---- */

static void look_at_window(struct queue *queue)
{
	for (uint32_t i = queue->count; i > 0; i--) {
		struct ticket *ticket = queue->window[i - 1];
		const bool lapsed = ticket->state == TICKET_ORPHANED && queue_lease_is_over(queue, ticket->due_ms);
		if (lapsed && MUTANT(SILENCE_COUNTS))
			ticket_move(ticket, TICKET_FAILED);
		else if (lapsed && !MUTANT(ORPHANS_KEPT))
			ticket_rest(ticket, NULL);
		else if (ticket->state == TICKET_OUT && ticket->expired &&
		         queue_lease_is_over(queue, ticket->displaced_ms))
			sessions_fail(ticket);
		else if (ticket->state == TICKET_DEFERRED)
			ticket_move(ticket, TICKET_ACKED);
	}
	for (uint32_t i = 0; queue->counts[TICKET_RESTING] > SERVICE_LATE_MAX;) {
		if (queue->window[i]->state == TICKET_RESTING)
			ticket_end(queue->window[i], 0);
		else
			i++;
	}
}

/* Creates a queue for each reader that needs one even without workers, because it has or may get waiting jobs. */
static void create_wanted(struct cluster *cluster)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	cluster->queues.dispatch.recheck = false;
	for (uint32_t i = 0; i < readers->count; i++)
		if (agenda_is_wanted(cluster, readers->rows[i]) &&
		    queue_find(cluster, readers->rows[i]->reader.id, readers->rows[i]) == NULL)
			cluster->queues.dispatch.recheck = true;
}

static bool is_needed(const struct queue *queue, uint64_t now_ms)
{
	const struct readers_row *row = readers_row(&queue->cluster->machine.logs.readers, queue->reader);
	const struct agenda *agenda = &queue->agenda;
	return queue->tickets > 0 || queue->deferred > 0 || now_ms < MAX(queue->hold_ms, queue->unknown_ms) ||
	       (row != NULL && (agenda->jobs.count > 0 || agenda->records.offset < agenda->wanted_end ||
	                        agenda_is_wanted(queue->cluster, row)));
}

void dispatch_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	if (!queue_leads(cluster) || cluster->machine.logs.level < SERVICE_QUEUE_LEVEL)
		return;
	sessions_look(cluster);
	if (cluster->queues.dispatch.recheck)
		create_wanted(cluster);
	for (struct queue *queue = TAILQ_FIRST(&cluster->queues.dispatch.all), *next; queue != NULL; queue = next) {
		next = TAILQ_NEXT(queue, link);
		if (!is_needed(queue, now_ms)) {
			queue_destroy(queue, 0);
		} else if (!queue->idle) {
			look_at_window(queue);
			queue_touch(queue);
			slips_revise(queue);
		}
	}
	dispatch_resume(cluster);
}
