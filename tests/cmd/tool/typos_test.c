/* What clog suggests for a typo, and what it shows on a terminal. */
#include "cmd/tool/escape.h"
#include "cmd/tool/suggest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static void the_nearest_command_is_suggested_only_if_it_is_near(void **state)
{
	static const char *const cases[][2] = {
		{"apend", "append"},
		{"raed", "read"},
		{"STATUS", "status"},
		{"logs", "log"},
		{"cat", "read"},
		{"trans", "transfer"},
		{"--sever=x", "--server"},
		{"--verison", "--version"},
		{"", ""},
		{"xyz", ""},
		{"frobnicate", ""},
		{"appendappendappendappendappendappend", ""},
	};
	char nearest[SUGGEST_SIZE];
	for (size_t i = 0; i < COUNT(cases); i++)
		assert_string_equal(suggest_command(cases[i][0], nearest) ? nearest : "", cases[i][1]);
}

static void options_and_second_words_are_those_of_the_command(void **state)
{
	char nearest[SUGGEST_SIZE];
	char mount[] = "--mount", path[] = "/mnt", rm[] = "rm", create[] = "create", lost[] = "lost";
	assert_true(suggest_option("tail", "--folow", nearest));
	assert_string_equal(nearest, "--follow");
	assert_false(suggest_option("append", "--folow", nearest));
	assert_false(suggest_option("tail", "--follow=1", nearest));
	assert_string_equal(suggest_verb("member", 3, (char *[]){mount, path, rm}, nearest), "rm");
	assert_string_equal(nearest, "remove");
	assert_null(suggest_verb("reader", 2, (char *[]){create, lost}, nearest));
	assert_null(suggest_verb("append", 1, (char *[]){lost}, nearest));
}

static void bytes_are_escaped_alike_wherever_they_are_cut(void **state)
{
	static const char text[] =
		"a\t\xc3\xa9\xf0\x9f\x98\x80\r\n\x1b[2J\r\0\x7f\xc2\x9b\x9b\xe2\x80\xae\xe2\x80\xac"
		"\xe2\x80\x8f\xe2\x80";
	static const char shown[] =
		"a\t\xc3\xa9\xf0\x9f\x98\x80\r\n\\u001b[2J\\u000d\\u0000\\u007f\\u009b\\x9b\\u202e\\u202c\\u200f"
		"\\xe2\\x80";
	for (size_t cut = 0; cut < sizeof text; cut++) {
		char out[ESCAPE_GROWTH_MAX * sizeof text];
		size_t used, rest;
		size_t size = escape_text(text, cut, false, out, &used);
		size += escape_text(text + used, sizeof text - 1 - used, true, out + size, &rest);
		out[size] = '\0';
		assert_int_equal(used + rest, sizeof text - 1);
		assert_string_equal(out, shown);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_nearest_command_is_suggested_only_if_it_is_near),
		cmocka_unit_test(options_and_second_words_are_those_of_the_command),
		cmocka_unit_test(bytes_are_escaped_alike_wherever_they_are_cut),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
