/* http_append: POST / and POST /v1/records. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/http_status.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define PATH_SIZE (SERVICE_LOG_NAME_SIZE + 24)

/* Joins texts that are known to fit. With snprintf this costs more than the append itself. */
static void join(char *to, const char *const *texts)
{
	for (; *texts != NULL; texts++)
		to = stpcpy(to, *texts);
}
#define JOIN(to, ...) join(to, (const char *const[]){__VA_ARGS__, NULL})

static const char *path_of(const struct http_request *request, char path[PATH_SIZE])
{
	if (request->target.log[0] == '\0')
		return request->target.route == HTTP_BOOK ? "/" : "/v1/records";
	JOIN(path, "/v1/logs/", request->target.log, "/records");
	return path;
}

static void tell(struct http_request *request, const struct service_append *append)
{
	char path[PATH_SIZE], headers[PATH_SIZE + 128], text[96];
	if (request->target.route == HTTP_BOOK) {
		snprintf(text, sizeof text, "{\"offset\":%" PRIu64 "}\n", append->first_offset);
		http_answer_text(request, 200, "application/json", text);
		return;
	}
	char digits[2][HTTP_DIGITS_SIZE];
	const char *const offset = http_digits(append->first_offset, digits[0]);
	const char *const count = http_digits(append->count, digits[1]);
	JOIN(headers, "Location: ", path_of(request, path), "/", offset, "\r\nClog-Offset: ", offset, "\r\n");
	JOIN(text, "{\"offset\":", offset, ",\"count\":", count, "}\n");
	char *body = strdup(text);
	if (body == NULL)
		http_answer_break(request);
	else
		http_answer(request, 201, "application/json", headers, body, strlen(body));
}

static void end_span(const struct http_request *request, const struct service_append *append,
                     const struct trace_scope *scope, int status)
{
	const bool book = request->target.route == HTTP_BOOK;
	const char *const name = book                             ? "POST /"
	                         : request->target.log[0] == '\0' ? "POST /v1/records"
	                                                          : "POST /v1/logs/{log}/records";
	char path[PATH_SIZE];
	if (scope->context.sampled)
		trace_add(&(struct trace_span){
			.scope = *scope,
			.kind = TRACE_SERVER,
			.name = name,
			.attributes = {TRACE_TEXT("http.request.method", "POST"),
		                       TRACE_TEXT("http.route", name + strlen("POST ")),
		                       TRACE_TEXT("url.path", path_of(request, path)),
		                       TRACE_TEXT("url.scheme", request->http->tls != NULL ? "https" : "http"),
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
	else
		http_answer_error(request, append->status, NULL);
}

static void start(struct http_request *request, const struct service_batch *batch)
{
	const struct trace_scope span = trace_enter(&request->trace);
	const struct service_target target = {.log = request->log, .expected = request->expected};
	request->pending = true;
	const int rc = service_append_to(request->http->service, &request->append, &target, batch, appended, request);
	if (rc == 0) {
		request->append.span = span;
		return;
	}
	request->pending = false;
	end_span(request, &request->append, &span, rc);
	http_answer_error(request, rc, service_reason(request->http->service, rc));
}

/* The body is the value, and the request's headers have given the attributes. */
static void start_one(struct http_request *request)
{
	const uint32_t size = (uint32_t)request->body_size;
	struct service_batch batch = {.data = request->body, .sizes = &size, .count = 1};
	if (request->attributes != NULL) {
		struct service_attributes attributes;
		const struct service_bytes encoded = {request->attributes, request->attributes_size};
		if (service_attributes_decode(&attributes, encoded) == 0 && attributes.null && size > 0) {
			http_answer_error(request, -EINVAL, "with Clog-Null the body must be empty");
			return;
		}
		batch.attributes = request->attributes;
		batch.attribute_sizes = &request->attributes_size;
	}
	start(request, &batch);
}

static void start_json(struct http_request *request,
                       int (*decode)(const char *text, size_t size, struct service_builder *batch,
                                     struct clog_error *err))
{
	struct service_builder builder = {0};
	struct clog_error err = {0};
	int rc = request->attributes == NULL
	                 ? decode(request->body, request->body_size, &builder, &err)
	                 : clog_error_set(&err, -EINVAL,
	                                  "Clog-Key and the like go with application/octet-stream: in JSON each "
	                                  "record has its own key, headers and producer_time");
	if (rc == 0 && builder.batch.count == 0)
		rc = clog_error_set(&err, -EINVAL, "there is no record in it");
	if (rc == 0)
		start(request, &builder.batch);
	else
		http_answer_error(request, rc, err.text);
	service_builder_finish(&builder);
}

void http_append_run(struct http_request *request)
{
	if (request->target.route == HTTP_BOOK)
		start_json(request, http_json_produce);
	else if (strncasecmp(request->content_type, "application/json", strlen("application/json")) == 0)
		start_json(request, http_json_list);
	else if (strncasecmp(request->content_type, "application/x-ndjson", strlen("application/x-ndjson")) == 0)
		start_json(request, http_json_lines);
	else
		start_one(request);
}
