/* http_decode: turns the body of an append into records.
 *
 * A large or compressed body takes many steps, and its text and records need memory that no pool counts. So such bodies
 * wait in a queue, and only the first is being decoded. Each step is a task of the loop's budget. */
#include "net/http/records/records.h"

#include "base/error/advice.h"
#include "base/error/error.h"
#include "net/http/protocol/http_gzip.h"
#include "net/http/protocol/protocol.h"
#include "net/http/records/http_batch.h"
#include "net/http/records/http_lines.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>

struct http_decoding {
	struct http_request *request;
	void (*cb)(struct http_request *request, const struct http_decoded *body);
	int (*step)(struct http_decoding *decoding); /* the next one; NULL after the last */
	char *text;
	size_t size;
	bool has_records; /* the text is being decoded into `records` */
	struct service_builder records;
	struct clog_error err;
	struct http_gzip gzip;
	struct buffer plain;
	struct http_batch batch;
	struct http_splitter splitter;
	struct service_attributes attributes;
	TAILQ_ENTRY(http_decoding) link;
};

/* ---- Steps ---- */

static int step_lines(struct http_decoding *decoding)
{
	const int rc = http_lines_step(&decoding->splitter, &decoding->records, &decoding->err);
	decoding->step = decoding->splitter.done ? NULL : step_lines;
	return rc;
}

static int begin_lines(struct http_decoding *decoding)
{
	const struct http_request *const request = decoding->request;
	struct service_attributes *const attributes = request->attributes != NULL ? &decoding->attributes : NULL;
	const struct service_bytes encoded = {request->attributes, request->attributes_size};
	if (attributes != NULL &&
	    (service_attributes_decode(attributes, encoded) != 0 || attributes->null || attributes->newline))
		return clog_error_set(&decoding->err, -EINVAL,
		                      "the Clog-Null and Clog-Newline headers cannot be used with /lines");
	/* In a compacted log the last piece of a line would pass for the key's value. */
	struct service_log log;
	const bool cuts = request->http->split_long_lines &&
	                  !(service_log(request->http->service, request->log, &log) == 0 && log.compact);
	const bool json = http_request_is_type(request, "application/json");
	decoding->splitter = (struct http_splitter){json ? HTTP_LINES_JSON : HTTP_LINES_TEXT, cuts, attributes};
	const int rc = http_lines_start(&decoding->splitter, decoding->text, decoding->size, &decoding->err);
	return rc != 0 ? rc : step_lines(decoding);
}

static int step_batch(struct http_decoding *decoding)
{
	const int rc = http_batch_step(&decoding->batch, &decoding->records, &decoding->err);
	decoding->step = decoding->batch.done ? NULL : step_batch;
	return rc;
}

static int begin_batch(struct http_decoding *decoding)
{
	const struct http_request *const request = decoding->request;
	if (request->attributes != NULL)
		return clog_error_set(&decoding->err, -EINVAL,
		                      "HTTP headers such as Clog-Key cannot be used with a JSON body; set \"key\", "
		                      "\"headers\" or \"producer_time\" in each record instead");
	if (request->target.route->body == HTTP_BODY_BOOK)
		return http_json_produce(decoding->text, decoding->size, &decoding->records, &decoding->err);
	const int rc = http_batch_init(&decoding->batch, http_request_is_type(request, "application/json"),
	                               decoding->text, decoding->size, &decoding->err);
	return rc != 0 ? rc : step_batch(decoding);
}

static bool is_one_value(const struct http_request *request)
{
	return request->target.route->body == HTTP_BODY_RECORDS &&
	       http_request_is_type(request, "application/octet-stream");
}

static int begin_text(struct http_decoding *decoding)
{
	decoding->step = NULL;
	decoding->has_records = !is_one_value(decoding->request);
	if (!decoding->has_records)
		return 0;
	return decoding->request->target.route->body == HTTP_BODY_LINES ? begin_lines(decoding) : begin_batch(decoding);
}

static int step_gzip(struct http_decoding *decoding)
{
	const int rc = http_gzip_step(&decoding->gzip, &decoding->plain, &decoding->err);
	clog_error_advise(&decoding->err, rc,
	                  rc == -EINVAL ? "send gzip data with --data-binary, or omit Content-Encoding" : NULL);
	decoding->text = decoding->plain.data;
	decoding->size = decoding->plain.size;
	decoding->step = decoding->gzip.done ? begin_text : step_gzip;
	return rc;
}

static int begin_gzip(struct http_decoding *decoding)
{
	const int rc = http_gzip_init(&decoding->gzip, decoding->text, decoding->size, decoding->request->body_max,
	                              &decoding->err);
	return rc != 0 ? rc : step_gzip(decoding);
}

/* Gives the outcome to the callback, which may free the request, and frees the decoding. */
static void end(struct http_decoding *decoding, int status)
{
	if (status == 0 && decoding->has_records && decoding->records.batch.count == 0)
		status = clog_error_set(&decoding->err, -EINVAL, "the request body contains no records");
	const struct http_decoded body = {status, decoding->err.text,
	                                  decoding->has_records ? &decoding->records.batch : NULL, decoding->text,
	                                  decoding->size};
	decoding->cb(decoding->request, &body);
	service_builder_finish(&decoding->records);
	http_batch_finish(&decoding->batch);
	http_gzip_finish(&decoding->gzip);
	buffer_finish(&decoding->plain);
	free(decoding);
}

/* ---- The queue ---- */

/* Takes the first body off the queue. Another principal's goes next, so that many bodies of one delay it little. */
static void dequeue(struct http *http)
{
	struct http_decoding *const first = TAILQ_FIRST(&http->decodings), *next = first;
	while (next != NULL && next->request->user.id == first->request->user.id)
		next = TAILQ_NEXT(next, link);
	TAILQ_REMOVE(&http->decodings, first, link);
	if (next != NULL) {
		TAILQ_REMOVE(&http->decodings, next, link);
		TAILQ_INSERT_HEAD(&http->decodings, next, link);
	}
}

static void advance(struct turn_task *task)
{
	struct http *const http = (struct http *)((char *)task - offsetof(struct http, decoder));
	struct http_decoding *const first = TAILQ_FIRST(&http->decodings);
	const int rc = http->stopping && first->request->connection == NULL ? -ESHUTDOWN : first->step(first);
	if (rc != 0 || first->step == NULL) {
		dequeue(http);
		end(first, rc);
	}
	if (!TAILQ_EMPTY(&http->decodings))
		turn_queue(task, TURN_REQUEST);
}

void http_decode(struct http_request *request,
                 void (*cb)(struct http_request *request, const struct http_decoded *body))
{
	struct http *const http = request->http;
	const bool compressed = request->encoding == HTTP_GZIP && request->body_size > 0;
	if (!compressed && is_one_value(request)) {
		cb(request, &(struct http_decoded){.sentence = "", .text = request->body, .size = request->body_size});
		return;
	}
	struct http_decoding *const decoding = malloc(sizeof *decoding);
	if (decoding == NULL) {
		cb(request, &(struct http_decoded){.status = -ENOMEM, .sentence = "out of memory"});
		return;
	}
	*decoding = (struct http_decoding){request, cb, compressed ? begin_gzip : begin_text, request->body,
	                                   request->body_size};
	if (!compressed && request->body_size <= HTTP_DECODE_SMALL_SIZE) {
		int rc = 0;
		while (rc == 0 && decoding->step != NULL)
			rc = decoding->step(decoding);
		end(decoding, rc);
		return;
	}
	TAILQ_INSERT_TAIL(&http->decodings, decoding, link);
	http->decoder.run = advance;
	turn_queue(&http->decoder, TURN_REQUEST);
}
