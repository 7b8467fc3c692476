#include "fs/refusals.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define TIME_SIZE (sizeof "2026-12-18T09:00:00Z") /* with its blank */

static struct refusals refusals;

static int forget(void **state)
{
	memset(&refusals, 0, sizeof refusals);
	return 0;
}

/* A user's lines without their times. Static. */
static const char *lines_of(uid_t user)
{
	static char lines[REFUSALS_USER_MAX * REFUSALS_LINE_SIZE];
	char *text;
	size_t size;
	size_t used = 0;
	assert_int_equal(refusals_render(&refusals, user, &text, &size), 0);
	for (const char *at = text; at < text + size;) {
		const char *const end = (const char *)memchr(at, '\n', (size_t)(text + size - at)) + 1;
		assert_memory_equal(at + TIME_SIZE - 2, "Z ", 2);
		memcpy(lines + used, at + TIME_SIZE, (size_t)(end - at) - TIME_SIZE);
		used += (size_t)(end - at) - TIME_SIZE;
		at = end;
	}
	lines[used] = '\0';
	free(text);
	return lines;
}

static void a_user_sees_only_their_own_refusals_in_order(void **state)
{
	assert_string_equal(lines_of(0), "");
	refusals_note(&refusals, 7, "log/first", "number %d", 1);
	refusals_note(&refusals, 0, "acl", "secret");
	refusals_note(&refusals, 7, "a", "number %d", 2);
	assert_string_equal(lines_of(7), "log/first: number 1\na: number 2\n");
	assert_string_equal(lines_of(0), "acl: secret\n");
	assert_string_equal(lines_of(8), "");
}

static void a_flood_of_one_user_replaces_only_their_own(void **state)
{
	char expected[REFUSALS_USER_MAX * sizeof "f: 1000\n"] = "";
	refusals_note(&refusals, 1, "a", "first");
	for (unsigned i = 0; i < 1000; i++)
		refusals_note(&refusals, 2, "f", "%u", i);
	for (unsigned i = 1000 - REFUSALS_USER_MAX; i < 1000; i++)
		(void)snprintf(expected + strlen(expected), sizeof "f: 1000\n", "f: %u\n", i);
	assert_string_equal(lines_of(2), expected);
	assert_string_equal(lines_of(1), "a: first\n");
}

static void misses_replace_only_misses_and_can_be_withdrawn(void **state)
{
	refusals_note(&refusals, 1, "a", "refused");
	for (uid_t user = 2; user <= 2 + REFUSALS_MISSES_MAX; user++)
		refusals_miss(&refusals, user, 1, "f", "missed");
	assert_string_equal(lines_of(2), "");
	assert_string_equal(lines_of(3), "f: missed\n");
	for (const char *name = "abcdefe"; *name != '\0'; name++)
		refusals_miss(&refusals, 1, (uint64_t)*name, (char[]){*name, '\0'}, "missed");
	refusals_withdraw(&refusals, 1, 'd');
	refusals_withdraw(&refusals, 2, 'c');
	assert_string_equal(lines_of(1), "a: refused\nc: missed\nf: missed\ne: missed\n");
}

static void with_too_many_users_the_oldest_refusal_goes(void **state)
{
	for (uid_t user = 0; user <= REFUSALS_MAX; user++)
		refusals_note(&refusals, user, "a", "b");
	for (uid_t user = 0; user <= REFUSALS_MAX; user++)
		assert_string_equal(lines_of(user), user == 0 ? "" : "a: b\n");
}

static void any_text_stays_one_printable_line(void **state)
{
	char escapes[2 * REFUSALS_LINE_SIZE] = "";
	refusals_note(&refusals, 1, "a\nb", "%s", "\x1b[2J \xc3\xa9 \xff \xc2\x9b");
	assert_string_equal(lines_of(1), "a\\x0ab: \\x1b[2J \xc3\xa9 \\xff \\xc2\\x9b\n");
	memset(escapes, '\x1b', sizeof escapes - 1);
	refusals_note(&refusals, 2, escapes, "%s", escapes);
	const char *const line = lines_of(2);
	assert_in_range(TIME_SIZE + strlen(line), REFUSALS_LINE_SIZE - 8, REFUSALS_LINE_SIZE - 1);
	assert_string_equal(line + strlen(line) - strlen("\\x1b\n"), "\\x1b\n");
}

static void a_warning_replaces_only_the_same_users_warning_with_its_subject(void **state)
{
	refusals_note(&refusals, 1, "a", "refused");
	refusals_warn(&refusals, 1, 7, "b", "first");
	refusals_warn(&refusals, 2, 7, "b", "other user");
	refusals_warn(&refusals, 1, 8, "c", "other subject");
	refusals_warn(&refusals, 1, 7, "b", "second");
	assert_string_equal(lines_of(1), "a: refused\nc: other subject\nb: second\n");
	assert_string_equal(lines_of(2), "b: other user\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_user_sees_only_their_own_refusals_in_order, forget),
		cmocka_unit_test_setup(a_flood_of_one_user_replaces_only_their_own, forget),
		cmocka_unit_test_setup(misses_replace_only_misses_and_can_be_withdrawn, forget),
		cmocka_unit_test_setup(with_too_many_users_the_oldest_refusal_goes, forget),
		cmocka_unit_test_setup(any_text_stays_one_printable_line, forget),
		cmocka_unit_test_setup(a_warning_replaces_only_the_same_users_warning_with_its_subject, forget),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
