/* http_request: one request, from its headers to what is asked of the service. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/protocol/http_status.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct http_request *http_request_create(struct http_connection *connection)
{
	struct http_request *request = calloc(1, sizeof *request);
	if (request == NULL)
		return NULL;
	assert(connection->request == NULL);
	request->http = connection->http;
	request->connection = connection;
	request->tls = !channel_is_plain(connection->channel);
	request->expected = SERVICE_ANYWHERE;
	connection->request = request;
	connection->http->request_count++;
	return request;
}

static void release(struct http_request *request)
{
	request->http->bodies_size -= request->body_capacity;
	request->http->request_count--;
	service_cursor_drop(&request->cursor);
	http_admin_destroy(request->admin);
	free(request->keys);
	free(request->attributes);
	free(request->warning);
	free(request->body);
	free(request->out);
	free(request);
}

void http_request_end(struct http_request *request)
{
	if (request->watching || request->poll != NULL)
		service_unwatch(request->http->service, &request->watch);
	request->watching = false;
	if (request->consumer != NULL)
		http_consumer_detach(request);
	if (request->worker != NULL)
		http_worker_detach(request);
	request->cursor.share = NULL; /* a fetch may outlive the connection */
	request->connection->request = NULL;
	request->connection = NULL;
	free(request->out);
	request->out = NULL;
	request->out_sent = request->out_size = request->out_capacity = 0;
	if (!request->pending)
		release(request);
}

bool http_request_answered(struct http_request *request)
{
	assert(request->pending);
	request->pending = false;
	if (request->connection != NULL)
		return true;
	release(request);
	return false;
}

/* ---- Judging ---- */

const char *http_request_log(const struct http_request *request)
{
	return request->target.log[0] != '\0' ? request->target.log : HTTP_LOG;
}

static void take_caller(struct http_request *request, const struct http_lines *lines)
{
	struct http_connection *connection = request->connection;
	const char *token;
	const int rc = http_parse_header(lines, "authorization", &token);
	struct acceptor_client *client = &connection->client;
	if (rc == -ENOENT && client->principal.kind == AUTH_NOBODY)
		acceptor_identify(client, connection->channel);
	gate_init(&request->caller, "http", request->http->service, request->http->auth, &client->principal,
	          client->address);
	if (rc != -ENOENT)
		gate_token(&request->caller, rc == 0 ? token : NULL, rc == 0 ? strlen(token) : 0);
}

static unsigned action_on_readers(const struct http_request *request)
{
	const enum http_route route = request->target.route;
	const bool shows = request->method == HTTP_GET || request->method == HTTP_HEAD;
	if (route >= HTTP_READER_REDRIVE)
		return AUTH_CONSUME;
	if (route == HTTP_READER_HOLDERS || route == HTTP_READER_FAILING)
		return gate_action(route == HTTP_READER_HOLDERS ? SERVICE_FIND_HOLDERS : SERVICE_FIND_FAILING);
	return gate_action(shows ? SERVICE_FIND_READERS : http_readers_kind(request));
}

/* The right that a route takes. A command is judged again once it is complete. */
static unsigned action_of(const struct http_request *request)
{
	const bool changes = request->method == HTTP_PUT || request->method == HTTP_PATCH ||
	                     request->method == HTTP_DELETE;
	if (http_target_is_topic(&request->target))
		return http_topics_action(request);
	if (request->target.route >= HTTP_READERS)
		return action_on_readers(request);
	switch (request->target.route) {
	case HTTP_BOOK:
	case HTTP_RECORDS:
	case HTTP_RECORD:
	case HTTP_LINES:
	case HTTP_TAIL:
	case HTTP_RETENTION:
		return changes ? AUTH_ADMIN : request->method == HTTP_POST ? AUTH_PRODUCE : AUTH_READ;
	case HTTP_LOGS:
	case HTTP_ONE_LOG:
		return changes ? AUTH_ADMIN : GATE_ANY;
	case HTTP_KEYS:
	case HTTP_KEY: /* a change that looks the key up takes both */
		return changes || request->method == HTTP_POST ? AUTH_PRODUCE : AUTH_READ;
	case HTTP_LEVEL:
	case HTTP_COMPRESSION:
		return changes ? AUTH_ADMIN : AUTH_OBSERVE;
	case HTTP_COMPACTION:
	case HTTP_ACL:
	case HTTP_TOKENS:
	case HTTP_TOKEN:
		return AUTH_ADMIN;
	default:
		return AUTH_OBSERVE;
	}
}

bool http_allow_verdict(struct http_request *request, int status)
{
	const struct gate_caller *caller = &request->caller;
	char challenge[96];
	if (status == 0 || request->answered)
		return status == 0;
	if (status == -EKEYREJECTED && caller->token_flaw != NULL) {
		snprintf(challenge, sizeof challenge, "WWW-Authenticate: Bearer realm=\"clog\", error=\"%s\"\r\n",
		         caller->token_flaw);
		http_answer_refusal(request, 401, challenge, status, caller->refusal);
	} else if (status == -EKEYREJECTED && !caller->has_token && request->connection != NULL &&
	           request->connection->client.outsider != NULL) {
		http_answer_error(request, status, request->connection->client.outsider);
	} else {
		http_answer_error(request, status, caller->refusal);
	}
	return false;
}

bool http_allow(struct http_request *request, unsigned action)
{
	/* A right on any log opens the listing, which then judges each log. */
	const enum http_route route = request->target.route;
	const char *log = route == HTTP_LOGS || route == HTTP_TOPICS || route == HTTP_GROUPS ? NULL
	                                                                                     : http_request_log(request);
	request->again_ms = uv_now(request->http->loop);
	return http_allow_verdict(request, gate_check(&request->caller, action, log));
}

void http_allow_again(struct http_request *request, uint64_t now_ms)
{
	if (now_ms - request->again_ms < HTTP_AGAIN_MS || http_allow(request, action_of(request)))
		return;
	if (request->watching)
		http_tail_stop(request);
	else
		http_answer_break(request);
}

bool http_request_is_type(const struct http_request *request, const char *type)
{
	const size_t size = strlen(type);
	return strncasecmp(request->content_type, type, size) == 0 &&
	       memchr("\0 \t;", request->content_type[size], 4) != NULL;
}

/* Shippers and curl label lines with the types that any web page may send unasked. An old browser does not name that
 * page in Origin, so browsers have to use another type. */
static bool is_type_of_lines(const struct http_request *request)
{
	static const char *const types[] = {
		"application/x-ndjson",  "application/ndjson",      "application/json",        "application/jsonl",
		"application/jsonlines", "application/x-jsonlines", "application/octet-stream"};
	for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
		if (http_request_is_type(request, types[i]))
			return true;
	return !request->browser &&
	       (request->content_type[0] == '\0' || strncasecmp(request->content_type, "text/", strlen("text/")) == 0 ||
	        http_request_is_type(request, "application/x-www-form-urlencoded"));
}

/* 0 for a type that the route does not take. A form, which any web page may send, is such a type except for lines. */
static size_t size_max(const struct http_request *request)
{
	if (request->target.route == HTTP_ACL && request->method == HTTP_PUT)
		return AUTH_ACL_SIZE_MAX;
	if (http_target_sets_key(&request->target, request->method))
		return SERVICE_RECORD_SIZE_MAX;
	if (request->method == HTTP_PATCH) /* which no page can send unasked */
		return HTTP_ASK_SIZE_MAX;
	if ((request->method != HTTP_POST && request->method != HTTP_PUT) || request->target.route == HTTP_ONE_LOG ||
	    request->target.route == HTTP_LEVEL || request->target.route == HTTP_COMPRESSION ||
	    http_target_is_topic(&request->target))
		return HTTP_ASK_SIZE_MAX;
	if (request->target.route == HTTP_LINES)
		return is_type_of_lines(request) ? HTTP_BODY_SIZE_MAX : 0;
	const bool commands = request->target.route >= HTTP_KEYS;
	if (commands && (request->method == HTTP_PUT || request->content_type[0] == '\0'))
		return HTTP_ASK_SIZE_MAX;
	if (commands || request->target.route == HTTP_TOKENS || request->target.route == HTTP_RETENTION)
		return http_request_is_type(request, "application/json") ? HTTP_ASK_SIZE_MAX : 0;
	if (http_request_is_type(request, "application/json"))
		return request->target.route == HTTP_BOOK ? HTTP_ONE_SIZE_MAX : HTTP_BODY_SIZE_MAX;
	if (request->target.route == HTTP_RECORDS && http_request_is_type(request, "application/octet-stream"))
		return SERVICE_RECORD_SIZE_MAX;
	if (request->target.route == HTTP_RECORDS && http_request_is_type(request, "application/x-ndjson"))
		return HTTP_BODY_SIZE_MAX;
	return 0;
}

static void refuse_type(struct http_request *request)
{
	const char *sentence = "the header Content-Type has to be application/json";
	if (request->target.route == HTTP_RECORDS)
		sentence = "the header Content-Type has to be application/octet-stream for one record, "
			   "application/x-ndjson or application/json for many; "
			   "plain lines go to /lines instead of /records";
	else if (request->target.route == HTTP_KEY || request->target.route == HTTP_COMPACTION)
		sentence = "this request has no body, and no Content-Type";
	else if (request->target.route == HTTP_LINES && request->browser)
		sentence = "with a browser's User-Agent the header Content-Type has to be application/octet-stream, "
			   "application/x-ndjson or application/json";
	else if (request->target.route == HTTP_LINES)
		sentence = "the header Content-Type has to be text/plain, application/x-ndjson or application/json";
	http_answer_refusal(request, 415, NULL, -EINVAL, sentence);
}

/* Makes room for so many bytes of body. */
static int make_room(struct http_request *request, size_t size)
{
	struct http *http = request->http;
	if (size > request->body_max)
		return -EMSGSIZE;
	if (http->bodies_size - request->body_capacity + size > HTTP_BODIES_SIZE_MAX)
		return -EAGAIN;
	char *body = realloc(request->body, size + 1);
	if (body == NULL)
		return -EAGAIN;
	http->bodies_size += size - request->body_capacity;
	request->body = body;
	request->body[request->body_size] = '\0';
	request->body_capacity = size;
	/* It has to come at a pace. */
	request->deadline_ms = request->begun_ms + HTTP_BODY_MS + 1000 * (uint64_t)size / HTTP_BODY_RATE;
	return 0;
}

bool http_request_count(struct http_request *request, size_t size)
{
	const size_t more = size > request->body_capacity ? size - request->body_capacity : 0;
	assert(request->whole);
	if (request->http->bodies_size + more > HTTP_BODIES_SIZE_MAX)
		return false;
	request->http->bodies_size += more;
	request->body_capacity += more;
	return true;
}

/* Tells of a body that has no room: more than it may have, or than there is. */
static void refuse_size(struct http_request *request, int rc)
{
	char sentence[96];
	if (rc != -EMSGSIZE) {
		http_answer_error(request, rc, NULL);
		return;
	}
	snprintf(sentence, sizeof sentence, "the body has more than %zu bytes", request->body_max);
	if (http_target_appends(&request->target, request->method))
		http_answer_error(request, rc, sentence);
	else
		http_answer_advice(request, 413, NULL, rc, sentence, "send a shorter one");
}

/* Makes room for the body that was announced; for one in chunks as it comes. */
static void prepare(struct http_request *request)
{
	request->body_max = size_max(request);
	request->begun_ms = uv_now(request->http->loop);
	const bool appends = http_target_appends(&request->target, request->method) ||
	                     http_target_sets_key(&request->target, request->method);
	if (appends && request->encoding == HTTP_OTHER_ENCODING && !request->whole) {
		http_answer_refusal(request, 415, "Accept-Encoding: gzip, identity\r\n", -EINVAL,
		                    "the only Content-Encoding is gzip: use that, or send the body as it is");
		return;
	}
	if (!appends && request->encoding != HTTP_IDENTITY && !request->whole) {
		http_answer_refusal(
			request, 415, "Accept-Encoding: identity\r\n", -EINVAL,
			"the body is compressed, or otherwise encoded (Content-Encoding): send it as it is");
		return;
	}
	if (request->body_max == 0) {
		refuse_type(request);
		return;
	}
	const int rc = request->announced <= request->body_max ? make_room(request, request->announced) : -EMSGSIZE;
	if (rc != 0)
		refuse_size(request, rc);
}

/* Tells the methods: that is all there is to OPTIONS, and any other that is not known is refused. */
static void tell_methods(struct http_request *request)
{
	char allows[HTTP_ALLOWS_SIZE], headers[HTTP_ALLOWS_SIZE + 16];
	http_target_allows(request->target.route, allows);
	snprintf(headers, sizeof headers, "Allow: %s\r\n", allows);
	if (request->method == HTTP_OPTIONS)
		http_answer(request, 204, NULL, headers, NULL, 0);
	else
		http_answer_advice(request, 405, headers, -EPERM, "this path does not know the method",
		                   "use one of those in the header Allow");
}

void http_request_begin(struct http_request *request, const struct http_lines *lines)
{
	const enum http_route route = request->target.route;
	const bool probe = route == HTTP_LIVEZ || route == HTTP_READYZ;
	take_caller(request, lines);
	if (request->caller.token_status != 0)
		http_allow(request, action_of(request)); /* an invalid token fails every request */
	else if (request->method == HTTP_OPTIONS || !http_target_takes(route, request->method))
		tell_methods(request);
	else if (request->http->stopping && !probe)
		http_answer_error(request, -ESHUTDOWN, NULL);
	else if (probe || route == HTTP_PAGE || http_allow(request, action_of(request)))
		prepare(request);
}

bool http_request_take(struct http_request *request, const void *data, size_t size)
{
	if (!request->answered && size > request->body_capacity - request->body_size) {
		const size_t wanted = request->body_size + size, twice = 2 * request->body_capacity;
		const size_t room = twice < request->body_max ? twice : request->body_max;
		const int rc = make_room(request, wanted > room ? wanted : room);
		if (rc != 0)
			refuse_size(request, rc);
	}
	if (request->answered) {
		request->dropped += size;
		return request->dropped <= HTTP_DROPPED_SIZE_MAX;
	}
	memcpy(request->body + request->body_size, data, size);
	request->body_size += size;
	request->body[request->body_size] = '\0';
	return true;
}

/* Whether the request's conditions hold; else it is answered. Records and keys have tags, and look for themselves. */
static bool may_run(struct http_request *request)
{
	const enum http_route route = request->target.route;
	struct http_state state = {.exists = true};
	struct service_setting list;
	struct service_log log;
	if (!request->conditional || route == HTTP_RECORD || route == HTTP_KEY)
		return true;
	const ssize_t lists = route == HTTP_ACL ? http_admin_settings(request, AUTH_ACL_KEY, &list, 1) : 1;
	state.exists = route == HTTP_ONE_LOG || route == HTTP_TOPIC
	                       ? service_log_find(request->http->service, request->target.log, &log) == 0
	                       : lists > 0;
	return lists >= 0 && http_answer_condition(request, &state, NULL);
}

static void find_log(struct http_request *request)
{
	if (request->target.log[0] == '\0' || http_target_creates(&request->target, request->method) ||
	    http_target_is_topic(&request->target))
		http_request_serve(request);
	else
		http_logs_find(request);
}

void http_request_run(struct http_request *request)
{
	request->whole = true;
	request->deadline_ms = 0;
	http_refresh(request, find_log);
}

void http_request_serve(struct http_request *request)
{
	static void (*const runs[HTTP_ROUTE_COUNT])(struct http_request *) = {
		[HTTP_BOOK] = http_book_run,     [HTTP_RECORDS] = http_range_run, [HTTP_RECORD] = http_record_run,
		[HTTP_MEMBERS] = http_about_run, [HTTP_STATUS] = http_about_run,  [HTTP_RETENTION] = http_admin_run,
		[HTTP_ACL] = http_admin_run,     [HTTP_TOKENS] = http_tokens_run, [HTTP_TOKEN] = http_tokens_run,
		[HTTP_METRICS] = http_about_run, [HTTP_LIVEZ] = http_about_run,   [HTTP_READYZ] = http_about_run,
		[HTTP_PAGE] = http_page_run,     [HTTP_LOGS] = http_logs_list,    [HTTP_ONE_LOG] = http_logs_run,
		[HTTP_LEVEL] = http_admin_run,   [HTTP_HISTORY] = http_history_run,
		[HTTP_KEYS] = http_keys_run,     [HTTP_KEY] = http_keys_run,
		[HTTP_COMPACTION] = http_compaction_run, [HTTP_COMPRESSION] = http_admin_run,
	};
	const bool records = request->target.route == HTTP_RECORDS;
	if (request->accept_key[0] != '\0') {
		http_since_find(request, http_websocket_open);
		return;
	}
	if (request->target.route >= HTTP_READERS) {
		http_readers_run(request);
		return;
	}
	if (!may_run(request))
		return;
	if (http_target_is_topic(&request->target))
		http_topics_run(request);
	else if (http_target_appends(&request->target, request->method))
		http_append_run(request);
	else if (records && request->method == HTTP_DELETE)
		http_admin_run(request);
	else if (request->target.route == HTTP_TAIL)
		http_since_find(request, http_tail_run);
	else
		runs[request->target.route](request);
}
