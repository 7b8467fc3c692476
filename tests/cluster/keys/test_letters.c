/* Dead letters that come from a compacted log, or go into one. */
#include "service/readers/letters.h"
#include "tests/cluster/keys/keyed.h"
#include "tests/cluster/queue/jobs.h"
#include "tests/disk/memory.h"

static void found_queue(size_t members, unsigned keyless)
{
	jobs_found(members, keyless);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	keyed_log = jobs_log;
	assert_int_equal(MANY(0, COMPACT, .log = jobs_log, .on = true), 0);
}

static void fail_all(void)
{
	const uint64_t end = many_log(0, jobs_log).next_offset;
	for (uint64_t offset = jobs_seen(0).offset; offset < end; offset++)
		jobs_end(0, jobs_take(0, offset, 1), SERVICE_TAKE_FAILED);
	several_pass(&several, 1000);
	assert_int_equal(jobs_seen(0).offset, end);
}

static struct service_redrive redrive_all(size_t at)
{
	struct service_redrive run = {.from = SERVICE_REDRIVE_OWN, .with_unlabelled = true, .end = SERVICE_REDRIVE_ALL};
	for (unsigned i = 0; run.offset < run.end; i++) {
		assert_in_range(i, 0, 20);
		assert_int_equal(MANY(at, REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = &run), 0);
	}
	return run;
}

static void expect_redrive(size_t at, uint64_t sent, uint64_t outdated)
{
	const struct service_redrive run = redrive_all(at);
	assert_int_equal(run.sent, sent);
	assert_int_equal(run.outdated, outdated);
}

static void only_current_letters_go_back(void **state)
{
	found_queue(3, 1);
	keyed_put(0, "changed", "1");
	keyed_put(0, "removed", "1");
	keyed_put(0, "twice", "1");
	keyed_put(0, "twice", "1");
	keyed_put(0, "gone", NULL);
	keyed_put(0, "back", NULL);
	fail_all();
	keyed_put(0, "changed", "2");
	keyed_put(0, "removed", NULL);
	keyed_put(0, "back", "2");
	assert_int_equal(MANY(0, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 10), 0);
	assert_int_equal(keyed_compact(0), 9);
	memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
	expect_redrive(1, 3, 4);
	expect_redrive(2, 0, 4);
	keyed_expect(1, "changed", "2");
	keyed_expect(1, "removed", NULL);
	keyed_expect(1, "back", "2");
}

static void a_run_counts_more_letters_than_one_command_can(void **state)
{
	const unsigned outdated = 2 * REDRIVE_OUTDATED_MAX + 1, current = REDRIVE_KEYS_MAX + 1;
	found_queue(1, 0);
	keyed_put_many(0, 0, outdated + current, 1, 'a');
	fail_all();
	keyed_put_many(0, 0, outdated, 1, 'b');
	expect_redrive(0, current, outdated);
}

static void a_log_with_too_many_keys_for_an_index_takes_letters_back(void **state)
{
	const unsigned outdated = 5, letters = 3 * REDRIVE_KEYS_MAX;
	several.options.segment_size = 16U << 20;
	found_queue(1, 0);
	/* They fill more than one range. */
	keyed_put_many(0, 0, letters, KEYS_READ_SIZE / (2 * REDRIVE_KEYS_MAX), 'a');
	fail_all();
	for (unsigned first = 0; first < SERVICE_KEYS_MAX; first += 1U << 16)
		keyed_put_many(0, letters - outdated + first, 1U << 16, 0, 0);
	keyed_put(0, "k0", NULL);
	expect_redrive(0, letters - outdated - 1, outdated + 1);

	struct service_read read = {.kind = SERVICE_KEYS, .log = keyed_log, .key = TEXT("k190")};
	assert_int_equal(many_read(0, &read), -ENOBUFS);
	several_pass(&several, INDEX_HOLD_MS + 1000);
	const struct index *left = LIST_FIRST(&several_cluster(&several, 0)->keys.indexes.all);
	assert_int_equal(left->only.count, 0);
	assert_null(LIST_NEXT(left, link));
}

static void a_letter_without_an_offset_is_judged_by_its_value(void **state)
{
	found_queue(1, 0);
	keyed_put(0, "a", "1");
	keyed_log = jobs_failed;
	keyed_put(0, "a", "1");
	keyed_put(0, "a", "0");
	keyed_log = jobs_log;
	expect_redrive(0, 1, 1);
	keyed_expect(0, "a", "1");
}

static void a_put_at_any_step_of_a_redrive_wins(void **state)
{
	for (unsigned round = 0; round < 24; round++) {
		struct service_redrive run = {.from = SERVICE_REDRIVE_OWN, .end = 1};
		struct changed put;
		found_queue(3, 0);
		keyed_put(0, "a", "old");
		fail_all();
		struct told told = {
			.command = {.kind = SERVICE_REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = &run}};
		keyed_begin(2, &put,
		            (struct service_key_change){
				    .key = TEXT("a"), .version = SERVICE_VERSION_ANY, .value = TEXT("new")});
		for (unsigned i = 0; i < round / 2 * 3; i++)
			several_step(&several);
		several_tell(&several, 1, &told);
		if (round % 2 != 0)
			several_kill(&several, 0);
		assert_true(keyed_answer(&put) >= 0);
		several_pass(&several, 3000);
		assert_int_equal(told.answers, 1);
		assert_int_equal(redrive_all(1).sent, 0);
		keyed_expect(1, "a", "new");
		several_finish(&several);
		several_init(&several);
	}
}

static void a_letter_replaces_no_value_of_a_user(void **state)
{
	found_queue(3, 0);
	assert_int_equal(MANY(0, COMPACT, .log = jobs_failed, .on = true), 0);
	keyed_put(0, "a", "job");
	keyed_put(0, "b", "1");
	keyed_put(0, "b", "2");
	keyed_put(0, "c", NULL);
	keyed_log = jobs_failed;
	keyed_put(0, "a", "mine");
	keyed_put(0, "c", "mine");
	memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
	fail_all();
	keyed_expect_records(0, "0:a=mine 1:c=mine 2:=job 3:b=1 4:b=2 5:");
	expect_redrive(0, 3, 3);
	keyed_log = jobs_log;
	keyed_expect_records(0, "0:a=job 1:b=1 2:b=2 3:c 4:a=job 5:b=2 6:c");
}

static void a_pass_spares_the_letters_that_wait(void **state)
{
	found_queue(1, 0);
	assert_int_equal(MANY(0, COMPACT, .log = jobs_log, .on = false), 0);
	for (unsigned i = 0; i < 3; i++)
		keyed_put(0, "a", "job");
	fail_all();
	keyed_log = jobs_failed;
	assert_int_equal(MANY(0, COMPACT, .log = jobs_failed, .on = true), 0);
	assert_int_equal(keyed_compact(0), 0);
	expect_redrive(0, 3, 0);
	assert_int_equal(keyed_compact(0), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(only_current_letters_go_back),
		several_test(a_run_counts_more_letters_than_one_command_can),
		several_test(a_log_with_too_many_keys_for_an_index_takes_letters_back),
		several_test(a_letter_without_an_offset_is_judged_by_its_value),
		several_test(a_put_at_any_step_of_a_redrive_wins),
		several_test(a_letter_replaces_no_value_of_a_user),
		several_test(a_pass_spares_the_letters_that_wait),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
