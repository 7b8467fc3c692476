/* What each negative errno of the service means, and what each interface calls it: a part of service.h. */
#ifndef CLOG_SERVICE_ERRORS_H
#define CLOG_SERVICE_ERRORS_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>

struct service_error {
	int code;            /* a negative errno */
	const char *name;    /* "ENOENT" */
	int http, grpc;      /* the status of each; 0: that interface does not report this errno */
	const char *message; /* a sentence without its dot */
	const char *advice;  /* what an HTTP client can do */
};

/* The row of a negative errno, or of its name of so many bytes. Static; all zero if there is none. */
const struct service_error *service_error(int code);
const struct service_error *service_error_named(const char *name, size_t size);

/* Whether a request that ended so may still take effect. Any other error is a refusal: nothing happened. */
static inline bool service_unknown(int code)
{
	return code == -ETIMEDOUT || code == -ECONNABORTED;
}

#endif
