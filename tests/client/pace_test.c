/* A client that wakes or comes to rest keeps its Watch, unless the server cannot change the pace of one. */
#include "tests/client/far.h"

#include "client/private.h"
#include "proto/clog.pb-c.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define LOGS 1000U
#define REST_MS 10000U

static struct far_world *world;
static struct service_ops ops;
static enum { NEW_SERVER, OLD_SERVER, OTHER_SERVER } server; /* that gets the SetPace calls */
static size_t logs_received;
static Clog__V1__WatchRequest__Pace pace_sent; /* in the last request of either kind that the server has unpacked */

/* The test is linked with --wrap for these three. */
struct call;
typeof(table_changes) __wrap_table_changes, __real_table_changes;
const struct method *__wrap_method_find(const char *path), *__real_method_find(const char *path);
void *__wrap_call_unpack(struct call *call, const ProtobufCMessageDescriptor *type, const void *data, size_t size);
typeof(__wrap_call_unpack) __real_call_unpack;

int __wrap_table_changes(struct table *table, const Clog__V1__LogChanges *changes)
{
	logs_received += changes->n_logs;
	return __real_table_changes(table, changes);
}

const struct method *__wrap_method_find(const char *path)
{
	return server == OLD_SERVER && strstr(path, "SetPace") != NULL ? NULL : __real_method_find(path);
}

void *__wrap_call_unpack(struct call *call, const ProtobufCMessageDescriptor *type, const void *data, size_t size)
{
	void *const request = __real_call_unpack(call, type, data, size);
	if (type == &clog__v1__watch_request__descriptor)
		pace_sent = ((Clog__V1__WatchRequest *)request)->pace;
	else if (type == &clog__v1__set_pace_request__descriptor && server == OTHER_SERVER)
		((Clog__V1__SetPaceRequest *)request)->id++;
	else if (type == &clog__v1__set_pace_request__descriptor)
		pace_sent = ((Clog__V1__SetPaceRequest *)request)->pace;
	return request;
}

static bool log_at(struct service *service, uint32_t slot, struct service_log *log)
{
	if (slot == 0 || slot > LOGS)
		return far_ops.log_at(service, slot, log);
	*log = (struct service_log){.id = slot};
	(void)snprintf(log->name, sizeof log->name, "l%u", slot);
	return true;
}

static int set_up(void **state)
{
	world = far_create(1);
	ops = far_ops;
	ops.log_at = log_at;
	world->servers[0].service.ops = &ops;
	world->servers[0].service.marks_logs = true;
	server = NEW_SERVER;
	logs_received = 0;
	const struct client_options options = {
		.servers = world->servers[0].address, .all_logs = true, .pace = CLIENT_ADAPTIVE};
	assert_int_equal(client_open(&world->client, &world->loop, &options, NULL), 0);
	far_ready(world);
	assert_int_equal(logs_received, LOGS);
	logs_received = 0;
	return 0;
}

static int tear_down(void **state)
{
	far_destroy(world);
	return 0;
}

/* Whether the server has the pace, and the client has no call but its Watch, which has reported all logs. */
static bool has_settled(void *pace)
{
	const struct client *const client = world->client;
	const struct server *const asked = client->view.exchange.server;
	return pace_sent == *(Clog__V1__WatchRequest__Pace *)pace && asked != NULL && asked->exchanges->next == NULL &&
	       client->ripe == NULL && !client->table.unreported;
}

static void begin_to_rest(void)
{
	world->client->view.used_ms = client_now(world->client) - REST_MS;
	client_soon(world->client);
}

static void wake(void)
{
	struct service_log log;
	assert_int_equal(service_log(client_service(world->client), LOGS, &log), 0);
	far_until(world, has_settled, &(Clog__V1__WatchRequest__Pace){CLOG__V1__WATCH_REQUEST__PACE__EAGER});
}

static void rest_and_wake(void)
{
	begin_to_rest();
	far_until(world, has_settled, &(Clog__V1__WatchRequest__Pace){CLOG__V1__WATCH_REQUEST__PACE__IDLE});
	wake();
}

static void no_log_is_sent_again(void **state)
{
	for (unsigned i = 0; i < 3; i++)
		rest_and_wake();
	assert_int_equal(logs_received, 0);
}

static bool is_asking_to_rest(void *arg)
{
	return world->client->view.asked_pace == CLIENT_ADAPTIVE;
}

static void a_change_waits_for_the_one_before(void **state)
{
	begin_to_rest();
	far_until(world, is_asking_to_rest, NULL);
	wake();
	assert_int_equal(world->client->view.asked_pace, CLIENT_EAGER);
	assert_int_equal(logs_received, 0);
}

static void an_old_server_gets_a_new_watch(void **state)
{
	server = OLD_SERVER;
	rest_and_wake();
	assert_int_equal(logs_received, 2 * LOGS);
}

static void so_does_a_proxy_that_sends_the_change_elsewhere(void **state)
{
	server = OTHER_SERVER;
	rest_and_wake();
	assert_int_equal(logs_received, 2 * LOGS);
}

static void the_client_may_close_during_a_change(void **state)
{
	begin_to_rest();
	far_until(world, is_asking_to_rest, NULL);
	far_close_client(world);
	assert_true(world->closed);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(no_log_is_sent_again),
		TEST(a_change_waits_for_the_one_before),
		TEST(an_old_server_gets_a_new_watch),
		TEST(so_does_a_proxy_that_sends_the_change_elsewhere),
		TEST(the_client_may_close_during_a_change),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
