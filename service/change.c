/* Merges a change of single settings with the present ones, and explains why one is refused. */
#include "service/text/reader_text.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* NOLINTNEXTLINE(readability-redundant-casting): GCC warns of a comparison between two enums */
static_assert((int)SERVICE_DELIVERY_ALL < (int)SERVICE_RETAIN_BYTES, "no bit has two meanings");
static_assert(SERVICE_DELIVERY_ROWS <= SERVICE_CHANGE_KEYS_MAX, "there is room for all keys");

/* ---- Keys ---- */

static const char *key_of(unsigned setting)
{
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++)
		if (service_delivery_fields[i].mask == setting)
			return service_delivery_fields[i].key;
	return setting == SERVICE_RETAIN_BYTES ? "bytes" : setting == SERVICE_RETAIN_AGE ? "age" : NULL;
}

size_t service_change_keys(unsigned settings, const char *keys[SERVICE_CHANGE_KEYS_MAX])
{
	size_t count = 0;
	for (unsigned setting = 1; setting <= SERVICE_RETAIN_AGE && count < SERVICE_CHANGE_KEYS_MAX; setting <<= 1)
		if ((settings & setting) != 0 && key_of(setting) != NULL)
			keys[count++] = key_of(setting);
	return count;
}

const char *service_change_list(unsigned settings, char text[SERVICE_CHANGE_TEXT_SIZE])
{
	const char *keys[SERVICE_CHANGE_KEYS_MAX];
	const size_t count = service_change_keys(settings, keys);
	text[0] = '\0';
	for (size_t i = 0; i < count; i++) {
		const size_t size = strlen(text);
		snprintf(text + size, SERVICE_CHANGE_TEXT_SIZE - size, "%s%s", i > 0 ? "," : "", keys[i]);
	}
	return text;
}

unsigned service_change_find(const char *key)
{
	for (unsigned setting = 1; setting <= SERVICE_RETAIN_AGE; setting <<= 1)
		if (key_of(setting) != NULL && strcmp(key_of(setting), key) == 0)
			return setting;
	return 0;
}

/* ---- Merging ---- */

int service_retention_merge(struct service_retention *retention, unsigned kept, const struct service_retention *old)
{
	if ((kept & SERVICE_RETAIN_BYTES) != 0)
		retention->bytes = old->bytes;
	if ((kept & SERVICE_RETAIN_AGE) != 0)
		retention->time_ns = old->time_ns;
	return (old->bytes != 0 && retention->bytes == 0 ? SERVICE_RETAIN_BYTES : 0) |
	       (old->time_ns != 0 && retention->time_ns == 0 ? SERVICE_RETAIN_AGE : 0);
}

int service_delivery_merge(struct service_delivery *delivery, unsigned kept, const struct service_delivery *old)
{
	const unsigned half = kept & SERVICE_DELIVERY_ASIDE;
	const bool only_log = half == SERVICE_DELIVERY_ATTEMPTS;
	const bool only_attempts = half == SERVICE_DELIVERY_DEAD_LETTER && delivery->attempts != 0;
	if (old->attempts == 0 && (only_log || only_attempts))
		return -EINVAL;
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		if ((kept & field->mask) != 0)
			service_delivery_set(delivery, field, service_delivery_value(old, field));
	}
	return (int)(service_delivery_settings(old) & ~service_delivery_settings(delivery));
}

bool service_retention_differs(const struct service_retention *retention, unsigned kept, const struct service_log *log)
{
	struct service_retention merged = *retention;
	service_retention_merge(&merged, kept, &(struct service_retention){log->retain_bytes, log->retain_ns});
	return merged.bytes != log->retain_bytes || merged.time_ns != log->retain_ns ||
	       service_cap_after(retention->cap, log->cap) != log->cap;
}

unsigned service_retention_exposed(const struct service_log *log)
{
	if (!service_log_spares_keys(log) || service_log_start(log) == log->next_offset)
		return 0;
	return (log->retain_bytes != 0 ? SERVICE_RETAIN_BYTES : 0) | (log->retain_ns != 0 ? SERVICE_RETAIN_AGE : 0);
}

int service_change_merge(struct service *service, struct service_command *command)
{
	struct service_reader reader = {0};
	struct service_log log;
	if (command->kind == SERVICE_DELIVERY) {
		service_reader(service, command->reader, &reader);
		return service_delivery_merge(&command->delivery, command->kept, &reader.delivery);
	}
	if (command->kind == SERVICE_RETAIN && service_log(service, command->log, &log) == 0)
		return service_retention_merge(&command->retain, command->kept,
		                               &(struct service_retention){log.retain_bytes, log.retain_ns});
	if (command->kind == SERVICE_COMPACT && !command->on && service_log(service, command->log, &log) == 0)
		return (int)(service_retention_exposed(&log) & ~command->kept);
	return 0;
}

/* ---- Warning ---- */

bool service_log_has_keys(const struct service_log *log)
{
	return log->compact && service_log_start(log) < log->next_offset;
}

static const char *warning_of_keys(struct service *service, const struct service_command *command)
{
	const bool switches = command->kind == SERVICE_COMPACT;
	const bool limits = command->kind == SERVICE_RETAIN || (command->kind == SERVICE_EXPIRE_KEYS && command->on);
	struct service_log log;
	if (switches && command->lifted != 0)
		return "the log now keeps all records: turning off compaction also removed its retention limits; set "
		       "them again if you want old records deleted";
	if (!(switches || limits) || command->kept == SERVICE_RETAIN_ALL ||
	    service_log(service, command->log, &log) != 0 || service_log_spares_keys(&log) ||
	    (log.retain_bytes == 0 && log.retain_ns == 0))
		return NULL;
	if (log.compact)
		return log.next_offset > 0 ? "'expire_keys' is on, so retention can delete a key's current value"
		                           : NULL;
	return switches || log.kept_count > 0 ? "'compact' is off, so retention can delete a key's current value"
	                                      : NULL;
}

/* Whether the log may stay stuck at its cap: retention keeps at least retain_bytes, rounded up to whole records. */
static bool may_stay_at_cap(const struct service_log *log)
{
	return log->cap != 0 && log->retain_bytes != 0 && log->retain_ns == 0 && !log->compact &&
	       (log->cap <= log->retain_bytes || log->cap - log->retain_bytes < SERVICE_RECORD_SIZE_MAX);
}

/* Whether a new retention limit may delete jobs that are waiting to run, because their reader lacks `keep`. */
static bool exposes_jobs(struct service *service, const struct service_command *command)
{
	struct service_reader reader = {0};
	if (command->kind != SERVICE_RETAIN || (command->retain.bytes == 0 && command->retain.time_ns == 0))
		return false;
	while (service_reader_next(service, command->log, reader.name, &reader))
		if (reader.waiting > 0 && !reader.keep)
			return true;
	return false;
}

const char *service_change_warning(struct service *service, const struct service_command *command)
{
	const char *const warning = warning_of_keys(service, command);
	struct service_log log;
	if (warning == NULL && command->kind == SERVICE_RETAIN && service_log(service, command->log, &log) == 0 &&
	    may_stay_at_cap(&log))
		return "appends may fail because the log can reach its size cap before retention deletes old records; "
		       "set 'cap' at least 1 MiB higher than 'bytes'";
	if (warning == NULL && exposes_jobs(service, command))
		return "jobs that are waiting to run may now expire under the log's retention limits; to protect them, "
		       "turn on 'keep' for their reader";
	return warning;
}

/* ---- Refusing ---- */

bool service_delay_is_overtaken(uint64_t delay_ns, bool keep, uint64_t retain_ns)
{
	return !keep && retain_ns != 0 && delay_ns >= retain_ns;
}

static const char *check_delay(const struct service_reader *reader, uint64_t retain_ns, char *text)
{
	char delay[SERVICE_DURATION_TEXT_SIZE], age[SERVICE_DURATION_TEXT_SIZE];
	if (!service_delay_is_overtaken(reader->delivery.delay_ns, reader->keep, retain_ns))
		return NULL;
	snprintf(text, SERVICE_REASON_SIZE,
	         "records would be deleted after %.24s, but the reader '%.64s' delays them by %.24s; increase the "
	         "retention age or turn on 'keep' for the reader",
	         service_duration_print(retain_ns, age), reader->name,
	         service_duration_print(reader->delivery.delay_ns, delay));
	return text;
}

static const char *check_readers(struct service *service, uint32_t log, uint64_t retain_ns, char *text)
{
	for (struct service_reader reader = {0}; service_reader_next(service, log, reader.name, &reader);)
		if (check_delay(&reader, retain_ns, text) != NULL)
			return text;
	return NULL;
}

const char *service_change_flaw(struct service *service, const struct service_command *command, char *text)
{
	struct service_reader reader;
	struct service_log log;
	if (service_log(service, command->log, &log) != 0)
		return NULL;
	if (command->kind == SERVICE_RETAIN)
		return (command->kept & SERVICE_RETAIN_AGE) != 0
		               ? NULL
		               : check_readers(service, log.id, command->retain.time_ns, text);
	if ((command->kind != SERVICE_DELIVERY && command->kind != SERVICE_KEEP_READER) ||
	    service_reader(service, command->reader, &reader) != 0)
		return NULL;
	if (command->kind == SERVICE_KEEP_READER) {
		reader.keep = command->on;
		return check_delay(&reader, log.retain_ns, text);
	}
	const struct service_delivery old = reader.delivery;
	reader.delivery = command->delivery;
	if (service_delivery_merge(&reader.delivery, command->kept, &old) < 0)
		return "'attempts' and 'dead_letter' must be set together the first time";
	const char *const flaw = service_delivery_flaw(&reader.delivery, log.id);
	return flaw != NULL ? flaw : check_delay(&reader, log.retain_ns, text);
}
