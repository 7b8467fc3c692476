/* SERVICE_FIND_WAITING, SERVICE_FIND_FAILING and SERVICE_WAKE at the leader. All three may have to wait for the agenda,
 * for the search for due times, or for a reason that is on disk. */
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define LISTINGS_MAX 256U  /* listings in progress; further requests are dropped, and their senders ask again */
#define SEARCH_TIMEOUTS 4U /* election timeouts for which a listing waits for the search for due times */
#define WAKE_ENTRIES 8U    /* the most entries for a wake of all jobs; enough to store all failed marks */

/* A listing of a reader's waiting jobs, while the leader collects its rows. */
struct listing {
	struct listing *next;
	uint64_t origin;
	struct message_result result;
	uint32_t reader;
	bool all;               /* list all waiting jobs, not only those that have failed */
	uint64_t from;          /* the next offset to list */
	uint64_t end, until_ms; /* until until_ms, it waits for the log to be searched for due times up to `end` */
	struct session_rows rows;
};

/* Sets *found to the reader's queue, or NULL if it can have no waiting jobs. Returns 0, -ENOMEM, or VERDICT_WAIT until
 * the queue has loaded its jobs, including those with due times below `end`. */
static int find_jobs(struct cluster *cluster, const struct readers_row *row, uint64_t end, struct queue **found)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, row->reader.log);
	const bool searches = end > 0 && log != NULL && log->log.has_due && !marks_reads_kept(row);
	const bool creates = searches || agenda_is_wanted(cluster, row);
	struct queue *queue = *found = queue_find(cluster, row->reader.id, creates ? row : NULL);
	if (queue == NULL)
		return creates ? -ENOMEM : 0;
	queue_refresh(queue);
	intake_knows(queue, searches ? end : 0);
	if (intake_advance(queue, row) && (!searches || intake_knows(queue, end) || !agenda_has_room(queue)))
		return 0;
	cluster->queues.dispatch.awaits_intake = true;
	return VERDICT_WAIT;
}

/* ---- Listings ---- */

static void add_row(struct listing *listing, const struct queue *queue, const struct job *job, const char *reason)
{
	const struct service_slip slip = retry_slip_of_job(job);
	listing->result.value++;
	listing->from = job->offset + 1;
	updates_add(&listing->rows, &(struct update){.kind = UPDATE_FAILING,
	                                             .id = slip.cause,
	                                             .attempt = job->failures,
	                                             .token = slip.since_ns,
	                                             .offset = job->offset,
	                                             .grant = slip.pause_ns,
	                                             .since_ns = job->in_hand ? 0 : retry_due_ns(queue, job),
	                                             .reason = reason,
	                                             .reason_size = strlen(reason)});
}

/* Adds the remaining rows to a listing. Returns 0 once it is complete, VERDICT_WAIT, or an error for the asker. */
static int gather(struct cluster *cluster, struct listing *listing)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, listing->reader);
	struct queue *queue = NULL;
	char reason[SERVICE_FAILURE_SIZE];
	if (readers_row(&cluster->logs.served.readers, listing->reader) == NULL)
		return -EIDRM;
	if (cluster->machine.logs.lost)
		return -EUCLEAN;
	int rc = row != NULL
	                 ? find_jobs(cluster, row, cluster_now(cluster) < listing->until_ms ? listing->end : 0, &queue)
	                 : 0;
	while (rc == 0 && queue != NULL && listing->result.value < SERVICE_FAILING_MAX) {
		const struct job *job = timetable_next(&queue->agenda.jobs, listing->all ? JOBS(LISTED) : JOBS(FAILED),
		                                       listing->from, 0);
		if (job == NULL)
			break;
		rc = agenda_reason(queue, job, reason);
		if (rc == 0)
			add_row(listing, queue, job, reason);
	}
	return rc;
}

static void destroy(struct listing *listing)
{
	session_rows_finish(&listing->rows);
	free(listing);
}

static void advance(struct cluster *cluster, struct listing *listing)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const int rc = queue_leads(cluster) ? gather(cluster, listing) : VERDICT_NOT_LEADER;
	if (rc == VERDICT_WAIT) {
		listing->next = dispatch->listings;
		dispatch->listings = listing;
		return;
	}
	listing->result.status = rc;
	if (rc != VERDICT_NOT_LEADER)
		session_reply(cluster, listing->origin, &listing->result, &listing->rows);
	destroy(listing);
}

void waiting_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control)
{
	/* Not the applied end: a follower may have acknowledged later jobs (core/early.h). */
	const struct catalog_row *log = catalog_row(
		MUTANT(EARLY_JOB_NOT_LISTED) ? &cluster->logs.served : &cluster->machine.logs, control->log);
	const bool all = control->type == CONTROL_WAITING;
	unsigned count = 0;
	for (const struct listing *other = cluster->queues.dispatch.listings; other != NULL; other = other->next)
		if (++count == LISTINGS_MAX || (other->origin == origin && other->result.number == number))
			return;
	struct listing *listing = malloc(sizeof *listing);
	if (listing == NULL)
		return;
	*listing = (struct listing){.origin = origin,
	                            .result.number = number,
	                            .reader = control->reader,
	                            .all = all,
	                            .from = control->offset,
	                            .end = all && log != NULL ? log->log.next_offset : 0,
	                            .until_ms = cluster_now(cluster) + cluster_timeouts_ms(cluster, SEARCH_TIMEOUTS)};
	advance(cluster, listing);
}

void waiting_resume(struct cluster *cluster)
{
	struct listing *next = cluster->queues.dispatch.listings;
	cluster->queues.dispatch.listings = NULL;
	for (struct listing *listing; (listing = next) != NULL;) {
		next = listing->next;
		advance(cluster, listing);
	}
}

void waiting_finish(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	for (struct listing *listing; (listing = dispatch->listings) != NULL;) {
		dispatch->listings = listing->next;
		destroy(listing);
	}
}

/* ---- Waking ---- */

struct sweep {
	const struct retry_rule *rule;
	uint64_t now_ms, count;
};

static void wake_failure(struct job *job, void *arg)
{
	struct sweep *sweep = arg;
	if (job->cause == SERVICE_CAUSE_FAILURE || job->cause == SERVICE_CAUSE_RETRY || MUTANT(WAKE_ALL_ENDS_ALL))
		sweep->count += retry_wake(sweep->rule, job, sweep->now_ms);
}

/* Ends the pauses of all failed jobs, and counts them. One offset in the catalog records that for the stored jobs. */
static uint64_t wake_all(struct queue *queue)
{
	const struct catalog_row *agenda = queue_agenda(queue);
	struct sweep sweep = {&queue->agenda.rule, cluster_now(queue->cluster), 0};
	timetable_revise(&queue->agenda.jobs, wake_failure, &sweep);
	queue->agenda.woken = agenda != NULL ? agenda->log.next_offset : 0;
	queue->brake.failures = 0;
	for (unsigned i = 0; i < WAKE_ENTRIES && slips_save_jobs(queue, 0); i++)
		continue;
	return sweep.count;
}

static int wake_one(struct queue *queue, uint64_t offset, uint64_t *count)
{
	const struct job *known = timetable_find(&queue->agenda.jobs, offset);
	char reason[SERVICE_FAILURE_SIZE];
	if (known == NULL)
		return 0;
	struct job job = *known;
	if (!retry_wake(&queue->agenda.rule, &job, cluster_now(queue->cluster)))
		return 0;
	/* Storing the woken job copies its reason, so that must be readable first. */
	if (agenda_reason(queue, &job, reason) != 0) {
		queue->cluster->queues.dispatch.awaits_intake = true;
		return VERDICT_WAIT;
	}
	job.saved = MUTANT(WAKE_NOT_STORED);
	agenda_put(queue, &job);
	slips_save_jobs(queue, offset);
	*count = 1;
	return 0;
}

int waiting_wake(struct cluster *cluster, const struct control *control, const struct readers_row *row, uint64_t *value)
{
	const bool all = control->offset == SERVICE_WAKE_ALL;
	struct queue *queue;
	if (!all && !readers_has_record(&cluster->machine.logs, row->reader.id, control->offset))
		return ANSWER_BAD_ARGUMENT;
	/* During a transfer of leadership the wake could not be stored, and the next leader would not know of it. */
	if (!queue_leads(cluster) || core_transferring(cluster->core))
		return VERDICT_NOT_LEADER;
	int rc = find_jobs(cluster, row, all ? 0 : control->offset + 1, &queue);
	/* With no waiting jobs, do not raise the cluster's level, so that a downgrade stays possible. */
	if (rc != 0 || queue == NULL || queue->agenda.jobs.count == 0)
		return rc;
	rc = propose_level(cluster, SERVICE_AGENDA_LEVEL, value);
	if (rc == 0 && all)
		*value = wake_all(queue);
	else if (rc == 0)
		rc = wake_one(queue, control->offset, value);
	queue_touch(queue);
	slips_revise(queue);
	slips_publish(cluster, false);
	return rc;
}
