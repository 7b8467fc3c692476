/* http_append: POST /, POST /v1/records and POST /v1/lines. */
#include "net/http/records/records.h"

#include "base/error/error.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "net/http/records/http_id.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PATH_SIZE (SERVICE_LOG_NAME_SIZE + 24)
#define OWN_JSON "to store plain JSON as it is, POST it to /v1/logs/NAME/lines (/v1/lines is the default log)"

/* Joins texts that are known to fit. With snprintf this costs more than the append itself. */
static void join(char *to, const char *const *texts)
{
	for (; *texts != NULL; texts++)
		to = stpcpy(to, *texts);
}
#define JOIN(to, ...) join(to, (const char *const[]){__VA_ARGS__, NULL})

/* `ending` is /records or /lines. */
static const char *path_of(const char *log, const char *ending, char path[PATH_SIZE])
{
	JOIN(path, log[0] != '\0' ? "/v1/logs/" : "/v1", log, ending);
	return path;
}

static void tell(struct http_request *request, const struct service_append *append)
{
	char path[PATH_SIZE], headers[PATH_SIZE + 128 + HTTP_ID_HEADERS_SIZE], digits[HTTP_DIGITS_SIZE];
	char id_text[HTTP_ID_HEADERS_SIZE];
	const char *const of_id = http_id_headers(request, id_text);
	struct json_out json = json_out_begin();
	json_out_number(&json, "offset", append->first_offset);
	if (request->target.route->body == HTTP_BODY_BOOK) {
		http_answer_json(request, 200, of_id, &json);
		return;
	}
	const char *const offset = http_digits(append->first_offset, digits);
	JOIN(headers, "Location: ", path_of(request->target.log, "/records/", path), offset,
	     "\r\nClog-Offset: ", offset, "\r\n", of_id);
	json_out_number(&json, "count", append->count);
	http_answer_json(request, 201, headers, &json);
}

static void end_span(const struct http_request *request, const struct service_append *append,
                     const struct trace_scope *scope, int status)
{
	const bool book = request->target.route->body == HTTP_BODY_BOOK;
	const bool lines = request->target.route->body == HTTP_BODY_LINES, named = request->target.log[0] != '\0';
	const char *const name = book    ? "POST /"
	                         : lines ? (named ? "POST /v1/logs/{log}/lines" : "POST /v1/lines")
	                                 : (named ? "POST /v1/logs/{log}/records" : "POST /v1/records");
	char path[PATH_SIZE];
	if (scope->context.sampled)
		trace_add(&(struct trace_span){
			.scope = *scope,
			.kind = TRACE_SERVER,
			.name = name,
			.attributes = {TRACE_TEXT("http.request.method", "POST"),
		                       TRACE_TEXT("http.route", name + strlen("POST ")),
		                       TRACE_TEXT("url.path",
		                                  book ? "/" : path_of(request->target.log, strrchr(name, '/'), path)),
		                       TRACE_TEXT("url.scheme", request->tls ? "https" : "http"),
		                       TRACE_NUMBER("http.response.status_code", status != 0
		                                                                         ? http_status_of(status)->http
		                                                                 : book ? 200
		                                                                        : 201),
		                       TRACE_NUMBER("clog.records", append->count),
		                       status == 0 ? TRACE_NUMBER("clog.offset", append->first_offset)
		                                   : TRACE_TEXT("error.type", strerrorname_np(-status))},
			.error = status == 0 ? NULL : strerrordesc_np(-status)});
}

static void appended(struct service_append *append, void *arg)
{
	struct http_request *request = arg;
	end_span(request, append, &append->span, append->status);
	if (!http_request_answered(request))
		return;
	if (append->status == 0)
		tell(request, append);
	else if (http_id_drop(request, append->status))
		http_append_run(request);
	else if (request->id != NULL && service_unknown(append->status))
		HTTP_ERROR(request, append->status,
		           .advice = "send the same request again now, to any member; its Idempotency-Key prevents a "
		                     "duplicate");
	else
		http_answer_error(request, append->status, NULL);
}

static void start(struct http_request *request, const struct service_batch *batch)
{
	const struct trace_scope span = trace_enter(&request->trace);
	struct service_id id;
	if (request->id != NULL)
		gate_id(&request->caller, (struct service_bytes){request->id, (uint32_t)strlen(request->id)}, &id);
	struct service_target target = {.log = request->log, .expected = request->expected, .user = request->user};
	int rc;
	do {
		if (!http_id_allow(request))
			return;
		target.id = request->id != NULL ? &id : NULL;
		rc = service_append_to(request->http->service, &request->append, &target, batch, appended, request);
	} while (http_id_drop(request, rc));
	if (rc == 0) {
		request->append.span = span;
		return;
	}
	end_span(request, &request->append, &span, rc);
	if (http_request_answered(request))
		http_answer_error(request, rc, NULL);
}

/* The body is the value, and the request's headers have given the attributes. */
static void start_one(struct http_request *request, const char *body, uint32_t size)
{
	struct service_batch batch = {.data = body, .sizes = &size, .count = 1};
	if (request->attributes != NULL) {
		struct service_attributes attributes;
		const struct service_bytes encoded = {request->attributes, request->attributes_size};
		if (service_attributes_decode(&attributes, encoded) == 0 && attributes.null && size > 0) {
			if (http_request_answered(request))
				http_answer_error(request, -EINVAL, "the body must be empty when Clog-Null is true");
			return;
		}
		batch.attributes = request->attributes;
		batch.attribute_sizes = &request->attributes_size;
	}
	start(request, &batch);
}

static void start_many(struct http_request *request, const struct service_batch *batch, const char *warning)
{
	if (warning[0] != '\0') {
		struct clog_error advised;
		clog_error_set(&advised, 0, "%s; " OWN_JSON, warning);
		http_answer_warn(request, advised.text);
	}
	start(request, batch);
}

static void decoded(struct http_request *request, const struct http_decoded *body)
{
	if (body->has_relative_time)
		http_id_note_relative_time(request);
	if (body->status == 0 && body->records == NULL)
		start_one(request, body->text, (uint32_t)body->size);
	else if (body->status == 0)
		start_many(request, body->records, body->sentence);
	else if (!http_request_answered(request))
		return;
	else if (body->status == -EAGAIN)
		http_answer_refusal(request, REFUSAL_LIMIT_REACHED, body->sentence);
	else if (body->status == -EMEDIUMTYPE)
		HTTP_ERROR(request, -EINVAL, .sentence = body->sentence, .status = 415,
		           .headers = "Accept-Encoding: gzip, identity\r\n");
	else if (body->status == -EINVAL && body->records != NULL && request->target.route->body != HTTP_BODY_LINES)
		HTTP_ERROR(request, body->status, .sentence = body->sentence,
		           .advice = "this path expects base64-encoded records; " OWN_JSON);
	else
		http_answer_error(request, body->status, body->sentence);
}

/* The request is pending from here to its answer, so it is appended even if its client hangs up meanwhile. */
void http_append_run(struct http_request *request)
{
	request->pending = true;
	http_decode(request, decoded);
}
