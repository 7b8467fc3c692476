/* The names of refusals from servers that send none. The sentences are those of 0.6.0. */
#include "client/older.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void a_sentence_counts_only_with_its_errno(void **state)
{
	(void)state;
	assert_int_equal(older_refusal(-ENOENT, "the topic 'DNS' does not exist"), REFUSAL_NO_SUCH_TOPIC);
	assert_int_equal(older_refusal(-EINVAL, "the topic 'DNS' does not exist"), REFUSAL_NONE);
	assert_int_equal(older_refusal(-ENOENT, "the topic 't' has no group 'a; b'"), REFUSAL_NO_SUCH_GROUP);
	assert_int_equal(older_refusal(-EIDRM, "the reader was removed"), REFUSAL_READER_REMOVED);
	assert_int_equal(older_refusal(-EIDRM, "the log was removed"), REFUSAL_NONE);
	assert_int_equal(older_refusal(-EACCES, ""), REFUSAL_NONE);
}

static void denials_are_told_apart(void **state)
{
	(void)state;
	assert_int_equal(older_refusal(-EACCES, "the token 'ci' lacks the right 'read' on the log 'log'"),
	                 REFUSAL_TOKEN_LACKS_RIGHT);
	assert_int_equal(older_refusal(-EACCES, "alice lacks the right 'read' on the log 'log'"),
	                 REFUSAL_RIGHT_MISSING);
	assert_int_equal(older_refusal(-EACCES, "the token 'ci' has expired"), REFUSAL_BAD_TOKEN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sentence_counts_only_with_its_errno),
		cmocka_unit_test(denials_are_told_apart),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
