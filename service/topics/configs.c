/* The table of configs, and their bytes. */
#include "service/topics/configs.h"

#include <assert.h>

#define FIRST_LETTER 'A'
#define STORAGE "storage tuning is not supported; clog manages its files automatically"
#define CODEC "compression is set for the whole cluster, not per topic"
#define SYNCED "every record is synced to disk on a majority of voters before it is acknowledged"
#define THROTTLE "replication throttling is not supported"
#define ANY_TIME "timestamp limits are not supported; records with any timestamp are accepted"
#define LOCAL "tiered storage is not supported"
#define FORMAT "clog supports only the record format of Kafka 0.11 and later"
#define UNLIMITED "this setting applies only if cleanup.policy includes 'delete'"
#define UNCOMPACTED "this setting applies only if cleanup.policy includes 'compact'"
static_assert(SERVICE_RECORD_SIZE_MAX == 1044480, "a sentence names it");

/* A row's index is the setting's stored number: add new ones at the end, at a new format level. */
static const struct {
	const char *name;
	const char *no_effect;
	unsigned unless; /* the setting does have an effect if the cleanup policy has this bit */
} rows[] = {
	[SERVICE_CONFIG_RETENTION_MS] = {"retention.ms", UNLIMITED, SERVICE_POLICY_DELETE},
	[SERVICE_CONFIG_RETENTION_BYTES] = {"retention.bytes", UNLIMITED, SERVICE_POLICY_DELETE},
	[SERVICE_CONFIG_POLICY] = {"cleanup.policy"},
	[SERVICE_CONFIG_LAG_MS] = {"min.compaction.lag.ms", UNCOMPACTED, SERVICE_POLICY_COMPACT},
	[SERVICE_CONFIG_TOMBSTONE_MS] = {"delete.retention.ms", UNCOMPACTED, SERVICE_POLICY_COMPACT},
	[SERVICE_CONFIG_TIME_TYPE] = {"message.timestamp.type"},
	[SERVICE_CONFIG_COMPRESSION] = {"compression.type", CODEC},
	[SERVICE_CONFIG_MESSAGE_SIZE] = {"max.message.bytes",
                                         "the size limit is fixed at 1044480 bytes per record value"},
	[SERVICE_CONFIG_INSYNC_REPLICAS] = {"min.insync.replicas", SYNCED},
	[SERVICE_CONFIG_THROTTLED_LEADERS] = {"leader.replication.throttled.replicas", THROTTLE},
	[SERVICE_CONFIG_THROTTLED_FOLLOWERS] = {"follower.replication.throttled.replicas", THROTTLE},
	{"compression.gzip.level", CODEC},
	{"compression.lz4.level", CODEC},
	{"compression.zstd.level", CODEC},
	{"file.delete.delay.ms", STORAGE},
	{"flush.messages", SYNCED},
	{"flush.ms", SYNCED},
	{"index.interval.bytes", STORAGE},
	{"local.retention.bytes", LOCAL},
	{"local.retention.ms", LOCAL},
	{"max.compaction.lag.ms",
         "a maximum compaction lag is not supported; run 'clog log compact' to compact the log now"},
	{"message.downconversion.enable", FORMAT},
	{"message.format.version", FORMAT},
	{"message.timestamp.after.max.ms", ANY_TIME},
	{"message.timestamp.before.max.ms", ANY_TIME},
	{"message.timestamp.difference.max.ms", ANY_TIME},
	{"min.cleanable.dirty.ratio", STORAGE},
	{"preallocate", STORAGE},
	{"remote.log.copy.disable", LOCAL},
	{"remote.log.delete.on.disable", LOCAL},
	{"remote.storage.enable", LOCAL},
	{"segment.bytes", STORAGE},
	{"segment.index.bytes", STORAGE},
	{"segment.jitter.ms", STORAGE},
	{"segment.ms", STORAGE},
	{"unclean.leader.election.enable", "unclean leader election is not supported"},
};
static_assert(sizeof rows / sizeof rows[0] == SERVICE_CONFIGS, "each config has a row");
static_assert(SERVICE_CONFIGS * (SERVICE_CONFIG_SIZE_MAX + 2) + 2 * SERVICE_CONFIG_LIST_SIZE_MAX < SERVICE_CONFIGS_SIZE,
              "a topic can have them all");

const char *service_config_name(enum service_config config)
{
	return rows[config].name;
}

enum service_config service_config_find(const char *name)
{
	enum service_config config = 0;
	while (config < SERVICE_CONFIGS && strcmp(rows[config].name, name) != 0)
		config++;
	return config;
}

static bool lists_replicas(enum service_config config)
{
	return config == SERVICE_CONFIG_THROTTLED_LEADERS || config == SERVICE_CONFIG_THROTTLED_FOLLOWERS;
}

bool service_config_is_list(enum service_config config)
{
	return config == SERVICE_CONFIG_POLICY || lists_replicas(config);
}

const char *service_config_no_effect(enum service_config config, unsigned policy)
{
	return (policy & rows[config].unless) != 0 ? NULL : rows[config].no_effect;
}

static bool can_store(enum service_config config, const char *value, size_t size)
{
	for (size_t i = 0; i < size; i++)
		if (value[i] < ' ' || value[i] > '~')
			return false;
	return size <= (lists_replicas(config) ? SERVICE_CONFIG_LIST_SIZE_MAX : SERVICE_CONFIG_SIZE_MAX);
}

size_t service_configs_encode(const char *const values[SERVICE_CONFIGS], char text[SERVICE_CONFIGS_SIZE])
{
	char *at = text;
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++) {
		if (values[config] == NULL || !can_store(config, values[config], strlen(values[config])))
			continue;
		*at++ = (char)(FIRST_LETTER + config);
		at = stpcpy(at, values[config]);
		*at++ = '\n';
	}
	*at = '\0';
	return (size_t)(at - text);
}

bool service_configs_decode(struct service_configs *configs, const char *text, size_t size)
{
	memset(configs->values, 0, sizeof configs->values);
	if (size == 0 || size >= SERVICE_CONFIGS_SIZE)
		return size == 0;
	const char *const end = mempcpy(configs->text, text, size);
	int last = -1;
	for (char *line = configs->text; line < end;) {
		char *const newline = memchr(line, '\n', (size_t)(end - line));
		const int config = *line - FIRST_LETTER;
		if (newline == NULL || config <= last || config >= SERVICE_CONFIGS ||
		    !can_store(config, line + 1, (size_t)(newline - line - 1)))
			return false;
		*newline = '\0';
		configs->values[config] = line + 1;
		last = config;
		line = newline + 1;
	}
	return true;
}
