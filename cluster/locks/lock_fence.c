/* SERVICE_FENCE: the leader issues fencing tokens.
 *
 * Tokens share the replicated counter of producers' ids (machine/producers.h), which never falls, and jumps to the time
 * of day if that is higher. So only a restore or a recovery, which lose the counter, make tokens depend on a clock. A
 * leader reserves a range with one entry, and then needs no disk. Tokens rise from holder to holder for three reasons:
 *
 * 1. The leader checks that the lock is held in the step that takes the next token of its range.
 * 2. It answers only after that range is committed, so the range of every later leader is higher.
 * 3. It answers only after a majority has confirmed its term. Otherwise a deposed leader could give a low token to a
 *    lock that it still lists, and that a later leader has granted after somebody else's. */
#include "cluster/locks/lock_table.h"

#include <errno.h>

/* Tokens in a range. It is a millisecond of the clock, so the counter does not run ahead of the time of day. */
#define RANGE_SIZE (1U << 20)

static int reserve_range(struct cluster *cluster)
{
	const struct producers *counter = &cluster->machine.producers;
	const uint64_t time_ns = cluster->host->time_ns(cluster->host);
	const uint64_t first = producers_free_id(counter, time_ns, 0);
	const struct control control = {.type = CONTROL_PRODUCER, .producer = first + RANGE_SIZE - 1};
	if (first == 0 || !producers_can_issue(counter, control.producer))
		return -EMLINK;
	/* Any user may take locks, and must not use up the disk space that is reserved for trims. */
	int rc = room_admit(cluster, CONTROL_SIZE);
	if (rc == 0)
		rc = propose_control(cluster, &control);
	if (rc == 0)
		cluster->locks.fences = (struct lock_fences){.next = MUTANT(FENCE_BY_CLOCK) ? time_ns : first,
		                                             .end = first + RANGE_SIZE,
		                                             .entry = cluster->machine.entry};
	return rc;
}

int lock_fence_take(struct cluster *cluster, const struct control *control, struct request *request)
{
	struct lock_fences *fences = &cluster->locks.fences;
	if (lock_floor_is_hidden(cluster)) /* the damage may hide the counter, too */
		return -EUCLEAN;
	if (lock_leader_holds(cluster, control->token, control->log)) {
		const int rc = fences->next == fences->end ? reserve_range(cluster) : 0;
		if (rc != 0)
			return rc;
		request->value = fences->next++;
		request->entry = fences->entry;
	} else if (cluster->locks.floor.grace || !lock_leader_leads(cluster)) {
		return VERDICT_IGNORE; /* the holder may yet resume its lock, and the sender repeats the request */
	} else {
		request->status = -ENOLCK;
	}
	if (MUTANT(FENCE_UNCONFIRMED))
		return 0;
	echo_ask(cluster, request);
	return VERDICT_ANSWERED;
}
