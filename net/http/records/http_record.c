/* http_record: one record, by GET /v1/records/N, and by the book's GET /. */
#include "net/http/records/records.h"

#include "base/error/error.h"
#include "net/http/protocol/protocol.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A record never changes, but a log may be made anew: so its checksum is part of its tag, and of the other form's too. */
#define TAG_SIZE 64

int http_record_send(struct http_request *request, const struct service_record *record, const void *data,
                     const char *more_headers)
{
	const bool json = http_answer_wanted(request, "application/json");
	char headers[HTTP_RECORD_HEADERS_SIZE + HTTP_ATTRIBUTES_TEXT_SIZE];
	char *const end = stpcpy(headers, more_headers);
	if (!json && http_attributes_print(record->attributes, end) != 0)
		return -EIO;
	size_t size = record->size;
	char *body = json ? http_json_record(record, data, "", "\n", &size) : malloc(size + 1);
	if (body == NULL)
		return -ENOMEM;
	if (!json && size > 0)
		memcpy(body, data, size);
	http_answer(request, 200, json ? "application/json" : "application/octet-stream", headers, body, size);
	return 0;
}

static void tell_record(struct http_request *request)
{
	const struct service_record *record = &request->read.record;
	const bool json = http_answer_wanted(request, "application/json");
	/* A name may pass to a new log, even within a second: then only the tag, which has the log's id, can validate. */
	const bool lasts = request->log == SERVICE_DEFAULT_LOG || request->target.has_id;
	char tag[TAG_SIZE], headers[HTTP_RECORD_HEADERS_SIZE], date[HTTP_DATE_SIZE] = "", id[16] = "";
	const struct http_state state = {true, tag, lasts ? (int64_t)(record->time_ns / 1000000000u) : 0};
	if (lasts)
		http_date_write(state.modified_s, date);
	if (request->log != SERVICE_DEFAULT_LOG)
		snprintf(id, sizeof id, "-%" PRIu32, request->log);
	snprintf(tag, sizeof tag, "\"%" PRIu64 "-%08" PRIx32 "%s%s\"", record->offset, record->crc32c, id,
	         json ? "-json" : "");
	snprintf(headers, sizeof headers,
	         "ETag: %s\r\nCache-Control: private, %s%s\r\nVary: Accept, Authorization\r\n"
	         "Clog-Offset: %" PRIu64 "\r\nClog-Term: %" PRIu64 "\r\nClog-Log-Id: %" PRIu32 "\r\n",
	         tag, lasts ? "max-age=31536000, immutable\r\nLast-Modified: " : "no-cache", date, record->offset,
	         record->term, request->log);
	if (!http_answer_condition(request, &state, headers))
		return;
	const int rc = http_record_send(request, record, request->read.data, headers);
	if (rc != 0)
		http_answer_error(request, rc, NULL);
}

static void tell_book(struct http_request *request)
{
	size_t size;
	char *body = http_json_book(&request->read.record, request->read.data, &size);
	if (body == NULL)
		http_answer_error(request, -ENOMEM, NULL);
	else
		http_answer(request, 200, "application/json", NULL, body, size);
}

static void tell(struct http_request *request)
{
	if (request->keys != NULL)
		http_keys_tell(request);
	else if (request->read.status != 0)
		http_answer_error(request, request->read.status, NULL);
	else if (request->target.route->handler == http_book_run)
		tell_book(request);
	else
		tell_record(request);
}

static void read_done(struct service_read *read, void *arg)
{
	struct http_request *request = arg;
	struct service *service = request->http->service;
	const bool kept = request->connection != NULL &&
	                  (service_share_keep(&request->connection->share) || read->status != 0);
	if (kept)
		tell(request);
	service_read_end(service, read);
	if (http_request_answered(request) && !kept)
		http_record_read(request);
}

void http_record_read(struct http_request *request)
{
	if (!service_share_ask(&request->connection->share, SERVICE_TURN_SIZE)) {
		request->retry = http_record_read;
		return;
	}
	request->pending = true;
	request->read.user = gate_user(&request->caller);
	const int rc = service_read(request->http->service, &request->read, read_done, request);
	if (rc == SERVICE_PENDING)
		return;
	if (rc == SERVICE_DONE) {
		read_done(&request->read, request);
		return;
	}
	request->pending = false;
	service_share_keep(&request->connection->share);
	http_answer_error(request, rc, NULL);
}

static void start(struct http_request *request, uint64_t offset)
{
	request->read = (struct service_read){
		.kind = SERVICE_RECORD, .log = request->log, .offset = offset, .fresh = true};
	http_record_read(request);
}

void http_record_run(struct http_request *request)
{
	start(request, request->target.offset);
}

void http_book_run(struct http_request *request)
{
	struct clog_error err = {0};
	uint64_t offset;
	const int rc = http_json_consume(request->body, request->body_size, &offset, &err);
	if (rc == 0)
		start(request, offset);
	else if (request->body_size == 0)
		http_answer_error(request, rc, "the URL has no path, and GET / needs a body such as {\"offset\":0}");
	else
		http_answer_error(request, rc, err.text);
}
