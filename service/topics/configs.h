/* A topic's *configs*: the settings that Kafka's clients have given it, in their own words. This continues topics.h.
 *
 * The first partition stores them, and they go with it. Five of them stand for the partitions' flags and retention,
 * which any interface can change. There the logs decide, and a stored value counts only while it agrees with them.
 * Compaction reads two times from the configs themselves. The others have no effect.
 *
 * Encoded, configs are a text with a line for each, in the order of their numbers: the character 'A' plus the number,
 * and the value. NULL is the same as an empty text. */
#ifndef CLOG_SERVICE_TOPICS_CONFIGS_H
#define CLOG_SERVICE_TOPICS_CONFIGS_H

#include "service/topics/topics.h"

#define SERVICE_CONFIGS_LEVEL 5U               /* that storing them needs */
#define SERVICE_CONFIG_SIZE_MAX 64U            /* bytes of a value, which is printable ASCII */
#define SERVICE_CONFIG_LIST_SIZE_MAX 1024U     /* of a list of replicas */
#define SERVICE_CONFIGS_SIZE 4608U             /* room for any topic's text, with its NUL */
#define SERVICE_ALL_CONFIGS_SIZE (320U << 10U) /* bytes of all topics' texts */

#define SERVICE_MS_NS 1000000U                        /* Kafka's unit of time */
#define SERVICE_TOMBSTONE_NS UINT64_C(86400000000000) /* that a tombstone stays at least */
#define SERVICE_LAG_NS UINT64_C(3600000000000)        /* that history stays, unless a setting says otherwise */
#define SERVICE_CREATE_TIME_WORD "CreateTime"         /* the default of message.timestamp.type */
#define SERVICE_APPEND_TIME_WORD "LogAppendTime"      /* with the flag append_time */

/* The numbers are stored. configs.c has the names, also of those that no code refers to. */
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

/* Kafka's name for it. Static. */
const char *service_config_name(enum service_config config);
/* The reverse. SERVICE_CONFIGS if Kafka's topics have no such setting. */
enum service_config service_config_find(const char *name);
/* Whether its value is a list with commas. */
bool service_config_is_list(enum service_config config);
/* Why it has no effect on a topic with this policy, as a static sentence; NULL: it has. */
const char *service_config_no_effect(enum service_config config, unsigned policy);
/* Leaves out values that are too long or not printable. Returns the size, without the NUL. */
size_t service_configs_encode(const char *const values[SERVICE_CONFIGS], char text[SERVICE_CONFIGS_SIZE]);
/* Decodes so many bytes, which need no NUL. False unless service_configs_encode can have made them. */
bool service_configs_decode(struct service_configs *configs, const char *text, size_t size);

/* The bytes of a text, which may be NULL. */
static inline size_t service_configs_size(const char *text)
{
	return text != NULL ? strlen(text) : 0;
}

/* ---- Values. These return false for an invalid one. ---- */

/* Reads a list such as "delete, compact", which may be empty. */
bool service_config_read_policy(const char *value, unsigned *policy);
/* Reads retention.ms or retention.bytes as a limit of struct service_retention. */
bool service_config_read_limit(enum service_config config, const char *value, uint64_t *limit);
/* Reads milliseconds, from 0 on. The result is at most INT64_MAX, and 0 if the value is invalid or NULL. */
bool service_config_read_time(const char *value, uint64_t *time_ns);

/* ---- A topic as Kafka's tools see it ---- */

/* The policy that a log's flags stand for. */
unsigned service_log_policy(const struct service_log *log);
/* For how long its records stay uncompacted at least, by its flags and retention. */
uint64_t service_log_lag_ns(const struct service_log *log);

/* Where the partitions differ, a tool must not take a setting for made while one lacks it. So it sees the highest
 * limits, and a flag only if all partitions have it. */
struct service_configs_view {
	struct service_topic topic; /* with the retention that applies to current values */
	unsigned policy;
	uint64_t lag_ns;
	bool append_time;
	struct service_configs own; /* those stored values that agree with the above */
};

/* Gives the view of a topic that exists, at a member. */
void service_configs_view(struct service *service, const char *topic, struct service_configs_view *view);
/* The same for a topic whose only partition would be this log. */
void service_configs_preview(const struct service_log *log, struct service_configs_view *view);

#endif
