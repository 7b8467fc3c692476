/* locks: serves requests for locks, and ends locks with their owners. */
#include "fs/locks/private.h"

#include "base/clock/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>

static void aborted(struct wait *wait)
{
	struct fs *const fs = wait->fs;
	struct lock *const lock = CONTAINER_OF(wait, struct lock_call, wait)->lock;
	const bool is_handed_over = fs->closing && fs->leaving;
	/* In a hand-over an unlock may not reach the leader any more, so leave it to the next process. */
	if (is_handed_over) {
		flock_keep_update(lock);
		flock_claim_withdraw(lock, true);
		lock->kept = NULL;
	}
	flock_queue_end(lock, -EINTR);
	if (!is_handed_over) /* else locks_clear runs the queues, once for all waiters */
		flock_queue_run(fs);
}

/* A timeout is not EINTR: the kernel takes that for a signal, and would give the program an errno of its own. */
static const struct wait_type lock_wait = {.ending = WAIT_IS_OPEN_ENDED, .timeout_error = -ENOLCK, .aborted = aborted};
static const struct wait_type try_wait = {.timeout_error = -ENOLCK, .aborted = aborted};

/* Adds a queued lock, and a copy of `model` as its unanswered request. -ENOLCK, -ENOMEM. */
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
	wait_begin(&call->wait, fs, call->waits ? &lock_wait : &try_wait);
	if (fs->patience_ms != 0)
		wait_set_deadline(&call->wait, call->wait.since_ms + fs->patience_ms);
	lock->call = call;
	lock->claim.since_ns = clock_ns(CLOCK_REALTIME);
	if (call->handle != NULL)
		handle_keep(call->handle);
	flock_table_note_change(fs, lock->name);
	*added = lock;
	return 0;
}

static void take(struct fs *fs, fuse_req_t req, const struct lock_plan *plan, const struct lock_call *model)
{
	struct lock *lock = flock_table_owned(fs, plan->node, plan->owner, plan->mode == SERVICE_LOCK_CREATION);
	const bool converts = lock != NULL;
	const int had = converts ? flock_queue_repeats(lock, flock_table_name(fs, plan->node, plan->log, plan->key),
	                                               plan->mode)
	                         : 0;
	if (had != 0) {
		model->answered(fs, req, model->handle, had);
		return;
	}
	if (converts)
		flock_queue_end(lock, 0);
	const int rc = add(fs, plan, model, &lock);
	if (rc != 0) {
		model->answered(fs, req, model->handle, rc);
		flock_queue_run(fs);
		return;
	}
	/* As in the kernel, no waiter gets a file's lock while its holder converts between shared and exclusive. */
	if (converts && plan->node != 0) {
		TAILQ_REMOVE(&lock->name->queue, lock, in_name);
		TAILQ_INSERT_HEAD(&lock->name->queue, lock, in_name);
	}
	if (plan->reach != LOCK_LOCAL)
		flock_claim_watch(fs);
	wait_attach(&lock->call->wait, req);
	flock_queue_run(fs);
}

static void end_owned(struct fs *fs, uint64_t node, uint64_t owner, bool creation)
{
	struct lock *const lock = flock_table_owned(fs, node, owner, creation);
	if (lock == NULL)
		return;
	flock_queue_end(lock, 0);
	flock_queue_run(fs);
}

/* ---- Keys ---- */

void locks_take(struct fs *fs, fuse_req_t req, const struct locks_request *request)
{
	const struct auth_principal user = request->owner->opener;
	const int rc = request->key.size > SERVICE_LOCK_KEY_MAX ? -ENAMETOOLONG
	                                                        : locks_check(fs, user, request->log, request->key);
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
	                               .reach = LOCK_WANTED};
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

uint64_t locks_log_end(const struct handle *owner, bool creation)
{
	const struct lock *const lock = flock_table_owned(owner->fs, 0, handle_number(owner), creation);
	return lock != NULL ? lock->claim.log_end : 0;
}

bool locks_is_user(const struct handle *owner)
{
	const struct lock *lock = flock_table_next(owner->fs, 0, handle_number(owner), NULL);
	while (lock != NULL && lock->claim.mode == SERVICE_LOCK_CREATION)
		lock = flock_table_next(owner->fs, 0, handle_number(owner), lock);
	return lock != NULL;
}

/* Whether changes of the key through this mount depend on the lock. A user who only reads must not block writers. */
static bool fences(const struct lock *lock)
{
	if (lock->ended || lock->claim.mode == SERVICE_LOCK_CREATION)
		return false;
	return lock->claim.mode == SERVICE_LOCK_EXCLUSIVE ||
	       access_has(lock->fs, lock->user, AUTH_PRODUCE, lock->claim.log);
}

int locks_fence(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t *token)
{
	const struct lock_name *const name = flock_table_name(fs, 0, log, key);
	struct lock *lock, *fence = NULL;
	*token = 0;
	if (name == NULL)
		return 0;
	TAILQ_FOREACH(lock, &name->admitted, in_name) {
		if (!fences(lock))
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

void locks_unfence(struct fs *fs, uint64_t token)
{
	struct lock *lock = LIST_FIRST(&fs->locks->pinned);
	while (lock != NULL && lock->claim.token != token)
		lock = LIST_NEXT(lock, in_pinned);
	if (lock == NULL)
		return;
	flock_queue_unpin(lock);
	flock_queue_run(fs);
}

/* ---- Other files ---- */

static void reply(struct fs *fs, fuse_req_t req, struct handle *owner, int status)
{
	(void)fs, (void)owner;
	reply_error(req, status == LOCKS_HAD_IT ? 0 : status);
}

void locks_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, int operation)
{
	struct fs *const fs = fuse_req_userdata(req);
	if (operation & LOCK_UN) {
		end_owned(fs, node, file->lock_owner, false);
		reply_error(req, 0);
		return;
	}
	/* These two are for loggers, and some of those lock out of habit. */
	if (node_kind(node) != NODE_BUFFERED && node_kind(node) != NODE_SPOOL_FILE)
		explain_warn(fs, fuse_req_ctx(req)->uid, node, NULL,
		             "flock on this file excludes nobody on other mounts, and on 'append' nobody at all; for a "
		             "lock in the whole cluster, lock a file in keys/");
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
