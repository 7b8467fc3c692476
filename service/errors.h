/* What each negative errno of the service means, and what each interface calls it: a part of service.h. */
#ifndef CLOG_SERVICE_ERRORS_H
#define CLOG_SERVICE_ERRORS_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>

struct service_error {
	int code;            /* a negative errno */
	const char *name;    /* "ENOENT" */
	int http, grpc;      /* the HTTP and gRPC status codes; 0: that interface does not report this errno */
	const char *message; /* a sentence without a full stop */
	const char *advice;  /* what an HTTP client can do */
};

/* These look up an error by its negative errno, or by a name such as "ENOENT". Static; all zero if it is unknown. */
const struct service_error *service_error(int code);
const struct service_error *service_error_named(const char *name, size_t size);

/* Whether a request that failed with this code may still take effect. After any other error nothing happened. */
static inline bool service_unknown(int code)
{
	return code == -ETIMEDOUT || code == -ECONNABORTED;
}

#endif
