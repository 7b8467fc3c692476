#include "net/http/http_target.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int http_number(const char *text, uint64_t *number)
{
	return parse_canonical_decimal(text, strlen(text), INT64_MAX, number) ? 0 : -EINVAL;
}

const char *http_digits(uint64_t number, char room[HTTP_DIGITS_SIZE])
{
	char *at = room + HTTP_DIGITS_SIZE - 1;
	*at = '\0';
	do {
		*--at = (char)('0' + number % 10);
		number /= 10;
	} while (number > 0);
	return at;
}

bool http_target_appends(const struct http_target *target, enum http_method method)
{
	return target->route->handler == http_append_run && http_route_serves(target->route, method);
}

/* What follows a prefix, or NULL if the path does not begin with it. */
static const char *after(const char *path, const char *prefix)
{
	return strncmp(path, prefix, strlen(prefix)) == 0 ? path + strlen(prefix) : NULL;
}

/* Takes the route that was found for a path, or NULL; and what the path has for its placeholder. */
static int take_route(struct http_target *target, const struct http_route *route, const char *path,
                      struct clog_error *err)
{
	if (route == NULL)
		return clog_error_set(err, -ENOENT, "no such path");
	target->route = route;
	const char *const text = path + strcspn(route->path, "{");
	if (http_route_has(route, "{offset}") && http_number(text, &target->offset) != 0)
		return clog_error_set(err, -EINVAL,
		                      "invalid offset in the path: expected a number from 0 to 2^63 - 1; GET /records "
		                      "reads a range, and the newest record is at the log's next_offset - 1");
	if (http_route_has(route, "{name}") &&
	    snprintf(target->name, sizeof target->name, "%s", text) >= (int)sizeof target->name)
		return clog_error_set(err, -EINVAL, "the name in the path is too long (at most %d bytes)",
		                      SERVICE_LOG_NAME_SIZE - 1);
	if (http_route_has(route, "{key}") && *text != '\0')
		target->key = (struct service_bytes){text, (uint32_t)strlen(text)};
	return 0;
}

static int take_ending(struct http_target *target, enum http_method method, enum http_route_scope scope,
                       const char *path, struct clog_error *err)
{
	target->reached = scope;
	return take_route(target, http_route_find(method, scope, path, &target->flag), path, err);
}

static int refuse_name(struct http_target *target, enum http_method method, enum http_route_scope scope,
                       const char *flaw, struct clog_error *err)
{
	(void)take_ending(target, method, scope, "", NULL);
	return clog_error_set(err, -EINVAL, "%s; use another name", flaw);
}

/* Takes a reader's or a group's name and what follows it. */
static int take_reader(struct http_target *target, enum http_method method, enum http_route_scope scope,
                       const char *path, struct clog_error *err)
{
	const size_t size = strcspn(path, "/");
	const char *const flaw = service_reader_name_flaw(path, size);
	if (flaw != NULL)
		return refuse_name(target, method, scope, flaw, err);
	memcpy(target->name, path, size);
	return take_ending(target, method, scope, path + size, err);
}

/* Takes a log's or a topic's name and what follows it. */
static int take_log(struct http_target *target, enum http_method method, enum http_route_scope scope, const char *path,
                    struct clog_error *err)
{
	const size_t size = strcspn(path, "/");
	const char *const flaw = service_log_name_flaw(path, size);
	const bool of_topic = scope == HTTP_SCOPE_TOPIC;
	if (flaw != NULL && after(path, SERVICE_DEFAULT_LOG_NAME) != path + size)
		return refuse_name(target, method, scope, flaw, err);
	memcpy(target->log, path, size);
	const char *const reader = after(path + size, of_topic ? "/groups/" : "/readers/");
	if (reader != NULL)
		return take_reader(target, method, of_topic ? HTTP_SCOPE_GROUP : HTTP_SCOPE_READER, reader, err);
	return take_ending(target, method, scope, path + size, err);
}

int http_target_path(struct http_target *target, enum http_method method, const char *path, struct clog_error *err)
{
	const char *const log = after(path, "/v1/logs/"), *const topic = after(path, "/v1/topics/");
	const char *const ending = after(path, "/v1");
	*target = (struct http_target){.route = &http_route_none,
	                               .wait_ms = UINT64_C(1000) * HTTP_WAIT_S,
	                               .lease_ms = UINT64_C(1000) * HTTP_LEASE_S,
	                               .replace = true};
	if (log != NULL)
		return take_log(target, method, HTTP_SCOPE_LOG, log, err);
	if (topic != NULL)
		return take_log(target, method, HTTP_SCOPE_TOPIC, topic, err);
	if (ending != NULL) {
		const struct http_route *const route = http_route_find(method, HTTP_SCOPE_LOG, ending, &target->flag);
		if (route != NULL && route->short_path)
			return take_route(target, route, ending, err);
	}
	return take_ending(target, method, HTTP_SCOPE_CLUSTER, path, err);
}
