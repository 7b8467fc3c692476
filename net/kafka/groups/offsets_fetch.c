/* OffsetFetch. A request of an older version names one group, and is handled as a list of one. */
#include "net/kafka/groups/coordinator.h"

#include <errno.h>
#include <string.h>

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, one_int32, partitions, 0)
SCHEMA(asked_topic, ASKED_TOPIC);

#define ASKED_GROUP(F, A, m)                                                                                           \
	F(m, STRING, id, 0)                                                                                            \
	A(m, asked_topic, topics, 0, .nullable = true) /* null: all in which the group has offsets */
SCHEMA(asked_group, ASKED_GROUP);

#define ASKED(F, A, m)                                                                                                 \
	F(m, STRING, group, 0, .before = 8)                                                                            \
	A(m, asked_topic, topics, 0, .before = 8, .nullable = true)                                                    \
	A(m, asked_group, groups, 8)                                                                                   \
	F(m, INT8, only_stable, 7) /* ignored: without transactions, all offsets are stable */
SCHEMA(asked, ASKED);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT32, leader_epoch, 5)                                                                                   \
	F(m, STRING, metadata, 0, .binary = true)                                                                      \
	F(m, INT16, error, 0)
SCHEMA(partition, PARTITION);

#define TOPIC(F, A, m)                                                                                                 \
	F(m, STRING, name, 0)                                                                                          \
	A(m, partition, partitions, 0)
SCHEMA(topic, TOPIC);

#define RESULT(F, A, m)                                                                                                \
	F(m, STRING, id, 0)                                                                                            \
	A(m, topic, topics, 0)                                                                                         \
	F(m, INT16, error, 0)
SCHEMA(result, RESULT);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 3)                                                                                    \
	A(m, topic, topics, 0, .before = 8)                                                                            \
	F(m, INT16, error, 2, .before = 8)                                                                             \
	A(m, result, groups, 8)
SCHEMA(answer, ANSWER);

struct fetching {
	struct offsets offsets;   /* holds the current group's name */
	struct asked_group only;  /* the single group of a request before version 8 */
	uint32_t group;           /* the index of the current group */
	struct topic *all_topics; /* scratch space for listing all topics; NULL until needed */
};

/* ---- Listing ---- */

/* A group, a topic or a partition that does not exist has no offset, which is no error. */
static struct partition look_up(struct request *request, const char *topic, int32_t index, int16_t error)
{
	const struct offsets *offsets = request->state;
	struct service_log log;
	struct service_reader reader;
	if (error != KAFKA_OK || topic_find(request->kafka, topic, index, &log) != 0 ||
	    service_reader_find(request->kafka->service, log.id, offsets->name, &reader) != 0)
		return (struct partition){index, -1, -1, NULL, error};
	return (struct partition){index, (int64_t)reader.offset, -1, request_copy(request, reader.metadata)};
}

static void list_asked(struct request *request, const struct asked_group *asked, struct result *result)
{
	if (!REQUEST_ARRAY(request, result->topics, asked->topics.count))
		return;
	for (uint32_t i = 0; i < asked->topics.count; i++) {
		const struct asked_topic *from = &asked->topics.items[i];
		struct topic *topic = &result->topics.items[i];
		const int16_t error = offsets_check_topic(request, result->error, from->name);
		topic->name = from->name;
		if (!REQUEST_ARRAY(request, topic->partitions, from->partitions.count))
			return;
		for (uint32_t k = 0; k < from->partitions.count; k++)
			topic->partitions.items[k] = look_up(request, from->name, from->partitions.items[k].value,
			                                     error);
	}
}

/* Lists the topic's partitions in which the group has an offset. False if there are none, or out of memory. */
static bool list_topic(struct request *request, const char *name, struct topic *topic)
{
	const uint32_t count = topic_partitions(request->kafka, name);
	*topic = (struct topic){0};
	for (uint32_t i = 0; i < count; i++) {
		const struct partition partition = look_up(request, name, (int32_t)i, KAFKA_OK);
		if (partition.offset < 0)
			continue;
		if (topic->name == NULL) {
			topic->name = request_copy(request, name);
			topic->partitions.items = request_allocate(request, (count - i) * sizeof partition);
		}
		if (topic->name == NULL || topic->partitions.items == NULL)
			return false;
		topic->partitions.items[topic->partitions.count++] = partition;
	}
	return topic->name != NULL;
}

static void list_all(struct request *request, struct result *result)
{
	struct fetching *fetching = request->state;
	struct service_log log;
	uint32_t count = 0;
	if (fetching->all_topics == NULL)
		fetching->all_topics = request_allocate(request, (SERVICE_LOGS_MAX + 1) * sizeof(struct topic));
	for (uint32_t slot = 0; !request->failed && service_log_next(request->kafka->service, &slot, &log);)
		count += service_topic_flaw(log.name) == NULL &&
		         gate_has(&request->connection->caller, GATE_SEE_READERS, log.name) &&
		         list_topic(request, log.name, &fetching->all_topics[count]);
	/* Kafka's protocol cannot mark a list as incomplete, but the group must not appear to have no offsets. */
	if (count == 0 && offsets_withheld(request))
		result->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
	if (REQUEST_ARRAY(request, result->topics, count) && count > 0)
		memcpy(result->topics.items, fetching->all_topics, count * sizeof(struct topic));
}

/* ---- The groups, one after the other ---- */

static const struct asked_group *current(const struct request *request)
{
	return &((const struct asked *)request->asked)->groups.items[((const struct fetching *)request->state)->group];
}

/* Versions 0 and 1 have errors only for partitions. */
static void end_group(struct request *request, int16_t code)
{
	struct fetching *fetching = request->state;
	const struct asked_group *asked = current(request);
	struct result *result = &((struct answer *)request->answer)->groups.items[fetching->group++];
	*result = (struct result){asked->id, .error = code};
	if (code == KAFKA_OK && asked->topics.items == NULL)
		list_all(request, result);
	else if (code == KAFKA_OK || request->version < 2)
		list_asked(request, asked, result);
}

static int16_t code_of_hold(const struct service_command *command)
{
	/* The reader is busy. This code makes the client retry until it is free. */
	for (size_t i = 0; command->status == 0 && i < command->commit.count; i++)
		if (command->commit.rows[i].status == -EBUSY)
			return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	/* After NOT_COORDINATOR librdkafka waits for the next rebalance, and none comes if this member still leads. */
	if (coordinator_code(command->status) == KAFKA_NOT_COORDINATOR)
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	return coordinator_code(command->status);
}

static void go_on(struct request *request);

static void on_held(struct service_command *command, void *arg)
{
	end_group(arg, code_of_hold(command));
	go_on(arg);
}

/* A member asks for offsets when it is about to consume, so its group takes hold of those readers. Returns as
 * offsets_give. */
static int hold(struct request *request, const struct asked_group *asked)
{
	size_t count = 0;
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	const bool begun = offsets_begin(request, count);
	for (uint32_t i = 0; begun && i < asked->topics.count; i++) {
		const struct asked_topic *topic = &asked->topics.items[i];
		if (service_topic_flaw(topic->name) != NULL ||
		    !gate_has(&request->connection->caller, GATE_READERS, topic->name))
			continue;
		for (uint32_t k = 0; k < topic->partitions.count; k++)
			offsets_add(request, topic->name, topic->partitions.items[k].value,
			            (struct service_commit){.offset = SERVICE_COMMIT_NO_OFFSET});
	}
	return offsets_give(request, true, on_held);
}

/* Handles the current group. The request names no member, so the client id and host distinguish a member from a tool
 * that only inspects offsets. False while a command is pending. */
static bool take_group(struct request *request)
{
	struct offsets *offsets = request->state;
	char host[64];
	int16_t code = coordinator_check_group(request, current(request)->id, offsets->name);
	if (code == KAFKA_OK)
		code = coordinator_confirmed(request);
	const struct group *group = code == KAFKA_OK ? group_find(&request->kafka->coordinator->table, offsets->name)
	                                             : NULL;
	if (group != NULL && group_has_client(group, coordinator_client(request, host), host)) {
		if (hold(request, current(request)) == SERVICE_PENDING)
			return false;
		code = code_of_hold(&request->command);
	}
	end_group(request, code);
	return true;
}

static void go_on(struct request *request)
{
	const struct fetching *fetching = request->state;
	struct answer *answer = request->answer;
	const uint64_t end_ns = uv_hrtime() + KAFKA_TURN_NS;
	while (fetching->group < answer->groups.count && !request->failed) {
		if (uv_hrtime() > end_ns) {
			request_wait(request, 0, go_on);
			return;
		}
		if (!take_group(request))
			return;
	}
	if (fetching->only.id != NULL && !request->failed) {
		answer->topics.items = answer->groups.items[0].topics.items;
		answer->topics.count = answer->groups.items[0].topics.count;
		answer->error = answer->groups.items[0].error;
	}
	request_respond(request);
}

/* A stale offset would repeat records and a missing one may skip them, so the leader first confirms that it still
 * leads. */
static void start(struct request *request)
{
	struct asked *asked = request->asked;
	struct answer *answer = request->answer;
	struct fetching *fetching = request->state;
	if (asked->group != NULL) {
		fetching->only = (struct asked_group){asked->group, {asked->topics.items, asked->topics.count}};
		asked->groups.items = &fetching->only;
		asked->groups.count = 1;
	}
	if (REQUEST_ARRAY(request, answer->groups, asked->groups.count) && listener_leads(request->kafka))
		request_confirm(request, go_on);
	else
		go_on(request);
}

const struct api offsets_fetch_api = {
	"OffsetFetch", 9, 0, 8, 6, &asked_schema, &answer_schema, sizeof(struct fetching), start};
