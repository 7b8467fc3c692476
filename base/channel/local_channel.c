/* A channel to a member's local socket. Separate from local.c, which programs without channels also link. */
#include "base/channel/local.h"

#include "base/channel/private.h"

#include <unistd.h>

int local_connect(struct channel **channel, struct channels *channels, const struct local_address *address,
                  const struct channel_ops *ops, void *arg)
{
	const int fd = local_open(address);
	if (fd < 0)
		return fd;
	int rc = channels_admit(channels, fd);
	if (rc == 0)
		rc = channel_create(channel, channels, AF_UNSPEC, NULL, TLS_CONNECT, ops, arg);
	if (rc != 0) {
		close(fd);
		return rc;
	}
	(*channel)->connects = true;
	rc = uv_tcp_open(&(*channel)->tcp, fd); /* libuv accepts any stream socket here */
	if (rc != 0)
		close(fd);
	else
		rc = channel_begin(*channel);
	if (rc != 0)
		channel_destroy(*channel);
	return rc;
}
