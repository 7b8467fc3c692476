/* JSON Web Tokens: the good ones, and each way in which one is bad. The time of day is the test's. */
#include "base/auth/web_token.h"

#include "base/auth/keys.h"
#include "base/error/error.h"
#include "tests/base/auth/clock.h"
#include "tests/base/auth/issuer.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define CLAIMS "{\"sub\":\"bob\",\"exp\":1700003600}"

static char folder[FOLDER_PATH_SIZE];
static EVP_PKEY *rsa, *ec, *other_ec, *large_ec;
static struct keys *keys;
static char token[ISSUER_TOKEN_SIZE], name[AUTH_NAME_SIZE];
static struct web_token_span span;
static struct clog_error err;

static int begin(void **state)
{
	(void)state;
	folder_enter(folder);
	rsa = issuer_key("RSA", 2048);
	ec = issuer_key("P-256", 0);
	other_ec = issuer_key("P-256", 0);
	large_ec = issuer_key("P-384", 0);
	issuer_publish(rsa, ".", "r.pem");
	issuer_publish(ec, ".", "e.pem");
	/* Most tokens here name no audience. */
	const struct auth_issuer issuer = {.folder = ".", .audience = "clog", .any_audience = true};
	return keys_create(&keys, &issuer, NULL);
}

static int end(void **state)
{
	(void)state;
	keys_destroy(keys);
	EVP_PKEY_free(rsa);
	EVP_PKEY_free(ec);
	EVP_PKEY_free(other_ec);
	EVP_PKEY_free(large_ec);
	folder_leave(folder);
	return 0;
}

static int check(const char *text)
{
	err = (struct clog_error){0};
	return web_token_check(keys, text, strlen(text), CLOCK_START, name, &span, &err);
}

static int with_claims(const char *claims)
{
	return check(issuer_token(ec, "{\"alg\":\"ES256\",\"kid\":\"e\"}", claims, token));
}

static int with_header(const char *header)
{
	return check(issuer_token(ec, header, CLAIMS, token));
}

/* Refused with that sentence, in which there is nothing of the token. */
static void assert_refused(int status, const char *sentence)
{
	assert_int_equal(status, -EACCES);
	assert_int_equal(err.code, -EACCES);
	assert_string_equal(err.text, sentence);
}

static void a_token_by_either_kind_of_key_is_taken(void **state)
{
	(void)state;
	assert_int_equal(check(issuer_token(rsa, "{\"alg\":\"RS256\",\"typ\":\"JWT\",\"kid\":\"r\"}", CLAIMS, token)),
	                 0);
	assert_string_equal(name, "bob");
	assert_int_equal(span.until_s, 1700003600 + WEB_TOKEN_LEEWAY_S);
	name[0] = '\0';
	assert_int_equal(with_claims(CLAIMS), 0);
	assert_string_equal(name, "bob");
}

static void who_does_not_sign_is_refused(void **state)
{
	(void)state;
	static const char *const headers[] = {"{\"alg\":\"none\",\"kid\":\"e\"}",
	                                      "{\"alg\":\"None\",\"kid\":\"e\"}",
	                                      "{\"kid\":\"e\"}",
	                                      "{\"alg\":\"\",\"kid\":\"e\"}",
	                                      "{\"alg\":null,\"kid\":\"e\"}",
	                                      "{\"alg\":1}",
	                                      "{}"};
	for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
		assert_refused(check(issuer_unsigned(headers[i], CLAIMS, token)),
		               "the token uses an unsupported algorithm: expected RS256 or ES256");
		assert_refused(with_header(headers[i]),
		               "the token uses an unsupported algorithm: expected RS256 or ES256");
	}
	assert_refused(check(issuer_unsigned("{\"alg\":\"ES256\",\"kid\":\"e\"}", CLAIMS, token)),
	               "the token has an invalid signature");
}

static void the_public_key_is_no_secret_to_sign_with(void **state)
{
	(void)state;
	const char *const ids[] = {"r", "e"};
	for (size_t i = 0; i < 2; i++) {
		char header[64], path[16], pem[1024] = "";
		snprintf(path, sizeof path, "%s.pem", ids[i]);
		FILE *const file = fopen(path, "r");
		assert_non_null(file);
		assert_true(fread(pem, 1, sizeof pem - 1, file) > 0);
		fclose(file);
		snprintf(header, sizeof header, "{\"alg\":\"HS256\",\"kid\":\"%s\"}", ids[i]);
		assert_refused(check(issuer_hmac(pem, header, CLAIMS, token)),
		               "the token uses an unsupported algorithm: expected RS256 or ES256");
		snprintf(header, sizeof header, "{\"alg\":\"RS256\",\"kid\":\"%s\"}", ids[i]);
		assert_int_equal(check(issuer_hmac(pem, header, CLAIMS, token)), -EACCES);
	}
}

static void the_algorithm_is_that_of_the_key(void **state)
{
	(void)state;
	static const char sentence[] = "the token specifies an algorithm (alg) that does not match the signing key";
	assert_refused(check(issuer_token(rsa, "{\"alg\":\"ES256\",\"kid\":\"r\"}", CLAIMS, token)), sentence);
	assert_refused(check(issuer_token(rsa, "{\"alg\":\"RS256\",\"kid\":\"e\"}", CLAIMS, token)), sentence);
	assert_refused(with_header("{\"alg\":\"RS256\",\"kid\":\"e\"}"), sentence);
	static const char *const others[] = {"RS384", "RS512", "PS256", "ES384", "ES512", "HS512", "EdDSA", "rs256"};
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
		char header[64];
		snprintf(header, sizeof header, "{\"alg\":\"%s\",\"kid\":\"r\"}", others[i]);
		assert_refused(check(issuer_token(rsa, header, CLAIMS, token)),
		               "the token uses an unsupported algorithm: expected RS256 or ES256");
	}
}

static void the_key_is_one_that_is_known(void **state)
{
	(void)state;
	assert_refused(with_header("{\"alg\":\"ES256\",\"kid\":\"x\"}"),
	               "the token is signed with an unknown key (kid)");
	assert_refused(with_header("{\"alg\":\"ES256\",\"kid\":\"../e\"}"),
	               "the token is signed with an unknown key (kid)");
	assert_refused(with_header("{\"alg\":\"ES256\"}"), "the token has no key ID (kid)");
	assert_refused(with_header("{\"alg\":\"ES256\",\"kid\":1}"),
	               "the token is malformed: its key ID (kid) is not a string");
	/* A key that the token brings along is none. */
	assert_refused(check(issuer_token(other_ec, "{\"alg\":\"ES256\",\"kid\":\"e\",\"jwk\":{\"kty\":\"EC\"}}",
	                                  CLAIMS, token)),
	               "the token has an invalid signature");
}

static void another_key_s_signature_is_wrong(void **state)
{
	(void)state;
	static const char header[] = "{\"alg\":\"ES256\",\"kid\":\"e\"}";
	assert_refused(check(issuer_token(other_ec, header, CLAIMS, token)), "the token has an invalid signature");
	assert_refused(check(issuer_token(large_ec, header, CLAIMS, token)), "the token has an invalid signature");
	assert_refused(check(issuer_token(rsa, header, CLAIMS, token)), "the token has an invalid signature");
}

static void a_byte_that_is_changed_is_seen(void **state)
{
	(void)state;
	assert_int_equal(with_claims(CLAIMS), 0);
	char changed[ISSUER_TOKEN_SIZE];
	for (size_t i = 0; token[i] != '\0'; i++) {
		memcpy(changed, token, sizeof changed);
		changed[i] = changed[i] == 'A' ? 'B' : 'A';
		assert_int_equal(check(changed), -EACCES);
	}
	for (size_t size = 0; size < strlen(token); size++)
		assert_int_equal(web_token_check(keys, token, size, CLOCK_START, name, &span, &err), -EACCES);
}

static void a_zero_signature_is_wrong(void **state)
{
	(void)state;
	assert_int_equal(with_claims(CLAIMS), 0);
	char *const signature = strrchr(token, '.') + 1;
	memset(signature, 'A', strlen(signature));
	assert_refused(check(token), "the token has an invalid signature");
}

static void what_is_demanded_and_not_known_is_refused(void **state)
{
	(void)state;
	assert_refused(with_header("{\"alg\":\"ES256\",\"kid\":\"e\",\"crit\":[\"exp\"]}"),
	               "the token requires an unsupported extension (crit)");
}

static void the_type_is_one_of_two_media_types(void **state)
{
	(void)state;
	static const struct {
		const char *type;
		bool taken;
	} types[] = {{"\"JWT\"", true},
	             {"\"jwt\"", true},
	             {"\"at+jwt\"", true},
	             {"\"AT+JWT\"", true},
	             {"\"application/jwt\"", true},
	             {"\"Application/AT+jwt\"", true},
	             {"\"application/\"", false},
	             {"\"application/application/jwt\"", false},
	             {"\"logout+jwt\"", false},
	             {"\"jwtx\"", false},
	             {"\"\"", false},
	             {"null", false},
	             {"1", false}};
	for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
		char header[128];
		snprintf(header, sizeof header, "{\"alg\":\"ES256\",\"kid\":\"e\",\"typ\":%s}", types[i].type);
		if (types[i].taken)
			assert_int_equal(with_header(header), 0);
		else
			assert_refused(with_header(header),
			               "the token has an unsupported type (typ): expected JWT or at+jwt");
	}
}

static void the_end_is_demanded_and_kept_to(void **state)
{
	(void)state;
	assert_refused(with_claims("{\"sub\":\"bob\"}"), "the token has no expiry time (exp)");
	static const char *const wrong[] = {"\"1700003600\"", "null", "true", "-1", "1e300", "[1700003600]", "9e15"};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		char claims[128];
		snprintf(claims, sizeof claims, "{\"sub\":\"bob\",\"exp\":%s}", wrong[i]);
		assert_refused(with_claims(claims), "the token is malformed: exp is not a valid time");
	}
	assert_int_equal(with_claims("{\"sub\":\"bob\",\"exp\":1699999971}"), 0);
	assert_int_equal(with_claims("{\"sub\":\"bob\",\"exp\":1699999971.5}"), 0);
	assert_int_equal(span.until_s, CLOCK_START + 1);
	assert_refused(with_claims("{\"sub\":\"bob\",\"exp\":1699999970}"), "the token has expired");
	assert_refused(with_claims("{\"sub\":\"bob\",\"exp\":0}"), "the token has expired");
}

static void the_beginning_is_kept_to(void **state)
{
	(void)state;
	static const char *const names[] = {"nbf", "iat"};
	for (size_t i = 0; i < 2; i++) {
		char claims[128];
		snprintf(claims, sizeof claims, "{\"sub\":\"bob\",\"exp\":1700003600,\"%s\":1700000030}", names[i]);
		assert_int_equal(with_claims(claims), 0);
		snprintf(claims, sizeof claims, "{\"sub\":\"bob\",\"exp\":1700003600,\"%s\":1700000031}", names[i]);
		assert_refused(with_claims(claims), "the token is not valid yet");
		snprintf(claims, sizeof claims, "{\"sub\":\"bob\",\"exp\":1700003600,\"%s\":\"0\"}", names[i]);
		assert_refused(with_claims(claims), "the token is malformed: nbf or iat is not a valid time");
	}
}

static void an_audience_that_is_named_is_this_one(void **state)
{
	(void)state;
	static const struct {
		const char *audience;
		bool taken;
	} audiences[] = {{"\"clog\"", true},      {"[\"other\",\"clog\"]", true},
	                 {"\"other\"", false},    {"[\"other\"]", false},
	                 {"[]", false},           {"\"\"", false},
	                 {"null", false},         {"{\"clog\":1}", false},
	                 {"[[\"clog\"]]", false}, {"\"clogs\"", false}};
	for (size_t i = 0; i < sizeof audiences / sizeof audiences[0]; i++) {
		char claims[128];
		snprintf(claims, sizeof claims, "{\"sub\":\"bob\",\"exp\":1700003600,\"aud\":%s}",
		         audiences[i].audience);
		if (audiences[i].taken)
			assert_int_equal(with_claims(claims), 0);
		else
			assert_refused(with_claims(claims), "the token is for a different audience (aud)");
	}
}

static void an_audience_is_named_unless_that_is_left_to_the_issuer(void **state)
{
	(void)state;
	keys->any_audience = false;
	const int named = with_claims("{\"sub\":\"bob\",\"exp\":1700003600,\"aud\":\"clog\"}");
	const int unnamed = with_claims("{\"sub\":\"bob\",\"exp\":1700003600}");
	keys->any_audience = true;
	assert_int_equal(named, 0);
	assert_refused(unnamed, "the token has no audience (aud), so it may be meant for another service");
	assert_int_equal(with_claims("{\"sub\":\"bob\",\"exp\":1700003600}"), 0);
}

static void the_keys_are_an_issuer_s(void **state)
{
	(void)state;
	static const char *const others[] = {"", ",\"iss\":\"https://other\"", ",\"iss\":\"https://idp/\"",
	                                     ",\"iss\":null", ",\"iss\":[\"https://idp\"]"};
	char issuer[] = "https://idp";
	keys->issuer = issuer;
	const int right = with_claims("{\"sub\":\"bob\",\"exp\":1700003600,\"iss\":\"https://idp\"}");
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
		char claims[128];
		snprintf(claims, sizeof claims, "{\"sub\":\"bob\",\"exp\":1700003600%s}", others[i]);
		assert_refused(with_claims(claims), "the token is from a different issuer (iss)");
	}
	keys->issuer = NULL;
	assert_int_equal(right, 0);
}

static void the_subject_is_one_that_a_list_can_name(void **state)
{
	(void)state;
	static const char *const wrong[] = {"",
	                                    ",\"sub\":\"\"",
	                                    ",\"sub\":1",
	                                    ",\"sub\":null",
	                                    ",\"sub\":\"a b\"",
	                                    ",\"sub\":\"*\"",
	                                    ",\"sub\":\"a,b\"",
	                                    ",\"sub\":\"a\\nb\"",
	                                    ",\"sub\":\"\xc3\xa4\""};
	char claims[AUTH_NAME_SIZE + 64], subject[AUTH_NAME_SIZE + 1];
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		snprintf(claims, sizeof claims, "{\"exp\":1700003600%s}", wrong[i]);
		assert_refused(with_claims(claims), "the token has a missing or invalid subject (sub)");
	}
	memset(subject, 's', sizeof subject);
	snprintf(claims, sizeof claims, "{\"exp\":1700003600,\"sub\":\"%.*s\"}", (int)AUTH_NAME_SIZE - 1, subject);
	assert_int_equal(with_claims(claims), 0);
	assert_int_equal(strlen(name), 255); /* OpenID's bound */
	snprintf(claims, sizeof claims, "{\"exp\":1700003600,\"sub\":\"%.*s\"}", (int)AUTH_NAME_SIZE, subject);
	assert_refused(with_claims(claims), "the token has a missing or invalid subject (sub)");
}

static void a_service_account_of_a_cloud_is_a_subject(void **state)
{
	(void)state;
	assert_int_equal(with_claims("{\"sub\":\"system:serviceaccount:shop:web\",\"exp\":1700003600}"), 0);
	assert_string_equal(name, "system:serviceaccount:shop:web");
}

static void what_is_said_twice_or_in_no_json_is_malformed(void **state)
{
	(void)state;
	static const char *const claims[] = {"",
	                                     "[]",
	                                     "\"bob\"",
	                                     "{\"sub\":\"bob\",\"sub\":\"eve\",\"exp\":1700003600}",
	                                     CLAIMS "x",
	                                     "{\"sub\":\"b\\u0000\",\"exp\":1700003600}",
	                                     "{\"sub\":\"\xff\"}",
	                                     "{"};
	for (size_t i = 0; i < sizeof claims / sizeof claims[0]; i++)
		assert_refused(with_claims(claims[i]), "the token is malformed");
	assert_refused(with_header("{\"alg\":\"none\",\"alg\":\"ES256\",\"kid\":\"e\"}"), "the token is malformed");
	assert_refused(with_header("[]"), "the token is malformed");
	static const char *const texts[] = {"",     "..",      "a.b.c",           "a.b",
	                                    "....", "e30.e30", "e30.e30.e30.e30", "e30=.e30.e30"};
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_int_equal(check(texts[i]), -EACCES);
}

static void a_token_has_a_bound(void **state)
{
	(void)state;
	char claims[AUTH_BEARER_SIZE_MAX] = "{\"sub\":\"bob\",\"exp\":1700003600,\"x\":\"";
	const size_t head = strlen(claims);
	for (size_t filling = 12066; filling < 12216; filling++) {
		memset(claims + head, 'x', filling);
		snprintf(claims + head + filling, 3, "\"}");
		const int status = with_claims(claims);
		if (strlen(token) <= AUTH_BEARER_SIZE_MAX)
			assert_int_equal(status, 0);
		else
			assert_refused(status, "the token is malformed");
	}
}

static void one_key_is_enough_without_its_id(void **state)
{
	(void)state;
	struct keys alone = {
		.keys = {*keys_find(keys, "e")}, .count = 1, .audience = keys->audience, .any_audience = true};
	issuer_token(ec, "{\"alg\":\"ES256\"}", CLAIMS, token);
	assert_int_equal(web_token_check(&alone, token, strlen(token), CLOCK_START, name, &span, &err), 0);
	issuer_token(rsa, "{\"alg\":\"RS256\"}", CLAIMS, token);
	assert_int_equal(web_token_check(&alone, token, strlen(token), CLOCK_START, name, &span, &err), -EACCES);
	assert_string_equal(err.text, "the token specifies an algorithm (alg) that does not match the signing key");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_token_by_either_kind_of_key_is_taken),
		cmocka_unit_test(who_does_not_sign_is_refused),
		cmocka_unit_test(the_public_key_is_no_secret_to_sign_with),
		cmocka_unit_test(the_algorithm_is_that_of_the_key),
		cmocka_unit_test(the_key_is_one_that_is_known),
		cmocka_unit_test(another_key_s_signature_is_wrong),
		cmocka_unit_test(a_byte_that_is_changed_is_seen),
		cmocka_unit_test(a_zero_signature_is_wrong),
		cmocka_unit_test(what_is_demanded_and_not_known_is_refused),
		cmocka_unit_test(the_type_is_one_of_two_media_types),
		cmocka_unit_test(the_end_is_demanded_and_kept_to),
		cmocka_unit_test(the_beginning_is_kept_to),
		cmocka_unit_test(an_audience_that_is_named_is_this_one),
		cmocka_unit_test(an_audience_is_named_unless_that_is_left_to_the_issuer),
		cmocka_unit_test(the_keys_are_an_issuer_s),
		cmocka_unit_test(the_subject_is_one_that_a_list_can_name),
		cmocka_unit_test(a_service_account_of_a_cloud_is_a_subject),
		cmocka_unit_test(what_is_said_twice_or_in_no_json_is_malformed),
		cmocka_unit_test(a_token_has_a_bound),
		cmocka_unit_test(one_key_is_enough_without_its_id),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
