/* key_set: a JSON Web Key Set (RFC 7517), which issuers of JSON Web Tokens publish under a URL. */
#ifndef CLOG_BASE_AUTH_KEY_SET_H
#define CLOG_BASE_AUTH_KEY_SET_H

#include <stddef.h>

#include <openssl/evp.h>

struct clog_error;

/* Receives a key, which it then owns, and its id ("" if it has none). An error marks the key as unusable. */
typedef int (*key_set_take_cb)(void *arg, const char *kid, EVP_PKEY *pkey, struct clog_error *err);

/* Calls `take` with each key that can verify RS256 or ES256 signatures, and ignores keys for other purposes, as the RFC
 * requires. It also skips an unusable key (damaged, private, or refused by `take`), and passes a message about it to
 * `skipped` unless that is NULL. `path` is only for messages. -EBADMSG if the text is not a key set; -ENOMEM. If no key
 * was accepted, returns the first unusable key's error, or else -EINVAL. */
int key_set_read(const char *text, size_t size, const char *path, key_set_take_cb take, void *arg,
                 void (*skipped)(const char *sentence), struct clog_error *err);

#endif
