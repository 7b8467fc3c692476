/* JoinGroup, SyncGroup, Heartbeat and LeaveGroup: the messages of group.c. */
#include "net/kafka/groups/coordinator.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define JOIN(F, A, m)                                                                                                  \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, session_ms, 0)                                                                                     \
	F(m, INT32, rebalance_ms, 1)                                                                                   \
	F(m, STRING, member, 0)                                                                                        \
	F(m, STRING, instance, 5, .nullable = true)                                                                    \
	F(m, STRING, protocol_type, 0)                                                                                 \
	A(m, group_item, protocols, 0)                                                                                 \
	F(m, STRING, reason, 8, .nullable = true)
SCHEMA(join, JOIN);

#define JOINED_MEMBER(F, A, m)                                                                                         \
	F(m, STRING, id, 0)                                                                                            \
	F(m, STRING, instance, 5, .nullable = true)                                                                    \
	F(m, BYTES, metadata, 0)
SCHEMA(joined_member, JOINED_MEMBER);

#define JOINED(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 2)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT32, generation, 0)                                                                                     \
	F(m, STRING, protocol_type, 7, .nullable = true)                                                               \
	F(m, STRING, protocol, 0)                                                                                      \
	F(m, STRING, leader, 0)                                                                                        \
	F(m, STRING, member, 0)                                                                                        \
	A(m, joined_member, members, 0)
SCHEMA(joined, JOINED);

#define HEARTBEAT(F, A, m)                                                                                             \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, generation, 0)                                                                                     \
	F(m, STRING, member, 0)                                                                                        \
	F(m, STRING, instance, 3, .nullable = true)
SCHEMA(heartbeat, HEARTBEAT);

#define SYNC(F, A, m)                                                                                                  \
	HEARTBEAT(F, A, m)                                                                                             \
	F(m, STRING, protocol_type, 5, .nullable = true)                                                               \
	F(m, STRING, protocol, 5, .nullable = true)                                                                    \
	A(m, group_item, assignments, 0)
SCHEMA(sync, SYNC);

#define LEAVER(F, A, m)                                                                                                \
	F(m, STRING, member, 0)                                                                                        \
	F(m, STRING, instance, 0, .nullable = true)                                                                    \
	F(m, STRING, reason, 5, .nullable = true)
SCHEMA(leaver, LEAVER);

#define LEAVE(F, A, m)                                                                                                 \
	F(m, STRING, group, 0)                                                                                         \
	F(m, STRING, member, 0, .before = 3)                                                                           \
	A(m, leaver, members, 3)
SCHEMA(leave, LEAVE);

#define OUTCOME(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	F(m, INT16, error, 0)
SCHEMA(outcome, OUTCOME);

#define SYNCED(F, A, m)                                                                                                \
	OUTCOME(F, A, m)                                                                                               \
	F(m, STRING, protocol_type, 5, .nullable = true)                                                               \
	F(m, STRING, protocol, 5, .nullable = true)                                                                    \
	F(m, BYTES, assignment, 0)
SCHEMA(synced, SYNCED);

#define LEFT_MEMBER(F, A, m)                                                                                           \
	F(m, STRING, member, 0)                                                                                        \
	F(m, STRING, instance, 0, .nullable = true)                                                                    \
	F(m, INT16, error, 0)
SCHEMA(left_member, LEFT_MEMBER);

#define LEFT(F, A, m)                                                                                                  \
	OUTCOME(F, A, m)                                                                                               \
	A(m, left_member, members, 3)
SCHEMA(left, LEFT);

struct membership {
	struct coordinator_wait wait;
	char name[SERVICE_LOG_NAME_SIZE]; /* the name of the group's readers */
};

static char *name_of(const struct request *request)
{
	return ((struct membership *)request->state)->name;
}

/* ---- Groups of several users. The leader's client assigns only the topics that it may see. ---- */

static void note_leader(const struct request *request, struct group *group)
{
	const struct auth_principal *principal = &request->connection->caller.principal;
	snprintf(group->leader.id, sizeof group->leader.id, "%s", group->members[0]->id);
	snprintf(group->leader.name, sizeof group->leader.name, "%s", principal->name != NULL ? principal->name : "");
	group->leader.principal = *principal;
	group->leader.principal.name = principal->name != NULL ? group->leader.name : NULL;
}

/* Whether the joining consumer wants a topic that it may read but the group's leader may not see, so that it would
 * never be assigned. If so, this emits an event. */
static bool would_starve(struct request *request, const struct group *group)
{
	const struct join *asked = request->asked;
	const struct gate_caller *caller = &request->connection->caller;
	struct group_subscription wanted;
	struct gate_caller leader;
	if (strcmp(group->leader.id, group->members[0]->id) != 0 || asked->protocols.count == 0 ||
	    strcmp(asked->protocol_type, GROUP_CONSUMER) != 0)
		return false;
	gate_init(&leader, caller->door, caller->service, caller->policy, &group->leader.principal, NULL);
	/* The leader may have logged in with a newer token since, or will soon be gone. */
	if (gate_token_has_ended(&leader))
		return false;
	group_read_subscription(asked->protocols.items[0].data, &request->memory, &wanted);
	for (uint32_t i = 0; i < wanted.topics.count; i++) {
		const char *topic = wanted.topics.items[i].value;
		if (service_topic_flaw(topic) == NULL && gate_has(caller, AUTH_CONSUME, topic) &&
		    !gate_has(&leader, GATE_ANY, topic)) {
			conn_tell(request->connection, topic,
			          "cannot join the group: the consumer that leads the group has no access to this "
			          "topic; use a different group.id");
			return true;
		}
	}
	return false;
}

/* ---- JoinGroup and SyncGroup, which wait for the other members ---- */

static void fill_joined(struct request *request, const struct group *group, const struct group_member *member)
{
	struct joined *joined = request->answer;
	*joined = (struct joined){.generation = group->generation,
	                          .protocol_type = group->protocol_type,
	                          .protocol = group_metadata(group, member)->name,
	                          .leader = group->members[0]->id,
	                          .member = member->id};
	if (member != group->members[0] || !REQUEST_ARRAY(request, joined->members, group->count))
		return;
	for (uint32_t i = 0; i < group->count; i++) {
		const struct group_member *other = group->members[i];
		joined->members.items[i] = (struct joined_member){other->id, coordinator_instance(other),
		                                                  group_metadata(group, other)->data};
	}
}

static void on_sync_saved(struct request *request, int16_t code)
{
	if (code != KAFKA_OK)
		*(struct synced *)request->answer = (struct synced){.error = code};
	request_respond(request);
}

/* The assignment is copied, because the member may be gone by the time that the roster is stored. */
static void answer_sync(struct request *request, int16_t code, struct service_bytes assignment)
{
	struct synced *synced = request->answer;
	void *copy = assignment.size > 0 ? request_allocate(request, assignment.size) : NULL;
	const struct sync *asked = request->asked;
	*synced = (struct synced){.error = code, .protocol_type = asked->protocol_type, .protocol = asked->protocol};
	if (copy != NULL)
		synced->assignment = (struct service_bytes){memcpy(copy, assignment.data, assignment.size),
		                                            assignment.size};
	if (code == KAFKA_OK || code == KAFKA_UNKNOWN_MEMBER_ID)
		coordinator_await(request, on_sync_saved);
	else
		request_respond(request);
}

static void refuse_join(struct request *request, int16_t code)
{
	*(struct joined *)request->answer = (struct joined){
		.error = code, .generation = -1, .member = ((const struct join *)request->asked)->member};
	request_respond(request);
}

static void on_expulsion_saved(struct request *request, int16_t code)
{
	refuse_join(request, (int16_t)(code != KAFKA_OK ? code : KAFKA_UNKNOWN_MEMBER_ID));
}

/* A new generation need not be stored before members learn of it, because they get partitions only from SyncGroup. */
void membership_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member)
{
	struct request *request = waiter;
	if (code == KAFKA_GROUP_MAX_SIZE_REACHED || code == KAFKA_MESSAGE_TOO_LARGE)
		conn_tell(request->connection, NULL,
		          "consumer group limit exceeded: too many groups, too many members or too much metadata");
	if (request->api == &membership_sync_api) {
		if (member != NULL)
			coordinator_note_sync(request, group->name, member);
		answer_sync(request, code, member != NULL ? member->assignment : (struct service_bytes){0});
	} else if (member != NULL && member != group->members[0] && would_starve(request, group)) {
		refuse_join(request, KAFKA_GROUP_AUTHORIZATION_FAILED);
	} else if (member != NULL) {
		/* The leader is answered first. */
		if (member == group->members[0])
			note_leader(request, group_find(&request->kafka->coordinator->table, group->name));
		fill_joined(request, group, member);
		request_respond(request);
	} else if (code == KAFKA_UNKNOWN_MEMBER_ID) {
		coordinator_await(request, on_expulsion_saved);
	} else {
		refuse_join(request, code);
	}
}

static void on_cut_short(struct request *request)
{
	group_abandon(&request->kafka->coordinator->table, name_of(request), request, listener_now(request->kafka));
}

/* Checks the request and suspends it as a waiter. False if it was refused and has been answered. */
static bool admit(struct request *request, const char *id)
{
	const int16_t code = coordinator_check_group(request, id, name_of(request));
	if (code == KAFKA_OK)
		request_wait(request, UINT64_MAX, on_cut_short);
	else
		membership_answer(request, code, NULL, NULL);
	return code == KAFKA_OK;
}

static void start_join(struct request *request)
{
	const struct join *asked = request->asked;
	struct kafka *kafka = request->kafka;
	char host[64];
	const struct group_join join = {.name = name_of(request),
	                                .member = asked->member,
	                                .client_id = coordinator_client(request, host),
	                                .host = host,
	                                .protocol_type = asked->protocol_type,
	                                .session_ms = asked->session_ms,
	                                .rebalance_ms = asked->rebalance_ms,
	                                .protocols = asked->protocols.items,
	                                .protocol_count = asked->protocols.count,
	                                .instance = asked->instance,
	                                .user = gate_user(&request->connection->caller)};
	if (!admit(request, asked->group))
		return;
	/* A newcomer is refused before it can disturb the others. */
	const struct group *group = group_find(&kafka->coordinator->table, join.name);
	const char *instance = group != NULL ? coordinator_instance(group->members[0]) : NULL;
	const bool leads = instance != NULL && join.instance != NULL && strcmp(instance, join.instance) == 0;
	if (group != NULL && join.member[0] == '\0' && !leads && would_starve(request, group)) {
		refuse_join(request, KAFKA_GROUP_AUTHORIZATION_FAILED);
		return;
	}
	group_join(&kafka->coordinator->table, &join, request, listener_now(kafka));
	coordinator_save(kafka);
}

static void start_sync(struct request *request)
{
	const struct sync *asked = request->asked;
	struct kafka *kafka = request->kafka;
	if (!admit(request, asked->group))
		return;
	const struct group_claim claim = {name_of(request), asked->member, asked->generation, asked->instance};
	coordinator_note_claim(request, claim);
	group_sync(&kafka->coordinator->table, claim, asked->assignments.items, asked->assignments.count, request,
	           listener_now(kafka));
	coordinator_save(kafka);
}

/* ---- Heartbeat and LeaveGroup ---- */

static void on_outcome_saved(struct request *request, int16_t code)
{
	if (code != KAFKA_OK)
		((struct outcome *)request->answer)->error = code;
	request_respond(request);
}

/* Checks a request that does not wait for other members. False if it was refused and has been answered. */
static bool admit_at_once(struct request *request, const char *id)
{
	const int16_t code = coordinator_check_group(request, id, name_of(request));
	if (code != KAFKA_OK)
		on_outcome_saved(request, code);
	return code == KAFKA_OK;
}

static void start_heartbeat(struct request *request)
{
	const struct heartbeat *asked = request->asked;
	struct outcome *outcome = request->answer;
	struct kafka *kafka = request->kafka;
	if (!admit_at_once(request, asked->group))
		return;
	const struct group_claim claim = {name_of(request), asked->member, asked->generation, asked->instance};
	coordinator_note_claim(request, claim);
	outcome->error = group_heartbeat(&kafka->coordinator->table, claim, listener_now(kafka));
	if (outcome->error == KAFKA_UNKNOWN_MEMBER_ID)
		coordinator_await(request, on_outcome_saved);
	else
		request_respond(request);
	coordinator_save(kafka);
}

static void start_leave(struct request *request)
{
	static_assert(offsetof(struct left, error) == offsetof(struct outcome, error), "it begins like that");
	const struct leave *asked = request->asked;
	struct left *answer = request->answer;
	struct kafka *kafka = request->kafka;
	if (!admit_at_once(request, asked->group))
		return;
	struct group_table *table = &kafka->coordinator->table;
	if (asked->member != NULL)
		answer->error = group_leave(table, (struct group_claim){name_of(request), asked->member},
		                            listener_now(kafka));
	const uint32_t count = REQUEST_ARRAY(request, answer->members, asked->members.count) ? asked->members.count : 0;
	for (uint32_t i = 0; i < count; i++) {
		const struct leaver *leaver = &asked->members.items[i];
		const struct group_claim claim = {name_of(request), leaver->member, .instance = leaver->instance};
		answer->members.items[i] = (struct left_member){leaver->member, leaver->instance,
		                                                group_leave(table, claim, listener_now(kafka))};
	}
	coordinator_await(request, on_outcome_saved);
	coordinator_save(kafka);
}

const struct api membership_join_api = {
	"JoinGroup", 11, 0, 8, 6, &join_schema, &joined_schema, sizeof(struct membership), start_join};
const struct api membership_sync_api = {
	"SyncGroup", 14, 0, 5, 4, &sync_schema, &synced_schema, sizeof(struct membership), start_sync};
const struct api membership_heartbeat_api = {
	"Heartbeat", 12, 0, 4, 4, &heartbeat_schema, &outcome_schema, sizeof(struct membership), start_heartbeat};
const struct api membership_leave_api = {
	"LeaveGroup", 13, 0, 5, 4, &leave_schema, &left_schema, sizeof(struct membership), start_leave};
