/* The grace of a new leader, and rule 3 of locks.h.
 *
 * All holders have the same grant. To revoke it the leader needs a later committed entry, which becomes the next grant
 * and then the floor. If the log has none, it proposes the present floor again to get one. */
#include "cluster/locks/lock_table.h"

static uint64_t floor_of(const struct cluster *cluster)
{
	return cluster->machine.logs.lock_floor;
}

bool lock_floor_is_hidden(const struct cluster *cluster)
{
	return cluster->machine_broken || cluster->machine.logs.lost;
}

static void assert_invariants(const struct cluster *cluster)
{
	const struct lock_floor *floor = &cluster->locks.floor;
	assert(floor->revoked <= floor->grant && floor->grant <= cluster->applied.entry);
	/* The locks that are adopted in the grace have older grants, which must not stay valid after it. */
	assert(!floor->grace || floor->revoked == floor->grant);
}

/* ---- Grants ---- */

bool lock_floor_admits(const struct cluster *cluster, uint64_t grant)
{
	const uint64_t entry = lock_table_salt(cluster, grant);
	return cluster->locks.floor.grace && !lock_floor_is_hidden(cluster) && floor_of(cluster) != 0 &&
	       (entry >= floor_of(cluster) || MUTANT(LOCK_FLOOR_IGNORED)) && entry <= cluster->machine.entry;
}

void lock_floor_revoke(struct cluster *cluster)
{
	struct lock_floor *floor = &cluster->locks.floor;
	floor->revoked = floor->grant;
	assert_invariants(cluster);
}

bool lock_floor_is_high_enough(const struct cluster *cluster)
{
	const struct lock_floor *floor = &cluster->locks.floor;
	return floor->grant != 0 && !floor->grace && floor_of(cluster) > floor->revoked &&
	       !lock_floor_is_hidden(cluster);
}

/* ---- The grace ---- */

void lock_floor_begin(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	const bool inherits = floor_of(cluster) != 0 || lock_floor_is_hidden(cluster);
	locks->floor = (struct lock_floor){.grace = inherits && !MUTANT(LOCK_NO_GRACE)};
	locks->ends.since_ms = cluster_now(cluster);
}

/* Whether the locks of earlier leaders are all known, or their leases are over. */
static bool knows_all(const struct cluster *cluster)
{
	const struct session_table *ends = &cluster->locks.ends;
	return cluster_now(cluster) >= ends->since_ms + session_lease_ms(cluster, ends->kind) ||
	       (!cluster->locks.floor.has_refused && session_grace_is_over(cluster, ends));
}

/* ---- Raising and clearing the floor ---- */

static void regrant(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	assert(cluster->applied.entry > locks->floor.grant);
	locks->floor.grant = cluster->applied.entry;
	for (struct lock_item *item = TAILQ_FIRST(&locks->table.all); item != NULL; item = TAILQ_NEXT(item, link))
		if (lock_item_holds(item))
			lock_table_tell(cluster, item, LOCK_REGRANTED);
}

/* Whether the floor has to rise. Without any locks, the leader clears it instead. */
static bool is_low(const struct cluster *cluster)
{
	const struct locking *locks = &cluster->locks;
	return !locks->floor.grace && floor_of(cluster) <= locks->floor.revoked && !TAILQ_EMPTY(&locks->table.all) &&
	       !lock_floor_is_hidden(cluster);
}

void lock_floor_advance(struct cluster *cluster)
{
	struct lock_floor *floor = &cluster->locks.floor;
	if (floor->grant == 0) {
		regrant(cluster);
		/* The entry that cleared the floor is later than any grant. */
		floor->revoked = floor->grace ? floor->grant : floor->grant - 1;
	}
	/* Once the damage is repaired, a new floor makes the table check its waiters again. */
	if (lock_floor_is_hidden(cluster))
		lock_floor_revoke(cluster);
	floor->grace = floor->grace && !knows_all(cluster);
	if (!TAILQ_EMPTY(&cluster->locks.table.all))
		floor->used_ms = cluster_now(cluster);
	if (is_low(cluster) && floor->grant == floor->revoked && cluster->applied.entry > floor->grant)
		regrant(cluster);
	assert_invariants(cluster);
}

/* Proposes `entry` as the new floor, and returns whether that worked. If not, a later turn tries again. */
static bool propose(struct cluster *cluster, uint64_t entry)
{
	assert(!cluster->locks.floor.grace && (entry != 0 || TAILQ_EMPTY(&cluster->locks.table.all)));
	/* Any user may take locks, and must not use up the disk space that is reserved for trims. */
	int rc = room_admit(cluster, CONTROL_SIZE);
	if (rc == 0)
		rc = propose_control(cluster, &(struct control){.type = CONTROL_LOCK_FLOOR, .offset = entry});
	return propose_check(cluster, rc) == 0;
}

/* Whether to set the floor to 0. That spares the next leader its grace, which matters most when this member restarts.
 * On a full disk, an idle floor stays, to save the entries for clearing it and setting it again. */
static bool should_clear(const struct cluster *cluster)
{
	const struct lock_floor *floor = &cluster->locks.floor;
	return floor_of(cluster) != 0 && !floor->grace && TAILQ_EMPTY(&cluster->locks.table.all) &&
	       (floor_of(cluster) <= floor->revoked || cluster->stopping ||
	        (cluster_now(cluster) >= floor->used_ms + cluster_timeouts_ms(cluster, LOCKS_IDLE) &&
	         !room_is_short(cluster)));
}

void lock_floor_propose(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	if (lock_floor_is_hidden(cluster) || cluster->stopped)
		return;
	if (should_clear(cluster)) {
		if (propose(cluster, 0))
			lock_floor_revoke(cluster);
	} else if (is_low(cluster) && locks->floor.grant == locks->floor.revoked) {
		if (cluster->machine.entry == locks->floor.grant)
			propose(cluster, floor_of(cluster));
	} else if (is_low(cluster) && propose(cluster, locks->floor.grant)) {
		for (struct lock_item *item = TAILQ_FIRST(&locks->table.all); item != NULL;
		     item = TAILQ_NEXT(item, link))
			lock_table_touch(&locks->table, item->queue);
		cluster->host->wake_soon(cluster->host);
	}
}
