/* The words of workers, and what becomes of the bytes of a reason. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error/error.h"
#include "service/readers/words.h"
#include "service/text/reader_text.h"
#include "tests/service/written.h"

#define SECOND_NS UINT64_C(1000000000)

static void words_are_read_with_their_arguments(void **state)
{
	static const struct {
		const char *text;
		struct service_word word;
	} cases[] = {
		{"ok", {SERVICE_WORD_OK}},
		{" working\r\n", {SERVICE_WORD_WORKING}},
		{"release\n", {SERVICE_WORD_RELEASE}},
		{"release 0", {SERVICE_WORD_RELEASE}},
		{"release 10m a limit\n", {SERVICE_WORD_RELEASE, 600 * SECOND_NS, "a limit"}},
		{"retry", {SERVICE_WORD_RETRY}},
		{"retry later 503", {SERVICE_WORD_RETRY, 0, "503"}},
		{"retry 0", {SERVICE_WORD_RETRY, 1}},
		{"retry 1m30s  the shop is down\n", {SERVICE_WORD_RETRY, 90 * SECOND_NS, "the shop is down"}},
		{"fail", {SERVICE_WORD_FAIL}},
		{"fail 5s is no price\nin line 2\n", {SERVICE_WORD_FAIL, 0, "5s is no price in line 2"}},
	};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct service_word word;
		assert_int_equal(service_word_parse(&word, cases[i].text, strlen(cases[i].text), NULL), 0);
		assert_int_equal(word.kind, cases[i].word.kind);
		assert_int_equal(word.pause_ns, cases[i].word.pause_ns);
		assert_string_equal(word.reason, cases[i].word.reason);
	}
}

static void other_texts_are_refused_with_the_cause(void **state)
{
	static const char *const cases[][2] = {{"", "unknown reply"},
	                                       {"okay", "unknown reply"},
	                                       {"failed", "unknown reply"},
	                                       {"ok 1", "unexpected text after 'ok'"},
	                                       {"release now", "as in 'release 10m'"},
	                                       {"retry tomorrow", "use 'retry 30s'"},
	                                       {"retry 503 from the shop", "use 'retry 30s'"}};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct service_word word;
		struct clog_error err = {0};
		assert_int_equal(service_word_parse(&word, cases[i][0], strlen(cases[i][0]), &err), -EINVAL);
		assert_non_null(strstr(err.text, cases[i][1]));
	}
}

static void a_reason_is_one_line_of_valid_text(void **state)
{
	static const char *const cases[][2] = {
		{"\x1b[31mred\x1b[0m\r\n", "[31mred [0m"},
		{"gr\xc3\xbc\xc3\x9f \xf0\x9f\x98\x80", "gr\xc3\xbc\xc3\x9f \xf0\x9f\x98\x80"},
		{"gr\xfc\xdf", "gr??"},
		{"\xc0\x80 \xed\xa0\x80 \xf4\x90\x80\x80 \xe2\x82", "?? ??? ???? ??"},
		{"x\xc2\x9by\xe2\x80\xa8z\x7f", "x y z"}};
	char reason[SERVICE_FAILURE_SIZE];
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		service_failure_copy(reason, cases[i][0], strlen(cases[i][0]));
		assert_string_equal(reason, cases[i][1]);
	}
	service_failure_copy(reason, "a\0b", 3);
	assert_string_equal(reason, "a b");
}

static void a_long_reason_is_cut_between_characters(void **state)
{
	char text[2 * SERVICE_FAILURE_SIZE], reason[SERVICE_FAILURE_SIZE];
	memset(text, 'x', sizeof text);
	service_failure_copy(reason, text, sizeof text);
	assert_int_equal(strlen(reason), SERVICE_FAILURE_SIZE - 1);
	text[SERVICE_FAILURE_SIZE - 2] = '\xc3';
	text[SERVICE_FAILURE_SIZE - 1] = '\xbc';
	service_failure_copy(reason, text, sizeof text);
	assert_int_equal(strlen(reason), SERVICE_FAILURE_SIZE - 2);
}

static void the_longest_failing_record_fits_its_text(void **state)
{
	struct service_failing failing = {UINT64_MAX, UINT32_MAX, UINT64_MAX, ""};
	char text[SERVICE_READER_TEXT_SIZE];
	memset(failing.reason, '"', sizeof failing.reason - 1);
	assert_in_range(service_job_print(&failing, false, text), 400, sizeof text - 1);
	failing = (struct service_failing){17, 3, 0, "a\\\"\nb"};
	service_job_print(&failing, false, text);
	assert_string_equal(text, "offset=17 attempts=3 next=running reason=\"a\\\\\\\" b\"");
	struct json_out json = {0};
	service_job_json(&json, &failing, false);
	assert_string_equal(written(&json), "{\"offset\":17,\"attempts\":3,\"next\":null,\"reason\":\"a\\\\\\\" b\"}");
}

static void a_waiting_record_also_says_why(void **state)
{
	struct service_failing row = {UINT64_MAX, UINT32_MAX, UINT64_MAX, "", SERVICE_CAUSE_RELEASE};
	char text[SERVICE_READER_TEXT_SIZE];
	memset(row.reason, '"', sizeof row.reason - 1);
	assert_in_range(service_job_print(&row, true, text), 400, sizeof text - 1);
	row = (struct service_failing){17, 1, 60 * SECOND_NS, "a \"limit\"", SERVICE_CAUSE_RELEASE};
	service_job_print(&row, true, text);
	assert_string_equal(text,
	                    "offset=17 attempts=1 next=1970-01-01T00:01:00Z why=release reason=\"a \\\"limit\\\"\"");
	row = (struct service_failing){.offset = 3, .cause = SERVICE_CAUSE_DUE_AT};
	struct json_out json = {0};
	service_job_json(&json, &row, true);
	assert_string_equal(written(&json),
	                    "{\"offset\":3,\"attempts\":0,\"next\":null,\"why\":\"due\",\"reason\":\"\"}");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(words_are_read_with_their_arguments),
		cmocka_unit_test(other_texts_are_refused_with_the_cause),
		cmocka_unit_test(a_reason_is_one_line_of_valid_text),
		cmocka_unit_test(a_long_reason_is_cut_between_characters),
		cmocka_unit_test(the_longest_failing_record_fits_its_text),
		cmocka_unit_test(a_waiting_record_also_says_why),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
