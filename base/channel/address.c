#include "base/channel/channel.h"

#include "base/error/error.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <uv.h>

#define NAME_MAX_SIZE 253 /* of DNS, as text and without the last dot */
#define LABEL_MAX_SIZE 63
#define SHOWN_SIZE 300 /* of an address in a sentence */

#define DIGITS "0123456789"
#define NAME_BYTES DIGITS "-_ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

static bool only(const char *text, const char *bytes)
{
	return text[strspn(text, bytes)] == '\0';
}

static const char *name_fault(const char *name)
{
	size_t size = strlen(name);
	if (name[size - 1] == '.')
		size--;
	if (size > NAME_MAX_SIZE)
		return "the host name is too long (at most 253 bytes)";
	if (!only(name, NAME_BYTES "."))
		return "a host name can contain only letters, digits, '-', '_' and '.'";
	for (const char *label = name; label == name || *label != '\0';) {
		size_t label_size = strcspn(label, ".");
		if (label_size == 0)
			return "the host name has a leading dot or two dots in a row";
		if (label_size > LABEL_MAX_SIZE)
			return "a part of the host name is too long (at most 63 bytes between dots)";
		label += label_size + (label[label_size] == '.');
	}
	return NULL;
}

static const char *ipv6_fault(const char *host)
{
	struct sockaddr_in6 address;
	const char *zone = strchr(host, '%');
	if (uv_ip6_addr(host, 0, &address) != 0)
		return "expected an IPv6 address inside the brackets";
	if (zone != NULL && (zone[1] == '\0' || !only(zone + 1, NAME_BYTES ".")))
		return "expected a network interface name after '%'";
	return NULL;
}

static const char *host_fault(const char *host)
{
	struct sockaddr_in address;
	/* No name ends in a label of digits that has others before it: what looks so is an address gone wrong. */
	if (only(host, DIGITS ".") && strchr(host, '.') > host)
		return uv_ip4_addr(host, 0, &address) == 0 ? NULL : "invalid IPv4 address";
	return name_fault(host);
}

static const char *port_fault(const char *port)
{
	if (port[0] == '\0')
		return "missing port: expected HOST:PORT";
	if (!only(port, DIGITS))
		return "the port is not a number";
	if (strlen(port) >= CHANNEL_PORT_SIZE || strtoul(port, NULL, 10) > UINT16_MAX)
		return "the port is out of range (at most 65535)";
	return NULL;
}

/* Finds the parts, without looking at what is in them. */
static const char *find_parts(const char *address, const char **host, size_t *host_size, const char **port)
{
	const char *end = address[0] == '[' ? strchr(address, ']') : strrchr(address, ':');
	if (end == NULL)
		return address[0] == '[' ? "missing ']' after the IPv6 address" : "missing port: expected HOST:PORT";
	if (address[0] != '[' && strchr(address, ':') != end)
		return "too many colons; put an IPv6 address in brackets, as in [::1]:7400";
	*host = address;
	*port = end + 1;
	if (address[0] == '[') {
		(*host)++;
		if (end[1] == '\0')
			return "missing port: expected HOST:PORT";
		if (end[1] != ':')
			return "expected ':' and a port after ']'";
		(*port)++;
	}
	*host_size = (size_t)(end - *host);
	if (*host_size == 0)
		return "missing host: expected HOST:PORT";
	return *host_size < CHANNEL_HOST_SIZE ? NULL : "the host name is too long (at most 253 bytes)";
}

int channel_split(const char *address, char host[CHANNEL_HOST_SIZE], char port[CHANNEL_PORT_SIZE],
                  struct clog_error *err)
{
	const char *host_text, *port_text;
	size_t host_size;
	const char *fault = find_parts(address, &host_text, &host_size, &port_text);
	const bool has_bad_port = fault == NULL && port_text[0] != '\0' && port_fault(port_text) != NULL;
	if (fault == NULL)
		fault = port_fault(port_text);
	if (fault == NULL) {
		memcpy(host, host_text, host_size);
		host[host_size] = '\0';
		memcpy(port, port_text, strlen(port_text) + 1);
		fault = address[0] == '[' ? ipv6_fault(host) : host_fault(host);
	}
	if (fault == NULL)
		return 0;
	bool long_one = strlen(address) > SHOWN_SIZE;
	clog_error_set(err, -EINVAL, "%.*s%s: %s", SHOWN_SIZE, address, long_one ? "..." : "", fault);
	return clog_error_name(err, -EINVAL, has_bad_port ? REFUSAL_INVALID_PORT : REFUSAL_NONE);
}

int channel_look_up(const char *listen, struct sockaddr_storage *address, struct clog_error *err)
{
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	struct addrinfo *found = NULL;
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
	int rc = channel_split(listen, host, port, err);
	if (rc != 0)
		return rc;
	rc = getaddrinfo(host[0] == '\0' ? NULL : host, port, &hints, &found);
	if (rc != 0)
		return clog_error_set(err, -EINVAL, "%s: cannot resolve the address to listen on: %s", listen,
		                      gai_strerror(rc));
	memset(address, 0, sizeof *address);
	memcpy(address, found->ai_addr, found->ai_addrlen);
	freeaddrinfo(found);
	return 0;
}

/* Whether the name is meant for this machine alone. */
static bool is_local_name(const char *host)
{
	static const char *const names[] = {"localhost", "ip6-localhost", "ip6-loopback", "localhost.localdomain"};
	static const char domain[] = ".localhost";
	const size_t size = strlen(host);
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strcasecmp(host, names[i]) == 0)
			return true;
	return size >= sizeof domain && strcasecmp(host + size - strlen(domain), domain) == 0;
}

/* Whether others can reach this machine: an interface that is up has an address that is not loopback's nor link-local. */
static bool has_other_address(void)
{
	struct ifaddrs *all;
	bool found = false;
	if (getifaddrs(&all) != 0)
		return false;
	for (const struct ifaddrs *at = all; at != NULL && !found; at = at->ifa_next) {
		const struct sockaddr *address = at->ifa_addr;
		if (address == NULL || !(at->ifa_flags & IFF_UP) || channel_is_loopback(address))
			continue;
		found = address->sa_family == AF_INET ||
		        (address->sa_family == AF_INET6 &&
		         !IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)address)->sin6_addr));
	}
	freeifaddrs(all);
	return found;
}

bool channel_widen(const char *listen, struct sockaddr_storage *address)
{
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	struct in6_addr number;
	if (!channel_is_loopback((struct sockaddr *)address) || channel_split(listen, host, port, NULL) != 0 ||
	    inet_pton(AF_INET, host, &number) == 1 || inet_pton(AF_INET6, host, &number) == 1 || is_local_name(host) ||
	    !has_other_address())
		return false;
	if (address->ss_family == AF_INET)
		((struct sockaddr_in *)address)->sin_addr.s_addr = htonl(INADDR_ANY);
	else
		((struct sockaddr_in6 *)address)->sin6_addr = in6addr_any;
	return true;
}

int channel_admit(const char *service, const char *listen, bool guarded, struct sockaddr_storage *address,
                  struct clog_error *err)
{
	if (guarded)
		return channel_widen(listen, address);
	if (channel_is_loopback((struct sockaddr *)address))
		return 0;
	return clog_error_set(err, -EACCES,
	                      "%s: cannot listen on %s without TLS; use --tls DIR, or listen on "
	                      "127.0.0.1 or [::1]",
	                      service, listen);
}

int channel_listen(uv_tcp_t *listener, const char *service, const char *listen, bool guarded, int backlog,
                   uv_connection_cb cb, struct sockaddr_storage *address, struct clog_error *err)
{
	int size = sizeof *address;
	int rc = channel_look_up(listen, address, err);
	const int widened = rc == 0 ? channel_admit(service, listen, guarded, address, err) : rc;
	if (widened < 0)
		return widened;
	rc = uv_tcp_bind(listener, (struct sockaddr *)address, 0);
	if (rc == 0)
		rc = uv_listen((uv_stream_t *)listener, backlog, cb);
	if (rc == 0)
		rc = uv_tcp_getsockname(listener, (struct sockaddr *)address, &size);
	return rc == 0 ? widened
	               : clog_error_set(err, rc, "%s: cannot listen on %s: %s", service, listen, uv_strerror(rc));
}

void channel_address_text(const struct sockaddr *address, char text[CHANNEL_ADDRESS_SIZE])
{
	char host[INET6_ADDRSTRLEN] = "?";
	if (address->sa_family == AF_INET) {
		const struct sockaddr_in *in = (const struct sockaddr_in *)address;
		inet_ntop(AF_INET, &in->sin_addr, host, sizeof host);
		snprintf(text, CHANNEL_ADDRESS_SIZE, "%s:%u", host, ntohs(in->sin_port));
	} else if (address->sa_family == AF_INET6) {
		const struct sockaddr_in6 *in = (const struct sockaddr_in6 *)address;
		inet_ntop(AF_INET6, &in->sin6_addr, host, sizeof host);
		snprintf(text, CHANNEL_ADDRESS_SIZE, "[%s]:%u", host, ntohs(in->sin6_port));
	} else {
		snprintf(text, CHANNEL_ADDRESS_SIZE, "%s", address->sa_family == AF_UNIX ? "local" : "?");
	}
}

bool channel_is_loopback(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET)
		return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
	if (address->sa_family != AF_INET6)
		return false;
	const struct in6_addr *in = &((const struct sockaddr_in6 *)address)->sin6_addr;
	return IN6_IS_ADDR_LOOPBACK(in) || (IN6_IS_ADDR_V4MAPPED(in) && in->s6_addr[12] == IN_LOOPBACKNET);
}
