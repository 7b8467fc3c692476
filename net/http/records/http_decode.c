/* http_decode: turns the body of an append into records.
 *
 * A large or compressed body takes many steps, and its text and records need memory that no pool counts. So such bodies
 * wait in a queue, and only the first is being decoded. Each step is a task of the loop's budget. But nothing can
 * interrupt the parsing of one value of JSON, which may have megabytes, so JSON is decoded on libuv's pool. */
#include "net/http/records/records.h"

#include "base/error/advice.h"
#include "base/error/error.h"
#include "base/pool/ceiling.h"
#include "net/http/protocol/http_gzip.h"
#include "net/http/protocol/protocol.h"
#include "net/http/records/http_batch.h"
#include "net/http/records/http_lines.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/param.h>

/* The copies of a text that may come to be in memory: as records and in a frame, and two more in the parser. */
#define TEXT_COPIES 2U
#define JSON_COPIES 4U

struct http_decoding {
	struct http_request *request;
	void (*cb)(struct http_request *request, const struct http_decoded *body);
	int (*step)(struct http_decoding *decoding); /* the next one; NULL after the last */
	char *text;
	size_t size;
	bool cuts;        /* as in struct http_splitter */
	bool has_records; /* the text is being decoded into `records` */
	struct service_builder records;
	struct clog_error err;
	struct http_gzip gzip;
	struct buffer plain;
	struct http_batch batch;
	struct http_splitter splitter;
	struct service_attributes attributes;
	uv_work_t work;
	int status;      /* of the steps on the pool */
	size_t expected; /* bytes that the ceiling counts for them */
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
	const bool json = http_request_is_type(request, "application/json");
	decoding->splitter = (struct http_splitter){json ? HTTP_LINES_JSON : HTTP_LINES_TEXT, decoding->cuts,
	                                            attributes};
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
	                                  decoding->size, decoding->records.has_relative_time};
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

/* Call it after each step of the first body. */
static void go_on(struct http *http, int status)
{
	struct http_decoding *const first = TAILQ_FIRST(&http->decodings);
	if (status != 0 || first->step == NULL) {
		dequeue(http);
		end(first, status);
	}
	if (!TAILQ_EMPTY(&http->decodings))
		turn_queue(&http->decoder, TURN_REQUEST);
}

static int finish_steps(struct http_decoding *decoding)
{
	int rc = 0;
	while (rc == 0 && decoding->step != NULL)
		rc = decoding->step(decoding);
	return rc;
}

static void parse_json(uv_work_t *work)
{
	struct http_decoding *const decoding = work->data;
	decoding->status = finish_steps(decoding);
}

static void on_parsed(uv_work_t *work, int status)
{
	const struct http_decoding *const decoding = work->data;
	ceiling_note(0, -decoding->expected);
	go_on(decoding->request->http, decoding->status);
}

static bool is_json(const struct http_request *request)
{
	return request->target.route->body == HTTP_BODY_LINES ? http_request_is_type(request, "application/json")
	                                                      : !is_one_value(request);
}

/* Returns 0 if the ceiling has room for what the text becomes, beyond what it has granted for the body. The text grows
 * while it is decompressed. Only one body is here at a time, and briefly, so it may take half of the reserve. */
static int ask_ceiling(struct http_decoding *decoding)
{
	const struct http_request *const request = decoding->request;
	const struct pool_user *const user = &request->user;
	const size_t size = decoding->size * (is_json(request) ? JSON_COPIES : TEXT_COPIES);
	char reason[POOL_REASON_SIZE];
	decoding->expected = size - MIN(size, request->body_size * TEXT_COPIES);
	if (decoding->has_records || decoding->expected <= MAX(ceiling_room(0), ceiling_left() / 2))
		return 0;
	return clog_error_as(&decoding->err, REFUSAL_LIMIT_REACHED, "%s",
	                     pool_reason(user, pool_refuse_memory(user, -EAGAIN), false, reason));
}

static void advance(struct turn_task *task)
{
	struct http *const http = (struct http *)((char *)task - offsetof(struct http, decoder));
	struct http_decoding *const first = TAILQ_FIRST(&http->decodings);
	const int rc = http->stopping && first->request->connection == NULL ? -ESHUTDOWN : ask_ceiling(first);
	if (rc != 0 || first->step != begin_text || !is_json(first->request)) {
		go_on(http, rc != 0 ? rc : first->step(first));
		return;
	}
	ceiling_note(0, first->expected);
	first->work.data = first;
	uv_queue_work(http->loop, &first->work, parse_json, on_parsed); /* it cannot fail with these arguments */
}

/* In a compacted log the last piece of a line would pass for the key's value. */
static bool cuts_lines(const struct http_request *request)
{
	struct service_log log;
	return request->http->split_long_lines &&
	       !(service_log(request->http->service, request->log, &log) == 0 && log.compact);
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
	                                   request->body_size, cuts_lines(request)};
	if (!compressed && request->body_size <= HTTP_DECODE_SMALL_SIZE) {
		end(decoding, finish_steps(decoding));
		return;
	}
	http->decoder.run = advance;
	if (TAILQ_EMPTY(&http->decodings))
		turn_queue(&http->decoder, TURN_REQUEST);
	TAILQ_INSERT_TAIL(&http->decodings, decoding, link);
}
