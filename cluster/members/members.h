/* This member's place in the cluster:
 *   members.c    who is in the cluster, and with what role
 *   bootstrap.c  how members that start together found the cluster
 *   join.c       how this member comes in, and goes       departed.c   who was removed
 *   presence.c   which members are there       progress.c   who makes progress, and who steps aside (progress.h)
 *   probation.c  what a member whose memory went back in time may do (probation.h)
 *   broker.c     how a leader without Kafka finds one with it (broker.h)
 *   twin.c       another process that claims to be this member (twin.h) */
#ifndef CLOG_CLUSTER_MEMBERS_MEMBERS_H
#define CLOG_CLUSTER_MEMBERS_MEMBERS_H

#include "cluster/cluster.h"
#include "cluster/members/broker.h"
#include "cluster/members/probation.h"
#include "cluster/members/progress.h"
#include "cluster/members/twin.h"

#define JOIN_MS 500u /* between two tries to join */
#define DEPARTED_MAX 64u     /* removed members that are remembered, and old configurations that a start reads */
#define TRANSFER_LAG_MAX 64u /* entries that a member may lack when it is to lead: it gets them in an election's time */

struct presence {
	uint64_t since_ms; /* since when this member listens without a break; at first a while ahead */
	uint64_t looked_ms;
	const char *health; /* the word that was last told; NULL: none was, as if it were "ok" */
	char queue_fault[SERVICE_HEALTH_SIZE]; /* stoppage.h */
	uint64_t queues_due_ms;                /* when that is judged again */
};

struct members {
	uint32_t voters;
	char address[SERVICE_ADDRESS_SIZE];
	char *seeds[CLUSTER_SEEDS_MAX];
	size_t seed_count, seed_turn;
	bool bootstrap;
	uint32_t first_level;       /* cluster_options.level */
	uint32_t seeds_new;         /* a bit for each seed: it has asked to join, and had no log */
	uint64_t bootstrap_tell_at; /* when to tell who is missing */
	uint64_t join_at;           /* when to ask again; 0: not at all */
	bool pointed;               /* it was told who leads since, and has asked there */
	uint64_t join_number;       /* of the request */
	int refused_status;  /* why it, or an append there, was refused when that was last told; 0: it never was */
	uint64_t refused_ms; /* and when */
	uint64_t leaving_ms; /* when cluster_leave was first called at the leader; 0: never */
	bool admitted;       /* it has learnt that the entry which admitted it is committed */
	bool removed;        /* in the cluster no more */
	bool spare;          /* the leader says so: it sends no log */
	uint64_t spare_leader, spare_term; /* who says so, and in which term */
	uint64_t departed[DEPARTED_MAX];   /* a ring of the ids of removed members; they cannot join again */
	size_t departed_count;
	struct probation probation;
	struct ballot ballot;
	struct twin_seen twin;
	struct presence presence;
	struct progress progress;
	struct broker_heir broker;
};

/* ---- members.c ---- */

void members_state(const struct cluster *cluster, struct service_state *state);
const char *rpc_address_op(struct service *service, uint64_t member);
const char *kafka_address_op(struct service *service, uint64_t member);
size_t members_op(struct service *service, struct service_member *members, size_t capacity);
/* As leader: asked to join, or to change a member. Returns 0 and the entry to wait for, a verdict or an error. */
int member_join(struct cluster *cluster, const struct message *message, uint64_t *entry);
int member_change(struct cluster *cluster, uint64_t id, enum message_change change, uint64_t *entry);
/* As leader: the voter that is best able to take over; 0 when there is none. */
uint64_t members_heir(const struct cluster *cluster);
/* As leader whose own disk is full: hands over to a voter whose disk is not, if there is one. */
void members_hand_over(struct cluster *cluster);
/* Likewise, but not to one whose clock is far from that time: it would hand the lead back. 0 is any time. */
void members_hand_over_by_clock(struct cluster *cluster, uint64_t time_ns);
/* Whether other voters have no room on their disks, and those that have and are there are no majority. */
bool members_full(const struct cluster *cluster);
/* Promotes who has caught up. */
void members_look(struct cluster *cluster);
/* Tells one that would join who leads. */
void member_point(struct cluster *cluster, const struct message *message);
/* Tells those that the configuration in force has left out. */
void members_settled(struct cluster *cluster);
/* Tells the spares, who get no entries, that they are spares and who leads. */
void members_tell_spares(struct cluster *cluster);

/* ---- departed.c ---- */

/* Remembers the members of an earlier configuration that the machine's last one lacks. */
void departed_note(struct cluster *cluster, const struct machine_members *earlier);
/* Does so for the configurations that the log still has. Blocks. */
void departed_load(struct cluster *cluster);
/* Whether somebody who is not a member is known to have been one. */
bool departed_has(const struct cluster *cluster, uint64_t id);

/* ---- bootstrap.c ---- */

/* Somebody asks to join at this member, which does not lead. */
void bootstrap_asked(struct cluster *cluster, const struct message *message);
/* Founds the cluster, if this member has to and can by now. */
void bootstrap_look(struct cluster *cluster);

/* ---- join.c ---- */

/* Copies the options that concern membership. join_finish frees them, also after an error. */
int join_init(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err);
void join_finish(struct cluster *cluster);
/* A leader sends it the log: it is neither a spare nor removed. */
void join_confirm(struct cluster *cluster);
/* Begins to ask for what it wants of the cluster: to be in it, or to be known at another address. */
void join_start(struct cluster *cluster);
/* Asks again; finds out that it was removed. */
void join_look(struct cluster *cluster);
/* Takes an answer. False when it answers another question. */
bool join_result(struct cluster *cluster, const struct message_result *result);
/* It was told who leads. */
void join_pointed(struct cluster *cluster, const struct message *message);
/* It was told that it was removed. */
void join_removed(struct cluster *cluster, const struct message *message);
/* Refuses what is asked of a removed member, and tells why. */
int join_refuse(struct cluster *cluster);

/* ---- presence.c ---- */

/* This member begins to listen. */
void presence_start(struct cluster *cluster);
/* Whether a member is taken to be there: it was heard of lately, or there was no time for it yet since this one
 * runs. */
bool presence_has(const struct cluster *cluster, const struct peer *peer);
/* Tells of members that are lost or back, and of this one's health when it has changed. */
void presence_look(struct cluster *cluster);

#endif
