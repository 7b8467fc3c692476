#include "fs/inotify/toucher.h"

#include "base/errand/errand.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

#define OPTION "--inotify-toucher"
#define COPY_MS 100 /* how long a clone of the mount is reused; it delays the session's end after an umount */
#define ATTEMPTS 16 /* tries of a call that is denied because another user's request restored the real owner */

/* ---- In the toucher ---- */

struct root {
	int fd;            /* -1: closed */
	bool copied;       /* fd refers to a detached clone of the mount */
	uint64_t until_ms; /* when the clone is closed */
	uint64_t device;   /* the mount's device number; 0: not known yet */
};

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

/* Returns the device number of an open file without sending a request to its filesystem; 0 if that fails. */
static uint64_t device_of(int fd)
{
	struct statx attr;
	if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &attr) != 0)
		return 0;
	return (uint64_t)attr.stx_dev_major << 32 | attr.stx_dev_minor;
}

static void close_root(struct root *root)
{
	if (root->fd >= 0)
		close(root->fd);
	root->fd = -1;
}

/* Opens the mount's top folder, through a clone of the mount if we have CAP_SYS_ADMIN. Without a clone, a call in
 * progress makes umount fail with EBUSY. */
static int open_root(struct root *root, const char *path)
{
	root->fd = (int)syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | AT_NO_AUTOMOUNT | O_CLOEXEC);
	root->copied = root->fd >= 0;
	root->until_ms = now_ms() + COPY_MS;
	if (!root->copied)
		root->fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	return root->fd >= 0 ? 0 : -errno;
}

/* Verifies that the open folder is our mount: in another filesystem at that path, the calls would change real files. */
static int check_root(struct root *root)
{
	struct stat attr;
	if (root->device == 0 && fstatat(root->fd, TOUCHER_FOLDER, &attr, AT_SYMLINK_NOFOLLOW) != 0)
		return errno == ENOENT ? -EXDEV : -errno;
	if (root->device == 0 && attr.st_size == getpid())
		root->device = device_of(root->fd);
	return root->device != 0 && root->device == device_of(root->fd) ? 0 : -EXDEV;
}

static const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_NOW}};

static int touch_open(int folder, const char *name)
{
	const int fd = openat(folder, name, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	const int rc = futimens(fd, times) == 0 ? 0 : -errno;
	close(fd);
	return rc;
}

static int call(int folder, const struct toucher_task *task, bool again)
{
	struct stat attr;
	switch (task->call) {
	case TOUCHER_MODIFY:
		/* A retry renews the cached owner that the kernel checks. Setting both times would raise IN_ATTRIB. */
		if (again && fstatat(folder, task->name, &attr, AT_SYMLINK_NOFOLLOW) != 0)
			return -errno;
		return utimensat(folder, task->name, times, AT_SYMLINK_NOFOLLOW) == 0 ? 0 : -errno;
	case TOUCHER_WRITE:
		return touch_open(folder, task->name);
	case TOUCHER_CREATE:
		return mknodat(folder, task->name, S_IFREG, 0) == 0 ? 0 : -errno;
	case TOUCHER_DELETE:
		return unlinkat(folder, task->name, 0) == 0 ? 0 : -errno;
	case TOUCHER_MKDIR:
		return mkdirat(folder, task->name, 0) == 0 ? 0 : -errno;
	case TOUCHER_RMDIR:
		return unlinkat(folder, task->name, AT_REMOVEDIR) == 0 ? 0 : -errno;
	default:
		return fstatat(folder, task->name, &attr, AT_SYMLINK_NOFOLLOW) == 0 || errno == ENOENT ? 0 : -errno;
	}
}

static int attempt(struct root *root, const struct toucher_task *task, bool again)
{
	int rc = root->fd >= 0 ? 0 : open_root(root, task->mount);
	if (rc == 0)
		rc = check_root(root);
	if (rc != 0)
		return rc;
	const int folder = openat(root->fd, task->folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (folder < 0)
		return -errno;
	rc = device_of(folder) == root->device ? call(folder, task, again) : -EXDEV;
	close(folder);
	return rc;
}

/* Receives one task from the parent. Also accepts the layout of version 0.2.0, whose `folder` field is shorter. */
static bool receive(int socket, struct toucher_task *task)
{
	const size_t shorter = SERVICE_LOG_NAME_SIZE - SERVICE_NAME_SIZE;
	const ssize_t size = recv(socket, task, sizeof *task, 0);
	if (size != (ssize_t)(sizeof *task - shorter))
		return size == (ssize_t)sizeof *task;
	memmove(task->name, (char *)task + offsetof(struct toucher_task, name) - shorter, sizeof task->name);
	return true;
}

static void serve(int socket)
{
	struct root root = {.fd = -1};
	struct pollfd input = {.fd = socket, .events = POLLIN};
	struct toucher_task task;
	for (;;) {
		const uint64_t now = now_ms();
		if (!root.copied || now >= root.until_ms)
			close_root(&root);
		if (root.fd >= 0 && poll(&input, 1, (int)(root.until_ms - now)) <= 0)
			continue;
		if (!receive(socket, &task))
			return;
		int rc = attempt(&root, &task, false);
		for (int i = 1; i < ATTEMPTS && (rc == -EPERM || rc == -EACCES); i++)
			rc = attempt(&root, &task, true);
		if (send(socket, &rc, sizeof rc, MSG_NOSIGNAL) != (ssize_t)sizeof rc)
			return;
	}
}

/* Runs before main, so that any program that can mount acts as the helper process when started with OPTION. */
__attribute__((constructor)) static void become_toucher(int count, char **arguments)
{
	if (count != 2 || strcmp(arguments[1], OPTION) != 0)
		return;
	prctl(PR_SET_NAME, TOUCHER_NAME);
	/* If the parent has died already, serve() finds the socket closed and returns. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && chdir("/") == 0)
		serve(STDIN_FILENO);
	_exit(0);
}

/* ---- In the parent ---- */

int toucher_start(struct toucher *toucher)
{
	return errand_spawn(TOUCHER_NAME, OPTION, &toucher->pid, &toucher->socket);
}

void toucher_stop(struct toucher *toucher)
{
	/* SIGKILL cancels the helper's request. But it may need a lock whose holder waits for us, so limit the wait. */
	kill(toucher->pid, SIGKILL);
	errand_reap(toucher->pid, toucher->socket);
	toucher->pid = 0;
}
