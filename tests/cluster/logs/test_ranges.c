/* Reads of many records at once. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/state.h"
#include "tests/cluster/member.h"

/* Asserts that a range from the offset on has just these records, each a letter as often as its offset says. */
static void expect_range(struct member *member, uint64_t offset, uint32_t size, uint32_t count)
{
	struct asked asked;
	struct service_record record;
	const void *data;
	uint32_t position = 0;
	assert_int_equal(member_read(member, &asked, SERVICE_RANGE, offset, size), 0);
	for (uint32_t i = 0; i < count; i++) {
		assert_true(service_read_next(&asked.read, &position, &record, &data));
		assert_int_equal(record.offset, offset + i);
		assert_int_equal(record.size, offset + i);
		for (uint32_t at = 0; at < record.size; at++)
			assert_int_equal(((const char *)data)[at], 'x');
		assert_int_equal(record.entry, member_entry(member, record.offset));
		assert_true(record.term > 0 && record.time_ns > 0 && (record.size == 0 || record.crc32c != 0));
	}
	assert_false(service_read_next(&asked.read, &position, &record, &data));
	member_end(member, &asked);
}

static void append_some(struct member *member, uint32_t count)
{
	const char text[] = "xxxxxxxxxxxxxxxxxxxx";
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(member_append(member, text, i), i);
	host_settle(&member->host);
}

static void a_range_has_the_records_from_its_offset_on(void **state)
{
	struct member member;
	member_found(&member);
	append_some(&member, 20);
	expect_range(&member, 0, SERVICE_READ_SIZE_MAX, 20);
	expect_range(&member, 7, SERVICE_READ_SIZE_MAX, 13);
	expect_range(&member, 19, 1000, 1);
	member_finish(&member);
}

static void a_small_range_has_one_record_at_least(void **state)
{
	struct member member;
	member_found(&member);
	append_some(&member, 20);
	expect_range(&member, 3, 0, 1);
	expect_range(&member, 19, 1, 1);
	expect_range(&member, 0, (uint32_t)(3 * service_range_size(8)), 3);
	member_finish(&member);
}

static void a_range_ends_where_what_is_committed_does(void **state)
{
	struct member member;
	struct asked asked;
	member_found(&member);
	append_some(&member, 10);
	const struct log_tail applied = member.cluster->applied;
	member_append(&member, "xxxxxxxxxx", 10);
	host_settle(&member.host);
	const struct log_tail later = member.cluster->applied;
	member.cluster->applied = applied;
	expect_range(&member, 5, SERVICE_READ_SIZE_MAX, 5);
	assert_int_equal(member_ask(&member, &asked, SERVICE_RANGE, 10, 1000), -ENOENT);
	member.cluster->applied = later;
	expect_range(&member, 5, SERVICE_READ_SIZE_MAX, 6);
	member_finish(&member);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_range_has_the_records_from_its_offset_on),
		cmocka_unit_test(a_small_range_has_one_record_at_least),
		cmocka_unit_test(a_range_ends_where_what_is_committed_does),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
