/* The table of commands. */
#include "service/readers/queue.h"

#include <assert.h>
#include <string.h>

#define RPC "/clog.v1.Clog/"
#define ROW(kind, name, method, subject, right, ...)                                                                   \
	[SERVICE_##kind] = {name, method, SERVICE_OF_##subject, SERVICE_RIGHT_##right, __VA_ARGS__}
/* Flag 0 of logs and flag 0 of readers each have their own gRPC method. All others share SetFlag. */
#define LOG_FLAG(kind, field, word, bit, level)                                                                        \
	ROW(kind, #field, (bit) == 0 ? RPC "SetWholeParts" : RPC "SetFlag", LOG, ADMIN, false, true, level, #field,    \
	    word, bit),
#define READER_FLAG(kind, field, word, bit, level)                                                                     \
	ROW(kind, #field "_reader", (bit) == 0 ? RPC "KeepReader" : RPC "SetFlag", READER, ADMIN, false, true, level,  \
	    #field, word, bit),

static const struct service_command_row rows[SERVICE_COMMAND_KINDS] = {
	/* kind, name, method, subject, right, read-only, repeatable, level */
	ROW(END, "end", NULL, LOG, READ, true, true, 1),
	ROW(TRIM, "trim", NULL, LOG, ADMIN, false, true, 1),
	ROW(RETAIN, "retain", NULL, LOG, ADMIN, false, true, 1),
	ROW(SET_ROLE, "set_role", NULL, MEMBER, ADMIN, false, true, 1),
	ROW(REMOVE, "remove_member", NULL, MEMBER, ADMIN, false, true, 1),
	ROW(TRANSFER, "transfer", NULL, MEMBER, ADMIN, false, false, 1),
	ROW(SET, "set", NULL, CLUSTER, ADMIN, false, true, 1),
	ROW(OPEN_SESSION, "open_session", RPC "OpenSession", CLUSTER, PRODUCE, false, true, 1),
	ROW(CREATE_LOG, "create_log", RPC "CreateLog", LOG_NAME, ADMIN, false, true, 2),
	ROW(REMOVE_LOG, "remove_log", RPC "RemoveLog", LOG, ADMIN, false, true, 2),
	ROW(FIND_LOG, "find_log", RPC "FindLog", LOG_NAME, ANY, true, true, 2),
	ROW(COMPACT_NOW, "compact_now", RPC "CompactLog", LOG, ADMIN, false, true, 4),
	ROW(CHECK_COMPACTION, "check_compaction", RPC "CheckCompaction", LOG, ADMIN, true, true, 4),
	ROW(CREATE_READER, "create_reader", RPC "CreateReader", READERS, CONSUME, false, true, 2),
	ROW(REMOVE_READER, "remove_reader", RPC "RemoveReader", READER, CONSUME, false, true, 2),
	ROW(MOVE_READER, "move_reader", RPC "MoveReader", READER, CONSUME, false, true, 2),
	ROW(FIND_READERS, "find_readers", RPC "ListReaders", READERS, READ_OR_ADMIN, true, true, 2),
	ROW(DELIVERY, "delivery", RPC "SetDelivery", READER, CONSUME, false, true, 3),
	ROW(FIND_HOLDERS, "find_holders", RPC "ListHolders", READER, READ, true, true, 2),
	ROW(FIND_FAILING, "find_failing", RPC "ListFailing", READER, READ, true, true, 4),
	ROW(FIND_WAITING, "find_waiting", RPC "ListWaiting", READER, READ, true, true, 5),
	ROW(WAKE, "wake", RPC "WakeRecords", READER, CONSUME, false, true, 5),
	ROW(SKIP, "skip", RPC "SkipRecord", READER, CONSUME, false, true, 4),
	ROW(REDRIVE, "redrive", RPC "Redrive", READER, CONSUME, false, true, 4), /* gate_judge asks for more */
	ROW(PLACES, "places", NULL, CLUSTER, NOBODY, false, true, 2),
	ROW(RAISE, "raise", RPC "RaiseLevel", CLUSTER, ADMIN, false, true, 3),
	ROW(COMPRESS, "compression", RPC "SetCompression", CLUSTER, ADMIN, false, true, 4),
	ROW(IDS, "ids", RPC "SetIdWindow", CLUSTER, ADMIN, false, true, SERVICE_IDS_LEVEL),
	ROW(NEW_PRODUCER, "new_producer", NULL, CLUSTER, NOBODY, false, true, 3),
	ROW(COMMIT, "commit", NULL, CLUSTER, NOBODY, false, false, 3), /* gate_commit judges each of its rows */
	ROW(ROSTERS, "rosters", NULL, CLUSTER, NOBODY, false, false, 1),
	ROW(CONFIGURE, "configure", "", LOG, ADMIN, false, true, 5),
	ROW(FIND_LOCKS, "find_locks", RPC "ListLocks", LOG, READ, true, true, 5),
	ROW(FENCE, "fence", RPC "Fence", LOG, LOCK, true, true, 5),
	ROW(BREAK_LOCKS, "break_locks", RPC "BreakLocks", LOG, ADMIN, false, false, 5),
	SERVICE_LOG_FLAGS(LOG_FLAG) SERVICE_READER_FLAGS(READER_FLAG)};

bool service_command_has_log(const struct service_command_row *row)
{
	return row->subject == SERVICE_OF_LOG || service_command_has_readers(row);
}

bool service_command_has_readers(const struct service_command_row *row)
{
	return row->subject == SERVICE_OF_READERS || row->subject == SERVICE_OF_READER;
}

const struct service_command_row *service_command_row(enum service_command_kind kind)
{
	assert(kind < SERVICE_COMMAND_KINDS && rows[kind].name != NULL);
	return &rows[kind];
}

bool service_flag_find(enum service_subject subject, const char *name, enum service_command_kind *kind)
{
	for (enum service_command_kind at = 0; at < SERVICE_COMMAND_KINDS; at++) {
		if (rows[at].subject == subject && rows[at].flag != NULL && strcmp(rows[at].flag, name) == 0) {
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
	for (const struct service_command_row *row = rows; row < rows + SERVICE_COMMAND_KINDS; row++)
		if (row->subject == subject && row->flag != NULL && (flags >> row->bit & 1) != 0 && row->level > level)
			level = row->level;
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
	    (reader.keep || (reader.paused && command->kind == SERVICE_REMOVE_READER)))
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
