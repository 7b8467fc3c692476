#include "cmd/append/append_lines.h"
#include "cmd/tool/clog.h"
#include "service/service.h"
#include "tests/cmd/fake_client.h"
#include "tests/cmd/running.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int set_up(void **state)
{
	(void)state;
	fake_reset();
	running_by_pieces(0);
	return 0;
}

static void assert_record(uint64_t offset, const char *text)
{
	assert_true(offset < fake.next);
	assert_int_equal(fake.records[offset].size, strlen(text));
	assert_memory_equal(fake.records[offset].data, text, strlen(text));
}

/* Copies a text, and gives its length. */
static size_t put_text(char *at, const char *text)
{
	memcpy(at, text, strlen(text) + 1);
	return strlen(text);
}

/* So many lines of 7 bytes, in memory that the caller frees. */
static char *many_lines(unsigned count)
{
	char *const text = malloc(7 * (size_t)count + 1);
	for (unsigned i = 0; i < count; i++)
		snprintf(text + 7 * (size_t)i, 8, "%06u\n", i % 1000000);
	return text;
}

static void stdin_is_one_record_as_it_is(void **state)
{
	(void)state;
	struct outcome outcome = RUN(clog_append, "one\ntwo");
	assert_int_equal(outcome.status, CLOG_OK);
	assert_string_equal(outcome.out, "0\n");
	assert_record(0, "one\ntwo");
	outcome = RUN(clog_append, "x", "-");
	assert_string_equal(outcome.out, "1\n");
}

static void nothing_is_no_record(void **state)
{
	(void)state;
	const struct outcome empty = RUN(clog_append, "");
	assert_failed(&empty, CLOG_FAILED, "nothing was appended");
	assert_int_equal(fake.next, 0);
	const struct outcome lines = RUN(clog_append, "", "--lines");
	assert_int_equal(lines.status, CLOG_OK);
	assert_string_equal(lines.out, "");
}

static void a_record_of_the_largest_size_is_appended_and_a_larger_one_is_refused(void **state)
{
	(void)state;
	char *const data = calloc(1, SERVICE_RECORD_SIZE_MAX + 1);
	const char *const words[] = {"append", NULL};
	struct outcome outcome = running_run(clog_append, words, data, SERVICE_RECORD_SIZE_MAX);
	assert_int_equal(outcome.status, CLOG_OK);
	assert_int_equal(fake.records[0].size, SERVICE_RECORD_SIZE_MAX);
	outcome = running_run(clog_append, words, data, SERVICE_RECORD_SIZE_MAX + 1);
	assert_failed(&outcome, CLOG_FAILED, "too large for one record (at most 1044480 bytes)");
	assert_int_equal(fake.next, 1);
	free(data);
}

static void a_conditional_append_says_why_it_lost(void **state)
{
	(void)state;
	fake_append("there");
	struct outcome outcome = RUN(clog_append, "x", "--at", "0");
	assert_failed(&outcome, CLOG_FAILED, "nothing was appended: a record already exists at offset 0");
	outcome = RUN(clog_append, "x", "--at=2");
	assert_failed(&outcome, CLOG_FAILED, "nothing was appended: the log ends before offset 2");
	outcome = RUN(clog_append, "x", "--at", "1");
	assert_string_equal(outcome.out, "1\n");
}

static void refused_and_unknown_are_told_apart(void **state)
{
	(void)state;
	static const struct {
		int failure;
		const char *part;
	} all[] = {{-EHOSTUNREACH, "nothing was appended: timed out waiting for a server or a leader"},
	           {-ENOSPC, "nothing was appended: it says so"},
	           {-EACCES, "nothing was appended: permission denied: it says so"},
	           {-ETIMEDOUT, "unknown (the record may still appear in the log): the request timed out"},
	           {-ECONNABORTED, "unknown (the record may still appear in the log): the connection was lost"}};
	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
		fake_reset();
		fake.append_fails_at = 1;
		fake.append_failure = all[i].failure;
		const struct outcome outcome = RUN(clog_append, "x");
		assert_failed(&outcome, CLOG_FAILED, all[i].part);
		assert_string_equal(outcome.out, "");
	}
}

static void every_line_is_a_record_with_its_newline(void **state)
{
	(void)state;
	const struct outcome outcome = RUN(clog_append, "one\n\ntwo\r\nlast", "--lines");
	assert_int_equal(outcome.status, CLOG_OK);
	assert_string_equal(outcome.out, "0 4\n");
	assert_record(0, "one\n");
	assert_record(1, "\n");
	assert_record(2, "two\r\n");
	assert_record(3, "last");
	assert_true(fake.appends <= 2);
}

static void lines_that_come_byte_by_byte_are_whole(void **state)
{
	(void)state;
	running_by_pieces(1);
	const struct outcome outcome = RUN(clog_append, "one\n\ntwo\nlast", "--lines");
	assert_int_equal(outcome.status, CLOG_OK);
	assert_string_equal(outcome.out, "0 4\n");
	assert_record(0, "one\n");
	assert_record(1, "\n");
	assert_record(2, "two\n");
	assert_record(3, "last");
}

static void many_lines_go_in_batches_of_which_one_is_under_way(void **state)
{
	(void)state;
	const unsigned count = 200000;
	char *const text = many_lines(count), expected[32];
	fake.full_from = 2;
	fake.full_calls = 3;
	const struct outcome outcome = RUN(clog_append, text, "--lines");
	assert_int_equal(outcome.status, CLOG_OK);
	snprintf(expected, sizeof expected, "0 %u\n", count);
	assert_string_equal(outcome.out, expected);
	assert_int_equal(fake.next, count);
	for (unsigned i = 0; i < count; i++)
		assert_memory_equal(fake.records[i].data, text + 7 * (size_t)i, 7);
	assert_true(fake.appends >= count / APPEND_LINES_COUNT_MAX);
	assert_int_equal(fake.outstanding_most, 1);
	free(text);
}

static void lines_among_those_of_others_are_told_run_by_run(void **state)
{
	(void)state;
	char *const text = many_lines(150000);
	fake.foreign = true;
	const struct outcome outcome = RUN(clog_append, text, "--lines");
	assert_int_equal(outcome.status, CLOG_OK);
	uint64_t total = 0;
	unsigned runs = 0;
	for (char *at = outcome.out; *at != '\0'; at = strchr(at, '\n') + 1, runs++) {
		unsigned long first, count;
		assert_int_equal(sscanf(at, "%lu %lu", &first, &count), 2);
		assert_memory_equal(fake.records[first].data, text + 7 * total, 7);
		total += count;
	}
	assert_int_equal(total, 150000);
	assert_int_equal(runs, fake.appends);
	free(text);
}

static void a_failure_says_how_many_lines_were_appended_before(void **state)
{
	(void)state;
	char *const text = many_lines(200000);
	for (int at_once = 0; at_once < 2; at_once++) {
		fake_reset();
		fake.append_fails_at = 2;
		fake.append_failure = at_once ? -ESHUTDOWN : -ETIMEDOUT;
		fake.append_refused = at_once;
		const struct outcome outcome = RUN(clog_append, text, "--lines");
		const unsigned before = APPEND_LINES_COUNT_MAX;
		char part[128];
		snprintf(part, sizeof part,
		         at_once ? "stdin: %u lines were appended, but the rest were refused"
		                 : "stdin: %u lines were appended, the next %u may or may not have been appended",
		         before, before);
		assert_failed(&outcome, CLOG_FAILED, part);
		snprintf(part, sizeof part, "0 %u\n", before);
		assert_string_equal(outcome.out, part);
		assert_int_equal(fake.next, before);
	}
	free(text);
}

static void a_line_that_is_too_long_ends_it_and_those_before_are_appended(void **state)
{
	(void)state;
	char *const text = malloc(SERVICE_RECORD_SIZE_MAX + 16);
	const char *const words[] = {"append", "--lines", NULL};
	memset(text, 'y', SERVICE_RECORD_SIZE_MAX + 16);
	memcpy(text, "a\nb\n", 4);
	text[4 + SERVICE_RECORD_SIZE_MAX - 1] = '\n';
	struct outcome outcome = running_run(clog_append, words, text, SERVICE_RECORD_SIZE_MAX + 8);
	assert_int_equal(outcome.status, CLOG_OK);
	assert_string_equal(outcome.out, "0 4\n");
	assert_int_equal(fake.records[2].size, SERVICE_RECORD_SIZE_MAX);
	fake_reset();
	text[4 + SERVICE_RECORD_SIZE_MAX - 1] = 'y';
	text[4 + SERVICE_RECORD_SIZE_MAX] = '\n';
	outcome = running_run(clog_append, words, text, SERVICE_RECORD_SIZE_MAX + 8);
	assert_failed(&outcome, CLOG_FAILED,
	              "2 lines were appended, but not the rest: the next line is too long for a record (at most "
	              "1044480 bytes)");
	assert_string_equal(outcome.out, "0 2\n");
	free(text);
}

static void with_end_lines_the_last_line_gets_a_newline_if_it_lacks_one(void **state)
{
	(void)state;
	assert_string_equal(RUN(clog_append, "", "--lines", "--end-lines").out, "");
	assert_string_equal(RUN(clog_append, "a\n", "--lines", "--end-lines").out, "0 1\n");
	running_by_pieces(1);
	assert_string_equal(RUN(clog_append, "b\nhalf", "--lines", "--end-lines").out, "1 2\n");
	assert_record(0, "a\n");
	assert_record(1, "b\n");
	assert_record(2, "half\n");
}

static void with_end_lines_each_piece_of_a_split_line_gets_a_newline(void **state)
{
	(void)state;
	const size_t max = SERVICE_RECORD_SIZE_MAX, sizes[] = {max - 1, max, max + 1, 2 * max - 2, 3 * max};
	const char *const words[] = {"append", "--lines", "--split", "--end-lines", NULL};
	char *const text = malloc(3 * max);
	for (size_t i = 0; i < 3 * max; i++)
		text[i] = (char)('a' + i % 23);
	for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
		fake_reset();
		assert_int_equal(running_run(clog_append, words, text, sizes[i]).status, CLOG_OK);
		assert_int_equal(fake.next, (sizes[i] + max - 2) / (max - 1));
		size_t found = 0;
		for (const struct fake_record *record = fake.records; record < fake.records + fake.next; record++) {
			assert_int_equal(record->data[record->size - 1], '\n');
			assert_memory_equal(record->data, text + found, record->size - 1);
			found += record->size - 1;
		}
		assert_int_equal(found, sizes[i]);
	}
	free(text);
}

static void end_lines_and_wait_need_lines(void **state)
{
	(void)state;
	struct outcome outcome = RUN(clog_append, "a", "--end-lines");
	assert_failed(&outcome, CLOG_USAGE, "--end-lines needs --lines");
	outcome = RUN(clog_append, "a", "--json", "--end-lines");
	assert_failed(&outcome, CLOG_USAGE, "--end-lines needs --lines");
	outcome = RUN(clog_append, "a", "--wait");
	assert_failed(&outcome, CLOG_USAGE, "--wait needs --lines or --json");
	assert_int_equal(fake.next, 0);
}

static void conditional_lines_stop_where_another_comes_between(void **state)
{
	(void)state;
	char *const text = many_lines(200000);
	struct outcome outcome = RUN(clog_append, text, "--lines", "--at", "0");
	assert_int_equal(outcome.status, CLOG_OK);
	assert_string_equal(outcome.out, "0 200000\n");
	assert_int_equal(fake.outstanding_most, 1);
	fake_reset();
	fake.foreign = true;
	outcome = RUN(clog_append, text, "--lines", "--at", "0");
	assert_failed(&outcome, CLOG_FAILED, "a record already exists at offset 16384");
	assert_int_equal(fake.next, APPEND_LINES_COUNT_MAX + 2);
	free(text);
}

static void lines_in_json_are_the_records_that_were_printed(void **state)
{
	(void)state;
	struct outcome outcome = RUN(clog_append,
	                             "{\"offset\":7,\"value\":\"b25l\",\"time\":\"2026-01-31T12:00:00Z\"}\n"
	                             "\n"
	                             "{\"value\":\"\"}\n"
	                             "{\"headers\":{\"a\":[1]},\"value\":\"AAo=\"}",
	                             "--json");
	assert_string_equal(outcome.err.text, "");
	assert_int_equal(outcome.status, CLOG_OK);
	assert_string_equal(outcome.out, "0 3\n");
	assert_record(0, "one");
	assert_record(1, "");
	assert_int_equal(fake.records[2].size, 2);
	assert_memory_equal(fake.records[2].data, "\0\n", 2);
}

static void a_line_that_is_no_record_in_json_is_named(void **state)
{
	static const char *const wrong[] = {"{\"value\":\"b25l", "{}", "[]", "\"b25\"", "{\"value\":1}", "{\"value\":\"b25\"}",
	                                    "{\"value\":\"b25l====\"}", "{\"value\":\"b=5l\"}", "{\"value\":\"b25 \"}"};
	(void)state;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		char text[100];
		fake_reset();
		snprintf(text, sizeof text, "{\"value\":\"b25l\"}\n\n%s\n{\"value\":\"b25l\"}\n", wrong[i]);
		const struct outcome outcome = RUN(clog_append, text, "--json");
		assert_failed(&outcome, CLOG_FAILED, "stdin: line 3 is not a valid record (");
		assert_int_equal(fake.next, 1);
	}
}

static void the_largest_record_fits_in_json_and_a_larger_one_does_not(void **state)
{
	(void)state;
	const size_t digits = SERVICE_RECORD_SIZE_MAX / 3 * 4;
	char *const text = malloc(digits + 100);
	for (unsigned more = 0; more < 2; more++) {
		char *at = text + put_text(text, "{\"value\":\"");
		memset(at, 'A', digits + 4 * (size_t)more);
		put_text(at + digits + 4 * (size_t)more, "\"}\n");
		const struct outcome outcome = RUN(clog_append, text, "--json");
		if (more == 0)
			assert_string_equal(outcome.out, "0 1\n");
		else
			assert_failed(&outcome, CLOG_FAILED, "too long for a record (at most 1044480 bytes)");
	}
	assert_int_equal(fake.next, 1);
	assert_int_equal(fake.records[0].size, SERVICE_RECORD_SIZE_MAX);
	free(text);
}

static void wrong_words_touch_nothing(void **state)
{
	(void)state;
	struct outcome outcome = RUN(clog_append, "x", "--at", "-1");
	assert_failed(&outcome, CLOG_USAGE, "invalid offset '-1' for --at");
	outcome = RUN(clog_append, "x", "--at", "18446744073709551615");
	assert_failed(&outcome, CLOG_USAGE, "invalid offset");
	outcome = RUN(clog_append, "x", "a", "b");
	assert_failed(&outcome, CLOG_USAGE, "unexpected argument 'a' (did you mean --log a?)");
	outcome = RUN(clog_append, "x", "/nowhere/at/all");
	assert_failed(&outcome, CLOG_FAILED, "/nowhere/at/all: No such file");
	outcome = RUN(clog_append, "x", "--lines", "/");
	assert_failed(&outcome, CLOG_FAILED, "/: Is a directory");
	fake.ready_status = -EHOSTUNREACH;
	outcome = RUN(clog_append, "x");
	assert_failed(&outcome, CLOG_FAILED, "nobody is there");
	assert_int_equal(fake.next, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(stdin_is_one_record_as_it_is, set_up),
		cmocka_unit_test_setup(nothing_is_no_record, set_up),
		cmocka_unit_test_setup(a_record_of_the_largest_size_is_appended_and_a_larger_one_is_refused, set_up),
		cmocka_unit_test_setup(a_conditional_append_says_why_it_lost, set_up),
		cmocka_unit_test_setup(refused_and_unknown_are_told_apart, set_up),
		cmocka_unit_test_setup(every_line_is_a_record_with_its_newline, set_up),
		cmocka_unit_test_setup(lines_that_come_byte_by_byte_are_whole, set_up),
		cmocka_unit_test_setup(many_lines_go_in_batches_of_which_one_is_under_way, set_up),
		cmocka_unit_test_setup(lines_among_those_of_others_are_told_run_by_run, set_up),
		cmocka_unit_test_setup(a_failure_says_how_many_lines_were_appended_before, set_up),
		cmocka_unit_test_setup(a_line_that_is_too_long_ends_it_and_those_before_are_appended, set_up),
		cmocka_unit_test_setup(with_end_lines_the_last_line_gets_a_newline_if_it_lacks_one, set_up),
		cmocka_unit_test_setup(with_end_lines_each_piece_of_a_split_line_gets_a_newline, set_up),
		cmocka_unit_test_setup(end_lines_and_wait_need_lines, set_up),
		cmocka_unit_test_setup(conditional_lines_stop_where_another_comes_between, set_up),
		cmocka_unit_test_setup(lines_in_json_are_the_records_that_were_printed, set_up),
		cmocka_unit_test_setup(a_line_that_is_no_record_in_json_is_named, set_up),
		cmocka_unit_test_setup(the_largest_record_fits_in_json_and_a_larger_one_does_not, set_up),
		cmocka_unit_test_setup(wrong_words_touch_nothing, set_up),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
