/* DescribeConfigs. Each partition's log has its own settings. Where they differ, a tool must not take a setting for
 * made while a partition lacks it. So it sees the highest limits, and a flag only if all partitions have it. */
#include "net/kafka/admin.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define NUMBER_SIZE 24u
#define ENTRIES_MAX 10u /* that are shown of a topic or a broker */
enum { FROM_TOPIC = 1, FROM_BROKER = 4, FROM_DEFAULT = 5 }; /* sources of values */
enum { IS_BOOLEAN = 1, IS_STRING = 2, IS_LONG = 5 };        /* their types */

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
	return value[strspn(value, "-0123456789")] == '\0' ? IS_LONG : IS_STRING;
}

/* Adds an entry, if it was asked for. No names ask for all. */
static void show(const struct subject *asked, struct description *result, struct entry entry)
{
	bool wanted = asked->names.count == 0;
	for (uint32_t i = 0; !wanted && i < asked->names.count; i++)
		wanted = strcmp(asked->names.items[i].value, entry.name) == 0;
	entry.is_default = (int8_t)(entry.source == FROM_DEFAULT);
	assert(result->entries.count < ENTRIES_MAX);
	if (!wanted || entry.value == NULL)
		return;
	entry.type = type_of(entry.value);
	result->entries.items[result->entries.count++] = entry;
}

static const char *number_text(struct request *request, uint64_t number)
{
	char text[NUMBER_SIZE];
	snprintf(text, sizeof text, "%" PRIu64, number < INT64_MAX ? number : INT64_MAX);
	return request_copy(request, text);
}

/* 0 is no limit. */
static const char *limit_text(struct request *request, uint64_t limit, uint64_t unit)
{
	return limit == 0 ? "-1" : number_text(request, limit / unit + (limit % unit != 0));
}

static struct entry changeable(const char *name, const char *value, bool is_default)
{
	return (struct entry){name, value, .source = is_default ? FROM_DEFAULT : FROM_TOPIC};
}

static struct entry fixed(const char *name, const char *value)
{
	return (struct entry){name, value, true, .source = FROM_DEFAULT};
}

/* ---- Topics ---- */

/* The partitions of a topic together. */
struct summary {
	struct service_topic topic; /* with the retention that applies to current values */
	unsigned policy;
	uint64_t lag_ns;
	bool append_time;
};
#define NO_PARTITIONS ((struct summary){.policy = POLICY_COMPACT, .lag_ns = UINT64_MAX, .append_time = true})

static void add_partition(struct summary *sum, struct service_log *log)
{
	const unsigned policy = admin_cleanup_of(log).policy;
	sum->policy = (sum->policy & policy & POLICY_COMPACT) | ((sum->policy | policy) & POLICY_DELETE);
	sum->lag_ns = MIN(sum->lag_ns, admin_cleanup_lag_ns(log));
	sum->append_time = sum->append_time && log->append_time;
	if (policy == POLICY_COMPACT)
		log->retain_bytes = log->retain_ns = 0;
	service_topic_add(&sum->topic, log);
}

static void show_summary(struct request *request, const struct subject *asked, struct description *result,
                         const struct summary *sum)
{
	static const char *const policies[] = ADMIN_POLICIES;
	const struct service_retention limits = sum->topic.retention;
	const bool compact = (sum->policy & POLICY_COMPACT) != 0;
	show(asked, result,
	     changeable("retention.ms", limit_text(request, limits.time_ns, ADMIN_MS_NS), limits.time_ns == 0));
	show(asked, result, changeable("retention.bytes", limit_text(request, limits.bytes, 1), limits.bytes == 0));
	if (sum->topic.mixed || sum->topic.mixed_flags)
		show(asked, result, fixed("clog.retention.mixed", "true"));
	show(asked, result, changeable("cleanup.policy", policies[sum->policy], !compact));
	if (compact) {
		show(asked, result,
		     changeable("min.compaction.lag.ms", number_text(request, sum->lag_ns / ADMIN_MS_NS),
		                sum->lag_ns == ADMIN_LAG_NS));
		show(asked, result, fixed("delete.retention.ms", number_text(request, ADMIN_TOMBSTONE_MS)));
	}
	show(asked, result,
	     changeable("message.timestamp.type", sum->append_time ? ADMIN_APPEND_TIME : ADMIN_CREATE_TIME,
	                !sum->append_time));
	show(asked, result, fixed("compression.type", "uncompressed"));
	show(asked, result, fixed("max.message.bytes", number_text(request, SERVICE_RECORD_SIZE_MAX)));
	show(asked, result, fixed("min.insync.replicas", number_text(request, admin_voters(request) / 2 + 1)));
}

static void describe_topic(struct request *request, const struct subject *asked, struct description *result)
{
	struct summary sum = NO_PARTITIONS;
	struct service_log log;
	if (!admin_begin(request, GATE_ANY, true) || !admin_find(request, 0, &log))
		return;
	while (service_partition(request->kafka->service, asked->name, (int32_t)sum.topic.partitions, &log) == 0)
		add_partition(&sum, &log);
	show_summary(request, asked, result, &sum);
}

struct entry *admin_describe_new(struct request *request, const struct admin_cleanup *cleanup, uint32_t *count)
{
	struct description result = {.entries.items = request_allocate(request, ENTRIES_MAX * sizeof(struct entry))};
	struct summary sum = NO_PARTITIONS;
	add_partition(&sum, &(struct service_log){.compact = (cleanup->policy & POLICY_COMPACT) != 0,
	                                          .expire_keys = cleanup->policy == POLICY_BOTH,
	                                          .append_time = cleanup->append_time,
	                                          .retain_bytes = cleanup->retention.bytes,
	                                          .retain_ns = cleanup->retention.time_ns});
	if (result.entries.items != NULL)
		show_summary(request, &(struct subject){0}, &result, &sum);
	*count = result.entries.count;
	return result.entries.items;
}

/* ---- Brokers, and the request ---- */

static void describe_broker(struct request *request, const struct subject *asked, struct description *result)
{
	const struct kafka_options *options = &request->kafka->options;
	struct gate_caller *caller = &request->connection->caller;
	if (gate_check(caller, GATE_ANY, NULL) != 0) {
		admin_refuse(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, request_copy(request, caller->refusal));
		return;
	}
	const char *const values[][2] = {
		{"num.partitions", number_text(request, options->partitions)},
		{"auto.create.topics.enable", options->auto_create ? "true" : "false"},
		{"message.max.bytes", number_text(request, SERVICE_RECORD_SIZE_MAX)},
		{"log.cleanup.policy", "delete"},
		{"log.retention.ms", limit_text(request, options->retention.time_ns, ADMIN_MS_NS)},
		{"log.retention.bytes", limit_text(request, options->retention.bytes, 1)}};
	for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
		show(asked, result, (struct entry){values[i][0], values[i][1], true, .source = FROM_BROKER});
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
	result->entries.items = request_allocate(request, ENTRIES_MAX * sizeof *result->entries.items);
	if (result->entries.items != NULL)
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
