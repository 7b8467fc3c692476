/* The rosters of consumer groups: their limits, and how a member finds them in its log. */
#include "service/readers/rosters.h"
#include "tests/cluster/many.h"

static char large[SERVICE_ROSTER_SIZE_MAX + 1];

static void found(size_t count, uint32_t segment_size)
{
	several.options.groups = true;
	several.options.segment_size = segment_size;
	several_found(&several, count);
}

/* Returns the row's status. */
static int store(size_t at, const char *name, uint32_t size)
{
	struct service_roster row = {name, large, size};
	assert_int_equal(MANY(at, ROSTERS, .rosters = {&row, 1, several_cluster(&several, at)->term}), 0);
	return row.status;
}

/* 0 if there is none. */
static uint32_t size_at(size_t at, const char *name)
{
	struct service_roster roster;
	for (uint32_t i = 0; service_roster(many_service(at), i, &roster); i++)
		if (strcmp(roster.name, name) == 0)
			return roster.size;
	return 0;
}

static void restart(size_t at)
{
	several_kill(&several, at);
	several_open(&several, at);
	several_lead(&several);
}

/* Appends until that member begins a new segment. */
static void fill_segment(size_t at)
{
	struct log_stat before, now;
	several_agree(&several);
	log_stat(several_cluster(&several, at)->log, &before);
	do {
		several_fill(&several, 0, 1, 1000);
		several_agree(&several);
		log_stat(several_cluster(&several, at)->log, &now);
	} while (now.segments == before.segments);
}

static void a_roster_beyond_a_limit_is_refused_and_the_old_one_goes(void **state)
{
	static char names[SERVICE_ROSTERS_MAX][8];
	static struct service_roster rows[SERVICE_ROSTERS_MAX];
	found(1, 16u << 20);
	assert_int_equal(store(0, "g", 1) | store(0, "g", SERVICE_ROSTER_SIZE_MAX), 0);
	assert_int_equal(store(0, "g", SERVICE_ROSTER_SIZE_MAX + 1), -EMSGSIZE);
	assert_int_equal(size_at(0, "g"), 0);
	assert_int_equal(store(0, ".g", 1), -EINVAL);
	const uint32_t large_count = SERVICE_ROSTERS_SIZE_MAX / SERVICE_ROSTER_SIZE_MAX - 1;
	for (uint32_t i = 0; i < SERVICE_ROSTERS_MAX; i++) {
		snprintf(names[i], sizeof names[i], "%u", i);
		rows[i] = (struct service_roster){names[i], large, i < large_count ? SERVICE_ROSTER_SIZE_MAX : 1};
	}
	assert_int_equal(MANY(0, ROSTERS, .rosters = {rows, SERVICE_ROSTERS_MAX, several_cluster(&several, 0)->term}),
	                 0);
	assert_int_equal(store(0, names[large_count], SERVICE_ROSTER_SIZE_MAX), -EMSGSIZE);
	assert_int_equal(store(0, names[large_count], 1), 0);
	assert_int_equal(store(0, "g", 1), -EMSGSIZE);
	restart(0);
	assert_int_equal(size_at(0, "0"), SERVICE_ROSTER_SIZE_MAX);
	assert_int_equal(size_at(0, names[SERVICE_ROSTERS_MAX - 1]), 1);
}

static void a_start_finds_a_roster_behind_more_bytes_than_it_searches(void **state)
{
	found(1, 2 * GROUPS_SEARCH_SIZE);
	store(0, "g", 1);
	several_fill(&several, 0, GROUPS_SEARCH_SIZE / 500000 + 3, 500000);
	restart(0);
	assert_int_equal(size_at(0, "g"), 1);
}

static void a_roster_that_is_larger_than_a_segment_is_not_written_again_and_again(void **state)
{
	found(1, LOG_SEGMENT_SIZE_MIN);
	store(0, "g", 2 * LOG_SEGMENT_SIZE_MIN);
	store(0, "h", 2 * LOG_SEGMENT_SIZE_MIN);
	several_fill(&several, 0, 100, 4000);
	several_pass(&several, 1000);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	store(0, "g", 2 * LOG_SEGMENT_SIZE_MIN);
	several_pass(&several, 10000);
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry);
}

static void a_member_that_installs_a_base_gets_the_rosters(void **state)
{
	struct log_tail base;
	found(3, LOG_SEGMENT_SIZE_MIN);
	several_kill(&several, 2);
	store(0, "g", 7);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	several_fill(&several, 0, 40, 4000);
	assert_int_equal(several_trim(&several, 0, 40), 0);
	several_pass(&several, 1000);
	log_base(several_cluster(&several, 0)->log, &base);
	assert_true(base.entry > entry);
	several_open(&several, 2);
	several_agree(&several);
	several_elect(&several, 2);
	assert_int_equal(size_at(2, "g"), 7);
}

static void a_follower_keeps_the_segment_of_a_roster_until_the_leader_writes_it_again(void **state)
{
	struct log_tail base;
	found(3, 16 * LOG_SEGMENT_SIZE_MIN);
	several.options.segment_size = LOG_SEGMENT_SIZE_MIN;
	restart(1);
	several_fill(&several, 0, 160, 4000);
	store(0, "g", 7);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	several_fill(&several, 0, 10, 4000);
	assert_int_equal(several_trim(&several, 0, 170), 0);
	several_pass(&several, 1000);
	restart(1);
	assert_int_equal(size_at(1, "g"), 7);
	several_fill(&several, 0, 80, 4000);
	several_pass(&several, 1000);
	log_base(several_cluster(&several, 1)->log, &base);
	assert_true(base.entry > entry);
}

static void a_rotten_note_costs_only_rosters_and_brings_no_old_one_back(void **state)
{
	found(1, LOG_SEGMENT_SIZE_MIN);
	store(0, "g", 1);
	snprintf(large, sizeof large, "the members");
	store(0, "g", 20);
	store(0, "h", 1);
	several_fill(&several, 0, 3, 10);
	several_pass(&several, 100);
	many_rot(0, ".store", large, 0);
	restart(0);
	assert_int_equal(size_at(0, "g"), 0);
	assert_int_equal(size_at(0, "h"), 1);
	assert_false(several_cluster(&several, 0)->machine_broken);
	assert_int_equal(store(0, "g", 2), 0);
}

static void a_roster_keeps_no_damaged_segment_that_the_others_have_deleted(void **state)
{
	const struct log_damage *damage;
	found(3, LOG_SEGMENT_SIZE_MIN);
	several.options.segment_size = 4 * LOG_SEGMENT_SIZE_MIN;
	restart(1);
	struct cluster *follower = several_cluster(&several, 1);
	/* Its segments are larger, so it gets one with both the damage and the roster. */
	fill_segment(1);
	fill_segment(1);
	several_append(&several, 0, "this will rot");
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	fill_segment(0);
	store(0, "g", 2 * LOG_SEGMENT_SIZE_MIN); /* too large to be written again soon */
	fill_segment(1);
	assert_int_equal(several_trim(&several, 0, several_end(&several, 0)), 0);
	several_pass(&several, 1000);
	many_rot(1, ".store", "this will rot", 0);
	mend_suspect(follower, entry);
	several_pass(&several, 5000);
	assert_int_equal(follower->storage.reclaim.given_up, entry);
	assert_int_equal(log_damage(follower->log, &damage), 0);
	assert_int_equal(size_at(1, "g"), 2 * LOG_SEGMENT_SIZE_MIN);
}

/* Such a leader writes what an older version does: a plain barrier. */
static void a_leader_without_the_rosters_ends_them_for_all(void **state)
{
	found(3, LOG_SEGMENT_SIZE_MIN);
	store(0, "g", 1);
	several_agree(&several);
	several.options.groups = false;
	restart(1);
	several_agree(&several);
	several_elect(&several, 1);
	several_agree(&several);
	assert_int_equal(size_at(0, "g"), 0);
	several.options.groups = true;
	restart(2);
	assert_int_equal(size_at(2, "g"), 0);
}

static void a_roster_goes_when_its_note_is_cut(void **state)
{
	static struct service_roster row = {"g", large, 9};
	static struct told told = {.command = {.kind = SERVICE_ROSTERS, .rosters = {&row, 1}}};
	found(3, LOG_SEGMENT_SIZE_MIN);
	store(0, "g", 1);
	several_agree(&several);
	several_isolate(&several, 0, true);
	told.command.rosters.term = several_cluster(&several, 0)->term;
	several_tell(&several, 0, &told);
	several_pass(&several, 3000);
	several_isolate(&several, 0, false);
	several_agree(&several);
	several_elect(&several, 0);
	assert_int_equal(size_at(0, "g"), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_roster_beyond_a_limit_is_refused_and_the_old_one_goes),
		several_test(a_start_finds_a_roster_behind_more_bytes_than_it_searches),
		several_test(a_roster_that_is_larger_than_a_segment_is_not_written_again_and_again),
		several_test(a_member_that_installs_a_base_gets_the_rosters),
		several_test(a_follower_keeps_the_segment_of_a_roster_until_the_leader_writes_it_again),
		several_test(a_rotten_note_costs_only_rosters_and_brings_no_old_one_back),
		several_test(a_roster_keeps_no_damaged_segment_that_the_others_have_deleted),
		several_test(a_leader_without_the_rosters_ends_them_for_all),
		several_test(a_roster_goes_when_its_note_is_cut),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
