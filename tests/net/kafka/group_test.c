/* Consumer groups' members and rebalances, as traces of requests. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "net/kafka/codes.h"
#include "net/kafka/groups/group.h"
#include "service/readers/readers.h"
#include "tests/disk/dice.h"

#define WAITS INT16_MAX
#define SESSION_MS 10000
#define REBALANCE_MS 60000

/* What a client knows from its last answer. */
struct client {
	const char *group; /* NULL: "g" */
	char id[GROUP_TEXT_SIZE], protocol[16], assignment[16];
	int32_t generation;
	int16_t code;
	bool leads;
	uint32_t members;
};

static struct group_table table;
static uint64_t now_ms;
static char large[GROUP_DATA_SIZE_MAX + 1];

static void on_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member)
{
	struct client *client = waiter;
	assert_int_equal(client->code, WAITS);
	client->code = code;
	if (code != KAFKA_OK)
		return;
	snprintf(client->id, sizeof client->id, "%s", member->id);
	snprintf(client->protocol, sizeof client->protocol, "%s", group_metadata(group, member)->name);
	snprintf(client->assignment, sizeof client->assignment, "%.*s", (int)member->assignment.size,
	         member->assignment.size > 0 ? (const char *)member->assignment.data : "");
	client->generation = group->generation;
	client->leads = member == group->members[0];
	client->members = group->count;
}

static int set_up(void **state)
{
	table = (struct group_table){.answer = on_answer, .term = 7};
	group_table_init(&table);
	now_ms = 1000;
	return 0;
}

static int tear_down(void **state)
{
	assert_int_equal(table.count + table.members.total + table.data.total, 0);
	return 0;
}

static void pass(uint64_t time_ms)
{
	now_ms += time_ms;
	group_tick(&table, now_ms);
}

static struct group_claim claim(const struct client *client)
{
	return (struct group_claim){client->group != NULL ? client->group : "g", client->id, client->generation};
}

static int16_t join_with(struct client *client, struct group_join join)
{
	join.name = claim(client).name;
	join.member = client->id;
	join.client_id = join.host = "c";
	join.protocol_type = join.protocol_type != NULL ? join.protocol_type : "consumer";
	join.session_ms = join.session_ms != 0 ? join.session_ms : SESSION_MS;
	join.rebalance_ms = REBALANCE_MS;
	client->code = WAITS;
	group_join(&table, &join, client, now_ms);
	return client->code;
}

/* Each letter is a protocol. */
static int16_t join(struct client *client, const char *letters)
{
	struct group_item protocols[GROUP_PROTOCOLS_MAX + 1];
	char names[GROUP_PROTOCOLS_MAX + 1][2] = {0};
	for (size_t i = 0; letters[i] != '\0'; i++) {
		names[i][0] = letters[i];
		protocols[i] = (struct group_item){names[i], {"topics", 6}};
	}
	return join_with(client,
	                 (struct group_join){.protocols = protocols, .protocol_count = (uint32_t)strlen(letters)});
}

static int16_t join_large(struct client *client, uint32_t size)
{
	return join_with(client, (struct group_join){.protocols = &(struct group_item){"r", {large, size}},
	                                             .protocol_count = 1});
}

static int16_t sync_with(struct client *client, const struct group_item *assignments, uint32_t count)
{
	client->code = WAITS;
	group_sync(&table, claim(client), assignments, count, client, now_ms);
	return client->code;
}

static int16_t beat(const struct client *client)
{
	return group_heartbeat(&table, claim(client), now_ms);
}

static int16_t commit(const struct client *client)
{
	return group_admit_commit(&table, claim(client), now_ms);
}

/* A stable group of the two, which the first leads. */
static void found(struct client *a, struct client *b)
{
	assert_int_equal(join(a, "r"), WAITS);
	assert_int_equal(join(b, "r"), WAITS);
	pass(GROUP_FIRST_GATHER_MS);
	assert_int_equal(sync_with(a, NULL, 0), KAFKA_OK);
	assert_int_equal(sync_with(b, NULL, 0), KAFKA_OK);
}

static void members_get_what_their_leader_assigns(void **state)
{
	struct client a = {0}, b = {0}, c = {0};
	join(&a, "xrs");
	join(&b, "sr");
	join(&c, "ysr");
	pass(GROUP_FIRST_GATHER_MS - 1);
	assert_int_equal(a.code, WAITS);
	pass(1);
	assert_true(a.leads && !b.leads && !c.leads && c.generation == 1 && a.members == 3);
	assert_string_equal(a.protocol, "s");
	assert_non_null(strstr(a.id, "c-7-"));
	assert_int_equal(sync_with(&b, NULL, 0), WAITS);
	assert_int_equal(beat(&c), KAFKA_OK);
	assert_int_equal(commit(&c), KAFKA_REBALANCE_IN_PROGRESS);
	const struct group_item parts[] = {{b.id, {"two", 3}}, {"stranger", {"x", 1}}, {c.id, {"three", 5}}};
	assert_int_equal(sync_with(&a, parts, 3), KAFKA_OK);
	assert_int_equal(sync_with(&c, NULL, 0), KAFKA_OK);
	assert_string_equal(a.assignment, "");
	assert_string_equal(b.assignment, "two");
	assert_string_equal(c.assignment, "three");
	group_clear(&table);
}

static void members_commit_while_joins_gather_and_old_generations_are_fenced(void **state)
{
	struct client a = {0}, b = {0}, c = {0}, outsider = {.generation = -1};
	assert_int_equal(commit(&outsider), KAFKA_OK);
	assert_int_equal(commit(&a), KAFKA_UNKNOWN_MEMBER_ID);
	found(&a, &b);
	assert_int_equal(commit(&outsider), KAFKA_UNKNOWN_MEMBER_ID);
	const struct client old = b;
	assert_int_equal(join(&c, "r"), WAITS);
	assert_int_equal(beat(&a), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(sync_with(&a, NULL, 0), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(commit(&a), KAFKA_OK);
	assert_int_equal(join(&a, "r"), WAITS);
	assert_int_equal(join(&b, "r"), KAFKA_OK);
	assert_true(c.generation == 2 && a.leads);
	assert_int_equal(commit(&old), KAFKA_ILLEGAL_GENERATION);
	assert_int_equal(beat(&old), KAFKA_ILLEGAL_GENERATION);
	assert_int_equal(sync_with(&c, NULL, 0), WAITS);
	assert_int_equal(group_leave(&table, claim(&a), now_ms), KAFKA_OK);
	assert_int_equal(c.code, KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(join(&c, "r"), WAITS);
	group_clear(&table);
	assert_int_equal(c.code, KAFKA_NOT_COORDINATOR);
}

static void only_news_or_the_leader_start_a_rebalance(void **state)
{
	struct client a = {0}, b = {0};
	found(&a, &b);
	assert_int_equal(join(&b, "r"), KAFKA_OK);
	assert_int_equal(beat(&a), KAFKA_OK);
	assert_int_equal(join(&a, "r"), WAITS);
	assert_int_equal(join(&b, "r"), KAFKA_OK);
	assert_int_equal(join(&a, "r"), KAFKA_OK);
	assert_int_equal(a.generation, 2);
	assert_int_equal(join(&b, "sr"), WAITS);
	struct client again = b;
	assert_int_equal(join(&again, "sr"), WAITS);
	assert_int_equal(b.code, KAFKA_REBALANCE_IN_PROGRESS);
	group_clear(&table);
}

static void silent_members_expire_and_waiting_ones_do_not(void **state)
{
	struct client a = {0}, b = {0};
	found(&a, &b);
	assert_int_equal(join(&a, "r"), WAITS);
	/* It lives, and never joins. */
	for (int i = 0; i < REBALANCE_MS / 1000; i++) {
		assert_int_equal(beat(&b), KAFKA_REBALANCE_IN_PROGRESS);
		assert_int_equal(a.code, WAITS);
		pass(1000);
	}
	assert_true(a.code == KAFKA_OK && a.members == 1);
	assert_int_equal(join(&b, "r"), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(sync_with(&a, NULL, 0), KAFKA_OK);
	pass(SESSION_MS - 1);
	assert_non_null(group_find(&table, "g"));
	pass(1);
}

static void a_leader_that_never_assigns_is_replaced(void **state)
{
	struct client a = {0}, b = {0};
	join(&a, "r");
	join(&b, "r");
	pass(GROUP_FIRST_GATHER_MS);
	sync_with(&b, NULL, 0);
	for (int i = 0; i < REBALANCE_MS / 1000; i++) {
		assert_int_equal(beat(&a), KAFKA_OK);
		pass(1000);
	}
	assert_int_equal(b.code, KAFKA_REBALANCE_IN_PROGRESS);
	assert_true(join(&b, "r") == KAFKA_OK && b.leads);
	group_clear(&table);
}

static void a_member_that_goes_before_it_has_an_id_leaves_no_trace(void **state)
{
	struct client a = {0}, b = {0}, c = {0};
	found(&a, &b);
	join(&c, "r");
	join(&b, "r");
	group_abandon(&table, "g", &c, now_ms);
	group_abandon(&table, "g", &b, now_ms);
	assert_int_equal(join(&a, "r"), WAITS);
	assert_true(join(&b, "r") == KAFKA_OK && a.members == 2);
	group_clear(&table);
}

static void joins_that_do_not_fit_are_refused(void **state)
{
	struct client a = {0}, b = {0}, c = {0};
	const struct group_item range = {"r"};
	found(&a, &b);
	assert_int_equal(join(&c, "s"), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	assert_int_equal(join(&b, "s"), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	assert_int_equal(join(&c, ""), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	assert_int_equal(join(&c, "rabcdefghijklmnop"), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	assert_int_equal(
		join_with(&c,
	                  (struct group_join){.protocol_type = "connect", .protocols = &range, .protocol_count = 1}),
		KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	assert_int_equal(join_with(&c, (struct group_join){.session_ms = GROUP_SESSION_MIN_MS - 1}),
	                 KAFKA_INVALID_SESSION_TIMEOUT);
	assert_int_equal(join_with(&c, (struct group_join){.session_ms = GROUP_SESSION_MAX_MS + 1}),
	                 KAFKA_INVALID_SESSION_TIMEOUT);
	assert_int_equal(join_large(&c, GROUP_DATA_SIZE_MAX), KAFKA_MESSAGE_TOO_LARGE);
	assert_int_equal(beat(&a), KAFKA_OK);
	join(&a, "r");
	join(&b, "r");
	assert_int_equal(sync_with(&a, &(struct group_item){b.id, {large, sizeof large}}, 1), KAFKA_MESSAGE_TOO_LARGE);
	assert_int_equal(beat(&b), KAFKA_REBALANCE_IN_PROGRESS);
	group_clear(&table);
}

/* The next coordinator takes over from the roster. */
static void fail_over(void)
{
	struct service_bytes roster;
	assert_int_equal(group_encode(group_find(&table, "g"), &roster), 0);
	group_clear(&table);
	table.term++;
	now_ms += 2 * REBALANCE_MS;
	if (roster.size > 0)
		assert_int_equal(group_decode(&table, "g", roster, now_ms), 0);
	free((void *)roster.data);
	table.unsaved = false;
}

/* As found, with the assignments "1" and "2". */
static void found_assigned(struct client *a, struct client *b, struct group_item assignments[2])
{
	join(a, "rs");
	join(b, "sr");
	pass(GROUP_FIRST_GATHER_MS);
	assignments[0] = (struct group_item){a->id, {"1", 1}};
	assignments[1] = (struct group_item){b->id, {"2", 1}};
	assert_int_equal(sync_with(a, assignments, 2), KAFKA_OK);
}

static void a_stable_group_goes_on_under_the_next_coordinator(void **state)
{
	struct client a = {0}, b = {0};
	struct group_item assignments[2];
	found_assigned(&a, &b, assignments);
	fail_over();
	pass(SESSION_MS - 1);
	assert_int_equal(beat(&a) | commit(&a) | join(&b, "sr") | sync_with(&b, NULL, 0), KAFKA_OK);
	assert_string_equal(b.assignment, "2");
	assert_string_equal(b.protocol, "r");
	assert_int_equal(b.generation, 1);
	assert_false(table.unsaved);
	pass(SESSION_MS - 1);
	beat(&a);
	pass(1);
	assert_true(table.unsaved);
	fail_over();
	assert_int_equal(commit(&b), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(beat(&a), KAFKA_REBALANCE_IN_PROGRESS);
	group_clear(&table);
}

static void a_leader_that_joins_the_next_coordinator_rebalances_only_with_new_assignments(void **state)
{
	struct client a = {0}, b = {0};
	struct group_item assignments[2];
	found_assigned(&a, &b, assignments);
	fail_over();
	assert_int_equal(join(&a, "rs") | sync_with(&a, assignments, 2) | beat(&b), KAFKA_OK);
	assert_int_equal(a.generation, 1);
	fail_over();
	assignments[1].data.data = "3";
	assert_int_equal(join(&a, "rs"), KAFKA_OK);
	assert_int_equal(sync_with(&a, assignments, 2), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(beat(&b), KAFKA_REBALANCE_IN_PROGRESS);
	group_clear(&table);
}

static void a_rebalance_goes_on_under_the_next_coordinator(void **state)
{
	struct client a = {0}, b = {0}, c = {0};
	found(&a, &b);
	join(&c, "r");
	join(&a, "r");
	fail_over();
	assert_int_equal(c.code, KAFKA_NOT_COORDINATOR);
	assert_int_equal(group_find(&table, "g")->count, 2);
	assert_int_equal(commit(&b), KAFKA_OK);
	assert_int_equal(join(&c, "r") & join(&a, "r"), WAITS);
	assert_int_equal(join(&b, "r"), KAFKA_OK);
	fail_over();
	assert_int_equal(sync_with(&c, NULL, 0), WAITS);
	assert_int_equal(join(&a, "r") | sync_with(&a, &(struct group_item){c.id, {"3", 1}}, 1), KAFKA_OK);
	assert_string_equal(c.assignment, "3");
	assert_int_equal(c.generation, 2);
	group_clear(&table);
}

static void a_roster_that_is_too_large_or_malformed_is_refused(void **state)
{
	static struct client clients[GROUP_ROSTER_SIZE_MAX / GROUP_DATA_SIZE_MAX + 1];
	struct client a = {0}, b = {0};
	struct service_bytes roster;
	found(&a, &b);
	assert_int_equal(group_encode(group_find(&table, "g"), &roster), 0);
	assert_int_equal(group_decode(&table, "g", roster, now_ms), -EBADMSG);
	group_clear(&table);
	for (struct service_bytes part = {roster.data, 0}; part.size < roster.size; part.size++)
		assert_int_equal(group_decode(&table, "g", part, now_ms), -EBADMSG);
	free((void *)roster.data);
	for (size_t i = 0; i < sizeof clients / sizeof clients[0]; i++)
		join_large(&clients[i], GROUP_DATA_SIZE_MAX - 100);
	pass(GROUP_FIRST_GATHER_MS);
	assert_int_equal(group_encode(group_find(&table, "g"), &roster), -EMSGSIZE);
	group_clear(&table);
}

/* on_answer sees to it that no request is answered twice. */
static void whatever_clients_do_each_request_is_answered(void **state)
{
	static const char *const offers[] = {"r", "rs", "s", "sr"};
	struct client clients[5] = {0};
	struct dice dice;
	dice_init(&dice, dice_seed("groups"));
	for (int step = 0; step < 100000; step++) {
		struct client *client = &clients[dice_next(&dice) % 5];
		const uint64_t roll = dice_next(&dice) % 100;
		if (client->code == KAFKA_UNKNOWN_MEMBER_ID)
			*client = (struct client){0};
		if (roll < 1 && table.count > 0)
			fail_over();
		else if (roll < 20)
			pass(dice_next(&dice) % 3000);
		else if (roll < 23)
			group_leave(&table, claim(client), now_ms);
		else if (roll < 50)
			beat(client);
		else if (client->code == WAITS && roll < 55)
			group_abandon(&table, "g", client, now_ms);
		else if (client->code != WAITS && roll < 70)
			join(client, offers[dice_next(&dice) % 4]);
		else if (client->code != WAITS)
			sync_with(client, &(struct group_item){clients[step % 5].id, {"x", 1}}, 1);
	}
	for (int i = 0; i < 3; i++)
		pass(REBALANCE_MS);
	for (int i = 0; i < 5; i++)
		assert_int_not_equal(clients[i].code, WAITS);
}

static void every_id_that_fits_has_a_reader_s_name_of_its_own(void **state)
{
	char id[SERVICE_LOG_NAME_SIZE + 1] = "", name[SERVICE_LOG_NAME_SIZE], back[SERVICE_LOG_NAME_SIZE];
	assert_false(group_name_encode(id, name));
	for (int byte = 1; byte < 256; byte++) {
		memset(id, byte, 85);
		assert_true(group_name_encode(id, name));
		assert_null(service_reader_name_flaw(name, strlen(name)));
		group_name_decode(name, back);
		assert_string_equal(back, id);
	}
	id[85] = 'a';
	assert_false(group_name_encode(id, name));
}

static int16_t join_static(struct client *client)
{
	const struct group_item one = {"r", {"topics", 6}};
	const struct group_join ask = {.protocols = &one, .protocol_count = 1, .session_ms = 600000, .instance = "pod"};
	return join_with(client, ask);
}

static void a_static_member_that_misses_rebalances_stays_until_its_session_ends(void **state)
{
	struct client away = {0}, other = {0}, back = {0};
	join_static(&away);
	pass(GROUP_FIRST_GATHER_MS);
	pass(REBALANCE_MS); /* it leads, and never assigns */
	pass(REBALANCE_MS);
	assert_int_equal(join(&other, "r"), WAITS);
	pass(REBALANCE_MS);
	assert_true(other.code == KAFKA_OK && other.leads && other.members == 2);
	assert_int_equal(sync_with(&other, &(struct group_item){away.id, {"its", 3}}, 1), KAFKA_OK);
	assert_int_equal(join_static(&back), KAFKA_OK);
	assert_int_equal(sync_with(&back, NULL, 0), KAFKA_OK);
	assert_string_equal(back.assignment, "its");
	pass(600000 - 1);
	assert_int_equal(table.members.total, 1);
	pass(1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(members_get_what_their_leader_assigns),
		TEST(members_commit_while_joins_gather_and_old_generations_are_fenced),
		TEST(only_news_or_the_leader_start_a_rebalance),
		TEST(silent_members_expire_and_waiting_ones_do_not),
		TEST(a_leader_that_never_assigns_is_replaced),
		TEST(a_member_that_goes_before_it_has_an_id_leaves_no_trace),
		TEST(a_static_member_that_misses_rebalances_stays_until_its_session_ends),
		TEST(joins_that_do_not_fit_are_refused),
		TEST(a_stable_group_goes_on_under_the_next_coordinator),
		TEST(a_leader_that_joins_the_next_coordinator_rebalances_only_with_new_assignments),
		TEST(a_rebalance_goes_on_under_the_next_coordinator),
		TEST(a_roster_that_is_too_large_or_malformed_is_refused),
		TEST(whatever_clients_do_each_request_is_answered),
		TEST(every_id_that_fits_has_a_reader_s_name_of_its_own),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
