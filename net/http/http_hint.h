/* http_hint: advice for a request that does not fit routes.def, derived from that table. All return `hint`. */
#ifndef CLOG_NET_HTTP_HTTP_HINT_H
#define CLOG_NET_HTTP_HTTP_HINT_H

#include "net/http/http_target.h"

#define HTTP_HINT_SIZE 2048u /* enough for the longest list of paths with the longest names */

/* For a decoded path that has no route: the path that was probably meant, or else those that exist at its level. */
const char *http_hint_path(enum http_method method, const char *path, char hint[HTTP_HINT_SIZE]);
/* For a method that the target's path does not serve: the requests that it does. */
const char *http_hint_method(const struct http_target *target, char hint[HTTP_HINT_SIZE]);
/* For an invalid request: the parameters and the body that its route takes. */
const char *http_hint_usage(const struct http_target *target, char hint[HTTP_HINT_SIZE]);

#endif
