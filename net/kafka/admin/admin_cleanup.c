/* Translates Kafka's cleanup.policy, retention.*, min.compaction.lag.ms and message.timestamp.type into a log's flags
 * and retention.
 *
 *   policy           flags                  the log's retention is
 *   (empty)                                 none
 *   delete                                  retention.ms and retention.bytes
 *   compact,delete   compact, expire_keys   the same
 *   compact          compact                min.compaction.lag.ms. As in Kafka, retention.* have no effect
 *
 * The retention has another meaning in the last row, so it is never carried into that row or out of it. */
#include "net/kafka/admin/admin.h"

enum { TIME, EXPIRY_OFF, COMPACT_ON, RETAIN, EXPIRY_ON, COMPACT_OFF, PHASES };

struct admin_cleanup admin_cleanup_of(const struct service_log *log)
{
	return (struct admin_cleanup){service_log_policy(log),
	                              {log->retain_bytes, log->retain_ns, log->cap},
	                              .append_time = log->append_time};
}

const char *admin_cleanup_plan(const struct admin_settings *settings, const struct service_log *log,
                               struct admin_cleanup *cleanup)
{
	const unsigned old = service_log_policy(log), policy = (old & ~settings->removed) | settings->added;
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

struct service_command admin_cleanup_retain(const struct admin_cleanup *cleanup, uint32_t log)
{
	return (struct service_command){
		.kind = SERVICE_RETAIN, .log = log, .retain = cleanup->retention, .kept = cleanup->kept};
}

/* Gives a phase's command, and whether the log needs it. The flags that protect current values come before the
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
