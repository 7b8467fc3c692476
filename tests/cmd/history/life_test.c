#include "base/error/error.h"
#include "cmd/history/life.h"
#include "tests/log/fixture/folder.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define SECOND_NS UINT64_C(1000000000)
#define MARCH_NS (1772323200 * SECOND_NS)
#define APRIL_NS (MARCH_NS + 31 * HISTORY_FILE_DAY_NS)

static char folder[FOLDER_PATH_SIZE];
static struct place place;
static struct place_ops counting;
static struct life life;
static struct clog_error err;
static unsigned listings;

static int count_listing(const struct place *own, const char *path, place_entry_cb cb, void *arg,
                         struct clog_error *error)
{
	listings++;
	return place_folder.list(own, path, cb, arg, error);
}

static int set_up(void **state)
{
	folder_enter(folder);
	assert_int_equal(place_open(&place, ".", PLACE_READING, &err), 0);
	counting = (struct place_ops){.list = count_listing};
	place.ops = &counting;
	life_init(&life, &place, "orders", (struct life_id){7, 1});
	return 0;
}

static int tear_down(void **state)
{
	life_finish(&life);
	place_close(&place);
	folder_leave(folder);
	return 0;
}

static void create(char *path)
{
	for (char *slash = path; (slash = strchr(slash, '/')) != NULL; *slash++ = '/') {
		*slash = '\0';
		mkdir(path, 0700);
	}
	assert_int_equal(close(creat(path, 0600)), 0);
}

/* Names a file, and creates it if it `lands`. Returns the offset of its subfolder. */
static uint64_t add(uint64_t offset, uint32_t count, uint64_t time_ns, bool lands)
{
	char path[PLACE_PATH_SIZE];
	struct life_file file;
	assert_int_equal(life_add(&life, &(struct history_head){.offset = offset, .count = count, .time_ns = time_ns},
	                          &file, &err),
	                 0);
	life_path(&life, &file, path);
	if (lands)
		create(path);
	return file.folder.offset;
}

static void expect(uint64_t offset, size_t skip, uint64_t first, uint64_t end)
{
	struct life_file file;
	assert_int_equal(life_find(&life, offset, skip, &file, &err), LIFE_FOUND);
	assert_true(file.start.offset == first && file.end == end);
}

static void two_listings_find_any_offset_or_time(void **state)
{
	struct life_file file;
	for (uint64_t i = 0; i < 2100; i++)
		assert_int_equal(add(10 * i, 10, MARCH_NS + i * SECOND_NS, true), i / 1000 * 10000);
	for (uint64_t i = 0; i < 2100; i += 111) {
		life_forget(&life);
		listings = 0;
		expect(10 * i + 9, 0, 10 * i, 10 * i + 10);
		life_forget(&life);
		assert_int_equal(life_before(&life, MARCH_NS + (i + 1) * SECOND_NS, &file, &err), LIFE_FOUND);
		assert_true(file.start.offset == 10 * i && listings == 4);
	}
	assert_int_equal(life_before(&life, MARCH_NS + SECOND_NS - 1, &file, &err), LIFE_NONE);
	assert_int_equal(life_find(&life, 21000, 0, &file, &err), LIFE_NONE);
}

static void a_repeated_run_chooses_the_same_subfolders(void **state)
{
	const uint64_t times_ns[] = {MARCH_NS, APRIL_NS - 1, APRIL_NS, APRIL_NS + 1}, folders[] = {0, 0, 2, 2};
	for (unsigned landed = 0; landed < 16; landed++) {
		life_finish(&life);
		life_init(&life, &place, "orders", (struct life_id){7, landed});
		for (uint64_t i = 0; i < 4; i++)
			assert_int_equal(add(i, 1, times_ns[i], landed >> i & 1), folders[i]);
		life_forget(&life);
		for (uint64_t i = 0; i < 4; i++)
			if (!(landed >> i & 1))
				assert_int_equal(add(i, 1, times_ns[i], true), folders[i]);
		life_forget(&life);
		for (uint64_t i = 0; i < 4; i++)
			expect(i, 0, i, i + 1);
	}
}

static void overlapping_files_are_all_found_and_a_gap_gives_the_next(void **state)
{
	add(5, 10, MARCH_NS, true);
	add(5, 3, MARCH_NS, true);
	add(7, 2, MARCH_NS, true);
	add(20, 1, APRIL_NS, true);
	life_forget(&life);
	expect(0, 0, 5, 8);
	expect(7, 0, 7, 9);
	expect(7, 1, 5, 15);
	expect(7, 2, 5, 8);
	expect(7, 3, 20, 21);
	expect(9, 0, 5, 15);
	expect(15, 0, 20, 21);
}

#define SUBFOLDER "orders/7-1/00000000000000000000.2026-03-01T000000Z/"

static void other_names_and_empty_subfolders_are_ignored(void **state)
{
	char names[][PLACE_PATH_SIZE] = {
		SUBFOLDER "00000000000000000003-00000000000000000002.2026-03-01T000000Z.zst",
		SUBFOLDER "00000000000000000003-99999999999999999999.2026-03-01T000000Z.zst",
		SUBFOLDER "00000000000000000003-00000000000000000004.2026-03-01T000000Z.zst.partial",
		SUBFOLDER "00000000000000000003-00000000000000000004.2026-03-01T000000Z.zst/file",
		SUBFOLDER "3-4.2026-03-01T000000Z.zst",
		"orders/7-1/00000000000000000009.2026-04-01T000000Z/notes",
		"orders/7-1/notes"};
	struct life_file file;
	size_t position[2] = {0};
	add(0, 3, MARCH_NS, true);
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		create(names[i]);
	life_forget(&life);
	assert_int_equal(life_before(&life, UINT64_MAX, &file, &err), LIFE_FOUND);
	assert_int_equal(file.end, 3);
	assert_int_equal(life_next(&life, position, &file, &err), LIFE_FOUND);
	assert_int_equal(life_next(&life, position, &file, &err), LIFE_NONE);
}

static void a_place_that_is_only_named_like_a_life_is_none(void **state)
{
	char file[] = "2026-12/orders/7-1/notes";
	struct place other;
	struct life found;
	create(file);
	add(0, 1, MARCH_NS, true);
	assert_int_equal(place_open(&other, "2026-12", PLACE_READING, &err), 0);
	assert_int_equal(life_init_folder(&found, &other, &err), LIFE_NONE);
	place_close(&other);
	assert_int_equal(place_open(&other, "orders/7-1/.", PLACE_READING, &err), 0);
	assert_int_equal(life_init_folder(&found, &other, &err), LIFE_FOUND);
	assert_true(found.id.cluster == 7 && found.id.log == 1 && strcmp(found.log, "orders") == 0);
	life_finish(&found);
	place_close(&other);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {TEST(two_listings_find_any_offset_or_time),
	                                   TEST(a_repeated_run_chooses_the_same_subfolders),
	                                   TEST(overlapping_files_are_all_found_and_a_gap_gives_the_next),
	                                   TEST(other_names_and_empty_subfolders_are_ignored),
	                                   TEST(a_place_that_is_only_named_like_a_life_is_none)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
