/* Damage among many logs: no wrong byte is served, the loss is small, and repair brings everything back. */
#include <stdio.h>

#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/script.h"

#define FRAMES 4096u /* where they begin in a store */

static unsigned records_in(const struct many *many, uint64_t entry)
{
	unsigned count = 0;
	for (uint32_t id = 0; id < MANY_LOGS; id++)
		for (uint32_t offset = 0; offset < many->logs[id].next; offset++)
			count += many->logs[id].records[offset].entry == entry;
	return count;
}

static uint32_t frame_size(struct many *many, uint64_t entry)
{
	struct log_header header;
	struct log_run *runs;
	assert_true(log_read_runs(many->log, entry, &header, &runs) >= 0);
	free(runs);
	return header.size;
}

/* Repairs the one damaged frame, while more are appended. */
static void repair(struct many *many, struct many *whole)
{
	const struct log_damage *damage;
	struct log_frame *frame;
	struct log_job *job;
	size_t size;
	many_play(many, "va");
	assert_int_equal(log_damage(many->log, &damage), 1);
	assert_int_equal(log_read_frame(whole->log, damage->first_entry, &frame, NULL), 0);
	const void *bytes = log_frame_bytes(frame, &size);
	assert_int_equal(log_mend_begin(many->log, damage, bytes, size, &job, NULL), 0);
	log_frame_unref(frame);
	many_play(many, "as");
	assert_int_equal(many_run(many, job), 0);
	assert_int_equal(many_check(many), 0);
}

/* Flips bytes of the first six frames, one at a time. */
static void flip_frames(const char *steps, bool drop_index)
{
	struct many *whole = many_create(dice_seed("views_damage"), steps);
	for (size_t entry = 1, at = FRAMES, end = FRAMES; entry <= 6; entry++) {
		for (end += frame_size(whole, entry); at < end; at++) {
			struct many *many = many_copy(whole, whole->memory);
			dice_next(&whole->dice);
			damage_flip(many->memory, MANY_STORE, at);
			if (drop_index)
				assert_int_equal(many->disk->remove(many->disk, MANY_INDEX), 0);
			many_play(many, at % 2 == 0 ? "o" : "oco");
			assert_in_range(many_check(many), 0, records_in(whole, entry));
			repair(many, whole);
			many_destroy(many);
		}
	}
	many_destroy(whole);
}

static void a_flip_in_a_sealed_store_costs_a_frame_at_most(void **state)
{
	flip_frames(MANY_SCENE, false);
}

static void a_flip_in_a_store_without_its_index_costs_a_frame_at_most(void **state)
{
	flip_frames(MANY_SCENE, true);
}

static void a_flip_in_the_last_store_costs_a_frame_at_most(void **state)
{
	flip_frames("ppaaaas", false);
}

static void stretches_of_zeros_and_of_misplaced_bytes_give_no_wrong_answer(void **state)
{
	static const unsigned char zeros[300];
	const uint64_t seed = dice_seed("views_damage");
	unsigned lost = 0;
	for (unsigned round = 0; round < 600; round++) {
		struct many *many = many_create(seed + round, MANY_SCENE);
		size_t size;
		unsigned char *store = damage_copy(many->memory, MANY_STORE, &size);
		for (unsigned i = 0; i < 3; i++) {
			const size_t at = FRAMES + dice_below(&many->dice, 1500);
			const void *from = i == 0 ? store + FRAMES + dice_below(&many->dice, 1500) : zeros;
			memory_disk_poke(many->memory, MANY_STORE, at, from, dice_below(&many->dice, sizeof zeros));
		}
		free(store);
		lost += many_check(many);
		many_play(many, "o");
		assert_int_equal(many->disk->remove(many->disk, MANY_INDEX), 0);
		lost += many_check(many);
		many_destroy(many);
	}
	assert_true(lost > 0);
}

static void a_flip_in_an_index_costs_nothing(void **state)
{
	struct many *whole = many_create(1, MANY_SCENE);
	size_t size;
	assert_non_null(memory_disk_bytes(whole->memory, MANY_INDEX, &size));
	for (size_t at = 0; at < size; at++) {
		struct many *many = many_copy(whole, whole->memory);
		damage_flip(many->memory, MANY_INDEX, at);
		many_play(many, "o");
		assert_int_equal(many_check(many), 0);
		many_destroy(many);
	}
	many_destroy(whole);
}

static void a_flip_in_a_pack_costs_a_block_at_most(void **state)
{
	struct many *whole = many_create(1, MANY_SCENE "rc");
	size_t size;
	const size_t margin = 40 + 36 * (size_t)memory_disk_bytes(whole->memory, MANY_PACK, &size)[12];
	for (size_t at = 0; at < size; at++) {
		struct many *many = many_copy(whole, whole->memory);
		damage_flip(many->memory, MANY_PACK, at);
		const void *pack = memory_disk_bytes(many->memory, MANY_PACK, &size);
		assert_int_equal(log_pack_check(pack, size), -EBADMSG);
		many_play(many, "o");
		uint64_t lost = many_check(many), blocks = 0;
		struct log_span span;
		for (uint32_t id = 0; log_archive_first(many->log, id, &span); id = span.log + 1) {
			if (!log_archive_lacks(many->log, &span))
				continue;
			lost -= span.next_offset - span.offset;
			blocks++;
		}
		assert_int_equal(lost, 0);
		assert_int_equal(blocks, at >= margin && at < size - margin);
		many_destroy(many);
	}
	many_destroy(whole);
}

/* Its rebuilt index has no runs, and so claims its serials as offsets of log 0. */
static void a_segment_that_lost_its_runs_hides_no_later_record(void **state)
{
	for (uint64_t seed = 1; seed <= 4; seed++) {
		struct many *many = many_create(seed, "");
		many->size_max = 6000;
		many_play(many, "aaaaaaaaaaaasc");
		for (unsigned entry = 1; entry < 12; entry++) {
			char path[64];
			struct many *copy = many_copy(many, many->memory);
			snprintf(path, sizeof path, "log/%020u.index", entry);
			if (copy->disk->remove(copy->disk, path) == 0) {
				snprintf(path, sizeof path, "log/%020u.store", entry);
				damage_flip(copy->memory, path, FRAMES);
				many_play(copy, "oco");
				assert_int_equal(many_check(copy), records_in(many, entry));
			}
			many_destroy(copy);
		}
		many_destroy(many);
	}
}

/* The records of a frame without padding end just where the lost frame begins. */
static void a_range_gives_the_records_before_a_lost_frame(void **state)
{
	for (uint64_t seed = 1; seed <= 40; seed++) {
		struct many *many = many_create(seed, "pppas");
		damage_flip(many->memory, MANY_STORE, FRAMES + frame_size(many, 1));
		many_play(many, "o");
		assert_int_equal(many_check(many), records_in(many, 2));
		many_destroy(many);
	}
}

/* Zeros pass for an empty record at serial 0, and this record's bytes for the item after it. */
static void a_stream_does_not_take_bytes_of_a_record_for_an_item(void **state)
{
	struct many *many = many_create(1, "");
	struct log_frame *inner = script_frame(many->log, &many->dice, 1, (uint32_t[]){0, 8}, 2), *frame;
	struct log_read read = {.kind = LOG_READ_STREAM, .viewed = true, .size = 100};
	size_t size;
	assert_int_equal(log_frame_create(&frame), 0);
	assert_int_equal(log_frame_add(frame, (const char *)log_frame_bytes(inner, &size) + 88 + 8, 16), 0);
	assert_int_equal(log_frame_add(frame, "next", 4), 0);
	log_frame_close(frame, &(struct log_tail){0}, log_frame_header(inner));
	script_append(many->log, NULL, frame);
	many_play(many, "s");
	memory_disk_poke(many->memory, MANY_STORE, FRAMES + 88, &(uint64_t){0}, 8);
	assert_int_equal(many_read(many->log, &read), -EBADMSG);
	log_read_finish(&read);
	log_frame_unref(inner);
	many_destroy(many);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_flip_in_a_sealed_store_costs_a_frame_at_most),
		cmocka_unit_test(a_flip_in_a_store_without_its_index_costs_a_frame_at_most),
		cmocka_unit_test(a_flip_in_the_last_store_costs_a_frame_at_most),
		cmocka_unit_test(stretches_of_zeros_and_of_misplaced_bytes_give_no_wrong_answer),
		cmocka_unit_test(a_flip_in_an_index_costs_nothing),
		cmocka_unit_test(a_flip_in_a_pack_costs_a_block_at_most),
		cmocka_unit_test(a_segment_that_lost_its_runs_hides_no_later_record),
		cmocka_unit_test(a_range_gives_the_records_before_a_lost_frame),
		cmocka_unit_test(a_stream_does_not_take_bytes_of_a_record_for_an_item),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
