/* Keeps a queue's timetable of waiting jobs in step with its reader and its tickets. */
#include "cluster/queue/ticket.h"

#include <stdio.h>

void agenda_init(struct queue *queue, const struct readers_row *row)
{
	struct agenda *agenda = &queue->agenda;
	*agenda = (struct agenda){.jobs = {.sort = retry_sort, .arg = &agenda->rule},
	                          .rule.loaded_ms = (int64_t)cluster_now(queue->cluster) + CLOCK_ROUNDING_MS,
	                          .rewound = queue->cluster->machine.entry,
	                          .used_ms = cluster_now(queue->cluster)};
	retry_follow(queue, row);
}

void agenda_finish(struct queue *queue)
{
	queue->cluster->queues.dispatch.jobs -= queue->agenda.jobs.count;
	timetable_clear(&queue->agenda.jobs);
	intake_stop(queue);
}

void agenda_refresh(struct queue *queue, const struct readers_row *row)
{
	struct agenda *agenda = &queue->agenda;
	const uint64_t place = queue_start(queue, row);
	if (row->rewound > agenda->rewound) {
		agenda_finish(queue);
		agenda_init(queue, row);
	}
	if (!agenda->loaded && queue->deferred == 0)
		intake_complete(queue, row);
	if (agenda->place == place)
		return;
	agenda->place = place;
	for (const struct job *job; (job = timetable_first(&agenda->jobs)) != NULL && job->offset < place;)
		agenda_remove(queue, job->offset);
}

void agenda_put(struct queue *queue, const struct job *job)
{
	struct timetable *jobs = &queue->agenda.jobs;
	const uint32_t before = jobs->count;
	const int rc = timetable_put(jobs, job);
	queue->cluster->queues.dispatch.jobs += jobs->count - before;
	slips_revise(queue);
	cluster_check(queue->cluster, rc, "out of memory while scheduling a job");
}

void agenda_remove(struct queue *queue, uint64_t offset)
{
	struct timetable *jobs = &queue->agenda.jobs;
	const uint32_t before = jobs->count;
	timetable_remove(jobs, offset);
	if (jobs->count == before)
		return;
	queue->cluster->queues.dispatch.jobs--;
	slips_revise(queue);
}

void agenda_note_hand(struct queue *queue, uint64_t offset, bool in_hand)
{
	const struct job *known = timetable_find(&queue->agenda.jobs, offset);
	if (known == NULL)
		return;
	struct job job = *known;
	job.in_hand = in_hand;
	job.seen = true;
	timetable_put(&queue->agenda.jobs, &job);
}

bool agenda_has_room(const struct queue *queue)
{
	const uint32_t own = queue->agenda.jobs.count;
	return own == 0 || own + queue->cluster->queues.dispatch.jobs < SERVICE_WAITING_MAX;
}

int agenda_reason(struct queue *queue, const struct job *job, char reason[SERVICE_FAILURE_SIZE])
{
	struct cluster *cluster = queue->cluster;
	const struct ticket *ticket = queue_ticket(queue, job->offset);
	const struct catalog_row *agenda = queue_agenda(queue);
	struct lookup_answer found;
	struct service_slip slip;
	/* A failed or expired ticket has the reason of an attempt that the job does not count yet. */
	const bool in_memory = ticket != NULL && ticket->reason != NULL && ticket->state != TICKET_FAILED &&
	                       !ticket->expired;
	snprintf(reason, SERVICE_FAILURE_SIZE, "%s", in_memory ? ticket->reason : "");
	if (reason[0] != '\0' || !job->has_reason || agenda == NULL)
		return 0;
	const uint64_t offset = agenda->log.first_offset + (uint32_t)(job->slip - agenda->log.first_offset);
	const struct catalog_row *served = catalog_row(&cluster->logs.served, agenda->log.id);
	const int rc = served != NULL && offset < served->log.next_offset
	                       ? lookup_small(cluster, agenda->log.id, agenda->log.first_offset, offset, &found)
	                       : VERDICT_WAIT;
	if (rc == 0 && service_slip_decode(&slip, found.data, found.size) && slip.offset == job->offset)
		service_failure_copy(reason, slip.reason, slip.reason_size);
	if (rc != VERDICT_WAIT)
		return 0;
	cluster->queues.dispatch.awaits_lookup = true;
	return rc;
}

bool agenda_is_wanted(const struct cluster *cluster, const struct readers_row *row)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, row->reader.log);
	return row->reader.waiting > 0 || row->agenda != 0 || (log != NULL && log->log.has_due && queue_is_worked(row));
}
