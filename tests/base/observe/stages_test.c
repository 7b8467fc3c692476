/* Histograms: how long appends take, what that time goes to, and how large batches are. */
#include "base/observe/observe.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define MS 1000000u
#define HOUR ((uint64_t)3600 * 1000 * MS)
#define NOON (UINT64_C(1700000000) * 1000 * MS)

/* The value of the sample with that name and these labels. */
static double sample(const char *name)
{
	char line[128], *text;
	size_t size;
	assert_int_equal(observe_render(NULL, 0, &text, &size), 0);
	snprintf(line, sizeof line, "\n%s ", name);
	const char *const found = strstr(text, line);
	assert_non_null(found);
	const double value = strtod(found + strlen(line), NULL);
	free(text);
	return value;
}

static double stage(const char *what, const char *name)
{
	char text[96];
	snprintf(text, sizeof text, "clog_append_stage_seconds_%s{stage=\"%s\"}", what, name);
	return sample(text);
}

static double all_stages(const char *what)
{
	return stage(what, "queue") + stage(what, "disk") + stage(what, "quorum") + stage(what, "leader");
}

/* How much it has grown by, to the microsecond. */
static int64_t grown_us(double before, double after)
{
	return (int64_t)((after - before) * 1e6 + 0.5);
}

static void the_stages_of_an_append_at_the_leader_make_up_its_time(void **state)
{
	(void)state;
	observe_append(&(struct observe_append){NOON, NOON + 2 * MS, NOON + 5 * MS, NOON + 12 * MS});
	assert_int_equal(grown_us(0, stage("sum", "queue")), 2000);
	assert_int_equal(grown_us(0, stage("sum", "disk")), 3000);
	assert_int_equal(grown_us(0, stage("sum", "quorum")), 7000);
	assert_true(stage("count", "leader") == 0);
	assert_int_equal(grown_us(all_stages("sum"), sample("clog_append_seconds_sum")), 0);
}

static void those_of_one_at_a_follower_do_too(void **state)
{
	(void)state;
	const double before = all_stages("sum"), total_before = sample("clog_append_seconds_sum");
	observe_append(&(struct observe_append){NOON, NOON + 1 * MS, 0, NOON + 9 * MS});
	assert_int_equal(grown_us(0, stage("sum", "leader")), 8000);
	assert_int_equal(grown_us(before, all_stages("sum")), 9000);
	assert_int_equal(grown_us(total_before, sample("clog_append_seconds_sum")), 9000);
	assert_true(stage("count", "queue") == 2 && stage("count", "disk") == 1);
}

static void what_another_member_sent_counts_from_its_proposal(void **state)
{
	(void)state;
	const double disk = stage("sum", "disk"), quorum = stage("sum", "quorum"),
		     total = sample("clog_append_seconds_count");
	const double queued = stage("count", "queue");
	observe_append(&(struct observe_append){0, NOON, NOON + 4 * MS, NOON + 5 * MS});
	assert_int_equal(grown_us(disk, stage("sum", "disk")), 4000);
	assert_int_equal(grown_us(quorum, stage("sum", "quorum")), 1000);
	assert_true(sample("clog_append_seconds_count") == total && stage("count", "queue") == queued);
}

static void an_append_that_was_in_the_log_already_has_no_stages(void **state)
{
	(void)state;
	const double before = all_stages("count"), total_before = sample("clog_append_seconds_count");
	observe_append(&(struct observe_append){NOON, 0, 0, NOON + 1 * MS});
	assert_true(all_stages("count") == before);
	assert_true(sample("clog_append_seconds_count") == total_before + 1);
}

static void a_clock_that_leaps_makes_no_time_absurd(void **state)
{
	(void)state;
	const double before = all_stages("sum"), total_before = sample("clog_append_seconds_sum");
	const double count_before = sample("clog_append_seconds_count");
	/* Back and forward, in each of the stages. */
	observe_append(&(struct observe_append){NOON, NOON - HOUR, NOON - HOUR, NOON - HOUR});
	observe_append(&(struct observe_append){NOON, NOON, NOON - HOUR, NOON - HOUR});
	observe_append(&(struct observe_append){NOON, NOON, NOON, NOON - HOUR});
	observe_append(&(struct observe_append){NOON, NOON + HOUR, NOON + HOUR, NOON + HOUR});
	observe_append(&(struct observe_append){NOON, NOON, NOON + HOUR, NOON + HOUR});
	observe_append(&(struct observe_append){NOON, NOON, 0, NOON + HOUR});
	assert_int_equal(grown_us(before, all_stages("sum")), 0);
	assert_int_equal(grown_us(total_before, sample("clog_append_seconds_sum")), 0);
	assert_true(sample("clog_append_seconds_count") == count_before + 6);
}

static void a_sync_is_told_by_its_time(void **state)
{
	(void)state;
	observe_sync(3 * MS);
	assert_int_equal(grown_us(0, sample("clog_sync_seconds_sum")), 3000);
	assert_true(sample("clog_sync_seconds_bucket{le=\"0.0025\"}") == 0);
	assert_true(sample("clog_sync_seconds_bucket{le=\"0.005\"}") == 1);
}

static void batches_are_told_in_records_and_bytes(void **state)
{
	(void)state;
	observe_batch(1, 100);
	observe_batch(300, 30000);
	observe_batch(2097152, 5000000);
	assert_true(sample("clog_batch_records_bucket{le=\"1\"}") == 1);
	assert_true(sample("clog_batch_records_bucket{le=\"256\"}") == 1);
	assert_true(sample("clog_batch_records_bucket{le=\"1024\"}") == 2);
	assert_true(sample("clog_batch_records_bucket{le=\"1048576\"}") == 2);
	assert_true(sample("clog_batch_records_bucket{le=\"+Inf\"}") == 3);
	assert_true(sample("clog_batch_records_sum") == 2097453);
	assert_true(sample("clog_batch_bytes_bucket{le=\"64\"}") == 0);
	assert_true(sample("clog_batch_bytes_bucket{le=\"256\"}") == 1);
	assert_true(sample("clog_batch_bytes_sum") == 5030100);
	assert_true(sample("clog_batch_bytes_count") == 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_stages_of_an_append_at_the_leader_make_up_its_time),
		cmocka_unit_test(those_of_one_at_a_follower_do_too),
		cmocka_unit_test(what_another_member_sent_counts_from_its_proposal),
		cmocka_unit_test(an_append_that_was_in_the_log_already_has_no_stages),
		cmocka_unit_test(a_clock_that_leaps_makes_no_time_absurd),
		cmocka_unit_test(a_sync_is_told_by_its_time),
		cmocka_unit_test(batches_are_told_in_records_and_bytes),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
