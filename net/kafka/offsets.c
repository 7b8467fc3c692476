/* OffsetCommit and OffsetFetch. A group's offset in a partition is the place of the reader with the group's name in that log. */
#include "net/kafka/coordinator.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct offsets {
	struct coordinator_wait wait;
	char name[SERVICE_LOG_NAME_SIZE]; /* of the readers */
};

/* Prepares request->command, with room for so many rows. False without memory. */
static bool begin_command(struct request *request, size_t count)
{
	const struct offsets *offsets = request->state;
	request->command = (struct service_command){
		.kind = SERVICE_COMMIT,
		.name = offsets->name,
		.commits = request_allocate(request, count * sizeof(struct service_commit))};
	return request->command.commits != NULL;
}

/* The code for all partitions of a topic, given that for the group. */
static int16_t check_topic(struct request *request, int16_t code, const char *topic)
{
	if (code != KAFKA_OK)
		return code;
	return topic_check(request, GATE_READERS, topic);
}

/* Adds a partition's row. Returns Kafka's code. */
static int16_t add_row(struct request *request, const char *topic, int32_t partition, uint64_t offset)
{
	struct service_command *command = &request->command;
	struct service_log log;
	if (topic_find(request->kafka, topic, partition, &log) != 0)
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	command->commits[command->commit_count++] = (struct service_commit){.log = log.id, .offset = offset};
	return KAFKA_OK;
}

/* Calls cb, now or later. */
static void give_command(struct request *request, bool holds, service_command_cb cb)
{
	struct service_command *command = &request->command;
	int rc = SERVICE_DONE;
	if (command->commit_count > 0) {
		command->on = holds;
		command->term = request->kafka->coordinator->table.term;
		gate_commit(&request->connection->caller, command);
		rc = service_command(request->kafka->service, command, cb, request);
	}
	if (rc == SERVICE_PENDING)
		return;
	command->status = rc < 0 ? rc : 0;
	cb(command, request);
}

/* ---- OffsetCommit ---- */

#define COMMIT_PARTITION(F, A, m)                                                                                      \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT32, leader_epoch, 6)                                                                                   \
	F(m, INT64, time_ms, 1, .before = 2)                                                                           \
	F(m, STRING, metadata, 0, .nullable = true)
SCHEMA(commit_partition, COMMIT_PARTITION);

#define COMMIT_TOPIC(F, A, m)                                                                                          \
	F(m, STRING, name, 0)                                                                                          \
	A(m, commit_partition, partitions, 0)
SCHEMA(commit_topic, COMMIT_TOPIC);

#define COMMIT(F, A, m)                                                                                                \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, generation, 1, .absent = -1)                                                                       \
	F(m, STRING, member, 1, .nullable = true)                                                                      \
	F(m, INT64, retention_ms, 2, .before = 5)                                                                      \
	A(m, commit_topic, topics, 0)
SCHEMA(commit, COMMIT);

#define COMMITTED_PARTITION(F, A, m)                                                                                   \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT16, error, 0)
SCHEMA(committed_partition, COMMITTED_PARTITION);

#define COMMITTED_TOPIC(F, A, m)                                                                                       \
	F(m, STRING, name, 0)                                                                                          \
	A(m, committed_partition, partitions, 0)
SCHEMA(committed_topic, COMMITTED_TOPIC);

#define COMMITTED(F, A, m)                                                                                             \
	F(m, INT32, throttle_ms, 3)                                                                                    \
	A(m, committed_topic, topics, 0)
SCHEMA(committed, COMMITTED);

static const char *refusal_of(int status)
{
	switch (-status) {
	case ERANGE:
		return "a group's offset lies past the end of the partition";
	case EBUSY:
		return "a group cannot commit while another process or workers hold its reader";
	case ENOSPC:
		return "a group's offset finds no room on the disk";
	case EMLINK:
		return "a group's offset needs a reader, and a cluster has at most 10,000";
	case EINVAL:
		return "a commit names a partition twice";
	case EPROTONOSUPPORT:
		return "a cluster's first committed offset needs every member running, and upgraded";
	default:
		return "damage on the disk keeps a group from committing";
	}
}

/* The protocol has no room for a sentence, so an event gives it. */
static int16_t code_of_row(struct request *request, const char *topic, int status)
{
	if (status == 0 || status == -EAGAIN)
		return coordinator_code(status != 0 ? status : request->command.status);
	if (status == -EIDRM || status == -EACCES || status == -EKEYREJECTED)
		return codes_of(status);
	conn_tell(request->connection, topic, refusal_of(status));
	/* A full disk soon has room for commands again, so the client is to retry. */
	return status == -ENOSPC ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_INVALID_COMMIT_OFFSET_SIZE;
}

static void on_committed(struct service_command *command, void *arg)
{
	struct request *request = arg;
	const struct committed *answer = request->answer;
	const struct service_commit *row = command->commits;
	for (uint32_t i = 0; i < answer->topics.count; i++) {
		const struct committed_topic *topic = &answer->topics.items[i];
		for (uint32_t k = 0; k < topic->partitions.count; k++)
			if (topic->partitions.items[k].error == KAFKA_OK)
				topic->partitions.items[k].error = code_of_row(request, topic->name, row++->status);
	}
	request_reply(request);
}

/* Clients reset a group by committing -1 for "latest" or -2 for "earliest". To them any negative offset is none. */
static uint64_t offset_of(int64_t offset)
{
	if (offset >= 0)
		return (uint64_t)offset;
	return offset == -2 ? SERVICE_COMMIT_REWIND : SERVICE_COMMIT_RESET;
}

/* Gives each partition an error, or a row in the command. False without memory. */
static bool plan_commit(struct request *request, int16_t code)
{
	const struct commit *asked = request->asked;
	struct committed *answer = request->answer;
	size_t count = 0;
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	if (!begin_command(request, count) || !REQUEST_ARRAY(request, answer->topics, asked->topics.count))
		return false;
	for (uint32_t i = 0; i < asked->topics.count; i++) {
		const struct commit_topic *from = &asked->topics.items[i];
		struct committed_topic *topic = &answer->topics.items[i];
		const int16_t error = check_topic(request, code, from->name);
		topic->name = from->name;
		if (!REQUEST_ARRAY(request, topic->partitions, from->partitions.count))
			return false;
		for (uint32_t k = 0; k < from->partitions.count; k++) {
			const struct commit_partition *partition = &from->partitions.items[k];
			topic->partitions.items[k] = (struct committed_partition){partition->index, error};
			if (error == KAFKA_OK)
				topic->partitions.items[k].error = add_row(request, from->name, partition->index,
				                                           offset_of(partition->offset));
		}
	}
	return true;
}

static int16_t admit(struct request *request)
{
	const struct commit *asked = request->asked;
	const struct offsets *offsets = request->state;
	const struct group_claim claim = {offsets->name, asked->member != NULL ? asked->member : "", asked->generation};
	return group_admit_commit(&request->kafka->coordinator->table, claim, listener_now(request->kafka));
}

static void commit(struct request *request, int16_t code)
{
	if (plan_commit(request, code))
		give_command(request, ((const struct commit *)request->asked)->generation >= 0, on_committed);
	else
		request_reply(request);
}

static void on_saved(struct request *request, int16_t code)
{
	commit(request, (int16_t)(code != KAFKA_OK ? code : admit(request)));
}

static void start_commit(struct request *request)
{
	const struct commit *asked = request->asked;
	struct offsets *offsets = request->state;
	struct kafka *kafka = request->kafka;
	int16_t code = coordinator_check_group(request, asked->group, offsets->name);
	if (code == KAFKA_OK)
		code = admit(request);
	/* Either rests on a member's end. */
	if (code == KAFKA_UNKNOWN_MEMBER_ID || (code == KAFKA_OK && asked->generation < 0)) {
		coordinator_await(request, on_saved);
		coordinator_save(kafka);
	} else {
		commit(request, code);
	}
}

const struct api offsets_commit_api = {"OffsetCommit",         8,           0, 6, &commit_schema, &committed_schema,
                                       sizeof(struct offsets), start_commit};

/* ---- OffsetFetch ---- */

#define FETCH_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, one_int32, partitions, 0)
SCHEMA(fetch_topic, FETCH_TOPIC);

#define FETCH(F, A, m)                                                                                                 \
	F(m, STRING, group, 0)                                                                                         \
	A(m, fetch_topic, topics, 0, .nullable = true) /* null: all in which the group has offsets */
SCHEMA(fetch, FETCH);

#define FETCHED_PARTITION(F, A, m)                                                                                     \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT32, leader_epoch, 5)                                                                                   \
	F(m, STRING, metadata, 0)                                                                                      \
	F(m, INT16, error, 0)
SCHEMA(fetched_partition, FETCHED_PARTITION);

#define FETCHED_TOPIC(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	A(m, fetched_partition, partitions, 0)
SCHEMA(fetched_topic, FETCHED_TOPIC);

#define FETCHED(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 3)                                                                                    \
	A(m, fetched_topic, topics, 0)                                                                                 \
	F(m, INT16, error, 2)
SCHEMA(fetched, FETCHED);

/* A group, a topic or a partition that does not exist has no offset, which is no error. */
static struct fetched_partition look_up(struct request *request, const char *topic, int32_t index, int16_t error)
{
	const struct offsets *offsets = request->state;
	struct service_log log;
	struct service_reader reader;
	const bool found = error == KAFKA_OK && topic_find(request->kafka, topic, index, &log) == 0 &&
	                   service_reader_find(request->kafka->service, log.id, offsets->name, &reader) == 0;
	return (struct fetched_partition){index, found ? (int64_t)reader.offset : -1, -1, NULL, error};
}

static void list_asked(struct request *request, int16_t code)
{
	const struct fetch *asked = request->asked;
	struct fetched *answer = request->answer;
	if (!REQUEST_ARRAY(request, answer->topics, asked->topics.count))
		return;
	for (uint32_t i = 0; i < asked->topics.count; i++) {
		const struct fetch_topic *from = &asked->topics.items[i];
		struct fetched_topic *topic = &answer->topics.items[i];
		const int16_t error = check_topic(request, code, from->name);
		topic->name = from->name;
		if (!REQUEST_ARRAY(request, topic->partitions, from->partitions.count))
			return;
		for (uint32_t k = 0; k < from->partitions.count; k++)
			topic->partitions.items[k] = look_up(request, from->name, from->partitions.items[k].value,
			                                     error);
	}
}

/* Adds a topic to the answer, with those partitions in which the group has an offset, if there are any. */
static bool list_topic(struct request *request, const char *name)
{
	struct fetched *answer = request->answer;
	const uint32_t count = topic_partitions(request->kafka, name);
	struct fetched_topic topic = {0};
	for (uint32_t i = 0; i < count; i++) {
		const struct fetched_partition partition = look_up(request, name, (int32_t)i, KAFKA_OK);
		if (partition.offset < 0)
			continue;
		if (topic.name == NULL) {
			topic.name = request_copy(request, name);
			topic.partitions.items = request_allocate(request, (count - i) * sizeof partition);
		}
		if (topic.name == NULL || topic.partitions.items == NULL)
			return false;
		topic.partitions.items[topic.partitions.count++] = partition;
	}
	if (topic.name != NULL)
		answer->topics.items[answer->topics.count++] = topic;
	return true;
}

static void list_all(struct request *request)
{
	struct fetched *answer = request->answer;
	struct service_state state;
	struct service_log log;
	service_state(request->kafka->service, &state);
	answer->topics.items = request_allocate(request, (state.log_count + 1) * sizeof *answer->topics.items);
	for (uint32_t slot = 0; answer->topics.items != NULL && service_log_next(request->kafka->service, &slot, &log);)
		if (topic_flaw(log.name) == NULL && gate_has(&request->connection->caller, GATE_READERS, log.name) &&
		    !list_topic(request, log.name))
			return;
}

/* Versions 0 and 1 have errors only for partitions. */
static void answer_fetch(struct request *request, int16_t code)
{
	const struct fetch *asked = request->asked;
	struct fetched *answer = request->answer;
	answer->error = code;
	if (code == KAFKA_OK && asked->topics.items == NULL)
		list_all(request);
	else if (code == KAFKA_OK || request->version < 2)
		list_asked(request, code);
	request_reply(request);
}

static void on_held(struct service_command *command, void *arg)
{
	int16_t code = coordinator_code(command->status);
	/* The client asks again, and so waits for its turn. */
	for (size_t i = 0; code == KAFKA_OK && i < command->commit_count; i++)
		if (command->commits[i].status == -EBUSY)
			code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	/* After NOT_COORDINATOR librdkafka waits for the next rebalance, and none comes if this member still leads. */
	if (code == KAFKA_NOT_COORDINATOR)
		code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	answer_fetch(arg, code);
}

/* A member asks for offsets when it is about to consume, so its group takes hold of those readers. The request does not name the
 * member: the client's id and host tell it from a tool that only looks. */
static void on_confirmed(struct request *request)
{
	const struct fetch *asked = request->asked;
	const struct offsets *offsets = request->state;
	const int16_t code = coordinator_confirmed(request);
	const struct group *group = group_find(&request->kafka->coordinator->table, offsets->name);
	char host[64];
	const char *client_id = coordinator_client(request, host);
	size_t count = 0;
	if (code != KAFKA_OK || group == NULL || !group_has_client(group, client_id, host)) {
		answer_fetch(request, code);
		return;
	}
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	const bool begun = begin_command(request, count);
	for (uint32_t i = 0; begun && i < asked->topics.count; i++) {
		const struct fetch_topic *topic = &asked->topics.items[i];
		if (topic_flaw(topic->name) != NULL ||
		    !gate_has(&request->connection->caller, GATE_READERS, topic->name))
			continue;
		for (uint32_t k = 0; k < topic->partitions.count; k++)
			add_row(request, topic->name, topic->partitions.items[k].value, SERVICE_COMMIT_NO_OFFSET);
	}
	give_command(request, true, on_held);
}

/* An old offset would repeat records and a missing one may skip them, so the leader first confirms that it still leads. */
static void start_fetch(struct request *request)
{
	const struct fetch *asked = request->asked;
	struct offsets *offsets = request->state;
	const int16_t code = coordinator_check_group(request, asked->group, offsets->name);
	if (code == KAFKA_OK)
		request_confirm(request, on_confirmed);
	else
		answer_fetch(request, code);
}

const struct api offsets_fetch_api = {"OffsetFetch",          9,          0, 5, &fetch_schema, &fetched_schema,
                                      sizeof(struct offsets), start_fetch};
