/* access: what auth.c asks of the tokens, the access list and the keys that are in force. */
#ifndef CLOG_BASE_AUTH_ACCESS_H
#define CLOG_BASE_AUTH_ACCESS_H

#include "base/auth/auth.h"

/* Whether the access list or a token's grants let the principal, who is neither root nor the owner, do one of the
 * actions. It ignores a user's mode. access may be NULL. As auth_authorize_some. */
int access_permits(struct auth_access *access, const struct auth_principal *principal, unsigned actions,
                   const char *log);

#endif
