/* The transport's listener. If its host name does not resolve yet, as for a new pod, the lookup is repeated. */
#include "cluster/transport/transport_state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#define AGAIN_MS 1000u /* the interval between lookups of the host name */

static bool is_any(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET)
		return ((const struct sockaddr_in *)address)->sin_addr.s_addr == htonl(INADDR_ANY);
	const struct in6_addr *in = &((const struct sockaddr_in6 *)address)->sin6_addr;
	return address->sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(in);
}

/* Derives the address at which other members reach this one from the bound address, unless --advertise gave one. */
static int take_address(struct transport *transport, const struct sockaddr_storage *address, bool widened,
                        struct clog_error *err)
{
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE], text[CHANNEL_ADDRESS_SIZE];
	if (transport->advertised)
		return 0;
	channel_address_text((const struct sockaddr *)address, text);
	const int rc = channel_split(transport->listen, host, port, err);
	if (rc == 0 && widened)
		snprintf(transport->address, sizeof transport->address, "%s%s", host, strrchr(text, ':'));
	else if (rc == 0)
		snprintf(transport->address, sizeof transport->address, "%s", text);
	return rc;
}

/* As channel_admit, but also refuses a wildcard address without --advertise. */
static int admit(const char *listen, bool advertised, bool tls, struct sockaddr_storage *address,
                 struct clog_error *err)
{
	const int widened = channel_admit("--peer", listen, tls, address, err);
	if (widened == 0 && !advertised && is_any((const struct sockaddr *)address))
		return clog_error_set(err, -EINVAL,
		                      "%s is a wildcard address, which other members cannot connect to; pass "
		                      "--advertise HOST:PORT to tell them where to connect",
		                      listen);
	return widened;
}

static int bind_at(struct transport *transport, struct sockaddr_storage address, struct clog_error *err)
{
	int size = sizeof address;
	const int widened = admit(transport->listen, transport->advertised, transport->tls != NULL, &address, err);
	if (widened < 0)
		return widened;
	if (widened)
		observe_event(OBSERVE_INFO, "listening_everywhere", OBSERVE_TEXT("peer", transport->listen),
		              OBSERVE_TEXT("reason", CHANNEL_WIDENED));
	int rc = uv_tcp_bind(&transport->listener, (struct sockaddr *)&address, 0);
	if (rc == 0)
		rc = uv_tcp_getsockname(&transport->listener, (struct sockaddr *)&address, &size);
	if (rc != 0)
		return clog_error_set(err, rc, "cannot listen on %s: %s", transport->listen, uv_strerror(rc));
	return take_address(transport, &address, widened, err);
}

static void complain(struct transport *transport, const char *sentence)
{
	uint64_t count;
	if (notice_due(transport, transport->listen, sentence, &count))
		observe_event(OBSERVE_WARNING, "peer_address_unknown", OBSERVE_TEXT("address", transport->listen),
		              OBSERVE_TEXT("reason", sentence), OBSERVE_NUMBER("count", count));
}

static int check_form(const struct transport_options *options, struct clog_error *err)
{
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	const int rc = channel_split(options->listen, host, port, err);
	return rc == 0 && options->address != NULL ? channel_split(options->address, host, port, err) : rc;
}

int transport_check(const struct transport_options *options, struct sockaddr_storage *address, struct clog_error *err)
{
	int rc = check_form(options, err);
	if (rc == 0 && channel_look_up(options->listen, address, NULL) == 0)
		rc = admit(options->listen, options->address != NULL, options->tls != NULL, address, err);
	return rc < 0 ? rc : 0;
}

int listen_bind(struct transport *transport, const struct transport_options *options, struct clog_error *err)
{
	struct sockaddr_storage address;
	const int rc = check_form(options, err);
	if (rc != 0)
		return rc;
	transport->advertised = options->address != NULL;
	snprintf(transport->listen, sizeof transport->listen, "%s", options->listen);
	snprintf(transport->address, sizeof transport->address, "%s",
	         transport->advertised ? options->address : options->listen);
	if (channel_look_up(options->listen, &address, err) == 0)
		return bind_at(transport, address, err);
	transport->nameless = true;
	complain(transport, err != NULL ? err->text : "cannot resolve the host name");
	return 0;
}

int listen_start(struct transport *transport, struct clog_error *err)
{
	const int rc = transport->nameless
	                       ? 0
	                       : uv_listen((uv_stream_t *)&transport->listener, LISTEN_BACKLOG, guests_accept);
	return rc == 0 ? 0 : clog_error_set(err, rc, "cannot listen on %s: %s", transport->address, uv_strerror(rc));
}

static void on_resolved(void *arg, int status, const struct resolved *resolved, const char *sentence)
{
	struct transport *transport = arg;
	struct clog_error err = {0};
	transport->nameless = false;
	if (status == 0)
		status = bind_at(transport, resolved->addresses[0], &err);
	else
		clog_error_set(&err, status, "%s", sentence);
	if (status == 0)
		status = listen_start(transport, &err);
	transport->nameless = status != 0;
	transport->listen_ms = transport_now(transport) + AGAIN_MS;
	if (status != 0)
		complain(transport, err.text);
	else
		observe_event(OBSERVE_INFO, "peer_address_known", OBSERVE_TEXT("address", transport->listen));
}

void listen_tick(struct transport *transport, uint64_t now_ms)
{
	if (!transport->nameless || now_ms < transport->listen_ms)
		return;
	transport->listen_ms = now_ms + 2 * RESOLVE_TIMEOUT_MS; /* a fallback: on_resolved sets the real time */
	const int rc = resolve_address(transport->resolver, transport->listen, on_resolved, transport);
	if (rc != 0)
		complain(transport, strerror(-rc));
}
