/* Changing a partition's cleanup, from each state to each policy, and interrupted after each command. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/kafka/admin/admin.h"

enum { SHORT_NS = 1000, LONG_NS = 2000, COMMANDS_MAX = 3 };

/* The age at which the log drops current values. */
static uint64_t lifetime_ns(const struct service_log *log)
{
	return service_log_spares_keys(log) || log->retain_ns == 0 ? UINT64_MAX : log->retain_ns;
}

static void apply(struct service_log *log, struct service_command command)
{
	if (command.kind == SERVICE_COMPACT) {
		log->compact = command.on;
	} else if (command.kind == SERVICE_EXPIRE_KEYS) {
		log->expire_keys = command.on;
	} else {
		service_retention_merge(&command.retain, command.kept,
		                        &(struct service_retention){log->retain_bytes, log->retain_ns});
		log->retain_bytes = command.retain.bytes;
		log->retain_ns = command.retain.time_ns;
	}
}

/* Gives at most so many commands. After none of them may current values live for less than least_ns. */
static void change(struct service_log *log, const struct admin_settings *settings, unsigned count, uint64_t least_ns)
{
	struct admin_cleanup cleanup;
	struct service_command command;
	assert_null(admin_cleanup_plan(settings, log, &cleanup));
	for (unsigned phase = 0; count > 0 && admin_cleanup_next(&cleanup, log, &phase, &command); count--) {
		apply(log, command);
		assert_true(lifetime_ns(log) >= least_ns);
	}
}

static void check_change(struct service_log old, const struct admin_settings *settings)
{
	const uint64_t named_ns = settings->retention.time_ns != 0 ? settings->retention.time_ns : UINT64_MAX;
	const uint64_t before_ns = lifetime_ns(&old);
	const uint64_t after_ns = settings->added == SERVICE_POLICY_COMPACT ? UINT64_MAX
	                          : settings->named != 0                    ? named_ns
	                                                                    : before_ns;
	for (unsigned count = 0; count <= COMMANDS_MAX; count++) {
		struct service_log log = old;
		change(&log, settings, count, before_ns < after_ns ? before_ns : after_ns);
		if (count == COMMANDS_MAX)
			assert_int_equal(lifetime_ns(&log), after_ns);
		change(&log, settings, COMMANDS_MAX, before_ns < after_ns ? before_ns : after_ns);
		assert_int_equal(admin_cleanup_of(&log).policy, settings->added);
		assert_true(lifetime_ns(&log) == after_ns || (settings->named == 0 && lifetime_ns(&log) == UINT64_MAX));
	}
}

static void no_step_drops_a_value_that_the_old_and_the_new_settings_keep(void **state)
{
	(void)state;
	static const uint64_t ages_ns[] = {0, SHORT_NS, LONG_NS};
	for (unsigned i = 0; i < 4 * 3; i++) {
		const struct service_log old = {.compact = i & 1, .expire_keys = i & 2, .retain_ns = ages_ns[i / 4]};
		for (unsigned policy = SERVICE_POLICY_DELETE; policy <= SERVICE_POLICY_BOTH; policy++) {
			struct admin_settings settings = {.added = policy, .removed = SERVICE_POLICY_BOTH};
			check_change(old, &settings);
			settings.named = SERVICE_RETAIN_AGE;
			for (unsigned k = 0; k < 3; k++) {
				settings.retention.time_ns = ages_ns[k];
				check_change(old, &settings);
			}
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_step_drops_a_value_that_the_old_and_the_new_settings_keep)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
