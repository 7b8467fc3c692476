/* Dates and conditions, as RFC 9110 has them. */
#include "net/http/protocol/http_condition.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DATE "Sun, 06 Nov 1994 08:49:37 GMT"
#define BEFORE "Sun, 06 Nov 1994 08:49:36 GMT"
#define DATE_S 784111777

static void a_date_has_three_forms(void **state)
{
	static const char *const good[] = {DATE, "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"};
	static const char *const bad[] = {"",
	                                  "0",
	                                  "1994-11-06T08:49:37Z",
	                                  "Sun, 06 Nov 1994 08:49:37",
	                                  "Sun, 06 Nov 1994 08:49:37 GMTx",
	                                  "Sun, 32 Nov 1994 08:49:37 GMT"};
	char text[HTTP_DATE_SIZE];
	int64_t time_s = 0;
	(void)state;
	http_date_write(DATE_S, text);
	assert_string_equal(text, DATE);
	for (size_t i = 0; i < sizeof good / sizeof good[0]; i++, time_s = 0) {
		assert_int_equal(http_date_read(good[i], &time_s), 0);
		assert_int_equal(time_s, DATE_S);
	}
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		assert_int_equal(http_date_read(bad[i], &time_s), -EINVAL);
}

static void conditions_are_judged_in_their_order(void **state)
{
	static const struct http_state record = {true, "\"7-a\"", DATE_S}, log = {true, NULL, 0},
				       nothing = {false, NULL, 0};
	static const struct {
		struct http_condition condition;
		const struct http_state *state;
		int reading, changing;
	} cases[] = {
		{{NULL, NULL, NULL, NULL}, &record, 0, 0},
		{{"", "", "", ""}, &record, 0, 0},
		{{"\"7-a\"", NULL, NULL, NULL}, &record, 0, 0},
		{{"\"1\", \"7-a\"", NULL, NULL, NULL}, &record, 0, 0},
		{{"*", NULL, NULL, NULL}, &record, 0, 0},
		{{"*", NULL, NULL, NULL}, &nothing, 412, 412},
		{{"\"7-b\"", NULL, NULL, NULL}, &record, 412, 412},
		{{"W/\"7-a\"", NULL, NULL, NULL}, &record, 412, 412},
		{{"W/\"7-a\", \"7-a\"", NULL, NULL, NULL}, &record, 0, 0},
		{{"\"7-a\"", NULL, NULL, NULL}, &log, 412, 412},
		{{NULL, "\"7-a\"", NULL, NULL}, &record, 304, 412},
		{{NULL, "W/\"7-a\"", NULL, NULL}, &record, 304, 412},
		{{NULL, "\"17-a\", \"7-ab\"", NULL, NULL}, &record, 0, 0},
		{{NULL, "*", NULL, NULL}, &record, 304, 412},
		{{NULL, "*", NULL, NULL}, &nothing, 0, 0},
		{{NULL, NULL, DATE, NULL}, &record, 304, 0},
		{{NULL, NULL, BEFORE, NULL}, &record, 0, 0},
		{{NULL, NULL, "yesterday", NULL}, &record, 0, 0},
		{{NULL, NULL, DATE, NULL}, &log, 0, 0},
		{{NULL, NULL, NULL, DATE}, &record, 0, 0},
		{{NULL, NULL, NULL, BEFORE}, &record, 412, 412},
		/* A tag says more than a date. */
		{{NULL, "\"7-b\"", DATE, NULL}, &record, 0, 0},
		{{"\"7-a\"", NULL, NULL, BEFORE}, &record, 0, 0},
		{{"\"7-a\"", "\"7-a\"", NULL, NULL}, &record, 304, 412},
	};
	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		if (http_condition_judge(&cases[i].condition, cases[i].state, true) != cases[i].reading ||
		    http_condition_judge(&cases[i].condition, cases[i].state, false) != cases[i].changing)
			fail_msg("case %zu", i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_date_has_three_forms),
		cmocka_unit_test(conditions_are_judged_in_their_order),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
