/* group: the members of consumer groups, and their rebalances. It lives in the leader's memory, does no I/O, and is told the time.
 *
 * A group exists while it has members. It *gathers* until all of them have joined again or their time is up, which begins a new
 * generation. Then it *syncs*: it waits for its leader's assignments, and passes them on unread. Then it is *stable*.
 *
 * What the next coordinator needs of a group is its *roster*: state, generation, and the members that know their ids, with their
 * protocols and assignments. group_code.c has its bytes. The owner stores it whenever the group is `unsaved`.
 *
 * Calls return Kafka's error codes. A `name` is that of the group's readers (group_name_encode). */
#ifndef CLOG_NET_KAFKA_GROUP_H
#define CLOG_NET_KAFKA_GROUP_H

#include "net/kafka/schema.h"
#include "service/logs.h"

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

/* A protocol with its metadata, or a member's id with its metadata or assignment. */
#define GROUP_ITEM(F, A, m)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	F(m, BYTES, data, 0, .nullable = true)
SCHEMA(group_item, GROUP_ITEM);

enum group_state { GROUP_GATHERING, GROUP_SYNCING, GROUP_STABLE };

struct group_member {
	char id[GROUP_TEXT_SIZE], client_id[GROUP_TEXT_SIZE], host[64];
	uint32_t session_ms, rebalance_ms;
	uint64_t heard_ms;
	void *waiter; /* its JoinGroup while the group gathers, its SyncGroup while it syncs; then it does not expire */
	bool fresh;   /* it has not been told its id */
	struct group_item *protocols; /* one allocation with their names and data */
	uint32_t protocol_count;
	size_t protocols_size;
	struct service_bytes assignment;
};

struct group {
	char name[SERVICE_LOG_NAME_SIZE], protocol_type[GROUP_TEXT_SIZE];
	enum group_state state;
	int32_t generation;
	uint32_t protocol;             /* the chosen one, among the leader's; invalid while it gathers */
	uint64_t since_ms;             /* when it began to gather or to sync */
	uint64_t reading_ns;    /* since when its members read their partitions, in ns since 1970; the owner sets it */
	uint64_t loaded_ms;     /* when it was decoded; 0: it has formed here */
	bool unsaved;           /* its roster has changed; the owner clears it */
	bool resumed;           /* it was loaded while stable, and its leader has not synced since */
	bool reassigns;         /* that leader has joined again, and its assignments are to be compared */
	bool described, stored; /* these three are for the owner to use */
	int refusal;
	struct group_member **members; /* oldest first; that one is the leader */
	uint32_t count;
};

/* Answers a waiter, once. With an error, group and member are NULL. It must not call this module, but for group_metadata. */
typedef void (*group_answer_cb)(void *waiter, int16_t code, const struct group *group,
                                const struct group_member *member);

/* The owner sets the first three fields, and zeroes the others. */
struct group_table {
	group_answer_cb answer;
	uint64_t term, serial; /* both go into the members' ids; serial differs from process to process */
	uint32_t count, member_count;
	size_t data_size;
	bool unsaved;                          /* a group is, or one with a roster has gone; the owner clears it */
	struct group *groups[GROUP_COUNT_MAX]; /* by name */
};

/* A member as it names itself in a request. */
struct group_claim {
	const char *name, *member;
	int32_t generation;
};

struct group_join {
	const char *name, *member; /* member "": a new one */
	const char *client_id, *host, *protocol_type;
	int32_t session_ms, rebalance_ms;
	const struct group_item *protocols; /* copied */
	uint32_t protocol_count;
};

/* Writes the readers' name for a group's id: %XX stands for each byte that a name cannot have. False if the id is empty or the name
 * would be too long. */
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
/* Ignores the generation. */
int16_t group_leave(struct group_table *table, struct group_claim claim, uint64_t now_ms);
/* Whether the claimant may commit offsets now: a member, or anybody with a negative generation if there are no members. */
int16_t group_admit_commit(struct group_table *table, struct group_claim claim, uint64_t now_ms);

/* Gives a group's roster, which the caller frees. Its size is 0 if there is nothing to keep. -EMSGSIZE, -ENOMEM. */
int group_encode(const struct group *group, struct service_bytes *packed);
/* Adds the group that a roster describes. Its members' sessions begin now, and so does its rebalance. -EBADMSG, also if the group
 * exists or would break a limit; -ENOMEM. After an error nothing has changed. */
int group_decode(struct group_table *table, const char *name, struct service_bytes packed, uint64_t now_ms);

/* Removes the members whose time is up, and moves rebalances on. */
void group_tick(struct group_table *table, uint64_t now_ms);
/* Forgets all groups, and tells their waiters that this is not the coordinator. */
void group_clear(struct group_table *table);

#endif
