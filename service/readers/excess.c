#include "service/readers/excess.h"

#include "base/clock/clock.h"
#include "service/readers/letters.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define SECOND_NS UINT64_C(1000000000)
#define MANUAL "docs/operate/disks.md#readers-that-keep-space"

bool service_excess_is_urgent(uint64_t excess_size, uint64_t stored_size, uint64_t room_size)
{
	return excess_size > stored_size / SERVICE_EXCESS_SHARE &&
	       excess_size >= room_size / SERVICE_EXCESS_ROOM_FACTOR;
}

bool service_excess_blame(struct service *service, int status, uint32_t log_id, struct service_log *log,
                          struct service_reader *reader)
{
	if (status == -ENOSPC)
		return service->disk_reader != 0 && service_reader(service, service->disk_reader, reader) == 0 &&
		       reader->excess.size > 0 && service_log(service, reader->log, log) == 0;
	if (status != -EDQUOT || service_log(service, log_id, log) != 0)
		return false;
	reader->excess.size = 0;
	for (struct service_reader next = {0}; service_reader_next(service, log_id, next.name, &next);)
		if (next.excess.size > reader->excess.size)
			*reader = next;
	return service_excess_is_urgent(reader->excess.size, service_log_size(log), 0);
}

const char *service_excess_print(const struct service_log *log, const struct service_reader *reader,
                                 char text[SERVICE_EXCESS_TEXT_SIZE])
{
	char size[SERVICE_SIZE_TEXT_SIZE];
	char due[CLOCK_TEXT_SIZE] = "";
	if (reader->excess.due_ns != 0)
		clock_print_utc((time_t)(reader->excess.due_ns / SECOND_NS), due);
	(void)snprintf(text, SERVICE_EXCESS_TEXT_SIZE,
	               "reader '%.80s' of log '%.80s' keeps %s past the retention, because it has not finished offset "
	               "%" PRIu64 "%s%s",
	               reader->name, log->name, service_size_print_rounded(reader->excess.size, size),
	               reader->excess.offset, due[0] != '\0' ? ", which is due at " : "", due);
	return text;
}

const char *service_excess_advice(const struct service_reader *reader)
{
	if (strcmp(reader->name, SERVICE_REDRIVE_READER) == 0)
		return "send the dead letters back with 'clog reader redrive'";
	if (reader->paused)
		return "let it continue with 'clog reader resume'";
	if (service_reader_is_history(reader))
		return "run 'clog history save --now', and check that it runs regularly";
	if (reader->failing > 0)
		return "if 'clog reader failing' lists that job, fix its cause; otherwise see " MANUAL;
	if (reader->excess.due_ns != 0)
		return "allow more space until then, or move the job (" MANUAL ")";
	return "check that its consumers run and keep up";
}
