/* The table of commands. */
#include "service/readers/queue.h"

#include <stdlib.h>
#include <string.h>

#define RPC "/clog.v1.Clog/"
#define READ_ONLY .read_only = true,
#define ONCE .once = true,
#define LISTS(what) .listing = SERVICE_LISTS_##what,
#define COMMAND(kind, name, method, subject, right, level, feature, ...)                                               \
	case SERVICE_##kind: {                                                                                         \
		static const struct service_command_row row = {                                                        \
			name, method, SERVICE_OF_##subject, SERVICE_RIGHT_##right, level, feature, __VA_ARGS__};       \
		return &row;                                                                                           \
	}
#define FLAG_FEATURE(level, feature) ((level) == 2 ? SERVICE_FEATURE_LOGS : (level) == 4 ? (feature) : "this setting")
/* Flag 0 of logs and flag 0 of readers each have their own gRPC method. All others share SetFlag. */
#define LOG_FLAG(kind, field, word, bit, level)                                                                        \
	COMMAND(kind, #field, (bit) == 0 ? RPC "SetWholeParts" : RPC "SetFlag", LOG, ADMIN, level,                     \
	        FLAG_FEATURE(level, SERVICE_FEATURE_KEYS), .flag = #field, word, bit)
#define READER_FLAG(kind, field, word, bit, level)                                                                     \
	COMMAND(kind, #field "_reader", (bit) == 0 ? RPC "KeepReader" : RPC "SetFlag", READER, ADMIN, level,           \
	        FLAG_FEATURE(level, SERVICE_FEATURE_JOBS), .flag = #field, word, bit)

/* A switch, so that a kind without a row does not compile. */
const struct service_command_row *service_command_row(enum service_command_kind kind)
{
	switch (kind) {
#include "service/commands.def"
		SERVICE_LOG_FLAGS(LOG_FLAG)
		SERVICE_READER_FLAGS(READER_FLAG)
	case SERVICE_COMMAND_KINDS:
		break;
	}
	abort();
}

bool service_command_has_log(const struct service_command_row *row)
{
	return row->subject == SERVICE_OF_LOG || service_command_has_readers(row);
}

bool service_command_has_readers(const struct service_command_row *row)
{
	return row->subject == SERVICE_OF_READERS || row->subject == SERVICE_OF_READER;
}

bool service_flag_find(enum service_subject subject, const char *name, enum service_command_kind *kind)
{
	for (enum service_command_kind at = 0; at < SERVICE_COMMAND_KINDS; at++) {
		const struct service_command_row *const row = service_command_row(at);
		if (row->subject == subject && row->flag != NULL && strcmp(row->flag, name) == 0) {
			*kind = at;
			return true;
		}
	}
	return false;
}

bool service_flag_is_on(const struct service_command_row *row, const struct service_log *log,
                        const struct service_reader *reader)
{
	return (row->subject == SERVICE_OF_LOG ? service_log_flags(log) : service_reader_flags(reader)) >> row->bit & 1;
}

unsigned service_flags_level(enum service_subject subject, unsigned flags)
{
	unsigned level = 1;
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *const row = service_command_row(kind);
		if (row->subject == subject && row->flag != NULL && (flags >> row->bit & 1) != 0 && row->level > level)
			level = row->level;
	}
	return level;
}

unsigned service_command_level(const struct service_command *command)
{
	const struct service_command_row *row = service_command_row(command->kind);
	if (command->kind == SERVICE_DELIVERY)
		return service_delivery_level(&command->delivery);
	if (command->kind == SERVICE_RETAIN && command->retain.cap != 0)
		return SERVICE_CAP_LEVEL;
	if (command->kind == SERVICE_SET && command->set.level != 0)
		return command->set.level;
	if (command->kind == SERVICE_REDRIVE) /* only the leader must know this command, so a lower level will do */
		return SERVICE_QUEUE_LEVEL;
	return row->read_only || (row->flag != NULL && !command->on) ? 1 : row->level;
}

const char *service_command_feature(const struct service_command *command)
{
	const bool creates = command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_CREATE_READER;
	const unsigned level = service_command_level(command);
	if (creates && service_name_level(command->name, strlen(command->name)) == SERVICE_NAME_LEVEL)
		return "names with '@', '%' or more than 63 bytes";
	if (command->kind == SERVICE_FIND_FAILING && command->failing_from != 0)
		return "paged listings of failing records";
	if (level <= service_command_row(command->kind)->level)
		return service_command_row(command->kind)->feature;
	if (command->kind == SERVICE_DELIVERY)
		return level == SERVICE_JOBS_LEVEL ? SERVICE_FEATURE_JOBS : "this setting";
	return command->kind == SERVICE_RETAIN ? "size caps" : "the right 'read'";
}

enum service_right service_command_right(struct service *service, const struct service_command *command)
{
	const struct service_command_row *row = service_command_row(command->kind);
	struct service_reader reader;
	struct service_state state;
	if (row->read_only)
		return row->right;
	if (command->kind == SERVICE_REDRIVE) /* a redrive does not change the reader, so `keep` does not matter */
		return service_take_right(service);
	if (row->subject == SERVICE_OF_READER && service_reader(service, command->reader, &reader) == 0 &&
	    (reader.keep || service_reader_is_history(&reader) ||
	     (reader.paused && command->kind == SERVICE_REMOVE_READER)))
		return SERVICE_RIGHT_ADMIN;
	if (command->kind == SERVICE_CREATE_READER && strcmp(command->name, SERVICE_HISTORY_READER) == 0)
		return SERVICE_RIGHT_ADMIN;
	if (command->kind != SERVICE_CREATE_READER && command->kind != SERVICE_DELIVERY &&
	    command->kind != SERVICE_SKIP && command->kind != SERVICE_WAKE)
		return row->right;
	service_state(service, &state);
	const unsigned level = service_command_level(command);
	if (level > SERVICE_QUEUE_LEVEL && level > state.level) /* it would raise the format level */
		return SERVICE_RIGHT_ADMIN;
	if (command->kind != SERVICE_CREATE_READER)
		return service_take_right(service);
	return state.logs_entry == 0 ? SERVICE_RIGHT_ADMIN : row->right;
}
