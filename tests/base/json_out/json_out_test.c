/* The writer of JSON: its exact text, random documents that jansson must read back, and memory that runs out. */
#include "base/json_out/json_out.h"

#include "tests/disk/allocation.h"
#include "tests/disk/dice.h"

#include <float.h>
#include <jansson.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define DOCUMENTS 3000U
#define STRING_SIZE 200U

static void assert_text(struct json_out *json, const char *ending, const char *expected)
{
	size_t size;
	char *text = json_out_finish(json, ending, &size);
	assert_string_equal(text, expected);
	assert_int_equal(size, strlen(expected));
	free(text);
}

static void values_get_commas_and_open_brackets_are_closed(void **state)
{
	struct json_out json = json_out_begin();
	assert_text(&json, "", "{}");
	json_out_raw(&json, "data: ");
	json_out_object(&json, NULL);
	json_out_strings(&json, "none", NULL, 0);
	json_out_strings(&json, "two", (const char *[]){"a", NULL}, 2);
	json_out_array(&json, "rows");
	json_out_bool(&json, NULL, false);
	json_out_object(&json, NULL);
	json_out_bool(&json, "on", true);
	assert_text(&json, "\n\n", "data: {\"none\":[],\"two\":[\"a\",null],\"rows\":[false,{\"on\":true}]}\n\n");
}

static void numbers_keep_their_whole_range(void **state)
{
	struct json_out json = {0};
	json_out_array(&json, NULL);
	json_out_number(&json, NULL, 0);
	json_out_number(&json, NULL, UINT64_MAX);
	json_out_signed(&json, NULL, INT64_MIN);
	json_out_decimals(&json, NULL, 2.5, 3);
	json_out_digits(&json, NULL, 0.000012345, 3);
	json_out_digits(&json, NULL, NAN, 3);
	json_out_decimals(&json, NULL, INFINITY, 1);
	assert_text(&json, "", "[0,18446744073709551615,-9223372036854775808,2.500,1.23e-05,null,null]");
	char longest[400];
	snprintf(longest, sizeof longest, "%.17f", -DBL_MAX);
	json_out_decimals(&json, NULL, -DBL_MAX, 17);
	assert_text(&json, "", longest);
}

static void invalid_bytes_become_replacement_characters(void **state)
{
	struct json_out json = {0};
	json_out_string(&json, NULL, "\xff-\xc0\x80-\xed\xa0\x80-\xe2\x82");
	json_out_more(&json, "\"\xc3\xa9");
	assert_text(&json, "", "\"\\uFFFD-\\uFFFD\\uFFFD-\\uFFFD\\uFFFD\\uFFFD-\\uFFFD\\uFFFD\\\"\xc3\xa9\"");
}

static size_t encode_hex(char *to, const void *data, size_t size)
{
	for (size_t i = 0; i < size; i++)
		snprintf(to + 2 * i, 3, "%02x", ((const unsigned char *)data)[i]);
	return 2 * size;
}

static void an_encoder_has_its_room_at_every_size(void **state)
{
	static const char zeros[BUFFER_CAPACITY_MIN];
	for (size_t count = 0; count <= sizeof zeros; count++) {
		struct json_out json = {0};
		size_t size;
		json_out_encoded(&json, NULL, zeros, count, encode_hex, 2 * count);
		char *text = json_out_finish(&json, "", &size);
		assert_int_equal(size, 2 * count + 2);
		assert_true(text[0] == '"' && strspn(text + 1, "0") == 2 * count && text[size - 1] == '"');
		free(text);
	}
}

/* ---- Random documents ---- */

/* Makes valid UTF-8 with characters of every length, and returns its size. */
static size_t random_text(struct dice *dice, unsigned char text[STRING_SIZE])
{
	static const uint32_t begins[] = {0, 0x80, 0x800, 0x10000, 0x110000};
	static const unsigned char leads[] = {0, 0xc0, 0xe0, 0xf0};
	size_t size = 0;
	for (uint64_t count = dice_below(dice, STRING_SIZE / 4); count > 0; count--) {
		const size_t more = dice_once_in(dice, 3) ? dice_below(dice, 4) : 0;
		const uint32_t character = begins[more] + (uint32_t)dice_below(dice, begins[more + 1] - begins[more]);
		if (character >= 0xd800 && character < 0xe000)
			continue;
		text[size++] = (unsigned char)(leads[more] | character >> 6 * more);
		for (size_t i = more; i > 0; i--)
			text[size++] = 0x80 | (character >> 6 * (i - 1) & 0x3f);
	}
	return size;
}

/* Writes a random value, and returns the same value as jansson's tree. */
static json_t *write_random(struct dice *dice, struct json_out *json, const char *key, unsigned depth)
{
	static const char *const keys[] = {"a", "b_c", "p99.9", "long_key_of_a_member", "e"};
	const uint64_t kind = dice_below(dice, depth < JSON_OUT_DEPTH_MAX ? 6 : 4);
	const int64_t number = (int64_t)dice_next(dice) / ((int64_t)1 << dice_below(dice, 63));
	unsigned char text[STRING_SIZE];
	if (kind == 0) {
		json_out_signed(json, key, number);
		return json_integer(number);
	}
	if (kind == 1) {
		json_out_bool(json, key, number > 0);
		return json_boolean(number > 0);
	}
	if (kind <= 3) {
		const size_t size = random_text(dice, text);
		json_out_bytes(json, key, text, size);
		return json_stringn((const char *)text, size);
	}
	const bool is_object = kind == 4;
	json_t *tree = is_object ? json_object() : json_array();
	(is_object ? json_out_object : json_out_array)(json, key);
	for (uint64_t i = dice_below(dice, sizeof keys / sizeof *keys + 1); i-- > 0;) {
		json_t *value = write_random(dice, json, is_object ? keys[i] : NULL, depth + 1);
		assert_int_equal(
			is_object ? json_object_set_new(tree, keys[i], value) : json_array_append_new(tree, value), 0);
	}
	json_out_end(json);
	return tree;
}

static void jansson_reads_random_documents_and_writes_the_same_bytes(void **state)
{
	struct dice dice;
	dice_init(&dice, dice_seed("json_out"));
	for (unsigned i = 0; i < DOCUMENTS; i++) {
		const bool ascii = i % 2 == 1;
		struct json_out json = {.ascii = ascii};
		size_t size;
		json_t *expected = write_random(&dice, &json, NULL, 0);
		char *text = json_out_finish(&json, "", &size);
		json_t *parsed = json_loadb(text, size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
		assert_true(json_equal(parsed, expected));
		char *dumped = json_dumps(expected, JSON_COMPACT | JSON_ENCODE_ANY | (ascii ? JSON_ENSURE_ASCII : 0));
		assert_string_equal(text, dumped);
		free(dumped);
		free(text);
		json_decref(parsed);
		json_decref(expected);
	}
}

static void any_bytes_give_a_valid_string(void **state)
{
	struct dice dice;
	dice_init(&dice, dice_seed("json_out"));
	for (unsigned i = 0; i < DOCUMENTS; i++) {
		struct json_out json = {.ascii = i % 2 == 1};
		char bytes[STRING_SIZE];
		size_t size = dice_below(&dice, sizeof bytes);
		dice_fill(&dice, bytes, size);
		json_out_bytes(&json, NULL, bytes, size);
		char *text = json_out_finish(&json, "", &size);
		json_t *parsed = json_loadb(text, size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
		assert_true(json_is_string(parsed));
		json_decref(parsed);
		free(text);
	}
}

static void a_failed_allocation_gives_no_text_at_all(void **state)
{
	bool failed = true;
	unsigned nth = 0;
	while (failed) {
		size_t size = 1;
		allocation_fail(++nth);
		struct json_out json = json_out_begin();
		json_out_array(&json, "rows");
		for (unsigned i = 0; i < 1000; i++) {
			json_out_string(&json, NULL, "a\n");
			json_out_more(&json, "b");
			json_out_encoded(&json, NULL, "c", 1, encode_hex, 2);
		}
		char *text = json_out_finish(&json, "\n", &size);
		failed = allocation_fired();
		allocation_fail(0);
		assert_int_equal(text == NULL, failed);
		assert_int_equal(size, failed ? 0 : strlen("{\"rows\":]}\n") + 1000 * strlen(",\"a\\nb\",\"63\""));
		free(text);
	}
	assert_true(nth > 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(values_get_commas_and_open_brackets_are_closed),
		cmocka_unit_test(numbers_keep_their_whole_range),
		cmocka_unit_test(invalid_bytes_become_replacement_characters),
		cmocka_unit_test(an_encoder_has_its_room_at_every_size),
		cmocka_unit_test(jansson_reads_random_documents_and_writes_the_same_bytes),
		cmocka_unit_test(any_bytes_give_a_valid_string),
		cmocka_unit_test(a_failed_allocation_gives_no_text_at_all),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
