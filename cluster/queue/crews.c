#include "cluster/queue/crews.h"

#include "cluster/queue/ticket.h"

#include <endian.h>
#include <string.h>
#include <sys/param.h>

#define CANDIDATES_MAX 256U /* the failing jobs that find_failing compares */
#define SOON_MS 300000      /* a job that has failed, and was then put off for longer, does not count as failing */

/* ---- Counting ---- */

bool crews_has_schedule(const struct catalog *table, const struct readers_row *row)
{
	if (row->reader.waiting == 0 || (row->holder != 0 && row->holder != READERS_WORKERS))
		return false; /* a process that holds the reader ignores due times */
	const struct catalog_row *log = catalog_row(table, row->reader.log);
	return row->reader.put_off > 0 || (log != NULL && log->log.has_due);
}

static int64_t ms_since(struct cluster *cluster, uint64_t time_ns)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	return (int64_t)((now_ns - MIN(now_ns, time_ns)) / NS_PER_MS);
}

/* The age of a queue's backlog: the longest time that a job has been due or out, or a new record has waited. */
static int64_t age_of(struct queue *queue, const struct readers_row *row)
{
	struct cluster *cluster = queue->cluster;
	struct lookup_answer found;
	if (!queue->agenda.loaded || !intake_seek(queue, row, &queue->cursor))
		return SERVICE_NOT_KNOWN;
	const int64_t now_ms = (int64_t)cluster_now(cluster);
	const int64_t due_ms = timetable_due_ms(&queue->agenda.jobs, JOBS(AGAIN) | JOBS(FRESH) | JOBS(HOLDING));
	int64_t age_ms = now_ms - MIN(now_ms, due_ms);
	for (uint32_t i = 0; i < queue->count; i++)
		if (STATE_IN(queue->window[i]->state, TICKETS_OUT))
			age_ms = MAX(age_ms, ms_since(cluster, queue->window[i]->since_ns));
	if (queue->cursor >= queue_log_end(queue))
		return age_ms;
	if (lookup_record(cluster, LOG_READ_STAT, queue->log, queue->cursor, &found) != 0)
		return SERVICE_NOT_KNOWN;
	const int64_t delay_ms = (int64_t)(row->reader.delivery.delay_ns / NS_PER_MS);
	return MAX(age_ms, ms_since(cluster, found.record.time_ns) - delay_ms);
}

static bool keeps_failing(const struct queue *queue, const struct job *job)
{
	int64_t due_ms;
	const unsigned sets = job != NULL ? retry_sort(&queue->agenda.rule, job, &due_ms) : 0;
	return (sets & JOBS(FAILED)) != 0 &&
	       ((sets & JOBS(PUT_OFF)) == 0 || due_ms <= (int64_t)cluster_now(queue->cluster) + SOON_MS);
}

/* Returns the same failing job as the last time, if that still fails, and else the one with the most failures. So a
 * job that never succeeds soon becomes the lasting answer, however many others wait, fail and finish around it. */
static int64_t find_failing(struct queue *queue)
{
	struct timetable *const jobs = &queue->agenda.jobs;
	const struct job *job = timetable_find(jobs, queue->failing_offset), *worst = NULL;
	if (keeps_failing(queue, job))
		return (int64_t)job->offset;
	job = timetable_next(jobs, JOBS(FAILED), 0, INT64_MAX);
	for (unsigned i = 0; job != NULL && i < CANDIDATES_MAX; i++) {
		if (keeps_failing(queue, job) && (worst == NULL || job->failures > worst->failures))
			worst = job;
		job = timetable_next(jobs, JOBS(FAILED), job->offset + 1, INT64_MAX);
	}
	if (worst == NULL)
		return SERVICE_NOT_KNOWN;
	queue->failing_offset = worst->offset;
	return (int64_t)worst->offset;
}

static struct service_outcomes outcomes_of(const struct dispatch *dispatch, const struct readers_row *row)
{
	const uint32_t id = row->reader.id;
	const struct tally *tally = dispatch->tallies != NULL ? &dispatch->tallies[id % SERVICE_READER_SLOTS] : NULL;
	if (tally == NULL || tally->reader != id)
		return (struct service_outcomes){.known = queue_is_worked(row)};
	return (struct service_outcomes){queue_is_worked(row), tally->done, tally->failed};
}

struct crew crews_count(struct cluster *cluster, uint32_t reader)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, reader);
	if (!queue_leads(cluster) || row == NULL || dispatch_inherits(cluster, row))
		return CREW_NOT_KNOWN;
	struct crew crew = {.workers = row->holder != 0 && row->holder != READERS_WORKERS &&
	                               !lease_has_lapsed(cluster, row),
	                    .age_ms = SERVICE_NOT_KNOWN,
	                    .failing_offset = SERVICE_NOT_KNOWN,
	                    .outcomes = outcomes_of(&cluster->queues.dispatch, row)};
	struct queue *queue = queue_find(cluster, reader, NULL);
	if (queue == NULL)
		return crew;
	crew.in_flight = (int32_t)(queue->counts[TICKET_OUT] + queue->counts[TICKET_ORPHANED]);
	crew.workers += (int32_t)(queue->counts[TICKET_OUT] + queue->counts[TICKET_WAITING]);
	if (crews_has_schedule(&cluster->machine.logs, row))
		crew.age_ms = age_of(queue, row);
	if (queue->agenda.loaded)
		crew.failing_offset = find_failing(queue);
	return crew;
}

/* ---- Encoding ---- */

static int add_row(struct buffer *rows, uint32_t reader, uint32_t first, uint32_t second)
{
	const uint32_t code[] = {htole32(reader), htole32(first), htole32(second)};
	static_assert(sizeof code == CREWS_ROW_SIZE, "no gaps");
	return buffer_add(rows, code, sizeof code);
}

void crews_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t log)
{
	const struct readers *readers = &cluster->logs.served.readers;
	const struct readers_row *row;
	struct message_result result = {.number = number};
	struct buffer rows = {0};
	for (uint32_t i = readers_first(readers, log);
	     result.status == 0 && (row = readers_of_log(readers, i, log)) != NULL; i++) {
		const struct crew crew = crews_count(cluster, row->reader.id);
		const uint64_t age_ms = (uint64_t)crew.age_ms;
		if (crew.workers != 0 || crew.in_flight != 0 || crew.age_ms >= 0 || crew.outcomes.known)
			result.status = add_row(&rows, row->reader.id, (uint32_t)crew.workers,
			                        (uint32_t)crew.in_flight);
		if (result.status == 0 && crew.age_ms >= 0)
			result.status = add_row(&rows, row->reader.id, (uint32_t)age_ms, (uint32_t)(age_ms >> 32));
		if (result.status == 0 && crew.outcomes.known)
			result.status = add_row(&rows, 0, crew.outcomes.done, crew.outcomes.failed);
	}
	request_send_result(cluster, origin, &result, rows.data, rows.size);
	buffer_finish(&rows);
}

uint32_t crews_decode(const void *rows, size_t size, size_t *position, struct crew *crew)
{
	uint32_t code[3][CREWS_ROW_SIZE / sizeof(uint32_t)] = {0};
	const size_t copied = MIN(sizeof code, size - *position);
	memcpy(code, (const char *)rows + *position, copied);
	const bool has_age = copied >= 2 * sizeof code[0] && code[1][0] == code[0][0];
	const size_t used = has_age ? 2 : 1;
	const bool has_outcomes = copied >= (used + 1) * sizeof code[0] && code[used][0] == 0;
	const int64_t age_ms = (int64_t)((uint64_t)le32toh(code[1][2]) << 32 | le32toh(code[1][1]));
	crew->workers = MAX((int32_t)le32toh(code[0][1]), SERVICE_NOT_KNOWN);
	crew->in_flight = MAX((int32_t)le32toh(code[0][2]), SERVICE_NOT_KNOWN);
	crew->age_ms = has_age ? MAX(age_ms, SERVICE_NOT_KNOWN) : SERVICE_NOT_KNOWN;
	crew->outcomes = has_outcomes ? (struct service_outcomes){true, le32toh(code[used][1]), le32toh(code[used][2])}
	                              : (struct service_outcomes){0};
	*position += (used + has_outcomes) * sizeof code[0];
	return le32toh(code[0][0]);
}
