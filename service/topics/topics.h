/* service/topics/ has the parts of Kafka's model that all interfaces share: topics and groups (here), the settings that
 * Kafka's clients store (configs.h), and warnings about brokers (brokers.c).
 *
 * May use: readers/.
 *
 * Topics: the rule that makes one thing of several logs. This continues readers.h.
 *
 * The *partitions* of the topic NAME are the logs NAME, NAME@1, NAME@2 and so on, up to the first gap. A plain log is a
 * topic with one partition. A log NAME@N beyond a gap is *detached*: it remains when a single partition is removed, or
 * when a change of the topic is interrupted. A *group* is the readers of one name in a topic's partitions.
 *
 * All of this follows from names, so it needs no replicated state. service/topic_admin/ shows and changes topics. */
#ifndef CLOG_SERVICE_TOPICS_TOPICS_H
#define CLOG_SERVICE_TOPICS_TOPICS_H

#include "service/readers/readers.h"

#define SERVICE_TOPIC_SIZE_MAX 249u   /* bytes of a topic's name, as in Kafka; leaves room for @PARTITION */
#define SERVICE_PARTITIONS_MAX 10000u /* the most partitions of one topic */

/* A static sentence that says why the name is invalid for a topic, or NULL if it is valid. */
const char *service_topic_flaw(const char *topic);
/* Writes and returns the name of a partition's log: TOPIC or TOPIC@N. NULL if the topic or number is too large. */
const char *service_partition_name(const char *topic, int32_t partition, char name[SERVICE_LOG_NAME_SIZE]);
/* Splits a valid log name TOPIC or TOPIC@N: writes the topic, and returns the partition's number. */
int32_t service_topic_of(const char *name, char topic[SERVICE_LOG_NAME_SIZE]);
/* Whether a log's name is TOPIC or TOPIC@N, even if a lower partition is missing. */
bool service_topic_covers(const char *topic, const char *name);
/* Gives a partition's log, as far as the service knows. -ENOENT. */
int service_partition(struct service *service, const char *topic, int32_t partition, struct service_log *log);
/* How many partitions a topic has; 0: it does not exist. */
uint32_t service_topic_partitions(struct service *service, const char *topic);
/* Whether a log is a partition of a topic that has, or had, several partitions. Writes that topic's name. */
bool service_is_partition(struct service *service, const char *name, char topic[SERVICE_LOG_NAME_SIZE]);
/* Why the topic cannot be removed even when it is empty, as a static sentence; NULL: it can. Ask before trimming it. */
const char *service_topic_obstacle(struct service *service, const char *topic);
/* Gives the next command that copies the settings of `first`, partition 0, to a new partition's log: each flag that the
 * log lacks, and then the retention, unless the log has one. False if no more is needed. */
bool service_partition_inherit(const struct service_log *first, const struct service_log *log,
                               struct service_command *command);

/* Totals over a topic's partitions. */
struct service_topic {
	uint32_t partitions;
	uint64_t records;  /* records that the topic has now, including those that survived compaction */
	uint64_t appended; /* records that were ever appended, including trimmed ones */
	uint64_t bytes;    /* the size of the records that it has now */
	uint64_t compacted, kept_count, kept_size; /* as in service_log */
	struct service_retention retention; /* the highest limits: no partition keeps more */
	bool mixed;                         /* the partitions differ in their retention */
	bool compact, expire_keys;          /* the flag is on in every partition */
	bool mixed_flags;                   /* the partitions differ in compact or expire_keys */
};

/* Adds a partition's log to a topic's totals, which are all zero at first. */
void service_topic_add(struct service_topic *topic, const struct service_log *log);
/* Sums up a topic. It has no partitions if it does not exist. */
struct service_topic service_topic(struct service *service, const char *topic);

/* ---- Requests, as HTTP and gRPC take them ---- */

/* The numbers are TopicRequest.Kind on the wire. */
enum service_topic_kind {
	SERVICE_TOPICS_LIST,  /* the topics whose names begin with `topic` */
	SERVICE_TOPIC_SHOW,   /* one topic, with its logs and groups */
	SERVICE_GROUPS_LIST,  /* the groups of the topic, or of all topics if its name is empty */
	SERVICE_GROUP_SHOW,   /* one group, with its members and offsets */
	SERVICE_TOPIC_COUNT,  /* the topic's partitions as this member knows them; 0 if the caller has no right on it */
	SERVICE_TOPIC_CREATE, /* creates a topic, or adds partitions to it */
	SERVICE_TOPIC_REMOVE, /* removes it, with leftover partitions. Without `force` all must be empty */
	SERVICE_TOPIC_TRIM,   /* drops all records, unless the topic protects its keys' current values (logs.h) */
	SERVICE_TOPIC_RETAIN, /* sets the retention */
	SERVICE_TOPIC_FLAG,   /* sets a flag of the logs or, with a group, of its readers */
	SERVICE_GROUP_MOVE,   /* moves a group's readers, and creates missing ones */
	SERVICE_GROUP_REMOVE, /* removes a group's readers */
	SERVICE_TOPIC_KINDS
};
static_assert(SERVICE_GROUP_REMOVE == 11, "other versions use these numbers: add new ones at the end");

/* The target of SERVICE_GROUP_MOVE in each partition. The numbers are TopicRequest.Place on the wire. */
enum service_place { SERVICE_AT_FIRST, SERVICE_AT_END, SERVICE_AT_TIME };
static_assert(SERVICE_AT_TIME == 2, "other versions use these numbers: add new ones at the end");

struct service_topic_request {
	enum service_topic_kind kind;
	char topic[SERVICE_LOG_NAME_SIZE];
	char group[SERVICE_LOG_NAME_SIZE]; /* the group's name, which is that of its readers */
	/* The page of the answer's topics, logs, groups or offsets to return. A limit of 0 means all. */
	uint64_t from, limit;
	uint64_t partitions;                /* CREATE: how many; 0 means 1, or no change if the topic exists */
	bool force;                         /* REMOVE */
	struct service_retention retention; /* RETAIN */
	unsigned kept;                      /* RETAIN: the bits of the settings that stay unchanged */
	enum service_command_kind flag;     /* FLAG: the command that sets it */
	bool on;                            /* FLAG */
	enum service_place place;           /* MOVE */
	uint64_t time_ns;                   /* MOVE to SERVICE_AT_TIME */
};

/* Whether a request changes anything. An unlisted kind counts as a change, which needs more rights. */
static inline bool service_topic_changes(const struct service_topic_request *request)
{
	const enum service_topic_kind kind = request->kind;
	return kind != SERVICE_TOPICS_LIST && kind != SERVICE_TOPIC_SHOW && kind != SERVICE_GROUPS_LIST &&
	       kind != SERVICE_GROUP_SHOW && kind != SERVICE_TOPIC_COUNT;
}

#endif
