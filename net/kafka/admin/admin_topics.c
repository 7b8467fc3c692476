/* CreateTopics and CreatePartitions. Every voter has every partition, so replication factors and brokers are
 * ignored. */
#include "net/kafka/admin/admin.h"

#include <assert.h>
#include <errno.h>

#define ASSIGNMENT(F, A, m)                                                                                            \
	F(m, INT32, partition, 0)                                                                                      \
	A(m, one_int32, brokers, 0)
SCHEMA(assignment, ASSIGNMENT);

#define NEW_TOPIC(F, A, m)                                                                                             \
	F(m, STRING, name, 0)                                                                                          \
	F(m, INT32, partitions, 0)                                                                                     \
	F(m, INT16, replicas, 0)                                                                                       \
	A(m, assignment, assignments, 0)                                                                               \
	A(m, setting, settings, 0)
SCHEMA(new_topic, NEW_TOPIC);

#define CREATION(F, A, m)                                                                                              \
	A(m, new_topic, topics, 0)                                                                                     \
	F(m, INT32, timeout_ms, 0)                                                                                     \
	F(m, INT8, only_check, 1)
SCHEMA(creation, CREATION);

#define CREATED_ENTRY(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, STRING, value, 0, .nullable = true)                                                                       \
	F(m, INT8, read_only, 0)                                                                                       \
	F(m, INT8, source, 0)                                                                                          \
	F(m, INT8, sensitive, 0)
SCHEMA(created_entry, CREATED_ENTRY);

#define CREATED_TOPIC(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, UUID, id, 7)                                                                                              \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 1, .nullable = true)                                                                     \
	F(m, INT32, partitions, 5)                                                                                     \
	F(m, INT16, replicas, 5)                                                                                       \
	A(m, created_entry, entries, 5)
SCHEMA(created_topic, CREATED_TOPIC);

#define CREATED(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 2)                                                                                    \
	A(m, created_topic, topics, 0)
SCHEMA(created, CREATED);

#define PLACEMENT(F, A, m) A(m, one_int32, brokers, 0)
SCHEMA(placement, PLACEMENT);

#define GROWING_TOPIC(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, INT32, partitions, 0)                                                                                     \
	A(m, placement, placements, 0, .nullable = true)
SCHEMA(growing_topic, GROWING_TOPIC);

#define GROWTH(F, A, m)                                                                                                \
	A(m, growing_topic, topics, 0)                                                                                 \
	F(m, INT32, timeout_ms, 0)                                                                                     \
	F(m, INT8, only_check, 0)
SCHEMA(growth, GROWTH);

#define GROWN_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)
SCHEMA(grown_topic, GROWN_TOPIC);

#define GROWN(F, A, m)                                                                                                 \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	A(m, grown_topic, topics, 0)
SCHEMA(grown, GROWN);

static int create_next(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	service_partition_name(now->name, (int32_t)--now->partition, now->log_name);
	/* A higher partition may already exist, from an interrupted attempt or because another client is creating the
	 * same topic. */
	now->tolerated = now->partition > now->first ? -EEXIST : 0;
	return admin_command(request, (struct service_command){.kind = SERVICE_CREATE_LOG, .name = now->log_name});
}

/* Each log gets its settings before the next lower one is created. The logs become partitions once the lowest exists.
 * Storing configs is optional here: after a refusal a producer would create the topic without any of its settings. */
static int go_on_creating(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	if (request->command.kind == SERVICE_CREATE_LOG && request->command.status == 0 && now->first_created == 0)
		now->first_created = (uint32_t)request->command.id;
	const int rc = admin_configure(request);
	if (rc != SERVICE_DONE || *now->error != KAFKA_OK)
		return rc;
	return now->partition > now->first ? create_next(request) : admin_store_last(request);
}

/* A retrying client would find these logs, and might take them for fully configured. Removes the lowest first. If that
 * one cannot be removed, may still be created, or is another client's, the topic needs the higher ones too. */
int admin_undo_creation(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service *const service = request->kafka->service;
	const struct service_command *const last = &request->command;
	const bool reached_lowest = now->partition == now->first && last->kind != SERVICE_CREATE_LOG;
	struct service_log log;
	if (last->kind == SERVICE_REMOVE_LOG ? last->status != 0
	                                     : last->kind == SERVICE_CREATE_LOG && service_unknown(last->status))
		return SERVICE_DONE;
	if (!reached_lowest && service_partition(service, now->name, (int32_t)now->first, &log) == 0)
		return SERVICE_DONE;
	while (now->partition < now->partition_count)
		if (service_partition(service, now->name, (int32_t)now->partition++, &log) == 0 &&
		    log.id >= now->first_created)
			return admin_command(request,
			                     (struct service_command){.kind = SERVICE_REMOVE_LOG, .log = log.id});
	return SERVICE_DONE;
}

/* Begins to create the partitions from `first` up to `count`, with the item's `cleanup`. */
static int create(struct request *request, uint32_t first, int64_t count, bool only_check)
{
	static_assert(KAFKA_PARTITIONS_MAX == 10000, "a sentence names it");
	struct admin_item *now = &((struct admin *)request->state)->now;
	if (count < 1 || count > KAFKA_PARTITIONS_MAX)
		return admin_refuse(request, KAFKA_INVALID_PARTITIONS,
		                    "invalid number of partitions: expected 1 to 10,000");
	if (count <= first)
		return admin_refuse(
			request, KAFKA_INVALID_PARTITIONS,
			"the topic already has at least that many partitions; the count can only be increased");
	if (only_check)
		return SERVICE_DONE;
	const bool compact = (now->cleanup.policy & SERVICE_POLICY_COMPACT) != 0;
	const int rc = topic_may_create(request, now->name, first, (uint32_t)count, compact);
	if (rc != 0)
		return rc;
	if (now->settings.given != 0)
		topic_hide(request->kafka, &now->hiding, now->name);
	now->first = first;
	now->partition = now->partition_count = (uint32_t)count;
	return create_next(request);
}

/* Adds the new topic's replication factor and settings to the answer, for newer clients. */
static void describe(struct request *request, const struct admin_cleanup *cleanup, struct created_topic *result)
{
	uint32_t count;
	const struct entry *const entries = admin_describe_new(request, cleanup, &count);
	result->replicas = (int16_t)admin_voters(request);
	if (!REQUEST_ARRAY(request, result->entries, count))
		return;
	for (uint32_t i = 0; i < count; i++)
		result->entries.items[i] = (struct created_entry){entries[i].name, entries[i].value,
		                                                  entries[i].read_only, entries[i].source};
}

static int step_creation(struct request *request)
{
	struct admin *admin = request->state;
	const struct creation *asked = request->asked;
	const struct new_topic *topic = &asked->topics.items[admin->item];
	struct created_topic *result = &((struct created *)request->answer)->topics.items[admin->item];
	struct service_log log;
	if (admin->now.commands > 0) {
		const int rc = go_on_creating(request);
		if (rc == SERVICE_DONE && result->error == KAFKA_OK)
			result->id = topic_id(request->kafka, topic->name);
		return rc;
	}
	admin->now = (struct admin_item){.name = topic->name, .error = &result->error, .message = &result->message};
	*result = (struct created_topic){topic->name, .partitions = -1, .replicas = -1};
	admin->now.settings.retention = request->kafka->options.retention;
	if (!admin_begin(request, AUTH_ADMIN, false))
		return SERVICE_DONE;
	/* An application's instances all create its topics at once, and then check their settings. */
	if (topic_is_hidden(request->kafka, topic->name) && !request_is_cut_short(request))
		return admin_pause(request);
	if (topic_find(request->kafka, topic->name, 0, &log) == 0)
		return admin_refuse(request, KAFKA_TOPIC_ALREADY_EXISTS, "the topic already exists");
	for (uint32_t i = 0; i < topic->settings.count; i++)
		if (!admin_take_setting(request, topic->settings.items[i].name, ADMIN_SET,
		                        topic->settings.items[i].value))
			return SERVICE_DONE;
	const char *const flaw = admin_cleanup_plan(&admin->now.settings, &(struct service_log){0},
	                                            &admin->now.cleanup);
	if (flaw != NULL)
		return admin_refuse(request, KAFKA_INVALID_CONFIG, flaw);
	admin->now.cleanup.kept = 0; /* a detached log may have a retention from an earlier attempt */
	const int64_t usual = topic->assignments.count > 0 ? topic->assignments.count
	                                                   : request->kafka->options.partitions;
	result->partitions = topic->partitions == -1 ? (int32_t)usual : topic->partitions;
	if (request->version >= 5)
		describe(request, &admin->now.cleanup, result);
	return create(request, 0, result->partitions, asked->only_check);
}

static void start_creation(struct request *request)
{
	struct created *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->topics, ((const struct creation *)request->asked)->topics.count);
	admin_run(request, answer->topics.count, step_creation, KAFKA_NOT_CONTROLLER);
}

/* New partitions get the flags and the retention of the first one. */
static int step_growth(struct request *request)
{
	struct admin *admin = request->state;
	const struct growth *asked = request->asked;
	const struct growing_topic *topic = &asked->topics.items[admin->item];
	struct grown_topic *result = &((struct grown *)request->answer)->topics.items[admin->item];
	struct service_log log;
	if (admin->now.commands > 0)
		return go_on_creating(request);
	admin->now = (struct admin_item){.name = topic->name, .error = &result->error, .message = &result->message};
	result->name = topic->name;
	if (!admin_begin(request, AUTH_ADMIN, false) || !admin_find(request, 0, &log))
		return SERVICE_DONE;
	admin->now.cleanup = admin_cleanup_of(&log);
	admin->now.model = log;
	return create(request, topic_partitions(request->kafka, topic->name), topic->partitions, asked->only_check);
}

static void start_growth(struct request *request)
{
	struct grown *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->topics, ((const struct growth *)request->asked)->topics.count);
	admin_run(request, answer->topics.count, step_growth, KAFKA_NOT_CONTROLLER);
}

const struct api admin_create_topics_api = {
	"CreateTopics", 19, 0, 7, 5, &creation_schema, &created_schema, sizeof(struct admin), start_creation};
const struct api admin_create_partitions_api = {
	"CreatePartitions", 37, 0, 3, 2, &growth_schema, &grown_schema, sizeof(struct admin), start_growth};
