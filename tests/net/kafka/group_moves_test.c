/* Random requests at a group, from clients that keep to no protocol. They must reach every move and no assertion. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/state/state.h"
#include "net/kafka/codes.h"
#include "net/kafka/groups/group.h"
#include "tests/disk/dice.h"

#define STEPS 200000
#define CLIENTS 6
#define SESSION_MS 10000

static struct group_table table;
static struct dice dice;
static uint64_t now_ms;

static uint32_t below(uint32_t limit)
{
	return (uint32_t)(dice_next(&dice) % limit);
}

/* A waiter is a flag that is set while its request has no answer. */
static void on_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member)
{
	bool *waits = waiter;
	assert_true(*waits);
	*waits = false;
	if (code == KAFKA_OK)
		assert_non_null(group_metadata(group, member));
}

/* The next coordinator loads the roster. Some rosters are well formed, but no coordinator would have written them. */
static void fail_over(struct group group)
{
	struct service_bytes roster;
	if (below(4) == 0) {
		group.state = (enum group_state)below(GROUP_STABLE + 1);
		group.generation = below(2) == 0 ? INT32_MAX : 1;
	}
	assert_int_equal(group_encode(&group, &roster), 0);
	group_clear(&table);
	table.term++;
	if (roster.size > 0)
		assert_int_equal(group_decode(&table, "g", roster, now_ms), 0);
	free((void *)roster.data);
}

static void send_join(struct group_claim claim, bool *waits)
{
	static const struct group_item protocols[] = {{"r"}, {"s"}, {"r", {"x", 1}}, {"t"}};
	const uint32_t first = below(5) == 0 ? below(4) : 0;
	const struct group_join join = {.name = "g",
	                                .member = claim.member,
	                                .instance = claim.instance,
	                                .client_id = "c",
	                                .host = "h",
	                                .protocol_type = "consumer",
	                                .session_ms = SESSION_MS,
	                                .rebalance_ms = (int32_t)below(3 * SESSION_MS) - SESSION_MS,
	                                .protocols = protocols + first,
	                                .protocol_count = below(5) == 0 ? below(5 - first) : 1};
	*waits = true;
	group_join(&table, &join, waits, now_ms);
}

static void send_sync(struct group_claim claim, bool *waits)
{
	static char large[GROUP_DATA_SIZE_MAX + 1];
	const struct group_item assignment = {claim.member, {large, below(20) == 0 ? sizeof large : below(2)}};
	*waits = true;
	group_sync(&table, claim, &assignment, 1, waits, now_ms);
}

/* A client may use any member's id, even one that was never told or that has a waiter, and a stale generation. */
static void act(const struct group *group, bool *waits)
{
	char id[GROUP_TEXT_SIZE] = "";
	struct group_claim claim = {"g", id, -1};
	const uint32_t roll = below(100);
	if (group != NULL && below(30) > 0) {
		snprintf(id, sizeof id, "%s", group->members[below(group->count)]->id);
		claim.generation = group->generation - (below(10) == 0);
	}
	if (below(8) == 0) {
		claim.instance = below(2) == 0 ? "i" : "k";
		claim.member = below(3) == 0 ? "" : id;
	}
	if (roll < 5 && group != NULL)
		fail_over(*group);
	else if (roll < 15)
		group_tick(&table, now_ms += below(roll < 6 ? 3 * SESSION_MS : 1000));
	else if (roll < 17)
		group_leave(&table, claim, now_ms);
	else if (roll < 25)
		(roll % 2 == 0 ? group_heartbeat : group_admit_commit)(&table, claim, now_ms);
	else if (*waits && roll < 35)
		group_abandon(&table, "g", waits, now_ms);
	else if (!*waits && roll < 60)
		send_join(claim, waits);
	else if (!*waits)
		send_sync(claim, waits);
}

static void any_requests_reach_every_move_and_no_assertion(void **state)
{
	bool waits[CLIENTS] = {false};
	uint32_t seen[GROUP_REASSIGNING + 1] = {0};
	table.answer = on_answer;
	group_table_init(&table);
	dice_init(&dice, dice_seed("group moves"));
	for (int step = 0; step < STEPS; step++) {
		const struct group *group = group_find(&table, "g");
		const enum group_state before = group != NULL ? group->state : GROUP_GATHERING;
		const uint64_t term = table.term;
		act(group, &waits[below(CLIENTS)]);
		group = group_find(&table, "g");
		if (group != NULL && table.term == term)
			seen[before] |= STATE(group->state);
	}
	group_clear(&table);
	for (int i = 0; i < CLIENTS; i++)
		assert_false(waits[i]);
	for (int from = GROUP_SYNCING; from <= GROUP_REASSIGNING; from++)
		assert_true(STATE_IN(GROUP_GATHERING, seen[from]));
	assert_true(STATE_IN(GROUP_SYNCING, seen[GROUP_GATHERING]));
	assert_true(STATE_IN(GROUP_STABLE, seen[GROUP_SYNCING]));
	assert_true(STATE_IN(GROUP_REASSIGNING, seen[GROUP_RESUMED]));
	assert_true(STATE_IN(GROUP_REASSIGNING, seen[GROUP_STABLE]));
	assert_true(STATE_IN(GROUP_STABLE, seen[GROUP_REASSIGNING]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(any_requests_reach_every_move_and_no_assertion)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
