/* CreateTopics and CreatePartitions. Every voter has every partition, so replication factors and brokers are ignored. */
#include "net/kafka/admin.h"

#include <assert.h>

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

#define CREATED_TOPIC(F, A, m)                                                                                         \
	F(m, STRING, name, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 1, .nullable = true)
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

/* Creates the partitions from `first` up to `count`. The following steps give them the item's retention. */
static int create(struct request *request, uint32_t first, int64_t count, bool only_check)
{
	static_assert(KAFKA_PARTITIONS_MAX == 10000, "a sentence names it");
	struct admin_item *now = &((struct admin *)request->state)->now;
	if (count < 1 || count > KAFKA_PARTITIONS_MAX)
		return admin_refuse(request, KAFKA_INVALID_PARTITIONS, "a topic has 1 to 10,000 partitions");
	if (count <= first)
		return admin_refuse(request, KAFKA_INVALID_PARTITIONS,
		                    "the topic has at least that many partitions already, and cannot lose any");
	now->partition = first;
	now->partition_count = (uint32_t)count;
	return only_check ? SERVICE_DONE : topic_create(request, now->name, first, (uint32_t)count, admin_resume);
}

static int step_creation(struct request *request)
{
	struct admin *admin = request->state;
	const struct creation *asked = request->asked;
	const struct new_topic *topic = &asked->topics.items[admin->item];
	struct created_topic *result = &((struct created *)request->answer)->topics.items[admin->item];
	struct service_log log;
	if (admin->now.commands > 0)
		return admin_retain(request);
	admin->now = (struct admin_item){.name = topic->name, .error = &result->error, .message = &result->message};
	result->name = topic->name;
	if (!admin_begin(request, AUTH_ADMIN, false))
		return SERVICE_DONE;
	if (topic_find(request->kafka, topic->name, 0, &log) == 0)
		return admin_refuse(request, KAFKA_TOPIC_ALREADY_EXISTS, "the topic exists already");
	for (uint32_t i = 0; i < topic->settings.count; i++)
		if (!admin_take_setting(request, topic->settings.items[i].name, ADMIN_SET,
		                        topic->settings.items[i].value))
			return SERVICE_DONE;
	const int64_t usual = topic->assignments.count > 0 ? topic->assignments.count
	                                                   : request->kafka->options.partitions;
	return create(request, 0, topic->partitions == -1 ? usual : topic->partitions, asked->only_check);
}

static void start_creation(struct request *request)
{
	struct created *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->topics, ((const struct creation *)request->asked)->topics.count);
	admin_run(request, answer->topics.count, step_creation, KAFKA_NOT_CONTROLLER);
}

/* New partitions get the retention of the first one. */
static int step_growth(struct request *request)
{
	struct admin *admin = request->state;
	const struct growth *asked = request->asked;
	const struct growing_topic *topic = &asked->topics.items[admin->item];
	struct grown_topic *result = &((struct grown *)request->answer)->topics.items[admin->item];
	struct service_log log;
	if (admin->now.commands > 0)
		return admin_retain(request);
	admin->now = (struct admin_item){.name = topic->name, .error = &result->error, .message = &result->message};
	result->name = topic->name;
	if (!admin_begin(request, AUTH_ADMIN, false) || !admin_find(request, 0, &log))
		return SERVICE_DONE;
	admin->now.retention = (struct admin_retention){log.retain_bytes, log.retain_ns, true, true};
	return create(request, topic_partitions(request->kafka, topic->name), topic->partitions, asked->only_check);
}

static void start_growth(struct request *request)
{
	struct grown *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->topics, ((const struct growth *)request->asked)->topics.count);
	admin_run(request, answer->topics.count, step_growth, KAFKA_NOT_CONTROLLER);
}

const struct api admin_create_topics_api = {
	"CreateTopics", 19, 0, 4, &creation_schema, &created_schema, sizeof(struct admin), start_creation};
const struct api admin_create_partitions_api = {"CreatePartitions",   37,          0, 1, &growth_schema, &grown_schema,
                                                sizeof(struct admin), start_growth};
