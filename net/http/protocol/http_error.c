/* http_error: answers that report an error. */
#include "net/http/protocol/protocol.h"

#include "base/observe/observe.h"
#include "base/parse/parse.h"
#include "net/http/http_hint.h"
#include "net/http/protocol/http_status.h"

#include <stdio.h>
#include <string.h>

#define HEADERS_SIZE 512U /* bytes of an error's extra header lines */

/* Shippers rarely show an answer to anybody. Denials and outages have events of their own. */
static void report_lines(const struct http_request *request, int status, const char *sentence)
{
	struct http *http = request->http;
	const bool lasts = status == 400 || status == 404 || status == 410 || status == 413 || status == 415 ||
	                   status == 507;
	if (!lasts || request->target.route->body != HTTP_BODY_LINES ||
	    !observe_limit_allows(&http->lines_limit, uv_now(http->loop), HTTP_WARNING_MS))
		return;
	observe_event(OBSERVE_WARNING, "lines_refused", OBSERVE_TEXT("log", http_request_log(request)),
	              OBSERVE_TEXT("address", request->caller.address), OBSERVE_NUMBER("status", status),
	              OBSERVE_TEXT("reason", sentence));
}

static const char *advice_for(const struct http_request *request, const struct http_error *error,
                              char hint[HTTP_HINT_SIZE])
{
	const struct refusal_row *const row = refusal_row(error->refusal);
	/* The usual advice for these two is too general, or about a record. */
	const bool wants_usage = error->refusal == REFUSAL_INVALID_REQUEST ||
	                         (row->http_advice == NULL && (error->code == -EINVAL || error->code == -ENOENT));
	if (error->advice != NULL)
		return error->advice;
	if (wants_usage && request->target.route != &http_route_none)
		return http_hint_usage(&request->target, hint);
	return row->http_advice != NULL ? row->http_advice : http_status_of(error->code)->http_advice;
}

static const char *usual_headers(const struct http_error *error)
{
	if (error->status == 503 && !service_unknown(error->code))
		return "Retry-After: 1\r\n";
	return error->status == 401 ? "WWW-Authenticate: Bearer realm=\"clog\"\r\n" : "";
}

void http_error_send(struct http_request *request, struct http_error error)
{
	char hint[HTTP_HINT_SIZE];
	char headers[HEADERS_SIZE];
	size_t size = 0;
	error.code = error.code != 0 ? error.code : refusal_row(error.refusal)->code;
	const struct refusal_row *const usual = http_status_of(error.code);
	if (error.refusal == REFUSAL_NONE)
		error.refusal = refusal_of(error.code)->code != 0 ? usual->refusal : REFUSAL_INTERNAL_ERROR;
	const struct refusal_row *const row = refusal_row(error.refusal);
	if (error.status == 0)
		error.status = row->http != 0 ? row->http : usual->http;
	report_lines(request, error.status, error.sentence != NULL ? error.sentence : row->sentence);
	/* The sentence may have bytes of the request in it: what is not UTF-8 is left out. */
	const bool has_sentence = error.sentence != NULL && parse_is_utf8(error.sentence, strlen(error.sentence));
	struct json_out json = json_out_begin();
	json_out_object(&json, "error");
	json_out_string(&json, "code", usual->errno_name);
	json_out_string(&json, "message", has_sentence ? error.sentence : row->sentence);
	json_out_string(&json, "advice", advice_for(request, &error, hint));
	json_out_bool(&json, "unknown", service_unknown(error.code));
	(void)snprintf(headers, sizeof headers, "Clog-Refusal: %s\r\n%s", row->name,
	               error.headers != NULL ? error.headers : usual_headers(&error));
	char *body = json_out_finish(&json, "", &size);
	if (body == NULL)
		http_answer_break(request);
	else
		http_answer(request, error.status, "application/json", headers, body, size);
}

void http_answer_cause(struct http_request *request, const struct clog_error *cause)
{
	if (cause->code == -EMSGSIZE && http_target_appends(&request->target, request->method))
		observe_refused_appends(cause->code, 1);
	HTTP_ERROR(request, cause->code, cause->refusal, cause->text);
}

void http_answer_refusal(struct http_request *request, enum refusal refusal, const char *sentence)
{
	HTTP_ERROR(request, .refusal = refusal, .sentence = sentence);
}

void http_answer_failure(struct http_request *request, const struct service_command *command, int status)
{
	struct clog_error cause;
	gate_explain(&request->caller, command, status, request->log, &cause);
	http_answer_cause(request, &cause);
}

void http_answer_error(struct http_request *request, int code, const char *sentence)
{
	struct clog_error cause;
	if (sentence != NULL)
		clog_error_set(&cause, code, "%s", sentence);
	else
		gate_explain(&request->caller, NULL, code, request->log, &cause);
	http_answer_cause(request, &cause);
}
