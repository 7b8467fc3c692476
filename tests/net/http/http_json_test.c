/* What the HTTP door takes as JSON, and what it does not. */
#include "net/http/http_json.h"

#include "base/error/error.h"
#include "service/readers/words.h"
#include "service/service.h"
#include "tests/net/http/steps.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

typedef int (*decode_cb)(const char *text, size_t size, struct service_builder *batch, struct clog_error *err);

/* Decodes a text, and asserts that the smallest steps give the same records and the same sentence. */
static int in_steps(bool is_array, const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	struct service_builder again = {0};
	struct clog_error usual = {0}, small = {0};
	unsigned steps = 0;
	const int rc = steps_batch(is_array, text, size, HTTP_BATCH_STEP_SIZE, &steps, batch, &usual);
	assert_int_equal(steps_batch(is_array, text, size, 1, &steps, &again, &small), rc);
	assert_string_equal(small.text, usual.text);
	assert_true(rc != 0 || (again.batch.count == batch->batch.count && again.data.size == batch->data.size));
	if (rc == 0 && again.data.size > 0)
		assert_memory_equal(again.data.data, batch->data.data, again.data.size);
	service_builder_finish(&again);
	if (err != NULL)
		*err = usual;
	return rc;
}

static int as_array(const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	return in_steps(true, text, size, batch, err);
}

static int as_lines(const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	return in_steps(false, text, size, batch, err);
}

static void take(decode_cb decode, const char *text, const char *data, uint32_t count)
{
	struct service_builder batch = {0};
	struct clog_error err = {0};
	if (decode(text, strlen(text), &batch, &err) != 0)
		fail_msg("%s: %s", text, err.text);
	assert_int_equal(batch.batch.count, count);
	assert_int_equal(batch.data.size, strlen(data));
	if (batch.data.size > 0)
		assert_memory_equal(batch.batch.data, data, batch.data.size);
	service_builder_finish(&batch);
}

static void refuse(decode_cb decode, const char *text, int code)
{
	struct service_builder batch = {0};
	struct clog_error err = {0};
	if (decode(text, strlen(text), &batch, &err) != code)
		fail_msg("%s: not refused with %d", text, code);
	assert_int_equal(err.code, code);
	assert_true(strlen(err.text) > 0);
	service_builder_finish(&batch);
}

static void the_book_appends_one_record(void **state)
{
	(void)state;
	take(http_json_produce, "{\"record\":{\"value\":\"aGVsbG8=\"}}", "hello", 1);
	take(http_json_produce, " {\"record\": {\"offset\": 7, \"value\": \"\"} }\n", "", 1);
}

static void other_shapes_are_refused(void **state)
{
	static const char *const texts[] = {
		"",
		"{",
		"null",
		"[]",
		"{}",
		"{\"record\":null}",
		"{\"record\":\"aGVsbG8=\"}",
		"{\"record\":{}}",
		"{\"record\":{\"value\":1}}",
		"{\"record\":{\"value\":null}}",
		"{\"record\":{\"value\":[\"YQ==\"]}}",
		"{\"record\":{\"value\":\"YQ==\",\"offset\":\"x\"}}",
		"{\"record\":{\"value\":\"YQ==\",\"Value\":\"YQ==\"}}",
		"{\"record\":{\"value\":\"YQ==\",\"more\":1}}",
		"{\"record\":{\"value\":\"YQ==\"},\"more\":1}",
		"{\"record\":{\"value\":\"YQ==\"}} {}",
		"{\"record\":{\"value\":\"YQ\\u0000==\"}}",
		"{\"record\":{\"value\":\"\xff\xfe==\"}}",
		"{\"record\":{\"value\":\"YQ==\"},\"record\":{\"value\":\"YQ==\"}}",
		"{\"record\":{\"value\":\"YQ==\",\"value\":\"YQ==\"}}",
	};
	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		refuse(http_json_produce, texts[i], -EINVAL);
}

static void only_whole_base64_is_taken(void **state)
{
	static const char *const values[] = {"Y",     "YQ",      "YQ=",  "YQ===", "=YQ=",    "Y=Q=",
	                                     "Y Q==", "YQ==\\n", "YQ-_", "====",  "YQ==YQ=="};
	char text[128];
	(void)state;
	for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
		snprintf(text, sizeof text, "{\"record\":{\"value\":\"%s\"}}", values[i]);
		refuse(http_json_produce, text, -EINVAL);
	}
	take(as_array, "[\"YQ==\",\"YWI=\",\"YWJj\"]", "aababc", 3);
	take(as_array, "[\"YR==\",\"YWJ=\"]", "aab", 2);
}

static void a_list_and_lines_are_the_same_records(void **state)
{
	(void)state;
	take(as_array, "[\"YQ==\", {\"value\":\"Yg==\"}, \"\"]", "ab", 3);
	take(as_lines, "\"YQ==\"\n\n {\"value\":\"Yg==\"}\r\n\"\"", "ab", 3);
	take(as_array, "[]", "", 0);
	take(as_lines, "\n\n", "", 0);
	refuse(as_array, "{\"value\":\"YQ==\"}", -EINVAL);
	refuse(as_array, "[1]", -EINVAL);
	take(as_array, "[{\"value\":\"YQ==\",\"offset\":1}]", "a", 1);
	refuse(as_array, "[{\"value\":\"YQ==\",\"offset\":\"x\"}]", -EINVAL);
	refuse(as_lines, "\"YQ==\" \"YQ==\"\n", -EINVAL);
	refuse(as_lines, "{\"value\":\n\"YQ==\"}\n", -EINVAL);
}

static void malformed_attributes_are_refused(void **state)
{
	static const char *const fields[] = {"\"key\":\"k\"",
	                                     "\"key\":1",
	                                     "\"headers\":{}",
	                                     "\"headers\":[1]",
	                                     "\"headers\":[{\"name\":\"a\",\"valeu\":\"\"}]",
	                                     "\"headers\":[{\"name\":null,\"value\":\"\"}]",
	                                     "\"headers\":[{\"name_base64\":\"a\",\"value\":\"\"}]",
	                                     "\"headers\":[{\"name\":\"a\",\"name_base64\":\"\",\"value\":\"\"}]",
	                                     "\"producer_time\":0",
	                                     "\"producer_time\":-1",
	                                     "\"producer_time\":true",
	                                     "\"newline\":1",
	                                     "\"newline\":true"};
	char text[128];
	(void)state;
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
		snprintf(text, sizeof text, "[{\"value\":null,%s}]", fields[i]);
		refuse(as_array, text, -EINVAL);
	}
	take(as_array, "[{\"value\":null,\"key\":null,\"headers\":null,\"producer_time\":1700000000123}]", "", 1);
}

static void an_offset_is_a_number_up_to_2_to_the_63(void **state)
{
	static const char *const texts[] = {"{\"offset\":-1}",
	                                    "{\"offset\":9223372036854775808}",
	                                    "{\"offset\":1.5}",
	                                    "{\"offset\":-1.0}",
	                                    "{\"offset\":1e30}",
	                                    "{\"offset\":\"01\"}",
	                                    "{\"offset\":\" 1\"}",
	                                    "{\"offset\":\"-1\"}",
	                                    "{\"offset\":\"1,000\"}",
	                                    "{\"offset\":null}",
	                                    "{\"offset\":01}",
	                                    "{\"offset\":1,\"offset\":1}",
	                                    "{\"Offset\":1,\"offset\":1}",
	                                    "{}",
	                                    "1",
	                                    ""};
	uint64_t offset;
	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_int_equal(http_json_consume(texts[i], strlen(texts[i]), &offset, NULL), -EINVAL);
	assert_int_equal(http_json_consume("{\"offset\":9223372036854775807}", 30, &offset, NULL), 0);
	assert_int_equal(offset, INT64_MAX);
	assert_int_equal(http_json_consume("{\"Offset\":\"7\"}", 14, &offset, NULL), 0);
	assert_int_equal(offset, 7);
	assert_int_equal(http_json_consume("{\"offset\":8.0}", 14, &offset, NULL), 0);
	assert_int_equal(offset, 8);
}

static void nesting_is_bounded_before_it_is_parsed(void **state)
{
	char deep[10001];
	(void)state;
	memset(deep, '[', sizeof deep - 1);
	deep[sizeof deep - 1] = '\0';
	refuse(as_array, deep, -EINVAL);
	refuse(as_array, "[[[[[]]]]]", -EINVAL);
	take(as_array, "[\"\",\"\"]", "", 2);
	/* What is in a text is no nesting. */
	refuse(as_array, "[\"[[[[[[\\\"[[\"]", -EINVAL);
}

static void values_are_bounded_before_they_are_built(void **state)
{
	const size_t count = HTTP_BATCH_COUNT_MAX + 2;
	char *text = malloc(3 * count + 3);
	(void)state;
	text[0] = '[';
	for (size_t i = 0; i < count; i++)
		memcpy(text + 1 + 3 * i, "\"\",", 3);
	memcpy(text + 3 * count, "]", 2);
	refuse(as_array, text, -EMSGSIZE);
	for (size_t i = 0; i < count; i++)
		memcpy(text + 3 * i, "\"\"\n", 3);
	text[3 * count] = '\0';
	refuse(as_lines, text, -EMSGSIZE);
	free(text);
}

static void the_largest_record_is_taken_and_no_larger_one(void **state)
{
	const size_t encoded = SERVICE_RECORD_SIZE_MAX / 3 * 4;
	char *text = malloc(encoded + 64);
	(void)state;
	text[0] = '"';
	memset(text + 1, 'A', encoded);
	memcpy(text + 1 + encoded, "\"", 2);
	struct service_builder batch = {0};
	assert_int_equal(as_lines(text, strlen(text), &batch, NULL), 0);
	assert_int_equal(batch.batch.sizes[0], SERVICE_RECORD_SIZE_MAX);
	service_builder_finish(&batch);
	memcpy(text + 1 + encoded, "AA==\"", 6);
	refuse(as_lines, text, -EMSGSIZE);
	memcpy(text + 1 + encoded, "AAAA\"", 6);
	refuse(as_lines, text, -EMSGSIZE);
	free(text);
}

static void a_record_is_written_as_it_is_read_again(void **state)
{
	const struct service_record record = {.offset = 7, .time_ns = 1700000000123456789u, .size = 4};
	size_t size;
	(void)state;
	char *text = http_json_record(&record, "\0\xff\"a", "<", ">", &size);
	assert_string_equal(text,
	                    "<{\"offset\":7,\"value\":\"AP8iYQ==\",\"time\":\"2023-11-14T22:13:20.123456789Z\"}>");
	assert_int_equal(size, strlen(text));
	free(text);
	text = http_json_book(&(struct service_record){.offset = 7}, "", &size);
	assert_string_equal(text, "{\"record\":{\"value\":\"\",\"offset\":7}}\n");
	free(text);
}

static void the_lines_that_http_and_clog_print_are_taken(void **state)
{
	static const char text[] = "{\"offset\":7,\"text\":\"a\",\"headers\":[{\"name\":\"\",\"text\":\"\\u0000\"}]}";
	const struct service_record record = {.offset = 7, .time_ns = 1, .size = 1};
	char list[sizeof text + 2];
	size_t size;
	char *line = http_json_record(&record, "a", "", "\n", &size);
	take(as_lines, line, "a", 1);
	free(line);
	take(as_lines, text, "a", 1);
	snprintf(list, sizeof list, "[%s]", text);
	take(as_array, list, "a", 1);
}

/* Bodies as Windows saves them: with a mark, and in UTF-16 of either order. */
static void a_text_may_come_from_windows(void **state)
{
	static const char text[] = "{\"Record\":\r\n{\"VALUE\":\"YQ==\"}}\r\n";
	const size_t size = sizeof text - 1;
	char wide[2 * sizeof text + 2];
	struct service_builder batch;
	(void)state;
	take(http_json_produce, text, "a", 1);
	take(http_json_produce, "\xef\xbb\xbf{\"record\":{\"value\":\"YQ==\"}}", "a", 1);
	take(as_lines, "\xef\xbb\xbf\"YQ==\"\r\"Yg==\"\r\n\r\n{\"Value\":\"Yw==\"}", "abc", 3);
	for (int big = 0; big <= 1; big++) {
		memcpy(wide, big ? "\xfe\xff" : "\xff\xfe", 2);
		for (size_t i = 0; i < size; i++) {
			wide[2 + 2 * i + (size_t)big] = text[i];
			wide[2 + 2 * i + (size_t)!big] = '\0';
		}
		for (size_t begin = 0; begin <= 2; begin += 2) { /* with a mark, and without */
			batch = (struct service_builder){0};
			assert_int_equal(http_json_produce(wide + begin, 2 * size + 2 - begin, &batch, NULL), 0);
			assert_true(batch.batch.count == 1 && *(const char *)batch.batch.data == 'a');
			service_builder_finish(&batch);
		}
		struct clog_error err = {0};
		assert_int_equal(http_json_produce(wide, 2 * size + 1, &batch, &err), -EINVAL);
		assert_non_null(strstr(err.text, "UTF-16"));
		wide[2 + (size_t)!big] = 1;
		assert_int_equal(http_json_produce(wide, 2 * size + 2, &batch, &err), -EINVAL);
		assert_non_null(strstr(err.text, "UTF-16"));
	}
}

static void a_refusal_names_its_cause(void **state)
{
	static const struct {
		const char *text, *cause;
	} cases[] = {
		{"", "empty"},
		{" \r\n", "empty"},
		{"// mine\n{\"offset\":1}", "comments"},
		{"{\"offset\":1 /* mine */}", "comments"},
		{"# mine\n{\"offset\":1}", "comments"},
		{"{'offset':1}", "double quotes"},
		{"{\xe2\x80\x9coffset\xe2\x80\x9d:1}", "straight double quotes"},
		{"{\"offset\":1,}", "trailing comma"},
		{"```json\n{\"offset\":1}\n```", "Markdown"},
		{"{\"offset\":1,\"Offset\":2}", "duplicate JSON key"},
	};
	uint64_t offset;
	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct clog_error err = {0};
		assert_int_equal(http_json_consume(cases[i].text, strlen(cases[i].text), &offset, &err), -EINVAL);
		if (strstr(err.text, cases[i].cause) == NULL)
			fail_msg("%s: %s", cases[i].text, err.text);
	}
	struct service_builder batch = {0};
	struct clog_error err = {0};
	assert_int_equal(as_lines("[\"YQ==\"]", 8, &batch, &err), -EINVAL);
	assert_non_null(strstr(err.text, "application/json"));
}

static void sizes_durations_and_switches_may_be_strings(void **state)
{
	static const char limits[] = "{\"bytes\":\"50MiB\",\"Seconds\":\"7d\",\"cap\":\"1000\"}";
	static const char retry[] = "{\"pause_ms\":\"1.5s\",\"reason\":\"1s\"}", last[] = "{\"final\":\"yes\"}";
	struct service_retention retention = {0};
	struct service_word word = {.kind = SERVICE_WORD_RETRY};
	(void)state;
	assert_int_equal(http_json_retention(limits, strlen(limits), &retention, NULL, NULL), 0);
	assert_int_equal(retention.bytes, 50 << 20);
	assert_int_equal(retention.time_ns, UINT64_C(604800000000000));
	assert_int_equal(retention.cap, 1000);
	assert_int_equal(http_json_word(retry, strlen(retry), &word, NULL), 0);
	assert_int_equal(word.pause_ns, 1500000000);
	assert_string_equal(word.reason, "1s");
	word.kind = SERVICE_WORD_FAIL;
	assert_int_equal(http_json_word(last, strlen(last), &word, NULL), 0);
	assert_int_equal(word.kind, SERVICE_WORD_FAIL);
}

static void a_string_that_does_not_fit_its_key_is_refused(void **state)
{
	static const struct {
		const char *text, *cause;
	} cases[] = {
		{"{\"seconds\":\"500ms\"}", "invalid \"seconds\": expected whole seconds"},
		{"{\"pause_ms\":\"5us\"}", "invalid \"pause_ms\": expected whole milliseconds"},
		{"{\"seconds\":\"1GB\"}", "invalid \"seconds\": unknown unit"},
		{"{\"bytes\":\"10000PB\"}", "invalid \"bytes\": the size is too large"},
		{"{\"final\":\"maybe\"}", "invalid \"final\": expected yes or no"},
	};
	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct clog_error err = {0};
		struct json_t *json;
		assert_int_equal(http_json_parse(cases[i].text, strlen(cases[i].text), &json, &err), -EINVAL);
		assert_null(json);
		if (strstr(err.text, cases[i].cause) == NULL)
			fail_msg("%s: %s", cases[i].text, err.text);
	}
}

static void an_array_reports_its_worst_flaw_wherever_its_steps_end(void **state)
{
	static const char *const cases[][2] = {
		{"[\"\",1,\"\",2]", "record 1: "},
		{"[1,\"\",{\"Key\":\"\",\"key\":\"\"},{\"Value\":1,\"value\":1}]", "duplicate JSON key \"key\""},
		{"[1,{\"Key\":\"\",\"key\":\"\"},x,y]", "invalid JSON at byte 24: "},
		{"[1,x,\"\",[[[[]]]]]", "nested too deeply (at most 4 levels) at byte 11"},
		{"[\"\",\"\",]", "invalid JSON at byte 8: check for a trailing comma"},
		{"[\"\",,\"\"]", "invalid JSON at byte 5: unexpected token near ','"},
		{"[\"\",\"\",", "invalid JSON at byte 7: ']' expected near end of file"},
		{"[\"\",\"\"] [1,2]", "end of file expected near '['"},
		{"{\"a\":1,\"b\":2}", "expected an array of records"},
	};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct service_builder batch = {0};
		struct clog_error err = {0};
		assert_int_equal(as_array(cases[i][0], strlen(cases[i][0]), &batch, &err), -EINVAL);
		if (strstr(err.text, cases[i][1]) == NULL)
			fail_msg("%s: %s", cases[i][0], err.text);
		service_builder_finish(&batch);
	}
}

/* Counts the steps for so many records of `digits` base64 digits each. */
static unsigned count_steps(bool is_array, unsigned count, size_t digits)
{
	struct service_builder batch = {0};
	char *const text = malloc(count * (digits + 3) + 1), *end = text;
	unsigned steps = 0;
	*end++ = is_array ? '[' : ' ';
	for (unsigned i = 0; i < count; i++) {
		*end++ = '"';
		end = (char *)memset(end, 'A', digits) + digits;
		*end++ = '"';
		*end++ = (char)(!is_array ? '\n' : i + 1 < count ? ',' : ']');
	}
	assert_int_equal(steps_batch(is_array, text, (size_t)(end - text), HTTP_BATCH_STEP_SIZE, &steps, &batch, NULL),
	                 0);
	assert_int_equal(batch.batch.count, count);
	service_builder_finish(&batch);
	free(text);
	return steps;
}

static void a_step_takes_few_records_and_few_bytes(void **state)
{
	for (int is_array = 0; is_array <= 1; is_array++) {
		assert_int_equal(count_steps(is_array, 10 * HTTP_BATCH_STEP_COUNT, 0), 10);
		assert_int_equal(count_steps(is_array, 20, HTTP_BATCH_STEP_SIZE / 2), 10);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_book_appends_one_record),
		cmocka_unit_test(other_shapes_are_refused),
		cmocka_unit_test(only_whole_base64_is_taken),
		cmocka_unit_test(a_list_and_lines_are_the_same_records),
		cmocka_unit_test(malformed_attributes_are_refused),
		cmocka_unit_test(an_offset_is_a_number_up_to_2_to_the_63),
		cmocka_unit_test(a_text_may_come_from_windows),
		cmocka_unit_test(a_refusal_names_its_cause),
		cmocka_unit_test(nesting_is_bounded_before_it_is_parsed),
		cmocka_unit_test(values_are_bounded_before_they_are_built),
		cmocka_unit_test(the_largest_record_is_taken_and_no_larger_one),
		cmocka_unit_test(a_record_is_written_as_it_is_read_again),
		cmocka_unit_test(the_lines_that_http_and_clog_print_are_taken),
		cmocka_unit_test(sizes_durations_and_switches_may_be_strings),
		cmocka_unit_test(a_string_that_does_not_fit_its_key_is_refused),
		cmocka_unit_test(an_array_reports_its_worst_flaw_wherever_its_steps_end),
		cmocka_unit_test(a_step_takes_few_records_and_few_bytes),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
