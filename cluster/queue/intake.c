/* Fills a queue's timetable: from the agenda and the failed marks when the queue is new, and from the due times in its
 * log. Each step is short, so that other queues go on meanwhile. */
#include "cluster/queue/ticket.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define PIECE_SIZE (256U << 10)
#define SEEK_STEPS 8192U
#define REPAIR_TIMEOUTS 10U /* election timeouts to wait for the repair of an unreadable record */

/* Handles one record of a background read. Returning false stops the read, which later resumes at this record. */
typedef bool (*feed_cb)(struct queue *queue, const struct readers_row *row, const struct service_record *record,
                        const void *data);

struct feed_read {
	struct service_read read;
	LIST_ENTRY(feed_read) link;
	struct cluster *cluster;
	struct queue *queue; /* NULL: the queue has abandoned this read */
	struct feed *feed;
	feed_cb take;
};

static void go_on_soon(struct queue *queue)
{
	queue_touch(queue);
	queue->cluster->host->wake_soon(queue->cluster->host);
}

/* ---- Feeds ---- */

/* Handles a failed read. Retries while a repair or the disk's return is possible, then skips one damaged record. */
static void note_failure(struct queue *queue, struct feed *feed, int status)
{
	const struct cluster *cluster = queue->cluster;
	const uint64_t now_ms = cluster_now(cluster);
	const uint64_t patience_ms = cluster_alone(cluster) ? 0 : cluster_timeouts_ms(cluster, REPAIR_TIMEOUTS);
	if (status == -EIO && feed->failed_ms != 0 && now_ms - feed->failed_ms >= patience_ms &&
	    (!scrub_awaits_disk(cluster) || MUTANT(OUTAGE_LOSES_SLIPS))) {
		queue->agenda.damaged = queue->agenda.damaged || feed == &queue->agenda.slips;
		feed->offset++;
		return;
	}
	if (status == -EIO && feed->failed_ms == 0)
		feed->failed_ms = now_ms;
	else
		feed->again_ms = now_ms + CHECK_MS;
}

static void take_piece(const struct feed_read *pending)
{
	struct queue *queue = pending->queue;
	struct feed *feed = pending->feed;
	const struct readers_row *row = readers_row(&queue->cluster->machine.logs.readers, queue->reader);
	struct service_record record;
	const void *data;
	if (pending->read.status != 0) {
		note_failure(queue, feed, pending->read.status);
		return;
	}
	feed->failed_ms = 0;
	for (uint32_t position = 0; row != NULL && service_read_next(&pending->read, &position, &record, &data);) {
		if (queue->cluster->failure != 0 || !pending->take(queue, row, &record, data))
			return;
		feed->offset = record.offset + 1;
	}
}

static void read_done(struct service_read *read, void *arg)
{
	struct feed_read *pending = arg;
	if (pending->queue != NULL) {
		pending->feed->read = NULL;
		take_piece(pending);
		go_on_soon(pending->queue);
	}
	service_read_end(&pending->cluster->service, read);
	LIST_REMOVE(pending, link);
	free(pending);
}

static void feed_step(struct queue *queue, struct feed *feed, uint32_t log, feed_cb take)
{
	struct cluster *cluster = queue->cluster;
	if (feed->read != NULL || cluster->stopping || cluster_now(cluster) < feed->again_ms)
		return;
	struct feed_read *pending = malloc(sizeof *pending);
	if (pending == NULL)
		return;
	*pending = (struct feed_read){.cluster = cluster, .queue = queue, .feed = feed, .take = take};
	pending->read = (struct service_read){.kind = SERVICE_RANGE,
	                                      .log = log,
	                                      .offset = feed->offset,
	                                      .size = feed->failed_ms != 0 ? 1 : PIECE_SIZE};
	LIST_INSERT_HEAD(&cluster->queues.dispatch.reads, pending, link);
	feed->read = pending;
	const int rc = reads_own(cluster, &pending->read, read_done, pending);
	if (rc < 0)
		pending->read.status = rc;
	if (rc != SERVICE_PENDING)
		read_done(&pending->read, pending);
}

static void feed_stop(struct feed *feed)
{
	if (feed->read != NULL)
		feed->read->queue = NULL;
	*feed = (struct feed){0};
}

void intake_search_again(struct queue *queue)
{
	feed_stop(&queue->agenda.records);
}

void intake_stop(struct queue *queue)
{
	feed_stop(&queue->agenda.slips);
	feed_stop(&queue->agenda.records);
}

void intake_finish(struct cluster *cluster)
{
	for (struct feed_read *pending = LIST_FIRST(&cluster->queues.dispatch.reads), *next; pending != NULL;
	     pending = next) {
		next = LIST_NEXT(pending, link);
		free(pending);
	}
}

/* ---- The agenda ---- */

static bool take_slip(struct queue *queue, const struct readers_row *row, const struct service_record *record,
                      const void *data)
{
	const struct catalog_row *agenda = queue_agenda(queue);
	struct service_slip slip;
	if (MUTANT(SLIPS_NOT_READ))
		return true;
	if (agenda == NULL || !service_slip_decode(&slip, data, record->size) || slip.offset < queue->agenda.place ||
	    slip.offset >= queue_log_end(queue) || marks_is_handled(row, slip.offset))
		return true;
	if (record->offset < agenda->agenda.woken && !MUTANT(WAKE_ALL_FORGOTTEN) &&
	    (slip.cause == SERVICE_CAUSE_FAILURE || slip.cause == SERVICE_CAUSE_RETRY)) {
		slip.cause = SERVICE_CAUSE_RETRY;
		slip.pause_ns = 0;
	}
	struct job job = retry_job_of_slip(&slip);
	job.slip = (uint32_t)record->offset;
	job.has_slip = job.saved = true;
	job.has_reason = slip.reason_size > 0;
	agenda_put(queue, &job);
	return true;
}

/* Adds the job of a failed mark. It always counts as unsaved, since storing it in the agenda removes the mark. */
static void take_mark(struct queue *queue, const struct marks_failure *mark)
{
	const struct job *known = timetable_find(&queue->agenda.jobs, mark->offset);
	const bool slip_counts = known != NULL && (known->failures >= mark->failures || MUTANT(SLIP_HIDES_MARK));
	struct job job = slip_counts ? *known : retry_job_of_mark(queue, mark);
	job.saved = false;
	job.has_slip = known != NULL;
	job.slip = known != NULL ? known->slip : 0;
	agenda_put(queue, &job);
}

void intake_complete(struct queue *queue, const struct readers_row *row)
{
	struct cluster *cluster = queue->cluster;
	struct agenda *agenda = &queue->agenda;
	const struct catalog_row *log = queue_agenda(queue);
	if (log != NULL && agenda->slips.read == NULL)
		agenda->slips.offset = MAX(agenda->slips.offset, log->log.first_offset);
	if (cluster->machine.logs.lost || (log != NULL && agenda->slips.offset < log->log.next_offset))
		return;
	struct marks_failure mark;
	for (uint64_t offset = queue_start(queue, row); marks_next_failed(row, offset, &mark); offset = mark.offset + 1)
		take_mark(queue, &mark);
	agenda->loaded = true;
	slips_revise(queue);
	if (agenda->damaged)
		observe_event(OBSERVE_WARNING, "agenda_damaged",
		              OBSERVE_TEXT("log", queue_log_name(cluster, queue->log)),
		              OBSERVE_TEXT("reader", row->reader.name));
}

/* ---- Due times ---- */

bool intake_has(const struct queue *queue, uint64_t offset)
{
	return queue_ticket(queue, offset) != NULL || timetable_find(&queue->agenda.jobs, offset) != NULL;
}

bool intake_seek(struct queue *queue, const struct readers_row *row, uint64_t *offset)
{
	for (uint32_t steps = 0; steps < SEEK_STEPS; steps++, ++*offset) {
		*offset = marks_unhandled(row, MAX(*offset, queue->agenda.place), NULL);
		if (!intake_has(queue, *offset))
			return true;
	}
	go_on_soon(queue);
	return false;
}

/* Whether a record's due time makes no difference, so that it can go out like any new record. */
static bool needs_no_job(struct queue *queue, const struct job *job)
{
	struct agenda *agenda = &queue->agenda;
	const int64_t now_ms = (int64_t)cluster_now(queue->cluster);
	int64_t due_ms;
	if (job->cause == SERVICE_CAUSE_DUE && job->pause_ms <= agenda->rule.delay_ms)
		return true;
	if (job->pause_ms <= 0) /* the date is before the record's timestamp, which may be wrong */
		return job->since_ms + job->pause_ms - agenda->rule.skew_ms <= now_ms;
	retry_sort(&agenda->rule, job, &due_ms);
	/* New records take turns with jobs, so this one would overtake jobs that were due no later. */
	return due_ms <= now_ms && due_ms < timetable_due_ms(&agenda->jobs, JOBS(FRESH));
}

/* Makes a record with a due time a waiting job, if it needs one. False without room. */
static bool take_record(struct queue *queue, const struct readers_row *row, const struct service_record *record,
                        const void *data)
{
	struct service_due due;
	if (record->attributes.size == 0 || !service_due_find(&due, record->attributes, record->time_ns) ||
	    record->offset < queue->agenda.place || marks_is_handled(row, record->offset) ||
	    intake_has(queue, record->offset))
		return true;
	const struct job job = retry_job_of_record(queue, record, &due);
	if (needs_no_job(queue, &job))
		return true;
	if (!agenda_has_room(queue))
		return false;
	agenda_put(queue, &job);
	return true;
}

static bool has_due_times(const struct queue *queue)
{
	const struct catalog_row *log = catalog_row(&queue->cluster->machine.logs, queue->log);
	return log != NULL && log->log.has_due && !MUTANT(DUE_IGNORED);
}

bool intake_knows(struct queue *queue, uint64_t end)
{
	struct agenda *agenda = &queue->agenda;
	if (!has_due_times(queue) || agenda->records.offset >= end)
		return true;
	agenda->wanted_end = MAX(agenda->wanted_end, end);
	return false;
}

static void search(struct queue *queue, const struct readers_row *row)
{
	struct feed *feed = &queue->agenda.records;
	const bool wanted = queue_is_worked(row) || queue->counts[TICKET_WAITING] > 0 ||
	                    feed->offset < queue->agenda.wanted_end;
	if (!has_due_times(queue) || !wanted || feed->read != NULL || !intake_seek(queue, row, &queue->cursor))
		return;
	feed->offset = MAX(feed->offset, queue->cursor);
	if (intake_seek(queue, row, &feed->offset) && feed->offset < queue_log_end(queue) && agenda_has_room(queue))
		feed_step(queue, feed, queue->log, take_record);
}

bool intake_advance(struct queue *queue, const struct readers_row *row)
{
	struct agenda *agenda = &queue->agenda;
	if (!agenda->loaded) {
		intake_complete(queue, row);
		if (!agenda->loaded && !queue->cluster->machine.logs.lost)
			feed_step(queue, &agenda->slips, row->agenda, take_slip);
		if (agenda->loaded && queue->deferred > 0) {
			queue->deferred = 0;
			sessions_replay(queue->cluster, queue->reader);
		}
	}
	retry_follow(queue, row);
	if (agenda->loaded)
		search(queue, row);
	return agenda->loaded;
}
