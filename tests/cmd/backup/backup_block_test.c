/* Blocks that go into a stream: any block that log_block_decode accepts must fit the stream's chunks. */
#include "base/buffer/buffer.h"
#include "cmd/backup/backup_code.h"
#include "cmd/tool/ranges.h"
#include "tests/disk/dice.h"
#include "tests/log/fixture/folder.h"

#include <endian.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#define RECORD_SIZE 4092U
#define STAMPED (1U << 31) /* in a record's size: its entry, term and time follow */
#define STAMP_SIZE 24U
#define COUNT_MAX 4095U /* of such records in a block, whose size has 24 bits */

static char folder[FOLDER_PATH_SIZE];
static unsigned char bytes[LOG_BLOCK_HEAD_SIZE + STAMP_SIZE + COUNT_MAX * (4 + RECORD_SIZE)];

static int set_up(void **state)
{
	folder_enter(folder);
	return 0;
}

static int tear_down(void **state)
{
	folder_leave(folder);
	return 0;
}

/* The records cannot be compressed, and all belong to one entry. */
static void make_block(struct ranges_block *block, uint32_t count)
{
	const uint64_t stamp[] = {htole64(1), htole64(1), htole64(1)};
	unsigned char *const stored = bytes + LOG_BLOCK_HEAD_SIZE, *at = stored;
	struct dice dice;
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t word = htole32(RECORD_SIZE | (i == 0 ? STAMPED : 0));
		at = mempcpy(mempcpy(at, &word, sizeof word), stamp, i == 0 ? sizeof stamp : 0);
		dice_init(&dice, i);
		dice_fill(&dice, at, RECORD_SIZE);
		at += RECORD_SIZE;
	}
	const uint32_t size = (uint32_t)(at - stored), checksum = backup_checksum(stored, size);
	log_block_encode(&(struct log_block){.count = count,
	                                     .stream_size = count * RECORD_SIZE,
	                                     .size = size,
	                                     .plain_size = size,
	                                     .checksum = checksum,
	                                     .plain_checksum = checksum},
	                 bytes);
	block->stored = stored;
	assert_int_equal(log_block_decode(&block->head, bytes, (size_t)(at - bytes)), 0);
	assert_int_equal(log_block_open(&block->cursor, &block->head, stored, &(struct buffer){0}), 0);
}

static void write_stream(uint32_t count)
{
	struct ranges_block block;
	struct backup backup;
	make_block(&block, count);
	const int out = dup(STDOUT_FILENO), file = open("stream", O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
	assert_int_equal(fflush(stdout), 0);
	dup2(file, STDOUT_FILENO);
	int rc = backup_open(&backup, "-", NULL);
	backup.state.logs[0] = (struct service_log){.name = "log"};
	rc = rc == 0 ? backup_begin(&backup, NULL, NULL) : rc;
	backup.state.compresses = true;
	rc = rc == 0 ? backup_add_block(&backup, 0, &block, count, 1, NULL) : rc;
	const size_t waiting = backup.chunk_size;
	rc = rc == 0 ? backup_finish(&backup, NULL) : rc;
	backup_close(&backup);
	dup2(out, STDOUT_FILENO);
	close(out);
	close(file);
	assert_int_equal(rc, 0);
	assert_in_range(waiting, 0, BACKUP_CHUNK_SIZE_MAX / 2); /* the compressed copy goes behind it */
}

/* arg counts the records. */
static int expect_record(void *arg, const struct fill_record *item, struct clog_error *err)
{
	unsigned char expected[RECORD_SIZE];
	struct dice dice;
	dice_init(&dice, (*(uint32_t *)arg)++);
	dice_fill(&dice, expected, sizeof expected);
	assert_int_equal(item->record.size, sizeof expected);
	assert_memory_equal(item->data, expected, sizeof expected);
	return 0;
}

static void a_block_of_any_size_comes_back_from_a_stream(void **state)
{
	static const uint32_t counts[] = {1, 64, 1023, 1025, COUNT_MAX};
	for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
		struct backup_reader reader;
		uint32_t count = 0;
		write_stream(counts[i]);
		assert_non_null(freopen("stream", "r", stdin));
		assert_int_equal(backup_reader_open(&reader, "-", NULL), 0);
		assert_int_equal(backup_reader_run(&reader, expect_record, &count, NULL), 0);
		backup_reader_close(&reader);
		assert_int_equal(count, counts[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_block_of_any_size_comes_back_from_a_stream)};
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
