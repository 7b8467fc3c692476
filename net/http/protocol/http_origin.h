/* http_origin: the names by which clients may ask, and which web pages may. */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_ORIGIN_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_ORIGIN_H

#include <stdbool.h>

struct clog_error;

/* Where the server is to be found. */
struct http_place {
	const char *listen; /* HOST:PORT */
	const char *names;  /* NAME[:PORT] with commas between: how clients reach it through a proxy; NULL: none */
	bool tls;           /* this connection has TLS */
};

/* Checks the form of names. -EINVAL with a sentence. */
int http_origin_names(const char *names, struct clog_error *err);

/* Whether a web page may have made the request, by its headers; NULL for one that was not sent.
 *
 * Host has to be an address, localhost, the name in listen, one of the names, or, with TLS, whose certificate binds it,
 * any: so that no name which somebody else makes point here is served. Letter case and a dot at the end do not count.
 *
 * Origin has to be the very same place. Where a proxy is between, Host may be the proxy's choice, and TLS may end
 * there: then Origin has to be one of the names by http or https, at the port that stands with the name, or else at the
 * scheme's own.
 *
 * A browser's word that another site is behind a request is believed.
 *
 * -EINVAL for a malformed Host, -EACCES for what is not let in, each with a sentence. */
int http_origin_check(const struct http_place *place, const char *host, const char *origin, const char *site,
                      struct clog_error *err);

#endif
