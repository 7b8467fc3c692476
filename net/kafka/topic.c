/* Topics (service/topics/topics.h) as Kafka's clients see them, and their creation. */
#include "net/kafka/private.h"

#include "base/chain/chain.h"

#include <errno.h>
#include <string.h>

void topic_hide(struct kafka *kafka, struct topic_hiding *hiding, const char *topic)
{
	hiding->topic = topic;
	CHAIN_JOIN(kafka->hidden, hiding, next, place);
}

void topic_reveal(struct topic_hiding *hiding)
{
	CHAIN_LEAVE(hiding, next, place);
}

bool topic_is_hidden(const struct kafka *kafka, const char *topic)
{
	const struct topic_hiding *hiding = kafka->hidden;
	while (hiding != NULL && strcmp(hiding->topic, topic) != 0)
		hiding = hiding->next;
	return hiding != NULL;
}

int topic_find(const struct kafka *kafka, const char *topic, int32_t partition, struct service_log *log)
{
	return topic_is_hidden(kafka, topic) ? -ENOENT : service_partition(kafka->service, topic, partition, log);
}

uint32_t topic_partitions(const struct kafka *kafka, const char *topic)
{
	return topic_is_hidden(kafka, topic) ? 0 : service_topic_partitions(kafka->service, topic);
}

bool topic_is_internal(const char *topic)
{
	static const char *const names[] = {"__consumer_offsets", "__transaction_state", "__share_group_state",
	                                    "__cluster_metadata", "__remote_log_metadata"};
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strcmp(topic, names[i]) == 0)
			return true;
	return false;
}

int16_t topic_check(struct request *request, unsigned action, const char *topic)
{
	if (service_topic_flaw(topic) != NULL)
		return KAFKA_INVALID_TOPIC;
	const int rc = gate_check(&request->connection->caller, action, topic);
	if (rc != 0)
		request_check_token(request);
	return codes_of(rc);
}

/* ---- Ids ----
 *
 * An id consists of a fixed word, the cluster's id, and the id of the first partition's log. A cluster never reuses a
 * log's id. A restored or recovered one may, but it has a new id itself. Clients keep ids across upgrades, so this must
 * not change. */

#define ID_WORD 0x636c6f67 /* "clog", so no id begins with a dash in base64, which tools would parse as an option */
enum { ID_CLUSTER_AT = 4, ID_LOG_AT = 12, ID_LOG_SIZE = 4 };

struct schema_uuid topic_id_from(uint64_t cluster, uint32_t log)
{
	struct schema_uuid id = {0};
	if (cluster == 0)
		return id;
	schema_store(id.bytes, ID_CLUSTER_AT, ID_WORD);
	schema_store(id.bytes + ID_CLUSTER_AT, sizeof cluster, (int64_t)cluster);
	schema_store(id.bytes + ID_LOG_AT, ID_LOG_SIZE, log);
	return id;
}

struct schema_uuid topic_id(const struct kafka *kafka, const char *topic)
{
	struct service_state state;
	struct service_log log;
	if (service_partition(kafka->service, topic, 0, &log) != 0)
		return (struct schema_uuid){0};
	service_state(kafka->service, &state);
	return topic_id_from(state.cluster, log.id);
}

bool topic_id_is_none(const struct schema_uuid *id)
{
	return memcmp(id, &(struct schema_uuid){0}, sizeof *id) == 0;
}

int16_t topic_find_by_id(struct request *request, const struct schema_uuid *id, const char **topic)
{
	const struct kafka *kafka = request->kafka;
	struct service_log log;
	if (topic_id_is_none(id) ||
	    service_log(kafka->service, (uint32_t)schema_load(id->bytes + ID_LOG_AT, ID_LOG_SIZE), &log) != 0 ||
	    service_topic_flaw(log.name) != NULL || topic_is_hidden(kafka, log.name) ||
	    memcmp(topic_id(kafka, log.name).bytes, id->bytes, sizeof id->bytes) != 0)
		return request->confirmed ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_NOT_LEADER_OR_FOLLOWER;
	const int16_t code = topic_check(request, GATE_ANY, log.name);
	if (code != KAFKA_OK)
		return code;
	*topic = request_copy(request, log.name);
	return *topic != NULL ? KAFKA_OK : KAFKA_UNKNOWN_SERVER_ERROR;
}

/* ---- Creating ---- */

struct topic_creation {
	const char *topic;
	uint32_t partition; /* the partition that is being created */
	request_cb then;
	char name[SERVICE_LOG_NAME_SIZE];
};

static void on_created(struct request *request);

static int create_next(struct request *request)
{
	struct topic_creation *creation = request->creation;
	service_partition_name(creation->topic, (int32_t)--creation->partition, creation->name);
	request->command = (struct service_command){.kind = SERVICE_CREATE_LOG, .name = creation->name};
	return request_command(request, on_created);
}

/* Continues after each command. A higher partition may already exist, from an interrupted attempt or because another
 * client is creating the same topic. */
static void on_created(struct request *request)
{
	const struct topic_creation *creation = request->creation;
	const int status = request->command.status;
	const struct service_retention retention = request->kafka->options.retention;
	if (status == 0 && request->command.kind == SERVICE_CREATE_LOG &&
	    service_retention_differs(&retention, 0, &(struct service_log){0})) {
		request->command = (struct service_command){
			.kind = SERVICE_RETAIN, .log = (uint32_t)request->command.id, .retain = retention};
		if (request_command(request, on_created) != SERVICE_PENDING)
			creation->then(request);
	} else if (creation->partition == 0 || (status != 0 && status != -EEXIST) ||
	           create_next(request) != SERVICE_PENDING) {
		creation->then(request);
	}
}

int topic_may_create(struct request *request, const char *topic, uint32_t first, uint32_t count, bool compact)
{
	struct service_state state;
	struct service_log log;
	uint32_t needed = 0;
	/* Check the limit first, or a failed creation would leave partitions behind. A compacted log counts twice. */
	for (uint32_t i = first; i < count; i++)
		needed += topic_find(request->kafka, topic, (int32_t)i, &log) != 0 ? 1U + compact : 0;
	service_state(request->kafka->service, &state);
	const int rc = topic_is_hidden(request->kafka, topic) ? -EAGAIN : needed > state.log_room ? -EMLINK : 0;
	request->command = (struct service_command){.kind = SERVICE_CREATE_LOG, .name = topic, .status = rc};
	request->denied = false;
	return rc;
}

int topic_create(struct request *request, const char *topic, uint32_t count, request_cb then)
{
	const int rc = topic_may_create(request, topic, 0, count, false);
	if (rc != 0)
		return rc;
	if (request->creation == NULL)
		request->creation = request_allocate(request, sizeof *request->creation);
	if (request->creation == NULL)
		return request->command.status = -ENOMEM;
	*request->creation = (struct topic_creation){topic, count, then};
	return create_next(request);
}
