/* toucher: the process that makes system calls on the mount, so that the kernel raises inotify events.
 *
 * A thread that waits for its own process's answer would survive SIGKILL in state D, and block exec. So this program is
 * executed again under the name TOUCHER_NAME, with no descriptor but a socket. It dies with its parent. */
#ifndef CLOG_FS_INOTIFY_TOUCHER_H
#define CLOG_FS_INOTIFY_TOUCHER_H

#include "service/logs.h"

#include <limits.h>
#include <sys/types.h>

#define TOUCHER_NAME "clog-inotify"
/* A hidden folder at the top of the mount that only the helper process can look up. Its size is the helper's pid, which
 * proves to the helper that the mount is its parent's. */
#define TOUCHER_FOLDER ".inotify"

enum toucher_call {
	TOUCHER_MODIFY,
	TOUCHER_CREATE,
	TOUCHER_DELETE,
	TOUCHER_EVICT, /* looks the name up and gets ENOENT, so the kernel drops it from its cache */
	TOUCHER_WRITE, /* TOUCHER_MODIFY while the file is open for writing, which adds IN_CLOSE_WRITE */
	TOUCHER_MKDIR,
	TOUCHER_RMDIR,
	TOUCHER_STAT, /* raises no event, but gives the kernel the file's size */
};

static inline bool toucher_is_at_top(enum toucher_call call)
{
	return call == TOUCHER_MKDIR || call == TOUCHER_RMDIR;
}

/* A task for the helper process, sent as one message on its socket. The answer is an int: 0 or a negative errno. During
 * an upgrade of the tarball the helper may be the next version, which must understand this layout. */
struct toucher_task {
	enum toucher_call call;
	char mount[PATH_MAX];
	char folder[SERVICE_LOG_NAME_SIZE + 16]; /* relative to the mount */
	char name[NAME_MAX + 1];
};

struct toucher {
	pid_t pid; /* 0: the helper process is not running */
	int socket;
};

int toucher_start(struct toucher *toucher);
/* Kills the helper process, and waits at most a second for it to exit. */
void toucher_stop(struct toucher *toucher);

#endif
