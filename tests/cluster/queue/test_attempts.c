/* What counts as a failed attempt, and which receipts a leader believes. */
#include "tests/cluster/queue/jobs.h"

#define SECOND_NS UINT64_C(1000000000)
#define WAITS(take) assert_int_equal((take)->state, SERVICE_TAKE_WAITING)

static struct service_take *resume(size_t at, const struct service_take *take, enum service_proof proof)
{
	return jobs_start(
		at, (struct service_take){
			    .token = take->token, .offset = take->offset, .attempt = take->attempt, .proof = proof});
}

static void a_killed_member_uses_up_no_attempt(void **state)
{
	jobs_found(3, 1);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	for (int i = 0; i < 3; i++) {
		jobs_take(1, 0, 1);
		several_kill(&several, 1);
		several_open(&several, 1);
		several_agree(&several);
	}
	assert_int_equal(jobs_ok(2, jobs_take(2, 0, 1)), 0);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 0);
}

static void a_worker_that_vanishes_has_failed_unless_it_comes_back(void **state)
{
	jobs_found(3, 1);
	struct service_take *first = jobs_take(1, 0, 1);
	jobs_end(1, first, SERVICE_TAKE_VANISHED);
	struct service_take *second = resume(2, first, SERVICE_PROOF_FULL);
	jobs_expect(second, 0, 1);
	jobs_end(2, second, SERVICE_TAKE_VANISHED);
	jobs_end(0, jobs_take(0, 0, 2), SERVICE_TAKE_EXPIRED);
	jobs_take(0, 0, 3);
}

static void a_failure_is_not_presumed_over_an_election(void **state)
{
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 3, .timeout_ns = 2 * SECOND_NS);
	struct service_take *vanished = jobs_take(1, 0, 1), *late = jobs_take(2, 1, 1), *failing = jobs_take(2, 2, 1);
	jobs_end(1, vanished, SERVICE_TAKE_VANISHED);
	several_kill(&several, 0);
	jobs_end(2, failing, SERVICE_TAKE_FAILED);
	assert_int_equal(jobs_outcome(late), -ECANCELED);
	several_pass(&several, SEVERAL_LONG_MS);
	jobs_take(1, 0, 1);
	jobs_take(1, 1, 1);
	jobs_take(1, 2, 2);
}

static void a_delay_extends_the_timeout(void **state)
{
	jobs_found(1, 1);
	JOBS_DELIVER(.timeout_ns = SECOND_NS);
	struct service_take *take = jobs_take(0, 0, 1), *next = jobs_ask(0);
	take->delayed = true;
	several_pass(&several, 5000);
	take->delayed = false;
	several_pass(&several, 800);
	WAITS(next);
	jobs_expect(next, 0, 2);
}

static void a_record_that_never_reaches_its_worker_comes_again_uncounted(void **state)
{
	jobs_found(1, 1);
	JOBS_DELIVER(.timeout_ns = SECOND_NS);
	struct service_take *take = jobs_take(0, 0, 1), *next = jobs_ask(0);
	take->delayed = true;
	several_pass(&several, CLUSTER_DEADLINE_MS);
	WAITS(next);
	jobs_expect(next, 0, 1);
	assert_int_equal(jobs_outcome(take), -ECANCELED);
}

/* Returns whether a leader that has never heard of a take gives it its record. */
static bool is_believed(enum service_proof proof)
{
	const uint64_t offset = jobs_seen(0).offset;
	struct service_take *before = jobs_take(0, offset, 1);
	struct service_take *known = resume(0, before, proof);
	jobs_expect(known, offset, 1);
	several_kill(&several, 0);
	several_open(&several, 0);
	struct service_take *after = resume(0, before, proof);
	several_pass(&several, 1000);
	const bool believed = after->state == SERVICE_TAKE_IN_HAND;
	assert_int_equal(jobs_ok(0, after), believed ? 0 : -ECANCELED);
	return believed;
}

static void a_receipt_without_a_reader_is_believed_until_one_is_removed(void **state)
{
	jobs_found(1, 5);
	assert_true(is_believed(SERVICE_PROOF_NONE));
	const uint32_t other = (uint32_t)MANY(0, CREATE_READER, .log = jobs_log, .name = "other");
	assert_int_equal(MANY(0, REMOVE_READER, .log = jobs_log, .reader = other), 0);
	assert_false(is_believed(SERVICE_PROOF_NONE));
	assert_true(is_believed(SERVICE_PROOF_READER));
}

static void recover(void)
{
	struct cluster_recovery *recovery;
	struct clog_error err = {0};
	several_kill(&several, 0);
	struct log_disk *disk = memory_disk_door(several_member(&several, 0)->memory);
	assert_int_equal(cluster_recovery_open(&recovery, disk, MEMBER_DATA, &err), 0);
	assert_int_equal(cluster_recovery_finish(recovery, 1, 77, &err), 0);
	cluster_recovery_close(recovery);
	several_open(&several, 0);
	several_lead(&several);
}

static void after_a_recovery_only_its_own_receipts_are_believed(void **state)
{
	jobs_found(1, 5);
	const uint64_t token = service_token(many_service(0), jobs_reader);
	assert_int_equal(service_token_proof(many_service(0), jobs_reader, token), SERVICE_PROOF_FULL);
	const uint32_t origin = service_origin(many_service(0), jobs_reader);
	assert_int_not_equal(service_origin(many_service(0), jobs_reader + 1), origin);
	struct service_take *before = jobs_take(0, 0, 1);
	recover();
	assert_int_not_equal(service_origin(many_service(0), jobs_reader), origin);
	/* The recovery has released the reader, which also stops a process that names no cluster. */
	assert_int_equal(jobs_outcome(resume(0, before, SERVICE_PROOF_FULL)), -ECANCELED);
	assert_false(is_believed(SERVICE_PROOF_READER));
	assert_true(is_believed(SERVICE_PROOF_FULL));
	struct service_hold hold = {.reader = jobs_reader, .token = token, .proof = SERVICE_PROOF_READER};
	assert_int_equal(service_hold(many_service(0), &hold, NULL, NULL), -ESTALE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_killed_member_uses_up_no_attempt),
		several_test(a_worker_that_vanishes_has_failed_unless_it_comes_back),
		several_test(a_failure_is_not_presumed_over_an_election),
		several_test(a_delay_extends_the_timeout),
		several_test(a_record_that_never_reaches_its_worker_comes_again_uncounted),
		several_test(a_receipt_without_a_reader_is_believed_until_one_is_removed),
		several_test(after_a_recovery_only_its_own_receipts_are_believed),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
