/* clog compression: shows or sets whether the cluster compresses records. */
#include "cmd/tool/clog.h"

#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"

static int show(const struct remote *remote, struct clog_error *err)
{
	struct service_state state;
	service_state(remote->service, &state);
	const int status = output_print(err, "%s\n", service_compression_name(state.compresses));
	return status == CLOG_OK ? output_flush(err) : status;
}

int clog_compression(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_COMPRESS};
	struct remote remote;
	optind = 0;
	const int found = syntax_next(COMMAND_COMPRESSION, argc, argv);
	if (found != -1)
		return clog_refuse_option(found, argv, err);
	if (argc - optind > 1)
		return clog_refuse_extra(argv[optind + 1], err);
	const bool sets = optind < argc;
	if (sets && !service_compression_parse(argv[optind], &command.on))
		return clog_refuse(err, "unknown compression '%s': expected " SERVICE_COMPRESSION_WORDS, argv[optind]);
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	const int rc = sets ? remote_command(&remote, &command) : 0;
	status = rc == 0 ? show(&remote, err) : remote_explain(&remote, &command, rc, err);
	if (sets && rc == 0)
		report_change("turned compression %s for all logs", command.on ? "on" : "off");
	remote_close(&remote);
	return status;
}
