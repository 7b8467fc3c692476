/* What group.c uses of group_table.c and group_code.c. None of it answers a waiter or changes a group's state. */
#ifndef CLOG_NET_KAFKA_GROUPS_GROUP_PRIVATE_H
#define CLOG_NET_KAFKA_GROUPS_GROUP_PRIVATE_H

#include "net/kafka/groups/group.h"

/* NULL if there is none, or no group. */
struct group_member *group_find_member(const struct group *group, const char *id);
/* The same by an instance's id, which may be NULL. */
struct group_member *group_find_instance(const struct group *group, const char *instance);
/* Finds the member that a request means. KAFKA_UNKNOWN_MEMBER_ID, KAFKA_FENCED_INSTANCE_ID: *member is NULL. */
int16_t group_identify(const struct group *group, const char *id, const char *instance, struct group_member **member);
/* Whether the limits and the other members' protocols allow a join. group and member are NULL where they are new. */
int16_t group_judge_join(const struct group_table *table, const struct group *group, const struct group_member *member,
                         const struct group_join *join);

/* These three give NULL without memory. A new member gets a new id, and has no protocols yet. */
struct group *group_add(struct group_table *table, const struct group_join *join, uint64_t now_ms);
struct group_member *group_add_member(struct group_table *table, struct group *group, const struct group_join *join);
struct group_item *group_copy_protocols(const struct group_join *join);
/* Gives a member a new id, and the join's client and host. */
void group_rename_member(struct group_table *table, struct group_member *member, const struct group_join *join);
/* Gives a member the join's timeouts and instance, and the copy of its protocols. */
void group_offer(struct group_table *table, struct group_member *member, const struct group_join *join,
                 struct group_item *protocols);
bool group_offers_the_same(const struct group_member *member, const struct group_join *join);
/* The same, but only by the protocols' names and a consumer's topics: a new process has other data besides. */
bool group_wants_the_same(const struct group_member *member, const struct group_join *join);
/* The partitions in a consumer's assignment. 0 if it is malformed, or without memory. */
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
