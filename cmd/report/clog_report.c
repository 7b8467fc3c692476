/* clog report: one text with what a bug report needs. A part that cannot be had is replaced by the reason. */
#include "client/client.h"
#include "cmd/commands/status.h"
#include "cmd/options/commit.h"
#include "cmd/report/redact.h"
#include "cmd/tool/advice.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define JOURNAL_LINES "200"

struct answer {
	FILE *stream;
	int status;
	bool done;
};

static void write_events(FILE *from, FILE *stream, const char *heading)
{
	char *line = NULL;
	size_t capacity = 0;
	for (bool is_first = true; getline(&line, &capacity, from) > 0; is_first = false) {
		if (is_first)
			(void)fprintf(stream, "\n## %s\n", heading);
		line[strcspn(line, "\n")] = '\0';
		redact_line(line, stream);
	}
	free(line);
	(void)fclose(from);
}

static void take_answer(void *arg, int status, struct service_bytes text, struct service_bytes events)
{
	struct answer *const answer = arg;
	answer->status = status;
	answer->done = true;
	if (text.size > 0)
		(void)fwrite(text.data, 1, text.size, answer->stream);
	FILE *const from = events.size > 0 ? fmemopen((void *)events.data, events.size, "r") : NULL;
	if (from != NULL)
		write_events(from, answer->stream, "recent events");
}

static void write_failure(FILE *stream, struct clog_error *cause)
{
	advice_add(cause);
	(void)fprintf(stream, "%s\n", cause->text);
}

static void write_member(struct remote *remote, FILE *stream)
{
	struct answer answer = {.stream = stream};
	struct clog_error cause;
	answer.status = client_report(remote->clients[0], take_answer, &answer);
	if (answer.status == 0)
		remote_wait(remote, &answer.done);
	if (answer.status == 0)
		return;
	(void)fputs("\n## member\n", stream);
	remote_fail(remote, answer.status, "cannot get the member's report", &cause);
	write_failure(stream, &cause);
}

/* A member that has crashed or does not start has left its events only here. */
static void write_journal(FILE *stream)
{
	const char *const words[] = {"journalctl",         "--quiet", "--no-pager",  "--output=cat",
	                             "--identifier=clogd", "--lines", JOURNAL_LINES, NULL};
	posix_spawn_file_actions_t actions;
	pid_t child = 0;
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
	posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
	const bool runs = posix_spawnp(&child, words[0], &actions, NULL, (char *const *)words, environ) == 0;
	posix_spawn_file_actions_destroy(&actions);
	close(ends[1]);
	FILE *const from = fdopen(ends[0], "r");
	if (from != NULL)
		write_events(from, stream, "this machine's journal");
	else
		close(ends[0]);
	if (runs)
		waitpid(child, NULL, 0);
}

static int print_head(struct clog_error *err)
{
	const time_t now = time(NULL);
	struct utsname system = {0};
	struct tm utc;
	char date[32] = "";
	uname(&system);
	(void)strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&now, &utc));
	return output_print(
		err, "# clog report\ntime    %s\nclog    " CLOG_VERSION " (commit %s)\nkernel  %s %s %s\n\n## status\n",
		date, commit_name, system.sysname, system.release, system.machine);
}

/* Prints the status, and gathers the other parts in the stream. */
static int gather(const struct target *target, FILE *stream, struct clog_error *err)
{
	struct target named = *target;
	struct clog_error cause = {0};
	struct remote remote;
	named.with_mounts = named.with_notes = true;
	int status = remote_open(&remote, &named, 1, &cause);
	if (status == CLOG_USAGE) {
		*err = cause;
		return status;
	}
	if (status == CLOG_OK) {
		status = status_print(&remote, err);
		write_member(&remote, stream);
		remote_close(&remote);
	} else {
		status = CLOG_OK;
		write_failure(stream, &cause);
	}
	write_journal(stream);
	return status;
}

int clog_report(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	char *text = NULL;
	size_t size = 0;
	optind = 0;
	const int found = syntax_next(COMMAND_REPORT, argc, argv);
	if (found != -1)
		return clog_refuse_option(found, argv, err);
	if (optind < argc)
		return clog_refuse_extra(argv[optind], err);
	FILE *const stream = open_memstream(&text, &size);
	if (stream == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	int status = print_head(err);
	if (status == CLOG_OK)
		status = gather(target, stream, err);
	if (fclose(stream) != 0)
		status = clog_fail(err, -ENOMEM, "out of memory");
	if (status == CLOG_OK)
		status = output_write(text, size, err);
	free(text);
	return status == CLOG_OK ? output_flush(err) : status;
}
