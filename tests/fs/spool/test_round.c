#include "fs/spool/round.h"

#include "base/error/error.h"
#include "fs/spool/persist.h"

#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include <cmocka.h>

#define FOLDER "log.0000000000000000"
#define QUEUES 3U
#define STEPS 150U
#define LINE_MAX_SIZE 3000U

static char path[sizeof "/tmp/clog-round.XXXXXX"];
static struct directory dir;
static struct directory_queue files[QUEUES];
static struct round_queue queues[QUEUES];
static struct round current;
static bool is_retired[QUEUES];
static struct buffer written[QUEUES];
static unsigned short seed[3];

static size_t below(size_t bound)
{
	return (size_t)nrand48(seed) % bound;
}

static int set_up(void **state)
{
	static const char *const names[QUEUES] = {"0", "1", "2"};
	struct clog_error err;
	(void)state;
	memcpy(path, "/tmp/clog-round.XXXXXX", sizeof path);
	assert_non_null(mkdtemp(path));
	assert_int_equal(directory_open(&dir, path, &err), 0);
	assert_int_equal(directory_prepare(&dir, FOLDER, "log 1 0 0"), 0);
	for (unsigned i = 0; i < QUEUES; i++) {
		directory_name_queue(&files[i], FOLDER, i + 1, i == 0 ? 0 : 1000, names[i]);
		queues[i] = (struct round_queue){.file = &files[i],
		                                 .standing.row = {.number = i + 1, .user = files[i].user}};
		is_retired[i] = false;
		close(directory_open_queue(&dir, &files[i], O_WRONLY | O_CREAT));
	}
	current = (struct round){.dir = &dir, .queues = queues, .queue_count = QUEUES};
	return 0;
}

static int remove_one(const char *name, const struct stat *attr, int kind, struct FTW *place)
{
	(void)attr, (void)kind, (void)place;
	return remove(name);
}

static int tear_down(void **state)
{
	(void)state;
	current.queues = NULL;
	round_finish(&current);
	directory_close(&dir);
	for (unsigned i = 0; i < QUEUES; i++)
		buffer_finish(&written[i]);
	return nftw(path, remove_one, 4, FTW_DEPTH | FTW_PHYS);
}

/* Appends to a queue, and looks at it. */
static void put(unsigned queue, const char *bytes, size_t size, uint64_t time_ns)
{
	struct round_extent *const extent = &queues[queue].extent;
	const int fd = directory_open_queue(&dir, &files[queue], O_WRONLY | O_APPEND);
	assert_int_equal(write(fd, bytes, size), size);
	const off_t end = lseek(fd, 0, SEEK_END);
	close(fd);
	assert_int_equal(buffer_add(&written[queue], bytes, size), 0);
	extent->size = extent->allocated = (uint64_t)end;
	extent->time_ns = time_ns;
	const struct directory_mark mark = {extent->size, time_ns};
	assert_int_equal(directory_write_mark(&dir, &files[queue], extent->mark_count++, &mark, true), 0);
}

static void put_text(unsigned queue, const char *text, uint64_t time_ns)
{
	put(queue, text, strlen(text), time_ns);
}

static int save(void)
{
	struct persist save = {.dir = &dir, .folder = FOLDER, .progress = current.progress};
	save.progress.sequence++;
	assert_int_equal(buffer_add(&save.pieces, current.pieces.data, current.pieces.size), 0);
	for (unsigned i = 0; i < QUEUES; i++) {
		const struct progress_row *const row = &queues[i].standing.row;
		const struct persist_queue queue = {.file = &files[i],
		                                    .row = *row,
		                                    .size = queues[i].extent.size,
		                                    .frees = row->next.position > 0,
		                                    .is_retired = is_retired[i]};
		assert_int_equal(buffer_add(&save.queues, &queue, sizeof queue), 0);
		assert_int_equal(buffer_add(&save.rows, row, row->next.position > 0 ? sizeof *row : 0), 0);
	}
	const int rc = persist_run(&save);
	current.progress.sequence += rc == 0;
	persist_finish(&save);
	return rc;
}

static void run(bool makes_records, uint64_t batch_size)
{
	service_builder_finish(&current.records);
	current.batch_size = batch_size;
	current.plan = (struct progress_batch){.flags = PROGRESS_BATCH | PROGRESS_ATTRIBUTES, .host = "here"};
	current.step_count = 0;
	current.is_full = false;
	if (makes_records)
		round_run(&current);
	assert_int_equal(current.status, 0);
	assert_int_equal(save(), 0);
}

/* Drops from the queues 1 and 2, which are one user's. */
static struct progress_loss drop(struct round_drop order)
{
	struct round round = {.dir = &dir, .queues = queues + 1, .queue_count = 2};
	struct progress_loss loss = {0};
	round_drop(&round, &order);
	assert_int_equal(round.status, 0);
	for (unsigned i = 1; i < QUEUES; i++) {
		struct progress_row *const row = &queues[i].standing.row;
		progress_add_loss(&loss, &queues[i].dropped);
		queues[i].dropped = (struct progress_loss){0};
		row->sent = row->batch_size == 0 ? row->next : row->sent;
	}
	return loss;
}

static void acknowledge(void)
{
	for (unsigned i = 0; i < QUEUES; i++) {
		struct progress_row *const row = &queues[i].standing.row;
		row->sent = row->next;
		row->batch_size = row->batch_lines = 0;
	}
	current.progress.batch = (struct progress_batch){0};
	current.pieces.size = 0;
}

static void assert_values(const char *text)
{
	assert_int_equal(current.records.data.size, strlen(text));
	assert_memory_equal(current.records.data.data, text, strlen(text));
}

static void assert_same(const struct buffer *one, const struct buffer *other)
{
	assert_int_equal(one->size, other->size);
	assert_memory_equal(one->data, other->data, one->size);
}

/* Makes the batch again from what was saved, as the next process would, and compares the two. */
static void assert_repeats(void)
{
	struct service_builder first = current.records;
	struct buffer rows = {0};
	current.records = (struct service_builder){0};
	assert_int_equal(progress_load(&dir, FOLDER, &current.progress, &current.pieces, &rows), 0);
	run(true, 1);
	assert_false(current.is_spoiled);
	assert_same(&first.data, &current.records.data);
	assert_same(&first.sizes, &current.records.sizes);
	assert_same(&first.attributes, &current.records.attributes);
	service_builder_finish(&first);
	buffer_finish(&rows);
}

static void lines_go_in_the_order_of_the_marks_that_complete_them(void **state)
{
	(void)state;
	put_text(1, "a\nd", 10);
	put_text(0, "b\n", 20);
	put_text(2, "c\n", 20);
	put_text(1, "\nunfinished", 30);
	run(true, ROUND_BATCH_SIZE);
	assert_values("a\nb\nc\nd\n");
	assert_int_equal(((struct progress_piece *)current.pieces.data)[3].time_ns, 30);
	assert_false(round_has_work(&queues[1].extent, &queues[1].standing));
}

static void a_reopened_file_keeps_its_order_when_the_clock_is_set_back(void **state)
{
	(void)state;
	put_text(0, "a\n", 30);
	put_text(0, "b\n", 40);
	queues[2].older = files[0].number;
	put_text(2, "c\n", 20);
	put_text(1, "another file\n", 10);
	run(true, ROUND_BATCH_SIZE);
	assert_values("another file\na\nb\nc\n");
}

static void a_retry_has_the_same_times_without_the_marks(void **state)
{
	(void)state;
	put_text(0, "a\n", 10);
	put_text(0, "b\n", 20);
	run(true, ROUND_BATCH_SIZE);
	assert_int_equal(unlinkat(dir.fd, FOLDER "/0000000000000001.times", 0), 0);
	put_text(0, "c\n", 30);
	assert_repeats();
}

static void a_batch_whose_lines_have_changed_is_spoiled(void **state)
{
	(void)state;
	put_text(0, "a\n", 10);
	run(true, ROUND_BATCH_SIZE);
	const int fd = directory_open_queue(&dir, &files[0], O_WRONLY);
	assert_int_equal(write(fd, "b", 1), 1);
	close(fd);
	run(true, ROUND_BATCH_SIZE);
	assert_true(current.is_spoiled);
	assert_int_equal(current.records.batch.count, 0);
}

static void a_drop_takes_one_users_oldest_lines_and_spares_the_batch(void **state)
{
	(void)state;
	put_text(1, "in the batch\n", 10);
	run(true, ROUND_BATCH_SIZE);
	put_text(0, "root\n", 20);
	put_text(2, "old\n", 30);
	put_text(1, "older\nnew\n", 40);
	put_text(2, "newest\n", 50);
	current.progress.loss = drop(
		(struct round_drop){.weight = 4 + sizeof(struct directory_mark) + 1, .byte_weight = 1});
	assert_int_equal(save(), 0);
	assert_repeats();
	acknowledge();
	run(true, ROUND_BATCH_SIZE);
	assert_values("{\"message\":\"clog dropped lines because the spool was full\",\"host\":\"here\",\"file\":null,"
	              "\"lines\":2,\"bytes\":10}\nroot\nnew\nnewest\n");
	assert_repeats();
}

static void a_drop_of_files_counts_files_and_not_bytes(void **state)
{
	(void)state;
	put_text(1, "a\nb\n", 10);
	put_text(2, "c\n", 20);
	queues[1].is_sealed = queues[2].is_sealed = true;
	assert_int_equal(drop((struct round_drop){.weight = 1, .file_weight = 1}).lines, 2);
	run(true, ROUND_BATCH_SIZE);
	assert_values("c\n");
}

/* Lines of 10 bytes, each with its number. */
static void put_numbers(unsigned queue, unsigned count, uint64_t time_ns)
{
	char *const lines = malloc(10 * (size_t)count + 1);
	assert_non_null(lines);
	for (unsigned i = 0; i < count; i++)
		(void)snprintf(lines + 10 * (size_t)i, 11, "%09u\n", i % 1000000000);
	put(queue, lines, 10 * (size_t)count, time_ns);
	free(lines);
}

static void assert_begins_with(uint64_t number)
{
	assert_int_equal(current.records.batch.sizes[0], 10);
	assert_int_equal(strtoull(current.records.batch.data, NULL, 10), number);
}

static void a_drop_ends_at_a_line_whether_it_counts_or_estimates(void **state)
{
	uint64_t lines = 0;
	(void)state;
	put_numbers(1, 900000, 10);
	for (unsigned estimates = 0; estimates < 2; estimates++) {
		const struct progress_loss loss = drop((struct round_drop){
			.weight = 4000005, .byte_weight = 1, .frees = true, .estimates = estimates});
		assert_int_equal(loss.size, 4000010);
		assert_in_range(loss.lines, 400001 - estimates, 400001 + estimates);
		lines += loss.size / 10;
	}
	run(true, ROUND_BATCH_SIZE);
	assert_begins_with(lines);
}

static void an_unreadable_queue_is_dropped_without_a_garbled_line(void **state)
{
	(void)state;
	put_numbers(1, 100000, 10);
	queues[1].extent.size += 7; /* so that the read fails */
	queues[1].extent.mark_count = 0;
	assert_int_not_equal(drop((struct round_drop){.weight = 1, .byte_weight = 1}).size, 0);
	queues[1].extent.size -= 7;
	run(true, ROUND_BATCH_SIZE);
	assert_begins_with(ROUND_BLIND_SIZE / 10 + 1);
}

static void a_queue_of_a_lower_rank_goes_first(void **state)
{
	(void)state;
	put_numbers(1, 1000, 10);
	put_text(0, "quiet\n", 20);
	queues[1].rank = 1;
	run(true, 1000);
	assert_memory_equal(current.records.batch.data, "quiet\n000000000\n", 16);
	assert_true(current.is_full && queues[0].step < queues[1].step);
}

static void make_hole(unsigned queue, off_t size)
{
	const int fd = directory_open_queue(&dir, &files[queue], O_WRONLY);
	assert_int_equal(ftruncate(fd, lseek(fd, 0, SEEK_END) + size), 0);
	close(fd);
}

static void a_hole_is_skipped_with_the_lines_that_it_cuts(void **state)
{
	(void)state;
	put_text(0, "before\ncut", 10);
	make_hole(0, (off_t)1 << 40);
	put_text(0, "also", 20);
	put_text(1, "other\n", 30);
	run(true, ROUND_BATCH_SIZE);
	assert_values("before\nother\n");
	assert_repeats();
	acknowledge();
	run(true, ROUND_BATCH_SIZE);
	assert_false(round_has_work(&queues[0].extent, &queues[0].standing));
	put_text(0, " cut\nafter\n", 40);
	run(true, ROUND_BATCH_SIZE);
	assert_values("after\n");
	assert_int_equal(queues[0].hole_size, (UINT64_C(1) << 40) + strlen("cutalso cut\n"));
}

static void no_hole_garbles_a_line_wherever_it_is(void **state)
{
	uint64_t next = 0;
	uint64_t count = 0;
	(void)state;
	put_numbers(0, 300000, 10);
	for (uint64_t begin = below(9000); begin < 2900000; begin += 20000 + below(400000))
		assert_int_equal(directory_free(&dir, &files[0], begin, begin + 8192 + below(9000), 0), 0);
	while (round_has_work(&queues[0].extent, &queues[0].standing)) {
		run(true, ROUND_BATCH_SIZE);
		const struct service_batch *const batch = &current.records.batch;
		for (uint32_t i = 0; i < batch->count; i++, count++) {
			const char *const line = (const char *)batch->data + 10 * (size_t)i;
			assert_true(batch->sizes[i] == 10 && memchr(line, '\0', 10) == NULL);
			assert_true(strtoull(line, NULL, 10) >= next);
			next = strtoull(line, NULL, 10) + 1;
		}
		acknowledge();
	}
	assert_int_equal(next, 300000);
	assert_int_equal(10 * count + queues[0].hole_size, 3000000);
}

static void zeros_that_a_program_has_written_are_no_hole(void **state)
{
	static char line[20000];
	(void)state;
	line[sizeof line - 1] = '\n';
	put(0, line, sizeof line, 10);
	run(true, ROUND_BATCH_SIZE);
	assert_same(&current.records.data, &written[0]);
}

static void less_than_a_block_that_was_freed_is_no_line_after_the_state_is_lost(void **state)
{
	(void)state;
	put(0, "\0\0\0\nnew\n", 8, 10);
	queues[0].standing.is_doubtful = true;
	run(true, ROUND_BATCH_SIZE);
	assert_values("new\n");
}

static void a_state_file_that_has_become_empty_is_damaged(void **state)
{
	struct buffer rows = {0};
	(void)state;
	for (unsigned i = 0; i < 3; i++)
		run(false, 0);
	close(openat(dir.fd, FOLDER "/state.1", O_WRONLY | O_TRUNC));
	assert_int_equal(progress_load(&dir, FOLDER, &current.progress, &current.pieces, &rows), PROGRESS_DAMAGED);
	buffer_finish(&rows);
}

static void a_torn_save_leaves_the_state_before(void **state)
{
	struct buffer rows = {0};
	(void)state;
	put_text(0, "a\n", 10);
	run(true, ROUND_BATCH_SIZE);
	acknowledge();
	run(false, 0);
	const int fd = openat(dir.fd, FOLDER "/state.0", O_RDWR);
	for (off_t place = 0; place < 608 + (off_t)sizeof(struct progress_row); place += 13) {
		char byte = 0;
		assert_int_equal(pread(fd, &byte, 1, place), 1);
		assert_int_equal(pwrite(fd, &(char){(char)~byte}, 1, place), 1);
		assert_int_equal(progress_load(&dir, FOLDER, &current.progress, &current.pieces, &rows),
		                 PROGRESS_DAMAGED);
		assert_int_equal(current.progress.sequence, 1);
		assert_int_equal(pwrite(fd, &byte, 1, place), 1);
	}
	close(fd);
	buffer_finish(&rows);
}

/* Leaves a batch of two queues that is acknowledged only in memory, and retires the first of them. */
static void retire_after_a_batch(void)
{
	put_text(0, "rotated\n", 10);
	put_text(1, "open\n", 20);
	run(true, ROUND_BATCH_SIZE);
	acknowledge();
	is_retired[0] = true;
}

static void a_retired_queue_stays_while_the_saved_batch_needs_it(void **state)
{
	struct buffer rows = {0};
	(void)state;
	retire_after_a_batch();
	/* The next round gets no further than its save, as in a crash. */
	assert_int_equal(renameat(dir.fd, FOLDER "/state.0", dir.fd, "aside"), 0);
	assert_int_equal(mkdirat(dir.fd, FOLDER "/state.0", 0700), 0);
	assert_int_equal(save(), -EISDIR);
	assert_int_equal(unlinkat(dir.fd, FOLDER "/state.0", AT_REMOVEDIR), 0);
	assert_int_equal(renameat(dir.fd, "aside", dir.fd, FOLDER "/state.0"), 0);

	is_retired[0] = false;
	assert_int_equal(progress_load(&dir, FOLDER, &current.progress, &current.pieces, &rows), 0);
	run(true, ROUND_BATCH_SIZE);
	assert_false(current.is_spoiled);
	assert_values("rotated\nopen\n");
	buffer_finish(&rows);
}

/* A crash between the save and the removal leaves the file, which must then count as sent. */
static void the_row_of_a_retired_queue_outlasts_its_file(void **state)
{
	struct buffer rows = {0};
	(void)state;
	retire_after_a_batch();
	run(false, 0);
	assert_int_equal(directory_open_queue(&dir, &files[0], O_RDONLY), -ENOENT);
	assert_int_equal(progress_load(&dir, FOLDER, &current.progress, &current.pieces, &rows), 0);
	const struct progress_row *const row = rows.data;
	assert_int_equal(row->number, files[0].number);
	assert_int_equal(row->sent.position, written[0].size);
	buffer_finish(&rows);
}

/* Adds each record to the text of its queue. A record of the greatest size is a part of a longer line. */
static void gather(struct buffer sent[QUEUES])
{
	const struct service_batch *const batch = &current.records.batch;
	const char *value = batch->data;
	const char *encoded = batch->attributes;
	struct service_attributes attributes;
	for (uint32_t i = 0; i < batch->count; value += batch->sizes[i], encoded += batch->attribute_sizes[i++]) {
		const struct service_bytes bytes = {encoded, batch->attribute_sizes[i]};
		assert_int_equal(service_attributes_decode(&attributes, bytes), 0);
		assert_ptr_equal(memchr(value, '\n', batch->sizes[i]), value + batch->sizes[i] - 1);
		struct buffer *const text = &sent[*(const char *)attributes.headers[1].value.data - '0'];
		assert_int_equal(
			buffer_add(text, value, batch->sizes[i] - (batch->sizes[i] == SERVICE_RECORD_SIZE_MAX)), 0);
	}
}

static void put_random(uint64_t time_ns)
{
	static char bytes[2 * SERVICE_RECORD_SIZE_MAX + LINE_MAX_SIZE];
	const bool is_long = below(40) == 0;
	const size_t size = 1 + below(is_long ? sizeof bytes : LINE_MAX_SIZE);
	for (size_t i = 0; i < size; i++)
		bytes[i] = (char)(!is_long && below(60) == 0 ? '\n' : 'a' + below(26));
	put((unsigned)below(QUEUES), bytes, size, time_ns);
}

static void random_writes_arrive_whole_and_every_batch_can_be_repeated(void **state)
{
	struct buffer sent[QUEUES] = {{0}};
	(void)state;
	for (unsigned step = 1; step <= STEPS || current.records.batch.count > 0; step++) {
		for (size_t count = step < STEPS ? below(4) : 0; count > 0; count--)
			put_random(step);
		for (unsigned i = 0; step == STEPS && i < QUEUES; i++)
			put_text(i, "\n", step);
		run(true, step < STEPS ? 1 + below(8000) : ROUND_BATCH_SIZE);
		if (current.records.batch.count > 0)
			assert_repeats();
		gather(sent);
		acknowledge();
	}
	for (unsigned i = 0; i < QUEUES; i++) {
		assert_same(&sent[i], &written[i]);
		buffer_finish(&sent[i]);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const char *const told = getenv("CLOG_SEED");
	const uint64_t number = told != NULL ? strtoull(told, NULL, 10) : 1;
	(void)printf("CLOG_SEED=%llu\n", (unsigned long long)number);
	memcpy(seed, &number, sizeof seed);
	const struct CMUnitTest tests[] = {
		TEST(lines_go_in_the_order_of_the_marks_that_complete_them),
		TEST(a_reopened_file_keeps_its_order_when_the_clock_is_set_back),
		TEST(a_retry_has_the_same_times_without_the_marks),
		TEST(a_batch_whose_lines_have_changed_is_spoiled),
		TEST(a_drop_takes_one_users_oldest_lines_and_spares_the_batch),
		TEST(a_drop_of_files_counts_files_and_not_bytes),
		TEST(a_drop_ends_at_a_line_whether_it_counts_or_estimates),
		TEST(an_unreadable_queue_is_dropped_without_a_garbled_line),
		TEST(a_queue_of_a_lower_rank_goes_first),
		TEST(a_hole_is_skipped_with_the_lines_that_it_cuts),
		TEST(no_hole_garbles_a_line_wherever_it_is),
		TEST(zeros_that_a_program_has_written_are_no_hole),
		TEST(less_than_a_block_that_was_freed_is_no_line_after_the_state_is_lost),
		TEST(a_state_file_that_has_become_empty_is_damaged),
		TEST(a_torn_save_leaves_the_state_before),
		TEST(a_retired_queue_stays_while_the_saved_batch_needs_it),
		TEST(the_row_of_a_retired_queue_outlasts_its_file),
		TEST(random_writes_arrive_whole_and_every_batch_can_be_repeated),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
