/* admin: the shared code of the requests that administer topics. Each has a list of items, such as topics, which
 * succeed or fail independently. The items are processed in order, one command at a time.
 *
 *   admin.c          the loop over the items
 *   admin_topics.c   CreateTopics, CreatePartitions
 *   admin_delete.c   DeleteTopics, DeleteRecords
 *   admin_configs.c  changing a topic's settings: AlterConfigs, IncrementalAlterConfigs
 *   admin_describe.c showing them: DescribeConfigs
 *   admin_settings.c reading them from a request, and storing them
 *   admin_cleanup.c  those settings as a log's flags and retention
 *   admin_replicas.c AlterPartitionReassignments, ListPartitionReassignments
 *   log_dirs.c       DescribeLogDirs
 *
 * May use: groups/group.h, for the limits that it shows as a broker's settings. */
#ifndef CLOG_NET_KAFKA_ADMIN_ADMIN_H
#define CLOG_NET_KAFKA_ADMIN_ADMIN_H

#include "net/kafka/private.h"
#include "service/topics/configs.h"

/* Submits the current item's next command with admin_command, or waits with admin_pause, and returns their result.
 * Returns SERVICE_DONE when the item is finished. It is not called again for an item whose command has failed. */
typedef int (*admin_step_cb)(struct request *request);

enum { ADMIN_OF_TOPIC = 2, ADMIN_OF_BROKER = 4 };                             /* types of resources */
enum { ADMIN_FROM_TOPIC = 1, ADMIN_FROM_BROKER = 4, ADMIN_FROM_DEFAULT = 5 }; /* sources of values */

/* The settings that a request asks for. Those that it does not name stay as they are. */
struct admin_settings {
	uint64_t given;                      /* a bit for each config that the request sets or deletes */
	const char *values[SERVICE_CONFIGS]; /* the values of those configs; NULL to delete one */
	unsigned list_edits;                 /* the number of edits of lists so far */
	/* The meaning of those values for the logs. */
	struct service_retention retention;
	unsigned named;          /* the limits that are named: SERVICE_RETAIN_BYTES, SERVICE_RETAIN_AGE */
	unsigned added, removed; /* the SERVICE_POLICY_* bits to add to cleanup.policy, and to remove */
	bool forgets_policy;     /* the request replaces all settings, and does not name the policy */
	uint64_t lag_ns;         /* min.compaction.lag.ms */
	bool lag_named;
	uint64_t tombstone_ns;        /* delete.retention.ms */
	bool append_time, time_named; /* message.timestamp.type */
	const char *compaction_flaw;  /* why the settings are invalid for a compacted topic (static), or NULL */
};

/* The limits that Kafka clients have stored for a topic and that its logs still match, before a request changes
 * them. */
struct admin_stored {
	unsigned limits; /* which limits are stored: SERVICE_RETAIN_AGE, SERVICE_RETAIN_BYTES */
	uint64_t time_ns, bytes;
	uint64_t lag_ns; /* min.compaction.lag.ms; 0 if it is not stored */
};

/* The flags and retention that a partition's log should get. */
struct admin_cleanup {
	unsigned policy;
	struct service_retention retention;
	unsigned kept; /* the SERVICE_RETAIN_* limits that stay unchanged, as in a service_command */
	bool append_time;
};

/* The state of a request that admin_run processes. */
struct admin {
	admin_step_cb step;
	uint32_t item, item_count;
	int16_t elsewhere;         /* the error code that redirects a client to the leader */
	uint32_t topic, partition; /* for a request whose items are the partitions of several topics */
	/* The state of the current item; all zeros before its first step. */
	struct admin_item {
		uint32_t commands;                   /* commands submitted so far */
		const char *name;                    /* the item's topic; the first step sets this and the next two */
		int16_t *error;                      /* the item's error code in the answer */
		const char **message;                /* the item's error message in the answer, or NULL */
		int tolerated;                       /* an error of the last command that does not fail the item */
		uint32_t partition, partition_count; /* the steps' current partition, and the topic's count */
		uint32_t first;                      /* the lowest partition that is to be created */
		char log_name[SERVICE_LOG_NAME_SIZE]; /* the name of the log that is being created */
		uint32_t first_created;   /* the first new log's id, for undoing a failed creation; else 0 */
		struct service_log model; /* partition 0 of a topic that gets more partitions; else zeros */
		/* Whether admin_store has submitted its command, and whether that must succeed. */
		enum { ADMIN_UNSTORED, ADMIN_OPTIONAL, ADMIN_REQUIRED } storing;
		struct admin_settings settings;
		struct admin_stored stored;
		const char *spared;           /* a setting that admin_cleanup_spare left unchanged, or NULL */
		struct admin_cleanup cleanup; /* the target settings of `partition` */
		unsigned phase;               /* admin_configure's progress with that partition */
		struct topic_hiding hiding;   /* hides the topic, at most until the item ends */
	} now;
};

/* ---- admin.c ---- */

/* Brings the logs up to date, processes `count` items with `step`, and sends the answer. */
void admin_run(struct request *request, uint32_t count, admin_step_cb step, int16_t elsewhere);
/* Begins an item: checks that this member may answer, the topic's name, and the caller's right on it. Only the leader
 * may answer, unless `anywhere`. False: the item has failed. */
bool admin_begin(struct request *request, unsigned action, bool anywhere);
/* Fails the current item. The message must live as long as the request. Returns SERVICE_DONE. */
int admin_refuse(struct request *request, int16_t code, const char *sentence);
/* Finds the log of a partition of the item's topic. False: the item has failed. */
bool admin_find(struct request *request, int32_t partition, struct service_log *log);
/* Submits a command for the current item. Returns as request_command does. */
int admin_command(struct request *request, struct service_command command);
/* A step that applies the item's `cleanup`, and the other flags of its `model`, to its `partition`. SERVICE_DONE: all
 * are applied, or the item has failed. */
int admin_configure(struct request *request);
/* Calls the step again after a tick. Returns SERVICE_PENDING. */
int admin_pause(struct request *request);

/* ---- admin_topics.c ---- */

/* A step for an item that has failed: removes the logs that it has created. */
int admin_undo_creation(struct request *request);

/* ---- admin_settings.c ---- */

enum admin_operation { ADMIN_SET, ADMIN_DELETE, ADMIN_APPEND, ADMIN_SUBTRACT };

#define ADMIN_SETTING(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, STRING, value, 0, .nullable = true)
SCHEMA(setting, ADMIN_SETTING);

/* Adds a setting to the item's, or refuses it. False: the item has failed. */
bool admin_take_setting(struct request *request, const char *name, int operation, const char *value);
/* Marks every setting as deleted. Call it before taking the settings of a request that replaces them all. */
void admin_reset_settings(struct request *request);
/* Call these before and after taking the settings of an incremental request. Lists start with the topic's current
 * values, and a long min.compaction.lag.ms carries over into a new policy. */
void admin_begin_edits(struct request *request, const struct service_configs_view *view);
void admin_end_edits(struct request *request, const struct service_configs_view *view);

/* Whether the cluster's level allows storing configs. */
bool admin_stores_configs(const struct request *request);
/* Whether the settings must be stored, because the item's `cleanup` alone would drop records that they ask to keep. */
bool admin_must_store(const struct request *request);
/* Encodes the item's settings as configs, in the request's memory. NULL if they should not be stored. */
const char *admin_text_to_store(struct request *request);
/* A step that stores the item's settings, once. If `optional`, a low level or lack of space does not fail the item. */
int admin_store(struct request *request, bool optional);
/* An item's last step: an optional admin_store, and then an event if a setting does not read back as requested. */
int admin_store_last(struct request *request);

/* ---- admin_describe.c ---- */

#define ADMIN_ENTRY(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	F(m, STRING, value, 0, .nullable = true)                                                                       \
	F(m, INT8, read_only, 0)                                                                                       \
	F(m, INT8, is_default, 0, .before = 1)                                                                         \
	F(m, INT8, source, 1)                                                                                          \
	F(m, INT8, sensitive, 0)                                                                                       \
	A(m, nothing, synonyms, 1)                                                                                     \
	F(m, INT8, type, 3)                                                                                            \
	F(m, STRING, documentation, 3, .nullable = true)
SCHEMA(entry, ADMIN_ENTRY);

/* Returns the settings that a new topic would show, and sets *count. They live as long as the request. */
struct entry *admin_describe_new(struct request *request, const struct admin_cleanup *cleanup, uint32_t *count);
/* Returns one setting of a topic, which lives as long as the request. A NULL value means that it is not shown. */
struct entry admin_describe_one(struct request *request, const struct service_configs_view *view,
                                enum service_config config);
/* The number of voters in the cluster. */
unsigned admin_voters(const struct request *request);

/* ---- admin_cleanup.c ---- */

/* A log's current flags and retention. */
struct admin_cleanup admin_cleanup_of(const struct service_log *log);
/* Computes a log's new `cleanup` from the settings. Returns NULL, or a static message that says why they are
 * refused. */
const char *admin_cleanup_plan(const struct admin_settings *settings, const struct service_log *log,
                               struct admin_cleanup *cleanup);
/* Reads the stored limits from a topic's configs. */
struct admin_stored admin_cleanup_stored(const struct service_configs_view *view);
/* Changes a copy of the settings for an existing log, so that a default shortens only a limit in `stored`. Returns the
 * name of a setting that keeps its value for that reason, or NULL. */
const char *admin_cleanup_spare(struct admin_settings *settings, const struct admin_stored *stored,
                                const struct service_log *log);
/* Builds the command that sets a log's retention to that of `cleanup`. */
struct service_command admin_cleanup_retain(const struct admin_cleanup *cleanup, uint32_t log);
/* Builds the next command that brings the log to `cleanup`. Start with *phase at 0. Returns false, and resets *phase,
 * when no command remains. */
bool admin_cleanup_next(const struct admin_cleanup *cleanup, const struct service_log *log, unsigned *phase,
                        struct service_command *command);

#endif
