#include "cmd/tool/descendants.h"

#include "base/buffer/buffer.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define STOP_ROUNDS_MAX 64 /* how often descendants_kill looks for processes that were forked meanwhile */

struct process {
	pid_t pid;
	pid_t parent;
};

/* The parent of the process /proc/NAME, or 0. Reads `status`, because reading `stat` blocks during an execve. */
static pid_t parent_of(const char *name)
{
	char text[512];
	snprintf(text, sizeof text, "/proc/%s/status", name);
	FILE *file = isdigit((unsigned char)name[0]) ? fopen(text, "re") : NULL;
	if (file == NULL)
		return 0;
	text[fread(text, 1, sizeof text - 1, file)] = '\0';
	fclose(file);
	const char *const line = strstr(text, "\nPPid:");
	return line != NULL ? (pid_t)strtol(line + strlen("\nPPid:"), NULL, 10) : 0;
}

/* Adds a struct process to `table` for each process that has a parent. */
static int list_processes(struct buffer *table)
{
	char self[16] = "";
	if (readlink("/proc/self", self, sizeof self - 1) < 0 || strtol(self, NULL, 10) != getpid())
		return -ENOENT;
	DIR *folder = opendir("/proc");
	if (folder == NULL)
		return -ENOENT;
	int rc = 0;
	for (const struct dirent *entry; rc == 0 && (entry = readdir(folder)) != NULL;) {
		const struct process process = {(pid_t)strtol(entry->d_name, NULL, 10), parent_of(entry->d_name)};
		if (process.parent != 0)
			rc = buffer_add(table, &process, sizeof process);
	}
	closedir(folder);
	return rc;
}

/* Moves the descendants of `root` to the front of the table, parents first, and returns their number. */
static size_t gather(struct process *table, size_t count, pid_t root)
{
	size_t found = 0;
	for (size_t searched = 0; searched <= found; searched++) {
		const pid_t parent = searched == 0 ? root : table[searched - 1].pid;
		for (size_t i = found; i < count; i++) {
			const struct process process = table[i];
			if (process.parent == parent) {
				table[i] = table[found];
				table[found++] = process;
			}
		}
	}
	return found;
}

int descendants_signal(pid_t root, int number, pid_t spared, pid_t *denied)
{
	struct buffer buffer = {0};
	const int rc = list_processes(&buffer);
	struct process *const table = buffer.data;
	const size_t count = rc == 0 ? gather(table, buffer.size / sizeof *table, root) : 0;
	for (size_t i = 0; i < count; i++) {
		if (spared != 0 && getpgid(table[i].pid) == spared)
			continue;
		if (kill(table[i].pid, number) != 0 && errno == EPERM && denied != NULL)
			*denied = table[i].pid;
	}
	buffer_finish(&buffer);
	return rc != 0 ? rc : (int)count;
}

pid_t descendants_kill(pid_t root, pid_t spared)
{
	pid_t denied = 0;
	for (int round = 0, count = 0; round < STOP_ROUNDS_MAX; round++) {
		const int before = count;
		count = descendants_signal(root, SIGSTOP, spared, NULL);
		if (count == before)
			break;
	}
	descendants_signal(root, SIGKILL, spared, &denied);
	return denied;
}
