#include "net/http/http_hint.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define AS_JSON ", with -H 'Content-Type: application/json'"
#define FLAG_PATH(kind, field, ...) " /" #field

static const struct {
	const char *prefix;
	const char *flags;
	const char *basics; /* what most callers are looking for */
} scopes[] = {
	[HTTP_SCOPE_CLUSTER] =
		{"", "",
                 "GET /v1/logs lists the logs, PUT /v1/logs/{log} creates one, POST /v1/logs/{log}/lines "
                 "appends text, GET /v1/logs/{log}/records reads, and /ui is the dashboard"},
	[HTTP_SCOPE_LOG] =
		{"/v1/logs/{log}", SERVICE_LOG_FLAGS(FLAG_PATH),
                 "PUT /v1/logs/{log} creates the log; below it, POST /lines appends text, GET /records reads, "
                 "PUT /keys/{key} sets a key, and PUT /readers/{reader} creates a reader or work queue"},
	[HTTP_SCOPE_READER] =
		{"/v1/logs/{log}/readers/{reader}", SERVICE_READER_FLAGS(FLAG_PATH),
                 "PUT creates the reader; below it, POST /next?ack=RECEIPT reads in order, POST /take takes "
                 "a job, and POST /ok?receipt=RECEIPT finishes it"},
	[HTTP_SCOPE_TOPIC] = {"/v1/topics/{topic}", SERVICE_LOG_FLAGS(FLAG_PATH),
                              "PUT /v1/topics/{topic} creates the topic; its partitions are logs, so append with POST "
                              "/v1/logs/{topic}/lines and read with GET /v1/logs/{topic}/records"},
	[HTTP_SCOPE_GROUP] = {"/v1/topics/{topic}/groups/{group}", SERVICE_READER_FLAGS(FLAG_PATH),
                              "to consume over HTTP, use POST /v1/logs/{topic}/readers/{group}/next"},
};

/* The bodies that POST, PUT and PATCH take, by the route's path. Values are placeholders, because a pasted example
 * of a retention or an offset would drop records. */
static const char *const bodies[][2] = {
	{"/", "{\"record\":{\"value\":\"BASE64\"}}" AS_JSON},
	{"/records", "one record, with -H 'Content-Type: application/octet-stream'"},
	{"/lines", "a record on each line, as from curl --data-binary @FILE"},
	{"/keys/{key}", "the value, as from curl --data-binary VALUE"},
	{"/retention", "{\"bytes\":SIZE,\"seconds\":TIME}" AS_JSON},
	{"/{flag}", "true or false"},
	{"/offset", "the new position as plain text, or none with a parameter"},
	{"/wake", "an offset as plain text, or all" AS_JSON},
	{"/skip", "an offset as plain text" AS_JSON},
	{"/delivery", "settings such as 'in_flight=N timeout=TIME attempts=N dead_letter=ANOTHER_LOG'"},
	{"/redrive", "none, or {\"first\":OFFSET,\"last\":OFFSET,\"dead_letter\":\"LOG\"}" AS_JSON},
	{"/retry", "none, or {\"reason\":\"TEXT\"}" AS_JSON},
	{"/fail", "none, or {\"reason\":\"TEXT\"}" AS_JSON},
	{"/release", "none, or for a job {\"pause_ms\":N}" AS_JSON},
	{"/v1/level", "a number"},
	{"/v1/compression", "one word"},
	{"/v1/acl",
         "the whole list, with a rule 'p, SUBJECT, LOG, ACTION' on each line, as from curl --data-binary @FILE"},
	{"/v1/tokens", "{\"name\":\"NAME\",\"grants\":[\"read\"]}" AS_JSON},
};

__attribute__((format(printf, 2, 3))) static const char *add(char hint[HTTP_HINT_SIZE], const char *format, ...)
{
	const size_t size = strlen(hint);
	va_list args;
	va_start(args, format);
	vsnprintf(hint + size, HTTP_HINT_SIZE - size, format, args);
	va_end(args);
	return hint;
}

/* Tries the path without doubled or trailing slashes, and below /v1 instead of its own prefix, such as /api or /v2. */
static bool guess_path(enum http_method method, const char *path, char guess[HTTP_HINT_SIZE])
{
	struct http_target target;
	const char *const tails[] = {path, strchrnul(path + 1, '/'), strstr(path, "/logs")};
	for (size_t i = 0; i < 2 * (sizeof tails / sizeof tails[0]) && tails[i / 2] != NULL; i++) {
		char *end = stpcpy(guess, i % 2 == 0 ? "" : "/v1");
		for (const char *at = tails[i / 2]; *at != '\0' && end < guess + HTTP_HINT_SIZE - 1; at++)
			if (*at != '/' || (at[1] != '/' && at[1] != '\0'))
				*end++ = *at;
		*end = '\0';
		/* The prefix that was dropped may have been a log's name, so never guess the default log. */
		if (http_target_path(&target, method, guess, NULL) == 0 && http_route_serves(target.route, method) &&
		    (target.route->scope == HTTP_SCOPE_CLUSTER || target.log[0] != '\0'))
			return true;
	}
	return false;
}

static bool is_printable(const char *text)
{
	while (*text > ' ' && *text <= '~')
		text++;
	return *text == '\0';
}

static bool is_first_of_path(const struct http_route *route)
{
	const struct http_route *first = http_routes;
	while (first->scope != route->scope || strcmp(first->path, route->path) != 0)
		first++;
	return first == route;
}

const char *http_hint_path(enum http_method method, const char *path, char hint[HTTP_HINT_SIZE])
{
	char guess[HTTP_HINT_SIZE];
	struct http_target target;
	hint[0] = '\0';
	/* A trailing slash may be an empty variable: without it, a DELETE would remove the parent. */
	if (method != HTTP_DELETE && is_printable(path) && guess_path(method, path, guess))
		return add(hint, "did you mean %s?", guess);
	(void)http_target_path(&target, method, path, NULL);
	const enum http_route_scope scope = target.reached;
	add(hint, "%s. All paths%s%s:", scopes[scope].basics,
	    scope == HTTP_SCOPE_CLUSTER ? " of the cluster" : " below ", scopes[scope].prefix);
	for (const struct http_route *route = http_routes; route->path != NULL; route++)
		if (route->scope == scope && strlen(route->path) > 1 && !http_route_has(route, "{flag}") &&
		    is_first_of_path(route))
			add(hint, " %s", route->path);
	return add(hint, "%s", scopes[scope].flags);
}

const char *http_hint_method(const struct http_target *target, char hint[HTTP_HINT_SIZE])
{
	char allows[HTTP_ALLOWS_SIZE];
	http_route_allows(target->route, allows);
	hint[0] = '\0';
	if (http_route_has(target->route, "{offset}"))
		return add(hint,
		           "a single record cannot be changed or deleted; read it with GET, or append a new one with "
		           "POST /v1/logs/{log}/lines");
	return add(hint, "%s. On this path, use one of %s (curl -X METHOD)", scopes[target->route->scope].basics,
	           allows);
}

const char *http_hint_usage(const struct http_target *target, char hint[HTTP_HINT_SIZE])
{
	const struct http_route *const route = target->route;
	const char *body = "none";
	hint[0] = '\0';
	/* These paths are where people try first, whatever they want. */
	if (route->path[0] == '\0' || route->handler == http_book_run)
		return add(hint, "%s", scopes[route->scope].basics);
	for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++)
		if (route->body != HTTP_BODY_NONE && strcmp(route->path, bodies[i][0]) == 0)
			body = bodies[i][1];
	add(hint, "usage: %s %s%s", http_method_name(route->method), scopes[route->scope].prefix, route->path);
	if (route->query[0] != '\0' && route->handler != http_append_run)
		add(hint, "; query parameters: %s", route->query);
	add(hint, "; body: %s", body);
	if (route->handler == http_range_run)
		add(hint, ". To wait for new records, GET /v1/logs/{log}/tail instead");
	return route->body == HTTP_BODY_BOOK ? add(hint, ". %s", scopes[route->scope].basics) : hint;
}
