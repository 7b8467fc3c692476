/* What the values of configs mean, and which of them still agree with a topic's logs. */
#include "service/topics/configs.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <sys/param.h>

/* ---- Values ---- */

static bool read_number(const char *text, long long *number)
{
	char *end;
	errno = 0;
	*number = strtoll(text, &end, 10);
	return errno == 0 && end != text && end[strspn(end, " ")] == '\0';
}

bool service_config_read_policy(const char *value, unsigned *policy)
{
	*policy = 0;
	while (*(value += strspn(value, ", ")) != '\0') {
		const size_t size = strcspn(value, ", ");
		const bool deletes = value[0] == 'd';
		const char *const word = deletes ? "delete" : "compact";
		if (size != strlen(word) || memcmp(value, word, size) != 0)
			return false;
		*policy |= deletes ? SERVICE_POLICY_DELETE : SERVICE_POLICY_COMPACT;
		value += size;
	}
	return true;
}

/* Kafka's -1 (no limit) becomes clog's 0, so Kafka's 0 becomes 1. A value that overflows means no limit. */
bool service_config_read_limit(enum service_config config, const char *value, uint64_t *limit)
{
	const bool time = config == SERVICE_CONFIG_RETENTION_MS;
	long long number;
	const bool valid = read_number(value, &number) && (number >= -1 || !time);
	if (number < 0 || ckd_mul(limit, MAX(number, 1), time ? SERVICE_MS_NS : 1))
		*limit = 0;
	return valid;
}

bool service_config_read_time(const char *value, uint64_t *time_ns)
{
	long long ms = 0;
	const bool valid = value != NULL && read_number(value, &ms) && ms >= 0;
	*time_ns = valid ? MIN((uint64_t)ms, INT64_MAX / SERVICE_MS_NS) * SERVICE_MS_NS : 0;
	return valid;
}

/* ---- Topics ---- */

unsigned service_log_policy(const struct service_log *log)
{
	return !log->compact ? SERVICE_POLICY_DELETE : log->expire_keys ? SERVICE_POLICY_BOTH : SERVICE_POLICY_COMPACT;
}

uint64_t service_log_lag_ns(const struct service_log *log)
{
	if (!service_log_spares_keys(log))
		return SERVICE_LAG_NS;
	return log->retain_bytes != 0 ? 0 : log->retain_ns != 0 ? log->retain_ns : SERVICE_LAG_NS;
}

static void begin(struct service_configs_view *view)
{
	*view = (struct service_configs_view){
		.policy = SERVICE_POLICY_COMPACT, .lag_ns = UINT64_MAX, .append_time = true};
}

static void add_partition(struct service_configs_view *view, struct service_log log)
{
	const unsigned policy = service_log_policy(&log);
	if (view->topic.partitions == 0)
		service_configs_decode(&view->own, log.configs, service_configs_size(log.configs));
	view->policy = (view->policy & policy & SERVICE_POLICY_COMPACT) |
	               ((view->policy | policy) & SERVICE_POLICY_DELETE);
	view->lag_ns = MIN(view->lag_ns, service_log_lag_ns(&log));
	view->append_time = view->append_time && log.append_time;
	if (policy == SERVICE_POLICY_COMPACT)
		log.retain_bytes = log.retain_ns = 0;
	service_topic_add(&view->topic, &log);
}

static bool agrees(const struct service_configs_view *view, enum service_config config, const char *value)
{
	const struct service_retention *const limits = &view->topic.retention;
	uint64_t number;
	unsigned policy;
	if (service_config_no_effect(config, view->policy) != NULL)
		return true;
	switch (config) {
	case SERVICE_CONFIG_RETENTION_MS:
		return service_config_read_limit(config, value, &number) && number == limits->time_ns;
	case SERVICE_CONFIG_RETENTION_BYTES:
		return service_config_read_limit(config, value, &number) && number == limits->bytes;
	case SERVICE_CONFIG_POLICY:
		return service_config_read_policy(value, &policy) && policy == view->policy;
	case SERVICE_CONFIG_LAG_MS:
		return service_config_read_time(value, &number) &&
		       (view->policy == SERVICE_POLICY_BOTH || number == view->lag_ns ||
		        MAX(number, SERVICE_LAG_NS) == view->lag_ns);
	case SERVICE_CONFIG_TOMBSTONE_MS:
		return service_config_read_time(value, &number);
	default:
		return strcmp(value, view->append_time ? SERVICE_APPEND_TIME_WORD : SERVICE_CREATE_TIME_WORD) == 0;
	}
}

static void drop_outdated(struct service_configs_view *view)
{
	const char **const values = view->own.values;
	unsigned policy;
	/* An empty cleanup.policy is stored as `delete` without limits, so recognise it by the stored text. */
	if (values[SERVICE_CONFIG_POLICY] != NULL && view->policy == SERVICE_POLICY_DELETE &&
	    !view->topic.mixed_flags && (view->topic.retention.bytes | view->topic.retention.time_ns) == 0 &&
	    service_config_read_policy(values[SERVICE_CONFIG_POLICY], &policy) && policy == 0)
		view->policy = 0;
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++)
		if (values[config] != NULL && !agrees(view, config, values[config]))
			values[config] = NULL;
}

void service_configs_view(struct service *service, const char *topic, struct service_configs_view *view)
{
	struct service_log log;
	begin(view);
	while (service_partition(service, topic, (int32_t)view->topic.partitions, &log) == 0)
		add_partition(view, log);
	drop_outdated(view);
}

void service_configs_preview(const struct service_log *log, struct service_configs_view *view)
{
	begin(view);
	add_partition(view, *log);
	drop_outdated(view);
}
