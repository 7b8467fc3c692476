/* A buffer that grows: its bytes, its capacity, its maximum, and memory that runs out. */
#include "base/buffer/buffer.h"

#include "tests/disk/allocation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define COUNT 5000u

static void assert_counts(const struct buffer *buffer, uint32_t count)
{
	assert_int_equal(buffer->size, count * sizeof count);
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(((const uint32_t *)buffer->data)[i], i);
}

static void bytes_survive_growth_and_less_than_half_is_unused(void **state)
{
	struct buffer buffer = {0};
	for (uint32_t i = 0; i < COUNT; i++) {
		assert_int_equal(buffer_add(&buffer, &i, sizeof i), 0);
		assert_true(buffer.size <= buffer.capacity);
		assert_true(buffer.capacity == BUFFER_CAPACITY_MIN || buffer.capacity < 2 * buffer.size);
	}
	assert_counts(&buffer, COUNT);
	buffer_finish(&buffer);
	assert_true(buffer.data == NULL && buffer.size == 0 && buffer.capacity == 0);
}

static void adding_nothing_gives_a_pointer(void **state)
{
	struct buffer buffer = {0};
	assert_int_equal(buffer_add(&buffer, NULL, 0), 0);
	assert_non_null(buffer.data);
	assert_ptr_equal(buffer_end(&buffer), buffer.data);
	buffer_finish(&buffer);
}

static void reserved_room_is_filled_without_allocating(void **state)
{
	struct buffer buffer = {0};
	assert_int_equal(buffer_reserve(&buffer, 4096), 0);
	assert_true(buffer.size == 0 && buffer.capacity == 4096);
	allocation_fail(1);
	for (uint32_t i = 0; i < 1024; i++)
		assert_int_equal(buffer_add(&buffer, &i, sizeof i), 0);
	assert_false(allocation_fired());
	allocation_fail(0);
	assert_ptr_equal(buffer_end(&buffer), (char *)buffer.data + 4096);
	buffer_finish(&buffer);
}

static void sizes_past_the_maximum_are_refused_before_allocating(void **state)
{
	static const size_t sizes[] = {BUFFER_CAPACITY_MAX - 3, SIZE_MAX / 2 + 1, SIZE_MAX - 3, SIZE_MAX};
	struct buffer buffer = {0};
	assert_int_equal(buffer_add(&buffer, &(uint32_t){0}, 4), 0);
	allocation_fail(1);
	for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
		assert_int_equal(buffer_reserve(&buffer, sizes[i]), -ENOMEM);
	assert_false(allocation_fired());
	assert_int_equal(buffer_reserve(&buffer, BUFFER_CAPACITY_MAX - 4), -ENOMEM);
	assert_true(allocation_fired());
	allocation_fail(0);
	assert_counts(&buffer, 1);
	buffer_finish(&buffer);
}

static void a_failed_allocation_changes_nothing(void **state)
{
	bool fired = true;
	for (unsigned nth = 1; fired; nth++) {
		struct buffer buffer = {0};
		allocation_fail(nth);
		for (uint32_t i = 0; i < COUNT; i++) {
			const struct buffer before = buffer;
			const int rc = buffer_add(&buffer, &i, sizeof i);
			if (rc == 0)
				continue;
			assert_int_equal(rc, -ENOMEM);
			assert_memory_equal(&buffer, &before, sizeof buffer);
			assert_int_equal(buffer_add(&buffer, &i, sizeof i), 0);
		}
		fired = allocation_fired();
		allocation_fail(0);
		assert_true(fired || nth > 1);
		assert_counts(&buffer, COUNT);
		buffer_finish(&buffer);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bytes_survive_growth_and_less_than_half_is_unused),
		cmocka_unit_test(adding_nothing_gives_a_pointer),
		cmocka_unit_test(reserved_room_is_filled_without_allocating),
		cmocka_unit_test(sizes_past_the_maximum_are_refused_before_allocating),
		cmocka_unit_test(a_failed_allocation_changes_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
