#include "cmd/lifecycle/background.h"

#include "base/error/error.h"
#include "base/observe/observe.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include <systemd/sd-journal.h>

static int parent = -1; /* a pipe to the waiting parent process, until the child is ready */
static FILE *journal;

/* Waits in the parent. Returns the child's exit status if it has ended, or -1 once it is ready. */
static int await_child(pid_t child, int from)
{
	char byte;
	int status = 0;
	if (read(from, &byte, 1) == 1)
		return -1;
	if (waitpid(child, &status, 0) == child && WIFSIGNALED(status))
		fprintf(stderr, "%s: the background process was killed: %s\n", program_invocation_short_name,
		        strsignal(WTERMSIG(status)));
	return WEXITSTATUS(status) != 0 ? WEXITSTATUS(status) : EXIT_FAILURE;
}

/* Forks. Returns 0 in the child, or an error. The parent waits in await_child, sets *status, and returns the pid. */
static pid_t split(int *status, struct clog_error *err)
{
	int ends[2];
	const pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
	if (child < 0)
		return clog_error_set(err, -errno, "cannot start a background process: %s", strerror(errno));
	close(ends[child > 0 ? 1 : 0]);
	if (child > 0)
		*status = await_child(child, ends[0]);
	else
		parent = ends[1];
	return child;
}

int background_begin_member(struct clog_error *err)
{
	int status = 0;
	const pid_t child = split(&status, err);
	if (child <= 0)
		return child;
	if (status < 0)
		dprintf(STDOUT_FILENO, "%d\n", (int)child);
	_exit(status < 0 ? EXIT_SUCCESS : status);
}

int background_begin(int *kept, struct clog_error *err)
{
	int status = 0, unused = STDERR_FILENO + 1;
	if (*kept >= 0) {
		if (dup2(*kept, unused) < 0 || fcntl(unused, F_SETFD, FD_CLOEXEC) != 0)
			return clog_error_set(err, -errno, "descriptor %d: %s", *kept, strerror(errno));
		*kept = unused++;
	}
	closefrom(unused);
	unsetenv("NOTIFY_SOCKET"); /* it would be that of the service that ran mount(8) */
	const pid_t child = split(&status, err);
	if (child < 0)
		return child;
	if (child > 0)
		_exit(status < 0 ? EXIT_SUCCESS : BACKGROUND_FAILED);
	const int fd = sd_journal_stream_fd("clog", LOG_INFO, 1);
	journal = fd >= 0 ? fdopen(fd, "w") : fopen("/dev/null", "we");
	if (journal == NULL || chdir("/") != 0)
		return clog_error_set(err, -errno, "cannot run in the background: %s", strerror(errno));
	observe_output(journal, OBSERVE_INFO);
	return 0;
}

/* Sets JOURNAL_STREAM as systemd does for a service, so that events are logged with their priorities. */
static void name_journal(void)
{
	char name[48];
	struct stat stream;
	if (fstat(STDERR_FILENO, &stream) != 0)
		return;
	snprintf(name, sizeof name, "%ju:%ju", (uintmax_t)stream.st_dev, (uintmax_t)stream.st_ino);
	setenv("JOURNAL_STREAM", name, 1);
}

void background_ready(void)
{
	if (parent < 0)
		return;
	/* Not earlier: Ctrl-C must be able to end a mount that is still waiting, and an automounter recognizes its own
	 * mounts by their process group. */
	setsid();
	const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
	dup2(nothing, STDIN_FILENO);
	dup2(nothing, STDOUT_FILENO);
	close(nothing);
	if (journal != NULL) {
		dup2(fileno(journal), STDERR_FILENO);
		name_journal();
		observe_output(NULL, OBSERVE_INFO);
		fclose(journal);
	}
	(void)!write(parent, "", 1);
	close(parent);
	parent = -1;
}
