/* A member's health: a word for programs, whether appends can be sent to it, and a sentence. */
#include "service/service.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct service_health health;

static void judge(const struct service_state *state, const char *name, bool ready)
{
	service_health(state, &health);
	assert_string_equal(health.name, name);
	assert_int_equal(health.ready, ready);
}

static void the_worst_is_named_and_only_some_of_it_keeps_appends_away(void **unused)
{
	(void)unused;
	struct service_state state = {.leader = 1};
	judge(&state, "ok", true);
	assert_string_equal(health.text, "ok");
	state.queue_fault = "the reader r hands out no new jobs";
	judge(&state, "queue_stopped", true);
	assert_string_equal(health.text, state.queue_fault);
	state.certificate_until_s = 1;
	judge(&state, "certificate", true);
	state.uncompacted = "cfg";
	state.compaction_status = -EIO;
	judge(&state, "compaction", true);
	assert_string_equal(health.text, "cannot compact the log 'cfg': one of its records is damaged");
	state.clock_ahead_s = 61;
	judge(&state, "clock_far", true);
	state.certificate_refusal = "key.pem is no key";
	judge(&state, "certificate_refused", true);
	assert_non_null(strstr(health.text, ": key.pem is no key"));
	state.voters = 3;
	state.voters_away = 1;
	state.away = "n2";
	judge(&state, "voter_unreachable", true);
	state.full = true;
	judge(&state, "full", true);
	state.leader = 0;
	judge(&state, "no_leader", false);
	state.no_server = "n1:8400: Connection refused";
	judge(&state, "no_server", false);
	state.no_server = NULL;
	state.leader = 1;
	state.probation = true;
	judge(&state, "probation", true);
	state.leader = 0;
	judge(&state, "probation", false);
	state.leader = 1;
	state.duplicate = "";
	judge(&state, "probation", true);
	state.duplicate = "10.0.0.1:7400";
	judge(&state, "duplicate", true);
	assert_non_null(strstr(health.text, "10.0.0.1:7400"));
	state.removed = true;
	judge(&state, "removed", false);
	state.failure = -EIO;
	judge(&state, "failed", false);
	assert_string_equal(health.text, "this member is refusing appends after a fatal error: Input/output error");
}

static void every_condition_has_a_name_and_keeps_health_from_ok(void **unused)
{
	(void)unused;
	for (uint32_t i = SERVICE_WELL + 1; i <= SERVICE_CONDITIONS; i++) {
		const struct service_state own = {.leader = 1, .condition = service_condition_of(i)};
		const struct service_state other = {.leader = 1, .weak = "n3", .weak_condition = own.condition};
		service_health(&own, &health);
		assert_string_not_equal(health.name, "ok");
		judge(&other, "voter_behind", true);
		assert_non_null(strstr(health.text, "member 'n3' "));
	}
	judge(&(struct service_state){.leader = 1, .condition = SERVICE_DAMAGED}, "damaged", true);
	judge(&(struct service_state){.leader = 1, .condition = SERVICE_DISABLED}, "damaged", false);
	judge(&(struct service_state){.leader = 1, .condition = SERVICE_STALLED, .full = true}, "full", false);
	judge(&(struct service_state){.condition = SERVICE_DISK_HUNG}, "stalled", false);
}

static void a_client_takes_its_servers_word_unless_it_has_trouble_of_its_own(void **unused)
{
	(void)unused;
	const struct service_health told = {.name = "compaction", .text = "cannot compact the log 'cfg'"};
	struct service_state state = {.leader = 1, .certificate_until_s = 1, .server_health = &told};
	judge(&state, "compaction", true);
	assert_string_equal(health.text, told.text);
	state.certificate_of_mount = true;
	judge(&state, "certificate", true);
	judge(&(struct service_state){.no_server = "refused", .server_health = &told}, "no_server", false);
}

static void a_certificate_is_told_with_its_day(void **unused)
{
	(void)unused;
	struct service_state state = {.leader = 1, .certificate_until_s = 951782400};
	judge(&state, "certificate", true);
	assert_string_equal(health.text,
	                    "a certificate used by this member expired on 2000-02-29 00:00 UTC; "
	                    "renew it with 'clog cert renew'");
	state.certificate_until_s = 32503680000;
	state.certificate_of_mount = true;
	judge(&state, "certificate", true);
	assert_string_equal(health.text,
	                    "a certificate used by this mount expires on 3000-01-01 00:00 UTC; "
	                    "renew it with 'clog cert renew'");
}

/* A service with members alone. */
static struct service_member members[SERVICE_MEMBERS_MAX];
static size_t member_count;

static void state_op(struct service *service, struct service_state *state)
{
	(void)service;
	*state = (struct service_state){.leader = 1};
}

static size_t members_op(struct service *service, struct service_member *told, size_t capacity)
{
	(void)service;
	memcpy(told, members, (member_count < capacity ? member_count : capacity) * sizeof *told);
	return member_count;
}

static const struct service_ops ops = {.state = state_op, .members = members_op};

static void set_member(size_t i, enum service_role role, enum service_member_state state)
{
	members[i] = (struct service_member){.id = i + 1, .role = role, .state = state};
	snprintf(members[i].name, sizeof members[i].name, "n%zu", i + 1);
	member_count = i + 1;
}

static void expect(struct service *service, const char *name, const char *text)
{
	struct service_state state;
	service_tell_members(service);
	service_state(service, &state);
	judge(&state, name, true);
	assert_string_equal(health.text, text);
}

static void voters_that_cannot_be_reached_are_told_with_what_may_yet_be_lost(void **unused)
{
	(void)unused;
	struct service service = {.ops = &ops};
	for (size_t i = 0; i < 5; i++)
		set_member(i, SERVICE_VOTER, i == 0 ? SERVICE_LEADER : SERVICE_FOLLOWER);
	set_member(5, SERVICE_STANDBY, SERVICE_UNREACHABLE);
	set_member(6, SERVICE_SPARE, SERVICE_UNREACHABLE);
	expect(&service, "ok", "ok");
	members[1].state = SERVICE_UNREACHABLE;
	expect(&service, "voter_unreachable",
	       "the voter n2 cannot be reached; appends will stop if 2 more voters fail");
	members[3].state = SERVICE_UNREACHABLE;
	expect(&service, "voter_unreachable",
	       "the voters n2, n4 cannot be reached; appends will stop if 1 more voter fails");
	/* The leader can reach others, or it would not lead. */
	members[4].state = SERVICE_UNREACHABLE;
	expect(&service, "voter_unreachable", "the voters n2, n4, n5 cannot be reached from this member");
	members[1].state = members[3].state = members[4].state = SERVICE_CANDIDATE;
	expect(&service, "ok", "ok");
}

static void a_voter_that_does_not_know_of_its_promotion_is_catching_up(void **unused)
{
	(void)unused;
	struct service service = {.ops = &ops};
	set_member(0, SERVICE_VOTER, SERVICE_LEADER);
	set_member(1, SERVICE_VOTER, SERVICE_FOLLOWER);
	set_member(2, SERVICE_STANDBY, SERVICE_FOLLOWER);
	members[2].condition = SERVICE_JOINING;
	expect(&service, "voter_behind",
	       "member 'n3' has joined but is not a voter yet; keep all other members running");
	members[2].role = SERVICE_VOTER;
	expect(&service, "voter_behind", "member 'n3' is catching up; keep all other members running");
	members[2].condition = SERVICE_WELL;
	expect(&service, "ok", "ok");
}

static void names_of_any_length_find_room(void **unused)
{
	(void)unused;
	struct service service = {.ops = &ops};
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		set_member(i, SERVICE_VOTER, SERVICE_UNREACHABLE);
		memset(members[i].name, 'x', sizeof members[i].name - 1);
	}
	service_tell_members(&service);
	assert_int_equal(service.voters_away, SERVICE_MEMBERS_MAX);
	assert_int_equal(strlen(service.away), 3 * (SERVICE_NAME_SIZE - 1) + 2 * strlen(", "));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_worst_is_named_and_only_some_of_it_keeps_appends_away),
		cmocka_unit_test(every_condition_has_a_name_and_keeps_health_from_ok),
		cmocka_unit_test(a_client_takes_its_servers_word_unless_it_has_trouble_of_its_own),
		cmocka_unit_test(a_certificate_is_told_with_its_day),
		cmocka_unit_test(voters_that_cannot_be_reached_are_told_with_what_may_yet_be_lost),
		cmocka_unit_test(a_voter_that_does_not_know_of_its_promotion_is_catching_up),
		cmocka_unit_test(names_of_any_length_find_room),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
