/* command: the methods of clog.v1.Clog that are service_command. */
#include "net/rpc/methods/methods.h"

#include "base/error/error.h"
#include "net/rpc/methods/change.h"
#include "net/rpc/methods/list.h"
#include "net/rpc/methods/retries.h"
#include "net/rpc/methods/switches.h"
#include "proto/clog.pb-c.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

struct command {
	struct service_command command;
	char key[SERVICE_LOG_NAME_SIZE + 1]; /* or a new reader's name, with room for one that is too long */
	void *buffer; /* for a setting's value */
	struct service_redrive redrive;
	bool only_asks; /* it changes nothing */
	bool exist_ok;
	bool old_backup; /* the client asks for marks, and knows no pauses */
	unsigned backup_level; /* it asks for marks, and saves the settings up to this level; else 0 */
	struct retries retries; /* for such a client */
	bool short_names; /* the client knows no others */
	bool waits;     /* the service has it */
};

/* ---- Answers ---- */

static void fail(struct call *call, int error)
{
	const struct command *command = call->state;
	struct clog_error cause;
	if (!command->only_asks)
		call->outcome = service_unknown(error) ? "unknown" : "refused";
	gate_explain(&call->caller, &command->command, error, call->log.id, &cause);
	if (cause.refusal == REFUSAL_NO_RECORD_YET) /* the usual cause of ENOENT, but no command asks for a record */
		clog_error_refuse(&cause, REFUSAL_NO_SUCH_LOG);
	call_refuse_for(call, &cause);
}

static Clog__V1__RedriveProgress *describe_redrive(const struct service_redrive *redrive,
                                                   Clog__V1__RedriveProgress *info)
{
	clog__v1__redrive_progress__init(info);
	if (redrive->from == SERVICE_DEFAULT_LOG) /* its id looks like none */
		info->dead_letter = (char *)SERVICE_DEFAULT_LOG_NAME;
	info->dead_letter_id = redrive->from;
	info->offset = redrive->offset;
	info->end = redrive->end;
	info->with_unlabelled = redrive->with_unlabelled;
	info->sent = redrive->sent;
	info->foreign = redrive->foreign;
	info->unlabelled = redrive->unlabelled;
	info->damaged = redrive->damaged;
	info->outdated = redrive->outdated;
	return info;
}

static void give(struct call *call, const struct service_command *asked)
{
	Clog__V1__CommandResponse response = CLOG__V1__COMMAND_RESPONSE__INIT;
	Clog__V1__OpenSessionResponse session = CLOG__V1__OPEN_SESSION_RESPONSE__INIT;
	Clog__V1__LogInfo info;
	const char *lifted[SERVICE_CHANGE_KEYS_MAX];
	Clog__V1__RedriveProgress redrive;
	struct service_state state;
	struct service_log log;
	const bool of_readers = service_command_has_readers(service_command_row(asked->kind));
	const uint32_t id = asked->name != NULL && !of_readers ? (uint32_t)asked->id : asked->log;
	if (call->log.name[0] != '\0' && service_log(call->rpc->service, id, &log) == 0) {
		list_describe(&log, &info);
		response.log = &info;
		if (asked->kind == SERVICE_FIND_READERS && asked->marks != NULL && log.configs != NULL)
			response.configs = (ProtobufCBinaryData){strlen(log.configs), (uint8_t *)log.configs};
	}
	service_state(call->rpc->service, &state);
	response.logs_entry = state.logs_entry;
	response.existed = asked->status == -EEXIST;
	response.value = session.session = asked->value;
	response.commit = state.commit;
	response.n_lifted = service_change_keys(asked->lifted, lifted);
	response.lifted = (char **)lifted;
	if (asked->kind == SERVICE_REDRIVE)
		response.redrive = describe_redrive(asked->redrive, &redrive);
	if (of_readers &&
	    list_readers(&call->caller, asked, !((struct command *)call->state)->short_names, &response) != 0)
		fail(call, -ECONNABORTED);
	if (list_rows(asked, &response) != 0)
		fail(call, -ENOMEM);
	call_reply(call, asked->kind == SERVICE_OPEN_SESSION ? &session.base : &response.base);
	call_succeed(call);
	free(response.readers);
	free(response.holders);
	free(response.failing);
	free(response.marks);
	free(response.locks);
}

static void ask(struct call *call);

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
		asked->next_offset = log.next_offset;
	}
	const char *loss = NULL;
	if (command->backup_level != 0)
		loss = list_backup_loss(call->rpc->service, asked, command->backup_level, !command->old_backup);
	if (command->backup_level != 0 && command->backup_level < SERVICE_AGENDA_LEVEL && asked->status == 0 &&
	    loss == NULL && !retries_complete(&command->retries, call, asked, ask))
		return;
	if (!call->done && asked->status != 0 && !(asked->status == -EEXIST && command->exist_ok))
		fail(call, asked->status);
	else if (loss != NULL) /* 0.3.0 takes -EPROTONOSUPPORT to mean that there are no readers */
		call_refuse(call, -EINVAL, loss);
	else if (!call->done)
		give(call, asked);
	call_release(call);
}

static void ask(struct call *call)
{
	struct command *command = call->state;
	if (!allow_verdict(call, gate_judge(&call->caller, &command->command)))
		return;
	service_lend_rows(&command->command);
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
static void begin(struct call *call)
{
	struct command *command = call->state;
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *row = service_command_row(kind);
		if (row->method != NULL && strcmp(row->method, call->method->path) == 0) {
			command->command.kind = kind;
			command->only_asks = row->read_only;
		}
	}
}

static void begin_change(struct call *call)
{
	struct command *command = call->state;
	command->command.kind = call->method == &command_change_delivery ? SERVICE_DELIVERY : SERVICE_RETAIN;
}

/* Checks the request's setting, whatever its kind. False: the call is done. */
static bool check_setting(struct call *call, const Clog__V1__CommandRequest *request)
{
	const struct auth_setting setting = {request->key, request->setting.data, request->setting.len};
	struct clog_error err = {0};
	int rc;
	if (strlen(request->key) >= SERVICE_KEY_SIZE)
		rc = clog_error_set(&err, -EINVAL, "the setting's name is too long (at most 95 bytes)");
	else if (request->setting.len > SERVICE_VALUE_SIZE_MAX)
		rc = clog_error_set(&err, -EMSGSIZE, "the setting's value is too large (at most 32768 bytes)");
	else
		rc = auth_setting_check(&setting, &err);
	if (rc != 0)
		call_refuse(call, rc, err.text);
	return rc == 0;
}

/* Copies the arguments of the command's kind, and ignores the request's other fields. False: the call is done. */
static bool take_arguments(struct call *call, const Clog__V1__CommandRequest *request)
{
	struct command *command = call->state;
	struct service_command *asked = &command->command;
	const size_t size = request->setting.len;
	if (asked->kind == SERVICE_TRIM) {
		asked->offset = request->offset;
	} else if (asked->kind == SERVICE_RETAIN) {
		asked->retain.bytes = request->bytes;
		asked->retain.time_ns = request->time_ns;
	} else if (asked->kind == SERVICE_SET_ROLE) {
		asked->role = (enum service_role)request->role;
	} else if (asked->kind == SERVICE_SET) {
		asked->set.key = memcpy(command->key, request->key, strlen(request->key) + 1);
		asked->set.size = size;
		asked->set.force = request->force;
	}
	if (asked->kind != SERVICE_SET || size == 0)
		return true;
	command->buffer = malloc(size);
	if (command->buffer == NULL) {
		call_fail(call, -ENOMEM);
		return false;
	}
	asked->set.value = memcpy(command->buffer, request->setting.data, size);
	if (strcmp(request->key, AUTH_ACL_KEY) == 0)
		auth_acl_clean(command->buffer, size);
	return true;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__CommandRequest *request = call_unpack(call, &clog__v1__command_request__descriptor, data, size);
	if (request == NULL)
		return true;
	const struct service_command_row *row = request->kind < SERVICE_COMMAND_KINDS
	                                                ? service_command_row(request->kind)
	                                                : NULL;
	if (row == NULL || row->method != NULL || row->right == SERVICE_RIGHT_NOBODY) {
		call_refuse(call, -EINVAL, "unknown command");
		return true;
	}
	command->only_asks = row->read_only;
	if (service_command_has_log(row) && !lookup_log(call, request->log, request->log_id))
		return false;
	if (!allow_action(call, gate_action(request->kind)))
		return true;
	if (request->role > SERVICE_SPARE) {
		call_refuse(call, -EINVAL, "unknown role: expected voter, standby or spare");
		return true;
	}
	command->command.kind = (enum service_command_kind)request->kind;
	command->command.log = call->log.id;
	command->command.member = request->member;
	if (check_setting(call, request) && take_arguments(call, request))
		ask(call);
	return true;
}

static bool open_session(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__OpenSessionRequest *request = call_unpack(call, &clog__v1__open_session_request__descriptor,
	                                                          data, size);
	if (request == NULL)
		return true;
	if (request->key == 0) {
		call_refuse(call, -EINVAL, "the session key must not be 0");
		return true;
	}
	command->command.session_key = request->key;
	ask(call);
	return true;
}

static bool about_cluster(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	if (switches_take(call, &command->command, data, size))
		ask(call);
	return true;
}

static bool about_log(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__LogRequest *request = call_unpack(call, &clog__v1__log_request__descriptor, data, size);
	if (request == NULL)
		return true;
	if (service_command_has_log(service_command_row(command->command.kind))) {
		if (!lookup_log(call, request->log, request->log_id))
			return false;
		command->command.log = call->log.id;
		if (command->command.kind == SERVICE_WHOLE_PARTS)
			command->command.on = request->whole_parts;
		if (command->command.kind == SERVICE_COMPACT_NOW || command->command.kind == SERVICE_CHECK_COMPACTION)
			command->command.offset = request->limit_case != 0 ? request->below : UINT64_MAX;
		if (command->command.kind == SERVICE_RETAIN && !change_take_retention(call, request, &command->command))
			return true;
	} else {
		if (!lookup_name(call, request->log))
			return true;
		command->command.name = call->log.name;
		command->exist_ok = request->exist_ok;
	}
	ask(call);
	return true;
}

static bool about_lock(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__LockRequest *request = call_unpack(call, &clog__v1__lock_request__descriptor, data, size);
	if (request == NULL)
		return true;
	if (!lookup_log(call, request->log, request->log_id))
		return false;
	command->command.log = call->log.id;
	change_take_lock(request, command->key, &command->command);
	ask(call);
	return true;
}

/* False: the call is finished. */
static bool take_redrive(struct call *call, const Clog__V1__RedriveProgress *given)
{
	struct command *command = call->state;
	struct service_redrive *redrive = command->command.redrive = &command->redrive;
	*redrive = (struct service_redrive){.from = SERVICE_REDRIVE_OWN, .end = SERVICE_REDRIVE_ALL};
	if (given == NULL)
		return true;
	redrive->from = given->dead_letter_id != 0 ? given->dead_letter_id : SERVICE_REDRIVE_OWN;
	redrive->with_unlabelled = given->with_unlabelled;
	redrive->offset = given->offset;
	redrive->end = given->end != 0 ? given->end : SERVICE_REDRIVE_ALL;
	return given->dead_letter[0] == '\0' ||
	       allow_verdict(call, gate_redrive_source(&call->caller, given->dead_letter, &redrive->from));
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
	if (service_command_row(asked->kind)->flag != NULL)
		asked->on = call->method == &command_flag ? request->on : request->keep;
	if (service_command_row(asked->kind)->subject == SERVICE_OF_LOG)
		return true;
	if (!lookup_reader(call, request->reader, request->reader_id, &reader))
		return false;
	asked->reader = reader.id;
	if (asked->kind == SERVICE_MOVE_READER || asked->kind == SERVICE_SKIP) {
		asked->offset = request->offset;
		asked->only_forward = request->on;
	}
	if (asked->kind == SERVICE_DELIVERY)
		return change_take_delivery(call, request, asked);
	if (asked->kind == SERVICE_REDRIVE)
		return take_redrive(call, request->redrive);
	if (asked->kind == SERVICE_WAKE) /* no offset may stand for all */
		asked->offset = request->all ? SERVICE_WAKE_ALL : MIN(request->offset, SERVICE_WAKE_ALL - 1);
	if (service_lists_jobs(asked->kind))
		asked->failing_from = request->offset;
	return !call->done;
}

static bool about_reader(struct call *call, const void *data, size_t size)
{
	struct command *command = call->state;
	const Clog__V1__ReaderRequest *request = call_unpack(call, &clog__v1__reader_request__descriptor, data, size);
	if (request == NULL)
		return true;
	const enum service_subject subject = request->reader[0] != '\0' || request->reader_id != 0 ? SERVICE_OF_READER
	                                                                                           : SERVICE_OF_LOG;
	if (call->method == &command_flag && !service_flag_find(subject, request->flag, &command->command.kind)) {
		call_refuse(call, -EINVAL, "unknown setting name in the 'flag' field");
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
	if (command->command.kind == SERVICE_FIND_READERS)
		command->command.survey = request->with_activity;
	if (command->command.kind == SERVICE_FIND_READERS && request->with_marks) {
		command->old_backup = !request->with_pauses;
		command->backup_level = request->backup_level != 0 ? request->backup_level : SERVICE_JOBS_LEVEL;
		command->command.marks = service_shared_rows()->marks;
		command->command.marks_reader = request->marks_reader;
		command->command.marks_from = request->marks_from;
	}
	ask(call);
	return true;
}

/* Takes the request of a method that has a row in commands.def. SetFlag has several, and any of them will do. */
static bool take(struct call *call, const void *data, size_t size)
{
	const enum service_command_kind kind = ((const struct command *)call->state)->command.kind;
	/* clang-format off */
	switch (kind) {
	case SERVICE_OPEN_SESSION:
		return open_session(call, data, size);
	case SERVICE_RAISE: case SERVICE_COMPRESS: case SERVICE_IDS: case SERVICE_OVERRIDE:
		return about_cluster(call, data, size);
	case SERVICE_CREATE_LOG: case SERVICE_REMOVE_LOG: case SERVICE_FIND_LOG: case SERVICE_COMPACT_NOW:
	case SERVICE_CHECK_COMPACTION: case SERVICE_FIND_LOCKS: case SERVICE_RETAIN:
		return about_log(call, data, size);
	SERVICE_FLAG_CASES
		return kind == SERVICE_WHOLE_PARTS && call->method != &command_flag
		               ? about_log(call, data, size) : about_reader(call, data, size);
	case SERVICE_CREATE_READER: case SERVICE_REMOVE_READER: case SERVICE_MOVE_READER: case SERVICE_FIND_READERS:
	case SERVICE_DELIVERY: case SERVICE_FIND_HOLDERS: case SERVICE_FIND_FAILING: case SERVICE_FIND_WAITING:
	case SERVICE_WAKE: case SERVICE_SKIP: case SERVICE_REDRIVE:
		return about_reader(call, data, size);
	case SERVICE_FENCE: case SERVICE_BREAK_LOCKS:
		return about_lock(call, data, size);
	/* These have no method of their own. */
	case SERVICE_END: case SERVICE_TRIM: case SERVICE_SET_ROLE: case SERVICE_REMOVE: case SERVICE_TRANSFER:
	case SERVICE_SET: case SERVICE_PLACES: case SERVICE_NEW_PRODUCER: case SERVICE_COMMIT: case SERVICE_ROSTERS:
	case SERVICE_CONFIGURE: case SERVICE_COMMAND_KINDS:
		break;
	}
	/* clang-format on */
	return message(call, data, size);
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
	retries_finish(&command->retries);
	free(command->buffer);
}

#define METHOD(name) .path = "/clog.v1.Clog/" name, .state_size = sizeof(struct command), .stop = stop, .finish = finish
#define GENERAL(name) METHOD(name), .message = message
#define COMMAND(name) METHOD(name), .message = take, .begin = begin
#define CHANGE(name) METHOD(name), .message = take, .begin = begin_change

const struct method command_flag = {COMMAND("SetFlag"), .leave = METHOD_ANY};
const struct method command_change_delivery = {CHANGE("ChangeDelivery"), .leave = METHOD_ANY};
const struct method command_methods[] = {
	{GENERAL("Command"), .leave = METHOD_ANY},
	{GENERAL("CommandOn"), .leave = METHOD_ANY},
	{COMMAND("OpenSession"), .leave = METHOD_LOG, .action = AUTH_PRODUCE},
	{COMMAND("CreateLog"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{COMMAND("RemoveLog"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{COMMAND("CompactLog"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{COMMAND("CheckCompaction"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{COMMAND("RaiseLevel"), .leave = METHOD_ANY},
	{COMMAND("SetCompression"), .leave = METHOD_ANY},
	{COMMAND("SetIdWindow"), .leave = METHOD_ANY},
	{COMMAND("OverrideStray"), .leave = METHOD_ANY, .serves_stray = true},
	{COMMAND("FindLog"), .leave = METHOD_ANY},
	{COMMAND("SetWholeParts"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{COMMAND("ListReaders"), .leave = METHOD_ANY},
	{COMMAND("CreateReader"), .leave = METHOD_ANY},
	{COMMAND("RemoveReader"), .leave = METHOD_ANY},
	{COMMAND("MoveReader"), .leave = METHOD_ANY},
	{COMMAND("KeepReader"), .leave = METHOD_ANY},
	{COMMAND("SetDelivery"), .leave = METHOD_ANY},
	{CHANGE("ChangeRetention"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{COMMAND("ListHolders"), .leave = METHOD_ANY},
	{COMMAND("ListFailing"), .leave = METHOD_ANY},
	{COMMAND("ListWaiting"), .leave = METHOD_ANY},
	{COMMAND("WakeRecords"), .leave = METHOD_ANY},
	{COMMAND("SkipRecord"), .leave = METHOD_ANY},
	{COMMAND("Redrive"), .leave = METHOD_ANY},
	{COMMAND("ListLocks"), .leave = METHOD_LOG, .action = AUTH_READ},
	{COMMAND("Fence"), .leave = METHOD_LOG, .action = GATE_LOCK},
	{COMMAND("BreakLocks"), .leave = METHOD_LOG, .action = AUTH_ADMIN},
	{NULL},
};
