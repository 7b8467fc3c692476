/* Chooses the addresses to advertise to clients when a member listens on all interfaces. */
#include "cmd/options/options.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool options_is_everywhere(const char *address)
{
	return strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

const char *options_clients_address(const struct options *options, const char *listen, const char *known,
                                    char text[static OPTIONS_CLIENTS_SIZE])
{
	const char *const peers = options->advertise != NULL ? options->advertise
	                          : options->peer != NULL    ? options->peer
	                                                     : known;
	const char *const end = strrchr(peers, ':');
	if (end == NULL || listen == NULL || !options_is_everywhere(listen))
		return NULL;
	snprintf(text, OPTIONS_CLIENTS_SIZE, "%.*s%s", (int)(end - peers), peers, strrchr(listen, ':'));
	return text;
}

const char *options_kafka_address(const struct options *options, const char *known,
                                  char text[static OPTIONS_CLIENTS_SIZE])
{
	char host[HOST_NAME_MAX + 1] = "";
	if (options->kafka_advertise != NULL || !options_is_everywhere(options->kafka))
		return options->kafka_advertise;
	if (options_clients_address(options, options->kafka, known, text) != NULL)
		return text;
	gethostname(host, sizeof host - 1);
	snprintf(text, OPTIONS_CLIENTS_SIZE, "%s%s", host, strrchr(options->kafka, ':'));
	return text;
}

bool options_any_host(const struct options *options, const char *listen, const char *known)
{
	return listen != NULL && options_is_everywhere(listen) &&
	       (options->tls == NULL || (options->peer == NULL && known[0] == '\0'));
}
