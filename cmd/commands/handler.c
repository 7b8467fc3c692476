#include "cmd/commands/handler.h"

#include "service/service.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

/* A file, not a pipe: the command need not read it, and never sees half a record if clog dies. */
static int open_input(const struct service_read *read)
{
	const int fd = memfd_create("record", MFD_CLOEXEC);
	if (fd < 0)
		return -errno;
	const ssize_t written = pwrite(fd, read->data, read->data_size, 0);
	if (written == (ssize_t)read->data_size)
		return fd;
	const int rc = written < 0 ? -errno : -ENOSPC;
	close(fd);
	return rc;
}

static bool same_variable(const char *own, const char *other)
{
	return strncmp(own, other, strcspn(own, "=") + 1) == 0;
}

/* The caller frees the array. setenv would keep every value for ever. */
static char **make_environment(char *offset, char *attempt)
{
	size_t count = 0, used = 0;
	while (environ[count] != NULL)
		count++;
	char **variables = calloc(count + 3, sizeof *variables);
	if (variables == NULL)
		return NULL;
	variables[used++] = offset;
	variables[used++] = attempt;
	for (size_t i = 0; i < count; i++)
		if (!same_variable(offset, environ[i]) && !same_variable(attempt, environ[i]))
			variables[used++] = environ[i];
	return variables;
}

static int spawn(pid_t *child, const char *command, int input, char *const variables[])
{
	char *const words[] = {(char *)"sh", (char *)"-c", (char *)"--", (char *)command, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t defaults;
	sigemptyset(&defaults);
	sigaddset(&defaults, SIGPIPE);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigdefault(&attributes, &defaults);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
	posix_spawn_file_actions_init(&actions);
	int rc = posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
	if (rc == 0)
		rc = posix_spawn(child, "/bin/sh", &actions, &attributes, words, variables);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return -rc;
}

int handler_start(pid_t *child, const char *command, const struct service_read *read, uint64_t attempt)
{
	char offset[40], count[40];
	const int input = open_input(read);
	if (input < 0)
		return input;
	snprintf(offset, sizeof offset, "CLOG_OFFSET=%" PRIu64, read->record.offset);
	snprintf(count, sizeof count, "CLOG_ATTEMPT=%" PRIu64, attempt);
	char **variables = make_environment(offset, count);
	const int rc = variables == NULL ? -ENOMEM : spawn(child, command, input, variables);
	free(variables);
	close(input);
	return rc;
}

bool handler_ended(pid_t child, bool waits, int *result)
{
	int status = 0;
	pid_t ended;
	do
		ended = waitpid(child, &status, waits ? 0 : WNOHANG);
	while (ended < 0 && errno == EINTR);
	*result = ended < 0 ? -errno : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
	return ended != 0;
}
