/* Members that do not all serve Kafka, or not at usable addresses: who leads, and what their health says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

#define STEADY_MS ((uint64_t)BROKER_STEADY * CLUSTER_ELECTION_MS)
#define SOON_MS 700 /* for news to spread */

static struct service_broker brokers[SEVERAL_MAX];

static const char *kafka_address(struct cluster_host *host, uint64_t member)
{
	for (size_t i = 0; i < several.count; i++)
		if (several.nodes[i].id == member && several_cluster(&several, i) != NULL)
			return brokers[i].address;
	return NULL;
}

static void found(size_t count)
{
	memset(brokers, 0, sizeof brokers);
	several_found_warm(&several, count);
	for (size_t i = 0; i < count; i++)
		several_member(&several, i)->host.door.kafka_address = kafka_address;
	several_pass(&several, 3200);
}

static void serve(size_t i, struct service_broker broker)
{
	brokers[i] = broker;
	service_tell_broker(several_member(&several, i)->service, &broker);
	several_pass(&several, SOON_MS);
}

/* A letter for each member: k for the health `kafka` with these words, o for `ok`. All are ready. */
static void expect_health(const char *letters, const char *words)
{
	for (size_t i = 0; letters[i] != '\0'; i++) {
		struct service_state state;
		struct service_health health;
		service_state(several_member(&several, i)->service, &state);
		service_health(&state, &health);
		assert_string_equal(health.name, letters[i] == 'k' ? "kafka" : "ok");
		assert_true(letters[i] != 'k' || strstr(health.text, words) != NULL);
		assert_true(health.ready);
	}
}

static uint64_t term(void)
{
	return core_term(several_cluster(&several, 0)->core);
}

static void a_leader_without_kafka_hands_over_once(void **state)
{
	found(3);
	expect_health("ooo", NULL);
	const uint64_t before = term();
	serve(2, (struct service_broker){.address = "c:9092"});
	expect_health("kkk", "--kafka is not set on the leader 'm0'");
	several_pass(&several, STEADY_MS);
	expect_health("ooo", NULL);
	several_pass(&several, 20000);
	assert_int_equal(several_lead(&several), 2);
	assert_int_equal(term(), before + 1);
}

static void only_the_leader_reports_a_standby_with_kafka(void **state)
{
	several.options.voters = 3;
	found(4);
	serve(3, (struct service_broker){.address = "d:9092"});
	several_pass(&several, 2 * STEADY_MS);
	assert_int_equal(several_lead(&several), 0);
	expect_health("kooo", "the leader 'm0'");
}

static bool pose_as_old(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 0)
		message->level = 3;
	return false;
}

static void followers_do_not_wait_for_a_leader_that_is_too_old_to_hand_over(void **state)
{
	found(3);
	several.filter = pose_as_old;
	serve(2, (struct service_broker){.address = "c:9092"});
	expect_health("koo", "the leader 'm0'");
}

static bool pose_as_full(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 2 && message->type == MESSAGE_ALIVE)
		message->alive.condition = SERVICE_DISK_FULL;
	return false;
}

static void a_voter_that_would_give_way_again_is_passed_over(void **state)
{
	found(3);
	const uint64_t before = term();
	several.filter = pose_as_full;
	serve(2, (struct service_broker){.address = "c:9092"});
	several_pass(&several, 4 * STEADY_MS);
	several.filter = NULL;
	several_member(&several, 2)->host.time_ns += 2 * CLOCK_FAR_NS;
	several_pass(&several, 4 * STEADY_MS);
	assert_int_equal(term(), before);
	several_member(&several, 2)->host.time_ns -= 2 * CLOCK_FAR_NS;
	several_pass(&several, 2 * STEADY_MS);
	assert_int_equal(several_lead(&several), 2);
}

static void expect_hand_over_after(uint64_t ms)
{
	several_elect(&several, 0);
	several_pass(&several, ms - SOON_MS);
	assert_int_equal(several_lead(&several), 0);
	several_pass(&several, 2 * (uint64_t)SOON_MS);
	assert_int_equal(several_lead(&several), 2);
}

static void hand_overs_that_do_not_last_become_rare(void **state)
{
	found(3);
	serve(2, (struct service_broker){.address = "c:9092"});
	several_pass(&several, STEADY_MS);
	for (unsigned i = 1; i <= BROKER_DOUBLINGS_MAX; i++)
		expect_hand_over_after(STEADY_MS << i);
	expect_hand_over_after(STEADY_MS << BROKER_DOUBLINGS_MAX);
	several_pass(&several, BROKER_FORGET_MS);
	expect_hand_over_after(STEADY_MS);
}

static void a_wrong_address_shows_only_where_it_has_to_change(void **state)
{
	found(3);
	for (size_t i = 0; i < 3; i++)
		serve(i, (struct service_broker){.address = "balancer:9092"});
	expect_health("kkk", "balancer:9092 is advertised by both");
	serve(0, (struct service_broker){.address = "a:9092"});
	expect_health("okk", "is advertised by both");
	serve(1, (struct service_broker){.address = "b:9092", .uncertified = true});
	expect_health("oko", "certificate does not cover");
	serve(1, (struct service_broker){.address = "127.0.0.1:9092", .loopback = true});
	expect_health("oko", "remote Kafka clients cannot reach this member");
}

static void the_only_broker_may_be_on_loopback(void **state)
{
	found(3);
	serve(0, (struct service_broker){.address = "127.0.0.1:9092", .loopback = true});
	expect_health("ooo", NULL);
	assert_true(service_is_loopback("[::1]:1") && service_is_loopback("localhost:1"));
	assert_false(service_is_loopback("127.example.com:1") || service_is_loopback("10.0.0.1:1"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_leader_without_kafka_hands_over_once),
		several_test(only_the_leader_reports_a_standby_with_kafka),
		several_test(followers_do_not_wait_for_a_leader_that_is_too_old_to_hand_over),
		several_test(a_voter_that_would_give_way_again_is_passed_over),
		several_test(hand_overs_that_do_not_last_become_rare),
		several_test(a_wrong_address_shows_only_where_it_has_to_change),
		several_test(the_only_broker_may_be_on_loopback),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
