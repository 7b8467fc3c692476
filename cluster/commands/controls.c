/* The control that carries each command to the leader. */
#include "cluster/state.h"

#include <stdlib.h>
#include <string.h>

#define CONTROL(name, ...) ((struct control){.type = CONTROL_##name, __VA_ARGS__})
/* The same for a command about a log, or about one of its readers. */
#define OF_LOG(name, ...) CONTROL(name, .log = command->log, __VA_ARGS__)
#define OF_READER(name, ...) OF_LOG(name, .reader = command->reader, __VA_ARGS__)

/* The default log has its own control types, because the leader may be too old to know of other logs. */
static struct control trim_control(const struct service_command *command)
{
	return command->log == SERVICE_DEFAULT_LOG ? OF_LOG(TRIM, .offset = command->offset)
	                                           : OF_LOG(TRIM_LOG, .offset = command->offset);
}

static struct control retain_control(const struct service_command *command)
{
	const struct service_retention *const retain = &command->retain;
	const bool is_first = command->log == SERVICE_DEFAULT_LOG && retain->cap == 0;
	return (struct control){is_first ? CONTROL_RETAIN : CONTROL_RETAIN_LOG, .log = command->log,
	                        .retain_bytes = retain->bytes, .retain_ns = retain->time_ns, .cap = retain->cap};
}

static struct control setting_control(const struct service_command *command)
{
	if (command->set.level != 0) /* raise the level first; ask.c then sends the setting itself */
		return CONTROL(RAISE, .level = command->set.level);
	return CONTROL(SETTING, .key = command->set.key, .key_size = strlen(command->set.key),
	               .value = command->set.value, .value_size = command->set.size);
}

static struct control creation_control(const struct service_command *command)
{
	const bool of_reader = command->kind == SERVICE_CREATE_READER;
	return (struct control){of_reader ? CONTROL_CREATE_READER : CONTROL_CREATE_LOG,
	                        .log = command->log,
	                        .key = command->name,
	                        .key_size = strlen(command->name),
	                        .token = command->transit.token,
	                        .offset = of_reader ? command->offset : 0};
}

static struct control flag_control(const struct service_command *command)
{
	const struct service_command_row *const row = service_command_row(command->kind);
	return row->subject == SERVICE_OF_LOG ? OF_READER(LOG_FLAG, .flag = row->bit, .on = command->on)
	                                      : OF_READER(READER_FLAG, .flag = row->bit, .on = command->on);
}

static struct control redrive_control(const struct service_command *command)
{
	const struct service_redrive *const redrive = command->redrive;
	return OF_READER(REDRIVE, .from = redrive->from, .offset = redrive->offset, .end = redrive->end,
	                 .on = redrive->with_unlabelled);
}

static struct control configs_control(const struct service_command *command)
{
	return OF_LOG(CONFIGS, .kept = command->configure.kept, .value = command->configure.text,
	              .value_size = service_configs_size(command->configure.text));
}

static struct control break_control(const struct service_command *command)
{
	return OF_LOG(BREAK, .key = command->lock_key.data, .key_size = command->lock_key.size,
	              .token = command->lock_pid);
}

struct control command_control(const struct service_command *command)
{
	/* clang-format off */
	switch (command->kind) {
	case SERVICE_TRIM:          return trim_control(command);
	case SERVICE_RETAIN:        return retain_control(command);
	case SERVICE_SET:           return setting_control(command);
	case SERVICE_OPEN_SESSION:  return CONTROL(SESSION, .session_key = command->session_key);
	case SERVICE_CREATE_LOG:
	case SERVICE_CREATE_READER: return creation_control(command);
	case SERVICE_REMOVE_LOG:    return OF_LOG(REMOVE_LOG, );
	SERVICE_FLAG_CASES          return flag_control(command);
	case SERVICE_COMPACT_NOW:   return OF_LOG(COMPACT, .offset = command->offset);
	case SERVICE_REMOVE_READER: return OF_READER(REMOVE_READER, );
	case SERVICE_MOVE_READER:   return OF_READER(MOVE_READER, .offset = command->offset);
	case SERVICE_DELIVERY:      return OF_READER(DELIVERY, .delivery = command->delivery);
	case SERVICE_SKIP:          return OF_READER(SKIP, .offset = command->offset);
	case SERVICE_WAKE:          return OF_READER(WAKE, .offset = command->offset);
	case SERVICE_REDRIVE:       return redrive_control(command);
	case SERVICE_NEW_PRODUCER:  return CONTROL(PRODUCER, .producer = 0);
	case SERVICE_RAISE:         return CONTROL(RAISE, .level = (uint32_t)command->level);
	case SERVICE_COMPRESS:      return CONTROL(COMPRESS, .on = command->on);
	case SERVICE_IDS:           return CONTROL(IDS, .window_ms = command->window_ms);
	case SERVICE_CONFIGURE:     return configs_control(command);
	case SERVICE_PLACES:        return CONTROL(PLACES, .value = command->places.rows,
	                                           .value_size = command->places.size);
	/* The leader answers these from its memory. */
	case SERVICE_FENCE:         return OF_LOG(FENCE, .token = command->lock_token);
	case SERVICE_BREAK_LOCKS:   return break_control(command);
	case SERVICE_FIND_LOCKS:    return OF_LOG(LOCKS, );
	case SERVICE_FIND_HOLDERS:  return OF_READER(HOLDERS, );
	case SERVICE_FIND_FAILING:  return OF_READER(FAILING, .offset = command->failing_from);
	case SERVICE_FIND_WAITING:  return OF_READER(WAITING, .offset = command->failing_from);
	/* These have messages of their own (ask.c), or never leave the member. */
	case SERVICE_END:
	case SERVICE_FIND_LOG:
	case SERVICE_FIND_READERS:
	case SERVICE_CHECK_COMPACTION:
	case SERVICE_SET_ROLE:
	case SERVICE_REMOVE:
	case SERVICE_TRANSFER:
	case SERVICE_COMMIT:
	case SERVICE_ROSTERS:
	case SERVICE_OVERRIDE:
	case SERVICE_COMMAND_KINDS:
		break;
	}
	/* clang-format on */
	abort();
}
