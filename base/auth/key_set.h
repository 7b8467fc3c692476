/* key_set: a JSON Web Key Set (RFC 7517), which issuers of JSON Web Tokens publish under a URL. */
#ifndef CLOG_BASE_AUTH_KEY_SET_H
#define CLOG_BASE_AUTH_KEY_SET_H

#include <stddef.h>

#include <openssl/evp.h>

struct clog_error;

/* Takes a key, which the callee owns then, with its id, "" where it has none. An error makes the key unusable. */
typedef int (*key_set_take_cb)(void *arg, const char *kid, EVP_PKEY *pkey, struct clog_error *err);

/* Calls take with each key that may check signatures by RS256 or ES256. Keys for anything else are ignored, as the RFC
 * asks. So is an unusable key (damaged, private, or refused by take), but skipped, unless NULL, gets a sentence about
 * it. path is for the sentences. -EBADMSG: it is no set; -ENOMEM. If no key was taken, the error of the first unusable
 * one, else -EINVAL. */
int key_set_read(const char *text, size_t size, const char *path, key_set_take_cb take, void *arg,
                 void (*skipped)(const char *sentence), struct clog_error *err);

#endif
