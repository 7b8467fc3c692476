/* clog cluster raise: raises the cluster's format level, which enables newer features and rules out a downgrade. */
#include "cmd/tool/clog.h"

#include "cmd/commands/mount_caveats.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <inttypes.h>

static int print(uint64_t level, struct clog_error *err)
{
	/* A newer cluster may be at a level that this program does not know. */
	const struct service_level *const row = service_level(level), *const below = service_level(level - 1);
	int status = output_print(err, "level %" PRIu64 "%s", level, row != NULL && below != NULL ? ": " : "\n");
	if (status == CLOG_OK && row != NULL && below != NULL)
		status = output_print(err, "members need clog %s or later, so you can no longer downgrade to %s\n",
		                      row->since, below->since);
	return status == CLOG_OK ? output_flush(err) : status;
}

int clog_raise(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_RAISE, .level = SERVICE_LEVEL_MAX};
	struct remote remote;
	optind = 0;
	const int found = syntax_next(COMMAND_RAISE, argc, argv);
	if (found != -1)
		return clog_refuse_option(found, argv, err);
	if (argc - optind > 1)
		return clog_refuse_extra(argv[optind + 1], err);
	if (optind < argc && (!numbers_read(argv[optind], SERVICE_LEVEL_MAX, &command.level) || command.level == 0))
		return clog_refuse(err, "invalid format level '%s': clog " CLOG_VERSION " supports levels 1 to %u",
		                   argv[optind], SERVICE_LEVEL_MAX);
	struct target asking = *target;
	asking.with_mounts = true;
	int status = remote_open(&remote, &asking, 1, err);
	if (status != CLOG_OK)
		return status;
	struct service_state before;
	service_state(remote.service, &before);
	int rc = remote_command(&remote, &command);
	while (rc == -EINVAL && optind == argc && command.level > 1) { /* an older server has fewer levels */
		command = (struct service_command){.kind = SERVICE_RAISE, .level = command.level - 1};
		rc = remote_command(&remote, &command);
	}
	status = rc == 0 ? print(command.cluster_level, err) : remote_explain(&remote, &command, rc, err);
	if (rc == 0 && before.level != 0 && command.cluster_level > before.level)
		report_change("raised the cluster's format level from %u to %" PRIu64, before.level,
		              command.cluster_level);
	mount_caveats_warn(&remote, rc == 0 ? command.cluster_level : before.level);
	remote_close(&remote);
	return status;
}
