/* Changes of single settings, of a log's retention and of a reader's delivery: a part of service.h.
 *
 * SERVICE_RETAIN and SERVICE_DELIVERY replace all settings but those in the command's `kept`. The leader fills these
 * in, so concurrent changes of different settings all apply. Under a leader of 0.3.0 or older, the receiving member
 * does that. A setting that goes back to its default is *lifted*, as the command's `lifted` reports.
 *
 * Turning `compact` off is such a change, too: see service_retention_exposed. */
#ifndef CLOG_SERVICE_CHANGE_H
#define CLOG_SERVICE_CHANGE_H

#include "service/readers/delivery.h"

struct service;
struct service_command;
struct service_log;

/* Limits on the size and age of the records that a log keeps; 0: no limit. */
struct service_retention {
	uint64_t bytes, time_ns;
	/* The log's new size cap (logs.h), or SERVICE_CAP_NONE to remove it. 0 leaves the cap unchanged, so that a
	 * program that knows nothing of caps does not remove one. Any other value needs SERVICE_CAP_LEVEL. */
	uint64_t cap;
};
#define SERVICE_CAP_NONE UINT64_MAX /* as service_retention.cap: removes the log's size cap */
#define SERVICE_CAP_LEVEL 4U        /* the format level that a cluster needs for size caps */

/* A log's size cap (0: none) after applying `change`, a service_retention.cap, to the cap `before`. */
static inline uint64_t service_cap_after(uint64_t change, uint64_t before)
{
	return change == 0 ? before : change == SERVICE_CAP_NONE ? 0 : change;
}

/* The settings of a retention as bits. They lie above the bits of a reader's delivery settings. */
enum {
	SERVICE_RETAIN_BYTES = 1 << 24,
	SERVICE_RETAIN_AGE = 1 << 25,
	SERVICE_RETAIN_ALL = SERVICE_RETAIN_BYTES | SERVICE_RETAIN_AGE,
};

#define SERVICE_CHANGE_KEYS_MAX 8u    /* the most settings that one command can change */
#define SERVICE_CHANGE_TEXT_SIZE 128u /* bytes of the list of their keys, the NUL included */

/* Gives the names of the settings with these bits, such as "timeout" or "age", and returns how many. Static. */
size_t service_change_keys(unsigned settings, const char *keys[SERVICE_CHANGE_KEYS_MAX]);
/* Writes the names of the settings with these bits, separated by commas. Returns text. */
const char *service_change_list(unsigned settings, char text[SERVICE_CHANGE_TEXT_SIZE]);
/* The bit of the setting with that name, such as "timeout"; 0 if there is no such setting. */
unsigned service_change_find(const char *key);

/* These copy the settings whose bits are in `kept` from `old`, and return the bits of those that the result resets to
 * their defaults. -EINVAL, and nothing is copied, if only one of attempts and dead_letter would be set. */
int service_retention_merge(struct service_retention *retention, unsigned kept, const struct service_retention *old);
int service_delivery_merge(struct service_delivery *delivery, unsigned kept, const struct service_delivery *old);
/* Whether the new retention would change the log's limits or cap. The settings with bits in `kept` stay as they are. */
bool service_retention_differs(const struct service_retention *retention, unsigned kept, const struct service_log *log);
/* The bits of a compacted log's retention limits that would delete its keys' current values if `compact` were turned
 * off. SERVICE_COMPACT removes these limits before it does that, unless its `kept` is SERVICE_RETAIN_ALL. */
unsigned service_retention_exposed(const struct service_log *log);
/* Fills in the settings that a command leaves unchanged. Returns the bits of those that it resets, or -EINVAL. */
int service_change_merge(struct service *service, struct service_command *command);

/* A static warning about the log's retention for the user whose command has succeeded, or NULL. */
const char *service_change_warning(struct service *service, const struct service_command *command);

/* Whether retention by age would drop a reader's records before their delay is over. The leader refuses any change of
 * a delivery, a retention or `keep` that leads to this. */
bool service_delay_is_overtaken(uint64_t delay_ns, bool keep, uint64_t retain_ns);

/* A sentence that says why a command's retention or delivery settings are invalid, as far as this service knows; else
 * NULL. It is static or in `text`, of SERVICE_REASON_SIZE bytes. service_explain calls this for -EINVAL. */
const char *service_change_flaw(struct service *service, const struct service_command *command, char *text);
/* A warning for one who turns `compact` off in a log that service_log_has_keys, if service_change_warning has none. */
#define SERVICE_KEYS_ENDED                                                                                             \
	"'compact' is off, so the keys cannot be read, and a later retention or trim can delete their current values"
bool service_log_has_keys(const struct service_log *log);

#endif
