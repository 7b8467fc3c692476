/* Members that make no progress: who steps aside, and what health says. */
#include "tests/cluster/many.h"

#define STEP_MS 50u
#define SETTLED_MS 3500u /* by then members that have just started have heard each other */
#define SLOW_MS 2000u

static struct service_health health_of(size_t i)
{
	struct service_state state;
	struct service_health health;
	service_state(many_service(i), &state);
	service_health(&state, &health);
	return health;
}

static void expect_health(size_t i, const char *name, bool ready)
{
	const struct service_health health = health_of(i);
	assert_string_equal(health.name, name);
	assert_int_equal(health.ready, ready);
}

static void expect_all_ok(void)
{
	several_pass(&several, SETTLED_MS);
	for (size_t i = 0; i < several.count; i++)
		if (several_cluster(&several, i) != NULL)
			expect_health(i, "ok", true);
}

static void found(size_t count)
{
	several_found_warm(&several, count);
	expect_all_ok();
}

/* How long each write takes at the nodes that are stalled; 0: for ever. */
static uint64_t write_ms[SEVERAL_MAX];

static void slow_down(size_t i, uint64_t ms)
{
	several.stalled[i] = true;
	write_ms[i] = ms;
}

static void pass(uint64_t ms)
{
	for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
		several_pass(&several, STEP_MS);
		for (size_t i = 0; i < several.count; i++) {
			const struct cluster *cluster = several_cluster(&several, i);
			struct host *host = &several_member(&several, i)->host;
			if (cluster == NULL || !several.stalled[i] || write_ms[i] == 0)
				continue;
			/* A vote takes two syncs. */
			if (writer_waited_ms(cluster) >= write_ms[i] * (cluster->writer.job_saves_vote ? 2 : 1) &&
			    host_run_write(host))
				host_end_write(host);
			if (host_run_chore(host))
				host_end_chore(host);
		}
	}
}

/* Returns its status. */
static int append(size_t i)
{
	struct sent sent = {0};
	member_send_text(several_member(&several, i), &sent, "x");
	while (sent.answers == 0)
		pass(STEP_MS);
	return sent.append.status;
}

static void a_leader_whose_disk_hangs_makes_way_and_comes_back_as_a_follower(void **state)
{
	found(3);
	slow_down(0, 0);
	assert_int_equal(append(1), 0);
	assert_int_equal(append(2), 0);
	pass(1000);
	expect_health(0, "stalled", false);
	expect_health(1, "voter_behind", true);
	assert_non_null(strstr(health_of(2).text, "member 'm0' has an unresponsive disk"));
	const uint64_t term = core_term(several_cluster(&several, 1)->core);
	assert_int_equal(append(0), -EHOSTUNREACH);
	several.stalled[0] = false;
	expect_all_ok();
	assert_int_equal(core_term(several_cluster(&several, 1)->core), term);
	several_expect_equal(&several);
}

static void a_leader_that_nobody_could_replace_stays(void **state)
{
	found(2);
	const uint64_t term = core_term(several_cluster(&several, 0)->core);
	slow_down(0, 0);
	assert_int_equal(append(1), -ETIMEDOUT);
	assert_int_equal(core_term(several_cluster(&several, 0)->core), term);
	expect_health(0, "stalled", false);
	expect_health(1, "voter_behind", true);
	several.stalled[0] = false;
	expect_all_ok();
}

static void a_lone_member_says_that_its_disk_hangs(void **state)
{
	found(1);
	slow_down(0, 0);
	assert_int_equal(append(0), -ETIMEDOUT);
	expect_health(0, "stalled", false);
	several.stalled[0] = false;
	expect_all_ok();
}

static void nothing_is_said_in_a_term_that_is_not_durable(void **state)
{
	found(3);
	slow_down(2, 0);
	several_kill(&several, 0);
	pass(8000);
	assert_false(cluster_leads(several_cluster(&several, 1)));
	assert_int_equal(several.nodes[2].member.host.write.job != NULL, true);
	several.stalled[2] = false;
	assert_int_equal(append(1), 0);
}

static void disks_that_are_all_slow_cause_no_election(void **state)
{
	found(3);
	const uint64_t term = core_term(several_cluster(&several, 0)->core);
	for (size_t i = 0; i < 3; i++)
		slow_down(i, 2 * SLOW_MS);
	for (size_t i = 0; i < 9; i++)
		assert_int_equal(append(i % 3), 0);
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(core_term(several_cluster(&several, i)->core), term);
		expect_health(i, "ok", true);
	}
}

/* Every vote is needed, so a second candidate would spoil the term. */
static void nobody_stands_against_a_candidate_whose_disk_is_known_to_be_slow(void **state)
{
	found(3);
	const struct cluster *one = several_cluster(&several, 1), *two = several_cluster(&several, 2);
	for (size_t i = 0; i < 3; i++)
		slow_down(i, SLOW_MS);
	assert_int_equal(append(0), 0);
	pass(2 * SLOW_MS);
	several_kill(&several, 0);
	for (unsigned ms = 0; writer_vote_saved(one) && writer_vote_saved(two); ms++) {
		assert_in_range(ms, 0, SEVERAL_LONG_MS);
		several_pass(&several, 1);
	}
	assert_true(progress_defers_election(one) && progress_defers_election(two));
}

static void elect_with_slow(size_t count, size_t first_slow)
{
	found(count);
	for (size_t i = first_slow; i < count; i++)
		slow_down(i, SLOW_MS);
	const uint64_t term = core_term(several_cluster(&several, 1)->core);
	several_kill(&several, 0);
	pass(40000);
	assert_int_equal(append(1), 0);
	assert_in_range(core_term(several_cluster(&several, 1)->core), term + 1, term + 4);
}

static void slow_disks_elect_a_leader(void **state)
{
	elect_with_slow(3, 1);
}

static void a_fast_candidate_waits_for_the_slow_voters_that_it_needs(void **state)
{
	elect_with_slow(5, 3);
}

static void a_command_on_slow_disks_is_one_entry(void **state)
{
	found(3);
	for (size_t i = 0; i < 3; i++)
		slow_down(i, SLOW_MS);
	for (size_t i = 0; i < 3; i++) {
		struct told told = {.command = {.kind = SERVICE_RETAIN, .retain.bytes = (1u << 30) + i}};
		const uint64_t entry = several_cluster(&several, 0)->machine.entry;
		several_lose(&several, 0, MESSAGE_RESULT, i == 2);
		several_tell(&several, i, &told);
		while (told.answers == 0)
			pass(STEP_MS);
		assert_int_equal(told.command.status, 0);
		assert_int_equal(several_cluster(&several, 0)->machine.entry, entry + 1);
	}
}

static void changed(struct service_hold *hold, void *arg)
{
}

static void a_member_that_applies_nothing_gives_up_its_readers(void **state)
{
	static struct service_hold one, other;
	found(3);
	const uint32_t reader = (uint32_t)MANY(0, CREATE_READER, .name = "billing");
	several_agree(&several);
	one = (struct service_hold){.reader = reader, .token = 1};
	other = (struct service_hold){.reader = reader, .token = 2};
	assert_int_equal(service_hold(many_service(1), &one, changed, NULL), 0);
	pass(200);
	assert_int_equal(service_hold(many_service(2), &other, changed, NULL), 0);
	pass(200);
	assert_true(one.held);
	slow_down(1, 0);
	assert_int_equal(append(0), 0);
	for (uint64_t ms = 0; ms < 10000 && !other.held; ms += STEP_MS)
		pass(STEP_MS);
	assert_true(other.held && !one.held);
	several.stalled[1] = false;
}

static void a_cut_in_one_direction_shows_at_both_ends(void **state)
{
	found(3);
	several.cut[2][0] = true;
	pass(2000);
	expect_health(0, "voter_unreachable", true);
	expect_health(1, "voter_behind", true);
	expect_health(2, "stalled", false);
	several.cut[2][0] = false;
	several.cut[2][1] = true;
	pass(2000);
	expect_health(0, "ok", true);
	expect_health(1, "voter_unreachable", true);
	expect_health(2, "voter_behind", true);
	several.cut[2][1] = false;
	expect_all_ok();
}

/* Its loop does not run: it hears and says nothing, and its timer then comes late. */
static void hold_up(size_t i, uint64_t ms)
{
	struct host *host = &several_member(&several, i)->host;
	several_isolate(&several, i, true);
	for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
		for (size_t other = 0; other < several.count; other++)
			if (other != i)
				host_pass(&several_member(&several, other)->host, STEP_MS);
		several_settle(&several);
	}
	host_pass(host, ms);
	several_isolate(&several, i, false);
}

static void a_member_whose_loop_was_held_up_does_not_blame_the_network(void **state)
{
	found(3);
	hold_up(2, 1500);
	several.cut[2][0] = true; /* the leader goes on missing it, as it does between two long turns */
	pass(1000);
	expect_health(2, "stalled", true);
	assert_non_null(strstr(health_of(2).text, "too busy"));
	expect_health(1, "voter_behind", true);
	assert_non_null(strstr(health_of(1).text, "'m2' was too busy"));
	pass(3000);
	assert_non_null(strstr(health_of(2).text, "not reaching the leader"));
	several.cut[2][0] = false;
	expect_all_ok();
	hold_up(2, 1500);
	pass(500);
	expect_health(2, "ok", true);
}

static void nobody_says_ok_while_a_wiped_member_copies(void **state)
{
	found(3);
	several_fill(&several, 0, 50, 1000);
	several_wipe(&several, 2);
	pass(2000);
	several.blocked[0][2] = true;
	several_open_at(&several, 2, 0);
	pass(4000);
	assert_int_equal(several_role(&several, 0, 2), SERVICE_STANDBY);
	expect_health(0, "voter_behind", true);
	expect_health(1, "voter_behind", true);
	assert_false(health_of(2).ready);
	several.blocked[0][2] = false;
	expect_all_ok();
	assert_int_equal(several_role(&several, 2, 2), SERVICE_VOTER);
}

static void a_restarted_member_is_not_ok_before_it_has_caught_up(void **state)
{
	found(3);
	several_kill(&several, 2);
	several_fill(&several, 0, 50, 1000);
	several.blocked[0][2] = true;
	several_open_at(&several, 2, 0);
	pass(500);
	expect_health(2, "catching_up", false);
	expect_health(0, "voter_behind", true);
	pass(4000);
	expect_health(2, "stalled", false);
	several.blocked[0][2] = false;
	expect_all_ok();
}

/* Node 4 gets only the first entry, and each later append contradicts it. */
static bool poison(struct several *all, size_t from, size_t to, struct message *message)
{
	struct log_header header;
	if (to != 4 || message->type != MESSAGE_APPEND)
		return false;
	if (message->append.count > 0 && message->append.entry == 0) {
		assert_int_equal(log_frame_peek(message->data, message->size, &header), 0);
		message->append.count = message->append.commit = 1;
		message->size = header.size;
	} else if (message->append.entry > 0 && core_commit(several_cluster(all, to)->core) > 0) {
		message->append = (struct message_append){.entry = 1, .entry_term = message->term, .commit = 1};
		message->size = 0;
	}
	return false;
}

static void a_standby_that_rejects_the_leaders_entries_shows_at_every_member(void **state)
{
	found(4);
	several_elect(&several, 1);
	several.filter = poison;
	several_open_at(&several, 4, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_int_equal(several_cluster(&several, 4)->machine.members.count, 1);
	expect_health(4, "stalled", false);
	assert_non_null(strstr(health_of(4).text, "rejects the leader's entries"));
	for (size_t i = 0; i < 4; i++) {
		expect_health(i, "voter_behind", true);
		assert_non_null(strstr(health_of(i).text, "member 'm4' rejects the leader's entries"));
	}
	several.filter = NULL;
	several_agree(&several);
	expect_all_ok();
}

static void impossible_messages_do_not_make_a_member_that_is_up_to_date_unhealthy(void **state)
{
	found(3);
	const struct message append = {
		.type = MESSAGE_APPEND, .term = several_cluster(&several, 0)->term, .append = {.entry = 1}};
	for (unsigned ms = 0; ms < SEVERAL_LONG_MS; ms += STEP_MS) {
		several_forge(&several, 1, 2, &append);
		several_pass(&several, STEP_MS);
		expect_health(2, "ok", true);
	}
}

static void a_standby_that_is_not_needed_leaves_the_others_ok(void **state)
{
	several.options.voters = 3;
	found(3);
	several_join(&several, 3);
	expect_all_ok();
	slow_down(3, 0);
	assert_int_equal(append(0), 0);
	pass(4000);
	expect_health(3, "stalled", false);
	for (size_t i = 0; i < 3; i++)
		expect_health(i, "ok", true);
	several.stalled[3] = false;
}

/* ---- Two processes for one member ---- */

static void a_refusal_for_a_previous_life_is_outlived(void **state)
{
	found(3);
	struct cluster *cluster = several_cluster(&several, 2);
	for (int i = 0; i < 3; i++) {
		twin_refused(cluster, "10.0.0.9:7400");
		pass(1000);
	}
	pass(6000);
	twin_refused(cluster, "10.0.0.9:7400");
	assert_int_equal(append(2), 0);
}

static void lasting_refusals_shut_a_process_out_until_it_restarts(void **state)
{
	found(3);
	for (uint64_t ms = 0; ms <= TWIN_OUTLIVED_MS; ms += 1000) {
		twin_refused(several_cluster(&several, 2), "10.0.0.9:7400");
		pass(1000);
	}
	several_kill(&several, 1);
	pass(20000);
	expect_health(2, "duplicate", false);
	assert_int_equal(append(0), -EHOSTUNREACH);
	several_kill(&several, 2);
	several_open_at(&several, 2, 0);
	assert_int_equal(append(0), 0);
}

static void a_contested_process_says_so_and_waits_for_however_long(void **state)
{
	found(3);
	struct cluster *cluster = several_cluster(&several, 2);
	const char *const own = cluster_address(cluster);
	several_kill(&several, 0);
	several_kill(&several, 1);
	for (uint64_t ms = 0; ms <= 10 * TWIN_OUTLIVED_MS; ms += 1000) {
		twin_contested(cluster, "n1", true);
		pass(1000);
	}
	expect_health(2, "no_leader", false);
	assert_non_null(strstr(health_of(2).text, "waiting for member 'n1'"));
	twin_contested(cluster, "n1", false);
	assert_null(strstr(health_of(2).text, "waiting for member"));
	/* An older peer still reports this very process as the duplicate. Any other address counts. */
	twin_told(cluster, own, strlen(own));
	expect_health(2, "no_leader", false);
	twin_told(cluster, "10.0.0.9:7400", strlen("10.0.0.9:7400"));
	expect_health(2, "duplicate", false);
	several_open_at(&several, 0, 0);
	pass(SETTLED_MS);
	assert_int_equal(append(2), 0);
}

static void a_chore_that_hangs_shows_in_health_while_appends_go_on(void **state)
{
	found(3);
	struct host *host = &several_member(&several, 1)->host;
	several.stalled[1] = true;
	several_cluster(&several, 1)->scrub.due_ms = 0;
	for (uint64_t passed = 0; passed < PROGRESS_READ_MS + SETTLED_MS; passed += STEP_MS) {
		several_pass(&several, STEP_MS);
		if (host_run_write(host))
			host_end_write(host);
		if (passed < PROGRESS_READ_MS)
			expect_health(1, "ok", true);
	}
	assert_non_null(host->chore.job);
	expect_health(1, "stalled", true);
	expect_health(0, "voter_behind", true);
	several.stalled[1] = false;
	expect_all_ok();
}

/* Later reads come and go meanwhile. */
static void a_read_that_hangs_shows_in_health_and_a_stream_of_short_ones_does_not(void **state)
{
	struct asked hung, passing[2];
	found(1);
	struct member *member = several_member(&several, 0);
	struct host *host = &member->host;
	several_pass(&several, 2 * SCRUB_DELAY_MS);
	memory_disk_set_resident(member->memory, 0, 0);
	for (size_t hangs = 0; hangs < 2; hangs++) {
		if (hangs)
			assert_int_equal(member_ask(member, &hung, SERVICE_RECORD, 0, 0), SERVICE_PENDING);
		assert_int_equal(member_ask(member, &passing[0], SERVICE_RECORD, 0, 0), SERVICE_PENDING);
		for (unsigned i = 0; i < 4; i++) {
			assert_int_equal(member_ask(member, &passing[!(i % 2)], SERVICE_RECORD, 0, 0), SERVICE_PENDING);
			host->now_ms += PROGRESS_READ_MS / 3;
			expect_health(0, hangs && i == 3 ? "stalled" : "ok", true);
			assert_true(host_run_read(host, hangs) && host_end_read(host, hangs));
			member_end(member, &passing[i % 2]);
		}
		host_settle(host);
		member_end(member, &passing[0]);
	}
	member_end(member, &hung);
	expect_health(0, "ok", true);
}

static void a_new_member_that_is_always_a_little_behind_gets_its_vote(void **state)
{
	found(2);
	several_open_at(&several, 2, 0);
	slow_down(2, 5 * STEP_MS);
	for (unsigned ms = 0; ms < SEVERAL_LONG_MS && several_role(&several, 0, 2) != SERVICE_VOTER; ms += STEP_MS)
		assert_int_equal(append(0), 0);
	several.stalled[2] = false;
	assert_int_equal(several_role(&several, 0, 2), SERVICE_VOTER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_leader_whose_disk_hangs_makes_way_and_comes_back_as_a_follower),
		several_test(a_leader_that_nobody_could_replace_stays),
		several_test(a_lone_member_says_that_its_disk_hangs),
		several_test(a_chore_that_hangs_shows_in_health_while_appends_go_on),
		several_test(a_read_that_hangs_shows_in_health_and_a_stream_of_short_ones_does_not),
		several_test(nothing_is_said_in_a_term_that_is_not_durable),
		several_test(disks_that_are_all_slow_cause_no_election),
		several_test(nobody_stands_against_a_candidate_whose_disk_is_known_to_be_slow),
		several_test(slow_disks_elect_a_leader),
		several_test(a_fast_candidate_waits_for_the_slow_voters_that_it_needs),
		several_test(a_command_on_slow_disks_is_one_entry),
		several_test(a_member_that_applies_nothing_gives_up_its_readers),
		several_test(a_cut_in_one_direction_shows_at_both_ends),
		several_test(a_member_whose_loop_was_held_up_does_not_blame_the_network),
		several_test(nobody_says_ok_while_a_wiped_member_copies),
		several_test(a_restarted_member_is_not_ok_before_it_has_caught_up),
		several_test(a_standby_that_rejects_the_leaders_entries_shows_at_every_member),
		several_test(impossible_messages_do_not_make_a_member_that_is_up_to_date_unhealthy),
		several_test(a_standby_that_is_not_needed_leaves_the_others_ok),
		several_test(a_refusal_for_a_previous_life_is_outlived),
		several_test(lasting_refusals_shut_a_process_out_until_it_restarts),
		several_test(a_contested_process_says_so_and_waits_for_however_long),
		several_test(a_new_member_that_is_always_a_little_behind_gets_its_vote),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
