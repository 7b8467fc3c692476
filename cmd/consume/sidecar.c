#include "cmd/consume/sidecar.h"

#include "base/descriptor/descriptor.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define STOP_MS 100 /* how long sidecar_stop waits for the child process to exit */

/* In the forked child, drops the inherited pipes, sockets and working directory, which others may be waiting on. */
static void detach(const char *name, int socket, bool keeps_stderr)
{
	static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};
	struct rlimit files;
	for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
		signal(ignored[i], SIG_IGN);
	prctl(PR_SET_NAME, name);
	if (dup2(socket, STDIN_FILENO) < 0 || chdir("/") != 0)
		_exit(1);
	close(STDOUT_FILENO);
	closefrom(keeps_stderr ? STDERR_FILENO + 1 : STDERR_FILENO);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
}

int sidecar_start(struct sidecar *sidecar, const char *name, void (*run)(int socket), bool keeps_stderr)
{
	int ends[2];
	*sidecar = (struct sidecar){0};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return -errno;
	const pid_t pid = fork();
	if (pid == 0) {
		detach(name, ends[1], keeps_stderr);
		run(STDIN_FILENO);
		_exit(0);
	}
	const int rc = pid < 0 ? -errno : 0;
	close(ends[1]);
	if (rc == 0)
		*sidecar = (struct sidecar){.pid = pid, .socket = ends[0]};
	else
		close(ends[0]);
	return rc;
}

void sidecar_stop(struct sidecar *sidecar)
{
	if (sidecar->pid == 0)
		return;
	shutdown(sidecar->socket, SHUT_WR);
	if (poll(&(struct pollfd){.fd = sidecar->socket}, 1, STOP_MS) == 1)
		waitpid(sidecar->pid, NULL, 0);
	close(sidecar->socket);
	sidecar->pid = 0;
}

int sidecar_send(int socket, const void *message, size_t size, int fd)
{
	struct descriptor_message sent;
	while (sendmsg(socket, descriptor_message(&sent, message, size, fd), MSG_NOSIGNAL) < 0)
		if (errno != EINTR)
			return -errno;
	return 0;
}

int sidecar_receive(int socket, void *message, size_t size, int *fd, bool waits)
{
	const int flags = MSG_CMSG_CLOEXEC | (waits ? 0 : MSG_DONTWAIT);
	ssize_t received;
	while ((received = descriptor_receive(socket, message, size, flags, fd)) < 0)
		if (errno != EINTR)
			return -errno;
	return received == (ssize_t)size ? 0 : -EPIPE;
}
