#include "fs/spool/round.h"

#include "base/error/error.h"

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
		queues[i] = (struct round_queue){
			.file = &files[i], .standing.row = {.number = i + 1, .user = files[i].user}, .may_send = true};
		close(directory_open_queue(&dir, &files[i], O_WRONLY | O_CREAT));
	}
	current = (struct round){.dir = &dir, .folder = FOLDER, .queues = queues, .queue_count = QUEUES};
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
	close(fd);
	assert_int_equal(buffer_add(&written[queue], bytes, size), 0);
	extent->size += size;
	extent->time_ns = time_ns;
	const struct directory_mark mark = {extent->size, time_ns};
	assert_int_equal(directory_write_mark(&dir, &files[queue], extent->mark_count++, &mark), 0);
}

static void put_text(unsigned queue, const char *text, uint64_t time_ns)
{
	put(queue, text, strlen(text), time_ns);
}

static void run(bool makes_records, uint64_t batch_size)
{
	service_builder_finish(&current.records);
	current.makes_records = makes_records;
	current.batch_size = batch_size;
	current.plan = (struct progress_batch){.flags = PROGRESS_BATCH | PROGRESS_ATTRIBUTES, .host = "here"};
	current.dropped = (struct progress_loss){0};
	round_run(&current);
	current.drop.size = 0;
	assert_int_equal(current.status, 0);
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
	files[2].name = files[0].name;
	put_text(0, "a\n", 30);
	put_text(0, "b\n", 40);
	queues[0].is_sealed = true;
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
	current.drop = (struct round_drop){.uid = 1000, .size = 5, .until_ns = UINT64_MAX};
	assert_repeats();
	acknowledge();
	run(true, ROUND_BATCH_SIZE);
	assert_values("{\"message\":\"clog dropped lines because the spool was full\",\"host\":\"here\",\"file\":null,"
	              "\"lines\":2,\"bytes\":10}\nroot\nnew\nnewest\n");
	assert_repeats();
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
	queues[0].is_retired = true;
}

static void a_retired_queue_stays_while_the_saved_batch_needs_it(void **state)
{
	struct buffer rows = {0};
	(void)state;
	retire_after_a_batch();
	/* The next round gets no further than its save, as in a crash. */
	assert_int_equal(renameat(dir.fd, FOLDER "/state.0", dir.fd, "aside"), 0);
	assert_int_equal(mkdirat(dir.fd, FOLDER "/state.0", 0700), 0);
	current.makes_records = false;
	round_run(&current);
	assert_int_equal(current.status, -EISDIR);
	assert_int_equal(unlinkat(dir.fd, FOLDER "/state.0", AT_REMOVEDIR), 0);
	assert_int_equal(renameat(dir.fd, "aside", dir.fd, FOLDER "/state.0"), 0);

	queues[0].is_retired = false;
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
		TEST(a_torn_save_leaves_the_state_before),
		TEST(a_retired_queue_stays_while_the_saved_batch_needs_it),
		TEST(the_row_of_a_retired_queue_outlasts_its_file),
		TEST(random_writes_arrive_whole_and_every_batch_can_be_repeated),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
