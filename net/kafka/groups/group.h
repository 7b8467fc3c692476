/* group: the members of consumer groups, and their rebalances. It lives in the leader's memory, does no I/O, and is
 * told the time.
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
 * What the next coordinator needs of a group is its *roster*: phase, generation, and the members that know their ids,
 * with their protocols and assignments. group_code.c has its bytes. The owner stores `unsaved` groups.
 *
 * Calls return Kafka's error codes. A `name` is that of the group's readers (group_name_encode). */
#ifndef CLOG_NET_KAFKA_GROUPS_GROUP_H
#define CLOG_NET_KAFKA_GROUPS_GROUP_H

#include "base/auth/auth.h"
#include "net/kafka/schema.h"
#include "service/readers/rosters.h"

#define GROUP_COUNT_MAX 4096u           /* groups with members */
#define GROUP_MEMBERS_MAX 1024u         /* of one group */
#define GROUP_ALL_MEMBERS_MAX 16384u    /* of all groups */
#define GROUP_PROTOCOLS_MAX 16u         /* that a member offers */
#define GROUP_DATA_SIZE_MAX (1u << 20)  /* bytes of a member's protocols, and of its assignment */
#define GROUP_ALL_DATA_SIZE (64u << 20) /* bytes of those of all members */
#define GROUP_SESSION_MIN_MS 1000       /* the range of session timeouts */
#define GROUP_SESSION_MAX_MS 1800000
#define GROUP_FIRST_GATHER_MS 250u /* a new group waits so long for members that start together */
#define GROUP_ROSTER_SIZE_MAX (16u << 20) /* bytes of a roster before it is compressed */
#define GROUP_TEXT_SIZE 128u       /* bytes of a protocol type, and of what is kept of a client's id, with the NUL */
#define GROUP_INSTANCE_SIZE 256u   /* bytes of an instance's id, with the NUL */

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
#define GROUP_CONSUMER "consumer" /* the protocol type of those */

/* Rosters store the numbers of the first three. */
enum group_state {
	GROUP_GATHERING,   /* it waits until all members have joined, or their time is up */
	GROUP_SYNCING,     /* it waits for its leader's assignments, which it passes on unread */
	GROUP_STABLE,      /* its members have their assignments */
	GROUP_RESUMED,     /* stable, but its leader may join only because the coordinator has changed */
	GROUP_REASSIGNING, /* stable, unless the assignments that its leader is about to send differ */
};

/* A state as clients and rosters know it. */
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
	char instance[GROUP_INSTANCE_SIZE]; /* empty unless it is static */
	uint32_t session_ms, rebalance_ms;
	uint64_t heard_ms;
	void *waiter; /* its JoinGroup while the group gathers, its SyncGroup while it syncs; then it does not expire */
	bool fresh;   /* it does not know its id yet, which is possible only while the group gathers */
	struct group_item *protocols; /* one allocation with their names and data */
	uint32_t protocol_count;
	size_t protocols_size;
	struct service_bytes assignment;
};

/* Invariants between two calls, which are asserted after each accepted join, sync or leave, and at each tick:
 *
 * - It has members, and each offers a protocol.
 * - Members wait only while it gathers or syncs, and the leader only while it gathers.
 * - A fresh member waits for its join, and the group gathers. Before the first generation all members are fresh.
 * - `returned` is set only while it is REASSIGNING.
 *
 * And at each move: all waiters have their answers. Unless it gathers, it has a generation, and a protocol that all
 * members offer. And at each tick: the table's `member_count` and `data_size` are the sums over its groups.
 *
 * A roster may have assignments in any state, so no invariant covers them. */
struct group {
	char name[SERVICE_LOG_NAME_SIZE], protocol_type[GROUP_TEXT_SIZE];
	enum group_state state;
	int32_t generation;
	uint32_t protocol;   /* the chosen one, among the leader's; invalid while it gathers */
	uint64_t since_ms;   /* when it entered its state */
	uint64_t reading_ns; /* since when its members read their partitions, in ns since 1970; the owner sets it */
	uint64_t loaded_ms;  /* when it was decoded; 0: it has formed here */
	bool unsaved;        /* its roster has changed; the owner clears it */
	bool returned;       /* it is REASSIGNING for a static leader, which may assign the same partitions otherwise */
	bool described;      /* the owner's: the answer that is being made has it already */
	bool stored;         /* the owner's: the audit that is running has found its roster */
	int refusal;         /* the owner's: why its roster was not stored, or 0 */
	/* The owner's: who the member with this id was when it last joined as the leader. */
	struct {
		char id[GROUP_TEXT_SIZE], name[AUTH_NAME_SIZE];
		struct auth_principal principal;
	} leader;
	struct group_member **members; /* the leader first */
	uint32_t count;
};

/* Answers a waiter, once. With an error, group and member are NULL. It must not call this module, but for
 * group_metadata. */
typedef void (*group_answer_cb)(void *waiter, int16_t code, const struct group *group,
                                const struct group_member *member);

/* The owner sets the first three fields, and zeroes the others. */
struct group_table {
	group_answer_cb answer;
	uint64_t term, serial; /* both go into the members' ids; serial differs from process to process */
	uint32_t count, member_count;
	size_t data_size;
	bool unsaved;                          /* a roster has changed or gone; the owner clears it */
	struct group *groups[GROUP_COUNT_MAX]; /* by name */
};

/* A member as it names itself in a request. */
struct group_claim {
	const char *name, *member;
	int32_t generation;
	const char *instance; /* NULL: none */
};

struct group_join {
	const char *name, *member; /* member "": a new one */
	const char *client_id, *host, *protocol_type;
	int32_t session_ms, rebalance_ms;
	const struct group_item *protocols; /* copied */
	uint32_t protocol_count;
	const char *instance; /* NULL: none */
};

/* Writes the readers' name for a group's id: %XX stands for each byte that a name cannot have. False if the id is empty
 * or the name would be too long. */
bool group_name_encode(const char *id, char name[SERVICE_LOG_NAME_SIZE]);
void group_name_decode(const char *name, char id[SERVICE_LOG_NAME_SIZE]);

/* NULL if it has no members. */
struct group *group_find(const struct group_table *table, const char *name);
/* Whether a member has that client's id and host. */
bool group_has_client(const struct group *group, const char *client_id, const char *host);
/* The chosen protocol with a member's metadata for it. Not while the group gathers. */
const struct group_item *group_metadata(const struct group *group, const struct group_member *member);

/* These two answer the waiter, now or later. A waiter that the same member has left earlier gets an error. */
void group_join(struct group_table *table, const struct group_join *join, void *waiter, uint64_t now_ms);
void group_sync(struct group_table *table, struct group_claim claim, const struct group_item *assignments,
                uint32_t count, void *waiter, uint64_t now_ms);
/* A waiter's client has gone: answers it now. */
void group_abandon(struct group_table *table, const char *name, void *waiter, uint64_t now_ms);

int16_t group_heartbeat(struct group_table *table, struct group_claim claim, uint64_t now_ms);
/* Ignores the generation. With an instance the member's id may be empty. */
int16_t group_leave(struct group_table *table, struct group_claim claim, uint64_t now_ms);
/* Whether the claimant may commit offsets now: a member, or anybody with a negative generation if there are no
 * members. */
int16_t group_admit_commit(struct group_table *table, struct group_claim claim, uint64_t now_ms);

/* Gives a group's roster, which the caller frees. Its size is 0 if there is nothing to keep. -EMSGSIZE, -ENOMEM. */
int group_encode(const struct group *group, struct service_bytes *packed);
/* Adds the group that a roster describes. Its members' sessions begin now, and so does its rebalance. -EBADMSG, also if
 * the group exists or would break a limit; -ENOMEM. After an error nothing has changed. */
int group_decode(struct group_table *table, const char *name, struct service_bytes packed, uint64_t now_ms);
/* Reads a consumer's metadata, with the topics in order. Their items are NULL if it is malformed. -ENOMEM. */
int group_read_subscription(struct service_bytes metadata, struct schema_memory *memory,
                            struct group_subscription *subscription);
/* Whether a member of a group, which may be NULL, reads the topic or may do so. */
bool group_reads(const struct group *group, const char *topic);
/* As service_roster_read. */
int group_read(const struct service_roster *stored, service_consumer_cb cb, void *arg);

/* Removes the members whose time is up, and moves rebalances on. */
void group_tick(struct group_table *table, uint64_t now_ms);
/* Forgets all groups, and tells their waiters that this is not the coordinator. */
void group_clear(struct group_table *table);

#endif
