/* clog ids: shows or sets the window in which an append with an id is recognised as a repeat. */
#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"

#include <string.h>

static int print(uint64_t window_ms, struct clog_error *err)
{
	char text[SERVICE_IDS_TEXT_SIZE];
	const int status = output_print(err, "%s\n", service_ids_print(window_ms, text));
	return status == CLOG_OK ? output_flush(err) : status;
}

static int set(struct remote *remote, const char *word, uint64_t current_ms, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_IDS};
	char text[SERVICE_IDS_TEXT_SIZE];
	service_ids_parse(word, strlen(word), current_ms, &command.window_ms, NULL);
	const int rc = remote_command(remote, &command);
	if (rc != 0)
		return remote_explain(remote, &command, rc, err);
	if (command.window_ms == 0)
		report_change("turned append ids off, and forgot the recent ones");
	else
		report_change("append ids are on, with a window of %s", service_ids_print(command.window_ms, text));
	return print(command.window_ms, err);
}

int clog_ids(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_state state;
	struct clog_error cause;
	struct remote remote;
	uint64_t window_ms;
	optind = 0;
	const int found = syntax_next(COMMAND_IDS, argc, argv);
	if (found != -1)
		return clog_refuse_option(found, argv, err);
	if (argc - optind > 1)
		return clog_refuse_extra(argv[optind + 1], err);
	const char *const word = optind < argc ? argv[optind] : NULL;
	if (word != NULL && service_ids_parse(word, strlen(word), 0, &window_ms, &cause) != 0)
		return clog_refuse(err, "%s", cause.text);
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	service_state(remote.service, &state);
	status = word != NULL ? set(&remote, word, state.id_window_ms, err) : print(state.id_window_ms, err);
	remote_close(&remote);
	return status;
}
