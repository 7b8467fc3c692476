#include "fs/mount/folder.h"

#include "base/error/advice.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "fs/mount/mounts.h"
#include "fs/mount/placeholder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define DEAD_MOUNTS_MAX 64         /* that are taken off one folder */
#define NAMES_SHOWN 3              /* of what is in a folder that is not empty */
#define MADE_MARK "user.clog.made" /* an extended attribute, which outlives a killed process */

static bool ours(const struct mount *mount)
{
	return strcmp(mount->type, "fuse.clog") == 0;
}

/* An automounter's trigger is there to be mounted over. */
static bool is_trigger(const struct mount *mount)
{
	return strcmp(mount->type, "autofs") == 0;
}

static int refuse_mounted(const char *path, const struct mount *mount, struct clog_error *err)
{
	return clog_error_set(err, -EBUSY, "%s: already a mount point of %s (%s)", path, mount->source, mount->type);
}

/* Takes off the dead mounts that an earlier clogd left. Anything else that is mounted there stays: -EBUSY. */
static int clear(const char *path, struct clog_error *err)
{
	struct mount mount;
	for (int i = 0; i < DEAD_MOUNTS_MAX; i++) {
		int rc = mounts_find(path, &mount);
		if (rc == -ENOENT || (rc == 0 && is_trigger(&mount)))
			return 0;
		if (rc != 0)
			return clog_error_set(err, rc, "/proc/self/mountinfo: %s", strerror(-rc));
		/* Only ours is asked whether it lives: another's might not answer for long. */
		if (!ours(&mount) || !mounts_dead(path))
			return refuse_mounted(path, &mount, err);
		rc = mounts_take_off(path);
		if (rc != 0)
			return clog_error_set(err, rc, "%s: cannot unmount the stale mount of an earlier clogd: %s",
			                      path, strerror(-rc));
		observe_event(OBSERVE_WARNING, "stale_mount_removed", OBSERVE_TEXT("folder", path));
	}
	return clog_error_advised(err, -EBUSY, "%s: too many stale mounts (more than %d); unmount them first", path,
	                          DEAD_MOUNTS_MAX);
}

/* Adds a name to a sentence, in quotes; what would disturb a terminal becomes a question mark. */
static void quote(FILE *sentence, const char *name)
{
	fputc('"', sentence);
	for (const char *c = name; *c != '\0'; c++)
		fputc((unsigned char)*c < ' ' || *c == 127 ? '?' : *c, sentence);
	fputc('"', sentence);
}

/* Reads the folder and says what is in it: `"a", "b", "c" and 4 more`. Returns how many names that are, or an error. */
static int contents(DIR *directory, char *text, size_t size)
{
	struct dirent *entry;
	int count = 0;
	FILE *sentence = fmemopen(text, size, "w");
	if (sentence == NULL)
		return -errno;
	rewinddir(directory);
	while (errno = 0, (entry = readdir(directory)) != NULL) {
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
		    placeholder_is(dirfd(directory), entry->d_name))
			continue;
		if (count > 0 && count < NAMES_SHOWN)
			fputs(", ", sentence);
		if (count++ < NAMES_SHOWN)
			quote(sentence, entry->d_name);
	}
	int rc = errno != 0 ? -errno : count;
	if (count > NAMES_SHOWN)
		fprintf(sentence, " and %d more", count - NAMES_SHOWN);
	fclose(sentence);
	return rc;
}

static int check_empty(const char *path, DIR *directory, struct clog_error *err)
{
	char names[(NAMES_SHOWN + 1) * 256];
	int count = contents(directory, names, sizeof names);
	if (count < 0)
		return clog_error_set(err, count, "%s: %s", path, strerror(-count));
	const int folder = dirfd(directory);
	if (count > 0 && faccessat(folder, "append", F_OK, AT_SYMLINK_NOFOLLOW) == 0 &&
	    !placeholder_is(folder, "append"))
		return clog_error_advised(
			err, -ENOTEMPTY,
			"%s: the mount point is not empty: data written to 'append' before mounting is not in the log; "
			"move that file away and append it after mounting (the folder contains %s)",
			path, names);
	if (count > 0)
		return clog_error_as(err, REFUSAL_FOLDER_NOT_EMPTY, "%s: the mount point is not empty: it contains %s",
		                     path, names);
	return 0;
}

/* Makes a folder immutable, or lifts that. Gives in *changed whether it was the other way before. */
static int set_immutable(int fd, bool immutable, bool *changed)
{
	int flags;
	*changed = false;
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0)
		return -errno;
	if (!(flags & FS_IMMUTABLE_FL) == !immutable)
		return 0;
	flags ^= FS_IMMUTABLE_FL;
	if (ioctl(fd, FS_IOC_SETFLAGS, &flags) != 0)
		return -errno;
	*changed = true;
	return 0;
}

static int guard_folder(struct folder *folder, DIR *directory, struct clog_error *err)
{
	int rc = set_immutable(folder->fd, true, &folder->guarded);
	if (rc != 0) {
		const int put = placeholder_put(folder->fd);
		folder->placed = put == 1;
		observe_event(OBSERVE_WARNING, "mount_folder_not_guarded", OBSERVE_TEXT("folder", folder->path),
		              OBSERVE_TEXT("reason", strerror(-rc)),
		              OBSERVE_TEXT("appends_beneath", put >= 0 ? "refused" : "possible"));
	}
	/* Once more, for what came in between; no record can from here on. */
	return check_empty(folder->path, directory, err);
}

/* Marks a folder that was made now, and recognizes one that an earlier process made. On a filesystem without extended
 * attributes such a folder counts as the user's. */
static void note_made(struct folder *folder)
{
	if (folder->made)
		fsetxattr(folder->fd, MADE_MARK, "", 0, 0);
	else
		folder->made = fgetxattr(folder->fd, MADE_MARK, NULL, 0) >= 0;
}

/* Hand-overs need a descriptor for the folder. This one takes no flags, so nothing is guarded through it by mistake. */
static int stand_in(struct folder *folder, struct clog_error *err)
{
	folder->guard = FS_GUARD_NO;
	folder->fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	return folder->fd < 0 ? clog_error_set(err, -errno, "/dev/null: %s", strerror(errno)) : 0;
}

static int inspect(struct folder *folder, struct clog_error *err)
{
	struct mount mount;
	int rc = clear(folder->path, err);
	if (rc != 0)
		return rc;
	/* No file can be made in a trigger, and placeholders would disable it. While it is open, the automounter takes the
	 * mount for busy. */
	if (mounts_find(folder->path, &mount) == 0 && is_trigger(&mount))
		return stand_in(folder, err);
	DIR *directory = opendir(folder->path);
	if (directory == NULL)
		return clog_error_set(err, -errno, "%s: %s", folder->path, strerror(errno));
	folder->fd = fcntl(dirfd(directory), F_DUPFD_CLOEXEC, 0);
	rc = folder->fd < 0 ? clog_error_set(err, -errno, "%s: %s", folder->path, strerror(errno))
	                    : check_empty(folder->path, directory, err);
	if (rc == 0)
		note_made(folder);
	if (rc == 0 && folder->guard == FS_GUARD_YES)
		rc = guard_folder(folder, directory, err);
	closedir(directory);
	return rc;
}

int folder_prepare(struct folder *folder, const char *path, enum fs_guard guard, struct clog_error *err)
{
	*folder = (struct folder){.fd = -1, .guard = guard};
	int rc = guard == FS_GUARD_YES ? placeholder_make(path) : mkdir(path, 0755) == 0 ? 0 : -errno;
	if (rc == 0)
		folder->made = true;
	else if (rc != -EEXIST)
		return clog_error_set(err, rc, "%s: cannot create the folder: %s", path, strerror(-rc));
	folder->path = realpath(path, NULL);
	if (folder->path == NULL)
		return clog_error_set(err, -errno, "%s: %s", path, strerror(errno));
	rc = inspect(folder, err);
	if (rc != 0)
		folder_abandon(folder);
	return rc;
}

int folder_name(struct folder *folder, const char *path, struct clog_error *err)
{
	if (folder_take(folder, path, -1, FS_GUARD_NO) != 0)
		return clog_error_set(err, -ENOMEM, "out of memory");
	const int rc = stand_in(folder, err);
	if (rc != 0)
		folder_leave(folder);
	return rc;
}

/* Whether a true path is in a mount of clog, or is one. Cuts the path. */
static bool is_in_ours(char *path)
{
	struct mount mount;
	for (; strcmp(path, "/") != 0; path = dirname(path))
		if (mounts_find(path, &mount) == 0)
			return ours(&mount);
	return false;
}

/* Checks the folder that a path is in; makes: the path is to be made there. */
static int check_parent(const char *path, bool makes, struct clog_error *err)
{
	char copy[PATH_MAX], parent[PATH_MAX];
	snprintf(copy, sizeof copy, "%s", path);
	if (realpath(dirname(copy), parent) == NULL || (makes && eaccess(parent, W_OK | X_OK) != 0))
		return clog_error_set(err, -errno, "%s: cannot create the folder: %s", path, strerror(errno));
	return is_in_ours(parent) ? clog_error_set(err, -EBUSY, "%s: cannot mount inside another clog mount", path) : 0;
}

int folder_check(const char *path, bool served, struct clog_error *err)
{
	char true_path[PATH_MAX];
	struct mount mount;
	struct stat attr;
	if (realpath(path, true_path) == NULL) {
		const int error = errno;
		return error == ENOENT && lstat(path, &attr) != 0
		               ? check_parent(path, true, err)
		               : clog_error_set(err, -error, "%s: %s", path, strerror(error));
	}
	if (mounts_find(true_path, &mount) == 0)
		return is_trigger(&mount) || (ours(&mount) && (served || mounts_dead(true_path)))
		               ? 0
		               : refuse_mounted(true_path, &mount, err);
	DIR *directory = opendir(true_path);
	if (directory == NULL)
		return clog_error_set(err, -errno, "%s: %s", true_path, strerror(errno));
	const int rc = check_empty(true_path, directory, err);
	closedir(directory);
	return rc == 0 ? check_parent(true_path, false, err) : rc;
}

/* Removes a folder that was made, which is not mounted over in this thread's namespace. */
static int remove_made(const struct folder *folder)
{
	bool changed;
	set_immutable(folder->fd, false, &changed);
	const int rc = placeholder_remove(folder->path);
	if (rc != 0 && changed)
		set_immutable(folder->fd, true, &changed);
	return rc;
}

/* In a mount namespace of its own the thread takes the mount off and removes the folder: the kernel then takes the
 * mount off everywhere, in the same stroke. So there is no moment at which the folder is there and nothing is mounted
 * on it. It needs to be root. */
static void *remove_mounted(void *arg)
{
	struct folder *folder = arg;
	bool apart = unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
	if (apart && umount2(folder->path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0 && remove_made(folder) == 0)
		folder->made = false;
	return NULL;
}

void folder_end(struct folder *folder)
{
	pthread_t thread;
	bool changed;
	if (folder->detached)
		return;
	if (!folder->made && folder->guard == FS_GUARD_YES)
		set_immutable(folder->fd, true, &changed);
	if (folder->made && pthread_create(&thread, NULL, remove_mounted, folder) == 0)
		pthread_join(thread, NULL);
}

void folder_detach(struct folder *folder)
{
	const bool made = folder->made;
	folder_end(folder);
	/* Not by fusermount3, which would ask the mount and so wait for this thread. */
	folder->detached = made != folder->made || umount2(folder->path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0;
}

int folder_take(struct folder *folder, const char *path, int fd, enum fs_guard guard)
{
	*folder = (struct folder){.path = strdup(path), .fd = fd, .guard = guard};
	return folder->path == NULL ? -ENOMEM : 0;
}

void folder_leave(struct folder *folder)
{
	if (folder->fd >= 0)
		close(folder->fd);
	free(folder->path);
	*folder = (struct folder){.fd = -1};
}

static void forget(struct folder *folder)
{
	int rc = folder->made ? remove_made(folder) : 0;
	if (rc != 0)
		observe_event(OBSERVE_WARNING, "mount_folder_not_removed", OBSERVE_TEXT("folder", folder->path),
		              OBSERVE_TEXT("reason", strerror(-rc)));
	folder_leave(folder);
}

void folder_abandon(struct folder *folder)
{
	bool changed;
	if (folder->guarded && !folder->made)
		set_immutable(folder->fd, false, &changed);
	if (folder->placed && !folder->made)
		placeholder_take(folder->fd);
	forget(folder);
}

bool folder_is_dead(const struct folder *folder)
{
	struct mount mount;
	return mounts_find(folder->path, &mount) == 0 && ours(&mount) && mounts_dead(folder->path);
}

void folder_finish(struct folder *folder)
{
	if (!folder->detached)
		clear(folder->path, NULL);
	forget(folder);
}
