#include "net/http/readers/http_reason.h"

#include "net/http/http_json.h"
#include "service/readers/words.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define BEFORE "{\"reason\":\""
#define AFTER "\",\"pause_ms\":7}"

static struct service_word parse(const char *reason, size_t size)
{
	struct service_word word = {.kind = SERVICE_WORD_RETRY};
	const size_t total = strlen(BEFORE) + size + strlen(AFTER);
	char *const text = test_malloc(total);
	mempcpy(mempcpy(mempcpy(text, BEFORE, strlen(BEFORE)), reason, size), AFTER, strlen(AFTER));
	assert_int_equal(http_json_word(text, http_reason_repair(text, total), &word, NULL), 0);
	assert_int_equal(word.pause_ns, 7000000);
	test_free(text);
	return word;
}

static void each_flaw_costs_only_its_own_bytes(void **state)
{
	static const char *const cases[][2] = {
		{"a \\\"b\\\" \\\\ \\u00e9 \\ud83d\\udc4d \xc3\xa9", "a \"b\" \\ \xc3\xa9 \xf0\x9f\x91\x8d \xc3\xa9"},
		{"cut \\ud83d", "cut ?"},
		{"\\udc4d\\ud83d\\u0041", "??A"},
		{"a\\u0000b", "a b"},
		{"a\n\tb", "a b"},
		{"caf\xe9 \xf0\x9f", "caf? ??"},
		{"C:\\users \\u12", "C:?users ?u12"}};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		const struct service_word word = parse(cases[i][0], strlen(cases[i][0]));
		assert_string_equal(word.reason, cases[i][1]);
	}
}

static void a_long_reason_is_cut_and_what_follows_it_counts(void **state)
{
	static char reason[3 << 20];
	for (size_t i = 0; i < sizeof reason; i++)
		reason[i] = "x\\\""[i % 3];
	const struct service_word word = parse(reason, sizeof reason);
	assert_int_equal(strlen(word.reason), SERVICE_FAILURE_SIZE - 1);
}

static void any_bytes_between_the_quotes_are_a_reason(void **state)
{
	static const char *const pieces[] = {"\\u", "d83d", "dc4d", "0000", "\\\\", "\\\"", "\\x",
	                                     "\xf0", "\x9f", "\xed", "\n"};
	unsigned seed = 108;
	for (unsigned round = 0; round < 20000; round++) {
		char reason[64], *end = reason;
		for (int count = rand_r(&seed) % 12; count > 0; count--) /* NOLINT(cert-msc30-c) */
			end = stpcpy(end, pieces[(size_t)rand_r(&seed) % (sizeof pieces / sizeof pieces[0])]);
		parse(reason, (size_t)(end - reason));
	}
}

static void a_text_that_ends_in_a_string_stays_invalid(void **state)
{
	char text[] = "{\"reason\":\"a\\";
	struct service_word word = {.kind = SERVICE_WORD_FAIL};
	assert_int_equal(http_json_word(text, http_reason_repair(text, strlen(text)), &word, NULL), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_flaw_costs_only_its_own_bytes),
		cmocka_unit_test(a_long_reason_is_cut_and_what_follows_it_counts),
		cmocka_unit_test(any_bytes_between_the_quotes_are_a_reason),
		cmocka_unit_test(a_text_that_ends_in_a_string_stays_invalid),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
