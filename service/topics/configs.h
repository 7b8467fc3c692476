/* A topic's *configs*: the settings that Kafka's clients have given it, in their own words. This continues topics.h.
 *
 * The first partition stores them, and they are removed with it. Five of them mirror the partitions' flags and
 * retention, which any interface can change. For those five the logs decide, and a stored value counts only while it
 * agrees with them. Compaction reads two times from the configs themselves. The others have no effect.
 *
 * Encoded, configs are a text with a line for each, in the order of their numbers: the character 'A' plus the number,
 * and the value. NULL is the same as an empty text. */
#ifndef CLOG_SERVICE_TOPICS_CONFIGS_H
#define CLOG_SERVICE_TOPICS_CONFIGS_H

#include "service/topics/topics.h"

#define SERVICE_CONFIGS_LEVEL 5U               /* the format level that stored topic settings need */
#define SERVICE_CONFIG_SIZE_MAX 64U            /* bytes of a value, which is printable ASCII */
#define SERVICE_CONFIG_LIST_SIZE_MAX 1024U     /* bytes of a value that lists replicas */
#define SERVICE_CONFIGS_SIZE 4608U             /* bytes of one topic's encoded settings, with the NUL */
#define SERVICE_ALL_CONFIGS_SIZE (320U << 10U) /* bytes of all topics' encoded settings together */

#define SERVICE_MS_NS 1000000U                        /* ns in a millisecond, Kafka's unit of time */
#define SERVICE_TOMBSTONE_NS UINT64_C(86400000000000) /* the least time that compaction keeps a tombstone */
#define SERVICE_LAG_NS UINT64_C(3600000000000)        /* how long records stay uncompacted by default */
#define SERVICE_CREATE_TIME_WORD "CreateTime"         /* the default of message.timestamp.type */
#define SERVICE_APPEND_TIME_WORD "LogAppendTime"      /* message.timestamp.type with the flag append_time */

/* Kafka's topic settings. The numbers are stored. configs.c has all names, also of those without an enumerator. */
enum service_config {
	SERVICE_CONFIG_RETENTION_MS,
	SERVICE_CONFIG_RETENTION_BYTES,
	SERVICE_CONFIG_POLICY,
	SERVICE_CONFIG_LAG_MS,
	SERVICE_CONFIG_TOMBSTONE_MS,
	SERVICE_CONFIG_TIME_TYPE,
	SERVICE_CONFIG_COMPRESSION,
	SERVICE_CONFIG_MESSAGE_SIZE,
	SERVICE_CONFIG_INSYNC_REPLICAS,
	SERVICE_CONFIG_THROTTLED_LEADERS,
	SERVICE_CONFIG_THROTTLED_FOLLOWERS,
	SERVICE_CONFIGS = 36
};
#define SERVICE_CONFIG_BIT(config) (UINT64_C(1) << (config))
#define SERVICE_CONFIGS_ALL (SERVICE_CONFIG_BIT(SERVICE_CONFIGS) - 1)

/* The words of cleanup.policy, as bits. */
enum { SERVICE_POLICY_DELETE = 1, SERVICE_POLICY_COMPACT = 2, SERVICE_POLICY_BOTH = 3 };

/* Decoded configs. The values point into the structure, so do not copy it. */
struct service_configs {
	const char *values[SERVICE_CONFIGS]; /* NULL: it is not set */
	char text[SERVICE_CONFIGS_SIZE];
};

/* ---- Names and bytes ---- */

/* Kafka's name for a topic setting, such as "retention.ms". Static. */
const char *service_config_name(enum service_config config);
/* Finds a topic setting by Kafka's name for it. SERVICE_CONFIGS if there is no such setting. */
enum service_config service_config_find(const char *name);
/* Whether the setting's value is a comma-separated list. */
bool service_config_is_list(enum service_config config);
/* A static sentence that says why the setting has no effect under this cleanup policy, or NULL if it has one. */
const char *service_config_no_effect(enum service_config config, unsigned policy);
/* Encodes a topic's settings, except values that are too long or not printable. Returns the size without the NUL. */
size_t service_configs_encode(const char *const values[SERVICE_CONFIGS], char text[SERVICE_CONFIGS_SIZE]);
/* Decodes a topic's settings from `size` bytes, which need no NUL. False if they are not a valid encoding. */
bool service_configs_decode(struct service_configs *configs, const char *text, size_t size);

/* The length of encoded settings; 0 for NULL. */
static inline size_t service_configs_size(const char *text)
{
	return text != NULL ? strlen(text) : 0;
}

/* ---- Values. These return false for an invalid one. ---- */

/* Parses a cleanup.policy such as "delete, compact", which may be empty, into SERVICE_POLICY_* bits. */
bool service_config_read_policy(const char *value, unsigned *policy);
/* Reads retention.ms or retention.bytes as a limit of struct service_retention. */
bool service_config_read_limit(enum service_config config, const char *value, uint64_t *limit);
/* Parses a non-negative number of ms into ns, at most INT64_MAX. Gives 0 if the value is invalid or NULL. */
bool service_config_read_time(const char *value, uint64_t *time_ns);

/* ---- A topic as Kafka's tools see it ---- */

/* The Kafka cleanup.policy, as SERVICE_POLICY_* bits, that corresponds to a log's flags. */
unsigned service_log_policy(const struct service_log *log);
/* The least time that a log's records stay uncompacted, according to its flags and retention. */
uint64_t service_log_lag_ns(const struct service_log *log);

/* A topic's settings as Kafka's tools see them. A tool must not believe that a setting applies while some partition
 * lacks it, so this has the highest limits, and a flag only if all partitions have it. */
struct service_configs_view {
	struct service_topic topic; /* its retention leaves out limits that spare keys' current values */
	unsigned policy;
	uint64_t lag_ns;
	bool append_time;
	struct service_configs own; /* the stored settings that still agree with the fields above */
};

/* Computes the settings of an existing topic as Kafka's tools see them. Only at a member. */
void service_configs_view(struct service *service, const char *topic, struct service_configs_view *view);
/* Like service_configs_view, for a topic whose only partition would be this log. */
void service_configs_preview(const struct service_log *log, struct service_configs_view *view);

#endif
