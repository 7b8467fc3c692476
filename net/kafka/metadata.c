/* Metadata: the brokers, and the topics that a client asks for. The Raft leader leads every partition. */
#include "net/kafka/private.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BROKER_ID_MASK ((1u << 30) - 1)
#define WARN_AGAIN_MS 60000u
#define PARTITIONS_LISTED_MAX (2 * SERVICE_LOGS_MAX) /* in an answer: only a request that repeats a topic gets there */

#define ASKED(F, A, m)                                                                                                 \
	A(m, one_string, topics, 0, .nullable = true)                                                                  \
	F(m, INT8, may_create, 4, .absent = 1)
SCHEMA(asked, ASKED);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT32, leader, 0)                                                                                         \
	F(m, INT32, leader_epoch, 7)                                                                                   \
	A(m, one_int32, replicas, 0)                                                                                   \
	A(m, one_int32, in_sync, 0)                                                                                    \
	A(m, one_int32, offline, 5)
SCHEMA(partition, PARTITION);

#define TOPIC(F, A, m)                                                                                                 \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, name, 0)                                                                                          \
	F(m, INT8, internal, 1)                                                                                        \
	A(m, partition, partitions, 0)
SCHEMA(topic, TOPIC);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 3)                                                                                    \
	A(m, broker, brokers, 0)                                                                                       \
	F(m, STRING, cluster, 2, .nullable = true)                                                                     \
	F(m, INT32, controller, 1)                                                                                     \
	A(m, topic, topics, 0)
SCHEMA(answer, ANSWER);

struct metadata {
	uint32_t topic; /* in the answer: the next one to look for */
	struct broker brokers[SERVICE_MEMBERS_MAX];
	struct one_int32 replicas[SERVICE_MEMBERS_MAX], in_sync[SERVICE_MEMBERS_MAX];
	struct partition partition; /* what all partitions have in common */
	char cluster[17];
};

/* ---- Brokers ---- */

bool metadata_broker(struct request *request, uint64_t member, struct broker *broker)
{
	const struct kafka *kafka = request->kafka;
	struct service_state state;
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	service_state(kafka->service, &state);
	const char *address = member == state.self ? kafka->address : service_kafka_address(kafka->service, member);
	if (member == 0 || address == NULL || address[0] == '\0' || channel_split(address, host, port, NULL) != 0)
		return false;
	*broker = (struct broker){(int32_t)(member & BROKER_ID_MASK), request_copy(request, host),
	                          (int32_t)strtol(port, NULL, 10)};
	return true;
}

static void warn(struct kafka *kafka, const struct service_member *member, const char *reason)
{
	if (listener_now(kafka) < kafka->warn_ms)
		return;
	kafka->warn_ms = listener_now(kafka) + WARN_AGAIN_MS;
	observe_event(OBSERVE_WARNING, "kafka_broker_unusable", OBSERVE_TEXT("member", member->name),
	              OBSERVE_TEXT("reason", reason));
}

static void add_broker(struct request *request, const struct service_member *member)
{
	struct answer *answer = request->answer;
	struct broker *broker = &answer->brokers.items[answer->brokers.count];
	if (!metadata_broker(request, member->id, broker)) {
		if (member->role == SERVICE_VOTER && service_kafka_address(request->kafka->service, member->id) != NULL)
			warn(request->kafka, member, "it runs without --kafka: while it leads, Kafka's clients wait");
		return;
	}
	for (const struct broker *other = answer->brokers.items; other < broker; other++) {
		if (other->id == broker->id) {
			warn(request->kafka, member,
			     "the low 30 bits of its id are those of another member: replace it");
			return;
		}
	}
	answer->brokers.count++;
}

/* A caller without any right sees only the broker that it has reached. */
static void list_brokers(struct request *request)
{
	struct metadata *metadata = request->state;
	struct answer *answer = request->answer;
	struct partition *partition = &metadata->partition;
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	const size_t count = service_members(request->kafka->service, members, SERVICE_MEMBERS_MAX);
	const bool sees = gate_has(&request->connection->caller, GATE_ANY, NULL);
	service_state(request->kafka->service, &state);
	answer->brokers.items = metadata->brokers;
	*partition = (struct partition){KAFKA_LEADER_NOT_AVAILABLE, .leader = -1, .leader_epoch = -1,
	                                .replicas.items = metadata->replicas, .in_sync.items = metadata->in_sync};
	for (const struct service_member *member = members; member < members + count; member++) {
		const uint32_t listed = answer->brokers.count;
		const bool near = member->state != SERVICE_UNREACHABLE || member->id == state.leader;
		const int32_t id = (int32_t)(member->id & BROKER_ID_MASK);
		if (member->id == state.self || (sees && near))
			add_broker(request, member);
		if (member->role == SERVICE_VOTER)
			metadata->replicas[partition->replicas.count++].value = id;
		if (member->role == SERVICE_VOTER && near)
			metadata->in_sync[partition->in_sync.count++].value = id;
		if (member->id == state.leader && answer->brokers.count > listed) {
			partition->error = KAFKA_OK;
			partition->leader = id;
		}
	}
	snprintf(metadata->cluster, sizeof metadata->cluster, "%016" PRIx64, state.cluster);
	answer->cluster = state.cluster != 0 ? metadata->cluster : NULL;
	answer->controller = partition->leader;
}

/* ---- Topics ---- */

static void finish(struct request *request)
{
	const struct metadata *metadata = request->state;
	struct answer *answer = request->answer;
	uint32_t listed = 0;
	list_brokers(request);
	for (struct topic *topic = answer->topics.items; topic < answer->topics.items + answer->topics.count; topic++) {
		if (listed > PARTITIONS_LISTED_MAX)
			topic->error = KAFKA_INVALID_REQUEST;
		if (topic->error != KAFKA_OK ||
		    !REQUEST_ARRAY(request, topic->partitions, topic_partitions(request->kafka, topic->name)))
			continue;
		/* Only the leader's word makes a topic unknown: some clients give up on that. */
		if (topic->partitions.count == 0)
			topic->error = request->confirmed ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
			                                  : KAFKA_LEADER_NOT_AVAILABLE;
		for (uint32_t i = 0; i < topic->partitions.count; i++) {
			topic->partitions.items[i] = metadata->partition;
			topic->partitions.items[i].index = (int32_t)i;
		}
		listed += topic->partitions.count;
	}
	request_reply(request);
}

/* Gives the topic that was to be created the outcome of that. */
static void note_creation(struct request *request)
{
	const struct metadata *metadata = request->state;
	struct topic *topic = &((struct answer *)request->answer)->topics.items[metadata->topic - 1];
	const int status = request->command.status;
	if (status == 0 || status == -EEXIST)
		return;
	const char *reason = request_reason(request);
	topic->error = codes_of(status);
	if (topic->error != KAFKA_TOPIC_AUTHORIZATION_FAILED && topic->error != KAFKA_POLICY_VIOLATION)
		topic->error = KAFKA_LEADER_NOT_AVAILABLE;
	if (reason != NULL)
		conn_tell(request->connection, topic->name, reason);
}

static void on_created(struct request *request);

static void create_missing(struct request *request)
{
	struct metadata *metadata = request->state;
	const struct answer *answer = request->answer;
	struct service_log log;
	while (metadata->topic < answer->topics.count && !listener_stopping(request->kafka)) {
		const struct topic *topic = &answer->topics.items[metadata->topic++];
		if (topic->error != KAFKA_OK || topic_find(request->kafka, topic->name, 0, &log) == 0)
			continue;
		if (topic_create(request, topic->name, 0, request->kafka->options.partitions, on_created) ==
		    SERVICE_PENDING)
			return;
		note_creation(request);
	}
	finish(request);
}

static void on_created(struct request *request)
{
	note_creation(request);
	create_missing(request);
}

static void list_all(struct request *request)
{
	struct answer *answer = request->answer;
	struct service_state state;
	struct service_log log;
	service_state(request->kafka->service, &state);
	if (!REQUEST_ARRAY(request, answer->topics, state.log_count + 1)) {
		request_reply(request);
		return;
	}
	answer->topics.count = 0;
	for (uint32_t slot = 0;
	     answer->topics.count <= state.log_count && service_log_next(request->kafka->service, &slot, &log);) {
		const bool shown = topic_flaw(log.name) == NULL &&
		                   gate_has(&request->connection->caller, GATE_ANY, log.name);
		const char *name = shown ? request_copy(request, log.name) : NULL;
		if (name != NULL)
			answer->topics.items[answer->topics.count++].name = name;
	}
	finish(request);
}

/* A new member, before it has the table of logs, or one that still catches up. Any answer about a topic would make librdkafka forget it, and tell its
 * application that it is unknown. */
static bool is_ignorant(const struct request *request, bool names, bool all)
{
	struct service_state state;
	service_state(request->kafka->service, &state);
	const bool catches_up = request->refresh.freshness == SERVICE_LAGGING && state.condition != SERVICE_DISK_HUNG &&
	                        state.condition != SERVICE_STALLED;
	return !request->confirmed && state.leader != state.self &&
	       ((names && state.log_count == 0) || ((names || all) && catches_up));
}

static void on_confirmed(struct request *request)
{
	const struct asked *asked = request->asked;
	struct answer *answer = request->answer;
	const bool all = asked->topics.items == NULL || (asked->topics.count == 0 && request->version == 0);
	if (is_ignorant(request, asked->topics.count > 0, all)) {
		conn_tell(request->connection, NULL, "this member knows no topics yet, so its clients must try another one");
		conn_close(request->connection, OBSERVE_LATE, NULL);
	}
	if (all) {
		list_all(request);
		return;
	}
	if (!REQUEST_ARRAY(request, answer->topics, asked->topics.count)) {
		request_reply(request);
		return;
	}
	for (uint32_t i = 0; i < asked->topics.count; i++) {
		const char *name = asked->topics.items[i].value;
		answer->topics.items[i] = (struct topic){topic_check(request, GATE_ANY, name), name};
		if (answer->topics.items[i].error == KAFKA_NOT_LEADER_OR_FOLLOWER)
			answer->topics.items[i].error = KAFKA_LEADER_NOT_AVAILABLE;
	}
	if (asked->may_create && request->kafka->options.auto_create && request->confirmed)
		create_missing(request);
	else
		finish(request);
}

static void start(struct request *request)
{
	request_confirm(request, on_confirmed);
}

const struct api metadata_api = {"Metadata", 3, 0, 7, &asked_schema, &answer_schema, sizeof(struct metadata), start};
