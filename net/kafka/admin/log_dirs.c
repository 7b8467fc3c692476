/* DescribeLogDirs: the sizes of partitions' values. Every member has all of them, in one folder. */
#include "net/kafka/private.h"

#define FOLDER "/clog" /* a placeholder, which hides the real path from clients */

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, one_int32, partitions, 0)
SCHEMA(asked_topic, ASKED_TOPIC);

#define ASKED(F, A, m) A(m, asked_topic, topics, 0, .nullable = true) /* null: all */
SCHEMA(asked, ASKED);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT64, size, 0)                                                                                           \
	F(m, INT64, lag, 0)                                                                                            \
	F(m, INT8, future, 0)
SCHEMA(partition, PARTITION);

#define TOPIC(F, A, m)                                                                                                 \
	F(m, STRING, name, 0)                                                                                          \
	A(m, partition, partitions, 0)
SCHEMA(topic, TOPIC);

#define DIR(F, A, m)                                                                                                   \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, path, 0)                                                                                          \
	A(m, topic, topics, 0)                                                                                         \
	F(m, INT64, total_size, 4)                                                                                     \
	F(m, INT64, free_size, 4)
SCHEMA(dir, DIR);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	F(m, INT16, error, 3)                                                                                          \
	A(m, dir, dirs, 0)
SCHEMA(answer, ANSWER);

/* Adds the requested partitions that exist, if the caller may see the topic. A NULL `asked` requests all. */
static void add_topic(struct request *request, struct dir *dir, const char *name, const struct asked_topic *asked)
{
	struct topic *const topic = &dir->topics.items[dir->topics.count];
	struct service_log log;
	if (service_topic_flaw(name) != NULL || !gate_has(&request->connection->caller, GATE_ANY, name))
		return;
	const uint32_t count = asked != NULL ? asked->partitions.count : topic_partitions(request->kafka, name);
	*topic = (struct topic){request_copy(request, name),
	                        {request_allocate(request, count * sizeof(struct partition))}};
	for (uint32_t i = 0; i < count && !request->failed; i++) {
		const int32_t index = asked != NULL ? asked->partitions.items[i].value : (int32_t)i;
		if (topic_find(request->kafka, name, index, &log) == 0)
			topic->partitions.items[topic->partitions.count++] = (struct partition){
				index, (int64_t)(log.stream_end - log.stream_begin + log.kept_size)};
	}
	dir->topics.count += topic->partitions.count > 0;
}

static void describe(struct request *request, struct dir *dir)
{
	const struct asked *const asked = request->asked;
	struct service_state state;
	struct service_log log;
	service_state(request->kafka->service, &state);
	const uint32_t count = asked->topics.items != NULL ? asked->topics.count : state.log_count + 1;
	*dir = (struct dir){KAFKA_OK, FOLDER, {request_allocate(request, count * sizeof(struct topic))}, -1, -1};
	for (uint32_t i = 0; !request->failed && asked->topics.items != NULL && i < count; i++)
		add_topic(request, dir, asked->topics.items[i].name, &asked->topics.items[i]);
	for (uint32_t slot = 0; !request->failed && asked->topics.items == NULL && dir->topics.count < count &&
	                        service_log_next(request->kafka->service, &slot, &log);)
		add_topic(request, dir, log.name, NULL);
}

/* The answer has no error for a topic, so a request is denied if it names only topics that the caller may not see. */
static int check(struct request *request)
{
	const struct asked *const asked = request->asked;
	struct gate_caller *const caller = &request->connection->caller;
	const char *name = NULL;
	for (uint32_t i = 0; i < asked->topics.count && (name == NULL || !gate_has(caller, GATE_ANY, name)); i++)
		if (service_topic_flaw(asked->topics.items[i].name) == NULL)
			name = asked->topics.items[i].name;
	return gate_check(caller, GATE_ANY, name);
}

/* Older versions have no error field, and report a refusal as an empty list of folders. */
static void on_confirmed(struct request *request)
{
	struct answer *const answer = request->answer;
	if (check(request) != 0)
		answer->error = KAFKA_CLUSTER_AUTHORIZATION_FAILED;
	else if (REQUEST_ARRAY(request, answer->dirs, 1))
		describe(request, answer->dirs.items);
	request_respond(request);
}

static void start(struct request *request)
{
	request_confirm(request, on_confirmed);
}

const struct api log_dirs_api = {"DescribeLogDirs", 35, 0, 4, 2, &asked_schema, &answer_schema, 0, start};
