#include "fs/mount/keep.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

static int begin(void **state)
{
	struct keep *const keep = calloc(1, sizeof *keep);
	*state = keep;
	return keep == NULL ? -1 : keep_create(keep);
}

static int end(void **state)
{
	keep_close(*state);
	free(*state);
	return 0;
}

static uint32_t take(struct keep *keep)
{
	uint32_t number = UINT32_MAX;
	assert_int_equal(keep_take(keep, &number), 0);
	keep->files[number].type = 1;
	return number;
}

static void numbers_are_given_again_once_they_are_free(void **state)
{
	struct keep *const keep = *state;
	for (uint32_t i = 0; i < 10; i++)
		assert_int_equal(take(keep), i);
	keep->files[3].node = 7;
	keep_give(keep, 3);
	keep_give(keep, 5);
	assert_int_equal(take(keep), 5);
	assert_int_equal(take(keep), 3);
	assert_int_equal(keep->files[3].node, 0);
	assert_int_equal(take(keep), 10);
}

static void more_files_than_the_limit_are_refused(void **state)
{
	struct keep *const keep = *state;
	uint32_t number;
	for (uint32_t i = 0; i < KEEP_SLOTS_MAX; i++)
		take(keep);
	assert_int_equal(keep_take(keep, &number), -ENFILE);
	keep_give(keep, 17);
	assert_int_equal(take(keep), 17);
}

/* Checks that the next process finds a window, and whether the state has the layout that 0.5.0 knows. */
static void assert_layout(struct keep *keep, bool is_known, uint32_t window, uint64_t key)
{
	struct keep next;
	assert_int_equal(keep_open(&next, fcntl(keep->fd, F_DUPFD_CLOEXEC, 0)), 0);
	assert_int_equal(next.windows[window], key);
	assert_int_equal(next.high.used, keep->high.used);
	assert_int_equal(next.head->version, KEEP_VERSION | KEEP_WINDOWED | (is_known ? 0 : KEEP_EXTENDED));
	assert_int_equal(next.windows == (uint64_t *)(next.files + KEEP_FILES_MAX), is_known);
	assert_true(!is_known || next.head->file_end <= KEEP_FILES_MAX);
	keep_close(&next);
}

static void the_layout_changes_only_while_the_reserve_is_needed(void **state)
{
	struct keep *const keep = *state;
	uint32_t early, late;
	assert_int_equal(keep_window(keep, 1, &early), 0);
	for (uint32_t i = 0; i < KEEP_FILES_MAX; i++)
		take(keep);
	assert_layout(keep, true, early, 1);
	assert_int_equal(take(keep), KEEP_FILES_MAX);
	assert_int_equal(keep_window(keep, 2, &late), 0);
	assert_layout(keep, false, early, 1);
	for (uint32_t i = 0; i <= KEEP_TABLES_MAX; i++)
		keep_give(keep, i);
	keep_fit(keep);
	assert_layout(keep, false, late, 2);
	keep_give(keep, KEEP_FILES_MAX);
	assert_int_equal(take(keep), KEEP_TABLES_MAX);
	keep_fit(keep);
	assert_layout(keep, true, early, 1);
	assert_layout(keep, true, late, 2);
}

static void a_full_mount_can_save_its_tables(void **state)
{
	struct keep *const keep = *state;
	for (uint32_t i = 0; i < KEEP_FILES_MAX; i++)
		take(keep);
	keep_fit(keep);
	for (uint32_t i = 0; i < KEEP_TABLES_MAX; i++)
		assert_int_equal(keep_put(keep, KEEP_KEYS, "table", 5), 0);
}

static void another_process_finds_what_was_kept(void **state)
{
	struct keep *const keep = *state, next;
	uint64_t first, second;
	char *bytes;
	take(keep);
	const uint32_t number = take(keep);
	keep_give(keep, 0);
	keep->files[number].value = 42;
	assert_int_equal(keep_add(keep, "first", 5, &first), 0);
	assert_int_equal(keep_add(keep, "second", 6, &second), 0);
	assert_int_equal(keep_open(&next, fcntl(keep->fd, F_DUPFD_CLOEXEC, 0)), 0);
	assert_int_equal(next.files[number].value, 42);
	assert_int_equal(take(&next), 0);
	assert_int_equal(take(&next), 2);
	assert_int_equal(keep_read(&next, second, 6, &bytes), 0);
	assert_string_equal(bytes, "second");
	free(bytes);
	assert_int_equal(keep_read(&next, second, 7, &bytes), -EPROTO);
	assert_int_equal(keep_read(&next, 0, 5, &bytes), -EPROTO);
	assert_int_equal(keep_read(&next, first, UINT64_MAX, &bytes), -EPROTO);
	keep_clear(&next);
	assert_int_equal(keep_read(&next, first, 5, &bytes), -EPROTO);
	assert_int_equal(next.files[number].value, 42);
	keep_close(&next);
}

static void what_this_version_does_not_know_is_refused(void **state)
{
	struct keep *const keep = *state, next;
	const int fd = fcntl(keep->fd, F_DUPFD_CLOEXEC, 0), other = memfd_create("other", MFD_CLOEXEC);
	keep->head->version++;
	assert_int_equal(keep_open(&next, fd), -EPROTO);
	keep->head->version--;
	keep->head->file_end = KEEP_FILES_MAX + 1;
	assert_int_equal(keep_open(&next, fd), -EPROTO);
	keep->head->file_end = 0;
	memset(keep->head->path, 'a', sizeof keep->head->path);
	assert_int_equal(keep_open(&next, fd), -EPROTO);
	assert_int_equal(keep_open(&next, other), -EPROTO);
	assert_int_equal(close(other), 0);
	assert_int_equal(close(fd), 0); /* they are still the caller's */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(numbers_are_given_again_once_they_are_free, begin, end),
		cmocka_unit_test_setup_teardown(more_files_than_the_limit_are_refused, begin, end),
		cmocka_unit_test_setup_teardown(the_layout_changes_only_while_the_reserve_is_needed, begin, end),
		cmocka_unit_test_setup_teardown(a_full_mount_can_save_its_tables, begin, end),
		cmocka_unit_test_setup_teardown(another_process_finds_what_was_kept, begin, end),
		cmocka_unit_test_setup_teardown(what_this_version_does_not_know_is_refused, begin, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
