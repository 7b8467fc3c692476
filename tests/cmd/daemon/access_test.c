/* The rules follow what the service says of its settings. */
#include "cmd/daemon/access.h"

#include "base/auth/auth.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "tests/base/auth/issuer.h"
#include "tests/disk/allocation.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#define LIST "p, alice, log, consume\n"

/* ---- A service that has settings and no more ---- */

static struct service service;
static struct service_state told;
static struct service_setting setting;
static size_t setting_count;

static void state_of(struct service *asked, struct service_state *state)
{
	*state = told;
}

static size_t settings_of(struct service *asked, struct service_setting *settings, size_t capacity)
{
	if (setting_count > 0 && capacity > 0)
		settings[0] = setting;
	return setting_count;
}

static const struct service_ops ops = {.state = state_of, .settings = settings_of};

/* The settings are these as of an entry: text NULL: there are none. */
static void change(uint64_t entry, const char *key, const char *text)
{
	told.settings_known = true;
	told.settings_entry = entry;
	setting_count = text != NULL;
	if (text != NULL)
		setting = (struct service_setting){key, text, strlen(text)};
	service_tell_more(&service);
}

/* ---- What was told, and what is in force ---- */

static const struct auth_issuer no_issuer = {.audience = "clog"};
static struct access rules;
static char *said;
static size_t said_size;
static FILE *stream;

static int begin(void **state)
{
	(void)state;
	service = (struct service){.ops = &ops};
	told = (struct service_state){0};
	setting_count = 0;
	stream = open_memstream(&said, &said_size);
	observe_output(stream, OBSERVE_INFO);
	return access_init(&rules, &service, &no_issuer, NULL);
}

static int end(void **state)
{
	(void)state;
	access_finish(&rules);
	assert_null(service.watches);
	observe_output(NULL, OBSERVE_INFO);
	fclose(stream);
	free(said);
	return 0;
}

static bool has_said(const char *text)
{
	fflush(stream);
	return strstr(said, text) != NULL;
}

static int may(const char *name, enum auth_action action)
{
	const struct auth_principal principal = {.kind = AUTH_CERTIFICATE, .name = name};
	const struct auth_policy policy = {.access = rules.rules};
	return auth_authorize(&policy, &principal, action, "log");
}

static void until_they_are_known_nobody_is_let_in(void **state)
{
	(void)state;
	assert_int_equal(may("alice", AUTH_CONSUME), -EAGAIN);
	service_tell_more(&service);
	assert_int_equal(may("alice", AUTH_CONSUME), -EAGAIN);
	change(0, NULL, NULL);
	assert_int_equal(may("alice", AUTH_ADMIN), 0);
	assert_false(has_said("event=")); /* there is nothing to tell of */
}

static void each_change_is_taken_and_told(void **state)
{
	(void)state;
	change(5, "acl", LIST);
	assert_int_equal(may("alice", AUTH_CONSUME), 0);
	assert_int_equal(may("alice", AUTH_PRODUCE), -EACCES);
	assert_true(has_said("level=info event=access_changed list=yes tokens=0 entry=5\n"));
	change(7, NULL, NULL);
	assert_int_equal(may("alice", AUTH_PRODUCE), 0);
	assert_true(has_said("event=access_changed list=no tokens=0 entry=7\n"));
}

static void what_has_not_changed_is_not_taken_again(void **state)
{
	(void)state;
	change(5, "acl", LIST);
	setting_count = 0; /* without another entry nobody looks */
	service_tell_more(&service);
	assert_int_equal(may("alice", AUTH_PRODUCE), -EACCES);
}

/* What clog_token_seconds says; 0: it is not there. */
static double token_seconds(void)
{
	static const char name[] = "\nclog_token_seconds ";
	char *text;
	size_t size;
	access_look(&rules, &(struct auth_policy){0});
	assert_int_equal(observe_render(NULL, 0, &text, &size), 0);
	const char *const found = strstr(text, name);
	const double value = found == NULL ? 0 : strtod(found + strlen(name), NULL);
	free(text);
	return value;
}

/* There is one token, made so many seconds ago, which ends in so many. */
static void change_token(uint64_t entry, int64_t made_s, int64_t left_s)
{
	static char value[AUTH_TOKEN_VALUE_SIZE];
	const int64_t now_s = time(NULL);
	snprintf(value, sizeof value, "clog-token/1 grants=produce created=%lld until=%lld sha256=%064d",
	         (long long)(now_s - made_s), left_s == 0 ? 0 : (long long)(now_s + left_s), 7);
	change(entry, "token/ci", value);
}

static void a_token_that_ends_is_told_unless_it_was_made_for_a_short_time(void **state)
{
	(void)state;
	const int64_t day_s = 86400;
	assert_true(token_seconds() == 0);
	change_token(3, 80 * day_s, 10 * day_s);
	const double left_s = token_seconds();
	assert_true(left_s > (double)(9 * day_s) && left_s <= (double)(10 * day_s));
	change_token(4, 1, day_s);
	assert_true(token_seconds() == 0);
	change_token(5, 80 * day_s, -1); /* it is over */
	assert_true(token_seconds() == 0);
	change_token(6, 80 * day_s, 0); /* it has no end */
	assert_true(token_seconds() == 0);
}

static void what_cannot_be_read_permits_nothing_and_is_told(void **state)
{
	(void)state;
	change(5, "acl", "p, alice\n");
	assert_int_equal(may("alice", AUTH_CONSUME), -EACCES);
	assert_true(has_said("level=error event=access_failed reason=\"acl: line 1: invalid rule: expected "));
	assert_true(has_said("event=access_changed list=yes tokens=0 entry=5\n"));
	change(6, "token/ci", "?");
	assert_true(has_said("event=access_failed reason=\"token/ci: the stored token is corrupt\""));
	assert_int_equal(may("alice", AUTH_CONSUME), 0);
}

static void a_member_that_does_not_know_any_more_lets_nobody_in(void **state)
{
	(void)state;
	change(5, "acl", LIST);
	told.settings_known = false;
	service_tell_more(&service);
	assert_int_equal(may("alice", AUTH_CONSUME), -EAGAIN);
	assert_true(has_said("level=warning event=access_unknown"));
	change(5, "acl", LIST);
	assert_int_equal(may("alice", AUTH_CONSUME), 0);
}

static void without_memory_it_is_tried_again(void **state)
{
	(void)state;
	change(5, "acl", LIST);
	bool fired = true;
	for (unsigned nth = 1; fired; nth++) {
		allocation_fail(nth);
		change(5 + nth, "acl", "p, bob, log, consume\n");
		fired = allocation_fired();
		allocation_fail(0);
		/* What was in force stays until then. */
		assert_int_equal(may("alice", AUTH_CONSUME), fired ? 0 : -EACCES);
		assert_int_equal(may("bob", AUTH_CONSUME), fired ? -EACCES : 0);
	}
	assert_true(has_said("event=access_failed reason=\"out of memory\""));
}

static void keys_that_cannot_be_taken_keep_it_from_starting(void **state)
{
	(void)state;
	struct access other;
	struct clog_error err = {0};
	const struct auth_issuer nowhere = {.folder = "/nowhere", .audience = "clog"};
	assert_int_equal(access_init(&other, &service, &nowhere, &err), -ENOENT);
	assert_string_equal(err.text, "/nowhere: No such file or directory");
	access_finish(&other);
	allocation_fail(1);
	assert_int_equal(access_init(&other, &service, &no_issuer, &err), -ENOMEM);
	allocation_fail(0);
	access_finish(&other);
	access_reload(&rules); /* there are none to be taken anew */
	assert_false(has_said("event="));
}

/* How often an event was sent. */
static size_t count_said(const char *event)
{
	size_t count = 0;
	fflush(stream);
	for (const char *at = said; (at = strstr(at, event)) != NULL; at++)
		count++;
	return count;
}

static void keys_are_taken_anew_when_their_files_change(void **state)
{
	(void)state;
	char folder[FOLDER_PATH_SIZE];
	struct access other;
	const struct auth_issuer here = {.folder = ".", .audience = "clog"};
	folder_enter(folder);
	assert_int_equal(access_init(&other, &service, &here, NULL), 0);
	access_look(&other, &(struct auth_policy){0});
	assert_false(has_said("event=jwt_keys"));
	EVP_PKEY *const key = issuer_key("P-256", 0);
	issuer_publish(key, ".", "k.pem");
	EVP_PKEY_free(key);
	access_look(&other, &(struct auth_policy){0});
	access_look(&other, &(struct auth_policy){0});
	assert_int_equal(count_said("event=jwt_keys_loaded folder=.\n"), 1);
	issuer_write(".", "wrong.pem", "no key", 6);
	access_look(&other, &(struct auth_policy){0});
	access_look(&other, &(struct auth_policy){0});
	assert_int_equal(count_said("event=jwt_keys_kept folder=. reason=\"./wrong.pem: contains no public key"), 1);
	access_finish(&other);
	folder_leave(folder);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(until_they_are_known_nobody_is_let_in),
		TEST(each_change_is_taken_and_told),
		TEST(what_has_not_changed_is_not_taken_again),
		TEST(a_token_that_ends_is_told_unless_it_was_made_for_a_short_time),
		TEST(what_cannot_be_read_permits_nothing_and_is_told),
		TEST(a_member_that_does_not_know_any_more_lets_nobody_in),
		TEST(without_memory_it_is_tried_again),
		TEST(keys_that_cannot_be_taken_keep_it_from_starting),
		TEST(keys_are_taken_anew_when_their_files_change),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
