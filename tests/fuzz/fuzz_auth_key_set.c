/* Any bytes as a set of keys: what is given of one is a key of a kind that checks signatures, and an error has a
 * sentence. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/err.h>

#include "base/auth/key_set.h"
#include "base/error/error.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int take(void *arg, const char *kid, EVP_PKEY *pkey, struct clog_error *err)
{
	size_t *const count = arg;
	const int kind = EVP_PKEY_get_base_id(pkey);
	assert(kind == EVP_PKEY_RSA || (kind == EVP_PKEY_EC && EVP_PKEY_get_bits(pkey) == 256));
	assert(strlen(kid) < SIZE_MAX && err->code == 0);
	EVP_PKEY_free(pkey);
	(*count)++;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct clog_error err = {0};
	size_t count = 0;
	/* A copy without a NUL behind it, so that a read past the end is seen. */
	char *const text = malloc(size > 0 ? size : 1);
	assert(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	const ssize_t kept = clog_error_clean(text, size, "set", &err);
	const int rc = kept < 0 ? (int)kept : key_set_read(text, (size_t)kept, "set", take, &count, NULL, &err);
	assert((rc == 0 && count > 0) || rc == -EBADMSG || rc == -EINVAL);
	assert(rc == 0 || (err.code == rc && strncmp(err.text, "set", 3) == 0));
	ERR_clear_error();
	free(text);
	return 0;
}
