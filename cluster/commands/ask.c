/* Sends the commands of this member's users to the leader, and answers them (core/request.h). */
#include "cluster/state.h"

#include "base/state/state.h"

#include <errno.h>

/* ---- This member's users ---- */

void ask_init(struct cluster *cluster)
{
	cluster->requests.pool.rule = (struct pool_rule){"commands",
	                                                 "too many commands in progress at this member (at most 1,024)",
	                                                 -EAGAIN, POOL_SIZES(COMMANDS_MAX)};
}

/* A backup needs the commands that only read. A fence is one, but promises that a lock is held. */
static bool is_open_to_stray(const struct service_command *command)
{
	return command->kind == SERVICE_OVERRIDE ||
	       (service_command_row(command->kind)->read_only && command->kind != SERVICE_FENCE);
}

int ask_op(struct service *service, struct service_command *command)
{
	struct cluster *cluster = (struct cluster *)service;
	if (!cluster->started || cluster->stopping || cluster->failure != 0)
		return -ESHUTDOWN;
	if (cluster->members.removed)
		return join_refuse(cluster);
	if (service_is_stray(service) && !is_open_to_stray(command))
		return -ESHUTDOWN;
	if (!pool_allows(&cluster->requests.pool, &command->user, 1))
		return pool_refuse(&cluster->requests.pool, &command->user);
	if (command->log != SERVICE_DEFAULT_LOG && !service_command_row(command->kind)->read_only &&
	    catalog_offered(&cluster->logs.served, command->log) == NULL)
		return served_absence(cluster, command->log);
	const bool redrives = command->kind == SERVICE_REDRIVE;
	const int rc = redrives ? service_redrive_source(service, command, &command->redrive->from) : 0;
	if (rc != 0)
		return rc;
	if (change_begin(cluster, command) != 0)
		return -EINVAL;
	if (command->kind == SERVICE_SET && command->set.level <= catalog_level(&cluster->logs.served))
		command->set.level = 0;
	request_add(cluster, command, cluster->deadline_ms);
	pool_force(&cluster->requests.pool, &command->user, &command->transit.charge, 1);
	if (request_is_local(command))
		groups_add(cluster, command);
	return SERVICE_PENDING;
}

/* Takes a command out of the list and calls its callback, which may give other commands. */
static void answer(struct cluster *cluster, struct service_command *command, int status, uint64_t value)
{
	struct service_command **at = &cluster->requests.commands;
	request_move(cluster, command, COMMAND_ANSWERED);
	while (*at != command)
		at = &(*at)->transit.next;
	*at = command->transit.next;
	cluster->requests.command_count--;
	/* That was only the raise. It is a request of its own, because an older leader would store any setting. */
	if (status == 0 && command->kind == SERVICE_SET && command->set.level != 0) {
		const uint64_t deadline_ms = command->transit.deadline_ms;
		const struct pool_charge charge = command->transit.charge;
		command->set.level = 0;
		request_add(cluster, command, 0);
		command->transit.charge = charge;
		command->transit.deadline_ms = deadline_ms;
		return;
	}
	pool_release(&command->transit.charge);
	command->status = status;
	command->value = value;
	effect_finish(cluster, command);
	command_finish(cluster, command);
	change_finish(cluster, command);
	if (command->kind == SERVICE_CHECK_COMPACTION && status == 0)
		leftover_answer(cluster, command);
	service_command_report(&cluster->service, command);
	command->cb(command, command->arg);
}

/* A result may come late or twice. Only the first one for a command counts. */
static void take_result(struct cluster *cluster, const struct message_result *result)
{
	struct service_command *command = request_find(cluster, result->number);
	if (command == NULL || command->transit.state == COMMAND_DECIDED)
		return;
	const bool surveys = survey_is_pending(command) && result->status == 0 && result->entry != 0;
	int status = result->status;
	if (request_has_reached(cluster, result->entry) ? !surveys : stranded_skips_wait(cluster, command, &status)) {
		answer(cluster, command, status, result->value);
		return;
	}
	command->status = result->status;
	command->value = result->value;
	command->transit.entry = result->entry;
	request_move(cluster, command, COMMAND_DECIDED);
	cluster->host->wake_soon(cluster->host);
}

static void answer_applied(struct cluster *cluster)
{
	for (struct service_command *command = cluster->requests.commands; command != NULL;) {
		const struct service_transit *transit = &command->transit;
		const bool due = transit->state == COMMAND_DECIDED && request_has_reached(cluster, transit->entry) &&
		                 !survey_is_pending(command);
		if (due)
			answer(cluster, command, command->status, command->value);
		command = due ? cluster->requests.commands : transit->next;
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

/* Whether the leader answers it with rows from its memory. */
static bool lists(const struct service_command *command)
{
	return command->kind == SERVICE_FIND_HOLDERS || command->kind == SERVICE_FIND_FAILING ||
	       command->kind == SERVICE_FIND_WAITING || command->kind == SERVICE_FIND_LOCKS;
}

static void make_message(struct cluster *cluster, const struct service_command *command, bool again,
                         struct message *message, unsigned char code[CONTROL_SIZE_MAX])
{
	const struct service_command_row *row = service_command_row(command->kind);
	*message = (struct message){.term = cluster->members.spare ? cluster->members.spare_term
	                                                           : core_term(cluster->core),
	                            .from = cluster->identity.id};
	message->request = (struct message_request){
		.number = command->transit.number, .member = command->member, .expected = MESSAGE_ANYWHERE};
	if (row->read_only && !lists(command) && command->kind != SERVICE_FENCE) {
		message->type = MESSAGE_END;
		echo_vouch(cluster, message);
	} else if (row->subject == SERVICE_OF_MEMBER) {
		message->type = MESSAGE_CHANGE;
		message->request.change = change_of(command);
	} else {
		const struct control control = command_control(command);
		message->type = MESSAGE_CONTROL;
		message->size = control_encode(&control, code);
		message->data = code;
		change_ask(command, &message->request);
		/* The first try of a forward move may have had effect, so a later one must not take the reader back. */
		if (command->kind == SERVICE_MOVE_READER)
			message->request.sequence = command->only_forward || (again && command->transit.forward);
		if (command->kind == SERVICE_FIND_LOCKS)
			message->request.sequence = LOCKS_WITH_MACHINES;
	}
}

/* ---- Asking ---- */

/* A result reports a commit before the next heartbeat does. */
static void learn_commit(struct cluster *cluster, const struct message_result *result)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (result->status == 0 && result->entry > cluster->commit && result->entry <= tail.entry &&
	    result->entry_term != 0 && log_term(cluster->log, result->entry) == result->entry_term)
		cluster->commit = result->entry;
}

bool ask_is_overtaken(const struct cluster *cluster, const struct message *message)
{
	const struct service_command *command = request_find(cluster, message->result.number);
	return command != NULL && message->result.status != 0 && command->transit.repeated &&
	       command->transit.asked != message->from;
}

void ask_result(struct cluster *cluster, const struct message_result *result)
{
	learn_commit(cluster, result);
	/* Without a number it only announces the commit. */
	if (result->number == 0 || refresh_result(cluster, result))
		return;
	if (!join_result(cluster, result) && !probation_result(cluster, result) && !forward_result(cluster, result))
		take_result(cluster, result);
}

void ask_take_rows(struct cluster *cluster, const struct message *message)
{
	if (holders_result(cluster, message) && lock_list_result(cluster, message))
		ask_result(cluster, &message->result);
}

static void open_session(struct cluster *cluster)
{
	unsigned char code[CONTROL_SIZE];
	struct message message;
	if (!forward_wants_session(cluster, &message, code))
		return;
	if (cluster_leads(cluster))
		promise_take(cluster, 0, &message);
	else
		peer_send(cluster, cluster->leader, &message);
}

static void send_commands(struct cluster *cluster)
{
	unsigned char code[CONTROL_SIZE_MAX];
	struct message message;
	bool here = cluster_ready(cluster);
	if (!here && (cluster->leader == 0 || cluster->leader == cluster->identity.id || !writer_vote_saved(cluster)))
		return;
	const uint64_t leader = here ? cluster->identity.id : cluster->leader;
	for (struct service_command *command = cluster->requests.commands; command; command = command->transit.next) {
		struct service_transit *transit = &command->transit;
		const bool again = transit->state == COMMAND_OVERDUE;
		if ((transit->state != COMMAND_UNSENT && !again) || command->kind == SERVICE_OVERRIDE)
			continue;
		/* A break is sent only once. A leader that is not ready refuses it, or drops it in version 0.6.0. */
		if (command->kind == SERVICE_BREAK_LOCKS && !here && queues_await_leader(cluster))
			continue;
		request_move(cluster, command, COMMAND_SENT);
		transit->repeated = again;
		transit->leaders += transit->asked != leader;
		transit->asked = leader;
		transit->resend_ms = cluster_now(cluster) + transit->resend_wait_ms;
		transit->resend_wait_ms = (uint64_t)2 * cluster->election_ms;
		make_message(cluster, command, again, &message, code);
		if (!here) {
			peer_send(cluster, cluster->leader, &message);
			continue;
		}
		promise_take(cluster, 0, &message);
		/* That may have answered this command and its neighbours, so the others wait for the next turn. */
		cluster->host->wake_soon(cluster->host);
		return;
	}
}

/* An override concerns only this member, and needs no leader. */
static void answer_overrides(struct cluster *cluster)
{
	for (struct service_command *command = cluster->requests.commands; command != NULL;) {
		if (command->kind != SERVICE_OVERRIDE) {
			command = command->transit.next;
			continue;
		}
		uint64_t other;
		const int rc = stray_override(cluster, &other);
		if (cluster->failure != 0)
			return;
		answer(cluster, command, rc, other);
		command = cluster->requests.commands;
	}
}

void ask_advance(struct cluster *cluster)
{
	answer_overrides(cluster);
	if (cluster->failure != 0)
		return;
	promise_keep(cluster);
	survey_advance(cluster);
	answer_applied(cluster);
	hold_advance(cluster);
	if (groups_advance(cluster))
		ask_expire(cluster, 0);
	open_session(cluster);
	send_commands(cluster);
	refresh_advance(cluster);
}

void ask_repeat(struct cluster *cluster, uint64_t now_ms)
{
	for (struct service_command *command = cluster->requests.commands; command; command = command->transit.next) {
		struct service_transit *transit = &command->transit;
		if (transit->state == COMMAND_SENT && now_ms >= transit->resend_ms &&
		    !service_command_row(command->kind)->once)
			request_move(cluster, command, COMMAND_OVERDUE);
		if (now_ms == UINT64_MAX) /* a new leader */
			transit->resend_wait_ms = cluster->election_ms;
	}
}

void ask_leader_changed(struct cluster *cluster, bool led)
{
	if (led)
		promise_resign(cluster);
	ask_repeat(cluster, UINT64_MAX);
}

void ask_expire(struct cluster *cluster, uint64_t now_ms)
{
	for (struct service_command *command = cluster->requests.commands; command != NULL;) {
		const bool due = now_ms >= command->transit.deadline_ms;
		const bool refused = STATE_IN(command->transit.state, STATE(COMMAND_UNSENT) | STATE(COMMAND_LOCAL)) ||
		                     service_command_row(command->kind)->read_only;
		if (due)
			answer(cluster, command, refused ? -EHOSTUNREACH : -ETIMEDOUT, 0);
		command = due ? cluster->requests.commands : command->transit.next;
	}
}

void ask_fail(struct cluster *cluster, int status)
{
	while (cluster->requests.commands != NULL)
		answer(cluster, cluster->requests.commands, status, 0);
	promise_finish(cluster);
}
