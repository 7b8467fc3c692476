/* The leader creates logs, and stores their topics' configs. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>

int creation_take(struct cluster *cluster, struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *row = catalog_named(table, control->key, control->key_size);
	if (row != NULL) {
		*value = row->log.id;
		return row->token == control->token ? 0 : -EEXIST;
	}
	if (room_is_short(cluster))
		return -ENOSPC;
	if (table->count > SERVICE_LOGS_MAX) /* checked first, so that the level is not raised in vain */
		return -EMLINK;
	int rc = propose_level(cluster, service_name_level(control->key, control->key_size), value);
	if (rc != 0)
		return rc;
	*value = control->log = catalog_free_id(table);
	rc = control->log == 0 ? -EMLINK : propose_control(cluster, control);
	row = catalog_row(table, control->log);
	if (rc == 0 && row != NULL)
		observe_event(OBSERVE_INFO, "log_created", OBSERVE_TEXT("log", row->log.name));
	return rc;
}

/* The leader fills in the unchanged configs, so concurrent changes of different configs do not undo each other. */
int creation_configure(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *row = catalog_offered(table, control->log);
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
		rc = propose_level(cluster, SERVICE_CONFIGS_LEVEL, value);
	return rc == 0 ? propose_control(cluster, &whole) : rc;
}
