/* http: the log over HTTP/1.1 and WebSockets (docs/http.md); under TLS, or, within one machine, plain. Everything happens on
 * the loop's thread. */
#ifndef CLOG_NET_HTTP_HTTP_H
#define CLOG_NET_HTTP_HTTP_H

#include <stdbool.h>

struct auth_policy;
struct clog_error;
struct http;
struct service;
struct uv_loop_s;

/* What the HTTP door is told. */
struct http_options {
	const char *listen;     /* HOST:PORT */
	const char *names;      /* NAME[:PORT],... by which clients reach it through a proxy; NULL: none; borrowed */
	const char *tls_folder; /* of ca.pem, cert.pem, key.pem; NULL: no TLS, and then this machine only */
	bool tls_1_2;           /* clients may speak TLS 1.2, too */
	const struct auth_policy *auth; /* borrowed for as long as the door is open */
};

/* Opens the door over a service. -EADDRINUSE and the like, -EINVAL for an address that is none, -EACCES where others than
 * this machine could reach it without TLS, -ENOMEM; each with a sentence. Blocks: the name to listen at is looked up. */
int http_open(struct http **http, struct uv_loop_s *loop, struct service *service, const struct http_options *options,
              struct clog_error *err);
/* Checks http_options.names as http_open does. -EINVAL with a sentence. */
int http_check_names(const char *names, struct clog_error *err);
/* Takes the certificates from their files anew, for the connections to come; if they are wrong, the old ones are kept, and
 * an event says why. */
void http_reload(struct http *http);
/* Takes no more requests; once those under way are answered and all connections have ended, calls stopped(arg), later. */
void http_stop(struct http *http, void (*stopped)(void *arg), void *arg);
/* Closes the door's handles. Stopped, or never used. NULL is allowed. */
void http_close(struct http *http);
/* Frees the door, once the loop has run the close callbacks of its handles. NULL is allowed. */
void http_free(struct http *http);

#endif
