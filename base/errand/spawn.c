#include "base/errand/errand.h"

#include <nss.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define REAP_MS 1000

/* Detects the tarball build, whose launcher executes the dynamic loader directly, which leaves AT_BASE at 0. */
static bool is_from_tarball(void)
{
	return getauxval(AT_BASE) == 0;
}

const char *errand_program(void)
{
	return is_from_tarball() ? program_invocation_name : "/proc/self/exe";
}

void errand_limit_lookups(void)
{
	const char *const databases[] = {"passwd", "group", "initgroups", "services"};
	if (!is_from_tarball())
		return;
	for (size_t i = 0; i < sizeof databases / sizeof databases[0]; i++)
		__nss_configure_lookup(databases[i], "files");
	__nss_configure_lookup("hosts", "files dns");
}

static int spawn(pid_t *pid, char *const arguments[], int socket)
{
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t all; /* signals for the process group or the unit are meant for the parent */
	sigfillset(&all);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &all);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
	posix_spawn_file_actions_init(&actions);
	int error = posix_spawn_file_actions_adddup2(&actions, socket, STDIN_FILENO);
	if (error == 0)
		error = posix_spawn_file_actions_addclosefrom_np(&actions, STDIN_FILENO + 1);
	if (error == 0)
		error = posix_spawn(pid, errand_program(), &actions, &attributes, arguments, environ);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return -error;
}

int errand_spawn(const char *name, const char *option, pid_t *pid, int *socket)
{
	char *const arguments[] = {(char *)name, (char *)option, NULL};
	int sockets[2];
	pid_t child = 0;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) != 0)
		return -errno;
	const int rc = spawn(&child, arguments, sockets[1]);
	close(sockets[1]);
	if (rc != 0) {
		close(sockets[0]);
		return rc;
	}
	*pid = child;
	*socket = sockets[0];
	return 0;
}

void errand_reap(pid_t pid, int socket)
{
	struct pollfd end = {.fd = socket};
	int rc;
	do
		rc = poll(&end, 1, REAP_MS);
	while (rc < 0 && errno == EINTR);
	while (rc > 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR)
		;
	close(socket);
}
