/* http_refresh: requests whose answer shows where a log ends, or which logs exist, first refresh (service/refresh.h). A
 * single record sees to that itself. The access list and the tokens are refreshed, too. An answer without the leader's
 * word says so. */
#include "net/http/private.h"

#include <errno.h>

/* Whether this member has all records of a range already. */
static bool is_here(const struct http_target *target, const struct service_log *log)
{
	return target->has_from && target->has_limit && target->from <= log->next_offset &&
	       target->limit <= log->next_offset - target->from;
}

static bool depends_on_end(const struct http_request *request)
{
	const struct http_target *target = &request->target;
	struct service_log log;
	if (request->method != HTTP_GET && request->method != HTTP_HEAD)
		return false;
	if (http_target_is_topic(target))
		return true;
	/* The leader is asked for an unknown name anyway. */
	if (service_log_find(request->http->service, http_request_log(request), &log) != 0)
		return false;
	switch (target->route) {
	case HTTP_RECORDS:
		return !is_here(target, &log);
	case HTTP_TAIL:
		return !target->has_from;
	case HTTP_LOGS:
	case HTTP_ONE_LOG:
	case HTTP_LEVEL:
	case HTTP_COMPRESSION:
	case HTTP_RETENTION:
	case HTTP_ACL:
	case HTTP_TOKENS:
		return true;
	default:
		return false;
	}
}

static void refreshed(void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	request->freshness = request->read.refresh.freshness;
	if (request->http->stopping)
		http_answer_error(request, -ESHUTDOWN, NULL);
	else
		request->resume(request);
}

void http_refresh(struct http_request *request, void (*resume)(struct http_request *request))
{
	request->resume = resume;
	request->pending = depends_on_end(request) &&
	                   service_refresh(request->http->service, &request->read.refresh, SERVICE_LOG_LIST, refreshed,
	                                   request) == SERVICE_PENDING;
	if (request->pending)
		return;
	request->freshness = request->read.refresh.freshness;
	resume(request);
}

const char *http_refresh_header(const struct http_request *request)
{
	const enum http_route route = request->target.route;
	/* These must answer at once while the cluster is in trouble, so they never ask. */
	const bool own_view = route == HTTP_STATUS || route == HTTP_MEMBERS || route == HTTP_METRICS ||
	                      route == HTTP_HISTORY;
	return own_view || request->freshness != SERVICE_CONFIRMED ||
	                       request->read.refresh.freshness != SERVICE_CONFIRMED
	               ? "Clog-Unconfirmed: true\r\n"
	               : "";
}
