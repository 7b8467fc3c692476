/* DeleteTopics and DeleteRecords. */
#include "net/kafka/admin/admin.h"

#include <errno.h>
#include <string.h>

#define COMMANDS_PER_PARTITION 8u /* the average limit; more means that a producer keeps appending */
#define TO_THE_END (-1)

#define DELETION_TOPIC(F, A, m)                                                                                        \
	F(m, STRING, name, 0, .nullable = true)                                                                        \
	F(m, UUID, id, 0)
SCHEMA(deletion_topic, DELETION_TOPIC);

#define DELETION(F, A, m)                                                                                              \
	A(m, deletion_topic, topics, 6)                                                                                \
	A(m, one_string, names, 0, .before = 6)                                                                        \
	F(m, INT32, timeout_ms, 0)
SCHEMA(deletion, DELETION);

#define DELETED_TOPIC(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, UUID, id, 6)                                                                                              \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 5, .nullable = true)
SCHEMA(deleted_topic, DELETED_TOPIC);

#define DELETED(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	A(m, deleted_topic, topics, 0)
SCHEMA(deleted, DELETED);

#define TRIM_PARTITION(F, A, m)                                                                                        \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, offset, 0)
SCHEMA(trim_partition, TRIM_PARTITION);

#define TRIM_TOPIC(F, A, m)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	A(m, trim_partition, partitions, 0)
SCHEMA(trim_topic, TRIM_TOPIC);

#define TRIM(F, A, m)                                                                                                  \
	A(m, trim_topic, topics, 0)                                                                                    \
	F(m, INT32, timeout_ms, 0)
SCHEMA(trim, TRIM);

#define TRIMMED_PARTITION(F, A, m)                                                                                     \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, first_offset, 0)                                                                                   \
	F(m, INT16, error, 0)
SCHEMA(trimmed_partition, TRIMMED_PARTITION);

#define TRIMMED_TOPIC(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	A(m, trimmed_partition, partitions, 0)
SCHEMA(trimmed_topic, TRIMMED_TOPIC);

#define TRIMMED(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	A(m, trimmed_topic, topics, 0)
SCHEMA(trimmed, TRIMMED);

/* ---- Topics ---- */

/* Trims and removes the partitions from the last one down. After an interruption the rest is still a topic, which the
 * client deletes again; no log is left that would bring old records into a new topic of that name. */
static int remove_next(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_log log;
	while (now->partition > 0 &&
	       service_partition(request->kafka->service, now->name, (int32_t)now->partition - 1, &log) != 0)
		now->partition--;
	if (now->partition == 0)
		return SERVICE_DONE;
	if (now->commands >= COMMANDS_PER_PARTITION * (now->partition_count - now->partition + 2))
		return admin_refuse(request, KAFKA_POLICY_VIOLATION,
		                    "cannot delete the topic while producers are writing to it; stop them first");
	now->tolerated = -ENOTEMPTY;
	if (service_log_start(&log) == log.next_offset)
		return admin_command(request, (struct service_command){.kind = SERVICE_REMOVE_LOG, .log = log.id});
	if (log.compact)
		return admin_command(request,
		                     (struct service_command){.kind = SERVICE_COMPACT, .log = log.id, .on = false});
	return admin_command(request,
	                     (struct service_command){.kind = SERVICE_TRIM, .log = log.id, .offset = log.next_offset});
}

/* Sets the item's name to that of the topic with this id. If the request also gave a name, it must match. False: the
 * item has failed. */
static bool name_by_id(struct request *request, struct deleted_topic *result)
{
	struct admin *admin = request->state;
	const char *name = NULL;
	const int16_t code = topic_find_by_id(request, &result->id, &name);
	if (code == KAFKA_OK && (result->name == NULL || result->name[0] == '\0' || strcmp(result->name, name) == 0))
		admin->now.name = result->name = name;
	else if (code == KAFKA_OK)
		admin_refuse(request, KAFKA_INVALID_REQUEST, "the name and the ID belong to different topics");
	else if (code == KAFKA_NOT_LEADER_OR_FOLLOWER)
		admin_refuse(request, admin->elsewhere, "this member cannot reach the leader");
	else
		admin_refuse(request, code,
		             code == KAFKA_UNKNOWN_TOPIC_ID ? "no topic has this ID"
		                                            : "access to the topic with this ID is denied");
	return result->error == KAFKA_OK;
}

static int step_deletion(struct request *request)
{
	struct admin *admin = request->state;
	const struct deletion *asked = request->asked;
	struct deleted_topic *result = &((struct deleted *)request->answer)->topics.items[admin->item];
	struct service_log log;
	if (admin->now.commands > 0)
		return remove_next(request);
	if (asked->topics.count > 0)
		*result = (struct deleted_topic){asked->topics.items[admin->item].name,
		                                 asked->topics.items[admin->item].id};
	else
		result->name = asked->names.items[admin->item].value;
	admin->now = (struct admin_item){.name = result->name,
	                                 .error = &result->error,
	                                 .message = request->version >= 5 ? &result->message : NULL};
	if ((result->name == NULL || !topic_id_is_none(&result->id)) && !name_by_id(request, result))
		return SERVICE_DONE;
	if (!admin_begin(request, AUTH_ADMIN, false) || !admin_find(request, 0, &log))
		return SERVICE_DONE;
	result->id = topic_id(request->kafka, result->name);
	const char *const reason = service_topic_obstacle(request->kafka->service, result->name);
	if (reason != NULL)
		return admin_refuse(request, KAFKA_POLICY_VIOLATION, reason);
	admin->now.partition = admin->now.partition_count = topic_partitions(request->kafka, result->name);
	/* Only an empty log can be removed, so hide the topic from producers. */
	topic_hide(request->kafka, &admin->now.hiding, result->name);
	return remove_next(request);
}

static void start_deletion(struct request *request)
{
	struct deleted *answer = request->answer;
	const struct deletion *asked = request->asked;
	(void)REQUEST_ARRAY(request, answer->topics, asked->topics.count + asked->names.count);
	admin_run(request, answer->topics.count, step_deletion, KAFKA_NOT_CONTROLLER);
}

/* ---- Records ---- */

static int step_trim(struct request *request)
{
	struct admin *admin = request->state;
	const struct trim_topic *topics = ((const struct trim *)request->asked)->topics.items;
	struct service_log log;
	if (admin->now.commands == 0 && admin->item > 0)
		admin->partition++;
	for (; admin->partition == topics[admin->topic].partitions.count; admin->partition = 0)
		admin->topic++;
	const struct trim_partition *asked = &topics[admin->topic].partitions.items[admin->partition];
	struct trimmed_partition *result =
		&((struct trimmed *)request->answer)->topics.items[admin->topic].partitions.items[admin->partition];
	if (admin->now.commands == 0) {
		*result = (struct trimmed_partition){asked->index, -1};
		admin->now = (struct admin_item){.name = topics[admin->topic].name, .error = &result->error};
	}
	if ((admin->now.commands == 0 && !admin_begin(request, AUTH_ADMIN, false)) ||
	    !admin_find(request, asked->index, &log))
		return SERVICE_DONE;
	if (admin->now.commands > 0) {
		result->first_offset = (int64_t)service_log_start(&log);
		return SERVICE_DONE;
	}
	const uint64_t offset = asked->offset == TO_THE_END ? log.next_offset : (uint64_t)asked->offset;
	if (offset > log.next_offset)
		return admin_refuse(request, KAFKA_OFFSET_OUT_OF_RANGE, "the offset is past the end of the partition");
	return admin_command(request, (struct service_command){.kind = SERVICE_TRIM, .log = log.id, .offset = offset});
}

static void start_trim(struct request *request)
{
	const struct trim *asked = request->asked;
	struct trimmed *answer = request->answer;
	uint32_t count = 0;
	(void)REQUEST_ARRAY(request, answer->topics, asked->topics.count);
	for (uint32_t i = 0; i < asked->topics.count && !request->failed; i++) {
		answer->topics.items[i].name = asked->topics.items[i].name;
		(void)REQUEST_ARRAY(request, answer->topics.items[i].partitions,
		                    asked->topics.items[i].partitions.count);
		count += asked->topics.items[i].partitions.count;
	}
	admin_run(request, count, step_trim, KAFKA_NOT_LEADER_OR_FOLLOWER);
}

const struct api admin_delete_topics_api = {
	"DeleteTopics", 20, 0, 6, 4, &deletion_schema, &deleted_schema, sizeof(struct admin), start_deletion};
const struct api admin_delete_records_api = {
	"DeleteRecords", 21, 0, 2, 2, &trim_schema, &trimmed_schema, sizeof(struct admin), start_trim};
