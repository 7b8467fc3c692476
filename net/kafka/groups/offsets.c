/* OffsetCommit and OffsetDelete. A group's offset in a partition is the offset of the reader with the group's name in
 * that log. */
#include "net/kafka/groups/coordinator.h"

#include <errno.h>
#include <string.h>

bool offsets_begin(struct request *request, size_t count)
{
	const struct offsets *offsets = request->state;
	request->command = (struct service_command){
		.kind = SERVICE_COMMIT,
		.name = offsets->name,
		.commit.rows = request_allocate(request, count * sizeof(struct service_commit))};
	return request->command.commit.rows != NULL;
}

int16_t offsets_check_topic(struct request *request, int16_t code, const char *topic)
{
	if (code != KAFKA_OK)
		return code;
	return topic_check(request, coordinator_action(request), topic);
}

int16_t offsets_add(struct request *request, const char *topic, int32_t partition, struct service_commit row)
{
	struct service_command *command = &request->command;
	struct service_log log;
	if (topic_find(request->kafka, topic, partition, &log) != 0)
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	row.log = log.id;
	command->commit.rows[command->commit.count++] = row;
	return KAFKA_OK;
}

int offsets_give(struct request *request, bool holds, service_command_cb cb)
{
	struct service_command *command = &request->command;
	int rc = SERVICE_DONE;
	if (command->commit.count > 0) {
		command->commit.holds = holds;
		command->commit.term = request->kafka->coordinator->table.term;
		gate_commit(&request->connection->caller, command);
		rc = service_command(request->kafka->service, command, cb, request);
	}
	if (rc == -EPERM)
		conn_tell(request->connection, NULL, refusal_row(REFUSAL_HISTORY_READER)->sentence);
	if (rc != SERVICE_PENDING)
		command->status = rc < 0 ? rc : 0;
	return rc;
}

bool offsets_withheld(struct request *request)
{
	const struct offsets *offsets = request->state;
	struct service_reader reader;
	struct service_log log;
	for (uint32_t slot = 0; service_log_next(request->kafka->service, &slot, &log);)
		if (service_reader_find(request->kafka->service, log.id, offsets->name, &reader) == 0 &&
		    reader.of_group && !gate_has(&request->connection->caller, coordinator_action(request), log.name))
			return true;
	return false;
}

/* ---- OffsetCommit ---- */

#define EARLIEST (-2)

#define COMMIT_PARTITION(F, A, m)                                                                                      \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT32, leader_epoch, 6)                                                                                   \
	F(m, INT64, time_ms, 1, .before = 2)                                                                           \
	F(m, STRING, metadata, 0, .nullable = true, .binary = true)
SCHEMA(commit_partition, COMMIT_PARTITION);

#define COMMIT_TOPIC(F, A, m)                                                                                          \
	F(m, STRING, name, 0)                                                                                          \
	A(m, commit_partition, partitions, 0)
SCHEMA(commit_topic, COMMIT_TOPIC);

#define COMMIT(F, A, m)                                                                                                \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, generation, 1, .absent = -1)                                                                       \
	F(m, STRING, member, 1, .nullable = true)                                                                      \
	F(m, STRING, instance, 7, .nullable = true)                                                                    \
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
	F(m, INT16, error, SCHEMA_NEVER) /* only in OffsetDelete */                                                    \
	F(m, INT32, throttle_ms, 3)                                                                                    \
	A(m, committed_topic, topics, 0)
SCHEMA(committed, COMMITTED);

static const char *reason_of(int status)
{
	switch (-status) {
	case ERANGE:
		return "cannot commit the group's offset: it is past the end of the partition";
	case EBUSY:
		return "cannot commit the group's offset: another client is using the named reader that stores the "
		       "offset";
	case ENOSPC:
		return "cannot commit the group's offset: the disk is full";
	case EMLINK:
		return "cannot commit the group's offset: too many readers in the cluster (at most 10,000; a group "
		       "needs one per partition)";
	case EINVAL:
		return "the offset commit lists the same partition twice";
	case EPROTONOSUPPORT:
		return "cannot commit the group's offset: a cluster member is offline or too old to support consumer "
		       "groups";
	default:
		return "cannot commit the group's offset: the data on disk is corrupt";
	}
}

/* Converts a row's status to Kafka's code. The answer has no field for a message, so an event gives the reason. */
static int16_t code_of_row(struct request *request, const char *topic, int status)
{
	if (status == 0 || status == -EAGAIN)
		return coordinator_code(status != 0 ? status : request->command.status);
	if (status == -EMSGSIZE) {
		conn_tell(request->connection, topic,
		          "cannot commit the group's offset: its metadata is larger than 4,096 bytes, or there is no "
		          "space left to store it");
		return KAFKA_OFFSET_METADATA_TOO_LARGE;
	}
	if (status == -EIDRM || status == -EACCES || status == -EKEYREJECTED)
		return codes_of(status);
	conn_tell(request->connection, topic, reason_of(status));
	/* A full disk soon accepts commands again, so the client should retry. */
	return status == -ENOSPC ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_INVALID_COMMIT_OFFSET_SIZE;
}

static bool has_metadata(const struct commit *asked, const struct commit_partition *partition)
{
	/* franz-go sends its member id as default metadata. That must not raise the cluster's level. */
	return partition->metadata != NULL && partition->metadata[0] != '\0' &&
	       (asked->member == NULL || strcmp(partition->metadata, asked->member) != 0);
}

static void on_committed(struct service_command *command, void *arg)
{
	struct request *request = arg;
	const struct commit *asked = request->asked;
	const struct committed *answer = request->answer;
	const struct service_commit *row = command->commit.rows;
	for (uint32_t i = 0; i < answer->topics.count; i++) {
		const struct committed_topic *topic = &answer->topics.items[i];
		for (uint32_t k = 0; k < topic->partitions.count; k++) {
			int16_t *error = &topic->partitions.items[k].error;
			if (*error != KAFKA_OK)
				continue;
			*error = code_of_row(request, topic->name, row->status);
			const bool stored_bare = row++->metadata == NULL && *error == KAFKA_OK;
			if (stored_bare && has_metadata(asked, &asked->topics.items[i].partitions.items[k]))
				conn_tell(request->connection, topic->name,
				          "the offset was committed without its metadata because a cluster member is "
				          "offline or needs an upgrade");
		}
	}
	request_respond(request);
}

/* Clients reset a group by committing -1 for "latest" or -2 for "earliest". A group without an offset reads back -1, so
 * "earliest" has to be stored as a number. Clients treat any other negative offset as no offset. */
static uint64_t offset_of(const struct request *request, const char *topic, const struct commit_partition *partition)
{
	struct service_log log;
	if (partition->offset == EARLIEST && topic_find(request->kafka, topic, partition->index, &log) == 0)
		return service_log_start(&log);
	return partition->offset >= 0 ? (uint64_t)partition->offset : SERVICE_COMMIT_RESET;
}

static int16_t add_commit(struct request *request, const char *topic, const struct commit_partition *partition)
{
	return offsets_add(request, topic, partition->index,
	                   (struct service_commit){.offset = offset_of(request, topic, partition),
	                                           .metadata = partition->metadata,
	                                           .incidental = !has_metadata(request->asked, partition)});
}

typedef int16_t (*add_cb)(struct request *request, const char *topic, const struct commit_partition *partition);

/* Sets each partition's error, or adds its row to the command. False if out of memory. */
static bool plan_commit(struct request *request, int16_t code, add_cb add)
{
	const struct commit *asked = request->asked;
	struct committed *answer = request->answer;
	size_t count = 0;
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	if (!offsets_begin(request, count) || !REQUEST_ARRAY(request, answer->topics, asked->topics.count))
		return false;
	for (uint32_t i = 0; i < asked->topics.count; i++) {
		const struct commit_topic *from = &asked->topics.items[i];
		struct committed_topic *topic = &answer->topics.items[i];
		const int16_t error = offsets_check_topic(request, code, from->name);
		topic->name = from->name;
		if (!REQUEST_ARRAY(request, topic->partitions, from->partitions.count))
			return false;
		for (uint32_t k = 0; k < from->partitions.count; k++) {
			const struct commit_partition *partition = &from->partitions.items[k];
			topic->partitions.items[k] = (struct committed_partition){partition->index, error};
			if (error == KAFKA_OK)
				topic->partitions.items[k].error = add(request, from->name, partition);
		}
	}
	return true;
}

static int16_t admit(struct request *request)
{
	const struct commit *asked = request->asked;
	const struct offsets *offsets = request->state;
	const struct group_claim claim = {offsets->name, asked->member != NULL ? asked->member : "", asked->generation,
	                                  asked->instance};
	coordinator_note_claim(request, claim);
	return group_admit_commit(&request->kafka->coordinator->table, claim, listener_now(request->kafka));
}

static void change(struct request *request, int16_t code, add_cb add)
{
	if (!plan_commit(request, code, add))
		request_respond(request);
	else if (offsets_give(request, ((const struct commit *)request->asked)->generation >= 0, on_committed) !=
	         SERVICE_PENDING)
		on_committed(&request->command, request);
}

static void on_saved(struct request *request, int16_t code)
{
	change(request, (int16_t)(code != KAFKA_OK ? code : admit(request)), add_commit);
}

static void start_commit(struct request *request)
{
	const struct commit *asked = request->asked;
	struct offsets *offsets = request->state;
	struct kafka *kafka = request->kafka;
	int16_t code = coordinator_check_group(request, asked->group, offsets->name);
	if (code == KAFKA_OK)
		code = admit(request);
	/* Both outcomes may depend on a member's removal, which must be stored first. */
	if (code == KAFKA_UNKNOWN_MEMBER_ID || (code == KAFKA_OK && asked->generation < 0)) {
		coordinator_await(request, on_saved);
		coordinator_save(kafka);
	} else {
		change(request, code, add_commit);
	}
}

const struct api offsets_commit_api = {
	"OffsetCommit", 8, 0, 8, 8, &commit_schema, &committed_schema, sizeof(struct offsets), start_commit};

/* ---- OffsetDelete: a commit that removes offsets ---- */

#define DELETION_PARTITION(F, A, m) F(m, INT32, index, 0)
SCHEMA_VIEW(deletion_partition, commit_partition, DELETION_PARTITION);

#define DELETION_TOPIC(F, A, m)                                                                                        \
	F(m, STRING, name, 0)                                                                                          \
	A(m, deletion_partition, partitions, 0)
SCHEMA_VIEW(deletion_topic, commit_topic, DELETION_TOPIC);

#define DELETION(F, A, m)                                                                                              \
	F(m, STRING, group, 0)                                                                                         \
	F(m, INT32, generation, SCHEMA_NEVER, .absent = -1)                                                            \
	A(m, deletion_topic, topics, 0)
SCHEMA_VIEW(deletion, commit, DELETION);

#define DELETED(F, A, m)                                                                                               \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	A(m, committed_topic, topics, 0)
SCHEMA_VIEW(deleted, committed, DELETED);

struct deleting {
	struct offsets offsets;
	const char *topic; /* the topic that was checked last */
	bool is_read;      /* a member of the group subscribes to that topic */
};

static int16_t add_deletion(struct request *request, const char *topic, const struct commit_partition *partition)
{
	struct deleting *deleting = request->state;
	const char *const name = deleting->offsets.name;
	struct service_reader reader;
	struct service_log log;
	if (topic_find(request->kafka, topic, partition->index, &log) != 0)
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	if (deleting->topic == NULL || strcmp(deleting->topic, topic) != 0)
		deleting->is_read = group_reads(group_find(&request->kafka->coordinator->table, name), topic);
	deleting->topic = topic;
	if (deleting->is_read)
		return KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
	if (service_reader_find(request->kafka->service, log.id, name, &reader) == 0 &&
	    !service_reader_resets(&reader)) {
		conn_tell(request->connection, topic,
		          "cannot delete the group's offset: the group was created or configured outside Kafka; use "
		          "'clog group remove'");
		return KAFKA_POLICY_VIOLATION;
	}
	return offsets_add(request, topic, partition->index, (struct service_commit){.offset = SERVICE_COMMIT_RESET});
}

/* Whether the group has members, or offsets that the caller may see. */
static bool is_known(struct request *request, const char *name)
{
	struct service_reader reader;
	struct service_log log;
	bool known = group_find(&request->kafka->coordinator->table, name) != NULL;
	for (uint32_t slot = 0; !known && service_log_next(request->kafka->service, &slot, &log);)
		known = service_reader_find(request->kafka->service, log.id, name, &reader) == 0 &&
		        gate_has(&request->connection->caller, GATE_READERS, log.name);
	return known;
}

/* Unless `code` is an error, members' removals are stored by now, and this member's readers are up to date. */
static void delete_offsets(struct request *request, int16_t code)
{
	struct committed *answer = request->answer;
	answer->error = code;
	if (code == KAFKA_OK && !is_known(request, ((const struct offsets *)request->state)->name))
		answer->error = offsets_withheld(request) ? KAFKA_GROUP_AUTHORIZATION_FAILED : KAFKA_GROUP_ID_NOT_FOUND;
	if (answer->error == KAFKA_OK)
		change(request, KAFKA_OK, add_deletion);
	else
		request_respond(request);
}

static void on_confirmed(struct request *request)
{
	struct kafka *kafka = request->kafka;
	const int16_t code = coordinator_confirmed(request);
	if (code != KAFKA_OK) {
		delete_offsets(request, code);
		return;
	}
	coordinator_await(request, delete_offsets);
	coordinator_save(kafka);
}

static void start_deletion(struct request *request)
{
	const int16_t code = coordinator_check_group(request, ((const struct commit *)request->asked)->group,
	                                             ((struct offsets *)request->state)->name);
	if (code == KAFKA_OK)
		request_confirm(request, on_confirmed);
	else
		delete_offsets(request, code);
}

const struct api offsets_delete_api = {
	"OffsetDelete", 47, 0, 0, SCHEMA_NEVER,
	&deletion_schema, &deleted_schema, sizeof(struct deleting), start_deletion};
