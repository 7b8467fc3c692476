/* The encoding of attributes, batches that are built with them, and ranges that show them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "service/service.h"

#define BYTES(text) ((struct service_bytes){text, sizeof(text) - 1})

static const unsigned char zeros[SERVICE_RECORD_SIZE_MAX + 1];
static unsigned char code[SERVICE_ATTRIBUTES_SIZE_MAX + 1];

static struct service_bytes encode(const struct service_attributes *attributes)
{
	const int size = service_attributes_size(attributes);
	assert_in_range(size, 0, SERVICE_ATTRIBUTES_SIZE_MAX);
	code[size] = 0xa5;
	service_attributes_encode(attributes, code);
	assert_int_equal(code[size], 0xa5);
	return (struct service_bytes){code, (uint32_t)size};
}

static void expect_bytes(struct service_bytes is, struct service_bytes wanted)
{
	assert_int_equal(is.data == NULL, wanted.data == NULL);
	assert_int_equal(is.size, wanted.size);
	assert_memory_equal(is.data, wanted.data, wanted.size);
}

/* Returns the size of the encoding. */
static uint32_t round_trip(const struct service_attributes *given)
{
	struct service_attributes taken;
	const struct service_bytes encoded = encode(given);
	assert_int_equal(service_attributes_decode(&taken, encoded), 0);
	assert_true(taken.newline == given->newline && taken.null == given->null);
	assert_int_equal(service_attributes_newline(encoded), given->newline);
	assert_int_equal(taken.time_ns, given->time_ns);
	expect_bytes(taken.key, given->key);
	assert_int_equal(taken.header_count, given->header_count);
	for (uint32_t i = 0; i < given->header_count; i++) {
		expect_bytes(taken.headers[i].name, given->headers[i].name);
		expect_bytes(taken.headers[i].value, given->headers[i].value);
	}
	return encoded.size;
}

/* ---- The encoding ---- */

static void the_bytes_are_those_of_the_format(void **state)
{
	const struct service_attributes given = {
		.newline = true,
		.time_ns = 0x010203040506 * 1000000,
		.key = BYTES("k"),
		.header_count = 3,
		.headers = {{BYTES("a"), BYTES("bc")}, {BYTES("a"), {0}}, {BYTES(""), BYTES("")}}};
	round_trip(&given);
	expect_bytes(encode(&given), BYTES("\25\6\5\4\3\2\1\1k\1a\3bc\1a\0\0\1"));
}

static void little_takes_few_bytes(void **state)
{
	assert_int_equal(round_trip(&(struct service_attributes){0}), 0);
	assert_int_equal(round_trip(&(struct service_attributes){.null = true}), 1);
	assert_int_equal(round_trip(&(struct service_attributes){.key = BYTES("")}), 2);
	assert_int_equal(round_trip(&(struct service_attributes){.time_ns = 1800000000123000000}), 7);
	assert_int_equal(round_trip(&(struct service_attributes){.time_ns = UINT64_MAX / 1000000 * 1000000}), 7);
	assert_int_equal(round_trip(&(struct service_attributes){.time_ns = UINT64_MAX}), 9);
}

static void sizes_hold_where_they_get_another_digit(void **state)
{
	static const uint32_t sizes[] = {126, 127, 128, 16382, 16383, 16384};
	for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
		const struct service_bytes bytes = {zeros, sizes[i]};
		round_trip(&(struct service_attributes){.key = bytes, .header_count = 1, .headers = {{bytes, bytes}}});
	}
}

static void headers_and_bytes_are_limited(void **state)
{
	struct service_attributes given = {.key = {zeros, SERVICE_ATTRIBUTES_SIZE_MAX - 4}};
	assert_int_equal(round_trip(&given), SERVICE_ATTRIBUTES_SIZE_MAX);
	given.key.size++;
	assert_int_equal(service_attributes_size(&given), -E2BIG);
	given.key.size = UINT32_MAX;
	assert_int_equal(service_attributes_size(&given), -E2BIG);
	service_attributes_init(&given);
	for (unsigned i = 0; i <= SERVICE_HEADERS_MAX; i++)
		assert_int_equal(service_attributes_add(&given, BYTES(""), BYTES("")),
		                 i < SERVICE_HEADERS_MAX ? 0 : -E2BIG);
	assert_int_equal(round_trip(&given), 1 + 2 * SERVICE_HEADERS_MAX);
	assert_int_equal(service_attributes_decode(&given, (struct service_bytes){zeros, 3 + 2 * SERVICE_HEADERS_MAX}),
	                 -EBADMSG);
}

static void malformed_encodings_are_refused(void **state)
{
	const struct service_bytes all[] = {
		BYTES("\40"),                        /* an unknown flag */
		BYTES("\3"),                         /* null with a newline */
		BYTES("\14\1\0\0\0\0\0\0\0"),        /* two times */
		BYTES("\4\1\0\0\0\0"),               /* a short time */
		BYTES("\4\377\377\377\377\377\377"), /* one that overflows */
		BYTES("\20"),                        /* no key */
		BYTES("\20\2k"),                     /* a short one */
		BYTES("\20\200\200\200\0"),          /* too many digits */
		BYTES("\0\1a"),                      /* a header without its value */
		{zeros, SERVICE_ATTRIBUTES_SIZE_MAX + 1},
	};
	struct service_attributes taken;
	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
		assert_int_equal(service_attributes_decode(&taken, all[i]), -EBADMSG);
}

/* ---- Batches ---- */

static void a_builder_has_attribute_sizes_once_a_record_needs_them(void **state)
{
	struct service_builder builder = {0};
	for (unsigned round = 0; round < 2; round++) {
		for (unsigned i = 0; i < 100; i++)
			assert_int_equal(service_builder_add(&builder, "abc", 3, &(struct service_attributes){0}), 0);
		assert_null(builder.batch.attribute_sizes);
		assert_int_equal(
			service_builder_add(&builder, NULL, 0, &(struct service_attributes){.key = BYTES("k")}), 0);
		for (unsigned i = 0; i < 100; i++)
			assert_int_equal(service_builder_add(&builder, "de", 2, NULL), 0);
		assert_int_equal(builder.batch.count, 201);
		for (unsigned i = 0; i < 201; i++) {
			assert_int_equal(builder.batch.sizes[i], i < 100 ? 3 : i == 100 ? 0 : 2);
			assert_int_equal(builder.batch.attribute_sizes[i], i == 100 ? 3 : 0);
		}
		assert_memory_equal((const char *)builder.batch.data + 297, "abcde", 5);
		assert_memory_equal(builder.batch.attributes, "\20\1k", 3);
		service_builder_clear(&builder);
	}
	service_builder_finish(&builder);
}

static void a_builder_adds_nothing_that_is_too_large(void **state)
{
	const struct service_attributes line = {.newline = true}, large = {.key = {zeros, SERVICE_ATTRIBUTES_SIZE_MAX}};
	struct service_builder builder = {0};
	assert_int_equal(service_builder_add(&builder, zeros, SERVICE_RECORD_SIZE_MAX + 1, NULL), -EMSGSIZE);
	assert_int_equal(service_builder_add(&builder, zeros, SERVICE_RECORD_SIZE_MAX, &line), -EMSGSIZE);
	assert_int_equal(service_builder_add(&builder, zeros, 1, &large), -E2BIG);
	for (unsigned left = SERVICE_BATCH_SIZE_MAX / SERVICE_RECORD_SIZE_MAX + 1; left > 0; left--)
		assert_int_equal(service_builder_add(&builder, zeros, SERVICE_RECORD_SIZE_MAX - 1, &line),
		                 left > 1 ? 0 : -EMSGSIZE);
	assert_int_equal(builder.batch.count, SERVICE_BATCH_SIZE_MAX / SERVICE_RECORD_SIZE_MAX);
	assert_int_equal(builder.attributes.size, builder.batch.count);
	service_builder_finish(&builder);
}

static int accept_append(struct service *service, struct service_append *append, const struct service_batch *batch)
{
	return SERVICE_PENDING;
}

static int append_one(uint32_t size, struct service_bytes attributes)
{
	struct service service = {.ops = &(const struct service_ops){.append = accept_append}};
	struct service_append append;
	const struct service_batch batch = {zeros, &size, 1, attributes.data, &attributes.size};
	return service_append_to(&service, &append, &(struct service_target){0, SERVICE_ANYWHERE}, &batch, NULL, NULL);
}

static void an_append_checks_its_attributes(void **state)
{
	assert_int_equal(append_one(0, BYTES("\2")), SERVICE_PENDING);
	assert_int_equal(append_one(1, BYTES("\2")), -EINVAL);
	assert_int_equal(append_one(1, BYTES("\20")), -EINVAL);
	assert_int_equal(append_one(1, (struct service_bytes){zeros, SERVICE_ATTRIBUTES_SIZE_MAX + 1}), -E2BIG);
	assert_int_equal(append_one(SERVICE_RECORD_SIZE_MAX - 1, BYTES("\1")), SERVICE_PENDING);
	assert_int_equal(append_one(SERVICE_RECORD_SIZE_MAX, BYTES("\1")), -EMSGSIZE);
}

/* ---- Ranges ---- */

#define CRC_OF_DIGITS 0xe3069283u /* of "123456789" */
#define CRC_OF_NEWLINE 0x399f7b69u

static void a_range_gives_back_what_was_put(void **state)
{
	const struct service_record all[] = {
		{.offset = 7, .size = 9, .crc32c = CRC_OF_DIGITS},
		{.offset = 8, .size = 9, .crc32c = CRC_OF_DIGITS, .attributes = BYTES("\21\1k"), .newline = true},
		{.offset = 9, .attributes = BYTES("\2")},
		{.offset = 10, .attributes = BYTES("\1"), .newline = true},
		{.offset = 11}};
	struct service_read read = {.data = code};
	struct service_record record;
	const void *data;
	uint32_t position = 0;
	for (size_t i = 0; i < 5; i++) {
		const size_t size = service_range_put(NULL, &all[i], NULL);
		assert_int_equal(service_range_put(code + read.data_size, &all[i], "123456789"), size);
		read.data_size += (uint32_t)size;
	}
	for (size_t i = 0; i < 5; i++) {
		assert_true(service_read_next(&read, &position, &record, &data));
		assert_true(record.offset == all[i].offset && record.size == all[i].size);
		assert_true(record.crc32c == all[i].crc32c && record.newline == all[i].newline);
		expect_bytes(record.attributes, all[i].attributes);
		assert_memory_equal(data, "123456789", record.size);
		assert_true(!record.newline || ((const char *)data)[record.size] == '\n');
	}
	assert_false(service_read_next(&read, &position, &record, &data));
}

static void a_stored_newline_is_taken_out_of_the_size_and_the_checksum(void **state)
{
	struct service_record record = {.size = 1, .crc32c = CRC_OF_NEWLINE};
	service_record_show(&record, BYTES("\1"), true);
	assert_true(record.newline && record.size == 0 && record.crc32c == 0);
	record = (struct service_record){.size = 5};
	service_record_show(&record, BYTES("\1"), false);
	assert_true(record.newline && record.size == 4 && record.crc32c == 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_bytes_are_those_of_the_format),
		cmocka_unit_test(little_takes_few_bytes),
		cmocka_unit_test(sizes_hold_where_they_get_another_digit),
		cmocka_unit_test(headers_and_bytes_are_limited),
		cmocka_unit_test(malformed_encodings_are_refused),
		cmocka_unit_test(a_builder_has_attribute_sizes_once_a_record_needs_them),
		cmocka_unit_test(a_builder_adds_nothing_that_is_too_large),
		cmocka_unit_test(an_append_checks_its_attributes),
		cmocka_unit_test(a_range_gives_back_what_was_put),
		cmocka_unit_test(a_stored_newline_is_taken_out_of_the_size_and_the_checksum),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
