/* Finding and listing logs, and the rules for the names of logs and readers. */
#include "base/parse/parse.h"
#include "service/keys.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

int service_log(struct service *service, uint32_t id, struct service_log *log)
{
	return service->ops->log_at(service, id % SERVICE_LOG_SLOTS, log) && log->id == id ? 0 : -EIDRM;
}

bool service_log_at(struct service *service, uint32_t slot, struct service_log *log)
{
	return service->ops->log_at(service, slot, log);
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

/* Whether the text has only the characters allowed in names, and no dot first. `escapes` also allows %XX. */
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
	/* Members validate log entries against this list, so changing it changes the format. Case is ignored, because
	 * the access list reads "Log" as "log". */
	static const char *const taken[] = {"acl", "append", "cluster", "leader", "log", "records", "self", "status"};
	const char *const at = memchr(name, '@', size);
	const size_t stem = at != NULL ? (size_t)(at - name) : size;
	if (size >= SERVICE_LOG_NAME_SIZE || !is_word(name, stem, false))
		return "a log name must be 1 to 255 characters from A-Z a-z 0-9 . _ - and must not start with a dot";
	if (at != NULL && !is_partition(at + 1, size - stem - 1))
		return "'@' in a log name must be followed by a partition number (1 to 99999), as in 'orders@1'";
	if (at != NULL && stem == strlen(SERVICE_DEFAULT_LOG_NAME) && memcmp(name, SERVICE_DEFAULT_LOG_NAME, stem) == 0)
		return NULL;
	for (size_t i = 0; i < sizeof taken / sizeof taken[0]; i++)
		if (strlen(taken[i]) == stem && strncasecmp(taken[i], name, stem) == 0)
			return "the names acl, append, cluster, leader, log, records, self and status are reserved "
			       "(regardless of case)";
	return NULL;
}

const char *service_reader_name_flaw(const char *name, size_t size)
{
	if (size >= SERVICE_LOG_NAME_SIZE || !is_word(name, size, true))
		return "a reader name must be 1 to 255 characters from A-Z a-z 0-9 . _ - or escapes such as %2F, and "
		       "must not start with a dot";
	return NULL;
}

uint32_t service_name_level(const char *name, size_t size)
{
	const bool plain = size < SERVICE_NAME_SIZE && memchr(name, '@', size) == NULL &&
	                   memchr(name, '%', size) == NULL;
	return plain ? 2 : SERVICE_NAME_LEVEL;
}

/* Names the feature that the command needs and that older versions lack, for an error message. */
static const char *novelty_of(const struct service_command *command)
{
	const bool creates = command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_CREATE_READER;
	if (creates && service_name_level(command->name, strlen(command->name)) == SERVICE_NAME_LEVEL)
		return "names with '@', '%' or more than 63 bytes";
	if (service_command_row(command->kind)->subject == SERVICE_OF_LOG &&
	    service_command_row(command->kind)->level == SERVICE_KEYS_LEVEL)
		return "compaction";
	if (command->kind == SERVICE_COMPRESS)
		return "compression";
	if (command->kind == SERVICE_IDS)
		return "append ids";
	if (command->kind == SERVICE_SET)
		return "the right 'read'";
	if (command->kind == SERVICE_CONFIGURE)
		return "stored topic settings";
	if (command->kind == SERVICE_RETAIN)
		return "size caps";
	if (command->kind == SERVICE_FENCE)
		return "fencing tokens";
	if (command->kind == SERVICE_BREAK_LOCKS)
		return "breaking locks";
	if (command->kind == SERVICE_REDRIVE)
		return "dead-letter redrive";
	if (command->kind == SERVICE_FIND_FAILING && command->failing_from != 0)
		return "paged listings of failing records";
	if (command->kind == SERVICE_WAKE || command->kind == SERVICE_FIND_WAITING)
		return "the commands 'wake' and 'waiting'";
	if (service_command_level(command) > SERVICE_JOBS_LEVEL)
		return "this setting";
	if (service_command_row(command->kind)->level == SERVICE_JOBS_LEVEL ||
	    service_command_level(command) == SERVICE_JOBS_LEVEL)
		return "retry and delay settings, pausing readers or skipping records";
	if (command->kind == SERVICE_DELIVERY)
		return "work queues";
	if (service_command_row(command->kind)->level > 2)
		return "Kafka producers and groups";
	return "multiple logs or named readers";
}

static const char *name_old_member(struct service *service, const struct service_command *command,
                                   char text[SERVICE_REASON_SIZE])
{
	const char *const novelty = novelty_of(command);
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count; i++) {
		if (members[i].id != command->old_member)
			continue;
		if (members[i].state == SERVICE_UNREACHABLE)
			snprintf(text, SERVICE_REASON_SIZE,
			         "member '%.63s' is unreachable; start or remove it (all members must be online the "
			         "first time you use %s)",
			         members[i].name, novelty);
		else
			snprintf(text, SERVICE_REASON_SIZE,
			         "member '%.63s' runs an old version of clog that does not support %s; upgrade it",
			         members[i].name, novelty);
		return text;
	}
	snprintf(text, SERVICE_REASON_SIZE, "a member runs an old version of clog that does not support %s; upgrade it",
	         novelty);
	return text;
}

static const char *reader_reason(const struct service_command *command, int status)
{
	static_assert(SERVICE_READERS_MAX == 10000, "a sentence names it");
	const bool creates = command->kind == SERVICE_CREATE_READER;
	const char *flaw = creates ? service_reader_name_flaw(command->name, strlen(command->name)) : NULL;
	if (command->kind == SERVICE_DELIVERY || command->kind == SERVICE_KEEP_READER)
		flaw = "the reader's settings were changed at the same time by another request; check them and try "
		       "again";
	switch (status) {
	case -ENOENT:
		return command->kind == SERVICE_DELIVERY ? "the dead-letter log does not exist; create it first" : NULL;
	case -EIDRM:
		return service_command_row(command->kind)->subject == SERVICE_OF_READER ? "the reader was removed"
		                                                                        : NULL;
	case -EINVAL:
		if (command->kind == SERVICE_SKIP || command->kind == SERVICE_WAKE)
			return "the log has no record at that offset yet";
		return flaw != NULL ? flaw : "the offset is past the end of the log";
	case -EBUSY:
		return command->kind == SERVICE_SKIP || command->kind == SERVICE_PAUSE_READER
		               ? "the reader is in use by a Kafka consumer group; stop its consumers first"
		               : NULL;
	case -EOVERFLOW:
		return "too many records were acknowledged or skipped while earlier ones are still unfinished; "
		       "acknowledge or skip those first";
	case -EEXIST:
		return "a reader with that name already exists";
	case -EMLINK:
		return "too many readers (at most 10,000 per cluster); remove one first";
	default:
		return NULL;
	}
}

static const char *lock_reason(const struct service_command *command, int status)
{
	const bool breaks = command->kind == SERVICE_BREAK_LOCKS;
	if (command->kind == SERVICE_FENCE && status == -ENOLCK)
		return "the lock is not held";
	if (breaks && status == -ESRCH)
		return command->lock_pid != 0 ? "no process with that pid holds a lock on the key"
		                              : "nobody holds a lock on the key";
	if (breaks && status == -EAGAIN)
		return "the leader is new, or is breaking another lock; try again";
	return NULL;
}

/* Names the reader that keeps old values readable, and a remedy. NULL at a client, which has the server's sentence. */
static const char *name_obstacle(struct service *service, const struct service_command *command,
                                 char text[SERVICE_REASON_SIZE])
{
	struct service_reader reader;
	if (service_reader(service, (uint32_t)command->obstacle, &reader) != 0)
		return NULL;
	const char *const remedy = strcmp(reader.name, SERVICE_REDRIVE_READER) == 0 ? "redrive the dead letters"
	                           : reader.waiting > 0 ? "wake its waiting jobs and let it catch up"
	                                                : "let it catch up";
	snprintf(text, SERVICE_REASON_SIZE,
	         "replaced or removed values are still readable, because the reader '%s' is at offset %" PRIu64
	         "; %s, or move it to the end to give up its records, and compact again",
	         reader.name, reader.offset, remedy);
	return text;
}

static const char *argument_flaw(struct service *service, const struct service_command *command,
                                 char text[SERVICE_REASON_SIZE])
{
	return command->kind == SERVICE_IDS ? "invalid window: expected 0, or a duration from 5m to 1d"
	                                    : service_change_flaw(service, command, text);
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
	if (status == -EINVAL && argument_flaw(service, command, text) != NULL)
		return argument_flaw(service, command, text);
	if (service_command_has_readers(row) && reader_reason(command, status) != NULL)
		return reader_reason(command, status);
	switch (status) {
	case -EIDRM:
		return "the log was removed";
	case -EUCLEAN:
		return "data on the member's disk is corrupt, so it cannot determine where the logs end; restore the "
		       "cluster from a backup";
	case -ENOENT:
		return command->kind == SERVICE_FIND_LOG ? "no such log" : NULL;
	case -EINVAL:
		return creates ? service_log_name_flaw(command->name, strlen(command->name)) : NULL;
	case -EEXIST:
		return creates ? "a log with that name already exists" : NULL;
	case -EMLINK:
		return "too many logs (at most 10,000; each compacted log counts twice); remove one first";
	case -EPROTONOSUPPORT:
		return row->level > 1 || service_command_level(command) > 1 ? name_old_member(service, command, text)
		                                                            : NULL;
	case -EBUSY:
		return command->kind == SERVICE_REMOVE_LOG ? "a reader sends its dead letters to this log; change that "
		                                             "reader's delivery settings first"
		                                           : NULL;
	case -EOVERFLOW:
		return command->kind == SERVICE_CONFIGURE
		               ? "the cluster has no room for more topic settings; delete some first"
		               : NULL;
	case -ENOTEMPTY:
		return "the log is not empty; if you mean to lose the whole log, trim all its records first";
	case -EMEDIUMTYPE:
		return "the log is not compacted; check its name, or turn on 'compact' first, which drops replaced "
		       "values and refuses records without a key";
	case -ETXTBSY:
		return name_obstacle(service, command, text);
	case -EIO:
		return command->kind == SERVICE_COMPACT_NOW || command->kind == SERVICE_CHECK_COMPACTION
		               ? "cannot compact the log until a damaged record in it is repaired"
		               : NULL;
	case -EPERM:
		if (command->kind == SERVICE_TRIM)
			return "cannot trim a compacted log, because keys could lose their current values; to trim it "
			       "anyway, turn on 'expire_keys'";
		return command->kind == SERVICE_REMOVE_LOG ? "the default log 'log' cannot be removed" : NULL;
	default:
		return lock_reason(command, status);
	}
}
