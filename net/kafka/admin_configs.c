/* Changing a topic's settings. Each is honoured, harmless or refused: clog accepts no promise that it would break. */
#include "net/kafka/admin.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#define SENTENCE_SIZE 160u
/* The values of max.message.bytes that Kafka has had as its default, for a whole batch. clog's limit is among them. */
#define MESSAGE_SIZE_LEAST 1000000
#define MESSAGE_SIZE_MOST 1048588
static_assert(SERVICE_RECORD_SIZE_MAX == 1044480, "a sentence names it");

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

static const char *const policies[] = ADMIN_POLICIES;

/* These only tune how Kafka stores records, so they are accepted and ignored. */
static const char *const harmless[] = {"compression.gzip.level",
                                       "compression.lz4.level",
                                       "compression.type",
                                       "compression.zstd.level",
                                       "file.delete.delay.ms",
                                       "flush.messages",
                                       "flush.ms",
                                       "follower.replication.throttled.replicas",
                                       "index.interval.bytes",
                                       "leader.replication.throttled.replicas",
                                       "local.retention.bytes",
                                       "local.retention.ms",
                                       "message.downconversion.enable",
                                       "message.format.version",
                                       "min.cleanable.dirty.ratio",
                                       "preallocate",
                                       "remote.log.copy.disable",
                                       "remote.log.delete.on.disable",
                                       "segment.bytes",
                                       "segment.index.bytes",
                                       "segment.jitter.ms",
                                       "segment.ms",
                                       "unclean.leader.election.enable"};

static bool refuse_setting(struct request *request, const char *name, const char *flaw)
{
	char sentence[SENTENCE_SIZE];
	snprintf(sentence, sizeof sentence, "%.64s %s", name, flaw);
	admin_refuse(request, KAFKA_INVALID_CONFIG, request_copy(request, sentence));
	return false;
}

/* NULL leaves the default in *number. */
static bool read_number(const char *text, long long *number)
{
	char *end = NULL;
	errno = 0;
	if (text != NULL)
		*number = strtoll(text, &end, 10);
	return text == NULL || (errno == 0 && end != text && *end == '\0');
}

/* Kafka's -1, no limit, is 0 in clog; so its 0 becomes 1. NULL is the default. A limit that overflows is none. */
static bool read_limit(const char *text, uint64_t unit, uint64_t *limit)
{
	long long number = -1;
	const bool valid = read_number(text, &number) && number >= -1;
	if (number < 0 || __builtin_mul_overflow(number > 0 ? number : 1, unit, limit))
		*limit = 0;
	return valid;
}

/* The bits of a list such as "delete, compact". 0 if it has another word, or none. */
static unsigned read_policy(const char *text)
{
	unsigned policy = 0;
	while (*(text += strspn(text, ", ")) != '\0') {
		const size_t size = strcspn(text, ", ");
		const unsigned word = text[0] == 'd' ? POLICY_DELETE : POLICY_COMPACT;
		if (size != strlen(policies[word]) || memcmp(text, policies[word], size) != 0)
			return 0;
		policy |= word;
		text += size;
	}
	return policy;
}

static bool take_policy(struct admin_settings *settings, int operation, const char *value)
{
	const bool edits = operation == ADMIN_APPEND || operation == ADMIN_SUBTRACT;
	const unsigned words = value != NULL ? read_policy(value) : edits ? 0 : POLICY_DELETE;
	const unsigned removed = operation == ADMIN_SUBTRACT ? words : edits ? 0 : POLICY_BOTH;
	settings->removed |= removed;
	settings->added = (settings->added & ~removed) | (operation == ADMIN_SUBTRACT ? 0 : words);
	settings->forgets_policy = false;
	return words != 0;
}

/* Takes a setting that matters only to a compacted topic: others accept any value. False: it is no such setting. */
static bool take_compaction(struct admin_settings *settings, const char *name, const char *value)
{
	static_assert(ADMIN_TOMBSTONE_MS == 86400000, "a sentence names it");
	long long ms;
	if (strcmp(name, "min.compaction.lag.ms") == 0) {
		ms = ADMIN_LAG_NS / ADMIN_MS_NS;
		if (!read_number(value, &ms) || ms < 0)
			settings->compaction_flaw = "min.compaction.lag.ms is a whole number, from 0 on";
		settings->lag_ns = MIN((uint64_t)ms, INT64_MAX / ADMIN_MS_NS) * ADMIN_MS_NS;
		settings->lag_named = true;
	} else if (strcmp(name, "max.compaction.lag.ms") == 0) {
		ms = INT64_MAX;
		if (!read_number(value, &ms) || ms != INT64_MAX)
			settings->compaction_flaw = "clog promises no deadline for dropping old values: "
						    "leave max.compaction.lag.ms out";
	} else if (strcmp(name, "delete.retention.ms") == 0) {
		ms = ADMIN_TOMBSTONE_MS;
		if (!read_number(value, &ms) || ms < 0 || ms > ADMIN_TOMBSTONE_MS)
			settings->compaction_flaw = "tombstones stay for 24 hours: "
						    "delete.retention.ms is a whole number from 0 to 86400000";
	} else {
		return false;
	}
	return true;
}

/* NULL is the default, which is within any range. */
static bool is_within(const char *value, long long least, long long most)
{
	long long number = least;
	return read_number(value, &number) && number >= least && number <= most;
}

/* Judges a setting that clog does not store. Returns why it is refused, or NULL. */
static const char *judge_fixed(const struct request *request, const char *name, const char *value)
{
	/* No more members can have a record than there are, and replication factors are ignored. */
	const unsigned voters = admin_voters(request), majority = voters / 2 + 1;
	for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
		if (strcmp(name, harmless[i]) == 0)
			return NULL;
	if (strcmp(name, "max.message.bytes") == 0)
		return is_within(value, MESSAGE_SIZE_LEAST, MESSAGE_SIZE_MOST)
		               ? NULL
		               : "cannot be changed: a value has at most 1044480 bytes in every topic";
	if (strcmp(name, "min.insync.replicas") == 0)
		return is_within(value, 1, voters > majority ? majority : INT32_MAX)
		               ? NULL
		               : "can be at most a majority of the voters, since clog waits for no more";
	if (strcmp(name, "remote.storage.enable") == 0)
		return value == NULL || strcasecmp(value, "false") == 0 ? NULL : "can only be false";
	if (strcmp(name, "message.timestamp.after.max.ms") == 0 ||
	    strcmp(name, "message.timestamp.before.max.ms") == 0 ||
	    strcmp(name, "message.timestamp.difference.max.ms") == 0)
		return is_within(value, INT64_MAX, INT64_MAX) ? NULL
		                                              : "is not enforced: clog takes records of any time";
	return "is not known to clog, whose topics have cleanup.policy, retention.ms and retention.bytes";
}

bool admin_take_setting(struct request *request, const char *name, int operation, const char *value)
{
	struct admin_settings *settings = &((struct admin *)request->state)->now.settings;
	struct service_retention *retention = &settings->retention;
	const bool time = strcmp(name, "retention.ms") == 0, bytes = strcmp(name, "retention.bytes") == 0;
	if (operation == ADMIN_DELETE)
		value = NULL;
	if (strcmp(name, "cleanup.policy") == 0 && operation >= ADMIN_SET && operation <= ADMIN_SUBTRACT)
		return take_policy(settings, operation, value) ||
		       refuse_setting(request, name, "is delete, compact, or both with a comma");
	if (operation < ADMIN_SET || operation > (time || bytes ? ADMIN_DELETE : ADMIN_APPEND))
		return refuse_setting(request, name, "can only be set or deleted");
	settings->named |= time ? SERVICE_RETAIN_AGE : bytes ? SERVICE_RETAIN_BYTES : 0;
	if (time || bytes)
		return read_limit(value, time ? ADMIN_MS_NS : 1, time ? &retention->time_ns : &retention->bytes) ||
		       refuse_setting(request, name, "is a whole number, or -1 for no limit");
	if (take_compaction(settings, name, value))
		return true;
	if (strcmp(name, "message.timestamp.type") == 0) {
		settings->time_named = true;
		settings->append_time = value != NULL && strcmp(value, ADMIN_APPEND_TIME) == 0;
		return settings->append_time || value == NULL || strcmp(value, ADMIN_CREATE_TIME) == 0 ||
		       refuse_setting(request, name, "is " ADMIN_CREATE_TIME " or " ADMIN_APPEND_TIME);
	}
	const char *const flaw = judge_fixed(request, name, value);
	return flaw == NULL || refuse_setting(request, name, flaw);
}

/* Sets the item's `cleanup` to what its settings make of a partition. False: the item has failed. */
static bool plan(struct request *request, uint32_t partition)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_log log;
	char text[SERVICE_REASON_SIZE];
	if (!admin_find(request, (int32_t)partition, &log))
		return false;
	const char *flaw = admin_cleanup_plan(&now->settings, &log, &now->cleanup);
	const struct service_command command = admin_cleanup_retain(&now->cleanup, log.id);
	if (flaw == NULL)
		flaw = service_change_flaw(request->kafka->service, &command, text);
	if (flaw != NULL)
		admin_refuse(request, KAFKA_INVALID_CONFIG, request_copy(request, flaw));
	return flaw == NULL;
}

/* Looks at all partitions before one is changed. False: the item has failed. */
static bool check_all(struct request *request)
{
	const struct admin_item *now = &((struct admin *)request->state)->now;
	for (uint32_t i = 0; i < now->partition_count; i++)
		if (!plan(request, i))
			return false;
	return true;
}

static int change_next(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	for (; now->partition < now->partition_count; now->partition++) {
		const int rc = now->phase > 0 || plan(request, now->partition) ? admin_configure(request)
		                                                               : SERVICE_DONE;
		if (rc != SERVICE_DONE || *now->error != KAFKA_OK)
			return rc;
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
	if (type != ADMIN_OF_TOPIC) {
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
		return change_next(request);
	bool valid = begin_change(request, subject->type, subject->name);
	admin->now.settings = (struct admin_settings){.named = SERVICE_RETAIN_ALL,
	                                              .forgets_policy = true,
	                                              .lag_ns = ADMIN_LAG_NS,
	                                              .lag_named = true,
	                                              .time_named = true};
	for (uint32_t i = 0; valid && i < subject->settings.count; i++)
		valid = admin_take_setting(request, subject->settings.items[i].name, ADMIN_SET,
		                           subject->settings.items[i].value);
	return valid && check_all(request) && !asked->only_check ? change_next(request) : SERVICE_DONE;
}

static int step_revision(struct request *request)
{
	const struct admin *admin = request->state;
	const struct revisions *asked = request->asked;
	const struct revision *subject = &asked->subjects.items[admin->item];
	if (admin->now.commands > 0)
		return change_next(request);
	bool valid = begin_change(request, subject->type, subject->name);
	for (uint32_t i = 0; valid && i < subject->edits.count; i++) {
		const struct edit *edit = &subject->edits.items[i];
		valid = admin_take_setting(request, edit->name, edit->operation, edit->value);
	}
	return valid && check_all(request) && !asked->only_check ? change_next(request) : SERVICE_DONE;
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

/* sarama 1.60 encodes version 2 wrongly, and takes version 1 if that is the newest that it is offered. */
const struct api admin_alter_configs_api = {
	"AlterConfigs", 33, 0, 2, 2, &replacements_schema, &altered_schema, sizeof(struct admin), start_replacements,
	.unlisted = 1};
const struct api admin_revise_configs_api = {
	"IncrementalAlterConfigs", 44, 0, 1, 1,
	&revisions_schema, &altered_schema, sizeof(struct admin), start_revisions};
