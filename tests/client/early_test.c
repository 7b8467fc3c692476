/* Calls that travel with the request for the state. */
#include "tests/client/far.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define DEADLINE_MS 60000U

static struct far_world *world;

static void copy_sentence(struct service_command *command, void *arg)
{
	*(char **)arg = strdup(client_sentence(world->client));
}

static bool is_copied(void *arg)
{
	return *(char **)arg != NULL;
}

static void an_early_refusal_gives_its_reason_only_to_its_caller(void **state)
{
	struct service_command end = {.kind = SERVICE_END};
	char *reason = NULL;
	world = far_create(1);
	far_open_client(world, 1, DEADLINE_MS);
	world->servers[0].command_failure = -EINVAL;
	assert_true(client_early(world->client, false, &end.log));
	assert_int_equal(service_command(client_service(world->client), &end, copy_sentence, &reason), SERVICE_PENDING);
	client_recall(world->client, "another call's reason");
	far_until(world, is_copied, &reason);
	assert_int_equal(end.status, -EINVAL);
	assert_non_null(strstr(reason, world->servers[0].address));
	assert_string_equal(client_sentence(world->client), "another call's reason");
	free(reason);
	far_destroy(world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(an_early_refusal_gives_its_reason_only_to_its_caller)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
