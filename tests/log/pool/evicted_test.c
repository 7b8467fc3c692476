/* Reads from segments whose outlines are evicted, beside damage, trims and truncations. */
#include "log/scrub.h"
#include "log/state.h"
#include "tests/disk/faulty.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/many.h"

#define SEGMENTS 8U

/* Log 0 has records in each full segment, and all those are evicted. */
static struct many *create(unsigned segments)
{
	struct many *many = many_create(1, "");
	many->pool_size = 1;
	for (unsigned i = 0; i < segments; i++) {
		const uint32_t before = many->logs[0].next;
		while (many->logs[0].next == before)
			many_play(many, "a");
		many_play(many, "aasc");
		assert_true(log_roll(many->log, log_durable(many->log)));
	}
	many_play(many, "asco");
	assert_true(many->log->segment_count > segments);
	assert_true(segment_is_evicted(many->log->segments[0]));
	return many;
}

/* The first offset of log 0 in segment i or later. */
static uint32_t offset_in(const struct many *many, size_t i)
{
	uint32_t offset = 0;
	while (many->logs[0].records[offset].entry <= many->log->segments[i]->base.entry)
		offset++;
	return offset;
}

static void remove_file(struct many *many, size_t i, const char *suffix)
{
	char path[PATH_MAX];
	segment_path(path, "log", many->log->segments[i]->base.entry + 1, suffix);
	assert_int_equal(many->disk->remove(many->disk, path), 0);
}

static void a_search_never_blocks_unless_it_may(void **state)
{
	struct many *many = create(SEGMENTS);
	struct faulty_disk *faulty = faulty_disk_create(many->disk);
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true};
	many->disk = faulty_disk_door(faulty);
	many_play(many, "o");
	faulty_disk_fail(faulty, FAULTY_ANY, 0, 0, FAULTY_ONCE);
	assert_int_equal(log_read_begin(many->log, &read), 0);
	log_read_run(&read, false);
	assert_int_equal(log_read_end(many->log, &read), -EAGAIN);
	assert_int_equal(faulty_disk_count(faulty), 0);
	log_read_finish(&read);
	many_destroy(many);
	faulty_disk_destroy(faulty);
}

static void a_damaged_or_missing_index_is_rebuilt_for_the_search(void **state)
{
	struct many *many = create(SEGMENTS);
	size_t size;
	memory_disk_bytes(many->memory, MANY_INDEX, &size);
	damage_flip(many->memory, MANY_INDEX, size - 180); /* in the outline */
	for (size_t i = 2; i < SEGMENTS; i += 2)
		remove_file(many, i, LOG_SUFFIX_INDEX);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void a_segment_that_cannot_be_read_hides_no_other_and_is_named(void **state)
{
	struct many *many = create(SEGMENTS);
	const uint32_t first = offset_in(many, 3);
	const uint32_t next = offset_in(many, 4);
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true};
	remove_file(many, 3, LOG_SUFFIX_INDEX);
	remove_file(many, 3, LOG_SUFFIX_STORE);
	for (; read.offset < many->logs[0].next; read.offset++) {
		const bool lost = read.offset >= first && read.offset < next;
		assert_int_equal(many_read(many->log, &read) != 0, lost);
		assert_true(!lost || read.record.entry == many->log->segments[3]->base.entry + 1);
	}
	log_read_finish(&read);
	many_destroy(many);
}

static void skipping_damage_passes_no_evicted_record(void **state)
{
	struct many *many = create(SEGMENTS);
	for (uint32_t id = 0; id < MANY_LOGS; id++)
		for (uint32_t offset = 1; offset <= many->logs[id].next; offset++)
			assert_int_equal(log_readable_after(many->log, id, offset - 1),
			                 offset < many->logs[id].next ? offset : UINT64_MAX);
	many_destroy(many);
}

static void a_search_shows_which_records_a_trim_has_deleted(void **state)
{
	struct many *many = create(SEGMENTS);
	const uint32_t kept = offset_in(many, 2);
	many->final = many->safe;
	assert_int_equal(log_trim(many->log, many->log->segments[2]->base.next_offset, NULL), 0);
	many_play(many, "c");
	many->log->pool_size = LOG_POOL_SIZE_DEFAULT;
	assert_int_equal(many_check_read(many, 0, 0, LOG_READ_RECORD), -EBADMSG);
	assert_int_equal(many_check_read(many, 0, 0, LOG_READ_RECORD), -ENOENT);
	assert_int_equal(log_readable_after(many->log, 0, 0), kept);
	many_destroy(many);
}

static void a_read_whose_segment_is_archived_meanwhile_is_told_to_try_again(void **state)
{
	for (unsigned ran = 0; ran < 2; ran++) {
		struct many *many = create(SEGMENTS);
		struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true};
		assert_int_equal(log_read_begin(many->log, &read), 0);
		if (ran)
			log_read_run(&read, true);
		many_play(many, "rcaafaasc");
		if (!ran)
			log_read_run(&read, true);
		assert_int_equal(log_read_end(many->log, &read), ran ? 0 : -ESTALE);
		many_play(many, "c");
		assert_int_equal(many_check(many), 0);
		log_read_finish(&read);
		many_destroy(many);
	}
}

static void a_truncation_reaches_evicted_segments_and_their_searches(void **state)
{
	struct many *many = create(SEGMENTS);
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .offset = offset_in(many, SEGMENTS - 1)};
	assert_int_equal(log_read_begin(many->log, &read), 0);
	while (many->log->segment_count > 3)
		many_play(many, "x");
	log_read_run(&read, true);
	assert_int_not_equal(log_read_end(many->log, &read), 0);
	for (unsigned i = 0; i < 2 * SEGMENTS; i++) {
		many_play(many, "afsc");
		assert_int_equal(many_check(many), 0);
	}
	log_read_finish(&read);
	many_destroy(many);
}

static void summaries_go_with_their_segments(void **state)
{
	struct many *many = many_create(1, "");
	many->pool_size = 1;
	many_play(many, "o");
	while (many->log->segment_count < SUMMARY_SEGMENTS + 20)
		many_play(many, many->log->segment_count % 4 == 0 ? "afsc" : "fsc");
	assert_int_equal(many->log->summaries.count, 2);
	assert_int_equal(many_check(many), 0);
	while (many->log->segment_count > 15)
		many_play(many, "rc");
	assert_int_equal(many->log->summaries.count, 1);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static uint64_t half_of(const void *arg, uint32_t id)
{
	const struct many *many = arg;
	return many->logs[id].next / 2;
}

static void the_bytes_of_attributes_are_still_estimated(void **state)
{
	struct many *many = create(40);
	struct log_attributes_stat sampled;
	struct log_attributes_stat all;
	log_attributes_stat(many->log, UINT64_MAX, half_of, many, &sampled);
	many->pool_size = 0;
	many_play(many, "o");
	log_attributes_stat(many->log, UINT64_MAX, half_of, many, &all);
	assert_true(all.alive_bytes > 500);
	assert_int_equal(sampled.bytes, all.bytes);
	assert_in_range(sampled.alive_bytes, all.alive_bytes * 9 / 10, all.alive_bytes * 11 / 10);
	many_destroy(many);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_search_never_blocks_unless_it_may),
		cmocka_unit_test(a_damaged_or_missing_index_is_rebuilt_for_the_search),
		cmocka_unit_test(a_segment_that_cannot_be_read_hides_no_other_and_is_named),
		cmocka_unit_test(skipping_damage_passes_no_evicted_record),
		cmocka_unit_test(a_search_shows_which_records_a_trim_has_deleted),
		cmocka_unit_test(a_read_whose_segment_is_archived_meanwhile_is_told_to_try_again),
		cmocka_unit_test(a_truncation_reaches_evicted_segments_and_their_searches),
		cmocka_unit_test(summaries_go_with_their_segments),
		cmocka_unit_test(the_bytes_of_attributes_are_still_estimated),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
