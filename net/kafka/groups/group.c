#include "net/kafka/groups/group_private.h"

#include "base/state/state.h"
#include "net/kafka/codes.h"

#include <stdlib.h>
#include <string.h>

/* ---- Members ---- */

static void note_change(struct group_table *table, struct group *group)
{
	group->unsaved = table->unsaved = true;
}

/* Answers the member's waiter, if it has one, and then restarts its session timeout. */
static void answer(struct group_table *table, const struct group *group, struct group_member *member, int16_t code,
                   uint64_t now_ms)
{
	void *waiter = member->waiter;
	if (waiter == NULL)
		return;
	assert(code != KAFKA_OK || group->state != GROUP_GATHERING);
	member->waiter = NULL;
	member->heard_ms = now_ms;
	member->fresh = member->fresh && code != KAFKA_OK;
	table->answer(waiter, code, code == KAFKA_OK ? group : NULL, code == KAFKA_OK ? member : NULL);
}

/* The caller must then call `advance`, or free the group. */
static void remove_member(struct group_table *table, struct group *group, struct group_member *member, int16_t code)
{
	if (!member->fresh)
		note_change(table, group);
	answer(table, group, member, code, 0);
	group_remove_member(table, group, member);
}

/* ---- Rebalances ---- */

/* Each move answers all waiters: with success, or with an error if a rebalance begins. */
static void move(struct group_table *table, struct group *group, enum group_state next, uint64_t now_ms)
{
	static const uint32_t moves[] = {
		[GROUP_GATHERING] = STATE(GROUP_SYNCING),
		[GROUP_SYNCING] = STATE(GROUP_GATHERING) | STATE(GROUP_STABLE),
		[GROUP_STABLE] = STATE(GROUP_GATHERING) | STATE(GROUP_REASSIGNING),
		[GROUP_RESUMED] = STATE(GROUP_GATHERING) | STATE(GROUP_REASSIGNING),
		[GROUP_REASSIGNING] = STATE(GROUP_GATHERING) | STATE(GROUP_STABLE),
	};
	const int16_t code = next == GROUP_GATHERING ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_OK;
	if (group_phase(next) != group_phase(group->state))
		note_change(table, group);
	STATE_MOVE(moves, group->state, next);
	group->since_ms = now_ms;
	group->returned = false;
	for (uint32_t i = 0; i < group->count; i++) {
		answer(table, group, group->members[i], code, now_ms);
		if (next == GROUP_GATHERING)
			group_drop_assignment(table, group->members[i]);
	}
	group_check(group);
}

static void rebalance(struct group_table *table, struct group *group, uint64_t now_ms)
{
	if (group->state != GROUP_GATHERING)
		move(table, group, GROUP_GATHERING, now_ms);
}

static bool is_overdue(const struct group *group, uint64_t now_ms)
{
	for (uint32_t i = 0; i < group->count; i++)
		if (now_ms < group->since_ms + group->members[i]->rebalance_ms)
			return false;
	return group_phase(group->state) != GROUP_STABLE;
}

/* Whether a gathering group may start its next generation. After the rebalance timeout it does so without the absent
 * static members. The first member in the list that has joined becomes the leader. */
static bool close_gathering(struct group *group, uint64_t now_ms)
{
	const bool overdue = is_overdue(group, now_ms);
	uint32_t first = group->count;
	for (uint32_t i = group->count; i > 0; i--) {
		if (group->members[i - 1]->waiter != NULL)
			first = i - 1;
		else if (!overdue || group->members[i - 1]->instance[0] == '\0')
			return false;
	}
	if (first == group->count) {
		group->since_ms = now_ms; /* all members are absent, and may return together */
		return false;
	}
	struct group_member *const leader = group->members[first];
	group->members[first] = group->members[0];
	group->members[0] = leader;
	return true;
}

/* Frees a group without members, and begins the next generation of one whose members have joined. */
static void advance(struct group_table *table, struct group *group, uint64_t now_ms)
{
	if (group->count == 0) {
		group_remove(table, group);
		return;
	}
	const bool too_early = group->generation == 0 && now_ms < group->since_ms + GROUP_FIRST_GATHER_MS;
	if (group->state == GROUP_GATHERING && !too_early && close_gathering(group, now_ms)) {
		group->generation = group->generation % INT32_MAX + 1;
		group->protocol = group_choose_protocol(group);
		move(table, group, GROUP_SYNCING, now_ms);
	}
	group_check_at_rest(group);
}

/* Removes the members that have timed out. A static member goes only when its session ends, not for missing a
 * rebalance. */
static void expire(struct group_table *table, struct group *group, uint64_t now_ms)
{
	const uint32_t count = group->count;
	const bool overdue = is_overdue(group, now_ms);
	for (uint32_t i = count; i > 0; i--) {
		struct group_member *member = group->members[i - 1];
		const bool late = overdue && member->instance[0] == '\0';
		if (member->waiter == NULL && (late || now_ms >= member->heard_ms + member->session_ms))
			remove_member(table, group, member, KAFKA_UNKNOWN_MEMBER_ID);
	}
	if (group->count < count || overdue)
		rebalance(table, group, now_ms);
	advance(table, group, now_ms);
}

void group_tick(struct group_table *table, uint64_t now_ms)
{
	for (uint32_t i = table->count; i > 0; i--)
		expire(table, table->groups[i - 1], now_ms);
	group_check_totals(table);
}

void group_clear(struct group_table *table)
{
	while (table->count > 0) {
		struct group *group = table->groups[table->count - 1];
		while (group->count > 0)
			remove_member(table, group, group->members[group->count - 1], KAFKA_NOT_COORDINATOR);
		group_remove(table, group);
	}
}

/* ---- Joining ---- */

/* Handles a join of a new or known member, which takes ownership of `protocols`. */
static void enter(struct group_table *table, struct group *group, struct group_member *member,
                  const struct group_join *join, struct group_item *protocols, void *waiter, uint64_t now_ms)
{
	/* A member repeats its join if it lost the answer. A leader joins to force a new assignment, but some clients
	 * also join whenever the coordinator changes. The leader's assignments will show which case this is. */
	const bool leads = member == group->members[0];
	const bool repeats = group_offers_the_same(member, join) && group->state != GROUP_GATHERING &&
	                     !(leads && group->state == GROUP_STABLE);
	answer(table, group, member, KAFKA_REBALANCE_IN_PROGRESS, now_ms);
	if (!repeats)
		rebalance(table, group, now_ms);
	else if (leads && group->state == GROUP_RESUMED)
		move(table, group, GROUP_REASSIGNING, now_ms);
	/* The member may first have joined with a version that has no instance ids. */
	if (!member->fresh && group_find_instance(group, join->instance) == NULL && join->instance != NULL)
		note_change(table, group);
	group_offer(table, member, join, protocols);
	member->waiter = waiter;
	if (repeats)
		answer(table, group, member, KAFKA_OK, now_ms);
}

/* A new process takes a static member's place. A leader still assigns, because only then does its client watch the
 * topics for new partitions. */
static void replace(struct group_table *table, struct group *group, struct group_member *member,
                    const struct group_join *join, struct group_item *protocols, void *waiter, uint64_t now_ms)
{
	const bool resumes = group_phase(group->state) == GROUP_STABLE && group_wants_the_same(member, join);
	const bool leads = resumes && member == group->members[0];
	answer(table, group, member, KAFKA_FENCED_INSTANCE_ID, now_ms);
	group_rename_member(table, member, join);
	note_change(table, group);
	if (!resumes)
		rebalance(table, group, now_ms);
	else if (leads && group->state != GROUP_REASSIGNING)
		move(table, group, GROUP_REASSIGNING, now_ms);
	group->returned = group->returned || leads;
	group_offer(table, member, join, protocols);
	member->waiter = waiter;
	if (resumes)
		answer(table, group, member, KAFKA_OK, now_ms);
}

void group_join(struct group_table *table, const struct group_join *join, void *waiter, uint64_t now_ms)
{
	struct group *group = group_find(table, join->name);
	struct group_member *member = group_find_instance(group, join->instance);
	const bool is_new = join->member[0] == '\0', replaces = is_new && member != NULL;
	int16_t code = KAFKA_OK;
	if (!is_new)
		code = group_identify(group, join->member, join->instance, &member);
	if (code == KAFKA_OK)
		code = group_judge_join(table, group, member, join);
	if (code != KAFKA_OK) {
		table->answer(waiter, code, NULL, NULL);
		return;
	}
	struct group_item *protocols = group_copy_protocols(join);
	if (protocols != NULL && group == NULL)
		group = group_add(table, join, now_ms);
	if (protocols != NULL && group != NULL && member == NULL)
		member = group_add_member(table, group, join);
	if (protocols != NULL && member != NULL) {
		(replaces ? replace : enter)(table, group, member, join, protocols, waiter, now_ms);
	} else {
		free(protocols);
		table->answer(waiter, KAFKA_COORDINATOR_NOT_AVAILABLE, NULL, NULL);
	}
	if (group != NULL)
		advance(table, group, now_ms);
}

void group_abandon(struct group_table *table, const char *name, void *waiter, uint64_t now_ms)
{
	struct group *group = group_find(table, name);
	for (uint32_t i = 0; group != NULL && i < group->count; i++) {
		struct group_member *member = group->members[i];
		if (member->waiter != waiter)
			continue;
		answer(table, group, member, KAFKA_NOT_COORDINATOR, now_ms);
		/* The client never learned this member's id, so it cannot return. */
		if (member->fresh)
			remove_member(table, group, member, KAFKA_NOT_COORDINATOR);
		advance(table, group, now_ms);
		return;
	}
}

/* ---- Members' other requests ---- */

/* Finds the claimed member, checks its generation, and restarts its session timeout. Refuses in the state `busy`. */
static int16_t hear(const struct group *group, struct group_claim claim, enum group_state busy, uint64_t now_ms,
                    struct group_member **member)
{
	const int16_t code = group_identify(group, claim.member, claim.instance, member);
	if (*member == NULL)
		return code;
	if (claim.generation != group->generation)
		return KAFKA_ILLEGAL_GENERATION;
	(*member)->heard_ms = now_ms;
	return group->state == busy ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_OK;
}

/* Members that the leader leaves out get an empty assignment, and ids that are unknown are ignored. */
static int16_t assign(struct group_table *table, struct group *group, const struct group_item *assignments,
                      uint32_t count)
{
	if (count > GROUP_MEMBERS_MAX)
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	for (uint32_t i = 0; i < count; i++) {
		struct group_member *member = group_find_member(group, assignments[i].name);
		const struct service_bytes from = assignments[i].data;
		if (member == NULL || from.size == 0)
			continue;
		const int16_t code = group_assign(table, member, from);
		if (code != KAFKA_OK)
			return code;
	}
	return KAFKA_OK;
}

static bool has_as_many_partitions(const struct group *group, const struct group_item *assignments, uint32_t count)
{
	size_t own = 0, other = 0;
	for (uint32_t i = 0; i < group->count; i++)
		own += group_count_partitions(group->members[i]->assignment);
	for (uint32_t i = 0; i < count; i++)
		other += group_count_partitions(assignments[i].data);
	return own == other;
}

/* Accepts the members' current assignments, or, from a returning static leader, others with as many partitions. */
static int16_t reassign(const struct group *group, const struct group_item *assignments, uint32_t count)
{
	if (count > GROUP_MEMBERS_MAX)
		return KAFKA_REBALANCE_IN_PROGRESS;
	if (group->returned && strcmp(group->protocol_type, GROUP_CONSUMER) == 0)
		return has_as_many_partitions(group, assignments, count) ? KAFKA_OK : KAFKA_REBALANCE_IN_PROGRESS;
	for (uint32_t i = 0; i < group->count; i++) {
		const struct service_bytes own = group->members[i]->assignment;
		struct service_bytes other = {0};
		for (uint32_t k = 0; k < count; k++)
			if (assignments[k].data.size > 0 && strcmp(assignments[k].name, group->members[i]->id) == 0)
				other = assignments[k].data;
		if (own.size != other.size || (own.size > 0 && memcmp(own.data, other.data, own.size) != 0))
			return KAFKA_REBALANCE_IN_PROGRESS;
	}
	return KAFKA_OK;
}

void group_sync(struct group_table *table, struct group_claim claim, const struct group_item *assignments,
                uint32_t count, void *waiter, uint64_t now_ms)
{
	struct group *group = group_find(table, claim.name);
	struct group_member *member;
	int16_t code = hear(group, claim, GROUP_GATHERING, now_ms, &member);
	const bool assigns = code == KAFKA_OK && member == group->members[0] &&
	                     (group->state == GROUP_SYNCING || group->state == GROUP_REASSIGNING);
	if (assigns && group->state == GROUP_SYNCING)
		code = assign(table, group, assignments, count);
	else if (assigns)
		code = reassign(group, assignments, count);
	if (assigns && code != KAFKA_OK)
		rebalance(table, group, now_ms);
	if (code != KAFKA_OK) {
		table->answer(waiter, code, NULL, NULL);
		return;
	}
	answer(table, group, member, KAFKA_REBALANCE_IN_PROGRESS, now_ms);
	member->waiter = waiter;
	if (assigns)
		move(table, group, GROUP_STABLE, now_ms);
	else if (group_phase(group->state) == GROUP_STABLE)
		answer(table, group, member, KAFKA_OK, now_ms);
	group_check_at_rest(group);
}

int16_t group_heartbeat(struct group_table *table, struct group_claim claim, uint64_t now_ms)
{
	struct group_member *member;
	return hear(group_find(table, claim.name), claim, GROUP_GATHERING, now_ms, &member);
}

int16_t group_leave(struct group_table *table, struct group_claim claim, uint64_t now_ms)
{
	struct group *group = group_find(table, claim.name);
	struct group_member *member = group_find_instance(group, claim.instance);
	int16_t code = KAFKA_UNKNOWN_MEMBER_ID;
	if (claim.member[0] != '\0')
		code = group_identify(group, claim.member, claim.instance, &member);
	if (member == NULL)
		return code;
	remove_member(table, group, member, KAFKA_UNKNOWN_MEMBER_ID);
	rebalance(table, group, now_ms);
	advance(table, group, now_ms);
	return KAFKA_OK;
}

int16_t group_admit_commit(struct group_table *table, struct group_claim claim, uint64_t now_ms)
{
	const struct group *group = group_find(table, claim.name);
	struct group_member *member;
	if (group == NULL)
		return claim.generation < 0 ? KAFKA_OK : KAFKA_UNKNOWN_MEMBER_ID;
	/* While the group gathers, members commit their offsets before they give up their partitions. */
	return hear(group, claim, GROUP_SYNCING, now_ms, &member);
}
