/* The table of refusals, and how an error carries a name. */
#include "base/error/error.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void each_row_is_found_by_its_whole_name(void **state)
{
	(void)state;
	for (enum refusal each = REFUSAL_NONE + 1; each < REFUSAL_COUNT; each++) {
		const struct refusal_row *const row = refusal_row(each);
		assert_int_equal(row->refusal, each);
		assert_ptr_equal(refusal_named(row->name, strlen(row->name)), row);
		assert_string_equal(row->errno_name, strerrorname_np(-row->code));
		assert_in_range(strlen(row->sentence), 1, CLOG_ERROR_TEXT_SIZE / 2);
	}
	assert_int_equal(refusal_named("NO_SUCH_KEYS", 11)->refusal, REFUSAL_NO_SUCH_KEY);
	assert_int_equal(refusal_named("NO_SUCH_KEYS", 12)->refusal, REFUSAL_NONE);
	assert_int_equal(refusal_named("", 0)->refusal, REFUSAL_NONE);
}

static void the_usual_cause_is_found_by_its_errno(void **state)
{
	(void)state;
	for (int error = 1; error < 4096; error++) {
		const struct refusal_row *const row = refusal_of(-error);
		if (row->code == 0)
			continue;
		assert_int_equal(row->code, -error);
		assert_ptr_equal(refusal_of_named(row->errno_name, strlen(row->errno_name)), row);
		assert_true(row->http == 0 || row->http_advice != NULL);
	}
	assert_int_equal(refusal_of_named("ETIMEDOUT", 5)->code, -ETIME);
	assert_int_equal(refusal_of_named("ETIMEDOUT", 6)->code, 0);
}

static void a_name_outlasts_a_new_sentence_but_not_a_new_error(void **state)
{
	struct clog_error err;
	(void)state;
	assert_int_equal(clog_error_refuse(&err, REFUSAL_NO_SUCH_KEY), -ENOENT);
	assert_int_equal(clog_error_wrap(&err, &err, "cannot get '%s': %s", "a; b", err.text), -ENOENT);
	assert_string_equal(err.text, "cannot get 'a; b': no such key");
	assert_int_equal(clog_error_refusal(&err), REFUSAL_NO_SUCH_KEY);
	assert_false(err.has_advice);

	clog_error_set(&err, -ESTALE, "gone");
	assert_int_equal(err.refusal, REFUSAL_NONE);
	assert_int_equal(clog_error_refusal(&err), REFUSAL_TRIMMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_row_is_found_by_its_whole_name),
		cmocka_unit_test(the_usual_cause_is_found_by_its_errno),
		cmocka_unit_test(a_name_outlasts_a_new_sentence_but_not_a_new_error),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
