/* Budgets, with shares that note when they are woken or evicted. */
#include "service/service.h"

#include "base/pool/ceiling.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define UNIT ((size_t)1 << 20)
#define UNITS 8u /* of a budget; six of them need no turn */
#define CLIENTS 12u

static struct service service;
static uint64_t now_ms;
static unsigned evictions;
static struct client {
	struct service_share share;
	unsigned woken;
	bool evicted, blameless;
} clients[CLIENTS];

static void wake(void *arg)
{
	((struct client *)arg)->woken++;
}

static bool evict(void *arg)
{
	struct client *client = arg;
	if (client->blameless)
		return false;
	client->evicted = true;
	evictions++;
	service_share_finish(&client->share);
	return true;
}

static void begin(enum service_budget_kind kind)
{
	static const struct service_share_ops ops = {wake, evict};
	service = (struct service){0};
	evictions = 0;
	service.budgets[kind].size_max = UNITS * UNIT;
	for (struct client *client = clients; client < clients + CLIENTS; client++) {
		*client = (struct client){0};
		service_share_init(&client->share, &service, kind, &ops, client);
	}
}

static int set_up(void **state)
{
	begin(SERVICE_ANSWERS);
	return 0;
}

static int tear_down(void **state)
{
	for (unsigned i = 0; i < CLIENTS; i++)
		service_share_finish(&clients[i].share);
	return service.budgets[SERVICE_ANSWERS].size + service.budgets[SERVICE_COPIES].size != 0;
}

/* Makes an answer of one unit, if it may. */
static bool answer(unsigned i)
{
	if (!service_share_ask(&clients[i].share, UNIT))
		return false;
	assert_true(service_share_keep(&clients[i].share));
	service_share_hold(&clients[i].share, UNIT);
	return true;
}

static void fill(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		assert_true(answer(i));
}

static void pass(uint64_t time_ms)
{
	for (const uint64_t end_ms = now_ms + time_ms; now_ms < end_ms;)
		service_budget_look(&service, SERVICE_ANSWERS, now_ms += 100);
}

static void assign(unsigned i, uint64_t id, bool owner)
{
	service_share_assign(&clients[i].share, &(struct pool_user){.id = id, .owner = owner});
}

/* The reserve is 4/3 units and the owner's part 2/3, so the first other user can borrow 2/3. */
static void users_that_hold_little_pass_the_queue_on_a_loan(void **state)
{
	for (unsigned i = 0; i <= UNITS; i++)
		assign(i, 1, false);
	assign(9, 2, false);
	assign(10, 2, false);
	assign(11, 3, true);
	fill(UNITS);
	assert_false(service_share_ask(&clients[8].share, UNIT / 2));
	assert_true(service_share_ask(&clients[9].share, UNIT / 2));
	assert_false(service_share_ask(&clients[10].share, UNIT / 2));
	assert_true(service_share_ask(&clients[11].share, UNIT / 2));
	assert_true(service_share_keep(&clients[9].share));
	service_share_hold(&clients[9].share, UNIT / 2);
	service_share_finish(&clients[11].share);
	assert_int_equal(clients[10].woken, 0);
	service_share_hold(&clients[9].share, 0);
	assert_int_equal(clients[10].woken, 1);
	assert_int_equal(clients[8].woken, 0);
}

static void a_full_overdraft_leaves_room_for_other_users(void **state)
{
	assign(0, 1, false);
	assign(1, 1, false);
	assign(2, 2, false);
	service_share_hold(&clients[0].share, 4 * SERVICE_OVERDRAFT_SIZE);
	assert_false(service_share_fits(&clients[1].share, UNIT / 2));
	assert_false(service_share_fits(&clients[2].share, UNIT));
	assert_true(service_share_fits(&clients[2].share, UNIT / 2));
}

static void turns_go_out_in_the_order_of_asking(void **state)
{
	fill(UNITS);
	assert_false(answer(9));
	assert_false(answer(8));
	service_share_hold(&clients[0].share, 0);
	assert_int_equal(clients[9].woken, 1);
	assert_int_equal(clients[8].woken, 0);
	assert_false(answer(0));
	assert_true(answer(9));
	service_share_hold(&clients[1].share, 0);
	assert_int_equal(clients[8].woken, 1);
	assert_int_equal(clients[0].woken, 0);
	assert_int_equal(service.budgets[SERVICE_ANSWERS].size, UNITS * UNIT);
}

static void a_share_gets_no_turn_before_its_client_has_taken_its_answer(void **state)
{
	fill(6);
	assert_false(answer(0));
	assert_true(answer(6));
	assert_int_equal(clients[0].woken, 0);
	service_share_hold(&clients[0].share, SERVICE_SHARE_SMALL_SIZE);
	assert_int_equal(clients[0].woken, 1);
}

static void a_share_that_still_holds_memory_is_woken_when_there_is_plenty(void **state)
{
	fill(6);
	assert_false(answer(0));
	service_share_hold(&clients[1].share, 0);
	pass(100);
	assert_int_equal(clients[0].woken, 1);
}

static void a_read_that_others_have_overtaken_is_dropped_unless_it_had_a_turn(void **state)
{
	assert_true(service_share_ask(&clients[11].share, UNIT));
	fill(7);
	assert_false(service_share_keep(&clients[11].share));
	assert_true(service_share_ask(&clients[11].share, UNIT));
	assert_false(answer(7));
	assert_true(service_share_keep(&clients[11].share));
}

static void a_turn_passes_on_when_it_is_declined_or_lapses_or_its_share_ends(void **state)
{
	fill(UNITS);
	for (unsigned i = UNITS; i < CLIENTS; i++)
		assert_false(answer(i));
	service_share_finish(&clients[0].share);
	service_share_decline(&clients[8].share);
	assert_int_equal(clients[9].woken, 1);
	service_share_finish(&clients[9].share);
	assert_int_equal(clients[10].woken, 1);
	assert_int_equal(clients[11].woken, 0);
	pass(SERVICE_TURN_MS + 100);
	assert_int_equal(clients[11].woken, 1);
}

static void a_jam_evicts_only_as_many_stalled_shares_as_it_must(void **state)
{
	fill(UNITS);
	pass(SERVICE_JAM_MS);
	clients[1].blameless = true;
	assert_false(answer(8));
	pass(SERVICE_JAM_MS - 100);
	assert_int_equal(evictions, 0);
	service_share_moved(&clients[0].share, SERVICE_MOVE_SIZE);
	service_share_moved(&clients[2].share, SERVICE_MOVE_SIZE - 1);
	pass(100);
	assert_true(clients[2].evicted);
	assert_int_equal(evictions, 1);
	assert_true(answer(8));
}

static void a_long_stall_is_evicted_as_soon_as_another_has_to_wait(void **state)
{
	fill(UNITS);
	pass(SERVICE_STALL_MS + 100);
	assert_false(answer(8));
	pass(100);
	assert_int_equal(evictions, 1);
	assert_true(answer(8));
}

static void long_pauses_are_evicted_only_when_others_need_turns(void **state)
{
	fill(6);
	pass(SERVICE_PAUSE_MS / 2);
	assert_true(answer(6));
	service_share_hold(&clients[6].share, 0);
	pass(SERVICE_PAUSE_MS);
	assert_int_equal(evictions, 0);
	assert_true(answer(6));
	service_share_hold(&clients[6].share, 0);
	pass(100);
	assert_true(clients[0].evicted);
	assert_int_equal(evictions, 1);
}

static void a_loop_that_stood_still_evicts_nobody(void **state)
{
	fill(UNITS);
	assert_false(answer(8));
	now_ms += SERVICE_STALL_MS;
	pass(100);
	assert_int_equal(evictions, 0);
}

static void what_cannot_wait_may_overdraw_a_little(void **state)
{
	struct service_share *share = &clients[8].share;
	fill(UNITS);
	assert_true(service_share_fits(share, SERVICE_OVERDRAFT_SIZE));
	assert_false(service_share_is_overdrawn(share));
	service_share_hold(share, SERVICE_OVERDRAFT_SIZE);
	assert_true(service_share_is_overdrawn(share));
	assert_true(service_share_fits(share, SERVICE_SHARE_SMALL_SIZE));
	assert_false(service_share_fits(share, SERVICE_SHARE_SMALL_SIZE + 1));
}

static void the_least_recently_used_copy_goes_at_once(void **state)
{
	begin(SERVICE_COPIES);
	for (unsigned i = 0; i < UNITS; i++)
		service_share_hold(&clients[i].share, UNIT);
	service_share_hold(&clients[0].share, UNIT);
	service_share_hold(&clients[8].share, UNIT);
	assert_true(clients[1].evicted);
	assert_int_equal(evictions, 1);
}

static size_t measure_too_much(bool is_short)
{
	return 128 * UNIT;
}

static void users_that_hold_nothing_read_even_beyond_the_ceiling(void **state)
{
	service.budgets[SERVICE_ANSWERS].reserve.rule.reserve = 4 * SERVICE_SURE_SIZE;
	ceiling_set(128 * UNIT, measure_too_much);
	for (unsigned i = 0; i < CLIENTS; i++)
		assign(i, 1 + i / 2, false);
	for (unsigned i = 0; i < CLIENTS; i++)
		assert_int_equal(answer(i), i % 2 == 0 && i / 2 < SERVICE_SURE_SIZE / UNIT);
	service_share_hold(&clients[0].share, 0);
	assert_true(answer(1));
	ceiling_set(0, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(users_that_hold_little_pass_the_queue_on_a_loan),
		TEST(a_full_overdraft_leaves_room_for_other_users),
		TEST(users_that_hold_nothing_read_even_beyond_the_ceiling),
		TEST(turns_go_out_in_the_order_of_asking),
		TEST(a_share_gets_no_turn_before_its_client_has_taken_its_answer),
		TEST(a_share_that_still_holds_memory_is_woken_when_there_is_plenty),
		TEST(a_read_that_others_have_overtaken_is_dropped_unless_it_had_a_turn),
		TEST(a_turn_passes_on_when_it_is_declined_or_lapses_or_its_share_ends),
		TEST(a_jam_evicts_only_as_many_stalled_shares_as_it_must),
		TEST(a_long_stall_is_evicted_as_soon_as_another_has_to_wait),
		TEST(long_pauses_are_evicted_only_when_others_need_turns),
		TEST(a_loop_that_stood_still_evicts_nobody),
		TEST(what_cannot_wait_may_overdraw_a_little),
		TEST(the_least_recently_used_copy_goes_at_once),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
