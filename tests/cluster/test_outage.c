/* A disk fails its reads for a while, and then works again. Nothing on it is damaged, so that must cost nothing. */
#include "base/error/error.h"
#include "tests/cluster/harm.h"

#define OUTAGE_MS 15000U
#define RECOVERY_MS 8000U

static struct memory_disk *memory_of(size_t at)
{
	return several_member(&several, at)->memory;
}

static uint32_t segments_of(size_t at)
{
	struct log_stat stat;
	log_stat(harm_cluster(at)->log, &stat);
	return stat.segments;
}

static void expect_no_cost(size_t at)
{
	several_pass(&several, RECOVERY_MS);
	/* No read has to show it that the disk is back. */
	assert_int_equal(progress_condition(harm_cluster(at)), SERVICE_WELL);
	assert_int_equal(harm_count_lost(at), 0);
	assert_int_equal(harm_audit(at), 0);
	harm_restart(at);
	several_pass(&several, 1000);
	assert_int_equal(harm_count_lost(at), 0);
	harm_expect_appends(at);
}

/* ---- While it runs ---- */

static void reclaim_keeps_a_segment_that_it_cannot_read(void **state)
{
	harm_found(1, true);
	many_fill(0, harm_quiet, 60, 2000);
	harm_note_records(0);
	memory_disk_fail_reads(memory_of(0), ".store");
	assert_int_equal(MANY(0, COMPRESS, .on = true), 0);
	several_pass(&several, OUTAGE_MS);
	assert_int_equal(progress_condition(harm_cluster(0)), SERVICE_DAMAGED);
	memory_disk_fail_reads(memory_of(0), NULL);
	expect_no_cost(0);
	assert_in_range(segments_of(0), 1, RECLAIM_PLAIN_SEGMENTS + 1);
}

static void scrub_during(const char *files, size_t count, bool many)
{
	harm_found(count, many);
	harm_note_records(0);
	/* So that no index is in memory. */
	harm_restart(0);
	several_pass(&several, 1000);
	harm_scrub_often(0);
	memory_disk_fail_reads(memory_of(0), files);
	harm_churn(8);
	const unsigned lost = harm_count_lost(0);
	several_pass(&several, OUTAGE_MS);
	assert_int_equal(log_stateless(harm_cluster(0)->log), 0);
	if (count == 1 && lost > 0)
		assert_int_equal(progress_condition(harm_cluster(0)), SERVICE_DAMAGED);
	memory_disk_fail_reads(memory_of(0), NULL);
	expect_no_cost(0);
	harm_expect_trimmed_away(0);
	harm_start_again();
}

static void the_scrub_replaces_no_file_by_what_it_could_not_read(void **state)
{
	static const char *const files[] = {".pack", ".store", ".index", ""};
	for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
		scrub_during(files[i], 1, true);
		scrub_during(files[i], 1, false);
		scrub_during(files[i], 3, true);
	}
}

static void a_follower_installs_no_base_without_records_that_may_come_back(void **state)
{
	struct log_tail leaders, followers;
	several.options.voters = 1;
	harm_found(2, true);
	several_close(&several, 1);
	many_fill(0, harm_quiet, 3, 100);
	harm_churn(40);
	several_pass(&several, OUTAGE_MS);
	log_base(harm_cluster(0)->log, &leaders);
	memory_disk_fail_reads(memory_of(0), ".pack");
	several_open(&several, 1);
	several_pass(&several, OUTAGE_MS);
	log_base(harm_cluster(1)->log, &followers);
	assert_true(followers.entry < leaders.entry);
	memory_disk_fail_reads(memory_of(0), NULL);
	several_pass(&several, RECOVERY_MS);
	assert_int_equal(many_log(1, harm_quiet).next_offset, many_log(0, harm_quiet).next_offset);
	many_expect_filled(1, harm_quiet);
}

static void a_leader_does_not_give_up_entries_that_a_follower_needs(void **state)
{
	several.options.voters = 1;
	harm_found(2, false);
	several_close(&several, 1);
	many_fill(0, harm_quiet, 9, 2000);
	harm_note_records(0);
	memory_disk_fail_reads(memory_of(0), ".store");
	several_open(&several, 1);
	several_pass(&several, OUTAGE_MS);
	assert_int_equal(harm_cluster(0)->storage.reclaim.given_up, 0);
	memory_disk_fail_reads(memory_of(0), NULL);
	expect_no_cost(1);
}

static void a_follower_cuts_its_log_once_it_can_read_again(void **state)
{
	struct sent sent = {0};
	harm_found(3, false);
	harm_note_records(0);
	several_isolate(&several, 0, true);
	member_send_text(several_member(&several, 0), &sent, "never committed");
	several_pass(&several, 3000);
	several_append(&several, several_lead(&several), "instead");
	memory_disk_fail_reads(memory_of(0), "");
	several_isolate(&several, 0, false);
	several_pass(&several, OUTAGE_MS);
	assert_int_equal(harm_cluster(0)->failure, 0);
	memory_disk_fail_reads(memory_of(0), NULL);
	expect_no_cost(0);
	several_expect_equal(&several);
}

/* ---- Waiting for the disk ---- */

static unsigned paused_ms;

static void pause_until_back(struct log_disk *disk, unsigned ms)
{
	paused_ms += ms;
	if (paused_ms < OUTAGE_MS)
		return;
	memory_disk_fail_reads(memory_of(0), NULL);
	memory_disk_unspoil(memory_of(0));
}

static void come_back_while_it_waits(void)
{
	paused_ms = 0;
	several_member(&several, 0)->host.door.disk->pause = pause_until_back;
}

static void a_start_waits_for_each_kind_of_file(void **state)
{
	static const char *const files[] = {".pack", ".store", ".index", "/base"};
	harm_found(1, true);
	harm_note_records(0);
	for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
		several_kill(&several, 0);
		memory_disk_fail_reads(memory_of(0), files[i]);
		come_back_while_it_waits();
		several_open(&several, 0);
		assert_int_equal(paused_ms, OUTAGE_MS);
		expect_no_cost(0);
	}
}

static void an_append_waits_for_the_page_with_the_records_before_it(void **state)
{
	harm_found(1, false);
	harm_note_records(0);
	memory_disk_settle(memory_of(0));
	for (size_t position = MEMORY_PAGE_SIZE; memory_disk_spoil(memory_of(0), harm_last_store(0), position);)
		position += MEMORY_PAGE_SIZE;
	come_back_while_it_waits();
	harm_expect_appends(0);
	expect_no_cost(0);
}

static void an_append_does_not_wait_for_a_page_without_records(void **state)
{
	several_found_warm(&several, 1);
	memory_disk_settle(memory_of(0));
	assert_true(memory_disk_spoil(memory_of(0), harm_last_store(0), 2 * (size_t)MEMORY_PAGE_SIZE));
	come_back_while_it_waits();
	several_fill(&several, 0, 3, 2000);
	assert_false(memory_disk_spoiled(memory_of(0), harm_last_store(0), 2 * (size_t)MEMORY_PAGE_SIZE));
	assert_int_equal(paused_ms, 0);
}

/* ---- A start that has waited in vain ---- */

static void it_does_not_take_an_unreadable_last_store_for_an_empty_one(void **state)
{
	struct clog_error err;
	harm_found(1, false);
	harm_note_records(0);
	const char *last = harm_last_store(0);
	several_kill(&several, 0);
	memory_disk_fail_reads(memory_of(0), last);
	assert_int_equal(several_try_open(&several, 0, SEVERAL_NONE, &err), -EIO);
	assert_non_null(strstr(err.text, last));
	memory_disk_fail_reads(memory_of(0), NULL);
	several_open(&several, 0);
	expect_no_cost(0);
}

static void an_index_that_it_has_made_without_some_records_is_made_again(void **state)
{
	for (int restarts = 0; restarts < 2; restarts++) {
		char segment[HARM_PATH_SIZE];
		harm_found(1, false);
		harm_note_records(0);
		(void)snprintf(segment, sizeof segment, "%s", harm_find(0, ".store"));
		*strrchr(segment, '.') = '\0';
		memory_disk_fail_reads(memory_of(0), segment);
		harm_restart(0);
		several_pass(&several, 1000);
		assert_int_not_equal(harm_count_lost(0), 0);
		if (restarts)
			several_close(&several, 0);
		memory_disk_fail_reads(memory_of(0), NULL);
		if (restarts) {
			several_open(&several, 0);
			harm_scrub_often(0);
		}
		expect_no_cost(0);
		harm_start_again();
	}
}

/* Leaves a closed log as reclaim does when it has saved a trim, and may not delete the segment yet. */
static void trim_head(const char *path)
{
	struct log *log;
	struct log_job *job;
	struct log_tail head;
	const struct log_options options = {
		.disk = memory_disk_door(memory_of(0)), .path = path, .segment_size = LOG_SEGMENT_SIZE_MIN};
	assert_int_equal(log_open(&log, &options, NULL), 0);
	log_keep_after(log, 0);
	assert_true(log_head(log, &head));
	assert_int_equal(log_trim(log, head.next_offset, NULL), 0);
	while (log_chore_begin(log, &job) == 0 && job != NULL) {
		log_job_run(job);
		assert_int_equal(log_job_end(log, job, NULL), 0);
	}
	log_close(log);
}

static void it_keeps_a_trimmed_segment_whose_pack_is_unreadable(void **state)
{
	char folder[HARM_PATH_SIZE], pack[2 * HARM_PATH_SIZE];
	several_found(&several, 1);
	harm_quiet = many_create(0, "quiet");
	many_fill(0, harm_quiet, 20, 2000);
	harm_note_records(0);
	(void)snprintf(folder, sizeof folder, "%s/log", harm_cluster(0)->data);
	(void)snprintf(pack, sizeof pack, "%s/00000000000000000001.pack", folder);
	several_close(&several, 0);
	trim_head(folder);
	memory_disk_put(memory_of(0), pack, "records", 7);
	assert_true(memory_disk_spoil(memory_of(0), pack, 0));
	several_open(&several, 0);
	several_pass(&several, RECOVERY_MS);
	assert_int_equal(harm_count_lost(0), 0);
}

/* ---- A disk that hangs ---- */

static void a_follower_with_a_hung_disk_does_not_stop_compression(void **state)
{
	several_found_warm(&several, 3);
	const uint32_t log = many_create(0, "a");
	assert_int_equal(MANY(0, COMPRESS, .on = true), 0);
	several.stalled[2] = true;
	many_fill(0, log, 50, 2000);
	several_pass(&several, 1000);
	assert_in_range(segments_of(0), RECLAIM_PLAIN_SEGMENTS + 2, RECLAIM_WAIT_SEGMENTS);
	several_pass(&several, RECOVERY_MS);
	for (size_t at = 0; at < 2; at++)
		assert_in_range(segments_of(at), 1, RECLAIM_PLAIN_SEGMENTS + 1);
	several.stalled[2] = false;
	several_pass(&several, RECOVERY_MS);
	many_expect_filled(2, log);
}

static bool claim_progress(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 2 && message->type == MESSAGE_ALIVE)
		message->alive.condition = SERVICE_CATCHING_UP;
	return false;
}

static void a_slow_follower_keeps_only_so_many_segments_plain(void **state)
{
	several_found_warm(&several, 3);
	const uint32_t log = many_create(0, "a");
	assert_int_equal(MANY(0, COMPRESS, .on = true), 0);
	several.stalled[2] = true;
	several.filter = claim_progress;
	many_fill(0, log, 150, 2000);
	several_pass(&several, RECOVERY_MS);
	assert_int_equal(segments_of(0), RECLAIM_WAIT_SEGMENTS + 1);
	several.stalled[2] = false;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(reclaim_keeps_a_segment_that_it_cannot_read),
		several_test(the_scrub_replaces_no_file_by_what_it_could_not_read),
		several_test(a_follower_installs_no_base_without_records_that_may_come_back),
		several_test(a_leader_does_not_give_up_entries_that_a_follower_needs),
		several_test(a_follower_cuts_its_log_once_it_can_read_again),
		several_test(a_start_waits_for_each_kind_of_file),
		several_test(an_append_waits_for_the_page_with_the_records_before_it),
		several_test(an_append_does_not_wait_for_a_page_without_records),
		several_test(it_does_not_take_an_unreadable_last_store_for_an_empty_one),
		several_test(an_index_that_it_has_made_without_some_records_is_made_again),
		several_test(it_keeps_a_trimmed_segment_whose_pack_is_unreadable),
		several_test(a_follower_with_a_hung_disk_does_not_stop_compression),
		several_test(a_slow_follower_keeps_only_so_many_segments_plain),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
