/* The state of a change of a topic or group in progress. change.c has its stages. */
#ifndef CLOG_SERVICE_TOPIC_ADMIN_CHANGE_H
#define CLOG_SERVICE_TOPIC_ADMIN_CHANGE_H

#include "service/readers/queue.h"
#include "service/topic_admin/private.h"

#define CREATES(change) ((change)->request.kind == SERVICE_TOPIC_CREATE)

struct change;

/* A slot that works on one partition at a time. A change runs several of them concurrently. */
struct lane {
	struct change *change;
	char name[SERVICE_LOG_NAME_SIZE]; /* the name of the partition's log */
	unsigned commands;                /* how many commands have succeeded for this partition */
	bool placed;                      /* `offset` is known */
	uint64_t offset;                  /* the offset to which the consumer group moves */
	struct service_command command;
	struct service_read seek;
	/* A copy of the audit details that gate_judge saves in the caller, since all lanes share the caller. */
	char key[SERVICE_LOG_NAME_SIZE];
	uint64_t place;
};

struct change {
	struct gate_caller *caller;
	struct service *service;
	struct service_topic_request request;
	topic_admin_cb cb;
	void *arg;
	struct service_command command; /* a read-only command before or after the work on the partitions */
	struct buffer partitions;       /* the partitions' numbers as int32_t, highest first */
	size_t count, begun, done, changed;
	unsigned busy;             /* how many lanes are waiting for the service */
	struct service_log first;  /* partition 0, whose settings new ones inherit; all zero: none */
	bool touched, doubtful;    /* some command has succeeded; some command's outcome is unknown */
	struct clog_error failure; /* the first error */
	struct lane lanes[TOPIC_ADMIN_LANES];
};

/* ---- plan.c ---- */

/* Resets a lane to work on the partition with that index in change->partitions. */
void plan_lane(struct change *change, struct lane *lane, size_t index);
/* Builds the next command for the lane's partition, in lane->command. False if the partition needs no more. */
bool plan_command(struct lane *lane);

/* ---- judge.c ---- */

/* Lists the partitions to change and checks them all. Sets change->failure if the change must be refused. */
void judge_change(struct change *change);
/* Records the change's first failure. If `reason` is NULL, the message is derived from the lane's command. */
void judge_fail(struct lane *lane, int status, const char *reason);
/* Whether the request needs the consumer group stopped, since a consumer's next commit would undo the change. */
bool judge_needs_stop(const struct service_topic_request *request);
/* Looks up the request's consumer group. After -ENOENT or -ENOMEM, *group is all zero. */
int judge_find_group(const struct change *change, struct listed_group *group);
bool judge_has_roster(const struct change *change);
/* Whether the consumer group has active members on the topic, as far as this node knows. */
bool judge_runs(const struct change *change, const struct listed_group *group);
/* Fails the change with -EBUSY, because the consumer group is active. */
int judge_refuse_running(struct change *change);

#endif
