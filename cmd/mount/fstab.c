#include "cmd/mount/fstab.h"

#include "base/error/error.h"
#include "cmd/mount/fstab_origin.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROGRAM, SERVERS, FOLDER, DASH_O, OPTIONS, WORD_COUNT };

/* A FUSE mount option. Without it a read may span 256 pages, which is too much where pages are larger than 4 KiB. */
#define MAX_READ "max_read=1048576"
#define SMALL_PAGE_SIZE 4096

struct translation {
	struct fstab_origin origin;
	char folder[PATH_MAX];
	const char *owner, *user, *group; /* the values of owner=, uid= and gid=, or NULL */
	char owner_flag[FSTAB_ORIGIN_LINE_SIZE];
	bool limits_reads;
};

static int device = -1;

/* Patterns of the options that are meant for mount(8) or systemd, or that all filesystems accept and that change
 * nothing here. */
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

/* Translates a mount option into a flag such as --read-only. Returns the flag's size, including the NUL. */
static size_t write_flag(char *flag, size_t room, const char *option)
{
	const int size = snprintf(flag, room, "--%s", strcmp(option, "ro") == 0 ? "read-only" : option);
	for (char *byte = flag; *byte != '\0' && *byte != '='; byte++)
		if (*byte == '_')
			*byte = '-';
	return (size_t)size + 1;
}

/* Makes a path absolute before the process moves to /. mount(8) leaves it relative if the folder does not exist. */
static int make_absolute(char absolute[static PATH_MAX], const char *path)
{
	char here[PATH_MAX] = "";
	if (path[0] != '/' && getcwd(here, sizeof here) == NULL)
		return -errno;
	return snprintf(absolute, PATH_MAX, "%s%s%s", here, path[0] != '/' ? "/" : "", path) < PATH_MAX ? 0
	                                                                                                : -ENAMETOOLONG;
}

/* The descriptor that a word such as /dev/fd/3 names, or -1. */
static int descriptor_of(const char *word)
{
	static const char prefix[] = "/dev/fd/";
	char *end;
	if (strncmp(word, prefix, strlen(prefix)) != 0)
		return -1;
	const long fd = strtol(word + strlen(prefix), &end, 10);
	return *end == '\0' && fd > STDERR_FILENO && fd < INT_MAX ? (int)fd : -1;
}

static int find_folder(struct translation *to, const char *word, struct clog_error *err)
{
	const int fd = descriptor_of(word);
	const int rc = fd >= 0 ? fstab_origin_mounted(&to->origin, to->folder) : make_absolute(to->folder, word);
	if (rc != 0)
		return clog_error_path(err, rc, "%s", word);
	device = fd;
	return 0;
}

static bool take_value(const char *option, const char *name, const char **value)
{
	const bool found = strncmp(option, name, strlen(name)) == 0;
	*value = found ? option + strlen(name) : *value;
	return found;
}

/* Records a mount option that needs special handling instead of becoming a flag. Returns false for any other. */
static bool take_special(struct translation *to, const char *option)
{
	const bool limits_reads = strcmp(option, MAX_READ) == 0;
	to->limits_reads = to->limits_reads || limits_reads;
	return limits_reads || take_value(option, "owner=", &to->owner) || take_value(option, "uid=", &to->user) ||
	       take_value(option, "gid=", &to->group);
}

/* Builds --owner from the options owner=, uid= and gid=, or returns NULL. uid= and gid= override parts of owner=. */
static char *owner_flag(struct translation *to, const char *servers)
{
	char ids[32];
	const char *owner = to->owner != NULL ? to->owner : fstab_origin_owner(&to->origin, servers, to->folder);
	if (owner == NULL && to->user == NULL && to->group == NULL)
		return NULL;
	snprintf(ids, sizeof ids, "%u:%u", geteuid(), getegid());
	owner = owner != NULL ? owner : ids;
	const char *const user = to->user != NULL ? to->user : owner, *const colon = strchr(owner, ':');
	const char *const group = to->group != NULL ? to->group : colon != NULL ? colon + 1 : NULL;
	snprintf(to->owner_flag, sizeof to->owner_flag, "--owner=%.*s%s%s",
	         (int)(to->user != NULL ? strlen(user) : strcspn(user, ":")), user, group != NULL ? ":" : "",
	         group != NULL ? group : "");
	return to->owner_flag;
}

int fstab_translate(int *argc, char ***argv, struct clog_error *err)
{
	static char command[] = "mount", server[] = "--server", name[] = "--fsname";
	static struct translation to;
	static char **words;
	char **const given = *argv;
	fstab_origin_find(&to.origin);
	const int rc = find_folder(&to, given[FOLDER], err);
	if (rc != 0)
		return rc;
	/* Pass the servers as --fsname, because `mount -a` recognizes an existing mount by its source. */
	char *const first[] = {given[PROGRAM], command, to.folder, server, given[SERVERS], name, given[SERVERS]};
	size_t count = sizeof first / sizeof first[0];
	/* One allocation holds the new argv, a copy of the options to split, and the flags' text. Each byte of the
	 * options yields at most one flag, and --owner adds one more. */
	const size_t size = strlen(given[OPTIONS]) + 1, flags_size = size * sizeof "--read-only";
	words = calloc(1, (count + size + 2) * sizeof *words + size + flags_size);
	if (words == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	memcpy(words, first, sizeof first);
	char *list = memcpy(words + count + size + 2, given[OPTIONS], size);
	char *const flags = list + size;
	for (size_t used = 0; list != NULL;) {
		const char *const option = fstab_origin_next_option(&list);
		if (strcmp(option, "remount") == 0)
			return clog_error_set(
				err, -EINVAL,
				"%s: remounting is not supported; unmount it, then mount it with the new options",
				to.folder);
		if (is_ignored(option) || take_special(&to, option))
			continue;
		words[count++] = flags + used;
		used += write_flag(flags + used, flags_size - used, option);
	}
	if (device >= 0 && !to.limits_reads && getpagesize() > SMALL_PAGE_SIZE)
		return clog_error_set(err, -EINVAL,
		                      "%s: add the mount option " MAX_READ "; drop_privileges needs it on kernels with "
		                      "pages larger than 4 KiB",
		                      to.folder);
	words[count] = owner_flag(&to, given[SERVERS]);
	*argc = (int)count + (words[count] != NULL);
	*argv = words;
	return 0;
}

int *fstab_device(void)
{
	return &device;
}
