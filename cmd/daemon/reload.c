#include "cmd/daemon/reload.h"

#include "base/error/error.h"
#include "cmd/daemon/running.h"
#include "cmd/lifecycle/notice.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <uv.h>

#define PROC_PATH_SIZE 64u
#define LOOK_MS 10
#define SECOND_NS UINT64_C(1000000000)

static int refuse(pid_t pid, struct clog_error *err)
{
	const int error = errno == ENOENT ? ESRCH : errno;
	return clog_error_set(err, -error, "process %d: %s; pass the id of a running clogd (see 'pidof clogd')",
	                      (int)pid, strerror(error));
}

int reload_imitate(pid_t pid, int *argc, char ***argv, struct clog_error *err)
{
	static char **arguments, **environment;
	char path[PROC_PATH_SIZE];
	struct stat attr;
	snprintf(path, sizeof path, "/proc/%d", (int)pid);
	if (stat(path, &attr) != 0)
		return refuse(pid, err);
	/* A check by another user would test the wrong permissions, and must not trust that process's environment. */
	if (attr.st_uid != geteuid())
		return clog_error_set(err, -EPERM, "process %d belongs to user %u: run --reload as that user", (int)pid,
		                      (unsigned)attr.st_uid);
	snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
	if ((arguments = running_words(pid, "cmdline")) == NULL ||
	    (environment = running_words(pid, "environ")) == NULL || chdir(path) != 0)
		return refuse(pid, err);
	environ = environment;
	*argv = arguments;
	*argc = 0;
	while (arguments[*argc] != NULL)
		++*argc;
	return 0;
}

/* Opens /proc/PID/maps to detect an exec or an exit: it refers to the old address space, and then reads as empty. */
static int open_maps(pid_t pid)
{
	char path[PROC_PATH_SIZE];
	snprintf(path, sizeof path, "/proc/%d/maps", (int)pid);
	return open(path, O_RDONLY | O_CLOEXEC);
}

static bool has_memory(int maps)
{
	char byte;
	return pread(maps, &byte, 1, 0) == 1;
}

static int await_next(pid_t pid, int process, int maps, int notices, const char *data, struct clog_error *err)
{
	const uint64_t begun_ns = uv_hrtime(), end_ns = begun_ns + RELOAD_WAIT_S * SECOND_NS;
	char cause[CLOG_ERROR_TEXT_SIZE];
	while (has_memory(maps) || running_holder(data) != pid) {
		if (poll(&(struct pollfd){.fd = process, .events = POLLIN}, 1, LOOK_MS) > 0)
			return clog_error_set(err, -ESRCH, "process %d has exited; see its log for the reason",
			                      (int)pid);
		const bool has_notice = notice_receive(notices, pid, cause, sizeof cause);
		if (has_notice && strncmp(cause, NOTICE_REFUSED, strlen(NOTICE_REFUSED)) == 0)
			return clog_error_set(err, -EBUSY, "cannot reload: %s; process %d serves on",
			                      cause + strlen(NOTICE_REFUSED), (int)pid);
		if (has_notice && uv_hrtime() - begun_ns >= RELOAD_DRAIN_S * SECOND_NS)
			return clog_error_set(err, -EBUSY,
			                      "cannot reload now: %s; process %d serves on, and reloads once they are "
			                      "appended",
			                      cause, (int)pid);
		if (uv_hrtime() >= end_ns)
			return clog_error_set(err, -ETIMEDOUT,
			                      "process %d did not reload within %d s; see its log for the reason",
			                      (int)pid, RELOAD_WAIT_S);
	}
	return 0;
}

int reload_replace(pid_t pid, const char *data, struct clog_error *err)
{
	const int process = (int)syscall(SYS_pidfd_open, pid, 0); /* readable once the process has exited */
	if (process < 0)
		return refuse(pid, err);
	const int notices = notice_listen(pid), maps = open_maps(pid);
	const int status = maps >= 0 && kill(pid, SIGUSR2) == 0 ? await_next(pid, process, maps, notices, data, err)
	                                                        : refuse(pid, err);
	if (notices >= 0)
		close(notices);
	if (maps >= 0)
		close(maps);
	close(process);
	return status;
}
