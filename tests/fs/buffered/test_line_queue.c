#include "fs/buffered/line_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/param.h>

#include <cmocka.h>

#define ROUNDS 12U
#define TEXT_SIZE (6U << 20)

static struct line_queue queue;
static struct buffer sizes;
static unsigned short seed[3];

static size_t below(size_t bound)
{
	return (size_t)nrand48(seed) % bound;
}

static void add(const char *text, uint64_t now_ms)
{
	assert_int_equal(line_queue_add(&queue, text, strlen(text), now_ms), 0);
}

static void assert_pops(uint32_t count_max, const char *text, uint32_t count)
{
	struct line_batch batch;
	assert_int_equal(line_queue_peek(&queue, count_max, &sizes, &batch), 0);
	assert_int_equal(batch.size, strlen(text));
	assert_memory_equal(batch.data, text, batch.size);
	assert_int_equal(batch.count, count);
	line_queue_pop(&queue, &batch);
}

static int clear(void **state)
{
	(void)state;
	line_queue_clear(&queue);
	buffer_finish(&sizes);
	return 0;
}

static void lines_that_come_during_a_batch_form_the_next_one_and_have_their_own_time(void **state)
{
	struct line_batch batch;
	(void)state;
	add("a\n", 5);
	add("b\nc", 6);
	assert_int_equal(line_queue_peek(&queue, 9, &sizes, &batch), 0);
	add("\nd\n", 7);
	assert_int_equal(line_queue_since_ms(&queue), 5);
	line_queue_pop(&queue, &batch);
	assert_int_equal(line_queue_since_ms(&queue), 7);
	assert_int_equal(queue.count, 2);
	assert_pops(1, "c\n", 1);
	assert_pops(9, "d\n", 1);
	assert_int_equal(line_queue_size(&queue), 0);
}

static void only_the_newline_right_after_an_added_one_is_skipped(void **state)
{
	(void)state;
	add("a", 0);
	assert_int_equal(line_queue_end(&queue, 0), 0);
	assert_int_equal(line_queue_end(&queue, 0), 0);
	add("\n", 0);
	add("\nb", 0);
	assert_int_equal(line_queue_end(&queue, 0), 0);
	add("c", 0);
	add("\n", 0);
	assert_int_equal(line_queue_end(&queue, 0), 0);
	add("\n", 0);
	assert_pops(9, "a\n\nb\nc\n\n", 5);
}

/* Lines of letters: empty, short, around the longest record, and far longer. */
static size_t make_text(char *text)
{
	static const size_t lengths[] = {0, 1, 100, LINE_QUEUE_PIECE_MAX - 1, 2 * LINE_QUEUE_PIECE_MAX - 1};
	size_t size = 0;
	for (size_t length; size + (length = lengths[below(5)] + below(3)) < TEXT_SIZE;) {
		memset(text + size, 'a' + (int)below(26), length);
		size += length;
		text[size++] = '\n';
		for (size_t count = below(8) == 0 ? below(100000) : 0; count > 0 && size < TEXT_SIZE; count--)
			text[size++] = '\n';
	}
	return size;
}

/* Pops a batch, whose records must continue the text from `done`. Only a split adds a newline. */
static size_t check_batch(const char *text, size_t done)
{
	struct line_batch batch;
	assert_int_equal(line_queue_peek(&queue, below(4) == 0 ? 1 : LINE_QUEUE_BATCH_COUNT, &sizes, &batch), 0);
	assert_in_range(batch.size, 1, LINE_QUEUE_BATCH_SIZE);
	assert_int_equal(sizes.size, batch.count * sizeof(uint32_t));
	const char *record = batch.data;
	for (uint32_t i = 0; i < batch.count; i++) {
		const size_t length = ((const uint32_t *)sizes.data)[i] - 1;
		assert_true(length <= LINE_QUEUE_PIECE_MAX && memchr(record, '\n', length + 1) == record + length);
		assert_true(memcmp(record, text + done, length) == 0);
		assert_true(text[done + length] == '\n' || length == LINE_QUEUE_PIECE_MAX);
		done += length + (text[done + length] == '\n');
		record += length + 1;
	}
	assert_ptr_equal(record, batch.data + batch.size);
	line_queue_pop(&queue, &batch);
	return done;
}

static void the_records_do_not_depend_on_how_a_text_is_written(void **state)
{
	static const size_t steps[] = {10, 5000, 1U << 20};
	const char *const given = getenv("CLOG_SEED");
	char *const text = malloc(TEXT_SIZE);
	(void)state;
	assert_non_null(text);
	seed[0] = given != NULL ? (unsigned short)strtoul(given, NULL, 10) : 1;
	print_message("CLOG_SEED=%u\n", seed[0]);
	for (unsigned round = 0; round < ROUNDS; round++) {
		const size_t size = make_text(text);
		size_t done = 0;
		for (size_t written = 0, step; written < size; written += step) {
			step = 1 + below(steps[below(3)]);
			step = MIN(step, size - written);
			assert_int_equal(line_queue_add(&queue, text + written, step, 0), 0);
			assert_true(queue.piece.size <= LINE_QUEUE_PIECE_MAX);
			if (queue.count > 0 && below(3) == 0)
				done = check_batch(text, done);
		}
		while (queue.count > 0)
			done = check_batch(text, done);
		assert_true(done == size && queue.piece.size == 0 && line_queue_size(&queue) == 0);
	}
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(lines_that_come_during_a_batch_form_the_next_one_and_have_their_own_time,
	                                  clear),
		cmocka_unit_test_teardown(only_the_newline_right_after_an_added_one_is_skipped, clear),
		cmocka_unit_test_teardown(the_records_do_not_depend_on_how_a_text_is_written, clear),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
