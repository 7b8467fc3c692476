/* A change that is under way. change.c has its stages. */
#ifndef CLOG_SERVICE_TOPIC_ADMIN_CHANGE_H
#define CLOG_SERVICE_TOPIC_ADMIN_CHANGE_H

#include "service/readers/queue.h"
#include "service/topic_admin/private.h"

#define CREATES(change) ((change)->request.kind == SERVICE_TOPIC_CREATE)

struct change;

/* The work on one partition. */
struct lane {
	struct change *change;
	char name[SERVICE_LOG_NAME_SIZE]; /* of its log */
	unsigned commands;                /* that have succeeded */
	bool placed;                      /* `offset` is known */
	uint64_t offset;                  /* to which the group moves */
	struct service_command command;
	struct service_read seek;
	/* What gate_judge has left in the caller, which all lanes share. */
	char key[SERVICE_LOG_NAME_SIZE];
	uint64_t place;
};

struct change {
	struct gate_caller *caller;
	struct service *service;
	struct service_topic_request request;
	topic_admin_cb cb;
	void *arg;
	struct service_command command; /* of the stages around the work */
	struct buffer partitions; /* int32_t: their numbers, highest first */
	size_t count, begun, done, changed;
	unsigned busy;                      /* lanes */
	struct service_log first;           /* partition, whose settings new ones inherit; all zero: none */
	bool touched, doubtful;             /* a command has succeeded; one has ended with an unknown outcome */
	struct clog_error failure;          /* the first one */
	struct lane lanes[TOPIC_ADMIN_LANES];
};

/* ---- plan.c ---- */

/* Sets a lane to the change's partition with that index. */
void plan_lane(struct change *change, struct lane *lane, size_t index);
/* Makes the lane's next command. False: its partition needs none. */
bool plan_command(struct lane *lane);

/* ---- judge.c ---- */

/* Lists the change's partitions, and sets its failure if anything speaks against it. */
void judge_change(struct change *change);
/* Sets the change's failure, unless it has one. Without a reason it explains the lane's command. */
void judge_fail(struct lane *lane, int status, const char *reason);
/* Whether the group must be stopped. A member's next commit would undo a move, or bring a removed reader back. */
bool judge_needs_stop(const struct service_topic_request *request);
/* Gives the request's group. -ENOENT, -ENOMEM: it is all zero then. */
int judge_find_group(const struct change *change, struct listed_group *group);
bool judge_has_roster(const struct change *change);
/* Whether the group has members on the topic, as far as this member knows. */
bool judge_runs(const struct change *change, const struct listed_group *group);
/* Sets the failure for that. */
int judge_refuse_running(struct change *change);

#endif
