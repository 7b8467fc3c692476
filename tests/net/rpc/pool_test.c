#include "net/rpc/pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

static void blocks_are_zeroed_and_keep_their_bytes_when_they_grow(void **state)
{
	static const char zeros[2 * POOL_STEP * POOL_SIZES];
	struct pool pool = {0};
	for (size_t size = 1; size < sizeof zeros; size++) {
		char *data = pool_calloc(size, 1, &pool);
		assert_memory_equal(data, zeros, size);
		memset(data, 'x', size);
		data = pool_realloc(data, size + POOL_STEP, &pool);
		assert_int_equal(data[size - 1], 'x');
		pool_free(data, &pool);
	}
	assert_null(pool_calloc(SIZE_MAX / 2 + 2, 2, &pool));
	assert_null(pool_malloc(SIZE_MAX, &pool));
	pool_empty(&pool);
}

static void no_more_than_the_limit_is_kept(void **state)
{
	static void *blocks[POOL_SIZE_MAX / 512];
	struct pool pool = {0};
	for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
		blocks[i] = pool_malloc(1024, &pool);
	for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
		pool_free(blocks[i], &pool);
	assert_in_range(pool.size, 0, POOL_SIZE_MAX);
	pool_empty(&pool);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(blocks_are_zeroed_and_keep_their_bytes_when_they_grow),
	                                   cmocka_unit_test(no_more_than_the_limit_is_kept)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
