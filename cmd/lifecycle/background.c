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

static int parent = -1; /* a pipe to it, until the child is ready */
static FILE *journal;

static int await_child(pid_t child, int from)
{
	char byte;
	int status;
	if (read(from, &byte, 1) == 1)
		return EXIT_SUCCESS;
	if (waitpid(child, &status, 0) == child && WIFSIGNALED(status))
		fprintf(stderr, "clog: the mount's process has ended: %s\n", strsignal(WTERMSIG(status)));
	return BACKGROUND_FAILED;
}

int background_begin(int *kept, struct clog_error *err)
{
	int ends[2], unused = STDERR_FILENO + 1;
	if (*kept >= 0) {
		if (dup2(*kept, unused) < 0 || fcntl(unused, F_SETFD, FD_CLOEXEC) != 0)
			return clog_error_set(err, -errno, "descriptor %d: %s", *kept, strerror(errno));
		*kept = unused++;
	}
	closefrom(unused);
	unsetenv("NOTIFY_SOCKET"); /* that of a service which calls mount(8) */
	const pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
	if (child < 0)
		return clog_error_set(err, -errno, "no process can be started for the mount: %s", strerror(errno));
	if (child > 0) {
		close(ends[1]);
		_exit(await_child(child, ends[0]));
	}
	close(ends[0]);
	parent = ends[1];
	const int fd = sd_journal_stream_fd("clog", LOG_INFO, 1);
	journal = fd >= 0 ? fdopen(fd, "w") : fopen("/dev/null", "we");
	if (journal == NULL || chdir("/") != 0)
		return clog_error_set(err, -errno, "the process cannot go to the background: %s", strerror(errno));
	observe_output(journal, OBSERVE_INFO);
	return 0;
}

/* As systemd does for a service, so that events get their priorities. */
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
	/* Not earlier: Ctrl-C must end a mount that waits, and an automounter knows its own mounts by their process
	 * group. */
	setsid();
	const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
	dup2(nothing, STDIN_FILENO);
	dup2(nothing, STDOUT_FILENO);
	close(nothing);
	dup2(fileno(journal), STDERR_FILENO);
	name_journal();
	observe_output(NULL, OBSERVE_INFO);
	fclose(journal);
	(void)!write(parent, "", 1);
	close(parent);
	parent = -1;
}
