#include "service/locks.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

static_assert(SERVICE_LOCKS_MAX == 4096, "the rule's text names it");
const struct pool_rule service_locks_rule = {"locks", "too many locks (at most 4,096)", -EOVERFLOW,
                                             POOL_SIZES(SERVICE_LOCKS_MAX)};

const char *service_lock_mode_name(enum service_lock_mode mode)
{
	return mode == SERVICE_LOCK_SHARED ? "shared" : mode == SERVICE_LOCK_EXCLUSIVE ? "exclusive" : "creation";
}

void service_machine_copy(char to[SERVICE_MACHINE_SIZE], const void *name, size_t size)
{
	const char *const from = name;
	size = MIN(size, SERVICE_MACHINE_SIZE - 1);
	for (size_t i = 0; i < size; i++)
		to[i] = (char)(from[i] > ' ' && from[i] <= '~' && from[i] != '"' && from[i] != '\\' ? from[i] : '?');
	to[size] = '\0';
}

const char *service_machine(void)
{
	static char name[SERVICE_MACHINE_SIZE];
	if (name[0] == '\0' && gethostname(name, sizeof name) == 0)
		service_machine_copy(name, name, strlen(name));
	return name;
}

int service_lock(struct service *service, struct service_lock *lock, service_lock_cb cb, void *arg)
{
	assert(lock->token != 0);
	if (lock->key.size > SERVICE_LOCK_KEY_MAX)
		return -ENAMETOOLONG;
	if (service->ops->lock == NULL)
		return -EPROTONOSUPPORT;
	lock->state = SERVICE_LOCK_WAITING;
	lock->status = 0;
	lock->cb = cb;
	lock->arg = arg;
	return service->ops->lock(service, lock);
}

void service_unlock(struct service *service, struct service_lock *lock, bool stay)
{
	service->ops->unlock(service, lock, stay);
}

uint32_t service_locks_lease_ms(struct service *service)
{
	return service->ops->locks_lease_ms != NULL ? service->ops->locks_lease_ms(service) : 0;
}

uint32_t service_lock_safe_ms(struct service *service, const struct service_lock *lock)
{
	return service->ops->lock_safe_ms != NULL ? service->ops->lock_safe_ms(service, lock) : 0;
}
