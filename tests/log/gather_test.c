/* Streams of interleaved logs, gathered from a map of a real store. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tests/log/fixture/folder.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/script.h"

#define LOGS 10u
#define GROWING 60u /* rounds, of which a store has room for twice as many */
#define RECORDS 150u /* of each log that are read: more than one call gathers */
#define SIZE 512u
#define FRAME_SIZE (88 + LOGS * (8 + SIZE + LOG_RUN_SIZE))

static char folder[FOLDER_PATH_SIZE];
static unsigned char streams[LOGS][2 * RECORDS][SIZE];
static struct log_disk counting;
static struct log *interleaved;
static size_t gathered, unmapped;
static bool refusing;
static int store;

static bool count_gather(struct log_disk *disk, void *data, size_t size, const struct iovec *pieces, size_t count)
{
	const bool done = !refusing && log_disk_posix()->gather(disk, data, size, pieces, count);
	gathered += done ? count : 0;
	return done;
}

static void count_unmap(struct log_disk *disk, void *map, size_t size)
{
	unmapped++;
	log_disk_posix()->unmap(disk, map, size);
}

/* Returns how many records came, all of them right, or the error. */
static int read_from(uint32_t id, uint64_t offset)
{
	struct log_read read = {
		.kind = LOG_READ_STREAM, .viewed = true, .log = id, .position = offset * SIZE, .size = RECORDS * SIZE};
	const int rc = many_read(interleaved, &read);
	if (rc == 0)
		assert_memory_equal(read.data, streams[id][offset], read.data_size);
	log_read_finish(&read);
	return rc != 0 ? rc : (int)(read.data_size / SIZE);
}

static void append_rounds(uint64_t from, uint64_t to)
{
	for (uint64_t offset = from; offset < to; offset++) {
		struct log_frame *frame;
		struct log_tail tail;
		assert_int_equal(log_frame_create(&frame), 0);
		for (uint32_t id = 0; id < LOGS; id++) {
			assert_int_equal(log_frame_add(frame, streams[id][offset], SIZE), 0);
			assert_int_equal(
				log_frame_add_runs(frame, &(struct log_run){id, 1, SIZE, offset, offset * SIZE}, 1), 0);
		}
		log_tail(interleaved, &tail);
		log_frame_close(frame, &tail, &(struct log_header){.term = 1, .type = LOG_RECORDS});
		script_append(interleaved, NULL, frame);
	}
	script_sync(interleaved);
	script_chores(interleaved);
}

/* With a state, the store is left unfinished. */
static int set_up(void **state)
{
	struct dice dice;
	dice_init(&dice, 1);
	dice_fill(&dice, streams, sizeof streams);
	folder_enter(folder);
	counting = *log_disk_posix();
	counting.gather = count_gather;
	counting.unmap = count_unmap;
	gathered = unmapped = 0;
	refusing = false;
	interleaved = script_open_sized(&counting, 1u << 20);
	append_rounds(0, *state != NULL ? GROWING : sizeof *streams / SIZE);
	store = open(MANY_STORE, O_RDWR | O_CLOEXEC);
	/* This makes the map due. */
	assert_int_equal(read_from(0, 0), *state != NULL ? GROWING : RECORDS);
	assert_int_equal(gathered, 0);
	return store < 0;
}

static int tear_down(void **state)
{
	close(store);
	log_close(interleaved);
	folder_leave(folder);
	return unmapped != 1;
}

static void streams_are_the_same_whether_or_not_the_system_gathers(void **state)
{
	for (uint32_t i = 0; i < 2 * LOGS; i++) {
		refusing = i >= LOGS;
		assert_int_equal(read_from(i % LOGS, i), RECORDS);
	}
	assert_true(gathered >= RECORDS);
}

static void a_store_that_outgrows_its_map_gets_a_new_one(void **state)
{
	assert_int_equal(read_from(1, 0), GROWING);
	assert_int_equal(gathered, GROWING);
	append_rounds(GROWING, GROWING + GROWING);
	struct log_read other = {.kind = LOG_READ_STREAM, .viewed = true, .size = GROWING * SIZE};
	assert_int_equal(log_read_begin(interleaved, &other), 0);
	assert_int_equal(read_from(1, 0), 2 * GROWING);
	assert_int_equal(unmapped, 0);
	log_read_run(&other, true);
	assert_int_equal(log_read_end(interleaved, &other), 0);
	assert_memory_equal(other.data, streams[0], GROWING * sizeof streams[0][0]);
	log_read_finish(&other);
	gathered = 0;
	assert_int_equal(read_from(1, 0), 2 * GROWING);
	assert_int_equal(unmapped--, 1);
	assert_int_equal(read_from(1, 0), 2 * GROWING);
	assert_int_equal(gathered, 2 * GROWING);
}

static void flip(off_t at)
{
	unsigned char byte;
	assert_int_equal(pread(store, &byte, 1, at), 1);
	byte ^= 1;
	assert_int_equal(pwrite(store, &byte, 1, at), 1);
}

static void a_stream_ends_before_a_flipped_record(void **state)
{
	const off_t item = 4096 + 20 * FRAME_SIZE + 88;
	for (off_t at = item; at < item + 8 + SIZE; at++) {
		flip(at);
		assert_int_equal(read_from(0, 0), 20);
		assert_int_equal(read_from(0, 20), -EBADMSG);
		flip(at);
	}
	assert_int_equal(read_from(0, 0), RECORDS);
	assert_true(gathered > 0);
}

static void a_store_that_shrinks_under_its_map_is_damage(void **state)
{
	assert_int_equal(read_from(0, 0), RECORDS);
	assert_int_equal(ftruncate(store, 4096 + 20 * FRAME_SIZE), 0);
	assert_int_equal(read_from(0, 0), 20);
	assert_int_equal(read_from(0, 20), -EBADMSG);
}

static void absent_and_unreadable_pages_are_not_gathered(void **state)
{
	const size_t size = 16u << 20;
	char bytes[16];
	assert_int_equal(ftruncate(store, (off_t)size), 0);
	char *map = counting.map(&counting, store, size);
	const struct iovec pieces[] = {{map, 8}, {map + size - 8, 8}};
	assert_memory_equal(map, "CLOGSTOR", 8);
	assert_true(counting.gather(&counting, bytes, 8, pieces, 1));
	assert_false(counting.gather(&counting, bytes, 16, pieces, 2));
	assert_int_equal(mprotect(map, size, PROT_NONE), 0);
	assert_false(counting.gather(&counting, bytes, 8, pieces, 1));
	munmap(map, size);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(streams_are_the_same_whether_or_not_the_system_gathers, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(a_stream_ends_before_a_flipped_record, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_store_that_shrinks_under_its_map_is_damage, set_up, tear_down),
		cmocka_unit_test_prestate_setup_teardown(a_store_that_outgrows_its_map_gets_a_new_one, set_up,
	                                                 tear_down, folder),
		cmocka_unit_test_setup_teardown(absent_and_unreadable_pages_are_not_gathered, set_up, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
