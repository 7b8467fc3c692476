/* Consumer groups. The Raft leader is the coordinator of all of them.
 *
 *   coordinator.c    its life, FindCoordinator, and the checks that all requests about groups share
 *   group.c          members and rebalances, without I/O (group.h)
 *   membership.c     JoinGroup, SyncGroup, Heartbeat, LeaveGroup
 *   offsets.c        OffsetCommit, OffsetFetch: offsets are named readers (service/readers.h)
 *   group_admin.c    ListGroups, DescribeGroups, DeleteGroups */
#ifndef CLOG_NET_KAFKA_COORDINATOR_H
#define CLOG_NET_KAFKA_COORDINATOR_H

#include "net/kafka/group.h"
#include "net/kafka/private.h"

#define COORDINATOR_TICK_MS 100u /* how often the members' times are looked at */

struct coordinator {
	struct group_table table; /* its term is the one in which this member leads; 0: it does not */
	uint64_t tick_ms;
};

extern const struct api coordinator_find_api, membership_join_api, membership_sync_api, membership_heartbeat_api,
	membership_leave_api, offsets_commit_api, offsets_fetch_api, group_admin_list_api, group_admin_describe_api,
	group_admin_delete_api;
#define COORDINATOR_APIS                                                                                               \
	&coordinator_find_api, &membership_join_api, &membership_sync_api, &membership_heartbeat_api,                  \
		&membership_leave_api, &offsets_commit_api, &offsets_fetch_api, &group_admin_list_api,                 \
		&group_admin_describe_api, &group_admin_delete_api

/* Returns whether groups have members, which need further ticks. */
bool coordinator_tick(struct kafka *kafka);
/* Once no request is under way. */
void coordinator_finish(struct kafka *kafka);

/* Checks the caller's right to use groups, and that this member is the coordinator. Returns Kafka's code; with KAFKA_OK,
 * kafka->coordinator exists. */
int16_t coordinator_check(struct request *request);
/* The same for one group; writes the name of its readers. */
int16_t coordinator_check_group(struct request *request, const char *id, char name[SERVICE_LOG_NAME_SIZE]);
/* After request_confirm: KAFKA_OK if this member is still the coordinator, and its readers are up to date. */
int16_t coordinator_confirmed(struct request *request);
/* The code for an error of the service or the gate that concerns a whole group. */
int16_t coordinator_code(int status);
/* Describes the request's client as a member. Returns its id. */
const char *coordinator_client(const struct request *request, char host[64]);

/* membership.c: the table's group_answer_cb. Its waiters are requests. */
void membership_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member);

#endif
