#include "fs/spool/directory_calls.h"

#include "base/error/error.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK "lock"
#define PROBE "probe"  /* an empty file, on which a start tries a lease */
#define NEW_LINK "new" /* a link before it gets its name */

static const char *join(char path[static DIRECTORY_PATH_SIZE], const char *folder, const char *name)
{
	(void)snprintf(path, DIRECTORY_PATH_SIZE, "%s/%s", folder, name);
	return path;
}

/* ---- The directory ---- */

/* Another user who could put a folder there would write to any log in any user's name. */
static int check_directory(const char *path, struct clog_error *err)
{
	struct stat attr;
	const bool exists = stat(path, &attr) == 0;
	if (exists && !S_ISDIR(attr.st_mode))
		return clog_error_set(err, -ENOTDIR, "%s: cannot use it as the spool: it is not a folder", path);
	if (!exists || access(path, R_OK | W_OK | X_OK) != 0)
		return clog_error_set(err, -errno, "%s: cannot use it as the spool: %s", path, strerror(errno));
	if (attr.st_mode & S_IWOTH)
		return clog_error_set(err, -EPERM, "%s: all users may write to it; give the spool a new folder inside",
		                      path);
	if (attr.st_uid != geteuid() && attr.st_uid != 0)
		return clog_error_set(err, -EPERM, "%s: the spool belongs to user %u; run as that user", path,
		                      (unsigned)attr.st_uid);
	return 0;
}

static int refuse_shared(const char *path, struct clog_error *err)
{
	return clog_error_set(err, -EBUSY, "%s: another process uses this spool; give each its own folder", path);
}

int directory_check(const char *path, bool is_replacement, struct clog_error *err)
{
	char copy[PATH_MAX];
	struct flock lock = {.l_type = F_WRLCK};
	if (access(path, F_OK) != 0 && errno == ENOENT) {
		(void)snprintf(copy, sizeof copy, "%s", path);
		return access(dirname(copy), W_OK | X_OK) == 0
		               ? 0
		               : clog_error_set(err, -errno, "%s: cannot create the spool: %s", path, strerror(errno));
	}
	const int rc = check_directory(path, err);
	(void)snprintf(copy, sizeof copy, "%s/" LOCK, path);
	const int fd = rc != 0 || is_replacement ? -1 : open(copy, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return rc;
	const bool is_locked = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	return closing(fd, is_locked ? refuse_shared(path, err) : 0);
}

/* A lock of fcntl(2), which no child inherits: a child may outlive a crash. */
static int lock(struct directory *dir, const char *path, struct clog_error *err)
{
	dir->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	dir->lock = dir->fd < 0 ? -errno : open_file(dir, LOCK, O_RDWR | O_CREAT);
	const int rc = dir->lock < 0 ? dir->lock
	                             : outcome(fcntl(dir->lock, F_SETLK, &(struct flock){.l_type = F_WRLCK}));
	if (rc == -EAGAIN)
		return refuse_shared(path, err);
	if (rc != 0)
		return clog_error_set(err, rc, "%s/" LOCK ": %s", path, strerror(-rc));
	if (fallocate(dir->lock, PUNCH, 0, PAGE) != 0 && errno == EOPNOTSUPP)
		return clog_error_set(err, -EOPNOTSUPP,
		                      "%s: its filesystem cannot free parts of files; put the spool on ext4 or XFS",
		                      path);
	return 0;
}

int directory_open(struct directory *dir, const char *path, struct clog_error *err)
{
	*dir = (struct directory){.fd = -1, .lock = -1};
	const bool is_new = mkdir(path, 0700) == 0;
	if (!is_new && errno != EEXIST)
		return clog_error_set(err, -errno, "%s: cannot create the spool: %s", path, strerror(errno));
	int rc = check_directory(path, err);
	if (rc == 0)
		rc = lock(dir, path, err);
	if (rc != 0) {
		directory_close(dir);
		return rc;
	}
	if (is_new) /* the parent may be unreadable; a journal then syncs the name with the first file */
		(void)directory_sync_folder(dir, "..");
	dir->has_leases = try_lease(dir, PROBE, O_CREAT) == 0;
	return 0;
}

void directory_close(struct directory *dir)
{
	if (dir->lock >= 0)
		close(dir->lock);
	if (dir->fd >= 0)
		close(dir->fd);
	*dir = (struct directory){.fd = -1, .lock = -1};
}

/* ---- Folders ---- */

void directory_name_folder(char folder[DIRECTORY_FOLDER_SIZE], const char *log)
{
	uint64_t random;
	arc4random_buf(&random, sizeof random);
	(void)snprintf(folder, DIRECTORY_FOLDER_SIZE, "%.*s.%016" PRIx64, (int)(DIRECTORY_FOLDER_SIZE - DIGITS - 2),
	               log, random);
}

bool directory_is_folder(const char *name)
{
	const char *const dot = strrchr(name, '.');
	return strlen(name) < DIRECTORY_FOLDER_SIZE && dot != NULL && dot > name && strlen(dot + 1) == DIGITS &&
	       strspn(dot + 1, HEX) == DIGITS;
}

static int make_folders(const struct directory *dir, const char *folder)
{
	char path[DIRECTORY_PATH_SIZE];
	if (mkdirat(dir->fd, folder, 0700) != 0 && errno != EEXIST)
		return -errno;
	return mkdirat(dir->fd, join(path, folder, DIRECTORY_NAMES), 0700) != 0 && errno != EEXIST ? -errno : 0;
}

/* Writes zeros, not just a reservation, so that later syncs of the file change no metadata. */
static int make_state(const struct directory *dir, const char *path)
{
	static const char zeros[DIRECTORY_STATE_SIZE];
	struct stat attr;
	if (fstatat(dir->fd, path, &attr, 0) == 0 && attr.st_size >= DIRECTORY_STATE_SIZE)
		return 0;
	const int fd = open_file(dir, path, O_WRONLY | O_CREAT | O_APPEND);
	if (fd < 0)
		return fd;
	const ssize_t size = write(fd, zeros, sizeof zeros);
	return closing(fd, size < 0 ? -errno : (size_t)size < sizeof zeros ? -ENOSPC : 0);
}

int directory_prepare(const struct directory *dir, const char *folder, const char *about)
{
	char path[DIRECTORY_PATH_SIZE];
	int rc = make_folders(dir, folder);
	if (rc == 0 && symlinkat(about, dir->fd, join(path, folder, DIRECTORY_ABOUT)) != 0 && errno != EEXIST)
		rc = -errno;
	if (rc == 0)
		rc = make_state(dir, join(path, folder, DIRECTORY_STATE ".0"));
	return rc != 0 ? rc : make_state(dir, join(path, folder, DIRECTORY_STATE ".1"));
}

int directory_list(const struct directory *dir, const char *folder, const char *subfolder,
                   int (*cb)(void *arg, const char *name), void *arg)
{
	char path[DIRECTORY_PATH_SIZE];
	const int fd = open_file(dir, subfolder != NULL ? join(path, folder, subfolder) : folder, O_DIRECTORY);
	DIR *const list = fd < 0 ? NULL : fdopendir(fd);
	if (list == NULL)
		return fd < 0 ? fd : closing(fd, -ENOMEM);
	int rc = 0;
	while (rc == 0) {
		errno = 0;
		const struct dirent *const entry = readdir(list);
		if (entry == NULL) {
			rc = -errno;
			break;
		}
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			rc = cb(arg, entry->d_name);
	}
	closedir(list);
	return rc;
}

struct removal {
	const struct directory *dir;
	const char *folder;
};

/* Anything but the folder's own files may be lines. */
static int refuse_others(void *arg, const char *name)
{
	static const char *const own[] = {DIRECTORY_ABOUT, DIRECTORY_NAMES, NEW_LINK, DIRECTORY_STATE ".0",
	                                  DIRECTORY_STATE ".1"};
	(void)arg;
	for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
		if (strcmp(name, own[i]) == 0)
			return 0;
	return strspn(name, HEX) == DIGITS && strcmp(name + DIGITS, MARKS) == 0 ? 0 : -ENOTEMPTY;
}

static int remove_name(void *arg, const char *name)
{
	const struct removal *const removal = arg;
	return directory_write_link(removal->dir, removal->folder, name, NULL);
}

static int remove_entry(void *arg, const char *name)
{
	const struct removal *const removal = arg;
	char path[DIRECTORY_PATH_SIZE];
	const int flags = strcmp(name, DIRECTORY_NAMES) == 0 ? AT_REMOVEDIR : 0;
	return outcome(unlinkat(removal->dir->fd, join(path, removal->folder, name), flags));
}

int directory_remove_folder(const struct directory *dir, const char *folder)
{
	struct removal removal = {dir, folder};
	int rc = directory_list(dir, folder, NULL, refuse_others, NULL);
	if (rc == 0) {
		/* A name that stays makes the next step fail. */
		(void)directory_list(dir, folder, DIRECTORY_NAMES, remove_name, &removal);
		rc = directory_list(dir, folder, NULL, remove_entry, &removal);
	}
	return rc != 0 ? rc : outcome(unlinkat(dir->fd, folder, AT_REMOVEDIR));
}

int directory_sync_folder(const struct directory *dir, const char *folder)
{
	const int fd = open_file(dir, folder, O_DIRECTORY);
	return fd < 0 ? fd : closing(fd, outcome(fsync(fd)));
}

/* ---- Links ---- */

static const char *link_path(char path[static DIRECTORY_PATH_SIZE], const char *folder, const char *name)
{
	if (name == NULL)
		return join(path, folder, DIRECTORY_ABOUT);
	(void)snprintf(path, DIRECTORY_PATH_SIZE, "%s/" DIRECTORY_NAMES "/%s", folder, name);
	return path;
}

int directory_read_link(const struct directory *dir, const char *folder, const char *name,
                        char text[DIRECTORY_TEXT_SIZE])
{
	char path[DIRECTORY_PATH_SIZE];
	const ssize_t size = readlinkat(dir->fd, link_path(path, folder, name), text, DIRECTORY_TEXT_SIZE - 1);
	text[size < 0 ? 0 : size] = '\0';
	return outcome(size);
}

int directory_write_link(const struct directory *dir, const char *folder, const char *name, const char *text)
{
	char path[DIRECTORY_PATH_SIZE];
	char new[DIRECTORY_PATH_SIZE];
	link_path(path, folder, name);
	if (text == NULL)
		return unlinkat(dir->fd, path, 0) != 0 && errno != ENOENT ? -errno : 0;
	unlinkat(dir->fd, join(new, folder, NEW_LINK), 0);
	int rc = make_folders(dir, folder);
	if (rc == 0)
		rc = outcome(symlinkat(text, dir->fd, new));
	return rc != 0 ? rc : outcome(renameat(dir->fd, new, dir->fd, path));
}

int directory_rename_link(const struct directory *dir, const char *folder, const char *from, const char *to)
{
	char old[DIRECTORY_PATH_SIZE];
	char new[DIRECTORY_PATH_SIZE];
	return outcome(renameat(dir->fd, link_path(old, folder, from), dir->fd, link_path(new, folder, to)));
}
