/* verified: the JSON Web Tokens that were found valid, so that only a token's first request pays for its signature.
 *
 * A verdict depends on the token's bytes, the keys with their issuer and audience, and the time. So a token is known by
 * its SHA-256, the owner clears the table when it changes the keys, and each use checks the time again. Rights are not
 * remembered. Invalid tokens get no place, so they cannot displace valid ones. */
#ifndef CLOG_BASE_AUTH_VERIFIED_H
#define CLOG_BASE_AUTH_VERIFIED_H

#include "base/auth/web_token.h"

/* The table has room for 16,384 tokens, twice as many as HTTP and gRPC have connections. */
#define VERIFIED_SETS 1024U
#define VERIFIED_WAYS 16U /* tokens in a set; a further one replaces the least recently used */

/* All zeros at first. */
struct verified {
	struct verified_token *sets[VERIFIED_SETS];
};

/* Like web_token_check, with the same results. Without memory it does not remember the token. */
int verified_check(struct verified *verified, const struct keys *keys, const char *text, size_t size, uint64_t now_s,
                   char name[AUTH_NAME_SIZE], struct web_token_span *span, struct clog_error *err);
/* Forgets all tokens, and frees their memory. */
void verified_clear(struct verified *verified);

#endif
