/* orphan: asks the kernel for closed sockets that are still sending. */
#include "base/channel/channel.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#define GOODBYE_SIZE 64U /* an orphan with no more bytes than these only has the end of TLS and of TCP to send */
#define ANSWER_SIZE 8192U

/* Fills in the destination, which is all that is compared. */
static bool aim(struct inet_diag_sockid *id, const struct sockaddr_storage *there)
{
	if (there->ss_family == AF_INET) {
		const struct sockaddr_in *const v4 = (const struct sockaddr_in *)there;
		memcpy(id->idiag_dst, &v4->sin_addr, sizeof v4->sin_addr);
		id->idiag_dport = v4->sin_port;
	} else if (there->ss_family == AF_INET6) {
		const struct sockaddr_in6 *const v6 = (const struct sockaddr_in6 *)there;
		memcpy(id->idiag_dst, &v6->sin6_addr, sizeof v6->sin6_addr);
		id->idiag_dport = v6->sin6_port;
	}
	return id->idiag_dport != 0;
}

static bool is_orphan(const struct inet_diag_msg *found, const struct inet_diag_sockid *id)
{
	return found->idiag_inode == 0 && found->idiag_wqueue > GOODBYE_SIZE &&
	       found->id.idiag_dport == id->idiag_dport &&
	       memcmp(found->id.idiag_dst, id->idiag_dst, sizeof id->idiag_dst) == 0;
}

/* The kernel makes each part of its answer within the call that reads it. */
static bool lists_orphan(int netlink, const struct inet_diag_sockid *id)
{
	alignas(struct nlmsghdr) char answer[ANSWER_SIZE];
	for (ssize_t size; (size = recv(netlink, answer, sizeof answer, MSG_DONTWAIT)) > 0;) {
		for (size_t at = 0; at + NLMSG_LENGTH(sizeof(struct inet_diag_msg)) <= (size_t)size;) {
			const struct nlmsghdr *const header = (const void *)(answer + at);
			if (header->nlmsg_type != SOCK_DIAG_BY_FAMILY || header->nlmsg_len < sizeof *header)
				return false;
			if (is_orphan(NLMSG_DATA(header), id))
				return true;
			at += NLMSG_ALIGN(header->nlmsg_len);
		}
	}
	return false;
}

bool channel_has_orphan(const struct channel *channel)
{
	struct sockaddr_storage there, here;
	channel_ends(channel, &there, &here);
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 request;
	} question = {
		.header = {.nlmsg_len = sizeof question,
	                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
	                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		.request = {.sdiag_family = (__u8)there.ss_family,
	                    .sdiag_protocol = IPPROTO_TCP,
	                    .idiag_states = 1U << TCP_FIN_WAIT1 | 1U << TCP_CLOSING | 1U << TCP_LAST_ACK},
	};
	if (!aim(&question.request.id, &there))
		return false;
	const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	if (netlink < 0)
		return false;
	const bool found = send(netlink, &question, sizeof question, 0) == (ssize_t)sizeof question &&
	                   lists_orphan(netlink, &question.request.id);
	close(netlink);
	return found;
}
