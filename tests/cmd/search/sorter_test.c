#include "base/error/error.h"
#include "cmd/search/sorter.h"
#include "cmd/tool/clog.h"
#include "service/service.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#define SMALL_MEMORY_SIZE 4096U

static const char *const logs[] = {"web", "db"};

/* The times repeat, and are in no order. */
static uint64_t time_of(uint64_t offset)
{
	return offset * 7919 % 101;
}

/* Adds records until one fails. Each has offset % 50 bytes, all of which are the offset's lowest byte. */
static int add(struct sorter *sorter, uint64_t count, struct clog_error *err)
{
	char data[50];
	int status = CLOG_OK;
	for (uint64_t offset = 0; offset < count && status == CLOG_OK; offset++) {
		const struct service_record record = {
			.offset = offset, .entry = offset / 3, .size = offset % 50, .attributes = {"abc", offset % 4}};
		memset(data, (int)(offset & 0xff), sizeof data);
		status = sorter_add(sorter, logs[offset % 2], time_of(offset), &record, data, err);
	}
	return status;
}

struct seen {
	uint64_t count, time_ns, offset;
};

static int check(void *arg, const char *log, uint64_t time_ns, const struct service_record *record, const void *data)
{
	struct seen *const seen = arg;
	assert_true(seen->count == 0 || time_ns > seen->time_ns ||
	            (time_ns == seen->time_ns && record->offset > seen->offset));
	assert_int_equal(time_ns, time_of(record->offset));
	assert_string_equal(log, logs[record->offset % 2]);
	assert_int_equal(record->size, record->offset % 50);
	for (uint32_t i = 0; i < record->size; i++)
		assert_int_equal(((const unsigned char *)data)[i], record->offset & 0xff);
	assert_int_equal(record->attributes.size, record->offset % 4);
	assert_true(memcmp(record->attributes.data, "abc", record->attributes.size) == 0);
	*seen = (struct seen){seen->count + 1, time_ns, record->offset};
	return CLOG_OK;
}

static void any_number_of_records_is_sorted_stably(void **state)
{
	for (uint64_t count = 0; count < 9000; count += count < 100 ? 1 : count) {
		struct sorter sorter = {.memory_size = SMALL_MEMORY_SIZE};
		struct seen seen = {0};
		assert_int_equal(add(&sorter, count, NULL), CLOG_OK);
		assert_true(count < 100 || sorter.run_count > 1);
		assert_int_equal(sorter_drain(&sorter, check, &seen, NULL), CLOG_OK);
		assert_int_equal(seen.count, count);
		sorter_finish(&sorter);
	}
}

static void assert_add_fails(const char *sentence)
{
	struct sorter sorter = {.memory_size = SMALL_MEMORY_SIZE};
	struct clog_error err = {0};
	assert_int_equal(add(&sorter, 100000, &err), CLOG_FAILED);
	assert_non_null(strstr(err.text, sentence));
	sorter_finish(&sorter);
}

static void too_many_runs_are_refused(void **state)
{
	assert_add_fails("too many records to sort");
}

static void a_missing_or_full_folder_is_named(void **state)
{
	struct rlimit before;
	setenv("TMPDIR", "/no/such/folder", 1);
	assert_add_fails("/no/such/folder: cannot sort in a temporary file: No such file");
	unsetenv("TMPDIR");
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	(void)signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){100, before.rlim_max}), 0);
	assert_add_fails("/tmp: cannot sort in a temporary file: File too large");
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
}

static int ignore(void *arg, const char *log, uint64_t time_ns, const struct service_record *record, const void *data)
{
	return CLOG_OK;
}

static void damage_to_any_byte_of_a_temporary_file_is_an_error(void **state)
{
	for (off_t position = 0; position < 300; position++) {
		struct sorter sorter = {.memory_size = SMALL_MEMORY_SIZE};
		struct clog_error err = {0};
		unsigned char byte;
		assert_int_equal(add(&sorter, 100, NULL), CLOG_OK);
		assert_int_equal(pread(fileno(sorter.runs[0]), &byte, 1, position), 1);
		byte ^= 1;
		assert_int_equal(pwrite(fileno(sorter.runs[0]), &byte, 1, position), 1);
		assert_int_equal(sorter_drain(&sorter, ignore, NULL, &err), CLOG_FAILED);
		assert_int_equal(err.code, -EIO);
		sorter_finish(&sorter);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_number_of_records_is_sorted_stably),
		cmocka_unit_test(too_many_runs_are_refused),
		cmocka_unit_test(a_missing_or_full_folder_is_named),
		cmocka_unit_test(damage_to_any_byte_of_a_temporary_file_is_an_error),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
