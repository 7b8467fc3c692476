#include "base/turn/turn.h"
#include "tests/fs/mounted.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static void it_is_all_records_joined(void **state)
{
	struct mounted *m = *state;
	fake_add(m->fake, "one\n", 4);
	fake_add(m->fake, "two", 3);
	fake_add(m->fake, "", 0);
	fake_add(m->fake, "three\n", 6);
	assert_text(m, "log/stream", "one\ntwothree\n");
}

static void it_is_empty_at_first(void **state)
{
	struct mounted *m = *state;
	assert_text(m, "log/stream", "");
}

static void its_size_is_true_and_grows_and_its_time_is_the_last_record_s(void **state)
{
	struct mounted *m = *state;
	struct stat attr;
	int fd = open_at(m, "log/stream", O_RDONLY);
	assert_int_equal(fstat(fd, &attr), 0);
	assert_int_equal(attr.st_size, 0);
	assert_true(attr.st_mtim.tv_sec == FAKE_START_NS / 1000000000);
	fake_add(m->fake, "four", 4);
	fake_add(m->fake, "five5", 5);
	assert_int_equal(fstat(fd, &attr), 0);
	assert_int_equal(attr.st_size, 9);
	assert_int_equal(attr.st_mode, S_IFREG | 0444);
	assert_true(attr.st_mtim.tv_sec == FAKE_TIME_NS / 1000000000 + 1);
	assert_int_equal(lseek(fd, 0, SEEK_END), 9);
	close(fd);
}

static void a_reader_at_the_end_gets_what_comes_later(void **state)
{
	struct mounted *m = *state;
	char text[16];
	fake_add(m->fake, "a", 1);
	int fd = open_at(m, "log/stream", O_RDONLY);
	assert_int_equal(read(fd, text, sizeof text), 1);
	assert_int_equal(read(fd, text, sizeof text), 0);
	fake_add(m->fake, "bc", 2);
	assert_int_equal(read(fd, text, sizeof text), 2);
	assert_memory_equal(text, "bc", 2);
	close(fd);
}

static void any_place_can_be_read(void **state)
{
	struct mounted *m = *state;
	char text[16];
	fake_add(m->fake, "0123456789", 10);
	int fd = open_at(m, "log/stream", O_RDONLY);
	assert_int_equal(pread(fd, text, 3, 4), 3);
	assert_memory_equal(text, "456", 3);
	assert_int_equal(pread(fd, text, 16, 8), 2);
	assert_int_equal(pread(fd, text, 16, 10), 0);
	assert_int_equal(pread(fd, text, 16, 1000), 0);
	assert_int_equal(pread(fd, text, 16, INT64_MAX - 100), 0);
	close(fd);
}

static void read_all_of(struct mounted *m, const char *data, size_t size)
{
	char *read_back = malloc(size + (1u << 20));
	assert_non_null(read_back);
	size_t have = 0;
	int fd = open_at(m, "log/stream", O_RDONLY);
	for (ssize_t got; (got = read(fd, read_back + have, 1u << 20)) > 0; have += (size_t)got)
		assert_true(got == 1 << 20 || have + (size_t)got == size); /* short only at the end */
	close(fd);
	assert_int_equal(have, size);
	assert_memory_equal(data, read_back, size);
	free(read_back);
}

static void a_read_is_filled_from_as_many_pieces_as_it_takes(void **state)
{
	struct mounted *m = *state;
	size_t size = (5u << 20) + 12345;
	char *data = malloc(size);
	assert_non_null(data);
	for (size_t i = 0; i < size; i++)
		data[i] = (char)(i * 2654435761u >> 9);
	for (size_t i = 0; i < size; i += 54321)
		fake_add(m->fake, data + i, (uint32_t)(size - i < 54321 ? size - i : 54321));
	read_all_of(m, data, size);
	m->fake->stream_step = 300007;
	read_all_of(m, data, size);
	m->fake->answers = FAKE_LATER;
	read_all_of(m, data, size);
	free(data);
}

static void a_trim_is_seen_by_who_opens_it_later_and_fails_who_reads_below_it(void **state)
{
	struct mounted *m = *state;
	struct stat before, after;
	char text[16];
	fake_add(m->fake, "aaa", 3);
	fake_add(m->fake, "bb", 2);
	int old = open_at(m, "log/stream", O_RDONLY);
	assert_int_equal(fstat(old, &before), 0);
	m->fake->first = 1;
	int new = open_at(m, "log/stream", O_RDONLY);
	assert_int_equal(fstat(new, &after), 0);
	assert_true(before.st_ino == after.st_ino);
	assert_int_equal(after.st_size, 2);
	assert_int_equal(read(new, text, sizeof text), 2);
	assert_memory_equal(text, "bb", 2);
	/* The old one does not shrink. */
	assert_int_equal(fstat(old, &after), 0);
	assert_int_equal(after.st_size, 5);
	assert_int_equal(ERRNO(read(old, text, sizeof text)), ESTALE);
	assert_int_equal(pread(old, text, sizeof text, 3), 2);
	assert_memory_equal(text, "bb", 2);
	close(old);
	close(new);
}

static void bytes_that_fail_their_checksum_are_an_io_error(void **state)
{
	struct mounted *m = *state;
	char text[16];
	fake_add(m->fake, "aaa", 3);
	int fd = open_at(m, "log/stream", O_RDONLY);
	m->fake->read_failure = -EIO;
	assert_int_equal(ERRNO(read(fd, text, sizeof text)), EIO);
	m->fake->read_failure = 0;
	m->fake->read_refusal = -EBADMSG;
	assert_int_equal(ERRNO(read(fd, text, sizeof text)), EIO);
	m->fake->read_refusal = 0;
	assert_int_equal(read(fd, text, sizeof text), 3);
	close(fd);
}

static void what_stands_before_an_error_is_given_first(void **state)
{
	struct mounted *m = *state;
	char text[16];
	fake_add(m->fake, "good", 4);
	fake_add(m->fake, "bad", 3);
	m->fake->stream_step = 4;
	m->fake->stream_bad = 4;
	int fd = open_at(m, "log/stream", O_RDONLY);
	assert_int_equal(read(fd, text, sizeof text), 4);
	assert_memory_equal(text, "good", 4);
	assert_int_equal(ERRNO(read(fd, text, sizeof text)), EIO);
	close(fd);
}

#define PIECE 65536

static char pieces[8][PIECE], piece[2 * PIECE];

/* Each piece is a record. Reads the first two, so that the third is read ahead. */
static int begin_pieces(struct mounted *m)
{
	for (size_t i = 0; i < sizeof pieces; i++)
		pieces[i / PIECE][i % PIECE] = (char)(i * 2654435761u >> 9);
	for (size_t i = 0; m->fake->count < 8; i++)
		fake_add(m->fake, pieces[i], PIECE);
	const int fd = open_at(m, "log/stream", O_RDONLY);
	struct stat attr;
	assert_int_equal(read(fd, piece, PIECE), PIECE);
	assert_int_equal(read(fd, piece, PIECE), PIECE);
	assert_int_equal(fstat(fd, &attr), 0); /* answered once that has begun */
	return fd;
}

static void expect_piece(int fd, size_t position, size_t size)
{
	assert_int_equal(pread(fd, piece, size, (off_t)position), size);
	assert_memory_equal(piece, (const char *)pieces + position, size);
}

static void a_large_read_that_continues_another_is_fetched_before_it_comes(void **state)
{
	struct mounted *m = *state;
	const int fd = begin_pieces(m);
	assert_int_equal(m->fake->reads, 3);
	expect_piece(fd, 2 * PIECE, PIECE - 1);
	expect_piece(fd, 3 * PIECE - 1, 2 * PIECE);
	m->fake->answers = FAKE_LATER;
	expect_piece(fd, 5 * PIECE - 1, PIECE + 1);
	expect_piece(fd, 6 * PIECE, PIECE);
	expect_piece(fd, 0, 100);
	close(fd);
}

static void what_was_read_ahead_is_gone_with_a_trim(void **state)
{
	struct mounted *m = *state;
	const int fd = begin_pieces(m);
	m->fake->first = 3;
	assert_int_equal(ERRNO(read(fd, piece, PIECE)), ESTALE);
	close(fd);
}

static void an_error_of_reading_ahead_is_not_kept(void **state)
{
	struct mounted *m = *state;
	m->fake->stream_bad = 2 * PIECE;
	const int fd = begin_pieces(m);
	m->fake->stream_bad = 0;
	expect_piece(fd, 2 * PIECE, PIECE);
	close(fd);
}

static void more_readers_than_places_to_read_ahead_get_their_own_bytes(void **state)
{
	struct mounted *m = *state;
	const int fd = begin_pieces(m);
	m->fake->answers = FAKE_LATER;
	for (size_t reader = 0; reader < 20; reader++)
		for (size_t i = 0; i < 3; i++)
			expect_piece(fd, i * PIECE + reader, PIECE);
	close(fd);
}

#define CROWD 64

static const struct fake *timed_fake;

/* Each read of the service takes the background's least slice, and nothing else takes any time. */
static uint64_t clock_of_reads(void)
{
	return (uint64_t)timed_fake->reads * TURN_GLANCE_NS;
}

static uint64_t count_turns(struct mounted *m)
{
	static const char name[] = "\nclog_turns_total ";
	FILE *file = fopen(at(m, "status/metrics"), "re");
	char *page = NULL;
	size_t size = 0;
	assert_non_null(file);
	assert_true(getdelim(&page, &size, '\0', file) > 0);
	fclose(file);
	const char *line = strstr(page, name);
	assert_non_null(line);
	const uint64_t turns = strtoull(line + strlen(name), NULL, 10);
	free(page);
	return turns;
}

/* The reads wait in the kernel in the order of their pieces, so the next is always at hand, and is fetched ahead. */
static void a_read_that_uses_up_the_background_s_slice_ends_the_turn(void **state)
{
	struct mounted *m = *state;
	pid_t readers[CROWD];
	int status;
	timed_fake = m->fake;
	m->clock_ns = clock_of_reads;
	assert_int_equal(mounted_start(m, NULL), 0);
	for (size_t i = 0; i <= CROWD; i++)
		fake_add(m->fake, piece, PIECE);
	const int fd = open_at(m, "log/stream", O_RDONLY);
	const uint64_t before = count_turns(m);
	kill(m->server, SIGSTOP);
	assert_int_equal(waitpid(m->server, &status, WUNTRACED), m->server);
	for (size_t i = 0; i < CROWD; i++) {
		readers[i] = fork();
		assert_true(readers[i] >= 0);
		if (readers[i] == 0)
			_exit(pread(fd, piece, PIECE, (off_t)(i * PIECE)) != PIECE);
		await_sleep(readers[i]);
	}
	kill(m->server, SIGCONT);
	for (size_t i = 0; i < CROWD; i++) {
		assert_int_equal(waitpid(readers[i], &status, 0), readers[i]);
		assert_int_equal(status, 0);
	}
	assert_in_range(count_turns(m) - before, CROWD, UINT32_MAX);
	close(fd);
}

static void it_cannot_be_written(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(ERRNO(open(at(m, "log/stream"), O_WRONLY | O_APPEND)), EPERM);
	assert_int_equal(ERRNO(truncate(at(m, "log/stream"), 0)), EPERM);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, mounted_setup, mounted_teardown)
	const struct CMUnitTest tests[] = {
		TEST(it_is_all_records_joined),
		TEST(it_is_empty_at_first),
		TEST(its_size_is_true_and_grows_and_its_time_is_the_last_record_s),
		TEST(a_reader_at_the_end_gets_what_comes_later),
		TEST(any_place_can_be_read),
		TEST(a_read_is_filled_from_as_many_pieces_as_it_takes),
		TEST(a_trim_is_seen_by_who_opens_it_later_and_fails_who_reads_below_it),
		TEST(bytes_that_fail_their_checksum_are_an_io_error),
		TEST(what_stands_before_an_error_is_given_first),
		TEST(a_large_read_that_continues_another_is_fetched_before_it_comes),
		TEST(what_was_read_ahead_is_gone_with_a_trim),
		TEST(an_error_of_reading_ahead_is_not_kept),
		TEST(more_readers_than_places_to_read_ahead_get_their_own_bytes),
		cmocka_unit_test_setup_teardown(a_read_that_uses_up_the_background_s_slice_ends_the_turn,
		                                mounted_setup_unmounted, mounted_teardown),
		TEST(it_cannot_be_written),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
