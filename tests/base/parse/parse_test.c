/* Numbers, escapes, UTF-8 and names, at their limits. */
#include "base/parse/parse.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TEXT(literal) literal, sizeof(literal) - 1

static void a_number_is_only_digits_up_to_its_maximum(void **state)
{
	static const char *const wrong[] = {
		"", "+1", "-1", " 1", "1 ", "1/", "1:", "0x1", "18446744073709551616", "184467440737095516150"};
	uint64_t number = 5;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_false(parse_decimal(wrong[i], strlen(wrong[i]), UINT64_MAX, &number));
	assert_false(parse_decimal(TEXT("8"), 7, &number));
	assert_int_equal(number, 5);
	assert_true(parse_decimal(TEXT("007"), 7, &number) && number == 7);
	assert_true(parse_decimal("123", 2, 99, &number) && number == 12);
	assert_true(parse_decimal(TEXT("18446744073709551615"), UINT64_MAX, &number) && number == UINT64_MAX);
}

static void a_canonical_number_has_no_leading_zero(void **state)
{
	uint64_t number;
	assert_true(parse_canonical_decimal(TEXT("10"), 10, &number) && number == 10);
	assert_true(parse_canonical_decimal(TEXT("0"), 10, &number) && number == 0);
	assert_false(parse_canonical_decimal(TEXT("00"), 10, &number));
	assert_false(parse_canonical_decimal(TEXT("01"), 10, &number));
}

static void an_escape_has_two_hexadecimal_digits(void **state)
{
	for (int byte = 0; byte < 256; byte++)
		assert_int_equal(parse_hex_digit((char)byte) >= 0, isxdigit(byte) != 0);
	assert_int_equal(parse_percent_escape(TEXT("%09x")), 9);
	assert_int_equal(parse_percent_escape(TEXT("%aF")), 0xaf);
	assert_int_equal(parse_percent_escape("%41", 2), -1);
	assert_int_equal(parse_percent_escape(TEXT("%4g")), -1);
	assert_int_equal(parse_percent_escape(TEXT("%g4")), -1);
	assert_int_equal(parse_percent_escape(TEXT("x41")), -1);
}

static void utf8_is_the_shortest_form_of_a_scalar_value(void **state)
{
	static const char *const wrong[] = {"\x80",         "\xc1\xbf",         "\xc3(",           "\xe0\x9f\xbf",
	                                    "\xed\xa0\x80", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80"};
	uint32_t character;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(parse_utf8(wrong[i], strlen(wrong[i]), &character), 0);
	assert_int_equal(parse_utf8("\xe2\x82\xac", 2, &character), 0);
	assert_true(parse_utf8(TEXT("ab"), &character) == 1 && character == 'a');
	assert_true(parse_utf8(TEXT("\xc2\x80"), &character) == 2 && character == 0x80);
	assert_true(parse_utf8(TEXT("\xe2\x82\xac"), &character) == 3 && character == 0x20ac);
	assert_true(parse_utf8(TEXT("\xf4\x8f\xbf\xbf"), &character) == 4 && character == 0x10ffff);
}

static void a_text_is_utf8_only_if_all_of_it_is(void **state)
{
	assert_true(parse_is_utf8(NULL, 0));
	assert_true(parse_is_utf8("a\0\xe2\x82\xac", 5));
	assert_false(parse_is_utf8("a\0\xe2\x82\xac", 4));
	assert_false(parse_is_utf8(TEXT("\xe2\x82\xac\x80z")));
}

static void a_name_is_a_portable_file_name_that_is_not_hidden(void **state)
{
	for (int byte = 0; byte < 256; byte++)
		assert_int_equal(parse_is_name((char[]){'a', (char)byte}, 2, 3),
		                 isalnum(byte) || byte == '.' || byte == '_' || byte == '-');
	assert_false(parse_is_name(TEXT(""), 3));
	assert_false(parse_is_name(TEXT(".a"), 3));
	assert_false(parse_is_name(TEXT("abc"), 3));
}

static void a_switch_has_four_spellings_in_any_letter_case(void **state)
{
	static const char *const yes[] = {"yes", "Yes", "TRUE", "on", "1"};
	static const char *const no[] = {"no", "NO", "false", "Off", "0"};
	static const char *const wrong[] = {"", "y", "ye", "yess", " yes", "2", "01", "\x11", "none"};
	bool on = false;
	for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++) {
		assert_true(parse_switch(yes[i], strlen(yes[i]), &on) && on);
		assert_true(parse_switch(no[i], strlen(no[i]), &on) && !on);
	}
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_false(parse_switch(wrong[i], strlen(wrong[i]), &on) || on);
	assert_true(parse_switch("only", 2, &on) && on);
}

static void the_fields_of_stat_are_counted_past_any_name(void **state)
{
	static const char text[] = "12 (a) S 9 (b\n) R 7 -1 18446744073709551615\n";
	assert_int_equal(parse_stat_field(text, PARSE_STAT_PARENT), 7);
	assert_int_equal(parse_stat_field(text, 5), 0);
	assert_int_equal(parse_stat_field(text, 6), UINT64_MAX);
	assert_int_equal(parse_stat_field(text, 7), 0);
	assert_int_equal(parse_stat_field("", PARSE_STAT_PARENT), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_number_is_only_digits_up_to_its_maximum),
		cmocka_unit_test(a_canonical_number_has_no_leading_zero),
		cmocka_unit_test(a_switch_has_four_spellings_in_any_letter_case),
		cmocka_unit_test(an_escape_has_two_hexadecimal_digits),
		cmocka_unit_test(utf8_is_the_shortest_form_of_a_scalar_value),
		cmocka_unit_test(a_text_is_utf8_only_if_all_of_it_is),
		cmocka_unit_test(a_name_is_a_portable_file_name_that_is_not_hidden),
		cmocka_unit_test(the_fields_of_stat_are_counted_past_any_name),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
