/* A group's roster as bytes: a message in Kafka's encoding, in one zstd frame. The members of a group mostly subscribe
 * to the same topics, so it compresses well. */
#include "net/kafka/groups/group_private.h"

#include "net/kafka/codes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define VERSION 1
#define ZSTD_LEVEL 1

#define MEMBER(F, A, m)                                                                                                \
	F(m, STRING, id, 0)                                                                                            \
	F(m, STRING, instance, 0)                                                                                      \
	F(m, STRING, client_id, 0)                                                                                     \
	F(m, STRING, host, 0)                                                                                          \
	F(m, INT32, session_ms, 0)                                                                                     \
	F(m, INT32, rebalance_ms, 0)                                                                                   \
	A(m, group_item, protocols, 0)                                                                                 \
	F(m, BYTES, assignment, 0)
SCHEMA(member, MEMBER);

#define ROSTER(F, A, m)                                                                                                \
	F(m, INT16, version, 0)                                                                                        \
	F(m, INT8, state, 0)                                                                                           \
	F(m, INT32, generation, 0)                                                                                     \
	F(m, INT64, reading_ns, 0)                                                                                     \
	F(m, STRING, protocol_type, 0)                                                                                 \
	A(m, member, members, 0)
SCHEMA(roster, ROSTER);

/* ---- Encoding ---- */

static void write_piece(void *arg, const void *data, size_t size)
{
	char **at = arg;
	if (size > 0)
		*at = mempcpy(*at, data, size);
}

static int pack(const struct roster *roster, struct service_bytes *packed)
{
	const size_t size = schema_encode(&roster_schema, 0, roster, NULL, NULL), capacity = ZSTD_compressBound(size);
	if (size > GROUP_ROSTER_SIZE_MAX)
		return -EMSGSIZE;
	char *data = malloc(capacity + size), *at = data + capacity;
	if (data == NULL)
		return -ENOMEM;
	schema_encode(&roster_schema, 0, roster, write_piece, &at);
	const size_t packed_size = ZSTD_compress(data, capacity, data + capacity, size, ZSTD_LEVEL);
	void *shrunk = ZSTD_isError(packed_size) ? NULL : realloc(data, packed_size);
	if (shrunk == NULL) {
		free(data);
		return -ENOMEM;
	}
	*packed = (struct service_bytes){shrunk, (uint32_t)packed_size};
	return 0;
}

int group_encode(const struct group *group, struct service_bytes *packed)
{
	struct roster roster = {VERSION, (int8_t)group_phase(group->state), group->generation,
	                        (int64_t)group->reading_ns, group->protocol_type};
	*packed = (struct service_bytes){0};
	roster.members.items = calloc(group->count, sizeof *roster.members.items);
	if (roster.members.items == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < group->count; i++) {
		const struct group_member *from = group->members[i];
		if (!from->fresh)
			roster.members.items[roster.members.count++] = (struct member){
				.id = from->id,
				.instance = from->instance,
				.client_id = from->client_id,
				.host = from->host,
				.session_ms = (int32_t)from->session_ms,
				.rebalance_ms = (int32_t)from->rebalance_ms,
				.protocols = {from->protocols, from->protocol_count},
				.assignment = from->assignment};
	}
	const int rc = roster.members.count > 0 ? pack(&roster, packed) : 0;
	free(roster.members.items);
	return rc;
}

/* ---- Decoding ---- */

/* Adds a roster's member, after the same checks as for a join. The first member creates the group. */
static int add_member(struct group_table *table, const char *name, const struct roster *roster,
                      const struct member *from, uint64_t now_ms)
{
	const struct group_join join = {.name = name,
	                                .member = "",
	                                .client_id = from->client_id,
	                                .host = from->host,
	                                .protocol_type = roster->protocol_type,
	                                .session_ms = from->session_ms,
	                                .rebalance_ms = from->rebalance_ms,
	                                .protocols = from->protocols.items,
	                                .protocol_count = from->protocols.count,
	                                .instance = from->instance};
	struct group *group = group_find(table, name);
	if (group_judge_join(table, group, NULL, &join) != KAFKA_OK || from->id[0] == '\0' ||
	    strlen(from->id) >= GROUP_TEXT_SIZE || group_find_member(group, from->id) != NULL ||
	    group_find_instance(group, from->instance) != NULL)
		return -EBADMSG;
	group = group != NULL ? group : group_add(table, &join, now_ms);
	struct group_member *member = group != NULL ? group_add_member(table, group, &join) : NULL;
	struct group_item *protocols = member != NULL ? group_copy_protocols(&join) : NULL;
	if (protocols == NULL)
		return -ENOMEM;
	group_offer(table, member, &join, protocols);
	snprintf(member->id, sizeof member->id, "%s", from->id);
	member->fresh = false;
	member->heard_ms = now_ms;
	const int code = from->assignment.size > 0 ? group_assign(table, member, from->assignment) : KAFKA_OK;
	return code == KAFKA_OK ? 0 : code == KAFKA_COORDINATOR_NOT_AVAILABLE ? -ENOMEM : -EBADMSG;
}

static int add_group(struct group_table *table, const char *name, const struct roster *roster, uint64_t now_ms)
{
	int rc = 0;
	if (roster->state < GROUP_GATHERING || roster->state > GROUP_STABLE || roster->generation <= 0 ||
	    roster->members.count == 0 || group_find(table, name) != NULL)
		return -EBADMSG;
	for (uint32_t i = 0; rc == 0 && i < roster->members.count; i++)
		rc = add_member(table, name, roster, &roster->members.items[i], now_ms);
	struct group *group = group_find(table, name);
	if (rc == 0) {
		group->state = roster->state == GROUP_STABLE ? GROUP_RESUMED : (enum group_state)roster->state;
		group->generation = roster->generation;
		group->reading_ns = (uint64_t)roster->reading_ns;
		group->loaded_ms = now_ms;
		group->protocol = group_choose_protocol(group);
		group_check(group);
	} else if (group != NULL) {
		group_remove(table, group);
	}
	return rc;
}

/* Decodes a stored roster. The result points into `memory`, which the caller frees. */
static int unpack(struct service_bytes packed, struct schema_memory *memory, struct roster *roster)
{
	const unsigned long long size = ZSTD_getFrameContentSize(packed.data, packed.size);
	if (size == 0 || size > GROUP_ROSTER_SIZE_MAX) /* zstd's error values exceed it too */
		return -EBADMSG;
	unsigned char *data = schema_allocate(memory, size);
	if (data == NULL)
		return -ENOMEM;
	struct schema_input input = {data, data + size, memory};
	const int rc = ZSTD_decompress(data, size, packed.data, packed.size) == size
	                       ? schema_decode(&input, &roster_schema, 0, roster)
	                       : -EBADMSG;
	return rc == -E2BIG || (rc == 0 && (input.at != input.end || roster->version != VERSION)) ? -EBADMSG : rc;
}

int group_decode(struct group_table *table, const char *name, struct service_bytes packed, uint64_t now_ms)
{
	struct schema_memory memory = {0};
	struct roster roster;
	int rc = unpack(packed, &memory, &roster);
	if (rc == 0)
		rc = add_group(table, name, &roster, now_ms);
	schema_free(&memory);
	return rc;
}

/* ---- The consumers' own messages. All their versions begin like these. ---- */

#define SHARE(F, A, m)                                                                                                 \
	F(m, STRING, topic, 0)                                                                                         \
	A(m, one_int32, partitions, 0)
SCHEMA(share, SHARE);

#define ASSIGNMENT(F, A, m)                                                                                            \
	F(m, INT16, version, 0)                                                                                        \
	A(m, share, shares, 0)
SCHEMA(assignment, ASSIGNMENT);

/* Decodes unchecked bytes from a client. If they are malformed, the message is left empty. */
static int read_message(struct service_bytes bytes, const struct schema *schema, struct schema_memory *memory,
                        void *message)
{
	const unsigned char *data = bytes.data;
	int rc = -EBADMSG;
	if (bytes.size > 0)
		rc = schema_decode(&(struct schema_input){data, data + bytes.size, memory}, schema, 0, message);
	if (rc != 0)
		memset(message, 0, schema->size);
	return rc == -ENOMEM ? rc : 0;
}

/* Compares two items that begin with a topic's name: `struct one_string` or `struct share`. */
static int compare_topics(const void *one, const void *other)
{
	return strcmp(*(const char *const *)one, *(const char *const *)other);
}

int group_read_subscription(struct service_bytes metadata, struct schema_memory *memory,
                            struct group_subscription *subscription)
{
	const int rc = read_message(metadata, &group_subscription_schema, memory, subscription);
	if (subscription->topics.count > 0)
		qsort(subscription->topics.items, subscription->topics.count, sizeof(struct one_string),
		      compare_topics);
	return rc;
}

bool group_wants_the_same(const struct group_member *member, const struct group_join *join)
{
	struct schema_memory memory = {0};
	struct group_subscription own = {0}, other = {0};
	bool same = member->protocol_count == join->protocol_count;
	for (uint32_t i = 0; same && i < join->protocol_count; i++)
		same = strcmp(member->protocols[i].name, join->protocols[i].name) == 0;
	if (same && strcmp(join->protocol_type, GROUP_CONSUMER) == 0)
		same = group_read_subscription(member->protocols[0].data, &memory, &own) == 0 &&
		       group_read_subscription(join->protocols[0].data, &memory, &other) == 0 &&
		       own.topics.count == other.topics.count;
	for (uint32_t i = 0; same && i < own.topics.count; i++)
		same = compare_topics(&own.topics.items[i], &other.topics.items[i]) == 0;
	schema_free(&memory);
	return same;
}

bool group_reads(const struct group *group, const char *topic)
{
	bool reads = false;
	for (uint32_t i = 0; group != NULL && i < group->count && !reads; i++) {
		struct schema_memory memory = {0};
		struct group_subscription wanted;
		group_read_subscription(group->members[i]->protocols[0].data, &memory, &wanted);
		reads = wanted.topics.items == NULL ||
		        bsearch(&topic, wanted.topics.items, wanted.topics.count, sizeof topic, compare_topics) != NULL;
		schema_free(&memory);
	}
	return reads;
}

size_t group_count_partitions(struct service_bytes assignment)
{
	struct schema_memory memory = {0};
	struct assignment given;
	size_t count = 0;
	read_message(assignment, &assignment_schema, &memory, &given);
	for (uint32_t i = 0; i < given.shares.count; i++)
		count += given.shares.items[i].partitions.count;
	schema_free(&memory);
	return count;
}

/* ---- Reading a roster for display ---- */

static int read_member(const struct member *from, bool stable, service_consumer_cb cb, void *arg)
{
	struct schema_memory memory = {0};
	struct group_subscription wanted = {0};
	struct assignment given = {0};
	int rc = from->protocols.count > 0 ? group_read_subscription(from->protocols.items[0].data, &memory, &wanted)
	                                   : 0;
	if (rc == 0 && stable)
		rc = read_message(from->assignment, &assignment_schema, &memory, &given);
	const struct one_string *topics = wanted.topics.items;
	if (rc == 0 && topics == NULL)
		rc = cb(arg, &(struct service_consumer){from->id, from->client_id, from->host, .rebalancing = !stable});
	if (given.shares.count > 0)
		qsort(given.shares.items, given.shares.count, sizeof *given.shares.items, compare_topics);
	for (uint32_t i = 0; rc == 0 && topics != NULL && i < wanted.topics.count; i++) {
		struct service_consumer member = {from->id, from->client_id, from->host, topics[i].value,
		                                  .rebalancing = !stable};
		const struct share *share = given.shares.count == 0
		                                    ? NULL
		                                    : bsearch(&topics[i], given.shares.items, given.shares.count,
		                                              sizeof *share, compare_topics);
		if (share != NULL) {
			member.partitions = (const int32_t *)share->partitions.items;
			member.partition_count = share->partitions.count;
		}
		if (i == 0 || compare_topics(&topics[i - 1], &topics[i]) != 0)
			rc = cb(arg, &member);
	}
	schema_free(&memory);
	return rc;
}

int group_read(const struct service_roster *stored, service_consumer_cb cb, void *arg)
{
	struct schema_memory memory = {0};
	struct roster roster;
	int rc = unpack((struct service_bytes){stored->data, stored->size}, &memory, &roster);
	for (uint32_t i = 0; rc == 0 && i < roster.members.count; i++)
		rc = read_member(&roster.members.items[i], roster.state == GROUP_STABLE, cb, arg);
	schema_free(&memory);
	return rc;
}
