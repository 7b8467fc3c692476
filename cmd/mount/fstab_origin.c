#include "cmd/mount/fstab_origin.h"

#include "base/parse/parse.h"

#include <errno.h>
#include <getopt.h>
#include <glob.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TYPE "fuse.clog"
#define OWNER "owner="
#define ANCESTORS_MAX 3 /* the shell of mount.fuse3, mount.fuse.clog, mount(8) */
#define WORDS_MAX 256

char *fstab_origin_next_option(char **list)
{
	char *const option = *list, *to = option, *from = option;
	for (bool quoted = false; *from != '\0' && (quoted || *from != ','); from++) {
		if (*from == '"')
			quoted = !quoted;
		else
			*to++ = *from;
	}
	*list = *from == ',' ? from + 1 : NULL;
	*to = '\0';
	return option;
}

/* Splits a list of mount options in place. Returns the value of its last owner=, or `owner` if it has none. */
static const char *last_owner(char *list, const char *owner)
{
	while (list != NULL) {
		const char *const option = fstab_origin_next_option(&list);
		if (strncmp(option, OWNER, strlen(OWNER)) == 0)
			owner = option + strlen(OWNER);
	}
	return owner;
}

/* ---- The command line ---- */

/* Parses the command line of mount(8): the first `size` bytes of origin->line, as NUL-terminated words. */
static void parse(struct fstab_origin *origin, size_t size)
{
	/* The long options of mount(8) that take a value. */
	static const struct option names[] = {
		{"options", required_argument, NULL, 'o'},
		{"fstab", required_argument, NULL, 'T'},
		{"source", required_argument, NULL, 'S'},
		{"target", required_argument, NULL, 'D'},
		{"types", required_argument, NULL, 't'},
		{"test-opts", required_argument, NULL, 'O'},
		{"namespace", required_argument, NULL, 'N'},
		{"target-prefix", required_argument, NULL, 'P'},
		{"options-mode", required_argument, NULL, 'M'},
		{"options-source", required_argument, NULL, 'M'},
		{0},
	};
	char *words[WORDS_MAX + 1] = {NULL};
	const char *const usual = getenv("LIBMOUNT_FSTAB"), *target = NULL;
	int count = 0, operands = 0;
	for (char *word = origin->line, *end;
	     count < WORDS_MAX && (end = memchr(word, '\0', size - (size_t)(word - origin->line))) != NULL;
	     word = end + 1)
		words[count++] = word;
	origin->table = usual != NULL ? usual : "/etc/fstab";
	origin->folder = origin->owner = NULL;
	optind = 0;
	for (int found; count > 0 && (found = getopt_long(count, words, ":o:T:t:O:N:L:U:", names, NULL)) != -1;) {
		if (found == 'o')
			origin->owner = last_owner(optarg, origin->owner);
		if (found == 'T')
			origin->table = optarg;
		if (found == 'D')
			target = optarg;
		operands += found == 'S' || found == 'D';
	}
	if (operands + count - optind >= 2) {
		origin->table = NULL;
		origin->folder = target != NULL ? target : words[count - 1];
	}
}

/* Reads the beginning of a process's file in /proc, and ends it with a NUL. Returns its size; 0 after an error. */
static size_t read_process(long pid, const char *name, char *text, size_t room)
{
	char path[64];
	size_t size = 0;
	snprintf(path, sizeof path, "/proc/%ld/%s", pid, name);
	FILE *const file = fopen(path, "re");
	if (file != NULL) {
		size = fread(text, 1, room - 1, file);
		fclose(file);
	}
	text[size] = '\0';
	return size;
}

void fstab_origin_find(struct fstab_origin *origin)
{
	size_t size = 0;
	long pid = getppid();
	for (int i = 0; i < ANCESTORS_MAX && size == 0 && pid > 0; i++) {
		char status[128]; /* PID (NAME) STATE PARENT ... */
		read_process(pid, "stat", status, sizeof status);
		if (strstr(status, " (mount) ") != NULL)
			size = read_process(pid, "cmdline", origin->line, sizeof origin->line);
		pid = (long)parse_stat_field(status, PARSE_STAT_PARENT);
	}
	parse(origin, size);
}

/* ---- Tables ---- */

static bool is_same_folder(char *listed, const char *folder)
{
	char true_path[PATH_MAX];
	/* Strip trailing slashes, or realpath would query the mount, which may be waiting for this process. */
	for (size_t size = strlen(listed); size > 1 && listed[size - 1] == '/'; size--)
		listed[size - 1] = '\0';
	return strcmp(listed, folder) == 0 || (realpath(listed, true_path) != NULL && strcmp(true_path, folder) == 0);
}

/* Returns the options of the first fstab line for these servers and folder, or NULL. Valid until the next call. */
static char *options_in(const char *path, const char *servers, const char *folder)
{
	static char line[FSTAB_ORIGIN_LINE_SIZE];
	struct mntent entry;
	char *options = NULL;
	FILE *const table = setmntent(path, "re");
	if (table == NULL)
		return NULL;
	while (options == NULL && getmntent_r(table, &entry, line, sizeof line) != NULL) {
		/* With the filesystem type `fuse`, the source has the form PROGRAM#SERVERS. */
		const char *const hash = strchr(entry.mnt_fsname, '#');
		if (strcmp(hash != NULL ? hash + 1 : entry.mnt_fsname, servers) == 0 &&
		    is_same_folder(entry.mnt_dir, folder))
			options = entry.mnt_opts;
	}
	endmntent(table);
	return options;
}

const char *fstab_origin_owner(const struct fstab_origin *origin, const char *servers, const char *folder)
{
	char pattern[PATH_MAX];
	glob_t files = {0};
	if (origin->owner != NULL || origin->table == NULL)
		return origin->owner;
	char *options = options_in(origin->table, servers, folder);
	snprintf(pattern, sizeof pattern, "%s/*.fstab", origin->table);
	if (options == NULL && glob(pattern, 0, NULL, &files) == 0)
		for (size_t i = 0; i < files.gl_pathc && options == NULL; i++)
			options = options_in(files.gl_pathv[i], servers, folder);
	globfree(&files);
	return last_owner(options, NULL);
}

/* Prefers the folder on the command line, which systemd gives when it mounts in parallel; else the newest mount. */
int fstab_origin_mounted(const struct fstab_origin *origin, char folder[static PATH_MAX])
{
	char line[FSTAB_ORIGIN_LINE_SIZE];
	struct mntent entry;
	int rc = -ENOENT;
	FILE *const table = setmntent("/proc/self/mounts", "re");
	if (table == NULL)
		return rc;
	for (bool named = false; !named && getmntent_r(table, &entry, line, sizeof line) != NULL;) {
		if (strcmp(entry.mnt_type, TYPE) != 0 || strlen(entry.mnt_dir) >= PATH_MAX)
			continue;
		memcpy(folder, entry.mnt_dir, strlen(entry.mnt_dir) + 1);
		named = origin->folder != NULL && strcmp(origin->folder, folder) == 0;
		rc = 0;
	}
	endmntent(table);
	return rc;
}
