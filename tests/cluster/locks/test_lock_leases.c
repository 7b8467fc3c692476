/* Locks over elections, restarts and partitions. */
#include "tests/cluster/locks/locked.h"

static struct service_lock first, second, third;

static void restart(size_t at)
{
	several_close(&several, at);
	several_open(&several, at);
}

static uint64_t now_ms(void)
{
	return cluster_now(several_cluster(&several, 0));
}

/* Lets time pass until the waiter has the lock. The holder must have heard of its loss by then. */
static void expect_passed_on(const struct service_lock *holder, const struct service_lock *waiter)
{
	for (uint64_t ms = 0; ms < 2 * LOCKED_LEASE_MS && waiter->state == SERVICE_LOCK_WAITING; ms += 10)
		several_pass(&several, 10);
	assert_int_equal(waiter->state, SERVICE_LOCK_HELD);
	assert_int_equal(holder->status, -ENOLCK);
}

static bool lose_answers_to_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return to == 1 && message->type == MESSAGE_LOCKS_RESULT;
}

/* ---- Surviving ---- */

static void a_lock_survives_the_death_of_the_leader(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_kill(&several, 0);
	several_lead(&several);
	assert_int_equal(locked_put(1, &first, "after"), 0);
	several_pass(&several, 3 * LOCKED_LEASE_MS);
	assert_true(first.state == SERVICE_LOCK_HELD && second.state == SERVICE_LOCK_WAITING);
	locked_end(1, &first);
	assert_int_equal(second.state, SERVICE_LOCK_HELD);
}

static void transfers_in_a_row_neither_end_a_lock_nor_delay_others(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	for (size_t i = 1; i < 8; i++)
		several_elect(&several, i % 3);
	ASK(2, &second, "other", EXCLUSIVE, .waits = false);
	several_settle(&several);
	assert_true(first.state == SERVICE_LOCK_HELD && second.state == SERVICE_LOCK_HELD);
	assert_int_equal(locked_put(0, &first, "after"), 0);
}

static void the_next_process_of_any_member_resumes_a_lock(void **state)
{
	for (size_t round = 0; round < 3; round++) {
		const size_t count = round == 0 ? 1 : 3, at = round / 2;
		locked_found(count);
		locked_take(at, &first);
		for (unsigned i = 0; i < 3; i++) {
			restart(at);
			assert_int_equal(first.status, -ESHUTDOWN);
			ASK(count - 1, &second, "k", EXCLUSIVE, .waits = true);
			several_pass(&several, CLUSTER_ELECTION_MS);
			assert_int_equal(locked_resume(at, &first, first), 0);
			assert_int_equal(locked_put(at, &first, "resumed"), 0);
			several_pass(&several, i * LOCKED_LEASE_MS);
			assert_true(first.state == SERVICE_LOCK_HELD && second.state == SERVICE_LOCK_WAITING);
			locked_end(count - 1, &second);
		}
		several_finish(&several);
		several_init(&several);
	}
}

static void a_member_that_stops_without_locks_leaves_no_grace(void **state)
{
	locked_found(1);
	assert_int_equal(locked_try(0, "k", SERVICE_LOCK_EXCLUSIVE), 0);
	restart(0);
	ASK(0, &first, "k", EXCLUSIVE, .waits = false);
	several_settle(&several);
	assert_int_equal(first.state, SERVICE_LOCK_HELD);
}

static void a_lock_moves_to_another_member_whose_former_one_cannot_end_it(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	several_isolate(&several, 1, true);
	assert_int_equal(locked_resume(2, &second, first), 0);
	service_unlock(many_service(1), &first, false);
	several_isolate(&several, 1, false);
	several_pass(&several, 2 * LOCKED_LEASE_MS);
	assert_int_equal(locked_put(2, &second, "moved"), 0);
	/* The holder has never heard of its grant, and asks again. */
	ASK(0, &third, "k", EXCLUSIVE, .waits = true, .token = second.token);
	assert_int_equal(locked_answer(&third), 0);
	several_settle(&several);
	assert_int_equal(second.status, -ENOLCK);
}

static void a_member_that_a_waiter_has_left_does_not_take_its_lock_back(void **state)
{
	locked_found(3);
	locked_take(0, &first);
	ASK(1, &second, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	several_lose(&several, 0, MESSAGE_LOCKS_RESULT, 1);
	ASK(2, &third, "k", EXCLUSIVE, .waits = true, .token = second.token);
	locked_end(0, &first);
	assert_true(second.state == SERVICE_LOCK_WAITING && third.state == SERVICE_LOCK_HELD);
	several_pass(&several, LOCKED_LEASE_MS);
	assert_true(second.status == -ENOLCK && third.state == SERVICE_LOCK_HELD);
}

static void a_late_request_that_is_given_up_does_not_end_the_lock(void **state)
{
	static struct service_lock late;
	for (unsigned lost = 0; lost < 2; lost++) {
		locked_found(3);
		locked_take(2, &first);
		ASK(0, &second, "k", EXCLUSIVE, .waits = true);
		several_settle(&several);
		several.filter = lost > 0 ? lose_answers_to_1 : NULL;
		ASK(1, &late, "k", EXCLUSIVE, .waits = true, .token = first.token);
		if (lost > 0) {
			several_settle(&several);
			several_lose(&several, 1, MESSAGE_LOCKS, 1);
		}
		assert_int_equal(late.state, SERVICE_LOCK_WAITING);
		service_unlock(many_service(1), &late, true);
		several_pass(&several, LOCKED_LEASE_MS / 2);
		assert_int_equal(second.state, SERVICE_LOCK_WAITING);
		assert_int_equal(locked_resume(2, &third, first), 0);
		several_finish(&several);
		several_init(&several);
	}
}

static void a_lock_that_stays_outlasts_an_election_and_ends_after_a_lease(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	service_unlock(many_service(1), &first, true);
	several_elect(&several, 2);
	assert_int_equal(locked_try(0, "k", SERVICE_LOCK_SHARED), -EBUSY);
	assert_int_equal(locked_resume(0, &first, first), 0);
	const uint32_t lease_ms = service_locks_lease_ms(many_service(0));
	assert_in_range(lease_ms, LOCKED_LEASE_MS / 2, LOCKED_LEASE_MS);
	service_unlock(many_service(0), &first, true);
	ASK(1, &second, "k", EXCLUSIVE, .waits = true);
	several_pass(&several, lease_ms);
	assert_int_equal(second.state, SERVICE_LOCK_WAITING);
	assert_int_equal(locked_answer(&second), 0);
	assert_int_equal(locked_resume(0, &first, first), -ENOLCK);
}

static void a_change_waits_for_its_lock_to_be_resumed_and_holds_up_no_other(void **state)
{
	struct changed early;
	locked_found(1);
	locked_take(0, &first);
	restart(0);
	keyed_begin(0, &early,
	            (struct service_key_change){.key = TEXT("k"), .version = SERVICE_VERSION_ANY, .lock = first.token});
	keyed_put(0, "other", "value");
	assert_int_equal(early.answers, 0);
	assert_int_equal(locked_resume(0, &first, first), 0);
	assert_true(keyed_answer(&early) >= 0);
}

/* ---- Ending ---- */

static void a_member_that_is_cut_off_tells_its_holder_before_the_lock_passes_on(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_isolate(&several, 1, true);
	expect_passed_on(&first, &second);
	several_isolate(&several, 1, false);
	assert_int_equal(locked_put(1, &first, "late"), -ENOLCK);
}

/* The leader hears at once that the member has ended the lock, but a holder that is cut off from it does not. */
static void a_lock_whose_lease_lapses_is_safe_for_as_long_as_promised(void **state)
{
	for (uint64_t phase_ms = 0; phase_ms < CHECK_MS; phase_ms += 30) {
		locked_found(3);
		locked_take(1, &first);
		ASK(2, &second, "k", EXCLUSIVE, .waits = true);
		several_pass(&several, phase_ms);
		ASK(1, &third, "other", EXCLUSIVE, .waits = true);
		several_settle(&several);
		several.filter = lose_answers_to_1;
		const uint32_t lease_ms = service_locks_lease_ms(many_service(1));
		const uint64_t safe_ms = now_ms() + lease_ms;
		assert_in_range(lease_ms, LOCKED_LEASE_MS / 2, LOCKED_LEASE_MS);
		expect_passed_on(&first, &second);
		assert_true(now_ms() >= safe_ms);
		several_finish(&several);
		several_init(&several);
	}
}

static void a_new_leader_waits_for_the_lease_of_the_old_one(void **state)
{
	locked_found(3);
	locked_take(0, &first);
	ASK(locked_lead_without(0), &second, "k", EXCLUSIVE, .waits = true);
	expect_passed_on(&first, &second);
}

static void a_holder_that_has_missed_its_new_grant_is_told_before_the_lock_passes_on(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	several.filter = lose_answers_to_1;
	several_elect(&several, 2);
	several_settle(&several);
	several_elect(&several, 0);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	expect_passed_on(&first, &second);
}

static void a_lock_ends_when_its_member_is_removed(void **state)
{
	locked_found(3);
	locked_take(2, &first);
	several_isolate(&several, 2, true);
	assert_int_equal(several_remove(&several, 0, 2), 0);
	several_elect(&several, 1);
	ASK(0, &second, "k", EXCLUSIVE, .waits = true);
	expect_passed_on(&first, &second);
}

static void a_deposed_leader_grants_nothing(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	several_isolate(&several, 0, true);
	ASK(0, &second, "other", EXCLUSIVE, .waits = true);
	several_pass(&several, LOCKED_LEASE_MS);
	assert_int_equal(second.state, SERVICE_LOCK_WAITING);
}

/* Makes the next leader begin with a grace that lasts. */
static void elect_with_grace(void)
{
	ASK(1, &third, "other", EXCLUSIVE, .waits = true);
	assert_int_equal(locked_answer(&third), 0);
	several_kill(&several, 0);
	several_lead(&several);
}

static void no_later_leader_adopts_a_lock_that_has_expired(void **state)
{
	locked_found(3);
	locked_take(2, &first);
	several_kill(&several, 2);
	ASK(1, &second, "k", EXCLUSIVE, .waits = true);
	assert_int_equal(locked_answer(&second), 0);
	assert_int_equal(locked_put(1, &second, "second"), 0);
	locked_end(1, &second);
	several_open(&several, 2);
	several_agree(&several);
	elect_with_grace();
	assert_int_equal(locked_resume(2, &first, first), -ENOLCK);
	assert_int_equal(locked_put(2, &first, "stale"), -ENOLCK);
	assert_int_equal(third.state, SERVICE_LOCK_HELD);
}

static void no_later_leader_adopts_the_old_claim_of_a_lock_that_has_moved(void **state)
{
	locked_found(3);
	locked_take(2, &first);
	const struct service_lock before = first;
	assert_int_equal(locked_resume(1, &second, first), 0);
	locked_end(1, &second);
	elect_with_grace();
	assert_int_equal(locked_resume(2, &first, before), -ENOLCK);
}

static void the_only_member_does_not_resume_a_lock_two_graces_later(void **state)
{
	locked_found(1);
	locked_take(0, &first);
	restart(0);
	assert_int_equal(locked_resume(0, &first, first), 0);
	restart(0);
	locked_take(0, &second);
	locked_end(0, &second);
	ASK(0, &third, "other", EXCLUSIVE, .waits = true);
	assert_int_equal(locked_answer(&third), 0);
	restart(0);
	assert_int_equal(locked_resume(0, &first, first), -ENOLCK);
	assert_int_equal(locked_resume(0, &third, third), 0);
}

static void a_grant_from_before_a_recovery_does_not_resume(void **state)
{
	locked_found(1);
	locked_take(0, &first);
	restart(0);
	several_cluster(&several, 0)->machine.cluster ^= 1;
	assert_int_equal(locked_resume(0, &second, first), -ENOLCK);
	several_cluster(&several, 0)->machine.cluster ^= 1;
	assert_int_equal(locked_resume(0, &second, first), 0);
}

static void the_floor_is_in_the_encoded_machine(void **state)
{
	struct machine copy;
	locked_found(1);
	locked_take(0, &first);
	const struct cluster *cluster = several_cluster(&several, 0);
	const size_t size = machine_encode(&cluster->machine, cluster->machine_code);
	machine_init(&copy);
	assert_int_equal(machine_decode(&copy, cluster->machine_code, size), 0);
	assert_int_not_equal(copy.logs.lock_floor, 0);
	assert_int_equal(copy.logs.lock_floor, cluster->machine.logs.lock_floor);
	machine_finish(&copy);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_lock_survives_the_death_of_the_leader),
		several_test(transfers_in_a_row_neither_end_a_lock_nor_delay_others),
		several_test(the_next_process_of_any_member_resumes_a_lock),
		several_test(a_member_that_stops_without_locks_leaves_no_grace),
		several_test(a_lock_moves_to_another_member_whose_former_one_cannot_end_it),
		several_test(a_member_that_a_waiter_has_left_does_not_take_its_lock_back),
		several_test(a_late_request_that_is_given_up_does_not_end_the_lock),
		several_test(a_lock_that_stays_outlasts_an_election_and_ends_after_a_lease),
		several_test(a_change_waits_for_its_lock_to_be_resumed_and_holds_up_no_other),
		several_test(a_member_that_is_cut_off_tells_its_holder_before_the_lock_passes_on),
		several_test(a_lock_whose_lease_lapses_is_safe_for_as_long_as_promised),
		several_test(a_new_leader_waits_for_the_lease_of_the_old_one),
		several_test(a_holder_that_has_missed_its_new_grant_is_told_before_the_lock_passes_on),
		several_test(a_lock_ends_when_its_member_is_removed),
		several_test(a_deposed_leader_grants_nothing),
		several_test(no_later_leader_adopts_a_lock_that_has_expired),
		several_test(no_later_leader_adopts_the_old_claim_of_a_lock_that_has_moved),
		several_test(the_only_member_does_not_resume_a_lock_two_graces_later),
		several_test(a_grant_from_before_a_recovery_does_not_resume),
		several_test(the_floor_is_in_the_encoded_machine),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
