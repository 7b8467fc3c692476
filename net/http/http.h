/* http: the log over HTTP/1.1 and WebSockets (docs/reference/http.md); under TLS or plain.
 * Everything happens on the loop's thread. */
#ifndef CLOG_NET_HTTP_HTTP_H
#define CLOG_NET_HTTP_HTTP_H

#include "net/acceptor/acceptor.h"

struct buffer;
struct clog_error;
struct http;
struct uv_loop_s;

/* The HTTP server's configuration. */
struct http_options {
	struct acceptor_options acceptor; /* HTTP renews the TLS context itself, to offer its own protocols */
	const char *names;      /* the public NAME[:PORT],... of proxies in front of it, or NULL; borrowed */
	const char *tls_folder; /* the folder of the TLS certificates, or NULL without TLS; borrowed */
	bool split_long_lines;  /* split a line that is too long for one record into several records */
	struct buffer *leases;  /* from the previous process's http_leave, or NULL; http_open resumes and frees them */
};

/* Starts the HTTP server. Errors come with a message: -EADDRINUSE and the like, -EINVAL for an invalid address, -EACCES
 * if other machines could reach it without TLS, -ENOMEM. Blocks while it resolves the host name that it listens on. */
int http_open(struct http **http, struct uv_loop_s *loop, struct service *service, const struct http_options *options,
              struct clog_error *err);
/* Checks the syntax of http_options.names as http_open does. Returns 0, or -EINVAL with a message. */
int http_check_names(const char *names, struct clog_error *err);
struct fileset;
/* Loads new certificates for future connections from in-memory copies of their files. If they are invalid, keeps the
 * old ones and logs an event with the reason. */
void http_reload(struct http *http, const struct fileset *files);
/* Stops accepting requests. Calls stopped(arg) later, once the requests in progress have been answered and all
 * connections have closed. */
void http_stop(struct http *http, void (*stopped)(void *arg), void *arg);
/* Ends the leases of workers and consumers, and appends them to the buffer. Call it after the server has
 * stopped, and just before the service stops: the leader then reserves their records for 3 s. */
void http_leave(struct http *http, struct buffer *leases);
/* Closes the server's libuv handles. It must have stopped and left, or never have been used. NULL is allowed. */
void http_close(struct http *http);
/* Frees the server, once the loop has run the close callbacks of its handles. NULL is allowed. */
void http_free(struct http *http);

#endif
