#include "base/fileset/avoid.h"

#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <unistd.h>

#define LINKS_MAX 40U /* symbolic links in one path, as in the kernel */

static struct avoid_list list;

struct avoid_list *avoid_list(void)
{
	return &list;
}

static bool is_listed(const char *path)
{
	for (size_t at = 0; at < list.size; at += strlen(list.paths + at) + 1)
		if (strcmp(list.paths + at, path) == 0)
			return true;
	return false;
}

static void go_up(char *path)
{
	char *const slash = strrchr(path, '/');
	if (slash != NULL)
		*slash = '\0';
}

/* As realpath(3), but names need not exist, the root is "", and it stops at one of our own mounts. Returns false if the
 * path is too long or has a cycle. */
static bool resolve(const char *path, char done[static PATH_MAX])
{
	char rest[PATH_MAX], link[PATH_MAX] = "";
	unsigned links = 0;
	done[0] = '\0';
	if ((path[0] != '/' && getcwd(link, sizeof link) == NULL) ||
	    snprintf(rest, sizeof rest, "%s/%s", link, path) >= (int)sizeof rest)
		return false;
	for (char *next = rest; next != NULL;) {
		const char *const name = strsep(&next, "/");
		const size_t size = strlen(done);
		if (strcmp(name, "..") == 0)
			go_up(done);
		if (name[0] == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
			continue;
		if (snprintf(done + size, PATH_MAX - size, "/%s", name) >= (int)(PATH_MAX - size))
			return false;
		if (is_listed(done))
			return true;
		const ssize_t length = readlink(done, link, sizeof link - 1);
		if (length <= 0)
			continue;
		const size_t room = sizeof link - (size_t)length;
		if (++links > LINKS_MAX || snprintf(link + length, room, "/%s", next != NULL ? next : "") >= (int)room)
			return false;
		done[link[0] == '/' ? 0 : size] = '\0';
		next = memcpy(rest, link, sizeof rest);
	}
	return true;
}

bool avoid_includes(const char *path)
{
	char resolved[PATH_MAX];
	return list.size > 0 && resolve(path, resolved) && is_listed(resolved);
}

static void add(const char *path)
{
	const size_t size = strlen(path) + 1;
	if (size > sizeof list.paths - list.size)
		return;
	memcpy(list.paths + list.size, path, size);
	list.size += size;
}

/* The device of a path, from cached attributes so that the filesystem is not asked; 0 if unknown. */
static uint64_t device_of(const char *path)
{
	struct statx attr;
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, 0, &attr) != 0)
		return 0;
	return (uint64_t)attr.stx_dev_major << 32 | attr.stx_dev_minor;
}

/* Lists the bind mounts of our existing mount at `path`. They are newer, so they follow it in the mount table. */
static void add_binds(const char *path)
{
	FILE *const table = setmntent("/proc/self/mounts", "re");
	const struct mntent *mount;
	if (table == NULL)
		return;
	while ((mount = getmntent(table)) != NULL && strcmp(mount->mnt_dir, path) != 0)
		;
	const uint64_t device = mount != NULL ? device_of(path) : 0;
	while (device != 0 && (mount = getmntent(table)) != NULL)
		if (strcmp(mount->mnt_type, "fuse.clog") == 0 && !avoid_includes(mount->mnt_dir) &&
		    device_of(mount->mnt_dir) == device)
			add(mount->mnt_dir);
	endmntent(table);
}

void fileset_avoid(const char *folder)
{
	char resolved[PATH_MAX];
	if (!resolve(folder, resolved) || is_listed(resolved))
		return;
	add(resolved);
	add_binds(resolved);
}
