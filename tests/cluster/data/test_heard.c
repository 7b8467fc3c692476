/* When a leader was last heard: written now and then while there is one, on a libuv loop over a real file. */
#include "cluster/data/heard.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>
#include <uv.h>

#include "tests/disk/faulty.h"
#include "tests/log/fixture/folder.h"

#define LOOKS 20

static char folder[FOLDER_PATH_SIZE];
static uv_loop_t loop;
static struct faulty_disk *disk; /* counts the writes */
static struct heard *heard;

/* Whether there is a leader, and how often it was asked. */
static bool leader;
static unsigned looks;

static bool hears(void *arg)
{
	looks++;
	return leader;
}

static int set_up(void **state)
{
	folder_enter(folder);
	disk = faulty_disk_create(log_disk_posix());
	faulty_disk_fail(disk, FAULTY_WRITE, 0, 0, FAULTY_ONCE);
	looks = 0;
	assert_int_equal(uv_loop_init(&loop), 0);
	const struct heard_options options = {
		.disk = faulty_disk_door(disk), .data = ".", .look_ms = 1, .hears = hears};
	assert_int_equal(heard_create(&heard, &loop, &options), 0);
	return 0;
}

static int tear_down(void **state)
{
	heard_destroy(heard);
	assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
	assert_int_equal(uv_loop_close(&loop), 0);
	faulty_disk_destroy(disk);
	folder_leave(folder);
	return 0;
}

static void the_time_is_written_while_there_is_a_leader(void **state)
{
	leader = true;
	const uint64_t before = (uint64_t)time(NULL);
	uint64_t written = 0;
	while (written == 0) {
		uv_run(&loop, UV_RUN_ONCE);
		written = heard_load(log_disk_posix(), ".");
	}
	assert_in_range(written, before, (uint64_t)time(NULL));
	/* And not again until a minute is over. */
	for (unsigned i = 0; i < LOOKS; i++)
		uv_run(&loop, UV_RUN_ONCE);
	assert_int_equal(faulty_disk_count(disk), 1);
}

static void without_a_leader_nothing_is_written(void **state)
{
	leader = false;
	while (looks < LOOKS)
		uv_run(&loop, UV_RUN_ONCE);
	assert_int_equal(faulty_disk_count(disk), 0);
	assert_int_equal(heard_load(log_disk_posix(), "."), 0);
}

static void it_may_end_while_the_time_is_being_written(void **state)
{
	leader = true;
	while (looks == 0)
		uv_run(&loop, UV_RUN_ONCE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_time_is_written_while_there_is_a_leader, set_up, tear_down),
		cmocka_unit_test_setup_teardown(without_a_leader_nothing_is_written, set_up, tear_down),
		cmocka_unit_test_setup_teardown(it_may_end_while_the_time_is_being_written, set_up, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
