/* A record as JSON: the bytes of each form, the lines that both modes accept, and those on which they differ. */
#include "service/record_json/record_json.h"

#include "base/error/error.h"
#include "service/service.h"
#include "tests/disk/allocation.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define BYTES(text)                                                                                                    \
	{                                                                                                              \
		text, sizeof(text) - 1                                                                                 \
	}
#define LINE_SIZE 512

/* The texts here have ' for ", which keeps them readable. */
static const char *quoted(const char *text, char line[static LINE_SIZE])
{
	snprintf(line, LINE_SIZE, "%s", text);
	for (char *at = line; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	return line;
}

static struct record_json_output written(enum record_json_form form, const struct service_builder *builder)
{
	const struct service_record record = {
		.offset = 7,
		.time_ns = 1,
		.size = (uint32_t)builder->data.size,
		.attributes = {builder->attributes.data, (uint32_t)builder->attributes.size}};
	struct record_json_output output;
	assert_int_equal(record_json_write(form, &record, builder->data.data, "", "", &output), 0);
	assert_int_equal(output.size, strlen(output.text));
	return output;
}

static void assert_written(enum record_json_form form, const struct service_builder *builder, const char *expected)
{
	char line[LINE_SIZE];
	const struct record_json_output output = written(form, builder);
	assert_string_equal(output.text, quoted(expected, line));
	free(output.text);
}

/* `expected` is the record in the book's form, or else a part of the sentence that refuses it. */
static void assert_read(enum record_json_mode mode, const char *text, const char *expected)
{
	struct service_builder builder = {0};
	struct clog_error err = {0};
	char line[LINE_SIZE];
	const int rc = record_json_read_line(mode, quoted(text, line), strlen(text), &builder, &err);
	if (expected[0] == '{' ? rc != 0 : rc != -EINVAL || strstr(err.text, expected) == NULL)
		fail_msg("%s in mode %d: %d, %s", text, mode, rc, err.text);
	assert_int_equal(builder.batch.count, rc == 0);
	if (rc == 0)
		assert_written(RECORD_JSON_BOOK, &builder, expected);
	service_builder_finish(&builder);
}

static void each_form_has_its_exact_bytes(void **state)
{
	const struct service_attributes attributes = {
		.newline = true,
		.time_ns = 1500000000,
		.key = BYTES("k"),
		.header_count = 2,
		.headers = {{BYTES("\xc3\xa9"), BYTES("\xff")}, {BYTES("\0"), BYTES("v")}}};
	struct service_builder builder = {0};
	assert_int_equal(service_builder_add(&builder, "a\0\n", 3, &attributes), 0);
#define TIME ",'time':'1970-01-01T00:00:00.000000001Z'"
#define REST(name, v)                                                                                                  \
	",'headers':[{'name':'" name "','value':'/w=='},{'name_base64':'AA=='," v "}],"                                \
	"'producer_time':'1970-01-01T00:00:01.500000000Z','newline':true}"
	assert_written(RECORD_JSON_UTF8, &builder,
	               "{'offset':7,'value':'YQAK'" TIME ",'key':'aw=='" REST("\xc3\xa9", "'value':'dg=='"));
	assert_written(RECORD_JSON_TEXT, &builder,
	               "{'offset':7,'text':'a\\u0000\\n'" TIME ",'key_text':'k'" REST("\xc3\xa9", "'text':'v'"));
	assert_written(RECORD_JSON_ASCII, &builder,
	               "{'offset':7,'value':'YQAK'" TIME ",'key':'aw=='" REST("\\u00E9", "'value':'dg=='"));
	assert_written(RECORD_JSON_BOOK, &builder,
	               "{'value':'YQAK','offset':7,'key':'aw=='" REST("\\u00E9", "'value':'dg=='"));
	service_builder_finish(&builder);
}

static void assert_round_trips(struct service_bytes value, const struct service_attributes *attributes)
{
	struct service_builder builder = {0};
	assert_int_equal(service_builder_add(&builder, value.data, value.size, attributes), 0);
	for (enum record_json_form form = RECORD_JSON_UTF8; form <= RECORD_JSON_BOOK; form++) {
		const struct record_json_output output = written(form, &builder);
		for (enum record_json_mode mode = RECORD_JSON_STRICT; mode <= RECORD_JSON_LENIENT; mode++) {
			struct service_builder again = {0};
			struct clog_error err = {0};
			if (record_json_read_line(mode, output.text, output.size, &again, &err) != 0 ||
			    (err.text[0] != 0 && form != RECORD_JSON_BOOK))
				fail_msg("%.200s in mode %d: %s", output.text, mode, err.text);
			assert_true(again.data.size == value.size && again.attributes.size == builder.attributes.size);
			assert_memory_equal(again.data.data, builder.data.data, value.size);
			assert_memory_equal(again.attributes.data, builder.attributes.data, again.attributes.size);
			service_builder_finish(&again);
		}
		free(output.text);
	}
	service_builder_finish(&builder);
}

static void every_form_gives_the_same_record_in_both_modes(void **state)
{
	static const struct service_bytes samples[] = {
		{0},           BYTES(""),          BYTES("\x86\x28\x21"), BYTES("a\0b"),
		BYTES("\xff"), BYTES("\"\\/\r\n"), BYTES("\xed\xa0\x80"), BYTES("\xc3\xa9\xf0\x9f\x98\x80"),
	};
	const size_t n = COUNT(samples);
	for (size_t i = 0; i < n * n * n * n; i++) {
		const struct service_bytes value = samples[i % n], name = samples[i / n % n];
		const struct service_header header = {name, samples[i / n / n % n]};
		const struct service_attributes attributes = {.null = value.data == NULL,
		                                              .newline = value.data != NULL && i % 3 == 0,
		                                              .time_ns = i % 5 * 1700000000123456789u,
		                                              .key = samples[i / n / n / n],
		                                              .header_count = name.data != NULL ? 2 : 0,
		                                              .headers = {header, header}};
		assert_round_trips(value, &attributes);
	}
}

static void the_largest_record_with_the_longest_escapes_comes_back(void **state)
{
	char *const zeros = calloc(1, SERVICE_RECORD_SIZE_MAX);
	struct service_attributes attributes = {.key = {zeros, 60000}, .time_ns = INT64_MAX};
	while (attributes.header_count < SERVICE_HEADERS_MAX)
		service_attributes_add(&attributes, (struct service_bytes)BYTES("\1"),
		                       (struct service_bytes){zeros, 9});
	assert_round_trips((struct service_bytes){zeros, SERVICE_RECORD_SIZE_MAX}, &attributes);
	free(zeros);
}

/* Before they shared this reader, at most one of HTTP and clog accepted each of these. */
static void both_modes_accept_the_lines_that_only_one_interface_did(void **state)
{
	static const char *const cases[][2] = {
		{"{'offset':3,'value':'YQ==','time':'2026-01-31T12:00:00.000000000Z'}", "{'value':'YQ==','offset':7}"},
		{"{'offset':3,'text':'a\\u0000'}", "{'value':'YQA=','offset':7}"},
		{"{'value':'','key_text':'k'}", "{'value':'','offset':7,'key':'aw=='}"},
		{"{'value':'','headers':[{'name':'a','text':'v'}]}",
	         "{'value':'','offset':7,'headers':[{'name':'a','value':'dg=='}]}"},
		{"{'value':'','headers':[{'name':'a'}]}",
	         "{'value':'','offset':7,'headers':[{'name':'a','value':null}]}"},
		{"{'value':'','headers':[{'name':'\\u0000','value':''}]}",
	         "{'value':'','offset':7,'headers':[{'name_base64':'AA==','value':''}]}"},
		{"{'value':'YR=='}", "{'value':'YQ==','offset':7}"},
		{"'YQ=='", "{'value':'YQ==','offset':7}"},
		{"{'offset':3,'value':'','key':'aw==','headers':null}", "{'value':'','offset':7,'key':'aw=='}"},
	};
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_read(RECORD_JSON_STRICT, cases[i][0], cases[i][1]);
		assert_read(RECORD_JSON_LENIENT, cases[i][0], cases[i][1]);
	}
}

static void the_modes_differ_where_a_part_would_be_lost_or_has_two_meanings(void **state)
{
	static const char *const bare = "{'value':'','offset':7}", *const keyed =
									   "{'value':'','offset':7,'key':'aw=='}";
	const char *const cases[][3] = {
		{"{'offset':3,'value':'','key':'aw==','more':1}", "unknown field", keyed},
		{"{'value':'','key':'aw==','more':1}", "unknown field", bare},
		{"{'value':'','key':'?'}", "'key' is not valid base64", bare},
		{"{'value':'','key':'aw==','key_text':'x'}", "'key' and 'key_text' cannot be", keyed},
		{"{'value':'','offset':true}", "'offset' must be", bare},
		{"{'value':'','key':'aw==','time':1}", "'time' is set by the server", keyed},
		{"{'value':'','producer_time':0}", "must be after 1970", bare},
		{"{'value':'high','sensor':'a'}", "unknown field", "it must be base64-encoded"},
		{"{'value':'','key':'aw==','headers':null}", keyed, bare},
		{"{'value':'','producer_time':20261218}",
	         "{'value':'','offset':7,'producer_time':'1970-08-23T12:06:58.000000000Z'}",
	         "{'value':'','offset':7,'producer_time':'2026-12-18T00:00:00.000000000Z'}"},
	};
	setenv("TZ", "UTC", 1);
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_read(RECORD_JSON_STRICT, cases[i][0], cases[i][1]);
		assert_read(RECORD_JSON_LENIENT, cases[i][0], cases[i][2]);
	}
}

static void a_refusal_names_its_cause(void **state)
{
	static const char *const cases[][2] = {
		{"{'value':'", "invalid JSON"},
		{"[]", "missing field 'value'"},
		{"{'text':'a'}", "missing field 'value'"},
		{"'YQ=\\u0000'", "'value' is not valid base64"},
		{"' YQ= '", "'value' is not valid base64"},
		{"{'offset':0,'value':'','key_text':1}", "'key_text' must be a string"},
		{"{'offset':0,'value':'','headers':{}}", "'headers' must be an array"},
		{"{'offset':0,'value':'','headers':[{'name':''},{'value':''}]}", "header 2: expected an object"},
		{"{'offset':0,'value':'','headers':[{'name':'','value':'?'}]}",
	         "header 1: 'value' is not valid base64"},
		{"{'offset':0,'value':'','producer_time':1.5}", "'producer_time' must be a string"},
		{"{'value':null,'newline':true}", "'newline' must be"},
	};
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_read(RECORD_JSON_STRICT, cases[i][0], cases[i][1]);
		assert_read(RECORD_JSON_LENIENT, cases[i][0], cases[i][1]);
	}
}

static void a_record_that_may_have_lost_or_misread_a_part_has_a_warning(void **state)
{
	static const char *const cases[][2] = {
		{"{'offset':3,'value':'YQ==','level':'info'}", "ignoring the field 'level'"},
		{"{'offset':3,'text':'hi'}", "ignoring the field 'offset'"},
		{"{'offset':3,'value':'YQ==','text':'hi'}", "ignoring the field 'text'"},
		{"{'value':'YQ==','time':'2026-01-31T12:00:00.000000000Z'}", "ignoring the field 'time'"},
		{"{'offset':3,'value':'YQ==','time':'noon'}", "ignoring the field 'time'"},
		{"{'value':'','key':'aw==','key_text':'x'}", "ignoring the field 'key_text'"},
		{"{'value':'','headers':[{'name':'a','size':1}]}", "ignoring the field 'size'"},
		{"{'value':'1234'}", "value '1234' looks like plain text"},
		{"'deadbeef'", "looks like plain text"},
		{"{'value':'WARN'}", "looks like plain text"},
		{"{'key':'user','value':null}", "key 'user' looks like plain text"},
		{"{'offset':3,'value':'high','time':'2026-01-31T12:00:00.000000000Z'}", NULL},
		{"{'value':'dGVh','key':'/w==','offset':0}", NULL},
		{"'3q2+7wAB'", NULL},
	};
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct service_builder builder = {0};
		struct clog_error err = {0};
		char line[LINE_SIZE];
		quoted(cases[i][0], line);
		assert_int_equal(record_json_read_line(RECORD_JSON_LENIENT, line, strlen(line), &builder, &err), 0);
		if (cases[i][1] == NULL ? err.text[0] != '\0' : strstr(err.text, cases[i][1]) == NULL)
			fail_msg("%s: '%s'", line, err.text);
		service_builder_finish(&builder);
	}
}

static void a_document_is_bounded_before_memory_is_allocated(void **state)
{
	struct record_json_reader reader;
	allocation_fail(1);
	assert_int_equal(record_json_reader_init(&reader, RECORD_JSON_STRICT, RECORD_JSON_SIZE_MAX + 1, NULL),
	                 -EMSGSIZE);
	assert_false(allocation_fired());
	allocation_fail(0);
	record_json_reader_finish(&reader);
}

static void without_memory_nothing_is_added_or_written(void **state)
{
	static const char line[] = "{\"value\":\"YQ==\",\"key\":\"aw==\"}";
	struct record_json_output output;
	int rc = -ENOMEM;
	for (unsigned nth = 1; rc != 0; nth++) {
		struct service_builder builder = {0};
		allocation_fail(nth);
		rc = record_json_read_line(RECORD_JSON_LENIENT, line, strlen(line), &builder, NULL);
		assert_int_equal(rc, allocation_fired() ? -ENOMEM : 0);
		assert_int_equal(builder.batch.count, rc == 0);
		service_builder_finish(&builder);
	}
	allocation_fail(1);
	assert_int_equal(record_json_write(RECORD_JSON_UTF8, &(struct service_record){0}, "", "", "", &output),
	                 -ENOMEM);
	assert_null(output.text);
	allocation_fail(0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_form_has_its_exact_bytes),
		cmocka_unit_test(every_form_gives_the_same_record_in_both_modes),
		cmocka_unit_test(the_largest_record_with_the_longest_escapes_comes_back),
		cmocka_unit_test(both_modes_accept_the_lines_that_only_one_interface_did),
		cmocka_unit_test(the_modes_differ_where_a_part_would_be_lost_or_has_two_meanings),
		cmocka_unit_test(a_refusal_names_its_cause),
		cmocka_unit_test(a_record_that_may_have_lost_or_misread_a_part_has_a_warning),
		cmocka_unit_test(a_document_is_bounded_before_memory_is_allocated),
		cmocka_unit_test(without_memory_nothing_is_added_or_written),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
