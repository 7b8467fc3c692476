/* Topics' configs at the members, and what compaction takes from a topic. */
#include "tests/cluster/keys/keyed.h"

#define SECOND_NS UINT64_C(1000000000)
#define DAY_S UINT64_C(86400)
#define ALL_BUT(config) (SERVICE_CONFIGS_ALL & ~SERVICE_CONFIG_BIT(SERVICE_CONFIG_##config))

static void skip_time(uint64_t seconds)
{
	several_member(&several, 0)->host.now_ms += seconds * 1000;
	several_member(&several, 0)->host.time_ns += seconds * SECOND_NS;
	several_pass(&several, PLAN_LOOK_MS + 1000);
}

/* Makes keyed_log the second partition of a compacted topic with these configs. */
static void found_topic(const char *configs)
{
	several_found(&several, 1);
	const uint32_t first = (uint32_t)MANY(0, CREATE_LOG, .name = "t");
	assert_int_equal(MANY(0, CONFIGURE, .log = first, .configure = {configs}), 0);
	keyed_log = (uint32_t)MANY(0, CREATE_LOG, .name = "t@1");
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log, .on = true), 0);
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
}

static void changes_of_single_configs_add_up_and_outlast_a_restart(void **state)
{
	(void)state;
	several_found(&several, 3);
	assert_int_equal(MANY(1, CONFIGURE, .configure = {"A5\n", ALL_BUT(RETENTION_MS)}), 0);
	assert_int_equal(MANY(2, CONFIGURE, .configure = {"A6\nB7\n", ALL_BUT(RETENTION_BYTES)}), 0);
	assert_int_equal(MANY(2, CONFIGURE, .configure = {"B7\nA6\n"}), -EINVAL);
	several_kill(&several, 1);
	several_open(&several, 1);
	assert_int_equal(MANY(1, CONFIGURE, .configure = {"C\n", ALL_BUT(POLICY)}), 0);
	assert_string_equal(many_log(1, SERVICE_DEFAULT_LOG).configs, "A5\nB7\nC\n");
	assert_int_equal(MANY(1, CONFIGURE, .configure = {NULL}), 0);
	assert_null(many_log(1, SERVICE_DEFAULT_LOG).configs);
}

static void tombstones_stay_as_long_as_the_topic_asks(void **state)
{
	(void)state;
	found_topic("E604800000\n");
	keyed_put(0, "a", NULL);
	keyed_put(0, "c", "1");
	skip_time(DAY_S);
	keyed_compact(0);
	skip_time(7 * DAY_S - 60);
	keyed_put(0, "c", "2");
	keyed_compact(0);
	assert_int_equal(many_log(0, keyed_log).kept_count - many_log(0, keyed_log).kept_size, 1);
	skip_time(60);
	keyed_put(0, "c", "3");
	keyed_compact(0);
	assert_int_equal(many_log(0, keyed_log).kept_count - many_log(0, keyed_log).kept_size, 0);
}

static void history_stays_as_long_as_the_topic_asks(void **state)
{
	(void)state;
	found_topic("D86400000\n");
	for (unsigned i = 0; i < 30; i++)
		keyed_put_many(0, 0, 10, 10000, 'a');
	skip_time(DAY_S - 60);
	assert_int_equal(many_log(0, keyed_log).first_offset, 0);
	skip_time(60);
	assert_in_range(many_log(0, keyed_log).first_offset, 299, 300);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(changes_of_single_configs_add_up_and_outlast_a_restart),
		several_test(tombstones_stay_as_long_as_the_topic_asks),
		several_test(history_stays_as_long_as_the_topic_asks),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
