#include "net/http/records/http_id.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "net/http/private.h"
#include "net/http/protocol/http_parse.h"
#include "net/http/protocol/protocol.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <openssl/evp.h>
#include <openssl/sha.h>

#define IGNORED "Idempotency-Key was ignored, so a retry may append again: "

static const char ids_off[] = IGNORED
	"append ids are off in this cluster; an administrator turns them on with 'clog ids on'";
static const char too_many_logs[] = IGNORED "the cluster has too many logs to add one for ids";

/* The standard has the id in quotes, but most clients send it bare. */
static struct service_bytes unquote(const char *text)
{
	const size_t size = strlen(text), quotes = size >= 2 && text[0] == '"' && text[size - 1] == '"';
	return (struct service_bytes){text + quotes, (uint32_t)(size - 2 * quotes)};
}

/* Finds the id, whose data stays NULL without the header. False if the headers have different ones. */
static bool find_id(const struct http_lines *lines, struct service_bytes *id)
{
	for (size_t i = 0; i < lines->header_count; i++) {
		if (strcasecmp(lines->headers[i].name, "idempotency-key") != 0)
			continue;
		const struct service_bytes own = unquote(lines->headers[i].value);
		if (id->data != NULL && (own.size != id->size || memcmp(own.data, id->data, own.size) != 0))
			return false;
		*id = own;
	}
	return true;
}

/* The digest of a long id stands for it. All versions must get the same. */
static char *copy_id(struct service_bytes id)
{
	unsigned char digest[SHA256_DIGEST_LENGTH], text[2 * SHA256_DIGEST_LENGTH];
	if (service_id_fits(id.size))
		return strndup(id.data, id.size);
	EVP_EncodeBlock(text, SHA256(id.data, id.size, digest), sizeof digest);
	return strdup((const char *)text);
}

static bool has_relative_time(const struct http_lines *lines)
{
	const char *text;
	return http_parse_header(lines, "clog-producer-time", &text) == 0 &&
	       service_when_is_relative(text, strlen(text), clock_ns(CLOCK_REALTIME));
}

int http_id_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	struct service_state state;
	struct service_bytes id = {0};
	const bool is_one = find_id(lines, &id);
	if (id.data == NULL)
		return 0;
	service_state(request->http->service, &state);
	if (!http_target_appends(&request->target, request->method))
		request->id_warning = IGNORED "it does not apply to keys; use If-Match or If-None-Match";
	else if (request->expected != SERVICE_ANYWHERE)
		request->id_warning = "Idempotency-Key was ignored, because the request has a Clog-Expected-Offset";
	else if (state.id_window_ms == 0)
		request->id_warning = ids_off;
	else if (!is_one || id.size == 0)
		request->id_warning = is_one ? IGNORED "it is empty" : IGNORED "the request has two different ones";
	if (request->id_warning != NULL)
		return 0;
	request->id = copy_id(id);
	request->id_window_s = state.id_window_ms / 1000;
	if (has_relative_time(lines))
		http_id_note_relative_time(request);
	return request->id != NULL ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

void http_id_note_relative_time(struct http_request *request)
{
	if (request->id != NULL)
		request->id_warning = "Idempotency-Key cannot protect this append: " SERVICE_ID_RELATIVE;
}

bool http_id_drop(struct http_request *request, int status)
{
	if (request->id == NULL || (status != -ENOPROTOOPT && status != -EMLINK))
		return false;
	free(request->id);
	request->id = NULL;
	request->id_warning = status == -EMLINK ? too_many_logs : ids_off;
	return true;
}

bool http_id_allow(struct http_request *request)
{
	const char *const warning = request->id_warning;
	if (!request->target.once || (request->id != NULL && warning == NULL))
		return true;
	if (!http_request_answered(request))
		return false;
	if (warning == ids_off || warning == too_many_logs)
		http_answer_refusal(request, REFUSAL_IDS_OFF, warning + strlen(IGNORED));
	else
		http_answer_error(request, -EINVAL,
		                  "once=true needs exactly one Idempotency-Key, and cannot be used with "
		                  "Clog-Expected-Offset or a relative producer's time");
	return false;
}

const char *http_id_headers(const struct http_request *request, char text[HTTP_ID_HEADERS_SIZE])
{
	char digits[HTTP_DIGITS_SIZE];
	if (request->id == NULL || request->id_warning != NULL)
		return "";
	char *const end = stpcpy(stpcpy(text, "Clog-Id-Window: "), http_digits(request->id_window_s, digits));
	stpcpy(end, request->append.repeated ? "\r\nClog-Repeated: true\r\n" : "\r\n");
	return text;
}
