/* A command is sent again after an election, and the new leader judges it by the present state. So it may refuse one
 * whose first try has taken effect: a delivery's dead-letter log has gone since, or a name no longer has the token of
 * its creation. But the member that was asked applies all earlier entries before it answers, and looks for its command
 * among them. A creation's token proves success. A setting's entry may be another caller's, so its outcome is
 * unknown. */
#include "cluster/state.h"

#include <errno.h>

/* Whether the command was sent, and is of a kind that a leader may refuse on a retry although it has taken effect. */
static bool is_watched(const struct service_command *command)
{
	const enum service_command_kind kind = command->kind;
	return command->transit.number != 0 &&
	       (kind == SERVICE_CREATE_LOG || kind == SERVICE_CREATE_READER || kind == SERVICE_DELIVERY ||
	        kind == SERVICE_RETAIN || kind == SERVICE_CONFIGURE || kind == SERVICE_MOVE_READER ||
	        kind == SERVICE_SKIP || service_command_row(kind)->flag != NULL);
}

static void compare(struct service_command *command, const struct control *control)
{
	const struct control own = command_control(command);
	if (control->type != (own.type == CONTROL_RETAIN ? CONTROL_RETAIN_LOG : own.type))
		return;
	if (own.type != CONTROL_CREATE_LOG && own.type != CONTROL_CREATE_READER)
		command->transit.possible |= own.log == control->log && own.reader == control->reader &&
		                             own.flag == control->flag && own.on == control->on;
	else if (own.token == control->token)
		command->transit.created = own.type == CONTROL_CREATE_LOG ? control->log : control->reader;
}

void effect_follow(struct cluster *cluster, const struct control *control)
{
	for (struct service_command *command = cluster->requests.commands; command; command = command->transit.next) {
		if (!is_watched(command))
			continue;
		if (control != NULL)
			compare(command, control);
		else
			command->transit.possible = true;
	}
}

/* Whether the refusal says nothing about another leader's try. A leader that returns repeats its earlier answer. A full
 * one refuses at once, before this member has applied the earlier entries; but it still renews leases. */
static bool is_blind(const struct service_command *command)
{
	const uint32_t leaders = command->transit.leaders;
	return !service_command_row(command->kind)->read_only && command->kind != SERVICE_PLACES &&
	       (leaders > 2 || (leaders == 2 && command->status == -ENOSPC));
}

void effect_finish(const struct cluster *cluster, struct service_command *command)
{
	const struct service_transit *transit = &command->transit;
	const int status = command->status;
	/* -EIDRM needs no correction: the log or reader is gone, along with any effect of the first try. */
	if (!transit->repeated || status == 0 || status == -EIDRM || status == -ECONNABORTED)
		return;
	const bool is_possible = transit->possible || cluster_detached(cluster) || cluster->logs.served.lost;
	if (transit->created != 0) {
		command->status = 0;
		command->id = transit->created;
	} else if (is_blind(command) || (is_watched(command) && is_possible)) {
		command->status = -ETIMEDOUT;
	}
}
