/* Every member's health reports a queue that has stopped at a limit. */
#include "tests/cluster/queue/jobs.h"

#define HOUR_NS UINT64_C(3600000000000)
#define LOOK_MS 2000U /* within which members judge their queues again */

static void expect_health(const char *name, const char *words)
{
	several_pass(&several, LOOK_MS);
	for (size_t i = 0; i < several.count; i++) {
		struct service_state state;
		struct service_health health;
		service_state(many_service(i), &state);
		service_health(&state, &health);
		assert_string_equal(health.name, name);
		assert_true(health.ready && strstr(health.text, words) != NULL);
	}
}

static bool as_level_4(struct several *all, size_t from, size_t to, struct message *message)
{
	message->level = 4;
	return false;
}

static void a_queue_at_the_limit_of_level_4_shows_once_all_members_could_raise_it(void **state)
{
	const uint64_t limit = SERVICE_MARKS_MAX - 1;
	jobs_found(3, (unsigned)limit + 2);
	JOBS_DELIVER(.in_flight = 4, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	for (uint64_t offset = 0; offset < limit; offset++) {
		if (offset == limit - 1)
			expect_health("ok", "ok");
		struct service_take *take = jobs_take(0, offset, 1);
		if (offset % 2 == 0)
			jobs_end(0, take, SERVICE_TAKE_FAILED);
		else
			assert_int_equal(jobs_ok(0, take), 0);
	}
	struct service_take *idle = jobs_ask(1);
	expect_health("queue_stopped", "run 'clog cluster raise'");
	assert_int_equal(idle->state, SERVICE_TAKE_WAITING);
	several.filter = as_level_4;
	expect_health("ok", "ok");
	several.filter = NULL;
	expect_health("queue_stopped", "of log 'jobs'");
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	jobs_expect(idle, limit, 1);
	expect_health("ok", "ok");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_queue_at_the_limit_of_level_4_shows_once_all_members_could_raise_it),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
