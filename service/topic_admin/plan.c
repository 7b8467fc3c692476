/* Chooses the next command that a partition needs. */
#include "service/topic_admin/change.h"

/* Plans the creation of a partition, and then the commands that copy partition 0's settings to it. */
static bool plan_creation(const struct lane *lane, const struct service_log *log, struct service_command *command)
{
	if (log == NULL) {
		*command = (struct service_command){.kind = SERVICE_CREATE_LOG, .name = lane->name};
		return true;
	}
	/* A leftover log with records that becomes a partition again keeps its own settings. */
	if (lane->commands == 0 && log->next_offset > 0)
		return false;
	return service_partition_inherit(&lane->change->first, log, command);
}

static bool plan_for_log(const struct lane *lane, const struct service_log *log, struct service_command *command)
{
	const struct service_topic_request *request = &lane->change->request;
	const bool empty = service_log_start(log) == log->next_offset;
	*command = (struct service_command){.kind = SERVICE_TRIM, .log = log->id, .offset = log->next_offset};
	if (request->kind == SERVICE_TOPIC_REMOVE) {
		if (empty || !request->force)
			command->kind = SERVICE_REMOVE_LOG;
		else if (service_log_spares_keys(log))
			*command = (struct service_command){.kind = SERVICE_COMPACT, .log = log->id, .on = false};
		return true;
	}
	if (lane->commands > 0)
		return false;
	if (request->kind == SERVICE_TOPIC_TRIM)
		return !empty;
	if (request->kind == SERVICE_TOPIC_FLAG) {
		*command = (struct service_command){.kind = request->flag, .log = log->id, .on = request->on};
		return service_flag_is_on(service_command_row(request->flag), log, NULL) != request->on;
	}
	*command = (struct service_command){
		.kind = SERVICE_RETAIN, .log = log->id, .retain = request->retention, .kept = request->kept};
	return service_retention_differs(&request->retention, request->kept, log);
}

static bool plan_for_reader(const struct lane *lane, const struct service_log *log, struct service_command *command)
{
	const struct service_topic_request *request = &lane->change->request;
	struct service_reader reader = {0};
	const bool exists = service_reader_find(lane->change->service, log->id, request->group, &reader) == 0;
	/* A new reader starts at first_offset or above, so reaching a compacted record needs a move afterwards. */
	const bool created = exists && lane->commands > 0 && command->kind == SERVICE_CREATE_READER &&
	                     log->compacted > 0;
	*command = (struct service_command){
		.kind = SERVICE_REMOVE_READER, .log = log->id, .reader = reader.id, .name = request->group};
	if (lane->commands > 0 && !created)
		return false;
	if (request->kind == SERVICE_GROUP_REMOVE)
		return exists;
	if (request->kind == SERVICE_TOPIC_FLAG) {
		command->kind = request->flag;
		command->on = request->on;
		return exists && service_flag_is_on(service_command_row(request->flag), log, &reader) != request->on;
	}
	command->kind = exists ? SERVICE_MOVE_READER : SERVICE_CREATE_READER;
	if (request->place == SERVICE_AT_TIME && !lane->placed)
		return true;
	command->offset = request->place == SERVICE_AT_FIRST ? service_log_start(log)
	                  : request->place == SERVICE_AT_END ? log->next_offset
	                                                     : lane->offset;
	if (created)
		return command->offset < reader.offset;
	return !exists || reader.offset != command->offset || reader.handled > 0 || reader.failing > 0;
}

bool plan_command(struct lane *lane)
{
	const struct change *change = lane->change;
	struct service_log log;
	const bool exists = service_log_find(change->service, lane->name, &log) == 0;
	if (CREATES(change))
		return plan_creation(lane, exists ? &log : NULL, &lane->command);
	return exists &&
	       (check_has_group(&change->request) ? plan_for_reader : plan_for_log)(lane, &log, &lane->command);
}

void plan_lane(struct change *change, struct lane *lane, size_t index)
{
	const int32_t partition = ((const int32_t *)change->partitions.data)[index];
	*lane = (struct lane){.change = change};
	service_partition_name(change->request.topic, partition, lane->name);
}
