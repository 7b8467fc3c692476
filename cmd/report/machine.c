#include "cmd/report/machine.h"

#include "base/error/error.h"
#include "cmd/options/options.h"
#include "cmd/report/redact.h"

#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define JOURNAL "journalctl", "--quiet", "--no-pager", "--lines=200"
static_assert(MACHINE_LINES_MAX == 200, "JOURNAL asks for as many");

/* Reads a line without its newline, and drops what does not fit. At the end of the text it leaves `line` as it is. */
static bool read_line(FILE *from, char line[static MACHINE_LINE_SIZE])
{
	size_t size = 0;
	int byte = getc(from);
	if (byte == EOF)
		return false;
	for (; byte != EOF && byte != '\n'; byte = getc(from))
		if (size < MACHINE_LINE_SIZE - 1)
			line[size++] = (char)byte;
	line[size] = '\0';
	return true;
}

/* Writes the last lines of a text, under a heading if there are any and it is not NULL. */
static void write_end(FILE *from, FILE *stream, const char *heading)
{
	static char lines[MACHINE_LINES_MAX][MACHINE_LINE_SIZE];
	size_t count = 0;
	while (read_line(from, lines[count % MACHINE_LINES_MAX]))
		count++;
	const size_t first = count > MACHINE_LINES_MAX ? count - MACHINE_LINES_MAX : 0;
	if (count > 0 && heading != NULL)
		(void)fprintf(stream, "\n## %s\n", heading);
	if (first > 0)
		(void)fprintf(stream, "(%zu earlier lines are left out)\n", first);
	for (size_t i = first; i < count; i++)
		redact_line(lines[i % MACHINE_LINES_MAX], stream);
}

/* Writes what a program prints. Its errors belong to the report only if it is about the member's own files. */
static void write_output(FILE *stream, const char *heading, bool with_errors, const char *const words[])
{
	posix_spawn_file_actions_t actions;
	pid_t child = 0;
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
	if (with_errors)
		posix_spawn_file_actions_adddup2(&actions, ends[1], STDERR_FILENO);
	else
		posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
	const bool runs = posix_spawnp(&child, words[0], &actions, NULL, (char *const *)words, environ) == 0;
	posix_spawn_file_actions_destroy(&actions);
	close(ends[1]);
	FILE *const from = fdopen(ends[0], "r");
	if (from != NULL) {
		write_end(from, stream, heading);
		(void)fclose(from);
	} else {
		close(ends[0]);
	}
	if (runs)
		waitpid(child, NULL, 0);
}

void machine_write_service(FILE *stream)
{
	write_output(stream, "this machine's journal", false,
	             (const char *[]){JOURNAL, "--output=cat", "--identifier=clogd", NULL});
	/* A member that was killed has left no event about it. */
	write_output(stream, "what the kernel says of clogd", false,
	             (const char *[]){JOURNAL, "--output=short-iso", "--no-hostname", "--dmesg", "--grep=clogd", NULL});
	write_output(stream, "this machine's service", false,
	             (const char *[]){"systemctl", "show", "clogd", "--property=LoadState,ActiveState,SubState,Result",
	                              "--property=ExecMainStatus,NRestarts,StateChangeTimestamp", NULL});
}

void machine_write_events(FILE *from, FILE *stream)
{
	write_end(from, stream, "events of the file");
}

static const char *no_variable(const char *, void *)
{
	return NULL;
}

/* Writes the options that a file gives, or why clogd refuses it. Returns its data folder, which is static, or NULL. */
static const char *write_configuration(const char *path, FILE *stream)
{
	static struct options options;
	struct clog_error cause = {};
	char *arguments[] = {(char[]){"clogd"}, (char[]){"--config"}, (char *)path, NULL};
	(void)fprintf(stream, "\n## configuration %s\n", path);
	if (options_read(&options, 3, arguments, no_variable, NULL, &cause) != 0) {
		(void)fprintf(stream, "%s\n", cause.text);
		return options.file.data[0] != '\0' ? options.file.data : NULL;
	}
	char *const text = options_render_public(&options);
	(void)fputs(text != NULL ? text : "out of memory\n", stream);
	free(text);
	return options.data;
}

bool machine_write_member(const char *data, FILE *stream)
{
	char path[PATH_MAX + sizeof CONFIG_SERVICE_PATH] = CONFIG_SERVICE_PATH;
	if (data != NULL) /* where `clog cluster init --portable` puts it */
		(void)snprintf(path, sizeof path, "%s/../" CONFIG_FILE_NAME, data);
	const bool is_configured = access(path, F_OK) == 0;
	const char *const configured = is_configured ? write_configuration(path, stream) : NULL;
	data = data != NULL ? data : configured;
	if (data == NULL)
		return is_configured;
	(void)snprintf(path, sizeof path, "%s/log", data);
	(void)fprintf(stream, "\n## data folder %s\n", data);
	write_output(stream, NULL, true, (const char *[]){"df", "-hT", "--", data, NULL});
	write_output(stream, NULL, true, (const char *[]){"ls", "-la", "--", data, NULL});
	write_output(stream, "files of the log", true, (const char *[]){"ls", "-lA", "--", path, NULL});
	return true;
}
