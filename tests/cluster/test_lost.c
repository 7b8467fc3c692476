/* What nobody can repair costs only the damaged records. */
#include "base/observe/metrics.h"
#include "tests/cluster/harm.h"

static void rot_record(bool many, const char *suffix, ptrdiff_t distance)
{
	struct sent sent;
	harm_found(1, many);
	many_send_text(0, &sent, harm_quiet, "precious");
	assert_int_equal(several_answer(&several, &sent), 0);
	if (strcmp(suffix, ".pack") == 0)
		harm_churn(30);
	many_fill(0, harm_quiet, 3, 20);
	harm_note_records(0);
	many_rot(0, suffix, "precious", distance);
}

static bool is_voter(struct several *all, void *arg)
{
	return several_role(all, 0, 1) == SERVICE_VOTER;
}

/* The new member gets all that the first one can read, and knows whether it lacks something. */
static void expect_join(void)
{
	const unsigned lost = harm_count_lost(0);
	several_open_at(&several, 1, 0);
	for (int i = 0; i < 30 && !is_voter(&several, NULL); i++)
		several_pass(&several, 1000);
	several_await_role(&several, 0, 1, SERVICE_VOTER);
	several_pass(&several, 3000);
	for (size_t at = 0; at < 2; at++) {
		assert_int_equal(harm_count_lost(at), lost);
		assert_int_equal(mend_damaged(harm_cluster(at)), lost > 0);
	}
	harm_expect_appends(1);
	harm_expect_trimmed_away(1);
	harm_start_again();
}

static void a_lost_record_does_not_block_a_join(void **state)
{
	for (int many = 0; many < 2; many++) {
		rot_record(many, ".store", 0);
		assert_int_equal(harm_count_lost(0), 1);
		expect_join();
	}
	rot_record(true, ".pack", 0);
	assert_in_range(harm_count_lost(0), 1, 20);
	expect_join();
}

static void a_lost_record_does_not_keep_its_segment(void **state)
{
	struct log_stat stat;
	rot_record(true, ".store", 0);
	harm_churn(80);
	log_stat(harm_cluster(0)->log, &stat);
	assert_in_range(stat.segments, 1, 5);
	assert_int_equal(harm_count_lost(0), 1);
	assert_true(mend_damaged(harm_cluster(0)));
}

static void corrupt_reads_are_all_counted_and_few_are_told(void **state)
{
	rot_record(false, ".store", 0);
	const int64_t before = metrics_value(OBSERVE_CORRUPT_READS);
	for (unsigned i = 0; i < 3 * SCRUB_READS_TOLD_MAX; i++)
		assert_int_equal(harm_count_lost(0), 1);
	assert_int_equal(metrics_value(OBSERVE_CORRUPT_READS) - before, 3 * SCRUB_READS_TOLD_MAX);
	assert_int_equal(harm_cluster(0)->scrub.told_reads, SCRUB_READS_TOLD_MAX);
	several_pass(&several, SCRUB_TELL_MS);
	harm_count_lost(0);
	assert_int_equal(harm_cluster(0)->scrub.told_reads, 1);
}

static void damage_to_trimmed_records_of_the_only_log_does_not_count(void **state)
{
	rot_record(false, ".store", 0);
	harm_restart(0);
	assert_true(mend_damaged(harm_cluster(0)));
	assert_int_equal(several_trim(&several, 0, many_log(0, 0).next_offset - 3), 0);
	assert_false(mend_damaged(harm_cluster(0)));
}

static void a_trim_that_finds_no_index_is_tried_again(void **state)
{
	several_found(&several, 1);
	several_fill(&several, 0, 100, 2000);
	several_pass(&several, 1000);
	harm_restart(0);
	memory_disk_fail_reads(several_member(&several, 0)->memory, "");
	assert_int_equal(several_trim(&several, 0, 52), 0);
	assert_int_equal(many_log(0, 0).first_offset, 0);
	memory_disk_fail_reads(several_member(&several, 0)->memory, NULL);
	harm_scrub_often(0);
	several_pass(&several, 3 * HARM_PERIOD_MS);
	assert_int_equal(many_log(0, 0).first_offset, 52);
}

static void a_damaged_last_segment_ends_early_if_the_others_have_archived_it(void **state)
{
	struct sent sent;
	several_found(&several, 2);
	harm_quiet = many_create(0, "quiet");
	const uint32_t busy = many_create(0, "busy");
	assert_int_equal(MANY(0, RETAIN, .log = busy, .retain.bytes = 4000), 0);
	several.options.segment_size *= 64;
	several_join(&several, 2);
	many_send_text(0, &sent, harm_quiet, "precious");
	assert_int_equal(several_answer(&several, &sent), 0);
	many_fill(0, busy, 200, 2000);
	several_pass(&several, 3000);
	many_rot(2, ".store", "precious", 0);
	harm_restart(2);
	several_pass(&several, 3 * FETCH_MS + SEVERAL_LONG_MS);
	assert_false(mend_damaged(harm_cluster(2)));
	many_expect_text(2, harm_quiet, 0, "precious");
}

static void the_checkpoint_has_the_offsets_that_damaged_runs_hide(void **state)
{
	rot_record(true, ".store", strlen("precious"));
	harm_restart(0);
	assert_int_equal(harm_count_lost(0), 1);
	assert_false(mend_refuses_appends(harm_cluster(0)));
	harm_expect_appends(0);
	expect_join();
}

static void without_it_a_lone_member_says_that_it_refuses_appends(void **state)
{
	rot_record(true, ".store", strlen("precious"));
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 0);
	several_open(&several, 0);
	several_lead(&several);
	assert_true(mend_refuses_appends(harm_cluster(0)) && mend_damaged(harm_cluster(0)));
}

static void a_member_without_the_state_at_its_base_starts_and_can_be_joined(void **state)
{
	for (int many = 0; many < 2; many++) {
		harm_found(1, many);
		harm_note_records(0);
		char index[HARM_PATH_SIZE], copy[HARM_PATH_SIZE];
		(void)snprintf(index, sizeof index, "%s", harm_find(0, ".index"));
		(void)snprintf(copy, sizeof copy, "%s", harm_find(0, ".state"));
		several_close(&several, 0);
		assert_true(harm_flip(0, index, -170) && harm_flip(0, copy, -170));
		several_open(&several, 0);
		several_pass(&several, 500);
		assert_true(mend_damaged(harm_cluster(0)));
		assert_int_equal(harm_audit(0), 1);
		expect_join();
	}
}

static void voters_that_have_all_lost_an_entry_elect_a_leader(void **state)
{
	struct sent sent;
	harm_found(3, true);
	many_send_text(0, &sent, harm_quiet, "precious");
	assert_int_equal(several_answer(&several, &sent), 0);
	harm_churn(1);
	harm_note_records(0);
	for (size_t at = 0; at < 3; at++) {
		many_rot(at, ".store", "precious", 0);
		assert_int_equal(harm_count_lost(at), 1);
	}
	for (size_t at = 0; at < 3; at++)
		several_close(&several, at);
	for (size_t at = 0; at < 3; at++)
		several_open(&several, at);
	several_pass(&several, (MEND_VAIN + 5) * FETCH_MS);
	harm_expect_appends(several_lead(&several));
}

static void delete_file(size_t at, const char *path)
{
	struct log_disk *disk = memory_disk_door(several_member(&several, at)->memory);
	assert_int_equal(disk->remove(disk, path), 0);
}

enum loss { LAST_STORE, AND_CHECKPOINT, SHORTENED, UNREADABLE, LOSSES };

/* The member has just acknowledged a record, which its durable mark does not cover yet. */
static void lose_end(size_t at, enum loss loss)
{
	static unsigned char bytes[LOG_SEGMENT_SIZE_MIN];
	size_t size;
	const char *last = harm_last_store(at);
	if (loss != LAST_STORE)
		delete_file(at, harm_find(at, "/checkpoint"));
	(loss == LAST_STORE ? several_close : several_kill)(&several, at);
	struct memory_disk *memory = several_member(&several, at)->memory;
	const unsigned char *store = memory_disk_bytes(memory, last, &size);
	const size_t position = (size_t)((const unsigned char *)memmem(store, size, "precious", 8) - store);
	if (loss == SHORTENED)
		memory_disk_put(memory, last, memcpy(bytes, store, position), position);
	else if (loss == UNREADABLE)
		assert_true(memory_disk_spoil(memory, last, position));
	else
		delete_file(at, last);
}

static void found_with_checkpoints(size_t count)
{
	harm_found(count, false);
	several_pass(&several, SCRUB_DELAY_MS + 1000);
}

static void recover(void)
{
	struct cluster_recovery *recovery;
	struct member *member = several_member(&several, 0);
	assert_int_equal(cluster_recovery_open(&recovery, memory_disk_door(member->memory), MEMBER_DATA, NULL), 0);
	assert_true(cluster_recovery_remains(recovery)->probation);
	assert_int_equal(cluster_recovery_finish(recovery, member->host.time_ns, 7, NULL), 0);
	cluster_recovery_close(recovery);
}

static void a_lone_member_without_its_end_starts_only_when_told_to(void **state)
{
	struct clog_error err;
	for (enum loss loss = LAST_STORE; loss <= SHORTENED; loss++) {
		found_with_checkpoints(1);
		several_append(&several, 0, "precious");
		lose_end(0, loss);
		for (int i = 0; i < 2; i++) {
			assert_int_equal(several_try_open(&several, 0, SEVERAL_NONE, &err), -EBADMSG);
			assert_non_null(strstr(err.text, "restore the last segment file"));
		}
		recover();
		several_open(&several, 0);
		several_append(&several, 0, "next");
		harm_start_again();
	}
}

/* Only the leader and the member have the record. Without the leader, the other two must not go on. */
static void among_others_it_is_on_probation_and_catches_up(void **state)
{
	for (enum loss loss = LAST_STORE; loss < LOSSES; loss++) {
		found_with_checkpoints(3);
		harm_note_records(1);
		several_kill(&several, 2);
		const uint64_t offset = several_append(&several, 0, "precious");
		lose_end(1, loss);
		several_kill(&several, 0);
		several_open(&several, 1);
		assert_true(harm_cluster(1)->vote.probation);
		several_open(&several, 2);
		several_pass(&several, SEVERAL_LONG_MS);
		assert_false(cluster_leads(harm_cluster(1)) || cluster_leads(harm_cluster(2)));
		several_open(&several, 0);
		several_pass(&several, SEVERAL_LONG_MS);
		several_agree(&several);
		assert_int_equal(harm_count_lost(1), 0);
		many_expect_text(1, 0, offset, "precious");
		harm_restart(1);
		assert_false(harm_cluster(1)->vote.probation);
		harm_start_again();
	}
}

static void a_member_that_has_lost_its_vote_and_its_log_is_not_the_one_that_it_was(void **state)
{
	struct harm_files files;
	struct clog_error err;
	harm_found(3, false);
	const uint64_t id = harm_cluster(1)->identity.id;
	several_kill(&several, 0);
	harm_list(1, &files);
	several_kill(&several, 1);
	for (size_t i = 0; i < files.count; i++)
		if (strstr(files.paths[i], "/log/") != NULL || strstr(files.paths[i], "/vote") != NULL)
			delete_file(1, files.paths[i]);
	assert_int_equal(several_try_open(&several, 1, 2, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "vote: the file is missing, although this member has run here before"));
	delete_file(1, MEMBER_DATA "/stamps");
	several_open_at(&several, 1, 2);
	assert_int_not_equal(harm_cluster(1)->identity.id, id);
}

static void a_member_whose_configurations_are_repaired_leads_all_members(void **state)
{
	size_t size, flipped = 0;
	several_found(&several, 3);
	several_fill(&several, 0, 3, 10);
	several_agree(&several);
	several_pass(&several, 200);
	const uint64_t third = harm_cluster(2)->identity.id;
	const char *store = harm_last_store(1);
	several_kill(&several, 1);
	struct memory_disk *disk = several_member(&several, 1)->memory;
	memory_disk_door(disk)->remove(memory_disk_door(disk), MEMBER_DATA "/log/checkpoint");
	for (const unsigned char *bytes, *at;
	     bytes = memory_disk_bytes(disk, store, &size), (at = memmem(bytes, size, &third, sizeof third)) != NULL;)
		flipped += harm_flip(1, store, at - bytes);
	assert_true(flipped > 0);
	several_open(&several, 1);
	assert_true(harm_cluster(1)->machine_broken);
	several_pass(&several, 10000);
	assert_false(mend_damaged(harm_cluster(1)));
	assert_int_equal(several_transfer(&several, 0, 1), 0);
	several_fill(&several, 1, 3, 10);
	several_pass(&several, 1000);
	assert_int_equal(harm_cluster(2)->applied.entry, harm_cluster(1)->applied.entry);
}

static bool is_whole(struct several *all, void *arg)
{
	return !mend_damaged(harm_cluster(2));
}

static void a_member_that_knows_only_a_removed_founder_asks_the_leader_for_a_repair(void **state)
{
	size_t size;
	several_found(&several, 4);
	const uint64_t second = harm_cluster(1)->identity.id;
	assert_int_equal(several_transfer(&several, 0, 1), 0);
	assert_int_equal(several_remove(&several, 1, 0), 0);
	several_close(&several, 0);
	several_pass(&several, 10000);
	several_fill(&several, 1, 3, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const char *store = harm_last_store(2);
	several_kill(&several, 2);
	struct memory_disk *disk = several_member(&several, 2)->memory;
	memory_disk_door(disk)->remove(memory_disk_door(disk), MEMBER_DATA "/log/checkpoint");
	for (const unsigned char *bytes, *at;
	     bytes = memory_disk_bytes(disk, store, &size), (at = memmem(bytes, size, &second, sizeof second)) != NULL;)
		harm_flip(2, store, at - bytes);
	several_open(&several, 2);
	assert_int_equal(harm_cluster(2)->machine.members.count, 1);
	several_await(&several, is_whole, NULL, "the repair");
	assert_int_equal(harm_cluster(2)->machine.members.count, 3);
}

/* The default log has 2 records, and another one 5. A follower loses the entries from the one that allowed many logs
 * on: all of them, or all but the last three. It starts again, and nobody repairs them yet. */
static void hide_the_level(bool to_the_end, bool capped)
{
	static unsigned char bytes[LOG_SEGMENT_SIZE_MIN];
	struct log_stat before, after;
	size_t size;
	several_found(&several, 3);
	several_fill(&several, 0, 1, 10);
	several_append(&several, 0, "the second");
	several_agree(&several);
	log_stat(harm_cluster(1)->log, &before);
	const uint32_t other = many_create(0, "other");
	assert_true(!capped || MANY(0, RAISE, .level = SERVICE_CAP_LEVEL) > 0);
	many_fill(0, other, to_the_end ? 5 : 2, 10);
	several_agree(&several);
	log_stat(harm_cluster(1)->log, &after);
	assert_true(!capped || MANY(0, RETAIN, .retain.cap = 1000) == 0);
	many_fill(0, other, to_the_end ? 0 : 3, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const char *store = harm_last_store(1);
	several_kill(&several, 1);
	struct memory_disk *disk = several_member(&several, 1)->memory;
	memory_disk_door(disk)->remove(memory_disk_door(disk), MEMBER_DATA "/log/checkpoint");
	const unsigned char *whole = memory_disk_bytes(disk, store, &size);
	assert_in_range(size, after.bytes, sizeof bytes);
	memcpy(bytes, whole, size);
	memset(bytes + before.bytes, 'x', after.bytes - before.bytes);
	memory_disk_put(disk, store, bytes, size);
	several_lose(&several, 1, MESSAGE_FETCH, 2);
	several_open(&several, 1);
	assert_true(harm_cluster(1)->machine.logs.lost);
}

static bool is_repaired(struct several *all, void *arg)
{
	assert_in_range(many_log(1, SERVICE_DEFAULT_LOG).next_offset, 0, 2);
	return !mend_damaged(harm_cluster(1));
}

static void damage_that_hides_the_level_does_not_lengthen_the_default_log(void **state)
{
	for (int to_the_end = 0; to_the_end < 2; to_the_end++) {
		hide_the_level(to_the_end, false);
		several_await(&several, is_repaired, NULL, "the repair");
		assert_int_equal(several_append(&several, 1, "next"), 2);
		several_expect_equal(&several);
		harm_start_again();
	}
}

static void nor_does_it_while_no_repair_comes(void **state)
{
	hide_the_level(true, false);
	several_lose(&several, 1, MESSAGE_FETCH, UINT32_MAX);
	for (unsigned i = 0; i < 2 * MEND_TRIES; i++) {
		several_pass(&several, FETCH_MS);
		assert_false(is_repaired(&several, NULL));
	}
	assert_int_equal(harm_cluster(1)->applied.entry, harm_cluster(0)->applied.entry);
	assert_int_equal(many_log(1, SERVICE_DEFAULT_LOG).next_offset, 2);
	assert_int_equal(many_log(1, SERVICE_DEFAULT_LOG).stream_end, many_log(0, SERVICE_DEFAULT_LOG).stream_end);
}

static void nor_does_a_trim_from_another_members_catalog(void **state)
{
	for (int to_the_end = 0; to_the_end < 2; to_the_end++) {
		hide_the_level(to_the_end, false);
		several_lose(&several, 1, MESSAGE_FETCH, UINT32_MAX);
		several_pass(&several, 2 * (uint64_t)MEND_TRIES * FETCH_MS);
		several_isolate(&several, 1, true);
		const struct service_log before = many_log(1, SERVICE_DEFAULT_LOG);
		assert_int_equal(several_append(&several, 0, "next"), 2);
		assert_int_equal(several_trim(&several, 0, 3), 0);
		served_trim(harm_cluster(1), &harm_cluster(0)->logs.served);
		const struct service_log after = many_log(1, SERVICE_DEFAULT_LOG);
		assert_int_equal(after.first_offset, 2);
		assert_int_equal(after.next_offset, 2);
		assert_int_equal(after.stream_end, before.stream_end);
		harm_start_again();
	}
}

static void a_damaged_record_before_the_hidden_level_counts_once_it_is_applied(void **state)
{
	hide_the_level(true, false);
	many_rot(1, ".store", "the second", 0);
	several_kill(&several, 1);
	several_lose(&several, 1, MESSAGE_FETCH, UINT32_MAX);
	several_open(&several, 1);
	several_pass(&several, 3000);
	assert_int_equal(harm_cluster(1)->applied.entry, harm_cluster(1)->hidden_level.entry - 1);
	assert_int_equal(many_log(1, SERVICE_DEFAULT_LOG).next_offset, 2);
	assert_int_equal(many_log(1, SERVICE_DEFAULT_LOG).stream_end, many_log(0, SERVICE_DEFAULT_LOG).stream_end);
	/* It also counts after the member has stopped waiting for a repair. */
	several_pass(&several, (uint64_t)MEND_TRIES * FETCH_MS);
	assert_int_equal(many_log(1, SERVICE_DEFAULT_LOG).next_offset, 2);
}

static void a_member_starts_with_settings_above_the_level_that_it_can_read(void **state)
{
	hide_the_level(false, true);
	several_await(&several, is_repaired, NULL, "the repair");
	assert_int_equal(many_log(1, SERVICE_DEFAULT_LOG).cap, 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(damage_to_trimmed_records_of_the_only_log_does_not_count),
		several_test(a_trim_that_finds_no_index_is_tried_again),
		several_test(a_damaged_last_segment_ends_early_if_the_others_have_archived_it),
		several_test(corrupt_reads_are_all_counted_and_few_are_told),
		several_test(a_lost_record_does_not_block_a_join),
		several_test(a_lost_record_does_not_keep_its_segment),
		several_test(the_checkpoint_has_the_offsets_that_damaged_runs_hide),
		several_test(without_it_a_lone_member_says_that_it_refuses_appends),
		several_test(a_member_without_the_state_at_its_base_starts_and_can_be_joined),
		several_test(voters_that_have_all_lost_an_entry_elect_a_leader),
		several_test(a_lone_member_without_its_end_starts_only_when_told_to),
		several_test(damage_that_hides_the_level_does_not_lengthen_the_default_log),
		several_test(nor_does_it_while_no_repair_comes),
		several_test(a_damaged_record_before_the_hidden_level_counts_once_it_is_applied),
		several_test(nor_does_a_trim_from_another_members_catalog),
		several_test(a_member_starts_with_settings_above_the_level_that_it_can_read),
		several_test(a_member_whose_configurations_are_repaired_leads_all_members),
		several_test(a_member_that_knows_only_a_removed_founder_asks_the_leader_for_a_repair),
		several_test(among_others_it_is_on_probation_and_catches_up),
		several_test(a_member_that_has_lost_its_vote_and_its_log_is_not_the_one_that_it_was),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
