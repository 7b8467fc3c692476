/* The process is as large as each test says. */
#include "base/pool/ceiling.h"
#include "base/pool/pool.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB ((size_t)1 << 20)

static const struct pool_user flood = {.id = 1, .name = "flood"}, other = {.id = 2, .name = "other"};
static size_t process_size;
static bool was_short;

static size_t measure(bool is_short)
{
	was_short = is_short;
	return process_size;
}

static void set(size_t limit, size_t size)
{
	process_size = size;
	ceiling_set(limit, measure);
}

static struct pool make_pool(size_t unseen)
{
	return (struct pool){.rule = {"bodies", "too much", -EAGAIN, POOL_SIZES(1024 * MIB), 1, unseen}};
}

static void without_a_limit_only_the_pools_rule_counts(void **state)
{
	struct pool pool = make_pool(1);
	set(0, SIZE_MAX / 2);
	assert_true(pool_allows(&pool, &flood, 1024 * MIB));
	assert_false(pool_allows(&pool, &flood, 1024 * MIB + 1));
	assert_int_equal(ceiling_used(), 0);
	assert_int_equal(ceiling_part(64 * MIB, CEILING_CACHE_PARTS), 64 * MIB);
}

static void the_bands_follow_the_limit(void **state)
{
	static const size_t limits[] = {64, 128, 512, 2048}, open[] = {32, 80, 416, 1664};
	static const size_t tables[] = {16, 48, 384, 1632};
	for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
		set(limits[i] * MIB, 0);
		assert_int_equal(ceiling_room(0), open[i] * MIB);
		assert_int_equal(ceiling_table_size(), tables[i] * MIB);
		assert_int_equal(ceiling_part(64 * MIB, CEILING_CACHE_PARTS), (i < 3 ? limits[i] / 16 : 64) * MIB);
	}
}

static void the_reserve_is_for_other_users_other_pools_and_small_requests(void **state)
{
	struct pool bodies = make_pool(0), answers = make_pool(0);
	struct pool_charge charge = {0};
	set(128 * MIB, 10 * MIB);
	assert_int_equal(pool_take(&bodies, &flood, &charge, 70 * MIB), 0);
	process_size += 70 * MIB;
	assert_false(pool_allows(&bodies, &flood, CEILING_SMALL_SIZE + 1));
	assert_true(pool_allows(&bodies, &flood, CEILING_SMALL_SIZE));
	assert_true(pool_allows(&bodies, &other, 6 * MIB));
	assert_true(pool_allows(&answers, &flood, 6 * MIB));
	assert_false(pool_allows(&answers, &flood, 6 * MIB + 1));
	set(128 * MIB, 100 * MIB);
	assert_false(pool_allows(&bodies, &flood, 1));
	assert_true(pool_allows(&bodies, &other, MIB));
	set(128 * MIB, 104 * MIB);
	assert_false(pool_allows(&bodies, &other, 1));
	pool_release(&charge);
}

static void free_memory_goes_back_only_near_the_reserve(void **state)
{
	for (size_t size = 10; size <= 70; size += 60) {
		set(128 * MIB, size * MIB);
		(void)ceiling_used();
		ceiling_note(MIB, 0);
		assert_int_equal(ceiling_used(), size * MIB);
		assert_int_equal(was_short, size == 70);
	}
}

static void granted_bytes_count_before_they_are_used(void **state)
{
	struct pool pool = make_pool(1);
	struct pool_charge charge = {0};
	set(128 * MIB, 10 * MIB);
	assert_int_equal(pool_take(&pool, &flood, &charge, 60 * MIB), 0);
	assert_int_equal(ceiling_used(), 70 * MIB);
	assert_int_equal(pool_take(&pool, &flood, &charge, 71 * MIB), -EAGAIN);
	assert_int_equal(pool_take(&pool, &flood, &charge, 20 * MIB), 0);
	assert_int_equal(ceiling_used(), 30 * MIB);
	pool_release(&charge);
	assert_int_equal(ceiling_used(), 10 * MIB);
}

static void bytes_that_have_arrived_count_once(void **state)
{
	struct pool pool = make_pool(1);
	struct pool_charge charge = {0};
	set(128 * MIB, 10 * MIB);
	assert_int_equal(pool_take(&pool, &flood, &charge, 60 * MIB), 0);
	process_size += 40 * MIB;
	pool_fill(&charge, 40 * MIB);
	assert_int_equal(ceiling_used(), 70 * MIB);
	pool_force(&pool, &flood, &charge, 20 * MIB);
	set(128 * MIB, 30 * MIB);
	assert_int_equal(ceiling_used(), 30 * MIB);
	pool_release(&charge);
	assert_int_equal(ceiling_used(), 30 * MIB);
}

static void a_refusal_names_the_limit_that_is_in_the_way(void **state)
{
	struct pool pool = make_pool(1);
	struct pool_charge charge = {0}, more = {0};
	char text[POOL_REASON_SIZE];
	set(128 * MIB, 0);
	assert_int_equal(pool_take(&pool, &flood, &charge, 80 * MIB), 0);
	assert_string_equal(pool_reason(&other, pool_take(&pool, &other, &more, 7 * MIB), true, text),
	                    "the member is short of memory (its limit is 128 MiB); 'flood' uses the most");
	assert_string_equal(pool_reason(&other, pool_take(&pool, &other, &more, 2048 * MIB), true, text),
	                    "too much; 'flood' uses the most");
	pool_release(&charge);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(without_a_limit_only_the_pools_rule_counts),
		cmocka_unit_test(the_bands_follow_the_limit),
		cmocka_unit_test(the_reserve_is_for_other_users_other_pools_and_small_requests),
		cmocka_unit_test(free_memory_goes_back_only_near_the_reserve),
		cmocka_unit_test(granted_bytes_count_before_they_are_used),
		cmocka_unit_test(bytes_that_have_arrived_count_once),
		cmocka_unit_test(a_refusal_names_the_limit_that_is_in_the_way),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
