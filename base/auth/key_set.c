#include "base/auth/key_set.h"

#include "base/auth/base64url.h"
#include "base/error/error.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/param_build.h>

#define COORDINATE_SIZE 32u /* bytes of a point's x or y on P-256 */

static const char *text_of(const json_t *jwk, const char *member)
{
	return json_string_value(json_object_get(jwk, member));
}

static bool is(const char *text, const char *wanted)
{
	return text != NULL && strcmp(text, wanted) == 0;
}

/* Whether clog can verify signatures with this key. The members "use" and "alg" are optional. */
static bool is_of_use(const json_t *jwk)
{
	const bool rsa = is(text_of(jwk, "kty"), "RSA");
	if (!rsa && !(is(text_of(jwk, "kty"), "EC") && is(text_of(jwk, "crv"), "P-256")))
		return false;
	if (json_object_get(jwk, "use") != NULL && !is(text_of(jwk, "use"), "sig"))
		return false;
	return json_object_get(jwk, "alg") == NULL || is(text_of(jwk, "alg"), rsa ? "RS256" : "ES256");
}

static bool is_private(const json_t *jwk)
{
	return json_object_get(jwk, "d") != NULL;
}

/* ---- Decoding ---- */

/* Decodes a base64url member of the key into memory that the caller frees. NULL if it is invalid, or out of memory. */
static unsigned char *bytes_of(const json_t *jwk, const char *member, size_t *size)
{
	const char *const text = text_of(jwk, member);
	if (text == NULL || text[0] == '\0')
		return NULL;
	unsigned char *const bytes = malloc(strlen(text));
	const ssize_t count = bytes == NULL ? -1 : base64url_decode(text, strlen(text), bytes);
	if (count < 0) {
		free(bytes);
		return NULL;
	}
	*size = (size_t)count;
	return bytes;
}

static BIGNUM *number_of(const json_t *jwk, const char *member)
{
	size_t size = 0;
	unsigned char *const bytes = bytes_of(jwk, member, &size);
	BIGNUM *const number = bytes == NULL ? NULL : BN_bin2bn(bytes, (int)size, NULL);
	free(bytes);
	return number;
}

static bool put_point(const json_t *jwk, OSSL_PARAM_BLD *build, unsigned char point[1 + 2 * COORDINATE_SIZE])
{
	static const char *const names[] = {"x", "y"};
	bool whole = true;
	point[0] = POINT_CONVERSION_UNCOMPRESSED;
	for (size_t i = 0; i < 2; i++) {
		size_t size = 0;
		unsigned char *const bytes = bytes_of(jwk, names[i], &size);
		if (bytes != NULL && size == COORDINATE_SIZE)
			memcpy(point + 1 + i * COORDINATE_SIZE, bytes, size);
		else
			whole = false;
		free(bytes);
	}
	return whole && OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME, "prime256v1", 0) &&
	       OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * COORDINATE_SIZE);
}

/* Builds a public key from a JSON Web Key. NULL if its parameters are invalid, or out of memory. */
static EVP_PKEY *make(const json_t *jwk)
{
	const bool rsa = is(text_of(jwk, "kty"), "RSA");
	unsigned char point[1 + 2 * COORDINATE_SIZE];
	EVP_PKEY *pkey = NULL;
	OSSL_PARAM *params = NULL;
	OSSL_PARAM_BLD *const build = OSSL_PARAM_BLD_new();
	BIGNUM *const n = rsa ? number_of(jwk, "n") : NULL, *const e = rsa ? number_of(jwk, "e") : NULL;
	const bool put = build != NULL &&
	                 (rsa ? n != NULL && e != NULL && OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, n) &&
	                                  OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, e)
	                      : put_point(jwk, build, point));
	if (put)
		params = OSSL_PARAM_BLD_to_param(build);
	EVP_PKEY_CTX *const context = EVP_PKEY_CTX_new_from_name(NULL, rsa ? "RSA" : "EC", NULL);
	if (params != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1 &&
	    EVP_PKEY_fromdata(context, &pkey, EVP_PKEY_PUBLIC_KEY, params) != 1)
		pkey = NULL;
	EVP_PKEY_CTX_free(context);
	OSSL_PARAM_free(params);
	OSSL_PARAM_BLD_free(build);
	BN_free(n);
	BN_free(e);
	return pkey;
}

/* ---- The set ---- */

static int take_key(const json_t *jwk, const char *path, key_set_take_cb take, void *arg, struct clog_error *err)
{
	const char *const kid = text_of(jwk, "kid");
	if (is_private(jwk))
		return clog_error_set(
			err, -EINVAL,
			"%s: contains a private key, which only the issuer should have; use the public key", path);
	errno = 0;
	EVP_PKEY *const pkey = make(jwk);
	if (pkey == NULL && errno == ENOMEM)
		return clog_error_set(err, -ENOMEM, "out of memory");
	if (pkey == NULL)
		return clog_error_set(err, -EBADMSG, "%s: the key '%s' is corrupt", path, kid != NULL ? kid : "");
	return take(arg, kid != NULL ? kid : "", pkey, err);
}

static int take_list(const json_t *list, const char *path, key_set_take_cb take, void *arg,
                     void (*skipped)(const char *sentence), struct clog_error *err)
{
	struct clog_error first = {0};
	bool taken = false;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *const jwk = json_array_get(list, i);
		struct clog_error reason = {0};
		if (!is_private(jwk) && !is_of_use(jwk))
			continue;
		const int status = take_key(jwk, path, take, arg, &reason);
		if (status == -ENOMEM)
			return clog_error_set(err, status, "out of memory");
		taken = taken || status == 0;
		if (status < 0 && first.code == 0)
			first = reason;
		if (status < 0 && skipped != NULL)
			skipped(reason.text);
	}
	if (taken)
		return 0;
	if (first.code != 0)
		return clog_error_set(err, first.code, "%s", first.text);
	return clog_error_set(err, -EINVAL, "%s: the key set contains no RS256 or ES256 key", path);
}

int key_set_read(const char *text, size_t size, const char *path, key_set_take_cb take, void *arg,
                 void (*skipped)(const char *sentence), struct clog_error *err)
{
	json_error_t reason;
	json_t *const set = json_loadb(text, size, JSON_REJECT_DUPLICATES, &reason);
	const json_t *const list = json_object_get(set, "keys");
	int status;
	if (set == NULL)
		status = clog_error_set(err, -EBADMSG, "%s, line %d: invalid JSON: %s", path, reason.line, reason.text);
	else if (!json_is_array(list))
		status = clog_error_set(err, -EBADMSG, "%s: not a JSON Web Key Set: missing \"keys\" array", path);
	else
		status = take_list(list, path, take, arg, skipped, err);
	json_decref(set);
	return status;
}
