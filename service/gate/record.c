/* record: the event for an administrative change. */
#include "service/gate/gate.h"

#include "base/observe/observe.h"

#include <string.h>

#define FIELDS_MAX 16 /* 5 of a file, 6 of every command, 4 arguments, the address */
#define SECOND_NS 1000000000u

static struct observe_field *put_arguments(struct observe_field *next, const struct gate_caller *caller,
                                           const struct service_command *command, char name[SERVICE_LOG_NAME_SIZE])
{
	const enum service_command_kind kind = command->kind;
	if (service_command_row(kind)->subject == SERVICE_OF_MEMBER) {
		*next++ = OBSERVE_NUMBER("member", command->member);
		if (kind == SERVICE_SET_ROLE)
			*next++ = OBSERVE_TEXT("role", service_role_name(command->role));
	} else if (kind == SERVICE_RETAIN) {
		*next++ = OBSERVE_NUMBER("bytes", command->bytes);
		*next++ = OBSERVE_NUMBER("seconds", command->time_ns / SECOND_NS);
	} else if (kind == SERVICE_DELIVERY) {
		const struct service_delivery *delivery = &command->delivery;
		*next++ = OBSERVE_NUMBER("in_flight", delivery->in_flight != 0 ? delivery->in_flight : 1);
		*next++ = OBSERVE_NUMBER("timeout_ms", delivery->timeout_ns / (SECOND_NS / 1000));
		*next++ = OBSERVE_NUMBER("attempts", delivery->attempts);
		*next++ = OBSERVE_TEXT("dead_letter", gate_dead_letter_name(caller, delivery, name));
	} else if (kind == SERVICE_SET) {
		*next++ = OBSERVE_NUMBER("size", command->setting_size);
	} else if (kind == SERVICE_REMOVE_READER) {
		*next++ = OBSERVE_NUMBER("offset", caller->place);
	} else if (kind == SERVICE_TRIM || kind == SERVICE_CREATE_READER || kind == SERVICE_MOVE_READER) {
		*next++ = OBSERVE_NUMBER("offset", command->offset);
	} else if (kind != SERVICE_CREATE_LOG && kind != SERVICE_REMOVE_LOG) {
		*next++ = OBSERVE_NUMBER("on", command->on);
	}
	return next;
}

void gate_record(const struct gate_caller *caller, const struct service_command *command, int status,
                 const struct gate_file *file)
{
	const struct service_command_row *row = service_command_row(command->kind);
	struct observe_field fields[FIELDS_MAX], *next = fields;
	char principal[AUTH_TEXT_SIZE], name[SERVICE_LOG_NAME_SIZE];
	if (row->read_only || row->right == SERVICE_RIGHT_PRODUCE)
		return;
	if (file != NULL) {
		*next++ = OBSERVE_TEXT("file", file->path);
		*next++ = OBSERVE_TEXT("text", file->text);
		*next++ = OBSERVE_NUMBER("uid", caller->principal.uid);
		if (status != 0)
			*next++ = OBSERVE_TEXT("error", strerror(file->error));
		if (status != 0 && file->reason != NULL)
			*next++ = OBSERVE_TEXT("reason", file->reason);
	}
	*next++ = OBSERVE_TEXT("door", caller->door);
	*next++ = OBSERVE_TEXT("principal", auth_text(&caller->principal, principal));
	*next++ = OBSERVE_TEXT("command", row->name);
	*next++ = OBSERVE_TEXT("key", caller->key);
	if (status != 0 && file == NULL)
		*next++ = OBSERVE_TEXT("error", strerror(-status));
	*next++ = OBSERVE_TEXT("log", caller->log);
	next = put_arguments(next, caller, command, name);
	if (caller->address[0] != '\0')
		*next++ = OBSERVE_TEXT("address", caller->address);
	observe_event_fields(status == 0 ? OBSERVE_INFO : OBSERVE_WARNING, status == 0 ? "admin_done" : "admin_failed",
	                     fields, (size_t)(next - fields));
}
