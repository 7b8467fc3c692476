/* A long pass pauses, so that other logs get their turn. */
#include "tests/cluster/keys/keyed.h"

#define STEP_MS 50U /* that each job and each turn of the loop takes */
#define LONG_KEYS 3000U
#define LOGS_MAX (PASS_PAUSED_MAX + 2)

static uint32_t logs[LOGS_MAX];

static struct cluster *leader(void)
{
	return several_cluster(&several, 0);
}

/* Each key has an old value and a current one. */
static void add_log(size_t i, unsigned keys)
{
	char name[16];
	(void)snprintf(name, sizeof name, "log%02zu", i);
	keyed_log = logs[i] = many_create(0, name);
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log, .on = true), 0);
	for (unsigned first = 0; first < 2 * keys; first += 50)
		keyed_put_many(0, first % keys, 50, 1, first < keys ? 'o' : 'n');
}

static void crawl(void)
{
	several_step(&several);
	host_pass(&several_member(&several, 0)->host, STEP_MS);
}

static void ask(size_t i)
{
	static struct told told[LOGS_MAX];
	told[i] = (struct told){.command = {.kind = SERVICE_COMPACT_NOW, .log = logs[i], .offset = UINT64_MAX}};
	several_tell(&several, 0, &told[i]);
}

static bool is_compacted(size_t i)
{
	const struct service_log log = many_log(0, logs[i]);
	return log.first_offset + 1 == log.next_offset;
}

static size_t paused_count(void)
{
	size_t count = 0;
	for (const struct pass *pass = leader()->keys.paused; pass != NULL; pass = pass->next)
		count++;
	return count;
}

static bool is_running(size_t i)
{
	return leader()->keys.pass.state != PASS_IDLE && leader()->keys.pass.log.id == logs[i];
}

#define CRAWL_UNTIL(condition)                                                                                         \
	for (unsigned steps = 0; !(condition); crawl())                                                                \
	assert_in_range(steps++, 0, 100000)

static void expect_current_values(size_t i, unsigned keys)
{
	char key[16];
	keyed_log = logs[i];
	assert_int_equal(many_log(0, keyed_log).kept_count, keys - 1);
	for (unsigned k = 0; k < keys; k += 7) {
		(void)snprintf(key, sizeof key, "k%u", k);
		keyed_expect(0, key, "n");
	}
}

/* Log 0 is in a long pass when log 1 needs a short one. */
static void begin_both(void)
{
	several_found(&several, 1);
	add_log(0, LONG_KEYS);
	add_log(1, 50);
	ask(0);
	CRAWL_UNTIL(is_running(0));
	ask(1);
}

static void a_short_pass_does_not_wait_for_the_end_of_a_long_one(void **state)
{
	begin_both();
	CRAWL_UNTIL(is_running(1));
	assert_false(is_compacted(0));
	const uint64_t judged = leader()->keys.paused->read_count, begun_ms = leader()->keys.paused->begun_ms;
	CRAWL_UNTIL(is_compacted(1));
	CRAWL_UNTIL(is_running(0));
	/* It is the same pass. */
	assert_true(leader()->keys.pass.begun_ms == begun_ms && leader()->keys.pass.read_count >= judged);
	CRAWL_UNTIL(is_compacted(0));
	expect_current_values(0, LONG_KEYS);
	expect_current_values(1, 50);
}

static void a_paused_pass_is_dropped_when_its_log_changes(void **state)
{
	begin_both();
	CRAWL_UNTIL(paused_count() == 1);
	assert_int_equal(MANY(0, COMPACT, .log = logs[0], .on = false), 0);
	assert_int_equal(paused_count(), 0);
	assert_int_equal(MANY(0, COMPACT, .log = logs[0], .on = true), 0);
	keyed_log = logs[0];
	keyed_compact(0);
	expect_current_values(0, LONG_KEYS);
}

static void a_pass_whose_table_does_not_fit_runs_on(void **state)
{
	begin_both();
	CRAWL_UNTIL(leader()->keys.pass.state == PASS_COPYING);
	leader()->keys.pass.newest.rows_size = PASS_PAUSED_SIZE_MAX; /* as if it had so many keys */
	CRAWL_UNTIL(is_running(1));
	assert_int_equal(paused_count(), 0);
	CRAWL_UNTIL(is_compacted(1));
	expect_current_values(0, LONG_KEYS);
}

static void only_so_many_passes_pause(void **state)
{
	size_t most = 0;
	several_found(&several, 1);
	for (size_t i = 0; i < LOGS_MAX; i++)
		add_log(i, 50);
	for (size_t i = 0; i < LOGS_MAX; i++)
		ask(i);
	for (size_t done = 0, steps = 0; done < LOGS_MAX; done += is_compacted(done)) {
		assert_in_range(steps++, 0, 100000);
		leader()->keys.pass.slice_ms = 0; /* as if each were long */
		crawl();
		most = paused_count() > most ? paused_count() : most;
	}
	assert_int_equal(most, PASS_PAUSED_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_short_pass_does_not_wait_for_the_end_of_a_long_one),
		several_test(a_paused_pass_is_dropped_when_its_log_changes),
		several_test(a_pass_whose_table_does_not_fit_runs_on),
		several_test(only_so_many_passes_pause),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
