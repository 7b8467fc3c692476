/* http_request: one request, from its headers to what is asked of the service. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/http_status.h"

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
	free(request->attributes);
	free(request->body);
	free(request->out);
	free(request);
}

void http_request_end(struct http_request *request)
{
	if (request->watching)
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

/* Identifies the connection by its certificate or, without TLS, by the user of the local process. */
static void identify(struct http_connection *connection)
{
	const struct tls_identity *identity = channel_identity(connection->channel);
	struct auth_principal *principal = &connection->principal;
	uid_t uid;
	if (identity != NULL && strcmp(identity->cluster, connection->http->cluster) == 0)
		*principal = (struct auth_principal){.kind = AUTH_CERTIFICATE, .name = identity->name};
	else if (connection->http->tls == NULL && channel_peer_uid(channel_socket(connection->channel), &uid) == 0)
		*principal = (struct auth_principal){.kind = AUTH_USER, .uid = uid, .gid = (gid_t)-1}; /* no groups */
}

static void take_caller(struct http_request *request, const struct http_lines *lines)
{
	struct http_connection *connection = request->connection;
	const char *token;
	const int rc = http_parse_header(lines, "authorization", &token);
	if (connection->from[0] == '\0')
		channel_address(connection->channel, connection->from);
	if (rc == -ENOENT && connection->principal.kind == AUTH_NOBODY)
		identify(connection);
	gate_init(&request->caller, "http", request->http->service, request->http->auth, &connection->principal,
	          connection->from);
	if (rc != -ENOENT)
		gate_token(&request->caller, rc == 0 ? token : NULL, rc == 0 ? strlen(token) : 0);
}

/* The right that a route takes. A command is judged again once it is complete. */
static unsigned action_of(const struct http_request *request)
{
	const bool changes = request->method == HTTP_PUT || request->method == HTTP_DELETE;
	if (request->target.route >= HTTP_READERS)
		return changes ? gate_action(http_readers_kind(request)) : AUTH_CONSUME;
	switch (request->target.route) {
	case HTTP_BOOK:
	case HTTP_RECORDS:
	case HTTP_RECORD:
	case HTTP_TAIL:
	case HTTP_RETENTION:
		return changes ? AUTH_ADMIN : request->method == HTTP_POST ? AUTH_PRODUCE : AUTH_CONSUME;
	case HTTP_LOGS:
	case HTTP_ONE_LOG:
		return changes ? AUTH_ADMIN : GATE_ANY;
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
	} else {
		http_answer_error(request, status, caller->refusal);
	}
	return false;
}

bool http_allow(struct http_request *request, unsigned action)
{
	/* A right on any log opens the listing, which then judges each log. */
	const char *log = request->target.route == HTTP_LOGS ? NULL : http_request_log(request);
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

/* Whether the header Content-Type names a type, whatever its parameters. */
static bool is_type(const struct http_request *request, const char *type)
{
	const size_t size = strlen(type);
	return strncasecmp(request->content_type, type, size) == 0 &&
	       memchr("\0 \t;", request->content_type[size], 4) != NULL;
}

/* A form, which any web page may send, and curl says it sends unless it is told otherwise, is not among these. */
static size_t size_max(const struct http_request *request)
{
	if (request->target.route == HTTP_ACL && request->method == HTTP_PUT)
		return AUTH_ACL_SIZE_MAX;
	if ((request->method != HTTP_POST && request->method != HTTP_PUT) || request->target.route == HTTP_ONE_LOG)
		return HTTP_ASK_SIZE_MAX;
	const bool readers = request->target.route >= HTTP_READERS;
	if (readers && (request->method == HTTP_PUT || request->content_type[0] == '\0'))
		return HTTP_ASK_SIZE_MAX;
	if (readers || request->target.route == HTTP_TOKENS || request->target.route == HTTP_RETENTION)
		return is_type(request, "application/json") ? HTTP_ASK_SIZE_MAX : 0;
	if (is_type(request, "application/json"))
		return request->target.route == HTTP_BOOK ? HTTP_ONE_SIZE_MAX : HTTP_BODY_SIZE_MAX;
	if (request->target.route == HTTP_RECORDS && is_type(request, "application/octet-stream"))
		return SERVICE_RECORD_SIZE_MAX;
	if (request->target.route == HTTP_RECORDS && is_type(request, "application/x-ndjson"))
		return HTTP_BODY_SIZE_MAX;
	return 0;
}

static void refuse_type(struct http_request *request)
{
	const bool book = request->target.route != HTTP_RECORDS;
	http_answer_refusal(request, 415, NULL, -EINVAL,
	                    book ? "the header Content-Type has to be application/json"
	                         : "the header Content-Type has to be application/octet-stream for one record, "
	                           "application/x-ndjson or application/json for many");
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

/* Tells of a body that has no room: more than it may have, or than there is. */
static void refuse_size(struct http_request *request, int rc)
{
	char sentence[96];
	const enum http_route route = request->target.route;
	const bool appends = request->method == HTTP_POST && (route == HTTP_BOOK || route == HTTP_RECORDS);
	if (rc != -EMSGSIZE || appends) {
		http_answer_error(request, rc, NULL);
		return;
	}
	snprintf(sentence, sizeof sentence, "the body has more than %zu bytes", request->body_max);
	http_answer_advice(request, 413, NULL, rc, sentence, "send a shorter one");
}

/* Makes room for the body that was announced; for one in chunks as it comes. */
static void prepare(struct http_request *request)
{
	request->body_max = size_max(request);
	request->begun_ms = uv_now(request->http->loop);
	if (request->encoded && !request->whole) {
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

/* Whether the request's conditions hold; else it is answered. Records look for themselves: they have tags and dates. */
static bool may_run(struct http_request *request)
{
	const enum http_route route = request->target.route;
	struct http_state state = {.exists = true};
	struct service_setting list;
	struct service_log log;
	if (!request->conditional || route == HTTP_RECORD)
		return true;
	const ssize_t lists = route == HTTP_ACL ? http_admin_settings(request, AUTH_ACL_KEY, &list, 1) : 1;
	state.exists = route == HTTP_ONE_LOG ? service_log_find(request->http->service, request->target.log, &log) == 0
	                                     : lists > 0;
	return lists >= 0 && http_answer_condition(request, &state, NULL);
}

static void find_log(struct http_request *request)
{
	if (request->target.log[0] == '\0' || http_target_creates(&request->target, request->method))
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
	if (records && request->method == HTTP_POST)
		http_append_run(request);
	else if (records && request->method == HTTP_DELETE)
		http_admin_run(request);
	else if (request->target.route == HTTP_TAIL)
		http_since_find(request, http_tail_run);
	else
		runs[request->target.route](request);
}
