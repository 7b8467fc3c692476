/* net/http/records/ has the handlers for records: appending (http_append.c, http_lines.c), reading one (http_record.c)
 * or many (http_range.c, http_tail.c, http_pieces.c, http_since.c), keys (http_keys.c), and a record's attributes as
 * headers (http_attributes.c).
 *
 * May use: protocol/. */
#ifndef CLOG_NET_HTTP_RECORDS_RECORDS_H
#define CLOG_NET_HTTP_RECORDS_RECORDS_H

#include "net/http/private.h"

/* ---- http_keys.c ---- */

/* Checks the head of a request about keys, and copies the bytes that its target borrows. Errors have a sentence. */
int http_keys_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err);
/* Answers with the outcome of request->read. */
void http_keys_tell(struct http_request *request);

/* ---- Reading ---- */

/* Sets the cursor to the first record of the answer. */
void http_pieces_start(struct http_request *request, uint64_t offset);
/* Puts records until enough is ready or one has to be waited for. True when nothing was put, and nothing is waited
 * for. */
bool http_pieces_fill(struct http_request *request);

/* Carries out request->read in the connection's turn in the budget, and answers. */
void http_record_read(struct http_request *request);
/* Answers with one record, as JSON or as its value, and with more headers. Else returns -ENOMEM or -EIO, and has not
 * answered. */
#define HTTP_RECORD_HEADERS_SIZE 512u /* bytes of those headers at most, their NUL included */
int http_record_send(struct http_request *request, const struct service_record *record, const void *data,
                     const char *more_headers);
/* Answers with the records from the cursor to request->end, and with more headers. */
void http_range_send(struct http_request *request, const char *more_headers);
/* Sets the target's from by its since, if it has one, and calls resume, now or later; else answers. */
void http_since_find(struct http_request *request, void (*resume)(struct http_request *request));
/* The connection is a WebSocket from here on. */
void http_tail_upgraded(struct http_request *request);
/* A tail has been quiet for long: says that it lives. */
void http_tail_beat(struct http_request *request);
/* Ends a tail in order, after what was read for it. */
void http_tail_stop(struct http_request *request);

#endif
