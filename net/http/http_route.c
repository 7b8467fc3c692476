#include "net/http/http_route.h"

#include <stdio.h>
#include <string.h>

/* The columns are pasted into names, so a row that lacks one, or has two swapped, does not compile. */
#define ROUTE(method, scope, path, right, body, handler, ...)                                                          \
	{HTTP_##method, HTTP_SCOPE_##scope, path, HTTP_RIGHT_##right, HTTP_BODY_##body, handler, "" __VA_ARGS__},
const struct http_route http_routes[] = {
#include "net/http/routes.def"
	{0},
};

const struct http_route http_route_none = {.method = HTTP_OTHER, .path = "", .right = HTTP_RIGHT_ADMIN, .query = ""};

static const char *const methods[HTTP_OTHER] = {
	[HTTP_GET] = "GET",     [HTTP_HEAD] = "HEAD",     [HTTP_POST] = "POST",      [HTTP_PUT] = "PUT",
	[HTTP_PATCH] = "PATCH", [HTTP_DELETE] = "DELETE", [HTTP_OPTIONS] = "OPTIONS"};

enum http_method http_method_of(const char *word)
{
	enum http_method method = HTTP_GET;
	while (method < HTTP_OTHER && strcmp(word, methods[method]) != 0)
		method++;
	return method;
}

const char *http_method_name(enum http_method method)
{
	return method < HTTP_OTHER ? methods[method] : "this method";
}

bool http_route_serves(const struct http_route *route, enum http_method method)
{
	return method != HTTP_OTHER && route->method == (method == HTTP_HEAD ? HTTP_GET : method);
}

bool http_route_has(const struct http_route *route, const char *placeholder)
{
	return strcmp(strchrnul(route->path, '{'), placeholder) == 0;
}

bool http_route_needs_log(const struct http_route *route)
{
	return route->scope == HTTP_SCOPE_READER || (route->scope == HTTP_SCOPE_LOG && !route->creates);
}

bool http_route_needs_readers(const struct http_route *route)
{
	return route->scope == HTTP_SCOPE_READER || route->view == HTTP_VIEW_READERS ||
	       route->view == HTTP_VIEW_ACTIVITY;
}

static bool matches(const struct http_route *route, const char *path, enum service_command_kind *flag)
{
	const size_t size = strcspn(route->path, "{");
	if (strncmp(path, route->path, size) != 0)
		return false;
	if (route->path[size] == '\0')
		return path[size] == '\0';
	const bool of_reader = route->scope == HTTP_SCOPE_READER || route->scope == HTTP_SCOPE_GROUP;
	return !http_route_has(route, "{flag}") ||
	       service_flag_find(of_reader ? SERVICE_OF_READER : SERVICE_OF_LOG, path + size, flag);
}

const struct http_route *http_route_find(enum http_method method, enum http_route_scope scope, const char *path,
                                         enum service_command_kind *flag)
{
	const struct http_route *first = NULL;
	for (const struct http_route *route = http_routes; route->path != NULL; route++) {
		if (route->scope != scope || route->by_receipt || !matches(route, path, flag))
			continue;
		if (http_route_serves(route, method))
			return route;
		if (first == NULL)
			first = route;
	}
	return first;
}

static bool same_path(const struct http_route *a, const struct http_route *b)
{
	return a->scope == b->scope && strcmp(a->path, b->path) == 0;
}

const struct http_route *http_route_by_receipt(const struct http_route *route)
{
	for (const struct http_route *other = http_routes; other->path != NULL; other++)
		if (other->by_receipt && other->method == route->method && same_path(other, route))
			return other;
	return route;
}

void http_route_allows(const struct http_route *route, char allows[HTTP_ALLOWS_SIZE])
{
	size_t size = 0;
	for (enum http_method method = 0; method < HTTP_OTHER; method++) {
		bool allowed = method == HTTP_OPTIONS;
		for (const struct http_route *other = http_routes; other->path != NULL; other++)
			allowed |= http_route_serves(other, method) && same_path(other, route);
		if (allowed)
			size += (size_t)snprintf(allows + size, HTTP_ALLOWS_SIZE - size, "%s%s", size > 0 ? ", " : "",
			                         methods[method]);
	}
}
