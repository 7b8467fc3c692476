/* command: the methods of clog.v1.Clog that are service_command. */
#include "net/rpc/private.h"

#include "base/error/error.h"
#include "net/rpc/list.h"
#include "proto/clog.pb-c.h"
#include "service/queue.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct command {
	struct service_command command;
	char key[SERVICE_LOG_NAME_SIZE + 1]; /* or a new reader's name, with room for one that is too long */
	void *setting;
	bool only_asks; /* it changes nothing */
	bool exist_ok;
	bool short_names; /* the client knows no others */
	bool waits;     /* the service has it */
};

/* ---- Answers ---- */

static const char *sentence(const struct call *call, int error)
{
	const struct command *command = call->state;
	const struct service_command *asked = &command->command;
	const char *const reason = service_member_reason(asked->kind, error);
	if (reason != NULL)
		return reason;
	switch (error) {
	case -EINVAL:
		return asked->kind == SERVICE_TRIM ? "that is past the end of the log" : "the command is malformed";
	case -ENOSPC:
		return service_full_sentence(call->rpc->service, asked);
	default:
		return status_sentence(error);
	}
}

static void fail(struct call *call, int error)
{
	const struct command *command = call->state;
	if (!command->only_asks)
		call->outcome = service_unknown(error) ? "unknown" : "refused";
	call->error = error;
	char text[SERVICE_REASON_SIZE];
	const char *reason = service_reason(call->rpc->service, error);
	if (reason == NULL)
		reason = service_log_reason(call->rpc->service, &command->command, error, text);
	call_finish(call, error == -ENOENT ? STATUS_NOT_FOUND : status_of(error),
	            reason != NULL ? reason : sentence(call, error));
}

static void give(struct call *call, const struct service_command *asked)
{
	Clog__V1__CommandResponse response = CLOG__V1__COMMAND_RESPONSE__INIT;
	Clog__V1__OpenSessionResponse session = CLOG__V1__OPEN_SESSION_RESPONSE__INIT;
	Clog__V1__LogInfo info;
	struct service_state state;
	struct service_log log;
	const bool of_readers = service_command_has_readers(service_command_row(asked->kind));
	const uint32_t id = asked->name != NULL && !of_readers ? (uint32_t)asked->value : asked->log;
	if (call->log.name[0] != '\0' && service_log(call->rpc->service, id, &log) == 0) {
		list_describe(&log, &info);
		response.log = &info;
	}
	service_state(call->rpc->service, &state);
	response.logs_entry = state.logs_entry;
	response.existed = asked->status == -EEXIST;
	response.value = session.session = asked->value;
	response.commit = state.commit;
	if (of_readers &&
	    list_readers(&call->caller, asked, !((struct command *)call->state)->short_names, &response) != 0)
		fail(call, -ECONNABORTED);
	if ((asked->kind == SERVICE_FIND_HOLDERS ? list_holders : list_marks)(asked, &response) != 0)
		fail(call, -ENOMEM);
	call_reply(call, call->method == &command_session ? &session.base : &response.base);
	call_finish(call, STATUS_OK, NULL);
	free(response.readers);
	free(response.holders);
	free(response.marks);
}

static void on_answered(struct service_command *asked, void *arg)
{
	struct call *call = arg;
	struct command *command = call->state;
	struct service_log log;
	command->waits = false;
	if (asked->status != -EEXIST || !command->exist_ok)
		gate_record(&call->caller, asked, asked->status, NULL);
	/* The readers that damage has left are worth a backup. */
	if (asked->kind == SERVICE_FIND_READERS && asked->status == -EUCLEAN &&
	    service_log(call->rpc->service, asked->log, &log) == 0) {
		asked->status = 0;
		asked->value = log.next_offset;
	}
	if (!call->done && asked->status != 0 && !(asked->status == -EEXIST && command->exist_ok))
		fail(call, asked->status);
	else if (!call->done)
		give(call, asked);
	call_release(call);
}

static void ask(struct call *call)
{
	struct command *command = call->state;
	if (!allow_verdict(call, gate_judge(&call->caller, &command->command)))
		return;
	int rc = service_command(call->rpc->service, &command->command, on_answered, call);
	if (rc < 0) {
		gate_record(&call->caller, &command->command, rc, NULL);
		fail(call, rc);
		return;
	}
	command->waits = true;
	call_keep(call);
}

/* ---- The methods ---- */

/* Takes the kind from the method, where that has a row. */
static int begin(struct call *call)
{
	struct command *command = call->state = calloc(1, sizeof *command);
	for (enum service_command_kind kind = 0; command != NULL && kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *row = service_command_row(kind);
		if (row->method != NULL && strcmp(row->method, call->method->path) == 0) {
			command->command.kind = kind;
			command->only_asks = row->read_only;
		}
	}
	return command == NULL ? -ENOMEM : 0;
}

/* Takes a setting, which is kept until the service has answered. -EINVAL, -EMSGSIZE, -ENOMEM; and then the call is done. */
static int take_setting(struct call *call, const Clog__V1__CommandRequest *request)
{
	struct command *command = call->state;
	const size_t key_size = strlen(request->key), size = request->setting.len;
	if (key_size >= SERVICE_KEY_SIZE) {
		call_refuse(call, -EINVAL, "a key has at most 95 bytes");
		return -EINVAL;
	}
	if (size > SERVICE_VALUE_SIZE_MAX) {
		call_refuse(call, -EMSGSIZE, "a setting has at most 32768 bytes");
		return -EMSGSIZE;
	}
	const struct auth_setting setting = {request->key, request->setting.data, size};
	struct clog_error err = {0};
	int rc = auth_setting_check(&setting, &err);
	if (rc != 0) {
		call_refuse(call, rc, err.text);
		return rc;
	}
	command->command.force = request->force;
	memcpy(command->key, request->key, key_size);
	command->command.key = command->key;
	if (size == 0)
		return 0;
	command->setting = malloc(size);
	if (command->setting == NULL) {
		call_fail(call, -ENOMEM);
		return -ENOMEM;
	}
	memcpy(command->setting, request->setting.data, size);
	if (strcmp(request->key, AUTH_ACL_KEY) == 0)
		auth_acl_clean(command->setting, size);
	command->command.setting = command->setting;
	command->command.setting_size = size;
	return 0;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__CommandRequest *request = arena_unpack(&call->rpc->arena,
	                                                       &clog__v1__command_request__descriptor, data, size);
	if (request == NULL) {
		call_refuse(call, -EINVAL, "this is no CommandRequest");
		return true;
	}
	const struct service_command_row *row = request->kind < SERVICE_COMMAND_KINDS
	                                                ? service_command_row(request->kind)
	                                                : NULL;
	if (row == NULL || row->method != NULL || row->right == SERVICE_RIGHT_NOBODY) {
		call_refuse(call, -EINVAL, "there is no such command");
		return true;
	}
	command->only_asks = row->read_only;
	if (service_command_has_log(row) && !lookup_log(call, request->log, request->log_id))
		return false;
	if (!allow_action(call, gate_action(request->kind)))
		return true;
	if (request->role > SERVICE_SPARE) {
		call_refuse(call, -EINVAL, "there is no such role");
		return true;
	}
	command->command.kind = (enum service_command_kind)request->kind;
	command->command.log = call->log.id;
	command->command.offset = request->offset;
	command->command.bytes = request->bytes;
	command->command.time_ns = request->time_ns;
	command->command.member = request->member;
	command->command.role = (enum service_role)request->role;
	if (take_setting(call, request) == 0)
		ask(call);
	return true;
}

static bool open_session(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__OpenSessionRequest *request = arena_unpack(
		&call->rpc->arena, &clog__v1__open_session_request__descriptor, data, size);
	if (request == NULL) {
		call_refuse(call, -EINVAL, "this is no OpenSessionRequest");
		return true;
	}
	if (request->key == 0) {
		call_refuse(call, -EINVAL, "the key of a session is any number but 0");
		return true;
	}
	command->command.session_key = request->key;
	ask(call);
	return true;
}

static bool about_log(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__LogRequest *request = arena_unpack(&call->rpc->arena, &clog__v1__log_request__descriptor, data,
	                                                   size);
	if (request == NULL) {
		call_refuse(call, -EINVAL, "this is no LogRequest");
		return true;
	}
	if (service_command_has_log(service_command_row(command->command.kind))) {
		if (!lookup_log(call, request->log, request->log_id))
			return false;
		command->command.log = call->log.id;
		command->command.on = call->method == &command_parts && request->whole_parts;
	} else {
		if (!lookup_name(call, request->log))
			return true;
		command->command.name = call->log.name;
		command->exist_ok = request->exist_ok;
	}
	ask(call);
	return true;
}

/* False: the call is finished. */
static bool take_delivery(struct call *call, const Clog__V1__Delivery *given, struct service_delivery *delivery)
{
	*delivery = (struct service_delivery){.in_flight = given->in_flight,
	                                      .attempts = given->attempts,
	                                      .dead_letter = given->dead_letter_id,
	                                      .timeout_ns = given->timeout_ns};
	const bool named = given->dead_letter[0] != '\0';
	if ((given->attempts != 0) != (named || given->dead_letter_id != 0)) {
		call_refuse(call, -EINVAL, "attempts and dead_letter must be set together");
		return false;
	}
	return !named ||
	       allow_verdict(call, gate_dead_letter(&call->caller, given->dead_letter, &delivery->dead_letter));
}

/* Fills in a command about one reader, or a flag. False as for lookup_log. */
static bool take_change(struct call *call, const Clog__V1__ReaderRequest *request)
{
	struct command *command = call->state;
	struct service_command *asked = &command->command;
	struct service_reader reader;
	if (!lookup_synced(call))
		return false;
	if (asked->kind == SERVICE_CREATE_READER) {
		snprintf(command->key, sizeof command->key, "%s", request->reader); /* if cut, it is still too long */
		asked->name = command->key;
		asked->offset = request->offset;
		command->exist_ok = request->exist_ok;
		return true;
	}
	asked->on = call->method == &command_flag || asked->kind == SERVICE_MOVE_READER
	                    ? request->on
	                    : asked->kind == SERVICE_KEEP_READER && request->keep;
	if (service_command_row(asked->kind)->subject == SERVICE_OF_LOG)
		return true;
	if (!lookup_reader(call, request->reader, request->reader_id, &reader))
		return false;
	asked->reader = reader.id;
	asked->offset = asked->kind == SERVICE_MOVE_READER ? request->offset : 0;
	if (asked->kind == SERVICE_DELIVERY && request->delivery != NULL)
		return take_delivery(call, request->delivery, &asked->delivery);
	if (asked->kind == SERVICE_FIND_HOLDERS) {
		asked->holders = malloc(SERVICE_HOLDERS_MAX * sizeof *asked->holders);
		if (asked->holders == NULL)
			call_fail(call, -ENOMEM);
	}
	return !call->done;
}

static bool about_reader(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__ReaderRequest *request = arena_unpack(&call->rpc->arena, &clog__v1__reader_request__descriptor,
	                                                      data, size);
	if (request == NULL) {
		call_refuse(call, -EINVAL, "this is no ReaderRequest");
		return true;
	}
	const enum service_subject subject = request->reader[0] != '\0' || request->reader_id != 0 ? SERVICE_OF_READER
	                                                                                           : SERVICE_OF_LOG;
	if (call->method == &command_flag && !service_flag_find(subject, request->flag, &command->command.kind)) {
		call_refuse(call, -EINVAL, "there is no such flag");
		return true;
	}
	if (!lookup_log(call, request->log, request->log_id))
		return false;
	command->command.log = call->log.id;
	if (!allow_action(call, gate_action(command->command.kind)))
		return true;
	if (command->command.kind != SERVICE_FIND_READERS && !take_change(call, request))
		return false;
	command->short_names = command->command.kind == SERVICE_FIND_READERS && request->exist_ok &&
	                       !request->long_names;
	if (command->command.kind == SERVICE_FIND_READERS && request->with_marks) {
		command->command.marks = malloc(SERVICE_ALL_MARKS_MAX * sizeof *command->command.marks);
		if (command->command.marks == NULL) {
			call_fail(call, -ENOMEM);
			return true;
		}
	}
	ask(call);
	return true;
}

/* Of a command that is under way nobody knows what becomes of it. */
static void stop(struct call *call)
{
	const struct command *command = call->state;
	if (call->status == STATUS_OK || call->outcome != NULL || (command != NULL && command->only_asks))
		return;
	call->outcome = command != NULL && command->waits ? "unknown" : "refused";
}

static void finish(struct call *call)
{
	struct command *command = call->state;
	if (command == NULL)
		return;
	free(command->setting);
	free(command->command.holders);
	free(command->command.marks);
	free(command);
}

#define COMMAND(name, take)                                                                                            \
	.path = "/clog.v1.Clog/" name, .begin = begin, .message = (take), .stop = stop, .finish = finish

const struct method command_any = {COMMAND("Command", message), .leave = METHOD_ANY};
const struct method command_on = {COMMAND("CommandOn", message), .leave = METHOD_ANY};
const struct method command_session = {COMMAND("OpenSession", open_session), .leave = METHOD_LOG,
                                       .action = AUTH_PRODUCE};
const struct method command_create = {COMMAND("CreateLog", about_log), .leave = METHOD_LOG, .action = AUTH_ADMIN};
const struct method command_remove = {COMMAND("RemoveLog", about_log), .leave = METHOD_LOG, .action = AUTH_ADMIN};
const struct method command_find = {COMMAND("FindLog", about_log), .leave = METHOD_ANY};
const struct method command_parts = {COMMAND("SetWholeParts", about_log), .leave = METHOD_LOG, .action = AUTH_ADMIN};
const struct method command_readers = {COMMAND("ListReaders", about_reader), .leave = METHOD_LOG,
                                       .action = AUTH_CONSUME};
const struct method command_create_reader = {COMMAND("CreateReader", about_reader), .leave = METHOD_ANY};
const struct method command_remove_reader = {COMMAND("RemoveReader", about_reader), .leave = METHOD_ANY};
const struct method command_move_reader = {COMMAND("MoveReader", about_reader), .leave = METHOD_ANY};
const struct method command_keep_reader = {COMMAND("KeepReader", about_reader), .leave = METHOD_ANY};
const struct method command_flag = {COMMAND("SetFlag", about_reader), .leave = METHOD_ANY};
const struct method command_delivery = {COMMAND("SetDelivery", about_reader), .leave = METHOD_ANY};
const struct method command_holders = {COMMAND("ListHolders", about_reader), .leave = METHOD_LOG,
                                       .action = AUTH_CONSUME};
