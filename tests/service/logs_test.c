/* Which appends a log's cap refuses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "service/logs.h"

static void an_append_that_begins_below_the_cap_passes(void **state)
{
	struct service_log log = {.cap = 100, .next_offset = 2, .stream_begin = 50, .stream_end = 149};
	assert_false(service_log_refuses(&log, 1000));
	log.stream_end++;
	assert_true(service_log_refuses(&log, 1));
	assert_true(service_log_refuses(&log, 0));
	log.cap = 0;
	assert_false(service_log_refuses(&log, 1));
}

static void a_full_compacted_log_takes_removals_but_no_values(void **state)
{
	const struct service_log log = {.cap = 100, .compact = true, .next_offset = 1, .stream_end = 100};
	assert_true(service_log_refuses(&log, 1));
	assert_false(service_log_refuses(&log, 0));
}

static void a_value_may_follow_a_removal_until_the_slack_is_used_up(void **state)
{
	struct service_log log = {.cap = 100, .compact = true, .first_offset = 7, .next_offset = 8};
	log.kept_size = log.cap + SERVICE_CAP_SLACK - 1;
	assert_false(service_log_refuses(&log, 1));
	log.kept_size++;
	assert_true(service_log_refuses(&log, 1));
	assert_false(service_log_refuses(&log, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_append_that_begins_below_the_cap_passes),
		cmocka_unit_test(a_full_compacted_log_takes_removals_but_no_values),
		cmocka_unit_test(a_value_may_follow_a_removal_until_the_slack_is_used_up),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
