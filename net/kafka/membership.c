/* JoinGroup, SyncGroup, Heartbeat and LeaveGroup: the messages of group.c. */
#include "net/kafka/coordinator.h"

#include <string.h>

#define JOIN(F, A, m)                                                                                                  \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, session_ms, 0)                                                                                     \
	F(m, INT32, rebalance_ms, 1)                                                                                   \
	F(m, STRING, member, 0)                                                                                        \
	F(m, STRING, protocol_type, 0)                                                                                 \
	A(m, group_item, protocols, 0)
SCHEMA(join, JOIN);

#define JOINED(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 2)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT32, generation, 0)                                                                                     \
	F(m, STRING, protocol, 0)                                                                                      \
	F(m, STRING, leader, 0)                                                                                        \
	F(m, STRING, member, 0)                                                                                        \
	A(m, group_item, members, 0)
SCHEMA(joined, JOINED);

#define HEARTBEAT(F, A, m)                                                                                             \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, generation, 0)                                                                                     \
	F(m, STRING, member, 0)
SCHEMA(heartbeat, HEARTBEAT);

#define SYNC(F, A, m)                                                                                                  \
	HEARTBEAT(F, A, m)                                                                                             \
	A(m, group_item, assignments, 0)
SCHEMA(sync, SYNC);

#define LEAVE(F, A, m)                                                                                                 \
	F(m, STRING, group, 0)                                                                                         \
	F(m, STRING, member, 0)
SCHEMA(leave, LEAVE);

#define OUTCOME(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	F(m, INT16, error, 0)
SCHEMA(outcome, OUTCOME);

#define SYNCED(F, A, m)                                                                                                \
	OUTCOME(F, A, m)                                                                                               \
	F(m, BYTES, assignment, 0)
SCHEMA(synced, SYNCED);

struct membership {
	struct coordinator_wait wait;
	char name[SERVICE_LOG_NAME_SIZE]; /* of the group's readers */
};

static char *name_of(const struct request *request)
{
	return ((struct membership *)request->state)->name;
}

/* ---- JoinGroup and SyncGroup, which wait for the other members ---- */

static void fill_joined(struct request *request, const struct group *group, const struct group_member *member)
{
	struct joined *joined = request->answer;
	*joined = (struct joined){.generation = group->generation,
	                          .protocol = group_metadata(group, member)->name,
	                          .leader = group->members[0]->id,
	                          .member = member->id};
	if (member != group->members[0] || !REQUEST_ARRAY(request, joined->members, group->count))
		return;
	for (uint32_t i = 0; i < group->count; i++)
		joined->members.items[i] = (struct group_item){group->members[i]->id,
		                                               group_metadata(group, group->members[i])->data};
}

static void on_sync_saved(struct request *request, int16_t code)
{
	if (code != KAFKA_OK)
		*(struct synced *)request->answer = (struct synced){.error = code};
	request_reply(request);
}

/* The assignment is copied, because the member may be gone by the time that it is stored. */
static void answer_sync(struct request *request, int16_t code, struct service_bytes assignment)
{
	struct synced *synced = request->answer;
	void *copy = assignment.size > 0 ? request_allocate(request, assignment.size) : NULL;
	synced->error = code;
	if (copy != NULL)
		synced->assignment = (struct service_bytes){memcpy(copy, assignment.data, assignment.size),
		                                            assignment.size};
	if (code == KAFKA_OK || code == KAFKA_UNKNOWN_MEMBER_ID)
		coordinator_await(request, on_sync_saved);
	else
		request_reply(request);
}

static void refuse_join(struct request *request, int16_t code)
{
	*(struct joined *)request->answer = (struct joined){
		.error = code, .generation = -1, .member = ((const struct join *)request->asked)->member};
	request_reply(request);
}

static void on_expulsion_saved(struct request *request, int16_t code)
{
	refuse_join(request, (int16_t)(code != KAFKA_OK ? code : KAFKA_UNKNOWN_MEMBER_ID));
}

/* A new generation need not be stored before it is told: nobody gets a partition by it before SyncGroup. */
void membership_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member)
{
	struct request *request = waiter;
	if (code == KAFKA_GROUP_MAX_SIZE_REACHED || code == KAFKA_MESSAGE_TOO_LARGE)
		conn_tell(request->connection, NULL,
		          "a limit on consumer groups, their members or their data is reached");
	if (request->api == &membership_sync_api) {
		if (member != NULL)
			coordinator_note_sync(request, group->name, member);
		answer_sync(request, code, member != NULL ? member->assignment : (struct service_bytes){0});
	} else if (member != NULL) {
		fill_joined(request, group, member);
		request_reply(request);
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

/* Prepares the request to be a waiter, or answers it. */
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
	                                .protocol_count = asked->protocols.count};
	if (!admit(request, asked->group))
		return;
	group_join(&kafka->coordinator->table, &join, request, listener_now(kafka));
	coordinator_save(kafka);
}

static void start_sync(struct request *request)
{
	const struct sync *asked = request->asked;
	struct kafka *kafka = request->kafka;
	if (!admit(request, asked->group))
		return;
	group_sync(&kafka->coordinator->table, (struct group_claim){name_of(request), asked->member, asked->generation},
	           asked->assignments.items, asked->assignments.count, request, listener_now(kafka));
	coordinator_save(kafka);
}

/* ---- Heartbeat and LeaveGroup ---- */

static void on_outcome_saved(struct request *request, int16_t code)
{
	if (code != KAFKA_OK)
		((struct outcome *)request->answer)->error = code;
	request_reply(request);
}

static void answer_by(struct request *request, const struct heartbeat *asked,
                      int16_t (*call)(struct group_table *table, struct group_claim claim, uint64_t now_ms))
{
	struct outcome *outcome = request->answer;
	struct kafka *kafka = request->kafka;
	outcome->error = coordinator_check_group(request, asked->group, name_of(request));
	if (outcome->error != KAFKA_OK) {
		request_reply(request);
		return;
	}
	outcome->error = call(&kafka->coordinator->table,
	                      (struct group_claim){name_of(request), asked->member, asked->generation},
	                      listener_now(kafka));
	if (outcome->error == KAFKA_UNKNOWN_MEMBER_ID || call == group_leave)
		coordinator_await(request, on_outcome_saved);
	else
		request_reply(request);
	coordinator_save(kafka);
}

static void start_heartbeat(struct request *request)
{
	answer_by(request, request->asked, group_heartbeat);
}

static void start_leave(struct request *request)
{
	const struct leave *asked = request->asked;
	answer_by(request, &(struct heartbeat){.group = asked->group, .member = asked->member}, group_leave);
}

const struct api membership_join_api = {"JoinGroup", 11, 0, 3, &join_schema, &joined_schema, sizeof(struct membership),
                                        start_join};
const struct api membership_sync_api = {"SyncGroup", 14, 0, 2, &sync_schema, &synced_schema, sizeof(struct membership),
                                        start_sync};
const struct api membership_heartbeat_api = {
	"Heartbeat", 12, 0, 2, &heartbeat_schema, &outcome_schema, sizeof(struct membership), start_heartbeat};
const struct api membership_leave_api = {
	"LeaveGroup", 13, 0, 2, &leave_schema, &outcome_schema, sizeof(struct membership), start_leave};
