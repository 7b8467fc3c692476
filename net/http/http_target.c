#include "net/http/http_target.h"

#include "base/error/error.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define READS (1u << HTTP_GET | 1u << HTTP_HEAD)
#define UNKNOWN_PARAMETER "the query has a parameter that is not known here, or is given twice; known: "
#define ALWAYS (1u << HTTP_OPTIONS)

static const struct {
	const char *path; /* with a slash at its end: a name or a number follows */
	unsigned methods;
} routes[HTTP_ROUTE_COUNT] = {
	[HTTP_BOOK] = {"/", READS | 1u << HTTP_POST},
	[HTTP_RECORDS] = {"/v1/records", READS | 1u << HTTP_POST | 1u << HTTP_DELETE},
	[HTTP_RECORD] = {"/v1/records/", READS},
	[HTTP_LINES] = {"/v1/lines", 1u << HTTP_POST},
	[HTTP_TAIL] = {"/v1/tail", READS},
	[HTTP_MEMBERS] = {"/v1/members", READS},
	[HTTP_STATUS] = {"/v1/status", READS},
	[HTTP_HISTORY] = {"/v1/history", READS},
	[HTTP_LEVEL] = {"/v1/level", READS | 1u << HTTP_PUT},
	[HTTP_COMPRESSION] = {"/v1/compression", READS | 1u << HTTP_PUT},
	[HTTP_RETENTION] = {"/v1/retention", READS | 1u << HTTP_PUT | 1u << HTTP_PATCH},
	[HTTP_ACL] = {"/v1/acl", READS | 1u << HTTP_PUT | 1u << HTTP_DELETE},
	[HTTP_TOKENS] = {"/v1/tokens", READS | 1u << HTTP_POST},
	[HTTP_TOKEN] = {"/v1/tokens/", 1u << HTTP_DELETE},
	[HTTP_METRICS] = {"/metrics", READS},
	[HTTP_LIVEZ] = {"/livez", READS},
	[HTTP_READYZ] = {"/readyz", READS},
	[HTTP_PAGE] = {"/ui", READS},
	[HTTP_LOGS] = {"/v1/logs", READS},
	[HTTP_ONE_LOG] = {"/v1/logs/", READS | 1u << HTTP_PUT | 1u << HTTP_DELETE},
	[HTTP_TOPICS] = {"/v1/topics", READS},
	[HTTP_GROUPS] = {"/v1/groups", READS},
	[HTTP_TOPIC] = {"/v1/topics/", READS | 1u << HTTP_PUT | 1u << HTTP_DELETE},
	[HTTP_TOPIC_RECORDS] = {"/records", 1u << HTTP_DELETE},
	[HTTP_TOPIC_RETENTION] = {"/retention", 1u << HTTP_PUT | 1u << HTTP_PATCH},
	[HTTP_TOPIC_GROUPS] = {"/groups", READS},
	[HTTP_GROUP] = {"", READS | 1u << HTTP_DELETE},
	[HTTP_GROUP_OFFSET] = {"/offset", 1u << HTTP_PUT},
	[HTTP_TOPIC_FLAG] = {NULL, 1u << HTTP_PUT},
	[HTTP_KEYS] = {"/keys", READS},
	[HTTP_KEY] = {"/keys/", READS | 1u << HTTP_POST | 1u << HTTP_PUT | 1u << HTTP_DELETE},
	[HTTP_COMPACTION] = {"/compaction", 1u << HTTP_POST},
	[HTTP_READERS] = {"/readers", READS},
	[HTTP_FLAG] = {NULL, READS | 1u << HTTP_PUT},
	[HTTP_READER] = {"", READS | 1u << HTTP_PUT | 1u << HTTP_DELETE},
	[HTTP_READER_OFFSET] = {"/offset", READS | 1u << HTTP_PUT},
	[HTTP_READER_SKIPPED] = {"/skipped", READS},
	[HTTP_READER_DELIVERY] = {"/delivery", READS | 1u << HTTP_PUT | 1u << HTTP_PATCH},
	[HTTP_READER_HOLDERS] = {"/holders", READS},
	[HTTP_READER_FAILING] = {"/failing", READS},
	[HTTP_READER_SKIP] = {"/skip", 1u << HTTP_POST},
	[HTTP_READER_REDRIVE] = {"/redrive", 1u << HTTP_POST},
	[HTTP_READER_NEXT] = {"/next", 1u << HTTP_POST},
	[HTTP_READER_RELEASE] = {"/release", 1u << HTTP_POST},
	[HTTP_READER_TAKE] = {"/take", 1u << HTTP_POST},
	[HTTP_READER_OK] = {"/ok", 1u << HTTP_POST},
	[HTTP_READER_WORKING] = {"/working", 1u << HTTP_POST},
	[HTTP_READER_UNSEEN] = {"/release", 1u << HTTP_POST},
	[HTTP_READER_RETRY] = {"/retry", 1u << HTTP_POST},
	[HTTP_READER_FAIL] = {"/fail", 1u << HTTP_POST},
};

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

int http_number(const char *text, uint64_t *number)
{
	uint64_t value = 0;
	if (text[0] == '\0' || (text[0] == '0' && text[1] != '\0'))
		return -EINVAL;
	for (const char *digit = text; *digit != '\0'; digit++) {
		if (*digit < '0' || *digit > '9' || value > INT64_MAX / 10)
			return -EINVAL;
		value = 10 * value + (uint64_t)(*digit - '0');
	}
	if (value > INT64_MAX)
		return -EINVAL;
	*number = value;
	return 0;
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

static int take_offset(struct http_target *target, const char *text, struct clog_error *err)
{
	return http_number(text, &target->offset) == 0
	               ? 0
	               : clog_error_set(err, -EINVAL, "an offset is a number from 0 to 2^63 - 1");
}

/* Takes the end of a path as one of the routes from first to last, or as a flag. */
static int take_ending(struct http_target *target, const char *rest, enum http_route first, enum http_route last,
                       struct clog_error *err)
{
	for (enum http_route route = first; route <= last; route++) {
		target->route = route;
		if (strcmp(rest, routes[route].path) == 0)
			return 0;
	}
	const bool of_reader = first == HTTP_READER || first == HTTP_GROUP;
	target->route = http_target_is_topic(target) ? HTTP_TOPIC_FLAG : HTTP_FLAG;
	if (*rest == '/' && service_flag_find(of_reader ? SERVICE_OF_READER : SERVICE_OF_LOG, rest + 1, &target->flag))
		return 0;
	return clog_error_set(err, -ENOENT, "there is nothing at this path");
}

static int take_reader(struct http_target *target, const char *path, struct clog_error *err)
{
	const size_t size = strcspn(path, "/");
	const char *const flaw = service_reader_name_flaw(path, size);
	const bool of_topic = http_target_is_topic(target);
	target->route = of_topic ? HTTP_GROUP : HTTP_READER;
	if (flaw != NULL)
		return clog_error_set(err, -EINVAL, "%s", flaw);
	memcpy(target->name, path, size);
	if (of_topic)
		return take_ending(target, path + size, HTTP_GROUP, HTTP_GROUP_OFFSET, err);
	target->wait_s = HTTP_WAIT_S;
	target->lease_s = HTTP_LEASE_S;
	return take_ending(target, path + size, HTTP_READER, HTTP_READER_FAIL, err);
}

/* Takes a log's or a topic's name and what follows it. */
static int take_log(struct http_target *target, const char *path, struct clog_error *err)
{
	static const enum http_route below[] = {HTTP_RECORDS, HTTP_RECORD, HTTP_LINES, HTTP_TAIL, HTTP_RETENTION};
	const size_t size = strcspn(path, "/");
	const char *const rest = path + size, *const flaw = service_log_name_flaw(path, size);
	const bool is_default = size == strlen(SERVICE_DEFAULT_LOG_NAME) &&
	                        memcmp(path, SERVICE_DEFAULT_LOG_NAME, size) == 0;
	if (flaw != NULL && !is_default)
		return clog_error_set(err, -EINVAL, "%s", flaw);
	memcpy(target->log, path, size);
	if (*rest == '\0')
		return 0;
	if (target->route == HTTP_TOPIC)
		return strncmp(rest, "/groups/", strlen("/groups/")) == 0
		               ? take_reader(target, rest + strlen("/groups/"), err)
		               : take_ending(target, rest, HTTP_TOPIC_RECORDS, HTTP_TOPIC_GROUPS, err);
	for (size_t i = 0; i < sizeof below / sizeof below[0]; i++) {
		const char *const ending = routes[below[i]].path + strlen("/v1");
		target->route = below[i];
		if (below[i] == HTTP_RECORD && strncmp(rest, ending, strlen(ending)) == 0)
			return take_offset(target, rest + strlen(ending), err);
		if (strcmp(rest, ending) == 0)
			return 0;
	}
	if (strncmp(rest, "/readers/", strlen("/readers/")) == 0)
		return take_reader(target, rest + strlen("/readers/"), err);
	if (strncmp(rest, "/keys/", strlen("/keys/")) == 0 && rest[strlen("/keys/")] != '\0') {
		target->route = HTTP_KEY;
		target->key.data = rest + strlen("/keys/");
		target->key.size = (uint32_t)strlen(target->key.data);
		return 0;
	}
	target->wait_s = HTTP_WAIT_S;
	return take_ending(target, rest, HTTP_KEYS, HTTP_READERS, err);
}

bool http_target_appends(const struct http_target *target, enum http_method method)
{
	return method == HTTP_POST &&
	       (target->route == HTTP_BOOK || target->route == HTTP_RECORDS || target->route == HTTP_LINES);
}

bool http_target_creates(const struct http_target *target, enum http_method method)
{
	return target->route == HTTP_ONE_LOG && method == HTTP_PUT;
}

int http_target_path(struct http_target *target, const char *path, struct clog_error *err)
{
	*target = (struct http_target){0};
	for (int route = 0; route <= HTTP_TOPIC; route++) {
		const size_t size = strlen(routes[route].path);
		target->route = (enum http_route)route;
		if (route == HTTP_RECORD && strncmp(path, routes[route].path, size) == 0)
			return take_offset(target, path + size, err);
		if ((route == HTTP_ONE_LOG || route == HTTP_TOPIC) && strncmp(path, routes[route].path, size) == 0)
			return take_log(target, path + size, err);
		if (route == HTTP_TOKEN && strncmp(path, routes[route].path, size) == 0)
			return snprintf(target->name, sizeof target->name, "%s", path + size) < (int)sizeof target->name
			               ? 0
			               : clog_error_set(err, -EINVAL, "the name is too long");
		if (strcmp(path, routes[route].path) == 0)
			return 0;
	}
	return clog_error_set(err, -ENOENT, "there is nothing at this path");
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

/* Takes NAME=N into a number that is not there yet: 1; 0 where it is another parameter, or is there already. */
static int take_number(const char *parameter, const char *name, uint64_t least, bool *has, uint64_t *number,
                       struct clog_error *err)
{
	const size_t size = strlen(name);
	if (*has || strncmp(parameter, name, size) != 0 || parameter[size] != '=')
		return 0;
	*has = true;
	if (http_number(parameter + size + 1, number) == 0 && *number >= least)
		return 1;
	return clog_error_set(err, -EINVAL, "%s is a number from %u to 2^63 - 1", name, (unsigned)least);
}

/* The same for prefix=TEXT. */
static int take_prefix(struct http_target *target, const char *parameter, struct clog_error *err)
{
	static const char key[] = "prefix=";
	if (target->has_prefix || strncmp(parameter, key, strlen(key)) != 0)
		return 0;
	target->has_prefix = true;
	if (snprintf(target->name, sizeof target->name, "%s", parameter + strlen(key)) < (int)sizeof target->name)
		return 1;
	return clog_error_set(err, -EINVAL, "the prefix is longer than any log's name");
}

/* The same for log=NAME or topic=NAME. */
static int take_scope(struct http_target *target, const char *parameter, struct clog_error *err)
{
	const bool log = strncmp(parameter, "log=", strlen("log=")) == 0;
	if (!log && strncmp(parameter, "topic=", strlen("topic=")) != 0)
		return 0;
	if (target->scope != HTTP_OF_CLUSTER)
		return clog_error_set(err, -EINVAL, "give one log or one topic");
	target->scope = log ? HTTP_OF_LOG : HTTP_OF_TOPIC;
	if (snprintf(target->name, sizeof target->name, "%s", strchr(parameter, '=') + 1) < (int)sizeof target->name)
		return 1;
	return clog_error_set(err, -EINVAL, "the name is too long");
}

/* The same for since=WHEN. */
static int take_since(struct http_target *target, const char *parameter, struct clog_error *err)
{
	static const char key[] = "since=";
	char text[SERVICE_WHEN_SIZE_MAX + 2];
	struct timespec now;
	if (target->has_since || strncmp(parameter, key, strlen(key)) != 0)
		return 0;
	target->has_since = true;
	snprintf(text, sizeof text, "%s", parameter + strlen(key));
	/* Libraries send a blank as a plus, and people leave a zone's plus as it is. A zone follows a time of day. */
	const char *const clock = text + strcspn(text, ":T");
	for (char *plus = strchr(text, '+'); plus != NULL; plus = strchr(plus + 1, '+'))
		if (plus < clock || !isdigit((unsigned char)plus[1]))
			*plus = ' ';
	clock_gettime(CLOCK_REALTIME, &now);
	const uint64_t now_ns = (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
	return service_parse_when(text, strlen(text), now_ns, &target->since_ns, err) == 0 ? 1 : -EINVAL;
}

/* The same for ack=RECEIPT, which is empty in a loop's first turn, and for receipt=RECEIPT. Which of them /release gets
 * tells a consumer from a worker. */
static int take_receipt(struct http_target *target, const char *parameter, struct clog_error *err)
{
	if (target->route == HTTP_READER_RELEASE && !target->has_ack &&
	    strncmp(parameter, "receipt=", strlen("receipt=")) == 0)
		target->route = HTTP_READER_UNSEEN;
	const char *const key = target->route > HTTP_READER_TAKE ? "receipt" : "ack";
	const size_t size = strlen(key);
	if (target->has_ack || strncmp(parameter, key, size) != 0 || parameter[size] != '=')
		return 0;
	target->has_ack = true;
	if (parameter[size + 1] == '\0' || http_receipt_decode(&target->receipt, parameter + size + 1) == 0)
		return 1;
	return clog_error_set(err, -EINVAL, "%s is the header Clog-Receipt of the last answer", key);
}

/* The same for wait=N and lease=N. */
static int take_seconds(struct http_target *target, const char *parameter, struct clog_error *err)
{
	int rc = target->route == HTTP_READER_WORKING
	                 ? 0
	                 : take_number(parameter, "wait", 0, &target->has_wait, &target->wait_s, err);
	if (rc == 0)
		rc = take_number(parameter, "lease", 0, &target->has_lease, &target->lease_s, err);
	if (rc < 0 || target->wait_s > HTTP_CONSUMER_S_MAX || target->lease_s > HTTP_CONSUMER_S_MAX)
		return clog_error_set(err, -EINVAL, "wait and lease are seconds, from 0 to %u", HTTP_CONSUMER_S_MAX);
	return rc;
}

/* The parameters of a route from HTTP_READER_NEXT on, for a person. */
static const char *consumer_parameters(enum http_route route)
{
	return route == HTTP_READER_NEXT      ? "ack, limit, wait, lease"
	       : route == HTTP_READER_RELEASE ? "ack or receipt"
	       : route == HTTP_READER_TAKE    ? "wait, lease"
	       : route == HTTP_READER_WORKING ? "receipt, lease"
	                                      : "receipt";
}

/* As http_target_parameter, for a route about topics. */
static int take_topic_parameter(struct http_target *target, enum http_method method, const char *parameter,
                                struct clog_error *err)
{
	const bool reads = method == HTTP_GET || method == HTTP_HEAD, lists = target->route == HTTP_TOPICS;
	const bool creates = target->route == HTTP_TOPIC && method == HTTP_PUT;
	const bool drops = method == HTTP_DELETE && target->route != HTTP_GROUP;
	const bool moves = target->route == HTTP_GROUP_OFFSET;
	int rc = take_number(parameter, "cluster", 1, &target->has_cluster, &target->cluster, err);
	if (rc == 0 && reads)
		rc = take_number(parameter, "from", 0, &target->has_from, &target->from, err);
	if (rc == 0 && reads)
		rc = take_number(parameter, "limit", 1, &target->has_limit, &target->limit, err);
	if (rc == 0 && lists)
		rc = take_prefix(target, parameter, err);
	if (rc == 0 && creates)
		rc = take_number(parameter, "partitions", 1, &target->has_partitions, &target->partitions, err);
	if (rc == 0 && moves)
		rc = take_since(target, parameter, err);
	if (drops && !target->force && strcmp(parameter, "force=true") == 0)
		rc = target->force = true;
	if (rc != 0)
		return rc < 0 ? rc : 0;
	return clog_error_set(err, -EINVAL, UNKNOWN_PARAMETER "%s",
	                      lists     ? "prefix, from, limit"
	                      : reads   ? "from, limit"
	                      : creates ? "partitions"
	                      : moves   ? "since"
	                      : drops   ? "force=true"
	                                : "none");
}

/* The same for a listing of keys, one key or a pass. http_url.c has taken what only keys know. */
static int take_compacted_parameter(struct http_target *target, enum http_method method, const char *parameter,
                                    struct clog_error *err)
{
	const bool passes = target->route == HTTP_COMPACTION;
	int rc = take_number(parameter, "cluster", 1, &target->has_cluster, &target->cluster, err);
	if (rc == 0)
		rc = take_number(parameter, "id", 0, &target->has_id, &target->id, err);
	if (rc == 0 && target->route == HTTP_KEYS)
		rc = take_number(parameter, "limit", 1, &target->has_limit, &target->limit, err);
	if (rc == 0 && passes)
		rc = take_number(parameter, "below", 0, &target->has_from, &target->from, err);
	if (rc == 0 && passes)
		rc = take_number(parameter, "wait", 0, &target->has_wait, &target->wait_s, err);
	if (target->wait_s > HTTP_CONSUMER_S_MAX)
		return clog_error_set(err, -EINVAL, "wait is seconds, from 0 to %u", HTTP_CONSUMER_S_MAX);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	return clog_error_set(err, -EINVAL, UNKNOWN_PARAMETER "%s",
	                      passes                       ? "below, wait, id"
	                      : target->route == HTTP_KEYS ? "prefix, after, limit, stale=true, id"
	                      : method == HTTP_POST        ? "to, replace=false, id, and name after /keys/"
	                      : (READS & 1u << method)     ? "stale=true, id, and name after /keys/"
	                                                   : "id, and name after /keys/");
}

int http_target_parameter(struct http_target *target, enum http_method method, const char *parameter,
                          struct clog_error *err)
{
	const bool ranges = target->route == HTTP_RECORDS && method != HTTP_DELETE;
	const bool trims = target->route == HTTP_RECORDS && method == HTTP_DELETE;
	const bool places = method == HTTP_PUT && (target->route == HTTP_READER || target->route == HTTP_READER_OFFSET);
	const bool from = ranges || places || target->route == HTTP_TAIL;
	const bool consumes = target->route == HTTP_READER_NEXT;
	const bool acks = target->route >= HTTP_READER_NEXT;
	const bool forces = target->route == HTTP_ACL && (method == HTTP_PUT || method == HTTP_DELETE);
	const bool lists = target->route == HTTP_LOGS;
	const bool pins = target->log[0] != '\0' && !http_target_creates(target, method);
	int rc = 0;
	/* A guess such as key=NAME deserves the list of parameters rather than an alarm. */
	if (is_secret(parameter) && !(http_target_is_keys(target) && strncmp(parameter, "key", strlen("key")) == 0))
		return clog_error_set(err, -EINVAL,
		                      "secrets do not belong into URLs, which are kept in logs: this one "
		                      "is not looked at, and should be replaced");
	if (http_target_is_topic(target))
		return take_topic_parameter(target, method, parameter, err);
	if (http_target_is_keys(target) || target->route == HTTP_COMPACTION)
		return take_compacted_parameter(target, method, parameter, err);
	if (from)
		rc = take_number(parameter, "from", 0, &target->has_from, &target->from, err);
	if (rc == 0 && from && method != HTTP_POST)
		rc = take_since(target, parameter, err);
	if (target->has_from && target->has_since)
		return clog_error_set(err, -EINVAL, "give either from or since");
	if (acks && target->route != HTTP_READER_TAKE)
		rc = take_receipt(target, parameter, err);
	if (rc == 0 && (consumes || target->route == HTTP_READER_TAKE || target->route == HTTP_READER_WORKING))
		rc = take_seconds(target, parameter, err);
	if (rc == 0 && pins)
		rc = take_number(parameter, "id", 0, &target->has_id, &target->id, err);
	if (rc == 0)
		rc = take_number(parameter, "cluster", 1, &target->has_cluster, &target->cluster, err);
	if (rc == 0 && target->route == HTTP_HISTORY)
		rc = take_scope(target, parameter, err);
	if (rc == 0 && lists)
		rc = take_prefix(target, parameter, err);
	if (rc == 0 && (ranges || lists || consumes))
		rc = take_number(parameter, "limit", 1, &target->has_limit, &target->limit, err);
	if (rc == 0 && trims)
		rc = take_number(parameter, "below", 0, &target->has_from, &target->from, err);
	if (forces && !target->force && strcmp(parameter, "force=true") == 0)
		rc = target->force = true;
	if (rc != 0)
		return rc < 0 ? rc : 0;
	return clog_error_set(err, -EINVAL, UNKNOWN_PARAMETER "%s%s",
	                      ranges     ? "from, since, limit"
	                      : trims    ? "below"
	                      : from     ? "from, since"
	                      : acks     ? consumer_parameters(target->route)
	                      : forces   ? "force=true"
	                      : lists    ? "prefix, limit"
	                      : pins     ? "id"
	                      : target->route == HTTP_HISTORY ? "log, topic"
	                                 : "none",
	                      pins && (from || trims || acks) ? ", id" : "");
}

void http_target_allows(enum http_route route, char allows[HTTP_ALLOWS_SIZE])
{
	size_t size = 0;
	for (int method = 0; method < HTTP_OTHER; method++)
		if ((routes[route].methods | ALWAYS) & 1u << method)
			size += (size_t)snprintf(allows + size, HTTP_ALLOWS_SIZE - size, "%s%s", size > 0 ? ", " : "",
			                         methods[method]);
}

bool http_target_takes(enum http_route route, enum http_method method)
{
	return method != HTTP_OTHER && ((routes[route].methods | ALWAYS) & 1u << method) != 0;
}
