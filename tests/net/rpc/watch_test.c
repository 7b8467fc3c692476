/* SetPace, and what a Watch of all logs costs, counted in logs that the member looks at and rights that it checks. */
#include "tests/net/rpc/client.h"

#include "proto/clog.pb-c.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define WATCH "/clog.v1.Clog/Watch"
#define SET_PACE "/clog.v1.Clog/SetPace"
#define ID 0x1234567890abcdefU
#define SHARING (SERVICE_LOG_SLOTS / SERVICE_WATCH_LISTS) /* slots that the service marks together */

static struct service_ops ops;
static struct service_log logs[SERVICE_LOG_SLOTS]; /* id 0: vacant, except for the first */
static struct client *client;
static int32_t stream;
static unsigned looks, checks;

static bool log_at(struct service *service, uint32_t slot, struct service_log *log)
{
	looks++;
	*log = logs[slot];
	return slot == 0 || log->id != 0;
}

/* The test is linked with --wrap=auth_authorize_any. */
typeof(auth_authorize_any) __wrap_auth_authorize_any, __real_auth_authorize_any;

int __wrap_auth_authorize_any(const struct auth_policy *policy, const struct auth_principal *principal, const char *log)
{
	checks++;
	return __real_auth_authorize_any(policy, principal, log);
}

static void put_log(uint32_t id)
{
	logs[id] = (struct service_log){.id = id};
	(void)snprintf(logs[id].name, sizeof logs[id].name, "l%u", id);
}

/* Forgets the messages and the counts so far. */
static void start_counting(void)
{
	client->calls[stream].size = 0;
	looks = checks = 0;
}

static void set_list(const char *list)
{
	const struct auth_setting setting = {AUTH_ACL_KEY, list, strlen(list)};
	assert_int_equal(auth_access_load(client->door.rules.access, &setting, 1, NULL), 0);
	client->door.setting_count++; /* its settings_entry */
	start_counting();
	watch_tick(&client->door.rpc);
	client_exchange(client);
}

static void start_watch(Clog__V1__WatchRequest__Pace pace)
{
	Clog__V1__WatchRequest request = CLOG__V1__WATCH_REQUEST__INIT;
	request.all_logs = request.describes_mount = true;
	request.id = ID;
	request.pace = pace;
	stream = client_ask(client, WATCH, &request.base);
	assert_true(client->calls[stream].size > (size_t)8 * SERVICE_LOGS_MAX);
	start_counting();
}

static int set_up(void **state)
{
	client_set_up(state);
	client = *state;
	ops = *client->door.service.ops;
	ops.log_at = log_at;
	client->door.service.ops = &ops;
	client->door.service.marks_logs = true;
	memset(logs, 0, sizeof logs);
	logs[0] = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME};
	for (uint32_t id = 1; id <= SERVICE_LOGS_MAX; id++)
		put_log(id);
	assert_int_equal(auth_access_create(&client->door.rules.access), 0);
	client->door.rpc.connections->client.principal = (struct auth_principal){.kind = AUTH_CERTIFICATE,
	                                                                         .name = "ann"};
	set_list("p, ann, *, read");
	return 0;
}

static int tear_down(void **state)
{
	struct auth_access *const access = client->door.rules.access;
	client_tear_down(state);
	auth_access_destroy(access);
	return 0;
}

static void announce(uint32_t id)
{
	service_mark_log(&client->door.service, id);
	service_tell_more(&client->door.service);
	client_exchange(client);
}

/* Checks that the first State since start_counting reports just this slot. */
static void assert_reported(uint32_t slot)
{
	Clog__V1__State *const told = client_answer(client, stream, &clog__v1__state__descriptor);
	assert_non_null(told);
	assert_non_null(told->changes);
	assert_int_equal(told->changes->n_logs, logs[slot].id != 0);
	assert_int_equal(told->changes->n_vacated, logs[slot].id == 0);
	assert_int_equal(logs[slot].id != 0 ? told->changes->logs[0]->id : told->changes->vacated[0], slot);
	if (logs[slot].id != 0)
		assert_int_equal(told->changes->logs[0]->next_offset, logs[slot].next_offset);
	clog__v1__state__free_unpacked(told, NULL);
}

static void assert_reported_cheaply(uint32_t slot)
{
	announce(slot);
	assert_reported(slot);
	assert_in_range(looks, 1, SHARING + 4);
	assert_in_range(checks, 1, 10);
	start_counting();
}

static void a_change_of_one_log_is_reported_at_once_without_a_look_at_the_others(void **state)
{
	static const uint32_t slots[] = {1, 63, 64, 2047, 2048, 2049, SERVICE_LOGS_MAX, SERVICE_LOG_SLOTS - 1};
	start_watch(CLOG__V1__WATCH_REQUEST__PACE__EAGER);
	for (size_t i = 0; i < sizeof slots / sizeof slots[0]; i++) {
		put_log(slots[i]);
		logs[slots[i]].next_offset = 1;
		assert_reported_cheaply(slots[i]);
		logs[slots[i]].id = 0;
		assert_reported_cheaply(slots[i]);
		put_log(slots[i]);
		assert_reported_cheaply(slots[i]);
	}
}

static void ticks_find_an_unannounced_change_piece_by_piece(void **state)
{
	start_watch(CLOG__V1__WATCH_REQUEST__PACE__EAGER);
	logs[200].kept_count = 1;
	for (unsigned tick = 0; tick < 40; tick++) {
		looks = 0;
		watch_tick(&client->door.rpc);
		assert_in_range(looks, 1, 300);
	}
	client_exchange(client);
	assert_reported(200);
}

static void new_rules_recheck_the_logs_only_for_a_caller_who_does_not_see_all(void **state)
{
	start_watch(CLOG__V1__WATCH_REQUEST__PACE__EAGER);
	set_list("p, ann, *, produce");
	assert_in_range(checks, 1, 10);
	assert_in_range(client->calls[stream].size, 1, 200);
	set_list("p, ann, l5, produce"); /* the other logs are vacated, */
	assert_in_range(client->calls[stream].size, SERVICE_LOGS_MAX, 3 * SERVICE_LOGS_MAX);
	set_list("p, ann, l5, produce\np, ann, l6, read");
	assert_reported(6);
	set_list("p, ann, *, read"); /* and they come back */
	assert_true(client->calls[stream].size > (size_t)8 * SERVICE_LOGS_MAX);
	set_list("p, ann, *, admin");
	assert_in_range(checks, 1, 10);
}

static bool set_pace(uint64_t id, Clog__V1__WatchRequest__Pace pace)
{
	Clog__V1__SetPaceRequest request = CLOG__V1__SET_PACE_REQUEST__INIT;
	request.id = id;
	request.pace = pace;
	const int32_t call = client_ask(client, SET_PACE, &request.base);
	assert_string_equal(client->calls[call].status, "0");
	Clog__V1__SetPaceResponse *const response = client_answer(client, call,
	                                                          &clog__v1__set_pace_response__descriptor);
	const bool found = response->found;
	clog__v1__set_pace_response__free_unpacked(response, NULL);
	return found;
}

static void set_pace_changes_only_the_watch_with_its_id(void **state)
{
	Clog__V1__WatchRequest without_id = CLOG__V1__WATCH_REQUEST__INIT;
	client_ask(client, WATCH, &without_id.base);
	start_watch(CLOG__V1__WATCH_REQUEST__PACE__QUIET);
	logs[7].next_offset++;
	announce(7);
	assert_false(set_pace(0, CLOG__V1__WATCH_REQUEST__PACE__EAGER));
	assert_false(set_pace(ID + 1, CLOG__V1__WATCH_REQUEST__PACE__EAGER));
	assert_int_equal(client->calls[stream].size, 0);
	assert_true(set_pace(ID, CLOG__V1__WATCH_REQUEST__PACE__EAGER));
	assert_reported(7);
	start_counting();
	assert_true(set_pace(ID, CLOG__V1__WATCH_REQUEST__PACE__QUIET));
	logs[7].next_offset++;
	announce(7);
	assert_int_equal(client->calls[stream].size, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_change_of_one_log_is_reported_at_once_without_a_look_at_the_others),
		TEST(ticks_find_an_unannounced_change_piece_by_piece),
		TEST(new_rules_recheck_the_logs_only_for_a_caller_who_does_not_see_all),
		TEST(set_pace_changes_only_the_watch_with_its_id),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
