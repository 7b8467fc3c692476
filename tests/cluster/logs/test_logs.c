/* Many logs: creating and removing them, appending, and the level that they need. */
#include "tests/cluster/many.h"

static void append(size_t at, uint32_t log, const char *text, uint64_t offset)
{
	struct sent sent;
	many_send_text(at, &sent, log, text);
	several_answer(&several, &sent);
	member_expect_done(&sent, offset);
}

static void the_default_log_goes_on_as_it_was_beside_a_new_one(void **state)
{
	several_found_warm(&several, 3);
	assert_int_equal(several_trim(&several, 0, 1), 0);
	assert_true(MANY(0, RETAIN, .retain.bytes = 1000) >= 0);
	const struct service_log before = many_log(0, 0);
	const uint32_t orders = many_create(1, "orders");
	const struct service_log after = many_log(1, 0);
	assert_int_equal(before.first_offset, after.first_offset);
	assert_int_equal(before.next_offset, after.next_offset);
	assert_int_equal(before.stream_begin, after.stream_begin);
	assert_int_equal(before.stream_end, after.stream_end);
	assert_int_equal(before.time_ns, after.time_ns);
	assert_int_equal(before.retain_bytes, after.retain_bytes);
	assert_int_equal(before.retain_ns, after.retain_ns);
	assert_int_equal(MANY(2, FIND_LOG, .name = "orders"), orders);
	assert_int_equal(MANY(2, FIND_LOG, .name = "order"), -ENOENT);
	append(2, orders, "first", 0);
	append(1, 0, "more", 3);
	assert_int_equal(MANY(1, END, .log = orders), 1);
	assert_int_equal(several_end(&several, 2), 4);
	several_kill(&several, 2);
	several_open(&several, 2);
	many_expect_text(2, orders, 0, "first");
	many_expect_text(2, 0, 2, "warm");
	many_expect_text(2, 0, 3, "more");
}

static bool make_old(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 2)
		message->level = 0;
	return false;
}

static void expect_refusal(const char *words)
{
	struct clog_error cause;
	struct told told = {.command = {.kind = SERVICE_CREATE_LOG, .name = "orders"}};
	several_pass(&several, 4000);
	assert_int_equal(several_command(&several, 1, &told), -EPROTONOSUPPORT);
	assert_true(service_explain(many_service(1), &told.command, -EPROTONOSUPPORT, &cause));
	assert_non_null(strstr(cause.text, words));
	assert_false(catalog_active(&several_cluster(&several, 0)->machine.logs));
}

static void only_the_first_log_needs_every_member_to_understand_it(void **state)
{
	several.filter = make_old;
	several_found(&several, 3);
	expect_refusal("'m2' runs an old version");
	several.filter = NULL;
	several_pass(&several, 200);
	several_kill(&several, 2);
	expect_refusal("'m2' is unreachable");
	several_open(&several, 2);
	several_pass(&several, 1000);
	many_create(1, "orders");
	several_kill(&several, 2);
	several_pass(&several, 4000);
	many_create(1, "more");
}

static bool make_level_3(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 2 && message->level > 3)
		message->level = 3;
	return false;
}

static void a_refused_command_raises_no_level(void **state)
{
	several.filter = make_level_3;
	several_found(&several, 3);
	several_pass(&several, 1000);
	assert_int_equal(MANY(1, CREATE_READER, .name = "far", .offset = 1000), -EINVAL);
	assert_int_equal(MANY(1, COMPACT, .on = true), -EPROTONOSUPPORT);
	assert_false(catalog_active(&several_cluster(&several, 0)->machine.logs));
	assert_int_equal(MANY(1, WHOLE_PARTS, .on = true), 0);
}

static void a_creation_that_is_asked_again_succeeds_and_another_does_not(void **state)
{
	several_found(&several, 3);
	several_lose(&several, 0, MESSAGE_RESULT, 1);
	const uint32_t orders = many_create(1, "orders");
	assert_int_equal(several.lost_count, 0);
	assert_int_equal(MANY(2, CREATE_LOG, .name = "orders"), -EEXIST);
	assert_string_equal(many_log(2, orders).name, "orders");
	const char *const wrong[] = {"", ".a", "a/b", "a b", "log", "Log", "status", "a@0", "a%41"};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(MANY(0, CREATE_LOG, .name = wrong[i]), -EINVAL);
}

static void a_log_is_removed_when_it_is_empty_and_never_comes_back(void **state)
{
	struct sent sent;
	several_found(&several, 3);
	const uint32_t orders = many_create(1, "orders");
	append(1, orders, "old", 0);
	assert_int_equal(MANY(1, REMOVE_LOG, .log = orders), -ENOTEMPTY);
	assert_int_equal(MANY(1, TRIM, .log = orders, .offset = 2), -EINVAL);
	assert_int_equal(MANY(1, TRIM, .log = orders, .offset = 1), 0);
	assert_int_equal(MANY(1, REMOVE_LOG, .log = orders), 0);
	assert_int_equal(MANY(1, REMOVE_LOG, .log = 0), -EPERM);
	const uint32_t again = many_create(1, "orders");
	append(1, again, "new", 0);
	many_expect_text(1, again, 0, "new");
	many_send_text(1, &sent, orders, "late");
	assert_int_equal(sent.refused, -EIDRM);
	assert_int_equal(many_read(1, &(struct service_read){.log = orders}), -EIDRM);
}

static void one_batch_for_many_logs_is_one_entry_also_when_it_is_sent_again(void **state)
{
	struct sent sent[30];
	several_found_warm(&several, 3);
	const uint32_t logs[] = {many_create(1, "gone"), many_create(1, "a"), 0};
	several_isolate(&several, 1, true);
	assert_int_equal(MANY(0, REMOVE_LOG, .log = logs[0]), 0);
	for (size_t i = 0; i < 30; i++)
		many_send_text(1, &sent[i], logs[i / 2 % 3], "x");
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	several_isolate(&several, 1, false);
	several_lose(&several, 0, MESSAGE_RESULT, 1);
	several_answer(&several, &sent[0]);
	assert_int_equal(several.lost_count, 0);
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry + 1);
	for (size_t i = 0; i < 30; i++) {
		if (i / 2 % 3 == 0)
			member_expect_status(&sent[i], -EIDRM);
		else
			member_expect_done(&sent[i], i / 6 * 2 + i % 2 + (i / 2 % 3 == 2 ? 3 : 0));
	}
}

static void more_runs_than_a_batch_takes_go_into_the_next(void **state)
{
	static struct sent sent[PLACE_RUNS_MAX + 2];
	several_found_warm(&several, 3);
	const uint32_t logs[] = {many_create(1, "a"), many_create(1, "b")};
	for (size_t i = 0; i < PLACE_RUNS_MAX + 2; i++)
		many_send_text(1, &sent[i], logs[i % 2], "x");
	several_pass(&several, 200);
	for (size_t i = 0; i < PLACE_RUNS_MAX + 2; i++)
		member_expect_done(&sent[i], i / 2);
}

static void conditions_and_sessions_count_in_their_log(void **state)
{
	struct sent sent[4];
	several_found_warm(&several, 3);
	const uint32_t orders = many_create(1, "orders");
	const struct service_session session = {(uint64_t)MANY(2, OPEN_SESSION, .session_key = 7), 7};
	many_send(0, &sent[0], (struct service_target){orders, 0, &session, 1}, "a", 1);
	many_send(0, &sent[1], (struct service_target){orders, 0}, "b", 1);
	many_send(1, &sent[2], (struct service_target){orders, 3}, "c", 1);
	many_send(2, &sent[3], (struct service_target){orders, 0, &session, 1}, "a", 1);
	several_pass(&several, 300);
	member_expect_done(&sent[0], 0);
	member_expect_status(&sent[1], -EEXIST);
	member_expect_status(&sent[2], -ENXIO);
	member_expect_done(&sent[3], 0);
	assert_int_equal(many_log(0, orders).next_offset, 1);
}

static void there_are_ten_thousand_logs_at_most_and_each_has_its_slot(void **state)
{
	char name[16];
	struct service_log log;
	several.options.segment_size = 256u << 10;
	several_found(&several, 1);
	for (unsigned i = 0; i < SERVICE_LOGS_MAX; i++) {
		snprintf(name, sizeof name, "l%05u", i);
		log.id = many_create(0, name);
	}
	assert_int_equal(MANY(0, CREATE_LOG, .name = "more"), -EMLINK);
	assert_int_equal(MANY(0, COMPACT, .log = log.id, .on = true), -EMLINK); /* it would count twice */
	while (log.id < SERVICE_LOG_SLOTS) {
		assert_int_equal(MANY(0, REMOVE_LOG, .log = log.id), 0);
		log.id = many_create(0, "more");
	}
	assert_int_equal(log.id, SERVICE_LOG_SLOTS + SERVICE_LOGS_MAX);
	assert_int_equal(service_log(many_service(0), SERVICE_LOGS_MAX, &log), -EIDRM);
	several_close(&several, 0);
	several_open(&several, 0);
	several_lead(&several);
	unsigned count = 0;
	for (uint32_t slot = 0; service_log_next(many_service(0), &slot, &log);)
		count++;
	assert_int_equal(count, SERVICE_LOGS_MAX + 1);
}

static void each_log_has_its_own_retention(void **state)
{
	several_found(&several, 3);
	const uint32_t sized = many_create(0, "sized"), aged = many_create(0, "aged");
	assert_int_equal(MANY(0, RETAIN, .log = sized, .retain.bytes = 950), 0);
	assert_int_equal(MANY(0, RETAIN, .log = aged, .retain.time_ns = 20000000000u), 0);
	for (int round = 0; round < 2; round++) {
		assert_int_equal(many_log(0, aged).first_offset, 0);
		many_fill(0, 0, 5, 100);
		many_fill(0, sized, 20, 100);
		many_fill(0, aged, 7, 100);
		several_pass(&several, 15000);
	}
	assert_int_equal(many_log(1, 0).first_offset, 0);
	assert_int_equal(many_log(1, sized).first_offset, 30);
	assert_int_equal(many_log(1, aged).first_offset, 7);
	many_expect_filled(1, sized);
	many_expect_filled(1, aged);
}

static void count(void *arg)
{
	++*(unsigned *)arg;
}

static void the_watch_of_a_quiet_log_is_not_called(void **state)
{
	struct service_watch watch;
	unsigned calls = 0;
	several_found(&several, 1);
	const uint32_t quiet = many_create(0, "quiet"), busy = many_create(0, "busy");
	service_watch_log(many_service(0), &watch, quiet, count, &calls);
	many_fill(0, busy, 3, 10);
	assert_int_equal(calls, 0);
	many_fill(0, quiet, 1, 10);
	assert_int_equal(calls, 1);
	service_unwatch(many_service(0), &watch);
}

/* Returns the status of an append after a bit has flipped in the last frame of its log. */
static int append_after_damage(ptrdiff_t distance, struct sent *sent)
{
	several_found(&several, 1);
	const uint32_t orders = many_create(0, "orders");
	append(0, orders, "whole", 0);
	append(0, orders, "rotten", 1);
	several_fill(&several, 0, 3, 10);
	many_rot(0, ".store", "rotten", distance);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 0); /* without a checkpoint */
	several_open(&several, 0);
	several_lead(&several);
	many_expect_text(0, orders, 0, "whole");
	assert_int_equal(many_read(0, &(struct service_read){SERVICE_RECORD, orders, 1}), -EIO);
	many_send_text(0, sent, orders, "next");
	return several_answer(&several, sent);
}

static void a_lone_member_goes_on_after_a_damaged_record(void **state)
{
	struct sent sent;
	append_after_damage(0, &sent);
	member_expect_done(&sent, 2);
}

static void a_lone_member_gives_no_offset_again_whose_run_is_damaged(void **state)
{
	struct sent sent;
	assert_int_equal(append_after_damage(strlen("rotten"), &sent), -EUCLEAN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(the_default_log_goes_on_as_it_was_beside_a_new_one),
		several_test(only_the_first_log_needs_every_member_to_understand_it),
		several_test(a_refused_command_raises_no_level),
		several_test(a_creation_that_is_asked_again_succeeds_and_another_does_not),
		several_test(a_log_is_removed_when_it_is_empty_and_never_comes_back),
		several_test(one_batch_for_many_logs_is_one_entry_also_when_it_is_sent_again),
		several_test(more_runs_than_a_batch_takes_go_into_the_next),
		several_test(conditions_and_sessions_count_in_their_log),
		several_test(there_are_ten_thousand_logs_at_most_and_each_has_its_slot),
		several_test(each_log_has_its_own_retention),
		several_test(the_watch_of_a_quiet_log_is_not_called),
		several_test(a_lone_member_goes_on_after_a_damaged_record),
		several_test(a_lone_member_gives_no_offset_again_whose_run_is_damaged),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
