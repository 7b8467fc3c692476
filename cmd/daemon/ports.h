/* ports: whether a clogd will be able to listen at its addresses. */
#ifndef CLOG_CMD_DAEMON_PORTS_H
#define CLOG_CMD_DAEMON_PORTS_H

#include <stddef.h>
#include <sys/socket.h>
#include <sys/types.h>

struct clog_error;

struct port {
	const char *option;              /* for error messages, such as "--grpc" */
	struct sockaddr_storage address; /* AF_UNSPEC: this listener is not configured */
};

/* Checks that no two ports collide, and that each can be bound once the process `running` (0: none) has closed its
 * listeners. Accepts no connection. Returns bind's error, with a message. Blocks. */
int ports_check(const struct port *ports, size_t count, pid_t running, struct clog_error *err);

#endif
