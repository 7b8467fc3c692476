/* The functions of group_table.c and group_code.c that group.c uses. None answers a waiter or changes a group's
 * state. */
#ifndef CLOG_NET_KAFKA_GROUPS_GROUP_PRIVATE_H
#define CLOG_NET_KAFKA_GROUPS_GROUP_PRIVATE_H

#include "net/kafka/groups/group.h"

/* Finds a member by its id. Returns NULL if there is no such member, or if group is NULL. */
struct group_member *group_find_member(const struct group *group, const char *id);
/* Finds a static member by its instance id. Returns NULL if there is no such member, or if an argument is NULL. */
struct group_member *group_find_instance(const struct group *group, const char *instance);
/* Finds the member that a request names. With KAFKA_UNKNOWN_MEMBER_ID or KAFKA_FENCED_INSTANCE_ID, *member is NULL. */
int16_t group_identify(const struct group *group, const char *id, const char *instance, struct group_member **member);
/* Checks a join against the limits and the other members' protocols, and reports a refusal by a pool. group and member
 * are NULL if they are new. */
int16_t group_judge_join(const struct group_table *table, const struct group *group, const struct group_member *member,
                         const struct group_join *join);

/* These three return NULL if out of memory. A new member gets a new id, and has no protocols yet. */
struct group *group_add(struct group_table *table, const struct group_join *join, uint64_t now_ms);
struct group_member *group_add_member(struct group_table *table, struct group *group, const struct group_join *join);
struct group_item *group_copy_protocols(const struct group_join *join);
/* Gives a member a new id, and the join's client and host. */
void group_rename_member(struct group_table *table, struct group_member *member, const struct group_join *join);
/* Gives a member the join's timeouts and instance, and the copy of its protocols. */
void group_offer(struct group_table *table, struct group_member *member, const struct group_join *join,
                 struct group_item *protocols);
bool group_offers_the_same(const struct group_member *member, const struct group_join *join);
/* Whether a join has the member's protocol names and, for a consumer, topics. A new process may differ in the rest. */
bool group_wants_the_same(const struct group_member *member, const struct group_join *join);
/* Counts the partitions in a consumer's assignment. Returns 0 if it is malformed or memory runs out. */
size_t group_count_partitions(struct service_bytes assignment);
/* The index of the protocol that most members prefer, among the leader's. */
uint32_t group_choose_protocol(const struct group *group);

/* Replaces a member's assignment with a copy of some bytes. After an error it has none. */
int16_t group_assign(struct group_table *table, struct group_member *member, struct service_bytes from);
void group_drop_assignment(struct group_table *table, struct group_member *member);

/* These free a member, and a group with all its members. No such member may have a waiter. */
void group_remove_member(struct group_table *table, struct group *group, struct group_member *member);
void group_remove(struct group_table *table, struct group *group);

/* These assert the invariants in group.h: of a group that has just entered its state, of a group at the end of a call,
 * and of the table. Each goes through the members once. */
void group_check(const struct group *group);
void group_check_at_rest(const struct group *group);
void group_check_totals(const struct group_table *table);

#endif
