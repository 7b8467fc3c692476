/* http_query: the parameters of a query. A route's row says which of them it takes. */
#include "net/http/http_target.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/parse/parse.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define NAME_SHOWN_SIZE 32u /* bytes of an unknown parameter's name that a message repeats */

/* One NAME=VALUE of a query. Each take_ function ignores it unless the name matches and has not been seen before. */
struct parameter {
	struct http_target *target;
	struct service_bytes text;
	bool listed; /* the route accepts a parameter of this name */
	bool taken;
	int status;
	struct clog_error *err;
};

/* Whether a list such as "to, replace=false" has the name that `text` begins with. */
static bool is_listed(const char *list, const char *text)
{
	const size_t size = strcspn(text, "=");
	for (; *list != '\0'; list += strspn(list, ", ")) {
		if (strcspn(list, "=, ") == size && strncmp(list, text, size) == 0)
			return true;
		list += strcspn(list, ", ");
	}
	return false;
}

static bool takes_id(const struct http_target *target)
{
	return target->log[0] != '\0' && http_route_needs_log(target->route);
}

static bool route_takes(const struct http_target *target, const char *text)
{
	return is_listed(target->route->query, text) || is_listed("cluster", text) ||
	       (takes_id(target) && is_listed("id", text)) ||
	       (http_route_has(target->route, "{key}") && is_listed("name", text));
}

/* If the parameter is called `name`, is allowed and is not yet *given, sets that and returns its value. Else NULL. */
static const char *take_value(struct parameter *parameter, const char *name, bool *given)
{
	const char *const text = parameter->text.data;
	const size_t size = strlen(name);
	if (*given || !parameter->listed || strncmp(text, name, size) != 0 || text[size] != '=')
		return NULL;
	*given = parameter->taken = true;
	return text + size + 1;
}

#define REFUSE(parameter, ...) ((parameter)->status = clog_error_set((parameter)->err, -EINVAL, __VA_ARGS__))

static void take_bytes(struct parameter *parameter, const char *name, struct service_bytes *bytes)
{
	const char *const value = take_value(parameter, name, &(bool){bytes->data != NULL});
	if (value != NULL)
		*bytes = (struct service_bytes){value, parameter->text.size - (uint32_t)strlen(name) - 1};
}

static void take_switch(struct parameter *parameter, const char *name, bool *given, bool *on)
{
	const char *const value = take_value(parameter, name, given);
	if (value != NULL && !parse_switch(value, strlen(value), on))
		REFUSE(parameter, "invalid query parameter '%s': " PARSE_SWITCH_EXPECTED, name);
}

static void take_number(struct parameter *parameter, const char *name, unsigned least, bool *given, uint64_t *number)
{
	const char *const value = take_value(parameter, name, given);
	if (value != NULL && (http_number(value, number) != 0 || *number < least))
		REFUSE(parameter, "invalid query parameter '%s': expected a number from %u to 2^63 - 1", name, least);
}

/* Parses a duration parameter such as 500ms or 2m. A bare number means seconds. */
static void take_duration(struct parameter *parameter, const char *name, bool *given, uint64_t *time_ms)
{
	const char *const value = take_value(parameter, name, given);
	uint64_t amount;
	if (value == NULL)
		return;
	if (http_number(value, &amount) == 0 && amount <= HTTP_CONSUMER_S_MAX)
		*time_ms = 1000 * amount;
	else if (service_parse_time(value, strlen(value), &amount, NULL) == 0 &&
	         amount <= HTTP_CONSUMER_S_MAX * UINT64_C(1000000000))
		*time_ms = amount / 1000000;
	else
		REFUSE(parameter,
		       "invalid query parameter '%s': expected 0 to %u seconds, or a duration such as 500ms or 2m",
		       name, HTTP_CONSUMER_S_MAX);
}

static bool copy_name(struct http_target *target, const char *name)
{
	return snprintf(target->name, sizeof target->name, "%s", name) < (int)sizeof target->name;
}

/* Parses ?prefix=, which filters a listing of logs or topics by name. */
static void take_prefix(struct parameter *parameter)
{
	const char *const value = take_value(parameter, "prefix", &parameter->target->has_prefix);
	if (value != NULL && !copy_name(parameter->target, value))
		REFUSE(parameter, "invalid query parameter 'prefix': too long (at most %d bytes)",
		       SERVICE_LOG_NAME_SIZE - 1);
}

static void take_scope(struct parameter *parameter, const char *name, enum http_scope scope)
{
	const char *const value = take_value(parameter, name, &(bool){false});
	if (value == NULL)
		return;
	if (parameter->target->scope != HTTP_OF_CLUSTER)
		REFUSE(parameter, "specify only one 'log' or 'topic' query parameter");
	else if (!copy_name(parameter->target, value))
		REFUSE(parameter, "the %s name in the query is too long (at most %d bytes)", name,
		       SERVICE_LOG_NAME_SIZE - 1);
	parameter->target->scope = scope;
}

static void take_since(struct parameter *parameter)
{
	const char *const value = take_value(parameter, "since", &parameter->target->has_since);
	char text[SERVICE_WHEN_SIZE_MAX + 2];
	if (value == NULL)
		return;
	snprintf(text, sizeof text, "%s", value);
	/* A '+' encodes a space, except for an unescaped time zone offset: after the time, and before a digit. */
	const char *const clock = text + strcspn(text, ":T");
	for (char *plus = strchr(text, '+'); plus != NULL; plus = strchr(plus + 1, '+'))
		if (plus < clock || !isdigit((unsigned char)plus[1]))
			*plus = ' ';
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	if (service_parse_when(text, strlen(text), now_ns, &parameter->target->since_ns, parameter->err) != 0)
		parameter->status = -EINVAL;
}

/* Parses a receipt, which may be empty in a client's first request. Returns whether the parameter had this name. */
static bool take_receipt(struct parameter *parameter, const char *name)
{
	const char *const value = take_value(parameter, name, &parameter->target->has_ack);
	if (value != NULL && *value != '\0' && http_receipt_decode(&parameter->target->receipt, value) != 0)
		REFUSE(parameter,
		       "invalid query parameter '%s': expected the value of the previous response's Clog-Receipt "
		       "header",
		       name);
	return value != NULL;
}

/* Parses the parameters that hold a key or part of one. Only these may contain a NUL byte. */
static void take_key(struct parameter *parameter)
{
	struct http_target *const target = parameter->target;
	take_bytes(parameter, "name", &target->key);
	take_bytes(parameter, "after", &target->key);
	take_bytes(parameter, "prefix", &target->prefix);
	take_bytes(parameter, "to", &target->to);
}

/* Parses any parameter whose value is plain text, as opposed to the bytes of a key. */
static void take_text(struct parameter *parameter)
{
	struct http_target *const target = parameter->target;
	take_number(parameter, "cluster", 1, &target->has_cluster, &target->cluster);
	take_number(parameter, "id", 0, &target->has_id, &target->id);
	take_number(parameter, "from", 0, &target->has_from, &target->from);
	take_number(parameter, "below", 0, &target->has_from, &target->from);
	take_number(parameter, "limit", 1, &target->has_limit, &target->limit);
	take_number(parameter, "partitions", 1, &target->has_partitions, &target->partitions);
	take_number(parameter, "pid", 1, &target->has_pid, &target->pid);
	take_duration(parameter, "wait", &target->has_wait, &target->wait_ms);
	take_duration(parameter, "lease", &target->has_lease, &target->lease_ms);
	take_switch(parameter, "force", &target->has_force, &target->force);
	take_switch(parameter, "stale", &target->has_stale, &target->stale);
	take_switch(parameter, "replace", &target->has_replace, &target->replace);
	take_switch(parameter, "upsert", &target->has_upsert, &target->upsert);
	take_switch(parameter, "memory", &target->has_memory, &target->memory);
	take_switch(parameter, "once", &target->has_once, &target->once);
	take_scope(parameter, "log", HTTP_OF_LOG);
	take_scope(parameter, "topic", HTTP_OF_TOPIC);
	take_since(parameter);
	take_receipt(parameter, "ack");
	if (take_receipt(parameter, "receipt"))
		target->route = http_route_by_receipt(target->route);
	if (!http_target_is_keys(target))
		take_prefix(parameter);
}

static bool is_secret(const char *parameter)
{
	static const char *const words[] = {"token", "auth", "secret", "password", "key", "jwt", "bearer"};
	const size_t size = strcspn(parameter, "=");
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
		for (size_t at = 0; at + strlen(words[i]) <= size; at++)
			if (strncasecmp(parameter + at, words[i], strlen(words[i])) == 0)
				return true;
	return false;
}

static int refuse_unknown(const struct http_target *target, const char *text, struct clog_error *err)
{
	const char *const query = target->route->query;
	if (*text == '\0')
		return clog_error_set(err, -EINVAL, "empty query parameter; remove the extra '?' or '&'");
	if (is_listed("key", text) && !http_target_is_keys(target))
		return clog_error_set(err, -EINVAL,
		                      "unknown query parameter 'key'; send a record's key in the Clog-Key header, read "
		                      "it at /keys/KEY, and pass tokens in the Authorization header");
	if (is_listed("log, topic", text) && target->route->short_path)
		return clog_error_set(err, -EINVAL, "the log's name belongs in the path: use /v1/logs/NAME%s",
		                      target->route->path);
	if (route_takes(target, text))
		return clog_error_set(
			err, -EINVAL,
			"the query parameter '%.*s' is repeated or has no value; give it once, as NAME=VALUE",
			(int)strcspn(text, "="), text);
	/* On a route for keys, key=NAME is a wrong guess and not a leaked secret, so just list the valid names. */
	if (is_secret(text) && !(http_target_is_keys(target) && strncmp(text, "key", strlen("key")) == 0))
		return clog_error_set(err, -EINVAL,
		                      "secrets are not accepted in the URL, which may be logged; rotate the one you "
		                      "sent, and pass tokens in the Authorization header");
	const char *more = takes_id(target) ? ", id" : "";
	if (*query == '\0')
		more = takes_id(target) ? "id" : "none";
	return clog_error_set(err, -EINVAL, "unknown query parameter '%.*s'; remove it, or use a valid one: %s%s%s",
	                      (int)MIN(strspn(text, NAME_LETTERS), NAME_SHOWN_SIZE), text, query, more,
	                      http_route_has(target->route, "{key}") ? " (also 'name' if the path ends with /keys/)"
	                                                             : "");
}

int http_query_take(struct http_target *target, struct service_bytes text, struct clog_error *err)
{
	struct parameter parameter = {target, text, .listed = route_takes(target, text.data), .err = err};
	if (http_target_is_keys(target))
		take_key(&parameter);
	if (parameter.taken)
		return 0;
	if (strlen(text.data) != text.size)
		return clog_error_set(err, -EINVAL, "malformed query string: it contains a NUL byte");
	take_text(&parameter);
	if (target->has_from && target->has_since)
		return clog_error_set(err, -EINVAL,
		                      "the query parameters 'from' and 'since' cannot be used together; remove one");
	return parameter.taken ? parameter.status : refuse_unknown(target, text.data, err);
}
