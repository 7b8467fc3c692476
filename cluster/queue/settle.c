/* Acknowledgements and failed attempts gather while a round is on its way to disk, as appends do, and make one
 * entry of marks and one of slips. */
#include "cluster/queue/ticket.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <string.h>

#define FULL_MS 200u       /* between two entries while room is scarce */
#define COMPLAIN_MS 60000u /* between two events */

bool settle_control(struct cluster *cluster, const struct control *control)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (room_is_scarce(cluster)) {
		const uint64_t now_ms = cluster_now(cluster);
		if (now_ms < dispatch->full_ms)
			return false;
		dispatch->full_ms = now_ms + FULL_MS;
	}
	return propose_own(cluster, control, (uint32_t)control->value_size) == 0;
}

/* The ticket's change is in the last entry. It has had no effect if an adopted record found no room among the marks. */
static void proposed(struct cluster *cluster, struct ticket *ticket)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, ticket->queue->reader);
	if (ticket->state != TICKET_FAILED) {
		ticket_move(ticket, marks_is_handled(row, ticket->offset) ? TICKET_PROPOSED : TICKET_DEFERRED);
		return;
	}
	const struct job job = retry_job_of_ticket(ticket);
	sessions_promise(ticket);
	ticket_rest(ticket, &job);
}

/* Drops the pending tickets that entries have overtaken. */
static void refresh_pending(struct dispatch *dispatch)
{
	struct ticket *kept = NULL;
	for (;;) {
		struct ticket *ticket = kept == NULL ? TAILQ_FIRST(&dispatch->pending) : TAILQ_NEXT(kept, link);
		if (ticket == NULL)
			return;
		struct queue *queue = ticket->queue;
		const uint32_t count = queue->count;
		/* A second refresh of a queue changes nothing, so the ones that were kept stay. */
		const bool removed = queue_refresh(queue) == NULL;
		if (removed && ticket->state == TICKET_FAILED) {
			sessions_answer(ticket, -ECANCELED);
			ticket_rest(ticket, NULL);
		} else if (removed) {
			ticket_move(ticket, TICKET_DEFERRED);
		} else if (queue->count == count) {
			kept = ticket;
		}
	}
}

/* Raises the level for the workers' pauses, if there are any. While a member prevents that, they stay in this leader's
 * memory. True if the cluster can store them. */
static bool stores_pauses(struct cluster *cluster, bool puts_off)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct ticket *ticket = TAILQ_FIRST(&dispatch->pending);
	uint64_t old_member = 0;
	while (ticket != NULL &&
	       (ticket->state != TICKET_FAILED || ticket->pause_ns == 0 || ticket->puts_off != puts_off))
		ticket = TAILQ_NEXT(ticket, link);
	if (ticket == NULL || MUTANT(PAUSE_NOT_STORED))
		return false;
	const int rc = propose_level(cluster, puts_off ? SERVICE_AGENDA_LEVEL : SERVICE_JOBS_LEVEL, &old_member);
	propose_check(cluster, rc);
	if (rc == -EPROTONOSUPPORT && observe_limit_allows(&dispatch->level_event, cluster_now(cluster), COMPLAIN_MS)) {
		observe_event(OBSERVE_WARNING, "pause_not_stored", OBSERVE_NUMBER("member", old_member));
	}
	return rc == 0;
}

/* No mark can say `release TIME`. Without a slip only this leader remembers it, and the worker learns that. */
static void put_off_unsaved(struct cluster *cluster)
{
	const int status = cluster->machine.logs.level < SERVICE_AGENDA_LEVEL ? -EPROTONOSUPPORT : -ENOSPC;
	for (struct ticket *ticket = TAILQ_FIRST(&cluster->queues.dispatch.pending), *next; ticket != NULL;
	     ticket = next) {
		next = TAILQ_NEXT(ticket, link);
		if (ticket->state != TICKET_FAILED || !ticket->puts_off)
			continue;
		const struct job job = retry_job_of_ticket(ticket);
		sessions_answer(ticket, cluster->failure == 0 ? status : -ETIMEDOUT);
		ticket_rest(ticket, &job);
	}
}

static void propose_marks(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	unsigned char rows[SERVICE_VALUE_SIZE_MAX];
	size_t count = 0;
	const bool pauses = stores_pauses(cluster, false);
	const size_t size = pauses ? CONTROL_OUTCOME_SIZE : CONTROL_MARK_SIZE;
	for (const struct ticket *ticket = TAILQ_FIRST(&dispatch->pending);
	     ticket != NULL && count < sizeof rows / size && cluster->failure == 0; ticket = TAILQ_NEXT(ticket, link)) {
		const bool failed = ticket->state == TICKET_FAILED;
		const struct marks_change change = marks_swap(
			(struct marks_change){ticket->queue->reader, failed ? ticket->attempt : 0, ticket->offset,
		                              failed ? ticket->pause_ns : 0});
		memcpy(rows + count++ * size, &change, size);
	}
	const struct control control = {pauses ? CONTROL_OUTCOMES : CONTROL_MARKS, .value = rows,
	                                .value_size = count * size};
	if (count == 0 || !settle_control(cluster, &control))
		return;
	for (; count > 0; count--)
		proposed(cluster, TAILQ_FIRST(&dispatch->pending));
}

void settle_propose(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const uint64_t before = cluster->machine.entry;
	if ((TAILQ_EMPTY(&dispatch->pending) && TAILQ_EMPTY(&dispatch->revised)) || !queue_leads(cluster) ||
	    cluster->machine.logs.lost)
		return;
	refresh_pending(dispatch);
	stores_pauses(cluster, true);
	slips_save_failures(cluster);
	put_off_unsaved(cluster);
	propose_marks(cluster);
	slips_publish(cluster, true);
	/* A worker that has its answer finds the reader's figures up to date. */
	for (struct ticket *ticket = TAILQ_LAST(&dispatch->proposed, ticket_list);
	     ticket != NULL && ticket->entry > before; ticket = TAILQ_PREV(ticket, ticket_list, link))
		ticket->entry = cluster->machine.entry;
}

void settle_answer(struct cluster *cluster)
{
	for (struct ticket *ticket = TAILQ_FIRST(&cluster->queues.dispatch.proposed), *next;
	     ticket != NULL && ticket->entry <= cluster->applied.entry; ticket = next) {
		next = TAILQ_NEXT(ticket, link);
		if (ticket->state == TICKET_SET_ASIDE)
			aside_done(ticket);
		queue_touch(ticket->queue);
		ticket_end(ticket, ticket->status);
	}
}
