/* Each file of a data folder is damaged in turn, on one member and on three. */
#include "base/observe/metrics.h"
#include "tests/cluster/harm.h"

#define PASSES_MS 6000u /* for a whole pass, and the repairs that follow */
#define FRAMES 4096u    /* position of a store's first frame */

/* ---- Each file ---- */

static void damage_one(size_t count, const char *path, long position, bool stopped)
{
	const bool has_records = strstr(path, ".pack") != NULL || (strstr(path, ".store") != NULL && position > 1536);
	harm_note_records(0);
	harm_scrub_often(0);
	if (stopped)
		several_close(&several, 0);
	const bool flipped = harm_flip(0, path, position);
	if (stopped)
		several_open(&several, 0);
	if (!flipped)
		return;
	/* No read has to meet it. */
	several_pass(&several, PASSES_MS);
	several_lead(&several);
	const struct log_damage *damage;
	const bool seen = harm_audit(0) > 0, told = mend_damaged(harm_cluster(0));
	const bool damaged = told || log_damage(harm_cluster(0)->log, &damage) > 0;
	const unsigned lost = harm_count_lost(0);
	const unsigned most = strstr(path, ".pack") != NULL ? 12 : 1; /* a block, or a frame */
	if (damaged != seen || (damaged && (count > 1 || !has_records)) || lost > (told ? most : 0))
		fail_msg("%s at %ld, %s: damaged %d, found %d, %u lost", path, position,
		         stopped ? "stopped" : "running", damaged, seen, lost);
	harm_expect_appends(0);
	if (!damaged)
		return;
	harm_restart(0);
	assert_in_range(harm_count_lost(0), lost, most);
	harm_expect_appends(0);
	harm_expect_trimmed_away(0);
}

static void damage_each(size_t count, bool many)
{
	/* Heads, a cell's second slot, a frame's header, its items or runs, a block, a state, and trailers. */
	static const long positions[] = {20, 600, FRAMES + 20, FRAMES + 100, 200, -170, -1};
	static const char *const kinds[] = {"/identity", "/vote",       "/base",  ".store", ".index",
	                                    ".state",    "/checkpoint", "/scrub", ".pack"};
	struct harm_files files = {0};
	for (size_t i = 0; i == 0 || i < files.count; i++) {
		for (size_t k = 0; k < 2 * sizeof positions / sizeof positions[0]; k++) {
			/* Three take longer, and meet each position in one of the two ways. */
			if (count > 1 && (k + k / 2 + i) % 2 != 0)
				continue;
			harm_found(count, many);
			harm_scrub_often(0);
			several_pass(&several, HARM_PERIOD_MS + 200);
			harm_list(0, &files);
			for (size_t kind = 0; kind < sizeof kinds / sizeof kinds[0] - !many; kind++)
				harm_find(0, kinds[kind]);
			damage_one(count, files.paths[i], positions[k / 2], k % 2 != 0);
			harm_start_again();
		}
	}
}

static void on_one_member_each_damaged_file_costs_at_most_its_records(void **state)
{
	damage_each(1, false);
	damage_each(1, true);
}

static void on_three_members_each_damaged_file_is_repaired(void **state)
{
	damage_each(3, false);
	damage_each(3, true);
}

static void a_cell_that_has_lost_both_slots_is_saved_again(void **state)
{
	static const char *const names[] = {"/identity", "/vote", "/base"};
	harm_found(1, false);
	harm_note_records(0);
	for (size_t i = 0; i < 3; i++)
		assert_true(harm_flip(0, harm_find(0, names[i]), 20) && harm_flip(0, harm_find(0, names[i]), 532));
	harm_scrub_often(0);
	several_pass(&several, PASSES_MS);
	assert_false(mend_damaged(harm_cluster(0)));
	harm_restart(0);
	assert_int_equal(harm_count_lost(0), 0);
}

/* ---- The scrub ---- */

static void a_member_that_restarts_often_finishes_a_pass_and_then_rests(void **state)
{
	unsigned lives = 0;
	harm_found(1, true);
	for (; metrics_value(OBSERVE_SCRUB_SECONDS) == 0; lives++) {
		assert_true(lives < 30);
		several_kill(&several, 0);
		several_open(&several, 0);
		several_pass(&several, SCRUB_DELAY_MS + 2 * SCRUB_PAUSE_MS);
	}
	assert_true(lives > 2);
	const int64_t passed = metrics_value(OBSERVE_SCRUB_SECONDS);
	harm_restart(0);
	several_pass(&several, SCRUB_DELAY_MS + 1000);
	const int64_t bytes = metrics_value(OBSERVE_SCRUBBED_BYTES);
	several_pass(&several, 6 * SCRUB_DELAY_MS);
	assert_int_equal(metrics_value(OBSERVE_SCRUBBED_BYTES), bytes);
	assert_int_equal(metrics_value(OBSERVE_SCRUB_SECONDS), passed);
}

static void a_pass_that_could_not_read_a_file_does_not_count(void **state)
{
	harm_found(1, false);
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_OPEN, 1, -EACCES, FAULTY_ONWARD);
	harm_scrub_often(0);
	several_pass(&several, PASSES_MS);
	assert_int_equal(metrics_value(OBSERVE_SCRUB_SECONDS), 0);
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_OPEN, 0, 0, FAULTY_ONCE);
	several_pass(&several, PASSES_MS);
	assert_int_equal(harm_cluster(0)->failure, 0);
	assert_true(metrics_value(OBSERVE_SCRUB_SECONDS) > 0);
}

static void one_read_has_all_of_a_lost_pack_fetched(void **state)
{
	harm_found(3, true);
	many_fill(0, 0, 2, 100);
	harm_churn(20);
	several_pass(&several, SCRUB_DELAY_MS);
	harm_note_records(1);
	struct log_disk *disk = memory_disk_door(several_member(&several, 1)->memory);
	assert_int_equal(disk->remove(disk, harm_find(1, ".pack")), 0);
	assert_int_equal(many_read(1, &(struct service_read){SERVICE_RECORD, harm_quiet}), -EIO);
	several_pass(&several, 2500);
	assert_int_equal(harm_count_lost(1), 0);
	assert_int_equal(harm_audit(1), 0);
}

static void a_full_disk_is_repaired_too(void **state)
{
	harm_found(3, false);
	harm_note_records(1);
	struct memory_disk *memory = several_member(&several, 1)->memory;
	memory_disk_set_capacity(memory, (uint64_t)1 << 30);
	harm_restart(1);
	several_pass(&several, 1000);
	memory_disk_set_capacity(memory, memory_disk_used(memory));
	assert_true(harm_flip(1, harm_find(1, ".store"), FRAMES + 100));
	harm_scrub_often(1);
	several_pass(&several, PASSES_MS);
	assert_false(mend_damaged(harm_cluster(1)));
	assert_int_equal(harm_audit(1), 0);
}

static void a_store_that_was_deleted_under_a_member_is_fetched(void **state)
{
	harm_found(3, false);
	harm_note_records(1);
	struct log_disk *disk = memory_disk_door(several_member(&several, 1)->memory);
	assert_int_equal(disk->remove(disk, harm_find(1, ".store")), 0);
	harm_scrub_often(1);
	several_pass(&several, PASSES_MS);
	harm_restart(1);
	assert_int_equal(harm_count_lost(1), 0);
	assert_int_equal(harm_audit(1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(on_one_member_each_damaged_file_costs_at_most_its_records),
		several_test(on_three_members_each_damaged_file_is_repaired),
		several_test(a_cell_that_has_lost_both_slots_is_saved_again),
		several_test(a_member_that_restarts_often_finishes_a_pass_and_then_rests),
		several_test(a_pass_that_could_not_read_a_file_does_not_count),
		several_test(one_read_has_all_of_a_lost_pack_fetched),
		several_test(a_store_that_was_deleted_under_a_member_is_fetched),
		several_test(a_full_disk_is_repaired_too),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
