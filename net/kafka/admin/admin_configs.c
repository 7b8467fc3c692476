/* AlterConfigs and IncrementalAlterConfigs: changing a topic's settings. */
#include "net/kafka/admin/admin.h"

#include <assert.h>
#include <stdio.h>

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

static const char *retention_flaw(struct request *request, uint32_t log, char text[SERVICE_REASON_SIZE])
{
	const struct service_command command = admin_cleanup_retain(&((struct admin *)request->state)->now.cleanup,
	                                                            log);
	return service_change_flaw(request->kafka->service, &command, text);
}

/* Computes the item's `cleanup` for a partition from its settings. False: the item has failed. */
static bool plan(struct request *request, uint32_t partition)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_log log;
	char text[SERVICE_REASON_SIZE];
	if (!admin_find(request, (int32_t)partition, &log))
		return false;
	struct admin_settings settings = now->settings;
	const char *const spared = admin_cleanup_spare(&settings, &now->stored, &log);
	now->spared = spared != NULL ? spared : now->spared;
	const char *flaw = admin_cleanup_plan(&settings, &log, &now->cleanup);
	/* Drop the default age limit if it conflicts with a reader's delay. */
	if (now->settings.values[SERVICE_CONFIG_RETENTION_MS] == NULL &&
	    now->cleanup.policy != SERVICE_POLICY_COMPACT && retention_flaw(request, log.id, text) != NULL)
		now->cleanup.retention.time_ns = 0;
	if (flaw == NULL)
		flaw = retention_flaw(request, log.id, text);
	if (flaw != NULL)
		admin_refuse(request, KAFKA_INVALID_CONFIG, request_copy(request, flaw));
	return flaw == NULL;
}

/* Checks all partitions before any is changed. False: the item has failed. */
static bool check_all(struct request *request)
{
	const struct admin_item *now = &((struct admin *)request->state)->now;
	static_assert(SERVICE_LOGS_MAX == 10000, "a sentence names it");
	struct service_state state;
	struct service_log log;
	service_state(request->kafka->service, &state);
	uint32_t new_logs = 0;
	for (uint32_t i = 0; i < now->partition_count; i++) {
		if (!plan(request, i) || !admin_find(request, (int32_t)i, &log))
			return false;
		new_logs += (now->cleanup.policy & SERVICE_POLICY_COMPACT) != 0 && !log.counts_twice;
	}
	if (new_logs > state.log_room)
		admin_refuse(request, KAFKA_POLICY_VIOLATION,
		             "cannot enable compaction: the cluster would exceed its limit of 10,000 logs (each "
		             "compacted partition counts as two)");
	return new_logs <= state.log_room;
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
	return admin_store_last(request);
}

/* Emits an event if a setting kept its value. The request still succeeds, since its other settings must take effect. */
static void report_spared(struct request *request)
{
	const struct admin_item *now = &((struct admin *)request->state)->now;
	char sentence[SERVICE_REASON_SIZE];
	if (now->spared == NULL)
		return;
	snprintf(sentence, sizeof sentence,
	         "%s keeps its value, because the default could drop records and the value is not stored as a Kafka "
	         "setting; declare the value that you want",
	         now->spared);
	conn_tell(request->connection, now->name, sentence);
}

/* Configs that protect records are stored first, so that nothing has changed if they are refused. */
static int change_first(struct request *request, bool only_check)
{
	if (!check_all(request) || only_check || request->failed)
		return SERVICE_DONE;
	report_spared(request);
	return admin_must_store(request) ? admin_store(request, false) : change_next(request);
}

/* Begins the item, and fills `view` with the topic's configs before the change. False: the item has failed. */
static bool begin_change(struct request *request, int8_t type, const char *name, struct service_configs_view *view)
{
	struct admin *admin = request->state;
	struct outcome *result = &((struct altered *)request->answer)->subjects.items[admin->item];
	struct service_log log;
	*result = (struct outcome){.type = type, .name = name};
	admin->now = (struct admin_item){.name = name, .error = &result->error, .message = &result->message};
	if (type != ADMIN_OF_TOPIC) {
		admin_refuse(request, KAFKA_INVALID_CONFIG,
		             "only topic settings can be changed; to configure a broker, use clogd's options");
		return false;
	}
	if (!admin_begin(request, AUTH_ADMIN, true) || !admin_find(request, 0, &log))
		return false;
	service_configs_view(request->kafka->service, name, view);
	admin->now.partition_count = view->topic.partitions;
	admin->now.stored = admin_cleanup_stored(view);
	return true;
}

/* Settings that the request does not name return to their defaults, as far as admin_cleanup_spare allows. */
static int step_replacement(struct request *request)
{
	struct admin *admin = request->state;
	const struct replacements *asked = request->asked;
	const struct replacement *subject = &asked->subjects.items[admin->item];
	if (admin->now.commands > 0)
		return change_next(request);
	struct service_configs_view view;
	bool valid = begin_change(request, subject->type, subject->name, &view);
	admin_reset_settings(request);
	for (uint32_t i = 0; valid && i < subject->settings.count; i++)
		valid = admin_take_setting(request, subject->settings.items[i].name, ADMIN_SET,
		                           subject->settings.items[i].value);
	return valid ? change_first(request, asked->only_check) : SERVICE_DONE;
}

static int step_revision(struct request *request)
{
	const struct admin *admin = request->state;
	const struct revisions *asked = request->asked;
	const struct revision *subject = &asked->subjects.items[admin->item];
	if (admin->now.commands > 0)
		return change_next(request);
	struct service_configs_view view;
	if (!begin_change(request, subject->type, subject->name, &view))
		return SERVICE_DONE;
	admin_begin_edits(request, &view);
	for (uint32_t i = 0; i < subject->edits.count; i++) {
		const struct edit *edit = &subject->edits.items[i];
		if (!admin_take_setting(request, edit->name, edit->operation, edit->value))
			return SERVICE_DONE;
	}
	admin_end_edits(request, &view);
	return change_first(request, asked->only_check);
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
