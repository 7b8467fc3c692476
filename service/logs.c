/* Finding and listing logs, and the rules for the names of logs and readers. */
#include "base/parse/parse.h"
#include "service/readers/readers.h"

#include <errno.h>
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
