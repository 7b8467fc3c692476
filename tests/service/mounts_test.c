/* The list of mounts that cannot lock for the cluster, and its reports. */
#include "base/buffer/buffer.h"
#include "service/mounts.h"
#include "service/service.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define MANY 1000U

static unsigned level;

static void state_op(struct service *service, struct service_state *state)
{
	*state = (struct service_state){.level = level};
}

static struct service member = {.ops = &(const struct service_ops){.state = state_op}};

static const char *report(void)
{
	static char text[SERVICE_MOUNTS_REPORT_SIZE];
	const size_t size = service_mounts_report("n1", text);
	assert_int_equal(size, strlen(text));
	return text;
}

static void expect_gathered(const char *expected)
{
	struct buffer reports = {0};
	assert_int_equal(service_mounts_gather("n1", &reports), 0);
	assert_string_equal(reports.data, expected);
	buffer_finish(&reports);
}

static void a_sound_mount_is_listed_only_below_level_5(void **state)
{
	struct service_mount mounts[3] = {0};
	for (level = 4; level <= 5; level++)
		assert_int_equal(service_mount_add(&mounts[level - 4], &member, SERVICE_MOUNT_LOW_LEVEL, "a"), 0);
	assert_int_equal(service_mount_add(&mounts[2], &member, SERVICE_MOUNT_OLD_MOUNT, "b"), 0);
	assert_string_equal(report(), "old-mount: b (member n1)\nlow-level: a (member n1)\n");
	for (size_t i = 0; i < 3; i++)
		service_mount_remove(&mounts[i]);
	assert_string_equal(report(), "");
}

static void a_place_is_escaped_and_cut(void **state)
{
	struct service_mount mount = {0};
	char place[4 * SERVICE_MOUNT_PLACE_SIZE] = {0};
	assert_int_equal(service_mount_add(&mount, &member, SERVICE_MOUNT_OLD_MOUNT, "é\n\033[2J\xff"), 0);
	assert_string_equal(report(), "old-mount: é\\x0a\\x1b[2J\\xff (member n1)\n");
	service_mount_remove(&mount);
	memset(place, '\n', sizeof place - 1);
	assert_int_equal(service_mount_add(&mount, &member, SERVICE_MOUNT_OLD_MOUNT, place), 0);
	assert_in_range(strlen(mount.text), SERVICE_MOUNT_PLACE_SIZE - 4, SERVICE_MOUNT_PLACE_SIZE - 1);
	service_mount_remove(&mount);
}

static void a_full_report_counts_the_other_mounts_of_each_cause(void **state)
{
	static struct service_mount mounts[SERVICE_MOUNT_CAUSE_COUNT][MANY];
	level = 4;
	for (enum service_mount_cause cause = 0; cause < SERVICE_MOUNT_CAUSE_COUNT; cause++)
		for (size_t i = 0; i < MANY; i++)
			assert_int_equal(service_mount_add(&mounts[cause][i], &member, cause, "host:/mnt"), 0);
	unsigned named = 0;
	const char *rest = report();
	for (const char *const line = "old-mount: host:/mnt (member n1)\n"; strncmp(rest, line, strlen(line)) == 0;
	     named++)
		rest += strlen(line);
	char counts[256];
	(void)snprintf(counts, sizeof counts,
	               "old-mount: %u more mounts (member n1)\nold-client: 1000 more mounts (member n1)\n"
	               "low-level: 1000 more mounts (member n1)\n",
	               MANY - named);
	assert_in_range(named, 150, MANY - 1);
	assert_string_equal(rest, counts);
	for (enum service_mount_cause cause = 0; cause < SERVICE_MOUNT_CAUSE_COUNT; cause++)
		for (size_t i = 0; i < MANY; i++)
			service_mount_remove(&mounts[cause][i]);
}

static void another_members_report_is_bounded_and_not_passed_on(void **state)
{
	static char large[2 * SERVICE_MOUNTS_REPORT_SIZE] = "first\n";
	struct service_mount other = {0};
	const uint64_t changes = service_mounts_changes();
	assert_int_equal(service_mount_add_report(&other, "a\nb\n", 4), 0);
	expect_gathered("a\nb\n");
	assert_string_equal(report(), "");
	memset(large + strlen(large), 'x', sizeof large - strlen(large));
	large[sizeof large - 1] = '\n';
	assert_int_equal(service_mount_add_report(&other, large, sizeof large), 0);
	expect_gathered("first\n");
	assert_int_equal(service_mount_add_report(&other, NULL, 0), 0);
	expect_gathered("");
	assert_int_equal(service_mounts_changes(), changes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sound_mount_is_listed_only_below_level_5),
		cmocka_unit_test(a_place_is_escaped_and_cut),
		cmocka_unit_test(a_full_report_counts_the_other_mounts_of_each_cause),
		cmocka_unit_test(another_members_report_is_bounded_and_not_passed_on),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
