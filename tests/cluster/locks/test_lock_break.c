/* An administrator breaks locks. */
#include "tests/cluster/locks/locked.h"

static struct service_lock first, second, third;

static int64_t break_locks(size_t at, uint32_t pid)
{
	return MANY(at, BREAK_LOCKS, .log = keyed_log, .locks = service_shared_rows()->locks, .lock_key = TEXT("k"),
	            .lock_pid = pid);
}

static struct told break_all(void)
{
	return (struct told){.command = {.kind = SERVICE_BREAK_LOCKS,
	                                 .log = keyed_log,
	                                 .locks = service_shared_rows()->locks,
	                                 .lock_key = TEXT("k")}};
}

static uint64_t now_ms(void)
{
	return cluster_now(several_cluster(&several, 2));
}

/* Lets time pass until `second` has the lock. That must not happen while member 1 may have promised it to `first`. */
static void expect_passed_on(uint64_t safe_ms)
{
	for (uint64_t ms = 0; ms < 3 * LOCKED_LEASE_MS && second.state == SERVICE_LOCK_WAITING; ms += 10) {
		if (first.state == SERVICE_LOCK_HELD && service_locks_lease_ms(many_service(1)) > 0)
			safe_ms = now_ms() + service_locks_lease_ms(many_service(1));
		several_pass(&several, 10);
	}
	assert_int_equal(second.state, SERVICE_LOCK_HELD);
	assert_int_equal(first.state, SERVICE_LOCK_OVER);
	assert_true(now_ms() >= safe_ms);
}

/* Member 1 holds `first`, and `second` waits at member 2. Returns until when member 1 promises the lock. */
static uint64_t found_with_waiter(void)
{
	locked_found(3);
	ASK(1, &first, "k", EXCLUSIVE, .waits = true, .holder = {"ann", 7}, .machine = "web1");
	assert_int_equal(locked_answer(&first), 0);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	return now_ms() + service_locks_lease_ms(many_service(1));
}

static bool lose_answers_to_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return to == 1 && message->type == MESSAGE_LOCKS_RESULT;
}

static void a_broken_lock_passes_on_after_its_lease(void **state)
{
	const struct service_lock_row *rows = service_shared_rows()->locks;
	const uint64_t safe_ms = found_with_waiter();
	assert_int_equal(break_locks(2, 0), 1);
	assert_true(rows[0].holder.pid == 7 && rows[0].member == several.nodes[1].id);
	assert_string_equal(rows[0].machine, "web1");
	assert_int_equal(first.status, -ECANCELED);
	assert_int_equal(locked_put(1, &first, "late"), -ENOLCK);
	assert_int_equal(locked_fence(1, &first), -ENOLCK);
	locked_end(1, &first);
	expect_passed_on(safe_ms);
}

static void a_broken_lock_cannot_be_resumed_and_attempts_delay_nobody(void **state)
{
	found_with_waiter();
	assert_int_equal(break_locks(0, 7), 1);
	for (size_t at = 0; at < 3; at++) {
		several_pass(&several, LOCKED_LEASE_MS / 4);
		assert_int_equal(locked_resume(at, &third, first), -ECANCELED);
		ASK(at, &third, "k", EXCLUSIVE, .waits = true, .token = first.token);
		assert_int_equal(locked_answer(&third), -ECANCELED);
	}
	several_pass(&several, LOCKED_LEASE_MS / 3);
	assert_int_equal(second.state, SERVICE_LOCK_HELD);
	assert_int_equal(locked_resume(1, &third, first), -ENOLCK);
}

static void later_leaders_wait_for_the_lease_of_a_broken_lock(void **state)
{
	const uint64_t safe_ms = found_with_waiter();
	assert_int_equal(break_locks(0, 0), 1);
	several_elect(&several, 2);
	expect_passed_on(safe_ms);
}

static void no_later_leader_adopts_a_broken_lock_whose_member_has_missed_the_break(void **state)
{
	const uint64_t safe_ms = found_with_waiter();
	several.filter = lose_answers_to_1;
	assert_int_equal(break_locks(0, 0), 1);
	assert_int_equal(first.state, SERVICE_LOCK_HELD);
	several_elect(&several, 2);
	several.filter = NULL;
	several_pass(&several, 2 * (uint64_t)CLUSTER_ELECTION_MS);
	assert_int_equal(first.status, -ENOLCK);
	assert_int_equal(locked_resume(0, &third, first), -ENOLCK);
	several_elect(&several, 0);
	expect_passed_on(safe_ms);
}

static void a_member_that_has_missed_the_break_hears_of_it_in_its_next_epoch(void **state)
{
	const uint64_t safe_ms = found_with_waiter();
	several.filter = lose_answers_to_1;
	assert_int_equal(break_locks(0, 0), 1);
	several_pass(&several, LOCKED_LEASE_MS / 2);
	several.filter = NULL;
	expect_passed_on(safe_ms);
	assert_int_equal(first.status, -ECANCELED);
}

static void only_the_named_holders_are_broken(void **state)
{
	locked_found(1);
	assert_int_equal(break_locks(0, 0), -ESRCH);
	ASK(0, &first, "k", SHARED, .holder.pid = 1);
	ASK(0, &second, "k", SHARED, .holder.pid = 2);
	ASK(0, &third, "k", EXCLUSIVE, .waits = true, .holder.pid = 3);
	assert_int_equal(locked_answer(&second), 0);
	assert_int_equal(break_locks(0, 3), -ESRCH);
	assert_int_equal(break_locks(0, 2), 1);
	assert_true(first.state == SERVICE_LOCK_HELD && second.status == -ECANCELED);
	assert_int_equal(break_locks(0, 0), 2);
	assert_true(first.status == -ECANCELED && third.state == SERVICE_LOCK_WAITING);
	assert_int_equal(locked_answer(&third), 0);
}

static void a_break_waits_until_a_new_leader_knows_all_holders(void **state)
{
	locked_found(1);
	locked_take(0, &first);
	several_close(&several, 0);
	several_open(&several, 0);
	struct told early = break_all();
	several_tell(&several, 0, &early);
	several_pass(&several, CLUSTER_ELECTION_MS);
	assert_int_equal(locked_resume(0, &first, first), 0);
	several_pass(&several, LOCKED_LEASE_MS);
	assert_true(early.answers == 1 && early.command.status == 0 && early.command.lock_count == 1);
	assert_int_equal(first.status, -ECANCELED);
}

static bool starve_leader_2(struct several *all, size_t from, size_t to, struct message *message)
{
	return to == 2 && message->type == MESSAGE_APPEND_RESULT;
}

/* Makes member 2 a leader that cannot commit its first entry until the filter is removed. */
static void elect_unready(void)
{
	found_with_waiter();
	several.filter = starve_leader_2;
	assert_int_equal(several_transfer(&several, 0, 2), 0);
	several_pass(&several, CHECK_MS);
	assert_int_equal(several_cluster(&several, 0)->leader, several.nodes[2].id);
	assert_false(cluster_ready(several_cluster(&several, 2)));
}

static void a_break_is_sent_only_to_a_leader_that_is_ready(void **state)
{
	struct told early = break_all();
	elect_unready();
	several_tell(&several, 0, &early);
	several_settle(&several);
	several.filter = NULL;
	several_pass(&several, LOCKED_LEASE_MS + CLUSTER_ELECTION_MS);
	assert_true(early.answers == 1 && early.command.status == 0 && early.command.lock_count == 1);
}

static void a_leader_that_is_not_ready_refuses_an_older_members_break(void **state)
{
	unsigned char code[CONTROL_SIZE_MAX];
	elect_unready();
	const struct told early = break_all();
	const struct control control = command_control(&early.command);
	several_forge(&several, 0, 2,
	              &(struct message){.type = MESSAGE_CONTROL,
	                                .term = several_cluster(&several, 2)->term,
	                                .request.number = 7,
	                                .data = code,
	                                .size = control_encode(&control, code)});
	several_settle(&several);
	assert_int_equal(several.result_status, -EAGAIN);
}

static void a_leader_that_resigns_refuses_the_breaks_that_wait(void **state)
{
	struct told own = break_all(), forwarded = break_all();
	found_with_waiter();
	several_lose(&several, 1, MESSAGE_LOCKS, 1000); /* so the grace lasts */
	several_elect(&several, 2);
	several_tell(&several, 2, &own);
	several_tell(&several, 0, &forwarded);
	several_pass(&several, CLUSTER_ELECTION_MS);
	several_elect(&several, 0);
	assert_true(own.command.status == -EAGAIN && forwarded.command.status == -EAGAIN);
	assert_int_equal(first.state, SERVICE_LOCK_HELD);
}

static void a_former_leader_refuses_breaks_and_transfers(void **state)
{
	found_with_waiter();
	several_pass(&several, CLUSTER_ELECTION_MS);
	several.cut[2][1] = true; /* member 1 does not hear of the new leader */
	assert_int_equal(several_transfer(&several, 0, 2), 0);
	assert_int_equal(break_locks(1, 0), -EAGAIN);
	assert_int_equal(several_transfer(&several, 1, 1), -EAGAIN);
	assert_int_equal(first.state, SERVICE_LOCK_HELD);
}

/* Makes the reports of member 0 look like those of version 0.5.0. */
static bool report_as_older(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 0 && message->type == MESSAGE_LOCKS)
		((unsigned char *)message->data)[offsetof(struct session_head, flags)] &= ~LOCKS_KNOWS_BREAKS;
	return false;
}

static void an_older_member_keeps_its_locks_and_gets_only_rows_that_it_knows(void **state)
{
	locked_found(3);
	several.filter = report_as_older;
	several_elect(&several, 2);
	ASK(0, &first, "k", SHARED, .holder.pid = 1);
	ASK(1, &second, "k", SHARED, .holder.pid = 2);
	assert_true(locked_answer(&first) == 0 && locked_answer(&second) == 0);
	struct told all = break_all();
	assert_int_equal(several_command(&several, 1, &all), -EPROTONOSUPPORT);
	assert_int_equal(all.command.old_member, several.nodes[0].id);
	assert_true(first.state == SERVICE_LOCK_HELD && second.state == SERVICE_LOCK_HELD);
	assert_int_equal(break_locks(1, 2), 1);
	assert_int_equal(locked_resume(0, &third, second), -ENOLCK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_broken_lock_passes_on_after_its_lease),
		several_test(a_broken_lock_cannot_be_resumed_and_attempts_delay_nobody),
		several_test(later_leaders_wait_for_the_lease_of_a_broken_lock),
		several_test(no_later_leader_adopts_a_broken_lock_whose_member_has_missed_the_break),
		several_test(a_member_that_has_missed_the_break_hears_of_it_in_its_next_epoch),
		several_test(only_the_named_holders_are_broken),
		several_test(a_break_waits_until_a_new_leader_knows_all_holders),
		several_test(a_break_is_sent_only_to_a_leader_that_is_ready),
		several_test(a_leader_that_is_not_ready_refuses_an_older_members_break),
		several_test(a_leader_that_resigns_refuses_the_breaks_that_wait),
		several_test(a_former_leader_refuses_breaks_and_transfers),
		several_test(an_older_member_keeps_its_locks_and_gets_only_rows_that_it_knows),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
