#include "service/queue.h"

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
	return service->ops->take == NULL ? -EPROTONOSUPPORT : service->ops->take(service, take);
}

void service_take_ok(struct service *service, struct service_take *take)
{
	assert(take->state == SERVICE_TAKE_IN_HAND);
	take->state = SERVICE_TAKE_CONFIRMING;
	service->ops->take_ok(service, take);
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

const char *service_delivery_flaw(const struct service_delivery *delivery, uint32_t log)
{
	static_assert(SERVICE_IN_FLIGHT_MAX == 1024, "a sentence names it");
	if (delivery->in_flight > SERVICE_IN_FLIGHT_MAX)
		return "in_flight is at most 1024";
	if (delivery->attempts != 0 && delivery->dead_letter == log)
		return "the dead-letter log must be another log than the reader's own";
	return NULL;
}

enum service_right service_take_right(struct service *service)
{
	struct service_state state;
	service_state(service, &state);
	return state.level < SERVICE_QUEUE_LEVEL ? SERVICE_RIGHT_ADMIN : SERVICE_RIGHT_CONSUME;
}
