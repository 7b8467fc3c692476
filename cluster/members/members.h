/* Membership of the cluster, and the members' health:
 *   members.c    the members and their roles      bootstrap.c  founds a cluster from members that start together
 *   join.c       this member's joining and leaving             departed.c   remembers removed members
 *   presence.c   which members are reachable      stoppage.c   finds a work queue that has hit a limit
 *   progress.c   detects hung disks and members that fall behind (progress.h)
 *   probation.c  restricts a member whose data may be an old copy (probation.h); ballot.c counts its votes
 *   broker.c     moves the leadership to a member that serves Kafka (broker.h)
 *   twin.c       detects another process that claims to be this member (twin.h)
 *   stray.c      stops a cluster of one that another cluster counts as its member (stray.h) */
#ifndef CLOG_CLUSTER_MEMBERS_MEMBERS_H
#define CLOG_CLUSTER_MEMBERS_MEMBERS_H

#include "cluster/cluster.h"
#include "cluster/members/broker.h"
#include "cluster/members/probation.h"
#include "cluster/members/progress.h"
#include "cluster/members/stray.h"
#include "cluster/members/twin.h"

#define JOIN_MS 500u         /* between two requests to join the cluster */
#define DEPARTED_MAX 64u     /* removed members that are remembered, and old configurations read at startup */
#define TRANSFER_LAG_MAX 64u /* the most entries that a member may lack when leadership is transferred to it */

struct presence {
	uint64_t since_ms;  /* since when this member could hear the others without a break; may be in the future */
	uint64_t looked_ms; /* when presence_look last ran */
	const char *health; /* the health status that an event last reported; NULL counts as "ok" */
	char queue_fault[SERVICE_HEALTH_SIZE]; /* describes a work queue that has hit a limit, or is empty */
	uint64_t queues_due_ms;                /* when queue_fault is next updated */
};

struct members {
	uint32_t voters; /* how many voters the cluster should have */
	char address[SERVICE_ADDRESS_SIZE];
	char *seeds[CLUSTER_SEEDS_MAX];
	size_t seed_count, seed_turn;
	bool bootstrap;
	uint32_t first_level;       /* the format level at which this member would found a cluster */
	bool first_ids;             /* whether it would turn append ids on in that cluster */
	uint32_t seeds_new;         /* a bit for each of `seeds` that has asked to join, and had no log */
	char awaited[SERVICE_HEALTH_SIZE / 2]; /* service_state.awaited */
	uint64_t bootstrap_tell_at; /* when to warn that bootstrapping waits for a member */
	uint64_t join_at;           /* when to send the next request to join; 0: none is needed */
	bool pointed;               /* the last request to join has been redirected to the leader once already */
	uint64_t join_number;       /* the number of the pending request to join; 0: none */
	int refused_status;         /* the errno of the last refused join or append that an event reported; 0: none */
	uint64_t refused_ms;        /* when refused_status was reported */
	uint64_t leaving_ms; /* when cluster_leave was first called at the leader; 0: never */
	bool admitted;       /* this member knows that the entry that admitted it is committed */
	bool removed;        /* this member has been removed from the cluster */
	bool spare;          /* the leader has said that this member is a spare, which receives no entries */
	uint64_t spare_leader, spare_term; /* the leader that last told this member its role, and its term */
	uint64_t departed[DEPARTED_MAX];   /* a ring of the ids of removed members; they cannot join again */
	size_t departed_count;
	struct probation probation;
	struct ballot ballot;
	struct twin_seen twin;
	struct stray stray;
	struct presence presence;
	struct progress progress;
	struct broker_heir broker;
};

/* ---- members.c ---- */

void members_state(const struct cluster *cluster, struct service_state *state);
/* Whether the leader has said by its status that it is too old for append ids. */
bool members_leader_lacks_ids(const struct cluster *cluster);
/* As service_state.id_window_ms. */
uint32_t members_id_window_ms(const struct cluster *cluster);
const char *rpc_address_op(struct service *service, uint64_t member);
const char *kafka_address_op(struct service *service, uint64_t member);
size_t members_op(struct service *service, struct service_member *members, size_t capacity);
/* As leader: these admit or change a member. They return 0 and the entry to wait for, a VERDICT_* or an errno. */
int member_join(struct cluster *cluster, const struct message *message, uint64_t *entry);
int member_change(struct cluster *cluster, uint64_t id, enum message_change change, uint64_t *entry);
/* As leader: the voter that is best able to take over the leadership; 0 if none can. */
uint64_t members_heir(const struct cluster *cluster);
/* As leader: transfers the leadership to the best voter that is reachable and has disk space, if any. */
void members_hand_over(struct cluster *cluster);
/* As members_hand_over, but skips voters whose clock is far from time_ns, which would hand back. 0 allows any clock. */
void members_hand_over_by_clock(struct cluster *cluster, uint64_t time_ns);
/* As members_hand_over, but a voter with a full disk will do if it has at least that enum log_headroom. */
void members_hand_over_by_headroom(struct cluster *cluster, uint32_t headroom);
/* Whether some other voter's disk is full, and the reachable voters with disk space are no majority. */
bool members_full(const struct cluster *cluster);
/* As leader: promotes a standby that has caught up, if the cluster needs more voters. */
void members_look(struct cluster *cluster);
/* Answers a request to join with the leader's address. */
void member_point(struct cluster *cluster, const struct message *message);
/* Tells the members that the newly applied configuration has removed. */
void members_settled(struct cluster *cluster);
/* Tells the spares, which receive no entries, their role and who leads. */
void members_tell_spares(struct cluster *cluster);

/* ---- departed.c ---- */

/* Remembers as removed the members of an earlier configuration that the latest one lacks. */
void departed_note(struct cluster *cluster, const struct machine_members *earlier);
/* At startup, finds the removed members in the configurations that the log still has. Blocks. */
void departed_load(struct cluster *cluster);
/* Whether an id that is not a current member's is known to belong to a removed member. */
bool departed_has(const struct cluster *cluster, uint64_t id);

/* ---- bootstrap.c ---- */

/* Records a request to join that arrives before the cluster is founded, if it comes from a seed without a log. */
void bootstrap_asked(struct cluster *cluster, const struct message *message);
/* Founds the cluster, if this member is first in the bootstrap list and all the others have asked to join. */
void bootstrap_look(struct cluster *cluster);

/* ---- join.c ---- */

/* Copies the options that concern membership. join_finish frees them, even after an error. */
int join_init(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err);
void join_finish(struct cluster *cluster);
/* Call when a leader sends this member entries, which proves that it is neither a spare nor removed. */
void join_confirm(struct cluster *cluster);
/* At startup, schedules a request to the cluster if this member has to join it, or has a new address. */
void join_start(struct cluster *cluster);
/* Repeats the request to join when it is due, and checks whether the log shows that this member was removed. */
void join_look(struct cluster *cluster);
/* Handles the answer to a request to join. False if the result belongs to another request. */
bool join_result(struct cluster *cluster, const struct message_result *result);
/* Handles a MESSAGE_LEADER: asks the named leader to join, or learns that this member is a spare. */
void join_pointed(struct cluster *cluster, const struct message *message);
/* Handles a MESSAGE_REMOVED: marks this member as removed, unless the message is outdated. */
void join_removed(struct cluster *cluster, const struct message *message);
/* Returns -ESHUTDOWN for an operation at a removed member, and logs the reason now and then. */
int join_refuse(struct cluster *cluster);

/* ---- presence.c ---- */

/* At startup, begins the grace period in which other members count as reachable. */
void presence_start(struct cluster *cluster);
/* Whether a member counts as reachable: it was heard recently, or this member has not been listening for long enough to
 * tell. `peer` may be NULL. */
bool presence_has(const struct cluster *cluster, const struct peer *peer);
/* Logs an event for each member that has become unreachable or reachable, and for a change of this member's health. */
void presence_look(struct cluster *cluster);

#endif
