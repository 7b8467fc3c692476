/* A topic's settings. Only the retention can be changed; each partition's log has its own, and the first one's is shown. */
#include "net/kafka/admin.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MS_NS 1000000u
#define SENTENCE_SIZE 160u
#define NUMBER_SIZE 24u
#define RECORD_SIZE "1044480"
static_assert(SERVICE_RECORD_SIZE_MAX == 1044480, "RECORD_SIZE says so");
enum { OF_TOPIC = 2, OF_BROKER = 4 };                       /* types of resources */
enum { FROM_TOPIC = 1, FROM_BROKER = 4, FROM_DEFAULT = 5 }; /* sources of values */

#define SUBJECT(F, A, m)                                                                                               \
	F(m, INT8, type, 0)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	A(m, one_string, names, 0, .nullable = true)
SCHEMA(subject, SUBJECT);

#define QUESTION(F, A, m)                                                                                              \
	A(m, subject, subjects, 0)                                                                                     \
	F(m, INT8, with_synonyms, 1)
SCHEMA(question, QUESTION);

#define ENTRY(F, A, m)                                                                                                 \
	F(m, STRING, name, 0)                                                                                          \
	F(m, STRING, value, 0, .nullable = true)                                                                       \
	F(m, INT8, read_only, 0)                                                                                       \
	F(m, INT8, is_default, 0, .before = 1)                                                                         \
	F(m, INT8, source, 1)                                                                                          \
	F(m, INT8, sensitive, 0)                                                                                       \
	F(m, INT32, synonym_count, 1) /* of an array that is always empty */
SCHEMA(entry, ENTRY);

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

#define REPLACEMENT(F, A, m)                                                                                           \
	F(m, INT8, type, 0)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	A(m, setting, settings, 0)
SCHEMA(replacement, REPLACEMENT);

#define REPLACEMENTS(F, A, m)                                                                                          \
	A(m, replacement, subjects, 0)                                                                                 \
	F(m, INT8, only_check, 0)
SCHEMA(replacements, REPLACEMENTS);

#define EDIT(F, A, m)                                                                                                  \
	F(m, STRING, name, 0)                                                                                          \
	F(m, INT8, operation, 0)                                                                                       \
	F(m, STRING, value, 0, .nullable = true)
SCHEMA(edit, EDIT);

#define REVISION(F, A, m)                                                                                              \
	F(m, INT8, type, 0)                                                                                            \
	F(m, STRING, name, 0)                                                                                          \
	A(m, edit, edits, 0)
SCHEMA(revision, REVISION);

#define REVISIONS(F, A, m)                                                                                             \
	A(m, revision, subjects, 0)                                                                                    \
	F(m, INT8, only_check, 0)
SCHEMA(revisions, REVISIONS);

#define OUTCOME(F, A, m)                                                                                               \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)                                                                     \
	F(m, INT8, type, 0)                                                                                            \
	F(m, STRING, name, 0)
SCHEMA(outcome, OUTCOME);

#define ALTERED(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	A(m, outcome, subjects, 0)
SCHEMA(altered, ALTERED);

/* The settings of Kafka's topics besides the retention. */
static const struct {
	const char *name;
	const char *value;   /* what clog does; NULL: it is not shown */
	const char *refusal; /* of any other value; NULL: that only tunes Kafka, and is ignored */
} others[] = {
	{"cleanup.policy", "delete", "clog does not compact topics: cleanup.policy can only be delete"},
	{"message.timestamp.type", "CreateTime",
         "records keep their producer's time: message.timestamp.type can only be CreateTime"},
	{"compression.type", "uncompressed"},
	{"max.message.bytes", RECORD_SIZE},
	{"delete.retention.ms"},
	{"file.delete.delay.ms"},
	{"flush.messages"},
	{"flush.ms"},
	{"follower.replication.throttled.replicas"},
	{"index.interval.bytes"},
	{"leader.replication.throttled.replicas"},
	{"max.compaction.lag.ms"},
	{"message.downconversion.enable"},
	{"message.format.version"},
	{"message.timestamp.after.max.ms"},
	{"message.timestamp.before.max.ms"},
	{"message.timestamp.difference.max.ms"},
	{"min.cleanable.dirty.ratio"},
	{"min.compaction.lag.ms"},
	{"min.insync.replicas"},
	{"preallocate"},
	{"segment.bytes"},
	{"segment.index.bytes"},
	{"segment.jitter.ms"},
	{"segment.ms"},
	{"unclean.leader.election.enable"},
};
#define OTHER_COUNT (sizeof others / sizeof others[0])
#define ENTRIES_MAX 6u /* that are shown of a topic or a broker */

/* ---- Changing ---- */

static bool refuse_setting(struct request *request, const char *name, const char *flaw)
{
	char sentence[SENTENCE_SIZE];
	snprintf(sentence, sizeof sentence, "%.64s %s", name, flaw);
	admin_refuse(request, KAFKA_INVALID_CONFIG, request_copy(request, sentence));
	return false;
}

/* Kafka's -1, no limit, is 0 in clog; so its 0 becomes 1. NULL is the default. A limit that overflows is none. */
static bool read_limit(const char *text, uint64_t unit, uint64_t *limit)
{
	char *end = NULL;
	errno = 0;
	const long long number = text != NULL ? strtoll(text, &end, 10) : -1;
	if (number < 0 || __builtin_mul_overflow(number > 0 ? number : 1, unit, limit))
		*limit = 0;
	return text == NULL || (errno == 0 && end != text && *end == '\0' && number >= -1);
}

bool admin_take_setting(struct request *request, const char *name, int operation, const char *value)
{
	struct admin_retention *retention = &((struct admin *)request->state)->now.retention;
	const bool time = strcmp(name, "retention.ms") == 0, bytes = strcmp(name, "retention.bytes") == 0;
	if (operation < ADMIN_SET || operation > (time || bytes ? ADMIN_DELETE : ADMIN_APPEND))
		return refuse_setting(request, name, "can only be set or deleted");
	if (operation == ADMIN_DELETE)
		value = NULL;
	retention->time_named |= time;
	retention->bytes_named |= bytes;
	if (time || bytes)
		return read_limit(value, time ? MS_NS : 1, time ? &retention->time_ns : &retention->bytes) ||
		       refuse_setting(request, name, "is a whole number, or -1 for no limit");
	for (size_t i = 0; i < OTHER_COUNT; i++) {
		if (strcmp(name, others[i].name) != 0)
			continue;
		if (others[i].refusal == NULL || value == NULL || strcmp(value, others[i].value) == 0)
			return true;
		admin_refuse(request, KAFKA_INVALID_CONFIG, others[i].refusal);
		return false;
	}
	return refuse_setting(request, name,
	                      "is not known to clog, whose topics have retention.ms and retention.bytes");
}

int admin_retain(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_log log;
	while (now->partition < now->partition_count && admin_find(request, (int32_t)now->partition++, &log)) {
		const uint64_t bytes = now->retention.bytes_named ? now->retention.bytes : log.retain_bytes;
		const uint64_t time_ns = now->retention.time_named ? now->retention.time_ns : log.retain_ns;
		if (bytes != log.retain_bytes || time_ns != log.retain_ns)
			return admin_command(request, (struct service_command){.kind = SERVICE_RETAIN,
			                                                       .log = log.id,
			                                                       .bytes = bytes,
			                                                       .time_ns = time_ns});
	}
	return SERVICE_DONE;
}

/* False: the item has failed. */
static bool begin_change(struct request *request, int8_t type, const char *name)
{
	struct admin *admin = request->state;
	struct outcome *result = &((struct altered *)request->answer)->subjects.items[admin->item];
	struct service_log log;
	*result = (struct outcome){.type = type, .name = name};
	admin->now = (struct admin_item){.name = name, .error = &result->error, .message = &result->message};
	if (type != OF_TOPIC) {
		admin_refuse(request, KAFKA_INVALID_CONFIG,
		             "only topics have settings that can be changed; a broker's are options of clogd");
		return false;
	}
	if (!admin_begin(request, AUTH_ADMIN, true) || !admin_find(request, 0, &log))
		return false;
	admin->now.partition_count = topic_partitions(request->kafka, name);
	return true;
}

/* What the request does not name goes back to its default. */
static int step_replacement(struct request *request)
{
	struct admin *admin = request->state;
	const struct replacements *asked = request->asked;
	const struct replacement *subject = &asked->subjects.items[admin->item];
	if (admin->now.commands > 0)
		return admin_retain(request);
	bool valid = begin_change(request, subject->type, subject->name);
	admin->now.retention = (struct admin_retention){.bytes_named = true, .time_named = true};
	for (uint32_t i = 0; valid && i < subject->settings.count; i++)
		valid = admin_take_setting(request, subject->settings.items[i].name, ADMIN_SET,
		                           subject->settings.items[i].value);
	return valid && !asked->only_check ? admin_retain(request) : SERVICE_DONE;
}

static int step_revision(struct request *request)
{
	const struct admin *admin = request->state;
	const struct revisions *asked = request->asked;
	const struct revision *subject = &asked->subjects.items[admin->item];
	if (admin->now.commands > 0)
		return admin_retain(request);
	bool valid = begin_change(request, subject->type, subject->name);
	for (uint32_t i = 0; valid && i < subject->edits.count; i++) {
		const struct edit *edit = &subject->edits.items[i];
		valid = admin_take_setting(request, edit->name, edit->operation, edit->value);
	}
	return valid && !asked->only_check ? admin_retain(request) : SERVICE_DONE;
}

static void start_replacements(struct request *request)
{
	struct altered *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->subjects, ((const struct replacements *)request->asked)->subjects.count);
	admin_run(request, answer->subjects.count, step_replacement, KAFKA_REQUEST_TIMED_OUT);
}

static void start_revisions(struct request *request)
{
	struct altered *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->subjects, ((const struct revisions *)request->asked)->subjects.count);
	admin_run(request, answer->subjects.count, step_revision, KAFKA_REQUEST_TIMED_OUT);
}

/* ---- Describing ---- */

/* Adds an entry, if it was asked for. No names ask for all. */
static void show(const struct subject *asked, struct description *result, struct entry entry)
{
	bool wanted = asked->names.count == 0;
	for (uint32_t i = 0; !wanted && i < asked->names.count; i++)
		wanted = strcmp(asked->names.items[i].value, entry.name) == 0;
	entry.is_default = (int8_t)(entry.source == FROM_DEFAULT);
	assert(result->entries.count < ENTRIES_MAX);
	if (wanted)
		result->entries.items[result->entries.count++] = entry;
}

/* 0 is no limit. */
static struct entry limit_entry(struct request *request, const char *name, uint64_t limit)
{
	char text[NUMBER_SIZE];
	if (limit == 0)
		return (struct entry){name, "-1", .source = FROM_DEFAULT};
	snprintf(text, sizeof text, "%" PRIu64, limit < INT64_MAX ? limit : INT64_MAX);
	return (struct entry){name, request_copy(request, text), .source = FROM_TOPIC};
}

static void describe_topic(struct request *request, const struct subject *asked, struct description *result)
{
	struct service_log log;
	if (!admin_begin(request, GATE_ANY, true) || !admin_find(request, 0, &log))
		return;
	show(asked, result, limit_entry(request, "retention.ms", log.retain_ns / MS_NS + (log.retain_ns % MS_NS != 0)));
	show(asked, result, limit_entry(request, "retention.bytes", log.retain_bytes));
	for (size_t i = 0; i < OTHER_COUNT; i++)
		if (others[i].value != NULL)
			show(asked, result,
			     (struct entry){others[i].name, others[i].value, true, .source = FROM_DEFAULT});
}

static void describe_broker(struct request *request, const struct subject *asked, struct description *result)
{
	const struct kafka_options *options = &request->kafka->options;
	struct gate_caller *caller = &request->connection->caller;
	if (gate_check(caller, GATE_ANY, NULL) != 0) {
		admin_refuse(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, request_copy(request, caller->refusal));
		return;
	}
	const char *const values[ENTRIES_MAX][2] = {
		{"num.partitions", limit_entry(request, "", options->partitions).value},
		{"auto.create.topics.enable", options->auto_create ? "true" : "false"},
		{"message.max.bytes", RECORD_SIZE},
		{"log.cleanup.policy", "delete"},
		{"log.retention.ms", "-1"},
		{"log.retention.bytes", "-1"}};
	for (size_t i = 0; i < ENTRIES_MAX; i++)
		show(asked, result, (struct entry){values[i][0], values[i][1], true, .source = FROM_BROKER});
}

static int step_description(struct request *request)
{
	struct admin *admin = request->state;
	const struct subject *asked = &((const struct question *)request->asked)->subjects.items[admin->item];
	struct description *result = &((struct described *)request->answer)->subjects.items[admin->item];
	*result = (struct description){.type = asked->type, .name = asked->name};
	admin->now = (struct admin_item){.name = asked->name, .error = &result->error, .message = &result->message};
	if (asked->type != OF_TOPIC && asked->type != OF_BROKER)
		return admin_refuse(request, KAFKA_INVALID_REQUEST, "only topics and brokers have settings");
	result->entries.items = request_allocate(request, ENTRIES_MAX * sizeof *result->entries.items);
	if (result->entries.items != NULL)
		(asked->type == OF_TOPIC ? describe_topic : describe_broker)(request, asked, result);
	return SERVICE_DONE;
}

static void start_question(struct request *request)
{
	struct described *answer = request->answer;
	(void)REQUEST_ARRAY(request, answer->subjects, ((const struct question *)request->asked)->subjects.count);
	admin_run(request, answer->subjects.count, step_description, KAFKA_REQUEST_TIMED_OUT);
}

const struct api admin_describe_configs_api = {
	"DescribeConfigs", 32, 0, 2, &question_schema, &described_schema, sizeof(struct admin), start_question};
const struct api admin_alter_configs_api = {
	"AlterConfigs", 33, 0, 1, &replacements_schema, &altered_schema, sizeof(struct admin), start_replacements};
const struct api admin_revise_configs_api = {
	"IncrementalAlterConfigs", 44, 0, 0, &revisions_schema, &altered_schema, sizeof(struct admin), start_revisions};
