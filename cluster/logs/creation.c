/* The leader creates logs, and stores their topics' configs. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>

#define INHERITED_MAX (__builtin_popcount(SERVICE_LOG_FLAGS_ALL) + 1) /* commands: the flags, and the retention */

/* The first partition of the topic that a log with the control's name extends. NULL if there is none, or a gap. */
static const struct service_log *first_partition(const struct catalog *table, const struct control *control)
{
	char name[SERVICE_LOG_NAME_SIZE] = "", topic[SERVICE_LOG_NAME_SIZE];
	const struct catalog_row *row = NULL;
	memcpy(name, control->key, control->key_size);
	for (int32_t i = service_topic_of(name, topic); i > 0; i--) {
		row = service_partition_name(topic, i - 1, name) != NULL ? catalog_named(table, name, strlen(name))
		                                                         : NULL;
		if (row == NULL)
			break;
	}
	return row != NULL ? &row->log : NULL;
}

/* The first partition has these settings, so the cluster has their level. */
static int inherit(struct cluster *cluster, const struct service_log *first, const struct service_log *log)
{
	struct service_command command;
	uint64_t member;
	int rc = 0;
	if (first == NULL || log->next_offset > 0)
		return 0;
	for (int i = 0; rc == 0 && i < INHERITED_MAX && service_partition_inherit(first, log, &command); i++) {
		const struct control control = command_control(&command);
		rc = command.kind == SERVICE_COMPACT ? plan_set_flag(cluster, &control, &member)
		                                     : command_propose(cluster, &control);
	}
	return rc;
}

int creation_take(struct cluster *cluster, struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *row = catalog_named(table, control->key, control->key_size);
	if (row != NULL) {
		*value = row->log.id;
		/* An earlier leader may have got no further than the first entry. */
		return row->token == control->token ? inherit(cluster, first_partition(table, control), &row->log)
		                                    : -EEXIST;
	}
	if (room_is_short(cluster))
		return -ENOSPC;
	int rc = command_prepare(cluster, service_name_level(control->key, control->key_size), value);
	if (rc != 0)
		return rc;
	const struct service_log *const first = first_partition(table, control);
	*value = control->log = catalog_free_id(table);
	if (control->log == 0 || (first != NULL && first->compact && table->count == SERVICE_LOGS_MAX))
		return -EMLINK;
	rc = command_propose(cluster, control);
	row = catalog_row(table, control->log);
	if (rc != 0 || row == NULL)
		return rc;
	observe_event(OBSERVE_INFO, "log_created", OBSERVE_TEXT("log", row->log.name));
	return inherit(cluster, first, &row->log);
}

/* The leader fills in the kept configs, so two changes of different ones do not undo each other. */
int creation_configure(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *row = catalog_shown(table, control->log);
	const char *const before = row != NULL && row->log.configs != NULL ? row->log.configs : "";
	struct service_configs old, new;
	char text[SERVICE_CONFIGS_SIZE];
	if (row == NULL && control->log != SERVICE_DEFAULT_LOG)
		return -EIDRM;
	service_configs_decode(&old, before, strlen(before));
	service_configs_decode(&new, control->value, control->value_size);
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++)
		if ((control->kept & SERVICE_CONFIG_BIT(config)) != 0)
			new.values[config] = old.values[config];
	const size_t size = service_configs_encode(new.values, text);
	const struct control whole = {CONTROL_CONFIGS, .log = control->log, .value = text, .value_size = size};
	if (strcmp(text, before) == 0)
		return 0;
	if (row != NULL && !configs_fit(table, row, size))
		return -EOVERFLOW;
	int rc = room_admit(cluster, CONTROL_SIZE + (uint32_t)size);
	if (rc == 0)
		rc = command_prepare(cluster, SERVICE_CONFIGS_LEVEL, value);
	return rc == 0 ? command_propose(cluster, &whole) : rc;
}
