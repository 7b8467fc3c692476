#include "cmd/tool/report.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "service/text/reader_text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* Long names are cut, so that the rest of the line fits. */
#define NAME "%.160s"
#define SUBJECT_SIZE 384u

bool report_quiet;

void report_change(const char *format, ...)
{
	struct clog_error line = {0};
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(line.text, sizeof line.text, format, arguments);
	va_end(arguments);
	if (!report_quiet && output_errors_are_for_people())
		clog_say(&line);
}

static const char *size_text(uint64_t bytes, bool units, char text[SERVICE_SIZE_TEXT_SIZE])
{
	snprintf(text, SERVICE_SIZE_TEXT_SIZE, "%" PRIu64, bytes);
	return units ? service_size_print(bytes, text) : text;
}

const char *report_limits(uint64_t bytes, uint64_t time_ns, uint64_t cap, bool units, char text[REPORT_LIMITS_SIZE])
{
	char size[SERVICE_SIZE_TEXT_SIZE], age[SERVICE_DURATION_TEXT_SIZE], most[SERVICE_SIZE_TEXT_SIZE];
	snprintf(age, sizeof age, "%.12gs", (double)time_ns / 1e9);
	if (units && time_ns != 0)
		service_duration_print(time_ns, age);
	snprintf(text, REPORT_LIMITS_SIZE, "%s%s%s%s%s%s", bytes != 0 ? " bytes=" : "",
	         bytes != 0 ? size_text(bytes, units, size) : "", time_ns != 0 ? " age=" : "", time_ns != 0 ? age : "",
	         cap != 0 ? " cap=" : "", cap != 0 ? size_text(cap, units, most) : "");
	return text;
}

static void report_flag(enum service_command_kind kind, bool on, const char *subject)
{
	if (kind == SERVICE_PAUSE_READER)
		report_change("%s %s", on ? "paused" : "resumed", subject);
	else
		report_change("set %s=%s for %s", service_command_row(kind)->word, on ? "yes" : "no", subject);
}

static void report_retention(const struct service_retention *limits, const char *subject)
{
	char text[REPORT_LIMITS_SIZE];
	report_change("set the retention of %s to%s%s", subject,
	              limits->bytes == 0 && limits->time_ns == 0 ? " all (no size or age limit)" : "",
	              report_limits(limits->bytes, limits->time_ns, limits->cap, true, text));
}

static void report_trim(const struct service_log *before, const struct service_log *after, const char *subject)
{
	const uint64_t count = after->first_offset - before->first_offset + before->kept_count - after->kept_count;
	if (after->name[0] == '\0') /* the log was removed meanwhile */
		report_change("trimmed %s", subject);
	else if (count == 0)
		report_change("nothing to trim: %s starts at offset %" PRIu64, subject, service_log_start(after));
	else
		report_change("trimmed %" PRIu64 " record%s from %s, which now starts at offset %" PRIu64, count,
		              count == 1 ? "" : "s", subject, service_log_start(after));
}

static void report_log(const struct remote *remote, const struct service_command *command,
                       const struct service_log *before)
{
	const struct service_log after = remote_log(remote);
	char subject[SUBJECT_SIZE];
	snprintf(subject, sizeof subject, "the log '" NAME "'",
	         command->kind == SERVICE_CREATE_LOG ? command->name : before->name);
	if (command->kind == SERVICE_RETAIN) {
		struct service_retention limits = command->retain;
		service_retention_merge(&limits, command->kept,
		                        &(struct service_retention){before->retain_bytes, before->retain_ns});
		limits.cap = service_cap_after(command->retain.cap, before->cap);
		report_retention(&limits, subject);
	} else if (command->kind == SERVICE_TRIM) {
		report_trim(before, &after, subject);
	} else if (command->kind == SERVICE_CREATE_LOG || command->kind == SERVICE_REMOVE_LOG) {
		report_change("%s %s", command->kind == SERVICE_CREATE_LOG ? "created" : "removed", subject);
	} else {
		report_flag(command->kind, command->on, subject);
	}
}

static void report_reader(const struct remote *remote, const struct service_command *command,
                          const struct service_log *log)
{
	char subject[SUBJECT_SIZE], text[SERVICE_READER_TEXT_SIZE];
	snprintf(subject, sizeof subject, "the reader '" NAME "/" NAME "'", log->name, command->name);
	switch (command->kind) {
	case SERVICE_CREATE_READER:
		report_change("created %s at offset %" PRIu64, subject, MAX(command->offset, log->first_offset));
		break;
	case SERVICE_MOVE_READER:
		report_change("moved %s to offset %" PRIu64, subject, command->offset);
		break;
	case SERVICE_REMOVE_READER:
		report_change("removed %s", subject);
		break;
	case SERVICE_DELIVERY:
		service_delivery_print(&command->delivery, client_dead_letter(remote->clients[0], command->reader),
		                       text);
		report_change("set the delivery settings of %s to %s", subject, text);
		break;
	default:
		report_flag(command->kind, command->on, subject);
	}
}

void report_command(const struct remote *remote, const struct service_command *command,
                    const struct service_log *before)
{
	(service_command_has_readers(service_command_row(command->kind)) ? report_reader : report_log)(remote, command,
	                                                                                               before);
}

void report_request(const struct service_topic_request *request, const struct service_log *first)
{
	static const char *const places[] = {[SERVICE_AT_FIRST] = "the first record",
	                                     [SERVICE_AT_END] = "the end",
	                                     [SERVICE_AT_TIME] = "the specified time"};
	char subject[SUBJECT_SIZE];
	if (request->group[0] != '\0')
		snprintf(subject, sizeof subject, "the group '" NAME "' of the topic '" NAME "'", request->group,
		         request->topic);
	else
		snprintf(subject, sizeof subject, "the topic '" NAME "'", request->topic);
	/* CREATE may also add partitions to an existing topic, or change nothing. */
	if (request->kind == SERVICE_TOPIC_CREATE && request->partitions > 0)
		report_change("%s now has %" PRIu64 " partition%s", subject, request->partitions,
		              request->partitions == 1 ? "" : "s");
	else if (request->kind == SERVICE_TOPIC_CREATE)
		report_change("created %s (unless it already existed)", subject);
	else if (request->kind == SERVICE_TOPIC_TRIM)
		report_change("trimmed all records from %s", subject);
	else if (request->kind == SERVICE_TOPIC_RETAIN && first->name[0] != '\0')
		report_retention(&(struct service_retention){first->retain_bytes, first->retain_ns, first->cap},
		                 subject);
	else if (request->kind == SERVICE_TOPIC_RETAIN)
		report_change("set the retention of %s", subject);
	else if (request->kind == SERVICE_TOPIC_FLAG)
		report_flag(request->flag, request->on, subject);
	else if (request->kind == SERVICE_GROUP_MOVE)
		report_change("moved %s to %s", subject, places[request->place]);
	else
		report_change("removed %s", subject);
}

void report_member(const char *name, const char *role)
{
	if (role == NULL)
		report_change("removed the member '%s' from the cluster", name);
	else
		report_change("the member '%s' is now %s %s", name, strcmp(role, "leader") == 0 ? "the" : "a", role);
}
