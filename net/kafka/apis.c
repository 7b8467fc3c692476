/* The requests that are understood, and ApiVersions, which lists them. They are those of Kafka 2.1. Clients infer features
 * from the oldest versions too, so some are listed that no client uses. */
#include "net/kafka/coordinator.h"

const struct api *const apis[] = {
	&produce_api, &fetch_api, &list_offsets_api, &metadata_api, &apis_versions, &produce_init_api,
	&login_handshake_api, &login_authenticate_api, &admin_create_topics_api, &admin_delete_topics_api,
	&admin_create_partitions_api, &admin_delete_records_api, &admin_describe_configs_api, &admin_alter_configs_api,
	&admin_revise_configs_api, COORDINATOR_APIS, NULL,
};

const struct api *apis_find(int16_t key)
{
	const struct api *const *api = apis;
	while (*api != NULL && (*api)->key != key)
		api++;
	return *api;
}

/* Version 3 is the only message here with tagged fields. Their count is always 0. */
#define RANGE(F, A, m)                                                                                                 \
	F(m, INT16, key, 0)                                                                                            \
	F(m, INT16, oldest, 0)                                                                                         \
	F(m, INT16, newest, 0)                                                                                         \
	F(m, INT8, tags, 3)
SCHEMA(range, RANGE);

#define VERSIONS(F, A, m)                                                                                              \
	F(m, INT16, error, 0)                                                                                          \
	A(m, range, ranges, 0, .compact = 3)                                                                           \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	F(m, INT8, tags, 3)
SCHEMA(versions, VERSIONS);

static void start(struct request *request)
{
	struct versions *answer = request->answer;
	/* A newer client learns from this which version to ask with. */
	if (request->version > apis_versions.newest) {
		request->version = 0;
		answer->error = KAFKA_UNSUPPORTED_VERSION;
	}
	if (REQUEST_ARRAY(request, answer->ranges, sizeof apis / sizeof apis[0] - 1))
		for (uint32_t i = 0; i < answer->ranges.count; i++)
			answer->ranges.items[i] = (struct range){apis[i]->key, apis[i]->oldest, apis[i]->newest};
	request_reply(request);
}

const struct api apis_versions = {"ApiVersions", 18, 0, 3, NULL, &versions_schema, 0, start, .open = true};
