/* What the times of a data folder's files tell, with the times in the test's hands. */
#include "cluster/data/birth.h"
#include "tests/cluster/several_fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SECOND_NS UINT64_C(1000000000)
#define START_NS (1000 * SECOND_NS)
#define LATER_NS (9000 * SECOND_NS)

enum { VOTE, WITNESS, LOCK, STORE, FILES };
static struct log_stamps files[FILES];
static struct log_disk *disk;
static const char *data;
static uint64_t generation;

static int given_stamps(struct log_disk *door, const char *path, struct log_stamps *stamps)
{
	static const char *const names[FILES] = {"/vote", "/witness", "/lock", "1.store"};
	for (size_t i = 0; i < FILES; i++) {
		if (strstr(path, names[i]) != NULL) {
			*stamps = files[i];
			return 0;
		}
	}
	return -ENOENT;
}

static void note(void)
{
	assert_int_equal(birth_note(disk, data, generation, NULL), 0);
}

static void found(void)
{
	struct vote vote = {0};
	several_found(&several, 1);
	disk = several_cluster(&several, 0)->host->disk;
	data = several_cluster(&several, 0)->data;
	disk->stamps = given_stamps;
	for (size_t i = 0; i < FILES; i++)
		files[i] = (struct log_stamps){START_NS, START_NS, START_NS};
	assert_int_equal(vote_peek(&vote, disk, data, NULL), 0);
	generation = vote.cell.generation;
	note();
}

static bool is_copied(void)
{
	bool copied;
	assert_int_equal(birth_check(disk, data, &copied, NULL), 0);
	return copied;
}

static void sweep(uint64_t at_ns)
{
	for (size_t i = 0; i < FILES; i++)
		files[i].changed_ns = at_ns + i * SECOND_NS;
}

static void writing_and_changing_owners_make_no_copy(void **state)
{
	found();
	files[STORE].written_ns = files[STORE].changed_ns = START_NS + 100 * SECOND_NS;
	assert_false(is_copied());
	sweep(LATER_NS);
	assert_false(is_copied());
	/* A start writes the vote, and may leave the store alone. */
	files[VOTE].written_ns = files[VOTE].changed_ns;
	note();
	assert_false(is_copied());
}

static void nor_does_an_older_store_that_a_crash_leaves_as_the_last(void **state)
{
	found();
	sweep(LATER_NS);
	const struct log_stamps older = files[STORE];
	files[VOTE].written_ns = files[VOTE].changed_ns;
	files[STORE] = (struct log_stamps){2 * LATER_NS, 2 * LATER_NS, 2 * LATER_NS};
	note();
	files[STORE] = older;
	assert_false(is_copied());
}

static void an_earlier_change_of_owner_hides_no_copy(void **state)
{
	found();
	sweep(LATER_NS);
	files[STORE].changed_ns = 2 * LATER_NS;
	assert_true(is_copied());
}

static void a_copy_stays_one_until_that_is_noted(void **state)
{
	found();
	files[VOTE].changed_ns = LATER_NS;
	assert_true(is_copied());
	files[VOTE].written_ns = LATER_NS;
	assert_true(is_copied());
	note();
	assert_false(is_copied());
}

static void a_vote_from_before_the_last_start_is_a_copy(void **state)
{
	found();
	generation++;
	note();
	assert_false(is_copied());
	generation++;
	note();
	assert_true(is_copied());
}

static int failing_list(struct log_disk *door, const char *path, int (*cb)(const char *name, void *arg), void *arg)
{
	return -EIO;
}

static void a_folder_that_cannot_be_listed_is_not_taken_for_the_original(void **state)
{
	bool copied;
	found();
	const struct log_disk before = *disk;
	files[STORE].changed_ns = LATER_NS;
	disk->list = failing_list;
	assert_int_equal(birth_check(disk, data, &copied, NULL), -EIO);
	disk->list = before.list;
	assert_true(is_copied());
}

static void a_filesystem_without_times_has_no_copies(void **state)
{
	found();
	memset(files, 0, sizeof files);
	assert_false(is_copied());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(writing_and_changing_owners_make_no_copy),
		several_test(nor_does_an_older_store_that_a_crash_leaves_as_the_last),
		several_test(an_earlier_change_of_owner_hides_no_copy),
		several_test(a_copy_stays_one_until_that_is_noted),
		several_test(a_vote_from_before_the_last_start_is_a_copy),
		several_test(a_folder_that_cannot_be_listed_is_not_taken_for_the_original),
		several_test(a_filesystem_without_times_has_no_copies),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
