#include "cmd/consume/input_rewind.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TEXT_SIZE 512U
#define STOP_MS 2000U /* how long a shell may take to stop */

/* The writer, and then its ancestors below clog. */
struct shells {
	pid_t all[INPUT_REWIND_DEPTH_MAX];
	size_t count;
};

/* Returns the start of one of a process's files in /proc, or "?". */
static const char *read_proc(pid_t pid, const char *name, char text[static TEXT_SIZE])
{
	(void)snprintf(text, TEXT_SIZE, "/proc/%d/%s", pid, name);
	const int fd = open(text, O_RDONLY | O_CLOEXEC);
	const ssize_t size = fd >= 0 ? read(fd, text, TEXT_SIZE - 1) : -1;
	text[size > 0 ? size : 0] = '\0';
	if (fd >= 0)
		close(fd);
	return size >= 0 ? text : "?";
}

static bool is_shell(pid_t pid)
{
	char text[TEXT_SIZE];
	const char *const name = basename(read_proc(pid, "cmdline", text));
	return strcmp(name, "sh") == 0 || strcmp(name, "dash") == 0 || strcmp(name, "bash") == 0;
}

/* Lists no shell unless the writer and all those ancestors are shells. */
static struct shells find_shells(pid_t clog, pid_t pid)
{
	struct shells shells = {0};
	char text[TEXT_SIZE];
	while (pid != clog) {
		const char *const parent = strstr(read_proc(pid, "status", text), "\nPPid:");
		if (parent == NULL || shells.count == INPUT_REWIND_DEPTH_MAX || !is_shell(pid))
			return (struct shells){0};
		shells.all[shells.count++] = pid;
		pid = (pid_t)strtol(parent + strlen("\nPPid:"), NULL, 10);
	}
	return shells;
}

/* An ancestor may still fork or execute a program before it has stopped. */
static bool stop_ancestor(pid_t pid)
{
	char text[TEXT_SIZE];
	for (unsigned waited_ms = 0; waited_ms < STOP_MS && kill(pid, SIGSTOP) == 0; waited_ms++) {
		if (strstr(read_proc(pid, "status", text), "\nState:\tT") != NULL)
			return is_shell(pid);
		poll(NULL, 0, 1);
	}
	return false;
}

/* Whether a shell's only child is `child`; for 0, whether it has none. */
static bool has_only(pid_t pid, pid_t child)
{
	char name[32], expected[16] = "", text[TEXT_SIZE];
	(void)snprintf(name, sizeof name, "task/%d/children", pid);
	if (child != 0)
		(void)snprintf(expected, sizeof expected, "%d ", child);
	return strcmp(read_proc(pid, name, text), expected) == 0;
}

/* Stops parents first, so that none sees its child stop. The writer stops when its write returns. */
static bool stop_all(const struct shells *shells)
{
	for (size_t i = shells->count - 1; i > 0; i--)
		if (!stop_ancestor(shells->all[i]) || !has_only(shells->all[i], shells->all[i - 1]))
			return false;
	return has_only(shells->all[0], 0) && kill(shells->all[0], SIGSTOP) == 0;
}

void input_rewind(pid_t clog, pid_t writer, int copy, void (*release)(void *arg), void *arg)
{
	const struct shells shells = find_shells(clog, writer);
	const bool unobserved = shells.count > 0 && stop_all(&shells);
	release(arg);
	if (unobserved)
		lseek(copy, INPUT_REWIND_POSITION, SEEK_DATA);
	for (size_t i = 0; i < shells.count; i++)
		kill(shells.all[i], SIGCONT);
}
