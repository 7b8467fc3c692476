/* Bodies of lines: where records end, gzip, and the limits. */
#include "net/http/records/http_lines.h"

#include "base/error/error.h"
#include "net/http/protocol/http_gzip.h"
#include "service/service.h"
#include "tests/net/http/steps.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
/* "a\nb\n", as gzip -n packs it. */
#define PACKED "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x4b\xe4\x4a\xe2\x02\x00\x97\x2a\x57\x18\x04\x00\x00\x00"

/* `expected` has a | behind each record, or else is a part of the sentence. Returns the number of steps. */
static unsigned split(bool json, const char *text, size_t size, size_t step_size, int status, const char *expected)
{
	unsigned steps = 0;
	struct service_builder builder = {0};
	struct clog_error err = {0};
	char *const copy = memcpy(malloc(size + 1), text, size);
	char shown[256], *end = shown;
	copy[size] = '\0';
	const int rc = steps_lines(json, copy, size, step_size, &steps, &builder, &err);
	if (rc != status || (rc != 0 && strstr(err.text, expected) == NULL))
		fail_msg("%.40s: %d, %s", text, rc, err.text);
	for (size_t i = 0, at = 0; rc == 0 && expected != NULL && i < builder.batch.count;
	     at += builder.batch.sizes[i++])
		end = stpcpy(mempcpy(end, (const char *)builder.batch.data + at, builder.batch.sizes[i]), "|");
	*end = '\0';
	if (rc == 0 && expected != NULL)
		assert_string_equal(shown, expected);
	service_builder_finish(&builder);
	free(copy);
	return steps;
}

static void assert_split(bool json, const char *text, size_t size, int status, const char *expected)
{
	split(json, text, size, HTTP_LINES_STEP_SIZE, status, expected);
	split(json, text, size, 1, status, expected);
}

static void each_line_is_a_record_that_ends_with_a_newline(void **state)
{
	static const char *const cases[][2] = {
		{"", ""}, {"a", "a\n|"}, {"a\r\n\nb\rc", "a\r\n|\n|b\rc\n|"}, {"[1,2]\nx\n", "[1,2]\n|x\n|"}};
	for (size_t i = 0; i < COUNT(cases); i++)
		assert_split(false, cases[i][0], strlen(cases[i][0]), 0, cases[i][1]);
}

static void each_value_of_json_is_a_line_with_its_own_bytes(void **state)
{
	static const char *const cases[][2] = {
		{" [ ] ", ""},
		{"\xef\xbb\xbf{\r\n  \"a\": 1.10,\n\t\"a\": \" x\"\n}\n", "{\"a\": 1.10,\"a\": \" x\"}\n|"},
		{"[{\"a\":[1,{}]}, \"],\\\"\\\\\",\n 12345678901234567890123,[]]",
	         "{\"a\":[1,{}]}\n|\"],\\\"\\\\\"\n|12345678901234567890123\n|[]\n|"},
		{"{}{\"a\":1}\n{}", "{}\n|{\"a\":1}\n|{}\n|"},
		{"[1,2]\n[3]", "[1,2]\n|[3]\n|"},
	};
	static const char *const wrong[] = {"hello",  "[2026] hello", "{\"a\":1", "{\"a\n\":1}",
	                                    "[1,,2]", "[1 2]",        "{}}"};
	for (size_t i = 0; i < COUNT(cases); i++)
		assert_split(true, cases[i][0], strlen(cases[i][0]), 0, cases[i][1]);
	for (size_t i = 0; i < COUNT(wrong); i++)
		assert_split(true, wrong[i], strlen(wrong[i]), -EINVAL, "text/plain");
}

static void compressed_bytes_and_utf_16_are_not_lines(void **state)
{
	for (int json = 0; json < 2; json++) {
		assert_split(json, PACKED, sizeof PACKED - 1, -EMEDIUMTYPE, "looks like gzip data");
		assert_split(json, "\x28\xb5\x2f\xfd\n", 5, -EMEDIUMTYPE, "zstd");
		assert_split(json, "\x78\xda\x4b\n", 4, -EMEDIUMTYPE, "zlib");
		assert_split(json, "BZh91AY&SY", 10, -EMEDIUMTYPE, "bzip2");
		assert_split(json, "\xff\xfe{\0", 4, -EMEDIUMTYPE, "UTF-16");
		assert_split(json, "{\0}\0", 4, -EMEDIUMTYPE, "UTF-16");
	}
	assert_split(false, "x\xda\x80", 3, 0, "x\xda\x80\n|");
}

static void a_refusal_names_the_limit(void **state)
{
	char *const text = memset(malloc(SERVICE_RECORD_SIZE_MAX + 1), '\n', SERVICE_RECORD_SIZE_MAX + 1);
	assert_split(false, text, HTTP_LINES_COUNT_MAX, 0, NULL);
	assert_split(false, text, HTTP_LINES_COUNT_MAX + 1, -EMSGSIZE,
	             "too many lines in the request body (at most 262144)");
	memset(text + 1, 'x', SERVICE_RECORD_SIZE_MAX);
	assert_split(false, text, SERVICE_RECORD_SIZE_MAX, 0, NULL);
	assert_split(false, text, SERVICE_RECORD_SIZE_MAX + 1, -EMSGSIZE, "line 2 is too long (at most 1044480 bytes");
	free(text);
}

static int unpack(const char *data, size_t size, size_t size_max)
{
	struct buffer plain = {0};
	const int rc = http_gzip_unpack(data, size, size_max, &plain, NULL);
	assert_true(plain.size <= size_max + 1);
	if (rc == 0)
		assert_string_equal(plain.data, "a\nb\na\nb\n");
	buffer_finish(&plain);
	return rc;
}

static void gzip_is_unpacked_whole_or_refused(void **state)
{
	char twice[] = PACKED PACKED;
	const size_t size = sizeof twice - 1;
	assert_int_equal(unpack(twice, size, 8), 0);
	for (size_t size_max = 0; size_max < 8; size_max++)
		assert_int_equal(unpack(twice, size, size_max), -EMSGSIZE);
	for (size_t cut = 0; cut < size; cut++)
		if (cut != size / 2)
			assert_int_equal(unpack(twice, cut, 8), -EINVAL);
	assert_int_equal(unpack(twice, size + 1, 8), -EINVAL);
	twice[size - 5] ^= 1; /* the checksum */
	assert_int_equal(unpack(twice, size, 8), -EINVAL);
}

/* Counts the steps for so many lines, or elements of an array, of `size` bytes with their separator. */
static unsigned count_steps(bool json, size_t count, size_t size)
{
	char *const text = memset(malloc(count * size + 1), '1', count * size + 1);
	for (size_t i = 1; i <= count; i++)
		text[i * size - !json] = (char)(!json ? '\n' : i < count ? ',' : ']');
	text[0] = json ? '[' : '1';
	const unsigned steps = split(json, text, count * size + json, HTTP_LINES_STEP_SIZE, 0, NULL);
	free(text);
	return steps;
}

static void a_step_takes_few_lines_and_few_bytes(void **state)
{
	assert_int_equal(count_steps(false, (size_t)10 * HTTP_LINES_STEP_COUNT, 2), 10);
	assert_int_equal(count_steps(true, (size_t)10 * HTTP_LINES_STEP_COUNT, 2), 10);
	assert_int_equal(count_steps(false, 20, HTTP_LINES_STEP_SIZE / 2), 10);
	/* An array is read twice, because only its end shows that nothing follows it. */
	assert_in_range(count_steps(true, 20, HTTP_LINES_STEP_SIZE / 2), 20, 21);
}

static unsigned count_gzip_steps(const void *data, size_t size, size_t plain_size)
{
	struct http_gzip gzip;
	struct buffer plain = {0};
	unsigned steps = 0;
	assert_int_equal(http_gzip_init(&gzip, data, size, plain_size, NULL), 0);
	for (; !gzip.done; steps++)
		assert_int_equal(http_gzip_step(&gzip, &plain, NULL), 0);
	assert_int_equal(plain.size, plain_size);
	http_gzip_finish(&gzip);
	buffer_finish(&plain);
	return steps;
}

static void a_step_of_gzip_takes_and_gives_few_bytes(void **state)
{
	static unsigned char zeros[4 * HTTP_GZIP_STEP_SIZE - 1], packed[4 * HTTP_GZIP_STEP_SIZE];
	z_stream stream = {.next_in = zeros, .avail_in = sizeof zeros, .next_out = packed, .avail_out = sizeof packed};
	assert_int_equal(deflateInit2(&stream, 1, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
	assert_int_equal(deflate(&stream, Z_FINISH), Z_STREAM_END);
	assert_int_equal(count_gzip_steps(packed, stream.total_out, sizeof zeros), 4);
	deflateEnd(&stream);
	const size_t each = sizeof PACKED - 1, count = sizeof packed / each;
	for (size_t i = 0; i < count; i++)
		memcpy(packed + i * each, PACKED, each);
	assert_int_equal(count_gzip_steps(packed, count * each, count * 4), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_line_is_a_record_that_ends_with_a_newline),
		cmocka_unit_test(each_value_of_json_is_a_line_with_its_own_bytes),
		cmocka_unit_test(compressed_bytes_and_utf_16_are_not_lines),
		cmocka_unit_test(a_refusal_names_the_limit),
		cmocka_unit_test(gzip_is_unpacked_whole_or_refused),
		cmocka_unit_test(a_step_takes_few_lines_and_few_bytes),
		cmocka_unit_test(a_step_of_gzip_takes_and_gives_few_bytes),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
