/* AlterPartitionReassignments and ListPartitionReassignments. Every voter has every partition, so nothing can be
 * reassigned. But if a broker does not offer them, Terraform deletes and recreates each topic whose replication factor
 * differs from the declared one.
 *
 * A reassignment changes nothing, and succeeds only if it names all voters. Another number of brokers gets
 * INVALID_REPLICATION_FACTOR, with the factor to declare, and other brokers get INVALID_REPLICA_ASSIGNMENT. */
#include "net/kafka/admin/admin.h"

#include <stdio.h>
#include <string.h>

#define TERRAFORM "terraform-provider-kafka" /* its client id */

#define MOVE(F, A, m)                                                                                                  \
	F(m, INT32, index, 0)                                                                                          \
	A(m, one_int32, replicas, 0, .nullable = true) /* null: cancel */
SCHEMA(move, MOVE);

#define MOVING_TOPIC(F, A, m)                                                                                          \
	F(m, STRING, name, 0)                                                                                          \
	A(m, move, partitions, 0)
SCHEMA(moving_topic, MOVING_TOPIC);

#define MOVES(F, A, m)                                                                                                 \
	F(m, INT32, timeout_ms, 0)                                                                                     \
	F(m, INT8, may_change_factor, 1)                                                                               \
	A(m, moving_topic, topics, 0)
SCHEMA(moves, MOVES);

#define OUTCOME(F, A, m)                                                                                               \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)
SCHEMA(outcome, OUTCOME);

#define MOVED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, outcome, partitions, 0)
SCHEMA(moved_topic, MOVED_TOPIC);

#define MOVED(F, A, m)                                                                                                 \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	F(m, INT8, may_change_factor, 1)                                                                               \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)                                                                     \
	A(m, moved_topic, topics, 0)
SCHEMA(moved, MOVED);

#define LISTING(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)                                                                     \
	A(m, nothing, topics, 0)
SCHEMA(listing, LISTING);

/* Whether the requested replicas include every voter. */
static bool has_all_voters(const struct request *request, const struct move *move)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(request->kafka->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count; i++) {
		bool found = members[i].role != SERVICE_VOTER;
		for (uint32_t k = 0; !found && k < move->replicas.count; k++)
			found = move->replicas.items[k].value == (int32_t)(members[i].id & SERVICE_BROKER_ID_MASK);
		if (!found)
			return false;
	}
	return true;
}

static struct outcome judge(struct request *request, const char *topic, const struct move *move, unsigned voters)
{
	struct service_log log;
	if (topic_find(request->kafka, topic, move->index, &log) != 0)
		return (struct outcome){move->index, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "no such partition"};
	if (move->replicas.items == NULL)
		return (struct outcome){move->index, KAFKA_NO_REASSIGNMENT_IN_PROGRESS, "no reassignment to cancel"};
	if (move->replicas.count != voters)
		return (struct outcome){move->index, KAFKA_INVALID_REPLICATION_FACTOR};
	if (!has_all_voters(request, move))
		return (struct outcome){move->index, KAFKA_INVALID_REPLICA_ASSIGNMENT,
		                        "cannot move replicas: every voter stores every partition"};
	return (struct outcome){move->index};
}

/* Adds advice to refused changes of the replication factor. Terraform ignores an answer's message, and shows only
 * "[TOPIC-PARTITION]: " and its own text for the code. It does not look the topic up, so it gets the advice in place of
 * the topic's name. Other clients need the real name. */
static void advise(struct request *request, struct moved_topic *result, unsigned voters)
{
	char text[SERVICE_REASON_SIZE + SERVICE_TOPIC_SIZE_MAX];
	const char *advice = NULL;
	snprintf(text, sizeof text,
	         "cannot change the replication factor: every voter stores every partition; declare a factor of %u for "
	         "%s",
	         voters, result->name);
	for (uint32_t i = 0; i < result->partitions.count; i++) {
		if (result->partitions.items[i].error != KAFKA_INVALID_REPLICATION_FACTOR)
			continue;
		advice = advice != NULL ? advice : request_copy(request, text);
		result->partitions.items[i].message = advice;
	}
	if (advice == NULL)
		return;
	conn_tell(request->connection, result->name, advice);
	if (request->client_id != NULL && strcmp(request->client_id, TERRAFORM) == 0)
		result->name = advice;
}

/* The answer has no error for a whole topic, so each partition repeats it. */
static int step_move(struct request *request)
{
	struct admin *admin = request->state;
	const struct moving_topic *topic = &((const struct moves *)request->asked)->topics.items[admin->item];
	struct moved_topic *result = &((struct moved *)request->answer)->topics.items[admin->item];
	struct service_log log;
	result->name = topic->name;
	if (topic->partitions.count == 0 || !REQUEST_ARRAY(request, result->partitions, topic->partitions.count))
		return SERVICE_DONE;
	struct outcome *const outcomes = result->partitions.items;
	admin->now = (struct admin_item){.name = topic->name, .error = &outcomes->error, .message = &outcomes->message};
	const bool found = admin_begin(request, AUTH_ADMIN, true) && admin_find(request, 0, &log);
	const unsigned voters = admin_voters(request);
	for (uint32_t i = 0; i < topic->partitions.count; i++) {
		const struct move *move = &topic->partitions.items[i];
		outcomes[i] = found ? judge(request, topic->name, move, voters)
		                    : (struct outcome){move->index, outcomes->error, outcomes->message};
	}
	if (found)
		advise(request, result, voters);
	return SERVICE_DONE;
}

static void start_moves(struct request *request)
{
	const struct moves *asked = request->asked;
	struct moved *answer = request->answer;
	answer->may_change_factor = asked->may_change_factor;
	(void)REQUEST_ARRAY(request, answer->topics, asked->topics.count);
	admin_run(request, answer->topics.count, step_move, KAFKA_NOT_CONTROLLER);
}

/* No reassignment is ever in progress, whichever topics the request names. */
static void list(struct request *request)
{
	struct gate_caller *caller = &request->connection->caller;
	struct listing *answer = request->answer;
	if (gate_check(caller, GATE_ANY, NULL) != 0) {
		answer->error = KAFKA_CLUSTER_AUTHORIZATION_FAILED;
		answer->message = request_copy(request, caller->refusal);
	}
	request_respond(request);
}

static void start_listing(struct request *request)
{
	request_confirm(request, list);
}

const struct api admin_reassign_api = {"AlterPartitionReassignments", 45,         0, 1, 0, &moves_schema, &moved_schema,
                                       sizeof(struct admin),          start_moves};
const struct api admin_list_reassignments_api = {
	"ListPartitionReassignments", 46, 0, 0, 0, NULL, &listing_schema, 0, start_listing};
