/* All work that the member does because time has passed.
 *
 * Periodic work is a row of `timers`. While any row's condition holds, the member ticks every CHECK_MS: it runs all
 * rows in order, and then cluster_advance. Otherwise it sleeps, as an idle cluster of one does. So a row's work must be
 * harmless at any time, and its condition must hold whenever the work has a deadline to watch. */
#include "cluster/state.h"

/* ---- Conditions ---- */

/* The condition for periodic work that needs no tick of its own, and only runs when other work causes one. */
static bool never(const struct cluster *cluster)
{
	return false;
}

static bool has_others(const struct cluster *cluster)
{
	return !cluster_alone(cluster);
}

static bool has_appends(const struct cluster *cluster)
{
	return !append_idle(cluster);
}

static bool has_commands(const struct cluster *cluster)
{
	return !request_idle(cluster);
}

static bool is_joining(const struct cluster *cluster)
{
	return cluster->members.join_at != 0;
}

/* Whether progress must be watched: disk work that could hang is running, or the member is behind the leader. */
static bool may_stall(const struct cluster *cluster)
{
	return cluster->writer.since_ms != 0 || cluster->chores.out || cluster->reads_out > 0 ||
	       !progress_keeps_up(cluster);
}

static bool is_refreshing(const struct cluster *cluster)
{
	return cluster->service.rounds.running;
}

static bool awaits_reclaim(const struct cluster *cluster)
{
	return cluster->storage.reclaim.due_ms != 0;
}

/* ---- Work ---- */

/* The empty work of a row that only needs the wake-up, because cluster_advance does the work after every tick. */
static void in_the_turn(struct cluster *cluster)
{
}

static void expire_lookups(struct cluster *cluster)
{
	lookup_expire(cluster, cluster_now(cluster));
}

static void expire_commands(struct cluster *cluster)
{
	ask_expire(cluster, cluster_now(cluster));
}

static void report_progress(struct cluster *cluster)
{
	progress_look(cluster, cluster->due.repeats);
}

/* Resends the messages that may have been lost, once per election timeout. */
static void repeat(struct cluster *cluster)
{
	if (!cluster->due.repeats)
		return;
	ask_repeat(cluster, cluster_now(cluster));
	forward_repeat(cluster);
	echo_repeat(cluster);
	members_tell_spares(cluster);
}

/* Makes a row of `timers`. As a macro it rejects a row that lacks its condition or its work. */
#define TIMER(condition, work)                                                                                         \
	{                                                                                                              \
		.wanted = (condition), .tick = (work)                                                                  \
	}

static const struct periodic_work {
	bool (*wanted)(const struct cluster *cluster);
	void (*tick)(struct cluster *cluster);
} timers[] = {
	TIMER(never, expire_lookups),
	TIMER(has_appends, append_expire),
	TIMER(has_commands, expire_commands),
	TIMER(has_others, cluster_retry_barrier),
	TIMER(is_joining, bootstrap_look),
	TIMER(is_joining, join_look),
	TIMER(stray_listens, stray_look),
	TIMER(probation_on, probation_look),
	TIMER(has_others, members_look),
	TIMER(may_stall, report_progress),
	TIMER(has_others, presence_look),
	TIMER(never, clock_look),
	TIMER(has_others, clock_compare),
	TIMER(has_others, broker_look),
	TIMER(expiry_wanted, expiry_look),
	TIMER(excess_wanted, excess_look),
	TIMER(keys_busy, keys_look),
	TIMER(queues_busy, queues_look),
	TIMER(hold_any, hold_look),
	TIMER(locking_busy, locking_look),
	TIMER(groups_busy, groups_look),
	TIMER(skipped_busy, skipped_look),
	TIMER(has_others, receive_held),
	TIMER(never, entries_report_trim),
	TIMER(has_others, mend_look),
	TIMER(disk_lacks_room, chore_look),
	TIMER(has_others, echo_look),
	TIMER(has_others, repeat),
	TIMER(ids_busy, in_the_turn),
	TIMER(is_refreshing, in_the_turn),
	TIMER(awaits_reclaim, in_the_turn),
};

#define TIMERS (sizeof timers / sizeof timers[0])

void timers_tick(struct cluster *cluster, uint64_t now_ms)
{
	struct due *due = &cluster->due;
	if (due->check_at == 0 || now_ms < due->check_at)
		return;
	progress_ticked(cluster, now_ms - due->check_at);
	ids_are_stale(cluster);
	due->stood_ms = cluster_stood_ms(cluster);
	due->check_at = 0;
	due->repeats = now_ms >= due->repeat_at;
	if (due->repeats)
		due->repeat_at = now_ms + cluster->election_ms;
	for (size_t i = 0; i < TIMERS && cluster->failure == 0; i++)
		timers[i].tick(cluster);
}

/* Returns the earlier of two times, and ignores other_ms if it is 0. */
static uint64_t earlier(uint64_t at_ms, uint64_t other_ms)
{
	return other_ms != 0 && other_ms < at_ms ? other_ms : at_ms;
}

/* Returns the earliest deadline that is too precise to wait for the periodic tick. */
static uint64_t first_due_ms(const struct cluster *cluster, uint64_t now_ms)
{
	const struct peers *peers = &cluster->peers;
	uint64_t at_ms = earlier(core_timeout_at(cluster->core), cluster->due.idle_at);
	at_ms = earlier(at_ms, peers->announce.due_ms);
	at_ms = earlier(at_ms, peers->spacing.due_ms);
	at_ms = earlier(at_ms, peers->refresh.due_ms);
	/* The deadlines of pacing and scrubbing are not cleared when they pass, so ignore those in the past. */
	at_ms = earlier(at_ms, peers->pace.due_ms > now_ms ? peers->pace.due_ms : 0);
	return earlier(at_ms, cluster->scrub.due_ms > now_ms ? cluster->scrub.due_ms : 0);
}

void timers_arm(struct cluster *cluster)
{
	struct due *due = &cluster->due;
	const uint64_t now_ms = cluster_now(cluster);
	for (size_t i = 0; i < TIMERS && due->check_at == 0; i++)
		if (timers[i].wanted(cluster))
			due->check_at = now_ms + CHECK_MS;
	const uint64_t at_ms = earlier(first_due_ms(cluster, now_ms), due->check_at);
	if (at_ms == due->woken_at)
		return;
	due->woken_at = at_ms;
	cluster->host->wake_at(cluster->host, at_ms);
}
