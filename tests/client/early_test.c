/* Calls that travel with the request for the state. */
#include "tests/client/far.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define DEADLINE_MS 60000U

static struct far_world *world;

static void note_answer(struct service_command *command, void *arg)
{
	*(bool *)arg = true;
}

static bool is_answered(void *arg)
{
	return *(bool *)arg;
}

static void an_early_refusal_gives_its_reason_only_to_its_caller(void **state)
{
	struct clog_error cause = {0};
	struct service_command end = {.kind = SERVICE_END, .cause = &cause};
	bool answered = false;
	world = far_create(1);
	far_open_client(world, 1, DEADLINE_MS);
	world->servers[0].command_failure = -ENOTEMPTY;
	assert_true(client_early(world->client, false, &end.log));
	assert_int_equal(service_command(client_service(world->client), &end, note_answer, &answered), SERVICE_PENDING);
	client_recall(world->client, &(struct clog_error){-EIO, "another call's reason"});
	far_until(world, is_answered, &answered);
	assert_int_equal(end.status, -ENOTEMPTY);
	assert_int_equal(cause.code, -ENOTEMPTY);
	assert_int_equal(cause.refusal, REFUSAL_LOG_NOT_EMPTY);
	assert_non_null(strstr(cause.text, world->servers[0].address));
	assert_string_equal(client_sentence(world->client), "another call's reason");
	far_destroy(world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(an_early_refusal_gives_its_reason_only_to_its_caller)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
