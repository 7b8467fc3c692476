/* http_origin: checks Host and Origin headers, against DNS rebinding and requests from other sites' pages. */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_ORIGIN_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_ORIGIN_H

struct clog_error;

/* The addresses under which clients reach this server. */
struct http_place {
	const char *listen; /* the HOST:PORT that it listens on */
	const char *names;  /* the comma-separated public NAME[:PORT] of its proxies, or NULL */
	bool tls;           /* this connection has TLS */
};

/* Checks the syntax of a comma-separated list of NAME[:PORT]. Returns 0, or -EINVAL with a message. */
int http_origin_names(const char *names, struct clog_error *err);

/* Checks a request's Host, Origin and Sec-Fetch-Site (`site`) headers. Pass NULL for a header that was not sent.
 *
 * Without TLS, Host must be an IP address, localhost, the name in `listen` or one of `names`, which defeats DNS
 * rebinding. With TLS, the certificate does that, so any Host is allowed. Case and a trailing dot are ignored.
 *
 * Origin must match the request's scheme and Host. A proxy may rewrite Host and terminate TLS, so behind one, Origin
 * must instead be one of `names`, over http or https, with that name's port or else the scheme's default port.
 *
 * A request is refused if the browser's Sec-Fetch-Site says that another site made it.
 *
 * Returns 0, -EINVAL for a malformed Host, or -EACCES for a refused request; errors come with a message. */
int http_origin_check(const struct http_place *place, const char *host, const char *origin, const char *site,
                      struct clog_error *err);

#endif
