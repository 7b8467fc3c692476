/* clog cluster override: makes a stray member serve as a cluster of its own. */
#include "cmd/tool/clog.h"

#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <string.h>

static int override(struct remote *remote, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_OVERRIDE};
	struct service_member members[SERVICE_MEMBERS_MAX];
	if (service_members(remote->service, members, SERVICE_MEMBERS_MAX) != 1) {
		clog_error_set(err, -EINVAL,
		               "the server is not stray, since it is not a cluster of one; pass the address of the "
		               "stray member to --server");
		return CLOG_FAILED;
	}
	const int rc = remote_command(remote, &command);
	if (rc != 0)
		return remote_explain(remote, &command, rc, err);
	if (command.other_cluster != 0)
		report_change(
			"member '%s' now serves as a cluster of its own; stop the other cluster's members, or keep "
			"your clients away from them",
			members[0].name);
	else
		report_change("member '%s' is not stray, so nothing was changed", members[0].name);
	return CLOG_OK;
}

int clog_override(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	optind = 0;
	const int found = syntax_next(COMMAND_OVERRIDE, argc, argv);
	if (found != -1)
		return clog_refuse_option(found, argv, err);
	if (optind < argc)
		return clog_refuse_extra(argv[optind], err);
	if (strchr(target->servers, ',') != nullptr)
		return clog_refuse(err, "too many servers: pass only the address of the stray member to --server");
	struct target stray = *target;
	struct remote remote;
	stray.accepts_stray = true;
	int status = remote_open(&remote, &stray, 1, err);
	if (status != CLOG_OK)
		return status;
	status = override(&remote, err);
	remote_close(&remote);
	return status;
}
