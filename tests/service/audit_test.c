/* Every argument of a command reaches its audit event. */
#include "base/observe/observe.h"
#include "service/gate/gate.h"
#include "service/readers/letters.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define WITH(name, ...)                                                                                                \
	{                                                                                                              \
		.kind = SERVICE_##name, __VA_ARGS__                                                                    \
	}
#define REDRIVE(...) WITH(REDRIVE, .redrive = &(struct service_redrive){__VA_ARGS__})
#define FLAG_ON(name, ...) WITH(name, .on = true),

/* Each differs in one argument from the command of its kind that is all zero. */
static const struct service_command commands[] = {WITH(TRIM, .offset = 7),
                                                  WITH(RETAIN, .retain.bytes = 7),
                                                  WITH(RETAIN, .retain.time_ns = 7),
                                                  WITH(RETAIN, .retain.time_ns = 7000000000),
                                                  WITH(RETAIN, .retain.cap = 7),
                                                  WITH(RETAIN, .kept = 1),
                                                  WITH(SET_ROLE, .member = 7),
                                                  WITH(SET_ROLE, .role = SERVICE_SPARE),
                                                  WITH(REMOVE, .member = 7),
                                                  WITH(TRANSFER, .member = 7),
                                                  WITH(SET, .set.size = 7),
                                                  WITH(SET, .set.force = true),
                                                  WITH(COMPACT_NOW, .offset = 7),
                                                  WITH(CREATE_READER, .offset = 7),
                                                  WITH(MOVE_READER, .offset = 7),
                                                  WITH(MOVE_READER, .only_forward = true),
                                                  WITH(DELIVERY, .delivery.attempts = 7),
                                                  WITH(DELIVERY, .delivery.in_flight = 7),
                                                  WITH(WAKE, .offset = 7),
                                                  WITH(SKIP, .offset = 7),
                                                  REDRIVE(.offset = 7),
                                                  REDRIVE(.end = 7),
                                                  REDRIVE(.with_unlabelled = true),
                                                  WITH(RAISE, .level = 7),
                                                  WITH(COMPRESS, .on = true),
                                                  WITH(IDS, .window_ms = 7000),
                                                  WITH(OVERRIDE, .other_cluster = 7),
                                                  WITH(CONFIGURE, .configure.text = "a=b"),
                                                  WITH(CONFIGURE, .configure.kept = 7),
                                                  WITH(BREAK_LOCKS, .lock_pid = 7),
                                                  WITH(BREAK_LOCKS, .lock_key = {"k", 1}),
                                                  SERVICE_LOG_FLAGS(FLAG_ON) SERVICE_READER_FLAGS(FLAG_ON)};

/* Takes the place of the service, which has no logs. */
/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker gives this name */
int __wrap_service_log(struct service *service, uint32_t id, struct service_log *log);
int __wrap_service_log(struct service *service, uint32_t id, struct service_log *log)
{
	(void)service, (void)id, (void)log;
	return -EIDRM;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* The event without its time; empty if there is none. Free it. */
static char *event_of(const struct service_command *command)
{
	const struct gate_caller caller = {.door = "test"};
	char *text = NULL;
	size_t size = 0;
	FILE *const stream = open_memstream(&text, &size);
	observe_output(stream, OBSERVE_INFO);
	gate_record(&caller, command, -EBUSY, NULL);
	observe_output(stderr, OBSERVE_INFO);
	assert_int_equal(fclose(stream), 0);
	memset(text, ' ', strcspn(text, " "));
	return text;
}

static void each_argument_changes_the_event(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
		struct service_redrive redrive = {0};
		struct service_command plain = {.kind = commands[i].kind};
		if (plain.kind == SERVICE_REDRIVE)
			plain.redrive = &redrive;
		char *const without = event_of(&plain);
		char *const with = event_of(&commands[i]);
		assert_non_null(strstr(with, service_command_row(plain.kind)->name));
		assert_string_not_equal(with, without);
		free(without);
		free(with);
	}
}

static void each_audited_kind_is_tried(void **state)
{
	(void)state;
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *const row = service_command_row(kind);
		/* These have only a subject, which gate_judge saves in the caller. */
		bool is_tried = kind == SERVICE_CREATE_LOG || kind == SERVICE_REMOVE_LOG ||
		                kind == SERVICE_REMOVE_READER;
		for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
			is_tried = is_tried || commands[i].kind == kind;
		if (!is_tried && !row->read_only && row->right != SERVICE_RIGHT_PRODUCE &&
		    row->right != SERVICE_RIGHT_NOBODY)
			fail_msg("add the arguments of '%s' to this test", row->name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_argument_changes_the_event),
		cmocka_unit_test(each_audited_kind_is_tried),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
