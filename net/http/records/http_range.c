/* http_range: GET /v1/records: records one after the other, each a line of JSON, or their bytes joined. */
#include "net/http/records/records.h"

#include "net/http/protocol/protocol.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static int put_line(struct http_request *request, const struct service_record *record, const void *data)
{
	size_t size;
	char *line = http_json_record(record, data, "", "\n", &size);
	const int rc = line != NULL ? http_answer_put(request, line, size) : -ENOMEM;
	free(line);
	return rc;
}

static int put_bytes(struct http_request *request, const struct service_record *record, const void *data)
{
	return http_answer_put(request, data, record->size + record->newline);
}

/* The answer has begun, as one that is whole: that it is not is shown by its missing end. */
static void failed(struct http_request *request, int status)
{
	(void)status;
	http_answer_break(request);
}

static void more(struct http_request *request)
{
	if (request->cursor.offset < request->end)
		http_pieces_fill(request);
	if (!request->pending && request->more != NULL && request->cursor.offset >= request->end)
		http_answer_finish(request);
}

void http_range_send(struct http_request *request, const char *more_headers)
{
	char headers[512];
	struct service_state state;
	service_state(request->http->service, &state);
	const bool joined = http_answer_wanted(request, "application/octet-stream");
	snprintf(headers, sizeof headers,
	         "Vary: Accept, Authorization\r\nClog-First-Offset: %" PRIu64 "\r\nClog-Next-Offset: %" PRIu64
	         "\r\nClog-Log-Id: %" PRIu32 "\r\nClog-Cluster: %" PRIu64 "\r\n%s",
	         request->cursor.offset, request->end, request->log, state.cluster, more_headers);
	request->put = joined ? put_bytes : put_line;
	request->failed = failed;
	http_answer_begin(request, 200, joined ? "application/octet-stream" : "application/x-ndjson", headers, more);
}

static void run(struct http_request *request)
{
	struct service_log log;
	if (!http_logs_state(request, &log))
		return;
	const uint64_t from = request->target.has_from ? request->target.from : log.first_offset;
	request->end = log.next_offset;
	if (from < log.first_offset || from > log.next_offset) {
		http_answer_error(request, from < log.first_offset ? -ESTALE : service_absence(request->freshness),
		                  NULL);
		return;
	}
	if (request->target.has_limit && request->target.limit < request->end - from)
		request->end = from + request->target.limit;
	http_pieces_start(request, from);
	http_range_send(request, "");
}

static void decided(struct service_read *read, void *arg)
{
	struct http_request *request = arg;
	const int status = read->status;
	service_read_end(request->http->service, read);
	if (!http_request_answered(request))
		return;
	if (status == 0)
		http_range_run(request); /* there may be more */
	else if (status == -ENOENT)
		http_since_find(request, run);
	else
		http_answer_error(request, status, NULL);
}

void http_range_run(struct http_request *request)
{
	struct service *service = request->http->service;
	struct service_state state;
	struct service_log log;
	service_state(service, &state);
	if (state.settled || service_log(service, request->log, &log) != 0) {
		http_since_find(request, run);
		return;
	}
	/* Where the log ends is not known yet: the read of the next record is answered when it is. */
	request->read = (struct service_read){.kind = SERVICE_STAT, .log = log.id, .offset = log.next_offset};
	request->pending = true;
	const int rc = service_read(service, &request->read, decided, request);
	if (rc == SERVICE_PENDING)
		return;
	request->pending = false;
	if (rc == SERVICE_DONE)
		service_read_end(service, &request->read);
	http_since_find(request, run);
}
