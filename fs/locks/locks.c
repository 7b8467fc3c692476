/* locks: takes the requests for locks, and ends locks with their owners. */
#include "fs/locks/private.h"

#include "base/clock/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>

#define LOOK_MS 250U /* between two looks at all locks */

static void gave_up(struct pending *pending)
{
	struct fs *const fs = pending->fs;
	flock_queue_end(((struct lock_call *)pending)->lock, -EINTR);
	flock_queue_settle(fs);
}

/* Adds a lock and its call. -ENOLCK, -ENOMEM. */
static int add(struct fs *fs, const struct lock_plan *plan, const struct lock_call *model, struct lock **added)
{
	struct lock *lock;
	const int rc = flock_table_add(fs, plan, true, &lock);
	if (rc != 0)
		return rc;
	struct lock_call *const call = flock_keep_add(lock) == 0 ? malloc(sizeof *call) : NULL;
	if (call == NULL) {
		flock_queue_end(lock, 0);
		return -ENOLCK;
	}
	*call = *model;
	call->lock = lock;
	call->pending = (struct pending){.any_signal = call->waits, .gave_up = gave_up};
	lock->call = call;
	lock->claim.since_ns = clock_ns(CLOCK_REALTIME);
	if (call->handle != NULL)
		handle_keep(call->handle);
	if (!call->waits)
		session_wait(fs); /* a hand-over or a stop awaits only these */
	flock_table_note_change(fs, lock->name);
	*added = lock;
	return 0;
}

static void take(struct fs *fs, fuse_req_t req, const struct lock_plan *plan, const struct lock_call *model)
{
	struct lock *lock = flock_table_owned(fs, plan->node, plan->owner, plan->mode == SERVICE_LOCK_CREATION);
	const bool converts = lock != NULL;
	if (converts && lock->claim.mode == plan->mode &&
	    lock->name == flock_table_name(fs, plan->node, plan->log, plan->key)) {
		model->answered(fs, req, model->handle, lock->state == LOCK_LOST ? -ENOLCK : 0);
		return;
	}
	if (converts)
		flock_queue_end(lock, 0);
	const int rc = add(fs, plan, model, &lock);
	if (rc != 0) {
		model->answered(fs, req, model->handle, rc);
		flock_queue_settle(fs);
		return;
	}
	/* The kernel lets no waiter in between. */
	if (converts && plan->node != 0) {
		TAILQ_REMOVE(&lock->name->queue, lock, in_name);
		TAILQ_INSERT_HEAD(&lock->name->queue, lock, in_name);
	}
	if (plan->reach != LOCK_LOCAL || fs->patience_ms != 0)
		session_look(fs);
	pending_start(&lock->call->pending, fs, req);
	flock_queue_settle(fs);
}

static void end_owned(struct fs *fs, uint64_t node, uint64_t owner, bool creation)
{
	struct lock *const lock = flock_table_owned(fs, node, owner, creation);
	if (lock == NULL)
		return;
	flock_queue_end(lock, 0);
	flock_queue_settle(fs);
}

/* ---- Keys ---- */

void locks_take(struct fs *fs, fuse_req_t req, const struct locks_request *request)
{
	struct service_log log;
	const struct auth_principal user = request->owner->opener;
	int rc = request->key.size > SERVICE_LOCK_KEY_MAX ? -ENAMETOOLONG
	                                                  : service_log(fs->service, request->log, &log);
	const bool local = rc != 0 || request->local || !log.compact;
	if (!local)
		rc = flock_claim_check(fs, user, request->log);
	if (rc != 0) {
		request->answered(fs, req, request->owner, rc);
		return;
	}
	const struct lock_plan plan = {.log = request->log,
	                               .key = request->key,
	                               .owner = handle_number(request->owner),
	                               .user = user,
	                               .pid = (uint32_t)caller_process(fuse_req_ctx(req)->pid),
	                               .mode = request->mode,
	                               .reach = local ? LOCK_LOCAL : LOCK_WANTED,
	                               .unlisted = request->local};
	take(fs, req, &plan,
	     &(struct lock_call){.handle = request->owner, .answered = request->answered, .waits = request->waits});
}

void locks_unlock(struct handle *owner)
{
	end_owned(owner->fs, 0, handle_number(owner), false);
}

void locks_end_creation(struct handle *owner)
{
	end_owned(owner->fs, 0, handle_number(owner), true);
}

void locks_end_handle(struct fs *fs, uint64_t number)
{
	end_owned(fs, 0, number, false);
	end_owned(fs, 0, number, true);
}

void locks_note_released(struct handle *owner)
{
	for (struct lock *lock = NULL; (lock = flock_table_next(owner->fs, 0, handle_number(owner), lock)) != NULL;) {
		lock->released = true;
		flock_keep_update(lock);
	}
}

bool locks_is_owner(const struct handle *owner)
{
	return flock_table_owned(owner->fs, 0, handle_number(owner), false) != NULL;
}

bool locks_is_user(const struct handle *owner)
{
	const struct lock *lock = flock_table_next(owner->fs, 0, handle_number(owner), NULL);
	while (lock != NULL && lock->claim.mode == SERVICE_LOCK_CREATION)
		lock = flock_table_next(owner->fs, 0, handle_number(owner), lock);
	return lock != NULL;
}

int locks_fence(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t *token)
{
	const struct lock_name *const name = flock_table_name(fs, 0, log, key);
	struct lock *lock, *fence = NULL;
	*token = 0;
	if (name == NULL)
		return 0;
	TAILQ_FOREACH(lock, &name->admitted, in_name)
	{
		if (lock->claim.mode == SERVICE_LOCK_CREATION || lock->ended)
			continue;
		if (lock->state == LOCK_LOST)
			return -ENOLCK;
		if (lock->state == LOCK_HELD && lock->claim.grant != 0)
			fence = lock;
	}
	if (fence == NULL)
		return 0;
	flock_queue_pin(fence);
	*token = fence->claim.token;
	return 0;
}

static void unpin(struct lock *lock)
{
	if (--lock->pins > 0)
		return;
	LIST_REMOVE(lock, in_pinned);
	if (lock->ended)
		flock_queue_end(lock, 0);
}

void locks_unfence(struct fs *fs, uint64_t token)
{
	struct lock *lock = LIST_FIRST(&fs->locks->pinned);
	while (lock != NULL && lock->claim.token != token)
		lock = LIST_NEXT(lock, in_pinned);
	if (lock == NULL)
		return;
	unpin(lock);
	flock_queue_settle(fs);
}

void locks_end_delayed(struct fs *fs)
{
	for (struct lock *lock = LIST_FIRST(&fs->locks->pinned), *next; lock != NULL; lock = next) {
		next = LIST_NEXT(lock, in_pinned);
		if (lock->late != 0 && !late_goes_on(fs, lock->late)) {
			lock->late = 0;
			unpin(lock);
		}
	}
	flock_queue_settle(fs);
}

/* ---- Other files ---- */

static void reply(struct fs *fs, fuse_req_t req, struct handle *owner, int status)
{
	(void)fs, (void)owner;
	reply_error(req, status);
}

void locks_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, int operation)
{
	struct fs *const fs = fuse_req_userdata(req);
	if (operation & LOCK_UN) {
		end_owned(fs, node, file->lock_owner, false);
		reply_error(req, 0);
		return;
	}
	const struct lock_plan plan = {.node = node,
	                               .owner = file->lock_owner,
	                               .user = {.kind = AUTH_USER, .uid = fuse_req_ctx(req)->uid},
	                               .mode = operation & LOCK_SH ? SERVICE_LOCK_SHARED : SERVICE_LOCK_EXCLUSIVE,
	                               .reach = LOCK_LOCAL};
	take(fs, req, &plan, &(struct lock_call){.answered = reply, .waits = !(operation & LOCK_NB)});
}

void locks_release(struct fs *fs, uint64_t node, const struct fuse_file_info *file)
{
	if (file->flock_release)
		end_owned(fs, node, file->lock_owner, false);
}

/* ---- Time ---- */

bool locks_look(struct fs *fs, uint64_t now_ms)
{
	struct locks *const locks = fs->locks;
	if (fs->leaving || fs->draining || (locks->key_pool.size == 0 && fs->patience_ms == 0))
		return false;
	if (now_ms < locks->look_ms)
		return true;
	locks->look_ms = now_ms + LOOK_MS;
	for (struct lock *lock = TAILQ_FIRST(&locks->all), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_all);
		/* Not EINTR: the kernel takes that for a signal, and would give the program an errno of its own. */
		if (lock->call != NULL && fs->patience_ms != 0 &&
		    now_ms - lock->call->pending.since_ms >= fs->patience_ms)
			flock_queue_end(lock, -ENOLCK);
		else if (lock->reach != LOCK_LOCAL)
			flock_claim_review(lock);
	}
	flock_queue_settle(fs);
	return !TAILQ_EMPTY(&locks->all);
}

void locks_drain(struct fs *fs)
{
	for (struct lock *lock = TAILQ_FIRST(&fs->locks->all), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_all);
		if (lock->call != NULL && lock->call->waits)
			flock_queue_end(lock, -ESHUTDOWN);
	}
	flock_queue_settle(fs);
}
