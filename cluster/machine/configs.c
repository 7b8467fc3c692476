#include "cluster/machine/configs.h"

#include "cluster/machine/catalog.h"

#include <errno.h>
#include <stdlib.h>

bool configs_fit(const struct catalog *table, const struct catalog_row *row, size_t size)
{
	return table->configs_size - service_configs_size(row->log.configs) + size <= SERVICE_ALL_CONFIGS_SIZE;
}

int configs_set(struct catalog *table, struct catalog_row *row, const char *text, size_t size)
{
	struct service_configs configs;
	if (!service_configs_decode(&configs, text, size) || !configs_fit(table, row, size))
		return -EBADMSG;
	char *const copy = size > 0 ? calloc(1, size + 1) : NULL;
	if (copy != NULL)
		memcpy(copy, text, size);
	else if (size > 0)
		return -ENOMEM;
	table->configs_size = table->configs_size - service_configs_size(row->log.configs) + size;
	free((void *)row->log.configs);
	row->log.configs = copy;
	return 0;
}

static uint64_t time_of(const struct catalog *table, const struct service_log *log, enum service_config config)
{
	char topic[SERVICE_LOG_NAME_SIZE];
	struct service_configs configs;
	uint64_t time_ns = 0;
	service_topic_of(log->name, topic);
	const struct catalog_row *const first = catalog_named(table, topic, strlen(topic));
	if (first != NULL &&
	    service_configs_decode(&configs, first->log.configs, service_configs_size(first->log.configs)))
		service_config_read_time(configs.values[config], &time_ns);
	return time_ns;
}

uint64_t configs_tombstone_ns(const struct catalog *table, const struct service_log *log)
{
	return time_of(table, log, SERVICE_CONFIG_TOMBSTONE_MS);
}

uint64_t configs_lag_ns(const struct catalog *table, const struct service_log *log)
{
	return log->expire_keys ? time_of(table, log, SERVICE_CONFIG_LAG_MS) : 0;
}
