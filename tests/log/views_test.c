/* Many logs in one, without damage. */
#include <stdio.h>

#include "log/bytes.h"
#include "log/crc.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/script.h"

/* After the chores, no pack is left that a log without evictions would delete. */
static void expect_no_dead_pack(struct many *many)
{
	struct log_archive_stat is;
	struct log_archive_stat must;
	many_play(many, "sc");
	struct many *copy = many_copy(many, many->memory);
	copy->pool_size = 0;
	many_play(copy, "oc");
	log_archive_stat(many->log, &is);
	log_archive_stat(copy->log, &must);
	assert_int_equal(is.packs, must.packs);
	many_destroy(copy);
}

static void random_steps_keep_every_log_as_the_model_says(void **state)
{
	static const char steps[] = "aaaaaaaafsssccoxxttvrrmmdd";
	const uint64_t seed = dice_seed("views");
	for (unsigned round = 0; round < (dice_soak() ? 200 : 60); round++) {
		struct many *many = many_create(seed + round, round % 2 == 0 ? "pppfpp" : "");
		many->size_max = round % 10 == 9 ? 20000 : 4u << round % 10;
		/* From the next opening on, two rounds of three evict nearly all files, or some. */
		many->pool_size = round % 3 == 0 ? 0 : round % 3 == 1 ? 1 : 6000;
		for (unsigned i = 0; i < 300; i++) {
			assert_int_equal(many_step(many, steps[dice_below(&many->dice, sizeof steps - 1)]), 0);
			memory_disk_set_resident(many->memory, dice_below(&many->dice, 2000), 200);
			if (i % 10 == 0)
				assert_int_equal(many_check(many), 0);
			if (i % 50 == 49)
				expect_no_dead_pack(many);
		}
		many_destroy(many);
	}
}

static void indexes_that_were_let_go_are_loaded_again(void **state)
{
	struct many *many = many_create(1, "p");
	for (unsigned i = 0; i < LOG_STORES_OPEN_MAX + 20; i++)
		many_play(many, "afsc");
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(many_check(many), 0);
		assert_true(memory_disk_handles(many->memory) <= LOG_STORES_OPEN_MAX + 1);
		many_play(many, "o");
	}
	many_destroy(many);
}

static void a_lost_index_is_rebuilt_with_the_same_bytes(void **state)
{
	struct many *many = many_create(1, MANY_SCENE "o");
	struct memory_disk *before = memory_disk_clone(many->memory);
	size_t size, rebuilt_size;
	assert_int_equal(many->disk->remove(many->disk, MANY_INDEX), 0);
	assert_int_equal(many_check(many), 0);
	many_play(many, "oc");
	assert_int_equal(many_check(many), 0);
	const void *index = memory_disk_bytes(before, MANY_INDEX, &size);
	const void *rebuilt = memory_disk_bytes(many->memory, MANY_INDEX, &rebuilt_size);
	assert_int_equal(rebuilt_size, size);
	assert_memory_equal(rebuilt, index, size);
	memory_disk_destroy(before);
	many_destroy(many);
}

/* Checks that the first release can read the store's mark, and clears it: when a mark is written differs by version. */
static void clear_mark(unsigned char *store)
{
	for (unsigned char *slot = store + 512; slot < store + 512 + LOG_CELL_SIZE; slot += LOG_CELL_SLOT_SIZE) {
		assert_memory_equal(slot, "CELL\x38\0\0", 8);
		assert_int_equal(take_u32(slot + LOG_CELL_SLOT_SIZE - 4), crc32c(slot, LOG_CELL_SLOT_SIZE - 4));
		memset(slot, 0, LOG_CELL_SLOT_SIZE);
	}
}

/* FNV-1a of a segment's file, without the zeros by which a store grows in advance; 0 if there is none. */
static uint64_t hash_of(const struct many *many, unsigned entry, const char *suffix)
{
	char path[64];
	size_t size;
	uint64_t hash = 0xcbf29ce484222325u;
	snprintf(path, sizeof path, "log/%020u.%s", entry, suffix);
	const unsigned char *file = memory_disk_bytes(many->memory, path, &size);
	if (file == NULL)
		return 0;
	unsigned char *bytes = memcpy(test_malloc(size), file, size);
	if (strcmp(suffix, "store") == 0)
		clear_mark(bytes);
	while (size > 0 && bytes[size - 1] == 0)
		size--;
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * 0x100000001b3u;
	test_free(bytes);
	return hash;
}

/* The sum is that of the same steps with the log/ of the first release, 0a3fa208. */
static void frames_of_version_1_leave_the_files_of_the_first_release(void **state)
{
	struct many *many = many_create(1, "pppfppscppfpsxppfppscoppfpsc");
	many->final = many->safe;
	assert_int_equal(log_trim(many->log, many->logs[0].next / 2, NULL), 0);
	many_play(many, "c");
	uint64_t sum = 0;
	for (unsigned entry = 1; entry <= many->safe; entry++)
		sum += hash_of(many, entry, "store") + hash_of(many, entry, "index");
	assert_int_equal(sum, 0xef2ead25e0f3d5b1u);
	many_destroy(many);
}

static void append_frame(struct many *many, struct log_frame *frame)
{
	struct log_tail tail;
	log_tail(many->log, &tail);
	log_frame_close(frame, &tail, &(struct log_header){.term = many->term, .type = LOG_RECORDS});
	script_append(many->log, NULL, frame);
	many_play(many, "fsco");
}

/* Every other record is log 1's, which takes several reads; the others have a log each. */
static void a_frame_takes_the_most_runs_and_no_more(void **state)
{
	struct many *many = many_create(1, "");
	struct log_run *runs = calloc(LOG_RUNS_MAX, sizeof *runs);
	struct log_frame *frame;
	struct log_header header;
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint32_t i = 0; i < LOG_RUNS_MAX; i++) {
		assert_int_equal(log_frame_add(frame, &i, 4), 0);
		runs[i] = (struct log_run){i % 2 == 1 ? 1 : i << 14, 1, 4, i / 2, (uint64_t)i / 2 * 4};
	}
	assert_int_equal(log_frame_add_runs(frame, runs, LOG_RUNS_MAX), 0);
	assert_int_equal(log_frame_add_runs(frame, runs, 1), -ENOBUFS);
	free(runs);
	append_frame(many, frame);
	assert_int_equal(log_read_runs(many->log, 3, &header, &runs), -ENOENT);
	assert_int_equal(log_read_runs(many->log, 1, &header, &runs), LOG_RUNS_MAX);
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .size = LOG_READ_SIZE_MAX};
	for (uint32_t i = 0; i < LOG_RUNS_MAX; i++) {
		read.log = runs[i].log;
		read.offset = runs[i].offset;
		assert_int_equal(many_read(many->log, &read), 0);
		assert_memory_equal(read.data, &i, 4);
	}
	read.kind = LOG_READ_STREAM;
	read.log = 1;
	for (uint32_t i = 1; i < LOG_RUNS_MAX; read.position += read.data_size) {
		assert_int_equal(many_read(many->log, &read), 0);
		for (uint32_t at = 0; at < read.data_size; at += 4, i += 2)
			assert_memory_equal((const char *)read.data + at, &i, 4);
	}
	assert_int_equal(many_read(many->log, &read), -ENOENT);
	free(runs);
	log_read_finish(&read);
	many_destroy(many);
}

static void a_run_that_goes_back_or_leaps_belongs_to_no_log(void **state)
{
	const struct log_run runs[] = {
		{1, 1, 1, 5, 5}, {1, 1, 1, 5, 6}, {1, 1, 1, 6, 5}, {1, 1, 1, 6 + (1ull << 32), 6}, {1, 1, 1, 6, 6}};
	struct many *many = many_create(1, "");
	struct log_read read = {.kind = LOG_READ_STREAM, .viewed = true, .log = 1, .position = 5, .size = 9};
	struct log_frame *frame;
	assert_int_equal(log_frame_create(&frame), 0);
	assert_int_equal(log_frame_add_many(frame, "abcde", (uint32_t[]){1, 1, 1, 1, 1}, 5), 0);
	assert_int_equal(log_frame_add_runs(frame, runs, 5), 0);
	append_frame(many, frame);
	assert_int_equal(many_read(many->log, &read), 0);
	assert_int_equal(read.data_size, 2);
	assert_memory_equal(read.data, "ae", 2);
	log_read_finish(&read);
	many_destroy(many);
}

static void attributes_follow_their_records_into_another_frame(void **state)
{
	struct many *from = many_create(1, "aaaaaas"), *many = many_create(1, "");
	struct log_frame *all, *frame;
	assert_int_equal(log_frame_create(&all), 0);
	for (uint64_t entry = 1; entry <= 6; entry++) {
		const struct log_run *runs;
		assert_int_equal(log_read_frame(from->log, entry, &frame, NULL), 0);
		assert_int_equal(log_frame_add_frame(all, frame), 0);
		const uint32_t count = log_frame_runs(frame, &runs);
		assert_int_equal(log_frame_add_runs(all, runs, count), 0);
		log_frame_unref(frame);
	}
	log_frame_close(all, &(struct log_tail){0},
	                &(struct log_header){.term = many->term, .type = LOG_RECORDS, .time_ns = 1001});
	script_append(many->log, NULL, all);
	memcpy(many->logs, from->logs, sizeof many->logs);
	for (uint32_t id = 0; id < MANY_LOGS; id++)
		for (uint32_t offset = 0; offset < many->logs[id].next; offset++)
			many->logs[id].records[offset].entry = 1;
	many_play(many, "so");
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
	many_destroy(from);
}

static void attributes_are_bounded_and_count_against_the_frame(void **state)
{
	static const unsigned char code[LOG_ATTRIBUTES_SIZE_MAX + 1];
	struct log_frame *frame;
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint32_t left = LOG_FRAME_SIZE_MAX / LOG_ATTRIBUTES_SIZE_MAX + 1; left > 0; left--) {
		assert_int_equal(log_frame_fits_attributes(frame, 0, 1, LOG_ATTRIBUTES_SIZE_MAX), left > 1);
		assert_int_equal(log_frame_add(frame, "", 0), 0);
		assert_int_equal(log_frame_add_attributes(frame, (struct log_bytes){code, LOG_ATTRIBUTES_SIZE_MAX}),
		                 left > 1 ? 0 : -ENOBUFS);
	}
	assert_int_equal(log_frame_add_attributes(frame, (struct log_bytes){code, sizeof code}), -EMSGSIZE);
	log_frame_unref(frame);
}

static ssize_t (*uncounted_read)(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position,
                                 bool wait);
static size_t bytes_read;

static ssize_t counted_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	bytes_read += size;
	return uncounted_read(disk, handle, data, size, position, wait);
}

/* Ten logs share a frame of 10,000 records. Each record is its number, and its attributes are that 10 times. */
static void a_read_fetches_only_its_share_of_a_large_frame(void **state)
{
	struct many *many = many_create(1, "");
	struct log_frame *frame;
	uint32_t attributes[10];
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint32_t i = 0; i < 10000; i++) {
		for (size_t k = 0; k < 10; k++)
			attributes[k] = i;
		assert_int_equal(log_frame_add(frame, &i, 4), 0);
		assert_int_equal(log_frame_add_attributes(frame, (struct log_bytes){attributes, sizeof attributes}), 0);
	}
	for (uint32_t id = 0; id < 10; id++)
		assert_int_equal(log_frame_add_runs(frame, &(struct log_run){id, 1000, 4000, 0, 0}, 1), 0);
	assert_int_equal(log_frame_attributes_size(frame), 10000 * sizeof attributes + 15000);
	const size_t frame_size = log_frame_size(frame);
	append_frame(many, frame);
	struct log_read read = {.kind = LOG_READ_RANGE, .viewed = true, .attributes = true, .size = LOG_READ_SIZE_MAX};
	assert_int_equal(many_read(many->log, &read), 0); /* loads the index */
	assert_int_equal(many_read(many->log, &read), 0);
	uncounted_read = many->disk->read;
	many->disk->read = counted_read;
	for (uint32_t i = 0; i < 10000;) {
		struct log_record record;
		const void *data;
		read.log = i / 1000;
		bytes_read = 0;
		assert_int_equal(many_read(many->log, &read), 0);
		assert_in_range(bytes_read, 1, frame_size / 8);
		for (uint32_t at = 0; log_read_next(&read, &at, &record, &data); i++) {
			assert_memory_equal(data, &i, 4);
			assert_memory_equal(log_read_attributes(data).data, &i, 4);
		}
	}
	for (uint32_t i = 0; i < 10000; i += 7) {
		read.kind = i % 2 == 0 ? LOG_READ_RECORD : LOG_READ_STAT;
		read.log = i / 1000;
		read.offset = i % 1000;
		bytes_read = 0;
		assert_int_equal(many_read(many->log, &read), 0);
		assert_in_range(bytes_read, 1, 6000);
		assert_int_equal(read.record_attributes.size, sizeof attributes);
		assert_memory_equal(read.record_attributes.data, &i, 4);
	}
	log_read_finish(&read);
	many_destroy(many);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(random_steps_keep_every_log_as_the_model_says),
		cmocka_unit_test(indexes_that_were_let_go_are_loaded_again),
		cmocka_unit_test(a_lost_index_is_rebuilt_with_the_same_bytes),
		cmocka_unit_test(frames_of_version_1_leave_the_files_of_the_first_release),
		cmocka_unit_test(a_frame_takes_the_most_runs_and_no_more),
		cmocka_unit_test(a_run_that_goes_back_or_leaps_belongs_to_no_log),
		cmocka_unit_test(attributes_follow_their_records_into_another_frame),
		cmocka_unit_test(attributes_are_bounded_and_count_against_the_frame),
		cmocka_unit_test(a_read_fetches_only_its_share_of_a_large_frame),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
