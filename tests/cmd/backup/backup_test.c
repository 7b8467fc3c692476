/* The folder of a backup: what it takes, what it refuses, and what damage does to it. */
#include "base/error/error.h"
#include "cmd/backup/backup_code.h"
#include "service/service.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define PACK "b/log/00000000000000000001.pack"

static char folder[FOLDER_PATH_SIZE];
static const struct service_log logs[] = {{.name = "log",
                                           .first_offset = 100,
                                           .next_offset = 100,
                                           .stream_begin = 1000,
                                           .stream_end = 1000,
                                           .retain_bytes = 77,
                                           .retain_ns = 88},
                                          {.id = 7, .name = "orders"}};
static const struct service_reader readers[] = {
	{1, 0, "behind", 101, .keep = true}, {2, 7, "ahead", 5}, {3, 8, "orphan"}};
static const struct service_setting settings[] = {{"acl", "p, ops, *, *\n", 13}, {"token/ci", "x", 1}};
static const struct cluster_saved saved = {.settings = settings, .setting_count = 2};

static int set_up(void **state)
{
	(void)state;
	folder_enter(folder);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	folder_leave(folder);
	return 0;
}

/* Offsets below 100 are those of orders. */
static int add(struct backup *backup, uint64_t offset, uint64_t entry, const char *text, struct clog_error *err)
{
	const uint32_t size = (uint32_t)strlen(text);
	const struct service_record record = {.offset = offset,
	                                      .entry = entry,
	                                      .term = 2 + entry / 10,
	                                      .time_ns = 100 * entry,
	                                      .size = size,
	                                      .crc32c = backup_checksum(text, size)};
	return backup_add(backup, offset < 100 ? 7 : 0, &record, text, err);
}

/* Three records in two entries, and one of another log between them. */
static void make(const char *path)
{
	struct backup backup;
	struct clog_error err = {0};
	assert_int_equal(backup_open(&backup, path, &err), 0);
	backup.state.logs[0] = logs[0];
	backup.state.logs[7] = logs[1];
	backup.state.readers = readers;
	backup.state.reader_count = 3;
	assert_int_equal(backup_begin(&backup, &saved, &err), 0);
	assert_int_equal(add(&backup, 100, 5, "one", &err), 0);
	assert_int_equal(add(&backup, 101, 5, "", &err), 0);
	assert_int_equal(add(&backup, 102, 9, "three", &err), 0);
	assert_int_equal(add(&backup, 0, 6, "order", &err), 0);
	assert_int_equal(backup_finish(&backup, &err), 0);
	backup_close(&backup);
}

static int print_record(void *arg, const struct fill_record *item, struct clog_error *err)
{
	const struct log_record *const record = &item->record;
	assert_int_equal(record->time_ns, 100 * record->entry);
	assert_int_equal(record->term, 2);
	fprintf(arg, "%u %d %d %d %.*s,", item->log, (int)record->offset, (int)item->position, (int)record->entry,
	        (int)record->size, (const char *)item->data);
	return 0;
}

static int expect_saved(void *arg, const struct cluster_saved *found)
{
	(void)arg;
	assert_int_equal(found->entry, 9);
	assert_int_equal(found->log_count, 2);
	assert_string_equal(found->logs[1].name, "orders");
	assert_int_equal(found->logs[0].stream_end, 1008);
	assert_int_equal(found->reader_count, 2);
	assert_true(found->readers[0].offset == 101 && found->readers[0].keep);
	assert_int_equal(found->readers[1].offset, 1);
	assert_int_equal(found->logs[0].retain_bytes, 77);
	assert_int_equal(found->logs[0].retain_ns, 88);
	assert_int_equal(found->setting_count, 2);
	for (size_t i = 0; i < 2; i++) {
		assert_string_equal(found->settings[i].key, settings[i].key);
		assert_int_equal(found->settings[i].size, settings[i].size);
		assert_memory_equal(found->settings[i].value, settings[i].value, settings[i].size);
	}
	return 0;
}

/* Reads a backup, which must be what make wrote, or fail. "-" is the file "stream". */
static int read_all(const char *path, struct clog_error *err)
{
	struct backup_reader reader;
	char text[256] = "";
	FILE *const file = fmemopen(text, sizeof text, "w");
	assert_true(path[0] != '-' || freopen("stream", "r", stdin) != NULL);
	int rc = backup_reader_open(&reader, path, err);
	if (rc == 0)
		rc = backup_reader_run(&reader, print_record, file, err);
	fclose(file);
	if (rc == 0) {
		assert_string_equal(text, "0 100 1000 5 one,0 101 1003 5 ,0 102 1003 9 three,7 0 0 6 order,");
		assert_int_equal(cluster_saved_decode(reader.state.data, reader.state.size, expect_saved, NULL), 0);
	}
	backup_reader_close(&reader);
	return rc;
}

static void records_and_settings_come_back_with_all_their_numbers(void **state)
{
	make("b");
	assert_int_equal(read_all("b", NULL), 0);
}

static void an_interrupted_run_leaves_the_backup_before_it_and_its_full_packs(void **state)
{
	static char large[LOG_RECORD_SIZE_MAX];
	struct backup backup;
	memset(large, 'x', sizeof large - 1);
	make("b");
	assert_int_equal(backup_open(&backup, "b", NULL), 0);
	for (uint64_t offset = 103; offset < 110; offset++)
		assert_int_equal(add(&backup, offset, offset, large, NULL), 0);
	backup_close(&backup);
	assert_int_equal(read_all("b", NULL), 0);
	assert_int_equal(backup_open(&backup, "b", NULL), 0);
	assert_int_equal(backup_reach(&backup, backup.state.logs), 108);
	backup_close(&backup);
}

static void a_later_backup_goes_on_where_the_last_one_ended(void **state)
{
	struct backup backup;
	struct fill_record last;
	struct clog_error err = {0};
	(void)state;
	make("b");
	assert_int_equal(backup_open(&backup, "b", &err), 0);
	assert_int_equal(backup.state.logs->next_offset, 103);
	assert_int_equal(backup_record(&backup, backup.state.logs, 102, &last, &err), 0);
	assert_int_equal(last.record.offset, 102);
	assert_int_equal(last.record.entry, 9);
	assert_int_equal(last.record.time_ns, 900);
	assert_int_equal(add(&backup, 103, 10, "four", &err), 0);
	assert_int_equal(backup_finish(&backup, &err), 0);
	backup_close(&backup);
	assert_int_equal(backup_open(&backup, "b", &err), 0);
	assert_int_equal(backup.state.logs->next_offset, 104);
	backup_close(&backup);
}

static void what_does_not_follow_or_fails_its_checksum_is_refused(void **state)
{
	struct backup backup;
	struct clog_error err = {0};
	const struct service_record wrong = {.offset = 103, .entry = 10, .term = 3, .size = 1, .crc32c = 1};
	(void)state;
	make("b");
	assert_int_equal(backup_open(&backup, "b", &err), 0);
	assert_int_equal(add(&backup, 104, 10, "x", &err), -EBADMSG);
	assert_int_equal(add(&backup, 102, 9, "x", &err), -EBADMSG);
	assert_int_equal(backup_add(&backup, 0, &wrong, "x", &err), -EBADMSG);
	assert_string_equal(err.text, "record 103 of the log 'log' is corrupt (checksum mismatch)");
	assert_int_equal(backup_finish(&backup, &err), 0);
	assert_int_equal(backup.state.logs->next_offset, 103);
	backup_close(&backup);
}

static void expect_refused(const char *path, int status, const char *part)
{
	struct backup backup;
	struct clog_error err = {0};
	assert_int_equal(backup_open(&backup, path, &err), status);
	assert_non_null(strstr(err.text, part));
	backup_close(&backup);
}

static void touch(const char *path)
{
	const int file = open(path, O_CREAT | O_WRONLY, 0600);
	assert_true(file >= 0);
	close(file);
}

static void folders_of_other_things_are_left_alone(void **state)
{
	struct backup backup;
	struct clog_error err = {0};
	(void)state;
	assert_int_equal(mkdir("other", 0700), 0);
	touch("other/letter");
	expect_refused("other", -ENOTEMPTY, "it contains 'letter'");
	assert_int_equal(access("other/log", F_OK), -1);
	make("member");
	touch("member/identity");
	expect_refused("member", -ENOTEMPTY, "a member's data folder");
	expect_refused("no/where", -ENOENT, "No such file");
	make("b");
	assert_int_equal(backup_open(&backup, "b", &err), 0);
	expect_refused("b", -EBUSY, "another 'clog backup'");
	backup_close(&backup);
}

/* Gives a file's bytes. */
static size_t load(const char *path, unsigned char *data, size_t size)
{
	FILE *const file = fopen(path, "rb");
	assert_non_null(file);
	size = fread(data, 1, size, file);
	fclose(file);
	return size;
}

static void store(const char *path, const unsigned char *data, size_t size)
{
	FILE *const file = fopen(path, "wb");
	assert_non_null(file);
	assert_int_equal(fwrite(data, 1, size, file), size);
	fclose(file);
}

static void flip_and_cut(const char *backup, const char *path, size_t step)
{
	static unsigned char data[4096];
	struct clog_error err = {0};
	const size_t size = load(path, data, sizeof data);
	for (size_t i = 0; i < size; i += step) {
		data[i] ^= 0x10;
		store(path, data, size);
		assert_int_equal(read_all(backup, &err), -EBADMSG);
		data[i] ^= 0x10;
	}
	for (size_t cut = 0; cut < size; cut += step) {
		store(path, data, cut);
		assert_int_equal(read_all(backup, &err), -EBADMSG);
	}
	store(path, data, size);
	assert_int_equal(read_all(backup, &err), 0);
}

static void no_changed_byte_of_the_settings_goes_unseen(void **state)
{
	make("b");
	assert_int_equal(unlink("b/" BACKUP_STATE_COPY), 0);
	flip_and_cut("b", "b/state", 1);
}

static void no_changed_byte_or_lost_chunk_of_a_stream_goes_unseen(void **state)
{
	static unsigned char data[4096];
	struct clog_error err = {0};
	struct backup_head plan, records;
	const int out = dup(STDOUT_FILENO), file = open("stream", O_CREAT | O_WRONLY, 0600);
	fflush(stdout);
	dup2(file, STDOUT_FILENO);
	make("-");
	dup2(out, STDOUT_FILENO);
	close(out);
	close(file);
	flip_and_cut("-", "stream", 13); /* its chunks are read as the state is */
	const size_t size = load("stream", data, sizeof data);
	memcpy(&plan, data, sizeof plan);
	const size_t at = sizeof plan + plan.size;
	memcpy(&records, data + at, sizeof records);
	const size_t lost = sizeof records + records.size;
	memmove(data + at, data + at + lost, size - at - lost);
	store("stream", data, size - lost);
	assert_int_equal(read_all("-", &err), -EBADMSG);
	assert_string_equal(err.text, "stdin: records of the log 'log' are missing");
}

static void a_damaged_record_is_an_error(void **state)
{
	static unsigned char data[16384];
	const char *const path = PACK;
	struct clog_error err = {0};
	(void)state;
	make("b");
	const size_t size = load(path, data, sizeof data);
	unsigned char *const record = memmem(data, size, "three", 5);
	assert_non_null(record);
	*record ^= 1;
	store(path, data, size);
	assert_int_equal(read_all("b", &err), -EBADMSG);
	assert_non_null(strstr(err.text, "record 100 of the log 'log': it is damaged"));
	assert_int_equal(unlink(path), 0);
	assert_int_equal(read_all("b", &err), -EBADMSG);
	assert_non_null(strstr(err.text, "record 100 of the log 'log': it is missing"));
}

static void small_packs_are_merged_around_damage(void **state)
{
	static unsigned char data[16384];
	char text[500] = ""; /* the smallest packs are merged first */
	struct backup backup;
	struct log_archive_stat stat;
	memset(text, 'x', sizeof text - 1);
	make("b");
	const size_t size = load(PACK, data, sizeof data);
	*(unsigned char *)memmem(data, size, "three", 5) ^= 1;
	store(PACK, data, size);
	for (uint64_t offset = 103; offset < 140; offset++) {
		assert_int_equal(backup_open(&backup, "b", NULL), 0);
		assert_int_equal(add(&backup, offset, offset, text, NULL), 0);
		assert_int_equal(backup_finish(&backup, NULL), 0);
		log_archive_stat(backup.fill.log, &stat);
		backup_close(&backup);
	}
	assert_true(stat.packs < 32);
	assert_int_equal(access(PACK, F_OK), 0);
}

static void one_of_a_newer_version_is_refused_as_such(void **state)
{
	static unsigned char data[4096];
	struct clog_error err = {0};
	(void)state;
	make("b");
	const size_t size = load("b/state", data, sizeof data);
	data[offsetof(struct backup_head, version)]++;
	const uint32_t checksum = backup_checksum(data, offsetof(struct backup_head, head_checksum));
	memcpy(data + offsetof(struct backup_head, head_checksum), &checksum, sizeof checksum);
	store("b/state", data, size);
	assert_int_equal(read_all("b", &err), -EPROTONOSUPPORT);
	assert_non_null(strstr(err.text, "written by a newer version of clog"));
}

static int decode_copy(struct service_bytes attributes, bool is_copy)
{
	unsigned char data[128];
	struct fill_record item = {.attributes = {attributes.data, attributes.size}, .is_copy = is_copy};
	const struct backup_chunk chunk = {.kind = BACKUP_RECORDS,
	                                   .data = data,
	                                   .size = backup_record_encode(&item, NULL, data),
	                                   .attributes = true};
	return backup_record_decode(&item, &chunk, &(size_t){0});
}

static void a_copy_of_a_kept_record_must_have_its_origin(void **state)
{
	unsigned char bytes[CLUSTER_ORIGIN_SIZE];
	const struct service_bytes origin = cluster_copy_encode(&(struct service_record){.offset = 7}, bytes);
	assert_int_equal(decode_copy(origin, true), 0);
	assert_int_equal(decode_copy(origin, false), -EBADMSG);
	assert_int_equal(decode_copy((struct service_bytes){bytes, origin.size - 1}, true), -EBADMSG);
	assert_int_equal(decode_copy((struct service_bytes){0}, true), -EBADMSG);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(records_and_settings_come_back_with_all_their_numbers),
		TEST(a_later_backup_goes_on_where_the_last_one_ended),
		TEST(what_does_not_follow_or_fails_its_checksum_is_refused),
		TEST(folders_of_other_things_are_left_alone),
		TEST(no_changed_byte_of_the_settings_goes_unseen),
		TEST(no_changed_byte_or_lost_chunk_of_a_stream_goes_unseen),
		TEST(an_interrupted_run_leaves_the_backup_before_it_and_its_full_packs),
		TEST(a_damaged_record_is_an_error),
		TEST(small_packs_are_merged_around_damage),
		TEST(a_copy_of_a_kept_record_must_have_its_origin),
		TEST(one_of_a_newer_version_is_refused_as_such),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
