#include "base/fileset/avoid.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define SET_SIZE_MAX (ERRAND_ANSWER_SIZE_MAX - 2 * FILESET_FILE_SIZE_MAX) /* bytes, with a margin for a growing file */

static size_t room_of(size_t size)
{
	return roundup(sizeof(struct fileset_file) + size, alignof(struct fileset_file));
}

static void mix(struct fileset *set, const void *data, size_t size)
{
	for (size_t i = 0; i < size; i++)
		set->stamp = (set->stamp ^ ((const unsigned char *)data)[i]) * 1099511628211U + 1;
}

/* Appends a file to the set, with the contents of `fd`. For a file with an error, fd is -1. */
static int copy(struct fileset *set, const struct fileset_file *head, int fd)
{
	const size_t wanted = fd < 0 ? 0 : MIN((size_t)head->attr.st_size, FILESET_FILE_SIZE_MAX);
	if (buffer_reserve(&set->files, room_of(wanted)) != 0)
		return -ENOMEM;
	struct fileset_file *const file = memset(buffer_end(&set->files), 0, room_of(wanted));
	*file = *head;
	for (ssize_t count = 1; count > 0 && file->size < wanted;) {
		count = TEMP_FAILURE_RETRY(read(fd, file->text + file->size, wanted - file->size));
		file->error = count < 0 ? -errno : 0;
		file->size += count > 0 ? (size_t)count : 0;
	}
	set->files.size += room_of(file->size);
	return 0;
}

static int read_file(struct fileset *set, struct fileset_file *file, const char *path)
{
	struct statfs mount;
	if (file->error != 0)
		return copy(set, file, -1);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	if (fd < 0 || fstat(fd, &file->attr) != 0)
		file->error = -errno;
	else if (!S_ISREG(file->attr.st_mode))
		file->error = -EINVAL;
	else if (fstatfs(fd, &mount) == 0)
		file->read_only_tmpfs = mount.f_type == TMPFS_MAGIC && (mount.f_flags & ST_RDONLY) != 0;
	const int rc = copy(set, file, file->error == 0 ? fd : -1);
	if (fd >= 0)
		close(fd);
	return rc;
}

/* Adds a file to the stamp and, with `reads`, to the set. It calls stat before reading, so that no change is missed. */
static int add(struct fileset *set, const char *folder, const char *name, bool reads)
{
	struct fileset_file file = {0};
	char path[PATH_MAX];
	snprintf(file.name, sizeof file.name, "%s", name);
	if (snprintf(path, sizeof path, "%s%s%s", folder, name[0] != '\0' ? "/" : "", name) >= (int)sizeof path)
		file.error = -ENAMETOOLONG;
	else if (avoid_includes(path))
		file.error = FILESET_OWN_MOUNT;
	else if (stat(path, &file.attr) != 0)
		file.error = -errno;
	file.found = file.error == 0 || file.error == FILESET_OWN_MOUNT;
	const int64_t parts[] = {file.error, (int64_t)file.attr.st_ino, file.attr.st_size};
	mix(set, name, strlen(name));
	mix(set, parts, sizeof parts);
	mix(set, &file.attr.st_mtim, sizeof file.attr.st_mtim);
	mix(set, &file.attr.st_ctim, sizeof file.attr.st_ctim);
	set->size += room_of(MIN((size_t)file.attr.st_size, FILESET_FILE_SIZE_MAX));
	if (MAX(set->size, set->files.size) > SET_SIZE_MAX)
		return -EFBIG;
	return reads ? read_file(set, &file, path) : 0;
}

/* Sorts by bytes, not by locale, because all members must get the same order. */
static int compare(const struct dirent **one, const struct dirent **other)
{
	return strcmp((*one)->d_name, (*other)->d_name);
}

static int add_matching(struct fileset *set, const char *folder, const char *pattern, bool reads)
{
	struct dirent **entries = NULL;
	if (avoid_includes(folder))
		return FILESET_OWN_MOUNT;
	const int count = scandir(folder, &entries, NULL, compare);
	int rc = count < 0 ? -errno : 0;
	for (int i = 0; i < count; i++) {
		if (rc == 0 && fnmatch(pattern, entries[i]->d_name, FNM_PERIOD) == 0)
			rc = add(set, folder, entries[i]->d_name, reads);
		free(entries[i]);
	}
	free(entries);
	return rc;
}

static void collect(struct fileset *set, const char *path, const char *names, bool reads)
{
	char list[NAME_MAX + 1];
	*set = (struct fileset){0};
	snprintf(list, sizeof list, "%s", names);
	for (char *next = list; next != NULL && set->error == 0;) {
		const char *const name = strsep(&next, " ");
		set->error = name[0] == '*' ? add_matching(set, path, name, reads) : add(set, path, name, reads);
	}
	mix(set, &set->error, sizeof set->error);
	if (set->error != 0)
		fileset_finish(set);
}

void fileset_read(struct fileset *set, const char *path, const char *names)
{
	collect(set, path, names, true);
}

uint64_t fileset_stamp(const char *path, const char *names)
{
	struct fileset set;
	collect(&set, path, names, false);
	return set.stamp;
}

void fileset_finish(struct fileset *set)
{
	if (set->files.data != NULL)
		explicit_bzero(set->files.data, set->files.size);
	buffer_finish(&set->files);
}

const struct fileset_file *fileset_next(const struct fileset *set, const struct fileset_file *file)
{
	const char *const first = set->files.data;
	const size_t at = file == NULL ? 0 : (size_t)((const char *)file - first) + room_of(file->size);
	return at < set->files.size ? (const struct fileset_file *)(first + at) : NULL;
}

int fileset_find(const struct fileset *set, const char *name, const struct fileset_file **file)
{
	for (*file = fileset_next(set, NULL); *file != NULL; *file = fileset_next(set, *file))
		if (strcmp((*file)->name, name) == 0)
			return (*file)->error;
	return set->error != 0 ? set->error : -ENOENT;
}

const char *fileset_reason(int error)
{
	switch (error) {
	case FILESET_OWN_MOUNT:
		return "the file is inside clog's own mount; use a copy outside the mount";
	case -ETIMEDOUT:
		return "the filesystem is not responding";
	case -ECHILD:
		return "cannot start a helper process to read the file";
	case -EINVAL:
		return "not a regular file";
	default:
		return strerror(-error);
	}
}
