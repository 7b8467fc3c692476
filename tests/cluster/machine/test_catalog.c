/* The catalog by itself: which entries it takes, and its bytes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/machine/catalog.h"
#include "cluster/machine/commits.h"
#include "tests/disk/dice.h"

static struct catalog catalog;
static unsigned char before[CATALOG_SIZE_MAX], after[CATALOG_SIZE_MAX];

/* One that is refused must change nothing. */
static int apply(enum log_type type, bool extended, const void *data, size_t size)
{
	const struct catalog_change change = {
		{.entry = 9, .first_offset = 4, .stream_size = 40, .type = type, .extended = extended}, data, size};
	const size_t encoded = catalog_encode(&catalog, before);
	const int rc = catalog_apply(&catalog, &change);
	assert_true(rc == 0 || (catalog_encode(&catalog, after) == encoded && memcmp(before, after, encoded) == 0));
	return rc;
}

static int command(struct control control)
{
	unsigned char code[CONTROL_SIZE_MAX];
	control.key_size = control.key == NULL ? 0 : strlen(control.key);
	return apply(LOG_CONTROL, control_is_extended(&control), code, control_encode(&control, code));
}
#define COMMAND(TYPE, ...) command((struct control){.type = CONTROL_##TYPE, __VA_ARGS__})

static int set_up(void **state)
{
	const struct log_run runs[] = {
		{1, 2, 20, 0, 0}, {0, 1, 5, 4, 40}, {1, 1, 7, 2, 20}, {5, 1, 1, LOG_RUN_VOID, 0}};
	assert_int_equal(COMMAND(CREATE_LOG, .log = 1, .key = "a"), -EBADMSG);
	assert_int_equal(apply(LOG_RECORDS, true, runs, sizeof runs), -EBADMSG);
	assert_int_equal(COMMAND(LEVEL, .offset = 5), -EBADMSG);
	assert_int_equal(COMMAND(LEVEL, .offset = 1, .position = 10, .retain_ns = 3), 0);
	assert_int_equal(COMMAND(CREATE_LOG, .log = 1, .key = "orders"), 0);
	assert_int_equal(COMMAND(CREATE_LOG, .log = 3, .key = "audit"), 0);
	assert_int_equal(apply(LOG_RECORDS, true, runs, sizeof runs), 0);
	assert_int_equal(COMMAND(CREATE_READER, .log = 1, .reader = 1, .key = "billing", .offset = 3), 0);
	assert_int_equal(COMMAND(CREATE_READER, .log = 1, .reader = 2, .key = "archive"), 0);
	return 0;
}

static int tear_down(void **state)
{
	catalog_finish(&catalog);
	return 0;
}

static void runs_must_follow_their_logs(void **state)
{
	const struct log_run wrong[] = {
		{1, 1, 1, 3, 27}, {1, 1, 1, 5, 28}, {1, 1, 1, 4, 29}, {2, 1, 1, 0, 0}, {3, 1, 1, LOG_RUN_VOID, 0}};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		const struct log_run runs[] = {{1, 1, 1, 3, 27}, wrong[i]};
		assert_int_equal(apply(LOG_RECORDS, true, runs, sizeof runs), -EBADMSG);
	}
	assert_int_equal(apply(LOG_RECORDS, false, NULL, 0), -EBADMSG);
}

static void commands_that_no_leader_makes_are_refused(void **state)
{
	const struct readers_place past = readers_swap((struct readers_place){.reader = 1, .offset = 4});
	const struct readers_place wish = readers_swap((struct readers_place){.reader = 1, .wish = READERS_WANT});
	const struct control wrong[] = {
		{.type = CONTROL_LEVEL},
		{.type = CONTROL_TRIM},
		{.type = CONTROL_CREATE_LOG, .log = 2, .key = "below"},
		{.type = CONTROL_CREATE_LOG, .log = 4, .key = "orders"},
		{.type = CONTROL_CREATE_LOG, .log = 1 + SERVICE_LOG_SLOTS, .key = "slot"},
		{.type = CONTROL_REMOVE_LOG, .log = 1},
		{.type = CONTROL_TRIM_LOG, .log = 1, .offset = 4},
		{.type = CONTROL_RETAIN_LOG, .log = 2},
		{.type = CONTROL_CREATE_READER, .log = 2, .reader = 3, .key = "a"},
		{.type = CONTROL_CREATE_READER, .log = 1, .reader = 3, .key = "billing"},
		{.type = CONTROL_MOVE_READER, .log = 1, .reader = 1, .offset = 4},
		{.type = CONTROL_REMOVE_READER, .log = 3, .reader = 1},
		{.type = CONTROL_PLACES, .value = &past, .value_size = sizeof past},
		{.type = CONTROL_PLACES, .value = &wish, .value_size = sizeof wish},
	};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(command(wrong[i]), -EBADMSG);
}

/* Whether the bytes are a catalog; then they are its only encoding. */
static bool decodes(size_t size)
{
	struct catalog decoded = {0};
	const bool right = catalog_decode(&decoded, before, size) == 0;
	assert_int_equal(catalog_encode(&decoded, after), right ? size : 0);
	assert_true(!right || memcmp(before, after, size) == 0);
	catalog_finish(&decoded);
	return right;
}

static void bytes_that_are_cut_or_flipped_are_refused_or_another_catalog(void **state)
{
	const size_t size = catalog_encode(&catalog, before);
	for (size_t cut = 1; cut <= size + 1; cut++)
		assert_int_equal(decodes(cut), cut == size);
	for (size_t bit = 0; bit < 8 * size; bit++) {
		before[bit / 8] ^= (unsigned char)(1u << bit % 8);
		decodes(size);
		before[bit / 8] ^= (unsigned char)(1u << bit % 8);
	}
}

/* ---- Level 3 ---- */

static int mark(uint32_t reader, uint64_t offset, uint32_t failures)
{
	const struct marks_change change = marks_swap((struct marks_change){reader, failures, offset});
	return COMMAND(MARKS, .value = &change, .value_size = CONTROL_MARK_SIZE);
}

static void grow(uint32_t count)
{
	const struct service_log *log = &catalog.slots[1]->log;
	const struct log_run run = {1, count, 0, log->next_offset, log->stream_end};
	assert_int_equal(apply(LOG_RECORDS, true, &run, sizeof run), 0);
}

static void work_queues_need_level_3(void **state)
{
	const size_t size = catalog_encode(&catalog, before);
	assert_int_equal(mark(2, 1, 0), -EBADMSG);
	assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 2), -EBADMSG);
	assert_int_equal(COMMAND(RAISE, .level = CATALOG_LEVEL), -EBADMSG);
	assert_int_equal(COMMAND(RAISE, .level = CATALOG_LEVEL_MAX + 1), -EBADMSG);
	assert_int_equal(COMMAND(RAISE, .level = 3), 0);
	assert_int_equal(catalog_encode(&catalog, before), size + 8 + 2 * 32);
	assert_int_equal(COMMAND(RAISE, .level = 3), -EBADMSG);
	assert_int_equal(COMMAND(HOLDERS, .log = 1, .reader = 2), -EBADMSG);
	assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 2, .delivery = {.attempts = 1, .dead_letter = 1}),
	                 -EBADMSG);
	assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 2, .delivery = {4, 5, 3, 6}), 0);
	assert_int_equal(mark(2, 3, 0), -EBADMSG);
	assert_int_equal(mark(2, UINT64_MAX, 0), -EBADMSG);
	assert_int_equal(mark(3, 0, 0), -EBADMSG);
	assert_int_equal(mark(2, 0, 2), 0);
	assert_int_equal(mark(2, 2, 0), 0);
	bytes_that_are_cut_or_flipped_are_refused_or_another_catalog(state);
}

#define MODEL_SIZE 600u
#define HANDLED UINT32_MAX

static void expect_model(const struct readers_row *row, const uint32_t model[MODEL_SIZE])
{
	uint64_t place = 0, handled = 0, marks = 0, end;
	while (model[place] == HANDLED)
		place++;
	for (uint64_t offset = place; offset < MODEL_SIZE; offset++) {
		handled += model[offset] == HANDLED;
		marks += model[offset] != 0 && (model[offset] != HANDLED || model[offset - 1] != HANDLED);
		assert_int_equal(marks_is_handled(row, offset) ? HANDLED : marks_failures(row, offset), model[offset]);
	}
	assert_true(row->reader.offset == place && row->reader.handled == handled && marks_count(row) == marks);
	assert_int_equal(catalog.readers.shared_marks, marks - (model[place] != 0));
	assert_int_equal(marks_unhandled(row, 0, &end), place);
	while (place < MODEL_SIZE && model[place] != HANDLED)
		place++;
	assert_int_equal(end, place < MODEL_SIZE ? place : UINT64_MAX);
}

static void marks_agree_with_a_table_of_all_records(void **state)
{
	static uint32_t model[MODEL_SIZE];
	const struct readers_row *row = readers_row(&catalog.readers, 2);
	uint64_t skipped = 0;
	struct dice dice;
	dice_init(&dice, dice_seed("marks"));
	grow(MODEL_SIZE - 3);
	assert_int_equal(COMMAND(MOVE_READER, .log = 1, .reader = 2), 0);
	const struct readers_place workers = readers_swap(
		(struct readers_place){2, READERS_SET, READERS_WORKERS, 9, 0});
	assert_int_equal(COMMAND(PLACES, .value = &workers, .value_size = sizeof workers), 0);
	while (row->reader.offset < MODEL_SIZE - 50) {
		const uint64_t offset = row->reader.offset + dice_below(&dice, 20);
		if (dice_once_in(&dice, 100)) {
			assert_int_equal(COMMAND(TRIM_LOG, .log = 1, .offset = offset), 0);
			for (uint64_t below = 0; below < offset; model[below++] = HANDLED)
				skipped += model[below] != HANDLED;
		} else {
			const uint32_t failures = (uint32_t)dice_below(&dice, 3);
			assert_int_equal(mark(2, offset, failures), 0);
			model[offset] = failures == 0 || model[offset] == HANDLED ? HANDLED : failures;
		}
		expect_model(row, model);
		assert_int_equal(row->reader.skipped, skipped);
		assert_true(decodes(catalog_encode(&catalog, before)));
	}
	assert_int_equal(COMMAND(REMOVE_READER, .log = 1, .reader = 2), 0);
	assert_int_equal(catalog.readers.shared_marks, 0);
}

/* Acknowledges every other record, which takes a mark for each. */
static const struct readers_row *scatter(uint32_t id, const char *name)
{
	assert_int_equal(COMMAND(CREATE_READER, .log = 1, .reader = id, .key = name), 0);
	for (uint64_t offset = 1; offset < 2 * (uint64_t)SERVICE_MARKS_MAX; offset += 2)
		assert_int_equal(mark(id, offset, 0), 0);
	return readers_row(&catalog.readers, id);
}

static void marks_are_bounded_and_every_reader_can_go_on_in_order(void **state)
{
	grow(2 * SERVICE_MARKS_MAX);
	assert_int_equal(marks_count(scatter(3, "a")), SERVICE_MARKS_MAX - 1);
	scatter(4, "b");
	scatter(5, "c");
	scatter(6, "d");
	assert_int_equal(catalog.readers.shared_marks, MARKS_SHARED_MAX);
	const struct readers_row *last = scatter(7, "e");
	assert_int_equal(marks_count(last), 0);
	assert_int_equal(mark(7, 0, 1), 0);
	assert_int_equal(marks_failures(last, 0), 1);
	assert_true(decodes(catalog_encode(&catalog, before)));
	assert_int_equal(mark(7, 0, 0), 0);
	assert_int_equal(last->reader.offset, 1);
	assert_int_equal(mark(3, 2, 0), 0);
	assert_int_equal(catalog.readers.shared_marks, MARKS_SHARED_MAX - 1);
}

static int commit(const char *name, struct commits_row first, struct commits_row second)
{
	const struct commits_row rows[] = {commits_swap(first), commits_swap(second)};
	return COMMAND(COMMITS, .key = name, .value = rows, .value_size = sizeof rows);
}

static void a_group_s_entry_is_taken_whole_or_not_at_all(void **state)
{
	const struct commits_row good = {20, 1, 2, COMMITS_CREATES | COMMITS_HOLDS, 0};
	const struct commits_row wrong[] = {
		{20, 3, 0, COMMITS_CREATES, 0}, {21, 1, 0, COMMITS_CREATES, 0}, {21, 2, 0, COMMITS_CREATES, 0},
		{21, 3, 1, COMMITS_CREATES, 0}, {20 + SERVICE_READER_SLOTS, 3, 0, COMMITS_CREATES, 0},
		{21, 3, 0, 0, 0}, {1, 3, 0, 0, 0}, {1, 1, 1u << 30, 0, 0}, {1, 1, 0, 4, 0}, {1, 1, 0, 0, 1}};
	const struct commits_row other = {21, 3, 0, COMMITS_CREATES, 0};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(commit("g", good, wrong[i]), -EBADMSG);
	assert_int_equal(commit("", good, other), -EBADMSG);
	assert_int_equal(commit("billing", good, other), -EBADMSG);
	assert_int_equal(commit("g", good, other), 0);
	const struct readers_row *row = readers_named(&catalog.readers, 1, "g", 1);
	assert_true(row->reader.of_group && row->reader.offset == 2 && row->holder == READERS_GROUP);
	assert_int_equal(commit("", (struct commits_row){20, 1, 2, 0, 5}, (struct commits_row){1, 1, 1, 0, 0}), 0);
	assert_true(row->idle_hours == 5 && row->holder == 0 && !readers_row(&catalog.readers, 1)->reader.of_group);
	assert_true(decodes(catalog_encode(&catalog, before)));
	assert_int_equal(COMMAND(MOVE_READER, .log = 1, .reader = 20), 0);
	assert_int_equal(row->idle_hours, 0);
}

/* ---- Level 4 ---- */

static int outcome(uint32_t reader, uint64_t offset, uint32_t failures, uint64_t pause_ns)
{
	const struct marks_change change = marks_swap((struct marks_change){reader, failures, offset, pause_ns});
	return COMMAND(OUTCOMES, .value = &change, .value_size = sizeof change);
}

static void retries_delays_pauses_and_skips_need_level_4(void **state)
{
	const struct service_delivery delivery = {.retry_ns = 1000000, .retry_most_ns = 2000000, .delay_ns = 3000000};
	catalog_finish(&catalog);
	set_up(state);
	assert_int_equal(COMMAND(RAISE, .level = 3), 0);
	assert_int_equal(mark(2, 0, 1), 0);
	const size_t size = catalog_encode(&catalog, before);
	for (int refusal = -EBADMSG; refusal <= 0; refusal += EBADMSG) {
		assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 2, .delivery = delivery), refusal);
		assert_int_equal(COMMAND(READER_FLAG, .log = 1, .reader = 2, .flag = 1, .on = true), refusal);
		assert_int_equal(outcome(2, 0, 2, 9), refusal);
		assert_int_equal(COMMAND(SKIP, .log = 1, .reader = 2, .offset = 2), refusal);
		assert_int_equal(COMMAND(RAISE, .level = 4), -EBADMSG - refusal);
	}
	assert_int_equal(COMMAND(FAILING, .log = 1, .reader = 2), -EBADMSG);
	assert_int_equal(COMMAND(SKIP, .log = 1, .reader = 2, .offset = 3), -EBADMSG);
	assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 2, .delivery.retry_most_ns = 1000000), -EBADMSG);
	assert_int_equal(outcome(2, 1, 0, 9), -EBADMSG);
	/* For each of two readers three times and the size of its metadata; a pause for the old mark; the skip's
	 * mark. */
	assert_int_equal(catalog_encode(&catalog, before), size + 2 * 26 + 8 + 24);

	struct catalog copy = {0};
	assert_int_equal(catalog_decode(&copy, before, catalog_encode(&catalog, before)), 0);
	const struct readers_row *row = readers_row(&copy.readers, 2);
	assert_true(row->reader.paused && row->reader.skipped == 1 && row->reader.failing == 1);
	assert_true(row->reader.delivery.retry_most_ns == 2000000 && row->reader.delivery.delay_ns == 3000000);
	assert_true(row->failed[0].pause_ns == 9 && marks_is_handled(row, 2));
	catalog_finish(&copy);
	bytes_that_are_cut_or_flipped_are_refused_or_another_catalog(state);
}

static void a_trim_ahead_of_the_entries_moves_no_reader_when_the_level_rises(void **state)
{
	tear_down(state);
	set_up(state);
	const struct marks_change failure = marks_swap((struct marks_change){.reader = 2, .failures = 1});
	assert_int_equal(COMMAND(RAISE, .level = 3), 0);
	assert_int_equal(COMMAND(MARKS, .value = &failure, .value_size = CONTROL_MARK_SIZE), 0);
	catalog_trim(catalog_row(&catalog, 1), 2, 20);
	assert_int_equal(COMMAND(RAISE, .level = 4), 0);
	const struct readers_row *row = readers_row(&catalog.readers, 2);
	assert_true(row->reader.offset == 0 && row->reader.failing == 1);
	assert_int_equal(COMMAND(TRIM_LOG, .log = 1, .offset = 2, .position = 20), 0);
	assert_true(row->reader.offset == 2 && row->reader.skipped == 2);
}

static void configs_need_level_5_and_go_with_their_log(void **state)
{
	tear_down(state);
	set_up(state);
	assert_int_equal(COMMAND(RAISE, .level = 4), 0);
	assert_int_equal(COMMAND(CONFIGS, .log = 3, .value = "A1\nC\n", .value_size = 5), -EBADMSG);
	assert_int_equal(COMMAND(RAISE, .level = 5), 0);
	assert_int_equal(COMMAND(CONFIGS, .log = 3, .value = "A1\nC\n", .value_size = 5), 0);
	assert_int_equal(COMMAND(CONFIGS, .log = 3, .value = "A1\nC\n", .value_size = 4), -EBADMSG);
	assert_int_equal(COMMAND(CONFIGS, .log = 3, .kept = 1), -EBADMSG);
	assert_int_equal(COMMAND(CONFIGS, .log = 2), -EBADMSG);
	assert_int_equal(catalog.configs_size, 5);
	bytes_that_are_cut_or_flipped_are_refused_or_another_catalog(state);
	assert_int_equal(COMMAND(REMOVE_LOG, .log = 3), 0);
	assert_int_equal(catalog.configs_size, 0);
}

/* The last reader's delivery ends the catalog. At level 4 the size of its metadata follows. */
static void a_delivery_has_the_bytes_of_the_released_levels(void **state)
{
	static const unsigned char bytes[58] = {9, [4] = 2, [8] = 3, [16] = 4, [35] = 5, [43] = 6, [51] = 7};
	struct service_delivery delivery = {.in_flight = 9, .attempts = 2, .dead_letter = 3, .timeout_ns = 4};
	tear_down(state);
	set_up(state);
	assert_int_equal(COMMAND(RAISE, .level = 3), 0);
	assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 1, .delivery = delivery), 0);
	assert_memory_equal(before + catalog_encode(&catalog, before) - 32, bytes, 32);
	delivery.retry_ns = 5 << 24;
	delivery.retry_most_ns = 6 << 24;
	delivery.delay_ns = 7 << 24;
	assert_int_equal(COMMAND(RAISE, .level = 4), 0);
	assert_int_equal(COMMAND(DELIVERY, .log = 1, .reader = 1, .delivery = delivery), 0);
	assert_memory_equal(before + catalog_encode(&catalog, before) - sizeof bytes, bytes, sizeof bytes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(runs_must_follow_their_logs),
		cmocka_unit_test(commands_that_no_leader_makes_are_refused),
		cmocka_unit_test(bytes_that_are_cut_or_flipped_are_refused_or_another_catalog),
		cmocka_unit_test(work_queues_need_level_3),
		cmocka_unit_test(marks_agree_with_a_table_of_all_records),
		cmocka_unit_test(marks_are_bounded_and_every_reader_can_go_on_in_order),
		cmocka_unit_test(a_group_s_entry_is_taken_whole_or_not_at_all),
		cmocka_unit_test(retries_delays_pauses_and_skips_need_level_4),
		cmocka_unit_test(a_trim_ahead_of_the_entries_moves_no_reader_when_the_level_rises),
		cmocka_unit_test(configs_need_level_5_and_go_with_their_log),
		cmocka_unit_test(a_delivery_has_the_bytes_of_the_released_levels),
	};
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
