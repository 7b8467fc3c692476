/* http_request: one request, from its headers to what is asked of the service. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/admin/admin.h"
#include "net/http/http_hint.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "net/http/readers/readers.h"
#include "net/http/records/records.h"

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
	request->target.route = &http_route_none;
	request->expected = SERVICE_ANYWHERE;
	connection->request = request;
	connection->http->request_count++;
	return request;
}

static void release(struct http_request *request)
{
	pool_release(&request->body_room);
	request->http->request_count--;
	service_cursor_drop(&request->cursor);
	http_admin_destroy(request->admin);
	free(request->keys);
	free(request->attributes);
	free(request->id);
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
	request->user = gate_user(&request->caller);
	service_share_assign(&connection->share, &request->user);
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
		HTTP_ERROR(request, status, caller->refusal_name, caller->refusal, .headers = challenge);
	} else if (status == -EKEYREJECTED && !caller->has_token && request->connection != NULL &&
	           request->connection->client.outsider != NULL) {
		http_answer_error(request, status, request->connection->client.outsider);
	} else {
		HTTP_ERROR(request, status, caller->refusal_name, caller->refusal);
	}
	return false;
}

bool http_allow(struct http_request *request, unsigned action)
{
	const char *log = request->target.route->lists ? NULL : http_request_log(request);
	request->again_ms = uv_now(request->http->loop);
	return http_allow_verdict(request, gate_check(&request->caller, action, log));
}

/* Checks the right in the route's row. An invalid token fails on a public route, too. A stray member only tells about
 * itself. */
static bool allow_route(struct http_request *request)
{
	const enum http_right right = request->target.route->right;
	if (service_is_stray(request->http->service) && right != HTTP_RIGHT_PUBLIC &&
	    request->target.route->view != HTTP_VIEW_UNCONFIRMED) {
		if (!request->answered)
			http_answer_refusal(request, REFUSAL_MEMBER_STRAY, NULL);
		return false;
	}
	if (right == HTTP_RIGHT_PUBLIC)
		return request->caller.token_status == 0 || http_allow(request, AUTH_OBSERVE);
	return http_allow(request, (unsigned)right);
}

void http_allow_again(struct http_request *request, uint64_t now_ms)
{
	if (now_ms - request->again_ms < HTTP_AGAIN_MS || allow_route(request))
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

/* Makes room for so many bytes of body. */
static int make_room(struct http_request *request, size_t size)
{
	if (size > request->body_max)
		return -EMSGSIZE;
	if (pool_take(&request->http->bodies, &request->user, &request->body_room, size) != 0)
		return -EAGAIN;
	char *body = realloc(request->body, size + 1);
	if (body == NULL)
		return -EAGAIN;
	request->body = body;
	request->body[request->body_size] = '\0';
	/* It has to come at a pace. */
	request->deadline_ms = request->begun_ms + HTTP_BODY_MS + 1000 * (uint64_t)size / HTTP_BODY_RATE;
	return 0;
}

bool http_request_count(struct http_request *request, size_t size)
{
	assert(request->whole);
	return size <= request->body_room.size ||
	       pool_take(&request->http->bodies, &request->user, &request->body_room, size) == 0;
}

/* Tells of a body that has no room: more than it may have, or than there is. */
static void refuse_size(struct http_request *request, int rc)
{
	char sentence[96];
	if (rc != -EMSGSIZE) {
		http_answer_error(request, rc, NULL);
		return;
	}
	snprintf(sentence, sizeof sentence, "the request body is too large (at most %zu bytes)", request->body_max);
	if (http_target_appends(&request->target, request->method))
		http_answer_error(request, rc, sentence);
	else
		HTTP_ERROR(request, rc, .sentence = sentence, .advice = "send a smaller body");
}

/* Makes room for the body that was announced; for one in chunks as it comes. */
static void prepare(struct http_request *request)
{
	request->body_max = http_body_size_max(request);
	request->begun_ms = uv_now(request->http->loop);
	const bool appends = http_target_appends(&request->target, request->method) ||
	                     request->target.route->body == HTTP_BODY_VALUE;
	if (appends && request->encoding == HTTP_OTHER_ENCODING && !request->whole) {
		HTTP_ERROR(request, -EINVAL,
		           .sentence = "unsupported Content-Encoding: use gzip, or send the body uncompressed",
		           .status = 415, .headers = "Accept-Encoding: gzip, identity\r\n");
		return;
	}
	if (!appends && request->encoding != HTTP_IDENTITY && !request->whole) {
		HTTP_ERROR(request, -EINVAL,
		           .sentence = "this request does not support Content-Encoding; send the body uncompressed",
		           .status = 415, .headers = "Accept-Encoding: identity\r\n");
		return;
	}
	if (request->body_max == 0) {
		HTTP_ERROR(request, -EINVAL, .sentence = http_body_types(request), .status = 415);
		return;
	}
	const int rc = request->announced <= request->body_max ? make_room(request, request->announced) : -EMSGSIZE;
	if (rc != 0)
		refuse_size(request, rc);
}

/* Tells the methods: that is all there is to OPTIONS, and any other that is not known is refused. */
static void tell_methods(struct http_request *request)
{
	char allows[HTTP_ALLOWS_SIZE], headers[HTTP_ALLOWS_SIZE + 16], sentence[64], hint[HTTP_HINT_SIZE];
	snprintf(sentence, sizeof sentence, "%s is not allowed on this path", http_method_name(request->method));
	http_route_allows(request->target.route, allows);
	snprintf(headers, sizeof headers, "Allow: %s\r\n", allows);
	if (request->method == HTTP_OPTIONS)
		http_answer(request, 204, NULL, headers, NULL, 0);
	else
		HTTP_ERROR(request, .refusal = REFUSAL_WRONG_METHOD, .sentence = sentence,
		           .advice = http_hint_method(&request->target, hint), .headers = headers);
}

void http_request_begin(struct http_request *request, const struct http_lines *lines)
{
	const struct http_route *const route = request->target.route;
	take_caller(request, lines);
	const int claim = acceptor_claim(&request->connection->client, &request->user);
	request->connection->queued = claim == ACCEPTOR_WAIT;
	request->close |= claim < 0;
	if (claim == ACCEPTOR_WAIT)
		return;
	if (claim < 0)
		http_answer_error(request, claim, NULL);
	else if (request->caller.token_status != 0)
		allow_route(request); /* an invalid token fails every request */
	else if (!http_route_serves(route, request->method))
		tell_methods(request);
	else if (request->http->stopping && !route->probe)
		http_answer_error(request, -ESHUTDOWN, NULL);
	else if (allow_route(request))
		prepare(request);
}

bool http_request_take(struct http_request *request, const void *data, size_t size)
{
	if (!request->answered && size > request->body_room.size - request->body_size) {
		const size_t wanted = request->body_size + size, twice = 2 * request->body_room.size;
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
	pool_fill(&request->body_room, request->body_size);
	request->body[request->body_size] = '\0';
	return true;
}

/* Whether the request's conditions hold; else it is answered. */
static bool may_run(struct http_request *request)
{
	const struct http_route *const route = request->target.route;
	struct http_state state = {.exists = true};
	struct service_log log;
	if (!request->conditional || route->own_conditions)
		return true;
	if (route->path[0] == '\0' && (route->scope == HTTP_SCOPE_LOG || route->scope == HTTP_SCOPE_TOPIC))
		state.exists = service_log_find(request->http->service, request->target.log, &log) == 0;
	return http_answer_condition(request, &state, NULL);
}

static void find_log(struct http_request *request)
{
	if (request->target.log[0] == '\0' || !http_route_needs_log(request->target.route))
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
	assert(http_route_serves(request->target.route, request->method));
	if (request->accept_key[0] != '\0')
		http_since_find(request, http_websocket_open);
	else if (http_route_needs_readers(request->target.route))
		http_readers_find(request);
	else if (may_run(request))
		request->target.route->handler(request);
}
