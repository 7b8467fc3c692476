/* Metadata and DescribeCluster: the brokers, and the topics that a client asks for. The Raft leader leads every
 * partition, and is the controller. A broker's id is the low 24 bits of the member's id. */
#include "net/kafka/private.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define WARN_AGAIN_MS 60000u
#define PARTITIONS_LISTED_MAX (2 * SERVICE_LOGS_MAX) /* per answer; only repeating a topic can reach it */

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, UUID, id, 10)                                                                                             \
	F(m, STRING, name, 0, .nullable = true)
SCHEMA(asked_topic, ASKED_TOPIC);

#define ASKED(F, A, m)                                                                                                 \
	A(m, asked_topic, topics, 0, .nullable = true)                                                                 \
	F(m, INT8, may_create, 4, .absent = 1)                                                                         \
	F(m, INT8, with_cluster_operations, 8, .before = 11)                                                           \
	F(m, INT8, with_operations, 8)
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
	F(m, UUID, id, 10)                                                                                             \
	F(m, INT8, internal, 1)                                                                                        \
	A(m, partition, partitions, 0)                                                                                 \
	F(m, INT32, operations, 8)
SCHEMA(topic, TOPIC);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 3)                                                                                    \
	A(m, broker, brokers, 0)                                                                                       \
	F(m, STRING, cluster, 2, .nullable = true)                                                                     \
	F(m, INT32, controller, 1)                                                                                     \
	A(m, topic, topics, 0)                                                                                         \
	F(m, INT32, operations, 8, .before = 11)
SCHEMA(answer, ANSWER);

struct metadata {
	uint32_t topic; /* the index in the answer of the next topic to auto-create */
	bool listed;    /* list_all has given each topic its id and its number of partitions */
	struct broker brokers[SERVICE_MEMBERS_MAX];
	struct one_int32 replicas[SERVICE_MEMBERS_MAX], in_sync[SERVICE_MEMBERS_MAX];
	struct partition partition; /* the fields that all partitions share */
	char cluster[17];
};

/* ---- Brokers ---- */

bool metadata_broker(struct request *request, uint64_t member, struct broker *broker)
{
	const struct kafka *kafka = request->kafka;
	struct service_state state;
	char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE], text[SERVICE_ADDRESS_SIZE];
	service_state(kafka->service, &state);
	const char *address = member == state.self ? kafka_address(kafka)
	                                           : service_kafka_address(kafka->service, member);
	address = acceptor_address_for(&request->connection->client, request->connection->channel, address, text);
	if (member == 0 || address == NULL || address[0] == '\0' || channel_split(address, host, port, NULL) != 0)
		return false;
	*broker = (struct broker){(int32_t)(member & SERVICE_BROKER_ID_MASK), request_copy(request, host),
	                          (int32_t)strtol(port, NULL, 10)};
	return true;
}

static void warn(struct kafka *kafka, const struct service_member *member, const char *reason)
{
	if (!observe_limit_allows(&kafka->broker_limit, listener_now(kafka), WARN_AGAIN_MS))
		return;
	observe_event(OBSERVE_WARNING, "kafka_broker_unusable", OBSERVE_TEXT("member", member->name),
	              OBSERVE_TEXT("reason", reason));
}

static void add_broker(struct request *request, struct answer *answer, const struct service_member *member)
{
	struct broker *broker = &answer->brokers.items[answer->brokers.count];
	if (!metadata_broker(request, member->id, broker)) {
		if (member->role == SERVICE_VOTER && service_kafka_address(request->kafka->service, member->id) != NULL)
			warn(request->kafka, member,
			     "--kafka is not set on this member, so it cannot take over Kafka clients in a failover");
		return;
	}
	for (const struct broker *other = answer->brokers.items; other < broker; other++) {
		if (other->id == broker->id) {
			warn(request->kafka, member,
			     "this member has the same Kafka broker ID as another member; replace this member so that "
			     "it gets a new ID");
			return;
		}
	}
	answer->brokers.count++;
}

/* A caller without any right sees only the broker that it has reached. */
static void list_brokers(struct request *request, struct answer *answer)
{
	struct metadata *metadata = request->state;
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
		const int32_t id = (int32_t)(member->id & SERVICE_BROKER_ID_MASK);
		if (member->id == state.self || (sees && near))
			add_broker(request, answer, member);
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
	/* Without a leader, name this member, which then refuses admin requests. With -1, librdkafka garbles the
	 * cluster's id. */
	answer->controller = partition->leader >= 0 ? partition->leader
	                                            : (int32_t)(state.self & SERVICE_BROKER_ID_MASK);
}

/* ---- Topics ---- */

static void finish(struct request *request)
{
	const struct metadata *metadata = request->state;
	struct answer *answer = request->answer;
	const struct asked *asked = request->asked;
	uint32_t listed = 0;
	list_brokers(request, answer);
	answer->operations = apis_operations(request, asked->with_cluster_operations, APIS_CLUSTER, NULL);
	for (struct topic *topic = answer->topics.items; topic < answer->topics.items + answer->topics.count; topic++) {
		if (listed > PARTITIONS_LISTED_MAX)
			topic->error = KAFKA_INVALID_REQUEST;
		topic->operations = apis_operations(request, asked->with_operations && topic->error == KAFKA_OK,
		                                    APIS_TOPIC, topic->name);
		if (topic->error != KAFKA_OK)
			continue;
		const uint32_t count = metadata->listed ? topic->partitions.count
		                                        : topic_partitions(request->kafka, topic->name);
		if (!REQUEST_ARRAY(request, topic->partitions, count))
			continue;
		/* Call a topic unknown only if the leader has confirmed that, because some clients then give up. */
		if (topic->partitions.count == 0)
			topic->error = request->confirmed ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
			                                  : KAFKA_LEADER_NOT_AVAILABLE;
		else if (!metadata->listed)
			topic->id = topic_id(request->kafka, topic->name);
		for (uint32_t i = 0; i < topic->partitions.count; i++) {
			topic->partitions.items[i] = metadata->partition;
			topic->partitions.items[i].index = (int32_t)i;
		}
		listed += topic->partitions.count;
	}
	request_respond(request);
}

/* Records the outcome of an automatic creation in that topic's answer. */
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
		/* Do not recreate a topic that was requested by id and has been removed since. */
		if (topic->error != KAFKA_OK || !topic_id_is_none(&topic->id) || topic_is_internal(topic->name) ||
		    topic_find(request->kafka, topic->name, 0, &log) == 0)
			continue;
		if (topic_create(request, topic->name, request->kafka->options.partitions, on_created) ==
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

/* A topic's logs besides its first. There is no gap among them if both numbers are equal. */
struct further {
	uint16_t count;
	uint16_t highest;
};

/* Counts a log that is named TOPIC@N in the row of that topic's first log. */
static void count_further(struct service *service, const char *name, struct further further[SERVICE_LOG_SLOTS])
{
	char topic[SERVICE_LOG_NAME_SIZE];
	struct service_log first;
	const uint32_t partition = (uint32_t)service_topic_of(name, topic);
	if (partition == 0 || partition >= SERVICE_PARTITIONS_MAX || service_log_find(service, topic, &first) != 0)
		return;
	struct further *const row = &further[first.id % SERVICE_LOG_SLOTS];
	row->count++;
	row->highest = (uint16_t)MAX(row->highest, partition);
}

/* One pass over the logs finds all that the answer needs. Looking each topic up by name would take twice as long. */
static void list_all(struct request *request)
{
	struct service *const service = request->kafka->service;
	struct answer *answer = request->answer;
	struct service_state state;
	struct service_log log;
	struct further further[SERVICE_LOG_SLOTS] = {0};
	service_state(service, &state);
	uint32_t *const ids = request_allocate(request, (state.log_count + 1) * sizeof *ids);
	if (ids == NULL || !REQUEST_ARRAY(request, answer->topics, state.log_count + 1)) {
		request_respond(request);
		return;
	}
	answer->topics.count = 0;
	for (uint32_t slot = 0; answer->topics.count <= state.log_count && service_log_next(service, &slot, &log);) {
		if (strchr(log.name, '@') != NULL) {
			count_further(service, log.name, further);
		} else if (strlen(log.name) <= SERVICE_TOPIC_SIZE_MAX &&
		           gate_has(&request->connection->caller, GATE_ANY, log.name)) {
			const char *const name = request_copy(request, log.name);
			ids[answer->topics.count] = log.id;
			if (name != NULL)
				answer->topics.items[answer->topics.count++].name = name;
		}
	}
	for (uint32_t i = 0; i < answer->topics.count; i++) {
		struct topic *const topic = &answer->topics.items[i];
		const struct further row = further[ids[i] % SERVICE_LOG_SLOTS];
		if (topic_is_hidden(request->kafka, topic->name))
			continue;
		topic->partitions.count = row.count == row.highest ? 1U + row.count
		                                                   : topic_partitions(request->kafka, topic->name);
		topic->id = topic_id_from(state.cluster, ids[i]);
	}
	((struct metadata *)request->state)->listed = true;
	finish(request);
}

/* Whether this member is new and lacks the list of logs, or is still catching up. Any answer about a topic would then
 * make librdkafka forget the topic and report it as unknown. */
static bool is_ignorant(const struct request *request, bool names, bool all)
{
	struct service_state state;
	service_state(request->kafka->service, &state);
	const bool catches_up = request->refresh.freshness == SERVICE_LAGGING && state.condition != SERVICE_DISK_HUNG &&
	                        state.condition != SERVICE_STALLED;
	return !request->confirmed && state.leader != state.self &&
	       ((names && state.log_count == 0) || ((names || all) && catches_up));
}

/* With an id, clients send a null or an empty name. */
static void look_up(struct request *request, const struct asked_topic *asked, struct topic *topic)
{
	if (asked->name == NULL || (asked->name[0] == '\0' && !topic_id_is_none(&asked->id))) {
		topic->id = asked->id;
		topic->error = topic_find_by_id(request, &asked->id, &topic->name);
	} else {
		topic->name = asked->name;
		topic->error = topic_check(request, GATE_ANY, asked->name);
	}
	if (topic->error == KAFKA_NOT_LEADER_OR_FOLLOWER)
		topic->error = KAFKA_LEADER_NOT_AVAILABLE;
}

static void on_confirmed(struct request *request)
{
	const struct asked *asked = request->asked;
	struct answer *answer = request->answer;
	const bool all = asked->topics.items == NULL || (asked->topics.count == 0 && request->version == 0);
	if (is_ignorant(request, asked->topics.count > 0, all)) {
		conn_tell(request->connection, NULL,
		          "this member has not received the list of topics yet; the client must try another broker");
		conn_close(request->connection, OBSERVE_LATE, NULL);
	}
	if (all) {
		list_all(request);
		return;
	}
	if (!REQUEST_ARRAY(request, answer->topics, asked->topics.count)) {
		request_respond(request);
		return;
	}
	for (uint32_t i = 0; i < asked->topics.count; i++)
		look_up(request, &asked->topics.items[i], &answer->topics.items[i]);
	if (asked->may_create && request->kafka->options.auto_create && request->confirmed)
		create_missing(request);
	else
		finish(request);
}

static void start(struct request *request)
{
	request_confirm(request, on_confirmed);
}

const struct api metadata_api = {
	"Metadata", 3, 0, 11, 9, &asked_schema, &answer_schema, sizeof(struct metadata), start};

/* ---- DescribeCluster ---- */

enum { OF_BROKERS = 1 }; /* the type of an endpoint */

#define QUESTION(F, A, m)                                                                                              \
	F(m, INT8, with_operations, 0)                                                                                 \
	F(m, INT8, endpoints, 1, .absent = OF_BROKERS)                                                                 \
	F(m, INT8, with_fenced, 2)
SCHEMA(question, QUESTION);

#define NODE(F, A, m)                                                                                                  \
	F(m, INT32, id, 0)                                                                                             \
	F(m, STRING, host, 0)                                                                                          \
	F(m, INT32, port, 0)                                                                                           \
	F(m, STRING, rack, 0, .nullable = true)                                                                        \
	F(m, INT8, fenced, 2)
SCHEMA(node, NODE);

#define CLUSTER(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)                                                                     \
	F(m, INT8, endpoints, 1)                                                                                       \
	F(m, STRING, id, 0)                                                                                            \
	F(m, INT32, controller, 0)                                                                                     \
	A(m, node, nodes, 0)                                                                                           \
	F(m, INT32, operations, 0)
SCHEMA(description, CLUSTER);

static void describe_cluster(struct request *request)
{
	const struct question *asked = request->asked;
	struct description *description = request->answer;
	struct answer answer = {0};
	list_brokers(request, &answer);
	*description = (struct description){
		.endpoints = asked->endpoints,
		.id = answer.cluster,
		.controller = answer.controller,
		.operations = apis_operations(request, asked->with_operations, APIS_CLUSTER, NULL)};
	if (asked->endpoints != OF_BROKERS) {
		description->error = KAFKA_UNSUPPORTED_ENDPOINT_TYPE;
		description->message = "unsupported endpoint type: clog has only brokers, not separate controllers";
	} else if (REQUEST_ARRAY(request, description->nodes, answer.brokers.count)) {
		for (uint32_t i = 0; i < answer.brokers.count; i++) {
			const struct broker *broker = &answer.brokers.items[i];
			description->nodes.items[i] = (struct node){broker->id, broker->host, broker->port};
		}
	}
	request_respond(request);
}

static void start_cluster(struct request *request)
{
	request_confirm(request, describe_cluster);
}

const struct api metadata_cluster_api = {
	"DescribeCluster", 60, 0, 2, 0, &question_schema, &description_schema, sizeof(struct metadata), start_cluster};
