#include "client/rows.h"

#include "service/locks.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

static int take_holders(struct service_command *command, const Clog__V1__CommandResponse *response)
{
	if (response->n_holders > SERVICE_HOLDERS_MAX)
		return -EPROTO;
	for (size_t i = 0; i < response->n_holders; i++) {
		const Clog__V1__Holder *from = response->holders[i];
		struct service_holder *holder = &command->holders[i];
		*holder = (struct service_holder){.whole = from->whole,
		                                  .offset = from->offset,
		                                  .attempt = from->attempt,
		                                  .member = from->member,
		                                  .since_ns = from->since_ns,
		                                  .worker.pid = from->pid};
		snprintf(holder->worker.name, sizeof holder->worker.name, "%s", from->worker);
	}
	command->holder_count = response->n_holders;
	return 0;
}

static int take_failing(struct service_command *command, const Clog__V1__CommandResponse *response)
{
	if (response->n_failing > SERVICE_FAILING_MAX)
		return -EPROTO;
	command->failing_count = 0;
	for (size_t i = 0; i < response->n_failing; i++) {
		const Clog__V1__Failing *from = response->failing[i];
		if ((unsigned)from->cause >= SERVICE_CAUSES || from->offset == UINT64_MAX)
			return -EPROTO;
		if (from->offset < command->failing_from) /* 0.4.0 has no pages, and lists all */
			continue;
		struct service_failing *row = &command->failing[command->failing_count++];
		*row = (struct service_failing){.offset = from->offset,
		                                .attempts = from->attempts,
		                                .next_ns = from->next_ns,
		                                .cause = (enum service_cause)from->cause,
		                                .since_ns = from->since_ns,
		                                .pause_ns = from->pause_ns};
		service_failure_copy(row->reason, from->reason, strlen(from->reason));
	}
	return 0;
}

static int take_marks(struct service_command *command, const Clog__V1__CommandResponse *response)
{
	if (response->n_marks % 4 != 0 || response->n_marks / 4 > SERVICE_ALL_MARKS_MAX ||
	    (response->n_pauses != 0 && response->n_pauses != response->n_marks / 4))
		return -EPROTO;
	command->mark_count = response->n_marks / 4;
	command->more_marks = response->more_marks && command->mark_count > 0;
	for (size_t i = 0; i < command->mark_count; i++) {
		const uint64_t *from = &response->marks[4 * i];
		if ((from[0] | from[2] | from[3]) > UINT32_MAX)
			return -EPROTO;
		command->marks[i] = (struct service_reader_mark){(uint32_t)from[0],
		                                                 {from[1], (uint32_t)from[2], (uint32_t)from[3]}};
		command->marks[i].mark.pause_ns = response->n_pauses != 0 ? response->pauses[i] : 0;
	}
	return 0;
}

static int take_locks(struct service_command *command, const Clog__V1__CommandResponse *response)
{
	if (response->n_locks != MIN(response->value, SERVICE_LOCK_ROWS_MAX))
		return -EPROTO;
	for (size_t i = 0; i < response->n_locks; i++) {
		const Clog__V1__LockInfo *from = response->locks[i];
		struct service_lock_row *row = &command->locks[i];
		if (from->key.len > SERVICE_LOCK_KEY_MAX || (unsigned)from->mode > SERVICE_LOCK_CREATION)
			return -EPROTO;
		*row = (struct service_lock_row){.key_size = (uint32_t)from->key.len,
		                                 .mode = (enum service_lock_mode)from->mode,
		                                 .state = from->held ? SERVICE_LOCK_HELD : SERVICE_LOCK_WAITING,
		                                 .member = from->member,
		                                 .since_ns = from->since_ns,
		                                 .holder.pid = from->pid};
		if (from->key.len > 0)
			memcpy(row->key, from->key.data, from->key.len);
		snprintf(row->holder.name, sizeof row->holder.name, "%s", from->user);
		service_machine_copy(row->machine, from->machine, strlen(from->machine));
	}
	return 0;
}

int rows_take(struct service_command *command, const Clog__V1__CommandResponse *response)
{
	switch (command->kind) {
	case SERVICE_FIND_HOLDERS:
		return take_holders(command, response);
	case SERVICE_FIND_FAILING:
	case SERVICE_FIND_WAITING:
		return take_failing(command, response);
	case SERVICE_FIND_LOCKS:
	case SERVICE_BREAK_LOCKS:
		return take_locks(command, response);
	case SERVICE_FIND_READERS:
		return command->marks != NULL ? take_marks(command, response) : 0;
	default:
		return 0;
	}
}
