/* The supported requests, and ApiVersions, which lists them. They are those of Kafka 2.8, and the newer ones that
 * pinned clients send without asking. Clients infer features from the oldest versions too, so some are listed that no
 * client uses. kafka-python takes ListOffsets 7 or JoinGroup 9 for a sign that all of Kafka 3 is there. Produce is
 * advertised from version 0, because librdkafka does not compress otherwise. */
#include "net/kafka/groups/coordinator.h"

#include "net/kafka/records/records.h"

const struct api *const apis[] = {
	&produce_api, &fetch_api, &list_offsets_api, &metadata_api, &apis_versions, &producer_api,
	&login_handshake_api, &login_authenticate_api, &admin_create_topics_api, &admin_delete_topics_api,
	&admin_create_partitions_api, &admin_delete_records_api, &admin_describe_configs_api, &admin_alter_configs_api,
	&admin_revise_configs_api, &admin_reassign_api, &admin_list_reassignments_api, &metadata_cluster_api,
	&log_dirs_api, COORDINATOR_APIS, NULL,
};

const struct api *apis_find(int16_t key)
{
	const struct api *const *api = apis, *lacked = NULL;
	while (*api != NULL && (*api)->key != key)
		api++;
	for (size_t i = 0; *api == NULL && (lacked = lacking_at(i)) != NULL && lacked->key != key;)
		i++;
	return *api != NULL ? *api : lacked;
}

int32_t apis_operations(const struct request *request, bool asked, enum apis_resource resource, const char *name)
{
	/* clang-format off */
	enum { READ = 1 << 3, WRITE = 1 << 4, CREATE = 1 << 5, DELETE = 1 << 6, ALTER = 1 << 7, DESCRIBE = 1 << 8,
		DESCRIBE_CONFIGS = 1 << 10, ALTER_CONFIGS = 1 << 11, IDEMPOTENT_WRITE = 1 << 12 };
	/* clang-format on */
	static const struct {
		unsigned action;
		int32_t bits[APIS_CLUSTER + 1]; /* by resource */
	} rights[] = {{GATE_ANY, {DESCRIBE | DESCRIBE_CONFIGS, 0, DESCRIBE | DESCRIBE_CONFIGS}},
	              {GATE_SEE_READERS, {0, DESCRIBE, 0}},
	              {GATE_READERS, {0, READ | DELETE, 0}},
	              {AUTH_READ, {READ, 0, 0}},
	              {AUTH_PRODUCE, {WRITE, 0, IDEMPOTENT_WRITE}},
	              {AUTH_ADMIN, {CREATE | DELETE | ALTER | ALTER_CONFIGS, 0, CREATE}}};
	int32_t bits = 0;
	for (size_t i = 0; asked && i < sizeof rights / sizeof rights[0]; i++)
		bits |= gate_has(&request->connection->caller, rights[i].action, name) ? rights[i].bits[resource] : 0;
	return asked ? bits : INT32_MIN;
}

#define RANGE(F, A, m)                                                                                                 \
	F(m, INT16, key, 0)                                                                                            \
	F(m, INT16, oldest, 0)                                                                                         \
	F(m, INT16, newest, 0)
SCHEMA(range, RANGE);

#define VERSIONS(F, A, m)                                                                                              \
	F(m, INT16, error, 0)                                                                                          \
	A(m, range, ranges, 0)                                                                                         \
	F(m, INT32, throttle_ms, 1)
SCHEMA(versions, VERSIONS);

/* With group.protocol=consumer, librdkafka waits in silence for a broker that lists ConsumerGroupHeartbeat. So it is
 * told of that request, which is then refused. Other clients are not, since some would try it by themselves, or infer a
 * newer Kafka. The request has the client's id, and the name and version of its software. */
static bool is_librdkafka(const struct request *request)
{
	return request->version >= 3 &&
	       (request_mentions(request, "rdkafka") || request_mentions(request, "confluent-kafka"));
}

static void start(struct request *request)
{
	struct versions *answer = request->answer;
	/* A newer client learns from this answer which version to use. */
	if (request->version > apis_versions.newest) {
		request->version = 0;
		answer->error = KAFKA_UNSUPPORTED_VERSION;
	}
	const uint32_t count = sizeof apis / sizeof apis[0] - 1;
	if (REQUEST_ARRAY(request, answer->ranges, count + is_librdkafka(request)))
		for (uint32_t i = 0; i < answer->ranges.count; i++) {
			const struct api *const api = i < count ? apis[i] : apis_find(LACKING_GROUP_HEARTBEAT);
			answer->ranges.items[i] = (struct range){api->key, api->oldest,
			                                         (int16_t)(api->newest - api->unlisted)};
		}
	request_respond(request);
}

const struct api apis_versions = {"ApiVersions", 18, 0, 4, 3, NULL, &versions_schema, 0, start, .open = true};
