/* DescribeConfigs. A topic shows its stored configs. Other settings are derived from its logs. */
#include "net/kafka/admin/admin.h"

#include "net/kafka/groups/group.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NUMBER_SIZE 24u
#define HOUR_NS UINT64_C(3600000000000)
enum { IS_BOOLEAN = 1, IS_STRING = 2, IS_LONG = 5 }; /* types of values */

#define SUBJECT(F, A, m)                                                                                               \
	F(m, INT8, type, 0)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	A(m, one_string, names, 0, .nullable = true)
SCHEMA(subject, SUBJECT);

#define QUESTION(F, A, m)                                                                                              \
	A(m, subject, subjects, 0)                                                                                     \
	F(m, INT8, with_synonyms, 1)                                                                                   \
	F(m, INT8, with_documentation, 3)
SCHEMA(question, QUESTION);

#define DESCRIPTION(F, A, m)                                                                                           \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)                                                                     \
	F(m, INT8, type, 0)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	A(m, entry, entries, 0)
SCHEMA(description, DESCRIPTION);

#define DESCRIBED(F, A, m)                                                                                             \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	A(m, description, subjects, 0)
SCHEMA(described, DESCRIBED);

unsigned admin_voters(const struct request *request)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(request->kafka->service, members, SERVICE_MEMBERS_MAX);
	unsigned voters = 0;
	for (size_t i = 0; i < count; i++)
		voters += members[i].role == SERVICE_VOTER;
	return voters;
}

static int8_t type_of(const char *value)
{
	if (strcmp(value, "true") == 0 || strcmp(value, "false") == 0)
		return IS_BOOLEAN;
	return value[0] != '\0' && value[strspn(value, "-0123456789")] == '\0' ? IS_LONG : IS_STRING;
}

/* Whether the request asks for this setting. An empty list of names asks for all. */
static bool is_wanted(const struct subject *asked, const char *name)
{
	bool wanted = asked->names.count == 0;
	for (uint32_t i = 0; !wanted && i < asked->names.count; i++)
		wanted = strcmp(asked->names.items[i].value, name) == 0;
	return wanted;
}

/* Copies into the result the entries that have a value and were asked for. */
static void show(struct request *request, const struct subject *asked, struct description *result,
                 struct entry *entries, size_t count)
{
	size_t shown = 0;
	for (size_t i = 0; i < count; i++) {
		if (entries[i].value == NULL || !is_wanted(asked, entries[i].name))
			continue;
		entries[i].type = type_of(entries[i].value);
		entries[shown++] = entries[i];
	}
	if (REQUEST_ARRAY(request, result->entries, shown))
		memcpy(result->entries.items, entries, shown * sizeof *entries);
	else
		result->entries.count = 0;
}

static const char *number_text(struct request *request, uint64_t number)
{
	char text[NUMBER_SIZE];
	snprintf(text, sizeof text, "%" PRIu64, number < INT64_MAX ? number : INT64_MAX);
	return request_copy(request, text);
}

/* Formats a limit in the given unit, rounded up. 0 means no limit, which Kafka writes as -1. */
static const char *limit_text(struct request *request, uint64_t limit, uint64_t unit)
{
	return limit == 0 ? "-1" : number_text(request, limit / unit + (limit % unit != 0));
}

/* ---- Topics ---- */

static struct entry valued(const char *value, bool is_default)
{
	return (struct entry){.value = value, .source = is_default ? ADMIN_FROM_DEFAULT : ADMIN_FROM_TOPIC};
}

/* A limit that differs from the broker's default shows as the topic's own. So does an equal one while the cluster
 * cannot store configs, because a client may have set it. */
static struct entry describe_limit(struct request *request, const struct service_configs_view *view, bool time)
{
	const struct service_retention *const own = &view->topic.retention, *const usual =
										    &request->kafka->options.retention;
	const uint64_t limit = time ? own->time_ns : own->bytes;
	const bool is_usual = limit == (time ? usual->time_ns : usual->bytes);
	struct entry entry = valued(limit_text(request, limit, time ? SERVICE_MS_NS : 1),
	                            limit == 0 && (is_usual || (view->policy & SERVICE_POLICY_DELETE) == 0));
	if (limit != 0 && is_usual && admin_stores_configs(request))
		entry.source = ADMIN_FROM_BROKER;
	return entry;
}

static struct entry describe_unstored(struct request *request, const struct service_configs_view *view,
                                      enum service_config config)
{
	static const char *const policies[] = {
		"", [SERVICE_POLICY_DELETE] = "delete", [SERVICE_POLICY_COMPACT] = "compact",
		[SERVICE_POLICY_BOTH] = "compact,delete"};
	const bool compact = (view->policy & SERVICE_POLICY_COMPACT) != 0;
	switch (config) {
	case SERVICE_CONFIG_RETENTION_MS:
	case SERVICE_CONFIG_RETENTION_BYTES:
		return describe_limit(request, view, config == SERVICE_CONFIG_RETENTION_MS);
	case SERVICE_CONFIG_POLICY:
		return valued(policies[view->policy], !compact);
	case SERVICE_CONFIG_LAG_MS:
		return valued(compact ? number_text(request, view->lag_ns / SERVICE_MS_NS) : NULL,
		              view->lag_ns == SERVICE_LAG_NS);
	case SERVICE_CONFIG_TOMBSTONE_MS:
		return valued(compact ? number_text(request, SERVICE_TOMBSTONE_NS / SERVICE_MS_NS) : NULL, true);
	case SERVICE_CONFIG_TIME_TYPE:
		return valued(view->append_time ? SERVICE_APPEND_TIME_WORD : SERVICE_CREATE_TIME_WORD,
		              !view->append_time);
	case SERVICE_CONFIG_COMPRESSION:
		return valued("uncompressed", true);
	case SERVICE_CONFIG_MESSAGE_SIZE:
		return valued(number_text(request, SERVICE_RECORD_SIZE_MAX), true);
	case SERVICE_CONFIG_INSYNC_REPLICAS:
		return valued(number_text(request, admin_voters(request) / 2 + 1), true);
	default:
		return valued(NULL, true);
	}
}

struct entry admin_describe_one(struct request *request, const struct service_configs_view *view,
                                enum service_config config)
{
	const char *const own = view->own.values[config];
	struct entry entry = own != NULL ? valued(request_copy(request, own), false)
	                                 : describe_unstored(request, view, config);
	entry.name = service_config_name(config);
	return entry;
}

static const char *document(struct request *request, const char *no_effect)
{
	char text[SERVICE_REASON_SIZE];
	if (no_effect == NULL)
		return NULL;
	snprintf(text, sizeof text, "Has no effect in clog: %s.", no_effect);
	return request_copy(request, text);
}

static void show_view(struct request *request, const struct subject *asked, struct description *result,
                      const struct service_configs_view *view, bool documented)
{
	const bool mixed = view->topic.mixed || view->topic.mixed_flags;
	struct entry entries[SERVICE_CONFIGS + 1] = {[SERVICE_CONFIGS] = {"clog.retention.mixed", mixed ? "true" : NULL,
	                                                                  true, .source = ADMIN_FROM_DEFAULT}};
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++) {
		entries[config] = admin_describe_one(request, view, config);
		if (documented && entries[config].value != NULL)
			entries[config].documentation = document(request,
			                                         service_config_no_effect(config, view->policy));
	}
	show(request, asked, result, entries, SERVICE_CONFIGS + 1);
}

static void describe_topic(struct request *request, const struct subject *asked, struct description *result)
{
	struct service_configs_view view;
	struct service_log log;
	if (!admin_begin(request, GATE_ANY, true) || !admin_find(request, 0, &log))
		return;
	service_configs_view(request->kafka->service, asked->name, &view);
	show_view(request, asked, result, &view, ((const struct question *)request->asked)->with_documentation != 0);
	/* Version 0 has no sources: every value that is not the topic's own counts as a default. */
	for (uint32_t i = 0; i < result->entries.count; i++)
		result->entries.items[i].is_default = (int8_t)(result->entries.items[i].source != ADMIN_FROM_TOPIC);
}

struct entry *admin_describe_new(struct request *request, const struct admin_cleanup *cleanup, uint32_t *count)
{
	const struct service_log log = {.compact = (cleanup->policy & SERVICE_POLICY_COMPACT) != 0,
	                                .expire_keys = cleanup->policy == SERVICE_POLICY_BOTH,
	                                .append_time = cleanup->append_time,
	                                .retain_bytes = cleanup->retention.bytes,
	                                .retain_ns = cleanup->retention.time_ns,
	                                .configs = admin_text_to_store(request)};
	struct description result = {0};
	struct service_configs_view view;
	service_configs_preview(&log, &view);
	show_view(request, &(struct subject){0}, &result, &view, false);
	*count = result.entries.count;
	return result.entries.items;
}

/* ---- Brokers, and the request ---- */

static void describe_broker(struct request *request, const struct subject *asked, struct description *result)
{
	const struct kafka_options *options = &request->kafka->options;
	struct gate_caller *caller = &request->connection->caller;
	const unsigned voters = admin_voters(request);
	if (gate_check(caller, GATE_ANY, NULL) != 0) {
		admin_refuse(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, request_copy(request, caller->refusal));
		return;
	}
	struct entry entries[] = {
		{"num.partitions", number_text(request, options->partitions)},
		{"auto.create.topics.enable", options->auto_create ? "true" : "false"},
		{"message.max.bytes", number_text(request, SERVICE_RECORD_SIZE_MAX)},
		{"log.cleanup.policy", "delete"},
		{"log.retention.ms", limit_text(request, options->retention.time_ns, SERVICE_MS_NS)},
		{"log.retention.bytes", limit_text(request, options->retention.bytes, 1)},
		{"log.retention.hours", limit_text(request, options->retention.time_ns, HOUR_NS)},
		{"log.message.timestamp.type", SERVICE_CREATE_TIME_WORD},
		{"log.cleaner.enable", "true"},
		{"log.cleaner.delete.retention.ms", number_text(request, SERVICE_TOMBSTONE_NS / SERVICE_MS_NS)},
		{"log.cleaner.min.compaction.lag.ms", number_text(request, SERVICE_LAG_NS / SERVICE_MS_NS)},
		{"compression.type", "uncompressed"},
		{"default.replication.factor", number_text(request, voters)},
		{"offsets.topic.replication.factor", number_text(request, voters)},
		{"min.insync.replicas", number_text(request, voters / 2 + 1)},
		{"unclean.leader.election.enable", "false"},
		{"delete.topic.enable", "true"},
		{"group.min.session.timeout.ms", number_text(request, GROUP_SESSION_MIN_MS)},
		{"group.max.session.timeout.ms", number_text(request, GROUP_SESSION_MAX_MS)}};
	for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++) {
		entries[i].read_only = true;
		entries[i].source = ADMIN_FROM_BROKER;
	}
	show(request, asked, result, entries, sizeof entries / sizeof entries[0]);
}

static int step_description(struct request *request)
{
	struct admin *admin = request->state;
	const struct subject *asked = &((const struct question *)request->asked)->subjects.items[admin->item];
	struct description *result = &((struct described *)request->answer)->subjects.items[admin->item];
	*result = (struct description){.type = asked->type, .name = asked->name};
	admin->now = (struct admin_item){.name = asked->name, .error = &result->error, .message = &result->message};
	if (asked->type != ADMIN_OF_TOPIC && asked->type != ADMIN_OF_BROKER)
		return admin_refuse(request, KAFKA_INVALID_REQUEST, "only topics and brokers have settings");
	(asked->type == ADMIN_OF_TOPIC ? describe_topic : describe_broker)(request, asked, result);
	return SERVICE_DONE;
}

static void start_question(struct request *request)
{
	struct described *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->subjects, ((const struct question *)request->asked)->subjects.count);
	admin_run(request, answer->subjects.count, step_description, KAFKA_REQUEST_TIMED_OUT);
}

const struct api admin_describe_configs_api = {
	"DescribeConfigs", 32, 0, 4, 4, &question_schema, &described_schema, sizeof(struct admin), start_question};
