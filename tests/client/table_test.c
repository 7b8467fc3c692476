/* The client's table of logs, when news arrives out of order. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct client client;
static struct table *const table = &client.table;

static int reset(void **state)
{
	table_finish(table);
	memset(table, 0, sizeof *table);
	table_init(table);
	table->all = true;
	table_rewatch(table);
	return 0;
}

/* A log with ten bytes in each record. */
static int answer(uint64_t entry, uint32_t id, const char *name, uint64_t next)
{
	const Clog__V1__LogInfo info = {
		.id = id, .name = (char *)name, .next_offset = next, .stream_end = 10 * next, .retain_ns = entry};
	struct service_log log;
	return table_take(table, &info, entry, &log);
}

/* A message of the Watch; name NULL: without a log. */
static void report(uint64_t entry, uint32_t id, const char *name, bool more)
{
	Clog__V1__LogInfo info = {.id = id, .name = (char *)name}, *place = &info;
	const Clog__V1__LogChanges changes = {
		.logs = &place, .n_logs = name != NULL, .logs_entry = entry, .complete_entry = entry, .more = more};
	assert_int_equal(table_changes(table, &changes), 0);
}

static uint32_t id_of(const char *name)
{
	const struct service_log *log = table_named(&client.service, name);
	return log != NULL ? log->id : 0;
}

static void a_log_from_an_answer_stays_until_the_watch_has_passed_it(void **state)
{
	assert_int_equal(answer(10, 1, "a", 0), 0);
	report(9, 0, NULL, false);
	assert_int_equal(id_of("a"), 1);
	report(11, 0, NULL, false);
	assert_int_equal(id_of("a"), 0);
}

static void old_news_brings_no_log_back(void **state)
{
	report(10, 1, "a", false);
	table_remove(table, 1, 12);
	report(11, 1, "a", false);
	answer(9, 2, "b", 0);
	assert_int_equal(table->count, 0);
}

static void the_later_log_gets_a_name_or_a_slot(void **state)
{
	answer(10, 1, "a", 0);
	answer(12, 2, "a", 0);
	answer(11, 3, "a", 0);
	assert_int_equal(id_of("a"), 2);
	answer(14, 2 + SERVICE_LOG_SLOTS, "b", 0);
	answer(12, 2, "a", 0);
	assert_int_equal(id_of("b"), 2 + SERVICE_LOG_SLOTS);
	assert_int_equal(table->count, 1);
}

static void a_new_watch_drops_logs_only_after_its_last_page(void **state)
{
	report(10, 1, "a", true);
	report(10, 2, "b", false);
	table_rewatch(table);
	report(11, 1, "a", true);
	assert_int_equal(id_of("b"), 2);
	report(11, 0, NULL, false);
	assert_int_equal(id_of("a"), 1);
	assert_int_equal(id_of("b"), 0);
}

static void ends_never_go_back(void **state)
{
	answer(10, 1, "a", 5);
	const struct service_log *log = table_named(&client.service, "a");
	table_learn(table, 1, 6, 60);
	answer(9, 1, "a", 3);
	assert_int_equal(log->next_offset, 6);
	assert_int_equal(log->stream_end, 60);
	assert_int_equal(log->retain_ns, 10);
	answer(10, 1, "a", 7);
	table_learn(table, 1, 6, 60);
	assert_int_equal(log->stream_end, 70);
}

static void the_default_log_is_merged_like_any_other_and_stays(void **state)
{
	struct service_log log;
	answer(10, SERVICE_DEFAULT_LOG, "log", 5);
	answer(9, SERVICE_DEFAULT_LOG, "log", 3);
	report(11, 0, NULL, false);
	table_remove(table, SERVICE_DEFAULT_LOG, 12);
	assert_true(table_at(&client.service, 0, &log));
	assert_string_equal(log.name, "log");
	assert_int_equal(log.next_offset, 5);
	assert_int_equal(log.retain_ns, 10);
	assert_int_equal(table->count, 0);
	assert_int_equal(table->version, 0);
}

static void own_records_move_the_stream_end_once_and_only_without_a_gap(void **state)
{
	answer(10, 1, "a", 5);
	const struct service_log *log = table_named(&client.service, "a");
	table_appended(table, 1, 5, 2, 20);
	assert_int_equal(log->stream_end, 70);
	table_learn(table, 1, 8, 80);
	table_appended(table, 1, 7, 1, 10);
	assert_int_equal(log->stream_end, 80);
	table_appended(table, 1, 9, 1, 10);
	assert_int_equal(log->next_offset, 10);
	assert_int_equal(log->stream_end, 80);
}

static const struct service_log *tell_kept(uint64_t entry, uint64_t start, uint64_t first, uint64_t count)
{
	const Clog__V1__LogInfo info = {.id = 1,
	                                .name = (char *)"a",
	                                .first_offset = first,
	                                .next_offset = 100,
	                                .compacted = first - start,
	                                .kept_count = count};
	struct service_log log;
	assert_int_equal(table_take(table, &info, entry, &log), 0);
	return table_named(&client.service, "a");
}

static void old_news_brings_no_kept_records_back(void **state)
{
	tell_kept(10, 0, 20, 5);
	tell_kept(12, 15, 50, 3);
	const struct service_log *log = tell_kept(11, 0, 50, 9);
	assert_int_equal(service_log_start(log), 15);
	assert_int_equal(log->kept_count, 3);
	tell_kept(10, 0, 20, 5);
	assert_int_equal(service_log_start(log), 15);
	assert_int_equal(log->first_offset, 50);
	tell_kept(13, 60, 60, 0);
	assert_int_equal(log->compacted, 0);
	assert_int_equal(log->kept_count, 0);
}

static void invalid_names_and_ids_are_refused(void **state)
{
	char too_long[SERVICE_LOG_NAME_SIZE + 1] = "";
	memset(too_long, 'x', SERVICE_LOG_NAME_SIZE);
	const char *const names[] = {"", "..", "a/b", "log", too_long};
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		assert_int_equal(answer(1, 1, names[i], 0), -EPROTO);
	assert_int_equal(answer(1, 0, "a", 0), -EPROTO);
	assert_int_equal(answer(1, SERVICE_LOG_SLOTS, "a", 0), -EPROTO);
	assert_int_equal(table->count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_log_from_an_answer_stays_until_the_watch_has_passed_it, reset),
		cmocka_unit_test_setup(old_news_brings_no_log_back, reset),
		cmocka_unit_test_setup(the_later_log_gets_a_name_or_a_slot, reset),
		cmocka_unit_test_setup(a_new_watch_drops_logs_only_after_its_last_page, reset),
		cmocka_unit_test_setup(ends_never_go_back, reset),
		cmocka_unit_test_setup(the_default_log_is_merged_like_any_other_and_stays, reset),
		cmocka_unit_test_setup(own_records_move_the_stream_end_once_and_only_without_a_gap, reset),
		cmocka_unit_test_setup(old_news_brings_no_kept_records_back, reset),
		cmocka_unit_test_setup(invalid_names_and_ids_are_refused, reset),
	};
	return cmocka_run_group_tests(tests, NULL, reset);
}
