#include "cmd/history/history_file.h"
#include "log/crc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT 40U
#define TIME_NS UINT64_C(1772366400000000000) /* 2026-03-01T12:00:00Z */

static const struct history_head start = {.cluster = 77, .log = 3, .offset = 1000, .position = 12345};
static char values[SERVICE_RECORD_SIZE_MAX];

/* Some have attributes, and among those some a newline. Times and entries repeat, and once go back. */
static struct service_record record_at(uint32_t index, unsigned char *encoded)
{
	struct service_attributes attributes;
	service_attributes_init(&attributes);
	attributes.newline = index % 6 == 0;
	attributes.key = (struct service_bytes){index % 3 == 0 ? "key" : NULL, index % 3 == 0 ? 3 : 0};
	service_attributes_encode(&attributes, encoded);
	return (struct service_record){.offset = start.offset + index,
	                               .entry = index == 20 ? 1 : 500 + index / 2,
	                               .time_ns = index == 30 ? TIME_NS - 1 : TIME_NS + index / 4,
	                               .size = index * 7 % 50,
	                               .attributes = {encoded, (uint32_t)service_attributes_size(&attributes)},
	                               .newline = attributes.newline};
}

static struct buffer sample(struct history_head *head)
{
	struct history_writer writer = {0};
	struct buffer file = {0};
	unsigned char encoded[64];
	assert_int_equal(history_writer_begin(&writer, &start, HISTORY_FILE_SPAN), 0);
	for (uint32_t i = 0; i < COUNT; i++) {
		const struct service_record record = record_at(i, encoded);
		assert_true(history_writer_takes(&writer, record.time_ns));
		assert_int_equal(history_writer_add(&writer, &record, values + i), 0);
	}
	assert_int_equal(history_writer_end(&writer, &file), 0);
	*head = writer.head;
	history_writer_finish(&writer);
	return file;
}

static void records_come_back_as_they_were_written(void **state)
{
	struct history_head written, checked;
	struct history_records records = {0};
	struct buffer file = sample(&written);
	unsigned char encoded[64];
	assert_int_equal(history_file_check(&file, &checked), 0);
	assert_memory_equal(&checked, &written, sizeof written);
	assert_int_equal(history_file_open(&file, &records), 0);
	assert_int_equal(records.last_ns, TIME_NS + (COUNT - 1) / 4);
	for (uint32_t i = 0; i < COUNT; i++) {
		const struct service_record record = record_at(i, encoded), *const found = &records.record;
		assert_true(found->offset == record.offset && found->entry == record.entry &&
		            found->time_ns == record.time_ns && found->size == record.size &&
		            found->newline == record.newline && found->attributes.size == record.attributes.size);
		assert_memory_equal(records.data, values + i, record.size + record.newline);
		if (record.attributes.size > 0)
			assert_memory_equal(found->attributes.data, encoded, record.attributes.size);
		assert_int_equal(history_records_next(&records), i + 1 < COUNT);
	}
	history_records_finish(&records);
	buffer_finish(&file);
}

static void assert_damaged(const struct buffer *file)
{
	struct history_records records = {0};
	assert_int_equal(history_file_check(file, &(struct history_head){0}), -EBADMSG);
	assert_int_equal(history_file_open(file, &records), -EBADMSG);
	assert_null(records.stream.data);
}

static void every_flipped_bit_and_every_cut_is_damage(void **state)
{
	struct buffer file = sample(&(struct history_head){0});
	unsigned char *const bytes = file.data;
	for (size_t bit = 0; bit < 8 * file.size; bit++) {
		bytes[bit / 8] ^= 1U << bit % 8;
		assert_damaged(&file);
		bytes[bit / 8] ^= 1U << bit % 8;
	}
	for (size_t size = 0; size < file.size; size++)
		assert_damaged(&(struct buffer){bytes, size});
	buffer_finish(&file);
}

/* Opens the sample with another number at a position of its skippable frame, and with a right checksum. */
static int open_with(size_t position, uint32_t number)
{
	struct buffer file = sample(&(struct history_head){0});
	struct history_records records = {0};
	char *const frame = (char *)memmem(file.data, file.size, "CLOGHIST", 8) - 8;
	memcpy(frame + position, &number, sizeof number);
	const uint32_t checksum = crc32c(file.data, file.size - sizeof checksum);
	memcpy((char *)buffer_end(&file) - sizeof checksum, &checksum, sizeof checksum);
	const int rc = history_file_open(&file, &records);
	history_records_finish(&records);
	buffer_finish(&file);
	return rc;
}

static void a_head_that_contradicts_the_records_is_damage(void **state)
{
	enum { SIZE = 4, VERSION = 16, COUNTED = 56, STREAM_SIZE = 60, STREAM_SUM = 64, TABLE_SIZE = 68 };
	assert_int_equal(open_with(COUNTED, COUNT), 0);
	assert_int_equal(open_with(VERSION, 2), -EPROTONOSUPPORT);
	const uint32_t wrong[][2] = {{SIZE, 0},
	                             {VERSION, 0},
	                             {COUNTED, 0},
	                             {COUNTED, COUNT - 1},
	                             {COUNTED, COUNT + 1},
	                             {COUNTED, UINT32_MAX},
	                             {STREAM_SIZE, 1},
	                             {STREAM_SIZE, 1 << 20},
	                             {STREAM_SIZE, UINT32_MAX},
	                             {STREAM_SUM, 0},
	                             {TABLE_SIZE, 0},
	                             {TABLE_SIZE, UINT32_MAX}};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(open_with(wrong[i][0], wrong[i][1]), -EBADMSG);
}

static void the_largest_file_is_within_the_limits(void **state)
{
	struct history_writer writer = {0};
	struct history_records records = {0};
	struct buffer file = {0};
	struct service_record record = {.time_ns = TIME_NS, .size = 61680, .attributes = {values, 61670}};
	uint64_t random = 1;
	assert_int_equal(history_writer_begin(&writer, &(struct history_head){0}, HISTORY_FILE_SPAN), 0);
	while (history_writer_takes(&writer, TIME_NS)) {
		if (writer.head.stream_size + record.size >= HISTORY_FILE_SPAN)
			record.size = SERVICE_RECORD_SIZE_MAX;
		for (size_t i = 1; i < record.size; i++)
			values[i] = (char)((random = random * 6364136223846793005U + 1) >> 56);
		assert_int_equal(history_writer_add(&writer, &record, values), 0);
	}
	assert_int_equal(history_writer_end(&writer, &file), 0);
	assert_in_range(file.size, 2 * HISTORY_FILE_SPAN + (1 << 20) - 8192, HISTORY_FILE_SIZE_MAX);
	assert_int_equal(history_file_open(&file, &records), 0);
	history_records_finish(&records);
	history_writer_finish(&writer);
	buffer_finish(&file);
}

static void a_file_ends_at_a_multiple_of_the_span_and_with_the_day(void **state)
{
	struct history_writer writer = {0};
	const struct service_record record = {.time_ns = TIME_NS, .size = 27};
	assert_int_equal(history_writer_begin(&writer, &start, 100), 0);
	assert_int_equal(history_writer_add(&writer, &record, values), 0);
	assert_true(history_writer_takes(&writer, TIME_NS + HISTORY_FILE_DAY_NS / 2 - 1));
	assert_false(history_writer_takes(&writer, TIME_NS + HISTORY_FILE_DAY_NS / 2));
	assert_false(history_writer_takes(&writer, TIME_NS - HISTORY_FILE_DAY_NS / 2 - 1));
	assert_int_equal(history_writer_add(&writer, &record, values), 0);
	assert_false(history_writer_is_full(&writer));
	assert_int_equal(history_writer_add(&writer, &(struct service_record){.time_ns = TIME_NS, .size = 1}, values),
	                 0);
	assert_true(history_writer_is_full(&writer));
	history_writer_finish(&writer);
}

int main(void)
{
	for (size_t i = 0; i < 100; i++)
		values[i] = i % 23 == 7 ? '\n' : (char)(i * i); /* so record 1, with its 7 bytes, is a line */
	const struct CMUnitTest tests[] = {cmocka_unit_test(records_come_back_as_they_were_written),
	                                   cmocka_unit_test(every_flipped_bit_and_every_cut_is_damage),
	                                   cmocka_unit_test(a_head_that_contradicts_the_records_is_damage),
	                                   cmocka_unit_test(the_largest_file_is_within_the_limits),
	                                   cmocka_unit_test(a_file_ends_at_a_multiple_of_the_span_and_with_the_day)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
