/* The reason of a failed job, in outputs that tests/system/queue/job_reasons.py does not get from real programs. */
#include "cmd/consume/reason.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define JAVA_FRAMES                                                                                                    \
	"\tat Send.main(Send.java:1)\n"                                                                                \
	"\tSuppressed: java.lang.Error: closing\n"                                                                     \
	"\t\t... 1 more\n"                                                                                             \
	"Caused by: java.io.IOException: disk\n"                                                                       \
	"\t... 1 more\n"
#define PYTHON_FRAMES "Traceback (most recent call last):\n  File \"send.py\", line 3, in send\n    post()\n"

/* Feeds the output whole, and in pieces of each smaller size. */
static void assert_reason(const char *output, const char *wanted)
{
	const size_t size = strlen(output);
	for (size_t step = size + 1; step > 0; step--) {
		struct reason reason = {0};
		char found[SERVICE_FAILURE_SIZE];
		for (size_t at = 0; at < size; at += step)
			reason_add(&reason, output + at, size - at < step ? size - at : step);
		reason_find(&reason, found);
		assert_string_equal(found, wanted);
	}
}

static void java_gives_its_outermost_exception(void **state)
{
	(void)state;
	assert_reason("starting\nException in thread \"main\" java.lang.IllegalStateException: mailbox full\n"
	              "second line\n" JAVA_FRAMES,
	              "java.lang.IllegalStateException: mailbox full");
	assert_reason("java.lang.Error: printed by the program\n" JAVA_FRAMES,
	              "java.lang.Error: printed by the program");
	assert_reason("Exception in thread \"main\" java.lang.Error: x\r\n\tat A.f(Unknown Source)\r\n",
	              "java.lang.Error: x");
}

static void other_output_keeps_its_last_line(void **state)
{
	(void)state;
	assert_reason("", "");
	assert_reason("first\n  last \n\n \n", "last");
	assert_reason("10%\r50%\rfailed", "failed");
	assert_reason("panic: the shell script says so\nexiting\n", "exiting");
	assert_reason("Error: no route\n  at least that is what it seems\n", "at least that is what it seems");
	assert_reason("config.yaml:3\n", "config.yaml:3");
	assert_reason("Traceback (most recent call last):\n  File \"cut\n", "File \"cut");
}

static void a_trace_that_the_program_has_survived_does_not_count(void **state)
{
	(void)state;
	assert_reason(PYTHON_FRAMES "OSError: first try\ngiving up\n", "giving up");
	assert_reason("java.lang.Error: first try\n" JAVA_FRAMES "giving up\n", "giving up");
	assert_reason(PYTHON_FRAMES "OSError: first try\n" PYTHON_FRAMES "OSError: second try\n",
	              "OSError: second try");
}

static void long_lines_and_endless_messages_are_bounded(void **state)
{
	static const char heading[] = "panic: x\n";
	struct reason reason = {0};
	char found[SERVICE_FAILURE_SIZE];
	(void)state;
	for (unsigned i = 0; i < 4 * REASON_LINE_SIZE; i++)
		reason_add(&reason, "a\0", 2);
	reason_find(&reason, found);
	assert_memory_equal(found, "a a a", 5);

	reason_add(&reason, "\n", 1);
	reason_add(&reason, heading, strlen(heading));
	for (unsigned i = 0; i <= REASON_MESSAGE_LINES_MAX; i++)
		reason_add(&reason, "more\n", 5);
	reason_add(&reason, "goroutine 1 [running]:\n", 23);
	reason_find(&reason, found);
	assert_string_equal(found, "goroutine 1 [running]:");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(java_gives_its_outermost_exception),
		cmocka_unit_test(other_output_keeps_its_last_line),
		cmocka_unit_test(a_trace_that_the_program_has_survived_does_not_count),
		cmocka_unit_test(long_lines_and_endless_messages_are_bounded),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
