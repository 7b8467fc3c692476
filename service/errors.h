/* Why the service has refused a request: a part of service.h. base/error/refusals.def has the names and sentences. */
#ifndef CLOG_SERVICE_ERRORS_H
#define CLOG_SERVICE_ERRORS_H

#include "base/error/error.h"

#include <errno.h>

struct service;
struct service_command;

#define SERVICE_REASON_SIZE CLOG_ERROR_TEXT_SIZE /* bytes of a sentence, its NUL included */

/* Whether a request that failed with this code may still take effect. After any other error nothing happened. */
static inline bool service_unknown(int code)
{
	return code == -ETIMEDOUT || code == -ECONNABORTED;
}

/* Sets `cause` to the name and sentence of a command's failure with that status. The command may be NULL for any other
 * request. Returns false if the errno is all that is known; then it sets the errno's usual cause. At a client, some
 * causes are known only to the server (client_cause). The sentence never contains the command's `name`. */
bool service_explain(struct service *service, const struct service_command *command, int status,
                     struct clog_error *cause);
/* The advice for a command's refusal whose name stands for several causes; else NULL, and that of its row applies. */
const char *service_explain_advice(struct service *service, const struct service_command *command,
                                   const struct clog_error *cause);
/* That for MEMBER_NEEDED, where the caller knows the members in another way. */
const char *service_explain_needed(bool has_other_voter);
/* The same for a read or change of a key. */
bool service_explain_key(int status, struct clog_error *cause);

#endif
