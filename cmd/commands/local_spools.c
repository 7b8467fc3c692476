#include "cmd/commands/local_spools.h"

#include "service/text/printable.h"

#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <poll.h>
#include <signal.h>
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
		const int size = snprintf(joined, sizeof joined, PREFIX "%s\n", printable);
		(void)!write(to, joined, (size_t)size); /* in one piece, beside the other children's lines */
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

/* Starts a child for each mount, so that one that hangs hides no other. Returns their number. */
static size_t start_children(FILE *table, int to, pid_t children[static LOCAL_SPOOLS_MOUNTS_MAX])
{
	size_t count = 0;
	for (const char *mount; count < LOCAL_SPOOLS_MOUNTS_MAX && (mount = next_mount(table)) != NULL;) {
		children[count] = fork();
		if (children[count] == 0) {
			close(STDOUT_FILENO); /* a child that hangs must not keep the caller's pipes open */
			close(STDERR_FILENO);
			copy_lines(mount, to);
			_exit(0);
		}
		count += children[count] > 0;
	}
	return count;
}

/* Reads until the children end or take too long, and keeps only whole lines. */
static void collect(int from, char text[static LOCAL_SPOOLS_SIZE])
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
}

const char *local_spools(void)
{
	static char text[LOCAL_SPOOLS_SIZE];
	pid_t children[LOCAL_SPOOLS_MOUNTS_MAX];
	int ends[2];
	FILE *const table = setmntent("/proc/self/mounts", "re");
	text[0] = '\0';
	if (table != NULL && pipe2(ends, O_CLOEXEC) == 0) {
		const size_t count = start_children(table, ends[1], children);
		close(ends[1]);
		collect(ends[0], text);
		close(ends[0]);
		for (size_t i = 0; i < count; i++) {
			kill(children[i], SIGKILL);
			waitpid(children[i], NULL, WNOHANG);
		}
	}
	if (table != NULL)
		endmntent(table);
	return text;
}
