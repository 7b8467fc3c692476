#include "service/readers/early.h"

#include "service/readers/due.h"

#include <sys/param.h>

static const char *name_wait(bool delayed, bool due, uint32_t waiting)
{
	if (delayed)
		return "the reader's 'delay' setting";
	if (due)
		return "due times";
	return waiting > 0 ? "the pauses of waiting jobs" : NULL;
}

const char *service_early_for_reader(const struct service_log *log, const struct service_reader *reader)
{
	return name_wait(reader->delivery.delay_ns != 0, log->has_due, reader->waiting);
}

const char *service_early_for_hold(struct service *service, const struct service_hold *hold,
                                   const struct service_record *record, uint64_t now_ns)
{
	struct service_reader reader;
	struct service_log log;
	struct service_due due;
	if (service_reader(service, hold->reader, &reader) != 0 || service_log(service, reader.log, &log) != 0)
		return NULL;
	/* A client's copy of the reader may be as old as the hold. */
	reader.delivery.delay_ns = MAX(reader.delivery.delay_ns, hold->delay_ns);
	reader.waiting = MAX(reader.waiting, hold->waiting);
	if (record == NULL)
		return service_early_for_reader(&log, &reader);
	const uint64_t age_ns = now_ns - MIN(now_ns, record->time_ns);
	return name_wait(age_ns < reader.delivery.delay_ns,
	                 service_due_find(&due, record->attributes, record->time_ns) &&
	                         age_ns < service_due_wait(&due, record->time_ns),
	                 reader.waiting);
}

bool service_early_finishes_jobs(const struct service_reader *reader)
{
	return reader->delivery.attempts != 0 || reader->delivery.in_flight > 1;
}
