/* Writes agendas. The slips of one group commit share an entry, and one more has the counts and trims of all agendas.
 *
 * An agenda is trimmed whole. When its dead slips outnumber the live ones, the leader first writes those again, so each
 * slip is copied about once. */
#include "cluster/queue/ticket.h"

#include <string.h>
#include <sys/param.h>

#define SLIPS_MAX 1024U  /* agenda records in one entry */
#define REASONS_MAX 128U /* reasons of failures that are read from disk for one entry */
#ifndef CLOG_SIMULATED
#define DEAD_SLIPS 1024U /* obsolete records that an agenda may always have before it is rewritten */
#else
#define DEAD_SLIPS 8U
#endif
#define LOGS_MAX (SERVICE_LOGS_MAX / 10 * 9) /* with this many logs, no further agenda is created */
#define TRIM_TIMEOUTS 2U                     /* election timeouts without jobs until an agenda is emptied */
#define REMOVE_TIMEOUTS 120U                 /* election timeouts without jobs until an agenda is removed */

/* An entry of agenda records that is being built. Its runs reserve offsets in the catalog until it is submitted. */
struct proposal {
	struct cluster *cluster;
	struct log_frame *frame;
	int status;
	uint32_t count, run_count;
	struct log_run runs[SLIPS_MAX];
	struct {
		struct queue *queue;
		struct job job; /* the job as it will be once the entry is proposed */
	} slips[SLIPS_MAX];
};

bool slips_are_possible(const struct queue *queue)
{
	const struct cluster *cluster = queue->cluster;
	const struct catalog *table = &cluster->machine.logs;
	return table->level >= SERVICE_AGENDA_LEVEL && !table->lost && cluster->failure == 0 &&
	       (queue_agenda(queue) != NULL || table->count < LOGS_MAX) && !room_is_short(cluster);
}

static bool propose_changes(struct cluster *cluster, const struct agendas_change *rows, size_t count)
{
	return settle_control(cluster,
	                      &(struct control){CONTROL_AGENDAS, .value = rows, .value_size = count * sizeof *rows});
}

/* Creates the queue's agenda if it has none. Returns whether jobs can be stored in it now. */
static bool prepare(struct queue *queue)
{
	const struct catalog *table = &queue->cluster->machine.logs;
	if (!slips_are_possible(queue))
		return false;
	if (queue_agenda(queue) != NULL)
		return true;
	const struct agendas_change row = agendas_swap((struct agendas_change){queue->reader, catalog_free_id(table)});
	return row.log != 0 && propose_changes(queue->cluster, &row, 1);
}

/* ---- Entries of slips ---- */

static void proposal_begin(struct proposal *proposal, struct cluster *cluster)
{
	proposal->cluster = cluster;
	proposal->frame = NULL;
	proposal->count = proposal->run_count = 0;
	proposal->status = log_frame_create(&proposal->frame);
}

static void proposal_add(struct proposal *proposal, struct queue *queue, struct job job, const char *reason)
{
	unsigned char data[SERVICE_SLIP_SIZE_MAX];
	struct service_slip slip = retry_slip_of_job(&job);
	slip.reason = reason;
	slip.reason_size = reason != NULL ? strlen(reason) : 0;
	struct log_run run = {queue_agenda(queue)->log.id, 1, (uint32_t)service_slip_encode(&slip, data)};
	if (proposal->status == 0)
		proposal->status = log_frame_add(proposal->frame, data, run.size);
	catalog_place(&proposal->cluster->machine.logs, &run);
	if (proposal->run_count > 0 && proposal->runs[proposal->run_count - 1].log == run.log) {
		proposal->runs[proposal->run_count - 1].count++;
		proposal->runs[proposal->run_count - 1].size += run.size;
	} else {
		proposal->runs[proposal->run_count++] = run;
	}
	job.slip = (uint32_t)run.offset;
	job.has_slip = job.saved = true;
	job.has_reason = slip.reason_size > 0;
	proposal->slips[proposal->count].queue = queue;
	proposal->slips[proposal->count++].job = job;
}

/* Removes the failed marks of jobs that an agenda now has. If that fails, the job's end or the next leader does. */
static void drop_failed_marks(const struct proposal *proposal)
{
	unsigned char rows[SLIPS_MAX * CONTROL_MARK_SIZE];
	size_t size = 0;
	for (uint32_t i = 0; i < proposal->count; i++) {
		const uint32_t reader = proposal->slips[i].queue->reader;
		const struct readers_row *row = readers_row(&proposal->cluster->machine.logs.readers, reader);
		const struct marks_change change = marks_swap(
			(struct marks_change){reader, 0, proposal->slips[i].job.offset});
		if (row->failed_count == 0 || marks_failures(row, proposal->slips[i].job.offset) == 0)
			continue;
		memcpy(rows + size, &change, CONTROL_MARK_SIZE);
		size += CONTROL_MARK_SIZE;
	}
	if (size > 0)
		settle_control(proposal->cluster,
		               &(struct control){CONTROL_SLIPPED, .value = rows, .value_size = size});
}

/* Proposes the collected agenda records as one entry, and returns whether that worked. */
static bool proposal_submit(struct proposal *proposal)
{
	struct cluster *cluster = proposal->cluster;
	for (uint32_t i = 0; i < proposal->run_count; i++)
		catalog_unplace(&cluster->machine.logs, &proposal->runs[i]);
	if (proposal->status == 0 && proposal->count > 0)
		proposal->status = log_frame_add_runs(proposal->frame, proposal->runs, proposal->run_count);
	const bool made = proposal->status == 0 && proposal->count > 0 &&
	                  room_for_records(cluster, log_frame_size(proposal->frame)) &&
	                  propose_records(cluster, proposal->frame) == 0;
	log_frame_unref(proposal->frame);
	if (made)
		drop_failed_marks(proposal);
	return made;
}

static bool save_some_failures(struct cluster *cluster)
{
	const struct ticket_list *pending = &cluster->queues.dispatch.pending;
	struct proposal proposal;
	bool any = false;
	for (const struct ticket *ticket = TAILQ_FIRST(pending); ticket != NULL; ticket = TAILQ_NEXT(ticket, link))
		any = (ticket->state == TICKET_FAILED && prepare(ticket->queue)) || any;
	if (!any)
		return false;
	proposal_begin(&proposal, cluster);
	for (const struct ticket *ticket = TAILQ_FIRST(pending); ticket != NULL && proposal.count < SLIPS_MAX;
	     ticket = TAILQ_NEXT(ticket, link))
		if (ticket->state == TICKET_FAILED && queue_agenda(ticket->queue) != NULL)
			proposal_add(&proposal, ticket->queue, retry_job_of_ticket(ticket), ticket->reason);
	if (!proposal_submit(&proposal))
		return false;
	for (uint32_t i = 0; i < proposal.count; i++) {
		struct ticket *ticket = queue_ticket(proposal.slips[i].queue, proposal.slips[i].job.offset);
		sessions_promise(ticket);
		ticket_rest(ticket, &proposal.slips[i].job);
	}
	return proposal.count == SLIPS_MAX;
}

void slips_save_failures(struct cluster *cluster)
{
	while (cluster->machine.logs.level >= SERVICE_AGENDA_LEVEL && save_some_failures(cluster))
		continue;
}

bool slips_save_jobs(struct queue *queue, uint64_t from)
{
	struct timetable *jobs = &queue->agenda.jobs;
	char reason[SERVICE_FAILURE_SIZE];
	struct proposal proposal;
	if (timetable_count(jobs, JOBS_UNSAVED) == 0 || !prepare(queue))
		return false;
	proposal_begin(&proposal, queue->cluster);
	for (uint32_t reasons = 0; proposal.count < SLIPS_MAX && reasons < REASONS_MAX;) {
		const struct job *job = timetable_next(jobs, JOBS(UNSAVED), from, 0);
		if (job == NULL || agenda_reason(queue, job, reason) != 0)
			break;
		proposal_add(&proposal, queue, *job, reason);
		reasons += job->has_reason;
		from = job->offset + 1;
	}
	if (!proposal_submit(&proposal))
		return false;
	for (uint32_t i = 0; i < proposal.count; i++) {
		struct ticket *ticket = queue_ticket(queue, proposal.slips[i].job.offset);
		agenda_put(queue, &proposal.slips[i].job);
		if (ticket != NULL && ticket->state == TICKET_RESTING && ticket->declined)
			ticket_end(ticket, 0);
	}
	return true;
}

/* ---- Counts and trims ---- */

void slips_revise(struct queue *queue)
{
	if (queue->revised || queue->cluster->machine.logs.level < SERVICE_AGENDA_LEVEL)
		return;
	queue->revised = true;
	TAILQ_INSERT_TAIL(&queue->cluster->queues.dispatch.revised, queue, revise);
}

/* Decides whether to rewrite, trim or remove a queue's agenda, and puts a trim or a removal into `change`. */
static void plan_trim(struct queue *queue, const struct service_log *log, struct agendas_change *change)
{
	const struct cluster *cluster = queue->cluster;
	struct agenda *agenda = &queue->agenda;
	const uint64_t length = log->next_offset - log->first_offset, now_ms = cluster_now(cluster);
	const uint64_t live = timetable_count(&agenda->jobs, JOBS_SLIPPED);
	agenda->used_ms = change->waiting > 0 ? now_ms : agenda->used_ms;
	const uint64_t timeouts = (now_ms - agenda->used_ms) / cluster->election_ms;
	if (agenda->rule.rewrite_end <= log->first_offset) {
		const bool begins = length > 0 && !MUTANT(AGENDA_GROWS) &&
		                    (length > 2 * live + DEAD_SLIPS || agenda->damaged || timeouts >= TRIM_TIMEOUTS);
		agenda->rule.rewrite_end = begins ? log->next_offset : 0;
		agenda->rewrite_position = log->stream_end;
		agenda->damaged = false;
		if (begins)
			timetable_revise(&agenda->jobs, NULL, NULL);
	}
	if (agenda->rule.rewrite_end != 0 &&
	    (timetable_count(&agenda->jobs, JOBS_STALE) == 0 || MUTANT(LIVE_SLIPS_TRIMMED))) {
		change->offset = agenda->rule.rewrite_end;
		change->position = agenda->rewrite_position;
	}
	if (length == 0 && timeouts >= REMOVE_TIMEOUTS)
		change->log = 0;
}

/* Fills in an agenda's current job counts and its trim. Returns false if the catalog has the same already. */
static bool make_change(struct queue *queue, struct agendas_change *change)
{
	const struct catalog_row *row = queue_agenda(queue);
	struct agenda *agenda = &queue->agenda;
	if (row == NULL || !agenda->loaded)
		return false;
	const struct agendas_change before = {queue->reader,         row->log.id,        row->agenda.waiting,
	                                      row->agenda.failing,   row->agenda.woken,  row->log.first_offset,
	                                      row->log.stream_begin, row->agenda.put_off};
	*change = before;
	change->waiting = timetable_count(&agenda->jobs, JOBS_LISTED);
	change->failing = timetable_count(&agenda->jobs, JOBS_FAILED);
	change->put_off = timetable_count(&agenda->jobs, JOBS_PUT_OFF);
	agenda->woken = agenda->woken > before.woken ? agenda->woken : 0;
	change->woken = MAX(before.woken, agenda->woken);
	plan_trim(queue, &row->log, change);
	return memcmp(change, &before, sizeof before) != 0;
}

void slips_publish(struct cluster *cluster, bool saves)
{
	struct queue_list *revised = &cluster->queues.dispatch.revised;
	struct agendas_change rows[SERVICE_VALUE_SIZE_MAX / CONTROL_AGENDA_SIZE];
	const struct queue *last = TAILQ_LAST(revised, queue_list);
	size_t count = 0;
	saves = saves && last != NULL && !propose_must_wait(cluster);
	for (bool more = last != NULL; more && count < sizeof rows / sizeof *rows && cluster->failure == 0;) {
		struct queue *queue = TAILQ_FIRST(revised);
		more = queue != last;
		const bool current = queue_refresh(queue) != NULL && queue->agenda.loaded;
		/* Store at most one entry of jobs per call, so that other writers get their share of the disk. */
		saves = saves && !(current && slips_save_jobs(queue, 0));
		if (current && make_change(queue, &rows[count])) {
			rows[count] = agendas_swap(rows[count]);
			count++;
		}
		TAILQ_REMOVE(revised, queue, revise);
		queue->revised = false;
		if (current && timetable_count(&queue->agenda.jobs, JOBS_UNSAVED) > 0 && slips_are_possible(queue))
			slips_revise(queue);
	}
	if (count > 0 && cluster->failure == 0 && !cluster->machine.logs.lost)
		propose_changes(cluster, rows, count);
}
