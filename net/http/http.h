/* http: the log over HTTP/1.1 and WebSockets (docs/reference/http.md); under TLS or plain.
 * Everything happens on the loop's thread. */
#ifndef CLOG_NET_HTTP_HTTP_H
#define CLOG_NET_HTTP_HTTP_H

#include "net/acceptor/acceptor.h"

struct clog_error;
struct http;
struct uv_loop_s;

/* What the HTTP door is told. */
struct http_options {
	struct acceptor_options acceptor; /* HTTP renews the TLS context itself, to offer its own protocols */
	const char *names;      /* NAME[:PORT],... by which clients reach it through a proxy; NULL: none; borrowed */
	const char *tls_folder; /* from which the TLS context was loaded; NULL without one; borrowed */
	bool split_long_lines;  /* a line that is too long for a record becomes several */
};

/* Opens the door over a service. -EADDRINUSE and the like, -EINVAL for an address that is none, -EACCES where others
 * than this machine could reach it without TLS, -ENOMEM; each with a sentence. Blocks: the name to listen at is looked
 * up. */
int http_open(struct http **http, struct uv_loop_s *loop, struct service *service, const struct http_options *options,
              struct clog_error *err);
/* Checks http_options.names as http_open does. -EINVAL with a sentence. */
int http_check_names(const char *names, struct clog_error *err);
struct fileset;
/* Takes the certificates from copies of their files, for the connections to come; if they are wrong, the old ones are
 * kept, and an event says why. */
void http_reload(struct http *http, const struct fileset *files);
/* Takes no more requests; once those under way are answered and all connections have ended, calls stopped(arg),
 * later. */
void http_stop(struct http *http, void (*stopped)(void *arg), void *arg);
/* Closes the door's handles. Stopped, or never used. NULL is allowed. */
void http_close(struct http *http);
/* Frees the door, once the loop has run the close callbacks of its handles. NULL is allowed. */
void http_free(struct http *http);

#endif
