#include "net/http/protocol/http_origin.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

/* A parsed HOST[:PORT]. */
struct authority {
	const char *host; /* `size` bytes, including IPv6 brackets but not a trailing dot */
	size_t size;
	unsigned port; /* 0 if no port is given */
};

static bool take_apart(const char *text, size_t size, struct authority *authority)
{
	static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_:[]";
	const char *const bracket = text[0] == '[' ? memchr(text, ']', size) : NULL;
	const size_t host_size = bracket != NULL ? (size_t)(bracket - text) + 1 : strcspn(text, ":,");
	if (size == 0 || host_size == 0 || strspn(text, letters) < size)
		return false;
	*authority = (struct authority){text, host_size < size ? host_size : size, 0};
	if (host_size < size && text[host_size] != ':')
		return false;
	uint64_t port = 0;
	if (host_size + 1 < size && !parse_decimal(text + host_size + 1, size - host_size - 1, UINT16_MAX, &port))
		return false;
	authority->port = (unsigned)port;
	if (authority->size > 1 && text[authority->size - 1] == '.')
		authority->size--;
	return true;
}

static bool is_address(const struct authority *authority)
{
	char text[INET6_ADDRSTRLEN];
	unsigned char bytes[16];
	const bool v6 = authority->size > 2 && authority->host[0] == '[';
	const size_t inner = v6 ? authority->size - 2 : authority->size;
	if (inner >= sizeof text)
		return false;
	memcpy(text, authority->host + v6, inner);
	text[inner] = '\0';
	return inet_pton(v6 ? AF_INET6 : AF_INET, text, bytes) == 1;
}

static bool is_same(const struct authority *one, const struct authority *other)
{
	return one->size == other->size && strncasecmp(one->host, other->host, one->size) == 0;
}

static bool is_named(const struct authority *authority, const char *text)
{
	struct authority named;
	return take_apart(text, strlen(text), &named) && is_same(authority, &named);
}

int http_origin_names(const char *names, struct clog_error *err)
{
	for (const char *at = names;; at++) {
		struct authority named;
		const size_t size = strcspn(at, ",");
		if (!take_apart(at, size, &named))
			return clog_error_set(err, -EINVAL, "invalid --http-name '%.*s': expected NAME or NAME:PORT",
			                      size < 200 ? (int)size : 200, at);
		at += size;
		if (*at == '\0')
			return 0;
	}
}

/* Whether the host is one of the configured proxy names. Unless `port` is 0, the port must match too; `usual` is the
 * port of a name that was configured without one. */
static bool is_public(const struct http_place *place, const struct authority *host, unsigned port, unsigned usual)
{
	for (const char *at = place->names; at != NULL; at = strchr(at, ',')) {
		struct authority named;
		at += *at == ',';
		if (take_apart(at, strcspn(at, ","), &named) && is_same(host, &named) &&
		    (port == 0 || port == (named.port != 0 ? named.port : usual)))
			return true;
	}
	return false;
}

/* Whether the Origin header names this server: a configured proxy name, or the request's own scheme and Host. */
static bool is_here(const struct http_place *place, const char *host, bool is_proxy, const char *origin)
{
	const bool tls = strncasecmp(origin, "https://", 8) == 0;
	const unsigned usual = tls ? 443 : 80;
	struct authority page;
	if (!tls && strncasecmp(origin, "http://", 7) != 0)
		return false;
	origin += tls ? 8 : 7;
	if (!take_apart(origin, strlen(origin), &page))
		return false;
	return is_public(place, &page, page.port != 0 ? page.port : usual, usual) ||
	       (!is_proxy && host != NULL && tls == place->tls && strcasecmp(origin, host) == 0);
}

int http_origin_check(const struct http_place *place, const char *host, const char *origin, const char *site,
                      struct clog_error *err)
{
	struct authority asked = {0};
	if (host != NULL && !take_apart(host, strlen(host), &asked))
		return clog_error_set(err, -EINVAL, "malformed Host header");
	const bool is_proxy = host != NULL && is_public(place, &asked, 0, 0);
	if (host != NULL && !place->tls && !is_proxy && !is_named(&asked, place->listen) &&
	    !is_named(&asked, "localhost") && !is_address(&asked))
		return clog_error_set(err, -EACCES,
		                      "unknown host name in the Host header; to allow that name, start clogd with "
		                      "--http-name");
	if (origin != NULL && !is_here(place, host, is_proxy, origin))
		return clog_error_set(err, -EACCES,
		                      "cross-origin request refused; call clogd from your server instead of the "
		                      "browser or, if clogd is behind a proxy, pass the proxy's "
		                      "public NAME[:PORT] to --http-name");
	if (site != NULL && strcasecmp(site, "same-origin") != 0 && strcasecmp(site, "none") != 0)
		return clog_error_set(err, -EACCES,
		                      "cross-site request refused: it was made by a web page on another site");
	return 0;
}
