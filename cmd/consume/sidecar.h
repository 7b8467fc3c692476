/* sidecar: a process that serves clog's handlers, and outlives clog for as long as one of them needs it. */
#ifndef CLOG_CMD_CONSUME_SIDECAR_H
#define CLOG_CMD_CONSUME_SIDECAR_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct sidecar {
	pid_t pid;  /* 0: none is running */
	int socket; /* to it; keeps messages apart */
};

/* Forks a process with that name, which calls run with its end of the socket and then exits. It has no other
 * descriptor but stderr, if it keeps that, and it ignores the signals that stop clog. Call it before clog starts a
 * thread. 0 or a negative errno. */
int sidecar_start(struct sidecar *sidecar, const char *name, void (*run)(int socket), bool keeps_stderr);
/* Closes the socket, and reaps the process if it ends at once. Does nothing if none is running. */
void sidecar_stop(struct sidecar *sidecar);

/* Sends a message, with a copy of the descriptor unless that is -1. 0 or a negative errno. */
int sidecar_send(int socket, const void *message, size_t size, int fd);
/* Receives a message of exactly that size, and in *fd its descriptor or -1. -EAGAIN: there is none, and it does not
 * wait. -EPIPE: the other side has closed. */
int sidecar_receive(int socket, void *message, size_t size, int *fd, bool waits);

#endif
