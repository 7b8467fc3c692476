/* The table of producers: its verdicts, its bounds and its bytes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/machine/history_fixture.h"

#define LAST ((uint32_t)INT32_MAX) /* the highest sequence */

static struct producers *const table = &history.machine.producers;
static uint64_t next_offset;
static bool oldest; /* what batches say of themselves */

/* Judges a batch for log 0, and appends it if it is new. Returns the error, or its offset. */
static int64_t give(uint64_t id, uint16_t epoch, uint32_t sequence, uint32_t count)
{
	const struct producers_batch batch = {{id, epoch, sequence, oldest}, 0, count};
	uint64_t offset = next_offset;
	assert_int_equal(producers_reserve(table, table->count + (table->count < PRODUCERS_MAX)), 0);
	const struct producers_row *row = producers_find(table, id, 0);
	const int verdict = producers_judge(table, row, &batch, &offset);
	if (verdict == PRODUCERS_NEW) {
		producers_note(table, row, &batch, offset);
		next_offset += count;
	}
	return verdict < 0 ? verdict : (int64_t)offset;
}

static void raise_level(void)
{
	next_offset = 0;
	oldest = true;
	const struct catalog_row row = {.log.name = SERVICE_DEFAULT_LOG_NAME};
	assert_int_equal(catalog_add(&history.machine.logs, &row), 0);
	catalog_raise(&history.machine.logs, PRODUCERS_LEVEL);
}

static void sequences_wrap_and_only_what_is_known_counts_as_appended(void **state)
{
	raise_level();
	for (uint32_t i = 0; i < 7; i++)
		assert_int_equal(give(7, 0, (LAST - 4 + 2 * i) & LAST, 2), 2 * i);
	assert_int_equal(give(7, 0, LAST, 2), 4);
	assert_int_equal(give(7, 0, LAST - 2, 2), -EALREADY);
	assert_int_equal(give(7, 0, LAST - 4, 14), -EALREADY);
	/* Before the row's first batch; partly new; ahead. */
	assert_int_equal(give(7, 0, LAST - 5, 1), -EILSEQ);
	assert_int_equal(give(7, 0, 7, 3), -EILSEQ);
	assert_int_equal(give(7, 0, 10, 1), -EILSEQ);
	assert_int_equal(give(7, 1, 9, 1), -EILSEQ);
	assert_int_equal(give(7, 2, 0, 1), 14);
	assert_int_equal(give(7, 2, 7, 2), -EILSEQ);
	assert_int_equal(give(7, 1, 0, 1), -EKEYREVOKED);
}

static void the_least_recently_used_row_goes_and_its_producer_may_go_on(void **state)
{
	raise_level();
	producers_issue(table, 1);
	producers_issue(table, PRODUCERS_MAX + 2);
	for (uint64_t id = 1; id <= PRODUCERS_MAX; id++)
		assert_int_equal(give(id, 0, 0, 1), id - 1);
	assert_int_equal(give(1, 0, 1, 1), PRODUCERS_MAX);
	assert_true(give(PRODUCERS_MAX + 1, 0, 0, 1) > 0);
	assert_int_equal(table->count, PRODUCERS_MAX);
	assert_null(producers_find(table, 2, 0));
	assert_int_equal(give(1, 0, 0, 1), 0);
	assert_int_equal(give(PRODUCERS_MAX + 2, 0, 1, 1), -EILSEQ);

	/* A copy has the same order of use. */
	struct machine copy;
	machine_init(&copy);
	const size_t size = machine_encode(&history.machine, history.bytes);
	assert_int_equal(history_decode(&copy, history.bytes, size), 0);
	machine_finish(&history.machine);
	history.machine = copy;
	assert_true(give(2, 0, 1, 1) > 0);
	assert_null(producers_find(table, 3, 0));
}

static void an_id_that_was_never_issued_harms_no_other(void **state)
{
	raise_level();
	producers_issue(table, 10);
	assert_int_equal(give(INT64_MAX, 0, 3, 1), 0);
	producers_remove_log(table, 0);
	assert_int_equal(give(10, 0, 1, 1), -EILSEQ);
	assert_int_equal(give(11, 0, 0, 1), 1);
	producers_issue(table, 11);
	assert_int_equal(give(11, 0, 0, 1), 2);
	/* An id from before a restore. */
	assert_int_equal(give(9, 0, 5, 1), 3);
}

static void a_batch_without_a_row_hides_no_earlier_one(void **state)
{
	raise_level();
	oldest = false;
	producers_issue(table, 10);
	producers_issue(table, 11);
	assert_int_equal(give(11, 0, 0, 1), 0);
	producers_remove_log(table, 0);
	/* From before a restore; older than one that has lost a row; that one; never issued. */
	for (uint64_t id = 9; id <= 12; id++) {
		assert_int_equal(give(id, 0, 1, 1), -ENOKEY);
		assert_true(give(id, 0, 0, 1) > 0 && give(id, 0, 1, 1) > 0);
	}
}

static void ids_rise_whatever_the_clock_says(void **state)
{
	static const uint64_t times_ns[] = {1000000000, 0, UINT64_MAX, 5};
	for (size_t i = 0; i < sizeof times_ns / sizeof times_ns[0]; i++) {
		const uint64_t id = producers_free_id(table, times_ns[i], UINT64_MAX);
		assert_true(id > table->last_id && id <= INT64_MAX);
		producers_issue(table, id);
		assert_false(producers_can_issue(table, id));
	}
	producers_issue(table, INT64_MAX);
	assert_int_equal(producers_free_id(table, 0, 0), 0);
}

static void a_row_needs_the_level_and_a_run_of_its_own(void **state)
{
	const struct log_session row = producers_to_session(&(struct service_producer){7, 1, 0}, 2);
	assert_int_equal(history_records(&history, 2, &row, 1), -EBADMSG);
	raise_level();
	for (uint32_t count = 3; count >= 2; count--) {
		struct log_frame *frame;
		assert_int_equal(log_frame_create(&frame), 0);
		assert_int_equal(log_frame_add_many(frame, "abc", (const uint32_t[]){1, 1, 1}, count), 0);
		assert_int_equal(log_frame_add_runs(frame, &(struct log_run){0, count, count}, 1), 0);
		assert_int_equal(log_frame_add_session(frame, &row), 0);
		log_frame_close(frame, &history.tail, &(struct log_header){.term = 1, .type = LOG_RECORDS});
		assert_int_equal(history_take(&history, frame), count == 2 ? 0 : -EBADMSG);
	}
	assert_int_equal(give(7, 0, 2, 1), -EKEYREVOKED);
}

static void changed_bytes_are_refused_or_encoded_the_same_again(void **state)
{
	raise_level();
	producers_issue(table, 7);
	for (uint32_t i = 0; i < 6; i++)
		assert_true(give(7 + i / 5, 0, i, 1) >= 0);
	const size_t size = machine_encode(&history.machine, history.bytes);
	for (size_t bit = 0; bit < 8 * size; bit++) {
		struct machine machine;
		machine_init(&machine);
		assert_int_equal(history_decode(&machine, history.bytes, bit / 8), -EBADMSG);
		history.bytes[bit / 8] ^= 1u << bit % 8;
		if (history_decode(&machine, history.bytes, size) == 0) {
			assert_int_equal(machine_encode(&machine, history.again), size);
			assert_memory_equal(history.bytes, history.again, size);
		}
		history.bytes[bit / 8] ^= 1u << bit % 8;
		machine_finish(&machine);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		history_test(sequences_wrap_and_only_what_is_known_counts_as_appended),
		history_test(the_least_recently_used_row_goes_and_its_producer_may_go_on),
		history_test(an_id_that_was_never_issued_harms_no_other),
		history_test(a_batch_without_a_row_hides_no_earlier_one),
		history_test(ids_rise_whatever_the_clock_says),
		history_test(a_row_needs_the_level_and_a_run_of_its_own),
		history_test(changed_bytes_are_refused_or_encoded_the_same_again),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
