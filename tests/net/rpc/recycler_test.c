#include "net/rpc/recycler.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

static void blocks_are_zeroed_and_keep_their_bytes_when_they_grow(void **state)
{
	static const char zeros[2 * RECYCLER_STEP * RECYCLER_SIZES];
	struct recycler recycler = {0};
	for (size_t size = 1; size < sizeof zeros; size++) {
		char *data = recycler_calloc(size, 1, &recycler);
		assert_memory_equal(data, zeros, size);
		memset(data, 'x', size);
		data = recycler_realloc(data, size + RECYCLER_STEP, &recycler);
		assert_int_equal(data[size - 1], 'x');
		recycler_free(data, &recycler);
	}
	assert_null(recycler_calloc(SIZE_MAX / 2 + 2, 2, &recycler));
	assert_null(recycler_malloc(SIZE_MAX, &recycler));
	recycler_empty(&recycler);
}

static void no_more_than_the_limit_is_kept(void **state)
{
	static void *blocks[RECYCLER_SIZE_MAX / 512];
	struct recycler recycler = {0};
	for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
		blocks[i] = recycler_malloc(1024, &recycler);
	for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
		recycler_free(blocks[i], &recycler);
	assert_in_range(recycler.size, 0, RECYCLER_SIZE_MAX);
	recycler_empty(&recycler);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(blocks_are_zeroed_and_keep_their_bytes_when_they_grow),
	                                   cmocka_unit_test(no_more_than_the_limit_is_kept)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
