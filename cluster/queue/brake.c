/* When a reader holds new records back.
 *
 * If SERVICE_BRAKE_FAILURES first attempts fail in a row and their jobs wait, the cause is likely an outage, and more
 * records would only use up attempts. But the failed jobs may still wait for an hour after the outage has ended. So one
 * new record goes out as a probe now and then, and any success lifts the brake. The probe is the newest record, because
 * the cause may also be a long run of bad jobs, with good ones behind it. Jobs that were put off have probes of their
 * own, so that neither kind starves the other. There the probe is the job that became due last. A reader with a
 * delay probes with its oldest new record instead of its newest. */
#include "cluster/queue/ticket.h"

#include "base/observe/observe.h"

#include <sys/param.h>

#define COMPLAIN_MS 60000U /* the least time between two events about one reader */
#define PROBE_STEPS 8192U  /* a probe is chosen among this many records at the log's end */

/* Returns the reader's row for an event about the brake, or NULL if it is too early for another one. */
static const struct readers_row *complains(struct queue *queue, uint64_t now_ms)
{
	if (!observe_limit_allows(&queue->brake.event, now_ms, COMPLAIN_MS))
		return NULL;
	return readers_row(&queue->cluster->machine.logs.readers, queue->reader);
}

static void report_full(struct queue *queue, uint64_t now_ms)
{
	const struct cluster *cluster = queue->cluster;
	const struct readers_row *row = complains(queue, now_ms);
	const char *advice =
		slips_are_possible(queue)
			? "run or drop some of the waiting jobs with 'clog reader wake' or 'clog reader skip'"
			: "free up disk space on the members";
	if (cluster->machine.logs.level < SERVICE_AGENDA_LEVEL)
		advice = "run 'clog cluster raise' to allow up to a million waiting jobs";
	if (row != NULL)
		observe_event(OBSERVE_WARNING, "queue_full", OBSERVE_TEXT("log", queue_log_name(cluster, queue->log)),
		              OBSERVE_TEXT("reader", row->reader.name),
		              OBSERVE_NUMBER("waiting", queue->agenda.jobs.count), OBSERVE_TEXT("advice", advice));
}

static void report_outage(struct queue *queue, uint64_t now_ms)
{
	const struct readers_row *row = complains(queue, now_ms);
	if (row != NULL)
		observe_event(OBSERVE_WARNING, "queue_braked",
		              OBSERVE_TEXT("log", queue_log_name(queue->cluster, queue->log)),
		              OBSERVE_TEXT("reader", row->reader.name),
		              OBSERVE_NUMBER("failures", queue->brake.failures));
}

static bool suspects_outage(struct queue *queue)
{
	return queue->brake.failures >= SERVICE_BRAKE_FAILURES &&
	       timetable_count(&queue->agenda.jobs, JOBS_FAILED) >= SERVICE_BRAKE_FAILURES;
}

bool brake_admits(struct queue *queue, enum brake_kind kind, uint64_t now_ms)
{
	const struct cluster *cluster = queue->cluster;
	struct timetable *jobs = &queue->agenda.jobs;
	if (jobs->count == 0 || now_ms >= queue->brake.probe_ms[kind])
		return true;
	if (suspects_outage(queue)) {
		report_outage(queue, now_ms);
		return false;
	}
	if (cluster->machine.logs.readers.shared_marks + cluster->queues.dispatch.in_windows < MARKS_WAITING_MAX ||
	    slips_are_possible(queue))
		return true;
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, queue->reader);
	if (queue_busy(queue) + timetable_count(jobs, JOBS_AGAIN) < MAX(row->reader.delivery.in_flight, 1))
		return true;
	report_full(queue, now_ms);
	return false;
}

uint64_t brake_choose(struct queue *queue, const struct readers_row *row)
{
	const uint64_t end = queue_log_end(queue);
	if (!suspects_outage(queue) || row->reader.delivery.delay_ns != 0 || row->reader.delivery.in_flight <= 1 ||
	    !intake_knows(queue, end))
		return queue->cursor;
	for (uint64_t offset = end - 1; offset > queue->cursor && end - offset < PROBE_STEPS; offset--)
		if (!marks_is_handled(row, offset) && !intake_has(queue, offset))
			return offset;
	return queue->cursor;
}

const struct job *brake_choose_job(struct queue *queue, uint64_t now_ms)
{
	return suspects_outage(queue) && !queue->agenda.rule.ordered
	               ? timetable_latest(&queue->agenda.jobs, JOBS_FRESH, (int64_t)now_ms)
	               : NULL;
}

void brake_note(struct queue *queue, enum brake_kind kind, uint64_t now_ms)
{
	queue->brake.probe_ms[kind] = now_ms + SERVICE_PROBE_MS;
}

bool brake_has_room(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	const struct cluster *cluster = queue->cluster;
	const uint32_t jobs = queue->agenda.jobs.count, busy = queue_busy(queue);
	if (queue->cursor == row->reader.offset)
		return true;
	if (busy >= 2 * SERVICE_IN_FLIGHT_MAX)
		return false;
	/* Below the cluster level that has agendas, each waiting job without a failed mark will still need one. */
	const uint32_t unmarked = cluster->machine.logs.level < SERVICE_AGENDA_LEVEL
	                                  ? jobs - MIN(jobs, row->failed_count)
	                                  : 0;
	const struct marks_need need = {busy + unmarked, cluster->queues.dispatch.in_windows + unmarked,
	                                slips_are_possible(queue)};
	if (agenda_has_room(queue) && marks_admit(&cluster->machine.logs, row, need))
		return true;
	if (jobs > 0)
		report_full(queue, now_ms);
	return false;
}
