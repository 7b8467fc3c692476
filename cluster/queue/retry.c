/* The pause after a failed attempt, and how far a reader may go on while records wait for theirs.
 *
 * The catalog has each record's count of failures and the pause that its worker asked for, but no time. A new leader
 * therefore begins every pause again: a retry may come late, and never early.
 *
 * When SERVICE_BRAKE_FAILURES records wait, the cause is likely an outage, and more records would only fail too. But those
 * that wait may do so for an hour after the outage has ended. So one new record goes out as a probe now and then, and
 * each success lets more follow. */
#include "cluster/queue/ticket.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define MS_NS UINT64_C(1000000)
#define FIRST_NS (100 * MS_NS) /* without retry= */
#define MOST_NS (30000 * MS_NS)
/* Above this, the marks that all readers share are left to records in flight. */
#define WAITING_MARKS_MAX (MARKS_SHARED_MAX / 3 * 2)

/* ---- Pauses ---- */

static bool is_last(const struct readers_row *row, uint32_t failures, uint64_t asked_ns)
{
	const uint32_t attempts = row->reader.delivery.attempts;
	return attempts != 0 && (failures >= attempts || asked_ns == SERVICE_PAUSE_FINAL);
}

bool retry_is_exhausted(const struct ticket *ticket, const struct readers_row *row)
{
	return is_last(row, marks_failures(row, ticket->offset), ticket->pause_ns);
}

/* Rounded up, with 1 ms more for the part of the clock's current millisecond that has passed. */
static uint64_t pause_ms(const struct readers_row *row, uint32_t failures, uint64_t asked_ns)
{
	const struct service_delivery *delivery = &row->reader.delivery;
	const uint64_t first_ns = delivery->retry_ns != 0 ? delivery->retry_ns : FIRST_NS;
	const uint64_t most_ns = delivery->retry_ns != 0 ? delivery->retry_most_ns : MOST_NS;
	const uint32_t doublings = failures - 1;
	uint64_t pause_ns = doublings < 64 && first_ns <= most_ns >> doublings ? first_ns << doublings : most_ns;
	if (asked_ns != 0 && asked_ns != SERVICE_PAUSE_FINAL)
		pause_ns = asked_ns;
	return is_last(row, failures, asked_ns) ? 0 : (pause_ns - 1) / MS_NS + 2;
}

/* Sets when a ticket that rests is due. */
static void schedule(struct ticket *ticket, const struct readers_row *row, uint64_t failed_ms)
{
	ticket->failed_ms = failed_ms;
	ticket->due_ms = failed_ms + pause_ms(row, ticket->attempt, ticket->pause_ns);
	ticket->queue->due_ms = MIN(ticket->queue->due_ms, ticket->due_ms);
}

void retry_note(struct ticket *ticket, const struct update *update)
{
	const struct queue *queue = ticket->queue;
	const struct readers_row *row = readers_row(&queue->cluster->machine.logs.readers, queue->reader);
	const bool can_set_aside = row != NULL && row->reader.delivery.attempts != 0;
	char reason[SERVICE_FAILURE_SIZE];
	assert(ticket->state == TICKET_OUT);
	ticket->pause_ns = update->pause_ns != SERVICE_PAUSE_FINAL || can_set_aside ? update->pause_ns : 0;
	service_failure_copy(reason, update->reason, update->reason_size);
	free(ticket->reason);
	ticket->reason = reason[0] != '\0' ? strdup(reason) : NULL;
}

void retry_rest(struct ticket *ticket, const struct readers_row *row)
{
	ticket_rest(ticket, 0);
	schedule(ticket, row, cluster_now(ticket->queue->cluster));
}

/* ---- Pauses that this leader has not begun ---- */

/* The failure is older than this term, unless the reader has come back to its workers since. */
static uint64_t restored_failure_ms(const struct cluster *cluster, const struct readers_row *row)
{
	const bool inherited = row->holder == READERS_WORKERS && row->grant != 0 && row->grant <= cluster->ready_entry;
	return inherited ? cluster->queues.dispatch.since_ms : cluster_now(cluster);
}

/* The short default pauses do not begin again. */
static bool pauses_again(const struct readers_row *row, const struct service_mark *mark)
{
	return (row->reader.delivery.retry_ns != 0 || mark->pause_ns != 0) && !MUTANT(PAUSE_FORGOTTEN);
}

uint64_t retry_restored_due_ms(const struct cluster *cluster, const struct readers_row *row,
                               const struct service_mark *mark)
{
	return restored_failure_ms(cluster, row) +
	       (pauses_again(row, mark) ? pause_ms(row, mark->failures, mark->pause_ns) : 0);
}

static bool restore(struct queue *queue, const struct readers_row *row)
{
	for (uint32_t i = 0; i < row->failed_count; i++) {
		const struct marks_failure *failed = &row->failed[i];
		const struct service_mark *mark = &(struct service_mark){failed->offset, 1, failed->failures,
		                                                         failed->pause_ns};
		if (mark->failures == 0 || queue_ticket(queue, mark->offset) != NULL)
			continue;
		const struct update record = {.offset = mark->offset, .attempt = mark->failures};
		struct ticket *ticket = ticket_create(queue, &record);
		if (ticket == NULL)
			return false;
		ticket->pause_ns = mark->pause_ns;
		ticket_rest(ticket, 0);
		if (pauses_again(row, mark))
			schedule(ticket, row, restored_failure_ms(queue->cluster, row));
	}
	return true;
}

bool retry_prepare(struct queue *queue, const struct readers_row *row)
{
	const struct service_delivery *delivery = &row->reader.delivery;
	const bool changed = delivery->retry_ns != queue->retry.first_ns ||
	                     delivery->retry_most_ns != queue->retry.most_ns ||
	                     delivery->attempts != queue->retry.attempts;
	for (uint32_t i = 0; changed && i < queue->count; i++)
		if (queue->window[i]->state == TICKET_RESTING && queue->window[i]->failed_ms != 0)
			schedule(queue->window[i], row, queue->window[i]->failed_ms);
	queue->retry.first_ns = delivery->retry_ns;
	queue->retry.most_ns = delivery->retry_most_ns;
	queue->retry.attempts = delivery->attempts;
	queue->retry.restored = queue->retry.restored || restore(queue, row);
	return queue->retry.restored;
}

/* ---- Going on meanwhile ---- */

uint32_t retry_waiting(const struct queue *queue, const struct readers_row *row)
{
	const struct service_delivery *delivery = &row->reader.delivery;
	if (delivery->in_flight <= 1)
		return 0;
	return delivery->retry_ns != 0 ? queue->counts[TICKET_FAILED] + queue->counts[TICKET_RESTING]
	                               : queue->retry.postponed;
}

bool retry_admits(struct queue *queue, const struct readers_row *row, uint32_t excess, uint64_t now_ms)
{
	const struct cluster *cluster = queue->cluster;
	const bool has_marks = cluster->machine.logs.readers.shared_marks + cluster->queues.dispatch.in_windows <
	                       WAITING_MARKS_MAX;
	const bool freely = has_marks && (excess <= SERVICE_BRAKE_FAILURES || queue->retry.credit > 0);
	if (excess > retry_waiting(queue, row) || (!freely && now_ms < queue->retry.probe_ms))
		return false;
	queue->retry.credit -= queue->retry.credit > 0;
	queue->retry.probe_ms = now_ms + SERVICE_PROBE_MS;
	return true;
}
