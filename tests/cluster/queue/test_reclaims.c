/* Work queues over elections, restarts, lost messages, and disks that are full, stalled or damaged. */
#include "tests/cluster/harm.h"
#include "tests/cluster/queue/jobs.h"
#include "tests/service/say_ok.h"

#define WAITS(take) assert_int_equal((take)->state, SERVICE_TAKE_WAITING)

static uint64_t lease_ms(size_t at)
{
	return (uint64_t)LEASE_AT_LEADER * several_cluster(&several, at)->election_ms;
}

static struct service_take *resume(size_t at, const struct service_take *take)
{
	return jobs_start(
		at, (struct service_take){.token = take->token, .offset = take->offset, .attempt = take->attempt});
}

static void workers_keep_their_records_over_an_election(void **state)
{
	jobs_found(3, 6);
	JOBS_DELIVER(.in_flight = 5);
	jobs_take(0, 0, 1);
	struct service_take *one = jobs_take(1, 1, 1), *other = jobs_take(2, 2, 1);
	jobs_end(2, jobs_take(2, 3, 1), SERVICE_TAKE_FAILED);
	several_kill(&several, 0);
	struct service_take *next = jobs_ask(1);
	assert_int_equal(jobs_ok(1, one), 0);
	/* The dead member may still have workers. */
	WAITS(next);
	jobs_expect(next, 0, 1);
	jobs_take(2, 3, 2);
	jobs_take(2, 4, 1);
	assert_int_equal(jobs_ok(2, other), 0);
}

static void a_new_leader_that_hears_all_members_does_not_wait(void **state)
{
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 3);
	struct service_take *kept = jobs_take(0, 0, 1);
	several_pass(&several, lease_ms(0));
	several_elect(&several, 1);
	struct service_take *next = jobs_ask(2);
	several_pass(&several, 3 * CHECK_MS);
	assert_true(next->state == SERVICE_TAKE_IN_HAND && next->offset == 1);
	assert_int_equal(jobs_ok(0, kept), 0);
}

static void the_record_of_a_cut_off_member_comes_again_uncounted(void **state)
{
	jobs_found(3, 1);
	struct service_take *lost = jobs_take(1, 0, 1), *next = jobs_ask(2);
	several_isolate(&several, 1, true);
	jobs_expect(next, 0, 1);
	several_isolate(&several, 1, false);
	assert_int_equal(jobs_outcome(lost), -ECANCELED);
	assert_int_equal(jobs_ok(2, next), 0);
}

static void a_cut_off_leader_stops_before_the_next_one_begins(void **state)
{
	jobs_found(3, 2);
	JOBS_DELIVER(.in_flight = 2);
	struct service_take *old = jobs_take(0, 0, 1);
	several_isolate(&several, 0, true);
	assert_int_equal(jobs_ok(1, jobs_take(1, 0, 1)), 0);
	struct service_take *stale = jobs_ask(0);
	say_ok(many_service(0), old);
	jobs_take(2, 1, 1);
	several_isolate(&several, 0, false);
	assert_int_equal(jobs_outcome(old), -ECANCELED);
	WAITS(stale);
}

static void an_acknowledgement_whose_answer_is_lost_still_succeeds(void **state)
{
	jobs_found(3, 2);
	struct service_take *take = jobs_take(1, 0, 1);
	several_lose(&several, 0, MESSAGE_TAKES_RESULT, 1);
	assert_int_equal(jobs_ok(1, take), 0);
	several_lose(&several, 0, MESSAGE_TAKES_RESULT, 1);
	take = jobs_take(1, 1, 1);
	several_lose(&several, 1, MESSAGE_TAKES, 2);
	assert_int_equal(jobs_ok(1, take), 0);
	assert_int_equal(jobs_seen(2).offset, 2);
}

static void an_acknowledgement_without_a_majority_is_unknown(void **state)
{
	jobs_found(3, 1);
	struct service_take *take = jobs_take(1, 0, 1);
	several_kill(&several, 0);
	several_kill(&several, 2);
	struct service_take *hurried = jobs_start(1, (struct service_take){.at_once = true});
	assert_int_equal(jobs_ok(1, take), -ETIMEDOUT);
	assert_int_equal(jobs_outcome(hurried), -EHOSTUNREACH);
}

static void a_take_goes_on_at_another_member_under_its_token(void **state)
{
	jobs_found(3, 2);
	struct service_take *first = jobs_take(1, 0, 1), *rival = jobs_ask(0), *second = resume(2, first);
	jobs_expect(second, 0, 1);
	assert_int_equal(jobs_outcome(first), -ECANCELED);
	jobs_end(2, second, SERVICE_TAKE_STAY);
	/* It has never heard which record it got. */
	struct service_take *third = jobs_start(1, (struct service_take){.token = first->token});
	jobs_expect(third, 0, 1);
	several_pass(&several, 2 * lease_ms(0));
	WAITS(rival);
	assert_int_equal(jobs_outcome(jobs_start(2, (struct service_take){.offset = 0, .attempt = 1})), -ECANCELED);
	assert_int_equal(jobs_outcome(jobs_start(2, (struct service_take){.offset = 1, .attempt = 1})), -ECANCELED);
	jobs_end(1, third, SERVICE_TAKE_STAY);
	jobs_expect(rival, 0, 1);
	assert_int_equal(jobs_outcome(resume(1, third)), -ECANCELED);
}

/* The worker gave up its request at m2 and repeated it at m1, but the leader gets the two in the other order. */
static void overtake_a_request(enum service_take_end how)
{
	jobs_found(3, 1);
	struct service_take *repeated = jobs_take(1, 0, 1), *rival = jobs_ask(0);
	several_lose(&several, 0, MESSAGE_TAKES_RESULT, 2);
	struct service_take *stale = jobs_start(2, (struct service_take){.token = repeated->token});
	several_settle(&several);
	WAITS(stale);
	jobs_end(2, stale, how);
	several_settle(&several);
	assert_int_equal(repeated->state, SERVICE_TAKE_IN_HAND);
	WAITS(rival);
	several_pass(&several, 2 * lease_ms(0));
	assert_int_equal(jobs_ok(1, repeated), 0);
	WAITS(rival);
}

static void an_overtaken_request_that_stays_does_not_free_the_record(void **state)
{
	overtake_a_request(SERVICE_TAKE_STAY);
}

static void an_overtaken_request_that_ends_unseen_does_not_free_the_record(void **state)
{
	overtake_a_request(SERVICE_TAKE_UNSEEN);
}

static bool lose_answers_to_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return to == 1 && message->type == MESSAGE_TAKES_RESULT;
}

/* A request at m2 displaces the take at m1, which does not hear of that. */
static struct service_take *displace(const struct service_take *take)
{
	several.filter = lose_answers_to_1;
	struct service_take *other = jobs_start(2, (struct service_take){.token = take->token});
	jobs_expect(other, 0, 1);
	return other;
}

static void end_a_stale_take(enum service_take_end how)
{
	jobs_found(3, 1);
	JOBS_DELIVER(.retry_ns = NS_PER_MS, .retry_most_ns = NS_PER_MS);
	struct service_take *real = jobs_take(1, 0, 1), *rival = jobs_ask(0);
	jobs_end(2, displace(real), how);
	several_pass(&several, lease_ms(0) / 3);
	WAITS(rival);
	several.filter = NULL;
	several_pass(&several, 2 * lease_ms(0));
	assert_int_equal(jobs_seen(0).failing, 0);
	assert_int_equal(jobs_ok(1, real), 0);
	WAITS(rival);
}

static void a_stale_take_that_is_unsent_does_not_free_the_record(void **state)
{
	end_a_stale_take(SERVICE_TAKE_UNSENT);
}

static void a_stale_take_that_expires_does_not_free_the_record(void **state)
{
	end_a_stale_take(SERVICE_TAKE_EXPIRED);
}

static void a_timeout_just_after_a_move_still_counts(void **state)
{
	jobs_found(3, 1);
	struct service_take *moved = resume(2, jobs_take(1, 0, 1));
	jobs_expect(moved, 0, 1);
	jobs_end(2, moved, SERVICE_TAKE_EXPIRED);
	jobs_take(0, 0, 2);
}

static void a_member_that_has_missed_a_move_does_not_take_the_record_back(void **state)
{
	jobs_found(3, 1);
	struct service_take *stale = jobs_take(1, 0, 1), *real = displace(stale);
	several.filter = NULL;
	assert_int_equal(jobs_outcome(stale), -ECANCELED);
	assert_int_equal(real->state, SERVICE_TAKE_IN_HAND);
}

static void a_new_leader_that_hears_a_stale_end_first_does_not_free_the_record(void **state)
{
	jobs_found(3, 1);
	struct service_take *stale = jobs_take(1, 0, 1), *real = displace(stale), *rival = jobs_ask(0);
	several_lose(&several, 2, MESSAGE_TAKES, 1000);
	several_elect(&several, 1);
	jobs_end(1, stale, SERVICE_TAKE_EXPIRED);
	several_pass(&several, lease_ms(0) / 6);
	several.filter = NULL;
	several_pass(&several, 2 * lease_ms(0));
	WAITS(rival);
	assert_int_equal(jobs_ok(2, real), 0);
}

static size_t deaf, mute;

static bool lose_takes(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_TAKES_RESULT ? to == deaf && message->size > sizeof(struct session_head)
	                                             : from == mute && message->type == MESSAGE_TAKES;
}

static void a_record_that_two_takes_claim_at_a_new_leader_waits_out_the_leases(void **state)
{
	jobs_found(3, 1);
	several_pass(&several, lease_ms(0));
	struct service_take *stale = jobs_take(1, 0, 1);
	deaf = 1, mute = SIZE_MAX;
	several.filter = lose_takes;
	jobs_end(1, stale, SERVICE_TAKE_UNSEEN);
	struct service_take *real = jobs_take(2, 0, 1), *rival = jobs_ask(0);
	deaf = mute = 2;
	several_elect(&several, 1);
	several_pass(&several, CHECK_MS);
	mute = SIZE_MAX;
	several_pass(&several, lease_ms(0) / 2);
	assert_int_equal(real->state, SERVICE_TAKE_IN_HAND);
	WAITS(rival);
	several.filter = NULL;
	jobs_expect(rival, 0, 1);
}

static void a_stale_take_at_a_new_leader_does_not_end_a_release(void **state)
{
	jobs_found(3, 1);
	struct service_take *stale = jobs_take(1, 0, 1);
	several_lose(&several, 1, MESSAGE_TAKES, 1000);
	assert_int_equal(jobs_say(2, jobs_take(2, 0, 1), "release 1m"), 0);
	several_elect(&several, 2);
	jobs_end(1, stale, SERVICE_TAKE_UNSENT);
	several.filter = NULL;
	several_pass(&several, lease_ms(0) / 2);
	/* The worker has never heard which record it got, and asks again. */
	struct service_take *again = jobs_start(0, (struct service_take){.token = stale->token});
	several_pass(&several, 30000);
	WAITS(again);
	jobs_expect(again, 0, 1);
}

static struct service_take *inherit(size_t at, const struct service_take *take)
{
	return jobs_start(at, (struct service_take){.token = take->token, .attempt = 1, .inherited = true});
}

static void an_inherited_take_keeps_its_record_but_displaces_no_other_take(void **state)
{
	jobs_found(3, 1);
	struct service_take *take = jobs_take(0, 0, 1), *rival = jobs_ask(2);
	for (int i = 0; i < 2; i++) { /* as the leader, and then as a follower */
		several_elect(&several, (size_t)i);
		jobs_end(0, take, SERVICE_TAKE_STAY);
		several_close(&several, 0);
		several_open(&several, 0);
		several_lead(&several);
		take = inherit(0, take);
		several_pass(&several, 2 * lease_ms(0));
		assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
	}
	struct service_take *moved = resume(1, take);
	assert_int_equal(jobs_outcome(take), -ECANCELED);
	assert_int_equal(jobs_outcome(inherit(0, take)), -ECANCELED);
	assert_int_equal(moved->state, SERVICE_TAKE_IN_HAND);
	WAITS(rival);
}

static void restart_with_a_record(size_t members, size_t at)
{
	jobs_found(members, 2);
	struct service_take *before = jobs_take(at, 0, 1);
	several_pass(&several, lease_ms(0));
	jobs_end(at, before, SERVICE_TAKE_STAY);
	several_close(&several, at);
	several_open(&several, at);
	struct service_take *rival = jobs_ask(at);
	several_pass(&several, 1000);
	struct service_take *after = resume(at, before);
	jobs_expect(after, 0, 1);
	assert_int_equal(jobs_ok(at, after), 0);
	jobs_expect(rival, 1, 1);
}

static void a_take_goes_on_after_a_restart_of_a_follower(void **state)
{
	restart_with_a_record(3, 1);
}

static void a_take_goes_on_after_a_restart_of_the_only_member(void **state)
{
	restart_with_a_record(1, 0);
}

static void a_member_that_stops_commits_its_acknowledgements(void **state)
{
	jobs_found(1, 2);
	struct service_take *take = jobs_take(0, 0, 1), *waiting = jobs_ask(0);
	say_ok(many_service(0), take);
	service_take_end(many_service(0), take, SERVICE_TAKE_FAILED);
	several_close(&several, 0);
	assert_int_equal(jobs_outcome(waiting), -ESHUTDOWN);
	several_open(&several, 0);
	assert_int_equal(jobs_seen(0).offset, 1);
}

static void a_member_with_a_hung_disk_keeps_no_record_from_others(void **state)
{
	struct sent sent;
	jobs_found(3, 0);
	struct service_take *stalled = jobs_ask(1), *healthy = jobs_ask(2);
	several.stalled[1] = true;
	many_send_text(0, &sent, jobs_log, "job");
	jobs_expect(healthy, 0, 1);
	several.stalled[1] = false;
	assert_int_equal(jobs_ok(2, healthy), 0);
	many_fill(0, jobs_log, 1, 10);
	jobs_expect(stalled, 1, 1);
}

static int say_full(struct log_disk *disk, const char *path, uint64_t *size)
{
	*size = 0;
	return 0;
}

static void on_a_full_disk_acknowledgements_and_dead_letters_go_on(void **state)
{
	static const char data[1000];
	struct sent sent = {0};
	several.options.segment_size = 1 << 20;
	jobs_found(1, 4);
	JOBS_DELIVER(.in_flight = 2, .attempts = 1, .dead_letter = jobs_failed);
	struct log_disk *disk = several_member(&several, 0)->host.door.disk;
	disk->space = say_full;
	for (uint32_t size = sizeof data; size > 0; size /= several_answer(&several, &sent) == 0 ? 1 : 10)
		many_send(0, &sent, (struct service_target){.expected = SERVICE_ANYWHERE}, data, size);
	jobs_end(0, jobs_take(0, 0, 1), SERVICE_TAKE_FAILED);
	for (uint64_t offset = 1; offset < 4; offset++)
		assert_int_equal(jobs_ok(0, jobs_take(0, offset, 1)), 0);
	assert_true(jobs_seen(0).offset == 4 && many_log(0, jobs_failed).next_offset == 1);
}

static void an_unreadable_record_is_not_set_aside(void **state)
{
	struct sent sent;
	jobs_found(1, 0);
	JOBS_DELIVER(.in_flight = 2, .attempts = 1, .dead_letter = jobs_failed);
	many_send_text(0, &sent, jobs_log, "rotten");
	assert_int_equal(several_answer(&several, &sent), 0);
	many_fill(0, jobs_log, 2, 10);
	many_rot(0, ".store", "rotten", 0);
	jobs_end(0, jobs_take(0, 0, 1), SERVICE_TAKE_FAILED);
	several_pass(&several, 5000);
	assert_int_equal(jobs_ok(0, jobs_take(0, 1, 1)), 0);
	assert_true(jobs_seen(0).offset == 0 && many_log(0, jobs_failed).next_offset == 0);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 1), 0);
	assert_true(jobs_seen(0).offset == 2 && jobs_seen(0).skipped == 1);
}

static void a_new_member_gets_the_marks_with_the_base(void **state)
{
	several.options.segment_size = 64 << 10;
	jobs_found(1, 5);
	JOBS_DELIVER(.in_flight = 5, .attempts = 3, .dead_letter = jobs_failed);
	struct service_take *failing = jobs_take(0, 0, 1);
	assert_int_equal(jobs_ok(0, jobs_take(0, 1, 1)), 0);
	jobs_end(0, failing, SERVICE_TAKE_FAILED);
	several_fill(&several, 0, 40, 20000);
	assert_int_equal(several_trim(&several, 0, 40), 0);
	several_pass(&several, 5000);
	several_join(&several, 1);
	several_agree(&several);
	assert_true(several.nodes[1].received[MESSAGE_INSTALL] > 0);
	assert_true(jobs_seen(1).handled == 1 && jobs_seen(1).delivery.attempts == 3);
	assert_int_equal(
		marks_failures(readers_row(&several_cluster(&several, 1)->logs.served.readers, jobs_reader), 0), 1);
	jobs_take(1, 0, 2);
	jobs_take(1, 2, 1);
	assert_int_equal(harm_audit(1), 0);
}

/* A member leaves without learning of it, while a worker there has the only record. Then the leader changes. */
static void expect_lease_of_leaver_to_count(bool removed)
{
	jobs_found(3, 1);
	jobs_take(2, 0, 1);
	several_isolate(&several, 2, true);
	assert_int_equal(removed ? several_remove(&several, 0, 2) : several_set_role(&several, 0, 2, SERVICE_SPARE), 0);
	several_elect(&several, 1);
	struct service_take *next = jobs_ask(0);
	several_pass(&several, lease_ms(0) / 2);
	assert_int_equal(next->state, SERVICE_TAKE_WAITING);
	jobs_expect(next, 0, 1);
}

static void a_new_leader_waits_for_the_lease_of_a_removed_member(void **state)
{
	expect_lease_of_leaver_to_count(true);
}

static void a_new_leader_waits_for_the_lease_of_a_new_spare(void **state)
{
	expect_lease_of_leaver_to_count(false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(workers_keep_their_records_over_an_election),
		several_test(a_new_leader_that_hears_all_members_does_not_wait),
		several_test(the_record_of_a_cut_off_member_comes_again_uncounted),
		several_test(a_cut_off_leader_stops_before_the_next_one_begins),
		several_test(an_acknowledgement_whose_answer_is_lost_still_succeeds),
		several_test(an_acknowledgement_without_a_majority_is_unknown),
		several_test(a_take_goes_on_at_another_member_under_its_token),
		several_test(an_overtaken_request_that_stays_does_not_free_the_record),
		several_test(an_overtaken_request_that_ends_unseen_does_not_free_the_record),
		several_test(a_stale_take_that_is_unsent_does_not_free_the_record),
		several_test(a_stale_take_that_expires_does_not_free_the_record),
		several_test(a_timeout_just_after_a_move_still_counts),
		several_test(a_member_that_has_missed_a_move_does_not_take_the_record_back),
		several_test(a_new_leader_that_hears_a_stale_end_first_does_not_free_the_record),
		several_test(a_record_that_two_takes_claim_at_a_new_leader_waits_out_the_leases),
		several_test(a_stale_take_at_a_new_leader_does_not_end_a_release),
		several_test(an_inherited_take_keeps_its_record_but_displaces_no_other_take),
		several_test(a_take_goes_on_after_a_restart_of_a_follower),
		several_test(a_take_goes_on_after_a_restart_of_the_only_member),
		several_test(a_member_that_stops_commits_its_acknowledgements),
		several_test(a_member_with_a_hung_disk_keeps_no_record_from_others),
		several_test(on_a_full_disk_acknowledgements_and_dead_letters_go_on),
		several_test(an_unreadable_record_is_not_set_aside),
		several_test(a_new_member_gets_the_marks_with_the_base),
		several_test(a_new_leader_waits_for_the_lease_of_a_removed_member),
		several_test(a_new_leader_waits_for_the_lease_of_a_new_spare),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
