/* Changes of single settings, of a log's retention and of a reader's delivery: a part of service.h.
 *
 * SERVICE_RETAIN and SERVICE_DELIVERY replace all settings but those in the command's `kept`. The leader fills these
 * in, so concurrent changes of different settings all hold. Under a leader of 0.3.0 or before, the member that is asked
 * does. A setting that goes back to its default is *lifted*, and the command's `lifted` reports it.
 *
 * Turning `compact` off is such a change, too: see service_retention_exposed. */
#ifndef CLOG_SERVICE_CHANGE_H
#define CLOG_SERVICE_CHANGE_H

#include "service/readers/delivery.h"

struct service;
struct service_command;
struct service_log;

/* How much of a log is kept at most; 0: no limit. */
struct service_retention {
	uint64_t bytes, time_ns;
	/* Sets the log's cap (logs.h), or lifts it with SERVICE_CAP_NONE. 0 leaves it as it is, so that no program that
	 * knows only the limits lifts it. Any other value needs SERVICE_CAP_LEVEL. */
	uint64_t cap;
};
#define SERVICE_CAP_NONE UINT64_MAX /* as a change */
#define SERVICE_CAP_LEVEL 4U        /* of a cluster that has a cap */

/* The cap that a log has after a change, from the one before it; 0: none. */
static inline uint64_t service_cap_after(uint64_t change, uint64_t before)
{
	return change == 0 ? before : change == SERVICE_CAP_NONE ? 0 : change;
}

/* Its settings as bits, above those of a delivery. */
enum {
	SERVICE_RETAIN_BYTES = 1 << 24,
	SERVICE_RETAIN_AGE = 1 << 25,
	SERVICE_RETAIN_ALL = SERVICE_RETAIN_BYTES | SERVICE_RETAIN_AGE,
};

#define SERVICE_CHANGE_KEYS_MAX 8u    /* settings of one command */
#define SERVICE_CHANGE_TEXT_SIZE 128u /* bytes of the list of their keys, the NUL included */

/* Gives the keys of the settings with these bits, such as "timeout" or "age", and returns how many. They are static. */
size_t service_change_keys(unsigned settings, const char *keys[SERVICE_CHANGE_KEYS_MAX]);
/* The same as one text, with commas between them. Returns text. */
const char *service_change_list(unsigned settings, char text[SERVICE_CHANGE_TEXT_SIZE]);
/* The bit of the setting with that key; 0 if there is none. */
unsigned service_change_find(const char *key);

/* These copy the kept settings from `old`, and return the bits of those that the result lifts. -EINVAL, and nothing is
 * copied: only one of attempts and dead_letter would be set. */
int service_retention_merge(struct service_retention *retention, unsigned kept, const struct service_retention *old);
int service_delivery_merge(struct service_delivery *delivery, unsigned kept, const struct service_delivery *old);
/* Whether a change would leave a log's retention or cap other than they are. */
bool service_retention_differs(const struct service_retention *retention, unsigned kept, const struct service_log *log);
/* The bits of the limits that bound only the log's history, and would drop its current values without `compact`.
 * SERVICE_COMPACT lifts them before it turns the flag off, unless its `kept` is SERVICE_RETAIN_ALL. */
unsigned service_retention_exposed(const struct service_log *log);
/* The same merge for a command's arguments, with the settings as this service knows them. 0 for other kinds. */
int service_change_merge(struct service *service, struct service_command *command);

/* What the author of a command that has succeeded should know about its log's retention; else NULL. Static. */
const char *service_change_warning(struct service *service, const struct service_command *command);

/* Whether retention by age would drop a reader's records before their delay is over. The leader refuses any change of
 * a delivery, a retention or `keep` that leads to this. */
bool service_delay_is_overtaken(uint64_t delay_ns, bool keep, uint64_t retain_ns);

/* Which of the rules above a command breaks, as far as this service knows, for a person; else NULL. As
 * service_log_reason, which calls it for -EINVAL. */
const char *service_change_flaw(struct service *service, const struct service_command *command, char *text);

#endif
