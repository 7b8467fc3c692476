/* Jobs that wait in an agenda: over elections, on full and damaged disks, and under retention. */
#include "tests/cluster/queue/jobs.h"

#include "cluster/queue/ticket.h"

#define MS_NS UINT64_C(1000000)
#define SECOND_NS (1000 * MS_NS)
#define HOUR_NS (3600 * SECOND_NS)
#define WAITS(take) assert_int_equal((take)->state, SERVICE_TAKE_WAITING)
#define COMMAND(at, KIND, ...) MANY(at, KIND, .log = jobs_log, .reader = jobs_reader, __VA_ARGS__)
#define RETRY(ns) .retry_ns = (ns), .retry_most_ns = (ns)

static struct service_failing rows[SERVICE_FAILING_MAX];

static void found(size_t members, unsigned records)
{
	jobs_found(members, records);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
}

static const struct readers_row *row_at(size_t at)
{
	return readers_row(&several_cluster(&several, at)->logs.served.readers, jobs_reader);
}

static uint64_t slips_at(size_t at)
{
	const struct catalog_row *agenda = agendas_find(&several_cluster(&several, at)->logs.served, row_at(at));
	return agenda != NULL ? agenda->log.next_offset - agenda->log.first_offset : 0;
}

/* Lets every other record from 0 on fail with its offset as the reason, and acknowledges the rest. */
static void fail_every_other(unsigned count)
{
	char word[32];
	for (unsigned offset = 0; offset < count; offset++) {
		snprintf(word, sizeof word, "retry later %u", offset);
		assert_int_equal(jobs_say(0, jobs_take(0, offset, 1), offset % 2 == 0 ? word : "ok"), 0);
	}
}

static void times_attempts_and_reasons_survive_elections(void **state)
{
	found(3, 1);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "retry 60s busy"), 0);
	assert_int_equal(row_at(1)->failed_count, 0);
	const uint64_t began_ms = cluster_now(several_cluster(&several, 0));
	for (size_t leader = 1; leader < 6; leader++) {
		several_pass(&several, 8000);
		several_elect(&several, leader % 3);
		assert_int_equal(COMMAND(1, FIND_FAILING, .failing = rows), 1);
		assert_string_equal(rows[0].reason, "busy");
		assert_int_equal(jobs_seen(0).failing, 1);
	}
	jobs_expect_after(jobs_ask(1), began_ms + 60000 - cluster_now(several_cluster(&several, 0)), 0, 2);
}

static void a_timeout_that_a_late_ok_withdraws_leaves_the_last_reason(void **state)
{
	struct service_word ok;
	struct told retain = {.command.kind = SERVICE_RETAIN};
	found(3, 1);
	JOBS_DELIVER(.timeout_ns = SECOND_NS);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "retry later busy"), 0);
	struct service_take *take = jobs_take(1, 0, 2);
	several_pass(&several, 800);
	several.stalled[0] = true; /* the leader stores no outcome while it writes */
	several_tell(&several, 0, &retain);
	several_pass(&several, 500);
	assert_int_equal(take->status, -ECANCELED);
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = rows), 1);
	assert_int_equal(rows[0].attempts, 1);
	assert_string_equal(rows[0].reason, "busy");
	assert_int_equal(service_word_parse(&ok, "ok", 2, NULL), 0);
	assert_int_equal(service_take_say(many_service(1), take, &ok), 0);
	several_settle(&several);
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = rows), 1);
	assert_string_equal(rows[0].reason, "busy");
	several.stalled[0] = false;
	assert_int_equal(jobs_outcome(take), 0);
}

static void a_failed_mark_keeps_its_time_and_becomes_a_slip_after_the_raise(void **state)
{
	jobs_found(1, 2);
	JOBS_DELIVER(.in_flight = 2);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 60s old"), 0);
	const uint64_t due_ns = several_member(&several, 0)->host.time_ns + 60 * SECOND_NS;
	several_pass(&several, 20000);
	jobs_restart();
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "retry 1h new"), 0);
	assert_int_equal(row_at(0)->failed_count, 2);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	several_pass(&several, 20000);
	assert_int_equal(row_at(0)->failed_count, 0);
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = rows), 2);
	assert_string_equal(rows[1].reason, "new");
	jobs_expect_after(jobs_ask(0), (due_ns - several_member(&several, 0)->host.time_ns) / MS_NS, 0, 2);
}

static void release_with_a_time_costs_no_attempt_and_holds_nothing_back(void **state)
{
	jobs_found(3, 2);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "release 20s not yet"), 0);
	assert_int_equal(jobs_ok(1, jobs_take(1, 1, 1)), 0);
	assert_int_equal(COMMAND(2, FIND_FAILING, .failing = rows), 0);
	assert_int_equal(COMMAND(2, FIND_WAITING, .failing = rows), 1);
	assert_true(rows[0].cause == SERVICE_CAUSE_RELEASE && rows[0].attempts == 0);
	assert_string_equal(rows[0].reason, "not yet");
	assert_true(jobs_seen(2).waiting == 1 && jobs_seen(2).failing == 0);
	several_kill(&several, 0);
	jobs_expect_after(jobs_ask(1), 20000, 0, 1);
}

static void a_job_that_has_failed_and_is_then_put_off_counts_as_both(void **state)
{
	found(1, 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry"), 0);
	assert_false(service_reader_needs_takes(many_service(0), jobs_reader));
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 2), "release 1h"), 0);
	jobs_restart();
	assert_true(jobs_seen(0).waiting == 1 && jobs_seen(0).failing == 1 && jobs_seen(0).put_off == 1);
	assert_true(service_reader_needs_takes(many_service(0), jobs_reader));
}

static void release_with_a_time_says_when_only_the_leader_remembers_it(void **state)
{
	jobs_found(3, 1);
	struct service_take *take = jobs_take(1, 0, 1);
	several_kill(&several, 2);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_int_equal(jobs_say(1, take, "release 5s"), -EPROTONOSUPPORT);
	jobs_expect_after(jobs_ask(1), 5000, 0, 1);
}

static void a_repeated_release_never_shortens_a_wait(void **state)
{
	found(1, 1);
	const struct service_take before = *jobs_take(0, 0, 1);
	jobs_restart();
	for (unsigned i = 0; i < 2; i++) {
		struct service_take *take = jobs_start(0, (struct service_take){.token = before.token, .attempt = 1});
		jobs_expect(take, 0, 1);
		assert_int_equal(jobs_say(0, take, i == 0 ? "release 30s" : "release 1s"), 0);
		jobs_restart();
	}
	jobs_expect_after(jobs_ask(0), 30000, 0, 1);
}

static void due_jobs_go_out_by_their_times_and_hold_nothing_back(void **state)
{
	jobs_found(3, 0);
	jobs_append_due(0, "30s", 1);
	jobs_append_due(0, "10s", 1);
	jobs_append_due(0, "2001-01-01", 1);
	many_fill(0, jobs_log, 1, 10);
	assert_int_equal(COMMAND(1, FIND_WAITING, .failing = rows), 2);
	assert_int_equal(jobs_ok(1, jobs_take(1, 2, 1)), 0);
	assert_int_equal(jobs_ok(1, jobs_take(1, 3, 1)), 0);
	assert_int_equal(jobs_outcome(jobs_start(1, (struct service_take){.at_once = true})), -ENODATA);
	several_kill(&several, 0);
	struct service_take *take = jobs_ask(1);
	jobs_expect_after(take, 10000, 1, 1);
	assert_int_equal(jobs_ok(1, take), 0);
	jobs_expect_after(jobs_ask(2), 20000 - JOBS_SLACK_MS, 0, 1);
}

static void wake_ends_one_wait_or_those_after_failures_for_good(void **state)
{
	found(3, 4);
	JOBS_DELIVER(.in_flight = 4, RETRY(HOUR_NS));
	static const char *const words[] = {"retry later a", "retry 1h b", "release 1h c", "release 1h d"};
	for (uint64_t offset = 0; offset < 4; offset++) {
		assert_int_equal(jobs_say(1, jobs_take(1, offset, 1), words[offset]), 0);
		several_pass(&several, 100);
	}
	assert_int_equal(COMMAND(2, WAKE, .offset = 4), -EINVAL);
	assert_int_equal(COMMAND(2, WAKE, .offset = SERVICE_WAKE_ALL), 2);
	/* A new leader may think so, if the worker's member died just after the release. */
	agenda_note_hand(queue_find(several_cluster(&several, 0), jobs_reader, NULL), 3, true);
	assert_int_equal(COMMAND(2, WAKE, .offset = 3), 1);
	assert_int_equal(COMMAND(2, WAKE, .offset = 3), 0);
	several_kill(&several, 0);
	several_lead(&several);
	assert_int_equal(COMMAND(2, FIND_WAITING, .failing = rows, .failing_from = 3), 1);
	assert_string_equal(rows[0].reason, "d");
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 2), "retry later"), 0);
	assert_int_equal(jobs_ok(1, jobs_take(1, 1, 2)), 0);
	assert_int_equal(jobs_ok(1, jobs_take(1, 3, 1)), 0);
	several_elect(&several, several_lead(&several) == 1 ? 2 : 1);
	struct service_take *take = jobs_ask(1);
	several_pass(&several, SEVERAL_LONG_MS);
	WAITS(take);
}

static void a_wake_during_a_transfer_is_not_lost(void **state)
{
	found(3, 1);
	struct cluster *const leader = several_cluster(&several, 0);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "release 1h"), 0);
	assert_int_equal(core_transfer(leader->core, cluster_now(leader), 0), 0);
	assert_int_equal(COMMAND(0, WAKE, .offset = 0), 1);
	several_pass(&several, 1000);
	assert_int_not_equal(several_lead(&several), 0);
	assert_int_equal(jobs_ok(1, jobs_take(1, 0, 1)), 0);
}

static void pauses_grow_by_up_to_a_tenth_and_alike_at_every_leader(void **state)
{
	uint64_t first[64], least = UINT64_MAX, most = 0;
	found(1, 0);
	jobs_fill(128);
	JOBS_DELIVER(.in_flight = 4, RETRY(HOUR_NS));
	fail_every_other(128);
	const uint64_t now_ns = several_member(&several, 0)->host.time_ns;
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 64);
	for (size_t i = 0; i < 64; i++) {
		first[i] = rows[i].next_ns;
		least = first[i] < least ? first[i] : least;
		most = first[i] > most ? first[i] : most;
	}
	assert_in_range(least - now_ns, HOUR_NS, HOUR_NS + HOUR_NS / 50);
	assert_in_range(most - now_ns, HOUR_NS + HOUR_NS / 50 * 4, HOUR_NS + HOUR_NS / 10 + 2 * MS_NS);
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 64);
	for (size_t i = 0; i < 64; i++)
		assert_in_range(rows[i].next_ns, first[i], first[i] + 3 * MS_NS);
}

static void thousands_wait_while_the_others_go_on_also_from_a_cold_disk(void **state)
{
	const unsigned count = 2 * (SERVICE_FAILING_MAX + 64);
	found(1, 0);
	jobs_fill(count + 64);
	JOBS_DELIVER(.in_flight = 4, RETRY(HOUR_NS));
	fail_every_other(count);
	const struct service_take before = *jobs_take(0, count, 1);
	jobs_restart();
	memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
	struct service_take *take = jobs_start(
		0, (struct service_take){.token = before.token, .offset = count, .attempt = 1});
	jobs_expect(take, count, 1);
	jobs_take(0, count + 1, 1);
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), SERVICE_FAILING_MAX);
	assert_string_equal(rows[1000].reason, "2000");
	assert_int_equal(
		COMMAND(0, FIND_FAILING, .failing = rows, .failing_from = rows[SERVICE_FAILING_MAX - 1].offset + 1),
		64);
	assert_int_equal(jobs_seen(0).waiting, count / 2);
}

static void a_stale_receipt_is_judged_by_the_agenda(void **state)
{
	found(1, 1);
	struct service_take *take = jobs_take(0, 0, 1);
	const struct service_take stale = {.token = take->token, .attempt = 1};
	assert_int_equal(jobs_say(0, take, "retry 1h"), 0);
	jobs_restart();
	assert_int_equal(jobs_outcome(jobs_start(0, stale)), -ECANCELED);
}

static void dead_slips_are_trimmed_and_live_ones_kept(void **state)
{
	found(1, 2);
	JOBS_DELIVER(.in_flight = 2);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 1h lasts"), 0);
	for (uint32_t attempt = 1; attempt < 3000; attempt++) {
		struct service_take *take = jobs_take(0, 1, attempt);
		assert_int_equal(jobs_say(0, take, "retry 0"), 0);
		assert_in_range(slips_at(0), 2, 1100);
		assert_int_equal(COMMAND(0, WAKE, .offset = 1), 1);
	}
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = rows), 2);
	assert_string_equal(rows[0].reason, "lasts");
	assert_int_equal(rows[1].attempts, 2999);
	assert_int_equal(COMMAND(0, SKIP, .offset = 0), 0);
	assert_int_equal(jobs_seen(0).failing, 1);
	assert_int_equal(jobs_ok(0, jobs_take(0, 1, 3000)), 0);
	several_pass(&several, 2000);
	assert_int_equal(slips_at(0), 0);
	several_pass(&several, 70000);
	assert_int_equal(several_cluster(&several, 0)->logs.served.companions, 0);
}

static void a_move_back_forgets_all_waits_but_due_times(void **state)
{
	found(1, 2);
	jobs_append_due(0, "1h", 1);
	assert_int_equal(jobs_ok(0, jobs_take(0, 0, 1)), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "retry 1h"), 0);
	assert_int_equal(COMMAND(0, MOVE_READER, .offset = 0), 0);
	assert_int_equal(jobs_seen(0).failing, 0);
	assert_int_equal(jobs_ok(0, jobs_take(0, 0, 1)), 0);
	assert_int_equal(jobs_ok(0, jobs_take(0, 1, 1)), 0);
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 1);
	assert_int_equal(rows[0].offset, 2);
}

static void a_forward_move_keeps_the_slips_of_a_reader_without_workers(void **state)
{
	found(1, 1);
	jobs_append_due(0, "1h", 1);
	assert_int_equal(COMMAND(0, WAKE, .offset = 1), 1);
	assert_int_equal(COMMAND(0, MOVE_READER, .offset = 1), 0);
	struct service_take *take = jobs_ask(0);
	several_pass(&several, 1000);
	assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
}

static void a_damaged_slip_makes_only_its_job_early(void **state)
{
	found(1, 3);
	JOBS_DELIVER(.in_flight = 3);
	static const char *const words[] = {"retry 1h first", "retry 1h rotten", "retry 1h last"};
	for (uint64_t offset = 0; offset < 3; offset++)
		assert_int_equal(jobs_say(0, jobs_take(0, offset, 1), words[offset]), 0);
	many_rot(0, ".store", "rotten", 0);
	queue_destroy_all(several_cluster(&several, 0)); /* as at the end of a term */
	assert_int_equal(jobs_ok(0, jobs_take(0, 1, 1)), 0);
	several_pass(&several, 1000);
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = rows), 2);
	assert_string_equal(rows[1].reason, "last");
	assert_int_equal(slips_at(0), 2);
}

static void reads_that_fail_for_a_while_cost_no_slip_and_no_due_time(void **state)
{
	found(1, 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 1h busy"), 0);
	struct memory_disk *disk = several_member(&several, 0)->memory;
	struct service_take *take = jobs_ask(0);
	/* First the agenda is to be loaded, and then the log is to be searched. */
	for (unsigned round = 0; round < 2; round++) {
		memory_disk_fail_reads(disk, ".store");
		if (round == 0)
			queue_destroy_all(several_cluster(&several, 0)); /* as at the end of a term */
		else
			jobs_append_due(0, "1h", 1);
		several_pass(&several, 15000);
		memory_disk_fail_reads(disk, NULL);
		several_pass(&several, 8000);
		WAITS(take);
	}
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 2);
	assert_string_equal(rows[0].reason, "busy");
}

static struct memory_disk *fill_disk(void)
{
	struct sent sent = {0};
	static char filler[4096];
	struct memory_disk *disk = several_member(&several, 0)->memory;
	memory_disk_set_capacity(disk, memory_disk_used(disk));
	for (uint32_t size = sizeof filler; size > 0; size /= sent.append.status == 0 ? 1 : 2) {
		many_send(0, &sent, (struct service_target){jobs_failed, SERVICE_ANYWHERE}, filler, size);
		several_answer(&several, &sent);
	}
	return disk;
}

static void a_failed_mark_with_more_attempts_counts_instead_of_the_slip(void **state)
{
	several.options.segment_size = 256U << 10;
	found(1, 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 0"), 0);
	fill_disk();
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 2), "retry 1h"), 0);
	assert_true(row_at(0)->failed_count == 1 && slips_at(0) == 1);
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = rows), 1);
	assert_true(rows[0].attempts == 2 && rows[0].pause_ns > HOUR_NS / 2);
}

static void on_a_full_disk_a_failure_is_a_mark_and_gets_its_slip_later(void **state)
{
	several.options.segment_size = 256U << 10;
	found(1, 2);
	JOBS_DELIVER(.in_flight = 2);
	struct memory_disk *disk = fill_disk();
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 1h full"), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "release 1h"), -ENOSPC);
	assert_true(row_at(0)->failed_count == 1 && slips_at(0) == 0);
	memory_disk_set_capacity(disk, UINT64_MAX);
	several_pass(&several, 5000);
	assert_true(row_at(0)->failed_count == 0 && slips_at(0) == 2);
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 2);
	assert_string_equal(rows[0].reason, "full");
}

static void a_job_stays_if_its_dead_letter_log_goes_while_it_is_read(void **state)
{
	found(1, 1);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	struct service_take *take = jobs_take(0, 0, 1);
	struct member *member = several_member(&several, 0);
	const struct dispatch *dispatch = &member->cluster->queues.dispatch;
	memory_disk_set_resident(member->memory, 0, 0);
	assert_int_equal(service_take_say(many_service(0), take, &(struct service_word){SERVICE_WORD_RETRY}), 0);
	while (dispatch->aside_reader == 0)
		assert_true(several_step(&several));
	const struct control lift = {.type = CONTROL_DELIVERY, .log = jobs_log, .reader = jobs_reader};
	assert_int_equal(propose_control(member->cluster, &lift), 0);
	assert_true(host_run_read(&member->host, 0) && host_end_read(&member->host, 0));
	jobs_take(0, 0, 2);
	assert_int_equal(many_log(0, SERVICE_DEFAULT_LOG).next_offset + many_log(0, jobs_failed).next_offset, 0);
}

static void retention_makes_waiting_jobs_dead_letters_first(void **state)
{
	static const char reason[] = "retention removed the job while it was waiting: away";
	found(3, 3);
	JOBS_DELIVER(.in_flight = 3, .attempts = 9, .dead_letter = jobs_failed);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "retry 1h away"), 0);
	assert_int_equal(jobs_ok(1, jobs_take(1, 1, 1)), 0);
	assert_int_equal(jobs_say(1, jobs_take(1, 2, 1), "release 1h"), 0);
	jobs_append_due(0, "1h", 1);
	several_elect(&several, 1);
	assert_int_equal(MANY(1, RETAIN, .log = jobs_log, .retain = {.time_ns = 5 * SECOND_NS}), 0);
	several_pass(&several, 12000);
	assert_int_equal(many_log(1, jobs_log).first_offset, 4);
	assert_int_equal(many_log(1, jobs_failed).next_offset, 3);
	assert_true(jobs_seen(1).skipped == 0 && jobs_seen(1).waiting == 0);
	struct asked letter = {.read = {.kind = SERVICE_RECORD, .log = jobs_failed}};
	assert_int_equal(service_read(many_service(1), &letter.read, NULL, NULL), SERVICE_DONE);
	const struct service_bytes headers = letter.read.record.attributes;
	assert_non_null(memmem(headers.data, headers.size, reason, strlen(reason)));
	service_read_end(many_service(1), &letter.read);
}

static void retention_counts_the_jobs_that_it_cannot_save(void **state)
{
	found(1, 1);
	JOBS_DELIVER(.attempts = 9, .dead_letter = jobs_failed);
	assert_int_equal(MANY(0, RETAIN, .log = jobs_log, .retain = {.time_ns = 5 * SECOND_NS}), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 0"), 0);
	struct service_take *stuck = jobs_take(0, 0, 2);
	const struct service_command retain = {.kind = SERVICE_RETAIN, .log = jobs_log, .retain = {.time_ns = 1}};
	assert_non_null(strstr(service_change_warning(many_service(0), &retain), "waiting to run may now expire"));
	several_pass(&several, 30000);
	assert_int_equal(many_log(0, jobs_log).first_offset, 0);
	several_pass(&several, 40000);
	assert_int_equal(jobs_outcome(stuck), -ECANCELED);
	assert_true(jobs_seen(0).skipped == 1 && jobs_seen(0).failing == 0);
	assert_null(service_change_warning(many_service(0), &retain));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(times_attempts_and_reasons_survive_elections),
		several_test(a_timeout_that_a_late_ok_withdraws_leaves_the_last_reason),
		several_test(a_failed_mark_keeps_its_time_and_becomes_a_slip_after_the_raise),
		several_test(release_with_a_time_costs_no_attempt_and_holds_nothing_back),
		several_test(a_job_that_has_failed_and_is_then_put_off_counts_as_both),
		several_test(release_with_a_time_says_when_only_the_leader_remembers_it),
		several_test(a_repeated_release_never_shortens_a_wait),
		several_test(due_jobs_go_out_by_their_times_and_hold_nothing_back),
		several_test(wake_ends_one_wait_or_those_after_failures_for_good),
		several_test(a_wake_during_a_transfer_is_not_lost),
		several_test(pauses_grow_by_up_to_a_tenth_and_alike_at_every_leader),
		several_test(thousands_wait_while_the_others_go_on_also_from_a_cold_disk),
		several_test(a_stale_receipt_is_judged_by_the_agenda),
		several_test(dead_slips_are_trimmed_and_live_ones_kept),
		several_test(a_move_back_forgets_all_waits_but_due_times),
		several_test(a_forward_move_keeps_the_slips_of_a_reader_without_workers),
		several_test(a_damaged_slip_makes_only_its_job_early),
		several_test(reads_that_fail_for_a_while_cost_no_slip_and_no_due_time),
		several_test(a_failed_mark_with_more_attempts_counts_instead_of_the_slip),
		several_test(on_a_full_disk_a_failure_is_a_mark_and_gets_its_slip_later),
		several_test(a_job_stays_if_its_dead_letter_log_goes_while_it_is_read),
		several_test(retention_makes_waiting_jobs_dead_letters_first),
		several_test(retention_counts_the_jobs_that_it_cannot_save),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
