/* http_url: decodes a request's path and query. Only keys may have any bytes, so their parameters are taken here. */
#include "net/http/http_target.h"

#include "base/error/error.h"
#include "net/http/protocol/http_parse.h"

#include <errno.h>
#include <string.h>

/* Takes NAME=BYTES, unless `bytes` has some already. */
static bool take_bytes(struct service_bytes parameter, const char *name, struct service_bytes *bytes)
{
	const char *const text = parameter.data;
	const size_t size = strlen(name);
	if (bytes->data != NULL || strncmp(text, name, size) != 0 || text[size] != '=')
		return false;
	*bytes = (struct service_bytes){text + size + 1, parameter.size - (uint32_t)size - 1};
	return true;
}

static bool take_word(struct service_bytes parameter, const char *word, bool *given)
{
	const bool taken = !*given && parameter.size == strlen(word) && strcmp(parameter.data, word) == 0;
	*given |= taken;
	return taken;
}

/* Takes a parameter that only requests about keys know. False for any other. */
static bool take_for_keys(struct http_target *target, enum http_method method, struct service_bytes parameter)
{
	const bool lists = target->route == HTTP_KEYS, renames = !lists && method == HTTP_POST;
	const bool reads = method == HTTP_GET || method == HTTP_HEAD;
	return take_bytes(parameter, lists ? "after" : "name", &target->key) ||
	       (lists && take_bytes(parameter, "prefix", &target->prefix)) ||
	       (renames && take_bytes(parameter, "to", &target->to)) ||
	       (reads && take_word(parameter, "stale=true", &target->stale)) ||
	       (renames && take_word(parameter, "replace=false", &target->spares));
}

static int take_parameter(struct http_target *target, enum http_method method, char *text, struct clog_error *err)
{
	const bool of_keys = http_target_is_keys(target);
	/* Libraries send a blank as a plus. */
	for (char *plus = text; of_keys && (plus = strchr(plus, '+')) != NULL;)
		*plus = ' ';
	const ssize_t size = http_parse_decode(text);
	if (size >= 0 && of_keys && take_for_keys(target, method, (struct service_bytes){text, (uint32_t)size}))
		return 0;
	return size == (ssize_t)strlen(text) ? http_target_parameter(target, method, text, err)
	                                     : clog_error_set(err, -EINVAL, "the query is malformed");
}

int http_target_take(struct http_target *target, enum http_method method, char *path, char *query,
                     struct clog_error *err)
{
	const ssize_t size = http_parse_decode(path);
	int rc = size >= 0 ? http_target_path(target, path, err) : -EINVAL;
	if (rc == 0 && target->route == HTTP_KEY) {
		const char *const key = target->key.data != NULL ? target->key.data : strchr(path, '\0');
		if (key < path + size)
			target->key = (struct service_bytes){key, (uint32_t)(path + size - key)};
	} else if (size != (ssize_t)strlen(path)) {
		return clog_error_set(err, -EINVAL, "the path is malformed");
	}
	for (char *parameter; rc == 0 && (parameter = strsep(&query, "&")) != NULL;)
		rc = take_parameter(target, method, parameter, err);
	return rc;
}
