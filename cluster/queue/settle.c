/* Acknowledgements and failed attempts accumulate while the disk syncs, as appends do. They then share one entry of
 * marks, and one entry of slips (agenda.h). */
#include "cluster/queue/ticket.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <string.h>

#define FULL_MS 200u       /* the least time between two entries while the disks are nearly out of reserve */
#define COMPLAIN_MS 60000u /* the least time between two pause_not_stored events */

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

/* Advances a ticket whose outcome was just proposed. An acknowledgement that found no free mark is retried later. */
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

/* Before their outcomes are proposed, drops the pending tickets that a move, a trim or a removal has made obsolete. */
static void refresh_pending(struct dispatch *dispatch)
{
	struct ticket *valid = NULL;
	for (;;) {
		struct ticket *ticket = valid == NULL ? TAILQ_FIRST(&dispatch->pending) : TAILQ_NEXT(valid, link);
		if (ticket == NULL)
			return;
		struct queue *queue = ticket->queue;
		const uint32_t count = queue->count;
		/* Refreshing a queue a second time ends no tickets, so `valid` and the tickets before it remain. */
		const bool removed = queue_refresh(queue) == NULL;
		if (removed && ticket->state == TICKET_FAILED) {
			sessions_answer(ticket, -ECANCELED);
			ticket_rest(ticket, NULL);
		} else if (removed) {
			ticket_move(ticket, TICKET_DEFERRED);
		} else if (queue->count == count) {
			valid = ticket;
		}
	}
}

/* If a pending ticket has a pause (a `release TIME` with puts_off, else a failure), raises the cluster's level to store
 * it, and returns whether that worked. While an old member prevents it, pauses stay in memory. */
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

/* Handles each `release TIME` that no agenda could store. It stays in memory only, and the worker gets an error. */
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
	/* Delay the answers until the last of these entries, so that a worker then sees up-to-date counts of jobs. */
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
