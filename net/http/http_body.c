/* http_body: the sizes and content types of each kind of body that a route may take.
 *
 * Any web page can make a browser POST a form or plain text to another site. So no POST takes those types, except for
 * lines and empty bodies that do not come from a browser. */
#include "net/http/private.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

/* Whether the Content-Type is acceptable for /lines. Log shippers and curl send text and form types, which any web page
 * can also POST. Old browsers omit Origin then, so browsers may not use those types. */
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

/* A job's reason may be as long as its worker's error, and is shortened later. */
static size_t short_size_max(const struct http_route *route)
{
	const bool has_reason = route->step == HTTP_STEP_RETRY || route->step == HTTP_STEP_FAIL ||
	                        route->step == HTTP_STEP_RELEASE;
	return has_reason ? HTTP_BODY_SIZE_MAX : HTTP_ASK_SIZE_MAX;
}

size_t http_body_size_max(const struct http_request *request)
{
	const bool json = http_request_is_type(request, "application/json"), untyped = request->content_type[0] == '\0';
	switch (request->target.route->body) {
	case HTTP_BODY_NONE:
	case HTTP_BODY_TEXT:
	case HTTP_BODY_OPTIONAL:
		if (request->whole && !request->browser) /* many clients give an empty body a type */
			return HTTP_ASK_SIZE_MAX;
		return request->method != HTTP_POST || json || untyped ? short_size_max(request->target.route) : 0;
	case HTTP_BODY_JSON:
		return json ? HTTP_ASK_SIZE_MAX : 0;
	case HTTP_BODY_ACL:
		return AUTH_ACL_SIZE_MAX;
	case HTTP_BODY_VALUE:
		return SERVICE_RECORD_SIZE_MAX;
	case HTTP_BODY_RECORDS:
		if (http_request_is_type(request, "application/octet-stream"))
			return SERVICE_RECORD_SIZE_MAX;
		return json || http_request_is_type(request, "application/x-ndjson") ? HTTP_BODY_SIZE_MAX : 0;
	case HTTP_BODY_LINES:
		return is_type_of_lines(request) ? HTTP_BODY_SIZE_MAX : 0;
	case HTTP_BODY_BOOK:
		return json ? HTTP_ONE_SIZE_MAX : 0;
	}
	return 0;
}

const char *http_body_types(const struct http_request *request)
{
	const enum http_body body = request->target.route->body;
	if (body == HTTP_BODY_NONE)
		return "this request must not have a body or a Content-Type header";
	if (body == HTTP_BODY_RECORDS)
		return "unsupported Content-Type: expected application/octet-stream, application/x-ndjson or "
		       "application/json; for plain text, use /lines instead of /records";
	if (body == HTTP_BODY_LINES && request->browser)
		return "unsupported Content-Type: a browser must send application/octet-stream, application/x-ndjson "
		       "or application/json";
	if (body == HTTP_BODY_LINES)
		return "unsupported Content-Type: expected text/plain, application/x-ndjson or application/json";
	if (body == HTTP_BODY_OPTIONAL)
		return "unsupported Content-Type: expected application/json, or no body and no Content-Type";
	return "unsupported Content-Type: expected application/json";
}

const char *http_body_word(struct http_request *request)
{
	while (request->body_size > 0 && isspace((unsigned char)request->body[request->body_size - 1]))
		request->body[--request->body_size] = '\0';
	return strlen(request->body) == request->body_size ? request->body + strspn(request->body, " \t\r\n") : "";
}
