/* Consumer groups. The Raft leader is the coordinator of all of them.
 *
 *   coordinator.c    life cycle, FindCoordinator, and the checks that all requests about groups share
 *   coordinator_store.c   keeps the groups' rosters in the cluster (service/readers/rosters.h)
 *   group.c          members and rebalances, without I/O (group.h); group_table.c and group_code.c belong to it
 *   membership.c     JoinGroup, SyncGroup, Heartbeat, LeaveGroup
 *   coordinator_rejoin.c  what "latest" means to a member that joins again because the coordinator has changed
 *   offsets.c        OffsetCommit, OffsetDelete: offsets are named readers (service/readers/readers.h)
 *   offsets_fetch.c  OffsetFetch
 *   group_admin.c    ListGroups, DescribeGroups, DeleteGroups
 *
 * May use: no other sub-folder.
 *
 * - A commit is valid only in the coordinator's term, and is never forwarded or repeated, so it cannot overwrite
 *   that of a partition's next owner. Unchanged offsets need no entry.
 * - The catalog names the group as a reader's holder, so takes and holds wait for it, also after an election.
 * - The catalog counts a reader's idle hours, so no wrong clock can expire it early.
 * - A commit's metadata is a field of its reader, so it cannot outlive its offset.
 * - A static leader that returns assigns again, because only a client that has assigned watches for new partitions.
 * - A newcomer is refused if the group's leader may not see its topic: that client would silently leave it out. */
#ifndef CLOG_NET_KAFKA_GROUPS_COORDINATOR_H
#define CLOG_NET_KAFKA_GROUPS_COORDINATOR_H

#include "net/kafka/groups/group.h"
#include "net/kafka/private.h"

#define COORDINATOR_TICK_MS 100u   /* the interval between checks of members' timeouts */
#define COORDINATOR_IDLE_MS 1000u  /* the tick when idle, so that a new leader expires abandoned groups */
#define COORDINATOR_AUDIT_MS 5000u /* the interval between retries for groups whose roster is not stored */

/* A request that waits until the rosters are stored. It is part of the request's state. */
struct coordinator_wait {
	struct coordinator_wait *next, **place;
	struct request *request;
	uint64_t save; /* the number of the save that the request waits for */
	uint64_t term;
	void (*then)(struct request *request, int16_t code);
};

struct coordinator {
	struct group_table table; /* table.term is the term in which this member leads, or 0 */
	uint64_t tick_ms;
	/* coordinator_store.c */
	struct coordinator_save *save; /* the save in progress, or NULL */
	uint64_t saves, saved;         /* the numbers of the last save started and the last one committed */
	uint64_t audit_ms;
	struct coordinator_wait *waits;
};

extern const struct api coordinator_find_api, membership_join_api, membership_sync_api, membership_heartbeat_api,
	membership_leave_api, offsets_commit_api, offsets_fetch_api, group_admin_list_api, group_admin_describe_api,
	group_admin_delete_api, offsets_delete_api;
#define COORDINATOR_APIS                                                                                               \
	&coordinator_find_api, &membership_join_api, &membership_sync_api, &membership_heartbeat_api,                  \
		&membership_leave_api, &offsets_commit_api, &offsets_fetch_api, &group_admin_list_api,                 \
		&group_admin_describe_api, &group_admin_delete_api, &offsets_delete_api

/* Checks timeouts and saves changes. Returns true if there are groups, which need a tick every KAFKA_TICK_MS; otherwise
 * one every COORDINATOR_IDLE_MS is enough. */
bool coordinator_tick(struct kafka *kafka);
/* Frees the coordinator. No request may be in progress. */
void coordinator_finish(struct kafka *kafka);

/* The gate's action for a request about groups or their offsets. */
unsigned coordinator_action(const struct request *request);
/* Checks that the caller has coordinator_action's right on some log, and that this member is the coordinator. Returns
 * Kafka's code; with KAFKA_OK, kafka->coordinator exists. */
int16_t coordinator_check(struct request *request);
/* Converts a group's id to the name of its readers, and then does coordinator_check. */
int16_t coordinator_check_group(struct request *request, const char *id, char name[SERVICE_LOG_NAME_SIZE]);
/* After request_confirm: KAFKA_OK if this member is still the coordinator, and its readers are up to date. */
int16_t coordinator_confirmed(struct request *request);
/* The code for an error of the service or the gate that concerns a whole group. */
int16_t coordinator_code(int status);
/* Remembers who speaks on the request's connection. That member's session does not end while the connection waits for
 * the cluster, because its heartbeats are not read meanwhile. */
void coordinator_note_claim(const struct request *request, struct group_claim claim);
/* Writes the client's host as a group lists it for its members, and returns the client id. */
const char *coordinator_client(const struct request *request, char host[64]);

/* A member's instance id for an answer: NULL unless the member is static. */
static inline const char *coordinator_instance(const struct group_member *member)
{
	return member->instance[0] != '\0' ? member->instance : NULL;
}

/* ---- offsets.c ---- */

/* The state of a request about offsets begins with this. */
struct offsets {
	struct coordinator_wait wait;
	char name[SERVICE_LOG_NAME_SIZE]; /* the name of the group's readers */
};

/* Prepares request->command as a commit of up to `count` rows. False if out of memory. */
bool offsets_begin(struct request *request, size_t count);
/* The error code for all of a topic's partitions: the group's `code` if that is an error, or else topic_check's. */
int16_t offsets_check_topic(struct request *request, int16_t code, const char *topic);
/* Looks up a partition's log, and adds `row` for it to the command. Returns Kafka's code. */
int16_t offsets_add(struct request *request, const char *topic, int32_t partition, struct service_commit row);
/* Submits the command. SERVICE_PENDING: cb is called later. Otherwise the command's status is already set. */
int offsets_give(struct request *request, bool holds, service_command_cb cb);
/* Whether the group has offsets in a log on which the caller lacks coordinator_action's right. */
bool offsets_withheld(struct request *request);

/* ---- coordinator_store.c ---- */

/* Call after the table's term has changed. Fails the waiting requests, and loads the groups if this member leads. */
void coordinator_load(struct kafka *kafka);
/* Stores the changed rosters, unless a save is in progress. Do not call it from a callback of the table. */
void coordinator_save(struct kafka *kafka);
/* A client must not learn of an assignment or of a member's removal that the next coordinator might not know. So this
 * calls then(), now or later, once the present rosters are committed; or with KAFKA_NOT_COORDINATOR. The request's
 * state must begin with a struct coordinator_wait. The caller must call coordinator_save afterwards. */
void coordinator_await(struct request *request, void (*then)(struct request *request, int16_t code));
/* Abandons the save in progress, if any. It frees itself when it completes. */
void coordinator_detach(struct coordinator *coordinator);

/* ---- coordinator_rejoin.c ---- */

/* Call before answering a SyncGroup with the member's assignment. */
void coordinator_note_sync(struct request *request, const char *name, const struct group_member *member);
/* Whether "latest" means, for this request and log, the first record at or after *time_ns, which this sets. */
bool coordinator_latest_since(const struct request *request, const struct service_log *log, uint64_t *time_ns);

/* membership.c: the table's group_answer_cb. Its waiters are requests. */
void membership_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member);

#endif
