/* http_refresh: before an answer shows where a log ends, which logs exist, the access list or the tokens, this member
 * catches up with the leader (service/refresh.h). A read of a single record does that itself. If no leader confirms the
 * member's state, the answer gets a header that says so. */
#include "net/http/private.h"

#include "net/http/protocol/protocol.h"

#include <errno.h>

/* Whether this member already has all the records that ?from= and ?limit= ask for. */
static bool is_here(const struct http_target *target, const struct service_log *log)
{
	return target->has_from && target->has_limit && target->from <= log->next_offset &&
	       target->limit <= log->next_offset - target->from;
}

static bool depends_on_end(const struct http_request *request)
{
	const struct http_target *target = &request->target;
	const enum http_view view = target->route->view;
	struct service_log log;
	if (view != HTTP_VIEW_LOGS && view != HTTP_VIEW_RANGE && view != HTTP_VIEW_TAIL)
		return false;
	if (!http_route_needs_log(target->route))
		return true;
	/* No refresh is needed for an unknown log: looking up its name asks the leader anyway. */
	if (service_log_find(request->http->service, http_request_log(request), &log) != 0)
		return false;
	if (view == HTTP_VIEW_RANGE)
		return !is_here(target, &log);
	return view != HTTP_VIEW_TAIL || !target->has_from;
}

static void go_on(struct http_request *request)
{
	if (request->http->stopping)
		http_answer_error(request, -ESHUTDOWN, NULL);
	else
		request->resume(request);
}

/* One answer of the leader ends the wait of many requests, so each goes on in its connection's turn. */
static void refreshed(void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	request->freshness = request->read.refresh.freshness;
	request->retry = go_on;
	http_wire_wake(request->connection);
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
	const bool own_view = request->target.route->view == HTTP_VIEW_UNCONFIRMED;
	return own_view || request->freshness != SERVICE_CONFIRMED ||
	                       request->read.refresh.freshness != SERVICE_CONFIRMED
	               ? "Clog-Unconfirmed: true\r\n"
	               : "";
}
