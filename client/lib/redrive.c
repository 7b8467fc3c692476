/* redrive: libclog's call that sends dead letters back. */
#include "client/lib/private.h"

#include "service/readers/letters.h"

#include <errno.h>
#include <stdio.h>

int clog_reader_redrive(struct clog_log *log, const char *name, struct clog_redrive *redrive)
{
	uint64_t outdated;
	return clog_reader_redrive_keys(log, name, redrive, &outdated);
}

int clog_reader_redrive_keys(struct clog_log *log, const char *name, struct clog_redrive *redrive, uint64_t *outdated)
{
	struct service_command find = {.kind = SERVICE_FIND_LOG, .name = redrive->dead_letter};
	struct service_reader reader = {0};
	int status = lib_find_reader(log, name, &reader);
	if (status == 0 && find.name != NULL && (status = lib_command(log, &find)) == -ENOENT)
		clog_error_as(&log->cause, REFUSAL_NO_DEAD_LETTER_LOG, "the dead-letter log does not exist");
	struct service_redrive run = {.from = find.name != NULL ? (uint32_t)find.id : SERVICE_REDRIVE_OWN,
	                              .with_unlabelled = redrive->with_unlabelled != 0,
	                              .offset = redrive->first,
	                              .end = redrive->end != 0 ? redrive->end : SERVICE_REDRIVE_ALL};
	struct service_command command = {
		.kind = SERVICE_REDRIVE, .log = log->id, .reader = reader.id, .redrive = &run};
	while (status == 0 && run.offset < run.end)
		status = lib_command(log, &command);
	redrive->sent = run.sent;
	redrive->foreign = run.foreign;
	redrive->unlabelled = run.unlabelled;
	redrive->damaged = run.damaged;
	*outdated = run.outdated;
	return status;
}
