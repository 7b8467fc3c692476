/* Acknowledgements and failed attempts gather while a round is on its way to disk, as appends do, and make one entry. */
#include "cluster/queue/ticket.h"

#include <errno.h>

#define FULL_MS 200u /* between two entries while room is scarce */
#define DELAY_MS 100u /* after the first failed attempt; it doubles with each */
#define DELAY_MAX_MS 30000u

bool settle_control(struct cluster *cluster, const struct control *control)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (room_is_scarce(cluster)) {
		const uint64_t now_ms = cluster_now(cluster);
		if (now_ms < dispatch->full_ms)
			return false;
		dispatch->full_ms = now_ms + FULL_MS;
	}
	if (room_admit(cluster, CONTROL_SIZE + (uint32_t)control->value_size) != 0)
		return false;
	const int rc = command_propose(cluster, control);
	if (rc == -ENOMEM || rc == -ENOTRECOVERABLE)
		cluster_check(cluster, rc, "an entry could not be proposed");
	if (rc == 0)
		cluster->host->wake_soon(cluster->host);
	return rc == 0;
}

static uint64_t delay_ms(uint32_t failures)
{
	const uint64_t doubled = (uint64_t)DELAY_MS << (failures < 32 ? failures - 1 : 32);
	return doubled < DELAY_MAX_MS ? doubled : DELAY_MAX_MS;
}

/* The ticket's change is in the last entry. */
static void proposed(struct cluster *cluster, struct ticket *ticket)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, ticket->queue->reader);
	if (ticket->stage == TICKET_FAILED) {
		ticket_rest(ticket, aside_is_due(row, ticket->note.offset) ? 0 : delay_ms(ticket->note.attempt));
	} else if (marks_is_handled(row, ticket->note.offset)) {
		ticket->entry = cluster->machine.entry;
		ticket_move(ticket, TICKET_PROPOSED);
	} else {
		/* A record that was reclaimed has found no room among the marks: the next look tries again. */
		ticket_unlist(ticket);
	}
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
		if (queue_refresh(queue) == NULL)
			ticket_unlist(ticket);
		else if (queue->count == count)
			kept = ticket;
	}
}

void settle_propose(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	if (TAILQ_EMPTY(&dispatch->pending) || !queue_leads(cluster) || cluster->machine.logs.lost)
		return;
	struct marks_change changes[MARKS_CHANGES_MAX];
	size_t count = 0;
	refresh_pending(dispatch);
	for (const struct ticket *ticket = TAILQ_FIRST(&dispatch->pending); ticket != NULL && count < MARKS_CHANGES_MAX;
	     ticket = TAILQ_NEXT(ticket, link))
		changes[count++] = marks_swap((struct marks_change){
			ticket->queue->reader, ticket->stage == TICKET_FAILED ? ticket->note.attempt : 0,
			ticket->note.offset});
	const struct control control = {.type = CONTROL_MARKS, .value = changes, .value_size = count * sizeof *changes};
	if (count == 0 || !settle_control(cluster, &control))
		return;
	for (; count > 0; count--)
		proposed(cluster, TAILQ_FIRST(&dispatch->pending));
}

void settle_answer(struct cluster *cluster)
{
	for (struct ticket *ticket = TAILQ_FIRST(&cluster->queues.dispatch.proposed), *next;
	     ticket != NULL && ticket->entry <= cluster->applied.entry; ticket = next) {
		next = TAILQ_NEXT(ticket, link);
		if (ticket->aside)
			aside_done(ticket);
		queue_touch(ticket->queue);
		ticket_end(ticket, ticket->note.status);
	}
}
