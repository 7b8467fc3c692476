/* socket: a channel's socket, its address and its options. */
#include "base/channel/private.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#define KEEPALIVE_S 15u /* seconds of silence before TCP sends a keepalive probe */

void channel_address(const struct channel *channel, char text[CHANNEL_ADDRESS_SIZE])
{
	struct sockaddr_storage address = {0};
	int size = sizeof address;
	if (uv_tcp_getpeername(&channel->tcp, (struct sockaddr *)&address, &size) != 0)
		address.ss_family = AF_UNSPEC;
	channel_address_text((struct sockaddr *)&address, text);
}

void channel_ends(const struct channel *channel, struct sockaddr_storage *there, struct sockaddr_storage *here)
{
	if (uv_tcp_getpeername(&channel->tcp, (struct sockaddr *)there, &(int){sizeof *there}) != 0)
		there->ss_family = AF_UNSPEC;
	if (uv_tcp_getsockname(&channel->tcp, (struct sockaddr *)here, &(int){sizeof *here}) != 0)
		here->ss_family = AF_UNSPEC;
}

int channel_socket(const struct channel *channel)
{
	uv_os_fd_t fd;
	return uv_fileno((const uv_handle_t *)&channel->tcp, &fd) == 0 ? fd : -1;
}

void channel_set_options(struct channel *channel)
{
	int fd, silence_ms = (int)channel->channels->silence_ms, unsent = CHANNEL_UNSENT_SIZE;
	if (uv_fileno((uv_handle_t *)&channel->tcp, &fd) != 0)
		return;
	/* Errors are ignored: without these options the channel is only slower, also to notice a dead peer. */
	uv_tcp_nodelay(&channel->tcp, 1);
	uv_tcp_keepalive(&channel->tcp, 1, KEEPALIVE_S);
	/* EOPNOTSUPP means a Unix socket, whose buffer does not grow by itself. Enlarge it to fit a large answer. */
	if (setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silence_ms, sizeof silence_ms) != 0 && errno == EOPNOTSUPP)
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){CHANNEL_BUSY_SIZE}, sizeof(int));
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
}

enum channel_delivery channel_delivery(const struct channel *channel)
{
	struct tcp_info info;
	socklen_t size = sizeof info;
	const int fd = channel_socket(channel);
	int queued = 0;
	/* No unacknowledged data means no network problem: a peer that does not read just closes its window. */
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_unacked == 0 ||
	    ioctl(fd, SIOCOUTQ, &queued) != 0)
		return CHANNEL_PROMPT;
	if (info.tcpi_last_ack_recv >= CHANNEL_STUCK_MS)
		return CHANNEL_STUCK;
	/* Estimate the time to send the backlog: one congestion window for each round trip. */
	const uint64_t backlog = (uint64_t)queued + channel_backlog(channel);
	const uint64_t window = (uint64_t)info.tcpi_snd_cwnd * info.tcpi_snd_mss;
	return backlog * info.tcpi_rtt >= window * CHANNEL_SLOW_MS * 1000 ? CHANNEL_SLOW : CHANNEL_PROMPT;
}

bool channel_is_acknowledged(const struct channel *channel)
{
	int queued;
	return channel_backlog(channel) == 0 && ioctl(channel_socket(channel), SIOCOUTQ, &queued) == 0 && queued == 0;
}

void channel_fit(struct channel *channel)
{
	struct tcp_info info;
	socklen_t size = sizeof info;
	const int fd = channel_socket(channel);
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_rtt == 0)
		return;
	const uint64_t fit = (uint64_t)info.tcpi_snd_cwnd * info.tcpi_snd_mss * CHANNEL_FIT_MS * 1000 / info.tcpi_rtt;
	const int unsent = (int)MIN(MAX(fit, CHANNEL_UNSENT_SIZE), CHANNEL_FIT_SIZE_MAX);
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
}
