/* descriptor: passes a file descriptor with a message over a Unix socket. */
#ifndef CLOG_BASE_DESCRIPTOR_DESCRIPTOR_H
#define CLOG_BASE_DESCRIPTOR_DESCRIPTOR_H

#include <string.h>
#include <sys/socket.h>

/* A message with room for one descriptor. It points into itself, so it must not be copied. */
struct descriptor_message {
	struct msghdr head;
	struct iovec data;
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

/* Prepares a message for sendmsg, with a copy of `fd` unless that is -1. Returns its head. */
static inline struct msghdr *descriptor_message(struct descriptor_message *message, const void *data, size_t size,
                                                int fd)
{
	struct cmsghdr *const rights = (struct cmsghdr *)message->control;
	*message = (struct descriptor_message){.head = {.msg_iov = &message->data,
	                                                .msg_iovlen = 1,
	                                                .msg_control = rights,
	                                                .msg_controllen = fd >= 0 ? sizeof message->control : 0},
	                                       .data = {(void *)data, size}};
	*rights = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
	memcpy(CMSG_DATA(rights), &fd, sizeof fd);
	return &message->head;
}

/* Works like recv, also in its result and errno, and gives the message's descriptor in *fd, or -1 if it has none. */
static inline ssize_t descriptor_receive(int socket, void *data, size_t size, int flags, int *fd)
{
	struct descriptor_message message;
	descriptor_message(&message, data, size, -1)->msg_controllen = sizeof message.control;
	const ssize_t received = recvmsg(socket, &message.head, flags);
	*fd = -1;
	if (received >= 0 && message.head.msg_controllen >= CMSG_LEN(sizeof *fd))
		memcpy(fd, CMSG_DATA((struct cmsghdr *)message.control), sizeof *fd);
	return received;
}

#endif
