#include "cmd/commands/fstab.h"

#include "base/error/error.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROGRAM, SERVERS, FOLDER, DASH_O, OPTIONS, WORD_COUNT };

/* Patterns of the options that are meant for mount(8) or systemd, or that all filesystems accept and that change nothing here. */
static const char *const ignored[] = {
	"",          "defaults", "auto",    "noauto", "nofail",   "_netdev",    "[xX]-*",
	"comment=*", "user",     "user=*",  "nouser", "users",    "owner",      "group",
	"rw",        "dev",      "nodev",   "suid",   "nosuid",   "exec",       "noexec",
	"sync",      "async",    "dirsync", "*atime", "lazytime", "nolazytime", "default_permissions",
};

bool fstab_called(int argc, char *const argv[])
{
	return argc == WORD_COUNT && strcmp(argv[DASH_O], "-o") == 0 && argv[SERVERS][0] != '-';
}

static bool is_ignored(const char *option)
{
	for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
		if (fnmatch(ignored[i], option, 0) == 0)
			return true;
	return false;
}

/* Cuts the first option off a list, as strsep does. Commas between double quotes belong to it; the quotes are dropped. */
static char *next_option(char **list)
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

/* Writes the flag for an option, and returns its size with the NUL. */
static size_t write_flag(char *flag, size_t room, const char *option)
{
	const int size = snprintf(flag, room, "--%s", strcmp(option, "ro") == 0 ? "read-only" : option);
	for (char *byte = flag; *byte != '\0' && *byte != '='; byte++)
		if (*byte == '_')
			*byte = '-';
	return (size_t)size + 1;
}

/* mount(8) passes a folder that does not exist yet as it was typed, and the process is going to work in /. */
static int make_absolute(char absolute[static PATH_MAX], const char *path)
{
	char here[PATH_MAX] = "";
	if (path[0] != '/' && getcwd(here, sizeof here) == NULL)
		return -errno;
	return snprintf(absolute, PATH_MAX, "%s%s%s", here, path[0] != '/' ? "/" : "", path) < PATH_MAX ? 0
	                                                                                                : -ENAMETOOLONG;
}

int fstab_translate(int *argc, char ***argv, struct clog_error *err)
{
	static char command[] = "mount", server[] = "--server", name[] = "--fsname";
	static char **words;
	char **const given = *argv;
	static char folder[PATH_MAX];
	const int rc = make_absolute(folder, given[FOLDER]);
	if (rc != 0)
		return clog_error_set(err, rc, "%s: %s", given[FOLDER], strerror(-rc));
	/* mount -a recognizes a line that is mounted by its source. */
	char *const first[] = {given[PROGRAM], command, folder, server, given[SERVERS], name, given[SERVERS]};
	size_t count = sizeof first / sizeof first[0];
	/* One block: the list, a copy of the options to cut up, and the flags. Each byte of the options makes at most one flag. */
	const size_t size = strlen(given[OPTIONS]) + 1, flags_size = size * sizeof "--read-only";
	words = calloc(1, (count + size + 1) * sizeof *words + size + flags_size);
	if (words == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	memcpy(words, first, sizeof first);
	char *list = memcpy(words + count + size + 1, given[OPTIONS], size);
	char *const flags = list + size;
	for (size_t used = 0; list != NULL;) {
		const char *const option = next_option(&list);
		if (strcmp(option, "remount") == 0)
			return clog_error_set(err, -EINVAL, "%s: a mount's options cannot change: unmount it first",
			                      given[FOLDER]);
		if (is_ignored(option))
			continue;
		words[count++] = flags + used;
		used += write_flag(flags + used, flags_size - used, option);
	}
	*argc = (int)count;
	*argv = words;
	return 0;
}
