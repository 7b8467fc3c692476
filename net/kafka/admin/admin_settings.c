/* Takes the settings of a request, and stores them as the topic's configs.
 *
 * Earlier versions accepted most settings, with any value, and stored none. Such a request must still succeed, and must
 * not prevent a downgrade to them. So storing is optional, and raises the level only where nothing is lost by that, or
 * where the topic would otherwise drop records that it is asked to keep. */
#include "net/kafka/admin/admin.h"

#include <stdio.h>
#include <string.h>

#define SEPARATORS ", "
#define LIST_EDITS_MAX 8U /* for one topic in one request */
#define UNSTORABLE "\n"

static struct admin_settings *settings_of(const struct request *request)
{
	return &((struct admin *)request->state)->now.settings;
}

/* ---- Taking ---- */

static bool list_has(const char *list, const char *word, size_t size)
{
	for (; *(list += strspn(list, SEPARATORS)) != '\0'; list += strcspn(list, SEPARATORS))
		if (strcspn(list, SEPARATORS) == size && memcmp(list, word, size) == 0)
			return true;
	return false;
}

/* Adds to a list the words of `from` that `except` lacks. */
static void list_add(char *list, const char *from, const char *except)
{
	char *at = list + strlen(list);
	while (*(from += strspn(from, SEPARATORS)) != '\0') {
		const size_t size = strcspn(from, SEPARATORS);
		if (!list_has(except, from, size)) {
			at = mempcpy(stpcpy(at, at > list ? "," : ""), from, size);
			*at = '\0';
		}
		from += size;
	}
}

/* Returns the list with the words appended or subtracted, or NULL if out of memory. The work is quadratic, so beyond
 * the limits this returns UNSTORABLE. */
static const char *edit_list(struct request *request, const char *list, bool appends, const char *words)
{
	if (++settings_of(request)->list_edits > LIST_EDITS_MAX || strlen(list) > SERVICE_CONFIG_LIST_SIZE_MAX ||
	    strlen(words) > SERVICE_CONFIG_LIST_SIZE_MAX)
		return UNSTORABLE;
	char *const edited = request_allocate(request, strlen(list) + strlen(words) + 2);
	if (edited != NULL)
		list_add(edited, list, appends ? "" : words);
	if (edited != NULL && appends)
		list_add(edited, words, edited);
	return edited;
}

static bool take_policy(struct admin_settings *settings, int operation, const char *value)
{
	const bool edits = operation == ADMIN_APPEND || operation == ADMIN_SUBTRACT;
	unsigned words = SERVICE_POLICY_DELETE;
	if (value != NULL ? !service_config_read_policy(value, &words) : edits)
		return false;
	const unsigned removed = operation == ADMIN_SUBTRACT ? words : edits ? 0 : SERVICE_POLICY_BOTH;
	settings->removed |= removed;
	settings->added = (settings->added & ~removed) | (operation == ADMIN_SUBTRACT ? 0 : words);
	settings->forgets_policy = false;
	return true;
}

static bool take_limit(struct request *request, enum service_config config, const char *value)
{
	const struct service_retention *const defaults = &request->kafka->options.retention;
	struct admin_settings *settings = settings_of(request);
	const bool time = config == SERVICE_CONFIG_RETENTION_MS;
	uint64_t *const limit = time ? &settings->retention.time_ns : &settings->retention.bytes;
	settings->named |= time ? SERVICE_RETAIN_AGE : SERVICE_RETAIN_BYTES;
	*limit = time ? defaults->time_ns : defaults->bytes;
	return value == NULL || service_config_read_limit(config, value, limit);
}

/* Records what a value means for the logs; a NULL value is the default. Returns why it is invalid, or NULL. */
static const char *take_meaning(struct request *request, enum service_config config, int operation, const char *value)
{
	struct admin_settings *settings = settings_of(request);
	switch (config) {
	case SERVICE_CONFIG_POLICY:
		return take_policy(settings, operation, value) ? NULL
		                                               : "must be 'delete', 'compact' or 'compact,delete'";
	case SERVICE_CONFIG_RETENTION_MS:
	case SERVICE_CONFIG_RETENTION_BYTES:
		if (operation > ADMIN_DELETE)
			return "does not support this operation; use SET or DELETE";
		return take_limit(request, config, value) ? NULL : "must be an integer, or -1 for no limit";
	case SERVICE_CONFIG_LAG_MS:
		settings->lag_named = true;
		settings->lag_ns = SERVICE_LAG_NS;
		if (value != NULL && !service_config_read_time(value, &settings->lag_ns))
			settings->compaction_flaw = "min.compaction.lag.ms must be a non-negative integer";
		return NULL;
	case SERVICE_CONFIG_TOMBSTONE_MS:
		if (!service_config_read_time(value, &settings->tombstone_ns) && value != NULL)
			settings->compaction_flaw = "delete.retention.ms must be a non-negative integer";
		return NULL;
	case SERVICE_CONFIG_TIME_TYPE:
		settings->time_named = true;
		settings->append_time = value != NULL && strcmp(value, SERVICE_APPEND_TIME_WORD) == 0;
		if (settings->append_time || value == NULL || strcmp(value, SERVICE_CREATE_TIME_WORD) == 0)
			return NULL;
		return "must be " SERVICE_CREATE_TIME_WORD " or " SERVICE_APPEND_TIME_WORD;
	default:
		return NULL;
	}
}

static const char *take(struct request *request, enum service_config config, int operation, const char *value)
{
	struct admin_settings *settings = settings_of(request);
	const bool is_list = service_config_is_list(config);
	if (operation < ADMIN_SET || operation > (is_list ? ADMIN_SUBTRACT : ADMIN_APPEND))
		return "does not support this operation; use SET or DELETE";
	const char *const old = settings->values[config];
	settings->given |= SERVICE_CONFIG_BIT(config);
	settings->values[config] = value;
	if (is_list && operation >= ADMIN_APPEND)
		settings->values[config] = edit_list(request, old != NULL ? old : "", operation == ADMIN_APPEND,
		                                     value != NULL ? value : "");
	return take_meaning(request, config, operation, value);
}

bool admin_take_setting(struct request *request, const char *name, int operation, const char *value)
{
	const enum service_config config = service_config_find(name);
	const char *const flaw = config == SERVICE_CONFIGS
	                                 ? "is not a known Kafka topic setting"
	                                 : take(request, config, operation, operation == ADMIN_DELETE ? NULL : value);
	char sentence[SERVICE_REASON_SIZE];
	if (flaw == NULL)
		return true;
	snprintf(sentence, sizeof sentence, "%.64s %s", name, flaw);
	admin_refuse(request, KAFKA_INVALID_CONFIG, request_copy(request, sentence));
	return false;
}

void admin_reset_settings(struct request *request)
{
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++)
		take(request, config, ADMIN_DELETE, NULL);
	settings_of(request)->forgets_policy = true;
}

void admin_begin_edits(struct request *request, const struct service_configs_view *view)
{
	struct admin_settings *settings = settings_of(request);
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++)
		if (service_config_is_list(config))
			settings->values[config] = admin_describe_one(request, view, config).value;
	settings->removed = view->policy == 0 ? SERVICE_POLICY_BOTH : 0;
}

void admin_end_edits(struct request *request, const struct service_configs_view *view)
{
	const struct admin_settings *settings = settings_of(request);
	const unsigned policy = (view->policy & ~settings->removed) | settings->added;
	uint64_t lag_ns;
	if (settings->lag_named || policy == view->policy || (policy & SERVICE_POLICY_COMPACT) == 0)
		return;
	const char *const lag = admin_describe_one(request, view, SERVICE_CONFIG_LAG_MS).value;
	if (service_config_read_time(lag, &lag_ns) && lag_ns > SERVICE_LAG_NS)
		take(request, SERVICE_CONFIG_LAG_MS, ADMIN_SET, lag);
}

/* ---- Storing ---- */

bool admin_must_store(const struct request *request)
{
	const struct admin_item *now = &((struct admin *)request->state)->now;
	const unsigned policy = now->cleanup.policy;
	return ((policy & SERVICE_POLICY_COMPACT) != 0 && now->settings.tombstone_ns > SERVICE_TOMBSTONE_NS) ||
	       (policy == SERVICE_POLICY_BOTH && now->settings.lag_ns > SERVICE_LAG_NS);
}

static bool has_had_records(struct service *service)
{
	struct service_log log;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);)
		if (log.next_offset > 0)
			return true;
	return false;
}

bool admin_stores_configs(const struct request *request)
{
	struct service_state state;
	service_state(request->kafka->service, &state);
	return state.level >= SERVICE_CONFIGS_LEVEL;
}

const char *admin_text_to_store(struct request *request)
{
	char text[SERVICE_CONFIGS_SIZE];
	if (settings_of(request)->given == 0 ||
	    (!admin_stores_configs(request) && !admin_must_store(request) && has_had_records(request->kafka->service)))
		return NULL;
	service_configs_encode(settings_of(request)->values, text);
	return request_copy(request, text);
}

int admin_store(struct request *request, bool optional)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_log log;
	const char *const text = now->storing == ADMIN_UNSTORED ? admin_text_to_store(request) : NULL;
	if (text == NULL || service_partition(request->kafka->service, now->name, 0, &log) != 0)
		return SERVICE_DONE;
	now->storing = optional ? ADMIN_OPTIONAL : ADMIN_REQUIRED;
	return admin_command(request,
	                     (struct service_command){.kind = SERVICE_CONFIGURE,
	                                              .log = log.id,
	                                              .configure = {text, SERVICE_CONFIGS_ALL & ~now->settings.given}});
}

static const char *why_unstored(struct request *request)
{
	if (((struct admin *)request->state)->now.storing == ADMIN_UNSTORED)
		return "the cluster's data format is too old; upgrade it with 'clog cluster raise' (you cannot "
		       "downgrade afterwards), then try again";
	const char *const reason = request_reason(request);
	return reason != NULL
	               ? reason
	               : "the value may be too long or contain unprintable characters; check it and set it again";
}

int admin_store_last(struct request *request)
{
	const struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_configs_view view;
	char sentence[2 * SERVICE_REASON_SIZE];
	const int rc = admin_store(request, true);
	if (rc != SERVICE_DONE || now->settings.given == 0)
		return rc;
	service_configs_view(request->kafka->service, now->name, &view);
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++) {
		const char *const value = now->settings.values[config];
		if ((now->settings.given & SERVICE_CONFIG_BIT(config)) == 0 || value == NULL)
			continue;
		const struct entry shown = admin_describe_one(request, &view, config);
		if (shown.source == ADMIN_FROM_TOPIC && shown.value != NULL && strcmp(shown.value, value) == 0)
			continue;
		snprintf(sentence, sizeof sentence,
		         "the topic setting %s was not saved, although the request reported success: %s", shown.name,
		         why_unstored(request));
		conn_tell(request->connection, now->name, sentence);
		break;
	}
	return SERVICE_DONE;
}
