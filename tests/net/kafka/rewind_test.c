/* Which batch of a forgotten producer counts as its oldest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/kafka/records/rewind.h"

static struct rewind_table table;
static uint64_t now_ms;

static struct rewind_batch batch_at(int32_t partition, uint32_t sequence)
{
	return (struct rewind_batch){&table, "t", partition, {7, 0, sequence}};
}

static void refuse(struct rewind_batch batch)
{
	rewind_watch(&table, &batch, now_ms);
}

static bool is_oldest(struct rewind_batch batch)
{
	return rewind_arrive(&table, &batch, now_ms);
}

static int clear(void **state)
{
	rewind_finish(&table);
	return 0;
}

static void only_the_batch_that_a_client_goes_back_to_is_its_oldest(void **state)
{
	assert_false(is_oldest(batch_at(0, 5)));
	assert_false(is_oldest(batch_at(0, 5)));
	/* Batch 4 has failed for another reason, and its repetition has arrived unwatched. */
	refuse(batch_at(0, 5));
	assert_false(is_oldest(batch_at(0, 5)));
	refuse(batch_at(0, 5));
	assert_false(is_oldest(batch_at(0, 6)));
	assert_true(is_oldest(batch_at(0, 4)));
	assert_false(is_oldest(batch_at(0, 5)));
	assert_int_equal(table.count, 0);
}

static void a_sequence_that_wraps_does_not_go_back(void **state)
{
	refuse(batch_at(0, INT32_MAX));
	assert_false(is_oldest(batch_at(0, INT32_MAX)));
	assert_false(is_oldest(batch_at(0, 0)));
	assert_true(is_oldest(batch_at(0, INT32_MAX)));
}

static void batches_of_another_stream_prove_nothing(void **state)
{
	const struct rewind_batch others[] = {{&now_ms, "t", 0, {7, 0, 5}},
	                                      {&table, "u", 0, {7, 0, 5}},
	                                      {&table, "t", 1, {7, 0, 5}},
	                                      {&table, "t", 0, {8, 0, 5}},
	                                      {&table, "t", 0, {7, 1, 5}}};
	refuse(batch_at(0, 5));
	assert_false(is_oldest(batch_at(0, 5)));
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
		assert_false(is_oldest(others[i]));
	assert_true(is_oldest(batch_at(0, 5)));
}

static void past_the_limit_a_producer_waits_for_a_watch_to_end(void **state)
{
	const int32_t late = REWIND_WATCHES_MAX;
	for (int32_t partition = 0; partition <= late; partition++)
		refuse(batch_at(partition, 5));
	assert_int_equal(table.count, REWIND_WATCHES_MAX);
	assert_false(is_oldest(batch_at(late, 5)));
	assert_false(is_oldest(batch_at(late, 5)));
	now_ms += REWIND_IDLE_MS;
	refuse(batch_at(late, 5));
	assert_int_equal(table.count, 1);
	assert_false(is_oldest(batch_at(late, 5)));
	assert_true(is_oldest(batch_at(late, 5)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(only_the_batch_that_a_client_goes_back_to_is_its_oldest, clear),
		cmocka_unit_test_teardown(a_sequence_that_wraps_does_not_go_back, clear),
		cmocka_unit_test_teardown(batches_of_another_stream_prove_nothing, clear),
		cmocka_unit_test_teardown(past_the_limit_a_producer_waits_for_a_watch_to_end, clear),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
