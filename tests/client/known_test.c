/* The client's table of readers, fed with answers. Its loop runs only to close it, so it never connects. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <errno.h>

static uv_loop_t loop;
static struct client *client;

static int set_up(void **state)
{
	uv_loop_init(&loop);
	return client_open(&client, &loop, &(struct client_options){.servers = "127.0.0.1:1"}, NULL);
}

static int tear_down(void **state)
{
	client_close(client, NULL, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	return uv_loop_close(&loop);
}

/* A list of one reader, whose place is the entry, that was asked for after so many answers. */
static int list(uint32_t id, const char *name, uint64_t entry, uint64_t answers)
{
	Clog__V1__ReaderInfo info = {.id = id, .name = (char *)name, .offset = entry}, *place = &info;
	const Clog__V1__CommandResponse response = {.readers = &place, .n_readers = 1, .commit = entry};
	return known_take(&client->readers, &(struct service_command){.kind = SERVICE_FIND_READERS}, &response,
	                  answers);
}

static uint64_t place_of(const char *name)
{
	struct service_reader reader;
	return service_reader_find(&client->service, 0, name, &reader) == 0 ? reader.offset : 0;
}

static void an_answer_that_was_overtaken_undoes_nothing(void **state)
{
	list(3, "a", 20, 0);
	list(3, "a", 19, 0);
	list(2, "a", 10, 0);
	list(1, "b", 5, 0);
	assert_int_equal(place_of("a"), 20);
	list(4, "a", 30, 4);
	list(1, "b", 5, 0);
	assert_int_equal(place_of("a"), 30);
	assert_int_equal(place_of("b"), 0);
	assert_int_equal(list(5, "../x", 40, 6), -EPROTO);
}

static const struct pool_user second_user = {.id = POOL_LOCAL_ID(1000)};

static void ended(struct service_hold *hold, void *arg)
{
	assert_int_equal(hold->status, -ESHUTDOWN);
	service_release(&client->service, hold, false);
}

static void a_hold_too_many_is_refused(void **state)
{
	static struct service_hold holds[CLIENT_HOLDS_MAX + 1];
	list(1, "a", 1, 0);
	for (size_t i = 0; i <= CLIENT_HOLDS_MAX; i++) {
		holds[i] = (struct service_hold){.reader = 1, .token = i + 1};
		assert_int_equal(service_hold(&client->service, &holds[i], ended, NULL),
		                 i < CLIENT_HOLDS_MAX ? 0 : -EAGAIN);
	}
	holds[CLIENT_HOLDS_MAX].user = second_user;
	assert_int_equal(service_hold(&client->service, &holds[CLIENT_HOLDS_MAX], ended, NULL), 0);
}

static void take_ended(struct service_take *take, void *arg)
{
	assert_int_equal(take->status, -ESHUTDOWN);
	service_take_end(&client->service, take, SERVICE_TAKE_FAILED);
}

static void a_take_or_a_queue_too_many_is_refused(void **state)
{
	static struct service_take takes[CLIENT_TAKES_MAX + 2];
	for (uint32_t i = 0; i < CLIENT_TAKES_MAX + 2; i++) {
		const uint32_t reader = i <= CLIENT_QUEUES_MAX ? i + 1 : 1;
		char name[16];
		snprintf(name, sizeof name, "r%u", reader);
		assert_int_equal(list(reader, name, 1, 0), 0);
		takes[i] = (struct service_take){.reader = reader, .token = i + 1};
		assert_int_equal(service_take(&client->service, &takes[i], take_ended, NULL),
		                 i == CLIENT_QUEUES_MAX || i > CLIENT_TAKES_MAX ? -EAGAIN : 0);
	}
	takes[CLIENT_QUEUES_MAX].user = second_user; /* it needs the reserves of both pools */
	assert_int_equal(service_take(&client->service, &takes[CLIENT_QUEUES_MAX], take_ended, NULL), 0);
}

static void answered(struct service_command *command, void *arg)
{
	assert_int_equal(command->status, -ESHUTDOWN);
}

static void a_command_too_many_is_refused_only_to_its_user(void **state)
{
	static struct service_command commands[CLIENT_TASKS_MAX + 2];
	for (size_t i = 0; i < CLIENT_TASKS_MAX + 2; i++) {
		commands[i] = (struct service_command){.kind = SERVICE_END};
		commands[i].user.id = POOL_LOCAL_ID(i <= CLIENT_TASKS_MAX ? 1 : 2);
		assert_int_equal(service_command(&client->service, &commands[i], answered, NULL),
		                 i == CLIENT_TASKS_MAX ? -EAGAIN : SERVICE_PENDING);
	}
}

static void appended(struct service_append *append, void *arg)
{
	assert_int_equal(append->status, -ESHUTDOWN);
}

static void an_append_too_many_is_refused_only_to_its_user(void **state)
{
	static struct service_append appends[CLIENT_QUEUE_COUNT_MAX + 2];
	const struct service_batch batch = {.data = "x", .sizes = &(uint32_t){1}, .count = 1};
	for (size_t i = 0; i < CLIENT_QUEUE_COUNT_MAX + 2; i++) {
		const struct service_target target = {.expected = SERVICE_ANYWHERE,
		                                      .user.id = POOL_LOCAL_ID(i <= CLIENT_QUEUE_COUNT_MAX ? 1 : 2)};
		assert_int_equal(service_append_to(&client->service, &appends[i], &target, &batch, appended, NULL),
		                 i == CLIENT_QUEUE_COUNT_MAX ? -EAGAIN : SERVICE_PENDING);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_answer_that_was_overtaken_undoes_nothing, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_command_too_many_is_refused_only_to_its_user, set_up, tear_down),
		cmocka_unit_test_setup_teardown(an_append_too_many_is_refused_only_to_its_user, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_hold_too_many_is_refused, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_take_or_a_queue_too_many_is_refused, set_up, tear_down)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
