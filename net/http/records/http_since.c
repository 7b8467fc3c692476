/* http_since: turns ?since=WHEN into ?from=N. */
#include "net/http/records/records.h"

#include "net/http/protocol/protocol.h"

#include <errno.h>

static void found(struct service_read *read, void *arg)
{
	struct http_request *request = arg;
	const int status = request->http->stopping ? -ESHUTDOWN : read->status;
	request->target.from = read->record.offset;
	request->target.has_from = true;
	service_read_end(request->http->service, read);
	if (!http_request_answered(request))
		return;
	if (status == 0)
		request->resume(request);
	else
		http_answer_error(request, status, NULL);
}

void http_since_find(struct http_request *request, void (*resume)(struct http_request *request))
{
	if (!request->target.has_since) {
		resume(request);
		return;
	}
	request->read = (struct service_read){
		.kind = SERVICE_SEEK, .log = request->log, .time_ns = request->target.since_ns};
	request->resume = resume;
	const int rc = service_read(request->http->service, &request->read, found, request);
	request->pending = rc >= 0;
	if (rc == SERVICE_DONE)
		found(&request->read, request);
	else if (rc < 0)
		http_answer_error(request, rc, NULL);
}
