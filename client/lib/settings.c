/* settings: libclog's calls that change single settings, and those that take or give a delivery as text. */
#include "client/lib/private.h"

#include "base/error/error.h"
#include "service/text/reader_text.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

static_assert(CLOG_DELIVERY_TEXT_SIZE >= SERVICE_READER_TEXT_SIZE, "any delivery fits");

static int retain(struct clog_log *log, struct service_retention retention, unsigned kept)
{
	struct service_command command = {.kind = SERVICE_RETAIN, .log = log->id, .retain = retention, .kept = kept};
	return lib_command(log, &command);
}

int clog_retain_bytes(struct clog_log *log, uint64_t bytes)
{
	return retain(log, (struct service_retention){.bytes = bytes}, SERVICE_RETAIN_AGE);
}

int clog_retain_age(struct clog_log *log, uint64_t age_ns)
{
	return retain(log, (struct service_retention){.time_ns = age_ns}, SERVICE_RETAIN_BYTES);
}

int clog_cap(struct clog_log *log, uint64_t bytes)
{
	return retain(log, (struct service_retention){.cap = bytes != 0 ? bytes : SERVICE_CAP_NONE},
	              SERVICE_RETAIN_ALL);
}

static int refuse(struct clog_log *log, int status, const char *sentence)
{
	return clog_error_set(&log->cause, status, "%s", sentence);
}

#define FLAG_NAME(kind, field, ...) " " #field

static int find_flag(struct clog_log *log, const char *reader, const char *flag, enum service_command_kind *kind)
{
	if (service_flag_find(reader != NULL ? SERVICE_OF_READER : SERVICE_OF_LOG, flag, kind))
		return 0;
	return refuse(log, -EINVAL,
	              reader != NULL ? "unknown reader flag; valid flags are:" SERVICE_READER_FLAGS(FLAG_NAME)
	                             : "unknown log flag; valid flags are:" SERVICE_LOG_FLAGS(FLAG_NAME));
}

int clog_flag(struct clog_log *log, const char *reader, const char *flag, int *on)
{
	/* The answer to this command also refreshes the log's flags. */
	struct service_command refresh = {.kind = SERVICE_FIND_READERS, .log = log->id};
	struct service_reader found_reader = {0};
	struct service_log found_log;
	enum service_command_kind kind;
	int status = find_flag(log, reader, flag, &kind);
	if (status == 0)
		status = reader != NULL ? lib_find_reader(log, reader, &found_reader) : lib_command(log, &refresh);
	if (status == 0)
		status = service_log(log->service, log->id, &found_log);
	if (status == 0)
		*on = service_flag_is_on(service_command_row(kind), &found_log, &found_reader);
	return status;
}

int clog_set_flag(struct clog_log *log, const char *reader, const char *flag, int on)
{
	struct service_command command = {.log = log->id, .on = on != 0};
	struct service_reader found = {0};
	int status = find_flag(log, reader, flag, &command.kind);
	if (status == 0 && reader != NULL)
		status = lib_find_reader(log, reader, &found);
	command.reader = found.id;
	return status != 0 ? status : lib_command(log, &command);
}

/* Fills in and sends a SERVICE_DELIVERY command, after looking up the dead-letter log, whose name may be NULL. */
static int deliver(struct clog_log *log, const struct service_reader *reader, struct service_command *command,
                   const char *dead_letter)
{
	struct service_command find = {.kind = SERVICE_FIND_LOG, .name = dead_letter};
	const int status = dead_letter != NULL ? lib_command(log, &find) : 0;
	if (status == -ENOENT)
		return refuse(log, status, "the dead-letter log does not exist; create it first");
	command->kind = SERVICE_DELIVERY;
	command->log = log->id;
	command->reader = reader->id;
	command->delivery.dead_letter = (uint32_t)find.id;
	return status != 0 ? status : lib_command(log, command);
}

int clog_reader_set_delivery(struct clog_log *log, const char *name, const struct clog_delivery *delivery)
{
	struct service_reader reader;
	struct service_command command = {.delivery = {.in_flight = delivery->in_flight,
	                                               .attempts = delivery->attempts,
	                                               .timeout_ns = delivery->timeout_ns}};
	if ((delivery->attempts != 0) != (delivery->dead_letter != NULL))
		return refuse(log, -EINVAL, "'attempts' and 'dead_letter' must be set together");
	const int status = lib_find_reader(log, name, &reader);
	if (status != 0)
		return status;
	/* Preserve the newer settings, which struct clog_delivery lacks. Ask for that only if some are set, because a
	 * member of 0.3.0 would refuse it. */
	if (service_delivery_level(&reader.delivery) > SERVICE_QUEUE_LEVEL)
		command.kept = service_delivery_above(SERVICE_QUEUE_LEVEL);
	return deliver(log, &reader, &command, delivery->dead_letter);
}

static int deliver_text(struct clog_log *log, const char *name, const char *settings, bool keeps)
{
	struct service_command command = {0};
	struct service_reader reader;
	struct clog_error err = {0};
	char dead_letter[SERVICE_LOG_NAME_SIZE];
	if (service_delivery_parse(&command.delivery, dead_letter, keeps ? &command.kept : NULL, settings, &err) != 0)
		return refuse(log, -EINVAL, err.text);
	const int status = lib_find_reader(log, name, &reader);
	return status != 0 ? status : deliver(log, &reader, &command, dead_letter[0] != '\0' ? dead_letter : NULL);
}

int clog_reader_replace_delivery(struct clog_log *log, const char *name, const char *settings)
{
	return deliver_text(log, name, settings, false);
}

int clog_reader_change_delivery(struct clog_log *log, const char *name, const char *settings)
{
	return deliver_text(log, name, settings, true);
}

int clog_reader_delivery(struct clog_log *log, const char *name, char settings[CLOG_DELIVERY_TEXT_SIZE])
{
	struct service_reader reader;
	const int status = lib_find_reader(log, name, &reader);
	if (status == 0)
		service_delivery_print(&reader.delivery, client_dead_letter(log->client, reader.id), settings);
	return status;
}
