/* Asks the C library for a name. Its calls cannot be cancelled, so the thread shares no memory with its lookup, and
 * nobody waits for it. libuv's pool would not do: a loop cannot close, nor a process exit, while that has work. */
#include "base/channel/resolve_query.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define THREADS_MAX 64U /* in a process, including those whose lookups have ended */

static atomic_uint threads;

static void *run(void *arg)
{
	struct lookup *const lookup = arg;
	struct resolved resolved = {0};
	resolve_query_start(lookup);
	resolve_query_gather(lookup, &resolved);
	send(lookup->system_socket, &resolved, sizeof resolved, MSG_NOSIGNAL);
	close(lookup->system_socket);
	free(lookup);
	threads--;
	return NULL;
}

static bool start_thread(struct lookup *lookup)
{
	pthread_t thread;
	sigset_t all, before;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	const bool started = threads++ < THREADS_MAX && pthread_create(&thread, NULL, run, lookup) == 0;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (started)
		pthread_detach(thread);
	else
		threads--;
	return started;
}

int resolve_system_start(const struct lookup *lookup)
{
	int sockets[2];
	struct lookup *const copy = calloc(1, sizeof *copy);
	if (copy != NULL && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) == 0) {
		resolve_query_init(copy, lookup->plain.host, lookup->plain.port, lookup->for_service);
		copy->system_socket = sockets[1];
		if (start_thread(copy))
			return sockets[0];
		close(sockets[0]);
		close(sockets[1]);
	}
	free(copy);
	return -1;
}
