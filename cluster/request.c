/* What is asked of the leader besides appends: the end of the log, control commands, changes of the members. A member
 * keeps its users' commands until they are answered, and asks the leader, and the next leader, again: all but handing
 * leadership over may be done twice without harm. A command keeps its number, by which one leader carries it out only once. */
#include "cluster/state.h"

#include <errno.h>
#include <string.h>

static struct cluster *of(struct service *service)
{
	return (struct cluster *)service;
}

/* ---- This member's users ---- */

int command_op(struct service *service, struct service_command *command)
{
	struct cluster *cluster = of(service);
	if (!cluster->started || cluster->stopping || cluster->failure != 0)
		return -ESHUTDOWN;
	if (cluster->members.removed)
		return join_refuse(cluster);
	if (cluster->requests.command_count >= COMMANDS_MAX)
		return -EAGAIN;
	if (command->log != SERVICE_DEFAULT_LOG && !service_command_row(command->kind)->read_only &&
	    catalog_row(&cluster->logs.served, command->log) == NULL)
		return served_absence(cluster, command->log);
	command->token = command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_CREATE_READER
	                         ? cluster->host->random(cluster->host)
	                         : 0;
	if (command->kind == SERVICE_MOVE_READER) /* whether it is forward */
		command->token = service_moves_forward(service, command);
	request_add(cluster, command, cluster->deadline_ms);
	if (groups_decides(command))
		groups_add(cluster, command);
	return SERVICE_PENDING;
}

void request_add(struct cluster *cluster, struct service_command *command, uint32_t deadline_ms)
{
	command->deadline = cluster_now(cluster) + deadline_ms;
	command->number = 0;
	command->entry = 0;
	command->sent = false;
	command->wait = cluster->election_ms;
	command->next = cluster->requests.commands;
	cluster->requests.commands = command;
	cluster->requests.command_count++;
	cluster->host->wake_soon(cluster->host);
}

static void answer_command(struct cluster *cluster, struct service_command **at, int status, uint64_t value)
{
	struct service_command *command = *at;
	*at = command->next;
	cluster->requests.command_count--;
	command->status = status;
	command->value = value;
	command_finish(cluster, command);
	command->cb(command, command->arg);
}

/* The leader has decided; the answer is given once this member has got there too. */
static bool decide_command(struct cluster *cluster, const struct message_result *result)
{
	for (struct service_command **at = &cluster->requests.commands; *at != NULL; at = &(*at)->next) {
		struct service_command *command = *at;
		if (command->number != result->number || command->number == 0 || command->entry != 0)
			continue;
		if (result->entry > cluster->applied.entry && !cluster_detached(cluster)) {
			command->sent = true;
			command->entry = result->entry;
			command->status = result->status;
			command->value = result->value;
			cluster->host->wake_soon(cluster->host);
		} else {
			answer_command(cluster, at, result->status, result->value);
		}
		return true;
	}
	return false;
}

static void answer_applied(struct cluster *cluster)
{
	struct service_command **at = &cluster->requests.commands;
	while (*at != NULL) {
		struct service_command *command = *at;
		if (command->entry != 0 && (command->entry <= cluster->applied.entry || cluster_detached(cluster))) {
			answer_command(cluster, at, command->status, command->value);
			/* The callback may have given another one. */
			at = &cluster->requests.commands;
		} else {
			at = &command->next;
		}
	}
}

static enum message_change change_of(const struct service_command *command)
{
	static const enum message_change changes[] = {
		[SERVICE_VOTER] = CHANGE_VOTER, [SERVICE_STANDBY] = CHANGE_STANDBY, [SERVICE_SPARE] = CHANGE_SPARE};
	if (command->kind == SERVICE_REMOVE)
		return CHANGE_REMOVE;
	return command->kind == SERVICE_TRANSFER ? CHANGE_TRANSFER : changes[command->role];
}

static void make_message(struct cluster *cluster, const struct service_command *command, struct message *message,
                         unsigned char code[CONTROL_SIZE_MAX])
{
	const struct service_command_row *row = service_command_row(command->kind);
	struct control control;
	*message = (struct message){.term = cluster->members.spare ? cluster->members.spare_term
	                                                           : core_term(cluster->core),
	                            .from = cluster->identity.id};
	message->request = (struct message_request){
		.number = command->number, .member = command->member, .expected = MESSAGE_ANYWHERE};
	if (row->read_only && command->kind != SERVICE_FIND_HOLDERS) {
		message->type = MESSAGE_END;
	} else if (row->subject == SERVICE_OF_MEMBER) {
		message->type = MESSAGE_CHANGE;
		message->request.change = change_of(command);
	} else {
		command_control(command, &control);
		message->type = MESSAGE_CONTROL;
		message->size = control_encode(&control, code);
		message->data = code;
		message->request.sequence = command->kind == SERVICE_MOVE_READER && command->on;
	}
}

/* ---- Asking ---- */

uint64_t request_number(struct cluster *cluster)
{
	return ++cluster->requests.number;
}

/* The answer tells of a commit before the next heartbeat does. */
static void learn_commit(struct cluster *cluster, const struct message_result *result)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (result->status == 0 && result->entry > cluster->commit && result->entry <= tail.entry &&
	    result->entry_term != 0 && log_term(cluster->log, result->entry) == result->entry_term)
		cluster->commit = result->entry;
}

void request_result(struct cluster *cluster, const struct message_result *result)
{
	learn_commit(cluster, result);
	/* Without a number it only announces the commit. */
	if (result->number == 0 || refresh_result(cluster, result))
		return;
	if (!join_result(cluster, result) && !probation_result(cluster, result) && !forward_result(cluster, result))
		decide_command(cluster, result);
}

static void send_commands(struct cluster *cluster)
{
	unsigned char code[CONTROL_SIZE_MAX];
	struct message message;
	bool here = cluster_ready(cluster);
	if (!here && (cluster->leader == 0 || cluster->leader == cluster->identity.id || !writer_vote_saved(cluster)))
		return;
	for (struct service_command *command = cluster->requests.commands; command != NULL; command = command->next) {
		if (command->sent)
			continue;
		command->sent = true;
		command->again = cluster_now(cluster) + command->wait;
		command->wait = (uint64_t)2 * cluster->election_ms;
		if (command->number == 0 || MUTANT(COMMAND_RENUMBERED))
			command->number = request_number(cluster);
		make_message(cluster, command, &message, code);
		if (!here) {
			peer_send(cluster, cluster->leader, &message);
			continue;
		}
		promise_take(cluster, 0, &message);
		/* It may have been answered, and its neighbours with it: the rest is for the next turn. */
		cluster->host->wake_soon(cluster->host);
		return;
	}
}

void request_advance(struct cluster *cluster)
{
	promise_keep(cluster);
	answer_applied(cluster);
	hold_advance(cluster);
	groups_advance(cluster);
	forward_open_session(cluster);
	send_commands(cluster);
	refresh_advance(cluster);
}

void request_repeat(struct cluster *cluster, uint64_t now_ms)
{
	for (struct service_command *command = cluster->requests.commands; command != NULL; command = command->next) {
		if (command->entry != 0 || !service_command_row(command->kind)->repeatable || now_ms < command->again)
			continue;
		if (command->kind == SERVICE_MOVE_READER && command->sent && command->token != 0)
			command->on = true;
		command->sent = false;
		if (now_ms == UINT64_MAX)
			command->wait = cluster->election_ms;
	}
}

void request_leader_changed(struct cluster *cluster, bool led)
{
	if (led)
		promise_resign(cluster);
	request_repeat(cluster, UINT64_MAX);
}

void request_expire(struct cluster *cluster, uint64_t now_ms)
{
	struct service_command **at = &cluster->requests.commands;
	while (*at != NULL) {
		struct service_command *command = *at;
		if (now_ms < command->deadline) {
			at = &command->next;
			continue;
		}
		bool harmless = command->number == 0 || service_command_row(command->kind)->read_only;
		answer_command(cluster, at, harmless ? -EHOSTUNREACH : -ETIMEDOUT, 0);
		at = &cluster->requests.commands;
	}
}

void request_fail(struct cluster *cluster, int status)
{
	while (cluster->requests.commands != NULL)
		answer_command(cluster, &cluster->requests.commands, status, 0);
	promise_finish(cluster);
}

bool request_idle(const struct cluster *cluster)
{
	return cluster->requests.commands == NULL;
}
