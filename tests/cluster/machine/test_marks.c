/* Marks at every level, against a table of all records; their limits, and what health says there. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/members/stoppage.h"
#include "tests/cluster/machine/tables.h"
#include "tests/disk/dice.h"

#define READERS 5U
#define RECORDS 20000U
#define BALLAST (READERS + 1) /* a reader whose ranges fill the cluster */
#define HANDLED UINT32_MAX
#define ROWS_MAX 400U

static struct dice dice;

/* ---- The model ---- */

static struct model {
	uint32_t records[RECORDS + 1]; /* failures, or HANDLED */
	uint64_t failed_ns[RECORDS];
	uint64_t place, skipped;
	uint32_t failed, ranges; /* marks */
} models[READERS + 1];
static unsigned level, ignored;
static uint32_t ballast_size;

static uint32_t varint_size(uint64_t value)
{
	return value < 128 ? 1 : 1 + varint_size(value / 128);
}

/* By docs/internals/formats.md. */
static uint32_t size_of(const struct model *model)
{
	uint32_t size = model->ranges > 0 ? 8 : 0;
	for (uint64_t at = model->place, left = model->ranges; left > 0; left--) {
		uint64_t count = 0, gap = 0;
		while (model->records[at] != HANDLED)
			at++;
		for (; model->records[at] == HANDLED; at++)
			count++;
		for (; left > 1 && model->records[at] != HANDLED; at++)
			gap++;
		size += varint_size(2 * count) + (gap > 1 ? varint_size(gap) : 0);
	}
	return size;
}

static uint32_t all_size(void)
{
	uint32_t size = ballast_size;
	for (uint32_t id = 1; id <= READERS; id++)
		size += size_of(&models[id]);
	return size;
}

static uint32_t shared_of(const struct model *model)
{
	return model->failed + (level < 5 ? model->ranges : 0) - (model->records[model->place] != 0);
}

static uint32_t all_shared(void)
{
	uint32_t shared = 0;
	for (uint32_t id = 1; id <= READERS; id++)
		shared += shared_of(&models[id]);
	return shared;
}

static void model_advance(struct model *model, uint64_t offset)
{
	for (uint64_t at = model->place; at < offset || model->records[at] == HANDLED; model->place = ++at) {
		model->failed -= model->records[at] != 0 && model->records[at] != HANDLED;
		model->ranges -= model->records[at] == HANDLED && model->records[at + 1] != HANDLED;
	}
}

static bool is_handled(const struct model *model, uint64_t offset)
{
	return offset < model->place || model->records[offset] == HANDLED;
}

/* Returns whether it has an effect. */
static bool model_note(struct marks_change change)
{
	struct model *const model = &models[change.reader];
	const uint64_t at = change.offset;
	if (is_handled(model, at))
		return false;
	if (change.failures == 0 && at == model->place) {
		model_advance(model, at + 1);
		return true;
	}
	const uint32_t before = model->records[at], failed = model->failed, ranges = model->ranges;
	const unsigned joins = change.failures != 0 ? 0 : (model->records[at - 1] == HANDLED) +
	                                                          (model->records[at + 1] == HANDLED);
	bool fits = at == model->place || before != 0 || joins > 0 ||
	            (all_shared() < MARKS_SHARED_MAX && shared_of(model) < SERVICE_MARKS_MAX - 1);
	model->records[at] = change.failures != 0 ? change.failures : HANDLED;
	model->failed += (change.failures != 0) - (before != 0);
	model->ranges += change.failures == 0 ? 1 - joins : 0;
	if (level >= 5 && change.failures == 0)
		fits = ballast_size == 0 || all_size() <= SERVICE_RANGES_SIZE_MAX;
	if (fits) {
		model->failed_ns[at] = 1000 * (tables_entry + 1);
		return true;
	}
	model->records[at] = before;
	model->failed = failed;
	model->ranges = ranges;
	ignored++;
	return false;
}

static void expect_list(const struct readers_row *row, const struct model *model)
{
	struct service_reader_mark marks[50];
	uint64_t at = model->place, handled = 0;
	for (size_t count; (count = marks_list_from(row, at, marks, 50)) > 0;) {
		for (const struct service_reader_mark *one = marks; one < marks + count; one++) {
			for (; at < one->mark.offset; at++)
				assert_true(model->records[at] == 0);
			const uint32_t state = one->mark.failures != 0 ? one->mark.failures : HANDLED;
			for (; at < one->mark.offset + one->mark.count; at++)
				assert_true(model->records[at] == state);
			handled += one->mark.failures == 0 ? one->mark.count : 0;
		}
	}
	for (; at < RECORDS; at++)
		assert_true(model->records[at] == 0);
	assert_int_equal(row->reader.handled, handled);
}

static void expect_models(void)
{
	for (uint32_t id = 1; id <= READERS; id++) {
		const struct readers_row *row = tables_reader(id);
		const struct model *model = &models[id];
		assert_true(row->reader.offset == model->place && row->reader.skipped == model->skipped);
		assert_true(row->reader.failing == model->failed && marks_count(row) == model->failed + model->ranges);
		expect_list(row, model);
		struct marks_failure failure = {0};
		for (uint64_t at = 0; marks_next_failed(row, at, &failure); at = failure.offset + 1)
			assert_int_equal(failure.failed_ns, model->failed_ns[failure.offset]);
	}
	assert_int_equal(tables[0].readers.shared_marks, all_shared());
	assert_int_equal(tables[0].readers.ranges_size, all_size());
	tables_reload();
}

/* ---- Random entries ---- */

static struct marks_change some_change(uint32_t id, uint64_t span, unsigned failures_once_in)
{
	const uint64_t left = RECORDS - 1 - models[id].place;
	const uint64_t ahead = dice_below(&dice, dice_once_in(&dice, 300) ? 2 : span);
	return (struct marks_change){id, dice_once_in(&dice, failures_once_in) ? 1 + (uint32_t)dice_below(&dice, 3) : 0,
	                             models[id].place + (ahead < left ? ahead : left) - (left == 0)};
}

static void note_rows(uint64_t span, unsigned failures_once_in, size_t most)
{
	struct marks_change changes[ROWS_MAX];
	const size_t count = 1 + dice_below(&dice, most);
	for (size_t i = 0; i < count; i++) {
		const uint32_t id = dice_once_in(&dice, 3) ? 1 : 1 + (uint32_t)dice_below(&dice, READERS);
		changes[i] = some_change(id, span, failures_once_in);
		changes[i].pause_ns = level >= 4 && changes[i].failures != 0 ? dice_below(&dice, 2) : 0;
		model_note(changes[i]);
	}
	assert_int_equal(tables_marks(level >= 4 ? CONTROL_OUTCOMES : CONTROL_MARKS, changes, count), 0);
}

static void trim(uint64_t offset)
{
	for (struct model *model = models + 1; model <= models + READERS; model++) {
		for (uint64_t at = model->place; at < offset; at++)
			model->skipped += model->records[at] != HANDLED;
		model_advance(model, offset);
	}
	assert_int_equal(TABLES(TRIM_LOG, .log = TABLES_LOG, .offset = offset), 0);
}

static void change_one(uint64_t span)
{
	struct marks_change change = some_change(1 + (uint32_t)dice_below(&dice, READERS), span, 1);
	struct model *const model = &models[change.reader];
	const uint64_t kind = dice_below(&dice, level);
	const bool open = !is_handled(model, change.offset);
	const bool can = open && marks_can_acknowledge(&tables[0].readers, tables_reader(change.reader), change.offset);
	change.failures = 0;
	assert_int_equal(marks_is_handled(tables_reader(change.reader), change.offset), !open);
	if (kind == 0) {
		trim(catalog_known(&tables[0], TABLES_LOG)->log.first_offset + dice_below(&dice, 8));
	} else if (kind < 3) {
		assert_int_equal(model_note(change), can);
		assert_int_equal(tables_append(SERVICE_DEFAULT_LOG, 1, change), 0);
	} else if (kind == 3) {
		assert_int_equal(model_note(change), can);
		model->skipped += can;
		assert_int_equal(TABLES(SKIP, .log = TABLES_LOG, .reader = change.reader, .offset = change.offset), 0);
	} else {
		model->failed -= open && model->records[change.offset] != 0;
		model->records[change.offset] = open ? 0 : model->records[change.offset];
		assert_int_equal(tables_marks(CONTROL_SLIPPED, &change, 1), 0);
	}
}

static void run(unsigned entries, uint64_t span, unsigned failures_once_in, size_t most)
{
	for (unsigned i = 0; i < entries; i++) {
		note_rows(span, failures_once_in, most);
		change_one(span);
		if (dice_once_in(&dice, entries / 10))
			expect_models();
	}
	expect_models();
}

static void found(const char *test, unsigned at_level)
{
	dice_init(&dice, dice_seed(test));
	memset(models, 0, sizeof models);
	level = at_level;
	ignored = ballast_size = 0;
	tables_found(level, UINT64_C(1) << 56, BALLAST);
}

static void raise_level(void)
{
	assert_int_equal(TABLES(RAISE, .level = ++level), 0);
	ignored = 0;
	expect_models();
}

static void marks_agree_with_a_table_of_all_records_at_every_level(void **state)
{
	found("levels", 3);
	run(200, 30, 4, 20);
	run(200, RECORDS, 3, ROWS_MAX);
	assert_true(ignored > 0 && marks_are_countable(&tables[0].readers));
	raise_level();
	run(100, RECORDS, 3, ROWS_MAX);
	assert_true(ignored > 0);
	raise_level();
	run(100, RECORDS, 1000000, ROWS_MAX);
	assert_true(ignored == 0 && !marks_are_countable(&tables[0].readers));
	run(300, RECORDS, 1, ROWS_MAX);
	assert_true(ignored > 0);
	run(600, 2000, 20, ROWS_MAX);
}

static void an_entry_is_taken_in_whole_or_not_at_all(void **state)
{
	found("memory", 4);
	tables_lack_memory = true;
	run(100, 300, 4, 30);
	assert_true(tables_shortages >= 2 * READERS); /* each has got memory for both sorts of marks */
	raise_level();
	tables_shortages = 0;
	run(100, RECORDS, 4, 60);
	assert_true(tables_shortages >= READERS);
}

/* Gives a reader ranges of 5 bytes each, until all readers together have that size or up to 4 bytes more. */
static void fill(uint32_t id, uint32_t size)
{
	for (int i = 0; i < 2; i++) {
		struct readers *readers = &tables[i].readers;
		struct readers_row *row = readers_row(readers, id);
		while (readers->ranges_size < size) {
			const uint64_t offset = row->ranges.count > 0 ? row->ranges.end + 1 : UINT32_MAX;
			assert_int_equal(marks_add(readers, row, (struct service_mark){offset, 1U << 30}), 0);
		}
	}
}

static void all_ranges_together_have_four_mebibytes(void **state)
{
	found("size", 5);
	fill(BALLAST, SERVICE_RANGES_SIZE_MAX - 300);
	ballast_size = tables[0].readers.ranges_size;
	run(200, 400, 10, 20);
	assert_true(ignored > 0);
	struct readers_row *row = tables_reader(BALLAST);
	int rc = 0;
	while (rc == 0)
		rc = marks_add(&tables[0].readers, row, (struct service_mark){row->ranges.end + 1, 1});
	assert_true(rc == -EOVERFLOW && tables[0].readers.ranges_size == SERVICE_RANGES_SIZE_MAX);
	assert_true(marks_can_acknowledge(&tables[0].readers, tables_reader(1), models[1].place));
}

/* ---- Single cases ---- */

static void mark(uint32_t id, uint64_t offset, uint32_t failures)
{
	assert_int_equal(tables_marks(CONTROL_MARKS, &(struct marks_change){id, failures, offset}, 1), 0);
}

static void ranges_too_long_to_join_stay_two_marks(void **state)
{
	struct service_reader_mark marks[3];
	tables_found(4, UINT64_C(1) << 40, 1);
	for (int i = 0; i < 2; i++)
		assert_int_equal(marks_add(&tables[i].readers, readers_row(&tables[i].readers, 1),
		                           (struct service_mark){1, UINT32_MAX - 1}), 0);
	mark(1, UINT32_MAX + 1ULL, 0);
	mark(1, UINT32_MAX, 0);
	assert_int_equal(marks_list_from(tables_reader(1), 0, marks, 3), 2);
	assert_true(marks[0].mark.count == UINT32_MAX - 1 && marks[1].mark.count == 2);
	assert_int_equal(marks_list_from(tables_reader(1), 10, marks, 1), 1);
	assert_true(marks[0].mark.offset == 10 && marks[0].mark.count == UINT32_MAX - 10);
	tables_reload();
	assert_int_equal(TABLES(RAISE, .level = 5), 0);
	tables_reload();
	mark(1, 0, 0);
	assert_true(tables_reader(1)->reader.offset == UINT32_MAX + 2ULL && marks_count(tables_reader(1)) == 0);
}

static uint64_t failed_ns(const struct catalog *table)
{
	struct marks_failure failure;
	assert_true(marks_next_failed(readers_row(&table->readers, 1), 0, &failure));
	return failure.failed_ns;
}

static void a_decoded_failure_gets_the_time_of_the_next_entry(void **state)
{
	tables_found(4, 10, 1);
	mark(1, 3, 1);
	const uint64_t time_ns = 1000 * tables_entry;
	tables_reload();
	assert_true(failed_ns(&tables[0]) == time_ns && failed_ns(&tables[1]) == 0);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(tables_append(TABLES_LOG, 1, (struct marks_change){0}), 0);
		assert_true(failed_ns(&tables[0]) == time_ns && failed_ns(&tables[1]) == time_ns + 1000);
	}
	mark(1, 3, 2);
	assert_true(failed_ns(&tables[0]) == time_ns + 3000 && failed_ns(&tables[1]) == time_ns + 3000);
}

static void damaged_bytes_of_level_5_are_refused_or_other_marks(void **state)
{
	static const uint64_t handled[] = {1, 2, 4, 5, 300, 301, 990};
	tables_found(5, 1000, 2);
	const size_t size = tables_reload();
	for (size_t i = 0; i < sizeof handled / sizeof handled[0]; i++)
		mark(1, handled[i], 0);
	mark(1, 3, 2);
	assert_int_equal(tables_reload(), size + 8 + (1 + 3 + 3 + 1) + MARKS_SIZE);
	tables_damage();
}

/* ---- Stopping at the limits ---- */

static void expect_stoppage(const char *reader, const char *cause)
{
	char text[SERVICE_HEALTH_SIZE];
	stoppage_describe(&tables[0], text);
	if (reader == NULL ? text[0] != '\0' : strstr(text, reader) == NULL || strstr(text, cause) == NULL)
		fail_msg("health says \"%s\"", text);
}

static bool admits(uint32_t id, struct marks_need need)
{
	return marks_admit(&tables[0], tables_reader(id), need);
}

static void a_reader_stops_at_its_count_of_marks_until_the_level_rises(void **state)
{
	tables_found(4, SERVICE_MARKS_MAX - 1, 2);
	for (uint64_t offset = 0; offset < SERVICE_MARKS_MAX - 2; offset++)
		mark(2, offset, offset % 2 == 0);
	assert_true(admits(2, (struct marks_need){0}) && !admits(2, (struct marks_need){1, 1, true}));
	assert_true(admits(1, (struct marks_need){1, 1}) && !admits(1, (struct marks_need){0, MARKS_SHARED_MAX}));
	expect_stoppage(NULL, NULL);
	mark(2, SERVICE_MARKS_MAX - 2, 1);
	assert_false(admits(2, (struct marks_need){0}));
	expect_stoppage(NULL, NULL); /* it has no new records */
	assert_int_equal(tables_append(TABLES_LOG, SERVICE_MARKS_MAX, (struct marks_change){0}), 0);
	expect_stoppage("reader 'r2' of log 'jobs' ", "clog cluster raise");
	tables_reader(2)->reader.paused = true;
	expect_stoppage(NULL, NULL);
	tables_reader(2)->reader.paused = false;

	assert_int_equal(TABLES(RAISE, .level = 5), 0);
	expect_stoppage(NULL, NULL);
	for (uint64_t offset = SERVICE_MARKS_MAX - 1; admits(2, (struct marks_need){0}); offset++)
		mark(2, offset, 1);
	assert_int_equal(tables_reader(2)->failed_count, SERVICE_MARKS_MAX - 1);
	assert_true(admits(2, (struct marks_need){1000, 1000, true}));
	expect_stoppage("r2", "no room to store more waiting jobs");
}

static void readers_with_failed_jobs_only_probe_near_the_shared_limit(void **state)
{
	tables_found(4, SERVICE_MARKS_MAX, 4);
	assert_int_equal(TABLES(DELIVERY, .log = TABLES_LOG, .reader = 3, .delivery.in_flight = 16), 0);
	for (uint32_t i = 0; i < MARKS_WAITING_MAX; i++) {
		if (i == MARKS_WAITING_MAX - 1)
			expect_stoppage(NULL, NULL);
		mark(1 + i % 4, 1 + i / 4, 1);
	}
	expect_stoppage("r3", "clog cluster raise");
}

static void a_reader_may_add_ranges_while_it_has_less_than_is_free(void **state)
{
	const struct marks_need none = {.slips = true}, many = {1000, 1000, true};
	tables_found(5, UINT64_C(1) << 56, 3);
	fill(1, SERVICE_RANGES_SIZE_MAX / 2 - 100);
	assert_true(admits(1, none) && !admits(1, many));
	expect_stoppage(NULL, NULL);
	fill(1, SERVICE_RANGES_SIZE_MAX / 2);
	assert_true(!admits(1, none) && admits(2, many));
	assert_true(marks_can_acknowledge(&tables[0].readers, tables_reader(1), 5));
	expect_stoppage("r1", "no room to track more finished jobs");
	fill(2, SERVICE_RANGES_SIZE_MAX / 4 * 3 + 100);
	assert_true(!admits(2, none) && admits(3, many));
	assert_int_equal(TABLES(MOVE_READER, .log = TABLES_LOG, .reader = 1), 0);
	assert_true(admits(2, many));
	expect_stoppage(NULL, NULL);
}

static void set_waiting(uint32_t id, uint32_t waiting)
{
	const struct agendas_change change = agendas_swap((struct agendas_change){id, 1 + id, waiting});
	assert_int_equal(TABLES(AGENDAS, .value = &change, .value_size = sizeof change), 0);
}

static void health_names_a_reader_with_its_share_of_waiting_jobs(void **state)
{
	tables_found(5, 2 * (uint64_t)SERVICE_WAITING_MAX, 2);
	set_waiting(1, 0);
	set_waiting(2, SERVICE_WAITING_MAX / 2 - 1);
	expect_stoppage(NULL, NULL);
	set_waiting(1, 2);
	expect_stoppage("r2", "the limit on waiting jobs");
	set_waiting(1, SERVICE_WAITING_MAX / 2);
	expect_stoppage("r1", "the limit on waiting jobs");
}

#define TEST(name) cmocka_unit_test_teardown(name, tables_finish)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(marks_agree_with_a_table_of_all_records_at_every_level),
		TEST(an_entry_is_taken_in_whole_or_not_at_all),
		TEST(all_ranges_together_have_four_mebibytes),
		TEST(ranges_too_long_to_join_stay_two_marks),
		TEST(a_decoded_failure_gets_the_time_of_the_next_entry),
		TEST(damaged_bytes_of_level_5_are_refused_or_other_marks),
		TEST(a_reader_stops_at_its_count_of_marks_until_the_level_rises),
		TEST(readers_with_failed_jobs_only_probe_near_the_shared_limit),
		TEST(a_reader_may_add_ranges_while_it_has_less_than_is_free),
		TEST(health_names_a_reader_with_its_share_of_waiting_jobs),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
