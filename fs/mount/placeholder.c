#include "fs/mount/placeholder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Only these need placeholders: all other writable files are in subfolders, which do not exist without the mount. */
static const char *const names[] = {"append", "acl"};
#define NAME_COUNT (sizeof names / sizeof names[0])
/* The links' target: a path that nobody can create, not even root. */
static const char nowhere[] = "/proc/clog/is not mounted here";

/* A private temporary folder beside the mount point, where the mount point is built or emptied out of others' sight. */
struct workshop {
	char path[PATH_MAX];
	char inner[PATH_MAX + sizeof "/folder"];
};

static int workshop_open(struct workshop *workshop, const char *path)
{
	size_t size = strlen(path);
	while (size > 1 && path[size - 1] == '/')
		size--;
	while (size > 0 && path[size - 1] != '/')
		size--;
	if (size + sizeof ".clog.XXXXXX" > sizeof workshop->path)
		return -ENAMETOOLONG;
	snprintf(workshop->path, sizeof workshop->path, "%.*s.clog.XXXXXX", (int)size, path);
	if (mkdtemp(workshop->path) == NULL)
		return -errno;
	snprintf(workshop->inner, sizeof workshop->inner, "%s/folder", workshop->path);
	return 0;
}

bool placeholder_is(int folder, const char *name)
{
	char target[sizeof nowhere + 1];
	const ssize_t size = readlinkat(folder, name, target, sizeof target);
	for (size_t i = 0; i < NAME_COUNT; i++)
		if (strcmp(name, names[i]) == 0)
			return size == (ssize_t)strlen(nowhere) && memcmp(target, nowhere, (size_t)size) == 0;
	return false;
}

int placeholder_put(int folder)
{
	int put = 0;
	for (size_t i = 0; i < NAME_COUNT; i++) {
		if (symlinkat(nowhere, folder, names[i]) == 0)
			put = 1;
		else if (errno != EEXIST || !placeholder_is(folder, names[i]))
			return -errno;
	}
	return put;
}

void placeholder_take(int folder)
{
	for (size_t i = 0; i < NAME_COUNT; i++)
		if (placeholder_is(folder, names[i]))
			unlinkat(folder, names[i], 0);
}

static int open_folder(const char *path)
{
	const int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return folder < 0 ? -errno : folder;
}

int placeholder_make(const char *path)
{
	struct stat attr;
	struct workshop workshop;
	/* Any error but ENOENT means that the path exists: lstat fails on a dead mount, for example. */
	if (lstat(path, &attr) == 0 || errno != ENOENT)
		return -EEXIST;
	int rc = workshop_open(&workshop, path);
	if (rc != 0)
		return rc;
	int folder = mkdir(workshop.inner, 0755) == 0 ? open_folder(workshop.inner) : -errno;
	rc = folder < 0 ? folder : placeholder_put(folder);
	rc = rc > 0 ? 0 : rc;
	/* If somebody has created the folder meanwhile, rename replaces it only if it is empty. */
	if (rc == 0 && rename(workshop.inner, path) != 0)
		rc = errno == ENOTEMPTY || errno == ENOTDIR ? -EEXIST : -errno;
	if (rc != 0 && folder >= 0)
		placeholder_take(folder);
	if (folder >= 0)
		close(folder);
	if (rc != 0)
		rmdir(workshop.inner);
	rmdir(workshop.path);
	return rc;
}

int placeholder_remove(const char *path)
{
	struct workshop workshop;
	int rc = workshop_open(&workshop, path);
	if (rc != 0)
		return rc;
	if (rename(path, workshop.inner) != 0) {
		rc = -errno;
		rmdir(workshop.path);
		return rc;
	}
	const int folder = open_folder(workshop.inner);
	if (folder >= 0)
		placeholder_take(folder);
	if (rmdir(workshop.inner) != 0) {
		rc = -errno;
		if (folder >= 0)
			placeholder_put(folder);
		rename(workshop.inner, path);
	}
	if (folder >= 0)
		close(folder);
	rmdir(workshop.path);
	return rc;
}
