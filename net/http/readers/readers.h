/* net/http/readers/ has the handlers for named readers: their settings, and the flags of logs and readers
 * (http_readers.c), holding one (http_consumer.c), work queues (http_worker.c, http_redrive.c), and receipts.
 * http_lease.c carries the leases of consumers and workers over a reload.
 *
 * May use: protocol/ and records/; and admin/admin.h and admin/http_admin.c, to give commands. */
#ifndef CLOG_NET_HTTP_READERS_READERS_H
#define CLOG_NET_HTTP_READERS_READERS_H

#include "base/buffer/buffer.h"
#include "net/http/private.h"

/* ---- http_readers.c ---- */

/* Brings the log's readers up to date, checks the request's conditions, and calls its handler; or answers. */
void http_readers_find(struct http_request *request);

/* ---- http_lease.c ---- */

/* Saved, so the numbers are fixed. A process skips the kinds that it does not know. */
enum http_lease_kind { HTTP_LEASE_JOB = 1, HTTP_LEASE_READER = 2, HTTP_LEASE_IDLE_READER = 3 };

/* A client's job or reader between two of its requests. The pointers are borrowed. */
struct http_lease {
	enum http_lease_kind kind;
	/* For a job, `grant` is the attempt. For a reader, `offset` is the committed one. */
	struct http_receipt receipt;
	uint64_t until_ms; /* by the loop's clock, which all processes of a machine share */
	struct auth_principal principal;
	const char *log;
};

/* Appends a lease to the buffer. Without memory it is lost, as in a crash. */
void http_lease_save(struct buffer *leases, const struct http_lease *lease);
/* Resumes the saved leases, and empties the buffer. */
void http_lease_resume_all(struct http *http, struct buffer *leases);
/* Whether a lease's owner has lost the right to it. False while a member that has just started cannot tell. A token's
 * expiry does not count: the next request may bring a renewed one, and the lease itself gives no access. */
bool http_lease_is_revoked(const struct http *http, const struct auth_principal *principal, const char *log);

/* ---- http_consumer.c ---- */

/* Called when a consumer's request ends. The consumer may keep holding its reader until its lease expires. */
void http_consumer_detach(struct http_request *request);
/* Ends the consumers' expired waits and leases, and all waits if the server is stopping. */
void http_consumer_look(struct http *http);
/* The first saves and ends all consumers' leases. The second resumes one in the next process, if it can. */
void http_consumer_leave(struct http *http, struct buffer *leases);
void http_consumer_resume(struct http *http, const struct http_lease *lease);

/* ---- http_worker.c ---- */

/* Called when a worker's request ends. If a job was delivered, the worker keeps it until its lease expires. */
void http_worker_detach(struct http_request *request);
/* Ends the workers' expired waits and leases, and all waits if the server is stopping. */
void http_worker_look(struct http *http);
/* The first saves and ends all workers' leases. The second resumes one in the next process, if it can. */
void http_worker_leave(struct http *http, struct buffer *leases);
void http_worker_resume(struct http *http, const struct http_lease *lease);

#endif
