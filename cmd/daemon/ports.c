#include "cmd/daemon/ports.h"

#include "base/channel/channel.h"
#include "base/error/advice.h"
#include "base/error/error.h"
#include "cmd/daemon/running.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* An IPv4 or IPv6 address in IPv6 form, so that any two can be compared. */
struct endpoint {
	struct in6_addr host;
	uint16_t port;
};

static struct in6_addr mapped(uint32_t host)
{
	return (struct in6_addr){.s6_addr32 = {0, 0, htonl(0xffff), host}};
}

static struct endpoint endpoint_of(const struct sockaddr_storage *address)
{
	const struct sockaddr_in *const v4 = (const struct sockaddr_in *)address;
	const struct sockaddr_in6 *const v6 = (const struct sockaddr_in6 *)address;
	return address->ss_family == AF_INET ? (struct endpoint){mapped(v4->sin_addr.s_addr), ntohs(v4->sin_port)}
	                                     : (struct endpoint){v6->sin6_addr, ntohs(v6->sin6_port)};
}

/* Whether a listener on `wide` also covers `other`: [::] covers every address, and 0.0.0.0 all of IPv4. */
static bool includes(const struct endpoint *wide, const struct endpoint *other)
{
	const struct in6_addr all_v4 = mapped(INADDR_ANY);
	return wide->port == other->port &&
	       (IN6_IS_ADDR_UNSPECIFIED(&wide->host) || IN6_ARE_ADDR_EQUAL(&wide->host, &other->host) ||
	        (IN6_ARE_ADDR_EQUAL(&wide->host, &all_v4) && IN6_IS_ADDR_V4MAPPED(&other->host)));
}

static bool collide(const struct endpoint *one, const struct endpoint *other)
{
	return includes(one, other) || includes(other, one);
}

/* ---- Existing listeners ---- */

/* Parses a line of /proc/net/tcp or tcp6: number, HOST:PORT, remote, state, five more fields, inode. Returns false
 * unless it is a listener. */
static bool parse_listener(char *line, struct endpoint *endpoint, const char **inode)
{
	char *fields[10], *rest = NULL;
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
		if ((fields[i] = strtok_r(i == 0 ? line : NULL, " ", &rest)) == NULL)
			return false;
	const size_t words = strcspn(fields[1], ":") / 8;
	if (strtoul(fields[3], NULL, 16) != TCP_LISTEN || (words != 1 && words != 4) || fields[1][8 * words] != ':')
		return false;
	*endpoint = (struct endpoint){mapped(0), (uint16_t)strtoul(fields[1] + 8 * words + 1, NULL, 16)};
	for (size_t i = 0; i < words; i++) {
		char digits[9] = "";
		memcpy(digits, fields[1] + 8 * i, 8);
		endpoint->host.s6_addr32[4 - words + i] = (uint32_t)strtoul(digits, NULL, 16);
	}
	*inode = fields[9];
	return true;
}

/* A summary of the existing listeners that collide with a wanted address. */
struct rivals {
	bool own;      /* one of them belongs to the running clogd */
	bool covering; /* one of the running clogd's covers the whole wanted address */
	bool foreign;
};

static void find_rivals(const char *table, const struct endpoint *wanted, pid_t running, struct rivals *rivals)
{
	char line[256], target[64];
	struct endpoint found;
	const char *inode;
	FILE *const stream = fopen(table, "re");
	if (stream == NULL)
		return;
	/* The file has a heading, then the listeners, and then the connections. */
	const bool headed = fgets(line, sizeof line, stream) != NULL;
	while (headed && fgets(line, sizeof line, stream) != NULL && parse_listener(line, &found, &inode)) {
		if (!collide(&found, wanted))
			continue;
		snprintf(target, sizeof target, "socket:[%s]", inode);
		const bool own = running_has_open(running, target);
		rivals->own |= own;
		rivals->covering |= own && includes(&found, wanted);
		rivals->foreign |= !own;
	}
	fclose(stream);
}

static bool will_be_free(const struct endpoint *wanted, pid_t running)
{
	struct rivals rivals = {0};
	find_rivals("/proc/net/tcp", wanted, running, &rivals);
	find_rivals("/proc/net/tcp6", wanted, running, &rivals);
	/* If ours covers the address, ignore others: they may be IPv6-only, which /proc does not show. */
	return rivals.covering || (rivals.own && !rivals.foreign);
}

/* ---- Checking ---- */

/* Tries to bind with the same options as libuv. The socket never listens, so it disturbs no other process. */
static int try_bind(const struct sockaddr_storage *address)
{
	const int yes = 1, no = 0;
	const int fd = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
	if (address->ss_family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
	const int status = bind(fd, (const struct sockaddr *)address, sizeof *address) == 0 ? 0 : -errno;
	close(fd);
	return status;
}

static int check_port(const struct port *ports, size_t number, pid_t running, struct clog_error *err)
{
	const struct port *const port = &ports[number];
	const struct endpoint wanted = endpoint_of(&port->address);
	char text[CHANNEL_ADDRESS_SIZE];
	channel_address_text((const struct sockaddr *)&port->address, text);
	for (const struct port *other = ports; other < port; other++) {
		const struct endpoint taken = endpoint_of(&other->address);
		if (other->address.ss_family != AF_UNSPEC && collide(&wanted, &taken))
			return clog_error_set(err, -EADDRINUSE,
			                      "%s %s: address already in use by %s; give each its own port",
			                      port->option, text, other->option);
	}
	const int status = try_bind(&port->address);
	if (status == 0 || (status == -EADDRINUSE && will_be_free(&wanted, running)))
		return 0;
	clog_error_set(err, status, "%s %s: cannot listen on this address: %s", port->option, text, strerror(-status));
	if (status == -EADDRINUSE)
		return clog_error_advise(err, status,
		                         "choose another port, or see which process has it with 'ss -ltnp'");
	if (status == -EACCES)
		return clog_error_advise(err, status, "choose a port above 1023, which needs no privileges");
	return clog_error_advise(err, status, "use one of this machine's addresses (see 'ip address')");
}

int ports_check(const struct port *ports, size_t count, pid_t running, struct clog_error *err)
{
	int status = 0;
	for (size_t i = 0; i < count && status == 0; i++)
		if (ports[i].address.ss_family != AF_UNSPEC)
			status = check_port(ports, i, running, err);
	return status;
}
