/* Run lengths in pages, against a plain array of ranges. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/machine/input.h"
#include "cluster/machine/ranges.h"
#include "tests/disk/allocation.h"
#include "tests/disk/dice.h"

#define MODEL_MAX 8192U
#define MILLION 1000000U

static struct ranges ranges;
static struct ranges_pool pool;
static struct ranges_range model[MODEL_MAX];
static uint32_t model_count;
static unsigned char bytes[2 * MILLION], again[sizeof bytes];
static struct dice dice;

static int tear_down(void **state)
{
	ranges_finish(&ranges);
	ranges_pool_finish(&pool);
	model_count = 0;
	return 0;
}

static void reserve(void)
{
	assert_true(ranges_reserve(&ranges, 1) == 0 && ranges_pool_reserve(&pool, 1) == 0);
}

static void add(uint64_t offset)
{
	reserve();
	ranges_add(&ranges, &pool, offset);
}

static void append(uint64_t offset, uint32_t count)
{
	reserve();
	assert_true(ranges_append(&ranges, &pool, (struct ranges_range){offset, count}, false, SIZE_MAX));
}

static size_t encode(const struct ranges *list, unsigned char *to)
{
	const size_t size = (size_t)(ranges_encode(list, to) - to);
	assert_int_equal(size, RANGES_HEAD_SIZE + list->size);
	return size;
}

/* Whether the bytes begin with a list; then they are its only encoding. */
static bool decodes(const unsigned char *data, size_t size, size_t room)
{
	struct ranges decoded = {0};
	struct input input = {data, size};
	const bool right = ranges_decode(&decoded, &input, room) == 0;
	if (right) {
		assert_int_equal(encode(&decoded, again), size - input.left);
		assert_memory_equal(data, again, size - input.left);
	}
	ranges_finish(&decoded);
	return right;
}

/* ---- The model ---- */

static uint64_t end_of(uint32_t i)
{
	return model[i].offset + model[i].count;
}

/* The first range that ends above the offset. */
static uint32_t model_find(uint64_t offset)
{
	uint32_t i = 0;
	while (i < model_count && end_of(i) <= offset)
		i++;
	return i;
}

static bool model_join(uint32_t i)
{
	if (i + 1 >= model_count || end_of(i) != model[i + 1].offset ||
	    model[i].count > UINT32_MAX - model[i + 1].count)
		return false;
	model[i].count += model[i + 1].count;
	memmove(model + i + 1, model + i + 2, (--model_count - i - 1) * sizeof *model);
	return true;
}

static void add_to_both(uint64_t offset)
{
	const uint32_t i = model_find(offset), size = ranges.size;
	const struct ranges_cost cost = ranges_cost(&ranges, offset);
	memmove(model + i + 1, model + i, (model_count++ - i) * sizeof *model);
	model[i] = (struct ranges_range){offset, 1};
	const bool joins_next = model_join(i), joins_before = i > 0 && model_join(i - 1);
	add(offset);
	assert_int_equal(cost.joins, joins_next || joins_before);
	assert_true((int)(ranges.size - size) == cost.size && cost.size <= (int)RANGES_GROWTH_MAX);
}

static uint64_t expect_skip(uint64_t offset)
{
	uint64_t hole = offset, end;
	uint32_t i = model_find(offset);
	struct ranges_cursor cursor = ranges_seek(&ranges, offset);
	struct ranges_range range;
	assert_int_equal(ranges_next(&cursor, &range), i < model_count);
	assert_true(i == model_count || range.offset == model[i].offset);
	for (; i < model_count && model[i].offset <= hole; i++)
		hole = end_of(i);
	assert_int_equal(ranges_skip(&ranges, offset, &end), hole);
	assert_int_equal(end, i < model_count ? model[i].offset : UINT64_MAX);
	return hole;
}

static void expect_model(void)
{
	struct ranges_cursor cursor = ranges_seek(&ranges, 0);
	struct ranges_range range;
	uint64_t records = 0;
	for (uint32_t i = 0; i < model_count; records += model[i++].count)
		assert_true(ranges_next(&cursor, &range) && range.offset == model[i].offset &&
		            range.count == model[i].count);
	assert_false(ranges_next(&cursor, &range));
	assert_true(ranges.count == model_count && ranges.records == records);
	assert_int_equal(ranges.end, model_count > 0 ? end_of(model_count - 1) : 0);
}

/* Goes on with the decoded list, whose pages are cut elsewhere. */
static void reload(void)
{
	struct input input = {bytes, encode(&ranges, bytes)};
	ranges_finish(&ranges);
	assert_int_equal(ranges_decode(&ranges, &input, SIZE_MAX), 0);
	assert_int_equal(input.left, 0);
}

/* Mostly small, and now and then at the edge of a varint's length or of a range's. */
static uint64_t some_length(bool wide)
{
	static const uint64_t edges[] = {64, 128, 8192, 16384, 1U << 20, UINT32_MAX / 2 + 2, UINT32_MAX};
	return wide && dice_once_in(&dice, 3) ? edges[dice_below(&dice, 7)] - dice_below(&dice, 4)
	                                      : 1 + dice_below(&dice, 3);
}

static void take_step(bool wide, bool grows)
{
	const uint32_t i = model_count > 0 ? (uint32_t)dice_below(&dice, model_count) : 0;
	if (model_count == 0 || (grows && dice_once_in(&dice, 2))) {
		const uint64_t gap = (some_length(wide) - 1) << (wide && dice_once_in(&dice, 50) ? 16 : 0);
		model[model_count] = (struct ranges_range){ranges.end + 9 * (model_count == 0) + gap,
		                                           (uint32_t)some_length(wide)};
		append(model[model_count].offset, model[model_count].count);
		model_count++;
	} else if (dice_once_in(&dice, 500)) {
		const uint64_t offset = expect_skip(model[i].offset / 2);
		const uint32_t passed = model_find(offset);
		ranges_drop_below(&ranges, offset);
		model_count -= passed;
		memmove(model, model + passed, model_count * sizeof *model);
	} else {
		const uint64_t back = dice_below(&dice, 3), ahead = grows ? some_length(wide) - 1 : 0;
		const bool goes_back = back > 0 && model[i].offset >= back;
		add_to_both(expect_skip(goes_back ? model[i].offset - back : end_of(i) + ahead));
	}
}

static void ranges_agree_with_an_array(void **state)
{
	dice_init(&dice, dice_seed("ranges"));
	for (unsigned round = 0; round < (dice_soak() ? 400 : 12); round++) {
		for (unsigned step = 0; step < 6000; step++) {
			take_step(round % 2 != 0, step < 2000);
			if (step % 16 == 0)
				expect_model();
			if (dice_once_in(&dice, 700))
				reload();
		}
		ranges_drop_below(&ranges, UINT64_MAX);
		assert_true(ranges.size == 0 && ranges.page_count == 0 && ranges.records == 0 && ranges.end == 0);
		tear_down(state);
	}
}

/* ---- Sizes ---- */

static void a_million_holes_take_a_byte_each_and_close_in_any_order(void **state)
{
	static uint32_t holes[MILLION];
	for (uint32_t i = 0; i < MILLION; i++) {
		holes[i] = 10 * i + 9;
		append(10ULL * i, 9);
	}
	assert_int_equal(ranges.size, 8 + MILLION);
	assert_true(ranges.page_count < MILLION / 100);
	reload();
	dice_init(&dice, dice_seed("holes"));
	for (uint32_t left = MILLION; left > 0; left--) {
		const uint64_t i = dice_below(&dice, left);
		add(holes[i]);
		holes[i] = holes[left - 1];
		/* Memory shrinks with the bytes. */
		assert_true(ranges.page_count <= ranges.size / 40 + 2);
	}
	assert_true(ranges.count == 1 && ranges.records == 10ULL * MILLION && ranges.page_count == 1);
}

/* ---- Bytes ---- */

static void runs_have_the_documented_bytes(void **state)
{
	static const unsigned char expected[] = {16, 0, 0, 0, 5, [12] = 6, 0x81, 1, 0xac, 2, 3, 0, 2};
	append(5, 3);
	append(9, 64);
	append(373, 1);
	append(374, 1);
	assert_int_equal(encode(&ranges, bytes), sizeof expected);
	assert_memory_equal(bytes, expected, sizeof expected);
	assert_true(decodes(bytes, sizeof expected, 16));
	assert_false(decodes(bytes, sizeof expected, 15));
	for (size_t cut = 0; cut < sizeof expected; cut++)
		assert_false(decodes(bytes, cut, 16));
	reserve();
	assert_false(ranges_append(&ranges, &pool, (struct ranges_range){376, 1}, true, 0));
	assert_true(ranges_append(&ranges, &pool, (struct ranges_range){375, 1}, true, 0));
	assert_true(ranges.count == 4 && ranges.end == 376);
}

static void runs_that_no_list_has_are_refused(void **state)
{
	static const unsigned char wrong[][32] = {
		{8},                                               /* an offset without runs */
		{9, [12] = 0},                                     /* no records */
		{10, [12] = 0x82, 0},                              /* a longer varint than needed */
		{11, [12] = 3, 1, 2},                              /* a gap of 1, spelled out */
		{10, [12] = 3, 2},                                 /* a last gap of 2 */
		{9, [12] = 0x82},                                  /* a varint that is cut */
		{13, [12] = 0x80, 0x80, 0x80, 0x80, 0x20},         /* 2^32 records */
		{9, [4] = 255, 255, 255, 255, 255, 255, 255, 255, 2},                /* an end past 2^64 */
		{20, [12] = 3, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1, 2},   /* a gap past it */
		{28, [12] = 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255}};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_false(decodes(wrong[i], sizeof wrong[i], SIZE_MAX));
}

static void decoding_survives_a_lack_of_memory(void **state)
{
	for (uint64_t i = 0; i < 1000; i++)
		append(2 * i, 1);
	const size_t size = encode(&ranges, bytes);
	for (unsigned nth = 1;; nth++) {
		struct input input = {bytes, size};
		ranges_finish(&ranges);
		allocation_fail(nth);
		const int rc = ranges_decode(&ranges, &input, SIZE_MAX);
		const bool fired = allocation_fired();
		allocation_fail(0);
		assert_int_equal(rc, fired ? -ENOMEM : 0);
		if (!fired)
			break;
	}
	assert_int_equal(ranges.count, 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(ranges_agree_with_an_array, tear_down),
		cmocka_unit_test_teardown(a_million_holes_take_a_byte_each_and_close_in_any_order, tear_down),
		cmocka_unit_test_teardown(runs_have_the_documented_bytes, tear_down),
		cmocka_unit_test_teardown(runs_that_no_list_has_are_refused, tear_down),
		cmocka_unit_test_teardown(decoding_survives_a_lack_of_memory, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
