/* group: the members of consumer groups, and their rebalances. The state lives in the leader's memory. This module does
 * no I/O, and the caller passes the time.
 *
 * A group exists while it has members. It begins in GATHERING, or in the state of its roster; but a stable group is
 * loaded as RESUMED. A *rebalance* leads from any state to GATHERING. One starts when a member comes, goes or changes
 * its protocols, when the leader of a STABLE group joins again, or when the leader's assignments are refused.
 *
 *     GATHERING --- all have joined: a new generation ---> SYNCING --- the leader assigns ------> STABLE
 *     RESUMED ----- the leader joins again --------------> REASSIGNING --- it assigns as before --^
 *     STABLE ------ a static leader returns ---------------^
 *
 * A *static* member has an instance's id. A process that joins with that id takes its place and its assignment, under a
 * new member's id, and without a rebalance if it reads the same topics. The old id is then *fenced*. A static member
 * that misses a rebalance stays in the group, and gets an assignment, until its session ends.
 *
 * A group's *roster* is the state that the next coordinator needs: phase, generation, and the members that know their
 * ids, with their protocols and assignments. group_code.c encodes it. The table's *owner*, the coordinator, stores
 * `unsaved` groups.
 *
 * Groups, members and their data are pools (base/pool/pool.h). A group counts for the user whose join created it, and a
 * member with its data for the user that first joined as it. Rosters store no users, so loaded groups share one.
 *
 * Calls return Kafka's error codes. A `name` is that of the group's readers (group_name_encode). */
#ifndef CLOG_NET_KAFKA_GROUPS_GROUP_H
#define CLOG_NET_KAFKA_GROUPS_GROUP_H

#include "base/auth/auth.h"
#include "net/kafka/schema.h"
#include "service/readers/rosters.h"

#define GROUP_COUNT_MAX 4096u           /* the most groups with members */
#define GROUP_MEMBERS_MAX 1024u         /* the most members of one group */
#define GROUP_ALL_MEMBERS_MAX 16384u    /* the most members of all groups together */
#define GROUP_PROTOCOLS_MAX 16u         /* the most protocols that a member may offer */
#define GROUP_DATA_SIZE_MAX (1u << 20)  /* the most bytes for a member's protocols, and for its assignment */
#define GROUP_ALL_DATA_SIZE (64u << 20) /* the most bytes for all members' protocols and assignments */
#define GROUP_SESSION_MIN_MS 1000       /* the range of session timeouts */
#define GROUP_SESSION_MAX_MS 1800000
#define GROUP_FIRST_GATHER_MS 250u        /* a new group waits this long for members that start together */
#define GROUP_ROSTER_SIZE_MAX (16u << 20) /* bytes of a roster before it is compressed */
#define GROUP_TEXT_SIZE 128u              /* the buffer size for a protocol type, member id or truncated client id */
#define GROUP_INSTANCE_SIZE 256u          /* the buffer size for an instance id, including the NUL */

/* A protocol with its metadata, or a member's id with its metadata or assignment. */
#define GROUP_ITEM(F, A, m)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	F(m, BYTES, data, 0, .nullable = true)
SCHEMA(group_item, GROUP_ITEM);

/* The beginning of a consumer's metadata, in all its versions. */
#define GROUP_SUBSCRIPTION(F, A, m)                                                                                    \
	F(m, INT16, version, 0)                                                                                        \
	A(m, one_string, topics, 0)
SCHEMA(group_subscription, GROUP_SUBSCRIPTION);
#define GROUP_CONSUMER "consumer" /* the protocol type of ordinary consumers */

/* Rosters store the values of the first three states, so these must not change. */
enum group_state {
	GROUP_GATHERING,   /* waits until all members have joined, or the rebalance times out */
	GROUP_SYNCING,     /* waits for the leader's assignments, which it passes on unread */
	GROUP_STABLE,      /* all members have their assignments */
	GROUP_RESUMED,     /* stable and just loaded; the leader may rejoin merely because of that */
	GROUP_REASSIGNING, /* stable, unless the assignments that its leader is about to send differ */
};

/* Reduces a state to one of the three that clients and rosters know. */
static inline enum group_state group_phase(enum group_state state)
{
	switch (state) {
	case GROUP_RESUMED:
	case GROUP_REASSIGNING:
		return GROUP_STABLE;
	case GROUP_GATHERING:
	case GROUP_SYNCING:
	case GROUP_STABLE:
		break;
	}
	return state;
}

struct group_member {
	char id[GROUP_TEXT_SIZE], client_id[GROUP_TEXT_SIZE], host[64];
	char instance[GROUP_INSTANCE_SIZE]; /* empty unless the member is static */
	uint32_t session_ms, rebalance_ms;
	uint64_t heard_ms;
	void *waiter; /* its pending JoinGroup or SyncGroup, or NULL; a waiting member does not expire */
	bool fresh;   /* the member does not know its id yet; possible only while the group gathers */
	struct group_item *protocols; /* one allocation with their names and data */
	uint32_t protocol_count;
	size_t protocols_size;
	struct service_bytes assignment;
	struct pool_user user;
	struct pool_charge charge; /* in the table's `members` */
	struct pool_charge data;   /* in the table's `data`: the sizes of its protocols and assignment */
};

/* Invariants between two calls, which are asserted after each accepted join, sync or leave, and at each tick:
 *
 * - It has members, and each offers a protocol.
 * - Members wait only while it gathers or syncs, and the leader only while it gathers.
 * - A fresh member waits for its join, and the group gathers. Before the first generation all members are fresh.
 * - `returned` is set only while it is REASSIGNING.
 *
 * And at each move: all waiters have their answers. Unless it gathers, it has a generation, and a protocol that all
 * members offer. And at each tick: the totals of the table's pools are the sums over its groups.
 *
 * A roster may have assignments in any state, so no invariant covers them. */
struct group {
	char name[SERVICE_LOG_NAME_SIZE], protocol_type[GROUP_TEXT_SIZE];
	enum group_state state;
	int32_t generation;
	uint32_t protocol;   /* the chosen protocol's index among the leader's; invalid while gathering */
	uint64_t since_ms;   /* when the group entered its state */
	uint64_t reading_ns; /* when the members began to read, in ns since 1970; the owner sets it */
	uint64_t loaded_ms;  /* when the group was loaded from a roster; 0 if it formed here */
	bool unsaved;        /* its roster has changed; the owner clears it */
	bool returned;       /* a static leader has returned, and may distribute the same partitions differently */
	bool described;      /* for the owner: the current DescribeGroups answer includes this group */
	bool stored;         /* for the owner: the current audit has found this group's roster */
	int refusal;         /* for the owner: the error that kept the roster from being stored, or 0 */
	/* For the owner: the id and principal of the member that last joined as the leader. */
	struct {
		char id[GROUP_TEXT_SIZE], name[AUTH_NAME_SIZE];
		struct auth_principal principal;
	} leader;
	struct group_member **members; /* the leader first */
	uint32_t count;
	struct pool_charge charge; /* in the table's `pool` */
};

/* Answers a waiter, exactly once. On an error, group and member are NULL. It may call only this module's look-ups. */
typedef void (*group_answer_cb)(void *waiter, int16_t code, const struct group *group,
                                const struct group_member *member);

/* The owner sets the first three fields, zeroes the others, and calls group_table_init. */
struct group_table {
	group_answer_cb answer;
	uint64_t term, serial; /* both go into the members' ids; serial differs from process to process */
	uint32_t count;
	struct pool pool, members, data;       /* of groups, of their members, and of the members' bytes */
	bool unsaved;                          /* a roster has changed or gone; the owner clears it */
	struct group *groups[POOL_CAPACITY(GROUP_COUNT_MAX)]; /* by name */
};

/* The identity that a member claims in a request. */
struct group_claim {
	const char *name, *member;
	int32_t generation;
	const char *instance; /* NULL: none */
};

struct group_join {
	const char *name, *member; /* an empty `member` asks for a new id */
	const char *client_id, *host, *protocol_type;
	int32_t session_ms, rebalance_ms;
	const struct group_item *protocols; /* copied */
	uint32_t protocol_count;
	const char *instance; /* NULL: none */
	struct pool_user user;
};

/* Sets the rules of the table's pools. */
void group_table_init(struct group_table *table);

/* Writes the readers' name for a group's id: %XX stands for each byte that a name cannot have. False if the id is empty
 * or the name would be too long. */
bool group_name_encode(const char *id, char name[SERVICE_LOG_NAME_SIZE]);
void group_name_decode(const char *name, char id[SERVICE_LOG_NAME_SIZE]);

/* Finds a group by name. Returns NULL if the group has no members. */
struct group *group_find(const struct group_table *table, const char *name);
/* Whether any member of the group has this client id and host. */
bool group_has_client(const struct group *group, const char *client_id, const char *host);
/* The chosen protocol, with this member's metadata for it. Do not call it while the group gathers. */
const struct group_item *group_metadata(const struct group *group, const struct group_member *member);

/* These two answer the waiter, now or later. An earlier waiter of the same member gets an error. */
void group_join(struct group_table *table, const struct group_join *join, void *waiter, uint64_t now_ms);
void group_sync(struct group_table *table, struct group_claim claim, const struct group_item *assignments,
                uint32_t count, void *waiter, uint64_t now_ms);
/* Answers a waiter at once, because its client has disconnected. */
void group_abandon(struct group_table *table, const char *name, void *waiter, uint64_t now_ms);

int16_t group_heartbeat(struct group_table *table, struct group_claim claim, uint64_t now_ms);
/* Removes a member, whatever the claim's generation. If the claim has an instance, its member id may be empty. */
int16_t group_leave(struct group_table *table, struct group_claim claim, uint64_t now_ms);
/* Whether the claimant may commit offsets now: a member, or anybody with a negative generation if there are no
 * members. */
int16_t group_admit_commit(struct group_table *table, struct group_claim claim, uint64_t now_ms);

/* Encodes a group's roster; the caller frees it. The size is 0 if no member knows its id yet. -EMSGSIZE, -ENOMEM. */
int group_encode(const struct group *group, struct service_bytes *packed);
/* Adds the group that a roster describes. Its members' sessions begin now, and so does its rebalance. -EBADMSG, also if
 * the group exists or would break a limit; -ENOMEM. After an error nothing has changed. */
int group_decode(struct group_table *table, const char *name, struct service_bytes packed, uint64_t now_ms);
/* Decodes a consumer's metadata and sorts the topics. topics.items is NULL if the metadata is malformed. -ENOMEM. */
int group_read_subscription(struct service_bytes metadata, struct schema_memory *memory,
                            struct group_subscription *subscription);
/* Whether any member subscribes to the topic, or has metadata that cannot be decoded. group may be NULL. */
bool group_reads(const struct group *group, const char *topic);
/* Decodes a stored roster and calls cb for each consumer and topic, as service_roster_read describes. */
int group_read(const struct service_roster *stored, service_consumer_cb cb, void *arg);

/* Removes the members that have timed out, and advances rebalances. */
void group_tick(struct group_table *table, uint64_t now_ms);
/* Removes all groups, and answers their waiters with KAFKA_NOT_COORDINATOR. */
void group_clear(struct group_table *table);

#endif
