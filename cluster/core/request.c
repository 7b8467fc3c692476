#include "cluster/state.h"

#include "base/state/state.h"

#include <stdlib.h>

/* ---- This member's commands ---- */

#define HERE (STATE(COMMAND_LOCAL) | STATE(COMMAND_PROPOSED))
#define RESULT (STATE(COMMAND_DECIDED) | STATE(COMMAND_ANSWERED))

static const uint32_t moves[COMMAND_STATES] = {
	[COMMAND_UNSENT] = STATE(COMMAND_SENT) | STATE(COMMAND_LOCAL) | STATE(COMMAND_ANSWERED),
	[COMMAND_SENT] = STATE(COMMAND_OVERDUE) | RESULT,
	[COMMAND_OVERDUE] = STATE(COMMAND_SENT) | RESULT,
	[COMMAND_LOCAL] = STATE(COMMAND_PROPOSED) | STATE(COMMAND_ANSWERED),
	[COMMAND_PROPOSED] = RESULT,
	[COMMAND_DECIDED] = STATE(COMMAND_ANSWERED),
};

bool request_is_local(const struct service_command *command)
{
	return command->kind == SERVICE_COMMIT || command->kind == SERVICE_ROSTERS;
}

void request_move(struct cluster *cluster, struct service_command *command, enum command_state next)
{
	struct service_transit *transit = &command->transit;
	assert(cluster->requests.command_count > 0);
	assert((transit->number == 0) == (transit->state == COMMAND_UNSENT || transit->state == COMMAND_LOCAL));
	STATE_MOVE(moves, transit->state, next);
	if ((next == COMMAND_SENT || next == COMMAND_PROPOSED) && (transit->number == 0 || MUTANT(COMMAND_RENUMBERED)))
		transit->number = request_number(cluster);
	assert(next == COMMAND_ANSWERED || (transit->entry != 0) == (next == COMMAND_DECIDED));
	assert(next != COMMAND_OVERDUE || !service_command_row(command->kind)->once);
	assert(STATE_IN(next, RESULT) || request_is_local(command) == STATE_IN(next, HERE));
}

void request_add(struct cluster *cluster, struct service_command *command, uint32_t deadline_ms)
{
	const bool creates = command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_CREATE_READER;
	command->transit = (struct service_transit){.state = COMMAND_UNSENT,
	                                            .forward = command->kind == SERVICE_MOVE_READER &&
	                                                       service_moves_forward(&cluster->service, command),
	                                            .token = creates ? cluster->host->random(cluster->host) : 0,
	                                            .deadline_ms = cluster_now(cluster) + deadline_ms,
	                                            .resend_wait_ms = cluster->election_ms};
	/* Oldest first: a leader starts one command in each turn, so new ones could starve an old one. */
	struct service_command **end = &cluster->requests.commands;
	while (*end != NULL)
		end = &(*end)->transit.next;
	*end = command;
	cluster->requests.command_count++;
	cluster->host->wake_soon(cluster->host);
}

struct service_command *request_find(const struct cluster *cluster, uint64_t number)
{
	struct service_command *command = number != 0 ? cluster->requests.commands : NULL;
	while (command != NULL && command->transit.number != number)
		command = command->transit.next;
	return command;
}

bool request_has_reached(const struct cluster *cluster, uint64_t entry)
{
	return entry <= cluster->applied.entry || cluster_detached(cluster);
}

uint64_t request_number(struct cluster *cluster)
{
	return ++cluster->requests.number;
}

bool request_is_of_this_run(const struct cluster *cluster, uint64_t number)
{
	return number > cluster->start << 32 && number <= cluster->requests.number;
}

bool request_idle(const struct cluster *cluster)
{
	return cluster->requests.commands == NULL;
}

/* ---- The requests that the leader has accepted ---- */

bool request_keep(struct cluster *cluster, struct request **list, const struct request *given)
{
	struct request *request = cluster->requests.count < REQUESTS_MAX ? malloc(sizeof *request) : NULL;
	if (request == NULL)
		return false;
	*request = *given;
	request->next = *list;
	*list = request;
	cluster->requests.count++;
	return true;
}

void request_drop(struct cluster *cluster, struct request **list)
{
	struct request *request = *list;
	*list = request->next;
	cluster->requests.count--;
	free(request);
}

void request_promise(struct cluster *cluster, const struct request *promised)
{
	if (request_keep(cluster, &cluster->requests.promised, promised))
		cluster->host->wake_soon(cluster->host);
}

void request_send_result(struct cluster *cluster, uint64_t member, const struct message_result *result,
                         const void *data, size_t size)
{
	struct message message = {.type = MESSAGE_RESULT,
	                          .term = core_term(cluster->core),
	                          .result = *result,
	                          .data = data,
	                          .size = size};
	if (result->status == 0)
		message.result.entry_term = log_term(cluster->log, result->entry);
	peer_send(cluster, member, &message);
}

void request_send_early(struct cluster *cluster, uint64_t member, const struct message_result *result, const void *data,
                        size_t size)
{
	/* Without entry_term it commits nothing at a member that has restarted as an older version meanwhile. */
	assert(result->entry_term == 0);
	const struct message message = {.type = MESSAGE_RESULT,
	                                .term = core_term(cluster->core),
	                                .early = true,
	                                .result = *result,
	                                .data = data,
	                                .size = size};
	peer_send(cluster, member, &message);
}

void request_reply(struct cluster *cluster, uint64_t origin, const struct message *message)
{
	if (origin != 0)
		request_send_result(cluster, origin, &message->result, message->data, message->size);
	else
		cluster->hooks->own_result(cluster, message);
}
