/* Commands about logs. The leader judges them by the machine's table, which may have entries that are not committed: so a
 * refusal, too, is given only once the log's end is applied. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <string.h>

/* ---- The member that is asked ---- */

void command_control(const struct service_command *command, struct control *control)
{
	static const enum control_type types[SERVICE_COMMAND_KINDS] = {[SERVICE_TRIM] = CONTROL_TRIM_LOG,
	                                                               [SERVICE_RETAIN] = CONTROL_RETAIN_LOG,
	                                                               [SERVICE_SET] = CONTROL_SETTING,
	                                                               [SERVICE_OPEN_SESSION] = CONTROL_SESSION,
	                                                               [SERVICE_CREATE_LOG] = CONTROL_CREATE_LOG,
	                                                               [SERVICE_REMOVE_LOG] = CONTROL_REMOVE_LOG,
	                                                               [SERVICE_CREATE_READER] = CONTROL_CREATE_READER,
	                                                               [SERVICE_REMOVE_READER] = CONTROL_REMOVE_READER,
	                                                               [SERVICE_MOVE_READER] = CONTROL_MOVE_READER,
	                                                               [SERVICE_DELIVERY] = CONTROL_DELIVERY,
	                                                               [SERVICE_FIND_HOLDERS] = CONTROL_HOLDERS,
	                                                               [SERVICE_NEW_PRODUCER] = CONTROL_PRODUCER,
	                                                               [SERVICE_RAISE] = CONTROL_RAISE,
	                                                               [SERVICE_PLACES] = CONTROL_PLACES};
	const struct service_command_row *row = service_command_row(command->kind);
	const bool creates = command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_CREATE_READER;
	const bool sets = command->kind == SERVICE_SET;
	const char *const key = creates ? command->name : sets ? command->key : NULL;
	/* control_encode takes only the fields that the type has. */
	*control = (struct control){.type = types[command->kind],
	                            .log = command->log,
	                            .reader = creates ? 0 : command->reader,
	                            .offset = command->offset,
	                            .retain_bytes = command->bytes,
	                            .retain_ns = command->time_ns,
	                            .session_key = command->session_key,
	                            .token = command->token,
	                            .on = command->on,
	                            .level = (uint32_t)command->offset,
	                            .delivery = command->delivery,
	                            .flag = row->bit,
	                            .key = key,
	                            .key_size = key != NULL ? strlen(key) : 0,
	                            .value = command->setting,
	                            .value_size = creates ? 0 : command->setting_size};
	if (row->flag != NULL)
		control->type = row->subject == SERVICE_OF_LOG ? CONTROL_LOG_FLAG : CONTROL_READER_FLAG;
	/* The leader may be of a version that knows only the default log. */
	if (command->log == SERVICE_DEFAULT_LOG && command->kind == SERVICE_TRIM)
		control->type = CONTROL_TRIM;
	if (command->log == SERVICE_DEFAULT_LOG && command->kind == SERVICE_RETAIN)
		control->type = CONTROL_RETAIN;
}

void command_finish(const struct cluster *cluster, struct service_command *command)
{
	const struct catalog *table = &cluster->logs.served;
	const struct service_command_row *kind = service_command_row(command->kind);
	const bool finds = command->kind == SERVICE_FIND_LOG;
	if (command->kind == SERVICE_FIND_READERS && command->marks != NULL)
		command->mark_count = marks_list(&table->readers, command->log, command->marks);
	if (command->kind == SERVICE_FIND_HOLDERS) {
		holders_finish(cluster, command);
		return;
	}
	/* Names were checked here, and the leader refuses other arguments with -ERANGE: the leader does not know the command. */
	if (kind->level > 1 && command->status == -EINVAL) {
		command->status = -EPROTONOSUPPORT;
		command->value = cluster->leader;
	}
	if (command->status == -ERANGE)
		command->status = -EINVAL;
	if (command->status != 0 || !kind->read_only || (!finds && command->log == SERVICE_DEFAULT_LOG))
		return;
	const struct catalog_row *row = finds ? catalog_named(table, command->name, strlen(command->name))
	                                      : catalog_row(table, command->log);
	if (finds && strcmp(command->name, SERVICE_DEFAULT_LOG_NAME) == 0)
		command->value = SERVICE_DEFAULT_LOG;
	else if (cluster_detached(cluster))
		command->status = -EHOSTUNREACH;
	else if (table->lost && catalog_active(table) && (row == NULL || !finds))
		command->status = -EUCLEAN;
	else if (row == NULL)
		command->status = finds ? -ENOENT : -EIDRM;
	else
		command->value = finds ? row->log.id : row->log.next_offset;
}

/* ---- The leader ---- */

bool command_concerns(const struct cluster *cluster, const struct control *control)
{
	return control_is_extended(control) || (catalog_active(&cluster->machine.logs) &&
	                                        (control->type == CONTROL_TRIM || control->type == CONTROL_RETAIN));
}

int command_propose(struct cluster *cluster, const struct control *control)
{
	unsigned char code[CONTROL_SIZE_MAX];
	return entries_propose(cluster, LOG_CONTROL, code, control_encode(control, code));
}

/* 0, -EIO, or -EINPROGRESS while the answer is read. */
static int look_up(struct cluster *cluster, enum log_read_kind kind, uint32_t log, uint64_t number,
                   struct lookup_answer *found)
{
	const int rc = lookup(cluster, (struct lookup_question){kind, true, log, number}, found);
	return rc == 0 ? 0 : rc == -EAGAIN ? -EINPROGRESS : -EIO;
}

/* Finds where the record at the control's offset begins in its stream, so that no other member has to. */
static int find_position(struct cluster *cluster, struct control *control, const struct service_log *log)
{
	struct lookup_answer found;
	struct service_log served;
	if (control->offset == log->first_offset || control->offset == log->next_offset) {
		control->position = control->offset == log->first_offset ? log->stream_begin : log->stream_end;
		return 0;
	}
	/* The record is on its way to disk: the command is asked again. */
	if (!served_log(cluster, control->log, &served) || control->offset > served.next_offset)
		return -EHOSTUNREACH;
	control->position = served.stream_end;
	if (control->offset == served.next_offset)
		return 0;
	const int rc = look_up(cluster, LOG_READ_STAT, control->log, control->offset, &found);
	control->position = found.position;
	return rc;
}

/* Moves a trim back to where its record's part begins. That record itself may reach into the next part, and begin it. */
static int round_to_part(struct cluster *cluster, struct control *control, const struct service_log *log)
{
	struct service_log served = {0};
	served_log(cluster, log->id, &served);
	uint64_t border = (control->position + SERVICE_RECORD_SIZE_MAX) / SERVICE_PART_SIZE * SERVICE_PART_SIZE;
	for (; border > log->stream_begin; border -= SERVICE_PART_SIZE) {
		struct lookup_answer found;
		if (border >= served.stream_end)
			continue;
		const int rc = look_up(cluster, LOG_READ_LOCATE, log->id, border, &found);
		if (rc != 0)
			return rc;
		if (found.record.offset <= control->offset) {
			control->offset = found.record.offset;
			control->position = found.position;
			return 0;
		}
	}
	control->offset = 0;
	return 0;
}

int command_trim(struct cluster *cluster, struct control *control, const struct service_log *log, bool found)
{
	if (control->offset <= log->first_offset)
		return 0;
	control->type = CONTROL_TRIM_LOG;
	int rc = found ? 0 : find_position(cluster, control, log);
	const uint64_t asked = control->offset;
	if (rc == 0 && log->whole_parts && asked < log->next_offset) {
		rc = round_to_part(cluster, control, log);
		if (rc == 0)
			rc = border_advance(cluster, control, log, asked);
	}
	return rc == 0 && control->offset > log->first_offset ? command_propose(cluster, control) : rc;
}

/* A member that is not known to understand a level, or 0. One that is away may have gone back to an older version. */
static uint64_t old_member(struct cluster *cluster, uint32_t level)
{
	const struct machine_members *members = &cluster->machine.members;
	for (size_t i = 0; i < members->count; i++) {
		const uint64_t id = members->members[i].id;
		const struct peer *peer = peer_find(cluster, id, false);
		if (id != cluster->identity.id &&
		    (peer == NULL || peer->level < level || !peer_heard(cluster, id)))
			return id;
	}
	return 0;
}

/* The first step up, which makes the catalog. */
static int activate(struct cluster *cluster)
{
	struct service_log log;
	served_log(cluster, SERVICE_DEFAULT_LOG, &log);
	struct control control = {.type = CONTROL_LEVEL,
	                          .offset = log.first_offset,
	                          .time_ns = log.time_ns,
	                          .retain_bytes = log.retain_bytes,
	                          .retain_ns = log.retain_ns};
	if (cluster->machine.first_offset > control.offset)
		control.offset = cluster->machine.first_offset;
	for (size_t i = cluster->steps.first; i < cluster->steps.end; i++)
		if (cluster->steps.all[i].records)
			control.time_ns = cluster->steps.all[i].after.time_ns;
	const int rc = find_position(cluster, &control, &log);
	return rc == 0 ? command_propose(cluster, &control) : rc;
}

/* Each of these returns 0, a refusal, or an error of proposing. */

int command_prepare(struct cluster *cluster, uint32_t level, uint64_t *member)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct control raise = {.type = CONTROL_RAISE, .level = level};
	if (catalog_level(table) >= level)
		return 0;
	*member = level > CATALOG_LEVEL_MAX ? cluster->identity.id : old_member(cluster, level);
	if (*member != 0)
		return -EPROTONOSUPPORT;
	int rc = catalog_active(table) ? 0 : activate(cluster);
	if (rc == 0 && level > CATALOG_LEVEL)
		rc = command_propose(cluster, &raise);
	if (rc == 0)
		observe_event(OBSERVE_INFO, "level_raised", OBSERVE_NUMBER("to", level));
	return rc;
}

static int create(struct cluster *cluster, struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *row = catalog_named(table, control->key, control->key_size);
	if (row != NULL) {
		*value = row->log.id;
		return row->token == control->token ? 0 : -EEXIST;
	}
	if (room_is_short(cluster))
		return -ENOSPC;
	int rc = command_prepare(cluster, service_name_level(control->key, control->key_size), value);
	if (rc != 0)
		return rc;
	*value = control->log = catalog_free_id(table);
	rc = control->log == 0 ? -EMLINK : command_propose(cluster, control);
	row = catalog_row(table, control->log);
	if (rc == 0 && row != NULL)
		observe_event(OBSERVE_INFO, "log_created", OBSERVE_TEXT("log", row->log.name));
	return rc;
}

static int remove_log(struct cluster *cluster, const struct control *control, struct service_log log)
{
	if (log.id == SERVICE_DEFAULT_LOG)
		return -EPERM;
	if (readers_set_aside_to(&cluster->machine.logs.readers, log.id))
		return -EBUSY;
	if (log.first_offset < log.next_offset) /* last: nobody should trim a log that stays anyway */
		return -ENOTEMPTY;
	const int rc = command_propose(cluster, control);
	if (rc == 0)
		observe_event(OBSERVE_INFO, "log_removed", OBSERVE_TEXT("log", log.name));
	return rc;
}

static int create_reader(struct cluster *cluster, struct control *control, const struct service_log *log,
                         uint64_t *value)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const struct readers_row *row = readers_named(readers, log->id, control->key, control->key_size);
	if (row != NULL) {
		*value = row->reader.id;
		return row->token == control->token ? 0 : -EEXIST;
	}
	if (control->offset > log->next_offset)
		return -ERANGE;
	if (control->offset < log->first_offset)
		control->offset = log->first_offset;
	int rc = command_prepare(cluster, service_name_level(control->key, control->key_size), value);
	/* Any consumer may create a reader, and must not use up the room of trims. */
	if (rc == 0)
		rc = MUTANT(READERS_WAIT) && room_is_short(cluster)
		             ? -ENOSPC
		             : room_admit(cluster, CONTROL_SIZE + (uint32_t)control->key_size);
	if (rc != 0)
		return rc;
	*value = control->reader = readers_free_id(readers, 0, 0);
	return control->reader == 0 ? -EMLINK : command_propose(cluster, control);
}

/* A CONTROL_MOVE_READER forgets what workers have done. Forward, a place is set instead, which keeps the marks above it in every version.
 * Workers also keep their grant, and so the later records that they have in hand. */
static int move_reader(struct cluster *cluster, const struct control *control, const struct readers_row *row)
{
	const bool forward = control->offset > row->reader.offset, works = row->holder == READERS_WORKERS;
	const struct readers_place place = readers_swap((struct readers_place){
		control->reader, READERS_SET, row->holder, works ? row->grant : 0, control->offset});
	const struct control set = {.type = CONTROL_PLACES, .value = &place, .value_size = sizeof place};
	const bool keeps = forward && (works || row->mark_count > 0) && !MUTANT(MOVE_FORGETS);
	if (control->on && !forward)
		return 0;
	/* Any consumer may move a reader, and must not use up the room of trims. */
	const int rc = room_admit(cluster, CONTROL_SIZE + sizeof place);
	return rc == 0 ? command_propose(cluster, keeps ? &set : control) : rc;
}

static int change_reader(struct cluster *cluster, const struct control *control, const struct service_log *log)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, control->reader);
	if (row == NULL || row->reader.log != log->id)
		return row == NULL && control->type == CONTROL_REMOVE_READER ? 0 : -EIDRM;
	if (control->offset > log->next_offset)
		return -ERANGE;
	return control->type == CONTROL_MOVE_READER ? move_reader(cluster, control, row)
	                                            : command_propose(cluster, control);
}

static int set_delivery(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct readers_row *row = readers_row(&table->readers, control->reader);
	const struct service_delivery *delivery = &control->delivery;
	if (row == NULL || row->reader.log != control->log)
		return -EIDRM;
	if (service_delivery_flaw(delivery, control->log) != NULL)
		return -ERANGE;
	if (delivery->attempts != 0 && catalog_row(table, delivery->dead_letter) == NULL)
		return -ENOENT;
	if (table->level >= SERVICE_QUEUE_LEVEL) {
		const int rc = room_admit(cluster, CONTROL_SIZE + sizeof delivery->dead_letter);
		return rc == 0 ? command_propose(cluster, control) : rc;
	}
	/* The defaults are no reason to give up the way back. */
	if (delivery->in_flight <= 1 && delivery->attempts == 0 && delivery->timeout_ns == 0)
		return 0;
	const int rc = command_prepare(cluster, SERVICE_QUEUE_LEVEL, value);
	return rc == 0 ? command_propose(cluster, control) : rc;
}

static int decide(struct cluster *cluster, struct control *control, uint64_t *value)
{
	if (control->type == CONTROL_RAISE)
		return command_prepare(cluster, control->level, value);
	if (control->type == CONTROL_PRODUCER)
		return produce_issue(cluster, value);
	if (control->type == CONTROL_CREATE_LOG)
		return create(cluster, control, value);
	if (control->type == CONTROL_LOG_FLAG && !control->on && !catalog_active(&cluster->machine.logs))
		return 0;
	const bool adds = control->type == CONTROL_CREATE_READER || (control->type == CONTROL_LOG_FLAG && control->on);
	const int rc = adds ? command_prepare(cluster, CATALOG_LEVEL, value) : 0;
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, control->log);
	if (rc != 0)
		return rc;
	/* The member that was asked has seen the log: a removal may be this one, asked again. */
	if (row == NULL)
		return control->type == CONTROL_REMOVE_LOG ? 0 : -EIDRM;
	switch (control->type) {
	case CONTROL_REMOVE_LOG:
		return remove_log(cluster, control, row->log);
	case CONTROL_TRIM:
	case CONTROL_TRIM_LOG:
		return control->offset > row->log.next_offset ? -EINVAL
		                                              : command_trim(cluster, control, &row->log, false);
	case CONTROL_RETAIN:
	case CONTROL_RETAIN_LOG:
		control->type = CONTROL_RETAIN_LOG;
		return command_propose(cluster, control);
	case CONTROL_LOG_FLAG:
		return command_propose(cluster, control);
	case CONTROL_CREATE_READER:
		return create_reader(cluster, control, &row->log, value);
	case CONTROL_REMOVE_READER:
	case CONTROL_MOVE_READER:
	case CONTROL_READER_FLAG:
		return change_reader(cluster, control, &row->log);
	case CONTROL_DELIVERY:
		return set_delivery(cluster, control, value);
	case CONTROL_PLACES:
		return lease_take(cluster, control);
	default:
		return -EINVAL;
	}
}

int command_take(struct cluster *cluster, const struct message *message, struct control *control,
                 struct request *promise)
{
	/* One of an earlier term may have waited in a queue, and would undo what came after it. */
	if (message->term != core_term(cluster->core))
		return -EHOSTUNREACH;
	if (control->type == CONTROL_MOVE_READER)
		control->on = message->request.sequence != 0;
	const int rc = cluster->machine.logs.lost ? -EUCLEAN : decide(cluster, control, &promise->value);
	if (rc == -EHOSTUNREACH || rc == -EINPROGRESS || rc == -ENOMEM || rc == -ENOTRECOVERABLE ||
	    (rc == -ENOSPC && control->type != CONTROL_PLACES))
		return rc;
	promise->status = rc;
	promise->entry = cluster->machine.entry;
	return 0;
}
