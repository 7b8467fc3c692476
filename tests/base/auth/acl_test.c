#include "base/auth/acl.h"

#include "base/error/error.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct acl *list_of(const char *text)
{
	struct acl *acl = NULL;
	struct clog_error err = {0};
	const int status = acl_create(&acl, text, strlen(text), &err);
	if (status < 0)
		fail_msg("%s", err.text);
	return acl;
}

static void a_rule_lets_its_subject_do_its_action_on_its_object_and_no_more(void **state)
{
	(void)state;
	struct acl *const acl = list_of("p, cert:alice, log, produce\n");
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "alice", AUTH_PRODUCE, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "alice", AUTH_CONSUME, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "alice", AUTH_PRODUCE, "logs"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "alic", AUTH_PRODUCE, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "alicia", AUTH_PRODUCE, "log"));
	assert_false(acl_permits(acl, AUTH_JWT, "alice", AUTH_PRODUCE, "log"));
	assert_false(acl_permits(acl, AUTH_USER, "alice", AUTH_PRODUCE, "log"));
	acl_destroy(acl);
}

static void no_object_asks_for_a_right_on_at_least_one_log(void **state)
{
	(void)state;
	struct acl *const acl = list_of("p,ann,a,produce\np,ann,b,admin\np,ann,c,consume\np,bob,b,observe\n"
	                                "p,ann,d,read\np,jwt:*,Orders,consume\n");
	for (unsigned i = 0; i < AUTH_ACTION_COUNT; i++) {
		const enum auth_action action = (enum auth_action)i;
		assert_int_equal(acl_permits(acl, AUTH_CERTIFICATE, "ann", action, NULL), action != AUTH_OBSERVE);
		assert_int_equal(acl_permits(acl, AUTH_CERTIFICATE, "bob", action, NULL), action == AUTH_OBSERVE);
		assert_int_equal(acl_permits(acl, AUTH_JWT, "ann", action, NULL), action == AUTH_CONSUME);
		assert_false(acl_permits(acl, AUTH_CERTIFICATE, "eve", action, NULL));
		assert_int_equal(acl_permits(acl, AUTH_CERTIFICATE, "ann", action, "b"), action == AUTH_ADMIN);
		assert_false(acl_permits(acl, AUTH_CERTIFICATE, "ann", action, "log"));
		assert_false(acl_permits(acl, AUTH_JWT, "ann", action, "orders"));
	}
	acl_destroy(acl);
}

static void a_rule_for_a_topic_covers_its_partitions(void **state)
{
	(void)state;
	struct acl *const acl = list_of("p, ann, orders, produce\np, bob, orders@2, produce\n");
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "ann", AUTH_PRODUCE, "orders@1"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "ann", AUTH_CONSUME, "orders@1"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "ann", AUTH_PRODUCE, "orders2@1"));
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "bob", AUTH_PRODUCE, "orders@2"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "bob", AUTH_PRODUCE, "orders@1"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "bob", AUTH_PRODUCE, "orders"));
	acl_destroy(acl);
}

static void a_bare_subject_is_a_certificate(void **state)
{
	(void)state;
	struct acl *const acl = list_of("p, root, *, produce\np, root, *, consume\np, nobody, *, consume");
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "root", AUTH_PRODUCE, "log"));
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "root", AUTH_CONSUME, "log"));
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "nobody", AUTH_CONSUME, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "root", AUTH_ADMIN, "log"));
	assert_false(acl_permits(acl, AUTH_USER, "root", AUTH_PRODUCE, "log"));
	assert_false(acl_names_users(acl));
	acl_destroy(acl);
}

static void a_star_is_any(void **state)
{
	(void)state;
	struct acl *const acl = list_of("p,*,*,observe\np,jwt:*,log,consume\np,user:1000,log,*");
	assert_true(acl_permits(acl, AUTH_USER, "7", AUTH_OBSERVE, "log"));
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "x", AUTH_OBSERVE, "other"));
	assert_true(acl_permits(acl, AUTH_JWT, "x", AUTH_CONSUME, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "x", AUTH_CONSUME, "log"));
	for (unsigned action = 0; action < AUTH_ACTION_COUNT; action++)
		assert_true(acl_permits(acl, AUTH_USER, "1000", (enum auth_action)action, "log"));
	assert_false(acl_permits(acl, AUTH_USER, "1000", AUTH_ADMIN, "other"));
	acl_destroy(acl);
}

static void who_is_called_star_gets_nothing_by_it(void **state)
{
	(void)state;
	struct acl *const acl = list_of("p, cert:alice, log, produce\n");
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "*", AUTH_PRODUCE, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "", AUTH_PRODUCE, "log"));
	acl_destroy(acl);
}

static void blanks_comments_and_ends_of_lines_of_any_kind_are_taken(void **state)
{
	(void)state;
	struct acl *const acl = list_of(
		"# who may\r\n\r\n  \t\n\tp ,\talice , log\t,  consume \r\n#p, bob, *, *\np,a,b,*");
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "alice", AUTH_CONSUME, "log"));
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "a", AUTH_ADMIN, "b"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "bob", AUTH_CONSUME, "log"));
	acl_destroy(acl);
}

static void a_list_without_a_rule_permits_nothing(void **state)
{
	(void)state;
	static const char *const texts[] = {"", "\n", "# nothing", "\n\n\n"};
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		struct acl *const acl = list_of(texts[i]);
		assert_false(acl_permits(acl, AUTH_CERTIFICATE, "alice", AUTH_OBSERVE, "log"));
		acl_destroy(acl);
	}
}

static void rules_for_the_same_add_up(void **state)
{
	(void)state;
	struct acl *const acl = list_of(
		"p, b, log, consume\np, a, log, produce\np, cert:b, log, produce\np, b, log, consume");
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "b", AUTH_PRODUCE, "log"));
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "b", AUTH_CONSUME, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "b", AUTH_ADMIN, "log"));
	assert_false(acl_permits(acl, AUTH_CERTIFICATE, "a", AUTH_CONSUME, "log"));
	acl_destroy(acl);
}

static void what_is_wrong_is_told_with_its_line(void **state)
{
	(void)state;
	static const struct {
		const char *text, *sentence;
	} wrong[] = {
		{"p, alice, log, produce\nx, bob, log, produce", "line 2: expected a rule that starts with 'p,'"},
		{"g, alice, admins", "line 1: expected a rule that starts with 'p,'"},
		{"p", "line 1: invalid rule: expected 'p, SUBJECT, OBJECT, ACTION'"},
		{"p, alice, log", "line 1: invalid rule: expected 'p, SUBJECT, OBJECT, ACTION'"},
		{"p, alice, log, produce, allow", "line 1: invalid rule: expected 'p, SUBJECT, OBJECT, ACTION'"},
		{"\n\np, alice, log, write", "line 3: invalid action: expected"},
		{"p, alice, log, produce # to", "line 1: a comment must be on its own line"},
		{"p, alice, log, ", "line 1: invalid action: expected"},
		{"p, , log, produce", "line 1: invalid subject"},
		{"p, cert:, log, produce", "line 1: invalid subject"},
		{"p, user:, log, produce", "line 1: invalid subject"},
		{"p, a b, log, produce", "line 1: invalid subject"},
		{"p, al*, log, produce", "line 1: invalid subject"},
		{"p, al\x01"
	         "ice, log, produce",
	         "line 1: invalid subject"},
		{"p, al\xc3\xa4, log, produce", "line 1: the rule contains a non-ASCII character"},
		{"p, group:staff, log, produce", "line 1: unknown kind of subject"},
		{"p, token:ci, log, produce", "line 1: a rule cannot name a token"},
		{"p, user:01, log, produce", "line 1: invalid user ID"},
		{"p, user:4294967295, log, produce", "line 1: invalid user ID"},
		{"p, user:99999999999, log, produce", "line 1: invalid user ID"},
		{"p, alice, , produce", "line 1: invalid log name"},
		{"p, alice, l*g, produce", "line 1: invalid log name"},
	};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		struct clog_error err = {0};
		assert_int_equal(auth_acl_check(wrong[i].text, strlen(wrong[i].text), &err), -EINVAL);
		assert_int_equal(err.code, -EINVAL);
		if (strncmp(err.text, wrong[i].sentence, strlen(wrong[i].sentence)) != 0)
			fail_msg("%s: %s", wrong[i].text, err.text);
	}
}

static void a_nul_byte_is_told(void **state)
{
	(void)state;
	struct clog_error err = {0};
	static const char inside[] = "p, a, log, *\np, a\0b, log, *\n", after[] = "p, a, log, *\0";
	assert_int_equal(auth_acl_check(inside, sizeof inside - 1, &err), -EINVAL);
	assert_string_equal(err.text, "line 2: unexpected NUL byte");
	assert_int_equal(auth_acl_check(after, sizeof after - 1, &err), -EINVAL);
	assert_string_equal(err.text, "line 1: unexpected NUL byte");
}

static void names_have_a_bound(void **state)
{
	(void)state;
	char text[AUTH_NAME_SIZE + 64], name[AUTH_NAME_SIZE + 1];
	memset(name, 'n', sizeof name);
	for (unsigned size = AUTH_NAME_SIZE - 1; size <= AUTH_NAME_SIZE; size++) {
		const int expected = size < AUTH_NAME_SIZE ? 0 : -EINVAL;
		int count = snprintf(text, sizeof text, "p, jwt:%.*s, log, *", (int)size, name);
		assert_int_equal(auth_acl_check(text, (size_t)count, NULL), expected);
		count = snprintf(text, sizeof text, "p, a, %.*s, *", (int)size, name);
		assert_int_equal(auth_acl_check(text, (size_t)count, NULL), expected);
	}
}

static void a_list_of_the_largest_size_is_taken_and_not_a_byte_more(void **state)
{
	(void)state;
	char *const text = malloc(AUTH_ACL_SIZE_MAX + 1);
	struct clog_error err = {0};
	for (size_t at = 0; at < AUTH_ACL_SIZE_MAX; at += 8)
		snprintf(text + at, 9, "p,%c,%c,*\n", (char)('a' + at / 8 % 26), (char)('a' + at / 8 / 26 % 26));
	text[AUTH_ACL_SIZE_MAX] = '#';
	struct acl *acl;
	assert_int_equal(acl_create(&acl, text, AUTH_ACL_SIZE_MAX, &err), 0);
	assert_true(acl_permits(acl, AUTH_CERTIFICATE, "z", AUTH_ADMIN, "z"));
	acl_destroy(acl);
	assert_int_equal(auth_acl_check(text, AUTH_ACL_SIZE_MAX + 1, &err), -EMSGSIZE);
	assert_string_equal(err.text, "the access list is too large (at most 32768 bytes)");
	memset(text, '\n', AUTH_ACL_SIZE_MAX);
	assert_int_equal(auth_acl_check(text, AUTH_ACL_SIZE_MAX, &err), 0);
	free(text);
}

static void it_is_told_whether_users_are_named(void **state)
{
	(void)state;
	static const struct {
		const char *text;
		bool names;
	} lists[] = {{"p, user:1000, log, *", false},
	             {"p, user:*, log, *", false},
	             {"p, user:0, log, *", false},
	             {"p, user:alice, log, *", true},
	             {"p, user:4294967294, log, *", false}};
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
		struct acl *const acl = list_of(lists[i].text);
		assert_int_equal(acl_names_users(acl), lists[i].names);
		acl_destroy(acl);
	}
}

static void each_beginning_of_a_list_is_one_and_a_wrong_line_is_none(void **state)
{
	(void)state;
	static const char list[] = "# a\np, alice, log, produce\np, user:1000, *, admin\np, *, log, *\n";
	static const char *const wrong[] = {"p, bob, log, write",  "p, bob, log\n",      "q",           "p, token:ci",
	                                    "p, user:010, log, *", "p, a, log, *\nbob,", "# a\nx\np, a"};
	struct clog_error err;
	for (size_t size = 0; size < sizeof list; size++)
		if (auth_acl_check_begun(list, size, &err) != 0)
			fail_msg("'%.*s': %s", (int)size, list, err.text);
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		if (auth_acl_check_begun(wrong[i], strlen(wrong[i]), &err) != -EINVAL)
			fail_msg("'%s' begins no list", wrong[i]);
	assert_int_equal(auth_acl_check_begun("# a\np, bob, x, y", 17, &err), -EINVAL);
	assert_memory_equal(err.text, "line 2: ", 8);
}

static void a_list_is_taken_as_people_and_their_programs_save_it(void **state)
{
	(void)state;
	static const char expected[] = "# who\np, alice, log, produce\n";
	static const char *const same[] = {"# who\r\np, alice, log, produce\r\n",
	                                   "# who\rp, alice, log, produce\r",
	                                   "\xef\xbb\xbf# who\np, alice, log, produce",
	                                   "\xef\xbb\xbfp, alice, log, produce",
	                                   "# who,,,\n,,,\np,alice,log,produce,,\n",
	                                   "P, alice, LOG, Produce  \t\n",
	                                   "p, Cert:alice, log, PRODUCE",
	                                   "p,\xc2\xa0"
	                                   "alice,\xc2\xa0log,\xe2\x80\xafproduce\xc2\xa0",
	                                   "p, \"alice\", \"log\", \"produce\"",
	                                   "\tp\talice \t\tlog,\tproduce\t\r\n",
	                                   "\"p\";alice;log;produce;;\n;;;",
	                                   "p, \xe2\x80\x9c"
	                                   "alice\xe2\x80\x9d, log, \xe2\x80\x98produce\xe2\x80\x99"};
	for (size_t i = 0; i < sizeof same / sizeof same[0]; i++) {
		struct acl *const acl = list_of(same[i]);
		for (enum auth_action action = AUTH_PRODUCE; action <= AUTH_ADMIN; action++)
			if (acl_permits(acl, AUTH_CERTIFICATE, "alice", action, "log") != (action == AUTH_PRODUCE))
				fail_msg("'%s' is taken for something else", same[i]);
		acl_destroy(acl);
	}
	char text[] = "\xef\xbb\xbfP, Jwt:Bob, LOG, Admin\r# \"x\", Y\r\n";
	auth_acl_clean(text, strlen(text));
	assert_string_equal(text, "   p, jwt:Bob, log, admin\n# \"x\", Y\r\n");
	char whole[] = "# who\np, alice, log, produce\n";
	auth_acl_clean(whole, strlen(whole));
	assert_string_equal(whole, expected);
}

static void what_a_list_is_not_clear_about_is_refused_with_its_cause(void **state)
{
	(void)state;
	static const struct {
		const char *text;
		size_t size;
		const char *cause;
	} lists[] = {{"\xff\xfep\0,\0", 6, "line 1: the access list is in UTF-16; save it as UTF-8"},
	             {"\xfe\xff\0p\0,", 6, "line 1: the access list is in UTF-16; save it as UTF-8"},
	             {"p\0,\0a\0", 6, "line 1: the access list is in UTF-16; save it as UTF-8"},
	             {"#\np, al\xc3\xa9, log, *", 17, "line 2: the rule contains a non-ASCII character"},
	             {"p, 'alice', log, *", 18, "line 1: remove the single quotes around the name"},
	             {"p, al\"ice, log, *", 17, "line 1: invalid subject"},
	             {"p|alice|log|*", 13, "line 1: expected a rule that starts with 'p,'"}};
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
		struct clog_error err = {0};
		assert_int_equal(auth_acl_check(lists[i].text, lists[i].size, &err), -EINVAL);
		if (strncmp(err.text, lists[i].cause, strlen(lists[i].cause)) != 0)
			fail_msg("'%s' is refused: %s", lists[i].text, err.text);
	}
}

static void who_sets_a_list_has_to_stay_able_to_admin(void **state)
{
	(void)state;
	static const struct auth_principal alice = {.kind = AUTH_CERTIFICATE, .name = "alice"},
					   bob = {.kind = AUTH_JWT, .name = "bob"},
					   ci = {.kind = AUTH_TOKEN, .name = "ci"}, root = {.kind = AUTH_USER};
	static const struct {
		const char *list;
		bool alice, bob;
	} lists[] = {{"", true, false},
	             {"# nobody", false, false},
	             {"p, alice, log, produce", false, false},
	             {"p, alice, log, admin", true, false},
	             {"p, alice, other, admin", false, false},
	             {"p, jwt:*, *, *", false, true},
	             {"p, *, *, admin", true, true}};
	struct clog_error err = {0};
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
		const char *const list = lists[i].list;
		const size_t size = strlen(list);
		assert_int_equal(auth_acl_keeps(list, size, &alice, "log", &err), lists[i].alice ? 0 : -EINVAL);
		assert_int_equal(auth_acl_keeps(list, size, &bob, "log", &err), lists[i].bob ? 0 : -EINVAL);
		assert_int_equal(auth_acl_keeps(list, size, &ci, "log", &err), 0);
		assert_int_equal(auth_acl_keeps(list, size, &root, "log", &err), 0);
	}
	assert_int_equal(auth_acl_keeps("# nobody", 8, &alice, "log", &err), -EINVAL);
	assert_string_equal(err.text,
	                    "this change removes your own 'admin' right; add --force to lock yourself out (HTTP: "
	                    "?force=true), or add a rule for cert:alice");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_rule_lets_its_subject_do_its_action_on_its_object_and_no_more),
		cmocka_unit_test(no_object_asks_for_a_right_on_at_least_one_log),
		cmocka_unit_test(a_rule_for_a_topic_covers_its_partitions),
		cmocka_unit_test(a_bare_subject_is_a_certificate),
		cmocka_unit_test(a_star_is_any),
		cmocka_unit_test(who_is_called_star_gets_nothing_by_it),
		cmocka_unit_test(blanks_comments_and_ends_of_lines_of_any_kind_are_taken),
		cmocka_unit_test(a_list_without_a_rule_permits_nothing),
		cmocka_unit_test(rules_for_the_same_add_up),
		cmocka_unit_test(what_is_wrong_is_told_with_its_line),
		cmocka_unit_test(a_nul_byte_is_told),
		cmocka_unit_test(names_have_a_bound),
		cmocka_unit_test(a_list_of_the_largest_size_is_taken_and_not_a_byte_more),
		cmocka_unit_test(it_is_told_whether_users_are_named),
		cmocka_unit_test(a_list_is_taken_as_people_and_their_programs_save_it),
		cmocka_unit_test(what_a_list_is_not_clear_about_is_refused_with_its_cause),
		cmocka_unit_test(who_sets_a_list_has_to_stay_able_to_admin),
		cmocka_unit_test(each_beginning_of_a_list_is_one_and_a_wrong_line_is_none),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
