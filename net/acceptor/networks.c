/* networks: parses and matches the list of --plaintext-from. */
#include "net/acceptor/acceptor.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define BLANKS " \t\r\n"
#define TEXT_SIZE (INET6_ADDRSTRLEN + sizeof "/128") /* the longest text of one network */
#define MAPPED_BITS 96u                              /* bits before the IPv4 address in ::ffff:1.2.3.4 */
#define IPV4_PREFIX_MIN 8u
#define IPV6_PREFIX_MIN 32u

/* Converts an IPv4-mapped IPv6 network to IPv4, so that each network has only one form. */
static struct acceptor_network unmap(struct acceptor_network network)
{
	static const unsigned char mapped[MAPPED_BITS / 8] = {[10] = 0xff, 0xff};
	if (network.family != AF_INET6 || network.bits < MAPPED_BITS ||
	    memcmp(network.bytes, mapped, sizeof mapped) != 0)
		return network;
	struct acceptor_network four = {AF_INET, network.bits - MAPPED_BITS};
	memcpy(four.bytes, network.bytes + sizeof mapped, sizeof(struct in_addr));
	return four;
}

/* Shortens the prefix to `bits`, and clears the address bits after it. */
static struct acceptor_network widen(struct acceptor_network network, unsigned bits)
{
	network.bits = bits;
	for (unsigned i = bits / 8; i < sizeof network.bytes; i++)
		network.bytes[i] &= i == bits / 8 ? (unsigned char)(0xff00u >> bits % 8) : 0;
	return network;
}

static bool includes(const struct acceptor_network *wide, const struct acceptor_network *narrow)
{
	const struct acceptor_network cut = widen(*narrow, wide->bits);
	return wide->family == narrow->family && wide->bits <= narrow->bits &&
	       memcmp(wide->bytes, cut.bytes, sizeof cut.bytes) == 0;
}

bool acceptor_networks_include(const struct acceptor_networks *networks, const struct sockaddr_storage *address)
{
	struct acceptor_network host = {address->ss_family, address->ss_family == AF_INET ? 32 : 128};
	if (address->ss_family == AF_INET)
		memcpy(host.bytes, &((const struct sockaddr_in *)address)->sin_addr, sizeof(struct in_addr));
	else if (address->ss_family == AF_INET6)
		memcpy(host.bytes, &((const struct sockaddr_in6 *)address)->sin6_addr, sizeof(struct in6_addr));
	host = unmap(host);
	for (unsigned i = 0; i < networks->count; i++)
		if (includes(&networks->all[i], &host))
			return true;
	return false;
}

/* ---- Parsing ---- */

static bool is_too_wide(const struct acceptor_network *network)
{
	static const struct acceptor_network unique_local = {AF_INET6, 7, {0xfc}};
	static const struct acceptor_network link_local = {AF_INET6, 10, {0xfe, 0x80}};
	if (network->family == AF_INET)
		return network->bits < IPV4_PREFIX_MIN;
	return network->bits < IPV6_PREFIX_MIN && !includes(&unique_local, network) && !includes(&link_local, network);
}

/* Parses ADDRESS[/BITS]. Returns a description of the syntax error, or NULL on success. */
static const char *read_network(struct acceptor_network *network, const char *text, size_t size)
{
	static const char expected[] = "is not an IP address or network (such as 10.88.0.5, 10.88.0.0/16 or fd00::/64)";
	char copy[TEXT_SIZE], *bits = copy;
	if (size >= sizeof copy)
		return expected;
	snprintf(copy, sizeof copy, "%.*s", (int)size, text);
	const char *const address = strsep(&bits, "/");
	const bool six = strchr(address, ':') != NULL;
	*network = (struct acceptor_network){six ? AF_INET6 : AF_INET, six ? 128 : 32};
	if (inet_pton(network->family, address, network->bytes) != 1)
		return expected;
	if (bits == NULL)
		return NULL;
	uint64_t length;
	if (!parse_decimal(bits, strlen(bits), network->bits, &length))
		return six ? "needs a prefix length from 0 to 128 after the slash"
		           : "needs a prefix length from 0 to 32 after the slash";
	network->bits = (unsigned)length;
	return NULL;
}

static int parse_network(struct acceptor_network *network, const char *text, size_t size, const char *label,
                         struct clog_error *err)
{
	static const unsigned char zeros[sizeof network->bytes];
	char meant[INET6_ADDRSTRLEN];
	const int shown = (int)MIN(size, 2 * TEXT_SIZE);
	const char *const flaw = read_network(network, text, size);
	if (flaw != NULL)
		return clog_error_set(err, -EINVAL, "%s: '%.*s' %s", label, shown, text, flaw);
	*network = unmap(*network);
	if (is_too_wide(network) || memcmp(network->bytes, zeros, sizeof zeros) == 0)
		return clog_error_set(err, -EINVAL,
		                      "%s: '%.*s' is too broad; specify only your clients' network (the prefix length "
		                      "must be at least %u for IPv4, or %u for public IPv6)",
		                      label, shown, text, IPV4_PREFIX_MIN, IPV6_PREFIX_MIN);
	const struct acceptor_network whole = widen(*network, network->bits);
	if (memcmp(whole.bytes, network->bytes, sizeof whole.bytes) == 0)
		return 0;
	return clog_error_set(
		err, -EINVAL,
		"%s: '%.*s' is ambiguous; write %s/%u for the network, or omit the prefix length for a single address",
		label, shown, text, inet_ntop(whole.family, whole.bytes, meant, sizeof meant), whole.bits);
}

int acceptor_networks_parse(struct acceptor_networks *networks, const char *text, const char *label,
                            struct clog_error *err)
{
	struct acceptor_networks parsed = {0};
	networks->count = 0;
	for (const char *at = text + strspn(text, "," BLANKS); *at != '\0'; at += strspn(at, "," BLANKS)) {
		const size_t size = strcspn(at, "," BLANKS);
		if (parsed.count == ACCEPTOR_NETWORKS_MAX)
			return clog_error_set(err, -EINVAL, "%s: too many networks (at most %u)", label,
			                      ACCEPTOR_NETWORKS_MAX);
		const int rc = parse_network(&parsed.all[parsed.count++], at, size, label, err);
		if (rc != 0)
			return rc;
		at += size;
	}
	if (parsed.count == 0)
		return clog_error_set(err, -EINVAL, "%s: expected at least one network", label);
	*networks = parsed;
	return 0;
}
