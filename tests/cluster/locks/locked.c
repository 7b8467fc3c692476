#include "tests/cluster/locks/locked.h"

void locked_found(size_t count)
{
	member_hush();
	keyed_found(count);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_LOCKS_LEVEL), SERVICE_LOCKS_LEVEL);
	several_pass(&several, LOCKED_LEASE_MS);
}

static void changed(struct service_lock *lock, void *arg)
{
	assert_int_not_equal(lock->state, SERVICE_LOCK_WAITING);
	assert_int_equal(lock->state == SERVICE_LOCK_HELD, lock->status == 0);
}

void locked_ask(size_t at, struct service_lock *lock, struct service_lock wanted)
{
	static uint64_t last_token;
	*lock = wanted;
	lock->log = keyed_log;
	lock->token = wanted.token != 0 ? wanted.token : ++last_token;
	assert_int_equal(service_lock(many_service(at), lock, changed, NULL), 0);
}

static bool is_answered(struct several *all, void *arg)
{
	return ((const struct service_lock *)arg)->state != SERVICE_LOCK_WAITING;
}

int locked_answer(struct service_lock *lock)
{
	several_await(&several, is_answered, lock, "the lock's answer");
	return lock->status;
}

void locked_take(size_t at, struct service_lock *lock)
{
	ASK(at, lock, "k", EXCLUSIVE, .waits = true);
	assert_int_equal(locked_answer(lock), 0);
}

int locked_resume(size_t at, struct service_lock *lock, struct service_lock before)
{
	locked_ask(at, lock, before);
	return locked_answer(lock);
}

int locked_try(size_t at, const char *key, enum service_lock_mode mode)
{
	struct service_lock lock;
	locked_ask(at, &lock, (struct service_lock){.key = TEXT(key), .mode = mode});
	const int status = locked_answer(&lock);
	locked_end(at, &lock);
	return status;
}

void locked_end(size_t at, struct service_lock *lock)
{
	service_unlock(many_service(at), lock, false);
	several_settle(&several);
}

int locked_put(size_t at, const struct service_lock *lock, const char *value)
{
	const int64_t offset = CHANGE(at, PUT, "k", .version = SERVICE_VERSION_ANY, .value = TEXT(value),
	                              .lock = lock->token);
	return offset < 0 ? (int)offset : 0;
}

int64_t locked_fence(size_t at, const struct service_lock *lock)
{
	return MANY(at, FENCE, .log = keyed_log, .lock_token = lock->token);
}

static bool has_other_leader(struct several *all, void *arg)
{
	size_t *node = arg;
	for (size_t i = 0; i < all->count; i++)
		if (i != *node && several_cluster(all, i) != NULL && cluster_ready(several_cluster(all, i))) {
			*node = i;
			return true;
		}
	return false;
}

size_t locked_lead_without(size_t node)
{
	several_isolate(&several, node, true);
	several_await(&several, has_other_leader, &node, "another leader");
	return node;
}
