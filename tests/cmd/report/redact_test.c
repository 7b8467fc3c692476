/* What a report keeps of an event. */
#include "cmd/report/redact.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void assert_redacted(const char *line, const char *wanted)
{
	char *text = NULL;
	size_t size = 0;
	FILE *const stream = open_memstream(&text, &size);
	redact_line(line, stream);
	assert_int_equal(fclose(stream), 0);
	assert_string_equal(text, wanted);
	free(text);
}

static void the_users_data_is_taken_out(void **state)
{
	(void)state;
	assert_redacted("time=1 event=dead_letter reason=\"a \\\" log=b\\\\\" log=mail",
	                "time=1 event=dead_letter reason=... log=mail\n");
	assert_redacted("time=1 event=admin_done text=\"p, alice, *, *\" key=a url=http://a:b@c/",
	                "time=1 event=admin_done text=... key=... url=...\n");
	assert_redacted("time=1 event=admin_done text=\"cut \\", "time=1 event=admin_done text=...\n");
}

static void the_rest_stays(void **state)
{
	(void)state;
	assert_redacted("time=1 event=disk_failed reason=\"key=1 is no field\"",
	                "time=1 event=disk_failed reason=\"key=1 is no field\"\n");
	assert_redacted("clogd: cannot start", "clogd: cannot start\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_users_data_is_taken_out),
		cmocka_unit_test(the_rest_stays),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
