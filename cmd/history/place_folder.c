/* A place that is a folder. A file is written under a hidden name, synced, and then renamed. */
#include "cmd/history/place.h"

#include "base/error/advice.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define UNFINISHED ".unfinished-" /* begins the name of a file that is being written */

static_assert(PLACE_NAME_SIZE + PLACE_PATH_SIZE + sizeof UNFINISHED ".XXXXXX" <= PATH_MAX);

static int refuse_fuse(const char *folder, struct clog_error *err)
{
	struct statfs about;
	if (statfs(folder, &about) != 0)
		return clog_error_path(err, -errno, "%s", folder);
	if (about.f_type != FUSE_SUPER_MAGIC)
		return 0;
	return clog_error_advised(err, -ENOTSUP,
	                          "%s: cannot save to a FUSE mount, which may confirm writes that it has not uploaded; "
	                          "name the store itself, as in rclone:s3:my-bucket/clog",
	                          folder);
}

int place_folder_check(const char *folder, bool writes, struct clog_error *err)
{
	const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int rc = fd < 0 ? -errno : close(fd);
	if (rc == -ENOENT)
		return clog_error_advised(
			err, rc, "%s: no such folder; %s", folder,
			folder[strcspn(folder, ":/")] == ':'
				? "for a bucket, write rclone:REMOTE:PATH, as in rclone:s3:my-bucket/clog"
			: writes ? "mount its disk, or create it"
				 : "check the path, and that its disk is mounted");
	if (rc != 0)
		return clog_error_path(err, rc, "%s", folder);
	if (writes && refuse_fuse(folder, err) != 0)
		return -ENOTSUP;
	return !writes || eaccess(folder, W_OK) == 0 ? 0 : clog_error_path(err, -errno, "cannot save to %s", folder);
}

/* Explains why a path cannot be opened. If the place itself is gone, that says nothing about its files. */
static int fail_to_open(const struct place *place, const char *path, struct clog_error *err)
{
	const int rc = -errno;
	if (rc == -ENOENT && place_folder_check(place->name, false, err) != 0)
		return clog_error_name(err, -ENODEV, REFUSAL_NONE);
	return clog_error_path(err, rc, "cannot open %s", path);
}

/* ---- Storing ---- */

/* Creates the folders between the place and the file. */
static int create_folders(const struct place *place, char *file, struct clog_error *err)
{
	int rc = 0;
	for (char *slash = file + strlen(place->name); rc == 0 && (slash = strchr(slash, '/')) != NULL;
	     *slash++ = '/') {
		*slash = '\0';
		rc = mkdir(file, 0700) == 0 || errno == EEXIST ? refuse_fuse(file, err)
		                                               : clog_error_path(err, -errno, "cannot create %s", file);
	}
	return rc;
}

/* Removes the files whose paths begin so. If another run still writes one, only its rename fails. */
static void remove_leftovers(char *prefix)
{
	char *const slash = strrchr(prefix, '/');
	*slash = '\0';
	DIR *const folder = opendir(prefix);
	*slash = '/';
	if (folder == NULL)
		return;
	for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
		if (strncmp(entry->d_name, slash + 1, strlen(slash + 1)) == 0)
			unlinkat(dirfd(folder), entry->d_name, 0);
	closedir(folder);
}

static int write_and_close(int fd, const struct buffer *bytes)
{
	int rc = 0;
	for (size_t done = 0; rc == 0 && done < bytes->size;) {
		const ssize_t size = write(fd, (const char *)bytes->data + done, bytes->size - done);
		rc = size < 0 && errno != EINTR ? -errno : 0;
		done += size > 0 ? (size_t)size : 0;
	}
	if (rc == 0 && fsync(fd) != 0)
		rc = -errno;
	return close(fd) != 0 && rc == 0 ? -errno : rc;
}

static int put(const struct place *place, const char *path, const struct buffer *bytes, struct clog_error *err)
{
	char file[PATH_MAX], unfinished[PATH_MAX];
	const char *const name = strrchr(path, '/') + 1;
	(void)snprintf(file, sizeof file, "%s%s", place->name, path);
	int rc = create_folders(place, file, err);
	if (rc != 0)
		return rc;
	const int size = snprintf(unfinished, sizeof unfinished, "%s%.*s" UNFINISHED "%.*s.", place->name,
	                          (int)(name - path), path, (int)strcspn(name, "-"), name);
	remove_leftovers(unfinished);
	memcpy(unfinished + size, "XXXXXX", sizeof "XXXXXX");
	const int fd = mkostemp(unfinished, O_CLOEXEC);
	rc = fd < 0 ? -errno : write_and_close(fd, bytes);
	if (rc == 0 && rename(unfinished, file) != 0)
		rc = -errno;
	if (rc != 0 && fd >= 0)
		unlink(unfinished);
	return rc == 0 ? 0 : clog_error_path(err, rc, "cannot write %s", file);
}

/* ---- Fetching ---- */

/* Syncs the folders from the place down to the file, since the run that made them may have been killed. */
static int sync_folders(const struct place *place, char *file)
{
	int rc = 0;
	for (char *slash = file + strlen(place->name) - 1; rc == 0 && slash != NULL; slash = strchr(slash + 1, '/')) {
		const char next = slash[1];
		slash[1] = '\0';
		const int fd = open(file, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		slash[1] = next;
		rc = fd < 0 || (fsync(fd) != 0 && errno != EINVAL) ? -errno : 0; /* some network mounts give EINVAL */
		if (fd >= 0)
			close(fd);
	}
	return rc;
}

static int read_all(int fd, size_t size_max, struct buffer *bytes)
{
	struct stat about;
	if (fstat(fd, &about) != 0)
		return -errno;
	if ((uint64_t)about.st_size > size_max)
		return -EFBIG;
	const size_t size = (size_t)about.st_size;
	if (buffer_reserve(bytes, size) != 0)
		return -ENOMEM;
	for (ssize_t step = 1; step != 0 && bytes->size < size; bytes->size += step > 0 ? (size_t)step : 0) {
		step = read(fd, buffer_end(bytes), size - bytes->size);
		if (step < 0 && errno != EINTR)
			return -errno;
	}
	return 0;
}

static int get(const struct place *place, const char *path, size_t size_max, bool proves, struct buffer *bytes,
               struct clog_error *err)
{
	char file[PATH_MAX];
	(void)snprintf(file, sizeof file, "%s%s", place->name, path);
	const int fd = open(file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return fail_to_open(place, file, err);
	int rc = !proves ? 0 : fsync(fd) != 0 ? -errno : sync_folders(place, file);
	if (rc != 0) {
		close(fd);
		return clog_error_path(err, rc, "cannot sync %s", file);
	}
	if (proves)
		posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	rc = read_all(fd, size_max, bytes);
	if (proves) /* a member on this machine has better use for the page cache */
		posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	close(fd);
	return rc == 0 ? 0 : clog_error_path(err, rc == -EIO ? -EBADMSG : rc, "cannot read %s", file);
}

/* ---- Listing ---- */

static int list(const struct place *place, const char *path, place_entry_cb cb, void *arg, struct clog_error *err)
{
	char name[PATH_MAX];
	(void)snprintf(name, sizeof name, "%s%s", place->name, path);
	DIR *const folder = opendir(name);
	if (folder == NULL)
		return fail_to_open(place, name, err);
	int rc = 0;
	while (rc == 0) {
		struct stat about;
		errno = 0;
		const struct dirent *const entry = readdir(folder);
		if (entry == NULL) {
			rc = -errno;
			break;
		}
		if (entry->d_name[0] == '.')
			continue;
		if (fstatat(dirfd(folder), entry->d_name, &about, 0) != 0)
			rc = errno == ENOENT ? 0 : -errno;
		else if (S_ISDIR(about.st_mode) || S_ISREG(about.st_mode))
			rc = cb(arg,
			        &(struct place_entry){entry->d_name, (uint64_t)about.st_size, S_ISDIR(about.st_mode)});
	}
	closedir(folder);
	return rc == 0 ? 0 : clog_error_path(err, rc, "cannot list %s", name);
}

const struct place_ops place_folder = {put, get, list};
