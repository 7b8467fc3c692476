/* Reads that fetch single rows of an index: they cost little, and no damage makes them answer wrongly. */
#include "log/state.h"
#include "tests/disk/faulty.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/script.h"

#define PLAIN_SCENE "ppppppfasc" /* its first index has version 1 */
#define BATCH 1000u
#define RECORDS 200000u

static const char *const scenes[] = {PLAIN_SCENE, MANY_SCENE};
static const enum log_read_kind kinds[] = {LOG_READ_STAT, LOG_READ_RECORD, LOG_READ_STREAM, LOG_READ_RANGE,
                                           LOG_READ_LOCATE};

/* Makes the next read of the first segment lazy, small as that is. Returns whether the last one loaded the index. */
static bool chill(struct many *many)
{
	struct log_segment *segment = many->log->segments[0];
	const bool loaded = segment->index != NULL;
	index_destroy(segment->index);
	segment->index = NULL;
	segment->lazy_credit = 1;
	return loaded;
}

/* Reads a record of a frame of version 1 without a view. */
static int check_plain(struct many *many, uint32_t offset, enum log_read_kind kind)
{
	const struct many_record *record = &many->logs[0].records[offset];
	struct log_read read = {.kind = kind, .offset = offset, .position = record->position, .size = record->size};
	if (kind == LOG_READ_LOCATE || record->size == 0)
		return 0;
	const int rc = many_read(many->log, &read);
	if (rc == 0) {
		assert_int_equal(read.record.entry, record->entry);
		assert_int_equal(read.record.size, record->size);
	}
	const size_t skip = kind == LOG_READ_RANGE ? sizeof read.record : 0;
	if (rc == 0 && kind != LOG_READ_STAT)
		assert_memory_equal((const char *)read.data + skip, many_bytes(record), record->size);
	log_read_finish(&read);
	return rc;
}

/* Reads the first segment in all ways, each time lazily. Only one entry's records may fail. Returns how often the index
 * was loaded. */
static unsigned check(struct many *many, bool may_fail)
{
	unsigned loads = 0;
	uint32_t failed = 0;
	segment_close(many->log->segments[0], many->disk);
	chill(many);
	for (uint32_t id = 0; id < MANY_LOGS; id++) {
		for (uint32_t offset = 0; offset < many->logs[id].next; offset++) {
			const uint32_t entry = many->logs[id].records[offset].entry;
			for (size_t i = 0;
			     entry <= many->log->segments[0]->end.entry && i < sizeof kinds / sizeof *kinds; i++) {
				int rc = many_check_read(many, id, offset, kinds[i]);
				loads += chill(many);
				if (entry <= 2)
					rc |= check_plain(many, offset, kinds[i]);
				loads += chill(many);
				assert_true(rc == 0 || (may_fail && (failed == 0 || failed == entry)));
				failed = rc == 0 ? failed : entry;
			}
		}
	}
	return loads;
}

static struct many *reopened(uint64_t seed, size_t scene)
{
	struct many *many = many_create(seed, scenes[scene]);
	many_play(many, "o");
	assert_int_equal(many->log->segments[0]->outline != NULL, scene);
	assert_int_equal(check(many, false), 0);
	return many;
}

static void flip_each(const char *path, bool store)
{
	for (size_t scene = 0; scene < 2; scene++) {
		struct many *many = reopened(dice_seed("lazy"), scene);
		size_t end = many->log->segments[0]->position, loads = 0;
		if (!store)
			memory_disk_bytes(many->memory, path, &end);
		for (size_t at = store ? STORE_FRAMES : 0, size; at < end; at++) {
			const unsigned char byte = memory_disk_bytes(many->memory, path, &size)[at];
			const unsigned char flipped = (unsigned char)(byte ^ 1u << dice_below(&many->dice, 8));
			memory_disk_poke(many->memory, path, at, &flipped, 1);
			loads += check(many, store);
			memory_disk_poke(many->memory, path, at, &byte, 1);
		}
		assert_true(loads > 0);
		many_destroy(many);
	}
}

static void a_flip_in_the_index_costs_nothing(void **state)
{
	flip_each(MANY_INDEX, false);
}

static void a_flip_in_the_store_costs_a_frame_at_most(void **state)
{
	flip_each(MANY_STORE, true);
}

static void zeros_and_misplaced_rows_cost_nothing(void **state)
{
	static const unsigned char zeros[64];
	const uint64_t seed = dice_seed("lazy");
	for (unsigned round = 0; round < 400; round++) {
		struct many *many = reopened(seed + round, round % 2);
		size_t size;
		unsigned char *index = damage_copy(many->memory, MANY_INDEX, &size);
		const size_t words = (size - 160) / 4, at = 4 * dice_below(&many->dice, words);
		const void *from = round % 3 == 0 ? zeros : index + 4 * dice_below(&many->dice, words);
		memory_disk_poke(many->memory, MANY_INDEX, at, from, dice_below(&many->dice, sizeof zeros));
		check(many, false);
		free(index);
		many_destroy(many);
	}
}

/* A wrong row can make a log's next record seem to lie right after its last one, where another log's is. */
static void a_row_that_points_at_another_record_costs_nothing(void **state)
{
	struct many *many = reopened(1, 1);
	size_t size;
	unsigned char *index = damage_copy(many->memory, MANY_INDEX, &size);
	for (size_t row = 0; row < many->log->segments[0]->end.next_offset; row++) {
		for (size_t other = 0; other <= row; other++) {
			memory_disk_poke(many->memory, MANY_INDEX, row * INDEX_RECORD_SIZE,
			                 index + other * INDEX_RECORD_SIZE, 4);
			check(many, false);
		}
	}
	free(index);
	many_destroy(many);
}

static void a_failed_call_gives_an_error_or_the_right_answer(void **state)
{
	struct many *many = many_create(1, MANY_SCENE);
	struct faulty_disk *faulty = faulty_disk_create(many->disk);
	many->disk = faulty_disk_door(faulty);
	many_play(many, "o");
	for (unsigned nth = 1; nth < 200; nth++) {
		faulty_disk_fail(faulty, FAULTY_ANY, nth, -EIO, FAULTY_ONCE);
		check(many, true);
		assert_true(faulty_disk_fired(faulty));
	}
	many_destroy(many);
	faulty_disk_destroy(faulty);
}

static void rows_in_memory_need_no_waiting_and_others_no_whole_index(void **state)
{
	struct many *many = reopened(1, 1);
	for (unsigned reads = 0; reads < 30; reads++) {
		struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true};
		memory_disk_set_resident(many->memory, SIZE_MAX, reads);
		assert_int_equal(log_read_begin(many->log, &read), 0);
		log_read_run(&read, false);
		const int rc = log_read_end(many->log, &read);
		assert_true((rc == 0 && reads > 0) || (rc == -EAGAIN && reads < 8));
		log_read_finish(&read);
		memory_disk_set_resident(many->memory, 10 * (size_t)reads, UINT32_MAX);
		assert_int_equal(check(many, false), 0);
	}
	many_destroy(many);
}

/* ---- Cost ---- */

static struct log_disk uncounted;
static size_t bytes_read;
static const unsigned char large_state[1u << 20] = {1};

static ssize_t counted_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	bytes_read += size;
	return uncounted.read(disk, handle, data, size, position, wait);
}

static void give_state(void *arg, const void **data, size_t *size)
{
	*data = large_state;
	*size = sizeof large_state;
}

/* Two logs take turns. Each record holds its serial. */
static void append_batch(struct log *log)
{
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(log, &tail);
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint64_t serial = tail.next_offset; serial < tail.next_offset + BATCH; serial++) {
		assert_int_equal(log_frame_add(frame, &serial, 8), 0);
		assert_int_equal(
			log_frame_add_runs(frame, &(struct log_run){serial % 2, 1, 8, serial / 2, serial / 2 * 8}, 1),
			0);
	}
	log_frame_close(frame, &tail, &(struct log_header){.term = 1, .type = LOG_RECORDS});
	script_append(log, NULL, frame);
}

static int open_large(void **state)
{
	struct many *many = *state = many_create(1, "");
	const struct log_options options = {
		.disk = many->disk, .path = "log", .segment_size = 1u << 20, .state_cb = give_state};
	log_close(many->log);
	assert_int_equal(log_open(&many->log, &options, NULL), 0);
	for (unsigned i = 0; i < RECORDS / BATCH; i++)
		append_batch(many->log);
	many_play(many, "sc");
	uncounted = *many->disk;
	many->disk->read = counted_read;
	bytes_read = 0;
	many_play(many, "o");
	return 0;
}

static int close_large(void **state)
{
	many_destroy(*state);
	return 0;
}

static void a_cold_read_fetches_little_until_the_segment_is_in_demand(void **state)
{
	struct many *many = *state;
	for (uint32_t i = 0; i < 2000; i++) {
		const uint64_t serial = dice_below(&many->dice, RECORDS);
		struct log_read read = {.kind = kinds[i % 5], .log = serial % 2, .size = 64};
		read.viewed = i % 2 == 0 || read.kind == LOG_READ_LOCATE;
		read.offset = read.viewed ? serial / 2 : serial;
		read.position = 8 * read.offset;
		bytes_read = 0;
		assert_int_equal(many_read(many->log, &read), 0);
		assert_int_equal(read.record.offset, read.offset);
		assert_int_equal(read.record.entry, 1 + serial / BATCH);
		if (read.kind == LOG_READ_RECORD || read.kind == LOG_READ_STREAM)
			assert_memory_equal(read.data, &serial, 8);
		assert_true(i >= 100 || bytes_read < 64u << 10);
		log_read_finish(&read);
	}
	assert_non_null(many->log->segments[0]->index);
}

static void a_large_state_is_read_and_checked_only_when_it_is_needed(void **state)
{
	struct many *many = *state;
	uint64_t entry = many->log->segments[0]->end.entry;
	void *data;
	size_t size;
	assert_in_range(bytes_read, 1, many->log->segment_count / 2 * sizeof large_state);
	assert_int_equal(log_state(many->log, entry, &entry, &data, &size), 0);
	assert_int_equal(size, sizeof large_state);
	assert_memory_equal(data, large_state, size);
	free(data);
	memory_disk_bytes(many->memory, MANY_INDEX, &size);
	damage_flip(many->memory, MANY_INDEX, size - 1000);
	many_play(many, "o");
	assert_int_equal(log_state(many->log, entry, &entry, &data, &size), -ENOENT);
	many_play(many, "v");
	assert_int_equal(log_stateless(many->log), entry);
}

static void the_terms_before_a_large_state_are_checked_at_the_start(void **state)
{
	struct many *many = *state;
	size_t size;
	memory_disk_bytes(many->memory, MANY_INDEX, &size);
	damage_flip(many->memory, MANY_INDEX, size - 160 - sizeof large_state - 8);
	many_play(many, "o");
	assert_int_equal(log_term(many->log, 1), 1);
	assert_int_equal(log_stateless(many->log), many->log->segments[0]->end.entry);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_flip_in_the_index_costs_nothing),
		cmocka_unit_test(a_flip_in_the_store_costs_a_frame_at_most),
		cmocka_unit_test(zeros_and_misplaced_rows_cost_nothing),
		cmocka_unit_test(a_row_that_points_at_another_record_costs_nothing),
		cmocka_unit_test(rows_in_memory_need_no_waiting_and_others_no_whole_index),
		cmocka_unit_test(a_failed_call_gives_an_error_or_the_right_answer),
		cmocka_unit_test_setup_teardown(a_cold_read_fetches_little_until_the_segment_is_in_demand, open_large,
	                                        close_large),
		cmocka_unit_test_setup_teardown(a_large_state_is_read_and_checked_only_when_it_is_needed, open_large,
	                                        close_large),
		cmocka_unit_test_setup_teardown(the_terms_before_a_large_state_are_checked_at_the_start, open_large,
	                                        close_large),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
