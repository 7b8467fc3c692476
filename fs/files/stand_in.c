#include "fs/files/stand_in.h"

#include "service/readers/queue.h"

#include <errno.h>

static bool has_flaw(struct service *service, const struct service_command *meant)
{
	char sentence[SERVICE_REASON_SIZE];
	return service_change_flaw(service, meant, sentence) != NULL;
}

/* Returns a command that changes no setting, but needs the same rights, cluster level and disk space as `meant`. */
static struct service_command empty_change(struct service *service, const struct service_command *meant)
{
	struct service_state state;
	service_state(service, &state);
	const bool retains = meant->kind == SERVICE_RETAIN;
	const unsigned level = retains && meant->retain.cap == SERVICE_CAP_NONE ? 1 : service_command_level(meant);
	if (level > state.level && level > SERVICE_QUEUE_LEVEL)
		return (struct service_command){.kind = SERVICE_RAISE, .level = level};
	if (retains)
		return (struct service_command){.kind = SERVICE_TRIM, .log = meant->log};
	return (struct service_command){
		.kind = SERVICE_DELIVERY, .log = meant->log, .reader = meant->reader, .kept = SERVICE_DELIVERY_ALL};
}

/* Settings are checked against the log's readers, which a network client must fetch first. That query also needs a
 * majority, which an empty trim needs only in a cluster that has never had a reader or a second log. */
struct service_command stand_in_first(struct service *service, const struct service_command *meant)
{
	struct service_state state;
	service_state(service, &state);
	if ((meant->kind == SERVICE_RETAIN && state.level > 1) || has_flaw(service, meant))
		return (struct service_command){.kind = SERVICE_FIND_READERS, .log = meant->log};
	return empty_change(service, meant);
}

int stand_in_next(struct service *service, const struct service_command *meant, struct service_command *step,
                  int status)
{
	/* The server behind `clog mount` may be too old for our no-op change of a delivery, yet accept the real one. */
	if (status == -EPROTONOSUPPORT && step->kept != 0 && meant->kept == 0 &&
	    service_command_level(meant) == SERVICE_QUEUE_LEVEL)
		status = 0;
	if (status != 0 || has_flaw(service, meant))
		return status != 0 ? status : -EINVAL;
	if (step->kind != SERVICE_FIND_READERS)
		return 0;
	*step = empty_change(service, meant);
	return STAND_IN_GOES_ON;
}
