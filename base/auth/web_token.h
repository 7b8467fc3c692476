/* web_token: JSON Web Tokens (RFC 7519), signed by RS256 or ES256. */
#ifndef CLOG_BASE_AUTH_WEB_TOKEN_H
#define CLOG_BASE_AUTH_WEB_TOKEN_H

#include "base/auth/auth.h"

struct keys;

/* How far the clock here and the one of who made the token may differ, either way. */
#define WEB_TOKEN_LEEWAY_S 30u

/* When a token is valid, in seconds since 1970 and with the leeway: from from_s up to, but not including, until_s. */
struct web_token_span {
	uint64_t from_s;
	uint64_t until_s;
};

/* Whether a text looks like one: three parts with dots between them. */
bool web_token_is(const char *text, size_t size);
/* Checks one, and gives its subject in `name`. -EACCES with a sentence that has nothing of it; -ENOMEM. */
int web_token_check(const struct keys *keys, const char *text, size_t size, uint64_t now_s, char name[AUTH_NAME_SIZE],
                    struct web_token_span *span, struct clog_error *err);

#endif
