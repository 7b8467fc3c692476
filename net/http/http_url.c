/* http_url: decodes a request's path and query. Only a record's key may contain arbitrary bytes, such as NUL. */
#include "net/http/http_target.h"

#include "base/error/error.h"
#include "net/http/protocol/http_parse.h"

#include <errno.h>
#include <string.h>

static int take_parameter(struct http_target *target, char *text, struct clog_error *err)
{
	const bool of_keys = http_target_is_keys(target);
	/* Client libraries encode a space as '+', so undo that in the parameters of routes for keys. */
	for (char *plus = text; of_keys && (plus = strchr(plus, '+')) != NULL;)
		*plus = ' ';
	const ssize_t size = http_parse_decode(text);
	return size >= 0 ? http_query_take(target, (struct service_bytes){text, (uint32_t)size}, err)
	                 : clog_error_set(
				   err, -EINVAL,
				   "malformed query string: invalid percent-encoding; write a percent sign as %%25");
}

int http_target_take(struct http_target *target, enum http_method method, char *path, char *query,
                     struct clog_error *err)
{
	const ssize_t size = http_parse_decode(path);
	int rc = size >= 0 ? http_target_path(target, method, path, err) : -EINVAL;
	if (rc == 0 && http_route_has(target->route, "{key}")) {
		const char *const key = target->key.data != NULL ? target->key.data : strchr(path, '\0');
		if (key < path + size)
			target->key = (struct service_bytes){key, (uint32_t)(path + size - key)};
	} else if (size != (ssize_t)strlen(path)) {
		return clog_error_set(
			err, -EINVAL,
			"malformed path: invalid percent-encoding or a NUL byte; write a percent sign as %%25");
	}
	for (char *parameter; rc == 0 && (parameter = strsep(&query, "&")) != NULL;)
		rc = take_parameter(target, parameter, err);
	return rc;
}
