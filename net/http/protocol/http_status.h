/* http_status: what a negative errno of the service is called over HTTP. */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_STATUS_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_STATUS_H

#include "service/errors.h"

/* Gives what to say of a negative errno; of one that no service gives, -EIO's. Static. */
static inline const struct refusal_row *http_status_of(int code)
{
	return refusal_of(refusal_of(code)->http != 0 ? code : -EIO);
}

/* The errno for a request whose lookup failed. Only the lookup's outcome is unknown: the request has not begun. */
static inline int http_status_of_lookup(int code)
{
	return code == -ETIMEDOUT ? -EHOSTUNREACH : code == -ECONNABORTED ? -ESHUTDOWN : code;
}

#endif
