/* web_token: which algorithm a signature is by is the key's to say, and not the token's: by none, or by HS256 with the public
 * key as the secret, anybody could sign. The claims are read from the very bytes that were signed. */
#include "base/auth/web_token.h"

#include "base/auth/acl.h"
#include "base/auth/base64url.h"
#include "base/auth/keys.h"
#include "base/error/error.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>

enum part { HEADER, CLAIMS, SIGNATURE, PART_COUNT };

struct web_token {
	char text[AUTH_BEARER_SIZE_MAX + 1];
	const char *parts[PART_COUNT];
	size_t sizes[PART_COUNT];
};

static int refuse(struct clog_error *err, const char *reason)
{
	return clog_error_set(err, -EACCES, "the token %s", reason);
}

bool web_token_is(const char *text, size_t size)
{
	size_t dots = 0;
	for (size_t i = 0; i < size; i++)
		dots += text[i] == '.';
	return dots == 2;
}

static int split(struct web_token *token, const char *text, size_t size, struct clog_error *err)
{
	if (size > AUTH_BEARER_SIZE_MAX || !web_token_is(text, size) || memchr(text, '\0', size) != NULL)
		return refuse(err, "is malformed");
	memcpy(token->text, text, size);
	token->text[size] = '\0';
	const char *at = token->text;
	for (size_t i = 0; i < PART_COUNT; i++) {
		token->parts[i] = at;
		token->sizes[i] = strcspn(at, ".");
		at += token->sizes[i] + 1;
	}
	return 0;
}

/* Decodes a part that is an object in JSON. NULL when it is none. */
static json_t *object_of(const struct web_token *token, enum part part)
{
	unsigned char bytes[AUTH_BEARER_SIZE_MAX];
	const ssize_t size = base64url_decode(token->parts[part], token->sizes[part], bytes);
	/* jansson bounds how deep it goes, and refuses what is no UTF-8. */
	json_t *const json = size < 0 ? NULL
	                              : json_loadb((const char *)bytes, (size_t)size, JSON_REJECT_DUPLICATES, NULL);
	if (json_is_object(json))
		return json;
	json_decref(json);
	return NULL;
}

/* ---- The header ---- */

/* A media type, whose "application/" may be left out, and whose letters have no case (RFC 7515, section 4.1.9). */
static bool is_type(const json_t *json)
{
	static const char prefix[] = "application/";
	const char *type = json_string_value(json);
	if (type == NULL)
		return false;
	if (strncasecmp(type, prefix, strlen(prefix)) == 0)
		type += strlen(prefix);
	return strcasecmp(type, "JWT") == 0 || strcasecmp(type, "at+jwt") == 0; /* an access token, RFC 9068 */
}

static int judge_header(const json_t *header, const struct keys *keys, const struct key **key, struct clog_error *err)
{
	const json_t *const kid = json_object_get(header, "kid"), *const type = json_object_get(header, "typ");
	const char *const algorithm = json_string_value(json_object_get(header, "alg"));
	if (algorithm == NULL || (strcmp(algorithm, "RS256") != 0 && strcmp(algorithm, "ES256") != 0))
		return refuse(err, "uses an unsupported algorithm: expected RS256 or ES256");
	if (json_object_get(header, "crit") != NULL)
		return refuse(err, "requires an unsupported extension (crit)");
	if (type != NULL && !is_type(type))
		return refuse(err, "has an unsupported type (typ): expected JWT or at+jwt");
	if (kid != NULL && !json_is_string(kid))
		return refuse(err, "is malformed: its key ID (kid) is not a string");
	*key = keys_find(keys, json_string_value(kid));
	if (*key == NULL)
		return refuse(err, kid != NULL ? "is signed with an unknown key (kid)" : "has no key ID (kid)");
	return strcmp((*key)->algorithm, algorithm) == 0
	               ? 0
	               : refuse(err, "specifies an algorithm (alg) that does not match the signing key");
}

/* ---- The signature ---- */

/* Writes a signature as OpenSSL wants it, which the caller frees: of ES256 a token has the two numbers, one after the other. */
static int encode(const struct key *key, const unsigned char *signature, unsigned char **encoded)
{
	const int half = (int)key->signature_size / 2;
	ECDSA_SIG *const pair = ECDSA_SIG_new();
	BIGNUM *const r = BN_bin2bn(signature, half, NULL), *const s = BN_bin2bn(signature + half, half, NULL);
	int size = -1;
	*encoded = NULL;
	if (pair != NULL && r != NULL && s != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
		size = i2d_ECDSA_SIG(pair, encoded);
	} else {
		BN_free(r);
		BN_free(s);
	}
	ECDSA_SIG_free(pair);
	return size;
}

static bool is_signed(const struct web_token *token, const struct key *key, const unsigned char *signature, size_t size)
{
	const size_t signed_size = (size_t)(token->parts[SIGNATURE] - 1 - token->text);
	EVP_MD_CTX *const context = EVP_MD_CTX_new();
	const bool good = context != NULL && EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL, key->pkey) == 1 &&
	                  EVP_DigestVerify(context, signature, size, (const unsigned char *)token->text, signed_size) ==
	                          1;
	EVP_MD_CTX_free(context);
	return good;
}

static int verify(const struct web_token *token, const struct key *key, struct clog_error *err)
{
	unsigned char signature[AUTH_BEARER_SIZE_MAX], *encoded = NULL;
	const ssize_t size = base64url_decode(token->parts[SIGNATURE], token->sizes[SIGNATURE], signature);
	bool good = size >= 0 && (size_t)size == key->signature_size;
	if (good && strcmp(key->algorithm, "ES256") == 0) {
		const int encoded_size = encode(key, signature, &encoded);
		good = encoded_size > 0 && is_signed(token, key, encoded, (size_t)encoded_size);
		OPENSSL_free(encoded);
	} else if (good) {
		good = is_signed(token, key, signature, (size_t)size);
	}
	ERR_clear_error();
	return good ? 0 : refuse(err, "has an invalid signature");
}

/* ---- The claims ---- */

/* Gives a time, in seconds since 1970; fractions are dropped. -ENOENT when there is none, -EINVAL when it is no time. */
static int time_of(const json_t *claims, const char *name, uint64_t *time_s)
{
	const json_t *const json = json_object_get(claims, name);
	if (json == NULL)
		return -ENOENT;
	const double value = json_number_value(json);
	if (!json_is_number(json) || !(value >= 0 && value < 9e15))
		return -EINVAL;
	*time_s = (uint64_t)value;
	return 0;
}

static int judge_times(const json_t *claims, uint64_t now_s, struct web_token_span *span, struct clog_error *err)
{
	static const char *const begins[] = {"nbf", "iat"};
	uint64_t time_s;
	int status = time_of(claims, "exp", &time_s);
	if (status < 0)
		return refuse(err,
		              status == -ENOENT ? "has no expiry time (exp)" : "is malformed: exp is not a valid time");
	*span = (struct web_token_span){.until_s = time_s + WEB_TOKEN_LEEWAY_S};
	if (now_s >= span->until_s)
		return refuse(err, "has expired");
	for (size_t i = 0; i < sizeof begins / sizeof begins[0]; i++) {
		status = time_of(claims, begins[i], &time_s);
		if (status == -EINVAL)
			return refuse(err, "is malformed: nbf or iat is not a valid time");
		if (status == 0 && time_s > span->from_s + WEB_TOKEN_LEEWAY_S)
			span->from_s = time_s - WEB_TOKEN_LEEWAY_S;
		if (now_s < span->from_s)
			return refuse(err, "is not valid yet");
	}
	return 0;
}

static bool names(const json_t *json, const char *wanted)
{
	/* Not by strcmp alone: jansson's texts could have a NUL, but for that json_loadb refuses it. */
	return json_is_string(json) && strcmp(json_string_value(json), wanted) == 0;
}

static int judge_audience(const json_t *claims, const struct keys *keys, struct clog_error *err)
{
	const json_t *const named = json_object_get(claims, "aud");
	if (named == NULL && !keys->any_audience)
		return refuse(err, "has no audience (aud), so it may be meant for another service");
	bool found = named == NULL || names(named, keys->audience);
	for (size_t i = 0; i < json_array_size(named) && !found; i++)
		found = names(json_array_get(named, i), keys->audience);
	return found ? 0 : refuse(err, "is for a different audience (aud)");
}

static int judge_claims(const json_t *claims, const struct keys *keys, uint64_t now_s, char name[AUTH_NAME_SIZE],
                        struct web_token_span *span, struct clog_error *err)
{
	int status = judge_times(claims, now_s, span, err);
	if (status == 0 && keys->issuer != NULL && !names(json_object_get(claims, "iss"), keys->issuer))
		status = refuse(err, "is from a different issuer (iss)");
	if (status == 0)
		status = judge_audience(claims, keys, err);
	if (status < 0)
		return status;
	const json_t *const subject = json_object_get(claims, "sub");
	if (!json_is_string(subject) || !acl_is_name(json_string_value(subject), json_string_length(subject)))
		return refuse(err, "has a missing or invalid subject (sub)");
	memcpy(name, json_string_value(subject), json_string_length(subject) + 1);
	return 0;
}

int web_token_check(const struct keys *keys, const char *text, size_t size, uint64_t now_s, char name[AUTH_NAME_SIZE],
                    struct web_token_span *span, struct clog_error *err)
{
	struct web_token token;
	const struct key *key = NULL;
	int status = split(&token, text, size, err);
	if (status < 0)
		return status;
	json_t *const header = object_of(&token, HEADER), *const claims = object_of(&token, CLAIMS);
	if (header == NULL || claims == NULL)
		status = refuse(err, "is malformed");
	if (status == 0)
		status = judge_header(header, keys, &key, err);
	if (status == 0)
		status = verify(&token, key, err);
	if (status == 0)
		status = judge_claims(claims, keys, now_s, name, span, err);
	json_decref(header);
	json_decref(claims);
	return status;
}
