/* The table of groups and their members: finding, adding and removing them within the limits. */
#include "net/kafka/groups/group_private.h"

#include "base/search/search.h"
#include "net/kafka/codes.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void group_table_init(struct group_table *table)
{
	table->pool.rule = (struct pool_rule){"kafka_groups", "too many consumer groups with members (at most 4,096)",
	                                      -EUSERS, POOL_SIZES(GROUP_COUNT_MAX)};
	table->members.rule = (struct pool_rule){"kafka_members",
	                                         "too many members of consumer groups (at most 16,384)", -EUSERS,
	                                         POOL_SIZES(GROUP_ALL_MEMBERS_MAX)};
	table->data.rule = (struct pool_rule){
		"kafka_group_data", "the subscriptions and assignments of all groups are too large (at most 64 MiB)",
		-EUSERS, POOL_SIZES(GROUP_ALL_DATA_SIZE), .bytes = 1};
}

/* ---- Finding ---- */

/* The index of the group with this name, or the index at which to insert it. */
static uint32_t search(const struct group_table *table, const char *name)
{
	return SEARCH_FIRST(i, 0, table->count, strcmp(table->groups[i]->name, name) >= 0);
}

struct group *group_find(const struct group_table *table, const char *name)
{
	const uint32_t i = search(table, name);
	return i < table->count && strcmp(table->groups[i]->name, name) == 0 ? table->groups[i] : NULL;
}

struct group_member *group_find_member(const struct group *group, const char *id)
{
	for (uint32_t i = 0; group != NULL && i < group->count; i++)
		if (strcmp(group->members[i]->id, id) == 0)
			return group->members[i];
	return NULL;
}

struct group_member *group_find_instance(const struct group *group, const char *instance)
{
	for (uint32_t i = 0; group != NULL && instance != NULL && instance[0] != '\0' && i < group->count; i++)
		if (strcmp(group->members[i]->instance, instance) == 0)
			return group->members[i];
	return NULL;
}

/* The order in which a member id was issued, from its suffix -TERM-SERIAL. Zeros if it has no such suffix. */
struct id_age {
	unsigned long long term, serial;
};

static struct id_age age_of(const char *id)
{
	const char *const serial = strrchr(id, '-');
	const char *const term = serial != NULL ? memrchr(id, '-', (size_t)(serial - id)) : NULL;
	return term != NULL ? (struct id_age){strtoull(term + 1, NULL, 10), strtoull(serial + 1, NULL, 16)}
	                    : (struct id_age){0};
}

int16_t group_identify(const struct group *group, const char *id, const char *instance, struct group_member **member)
{
	const struct group_member *const holder = group_find_instance(group, instance);
	*member = group_find_member(group, id);
	if (holder == NULL || holder == *member)
		return *member != NULL ? KAFKA_OK : KAFKA_UNKNOWN_MEMBER_ID;
	/* A newer id comes from a coordinator that failed before storing it. Fencing would make that process exit, so
	 * let it join again. */
	const struct id_age own = age_of(id), other = age_of(holder->id);
	const bool newer = *member == NULL &&
	                   (own.term != other.term ? own.term > other.term : own.serial > other.serial);
	*member = NULL;
	return newer ? KAFKA_UNKNOWN_MEMBER_ID : KAFKA_FENCED_INSTANCE_ID;
}

/* The length of a client id once it is truncated to `limit`. Clients decode it as UTF-8, so no character is split. */
static int truncated_size(const char *client_id, size_t limit)
{
	size_t size = strnlen(client_id, limit);
	while (size > 0 && ((unsigned char)client_id[size] & 0xc0) == 0x80)
		size--;
	return (int)size;
}

bool group_has_client(const struct group *group, const char *client_id, const char *host)
{
	char truncated[GROUP_TEXT_SIZE];
	snprintf(truncated, sizeof truncated, "%.*s", truncated_size(client_id, sizeof truncated - 1), client_id);
	for (uint32_t i = 0; i < group->count; i++)
		if (strcmp(group->members[i]->client_id, truncated) == 0 && strcmp(group->members[i]->host, host) == 0)
			return true;
	return false;
}

/* ---- Protocols ---- */

static const struct group_item *find_protocol(const struct group_member *member, const char *name)
{
	for (uint32_t i = 0; i < member->protocol_count; i++)
		if (strcmp(member->protocols[i].name, name) == 0)
			return &member->protocols[i];
	return NULL;
}

const struct group_item *group_metadata(const struct group *group, const struct group_member *member)
{
	return find_protocol(member, group->members[0]->protocols[group->protocol].name);
}

static bool all_offer(const struct group *group, const struct group_member *except, const char *name)
{
	for (uint32_t i = 0; i < group->count; i++)
		if (group->members[i] != except && find_protocol(group->members[i], name) == NULL)
			return false;
	return true;
}

/* Each member votes for the first of its protocols that all offer. group_judge_join ensures that one exists. */
uint32_t group_choose_protocol(const struct group *group)
{
	const struct group_member *leader = group->members[0];
	uint32_t votes[GROUP_PROTOCOLS_MAX] = {0}, best = 0;
	bool common[GROUP_PROTOCOLS_MAX] = {false};
	for (uint32_t i = 0; i < leader->protocol_count; i++)
		common[i] = all_offer(group, NULL, leader->protocols[i].name);
	for (uint32_t i = 0; i < group->count; i++) {
		for (uint32_t k = 0; k < group->members[i]->protocol_count; k++) {
			const struct group_item *own = find_protocol(leader, group->members[i]->protocols[k].name);
			if (own != NULL && common[own - leader->protocols]) {
				votes[own - leader->protocols]++;
				break;
			}
		}
	}
	for (uint32_t i = 0; i < leader->protocol_count; i++)
		best = votes[i] > votes[best] ? i : best;
	return best;
}

static size_t protocols_size(const struct group_join *join)
{
	size_t size = 0;
	for (uint32_t i = 0; i < join->protocol_count; i++)
		size += sizeof join->protocols[i] + strlen(join->protocols[i].name) + 1 + join->protocols[i].data.size;
	return size;
}

bool group_offers_the_same(const struct group_member *member, const struct group_join *join)
{
	if (member->protocol_count != join->protocol_count)
		return false;
	for (uint32_t i = 0; i < join->protocol_count; i++) {
		const struct group_item *own = &member->protocols[i], *other = &join->protocols[i];
		if (strcmp(own->name, other->name) != 0 || own->data.size != other->data.size ||
		    (own->data.size > 0 && memcmp(own->data.data, other->data.data, own->data.size) != 0))
			return false;
	}
	return true;
}

struct group_item *group_copy_protocols(const struct group_join *join)
{
	struct group_item *copy = malloc(protocols_size(join));
	char *at = copy != NULL ? (char *)(copy + join->protocol_count) : NULL;
	for (uint32_t i = 0; copy != NULL && i < join->protocol_count; i++) {
		const struct group_item *from = &join->protocols[i];
		copy[i].name = at;
		at = stpcpy(at, from->name) + 1;
		copy[i].data = (struct service_bytes){at, from->data.size};
		if (from->data.size > 0)
			at = mempcpy(at, from->data.data, from->data.size);
	}
	return copy;
}

void group_offer(struct group_table *table, struct group_member *member, const struct group_join *join,
                 struct group_item *protocols)
{
	free(member->protocols);
	member->protocols = protocols;
	member->protocol_count = join->protocol_count;
	member->protocols_size = protocols_size(join);
	if (member->user.id == 0) { /* it is new, or was loaded from a roster */
		member->user = join->user;
		pool_release(&member->charge);
		pool_release(&member->data);
	}
	pool_force(&table->members, &member->user, &member->charge, 1);
	pool_force(&table->data, &member->user, &member->data, member->protocols_size + member->assignment.size);
	snprintf(member->instance, sizeof member->instance, "%s", join->instance != NULL ? join->instance : "");
	member->session_ms = (uint32_t)join->session_ms;
	member->rebalance_ms = (uint32_t)(join->rebalance_ms > 0 ? join->rebalance_ms : join->session_ms);
}

/* ---- Members ---- */

void group_drop_assignment(struct group_table *table, struct group_member *member)
{
	pool_force(&table->data, &member->user, &member->data, member->protocols_size);
	free((void *)member->assignment.data);
	member->assignment = (struct service_bytes){0};
}

int16_t group_assign(struct group_table *table, struct group_member *member, struct service_bytes from)
{
	group_drop_assignment(table, member);
	if (from.size > GROUP_DATA_SIZE_MAX)
		return KAFKA_MESSAGE_TOO_LARGE;
	if (pool_take(&table->data, &member->user, &member->data, member->protocols_size + from.size) != 0)
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	void *copy = malloc(from.size);
	if (copy == NULL) {
		group_drop_assignment(table, member);
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	}
	member->assignment = (struct service_bytes){memcpy(copy, from.data, from.size), from.size};
	return KAFKA_OK;
}

void group_rename_member(struct group_table *table, struct group_member *member, const struct group_join *join)
{
	snprintf(member->id, sizeof member->id, "%.*s-%" PRIu64 "-%016" PRIx64,
	         truncated_size(join->client_id, GROUP_TEXT_SIZE / 2), join->client_id, table->term, table->serial++);
	snprintf(member->client_id, sizeof member->client_id, "%.*s",
	         truncated_size(join->client_id, GROUP_TEXT_SIZE - 1), join->client_id);
	snprintf(member->host, sizeof member->host, "%s", join->host);
}

struct group_member *group_add_member(struct group_table *table, struct group *group, const struct group_join *join)
{
	struct group_member **members = realloc(group->members, (group->count + 1) * sizeof(struct group_member *));
	struct group_member *member = members != NULL ? calloc(1, sizeof *member) : NULL;
	group->members = members != NULL ? members : group->members;
	if (member == NULL)
		return NULL;
	group_rename_member(table, member, join);
	member->fresh = true;
	return group->members[group->count++] = member;
}

void group_remove_member(struct group_table *table, struct group *group, struct group_member *member)
{
	assert(member->waiter == NULL);
	uint32_t i = 0;
	while (group->members[i] != member)
		i++;
	memmove(group->members + i, group->members + i + 1, (--group->count - i) * sizeof(struct group_member *));
	group_drop_assignment(table, member);
	pool_release(&member->data);
	pool_release(&member->charge);
	free(member->protocols);
	free(member);
}

/* ---- Groups ---- */

/* Whether the pool has `more` units for the user. Reports a refusal. */
static bool has_room(const struct pool *pool, const struct pool_user *user, size_t more)
{
	return more == 0 || pool_allows(pool, user, more) || pool_refuse(pool, user) == 0;
}

int16_t group_judge_join(const struct group_table *table, const struct group *group, const struct group_member *member,
                         const struct group_join *join)
{
	bool shares = group == NULL;
	if (join->session_ms < GROUP_SESSION_MIN_MS || join->session_ms > GROUP_SESSION_MAX_MS)
		return KAFKA_INVALID_SESSION_TIMEOUT;
	if (join->instance != NULL && strlen(join->instance) >= GROUP_INSTANCE_SIZE)
		return KAFKA_INVALID_REQUEST;
	if (join->protocol_count == 0 || join->protocol_count > GROUP_PROTOCOLS_MAX || join->protocol_type[0] == '\0' ||
	    strlen(join->protocol_type) >= GROUP_TEXT_SIZE)
		return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	for (uint32_t i = 0; !shares && i < join->protocol_count; i++)
		shares = all_offer(group, member, join->protocols[i].name);
	if (!shares || (group != NULL && strcmp(group->protocol_type, join->protocol_type) != 0))
		return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	const size_t size = protocols_size(join);
	if (size > GROUP_DATA_SIZE_MAX)
		return KAFKA_MESSAGE_TOO_LARGE;
	const size_t before = member != NULL ? member->protocols_size : 0;
	const struct pool_user *const user = member != NULL && member->user.id != 0 ? &member->user : &join->user;
	if ((group != NULL && member == NULL && group->count == GROUP_MEMBERS_MAX) ||
	    !has_room(&table->data, user, size > before ? size - before : 0) ||
	    !has_room(&table->members, user, member == NULL) || !has_room(&table->pool, user, group == NULL))
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	return KAFKA_OK;
}

struct group *group_add(struct group_table *table, const struct group_join *join, uint64_t now_ms)
{
	struct group *group = calloc(1, sizeof *group);
	const uint32_t i = search(table, join->name);
	if (group == NULL)
		return NULL;
	snprintf(group->name, sizeof group->name, "%s", join->name);
	snprintf(group->protocol_type, sizeof group->protocol_type, "%s", join->protocol_type);
	group->since_ms = now_ms;
	pool_force(&table->pool, &join->user, &group->charge, 1);
	memmove(table->groups + i + 1, table->groups + i, (table->count++ - i) * sizeof(struct group *));
	return table->groups[i] = group;
}

void group_remove(struct group_table *table, struct group *group)
{
	const uint32_t i = search(table, group->name);
	while (group->count > 0)
		group_remove_member(table, group, group->members[0]);
	memmove(table->groups + i, table->groups + i + 1, (--table->count - i) * sizeof(struct group *));
	pool_release(&group->charge);
	free(group->members);
	free(group);
	assert(table->count > 0 || (table->members.total == 0 && table->data.total == 0));
}

/* ---- Invariants ---- */

void group_check(const struct group *group)
{
	const bool formed = group->state != GROUP_GATHERING;
	assert(!formed || (group->count > 0 && group->generation > 0));
	assert(!formed || group->protocol < group->members[0]->protocol_count);
	for (uint32_t i = 0; i < group->count; i++) {
		assert(group->members[i]->waiter == NULL);
		assert(!formed || (!group->members[i]->fresh && group_metadata(group, group->members[i]) != NULL));
	}
}

void group_check_at_rest(const struct group *group)
{
	const bool gathers = group->state == GROUP_GATHERING;
	assert(group->count > 0);
	assert(!group->returned || group->state == GROUP_REASSIGNING);
	for (uint32_t i = 0; i < group->count; i++) {
		const struct group_member *const member = group->members[i];
		assert(member->protocol_count > 0);
		assert(member->waiter == NULL || gathers || (group->state == GROUP_SYNCING && i > 0));
		assert(member->fresh ? gathers && member->waiter != NULL : group->generation > 0);
	}
}

void group_check_totals(const struct group_table *table)
{
	size_t member_count = 0, data_size = 0;
	for (uint32_t i = 0; i < table->count; i++) {
		const struct group *const group = table->groups[i];
		member_count += group->count;
		for (uint32_t k = 0; k < group->count; k++)
			data_size += group->members[k]->protocols_size + group->members[k]->assignment.size;
	}
	assert(table->pool.total == table->count && table->members.total == member_count &&
	       table->data.total == data_size);
}
