#include "cmd/commands/local_spools.h"

#include "service/text/printable.h"

#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define PREFIX "spool: "
#define LINE_SIZE 2048U

static FILE *open_status(const char *mount, const char *name)
{
	char path[PATH_MAX];
	(void)snprintf(path, sizeof path, "%s/status/%s", mount, name);
	return fopen(path, "re");
}

/* A member's configuration begins with its data folder. */
static bool is_client_with_spool(const char *mount)
{
	char text[LINE_SIZE + 2 * PATH_MAX] = "";
	FILE *const config = open_status(mount, "config");
	if (config == NULL)
		return false;
	(void)!fread(text, 1, sizeof text - 1, config);
	(void)fclose(config);
	return strncmp(text, "server: ", strlen("server: ")) == 0 && strstr(text, "\n" PREFIX) != NULL;
}

/* Any user can mount a filesystem of this type, so its text may be anything. */
static void copy_lines(const char *mount, int to)
{
	char line[LINE_SIZE];
	char joined[LINE_SIZE + PATH_MAX];
	char printable[LINE_SIZE];
	FILE *const status = is_client_with_spool(mount) ? open_status(mount, "spool") : NULL;
	while (status != NULL && fgets(line, sizeof line, status) != NULL &&
	       strncmp(line, PREFIX, strlen(PREFIX)) == 0) {
		line[strcspn(line, "\n")] = '\0';
		(void)snprintf(joined, sizeof joined, "%s: %s", mount, line + strlen(PREFIX));
		service_printable_copy(printable, sizeof printable, joined);
		(void)dprintf(to, PREFIX "%s\n", printable);
	}
	if (status != NULL)
		(void)fclose(status);
}

/* The folder of the next mount of clog, or NULL. */
static const char *next_mount(FILE *table)
{
	const struct mntent *entry;
	while ((entry = getmntent(table)) != NULL && strcmp(entry->mnt_type, "fuse.clog") != 0)
		continue;
	return entry != NULL ? entry->mnt_dir : NULL;
}

/* A child that hangs in a mount must not keep the caller's pipes open. */
_Noreturn static void run_child(FILE *table, const char *first, int to)
{
	close(STDOUT_FILENO);
	close(STDERR_FILENO);
	for (const char *mount = first; mount != NULL; mount = next_mount(table))
		copy_lines(mount, to);
	_exit(0);
}

/* Reads until the child ends or takes too long, and keeps only whole lines. */
static void collect(pid_t child, int from, char text[static LOCAL_SPOOLS_SIZE])
{
	size_t size = 0;
	ssize_t count = 1;
	while (count > 0 && size < LOCAL_SPOOLS_SIZE - 1 &&
	       poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, LOCAL_SPOOLS_WAIT_MS) > 0) {
		count = read(from, text + size, LOCAL_SPOOLS_SIZE - 1 - size);
		size += count > 0 ? (size_t)count : 0;
	}
	while (size > 0 && text[size - 1] != '\n')
		size--;
	text[size] = '\0';
	kill(child, SIGKILL);
	waitpid(child, NULL, count == 0 ? 0 : WNOHANG);
}

const char *local_spools(void)
{
	static char text[LOCAL_SPOOLS_SIZE];
	int ends[2];
	FILE *const table = setmntent("/proc/self/mounts", "re");
	const char *const first = table != NULL ? next_mount(table) : NULL;
	text[0] = '\0';
	if (first != NULL && pipe2(ends, O_CLOEXEC) == 0) {
		const pid_t child = fork();
		if (child == 0)
			run_child(table, first, ends[1]);
		close(ends[1]);
		if (child > 0)
			collect(child, ends[0], text);
		close(ends[0]);
	}
	if (table != NULL)
		endmntent(table);
	return text;
}
