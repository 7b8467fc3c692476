/* clog report: one text with what a bug report needs. A part that cannot be had is replaced by the reason. */
#include "client/client.h"
#include "cmd/commands/status.h"
#include "cmd/options/commit.h"
#include "cmd/report/machine.h"
#include "cmd/report/redact.h"
#include "cmd/tool/advice.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

struct text {
	FILE *stream;
	char *bytes;
	size_t size, printed;
};

struct answer {
	FILE *stream;
	int status;
	bool done;
};

static void write_events(FILE *from, FILE *stream)
{
	char *line = NULL;
	size_t capacity = 0;
	for (bool is_first = true; getline(&line, &capacity, from) > 0; is_first = false) {
		if (is_first)
			(void)fputs("\n## recent events\n", stream);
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
		write_events(from, answer->stream);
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

/* Prints the status, and gathers the member's parts in the stream. */
static int gather(const struct target *target, FILE *stream, bool *answered, struct clog_error *err)
{
	struct target named = *target;
	struct clog_error cause = {0};
	struct remote remote;
	named.with_mounts = named.with_notes = named.accepts_stray = true;
	int status = remote_open(&remote, &named, 1, &cause);
	*answered = status == CLOG_OK;
	if (status == CLOG_USAGE) {
		*err = cause;
		return status;
	}
	if (status != CLOG_OK) {
		write_failure(stream, &cause);
		return CLOG_OK;
	}
	status = status_print(&remote, err);
	write_member(&remote, stream);
	remote_close(&remote);
	return status;
}

/* Prints what has been gathered since the last call. */
static int print_gathered(struct text *text, struct clog_error *err)
{
	if (fflush(text->stream) != 0)
		return clog_fail(err, -ENOMEM, "out of memory");
	const int status = output_write(text->bytes + text->printed, text->size - text->printed, err);
	text->printed = text->size;
	return status == CLOG_OK ? output_flush(err) : status;
}

static int print_parts(const struct target *target, const char *data, FILE *events, struct text *text,
                       struct clog_error *err)
{
	bool answered = false;
	int status = print_head(err);
	if (status == CLOG_OK)
		status = gather(target, text->stream, &answered, err);
	if (status != CLOG_OK)
		return status;
	machine_write_service(text->stream);
	if (events != NULL)
		machine_write_events(events, text->stream);
	status = print_gathered(text, err); /* now, because the member's disk may hang */
	if (status != CLOG_OK)
		return status;
	if (!machine_write_member(data, text->stream) && !answered)
		(void)fputs("clog: to report on a stopped member, run 'clog report DATADIR --events FILE'\n", stderr);
	return print_gathered(text, err);
}

static int print_report(const struct target *target, const char *data, FILE *events, struct clog_error *err)
{
	struct text text = {};
	text.stream = open_memstream(&text.bytes, &text.size);
	if (text.stream == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	const int status = print_parts(target, data, events, &text, err);
	(void)fclose(text.stream);
	free(text.bytes);
	return status;
}

int clog_report(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	const char *events_path = NULL;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_REPORT, argc, argv)) != -1; events_path = optarg)
		if (found != OPTION_REPORT_EVENTS)
			return clog_refuse_option(found, argv, err);
	if (argc - optind > 1)
		return clog_refuse_extra(argv[optind + 1], err);
	const char *const data = optind < argc ? argv[optind] : NULL;
	if (data != NULL && access(data, F_OK) != 0 && errno == ENOENT)
		return clog_refuse(err, "no such data folder '%s'", data);
	FILE *const events = events_path != NULL ? fopen(events_path, "re") : NULL;
	if (events_path != NULL && events == NULL) {
		clog_error_path(err, -errno, "cannot open %s", events_path);
		return CLOG_FAILED;
	}
	const int status = print_report(target, data, events, err);
	if (events != NULL)
		(void)fclose(events);
	return status;
}
