/* record: the event for an administrative change. Its fields:
 *
 *   door                 the interface: mount, http, grpc or kafka
 *   principal, address   the client
 *   file, text, uid      on a mount: the file, the text written to it, and the user
 *   command, log, key    the change, its log, and the name of its reader or setting
 *   lifted               the settings that went back to their defaults
 *   offset               the requested offset, or a removed reader's last one
 *
 * Further fields hold the new settings, but never the content of an access list or a token. */
#include "service/gate/gate.h"

#include "base/observe/observe.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"
#include "service/text/key_name.h"
#include "service/topics/topics.h"

#include <assert.h>
#include <string.h>

#define FIELDS_MAX                                                                                                     \
	(14 + SERVICE_DELIVERY_ROWS) /* 5 of a file, 6 of every command, kept, lifted, the address; arguments */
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

/* The texts that the fields of an event point to. */
struct texts {
	char dead_letter[SERVICE_LOG_NAME_SIZE];
	char kept[SERVICE_CHANGE_TEXT_SIZE];
};

static struct observe_field *put_retention(struct observe_field *next, const struct service_retention *retention)
{
	static_assert(sizeof *retention == 3 * sizeof(uint64_t), "each setting has a field");
	*next++ = OBSERVE_NUMBER("bytes", retention->bytes);
	*next++ = OBSERVE_NUMBER("seconds", retention->time_ns / SECOND_NS);
	if (retention->time_ns % SECOND_NS != 0)
		*next++ = OBSERVE_NUMBER("nanoseconds", retention->time_ns % SECOND_NS);
	if (retention->cap != 0)
		*next++ = OBSERVE_NUMBER("cap", service_cap_after(retention->cap, 0));
	return next;
}

static struct observe_field *put_redrive(struct observe_field *next, const struct gate_caller *caller,
                                         const struct service_redrive *redrive, struct texts *texts)
{
	const struct service_delivery source = {.attempts = 1, .dead_letter = redrive->from};
	*next++ = OBSERVE_TEXT("dead_letter", gate_dead_letter_name(caller, &source, texts->dead_letter));
	*next++ = OBSERVE_NUMBER("offset", redrive->offset);
	*next++ = OBSERVE_NUMBER("sent", redrive->sent);
	if (redrive->end != SERVICE_REDRIVE_ALL)
		*next++ = OBSERVE_NUMBER("end", redrive->end);
	if (redrive->with_unlabelled)
		*next++ = OBSERVE_NUMBER("unlabelled", 1);
	return next;
}

/* Adds two fields, or only the first if the second has no name. */
static struct observe_field *put(struct observe_field *next, struct observe_field first, struct observe_field second)
{
	*next++ = first;
	if (second.key != NULL)
		*next++ = second;
	return next;
}
#define NONE ((struct observe_field){0})
#define NUMBER OBSERVE_NUMBER
#define FLAG(key, on) ((on) ? NUMBER(key, 1) : NONE)

static struct observe_field *put_arguments(struct observe_field *next, const struct gate_caller *caller,
                                           const struct service_command *command, struct texts *texts)
{
	switch (command->kind) {
	case SERVICE_SET_ROLE:
		return put(next, NUMBER("member", command->member),
		           OBSERVE_TEXT("role", service_role_name(command->role)));
	case SERVICE_REMOVE:
	case SERVICE_TRANSFER:
		return put(next, NUMBER("member", command->member), NONE);
	case SERVICE_RETAIN:
		return put_retention(next, &command->retain);
	case SERVICE_DELIVERY:
		return put_delivery(next, &command->delivery,
		                    gate_dead_letter_name(caller, &command->delivery, texts->dead_letter));
	case SERVICE_REDRIVE:
		return put_redrive(next, caller, command->redrive, texts);
	case SERVICE_BREAK_LOCKS:
		return put(next, NUMBER("pid", command->lock_pid),
		           NUMBER("broken", command->status == 0 ? command->lock_count : 0));
	case SERVICE_RAISE:
		return put(next, NUMBER("to", command->level), NONE);
	case SERVICE_IDS:
		return put(next, NUMBER("seconds", command->window_ms / 1000), NONE);
	case SERVICE_OVERRIDE:
		return put(next, NUMBER("other", command->other_cluster), NONE);
	case SERVICE_SET: /* a value may be a token's hash, so only its size is shown */
		return put(next, NUMBER("size", command->set.size), FLAG("force", command->set.force));
	case SERVICE_CONFIGURE:
		return put(next,
		           OBSERVE_TEXT("configs", command->configure.text != NULL ? command->configure.text : ""),
		           command->configure.kept != 0 ? NUMBER("kept_configs", command->configure.kept) : NONE);
	case SERVICE_REMOVE_READER:
		return put(next, NUMBER("offset", caller->place), NONE);
	case SERVICE_WAKE:
		return put(next,
		           command->offset == SERVICE_WAKE_ALL ? NUMBER("all", 1) : NUMBER("offset", command->offset),
		           NUMBER("woken", command->woken_count));
	case SERVICE_MOVE_READER:
		return put(next, NUMBER("offset", command->offset), FLAG("only_forward", command->only_forward));
	case SERVICE_COMPACT_NOW:
		return command->offset == UINT64_MAX ? next : put(next, NUMBER("offset", command->offset), NONE);
	case SERVICE_TRIM:
	case SERVICE_CREATE_READER:
	case SERVICE_SKIP:
		return put(next, NUMBER("offset", command->offset), NONE);
	/* clang-format off */
	case SERVICE_COMPRESS: SERVICE_FLAG_CASES
		return put(next, NUMBER("on", command->on), NONE);
	case SERVICE_CREATE_LOG: case SERVICE_REMOVE_LOG: /* these have no arguments, and the rest has no event */
	case SERVICE_END: case SERVICE_FIND_LOG: case SERVICE_FIND_READERS: case SERVICE_FIND_HOLDERS:
	case SERVICE_FIND_FAILING: case SERVICE_FIND_WAITING: case SERVICE_FIND_LOCKS: case SERVICE_FENCE:
	case SERVICE_CHECK_COMPACTION: case SERVICE_OPEN_SESSION: case SERVICE_PLACES: case SERVICE_NEW_PRODUCER:
	case SERVICE_COMMIT: case SERVICE_ROSTERS: case SERVICE_COMMAND_KINDS:
		break;
		/* clang-format on */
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
	char principal[AUTH_TEXT_SIZE], lifted[SERVICE_CHANGE_TEXT_SIZE];
	struct texts texts;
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
	next = put_arguments(next, caller, command, &texts);
	if (command->kept != 0)
		*next++ = OBSERVE_TEXT("kept", service_change_list(command->kept, texts.kept));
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
