/* flock_table: finds locks by name and by owner, and bounds their number. */
#include "fs/locks/private.h"

#include "base/hash/hash.h"
#include "service/gate/gate.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

static size_t bucket_of(uint64_t number, struct service_bytes key)
{
	return hash_name(number, key.data, key.size) % LOCKS_BUCKETS;
}

struct lock_name *flock_table_name(const struct fs *fs, uint64_t node, uint32_t log, struct service_bytes key)
{
	struct lock_name *name = LIST_FIRST(&fs->locks->names[bucket_of(node + log, key)]);
	while (name != NULL && (name->node != node || name->log != log || name->key_size != key.size ||
	                        (key.size > 0 && memcmp(name->key, key.data, key.size) != 0)))
		name = LIST_NEXT(name, link);
	return name;
}

struct lock *flock_table_next(const struct fs *fs, uint64_t node, uint64_t owner, const struct lock *after)
{
	struct lock *lock = after != NULL ? LIST_NEXT(after, in_owner)
	                                  : LIST_FIRST(&fs->locks->owners[owner % LOCKS_BUCKETS]);
	while (lock != NULL && (lock->owner != owner || lock->name->node != node || lock->ended))
		lock = LIST_NEXT(lock, in_owner);
	return lock;
}

struct lock *flock_table_owned(const struct fs *fs, uint64_t node, uint64_t owner, bool creation)
{
	struct lock *lock = flock_table_next(fs, node, owner, NULL);
	while (lock != NULL && (lock->call != NULL || (lock->claim.mode == SERVICE_LOCK_CREATION) != creation))
		lock = flock_table_next(fs, node, owner, lock);
	return lock;
}

static struct lock_name *name_for(struct fs *fs, const struct lock_plan *plan)
{
	struct lock_name *name = flock_table_name(fs, plan->node, plan->log, plan->key);
	if (name != NULL)
		return name;
	name = malloc(sizeof *name + plan->key.size);
	if (name == NULL)
		return NULL;
	*name = (struct lock_name){.node = plan->node, .log = plan->log, .key_size = plan->key.size};
	if (plan->key.size > 0)
		memcpy(name->key, plan->key.data, plan->key.size);
	TAILQ_INIT(&name->queue);
	TAILQ_INIT(&name->admitted);
	LIST_INSERT_HEAD(&fs->locks->names[bucket_of(plan->node + plan->log, plan->key)], name, link);
	return name;
}

/* Counts the lock against its user's share of the mount's locks. */
static int charge(struct lock *lock, bool of_key, bool limited)
{
	lock->charge.kind = of_key ? POOLS_KEY_LOCKS : POOLS_LOCAL_LOCKS;
	lock->charge.uid = lock->user.uid;
	if (limited)
		return pools_ask(lock->fs, &lock->charge, 1);
	pools_set(lock->fs, &lock->charge, 1);
	return 0;
}

int flock_table_add(struct fs *fs, const struct lock_plan *plan, bool limited, struct lock **added)
{
	struct gate_caller caller;
	struct lock *const lock = malloc(sizeof *lock);
	if (lock == NULL)
		return -ENOMEM;
	*lock = (struct lock){.fs = fs, .owner = plan->owner, .user = plan->user, .reach = plan->reach};
	const int rc = charge(lock, plan->node == 0, limited);
	lock->name = rc == 0 ? name_for(fs, plan) : NULL;
	if (lock->name == NULL) {
		pools_set(lock->fs, &lock->charge, 0);
		free(lock);
		return rc != 0 ? rc : -ENOMEM;
	}
	lock->claim = (struct service_lock){
		.log = plan->log, .key = {lock->name->key, plan->key.size}, .mode = plan->mode};
	if (plan->node == 0) {
		gate_init(&caller, "mount", fs->service, fs->auth, &plan->user, NULL);
		gate_worker(&caller, plan->pid, &lock->claim.holder);
		lock->claim.user = access_user(fs, plan->user.uid);
	}
	TAILQ_INSERT_TAIL(&lock->name->queue, lock, in_name);
	TAILQ_INSERT_TAIL(&fs->locks->all, lock, in_all);
	LIST_INSERT_HEAD(&fs->locks->owners[lock->owner % LOCKS_BUCKETS], lock, in_owner);
	*added = lock;
	return 0;
}

void flock_table_admit(struct lock *lock)
{
	TAILQ_REMOVE(&lock->name->queue, lock, in_name);
	if (lock->claim.mode == SERVICE_LOCK_CREATION)
		TAILQ_INSERT_HEAD(&lock->name->admitted, lock, in_name);
	else
		TAILQ_INSERT_TAIL(&lock->name->admitted, lock, in_name);
}

void flock_table_remove(struct lock *lock)
{
	struct lock_list *const list = lock->state == LOCK_QUEUED ? &lock->name->queue : &lock->name->admitted;
	flock_table_note_change(lock->fs, lock->name);
	TAILQ_REMOVE(list, lock, in_name);
	TAILQ_REMOVE(&lock->fs->locks->all, lock, in_all);
	LIST_REMOVE(lock, in_owner);
	assert(lock->pins == 0);
	pools_set(lock->fs, &lock->charge, 0);
	free(lock);
}

void flock_table_note_change(struct fs *fs, struct lock_name *name)
{
	if (!name->changed)
		STAILQ_INSERT_TAIL(&fs->locks->changes, name, change);
	name->changed = true;
}

void flock_table_tidy(struct lock_name *name)
{
	if (name->changed || !TAILQ_EMPTY(&name->queue) || !TAILQ_EMPTY(&name->admitted))
		return;
	LIST_REMOVE(name, link);
	free(name);
}

void locks_list(const struct fs *fs, struct service_command *command, bool from_leader)
{
	static const enum service_lock_state shown[LOCK_STATES] = {[LOCK_QUEUED] = SERVICE_LOCK_WAITING,
	                                                           [LOCK_ASKED] = SERVICE_LOCK_WAITING,
	                                                           [LOCK_HELD] = SERVICE_LOCK_HELD,
	                                                           [LOCK_LOST] = SERVICE_LOCK_OVER};
	struct service_state state;
	const struct lock *lock;
	service_state(fs->service, &state);
	TAILQ_FOREACH(lock, &fs->locks->all, in_all) {
		const struct service_lock *const claim = &lock->claim;
		if (lock->name->node != 0 || claim->log != command->log ||
		    (from_leader && lock->reach == LOCK_OFFERED) || command->lock_count++ >= SERVICE_LOCK_ROWS_MAX)
			continue;
		struct service_lock_row *const row = &command->locks[command->lock_count - 1];
		*row = (struct service_lock_row){.key_size = claim->key.size,
		                                 .mode = claim->mode,
		                                 .state = shown[lock->state],
		                                 .member = state.self,
		                                 .since_ns = claim->since_ns,
		                                 .holder = claim->holder};
		memcpy(row->key, claim->key.data, claim->key.size);
		if (fs->is_client)
			service_machine_copy(row->machine, service_machine(), strlen(service_machine()));
	}
}

int locks_create(struct fs *fs)
{
	fs->locks = calloc(1, sizeof *fs->locks);
	if (fs->locks == NULL)
		return -ENOMEM;
	fs->locks->fs = fs;
	TAILQ_INIT(&fs->locks->all);
	STAILQ_INIT(&fs->locks->changes);
	STAILQ_INIT(&fs->locks->answers);
	return 0;
}

void locks_clear(struct fs *fs)
{
	timer_stop(&fs->timers, &fs->locks->review);
	for (struct lock *lock = TAILQ_FIRST(&fs->locks->all), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_all);
		flock_claim_withdraw(lock, fs->leaving);
		flock_table_remove(lock);
	}
	flock_queue_run(fs); /* frees the names, which have no locks left */
}

void locks_destroy(struct fs *fs)
{
	free(fs->locks);
}
