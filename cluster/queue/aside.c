/* Dead letters. A record that cannot be read or appended stays where it is, and is tried again. storage/storage.h
 * says which dead letters a full disk still accepts. */
#include "base/observe/observe.h"
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define RETRY_MS 1000u
#define COMPLAIN_MS 60000u  /* the least time between two dead_letter_failed events of a reader */
#define LETTERS_MAX 64U     /* dead letters of one queue in one turn of the event loop */
#define SPARE_TIMEOUTS 120U /* election timeouts for which retention waits for one job's dead letter */

/* ---- Jobs that retention would drop ---- */

static bool can_save_jobs(const struct readers_row *row)
{
	return row->reader.delivery.attempts != 0 && !row->reader.keep && !MUTANT(RETENTION_DROPS_JOBS) &&
	       (row->holder == 0 || row->holder == READERS_WORKERS);
}

/* The offset below which the queue's jobs are past the log's retention, and must become dead letters; 0: none. */
static uint64_t expired_end(const struct queue *queue, const struct readers_row *row)
{
	const struct catalog_row *log = queue->aside.end > queue->agenda.place
	                                        ? catalog_row(&queue->cluster->machine.logs, queue->log)
	                                        : NULL;
	const bool holds = log != NULL && can_save_jobs(row) && log->log.retain_bytes == queue->aside.retain_bytes &&
	                   log->log.retain_ns == queue->aside.retain_ns;
	return holds ? queue->aside.end : 0;
}

bool aside_is_awaited(struct queue *queue, const struct readers_row *row)
{
	return timetable_rank(&queue->agenda.jobs, JOBS_LISTED, expired_end(queue, row)) > 0;
}

/* The first record below `offset` that is a waiting job, or is not yet known not to be one; else `offset`. */
static uint64_t first_waiting(struct queue *queue, const struct readers_row *row, uint64_t offset)
{
	queue_refresh(queue);
	queue_touch(queue);
	if (!queue->agenda.loaded)
		return queue->agenda.place;
	const struct job *job = timetable_next(&queue->agenda.jobs, JOBS(LISTED), 0, 0);
	if (!intake_knows(queue, offset))
		offset = MAX(queue->agenda.records.offset, queue->agenda.place);
	return job != NULL ? MIN(job->offset, offset) : offset;
}

uint64_t aside_spares(struct cluster *cluster, const struct service_log *log, uint64_t offset)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const uint64_t now_ms = cluster_now(cluster);
	const struct readers_row *row;
	uint64_t spared = offset;
	if (offset <= log->first_offset || room_is_filling(cluster) || service_log_refuses(log, 1) ||
	    !queue_leads(cluster))
		return offset;
	for (uint32_t i = readers_first(readers, log->id); (row = readers_of_log(readers, i, log->id)) != NULL; i++) {
		const bool concerned = row->reader.offset < offset && can_save_jobs(row) &&
		                       agenda_is_wanted(cluster, row);
		struct queue *queue = concerned ? queue_find(cluster, row->reader.id, row) : NULL;
		if (queue == NULL)
			continue;
		const uint64_t first = first_waiting(queue, row, offset);
		if (first != queue->aside.spared || first >= queue->aside.end)
			queue->aside.since_ms = now_ms;
		queue->aside.spared = first;
		queue->aside.end = offset;
		queue->aside.retain_bytes = log->retain_bytes;
		queue->aside.retain_ns = log->retain_ns;
		if (now_ms - queue->aside.since_ms < cluster_timeouts_ms(cluster, SPARE_TIMEOUTS))
			spared = MIN(spared, first);
	}
	return spared;
}

/* ---- Making a dead letter ---- */

/* The next job from `from` on that no worker has, and that has expired or used up its attempts; or NULL. */
static const struct job *next_to_go(struct queue *queue, const struct readers_row *row, uint64_t from)
{
	struct timetable *jobs = &queue->agenda.jobs;
	const uint64_t end = expired_end(queue, row);
	const struct job *job = from < end ? timetable_next(jobs, JOBS(LISTED), from, 0) : NULL;
	while (job != NULL && job->offset < end && job->in_hand)
		job = timetable_next(jobs, JOBS(LISTED), job->offset + 1, 0);
	return job != NULL && job->offset < end ? job : timetable_next(jobs, JOBS(SPENT), from, 0);
}

/* Writes the reason for a job's dead letter. Returns 0, or VERDICT_WAIT while its last failure is being read. */
static int find_reason(struct queue *queue, const struct job *job, char reason[SERVICE_FAILURE_SIZE])
{
	char last[SERVICE_FAILURE_SIZE], text[2 * SERVICE_FAILURE_SIZE];
	int64_t due_ms;
	const bool spent = (retry_sort(&queue->agenda.rule, job, &due_ms) & JOBS(SPENT)) != 0;
	const int rc = agenda_reason(queue, job, spent ? reason : last);
	if (rc != 0 || spent)
		return rc;
	snprintf(text, sizeof text, "retention removed the job while it was waiting%s%s", last[0] != '\0' ? ": " : "",
	         last);
	service_failure_copy(reason, text, strlen(text));
	return 0;
}

/* In a compacted log a dead letter may replace another letter with its key, but never a user's value. Unless that is
 * certain, this hides the letter's key. VERDICT_WAIT: the key may have changed since it was looked up. */
static int protect_value(struct cluster *cluster, uint32_t log, struct service_attributes *attributes)
{
	const struct service_read *found = &cluster->queues.dispatch.aside_key;
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, log);
	struct service_attributes current;
	uint64_t offset;
	if (row == NULL || !row->log.compact || attributes->key.data == NULL || MUTANT(LETTER_REPLACES_VALUE))
		return 0;
	const bool is_letter = found->status == 0 &&
	                       service_attributes_decode(&current, found->record.attributes) == 0 &&
	                       service_letter_offset(&current, &offset);
	if (found->log != log || (found->status != -ENOENT && !is_letter))
		return service_letter_hide_key(attributes);
	return guard_objects_to_key(cluster, log, attributes->key, found->as_of) ? VERDICT_WAIT : 0;
}

/* Proposes the dead letter of the record in `read`. VERDICT_WAIT: the caller should try again shortly. */
static int propose(const struct ticket *ticket, const struct readers_row *row, const struct service_read *read,
                   uint64_t due_ns)
{
	struct cluster *cluster = ticket->queue->cluster;
	struct log_frame *frame = NULL;
	struct service_attributes attributes;
	struct service_letter letter = {.log = queue_log_name(cluster, row->reader.log),
	                                .reader = row->reader.name,
	                                .offset = ticket->offset,
	                                .attempts = ticket->attempt,
	                                .reason = ticket->reason,
	                                .due_ns = due_ns};
	const struct letters_copy copy = {&read->record, read->data, &attributes, row->reader.id,
	                                  row->reader.delivery.dead_letter};
	if (propose_must_wait(cluster))
		return VERDICT_WAIT;
	if (!marks_can_acknowledge(&cluster->machine.logs.readers, row, ticket->offset))
		return -EOVERFLOW;
	int rc = service_attributes_decode(&attributes, read->record.attributes);
	if (rc == 0) {
		service_letter_label(&attributes, &letter);
		rc = protect_value(cluster, copy.log, &attributes);
	}
	if (rc == 0)
		rc = letters_frame(cluster, &copy, &frame);
	if (rc == 0)
		rc = room_admit_copy(cluster, log_frame_size(frame),
		                     row->reader.keep &&
		                             cluster->hooks->trim_awaits(cluster, row->reader.log, &read->record));
	if (rc == 0)
		rc = propose_records(cluster, frame);
	if (rc == 0)
		guard_note_key(cluster, copy.log, attributes.key);
	log_frame_unref(frame);
	return rc == VERDICT_NOT_LEADER ? VERDICT_WAIT : rc;
}

/* Proposes a dead letter for a job whose record has been read into dispatch.aside, and removes the job. */
static int set_aside(struct queue *queue, const struct readers_row *row, const struct job *job)
{
	char reason[SERVICE_FAILURE_SIZE];
	const struct update record = {.offset = job->offset, .attempt = job->failures};
	int rc = find_reason(queue, job, reason);
	struct ticket *ticket = rc == 0 ? ticket_create(queue, &record) : NULL;
	if (ticket == NULL)
		return rc != 0 ? rc : -ENOMEM;
	ticket->reason = reason[0] != '\0' ? strdup(reason) : NULL;
	rc = propose(ticket, row, &queue->cluster->queues.dispatch.aside, retry_put_off_ns(queue, job));
	if (rc != 0) {
		ticket_end(ticket, 0);
		return rc;
	}
	ticket_move(ticket, TICKET_SET_ASIDE);
	if (queue_ticket(queue, record.offset) != NULL)
		ticket_end(queue_ticket(queue, record.offset), 0);
	agenda_remove(queue, record.offset);
	return 0;
}

/* Makes a job's dead letter, given the status of reading its record. False if the following jobs must wait, too. */
static bool conclude(struct queue *queue, const struct readers_row *row, const struct job *job, int status)
{
	struct cluster *cluster = queue->cluster;
	const uint64_t now_ms = cluster_now(cluster), offset = job->offset;
	if (marks_is_handled(row, offset)) {
		agenda_remove(queue, offset);
		return true;
	}
	if (status == 0)
		status = set_aside(queue, row, job);
	if (status == 0 || status == VERDICT_WAIT)
		return status == 0;
	queue->aside.from = status == -ENOSPC ? UINT64_MAX : offset + 1;
	if (now_ms >= queue->aside.again_ms)
		queue->aside.again_ms = now_ms + RETRY_MS;
	if (!observe_limit_allows(&queue->aside.event, now_ms, COMPLAIN_MS))
		return true;
	observe_event(OBSERVE_WARNING, "dead_letter_failed", OBSERVE_TEXT("log", queue_log_name(cluster, queue->log)),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", offset),
	              OBSERVE_TEXT("error", strerror(-status)));
	return true;
}

static void end_reads(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	service_read_end(&cluster->service, &dispatch->aside_key);
	service_read_end(&cluster->service, &dispatch->aside);
	dispatch->aside_reader = 0;
}

static void read_done(struct service_read *done, void *arg);

/* Looks up the dead letter's key in the dead-letter log, if that is compacted. True if the lookup is pending. */
static bool look_up_key(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	struct service_read *read = &dispatch->aside_key;
	const struct catalog_row *row = catalog_row(&cluster->logs.served, read->log);
	bool null;
	if (dispatch->aside.status == 0 && row != NULL && row->log.compact)
		read->key = service_attributes_key(dispatch->aside.record.attributes, &null);
	const int rc = read->key.data != NULL ? service_read(&cluster->service, read, read_done, cluster) : -ENODATA;
	if (rc < 0)
		read->status = rc;
	return rc == SERVICE_PENDING;
}

static void read_done(struct service_read *done, void *arg)
{
	struct cluster *cluster = arg;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct service_read *read = &dispatch->aside;
	if (done == read && look_up_key(cluster))
		return;
	/* A failing member ends this read at once, perhaps in the middle of other work on the queues. */
	const bool leads = cluster->failure == 0 && queue_leads(cluster);
	struct queue *queue = leads ? queue_find(cluster, dispatch->aside_reader, NULL) : NULL;
	const struct readers_row *row = queue != NULL ? queue_refresh(queue) : NULL;
	if (row != NULL)
		retry_follow(queue, row); /* the reader may have lost its dead-letter log meanwhile */
	const struct job *job = row != NULL && queue->grant != 0 ? next_to_go(queue, row, read->offset) : NULL;
	if (job != NULL && job->offset == read->offset && !cluster->stopping &&
	    conclude(queue, row, job, read->status)) {
		queue_touch(queue);
		slips_publish(cluster, false);
	}
	end_reads(cluster);
}

/* Whether a full disk has no room for this record's dead letter yet, so that it need not be read. The job is not
 * delayed further, so it goes as soon as it is the reader's first record. */
static bool waits_its_turn(const struct cluster *cluster, const struct readers_row *row, uint64_t offset)
{
	const int rc = room_is_short(cluster) ? room_for_copy(cluster, false) : 0;
	return rc == VERDICT_WAIT || (rc != 0 && offset != row->reader.offset);
}

/* Reads a job's record and makes its dead letter. False if the following jobs must wait, as during the read. */
static bool begin(struct queue *queue, const struct readers_row *row, const struct job *job)
{
	struct cluster *cluster = queue->cluster;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (dispatch->aside_reader != 0 || cluster->failure != 0 || waits_its_turn(cluster, row, job->offset))
		return false;
	dispatch->aside = (struct service_read){.kind = SERVICE_RECORD, .log = queue->log, .offset = job->offset};
	dispatch->aside_key = (struct service_read){.kind = SERVICE_KEY, .log = row->reader.delivery.dead_letter};
	const int rc = service_read(&cluster->service, &dispatch->aside, read_done, cluster);
	if (rc == SERVICE_PENDING || (rc == SERVICE_DONE && look_up_key(cluster))) {
		dispatch->aside_reader = row->reader.id;
		return false;
	}
	const bool goes_on = conclude(queue, row, job, rc == SERVICE_DONE ? dispatch->aside.status : rc);
	if (rc == SERVICE_DONE)
		end_reads(cluster);
	return goes_on;
}

bool aside_is_imminent(struct queue *queue)
{
	return timetable_count(&queue->agenda.jobs, JOBS_SPENT) > 0 && queue->aside.from == 0 &&
	       !room_is_short(queue->cluster) && !queue->cluster->machine.logs.lost;
}

void aside_advance(struct queue *queue, const struct readers_row *row)
{
	unsigned count = 0;
	if (queue->aside.from != 0 && cluster_now(queue->cluster) >= queue->aside.again_ms)
		queue->aside.from = 0;
	for (const struct job *job; count < LETTERS_MAX && (job = next_to_go(queue, row, queue->aside.from)) != NULL;
	     count++)
		if (!begin(queue, row, job))
			break;
	if (count > 0)
		slips_publish(queue->cluster, false);
}

void aside_done(const struct ticket *ticket)
{
	const struct cluster *cluster = ticket->queue->cluster;
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, ticket->queue->reader);
	observe_add(OBSERVE_DEAD_LETTERS, 1);
	if (row != NULL)
		observe_event(OBSERVE_WARNING, "dead_letter",
		              OBSERVE_TEXT("log", queue_log_name(cluster, row->reader.log)),
		              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", ticket->offset),
		              OBSERVE_NUMBER("attempts", ticket->attempt),
		              OBSERVE_TEXT("dead_letter", queue_log_name(cluster, row->reader.delivery.dead_letter)),
		              OBSERVE_TEXT("reason", ticket->reason != NULL ? ticket->reason : ""));
}
