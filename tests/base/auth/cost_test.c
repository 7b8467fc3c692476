/* A check makes few comparisons, however many tokens and rules there are. */
#include "base/auth/auth.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <openssl/crypto.h>

#define TOKENS 512U
#define RULES 800U

static struct auth_policy policy;
static unsigned comparisons;

/* The test is linked with --wrap for both. */
int __wrap_strcmp(const char *left, const char *right), __real_strcmp(const char *left, const char *right);
typeof(CRYPTO_memcmp) __wrap_CRYPTO_memcmp, __real_CRYPTO_memcmp;

int __wrap_strcmp(const char *left, const char *right)
{
	comparisons++;
	return __real_strcmp(left, right);
}

int __wrap_CRYPTO_memcmp(const void *left, const void *right, size_t size)
{
	comparisons++;
	return __real_CRYPTO_memcmp(left, right, size);
}

static int set_up(void **state)
{
	return auth_access_create(&policy.access);
}

static int tear_down(void **state)
{
	auth_access_destroy(policy.access);
	return 0;
}

static void a_token_is_found_among_many_by_two_comparisons(void **state)
{
	static char keys[TOKENS][16], texts[TOKENS][AUTH_TOKEN_SIZE], values[TOKENS][AUTH_TOKEN_VALUE_SIZE];
	static char names[TOKENS][AUTH_NAME_SIZE];
	static struct auth_setting settings[TOKENS];
	static struct auth_principal principals[TOKENS];
	for (unsigned i = 0; i < TOKENS; i++) {
		(void)snprintf(keys[i], sizeof keys[i], AUTH_TOKEN_KEY "t%u", i);
		struct auth_token token = {.name = keys[i] + strlen(AUTH_TOKEN_KEY)};
		token.granted[i % AUTH_ACTION_COUNT] = true;
		assert_int_equal(auth_token_create(&token, texts[i], values[i], NULL), 0);
		settings[i] = (struct auth_setting){keys[i], values[i], strlen(values[i])};
	}
	assert_int_equal(auth_access_load(policy.access, settings, TOKENS, NULL), 0);
	comparisons = 0;
	for (unsigned i = 0; i < TOKENS; i++)
		assert_int_equal(
			auth_access_bearer(policy.access, texts[i], strlen(texts[i]), names[i], &principals[i], NULL),
			0);
	assert_in_range(comparisons, TOKENS, 2 * TOKENS);
	comparisons = 0;
	for (unsigned i = 0; i < TOKENS; i++)
		assert_int_equal(auth_authorize_any(&policy, &principals[i], "orders"), 0);
	assert_in_range(comparisons, 0, TOKENS);
	/* Tokens that share a bucket keep their own rights, also when some are revoked. */
	assert_int_equal(auth_access_load(policy.access, settings, TOKENS / 2, NULL), 0);
	for (unsigned i = 0; i < TOKENS; i++) {
		assert_string_equal(names[i], keys[i] + strlen(AUTH_TOKEN_KEY));
		assert_int_equal(auth_authorize(&policy, &principals[i], AUTH_ADMIN, "orders"),
		                 i < TOKENS / 2 && i % AUTH_ACTION_COUNT == AUTH_ADMIN ? 0 : -EACCES);
	}
}

static void one_search_of_the_rules_decides_on_all_actions(void **state)
{
	static char list[AUTH_ACL_SIZE_MAX];
	const struct auth_principal bob = {.kind = AUTH_JWT, .name = "bob"};
	struct auth_setting setting = {AUTH_ACL_KEY, list, 0};
	char log[16];
	for (unsigned i = 0; i < RULES / 2; i++)
		setting.size += (size_t)snprintf(list + setting.size, sizeof list - setting.size,
		                                 "p,jwt:bob,l%u,admin\np,jwt:u%u,*,read\n", i, i);
	assert_int_equal(auth_access_load(policy.access, &setting, 1, NULL), 0);
	for (unsigned i = 0; i < RULES; i++) {
		(void)snprintf(log, sizeof log, "l%u", i);
		comparisons = 0;
		assert_int_equal(auth_authorize_any(&policy, &bob, log), i < RULES / 2 ? 0 : -EACCES);
		assert_in_range(comparisons, 0, 20); /* a binary search of 401 subjects, and one of 400 objects */
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_token_is_found_among_many_by_two_comparisons, set_up, tear_down),
		cmocka_unit_test_setup_teardown(one_search_of_the_rules_decides_on_all_actions, set_up, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
