/* A JSON Web Token is verified once, and yet ends exactly when it would if each request verified it. */
#include "base/auth/verified.h"

#include "base/error/error.h"
#include "tests/base/auth/clock.h"
#include "tests/base/auth/issuer.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define HEADER "{\"alg\":\"ES256\"}"
#define BEGIN (CLOCK_START - 100)
#define END (CLOCK_START + 3600)

static char folder[FOLDER_PATH_SIZE], token[ISSUER_TOKEN_SIZE], name[AUTH_NAME_SIZE];
static EVP_PKEY *key;
static struct auth_access *rules;
static struct auth_principal principal;
static struct clog_error err;
static unsigned verifications;

/* The test is linked with --wrap=EVP_DigestVerify. */
typeof(EVP_DigestVerify) __wrap_EVP_DigestVerify, __real_EVP_DigestVerify;

int __wrap_EVP_DigestVerify(EVP_MD_CTX *context, const unsigned char *signature, size_t signature_size,
                            const unsigned char *data, size_t size)
{
	verifications++;
	return __real_EVP_DigestVerify(context, signature, signature_size, data, size);
}

static const char *sign(unsigned user, const char *begins, char text[ISSUER_TOKEN_SIZE])
{
	char claims[128];
	(void)snprintf(claims, sizeof claims, "{\"sub\":\"u%u\",\"iss\":\"idp\",\"aud\":\"clog\",\"%s\":%d,\"exp\":%d}",
	               user, begins, BEGIN, END);
	return issuer_token(key, HEADER, claims, text);
}

static void load_keys(const char *issuer, const char *audience)
{
	const struct auth_issuer options = {.folder = ".", .name = issuer, .audience = audience};
	assert_int_equal(auth_access_keys(rules, &options, NULL), 0);
}

static int show(const char *text)
{
	err = (struct clog_error){0};
	return auth_access_bearer(rules, text, strlen(text), name, &principal, &err);
}

static void assert_refused(const char *text, const char *sentence)
{
	assert_int_equal(show(text), -EACCES);
	assert_string_equal(err.text, sentence);
	assert_int_equal(principal.kind, AUTH_NOBODY);
}

/* Each test begins with a token that was verified. */
static int set_up(void **state)
{
	folder_enter(folder);
	clock_now = CLOCK_START;
	key = issuer_key("P-256", 0);
	issuer_publish(key, ".", "only.pem");
	assert_int_equal(auth_access_create(&rules), 0);
	load_keys("idp", "clog");
	verifications = 0;
	return show(sign(0, "nbf", token));
}

static int tear_down(void **state)
{
	auth_access_destroy(rules);
	EVP_PKEY_free(key);
	folder_leave(folder);
	return 0;
}

static void each_of_many_tokens_is_verified_once(void **state)
{
	enum { USERS = 300 };
	static char tokens[USERS][ISSUER_TOKEN_SIZE];
	char expected[16];
	for (unsigned i = 0; i < 3 * USERS; i++) {
		assert_int_equal(show(i < USERS ? sign(i + 1, "nbf", tokens[i]) : tokens[i % USERS]), 0);
		(void)snprintf(expected, sizeof expected, "u%u", i % USERS + 1);
		assert_int_equal(principal.kind, AUTH_JWT);
		assert_string_equal(principal.name, expected);
		assert_int_equal(principal.until_s, END + WEB_TOKEN_LEEWAY_S);
	}
	assert_int_equal(verifications, 1 + USERS);
}

static void it_expires_at_the_same_second(void **state)
{
	clock_now = END + WEB_TOKEN_LEEWAY_S - 1;
	assert_int_equal(show(token), 0);
	assert_int_equal(verifications, 1);
	clock_now++;
	assert_refused(token, "the token has expired");
}

static void a_clock_that_steps_back_makes_it_invalid_again(void **state)
{
	static const char *const begins[] = {"nbf", "iat"};
	for (size_t i = 0; i < 2; i++) {
		clock_now = CLOCK_START;
		assert_int_equal(show(sign(1, begins[i], token)), 0);
		clock_now = BEGIN - WEB_TOKEN_LEEWAY_S;
		verifications = 0;
		assert_int_equal(show(token), 0);
		assert_int_equal(verifications, 0);
		clock_now--;
		assert_refused(token, "the token is not valid yet");
		clock_now++;
		assert_int_equal(show(token), 0);
	}
}

static void new_keys_apply_to_the_next_request(void **state)
{
	EVP_PKEY *const other = issuer_key("P-256", 0);
	issuer_publish(other, ".", "only.pem");
	EVP_PKEY_free(other);
	load_keys("idp", "clog");
	assert_refused(token, "the token has an invalid signature");
}

static void a_new_issuer_or_audience_applies_to_the_next_request(void **state)
{
	load_keys("other", "clog");
	assert_refused(token, "the token is from a different issuer (iss)");
	load_keys("idp", "clog");
	assert_int_equal(show(token), 0);
	load_keys("idp", "other");
	assert_refused(token, "the token is for a different audience (aud)");
}

static void its_rights_follow_the_access_list(void **state)
{
	static const char list[] = "p, jwt:u0, log, read";
	const struct auth_policy policy = {.access = rules};
	const struct auth_setting setting = {AUTH_ACL_KEY, list, sizeof list - 1};
	assert_int_equal(auth_access_load(rules, &setting, 1, NULL), 0);
	assert_int_equal(show(token), 0);
	assert_int_equal(auth_authorize(&policy, &principal, AUTH_READ, "log"), 0);
	assert_int_equal(auth_access_load(rules, NULL, 0, NULL), 0);
	assert_int_equal(show(token), 0);
	assert_int_equal(auth_authorize(&policy, &principal, AUTH_READ, "log"), -EACCES);
	auth_access_forget(rules);
	assert_int_equal(show(token), 0);
	assert_int_equal(auth_authorize(&policy, &principal, AUTH_READ, "log"), -EAGAIN);
	assert_int_equal(verifications, 1);
}

static void a_change_of_any_byte_is_noticed(void **state)
{
	for (char *at = token; *at != '\0'; at++) {
		const char right = *at;
		*at = right == 'A' ? 'Q' : 'A';
		assert_int_equal(show(token), -EACCES);
		assert_int_equal(show(token), -EACCES);
		*at = right;
	}
	verifications = 0;
	assert_int_equal(show(token), 0);
	assert_int_equal(verifications, 0);
}

/* The test is linked with --wrap=hash_name, and this puts all tokens into one set. */
static bool crowded;
uint64_t __wrap_hash_name(uint64_t scope, const void *data, size_t size);
uint64_t __real_hash_name(uint64_t scope, const void *data, size_t size);

uint64_t __wrap_hash_name(uint64_t scope, const void *data, size_t size)
{
	return crowded ? 0 : __real_hash_name(scope, data, size);
}

static void a_full_set_forgets_the_least_recently_used(void **state)
{
	static char tokens[VERIFIED_WAYS + 1][ISSUER_TOKEN_SIZE];
	crowded = true;
	for (unsigned i = 0; i <= VERIFIED_WAYS; i++) {
		assert_int_equal(show(sign(i + 1, "nbf", tokens[i])), 0);
		assert_int_equal(show(tokens[0]), 0);
	}
	verifications = 0;
	assert_int_equal(show(tokens[2]), 0);
	assert_int_equal(show(tokens[0]), 0);
	assert_int_equal(verifications, 0);
	assert_int_equal(show(tokens[1]), 0);
	assert_int_equal(verifications, 1);
	crowded = false;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(each_of_many_tokens_is_verified_once),
		TEST(it_expires_at_the_same_second),
		TEST(a_clock_that_steps_back_makes_it_invalid_again),
		TEST(new_keys_apply_to_the_next_request),
		TEST(a_new_issuer_or_audience_applies_to_the_next_request),
		TEST(its_rights_follow_the_access_list),
		TEST(a_change_of_any_byte_is_noticed),
		TEST(a_full_set_forgets_the_least_recently_used),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
