/* The record cursor, over a service that counts its reads and frees each answer when it is given back. */
#include "service/cursor.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT 1000u /* records, each of which holds its own offset */
#define RANGE 100u  /* records in a full range */

static struct fake {
	struct service service;
	uint64_t first, damaged;
	bool rangeless, late;
	unsigned reads, borrowed, called;
	struct service_read *waiting;
} fake;
static struct service_cursor cursor;

static int answer(struct service_read *read)
{
	const size_t each = service_range_size(sizeof(uint64_t));
	const bool range = read->kind == SERVICE_RANGE;
	const uint64_t wanted = read->offset + (range && read->size > each ? read->size / each : 1);
	const uint64_t end = wanted < COUNT ? wanted : COUNT;
	if (range && fake.rangeless)
		return -EINVAL;
	if (read->offset < fake.first || read->offset >= COUNT)
		return read->offset < fake.first ? -ESTALE : -ENOENT;
	if (read->offset <= fake.damaged && fake.damaged < end)
		return -EIO;
	unsigned char *at = read->state = malloc((end - read->offset) * each);
	read->data = range ? at : at + service_range_size(0);
	read->data_size = (uint32_t)(range ? (end - read->offset) * each : sizeof(uint64_t));
	for (uint64_t offset = read->offset; offset < end; offset++, at += each) {
		read->record = (struct service_record){.offset = offset, .size = sizeof offset};
		service_range_put(at, &read->record, &offset);
	}
	return 0;
}

static int read_op(struct service *service, struct service_read *read)
{
	fake.reads++;
	if (read->kind == SERVICE_SEEK)
		read->record.offset = read->time_ns / 10;
	else
		read->status = answer(read);
	if (read->status == -ESTALE)
		return -ESTALE; /* refused: there is nothing to give back */
	fake.borrowed++;
	fake.waiting = read;
	return fake.late ? SERVICE_PENDING : SERVICE_DONE;
}

static void read_end_op(struct service *service, struct service_read *read)
{
	assert_int_equal(fake.borrowed--, 1);
	free(read->state);
}

static bool log_at_op(struct service *service, uint32_t slot, struct service_log *log)
{
	*log = (struct service_log){.first_offset = fake.first, .next_offset = COUNT};
	return slot == 0;
}

static void on_fetched(void *arg)
{
	fake.called++;
}

static int set_up(void **state)
{
	static const struct service_ops ops = {.read = read_op, .read_end = read_end_op, .log_at = log_at_op};
	fake = (struct fake){.service.ops = &ops, .damaged = UINT64_MAX};
	cursor = (struct service_cursor){.service = &fake.service,
	                                 .range_size = (uint32_t)(RANGE * service_range_size(sizeof(uint64_t))),
	                                 .cb = on_fetched};
	return 0;
}

static int tear_down(void **state)
{
	service_cursor_drop(&cursor);
	return (int)fake.borrowed;
}

static void assert_at(uint64_t offset)
{
	assert_int_equal(cursor.offset, offset);
	assert_int_equal(cursor.record.offset, offset);
	assert_memory_equal(cursor.data, &offset, sizeof offset);
}

/* Takes records up to the first error, and returns that. */
static int take_all(void)
{
	int rc;
	for (; (rc = service_cursor_peek(&cursor, UINT64_MAX)) == SERVICE_DONE; cursor.offset++)
		assert_at(cursor.offset);
	return rc;
}

static void records_come_in_order_and_in_ranges(void **state)
{
	assert_int_equal(take_all(), -ENOENT);
	assert_int_equal(cursor.offset, COUNT);
	assert_int_equal(fake.reads, COUNT / RANGE + 1);
}

static void a_fetch_is_no_larger_than_what_is_wanted(void **state)
{
	assert_int_equal(service_cursor_peek(&cursor, 0), SERVICE_CURSOR_EMPTY);
	assert_int_equal(fake.reads, 0);
	assert_int_equal(service_cursor_peek(&cursor, 1), SERVICE_DONE);
	assert_int_equal(fake.waiting->kind, SERVICE_RECORD);
	cursor.offset++;
	assert_int_equal(service_cursor_peek(&cursor, 3), SERVICE_DONE);
	cursor.offset = 3;
	assert_int_equal(service_cursor_peek(&cursor, 0), SERVICE_DONE);
	cursor.offset++;
	assert_int_equal(service_cursor_peek(&cursor, 0), SERVICE_CURSOR_EMPTY);
	assert_int_equal(fake.borrowed, 0);
}

static void every_record_before_a_damaged_one_comes(void **state)
{
	fake.damaged = 150;
	assert_int_equal(take_all(), -EIO);
	assert_int_equal(cursor.offset, 150);
	const unsigned reads = fake.reads;
	assert_int_equal(take_all(), -EIO);
	assert_int_equal(fake.reads, reads);
	cursor.offset++;
	assert_int_equal(take_all(), -ENOENT);
	assert_int_equal(fake.reads - reads, COUNT / RANGE); /* ranges again */
}

static void a_server_without_ranges_is_asked_for_one_once(void **state)
{
	fake.rangeless = true;
	assert_int_equal(take_all(), -ENOENT);
	assert_int_equal(cursor.offset, COUNT);
	assert_int_equal(fake.reads, COUNT + 2);
}

static void a_trim_is_reported_and_can_be_skipped(void **state)
{
	cursor.offset = 5;
	assert_int_equal(service_cursor_skip(&cursor), 0);
	fake.first = 700;
	assert_int_equal(take_all(), -ESTALE);
	assert_int_equal(service_cursor_skip(&cursor), 695);
	assert_int_equal(take_all(), -ENOENT);
	assert_int_equal(cursor.offset, COUNT);
}

static void a_cursor_may_be_moved_while_it_waits(void **state)
{
	fake.late = true;
	cursor.offset = 500;
	assert_int_equal(take_all(), SERVICE_PENDING);
	cursor.offset = 7;
	service_cursor_drop(&cursor);
	assert_int_equal(take_all(), SERVICE_PENDING);
	assert_int_equal(fake.reads, 1);
	assert_int_equal(fake.borrowed, 1);
	fake.late = false;
	fake.waiting->cb(fake.waiting, fake.waiting->arg);
	assert_int_equal(fake.called, 1);
	assert_int_equal(service_cursor_peek(&cursor, UINT64_MAX), SERVICE_DONE);
	assert_at(7);
}

static void a_time_says_where_to_begin(void **state)
{
	cursor.seeks = true;
	cursor.since_ns = 420;
	assert_int_equal(service_cursor_peek(&cursor, 1), SERVICE_DONE);
	assert_at(42);
}

static void a_fetch_waits_for_a_turn_and_is_small_then(void **state)
{
	static const struct service_share_ops ops = {.wake = on_fetched};
	struct service_share own, other;
	service_share_init(&own, &fake.service, SERVICE_ANSWERS, &ops, NULL);
	service_share_init(&other, &fake.service, SERVICE_ANSWERS, &ops, NULL);
	cursor.share = &own;
	cursor.range_size = SERVICE_READ_SIZE_MAX;
	fake.late = true;
	assert_int_equal(service_cursor_peek(&cursor, UINT64_MAX), SERVICE_PENDING);
	service_share_hold(&other, SERVICE_ANSWERS_SIZE);
	fake.waiting->cb(fake.waiting, fake.waiting->arg);
	assert_int_equal(fake.borrowed, 0);
	assert_int_equal(service_cursor_peek(&cursor, UINT64_MAX), SERVICE_CURSOR_NO_ROOM);
	assert_int_equal(fake.reads, 1);
	service_share_hold(&other, SERVICE_ANSWERS_SIZE - SERVICE_TURN_SIZE);
	assert_int_equal(fake.called, 2);
	fake.late = false;
	fake.damaged = 1; /* the turn lasts for the second try */
	assert_int_equal(service_cursor_peek(&cursor, UINT64_MAX), SERVICE_DONE);
	assert_at(0);
	service_share_hold(&own, 0);
	cursor.offset = 2;
	assert_int_equal(service_cursor_peek(&cursor, UINT64_MAX), SERVICE_DONE);
	assert_int_equal(cursor.read.size, SERVICE_TURN_READ_SIZE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(records_come_in_order_and_in_ranges, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_fetch_is_no_larger_than_what_is_wanted, set_up, tear_down),
		cmocka_unit_test_setup_teardown(every_record_before_a_damaged_one_comes, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_server_without_ranges_is_asked_for_one_once, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_trim_is_reported_and_can_be_skipped, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_cursor_may_be_moved_while_it_waits, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_time_says_where_to_begin, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_fetch_waits_for_a_turn_and_is_small_then, set_up, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
