/* advertise: the address that the listener advertises to clients, and whether they can use it. */
#include "net/kafka/private.h"

#include "base/tls/tls.h"

#include <stdio.h>
#include <string.h>

/* Whether the certificate covers the address's host, as clients require. True without TLS. */
static bool is_certified(const struct kafka *kafka, const char *address)
{
	const struct acceptor_options *const options = &kafka->acceptor.options;
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	if (options->tls == NULL)
		return true;
	const struct tls_context *const tls = options->tls_now != NULL ? options->tls_now(options->tls_arg)
	                                                               : options->tls;
	return channel_split(address, host, port, NULL) == 0 && tls_context_covers(tls, host);
}

void advertise_start(struct kafka *kafka)
{
	struct acceptor *const acceptor = &kafka->acceptor;
	const char *const listen = acceptor->options.listen;
	char named[sizeof acceptor->address];
	snprintf(named, sizeof named, "%.*s%s", (int)(strrchr(listen, ':') - listen), listen,
	         strrchr(acceptor->address, ':'));
	if (acceptor->options.address == NULL && !is_certified(kafka, acceptor->address) && is_certified(kafka, named))
		memcpy(acceptor->address, named, sizeof named);
	advertise_check(kafka);
}

void advertise_check(struct kafka *kafka)
{
	const char *const address = kafka->acceptor.address;
	const bool uncertified = kafka->acceptor.options.plaintext.count == 0 && !is_certified(kafka, address);
	/* An address that the operator configured may belong to a tunnel, or to a proxy with its own certificate. */
	const bool named = kafka->acceptor.options.address != NULL;
	struct service_broker broker = {.loopback = !named && service_is_loopback(address),
	                                .uncertified = !named && uncertified};
	if (named && uncertified && !kafka->uncertified)
		observe_event(OBSERVE_WARNING, "kafka_host_uncertified", OBSERVE_TEXT("address", address),
		              OBSERVE_TEXT("advice", "add the host to this member's certificate"));
	kafka->uncertified = uncertified;
	snprintf(broker.address, sizeof broker.address, "%.*s", (int)sizeof broker.address - 1, address);
	service_tell_broker(kafka->service, &broker);
	kafka->advertised_ms = listener_now(kafka);
}
