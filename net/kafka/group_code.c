/* A group's roster as bytes: a message in Kafka's encoding, in one zstd frame. The members of a group mostly subscribe
 * to the same topics, so it shrinks well. */
#include "net/kafka/group_private.h"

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
	struct roster roster = {VERSION, (int8_t)group->state, group->generation, (int64_t)group->reading_ns,
	                        group->protocol_type};
	*packed = (struct service_bytes){0};
	roster.members.items = calloc(group->count, sizeof *roster.members.items);
	if (roster.members.items == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < group->count; i++) {
		const struct group_member *from = group->members[i];
		if (!from->fresh)
			roster.members.items[roster.members.count++] = (struct member){
				.id = from->id,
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

/* Each member passes the checks of a join again. The first one creates the group. */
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
	                                .protocol_count = from->protocols.count};
	struct group *group = group_find(table, name);
	if (group_judge_join(table, group, NULL, &join) != KAFKA_OK || from->id[0] == '\0' ||
	    strlen(from->id) >= GROUP_TEXT_SIZE || group_find_member(group, from->id) != NULL)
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
	if (roster->version != VERSION || roster->state < GROUP_GATHERING || roster->state > GROUP_STABLE ||
	    roster->generation <= 0 || roster->members.count == 0 || group_find(table, name) != NULL)
		return -EBADMSG;
	for (uint32_t i = 0; rc == 0 && i < roster->members.count; i++)
		rc = add_member(table, name, roster, &roster->members.items[i], now_ms);
	struct group *group = group_find(table, name);
	if (rc == 0) {
		group->state = (enum group_state)roster->state;
		group->generation = roster->generation;
		group->reading_ns = (uint64_t)roster->reading_ns;
		group->loaded_ms = now_ms;
		group->protocol = group_choose_protocol(group);
		group->resumed = group->state == GROUP_STABLE;
	} else if (group != NULL) {
		while (group->count > 0)
			group_remove_member(table, group, group->members[0]);
		group_remove(table, group);
	}
	return rc;
}

int group_decode(struct group_table *table, const char *name, struct service_bytes packed, uint64_t now_ms)
{
	const unsigned long long size = ZSTD_getFrameContentSize(packed.data, packed.size);
	if (size == 0 || size > GROUP_ROSTER_SIZE_MAX) /* its errors are large numbers */
		return -EBADMSG;
	unsigned char *data = malloc(size);
	if (data == NULL)
		return -ENOMEM;
	struct schema_memory memory = {0};
	struct schema_input input = {data, data + size, &memory};
	struct roster roster;
	int rc = ZSTD_decompress(data, size, packed.data, packed.size) == size
	                 ? schema_decode(&input, &roster_schema, 0, &roster)
	                 : -EBADMSG;
	if (rc == 0)
		rc = input.at == input.end ? add_group(table, name, &roster, now_ms) : -EBADMSG;
	schema_free(&memory);
	free(data);
	return rc == -E2BIG ? -EBADMSG : rc;
}
