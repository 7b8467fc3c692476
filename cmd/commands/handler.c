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

static bool is_own(const char *variable)
{
	static const char *const names[] = {"CLOG_OFFSET=", "CLOG_ATTEMPT=", "CLOG_KEY=", "CLOG_NULL="};
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strncmp(variable, names[i], strlen(names[i])) == 0)
			return true;
	return false;
}

/* Joins the own variables that are not NULL and the inherited ones. The caller frees the array. setenv would keep every value for
 * ever. */
static char **make_environment(char *const own[], size_t own_count)
{
	size_t count = 0, used = 0;
	while (environ[count] != NULL)
		count++;
	char **variables = calloc(count + own_count + 1, sizeof *variables);
	if (variables == NULL)
		return NULL;
	for (size_t i = 0; i < own_count; i++)
		if (own[i] != NULL)
			variables[used++] = own[i];
	for (size_t i = 0; i < count; i++)
		if (!is_own(environ[i]))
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
	char offset[40], count[40], key[sizeof "CLOG_KEY=" + SERVICE_ATTRIBUTES_SIZE_MAX];
	struct service_attributes attributes;
	if (service_attributes_decode(&attributes, read->record.attributes) != 0)
		return -EBADMSG;
	const bool keyed = attributes.key.data != NULL &&
	                   memchr(attributes.key.data, '\0', attributes.key.size) == NULL;
	const int input = open_input(read);
	if (input < 0)
		return input;
	snprintf(offset, sizeof offset, "CLOG_OFFSET=%" PRIu64, read->record.offset);
	snprintf(count, sizeof count, "CLOG_ATTEMPT=%" PRIu64, attempt);
	if (keyed)
		snprintf(key, sizeof key, "CLOG_KEY=%.*s", (int)attributes.key.size, (const char *)attributes.key.data);
	char *const own[] = {offset, count, keyed ? key : NULL, attributes.null ? (char *)"CLOG_NULL=1" : NULL};
	char **variables = make_environment(own, sizeof own / sizeof own[0]);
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
