#include "service/readers/queue.h"

#include <assert.h>
#include <errno.h>

int service_take(struct service *service, struct service_take *take, void (*cb)(struct service_take *take, void *arg),
                 void *arg)
{
	take->state = SERVICE_TAKE_WAITING;
	take->status = 0;
	take->cb = cb;
	take->arg = arg;
	if (take->token == 0)
		return -EINVAL;
	if (service_reader_is_reserved(service, take->reader))
		return -EPERM;
	return service->ops->take == NULL ? -EPROTONOSUPPORT : service->ops->take(service, take);
}

int service_take_say(struct service *service, struct service_take *take, const struct service_word *word)
{
	const enum service_take_state before = take->state;
	const bool late = word->kind == SERVICE_WORD_OK && take->status == -ECANCELED && take->attempt != 0;
	assert(before == SERVICE_TAKE_IN_HAND || before == SERVICE_TAKE_OVER);
	if (before == SERVICE_TAKE_OVER && !late)
		return take->status != 0 ? take->status : -EALREADY;
	if (word->kind == SERVICE_WORD_WORKING) {
		service->ops->take_working(service, take);
		return 0;
	}
	take->state = SERVICE_TAKE_CONFIRMING;
	const int rc = service->ops->take_answer(service, take, word);
	assert(rc == 0 || before == SERVICE_TAKE_OVER);
	if (rc != 0)
		take->state = before;
	return rc;
}

void service_take_working(struct service *service, struct service_take *take)
{
	assert(take->state == SERVICE_TAKE_IN_HAND);
	service->ops->take_working(service, take);
}

void service_take_end(struct service *service, struct service_take *take, enum service_take_end how)
{
	service->ops->take_end(service, take, (int)how);
}

enum service_right service_take_right(struct service *service)
{
	struct service_state state;
	service_state(service, &state);
	return state.level < SERVICE_QUEUE_LEVEL ? SERVICE_RIGHT_ADMIN : SERVICE_RIGHT_CONSUME;
}

union service_rows *service_shared_rows(void)
{
	static union service_rows rows;
	return &rows;
}

void service_lend_rows(struct service_command *command)
{
	switch (service_command_row(command->kind)->listing) {
	case SERVICE_LISTS_HOLDERS:
		command->holders = service_shared_rows()->holders;
		break;
	case SERVICE_LISTS_JOBS:
		command->failing = service_shared_rows()->failing;
		break;
	case SERVICE_LISTS_LOCKS:
		command->locks = service_shared_rows()->locks;
		break;
	case SERVICE_LISTS_READERS: /* marks are optional */
	case SERVICE_LISTS_NOTHING:
		break;
	}
}

bool service_lists_jobs(enum service_command_kind kind)
{
	return service_command_row(kind)->listing == SERVICE_LISTS_JOBS;
}

bool service_next_page(struct service_command *command)
{
	if (command->failing_count < SERVICE_FAILING_MAX)
		return false;
	command->failing_from = command->failing[SERVICE_FAILING_MAX - 1].offset + 1;
	return true;
}

bool service_reader_needs_takes(struct service *service, uint32_t id)
{
	struct service_reader reader;
	struct service_log log;
	if (service_reader(service, id, &reader) != 0 || service_log(service, reader.log, &log) != 0)
		return false;
	return (service_delivery_settings(&reader.delivery) & ~(unsigned)SERVICE_DELIVERY_TIMEOUT) != 0 ||
	       log.has_due || reader.put_off > 0;
}
