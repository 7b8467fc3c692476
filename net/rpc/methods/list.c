/* list: ListLogs of clog.v1.Clog. */
#include "net/rpc/methods/list.h"

#include "base/clock/clock.h"
#include "base/observe/observe.h"
#include "net/rpc/methods/methods.h"
#include "service/locks.h"
#include "service/readers/queue.h"
#include "service/topics/configs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A dummy name. Looking any log up at the leader updates this member's table of logs, even if it does not exist. */
#define ANY_NAME "-"

void list_describe(struct service_log *log, Clog__V1__LogInfo *info)
{
	clog__v1__log_info__init(info);
	info->id = log->id;
	info->name = log->name;
	info->first_offset = log->first_offset;
	info->next_offset = log->next_offset;
	info->stream_begin = log->stream_begin;
	info->stream_end = log->stream_end;
	info->time_ns = log->time_ns;
	info->cap = log->cap;
	info->retain_bytes = log->retain_bytes;
	info->retain_ns = log->retain_ns;
	info->whole_parts = log->whole_parts;
	info->flags = service_log_flags(log);
	info->has_due = log->has_due;
	info->compacted = log->compacted;
	info->kept_count = log->kept_count;
	info->kept_size = log->kept_size;
}

bool list_shows(const char *name, bool long_names)
{
	return long_names || service_name_level(name, strlen(name)) < SERVICE_NAME_LEVEL;
}

void list_page_add(struct list_page *page, const struct service_log *log)
{
	const size_t i = page->count++;
	page->logs[i] = *log;
	page->places[i] = &page->infos[i];
	list_describe(&page->logs[i], &page->infos[i]);
}

static bool next_reader(struct service *service, const struct service_command *command, struct service_reader *reader)
{
	if (command->kind == SERVICE_FIND_READERS)
		return service_reader_next(service, command->log, reader->name, reader);
	const uint32_t id = command->kind == SERVICE_CREATE_READER ? (uint32_t)command->id : command->reader;
	return reader->id == 0 && service_reader(service, id, reader) == 0;
}

struct row {
	struct service_reader reader;
	char dead_letter[SERVICE_LOG_NAME_SIZE];
	Clog__V1__ReaderInfo info;
	Clog__V1__Delivery delivery;
	Clog__V1__Activity activity;
};

static void describe_reader(const struct gate_caller *caller, const struct service_reader *reader, struct row *row)
{
	const struct service_delivery *delivery = &reader->delivery;
	*row = (struct row){*reader, "", CLOG__V1__READER_INFO__INIT, CLOG__V1__DELIVERY__INIT};
	row->info.id = reader->id;
	row->info.name = row->reader.name;
	row->info.offset = reader->offset;
	row->info.keep = reader->keep;
	row->info.flags = service_reader_flags(reader);
	row->info.handled = reader->handled;
	row->info.skipped = reader->skipped;
	row->info.failing = reader->failing;
	row->info.held = reader->held;
	row->info.has_agenda = reader->has_agenda;
	row->info.waiting = reader->waiting;
	if (reader->excess.size > 0) {
		row->info.excess_bytes = reader->excess.size;
		row->info.excess_offset = reader->excess.offset;
		row->info.excess_due_ns = reader->excess.due_ns;
		row->info.excess_urgent = reader->excess.urgent;
	}
	if (delivery->in_flight == 0 && service_delivery_settings(delivery) == 0)
		return;
	if (gate_dead_letter_name(caller, delivery, row->dead_letter)[0] == '\0' && delivery->attempts != 0)
		row->info.withheld = SERVICE_WITHHELD_DEAD_LETTER;
	Clog__V1__Delivery *message = row->info.delivery = &row->delivery;
	SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_TO_MESSAGE)
	message->dead_letter = row->dead_letter;
}

static void describe_activity(const struct gate_caller *caller, struct row *row)
{
	const struct service_activity activity = gate_activity(caller, &row->reader);
	clog__v1__activity__init(&row->activity);
	row->activity.workers = activity.workers;
	row->activity.in_flight = activity.in_flight;
	row->activity.dead = activity.dead;
	row->activity.age_ms = activity.age_ms;
	row->info.activity = &row->activity;
}

int list_readers(const struct gate_caller *caller, const struct service_command *command, bool long_names,
                 Clog__V1__CommandResponse *response)
{
	struct service *service = caller->service;
	struct service_reader reader = {0};
	size_t count = 0;
	while (next_reader(service, command, &reader))
		count++;
	if (count == 0)
		return 0;
	const size_t places_size = count * sizeof(uint64_t); /* aligns the rows after the pointers */
	response->readers = malloc(places_size + count * sizeof(struct row));
	if (response->readers == NULL)
		return -ENOMEM;
	struct row *row = (void *)((char *)response->readers + places_size);
	for (reader = (struct service_reader){0}; next_reader(service, command, &reader); row++) {
		if (!list_shows(reader.name, long_names))
			continue;
		describe_reader(caller, &reader, row);
		if (command->kind == SERVICE_FIND_READERS && command->survey)
			describe_activity(caller, row);
		if (command->kind == SERVICE_FIND_READERS && command->marks != NULL && reader.metadata != NULL)
			row->info.metadata = (ProtobufCBinaryData){strlen(reader.metadata), (uint8_t *)reader.metadata};
		response->readers[response->n_readers++] = &row->info;
	}
	return 0;
}

static int list_holders(const struct service_command *command, Clog__V1__CommandResponse *response)
{
	const size_t count = MIN(command->holder_count, SERVICE_HOLDERS_MAX);
	const size_t places_size = count * sizeof(uint64_t); /* aligns the rows after the pointers */
	if (count == 0)
		return 0;
	response->holders = malloc(places_size + count * sizeof(Clog__V1__Holder));
	if (response->holders == NULL)
		return -ENOMEM;
	Clog__V1__Holder *row = (void *)((char *)response->holders + places_size);
	for (struct service_holder *holder = command->holders; response->n_holders < count; holder++, row++) {
		clog__v1__holder__init(row);
		row->offset = holder->offset;
		row->attempt = holder->attempt;
		row->whole = holder->whole;
		row->member = holder->member;
		row->since_ns = holder->since_ns;
		row->worker = holder->worker.name;
		row->pid = holder->worker.pid;
		response->holders[response->n_holders++] = row;
	}
	return 0;
}

static int list_failing(const struct service_command *command, Clog__V1__CommandResponse *response)
{
	const size_t count = MIN(command->failing_count, SERVICE_FAILING_MAX);
	const size_t places_size = count * sizeof(uint64_t); /* aligns the rows after the pointers */
	if (count == 0)
		return 0;
	response->failing = malloc(places_size + count * sizeof(Clog__V1__Failing));
	if (response->failing == NULL)
		return -ENOMEM;
	Clog__V1__Failing *row = (void *)((char *)response->failing + places_size);
	for (struct service_failing *failing = command->failing; response->n_failing < count; failing++, row++) {
		clog__v1__failing__init(row);
		row->offset = failing->offset;
		row->attempts = failing->attempts;
		row->next_ns = failing->next_ns;
		row->reason = failing->reason;
		row->cause = (Clog__V1__Failing__Cause)failing->cause;
		row->since_ns = failing->since_ns;
		row->pause_ns = failing->pause_ns;
		response->failing[response->n_failing++] = row;
	}
	return 0;
}

static int list_locks(const struct service_command *command, Clog__V1__CommandResponse *response)
{
	const size_t count = MIN(command->lock_count, SERVICE_LOCK_ROWS_MAX);
	const size_t places_size = count * sizeof(uint64_t); /* aligns the rows after the pointers */
	if (count == 0)
		return 0;
	response->locks = malloc(places_size + count * sizeof(Clog__V1__LockInfo));
	if (response->locks == NULL)
		return -ENOMEM;
	Clog__V1__LockInfo *row = (void *)((char *)response->locks + places_size);
	for (struct service_lock_row *lock = command->locks; response->n_locks < count; lock++, row++) {
		clog__v1__lock_info__init(row);
		row->key = (ProtobufCBinaryData){lock->key_size, (uint8_t *)lock->key};
		row->mode = (Clog__V1__LockMode)lock->mode;
		row->held = lock->state == SERVICE_LOCK_HELD;
		row->member = lock->member;
		row->since_ns = lock->since_ns;
		row->user = lock->holder.name;
		row->pid = lock->holder.pid;
		row->machine = lock->machine;
		response->locks[response->n_locks++] = row;
	}
	return 0;
}

static int list_marks(const struct service_command *command, Clog__V1__CommandResponse *response)
{
	if (command->mark_count == 0)
		return 0;
	response->marks = malloc(5 * command->mark_count * sizeof *response->marks);
	if (response->marks == NULL)
		return -ENOMEM;
	response->more_marks = command->more_marks;
	response->pauses = response->marks + 4 * command->mark_count;
	for (const struct service_reader_mark *row = command->marks; row < command->marks + command->mark_count;
	     row++) {
		response->marks[response->n_marks++] = row->reader;
		response->marks[response->n_marks++] = row->mark.offset;
		response->marks[response->n_marks++] = row->mark.count;
		response->marks[response->n_marks++] = row->mark.failures;
		response->pauses[row - command->marks] = row->mark.pause_ns;
		if (row->mark.pause_ns != 0)
			response->n_pauses = command->mark_count;
	}
	return 0;
}

const char *list_backup_loss(struct service *service, const struct service_command *command, unsigned level,
                             bool with_pauses)
{
	const uint32_t id = command->log;
	struct service_log log;
	if (service_log(service, id, &log) != 0)
		return NULL;
	if (!with_pauses && (log.compact || log.kept_count > 0))
		return "this client is too old to back up a compacted log; upgrade the client";
	if (service_flags_level(SERVICE_OF_LOG, service_log_flags(&log)) > level)
		return "this client is too old to back up one of the log's settings; upgrade the client";
	if (level < SERVICE_AGENDA_LEVEL && log.has_due)
		return "this client is too old to back up the due times of scheduled jobs (they would run early after "
		       "a restore); upgrade the client";
	if (level < SERVICE_AGENDA_LEVEL && command->many_marks)
		return "this client is too old to back up a reader that has so many waiting jobs; upgrade the client";
	for (struct service_reader reader = {0}; service_reader_next(service, id, reader.name, &reader);) {
		const unsigned needed = MAX(service_flags_level(SERVICE_OF_READER, service_reader_flags(&reader)),
		                            service_delivery_level(&reader.delivery));
		if (needed > level)
			return "this client is too old to back up some reader settings; upgrade the client";
		if (level < SERVICE_AGENDA_LEVEL && reader.put_off > 0)
			return "this client is too old to back up postponed jobs (they would run early after a "
			       "restore); upgrade the client";
		if (!with_pauses && needed > SERVICE_QUEUE_LEVEL)
			return "this client is too old to back up a reader that is paused or has a 'retry' or 'delay' "
			       "setting; upgrade the client";
	}
	return NULL;
}

void list_warn_of_backup(struct call *call, uint32_t id, bool lacks_retries)
{
	struct rpc *const rpc = call->rpc;
	struct service_log log;
	char now[CLOCK_TEXT_SIZE] = "", advice[SERVICE_HEALTH_SIZE];
	if (service_log(rpc->service, id, &log) != 0 || (!lacks_retries && log.configs == NULL))
		return;
	const char *const what = lacks_retries ? "the attempt counts and retry times of so many failed jobs"
	                                       : "Kafka topic settings";
	clock_print_utc(time(NULL), now);
	(void)snprintf(rpc->backup_warning, sizeof rpc->backup_warning,
	               "the backup of %s is incomplete: its client is too old to back up %s; upgrade that client", now,
	               what);
	rpc->backup_warning_until_ms = rpc_now(rpc) + RPC_BACKUP_SHOWN_MS;
	if (!observe_limit_allows(&rpc->backup_limit, rpc_now(rpc), RPC_BACKUP_WARNING_MS))
		return;
	(void)snprintf(advice, sizeof advice, "this client is too old to back up %s; upgrade the client", what);
	observe_event(OBSERVE_WARNING, "backup_incomplete", OBSERVE_TEXT("log", log.name),
	              OBSERVE_TEXT("address", call->caller.address), OBSERVE_TEXT("advice", advice));
}

int list_rows(const struct service_command *command, Clog__V1__CommandResponse *response)
{
	if (command->kind == SERVICE_FIND_HOLDERS)
		return list_holders(command, response);
	if (command->kind == SERVICE_FIND_LOCKS || command->kind == SERVICE_BREAK_LOCKS)
		return list_locks(command, response);
	return service_lists_jobs(command->kind) ? list_failing(command, response) : list_marks(command, response);
}

static bool is_listed(const struct call *call, const Clog__V1__ListLogsRequest *request, const struct service_log *log)
{
	struct service_reader first;
	if (!request->with_readers)
		return gate_has(&call->caller, GATE_ANY, log->name);
	return service_reader_next(call->rpc->service, log->id, "", &first) &&
	       gate_has(&call->caller, GATE_SEE_READERS, log->name);
}

static void give(struct call *call, const Clog__V1__ListLogsRequest *request)
{
	uint32_t slot = request->page;
	Clog__V1__ListLogsResponse response = CLOG__V1__LIST_LOGS_RESPONSE__INIT;
	struct service_state state;
	struct service_log log;
	struct list_page page;
	page.count = 0;
	for (size_t i = 0; i < LIST_PAGE_COUNT && service_log_next(call->rpc->service, &slot, &log); i++)
		if (is_listed(call, request, &log))
			list_page_add(&page, &log);
	service_state(call->rpc->service, &state);
	response.logs = page.places;
	response.n_logs = page.count;
	response.next_page = slot < SERVICE_LOG_SLOTS ? slot : 0;
	response.logs_entry = state.logs_entry;
	response.withheld = request->page == 0 ? gate_withheld(&call->caller, SERVICE_WITHHELD_OF_LISTS) : 0;
	call_reply(call, &response.base);
	call_succeed(call);
}

static bool message(struct call *call, const void *data, size_t size)
{
	const Clog__V1__ListLogsRequest *request = call_unpack(call, &clog__v1__list_logs_request__descriptor, data,
	                                                       size);
	if (request != NULL && lookup_current(call, ANY_NAME))
		give(call, request);
	return call->done;
}

const struct method list_logs = {.path = "/clog.v1.Clog/ListLogs", .leave = METHOD_ANY, .message = message};
