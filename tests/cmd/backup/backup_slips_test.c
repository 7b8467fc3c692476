/* The slips and the many marks of a backup: how they are stored, and what a restore makes of them. */
#include "base/error/error.h"
#include "cmd/backup/backup_code.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#define JOBS 100U /* the reader's log has the offsets 10 to 99 */

static char folder[FOLDER_PATH_SIZE];
static unsigned char image[CLUSTER_SAVED_SIZE_MAX];
static struct service_log logs[SERVICE_LOGS_MAX + 1];
static const struct service_reader readers[] = {{1, 0, "a", 20}, {2, 0, "b"}};

static int set_up(void **state)
{
	folder_enter(folder);
	logs[0] = (struct service_log){.name = "log", .first_offset = 10, .next_offset = JOBS};
	return 0;
}

static int tear_down(void **state)
{
	folder_leave(folder);
	return 0;
}

/* ---- In a backup ---- */

/* Few slips are stored plain, and many compressed. */
static void add_rows(struct backup_slips *slips, uint32_t reader, uint32_t count)
{
	static struct service_failing rows[SERVICE_FAILING_MAX];
	for (uint32_t i = 0; i < count; i++) {
		rows[i] = (struct service_failing){.offset = i,
		                                   .attempts = i + 1,
		                                   .cause = i % SERVICE_CAUSES,
		                                   .since_ns = UINT64_C(0x123456789abcdef) + i,
		                                   .pause_ns = UINT64_C(0xfedcba987654321) * (i + 1)};
		memset(rows[i].reason, 'x', i % SERVICE_FAILURE_SIZE);
	}
	assert_int_equal(backup_slips_add(slips, reader, rows, count), 0);
}

/* arg counts the slips, by reader. */
static int expect_row(void *arg, uint32_t reader, const struct service_slip *slip)
{
	const uint32_t i = ((uint32_t *)arg)[reader]++;
	assert_true(slip->offset == i && slip->failures == i + 1 && slip->cause == i % SERVICE_CAUSES);
	assert_int_equal(slip->since_ns, UINT64_C(0x123456789abcdef) + i);
	assert_int_equal(slip->pause_ns, UINT64_C(0xfedcba987654321) * (i + 1));
	assert_int_equal(slip->reason_size, i % SERVICE_FAILURE_SIZE);
	assert_true(slip->reason_size == 0 || slip->reason[slip->reason_size - 1] == 'x');
	return 0;
}

static void expect_rows(const struct backup_slips *slips, uint32_t first, uint32_t second)
{
	uint32_t counts[3] = {0};
	assert_int_equal(backup_slips_each(slips, expect_row, counts), 0);
	assert_true(counts[1] == first && counts[2] == second && slips->count == first + second);
}

/* "-" is the file "stream". */
static void make(const char *path)
{
	struct backup backup;
	const int out = dup(STDOUT_FILENO), file = open("stream", O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	assert_int_equal(fflush(stdout), 0);
	dup2(file, STDOUT_FILENO);
	int rc = backup_open(&backup, path, NULL);
	backup.state.logs[0] = (struct service_log){.name = "log"};
	add_rows(&backup.state.slips, 1, SERVICE_FAILING_MAX);
	add_rows(&backup.state.slips, 2, 1);
	rc = rc == 0 ? backup_begin(&backup, NULL, NULL) : rc;
	rc = rc == 0 ? backup_finish(&backup, NULL) : rc;
	backup_close(&backup);
	dup2(out, STDOUT_FILENO);
	close(out);
	close(file);
	assert_int_equal(rc, 0);
}

static int read_all(const char *path)
{
	struct backup_reader reader;
	assert_non_null(freopen("stream", "r", stdin));
	int rc = backup_reader_open(&reader, path, NULL);
	rc = rc == 0 ? backup_reader_run(&reader, NULL, NULL, NULL) : rc;
	if (rc == 0)
		expect_rows(&reader.state.slips, SERVICE_FAILING_MAX, 1);
	backup_reader_close(&reader);
	return rc;
}

static void lose_each_chunk_of_slips(const char *backup, const char *path)
{
	struct backup_head head;
	unsigned lost = 0;
	make(backup);
	assert_int_equal(read_all(backup), 0);
	unlink("b/" BACKUP_STATE_COPY); /* it would stand in */
	const int file = open(path, O_RDWR | O_CLOEXEC);
	const ssize_t size = read(file, image, sizeof image);
	for (ssize_t at = 0, end; at < size; at = end) {
		memcpy(&head, image + at, sizeof head);
		end = at + (ssize_t)(sizeof head + head.size);
		assert_true(head.version >= 7); /* which 0.4.0 refuses for these kinds */
		if (head.kind != BACKUP_SLIPS)
			continue;
		assert_int_equal(pwrite(file, image, (size_t)at, 0), at);
		assert_int_equal(pwrite(file, image + end, (size_t)(size - end), at), size - end);
		assert_int_equal(ftruncate(file, at + size - end), 0);
		assert_int_equal(read_all(backup), -EBADMSG);
		lost++;
	}
	close(file);
	assert_int_equal(lost, 2);
}

static void slips_come_back_whole_and_no_lost_chunk_goes_unseen(void **state)
{
	lose_each_chunk_of_slips("b", "b/state");
	lose_each_chunk_of_slips("-", "stream");
}

static void only_the_slips_of_the_named_readers_are_kept(void **state)
{
	static const uint32_t ids[SERVICE_READER_SLOTS] = {[1] = 1 + SERVICE_READER_SLOTS, [2] = 2};
	struct backup_slips all = {0}, some = {0};
	add_rows(&all, 1, 5);
	add_rows(&all, 2, 300);
	assert_int_equal(backup_slips_keep(&some, &all, ids), 0);
	expect_rows(&some, 0, 300);
	backup_slips_finish(&all);
	backup_slips_finish(&some);
}

static void what_is_no_slip_or_too_much_is_refused(void **state)
{
	struct backup_slips slips = {0};
	const struct service_failing timeless = {.attempts = 1}, wrong = {.since_ns = 1};
	const struct service_failing right = {.attempts = 1, .since_ns = 1};
	assert_int_equal(backup_slips_add(&slips, 1, &timeless, 1), 0);
	assert_int_equal(slips.count, 0);
	assert_int_equal(backup_slips_add(&slips, 1, &wrong, 1), -EBADMSG);
	image[0] = SERVICE_SLIP_SIZE;
	const struct backup_chunk cut = {.data = image, .size = SERVICE_SLIP_SIZE, .reader = 1};
	assert_int_equal(backup_slips_take(&slips, &cut), -EBADMSG);
	slips.count = BACKUP_SLIPS_MAX - 1;
	assert_int_equal(backup_slips_add(&slips, 1, &right, 1), 0);
	assert_int_equal(backup_slips_add(&slips, 1, &right, 1), -EOVERFLOW);
	backup_slips_finish(&slips);
}

/* ---- Marks ---- */

static size_t encode(size_t log_count, const struct service_reader_mark *marks, size_t mark_count)
{
	const struct cluster_saved saved = {.entry = 1,
	                                    .logs = logs,
	                                    .log_count = log_count,
	                                    .readers = readers,
	                                    .reader_count = 2,
	                                    .marks = marks,
	                                    .mark_count = mark_count};
	const int size = cluster_saved_encode(&saved, image);
	assert_true(size > 0);
	return (size_t)size;
}

static int level_with_marks(void *arg, const struct cluster_saved *saved)
{
	assert_int_equal(saved->mark_count, *(size_t *)arg);
	return (int)saved->level;
}

static int level_of(const struct service_reader_mark *marks, size_t count, size_t left)
{
	return cluster_saved_decode(image, encode(1, marks, count), level_with_marks, &left);
}

static void only_too_many_marks_or_due_times_need_the_level_of_agendas(void **state)
{
	static struct service_reader_mark marks[2 * SERVICE_ALL_MARKS_MAX];
	const size_t all = sizeof marks / sizeof *marks;
	for (size_t i = 0; i < all; i++)
		marks[i] = (struct service_reader_mark){1, {21 + 2 * i, 1}};
	logs->next_offset = 1000000;
	assert_int_equal(level_of(marks, SERVICE_MARKS_MAX - 1, SERVICE_MARKS_MAX - 1), SERVICE_QUEUE_LEVEL);
	assert_int_equal(level_of(marks, SERVICE_MARKS_MAX, SERVICE_MARKS_MAX), SERVICE_AGENDA_LEVEL);
	assert_int_equal(level_of(marks, all, all), SERVICE_AGENDA_LEVEL);
	marks[1].mark.offset--; /* as when a range has grown between two pages */
	assert_int_equal(level_of(marks, SERVICE_MARKS_MAX, SERVICE_MARKS_MAX - 1), SERVICE_QUEUE_LEVEL);
	assert_int_equal(level_of(marks, 0, 0), 2);
	logs->has_due = true;
	assert_int_equal(level_of(marks, 0, 0), SERVICE_AGENDA_LEVEL);
}

/* ---- In a restore ---- */

static struct cluster_restore *load(size_t size)
{
	const struct cluster_restore_options options = {.disk = log_disk_posix(), .data = "data", .name = "n1"};
	struct cluster_restore *restore;
	assert_int_equal(cluster_restore_open(&restore, &options, NULL), 0);
	assert_int_equal(cluster_restore_load(restore, image, size, true, 0, NULL), 0);
	return restore;
}

static int add_slip(struct cluster_restore *restore, uint32_t reader, uint64_t offset, struct log_span *place)
{
	const struct service_slip slip = {.offset = offset, .failures = 2, .reason = "why", .reason_size = 3};
	return cluster_restore_add_slip(restore, reader, &slip, place);
}

static void only_open_jobs_get_slips(void **state)
{
	static const struct service_reader_mark marks[] = {{1, {30, 5}}, {1, {40, 1, 3}}, {1, {41, 1, 2}}};
	struct cluster_restore *const restore = load(encode(1, marks, 3));
	struct log_span first, second, other;
	assert_int_equal(add_slip(restore, 3, 50, &first), -ENOENT);   /* no such reader */
	assert_int_equal(add_slip(restore, 2, 9, &first), -ENOENT);    /* trimmed */
	assert_int_equal(add_slip(restore, 1, 19, &first), -ENOENT);   /* below the place */
	assert_int_equal(add_slip(restore, 1, 34, &first), -ENOENT);   /* acknowledged */
	assert_int_equal(add_slip(restore, 1, 40, &first), -ENOENT);   /* it has failed again */
	assert_int_equal(add_slip(restore, 1, JOBS, &first), -ENOENT); /* not in the backup */
	assert_int_equal(add_slip(restore, 1, 35, &first), 0);
	assert_int_equal(add_slip(restore, 2, 35, &other), 0);
	assert_int_equal(add_slip(restore, 1, 41, &second), 0);
	assert_true(first.offset == 0 && first.position == 0 && other.offset == 0 && other.log != first.log);
	assert_true(second.log == first.log && second.offset == 1 && second.position == SERVICE_SLIP_SIZE + 3);
	cluster_restore_close(restore);
}

static void slips_past_the_limits_are_refused(void **state)
{
	struct log_span place;
	for (uint32_t id = 1; id < SERVICE_LOGS_MAX; id++) {
		logs[id].id = id;
		assert_true(snprintf(logs[id].name, sizeof logs[id].name, "m%05u", id) > 0);
	}
	logs->next_offset = 2 * (uint64_t)SERVICE_WAITING_MAX;
	struct cluster_restore *const restore = load(encode(SERVICE_LOGS_MAX, NULL, 0));
	assert_int_equal(add_slip(restore, 1, 20, &place), 0);
	assert_int_equal(add_slip(restore, 2, 20, &place), -ENOSPC);
	uint64_t count = 1;
	while (add_slip(restore, 1, 20 + count, &place) == 0)
		count++;
	assert_int_equal(count, SERVICE_WAITING_MAX);
	cluster_restore_close(restore);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(slips_come_back_whole_and_no_lost_chunk_goes_unseen),
		TEST(only_the_slips_of_the_named_readers_are_kept),
		TEST(what_is_no_slip_or_too_much_is_refused),
		TEST(only_too_many_marks_or_due_times_need_the_level_of_agendas),
		TEST(only_open_jobs_get_slips),
		TEST(slips_past_the_limits_are_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
