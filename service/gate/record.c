/* record: the event for an administrative change. */
#include "service/gate/gate.h"

#include "base/observe/observe.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"
#include "service/text/key_name.h"
#include "service/topics/topics.h"

#include <string.h>

#define FIELDS_MAX (13 + SERVICE_DELIVERY_ROWS) /* 5 of a file, 6 of every command, lifted, the address; arguments */
#define SECOND_NS 1000000000u

static struct observe_field *put_delivery(struct observe_field *next, const struct service_delivery *delivery,
                                          const char *dead_letter)
{
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		uint64_t number;
		if (field->form == SERVICE_FORM_LOG)
			*next++ = OBSERVE_TEXT(field->json, dead_letter);
		else if (service_delivery_number(delivery, field, &number))
			*next++ = OBSERVE_NUMBER(field->json, number);
	}
	return next;
}

static struct observe_field *put_arguments(struct observe_field *next, const struct gate_caller *caller,
                                           const struct service_command *command, char name[SERVICE_LOG_NAME_SIZE])
{
	const enum service_command_kind kind = command->kind;
	if (service_command_row(kind)->subject == SERVICE_OF_MEMBER) {
		*next++ = OBSERVE_NUMBER("member", command->member);
		if (kind == SERVICE_SET_ROLE)
			*next++ = OBSERVE_TEXT("role", service_role_name(command->role));
	} else if (kind == SERVICE_RETAIN) {
		*next++ = OBSERVE_NUMBER("bytes", command->retain.bytes);
		*next++ = OBSERVE_NUMBER("seconds", command->retain.time_ns / SECOND_NS);
	} else if (kind == SERVICE_DELIVERY) {
		next = put_delivery(next, &command->delivery, gate_dead_letter_name(caller, &command->delivery, name));
	} else if (kind == SERVICE_REDRIVE) {
		const struct service_delivery source = {.attempts = 1, .dead_letter = command->redrive->from};
		*next++ = OBSERVE_TEXT("dead_letter", gate_dead_letter_name(caller, &source, name));
		*next++ = OBSERVE_NUMBER("offset", command->redrive->offset);
		*next++ = OBSERVE_NUMBER("sent", command->redrive->sent);
	} else if (kind == SERVICE_BREAK_LOCKS) {
		*next++ = OBSERVE_NUMBER("pid", command->lock_pid);
		*next++ = OBSERVE_NUMBER("broken", command->status == 0 ? command->lock_count : 0);
	} else if (kind == SERVICE_RAISE) {
		*next++ = OBSERVE_NUMBER("to", command->level);
	} else if (kind == SERVICE_IDS) {
		*next++ = OBSERVE_NUMBER("seconds", command->window_ms / 1000);
	} else if (kind == SERVICE_SET) {
		*next++ = OBSERVE_NUMBER("size", command->set.size);
	} else if (kind == SERVICE_REMOVE_READER) {
		*next++ = OBSERVE_NUMBER("offset", caller->place);
	} else if (kind == SERVICE_WAKE) {
		*next++ = command->offset == SERVICE_WAKE_ALL ? OBSERVE_NUMBER("all", 1)
		                                              : OBSERVE_NUMBER("offset", command->offset);
		*next++ = OBSERVE_NUMBER("woken", command->woken_count);
	} else if (kind == SERVICE_TRIM || kind == SERVICE_CREATE_READER || kind == SERVICE_MOVE_READER ||
	           kind == SERVICE_SKIP) {
		*next++ = OBSERVE_NUMBER("offset", command->offset);
	} else if (kind == SERVICE_COMPRESS || service_command_row(kind)->flag != NULL) {
		*next++ = OBSERVE_NUMBER("on", command->on);
	}
	return next;
}

/* Warns in an event that only one partition of a topic was changed, since a write to a file cannot return a warning. */
static void warn_of_partition(const struct gate_caller *caller, const struct gate_file *file)
{
	char topic[SERVICE_LOG_NAME_SIZE];
	if (service_is_partition(caller->service, caller->log, topic))
		observe_event(
			OBSERVE_WARNING, "partition_changed", OBSERVE_TEXT("file", file->path),
			OBSERVE_TEXT("log", caller->log), OBSERVE_TEXT("topic", topic),
			OBSERVE_TEXT("advice",
		                     "only this partition was changed; use 'clog topic' to change the whole topic"));
}

void gate_record(const struct gate_caller *caller, const struct service_command *command, int status,
                 const struct gate_file *file)
{
	const struct service_command_row *row = service_command_row(command->kind);
	struct observe_field fields[FIELDS_MAX], *next = fields;
	char principal[AUTH_TEXT_SIZE], name[SERVICE_LOG_NAME_SIZE], lifted[SERVICE_CHANGE_TEXT_SIZE];
	char locked[3 * SERVICE_LOCK_KEY_MAX + 1];
	if (row->read_only || row->right == SERVICE_RIGHT_PRODUCE)
		return;
	const bool breaks = command->kind == SERVICE_BREAK_LOCKS &&
	                    service_key_name_escape(command->lock_key, locked, sizeof locked);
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
	*next++ = OBSERVE_TEXT("key", breaks ? locked : caller->key);
	if (status != 0 && file == NULL)
		*next++ = OBSERVE_TEXT("error", strerror(-status));
	*next++ = OBSERVE_TEXT("log", caller->log);
	next = put_arguments(next, caller, command, name);
	if (status == 0 && command->lifted != 0)
		*next++ = OBSERVE_TEXT("lifted", service_change_list(command->lifted, lifted));
	if (caller->address[0] != '\0')
		*next++ = OBSERVE_TEXT("address", caller->address);
	observe_event_fields(status == 0 ? OBSERVE_INFO : OBSERVE_WARNING, status == 0 ? "admin_done" : "admin_failed",
	                     fields, (size_t)(next - fields));
	if (status == 0 && file != NULL && row->subject == SERVICE_OF_LOG)
		warn_of_partition(caller, file);
	const char *const warning = status == 0 ? service_change_warning(caller->service, command) : NULL;
	if (warning != NULL)
		observe_event(OBSERVE_WARNING, "retention_warning", OBSERVE_TEXT("log", caller->log),
		              OBSERVE_TEXT("reason", warning));
}
