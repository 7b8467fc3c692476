/* The table of commands. */
#include "service/readers.h"

#include <assert.h>

#define ROW(kind, name, subject, right, ...)                                                                           \
	[SERVICE_##kind] = {name, SERVICE_OF_##subject, SERVICE_RIGHT_##right, __VA_ARGS__}

static const struct service_command_row rows[SERVICE_COMMAND_KINDS] = {
	/* kind, name, subject, right, read-only, repeatable, level */
	ROW(END, "end", LOG, CONSUME, true, true, 1),
	ROW(TRIM, "trim", LOG, ADMIN, false, true, 1),
	ROW(RETAIN, "retain", LOG, ADMIN, false, true, 1),
	ROW(SET_ROLE, "set_role", MEMBER, ADMIN, false, true, 1),
	ROW(REMOVE, "remove_member", MEMBER, ADMIN, false, true, 1),
	ROW(TRANSFER, "transfer", MEMBER, ADMIN, false, false, 1),
	ROW(SET, "set", CLUSTER, ADMIN, false, true, 1),
	ROW(OPEN_SESSION, "open_session", CLUSTER, PRODUCE, false, true, 1),
	ROW(CREATE_LOG, "create_log", LOG_NAME, ADMIN, false, true, 2),
	ROW(REMOVE_LOG, "remove_log", LOG, ADMIN, false, true, 2),
	ROW(FIND_LOG, "find_log", LOG_NAME, ANY, true, true, 2),
	ROW(WHOLE_PARTS, "whole_parts", LOG, ADMIN, false, true, 2),
	ROW(CREATE_READER, "create_reader", READERS, CONSUME, false, true, 2),
	ROW(REMOVE_READER, "remove_reader", READER, CONSUME, false, true, 2),
	ROW(MOVE_READER, "move_reader", READER, CONSUME, false, true, 2),
	ROW(KEEP_READER, "keep_reader", READER, ADMIN, false, true, 2),
	ROW(FIND_READERS, "find_readers", READERS, CONSUME, true, true, 2),
	ROW(PLACES, "places", CLUSTER, NOBODY, false, true, 2),
};

const struct service_command_row *service_command_row(enum service_command_kind kind)
{
	assert(kind < SERVICE_COMMAND_KINDS && rows[kind].name != NULL);
	return &rows[kind];
}

enum service_right service_command_right(struct service *service, const struct service_command *command)
{
	const struct service_command_row *row = service_command_row(command->kind);
	struct service_reader reader;
	struct service_state state;
	if (row->subject == SERVICE_OF_READER && service_reader(service, command->reader, &reader) == 0 && reader.keep)
		return SERVICE_RIGHT_ADMIN;
	if (command->kind != SERVICE_CREATE_READER)
		return row->right;
	service_state(service, &state);
	return state.logs_entry == 0 ? SERVICE_RIGHT_ADMIN : row->right;
}
