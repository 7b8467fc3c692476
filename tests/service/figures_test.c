/* The figures of logs, and the bound on their number. */
#include "service/readers/activity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct service_log logs[SERVICE_LOGS_MAX + 1] = {
	{.name = SERVICE_DEFAULT_LOG_NAME, .next_offset = 1, .stream_end = 5}};
static uint32_t log_count, reader_count, handled;
static bool troubled;  /* the readers 1001 to 1600 have no lag, and 200 each fail, are paused, or have dead letters */
static bool scheduled; /* the only job of each of the readers 1 to 1000 is due later */
static bool saved;     /* each log but the first has only the reader of history, and that of log 9000 has excess */
static struct service_figure figures[SERVICE_FIGURES_MAX];
static size_t figure_count;

static void state_of(struct service *service, struct service_state *state)
{
	*state = (struct service_state){.log_count = log_count};
}

/* As many as there can be, each with all its figures. */
static size_t members_of(struct service *service, struct service_member *members, size_t capacity)
{
	for (size_t i = 0; i < capacity; i++)
		members[i] = (struct service_member){.id = i + 1, .silent_ms = 1};
	return capacity;
}

static bool log_at(struct service *service, uint32_t slot, struct service_log *log)
{
	if (slot <= log_count)
		*log = logs[slot];
	return slot <= log_count;
}

/* The first log has the readers 1, 2 and so on. A trim has overtaken the last; the others lag by one record. */
static const struct service_reader *reader_from(struct service *service, uint32_t log, const char *name, bool after)
{
	static struct service_reader reader, history = {.name = SERVICE_HISTORY_READER};
	if (saved && log > 1) {
		history.excess.size = log == 9000;
		return name[0] == '\0' ? &history : NULL;
	}
	reader.id = (uint32_t)strtoul(name, NULL, 10) + 1;
	reader.offset = reader.id == reader_count ? 0 : 6;
	reader.skipped = reader.id == reader_count ? 3 : reader.id % 2;
	reader.handled = reader.id == reader_count ? handled : 0;
	const uint32_t trouble = troubled && reader.id > 1000 ? (reader.id - 1001) / 200 : UINT32_MAX;
	reader.offset += trouble < 3;
	reader.failing = trouble == 0 ? 1 + 7 * (reader.id == 1200) : 0;
	reader.waiting = 3 * reader.failing;
	reader.put_off = scheduled && reader.id <= 1000;
	reader.paused = trouble == 1;
	reader.delivery = (struct service_delivery){.attempts = trouble == 2, .dead_letter = 2};
	snprintf(reader.name, sizeof reader.name, "%u", reader.id);
	return log == 1 && reader.id <= reader_count ? &reader : NULL;
}

static struct service_activity activity_of(struct service *service, const struct service_reader *reader, bool surveyed)
{
	return (struct service_activity){.workers = SERVICE_NOT_KNOWN,
	                                 .failing = reader->failing,
	                                 .dead = service_dead_letters(service, reader),
	                                 .age_ms = 2000,
	                                 .waiting = reader->waiting};
}

static void create(uint32_t count)
{
	log_count = count;
	for (uint32_t id = 1; id <= count; id++) {
		logs[id] = (struct service_log){
			.id = id, .first_offset = 3, .next_offset = 7, .stream_begin = 100, .stream_end = 700};
		snprintf(logs[id].name, sizeof logs[id].name, "l%u", id);
	}
}

static void scrape(void)
{
	static const struct service_ops ops = {.state = state_of,
	                                       .members = members_of,
	                                       .log_at = log_at,
	                                       .reader_from = reader_from,
	                                       .activity = activity_of};
	figure_count = service_figures(&(struct service){.ops = &ops}, figures);
}

/* -1 where there is no such figure. */
static int64_t value_of(const char *name, const char *log)
{
	for (size_t i = 0; i < figure_count; i++)
		if (strcmp(figures[i].name, name) == 0 && strcmp(figures[i].text, log) == 0)
			return (int64_t)figures[i].value;
	return -1;
}

static void each_of_a_few_logs_has_figures(void **state)
{
	create(2);
	logs[2].stream_begin = logs[2].stream_end;
	scrape();
	assert_int_equal(value_of("logs", ""), 3);
	assert_int_equal(value_of("kept_records", ""), 9);
	assert_int_equal(value_of("log_kept_bytes", "log"), 5);
	assert_int_equal(value_of("log_kept_bytes", "l1"), 600);
	assert_int_equal(value_of("log_kept_bytes", "l2"), 0);
	assert_int_equal(value_of("log_first_offset", "l1"), 3);
	assert_int_equal(value_of("log_next_offset", "l1"), 7);
}

static void of_many_logs_the_largest_have_figures_and_all_are_summed(void **state)
{
	size_t shown = 0;
	create(SERVICE_LOGS_MAX);
	logs[9000].stream_end += 1;
	logs[9001].stream_end += 600;
	scrape();
	for (size_t i = 0; i < figure_count; i++)
		shown += strcmp(figures[i].name, "log_kept_bytes") == 0;
	assert_int_equal(shown, SERVICE_FIGURE_LOGS_MAX);
	assert_int_equal(value_of("log_kept_bytes", "l9001"), 1200);
	assert_int_equal(value_of("log_kept_bytes", "l9000"), -1); /* a byte more displaces no other */
	assert_int_equal(value_of("logs", ""), SERVICE_LOGS_MAX + 1);
	assert_int_equal(value_of("kept_bytes", ""), 600 * SERVICE_LOGS_MAX + 606);
}

static void of_many_readers_those_that_lag_the_most_have_figures(void **state)
{
	size_t shown = 0;
	create(SERVICE_LOGS_MAX);
	reader_count = SERVICE_READERS_MAX;
	scrape();
	for (size_t i = 0; i < figure_count; i++)
		shown += strcmp(figures[i].name, "reader_lag_records") == 0;
	assert_int_equal(shown, SERVICE_FIGURE_READERS_MAX);
	assert_int_equal(value_of("reader_lag_records", "l1 10000"), 4);
	assert_int_equal(value_of("readers_max_lag_records", ""), 4);
	assert_int_equal(value_of("readers", ""), SERVICE_READERS_MAX);
}

static void readers_that_lost_records_have_figures_and_a_trim_is_no_progress(void **state)
{
	size_t shown = 0;
	create(SERVICE_LOGS_MAX);
	reader_count = SERVICE_READERS_MAX;
	scrape();
	for (size_t i = 0; i < figure_count; i++)
		shown += strcmp(figures[i].name, "reader_skipped_records") == 0;
	assert_int_equal(shown, SERVICE_FIGURE_READERS_MAX);
	assert_int_equal(value_of("reader_skipped_records", "l1 10000"), 3);
	assert_int_equal(value_of("reader_skipped_records", "l1 2"), -1);
	assert_int_equal(value_of("reader_progress_records", "l1 10000"), 0);
	handled = 2;
	scrape();
	assert_int_equal(value_of("reader_progress_records", "l1 10000"), 2);
	assert_int_equal(value_of("reader_lag_records", "l1 10000"), 2);
}

static void small_queues_in_trouble_are_not_crowded_out(void **state)
{
	size_t shown = 0;
	create(SERVICE_LOGS_MAX);
	reader_count = SERVICE_READERS_MAX;
	troubled = true;
	scrape();
	for (size_t i = 0; i < figure_count; i++)
		shown += strcmp(figures[i].name, "reader_age_seconds") == 0;
	assert_int_equal(shown, SERVICE_FIGURE_READERS_MAX + 3 * SERVICE_FIGURE_QUEUES_MAX);
	assert_int_equal(value_of("reader_failing_records", "l1 1200"), 8);
	assert_int_equal(value_of("reader_waiting_records", "l1 1200"), 24);
	assert_int_equal(value_of("reader_paused", "l1 1201"), 1);
	assert_int_equal(value_of("reader_dead_records", "l1 1401"), 4);
	assert_int_equal(value_of("reader_age_seconds", "l1 1401"), 2);
	assert_int_equal(value_of("reader_dead_records", "l1 1201"), -1);
	assert_int_equal(value_of("reader_workers", "l1 1201"), -1);
	assert_int_equal(value_of("readers_failing_records", ""), 207);
	assert_int_equal(value_of("readers_waiting_records", ""), 621);
	assert_int_equal(value_of("readers_paused", ""), 200);
}

static void scheduled_jobs_crowd_out_no_reader_with_due_ones(void **state)
{
	create(1);
	reader_count = 1100;
	troubled = false;
	scheduled = true;
	scrape();
	assert_int_equal(value_of("reader_scheduled_records", "l1 1"), 1);
	assert_int_equal(value_of("reader_lag_records", "l1 1099"), 1);
}

static void readers_of_history_and_others_do_not_crowd_each_other_out(void **state)
{
	size_t shown = 0;
	create(9000);
	for (uint32_t id = 2; id < 9000; id++)
		logs[id].next_offset = id == 8000 ? 9000 : 1000;
	reader_count = SERVICE_FIGURE_READERS_MAX;
	scheduled = false;
	handled = 0;
	saved = true;
	scrape();
	for (size_t i = 0; i < figure_count; i++)
		shown += strcmp(figures[i].name, "reader_age_seconds") == 0;
	assert_int_equal(shown, 2 * SERVICE_FIGURE_READERS_MAX);
	assert_int_equal(value_of("reader_lag_records", "l1 99"), 1);
	assert_int_equal(value_of("reader_lag_records", "l8000 clog.history"), 8997);
	assert_int_equal(value_of("reader_age_seconds", "l9000 clog.history"), 2);
	assert_int_equal(value_of("readers_max_lag_records", ""), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_of_a_few_logs_has_figures),
		cmocka_unit_test(of_many_logs_the_largest_have_figures_and_all_are_summed),
		cmocka_unit_test(of_many_readers_those_that_lag_the_most_have_figures),
		cmocka_unit_test(readers_that_lost_records_have_figures_and_a_trim_is_no_progress),
		cmocka_unit_test(small_queues_in_trouble_are_not_crowded_out),
		cmocka_unit_test(scheduled_jobs_crowd_out_no_reader_with_due_ones),
		cmocka_unit_test(readers_of_history_and_others_do_not_crowd_each_other_out),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
