/* Any bytes as --plaintext-from: a list that is refused is empty, and one that is taken has no wide network. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "net/acceptor/acceptor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct clog_error err = {0};
	struct acceptor_networks networks;
	char *text = calloc(1, size + 1);
	assert(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	const int rc = acceptor_networks_parse(&networks, text, "list", &err);
	assert(rc == 0 ? networks.count > 0 : rc == -EINVAL && networks.count == 0 && err.text[0] != '\0');
	assert(networks.count <= ACCEPTOR_NETWORKS_MAX);
	for (unsigned i = 0; i < networks.count; i++)
		assert(networks.all[i].bits >= 7 &&
		       networks.all[i].bits <= (networks.all[i].family == AF_INET ? 32 : 128));
	free(text);
	return 0;
}
