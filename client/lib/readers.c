/* readers: libclog's calls for named readers, parts and time. */
#include "client/lib/private.h"

#include "service/readers/activity.h"
#include "service/readers/queue.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct clog_reader {
	struct clog_log *log; /* the reader's own handle; the consumer runs on its loop */
	struct client_consumer *consumer;
	int deadline_ms;
};

int clog_seek(struct clog_log *log, uint64_t time_ns, uint64_t *offset)
{
	struct signals signals;
	int status = clog_ends(log, NULL, NULL); /* makes a lagging member catch up first */
	if (status != 0)
		return status;
	lib_enter(log, &signals);
	status = lib_read(log, &(struct service_read){.kind = SERVICE_SEEK, .log = log->id, .time_ns = time_ns});
	if (status == 0)
		*offset = log->read.record.offset;
	return lib_leave(log, &signals, status);
}

int clog_whole_parts(struct clog_log *log, int on)
{
	return lib_command(log, &(struct service_command){.kind = SERVICE_WHOLE_PARTS, .log = log->id, .on = on != 0});
}

/* ---- Manage readers ---- */

static int refresh(struct clog_log *log)
{
	return lib_command(log, &(struct service_command){.kind = SERVICE_FIND_READERS, .log = log->id});
}

int lib_find_reader(struct clog_log *log, const char *name, struct service_reader *reader)
{
	const int status = refresh(log);
	if (status != 0 || service_reader_find(log->service, log->id, name, reader) == 0)
		return status;
	return clog_error_as(&log->cause, REFUSAL_NO_SUCH_READER, "no such reader");
}

static int change(struct clog_log *log, const char *name, struct service_command *command)
{
	struct service_reader reader = {0};
	const int status = lib_find_reader(log, name, &reader);
	command->log = log->id;
	command->reader = reader.id;
	return status != 0 ? status : lib_command(log, command);
}

int clog_reader_create(struct clog_log *log, const char *name, uint64_t offset)
{
	struct service_command command = {
		.kind = SERVICE_CREATE_READER, .log = log->id, .name = name, .offset = offset};
	return lib_command(log, &command);
}

int clog_reader_move(struct clog_log *log, const char *name, uint64_t offset)
{
	return change(log, name, &(struct service_command){.kind = SERVICE_MOVE_READER, .offset = offset});
}

int clog_reader_keep(struct clog_log *log, const char *name, int keep)
{
	return change(log, name, &(struct service_command){.kind = SERVICE_KEEP_READER, .on = keep != 0});
}

int clog_reader_pause(struct clog_log *log, const char *name, int paused)
{
	return change(log, name, &(struct service_command){.kind = SERVICE_PAUSE_READER, .on = paused != 0});
}

int clog_reader_skip(struct clog_log *log, const char *name, uint64_t offset)
{
	return change(log, name, &(struct service_command){.kind = SERVICE_SKIP, .offset = offset});
}

int clog_reader_remove(struct clog_log *log, const char *name)
{
	return change(log, name, &(struct service_command){.kind = SERVICE_REMOVE_READER});
}

int clog_reader_list(struct clog_log *log, int (*each)(const struct clog_reader_info *info, void *arg), void *arg)
{
	struct service_reader reader = {0};
	struct service_log found;
	int status = lib_command(
		log, &(struct service_command){.kind = SERVICE_FIND_READERS, .log = log->id, .survey = true});
	if (status == 0)
		status = service_log(log->service, log->id, &found);
	while (status == 0 && service_reader_next(log->service, log->id, reader.name, &reader)) {
		const struct service_activity activity = service_activity(log->service, &reader);
		const struct clog_reader_info info = {.name = reader.name,
		                                      .offset = reader.offset,
		                                      .keep = reader.keep,
		                                      .paused = reader.paused,
		                                      .lag = service_reader_lag(&found, &reader),
		                                      .skipped = reader.skipped,
		                                      .workers = activity.workers,
		                                      .in_flight = activity.in_flight,
		                                      .failing = activity.failing,
		                                      .dead = activity.dead,
		                                      .age_ms = activity.age_ms,
		                                      .waiting = activity.waiting};
		status = each(&info, arg);
	}
	return status;
}

int clog_reader_status(struct clog_log *log, const char *name, struct clog_reader_status *status)
{
	struct service_reader reader;
	struct service_log found;
	int rc = lib_find_reader(log, name, &reader);
	if (rc == 0)
		rc = service_log(log->service, log->id, &found);
	if (rc != 0)
		return rc;
	const struct service_delivery *delivery = &reader.delivery;
	*status = (struct clog_reader_status){
		.offset = reader.offset,
		.lag = service_reader_lag(&found, &reader),
		.handled = reader.handled,
		.skipped = reader.skipped,
		.delivery = {delivery->in_flight, delivery->attempts, delivery->timeout_ns,
	                     delivery->attempts != 0 ? client_dead_letter(log->client, reader.id) : NULL}};
	return 0;
}

int clog_reader_holders(struct clog_log *log, const char *name,
                        int (*each)(const struct clog_holder *holder, void *arg), void *arg)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_holder *holders = calloc(SERVICE_HOLDERS_MAX, sizeof *holders);
	struct service_command command = {.kind = SERVICE_FIND_HOLDERS, .holders = holders};
	int status = holders != NULL ? change(log, name, &command) : -ENOMEM;
	const size_t count = service_members(log->service, members, SERVICE_MEMBERS_MAX);
	for (uint64_t i = 0; status == 0 && i < command.holder_count; i++) {
		const struct service_holder *from = &holders[i];
		struct clog_holder holder = {from->offset,   from->attempt,     from->worker.pid,
		                             from->since_ns, from->worker.name, ""};
		for (size_t k = 0; k < count; k++)
			if (members[k].id == from->member)
				holder.member = members[k].name;
		status = each(&holder, arg);
	}
	free(holders);
	return status;
}

static int list_jobs(struct clog_log *log, const char *name, enum service_command_kind kind,
                     int (*each)(const struct clog_failing *job, void *arg), void *arg)
{
	struct service_failing *rows = calloc(SERVICE_FAILING_MAX, sizeof *rows);
	struct service_command command = {.kind = kind, .failing = rows};
	int status = rows != NULL ? change(log, name, &command) : -ENOMEM;
	while (status == 0) {
		for (const struct service_failing *row = rows; status == 0 && row < rows + command.failing_count; row++)
			status = each(&(struct clog_failing){row->offset, row->attempts, row->next_ns, row->reason,
			                                     service_cause_name(row->cause)},
			              arg);
		if (status != 0 || !service_next_page(&command))
			break;
		status = lib_command(log, &command);
	}
	free(rows);
	return status;
}

int clog_reader_failing(struct clog_log *log, const char *name,
                        int (*each)(const struct clog_failing *failing, void *arg), void *arg)
{
	return list_jobs(log, name, SERVICE_FIND_FAILING, each, arg);
}

int clog_reader_waiting(struct clog_log *log, const char *name,
                        int (*each)(const struct clog_failing *waiting, void *arg), void *arg)
{
	return list_jobs(log, name, SERVICE_FIND_WAITING, each, arg);
}

int clog_reader_wake(struct clog_log *log, const char *name, uint64_t offset, uint64_t *woken)
{
	static_assert(CLOG_WAKE_ALL == SERVICE_WAKE_ALL, "the offset is passed on as it is");
	struct service_command command = {.kind = SERVICE_WAKE, .offset = offset};
	const int status = change(log, name, &command);
	if (woken != NULL)
		*woken = status == 0 ? command.woken_count : 0;
	return status;
}

/* ---- Consume ---- */

void lib_give_up(struct clog_log *log, int status, char sentence[CLOG_SENTENCE_SIZE])
{
	if (sentence != NULL)
		snprintf(sentence, CLOG_SENTENCE_SIZE, "%s",
		         log->cause.text[0] != '\0' ? log->cause.text : strerror(-status));
	clog_close(log);
}

static int hold(struct clog_reader **reader, struct clog_log *log, const char *name, uint32_t deadline_ms)
{
	struct service_reader found;
	int status = lib_find_reader(log, name, &found);
	if (status != 0)
		return status;
	struct clog_reader *made = malloc(sizeof *made);
	if (made == NULL)
		return -ENOMEM;
	*made = (struct clog_reader){.log = log, .deadline_ms = deadline_ms < INT_MAX ? (int)deadline_ms : INT_MAX};
	status = client_consumer_open(&made->consumer, &log->loop, log->service, &found, UINT64_MAX);
	if (status == 0)
		*reader = made;
	else
		free(made);
	return status == -EPERM ? clog_error_refuse(&log->cause, REFUSAL_HISTORY_READER) : status;
}

int clog_reader_open(struct clog_reader **reader, const struct clog_options *options, const char *log_name,
                     const char *name, char sentence[CLOG_SENTENCE_SIZE])
{
	struct clog_log *log;
	int status = clog_open_log(&log, options, log_name, sentence);
	if (status != 0)
		return status;
	client_follow(log->client);
	status = hold(reader, log, name, options->deadline_ms != 0 ? options->deadline_ms : CLIENT_DEADLINE_MS);
	if (status != 0)
		lib_give_up(log, status, sentence);
	return status;
}

int clog_reader_next(struct clog_reader *reader, int timeout_ms, struct clog_record *record)
{
	struct service_record found = {0};
	struct signals signals;
	const void *data = NULL;
	lib_begin_signals(&signals);
	const int status = client_consumer_next(reader->consumer, timeout_ms, &found, &data);
	lib_end_signals(&signals);
	reader->log->encoded.size = 0;
	if (status == 0)
		lib_give(reader->log, &found, data, record);
	return status;
}

const struct clog_attributes *clog_reader_attributes(struct clog_reader *reader)
{
	return clog_read_attributes(reader->log);
}

void clog_reader_acknowledge(struct clog_reader *reader)
{
	client_consumer_acknowledge(reader->consumer);
}

int clog_reader_commit(struct clog_reader *reader)
{
	struct signals signals;
	lib_begin_signals(&signals);
	const int status = client_consumer_commit(reader->consumer, reader->deadline_ms);
	lib_end_signals(&signals);
	return status;
}

int clog_reader_close(struct clog_reader *reader)
{
	struct signals signals;
	if (reader == NULL)
		return 0;
	const int status = clog_reader_commit(reader);
	lib_begin_signals(&signals);
	client_consumer_close(reader->consumer);
	lib_end_signals(&signals);
	clog_close(reader->log);
	free(reader);
	return status;
}
