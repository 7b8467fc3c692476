#include "base/observe/observe.h"
#include "tests/disk/allocation.h"

#include <errno.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

static void append_that_took(uint64_t duration_ns)
{
	observe_append(&(struct observe_append){.begun_ns = 1, .ended_ns = 1 + duration_ns});
}

static char *render(const struct observe_gauge *gauges, size_t count)
{
	char *text = NULL;
	size_t size = 0;
	assert_int_equal(observe_render(gauges, count, &text, &size), 0);
	assert_int_equal(strlen(text), size);
	return text;
}

/* The value of the sample that the text has a line for. */
static double sample(const char *text, const char *name)
{
	char line[128];
	snprintf(line, sizeof line, "\n%s ", name);
	const char *const found = strstr(text, line);
	assert_non_null(found);
	assert_null(strstr(found + 1, line));
	char *end;
	const double value = strtod(found + strlen(line), &end);
	assert_int_equal(*end, '\n');
	return value;
}

static double sample_now(const char *name)
{
	char *const text = render(NULL, 0);
	const double value = sample(text, name);
	free(text);
	return value;
}

static void counters_begin_at_zero_and_add_up(void **state)
{
	(void)state;
	static const char *const names[] = {
		[OBSERVE_APPENDED_RECORDS] = "clog_appended_records_total",
		[OBSERVE_APPENDED_BYTES] = "clog_appended_bytes_total",
		[OBSERVE_REPEATED_APPENDS] = "clog_repeated_appends_total",
		[OBSERVE_REFUSED_APPENDS] = "clog_refused_appends_total",
		[OBSERVE_DEAD_LETTERS] = "clog_dead_letters_total",
		[OBSERVE_COMPACTIONS] = "clog_compactions_total",
		[OBSERVE_COMPACTION_BYTES] = "clog_compaction_bytes_total",
		[OBSERVE_READ_RECORDS] = "clog_read_records_total",
		[OBSERVE_READ_BYTES] = "clog_read_bytes_total",
		[OBSERVE_ARCHIVED_BYTES] = "clog_archived_bytes_total",
		[OBSERVE_CORRUPT_READS] = "clog_corrupt_reads_total",
		[OBSERVE_SCRUBBED_BYTES] = "clog_scrubbed_bytes_total",
		[OBSERVE_ROUNDS] = "clog_rounds_total",
		[OBSERVE_FUSE_REQUESTS] = "clog_fuse_requests_total",
		[OBSERVE_KAFKA_REQUESTS] = "clog_kafka_requests_total",
		[OBSERVE_SKIPPED_RECORDS] = "clog_skipped_records_total",
		[OBSERVE_ELECTIONS] = "clog_elections_total",
		[OBSERVE_LEADER_CHANGES] = "clog_leader_changes_total",
		[OBSERVE_BUFFERED_LOST] = "clog_buffered_lost_total",
		[OBSERVE_SPOOL_LOST] = "clog_spool_lost_total",
		[OBSERVE_TURNS] = "clog_turns_total",
		[OBSERVE_LONG_TURNS] = "clog_long_turns_total",
		[OBSERVE_LOST_SPANS] = "clog_lost_spans_total",
	};
	const int count = sizeof names / sizeof names[0];
	assert_int_equal(count, OBSERVE_LOST_EVENTS);
	for (int i = 0; i < count; i++)
		assert_true(sample_now(names[i]) == 0);
	for (int i = 0; i < count; i++) {
		observe_add((enum observe_metric)i, (uint64_t)i + 1);
		observe_add((enum observe_metric)i, 100);
	}
	for (int i = 0; i < count; i++)
		assert_true(sample_now(names[i]) == i + 101);
}

static void a_counter_keeps_all_its_digits(void **state)
{
	(void)state;
	observe_add(OBSERVE_APPENDED_BYTES, 1234567890123456789u);
	char *const text = render(NULL, 0);
	assert_non_null(strstr(text, "\nclog_appended_bytes_total 1234567890123456891\n"));
	free(text);
}

static void durations_fall_into_their_buckets(void **state)
{
	(void)state;
	char *text = render(NULL, 0);
	assert_true(sample(text, "clog_append_seconds_count") == 0);
	free(text);
	append_that_took(0);
	append_that_took(50000); /* the bound itself belongs to its bucket */
	append_that_took(50001);
	append_that_took(999999);
	append_that_took(10000000000u);
	append_that_took(10000000001u);
	text = render(NULL, 0);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"5e-05\"}") == 2);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"0.0001\"}") == 3);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"0.0005\"}") == 3);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"0.001\"}") == 4);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"5\"}") == 4);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"10\"}") == 5);
	assert_true(sample(text, "clog_append_seconds_bucket{le=\"+Inf\"}") == 6);
	assert_true(sample(text, "clog_append_seconds_count") == 6);
	assert_non_null(strstr(text, "\nclog_append_seconds_sum 20.001100001\n"));
	free(text);
}

static void the_words_of_the_buckets_are_their_bounds(void **state)
{
	(void)state;
	char *const text = render(NULL, 0);
	double last = 0;
	size_t count = 0;
	for (const char *line = text; (line = strstr(line, "append_seconds_bucket{le=\"")) != NULL;) {
		line += strlen("append_seconds_bucket{le=\"");
		if (*line == '+')
			continue;
		const double bound = strtod(line, NULL);
		assert_true(bound > last);
		last = bound;
		count++;
		char name[64];
		snprintf(name, sizeof name, "clog_append_seconds_bucket{le=\"%.*s\"}", (int)strcspn(line, "\""), line);
		/* What lasts exactly that long is counted there, and what lasts a nanosecond longer is not. */
		const uint64_t bound_ns = (uint64_t)(bound * 1e9 + 0.5);
		const double before = sample_now(name);
		append_that_took(bound_ns);
		assert_true(sample_now(name) == before + 1);
		append_that_took(bound_ns + 1);
		assert_true(sample_now(name) == before + 1);
	}
	assert_int_equal(count, 17);
	free(text);
}

static void gauges_are_shown_as_their_caller_gives_them(void **state)
{
	(void)state;
	const struct observe_gauge gauges[] = {
		{"next_offset", 9007199254740992.0}, {"clock_ahead_seconds", -0.1}, {"members", NAN},
		{"stream_bytes", INFINITY},          {"first_offset", -INFINITY},
	};
	char *const text = render(gauges, sizeof gauges / sizeof gauges[0]);
	assert_non_null(strstr(text, "\n# HELP clog_next_offset Next offset of the default log.\n"
	                             "# TYPE clog_next_offset gauge\nclog_next_offset 9007199254740992\n"));
	assert_non_null(strstr(text, "\nclog_clock_ahead_seconds -0.1\n"));
	assert_non_null(strstr(text, "\nclog_members NaN\n"));
	assert_non_null(strstr(text, "\nclog_stream_bytes +Inf\n"));
	assert_non_null(strstr(text, "\nclog_first_offset -Inf\n"));
	free(text);
}

static void names_in_labels_forge_no_sample(void **state)
{
	(void)state;
	const struct observe_gauge gauges[] = {
		{"peer_up", 1, "peer", "n1"},
		{"peer_up", 0, "peer", "a\"} 1\nclog_ready 1 \\"},
	};
	char *const text = render(gauges, 2);
	assert_non_null(strstr(text, "\n# TYPE clog_peer_up gauge\nclog_peer_up{peer=\"n1\"} 1\n"
	                             "clog_peer_up{peer=\"a\\\"} 1\\nclog_ready 1 \\\\\"} 0\n"));
	assert_null(strstr(text, "\nclog_ready "));
	free(text);
}

static void a_gauge_is_shown_while_it_is_known(void **state)
{
	(void)state;
	static const char name[] = "\nclog_disk_free_bytes ";
	char *text = render(NULL, 0);
	assert_null(strstr(text, name));
	free(text);
	observe_set(OBSERVE_DISK_FREE_BYTES, 12345678901);
	assert_true(sample_now("clog_disk_free_bytes") == 12345678901);
	observe_set(OBSERVE_DISK_FREE_BYTES, OBSERVE_UNKNOWN);
	text = render(NULL, 0);
	assert_null(strstr(text, name));
	free(text);
}

static void refused_appends_are_counted_by_reason(void **state)
{
	(void)state;
	static const struct {
		int status;
		const char *reason;
	} refusals[] = {
		{-EAGAIN, "queue_full"},  {-EHOSTUNREACH, "no_leader"}, {-ENOSPC, "disk_full"},
		{-EMSGSIZE, "too_large"}, {-ESHUTDOWN, "stopped"},      {-EEXIST, "condition"},
		{-ENXIO, "condition"},    {-EKEYEXPIRED, "session"},    {-EINVAL, "session"},
		{-ETIMEDOUT, "unknown"},  {-ECONNABORTED, "unknown"},   {-ENOMEM, "other"},
	};
	const double before = sample_now("clog_refused_appends_total");
	for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
		char name[64];
		snprintf(name, sizeof name, "clog_append_errors_total{reason=\"%s\"}", refusals[i].reason);
		const double reason_before = sample_now(name);
		observe_refused_appends(refusals[i].status, 3);
		assert_true(sample_now(name) == reason_before + 3);
	}
	assert_true(sample_now("clog_refused_appends_total") == before + 36);
	observe_refused_appends(-EIDRM, 2);
	observe_refused_appends(-EUCLEAN, 1);
	assert_true(sample_now("clog_append_errors_total{reason=\"no_log\"}") == 2);
	assert_true(sample_now("clog_append_errors_total{reason=\"damage\"}") == 1);
}

static void connections_are_told_by_listener(void **state)
{
	(void)state;
	observe_connections(OBSERVE_HTTP, 7);
	observe_connections(OBSERVE_PEER, 2);
	observe_connections(OBSERVE_HTTP, 6);
	assert_true(sample_now("clog_connections{interface=\"http\"}") == 6);
	assert_true(sample_now("clog_connections{interface=\"peer\"}") == 2);
	assert_true(sample_now("clog_connections{interface=\"grpc\"}") == 0);
	observe_refused_connection(OBSERVE_PEER, OBSERVE_LATE);
	observe_refused_connection(OBSERVE_GRPC, OBSERVE_CROWDED);
	assert_true(sample_now("clog_refused_connections_total{interface=\"peer\",reason=\"late\"}") == 1);
	assert_true(sample_now("clog_refused_connections_total{interface=\"grpc\",reason=\"crowded\"}") == 1);
	assert_true(sample_now("clog_refused_connections_total{interface=\"http\",reason=\"untrusted\"}") == 0);
}

static void watched_events_are_counted_also_below_the_level_that_is_sent(void **state)
{
	(void)state;
	FILE *const sink = fopen("/dev/null", "w");
	assert_non_null(sink);
	observe_output(sink, OBSERVE_ERROR);
	observe_event(OBSERVE_WARNING, "clock_far", OBSERVE_NUMBER("seconds", 5));
	observe_event(OBSERVE_INFO, "mounted", OBSERVE_TEXT("folder", "/"));
	observe_denied("http", "nobody", "produce", "log", NULL);
	observe_denied("http", "nobody", "all of it", "log", NULL);
	observe_output(NULL, OBSERVE_INFO);
	fclose(sink);
	assert_true(sample_now("clog_events_total{event=\"clock_far\"}") == 1);
	assert_true(sample_now("clog_events_total{event=\"failed\"}") == 0);
	assert_true(sample_now("clog_denied_total{interface=\"http\",action=\"produce\"}") == 1);
	assert_true(sample_now("clog_denied_total{interface=\"http\",action=\"any\"}") == 1);
	char *const text = render(NULL, 0);
	assert_null(strstr(text, "event=\"mounted\""));
	free(text);
}

static void the_process_is_told_of(void **state)
{
	(void)state;
	const double now_s = (double)time(NULL), started_s = sample_now("process_start_time_seconds");
	assert_true(started_s > now_s - 3600 && started_s < now_s + 2);
	assert_true(sample_now("process_start_time_seconds") == started_s);
	assert_true(sample_now("process_resident_memory_bytes") > 100000);
	assert_true(sample_now("process_virtual_memory_bytes") > sample_now("process_resident_memory_bytes"));
	assert_true(sample_now("process_cpu_seconds_total") > 0);
	assert_true(sample_now("clog_build_info{version=\"" CLOG_VERSION "\"}") == 1);
	const double open_before = sample_now("process_open_fds");
	FILE *const more = fopen("/dev/null", "r");
	assert_true(sample_now("process_open_fds") == open_before + 1);
	assert_true(sample_now("process_max_fds") > open_before);
	fclose(more);
}

static void a_failed_allocation_is_enomem(void **state)
{
	(void)state;
	char *text = NULL;
	size_t size = 0;
	allocation_fail(1);
	assert_int_equal(observe_render(NULL, 0, &text, &size), -ENOMEM);
	assert_true(allocation_fired());
	assert_null(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(counters_begin_at_zero_and_add_up),
		cmocka_unit_test(a_counter_keeps_all_its_digits),
		cmocka_unit_test(durations_fall_into_their_buckets),
		cmocka_unit_test(the_words_of_the_buckets_are_their_bounds),
		cmocka_unit_test(gauges_are_shown_as_their_caller_gives_them),
		cmocka_unit_test(names_in_labels_forge_no_sample),
		cmocka_unit_test(a_gauge_is_shown_while_it_is_known),
		cmocka_unit_test(refused_appends_are_counted_by_reason),
		cmocka_unit_test(connections_are_told_by_listener),
		cmocka_unit_test(watched_events_are_counted_also_below_the_level_that_is_sent),
		cmocka_unit_test(the_process_is_told_of),
		cmocka_unit_test(a_failed_allocation_is_enomem),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
