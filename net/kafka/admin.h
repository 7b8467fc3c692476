/* admin: what the requests that change topics share. Each has a list of items, such as topics, which succeed or fail on
 * their own. They are worked on in turn, one command at a time.
 *
 *   admin.c          the loop over the items
 *   admin_topics.c   CreateTopics, CreatePartitions
 *   admin_delete.c   DeleteTopics, DeleteRecords
 *   admin_configs.c  a topic's settings: DescribeConfigs, AlterConfigs, IncrementalAlterConfigs */
#ifndef CLOG_NET_KAFKA_ADMIN_H
#define CLOG_NET_KAFKA_ADMIN_H

#include "net/kafka/private.h"

/* Gives the next command for the current item, by admin_command or topic_create(..., admin_resume), and returns as they do;
 * or returns SERVICE_DONE when the item is finished. It is not called again for an item whose command has failed. */
typedef int (*admin_step_cb)(struct request *request);

/* The retention that a request asks for. A value that is not `named` stays as it is. */
struct admin_retention {
	uint64_t bytes, time_ns;
	bool bytes_named, time_named;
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
		struct admin_retention retention;
		struct topic_hiding hiding; /* ends with the item */
	} now;
};

/* ---- admin.c ---- */

/* Brings the logs up to date, works on so many items, and answers. */
void admin_run(struct request *request, uint32_t count, admin_step_cb step, int16_t elsewhere);
/* Begins an item: checks that this member may answer, the topic's name, and the caller's right on it. Only the leader may
 * answer, unless `anywhere`. False: the item has failed. */
bool admin_begin(struct request *request, unsigned action, bool anywhere);
/* Fails the item. The sentence must live as long as the request. Returns SERVICE_DONE. */
int admin_refuse(struct request *request, int16_t code, const char *sentence);
/* Gives the log of a partition of the item's topic. False: the item has failed. */
bool admin_find(struct request *request, int32_t partition, struct service_log *log);
/* As request_command. */
int admin_command(struct request *request, struct service_command command);
void admin_resume(struct request *request);

/* ---- admin_configs.c ---- */

enum admin_operation { ADMIN_SET, ADMIN_DELETE, ADMIN_APPEND };

#define ADMIN_SETTING(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, STRING, value, 0, .nullable = true)
SCHEMA(setting, ADMIN_SETTING);

/* Takes a setting into the item's retention, ignores it, or refuses it. False: the item has failed. */
bool admin_take_setting(struct request *request, const char *name, int operation, const char *value);
/* A step that gives the item's retention to its partitions, from `partition` up to `partition_count`. */
int admin_retain(struct request *request);

#endif
