/* Translates Kafka's cleanup.policy, retention.*, min.compaction.lag.ms and message.timestamp.type into a log's flags
 * and retention.
 *
 *   policy           flags                  the log's retention is
 *   (empty)                                 none
 *   delete                                  retention.ms and retention.bytes
 *   compact,delete   compact, expire_keys   the same
 *   compact          compact                min.compaction.lag.ms. As in Kafka, retention.* have no effect
 *
 * The retention has another meaning in the last row, so it is never carried into that row or out of it.
 *
 * Tools omit or delete each setting that their files do not declare, which returns it to its default. They do the same
 * to a retention that another interface has set, or that a topic had before the cluster stored configs. So a default
 * shortens only a value that Kafka's protocol has stored, and that the log still has. A value that keeps less than
 * the default always gets the default. For the same reason, a change from compact to compact,delete is refused without
 * min.compaction.lag.ms if another interface has set a history of more than an hour. */
#include "net/kafka/admin/admin.h"

enum { TIME, EXPIRY_OFF, COMPACT_ON, RETAIN, EXPIRY_ON, COMPACT_OFF, PHASES };

struct admin_cleanup admin_cleanup_of(const struct service_log *log)
{
	return (struct admin_cleanup){service_log_policy(log),
	                              {log->retain_bytes, log->retain_ns, log->cap},
	                              .append_time = log->append_time};
}

static unsigned policy_after(const struct admin_settings *settings, const struct service_log *log)
{
	return (service_log_policy(log) & ~settings->removed) | settings->added;
}

const char *admin_cleanup_plan(const struct admin_settings *settings, const struct service_log *log,
                               struct admin_cleanup *cleanup)
{
	const unsigned old = service_log_policy(log), policy = policy_after(settings, log);
	const uint64_t old_lag_ns = service_log_lag_ns(log);
	const uint64_t lag_ns = settings->lag_named ? settings->lag_ns : old_lag_ns;
	*cleanup = (struct admin_cleanup){policy, .append_time = settings->time_named ? settings->append_time
	                                                                              : log->append_time};
	if (policy == SERVICE_POLICY_COMPACT) {
		cleanup->retention.cap = settings->retention.cap;
		cleanup->retention.time_ns = lag_ns > SERVICE_LAG_NS ? lag_ns : 0;
		cleanup->kept = old == SERVICE_POLICY_COMPACT && lag_ns == old_lag_ns ? SERVICE_RETAIN_ALL : 0;
	} else if (policy == 0) {
		cleanup->retention.cap = settings->retention.cap;
	} else {
		cleanup->retention = settings->retention;
		cleanup->kept = old == SERVICE_POLICY_COMPACT ? 0 : SERVICE_RETAIN_ALL & ~settings->named;
	}
	if (settings->forgets_policy && log->compact)
		return "missing cleanup.policy: an AlterConfigs request for a compacted topic must include this "
		       "setting";
	return (policy & SERVICE_POLICY_COMPACT) != 0 ? settings->compaction_flaw : NULL;
}

/* A limit that the stored policy switches off counts as stored without a limit. */
static bool read_stored(const struct service_configs_view *view, enum service_config config, uint64_t *limit)
{
	const char *const *const values = view->own.values;
	if (values[config] == NULL)
		return false;
	return (view->policy & SERVICE_POLICY_DELETE) != 0 ? service_config_read_limit(config, values[config], limit)
	                                                   : values[SERVICE_CONFIG_POLICY] != NULL;
}

struct admin_stored admin_cleanup_stored(const struct service_configs_view *view)
{
	struct admin_stored stored = {0};
	if (read_stored(view, SERVICE_CONFIG_RETENTION_MS, &stored.time_ns))
		stored.limits |= SERVICE_RETAIN_AGE;
	if (read_stored(view, SERVICE_CONFIG_RETENTION_BYTES, &stored.bytes))
		stored.limits |= SERVICE_RETAIN_BYTES;
	service_config_read_time(view->own.values[SERVICE_CONFIG_LAG_MS], &stored.lag_ns);
	return stored;
}

static bool spare_limit(struct admin_settings *settings, const struct admin_stored *stored,
                        const struct service_log *log, enum service_config config)
{
	const bool time = config == SERVICE_CONFIG_RETENTION_MS;
	const unsigned bit = time ? SERVICE_RETAIN_AGE : SERVICE_RETAIN_BYTES;
	const uint64_t old = service_log_spares_keys(log) ? 0 : time ? log->retain_ns : log->retain_bytes;
	uint64_t *const limit = time ? &settings->retention.time_ns : &settings->retention.bytes;
	const bool is_default = (settings->named & bit) != 0 && settings->values[config] == NULL;
	const bool is_shorter = *limit != 0 && (old == 0 || *limit < old);
	const bool is_stored = (stored->limits & bit) != 0 && old == (time ? stored->time_ns : stored->bytes);
	if (!is_default || !is_shorter || is_stored)
		return false;
	settings->named &= ~bit;
	*limit = old;
	return true;
}

/* A history that is limited by size has a lag of 0, but may be longer than the default. */
static bool spare_lag(struct admin_settings *settings, const struct admin_stored *stored, const struct service_log *log,
                      unsigned policy)
{
	const uint64_t old_ns = service_log_lag_ns(log);
	if (settings->values[SERVICE_CONFIG_LAG_MS] != NULL || (old_ns != 0 && old_ns <= SERVICE_LAG_NS) ||
	    (settings->lag_named && old_ns != 0 && old_ns == stored->lag_ns))
		return false;
	if (policy == SERVICE_POLICY_BOTH && old_ns != 0)
		settings->compaction_flaw = "missing min.compaction.lag.ms: the topic keeps old values for longer than "
					    "the default, so a change to 'compact,delete' must include this setting";
	const bool spared = settings->lag_named && policy == SERVICE_POLICY_COMPACT;
	settings->lag_named = false;
	return spared;
}

const char *admin_cleanup_spare(struct admin_settings *settings, const struct admin_stored *stored,
                                const struct service_log *log)
{
	const unsigned policy = policy_after(settings, log);
	const char *spared = NULL;
	if (spare_lag(settings, stored, log, policy))
		spared = service_config_name(SERVICE_CONFIG_LAG_MS);
	for (enum service_config config = SERVICE_CONFIG_RETENTION_MS; config <= SERVICE_CONFIG_RETENTION_BYTES;
	     config++)
		if ((policy & SERVICE_POLICY_DELETE) != 0 && spare_limit(settings, stored, log, config))
			spared = service_config_name(config);
	return spared;
}

struct service_command admin_cleanup_retain(const struct admin_cleanup *cleanup, uint32_t log)
{
	return (struct service_command){
		.kind = SERVICE_RETAIN, .log = log, .retain = cleanup->retention, .kept = cleanup->kept};
}

/* Builds a phase's command, and returns whether the log needs it. The flags that protect current values come before the
 * retention, and those that expose them after it. So no state in between drops a value that the old settings and the
 * new ones would both keep. */
static bool plan_phase(unsigned phase, const struct admin_cleanup *cleanup, const struct service_log *log,
                       struct service_command *command)
{
	const bool compact = (cleanup->policy & SERVICE_POLICY_COMPACT) != 0;
	const bool expires = cleanup->policy == SERVICE_POLICY_BOTH;
	*command = (struct service_command){.kind = phase == COMPACT_ON || phase == COMPACT_OFF ? SERVICE_COMPACT
	                                                                                        : SERVICE_EXPIRE_KEYS,
	                                    .log = log->id,
	                                    .on = phase == COMPACT_ON || phase == EXPIRY_ON};
	switch (phase) {
	case TIME:
		command->kind = SERVICE_APPEND_TIME;
		command->on = cleanup->append_time;
		return log->append_time != cleanup->append_time;
	case EXPIRY_OFF:
		return log->expire_keys && !expires && (compact || log->compact);
	case COMPACT_ON:
		return compact && !log->compact;
	case RETAIN:
		*command = admin_cleanup_retain(cleanup, log->id);
		return service_retention_differs(&cleanup->retention, cleanup->kept, log);
	case EXPIRY_ON:
		return expires && !log->expire_keys;
	default:
		command->kept = SERVICE_RETAIN_ALL; /* the retention is the requested one by now */
		return !compact && log->compact;
	}
}

bool admin_cleanup_next(const struct admin_cleanup *cleanup, const struct service_log *log, unsigned *phase,
                        struct service_command *command)
{
	while (*phase < PHASES)
		if (plan_phase((*phase)++, cleanup, log, command))
			return true;
	*phase = 0;
	return false;
}
