#include "base/errand/private.h"

#include "base/descriptor/descriptor.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

/* The option names the version: after an upgrade of the tarball, our path may lead to an incompatible program. */
#define OPTION "--errands-" CLOG_VERSION
#define LINGER_US 100000 /* how long the exiting server waits for its helper processes; its exit kills them */

/* ---- In a runner ---- */

static bool receive_all(int socket, void *data, size_t size)
{
	return size == 0 || recv(socket, data, size, MSG_WAITALL) == (ssize_t)size;
}

static bool run_one(int socket)
{
	alignas(uint64_t) char question[ERRAND_QUESTION_SIZE_MAX];
	struct errand_head head;
	struct buffer answer = {0};
	if (!receive_all(socket, &head, sizeof head) || head.size > sizeof question ||
	    !receive_all(socket, question, head.size))
		return false;
	const struct errand_kind *const kind = errand_find(head.kind);
	if (kind == NULL)
		return false;
	alarm(kind->deadline_ms / 1000 + 2);
	head.status = kind->run(question, head.size, &answer);
	alarm(0);
	if (answer.size > ERRAND_ANSWER_SIZE_MAX)
		head.status = -EMSGSIZE;
	head.size = head.status == 0 ? (uint32_t)answer.size : 0;
	struct iovec pieces[] = {{&head, sizeof head}, {answer.data, head.size}};
	const ssize_t sent = sendmsg(socket, &(struct msghdr){.msg_iov = pieces, .msg_iovlen = 2}, MSG_NOSIGNAL);
	if (answer.data != NULL)
		explicit_bzero(answer.data, answer.size); /* it may be a private key */
	buffer_finish(&answer);
	return sent == (ssize_t)(sizeof head + head.size);
}

static void become_runner(int socket)
{
	signal(SIGCHLD, SIG_DFL);
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && dup2(socket, STDIN_FILENO) == STDIN_FILENO && close(socket) == 0)
		while (run_one(STDIN_FILENO))
			;
	_exit(0);
}

/* ---- In the server ---- */

static bool serve_one(void)
{
	char byte;
	int socket;
	if (descriptor_receive(STDIN_FILENO, &byte, 1, 0, &socket) <= 0 || socket < 0)
		return false;
	if (fork() == 0)
		become_runner(socket);
	close(socket);
	return true;
}

/* Runs before main, so that every program that opens errands can be its own server. */
__attribute__((constructor)) static void become_server(int count, char **arguments)
{
	sigset_t timeout;
	if (count != 2 || strcmp(arguments[1], OPTION) != 0)
		return;
	prctl(PR_SET_NAME, ERRAND_NAME);
	/* Libraries may write to descriptors 1 and 2, so point both to /dev/null. */
	if (open("/dev/null", O_WRONLY) < 0 || dup2(STDOUT_FILENO, STDERR_FILENO) < 0)
		_exit(1);
	sigemptyset(&timeout);
	sigaddset(&timeout, SIGALRM);
	signal(SIGALRM, SIG_DFL);
	signal(SIGCHLD, SIG_IGN);
	sigprocmask(SIG_UNBLOCK, &timeout, NULL);
	errand_limit_lookups();
	while (serve_one())
		;
	/* Reap the helpers before exiting. In a container, orphans would remain as zombies of clogd. */
	setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_usec = LINGER_US}, NULL);
	wait(NULL);
	_exit(0);
}

/* ---- In the parent ---- */

static struct {
	pid_t pid; /* 0: none runs */
	int socket;
} server;

static void stop_server(void)
{
	if (server.pid == 0)
		return;
	shutdown(server.socket, SHUT_WR);
	errand_reap(server.pid, server.socket);
	server.pid = 0;
}

static int send_order(int socket)
{
	struct descriptor_message order;
	const int rc = server.pid != 0 ? 0 : errand_spawn(ERRAND_NAME, OPTION, &server.pid, &server.socket);
	if (rc != 0)
		return rc;
	descriptor_message(&order, "", 1, socket);
	return sendmsg(server.socket, &order.head, MSG_DONTWAIT | MSG_NOSIGNAL) == 1 ? 0 : -errno;
}

static int hire(int socket)
{
	const int rc = send_order(socket);
	if (rc != -EPIPE && rc != -ECONNRESET)
		return rc;
	stop_server(); /* the server has died, so this does not block */
	return send_order(socket);
}

void errand_open(struct uv_loop_s *loop)
{
	errand_begin(loop, hire);
}

void errand_close(void)
{
	errand_end();
	stop_server();
}
