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

static void start(struct http_request *request, const void *data, const uint32_t *sizes, uint32_t count)
{
	const struct trace_scope span = trace_enter(&request->trace);
	const struct service_batch batch = {data, sizes, count};
	const struct service_target target = {.log = request->log, .expected = request->expected};
	request->pending = true;
	const int rc = service_append_to(request->http->service, &request->append, &target, &batch, appended, request);
	if (rc == 0) {
		request->append.span = span;
		return;
	}
	request->pending = false;
	end_span(request, &request->append, &span, rc);
	http_answer_error(request, rc, service_reason(request->http->service, rc));
}

static void start_batch(struct http_request *request, int rc, const struct clog_error *err)
{
	if (rc == 0 && request->batch.count == 0)
		http_answer_error(request, -EINVAL, "there is no record in it");
	else if (rc == 0)
		start(request, request->batch.data, request->batch.sizes, request->batch.count);
	else
		http_answer_error(request, rc, err->text);
}

void http_append_run(struct http_request *request)
{
	struct clog_error err = {0};
	const char *const body = request->body;
	const size_t size = request->body_size;
	int rc;
	if (request->target.route == HTTP_BOOK)
		rc = http_json_produce(body, size, &request->batch, &err);
	else if (strncasecmp(request->content_type, "application/json", strlen("application/json")) == 0)
		rc = http_json_list(body, size, &request->batch, &err);
	else if (strncasecmp(request->content_type, "application/x-ndjson", strlen("application/x-ndjson")) == 0)
		rc = http_json_lines(body, size, &request->batch, &err);
	else {
		const uint32_t one = (uint32_t)size;
		start(request, body, &one, 1);
		return;
	}
	start_batch(request, rc, &err);
}
