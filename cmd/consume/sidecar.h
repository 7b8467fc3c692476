/* sidecar: a process that serves clog's handlers, and outlives clog for as long as one of them needs it.
 *
 * There are two, which ps(1) shows as exec-stdin (input_fs.h) and exec-stderr (relay.h). A handler's background
 * child keeps them too. */
#ifndef CLOG_CMD_CONSUME_SIDECAR_H
#define CLOG_CMD_CONSUME_SIDECAR_H

#include <stddef.h>
#include <sys/types.h>

struct sidecar {
	pid_t pid;  /* 0: not running */
	int socket; /* connected to the process; preserves message boundaries */
};

/* Forks a process with that name, which calls run with its end of the socket and then exits. The process closes all
 * other descriptors, except stderr if keeps_stderr, and ignores the signals that stop clog. Call this before clog
 * starts a thread. Returns 0 or a negative errno. */
int sidecar_start(struct sidecar *sidecar, const char *name, void (*run)(int socket), bool keeps_stderr);
/* Closes the socket, and reaps the process if it exits promptly. Does nothing if it is not running. */
void sidecar_stop(struct sidecar *sidecar);

/* Sends a message, and with it the descriptor fd unless that is -1. Returns 0 or a negative errno. */
int sidecar_send(int socket, const void *message, size_t size, int fd);
/* Receives a message of exactly that size, and sets *fd to its descriptor or -1. Returns -EAGAIN if no message is there
 * and `waits` is false, and -EPIPE if the other side has closed. */
int sidecar_receive(int socket, void *message, size_t size, int *fd, bool waits);

#endif
