#include "net/rpc/methods/change.h"

#include "net/rpc/methods/methods.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

static bool refuse(struct call *call, const char *sentence)
{
	call_refuse(call, -EINVAL, sentence);
	return false;
}

/* Sets command->kept to the settings that stay unchanged: those in `all` that the request neither sets nor lifts. */
static bool take_kept(struct call *call, char *const *lift, size_t count, unsigned all, unsigned set,
                      struct service_command *command)
{
	command->kept = all & ~set;
	for (size_t i = 0; i < count; i++) {
		unsigned setting = service_change_find(lift[i]) & all;
		if ((setting & SERVICE_DELIVERY_ASIDE) != 0)
			setting = SERVICE_DELIVERY_ASIDE;
		if (setting == 0)
			return refuse(call, "cannot remove an unknown setting; check the names in the 'lift' field");
		if ((setting & set) != 0)
			return refuse(call, "cannot both set and remove the same setting in one request");
		command->kept &= ~setting;
	}
	return true;
}

bool change_take_retention(struct call *call, const Clog__V1__LogRequest *request, struct service_command *command)
{
	const unsigned set = (request->retain_bytes != 0 ? SERVICE_RETAIN_BYTES : 0) |
	                     (request->retain_ns != 0 ? SERVICE_RETAIN_AGE : 0);
	command->retain = (struct service_retention){request->retain_bytes, request->retain_ns, request->cap};
	return take_kept(call, request->lift, request->n_lift, SERVICE_RETAIN_ALL, set, command);
}

/* Returns the mask of the delivery settings that are not 0. */
static unsigned settings_in(const struct service_delivery *delivery)
{
	unsigned set = 0;
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++)
		if (service_delivery_value(delivery, &service_delivery_fields[i]) != 0)
			set |= service_delivery_fields[i].mask;
	return set;
}

bool change_take_delivery(struct call *call, const Clog__V1__ReaderRequest *request, struct service_command *command)
{
	static const Clog__V1__Delivery defaults = CLOG__V1__DELIVERY__INIT;
	const Clog__V1__Delivery *message = request->delivery != NULL ? request->delivery : &defaults;
	struct service_delivery *delivery = &command->delivery;
	const bool named = message->dead_letter[0] != '\0';
	SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_FROM_MESSAGE)
	if (delivery->retry_most_ns == 0)
		delivery->retry_most_ns = delivery->retry_ns;
	const unsigned set = settings_in(delivery) | (named ? SERVICE_DELIVERY_DEAD_LETTER : 0);
	if (call->method != &command_change_delivery) {
		if (request->n_lift > 0)
			return refuse(call, "the 'lift' field is only valid in a ChangeDelivery call");
		if ((set & SERVICE_DELIVERY_ASIDE) != 0 && (set & SERVICE_DELIVERY_ASIDE) != SERVICE_DELIVERY_ASIDE)
			return refuse(call, "'attempts' and 'dead_letter' must be set together");
	} else if (message->base.n_unknown_fields > 0) {
		return refuse(call, "this member is too old to support one of the delivery settings; upgrade clogd");
	} else if (!take_kept(call, request->lift, request->n_lift, SERVICE_DELIVERY_ALL, set, command)) {
		return false;
	}
	return !named ||
	       allow_verdict(call, gate_dead_letter(&call->caller, message->dead_letter, &delivery->dead_letter));
}

void change_take_lock(const Clog__V1__LockRequest *request, char key[SERVICE_LOCK_KEY_MAX + 1],
                      struct service_command *command)
{
	if (command->kind == SERVICE_FENCE) {
		command->lock_token = request->token;
		return;
	}
	const size_t size = MIN(request->key.len, SERVICE_LOCK_KEY_MAX + 1); /* if cut, it is still too long */
	if (size > 0)
		memcpy(key, request->key.data, size);
	command->lock_key = (struct service_bytes){key, (uint32_t)size};
	command->lock_pid = request->pid;
}
