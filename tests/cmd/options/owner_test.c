#include "base/error/error.h"
#include "cmd/options/owner.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define UNKNOWN "4100000001" /* a number that no user has */

static void accept(const char *text, uid_t user, gid_t group)
{
	struct clog_error err = {0};
	uid_t found_user = 12345;
	gid_t found_group = 12345;
	if (owner_parse(text, "--owner", &found_user, &found_group, &err) != 0)
		fail_msg("%s", err.text);
	assert_int_equal(found_user, user);
	assert_int_equal(found_group, group);
}

static void refuse(const char *text, const char *sentence)
{
	struct clog_error err = {0};
	uid_t user;
	gid_t group;
	assert_int_equal(owner_parse(text, "--owner", &user, &group, &err), -EINVAL);
	assert_string_equal(err.text, sentence);
	assert_int_equal(owner_parse(text, "--owner", &user, &group, NULL), -EINVAL);
}

static void names_and_numbers_are_taken(void **state)
{
	(void)state;
	accept("root", 0, 0);
	accept("nobody", 65534, 65534);
	accept("0", 0, 0);
	accept("65534", 65534, 65534);
	accept("nobody:root", 65534, 0);
	accept("root:65534", 0, 65534);
	accept(UNKNOWN ":7", 4100000001u, 7);
	accept("4294967294:4294967294", 4294967294u, 4294967294u);
}

static void who_is_not_here_is_named(void **state)
{
	(void)state;
	refuse("no-such-user", "--owner: unknown user 'no-such-user'; see 'getent passwd'");
	refuse("no-such-user:root", "--owner: unknown user 'no-such-user'; see 'getent passwd'");
	refuse("root:no-such-group", "--owner: unknown group 'no-such-group'; see 'getent group'");
	refuse(UNKNOWN, "--owner: no user has the id " UNKNOWN ", so there is no default group; specify one as " UNKNOWN
	                ":GROUP");
	refuse("-1:0", "--owner: unknown user '-1'; see 'getent passwd'");
	refuse("+1:0", "--owner: unknown user '+1'; see 'getent passwd'");
	refuse("12x:0", "--owner: unknown user '12x'; see 'getent passwd'");
	refuse("4294967295:0", "--owner: unknown user '4294967295'; see 'getent passwd'"); /* which would mean none */
	refuse("0:18446744073709551616", "--owner: unknown group '18446744073709551616'; see 'getent group'");
	refuse("root:a:b", "--owner: unknown group 'a:b'; see 'getent group'");
}

static void another_form_is_refused(void **state)
{
	(void)state;
	char text[400], sentence[480];
	refuse(":", "--owner: invalid owner ':': expected USER or USER:GROUP");
	refuse(":root", "--owner: invalid owner ':root': expected USER or USER:GROUP");
	refuse("root:", "--owner: invalid owner 'root:': expected USER or USER:GROUP");
	memset(text, 'x', sizeof text);
	text[sizeof text - 1] = '\0';
	snprintf(sentence, sizeof sentence, "--owner: invalid owner '%s': expected USER or USER:GROUP", text);
	refuse(text, sentence);
}

static void modes_are_octal(void **state)
{
	(void)state;
	static const struct {
		const char *text;
		mode_t mode;
	} right[] = {{"0", 0},    {"640", 0640}, {"0644", 0644},  {"666", 0666},
	             {"20", 020}, {"000", 0},    {"0o640", 0640}, {"420", 0420}};
	static const char *const wrong[] = {
		"",          "8",   "648",  "0x1ff", "-640", "+640",  " 640", "640 ",
		"rw-r-----", "777", "1644", "667",   "0o",   "00640", "u=rw", "07777777777777777777777777"};
	mode_t mode;
	for (size_t i = 0; i < sizeof right / sizeof right[0]; i++) {
		assert_int_equal(owner_parse_mode(right[i].text, "--mode", &mode, NULL), 0);
		assert_int_equal(mode, right[i].mode);
	}
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		struct clog_error err = {0};
		char sentence[128];
		assert_int_equal(owner_parse_mode(wrong[i], "CLOG_MODE", &mode, &err), -EINVAL);
		snprintf(sentence, sizeof sentence,
		         "CLOG_MODE: invalid mode '%s': expected octal permissions of at most 666, such as 640",
		         wrong[i]);
		assert_string_equal(err.text, sentence);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_and_numbers_are_taken),
		cmocka_unit_test(who_is_not_here_is_named),
		cmocka_unit_test(another_form_is_refused),
		cmocka_unit_test(modes_are_octal),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
