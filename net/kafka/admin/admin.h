/* admin: what the requests that change topics share. Each has a list of items, such as topics, which succeed or fail on
 * their own. They are worked on in turn, one command at a time.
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

/* Gives the next command for the current item by admin_command, or waits by admin_pause, and returns as they do; or
 * returns SERVICE_DONE when the item is finished. It is not called again for an item whose command has failed. */
typedef int (*admin_step_cb)(struct request *request);

enum { ADMIN_OF_TOPIC = 2, ADMIN_OF_BROKER = 4 };                             /* types of resources */
enum { ADMIN_FROM_TOPIC = 1, ADMIN_FROM_BROKER = 4, ADMIN_FROM_DEFAULT = 5 }; /* sources of values */

/* The settings that a request asks for. One that it does not name stays as it is. */
struct admin_settings {
	uint64_t given;                      /* the bits of the configs that it sets or deletes */
	const char *values[SERVICE_CONFIGS]; /* of those; NULL: it is deleted */
	unsigned list_edits;                 /* so far */
	/* What they mean. */
	struct service_retention retention;
	unsigned named;          /* its limits, as SERVICE_RETAIN_BYTES and SERVICE_RETAIN_AGE */
	unsigned added, removed; /* words of the policy */
	bool forgets_policy;     /* the request replaces all settings, and does not name the policy */
	uint64_t lag_ns;         /* min.compaction.lag.ms */
	bool lag_named;
	uint64_t tombstone_ns;        /* delete.retention.ms */
	bool append_time, time_named; /* message.timestamp.type */
	const char *compaction_flaw; /* why a compacted topic cannot have them; static. NULL: it can */
};

/* What Kafka's protocol has stored for a topic, as far as its logs agree before a request changes them. */
struct admin_stored {
	unsigned limits; /* which of these two, as in `named` */
	uint64_t time_ns, bytes;
	uint64_t lag_ns; /* 0: none */
};

/* What a partition's log is to get. */
struct admin_cleanup {
	unsigned policy;
	struct service_retention retention;
	unsigned kept; /* as in a command */
	bool append_time;
};

/* The state of such a request. */
struct admin {
	admin_step_cb step;
	uint32_t item, item_count;
	int16_t elsewhere;         /* the code that sends a client to the leader */
	uint32_t topic, partition; /* for a request whose items are the partitions of several topics */
	/* Of the current item; zero before its first step. */
	struct admin_item {
		uint32_t commands;                   /* given so far */
		const char *name;                    /* the first step sets these: its topic, */
		int16_t *error;                      /* its code in the answer, */
		const char **message;                /* and its sentence there, if the answer has one */
		int tolerated;                       /* a status of the last command that is no failure */
		uint32_t partition, partition_count; /* the steps' own, as the rest */
		uint32_t first;                      /* the lowest partition that is to be created */
		char log_name[SERVICE_LOG_NAME_SIZE]; /* of the one that is being created */
		uint32_t first_created;   /* the id of its first new log, while a failure would remove them; 0: none */
		struct service_log model; /* the first partition of a topic that grows; else all zero */
		/* How admin_store has given its command. */
		enum { ADMIN_UNSTORED, ADMIN_OPTIONAL, ADMIN_REQUIRED } storing;
		struct admin_settings settings;
		struct admin_stored stored;
		const char *spared;           /* the name of a setting that admin_cleanup_spare has kept; NULL: none */
		struct admin_cleanup cleanup; /* of `partition` */
		unsigned phase;               /* how far admin_configure has come with it */
		struct topic_hiding hiding; /* ends with the item */
	} now;
};

/* ---- admin.c ---- */

/* Brings the logs up to date, works on so many items, and answers. */
void admin_run(struct request *request, uint32_t count, admin_step_cb step, int16_t elsewhere);
/* Begins an item: checks that this member may answer, the topic's name, and the caller's right on it. Only the leader
 * may answer, unless `anywhere`. False: the item has failed. */
bool admin_begin(struct request *request, unsigned action, bool anywhere);
/* Fails the item. The sentence must live as long as the request. Returns SERVICE_DONE. */
int admin_refuse(struct request *request, int16_t code, const char *sentence);
/* Gives the log of a partition of the item's topic. False: the item has failed. */
bool admin_find(struct request *request, int32_t partition, struct service_log *log);
/* As request_command. */
int admin_command(struct request *request, struct service_command command);
/* A step that gives the item's `cleanup`, and the other flags of its `model`, to its `partition`. SERVICE_DONE: it has
 * them, or the item has failed. */
int admin_configure(struct request *request);
/* Has the step called again after a tick. Returns SERVICE_PENDING. */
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
/* Before the settings of a request that replaces all: deletes each. */
void admin_reset_settings(struct request *request);
/* Before and after those of a request that edits some. Lists begin as the topic has them, and a long
 * min.compaction.lag.ms is carried into a new policy. */
void admin_begin_edits(struct request *request, const struct service_configs_view *view);
void admin_end_edits(struct request *request, const struct service_configs_view *view);

/* Whether the cluster has the level for configs. */
bool admin_stores_configs(const struct request *request);
/* Whether the topic, with the item's `cleanup`, keeps the records that the settings ask for only if they are stored. */
bool admin_must_store(const struct request *request);
/* The settings as configs, which live as long as the request. NULL: they are not to be stored. */
const char *admin_text_to_store(struct request *request);
/* A step that stores them, once. If it is optional, the lack of the level or of room does not fail the item. */
int admin_store(struct request *request, bool optional);
/* An item's last step: the same, optionally, and then an event if a setting does not read back. */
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

/* Gives the settings that a new topic would show, and their count. They live as long as the request. */
struct entry *admin_describe_new(struct request *request, const struct admin_cleanup *cleanup, uint32_t *count);
/* Gives one setting of a topic, which lives as long as the request. Without a value it is not shown. */
struct entry admin_describe_one(struct request *request, const struct service_configs_view *view,
                                enum service_config config);
/* How many members vote. */
unsigned admin_voters(const struct request *request);

/* ---- admin_cleanup.c ---- */

/* What a log has now. */
struct admin_cleanup admin_cleanup_of(const struct service_log *log);
/* Works out what the settings make of a log. Returns NULL, or why they are refused, as a static sentence. */
const char *admin_cleanup_plan(const struct admin_settings *settings, const struct service_log *log,
                               struct admin_cleanup *cleanup);
/* Reads that from a topic's configs. */
struct admin_stored admin_cleanup_stored(const struct service_configs_view *view);
/* Changes a copy of the settings for an existing log, so that a default shortens only what is `stored`. Returns the
 * name of a setting that keeps its value for that reason, or NULL. */
const char *admin_cleanup_spare(struct admin_settings *settings, const struct admin_stored *stored,
                                const struct service_log *log);
/* The command that sets its retention. */
struct service_command admin_cleanup_retain(const struct admin_cleanup *cleanup, uint32_t log);
/* Gives the next command that the log needs. *phase is 0 at first, and again after false: the log needs no more. */
bool admin_cleanup_next(const struct admin_cleanup *cleanup, const struct service_log *log, unsigned *phase,
                        struct service_command *command);

#endif
