/* Finding and listing logs, and the rules for the names of logs and readers. */
#include "base/parse/parse.h"
#include "service/keys.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

int service_log(struct service *service, uint32_t id, struct service_log *log)
{
	return service->ops->log_at(service, id % SERVICE_LOG_SLOTS, log) && log->id == id ? 0 : -EIDRM;
}

int service_log_find(struct service *service, const char *name, struct service_log *log)
{
	if (strcmp(name, SERVICE_DEFAULT_LOG_NAME) == 0)
		return service_log(service, SERVICE_DEFAULT_LOG, log);
	const struct service_log *found = service->ops->log_named == NULL ? NULL
	                                                                  : service->ops->log_named(service, name);
	if (found == NULL)
		return -ENOENT;
	service_log_copy(log, found);
	return 0;
}

bool service_log_next(struct service *service, uint32_t *slot, struct service_log *log)
{
	while (*slot < SERVICE_LOG_SLOTS)
		if (service->ops->log_at(service, (*slot)++, log))
			return true;
	return false;
}

static bool is_among(char letter, const char *letters)
{
	return letter != '\0' && strchr(letters, letter) != NULL;
}

/* Whether the text has only the letters of names, and no dot first. */
static bool is_word(const char *text, size_t size, bool escapes)
{
	static const char hex[] = "0123456789ABCDEF";
	for (size_t i = 0; i < size; i++) {
		const bool escape = escapes && text[i] == '%' && i + 2 < size && is_among(text[i + 1], hex) &&
		                    is_among(text[i + 2], hex);
		if (!escape && !is_among(text[i], PARSE_NAME_BYTES))
			return false;
	}
	return size > 0 && text[0] != '.';
}

static bool is_partition(const char *digits, size_t size)
{
	uint64_t number;
	return parse_canonical_decimal(digits, size, 99999, &number) && number > 0;
}

const char *service_log_name_flaw(const char *name, size_t size)
{
	/* Members judge entries by this list: a change of it is a change of the format. The access list reads "Log" as
	 * "log". */
	static const char *const taken[] = {"acl", "append", "cluster", "leader", "log", "records", "self", "status"};
	const char *const at = memchr(name, '@', size);
	const size_t stem = at != NULL ? (size_t)(at - name) : size;
	if (size >= SERVICE_LOG_NAME_SIZE || !is_word(name, stem, false))
		return "a log's name has 1 to 255 of A-Z a-z 0-9 . _ - and does not begin with a dot";
	if (at != NULL && !is_partition(at + 1, size - stem - 1))
		return "an @ in a log's name is followed by a partition's number, from 1 to 99999, and nothing else";
	if (at != NULL && stem == strlen(SERVICE_DEFAULT_LOG_NAME) && memcmp(name, SERVICE_DEFAULT_LOG_NAME, stem) == 0)
		return NULL;
	for (size_t i = 0; i < sizeof taken / sizeof taken[0]; i++)
		if (strlen(taken[i]) == stem && strncasecmp(taken[i], name, stem) == 0)
			return "the names acl, append, cluster, leader, log, records, self and status are taken, in "
			       "any letter case";
	return NULL;
}

const char *service_reader_name_flaw(const char *name, size_t size)
{
	if (size >= SERVICE_LOG_NAME_SIZE || !is_word(name, size, true))
		return "a reader's name has 1 to 255 of A-Z a-z 0-9 . _ - and does not begin with a dot; a % is "
		       "followed by two of 0-9 A-F";
	return NULL;
}

uint32_t service_name_level(const char *name, size_t size)
{
	const bool plain = size < SERVICE_NAME_SIZE && memchr(name, '@', size) == NULL &&
	                   memchr(name, '%', size) == NULL;
	return plain ? 2 : SERVICE_NAME_LEVEL;
}

/* What a command uses for the first time, and what a version without that lacks. */
struct novelty {
	const char *first, *lack;
};

static struct novelty novelty_of(const struct service_command *command)
{
	const bool creates = command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_CREATE_READER;
	if (creates && service_name_level(command->name, strlen(command->name)) == SERVICE_NAME_LEVEL)
		return (struct novelty){"name with an @, a % or over 63 bytes",
		                        "no names with an @, a % or over 63 bytes"};
	if (service_command_row(command->kind)->subject == SERVICE_OF_LOG &&
	    service_command_row(command->kind)->level == SERVICE_KEYS_LEVEL)
		return (struct novelty){"compacted log", "no compaction"};
	if (command->kind == SERVICE_COMPRESS)
		return (struct novelty){"use of compression", "no compression"};
	if (command->kind == SERVICE_SET)
		return (struct novelty){"grant of the right read", "no read-only right"};
	if (command->kind == SERVICE_CONFIGURE)
		return (struct novelty){"stored setting of a topic", "no stored settings of topics"};
	if (command->kind == SERVICE_RETAIN)
		return (struct novelty){"cap", "no caps"};
	if (command->kind == SERVICE_REDRIVE)
		return (struct novelty){"redrive", "no redrive"};
	if (command->kind == SERVICE_FIND_FAILING && command->failing_from != 0)
		return (struct novelty){"page of failing records", "no pages of failing records"};
	if (command->kind == SERVICE_WAKE || command->kind == SERVICE_FIND_WAITING)
		return (struct novelty){"wake", "no `wake` or `waiting`"};
	if (service_command_level(command) > SERVICE_JOBS_LEVEL)
		return (struct novelty){"use of this setting", "no such setting"};
	if (service_command_row(command->kind)->level == SERVICE_JOBS_LEVEL ||
	    service_command_level(command) == SERVICE_JOBS_LEVEL)
		return (struct novelty){"retry=, delay=, pause or skip", "no retries, delays, pauses and skips"};
	if (command->kind == SERVICE_DELIVERY)
		return (struct novelty){"work queue", "no work queues"};
	if (service_command_row(command->kind)->level > 2)
		return (struct novelty){"Kafka producer or group", "no Kafka producers and groups"};
	return (struct novelty){"new log or reader", "only one log"};
}

static const char *name_old_member(struct service *service, const struct service_command *command,
                                   char text[SERVICE_REASON_SIZE])
{
	const struct novelty novelty = novelty_of(command);
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count; i++) {
		if (members[i].id != command->old_member)
			continue;
		if (members[i].state == SERVICE_UNREACHABLE)
			snprintf(text, SERVICE_REASON_SIZE,
			         "member %.63s cannot be reached, and the first %s needs every member: start or "
			         "remove it",
			         members[i].name, novelty.first);
		else
			snprintf(text, SERVICE_REASON_SIZE,
			         "member %.63s runs a version of clog that has %s: upgrade it", members[i].name,
			         novelty.lack);
		return text;
	}
	snprintf(text, SERVICE_REASON_SIZE, "a member runs a version of clog that has %s: upgrade it", novelty.lack);
	return text;
}

static const char *reader_reason(const struct service_command *command, int status)
{
	static_assert(SERVICE_READERS_MAX == 10000, "a sentence names it");
	const bool creates = command->kind == SERVICE_CREATE_READER;
	const char *flaw = creates ? service_reader_name_flaw(command->name, strlen(command->name)) : NULL;
	if (command->kind == SERVICE_DELIVERY || command->kind == SERVICE_KEEP_READER)
		flaw = "another change came between, and the settings do not go together: look at them, and ask again";
	switch (status) {
	case -ENOENT:
		return command->kind == SERVICE_DELIVERY ? "the dead-letter log does not exist: create it first" : NULL;
	case -EIDRM:
		return service_command_row(command->kind)->subject == SERVICE_OF_READER ? "the reader was removed"
		                                                                        : NULL;
	case -EINVAL:
		if (command->kind == SERVICE_SKIP || command->kind == SERVICE_WAKE)
			return "the log has no record at that offset yet";
		return flaw != NULL ? flaw : "the offset lies past the end of the log";
	case -EBUSY:
		return command->kind == SERVICE_SKIP || command->kind == SERVICE_PAUSE_READER
		               ? "a Kafka group holds the reader: stop its consumers first"
		               : NULL;
	case -EOVERFLOW:
		return "the reader remembers too many single records: handle or skip earlier ones first";
	case -EEXIST:
		return "the log has a reader of that name already";
	case -EMLINK:
		return "a cluster has at most 10,000 readers: remove one first";
	default:
		return NULL;
	}
}

const char *service_log_reason(struct service *service, const struct service_command *command, int status,
                               char text[SERVICE_REASON_SIZE])
{
	static_assert(SERVICE_LOGS_MAX == 10000, "a sentence names it");
	const struct service_command_row *row = service_command_row(command->kind);
	const bool creates = command->kind == SERVICE_CREATE_LOG;
	if (command->kind == SERVICE_RAISE && status != -EUCLEAN)
		return service_level_reason(service, command, status, text);
	if (command->kind == SERVICE_REDRIVE && service_redrive_reason(service, command, status) != NULL)
		return service_redrive_reason(service, command, status);
	if (status == -EINVAL && service_change_flaw(service, command, text) != NULL)
		return service_change_flaw(service, command, text);
	if (service_command_has_readers(row) && reader_reason(command, status) != NULL)
		return reader_reason(command, status);
	switch (status) {
	case -EIDRM:
		return "the log was removed";
	case -EUCLEAN:
		return "damage on the member's disk hides where the logs end";
	case -ENOENT:
		return command->kind == SERVICE_FIND_LOG ? "there is no such log" : NULL;
	case -EINVAL:
		return creates ? service_log_name_flaw(command->name, strlen(command->name)) : NULL;
	case -EEXIST:
		return creates ? "there is a log of that name already" : NULL;
	case -EMLINK:
		return "a cluster has at most 10,000 logs besides \"log\", and a compacted one counts twice: "
		       "remove one first";
	case -EPROTONOSUPPORT:
		return row->level > 1 || service_command_level(command) > 1 ? name_old_member(service, command, text)
		                                                            : NULL;
	case -EBUSY:
		return command->kind == SERVICE_REMOVE_LOG
		               ? "the log is a reader's dead-letter log: change that reader's delivery first"
		               : NULL;
	case -EOVERFLOW:
		return command->kind == SERVICE_CONFIGURE ? "the room for topics' settings is used up: delete some"
		                                          : NULL;
	case -ENOTEMPTY:
		return "the log still has records: trim it to its end first";
	case -EMEDIUMTYPE:
		return "the log is not compacted: turn compact on first";
	case -EIO:
		return command->kind == SERVICE_COMPACT_NOW ? "a damaged record stops compaction until it is repaired"
		                                            : NULL;
	case -EPERM:
		if (command->kind == SERVICE_TRIM)
			return "the log is compacted, and a trim would drop current values: compact it instead, or "
			       "turn expire_keys on or compact off first";
		return command->kind == SERVICE_REMOVE_LOG ? "the log \"log\" cannot be removed" : NULL;
	default:
		return NULL;
	}
}
