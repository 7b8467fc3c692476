/* keys: the public keys that JSON Web Tokens are checked by.
 *
 * A key is skipped if it is damaged, too short or private, or if its id is taken. So is a link into the member's own
 * mount, which does not exist yet at a start. */
#ifndef CLOG_BASE_AUTH_KEYS_H
#define CLOG_BASE_AUTH_KEYS_H

#include "base/auth/auth.h"

#include <openssl/evp.h>

#define KEYS_MAX 64u                    /* keys in a folder */
#define KEYS_FILE_SIZE_MAX (256u << 10) /* bytes of a file: a set may have the certificates of its keys, too */
#define KEYS_KID_SIZE 256u              /* bytes of a key's id, the NUL included */
#define KEYS_RSA_BITS_MIN 2048
#define KEYS_RSA_BITS_MAX 8192

struct key {
	char kid[KEYS_KID_SIZE];
	const char *algorithm; /* "RS256" or "ES256": the only one that it is for. Static */
	size_t signature_size; /* bytes that its signatures have */
	EVP_PKEY *pkey;
};

struct keys {
	struct key keys[KEYS_MAX];
	size_t count;
	char *issuer; /* NULL: any */
	char *audience;
	bool any_audience;
};

/* Takes the keys from the issuer's folder; other files, and those whose names begin with a dot, are passed over. Errors as of
 * auth_access_keys. */
int keys_create(struct keys **keys, const struct auth_issuer *issuer, struct clog_error *err);
void keys_destroy(struct keys *keys);
/* The key with that id; kid NULL: the one key that there is. NULL where there is none. */
const struct key *keys_find(const struct keys *keys, const char *kid);

#endif
