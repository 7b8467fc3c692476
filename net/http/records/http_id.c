#include "net/http/records/http_id.h"

#include "base/error/error.h"
#include "net/http/private.h"
#include "net/http/protocol/http_parse.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define IGNORED "Idempotency-Key was ignored, so a retry may append again: "

int http_id_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	struct service_state state;
	const char *text = "";
	const int rc = http_parse_header(lines, "idempotency-key", &text);
	if (rc == -ENOENT)
		return 0;
	service_state(request->http->service, &state);
	if (!http_target_appends(&request->target, request->method))
		request->id_warning = IGNORED "it does not apply to keys; use If-Match or If-None-Match";
	else if (request->expected != SERVICE_ANYWHERE)
		request->id_warning = "Idempotency-Key was ignored, because the request has a Clog-Expected-Offset";
	else if (state.id_window_ms == 0)
		request->id_warning = IGNORED
			"append ids are off in this cluster; an administrator turns them on with 'clog ids on'";
	if (request->id_warning != NULL)
		return 0;
	/* The standard has the id in quotes, but most clients send it bare. */
	size_t size = rc == 0 ? strlen(text) : 0;
	const size_t quotes = size >= 2 && text[0] == '"' && text[size - 1] == '"';
	size -= 2 * quotes;
	if (!service_id_fits(size))
		return clog_error_set(err, -EINVAL,
		                      "invalid Idempotency-Key header: expected one value of 1 to %u bytes",
		                      SERVICE_ID_SIZE_MAX);
	request->id = strndup(text + quotes, size);
	request->id_window_s = state.id_window_ms / 1000;
	return request->id != NULL ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

const char *http_id_headers(const struct http_request *request, char text[HTTP_ID_HEADERS_SIZE])
{
	char digits[HTTP_DIGITS_SIZE];
	if (request->id == NULL)
		return "";
	char *const end = stpcpy(stpcpy(text, "Clog-Id-Window: "), http_digits(request->id_window_s, digits));
	stpcpy(end, request->append.repeated ? "\r\nClog-Repeated: true\r\n" : "\r\n");
	return text;
}
