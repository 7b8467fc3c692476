/* Sets of keys as issuers publish them: what is taken of one, and what is refused. */
#include "base/auth/keys.h"

#include "base/error/error.h"
#include "tests/base/auth/issuer.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[FOLDER_PATH_SIZE], jwk[ISSUER_JWK_SIZE], other_jwk[ISSUER_JWK_SIZE];
static EVP_PKEY *rsa, *ec;
static struct keys *keys;
static struct clog_error err;

static int begin(void **state)
{
	(void)state;
	rsa = issuer_key("RSA", 2048);
	ec = issuer_key("P-256", 0);
	return 0;
}

static int end(void **state)
{
	(void)state;
	EVP_PKEY_free(rsa);
	EVP_PKEY_free(ec);
	return 0;
}

static int enter(void **state)
{
	(void)state;
	folder_enter(folder);
	keys = NULL;
	err = (struct clog_error){0};
	return 0;
}

static int leave(void **state)
{
	(void)state;
	keys_destroy(keys);
	folder_leave(folder);
	return 0;
}

static struct clog_error warning;
static size_t warnings;

static void warn(const char *sentence)
{
	clog_error_set(&warning, -EINVAL, "%s", sentence);
	warnings++;
}

/* Puts a text into idp.jwks, and loads the folder. */
static int load(const char *text)
{
	const struct auth_issuer issuer = {.folder = ".", .audience = "clog", .skipped = warn};
	warnings = 0;
	keys_destroy(keys);
	keys = NULL;
	issuer_write(".", "idp.jwks", text, strlen(text));
	return keys_create(&keys, &issuer, &err);
}

static int load_keys(const char *first, const char *second)
{
	char text[3 * ISSUER_JWK_SIZE];
	snprintf(text, sizeof text, "{\"keys\":[%s%s%s]}", first, second != NULL ? "," : "",
	         second != NULL ? second : "");
	return load(text);
}

static void keys_of_both_kinds_are_taken_by_their_ids(void **state)
{
	(void)state;
	issuer_jwk(rsa, "a/b+c=", ",\"use\":\"sig\",\"alg\":\"RS256\",\"x5c\":[\"MII\"]", jwk);
	assert_int_equal(load_keys(jwk, issuer_jwk(ec, "e", "", other_jwk)), 0);
	assert_int_equal(keys->count, 2);
	assert_string_equal(keys_find(keys, "a/b+c=")->algorithm, "RS256");
	assert_int_equal(EVP_PKEY_eq(keys_find(keys, "a/b+c=")->pkey, rsa), 1);
	assert_string_equal(keys_find(keys, "e")->algorithm, "ES256");
	assert_int_equal(EVP_PKEY_eq(keys_find(keys, "e")->pkey, ec), 1);
}

static void what_is_for_something_else_is_passed_over(void **state)
{
	(void)state;
	static const char *const others[] = {
		"{\"kty\":\"oct\",\"k\":\"AAAA\",\"kid\":\"o\"}",
		"{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"AAAA\",\"kid\":\"o\"}",
		"{\"kty\":\"EC\",\"crv\":\"P-384\",\"x\":\"AAAA\",\"y\":\"AAAA\",\"kid\":\"o\"}",
		"{\"kty\":\"RSA\",\"use\":\"enc\",\"kid\":\"o\"}",
		"{\"kty\":\"RSA\",\"alg\":\"RS512\",\"kid\":\"o\"}",
		"{\"kid\":\"o\"}",
		"1",
	};
	issuer_jwk(ec, "e", "", jwk);
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
		assert_int_equal(load_keys(others[i], jwk), 0);
		assert_int_equal(keys->count, 1);
		assert_int_equal(load_keys(others[i], NULL), -EINVAL);
		assert_string_equal(err.text, "./idp.jwks: the key set contains no RS256 or ES256 key");
	}
}

static void what_is_no_set_is_refused(void **state)
{
	(void)state;
	static const struct {
		const char *text, *sentence;
	} cases[] = {
		{"", "./idp.jwks, line 1: invalid JSON"},
		{"<html>\n", "./idp.jwks, line 1: invalid JSON"},
		{"[]", "./idp.jwks: not a JSON Web Key Set: missing \"keys\" array"},
		{"{\"error\":\"try later\"}", "missing \"keys\" array"},
		{"{\"keys\":{}}", "missing \"keys\" array"},
		{"{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQ\",\"kid\":\"k\"}]}", "./idp.jwks: the key 'k' is corrupt"},
		{"{\"keys\":[{\"kty\":\"RSA\",\"n\":\"?\",\"e\":\"AQAB\",\"kid\":\"k\"}]}", "the key 'k' is corrupt"},
		{"{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQ\",\"e\":\"AQAB\",\"kid\":\"k\"}]}",
	         "unsupported RSA key size of 1 bits"},
		{"{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AQ\",\"y\":\"AQ\"}]}", "the key '' is corrupt"},
	};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		assert_true(load(cases[i].text) < 0);
		if (strstr(err.text, cases[i].sentence) == NULL)
			fail_msg("%s: %s", cases[i].text, err.text);
	}
}

static void a_point_beside_the_curve_is_damaged(void **state)
{
	(void)state;
	char *const x = strstr(issuer_jwk(ec, "e", "", jwk), "\"x\":\"") + 5;
	x[0] = x[0] == 'A' ? 'B' : 'A';
	assert_int_equal(load_keys(jwk, NULL), -EBADMSG);
	assert_string_equal(err.text, "./idp.jwks: the key 'e' is corrupt");
}

static void a_private_key_is_refused(void **state)
{
	(void)state;
	assert_int_equal(load_keys(issuer_jwk(rsa, "r", ",\"d\":\"AAAA\"", jwk), NULL), -EINVAL);
	assert_string_equal(
		err.text, "./idp.jwks: contains a private key, which only the issuer should have; use the public key");
}

static void a_key_may_be_there_twice_but_an_id_is_one_keys(void **state)
{
	(void)state;
	issuer_publish(ec, ".", "e.pem");
	assert_int_equal(load_keys(issuer_jwk(ec, "e", "", jwk), NULL), 0);
	assert_int_equal(keys->count, 1);
	assert_int_equal(load_keys(issuer_jwk(rsa, "e", "", jwk), NULL), -EINVAL);
	assert_non_null(strstr(err.text, ": the key ID 'e' is already used by a different key"));
}

static void an_id_has_a_bound(void **state)
{
	(void)state;
	char kid[KEYS_KID_SIZE + 1];
	memset(kid, 'k', sizeof kid);
	kid[KEYS_KID_SIZE - 1] = '\0';
	assert_int_equal(load_keys(issuer_jwk(ec, kid, "", jwk), NULL), 0);
	assert_non_null(keys_find(keys, kid));
	kid[KEYS_KID_SIZE - 1] = 'k';
	kid[KEYS_KID_SIZE] = '\0';
	assert_int_equal(load_keys(issuer_jwk(ec, kid, "", jwk), NULL), -EINVAL);
	assert_string_equal(err.text, "./idp.jwks: a key ID is too long (at most 255 bytes)");
}

static void an_unusable_key_is_reported_and_the_others_are_used(void **state)
{
	(void)state;
	char kid[KEYS_KID_SIZE + 1] = "", secret[ISSUER_JWK_SIZE], long_id[ISSUER_JWK_SIZE];
	memset(kid, 'k', KEYS_KID_SIZE);
	const struct {
		const char *jwk, *sentence;
	} cases[] = {
		{"{\"kty\":\"RSA\",\"n\":\"?\",\"e\":\"AQAB\",\"kid\":\"k\"}", "./idp.jwks: the key 'k' is corrupt"},
		{"{\"kty\":\"RSA\",\"n\":\"AQ\",\"e\":\"AQAB\",\"kid\":\"k\"}", "unsupported RSA key size of 1 bits"},
		{"{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AQ\",\"y\":\"AQ\",\"kid\":\"k\"}", "'k' is corrupt"},
		{issuer_jwk(rsa, "k", ",\"d\":\"AAAA\"", secret), "a private key"},
		{issuer_jwk(rsa, kid, "", long_id), "a key ID is too long"},
	};
	issuer_jwk(ec, "e", "", jwk);
	for (size_t i = 0; i < 2 * (sizeof cases / sizeof cases[0]); i++) {
		assert_int_equal(i % 2 == 0 ? load_keys(cases[i / 2].jwk, jwk) : load_keys(jwk, cases[i / 2].jwk), 0);
		assert_int_equal(keys->count, 1);
		assert_int_equal(EVP_PKEY_eq(keys_find(keys, "e")->pkey, ec), 1);
		assert_int_equal(warnings, 1);
		assert_non_null(strstr(warning.text, cases[i / 2].sentence));
	}
}

static void of_two_keys_with_one_id_the_single_one_or_else_the_first_is_used(void **state)
{
	(void)state;
	assert_int_equal(load_keys(issuer_jwk(rsa, "z", "", jwk), issuer_jwk(ec, "z", "", other_jwk)), 0);
	assert_int_equal(EVP_PKEY_eq(keys_find(keys, "z")->pkey, rsa), 1);
	assert_string_equal(warning.text, "./idp.jwks: the key ID 'z' is already used by a different key");
	issuer_publish(ec, ".", "z.pem");
	assert_int_equal(load_keys(jwk, issuer_jwk(rsa, "r", "", other_jwk)), 0);
	assert_int_equal(keys->count, 2);
	assert_int_equal(EVP_PKEY_eq(keys_find(keys, "z")->pkey, ec), 1);
	assert_int_equal(warnings, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, enter, leave)
	const struct CMUnitTest tests[] = {
		TEST(keys_of_both_kinds_are_taken_by_their_ids),
		TEST(what_is_for_something_else_is_passed_over),
		TEST(what_is_no_set_is_refused),
		TEST(a_point_beside_the_curve_is_damaged),
		TEST(a_private_key_is_refused),
		TEST(a_key_may_be_there_twice_but_an_id_is_one_keys),
		TEST(an_id_has_a_bound),
		TEST(an_unusable_key_is_reported_and_the_others_are_used),
		TEST(of_two_keys_with_one_id_the_single_one_or_else_the_first_is_used),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
