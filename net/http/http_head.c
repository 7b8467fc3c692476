/* http_head: what the line and the headers of a request ask for. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/http_hint.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "net/http/records/http_id.h"
#include "net/http/records/records.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

/* Copies a header that may be there once. -ENOENT when it is not there, -EINVAL when it is there twice or too long. */
static int copy(const struct http_lines *lines, const char *name, char text[HTTP_WORD_SIZE])
{
	const char *value;
	text[0] = '\0';
	const int rc = http_parse_header(lines, name, &value);
	if (rc == 0 && strlen(value) >= HTTP_WORD_SIZE)
		return -EINVAL;
	if (rc == 0)
		memcpy(text, value, strlen(value) + 1);
	return rc;
}

/* ---- What is asked ---- */

/* Creating a log and most requests about readers and topics take none, and `curl -X PUT` sends no length. */
static bool needs_body(const struct http_request *request, const struct http_lines *lines)
{
	struct http_target target;
	if (request->method != HTTP_PUT && request->method != HTTP_POST)
		return false;
	(void)http_target_path(&target, request->method, lines->path, NULL);
	const struct http_route *const route = target.route;
	if (http_route_serves(route, request->method))
		return route->body != HTTP_BODY_NONE && route->body != HTTP_BODY_OPTIONAL;
	if (strchr(lines->path, '%') == NULL)
		return false; /* the wrong path or method is the better reason to give */
	/* A name may still be percent-encoded and hide the rest of the path. */
	if (route->scope == HTTP_SCOPE_LOG)
		return route->short_path || route->path[0] == '\0';
	return route->scope == HTTP_SCOPE_CLUSTER && route->handler != http_topics_run;
}

/* A body comes in chunks or has a length, told once, in digits, and never both, since then others might find its end
 * elsewhere. Answers and gives false where not. */
static bool take_length(struct http_request *request, const struct http_lines *lines)
{
	const char *length, *encoding;
	uint64_t size = 0;
	const int rc = http_parse_header(lines, "content-length", &length);
	const int encoding_rc = http_parse_header(lines, "transfer-encoding", &encoding);
	request->lost = true;
	if (encoding_rc != -ENOENT && (rc != -ENOENT || request->old))
		http_answer_error(request, -EINVAL,
		                  "Transfer-Encoding requires HTTP/1.1 and cannot be combined with Content-Length");
	else if (encoding_rc == -EINVAL || (encoding_rc == 0 && strcasecmp(encoding, "chunked") != 0))
		HTTP_ERROR(request, -EINVAL, REFUSAL_UNSUPPORTED,
		           "unsupported Transfer-Encoding: only 'chunked' is supported");
	else if (rc == -EINVAL || (rc == 0 && http_number(length, &size) != 0))
		http_answer_error(request, -EINVAL, "invalid Content-Length header: expected a single number");
	else if (rc == -ENOENT && encoding_rc == -ENOENT && needs_body(request, lines))
		HTTP_ERROR(request, -EINVAL, .status = 411,
		           .sentence = "this request needs a body, but has no Content-Length header",
		           .advice = "send the body with its length, as curl --data-binary does, or with "
		                     "Transfer-Encoding: chunked");
	else
		request->lost = false;
	request->in_chunks = encoding_rc == 0;
	request->announced = size;
	request->whole = !request->lost && !request->in_chunks && size == 0;
	return !request->lost;
}

/* Of a list that is too long, or comes in parts, only that can be passed over which merely saves a reader the answer. */
static int take_condition(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	const bool reads = request->method == HTTP_GET || request->method == HTTP_HEAD;
	const struct {
		const char *name;
		char *text;
		bool saves;
	} headers[] = {{"if-match", request->if_match, false},
	               {"if-none-match", request->if_none_match, reads},
	               {"if-modified-since", request->if_modified_since, reads},
	               {"if-unmodified-since", request->if_unmodified_since, false}};
	for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
		const int rc = copy(lines, headers[i].name, headers[i].text);
		if (rc == -EINVAL && !headers[i].saves)
			return clog_error_set(err, rc,
			                      "the %s header appears more than once or is longer than %d bytes",
			                      headers[i].name, HTTP_WORD_SIZE - 1);
		request->conditional |= rc == 0;
		/* An empty list has no tag that could match. It must not pass for no condition. */
		if (rc == 0 && headers[i].text == request->if_match && request->if_match[0] == '\0')
			memcpy(request->if_match, ",", 2);
	}
	return 0;
}

static int take_words(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	char text[HTTP_WORD_SIZE];
	int rc = copy(lines, "content-type", request->content_type);
	if (rc == -EINVAL)
		return clog_error_set(err, rc,
		                      "the Content-Type header appears more than once or is longer than %d bytes",
		                      HTTP_WORD_SIZE - 1);
	/* A long list of what is accepted ends with what is accepted least. */
	(void)copy(lines, "accept", request->accept);
	rc = take_condition(request, lines, err);
	if (rc != 0)
		return rc;
	rc = copy(lines, "content-encoding", text);
	if (strcasecmp(text, "gzip") == 0 || strcasecmp(text, "x-gzip") == 0)
		request->encoding = HTTP_GZIP;
	else if (rc == -EINVAL || (text[0] != '\0' && strcasecmp(text, "identity") != 0))
		request->encoding = HTTP_OTHER_ENCODING;
	const char *agent;
	request->browser = http_parse_header(lines, "user-agent", &agent) == 0 &&
	                   strncmp(agent, "Mozilla/", strlen("Mozilla/")) == 0;
	rc = copy(lines, "clog-expected-offset", text);
	if (rc == -EINVAL || (rc == 0 && http_number(text, &request->expected) != 0))
		return clog_error_set(err, -EINVAL,
		                      "invalid Clog-Expected-Offset header: expected a number from 0 to 2^63 - 1");
	if (copy(lines, "traceparent", text) == 0)
		(void)trace_parse(text, strlen(text), &request->trace);
	rc = copy(lines, "last-event-id", text);
	/* An EventSource that comes back asks for the same URL: what it has had counts for more than where it began. */
	if (rc != -ENOENT && text[0] != '\0' && request->target.route->handler == http_tail_run) {
		if (strcmp(text, HTTP_REMOVED) == 0)
			return clog_error_set(err, -EIDRM, "the log was removed");
		if (rc != 0 || http_number(text, &request->target.from) != 0 || request->target.from == INT64_MAX)
			return clog_error_set(err, -EINVAL, "invalid Last-Event-ID header: expected a record's offset");
		request->target.from++;
		request->target.has_from = true;
		request->target.has_since = false;
	}
	return 0;
}

/* HTTP/1.1 has one Host (RFC 9112, section 3.2). The target's own counts for more. */
static int take_host(const struct http_lines *lines, char host[HTTP_WORD_SIZE], struct clog_error *err)
{
	const int rc = copy(lines, "host", host);
	if (rc == -EINVAL)
		return clog_error_set(err, -EINVAL, "the Host header appears more than once or is longer than %d bytes",
		                      HTTP_WORD_SIZE - 1);
	if (rc == -ENOENT && !lines->old)
		return clog_error_set(err, -EINVAL, "missing Host header");
	if (lines->authority != NULL && strlen(lines->authority) >= HTTP_WORD_SIZE)
		return clog_error_set(err, -EINVAL, "the host name in the request URL is too long (at most %d bytes)",
		                      HTTP_WORD_SIZE - 1);
	if (lines->authority != NULL)
		memcpy(host, lines->authority, strlen(lines->authority) + 1);
	return rc == 0 || lines->authority != NULL;
}

static int check_origin(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	const struct http *http = request->http;
	const struct http_place place = {http->listen, http->names, request->tls};
	char host[HTTP_WORD_SIZE], origin[HTTP_WORD_SIZE], site[HTTP_WORD_SIZE];
	const int hosts = take_host(lines, host, err), origin_rc = copy(lines, "origin", origin);
	const int site_rc = copy(lines, "sec-fetch-site", site);
	if (hosts < 0)
		return hosts;
	if (origin_rc == -EINVAL)
		return clog_error_set(err, -EACCES,
		                      "the Origin header appears more than once or is longer than %d bytes",
		                      HTTP_WORD_SIZE - 1);
	/* A page may link here: what is only read by a navigation, no page of another site gets to see. */
	const bool judged = site_rc != -ENOENT && request->method != HTTP_GET && request->method != HTTP_HEAD;
	return http_origin_check(&place, hosts > 0 ? host : NULL, origin_rc == 0 ? origin : NULL, judged ? site : NULL,
	                         err);
}

/* A WebSocket begins as a request. Another upgrade that a client would like, such as curl's to HTTP/2, it goes without. */
static int take_upgrade(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	const char *key, *version;
	if (request->old || !http_parse_lists(lines, "connection", "upgrade") ||
	    !http_parse_lists(lines, "upgrade", "websocket"))
		return 0;
	request->close = true; /* if it is refused */
	if (request->target.route->handler != http_tail_run || request->method != HTTP_GET || !request->whole)
		return clog_error_set(
			err, -EINVAL,
			"cannot upgrade this request to a WebSocket; use GET /v1/logs/NAME/tail, without a body");
	if (http_parse_header(lines, "sec-websocket-version", &version) != 0 || strcmp(version, "13") != 0 ||
	    http_parse_header(lines, "sec-websocket-key", &key) != 0 ||
	    http_websocket_key(key, request->accept_key) != 0)
		return clog_error_set(err, -EINVAL,
		                      "invalid WebSocket handshake: expected version 13 and a valid Sec-WebSocket-Key");
	return 0;
}

static int check_cluster(const struct http_request *request, struct clog_error *err)
{
	struct service_state state;
	service_state(request->http->service, &state);
	if (service_is_stray(request->http->service))
		return clog_error_refuse(err, REFUSAL_MEMBER_STRAY);
	if (state.cluster == 0)
		return clog_error_set(err, -EHOSTUNREACH, "this member has not joined a cluster yet");
	return state.cluster == request->target.cluster
	               ? 0
	               : clog_error_set(
				 err, -EREMCHG,
				 "this member belongs to a different cluster than the one specified in ?cluster=");
}

static int take_lines(struct http_request *request, struct http_lines *lines, struct clog_error *err)
{
	int rc = check_origin(request, lines, err);
	if (rc == 0)
		rc = http_target_take(&request->target, request->method, lines->path, lines->query, err);
	if (rc == 0)
		rc = take_words(request, lines, err);
	if (rc == 0 && http_target_appends(&request->target, request->method))
		rc = http_attributes_take(lines, &request->attributes, &request->attributes_size, err);
	if (rc == 0 && request->target.route->handler == http_keys_run)
		rc = http_keys_take(request, lines, err);
	if (rc == 0 && request->target.route->right == HTTP_RIGHT_PRODUCE &&
	    http_route_serves(request->target.route, request->method))
		rc = http_id_take(request, lines, err);
	if (rc == 0 && request->target.route->handler == http_locks_break)
		rc = http_locks_take(&request->target, err);
	if (rc == 0 && request->target.has_cluster)
		rc = check_cluster(request, err);
	return rc == 0 ? take_upgrade(request, lines, err) : rc;
}

static void refuse(struct http_request *request, const char *path, int rc, const char *sentence)
{
	char hint[HTTP_HINT_SIZE];
	const char *advice = NULL;
	const bool lacks_name = rc == -EINVAL && strrchr(path, '/')[1] == '\0' &&
	                        http_target_path(&(struct http_target){0}, request->method, path, NULL) != 0;
	if (rc == -ENOENT || lacks_name)
		advice = http_hint_path(request->method, path, hint);
	else if (rc == -EACCES)
		advice = "use the member's address, or a host name listed in clogd's --http-name";
	if (rc == -ESHUTDOWN) /* from check_cluster */
		http_answer_refusal(request, REFUSAL_MEMBER_STRAY, sentence);
	else
		HTTP_ERROR(request, rc, rc == -ENOENT ? REFUSAL_NO_SUCH_ROUTE : REFUSAL_NONE, sentence, advice);
}

void http_head_take(struct http_request *request, struct http_lines *lines)
{
	struct clog_error err = {0};
	request->method = http_method_of(lines->method);
	request->old = lines->old;
	request->close = lines->old || http_parse_lists(lines, "connection", "close");
	if (!take_length(request, lines))
		return;
	const int rc = take_lines(request, lines, &err);
	if (rc != 0) {
		refuse(request, lines->path, rc, err.text);
		return;
	}
	/* The book's clients say in the body what they want, and browsers have none. */
	if (request->target.route->handler == http_book_run && request->whole &&
	    http_answer_wanted(request, "text/html"))
		(void)http_target_path(&request->target, request->method, "/ui", NULL);
	http_request_begin(request, lines);
}
