/* A log notices that it has lost its end, and a page that cannot be read costs no more than it holds. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "log/pages.h"
#include "log/scrub.h"
#include "log/segment/segment.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/opening.h"

#define PAGE ((size_t)MEMORY_PAGE_SIZE)

enum verdict { WHOLE, UNSURE, LOST };

static int set_up(void **state)
{
	subject_begin(5);
	return 0;
}

static int keep_last(const char *name, void *arg)
{
	uint64_t *last = arg;
	const uint64_t entry = strtoull(name, NULL, 10);
	*last = strstr(name, ".store") != NULL && entry > *last ? entry : *last;
	return 0;
}

static const char *last_store(void)
{
	static char path[PATH_MAX];
	struct log_disk *door = memory_disk_door(disk);
	uint64_t last = 0;
	assert_int_equal(door->list(door, "log", keep_last, &last), 0);
	segment_path(path, "log", last, ".store");
	return path;
}

static void delete_last_store(void)
{
	assert_int_equal(memory_disk_door(disk)->remove(memory_disk_door(disk), last_store()), 0);
}

static enum verdict verdict_of(struct log *log)
{
	return log_check_end(log, NULL) != 0 ? LOST : log_end_unsure(log) ? UNSURE : WHOLE;
}

/* Each start finds the same, also after a power cut, until it is accepted. */
static void expect_verdict(enum verdict verdict)
{
	for (int start = 0; start < 3; start++) {
		struct log *log = script_open(memory_disk_door(disk));
		assert_int_equal(verdict_of(log), start < 2 ? verdict : WHOLE);
		if (start == 1)
			assert_int_equal(log_accept_end(log), 0);
		log_close(log);
		memory_disk_crash(disk, NULL, NULL);
	}
}

static void any_number_of_missing_last_stores_is_noticed(void **state)
{
	opening_make(5);
	expect_verdict(WHOLE);
	delete_last_store();
	expect_verdict(LOST);
	delete_last_store();
	delete_last_store();
	expect_verdict(LOST);
}

static void the_first_record_of_a_store_is_durable_only_with_the_note_of_that_store(void **state)
{
	subject_open();
	script_fill(log_under_test, &model, &dice, 2, 1500);
	log_close(log_under_test);
	log_under_test = NULL;
	memory_disk_crash(disk, NULL, NULL);
	delete_last_store();
	expect_verdict(LOST);
}

static void stores_of_an_older_version_get_their_note_at_the_first_start(void **state)
{
	static const char first[] = "log/00000000000000000001.store";
	opening_make(2);
	for (size_t slot = STORE_MARK; slot < STORE_MARK + LOG_CELL_SIZE; slot += LOG_CELL_SLOT_SIZE)
		damage_reseal(disk, first, slot, LOG_CELL_SLOT_SIZE, slot + 16 + 44, 0);
	log_close(script_open(memory_disk_door(disk)));
	memory_disk_crash(disk, NULL, NULL);
	delete_last_store();
	expect_verdict(LOST);
}

static void a_reader_does_not_miss_a_store_that_was_begun_after_it_opened(void **state)
{
	struct log *reader;
	const struct log_options options = {.disk = memory_disk_door(disk), .path = "log", .read_only = true};
	size_t size;
	opening_make(2);
	char *path = strdup(last_store());
	unsigned char *bytes = damage_copy(disk, path, &size);
	delete_last_store();
	assert_int_equal(log_open(&reader, &options, NULL), 0);
	assert_int_equal(verdict_of(reader), LOST);
	memory_disk_put(disk, path, bytes, size);
	assert_int_equal(log_check_end(reader, NULL), 0);
	log_close(reader);
	free(bytes);
	free(path);
}

/* Returns where the frames of the last store end. The mark does not cover the last one. */
static size_t make_with_room(void)
{
	struct log_stat before, after;
	subject_open();
	log_stat(log_under_test, &before);
	for (int i = 0; i < 6; i++)
		script_append_one(log_under_test, &model, &dice, 1000);
	log_stat(log_under_test, &after);
	log_close(log_under_test);
	log_under_test = NULL;
	return after.bytes - before.bytes;
}

static void a_cut_that_may_have_taken_frames_is_noticed_and_no_other(void **state)
{
	const size_t end = make_with_room();
	size_t size;
	unsigned char *bytes = damage_copy(disk, last_store(), &size);
	for (size_t cut = PAGE; cut < end + 200; cut += 44) {
		memory_disk_put(disk, last_store(), bytes, cut);
		expect_verdict(cut < end + FRAME_HEADER_SIZE ? LOST : WHOLE);
	}
	free(bytes);
}

static void so_is_a_cut_in_space_that_the_last_round_has_added(void **state)
{
	size_t size;
	struct log *log = script_open_sized(memory_disk_door(disk), 8u << 20);
	script_append_one(log, &model, &dice, 900000);
	script_mark(log);
	memory_disk_bytes(disk, last_store(), &size);
	script_append_one(log, &model, &dice, 900000);
	log_close(log);
	const size_t cut = size + PAGE;
	unsigned char *bytes = damage_copy(disk, last_store(), &size);
	assert_true(cut < 1800000);
	memory_disk_put(disk, last_store(), bytes, cut);
	free(bytes);
	expect_verdict(LOST);
}

static void an_unreadable_page_at_the_end_is_noticed_and_written_over(void **state)
{
	const size_t end = make_with_room();
	assert_true(memory_disk_spoil(disk, last_store(), end));
	expect_verdict(UNSURE);
	assert_false(memory_disk_spoiled(disk, last_store(), end));
}

static void an_unreadable_page_in_unused_space_costs_nothing(void **state)
{
	assert_true(make_with_room() < 3 * PAGE);
	assert_true(memory_disk_spoil(disk, last_store(), 3 * PAGE));
	expect_verdict(WHOLE);
	subject_open();
	script_fill(log_under_test, &model, &dice, 2, 1500);
	subject_reopen();
	script_expect(&model, log_under_test);
}

static void an_unreadable_first_page_costs_no_record_also_before_the_store_before_is_sealed(void **state)
{
	subject_open();
	script_fill(log_under_test, &model, &dice, 2, 1500);
	log_close(log_under_test);
	log_under_test = NULL;
	assert_true(memory_disk_spoil(disk, last_store(), 0));
	expect_verdict(UNSURE);
	opening_expect_whole();
}

static void without_a_mark_damage_is_not_taken_for_a_torn_tail(void **state)
{
	struct log_tail tail;
	struct log_frame *frame;
	const size_t end = make_with_room();
	subject_open();
	log_tail(log_under_test, &tail);
	assert_int_equal(log_frame_create(&frame), 0);
	log_frame_close(frame, &tail,
	                &(struct log_header){.term = tail.term, .type = LOG_BARRIER, .commit = tail.entry});
	script_append(log_under_test, &model, frame);
	script_sync(log_under_test);
	log_close(log_under_test);
	log_under_test = NULL;
	damage_flip(disk, last_store(), end - 100);
	assert_true(memory_disk_spoil(disk, last_store(), 0));
	opening_expect_refused(-EBADMSG, "later entries are also damaged");
}

static ssize_t (*real_read)(struct log_disk *door, int handle, void *data, size_t size, uint64_t position, bool wait);
static unsigned failures; /* of reads, still to come */

static ssize_t failing_read(struct log_disk *door, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	const bool fails = failures > 0;
	failures -= fails;
	return fails ? -EIO : real_read(door, handle, data, size, position, wait);
}

static void only_a_page_that_fails_twice_reads_as_zeros(void **state)
{
	static unsigned char bytes[3 * PAGE - 5], found[3 * PAGE];
	struct log_disk *door = memory_disk_door(disk);
	memory_disk_put(disk, "file", memset(bytes, 'x', sizeof bytes), sizeof bytes);
	const int handle = door->open(door, "file", O_RDWR);
	real_read = door->read;
	door->read = failing_read;
	failures = 1;
	assert_int_equal(pages_read(door, handle, found, sizeof found, 0, true), sizeof bytes);
	assert_memory_equal(found, bytes, sizeof bytes);
	assert_true(memory_disk_spoil(disk, "file", 0) && memory_disk_spoil(disk, "file", 2 * PAGE));
	memset(bytes, 0, PAGE);
	memset(bytes + 2 * PAGE, 0, PAGE - 5);
	assert_int_equal(pages_read(door, handle, found, sizeof found, 7, true), sizeof bytes - 7);
	assert_memory_equal(found, bytes + 7, sizeof bytes - 7);
	memset(bytes + PAGE - 3, 'y', PAGE + 6);
	assert_int_equal(door->write(door, handle, bytes + PAGE - 3, PAGE + 6, PAGE - 3), -EIO);
	assert_int_equal(pages_write(door, handle, bytes + PAGE - 3, PAGE + 6, PAGE - 3), 0);
	assert_int_equal(door->read(door, handle, found, sizeof bytes, 0, true), sizeof bytes);
	assert_memory_equal(found, bytes, sizeof bytes);
	door->close(door, handle);
}

#define end_test(test) cmocka_unit_test_setup_teardown(test, set_up, subject_end)

/* Such a page reads as zeros, so that frame stays valid, and the start writes it again. */
static void an_unreadable_page_is_noticed_although_a_record_of_zeros_ends_in_it(void **state)
{
	static const unsigned char zeros[2 * PAGE];
	struct log_tail tail;
	struct log_frame *frame;
	subject_open();
	log_tail(log_under_test, &tail);
	assert_int_equal(log_frame_create(&frame), 0);
	assert_int_equal(log_frame_add(frame, zeros, sizeof zeros), 0);
	log_frame_close(frame, &tail, &(struct log_header){.term = 1, .type = LOG_RECORDS});
	script_append(log_under_test, &model, frame);
	subject_append(&(uint32_t){10}, 1);
	log_close(log_under_test);
	log_under_test = NULL;
	assert_true(memory_disk_spoil(disk, last_store(), 3 * PAGE));
	expect_verdict(UNSURE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		end_test(any_number_of_missing_last_stores_is_noticed),
		end_test(the_first_record_of_a_store_is_durable_only_with_the_note_of_that_store),
		end_test(stores_of_an_older_version_get_their_note_at_the_first_start),
		end_test(a_reader_does_not_miss_a_store_that_was_begun_after_it_opened),
		end_test(a_cut_that_may_have_taken_frames_is_noticed_and_no_other),
		end_test(so_is_a_cut_in_space_that_the_last_round_has_added),
		end_test(an_unreadable_page_at_the_end_is_noticed_and_written_over),
		end_test(an_unreadable_page_in_unused_space_costs_nothing),
		end_test(an_unreadable_first_page_costs_no_record_also_before_the_store_before_is_sealed),
		end_test(without_a_mark_damage_is_not_taken_for_a_torn_tail),
		end_test(only_a_page_that_fails_twice_reads_as_zeros),
		end_test(an_unreadable_page_is_noticed_although_a_record_of_zeros_ends_in_it),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
