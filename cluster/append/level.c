/* A batch may need a level that the cluster does not have yet. It then waits at its own member, and holds up the
 * batches behind it, until that member has applied the entry that raises the level. So it never reaches a member that
 * cannot read it. */
#include "cluster/state.h"

#include <errno.h>

bool level_lacks(const struct cluster *cluster, uint32_t level)
{
	/* A member that gets no entries knows the level only from the leader's answers, in `raised`. */
	return level > cluster->appends.raised && level > catalog_level(&cluster->logs.served);
}

/* The status with which the command's answer fails a waiting batch, or 0. */
static int verdict(const struct cluster *cluster, const struct service_command *command, const struct batch *batch)
{
	if (!level_lacks(cluster, batch->level))
		return 0;
	if (command->kind == SERVICE_END)
		return batch->overtaken != BATCH_ASKING ? 0 : command->status != 0 ? command->status : -ERANGE;
	return batch->level >= command->level ? command->status : 0;
}

/* Fails the waiting batches whose level was refused. If the outcome is unknown, they ask again until they expire. */
static void raised(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	const int status = command->status;
	cluster->appends.raising = false;
	if (status == 0 && command->kind == SERVICE_RAISE)
		cluster->appends.raised = (uint32_t)command->level;
	if (status == -ECONNABORTED || status == -ESHUTDOWN)
		return;
	cluster->host->wake_soon(cluster->host);
	if (status == -EHOSTUNREACH || status == -ETIMEDOUT)
		return;
	for (struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING), *next; batch != NULL; batch = next) {
		const int refusal = verdict(cluster, command, batch);
		next = batch->next;
		if (refusal != 0)
			append_settle(cluster, batch, refusal, 0, 0);
	}
}

bool level_awaited(struct cluster *cluster, struct batch *batch)
{
	struct appends *appends = &cluster->appends;
	if (!level_lacks(cluster, batch->level))
		return false;
	if (appends->raising)
		return true;
	appends->raising = true;
	appends->raise = (struct service_command){.kind = SERVICE_END, .cb = raised, .arg = cluster};
	if (batch->overtaken == BATCH_IN_TIME) {
		appends->raise.kind = SERVICE_RAISE;
		appends->raise.level = batch->level;
	} else {
		batch->overtaken = BATCH_ASKING;
	}
	request_add(cluster, &appends->raise, cluster->deadline_ms);
	return true;
}
