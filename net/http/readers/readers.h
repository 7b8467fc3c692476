/* net/http/readers/ has the handlers for named readers: their settings, and the flags of logs and readers
 * (http_readers.c), holding one (http_consumer.c), work queues (http_worker.c, http_redrive.c), and receipts.
 *
 * May use: protocol/ and records/; and admin/admin.h and admin/http_admin.c, to give commands. */
#ifndef CLOG_NET_HTTP_READERS_READERS_H
#define CLOG_NET_HTTP_READERS_READERS_H

#include "net/http/private.h"

/* ---- http_readers.c ---- */

/* Brings the log's readers up to date, checks the request's conditions, and calls its handler; or answers. */
void http_readers_find(struct http_request *request);

/* ---- http_consumer.c ---- */

/* Called when a consumer's request ends. The consumer may keep holding its reader until its lease expires. */
void http_consumer_detach(struct http_request *request);
/* Ends the consumers' expired waits and leases, or all of them if the server is stopping. */
void http_consumer_look(struct http *http);

/* ---- http_worker.c ---- */

/* Called when a worker's request ends. If a job was delivered, the worker keeps it until its lease expires. */
void http_worker_detach(struct http_request *request);
/* Ends the workers' expired waits and leases, or all of them if the server is stopping. */
void http_worker_look(struct http *http);

#endif
