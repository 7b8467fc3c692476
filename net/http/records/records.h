/* net/http/records/ has the handlers for records: appending (http_append.c) and decoding what is appended
 * (http_decode.c, http_batch.c, http_lines.c), reading one (http_record.c) or many (http_range.c, http_tail.c,
 * http_pieces.c, http_since.c), keys (http_keys.c), and a record's attributes as headers (http_attributes.c).
 *
 * May use: protocol/. */
#ifndef CLOG_NET_HTTP_RECORDS_RECORDS_H
#define CLOG_NET_HTTP_RECORDS_RECORDS_H

#include "net/http/private.h"

/* ---- http_decode.c ---- */

#define HTTP_DECODE_SMALL_SIZE (16u << 10) /* bytes of an uncompressed body that is decoded at once */

/* The outcome of decoding the body of an append. */
struct http_decoded {
	int status;
	const char *sentence;                /* the error's message, or else a warning or "" */
	const struct service_batch *records; /* NULL if the body is one record's value, or could not be decompressed */
	const char *text;                    /* the body, decompressed */
	size_t size;
	bool has_relative_time; /* as in struct service_builder */
};
/* Decodes the body of a pending request, and calls `cb` now or later, also if the connection has gone meanwhile. The
 * outcome is valid during that call. */
void http_decode(struct http_request *request,
                 void (*cb)(struct http_request *request, const struct http_decoded *body));

/* ---- http_keys.c ---- */

/* Checks the URL and headers of a request about keys, and copies the key names. Errors come with a message. */
int http_keys_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err);
/* Answers with the outcome of request->read. */
void http_keys_tell(struct http_request *request);

/* ---- Reading ---- */

/* Points the request's cursor at `offset`, the first record to send. */
void http_pieces_start(struct http_request *request, uint64_t offset);
/* The callback that http_pieces_start gives the cursor: continues the answer of the request `arg`. */
void http_pieces_fetched(void *arg);
/* Adds records to the answer until its buffer is full enough or a read must wait. After HTTP_FILL_SIZE records it stops
 * anyway, and asks for another turn. */
void http_pieces_fill(struct http_request *request);

/* Runs request->read once the memory budget for answers allows it, and answers with the result. */
void http_record_read(struct http_request *request);
/* Answers with one record, as JSON or as its raw value, adding `more_headers`. On failure, returns -ENOMEM or -EIO
 * without answering. */
#define HTTP_RECORD_HEADERS_SIZE 512u /* the most bytes in `more_headers`, including the NUL */
int http_record_send(struct http_request *request, const struct service_record *record, const void *data,
                     const char *more_headers);
/* Answers with the records from the cursor to request->end, and with more headers. */
void http_range_send(struct http_request *request, const char *more_headers);
/* Converts ?since=, if given, to an offset in target.from, then calls `resume`, now or later. Answers on an error. */
void http_since_find(struct http_request *request, void (*resume)(struct http_request *request));
/* Starts streaming the log's tail on a connection that has just become a WebSocket. */
void http_tail_upgraded(struct http_request *request);
/* Sends a keep-alive on an idle tail: a WebSocket ping, or a comment in server-sent events. */
void http_tail_beat(struct http_request *request);
/* Ends a tail cleanly, after sending the records that were already read for it. */
void http_tail_stop(struct http_request *request);

#endif
