/* flock_queue: decides who gets a name next in this mount.
 *
 * A key's requests go strictly in order, so that shared locks cannot starve an exclusive one. On other files a request
 * waits only for the holders, as in the kernel, which served those locks in earlier versions.
 *
 * An answer runs the caller's code, which may take and end locks. So all decisions come first, and then the answers. */
#include "fs/locks/private.h"

#include "base/clock/clock.h"
#include "base/state/state.h"

#include <errno.h>
#include <stdlib.h>

static const uint32_t moves[LOCK_STATES] = {
	[LOCK_QUEUED] = STATE(LOCK_ASKED) | STATE(LOCK_HELD),
	[LOCK_ASKED] = STATE(LOCK_HELD),
	[LOCK_HELD] = STATE(LOCK_LOST),
};

/* The modes of the locks ahead of a request, as bit sets. */
struct obstacles {
	uint32_t lasting;
	uint32_t passing; /* of locks that will soon end or be decided: even a non-blocking request waits */
};

void flock_queue_check(const struct lock *lock)
{
	const enum lock_state state = lock->state;
	assert((lock->call != NULL) == (state == LOCK_QUEUED || state == LOCK_ASKED));
	assert(state != LOCK_ASKED || lock->reach != LOCK_LOCAL);
	assert(state == LOCK_LOST ? lock->reach == LOCK_LOCAL : !lock->broken);
	assert(lock->reach != LOCK_OFFERED || (state != LOCK_QUEUED && lock->claim.token != 0));
	/* locks_unfence finds a pinned lock by its token, and takes 0 for no lock. */
	assert(lock->pins == 0 || (lock->call == NULL && lock->claim.token != 0));
	assert(!lock->ended || (lock->released && lock->pins > 0));
	assert(lock->late == 0 || lock->ended);
}

void flock_queue_move(struct lock *lock, enum lock_state state)
{
	if (lock->state == LOCK_QUEUED)
		flock_table_admit(lock);
	STATE_MOVE(moves, lock->state, state);
	flock_queue_check(lock);
	flock_keep_update(lock);
}

static void decide(struct lock *lock, int status)
{
	struct lock_call *const call = lock->call;
	call->req = wait_end(&call->wait);
	call->current = lock->fs->current;
	call->current.name = NULL;
	call->status = status;
	call->lock = NULL;
	lock->call = NULL;
	STAILQ_INSERT_TAIL(&lock->fs->locks->answers, call, link);
}

void flock_queue_pin(struct lock *lock)
{
	assert(lock->state == LOCK_HELD && !lock->ended && lock->claim.mode != SERVICE_LOCK_CREATION);
	if (lock->pins++ == 0)
		LIST_INSERT_HEAD(&lock->fs->locks->pinned, lock, in_pinned);
}

void flock_queue_unpin(struct lock *lock)
{
	flock_queue_check(lock);
	assert(lock->pins > (lock->late != 0 ? 1 : 0)); /* the delay keeps its own pin */
	if (--lock->pins > 0)
		return;
	LIST_REMOVE(lock, in_pinned);
	if (lock->ended)
		flock_queue_end(lock, 0);
}

static void late_change_ended(struct wait *wait)
{
	struct lock *const lock = CONTAINER_OF(wait, struct lock, delay);
	struct fs *const fs = lock->fs;
	if (late_goes_on(fs, lock->late))
		return;
	wait_end(wait);
	lock->late = 0;
	flock_queue_unpin(lock);
	flock_queue_run(fs);
}

static const struct wait_type delay_wait = {.due = late_change_ended};

void flock_queue_end(struct lock *lock, int status)
{
	if (lock->call != NULL)
		decide(lock, status);
	if (!lock->ended && lock->state == LOCK_HELD && lock->reach == LOCK_OFFERED &&
	    lock->claim.mode != SERVICE_LOCK_CREATION && (lock->late = late_newest(lock->fs)) != 0) {
		flock_queue_pin(lock);
		late_await(&lock->delay, lock->fs, &delay_wait);
	}
	if (lock->pins > 0) {
		lock->released = lock->ended = true;
		flock_queue_check(lock);
		flock_keep_update(lock);
		return;
	}
	flock_claim_withdraw(lock, false);
	flock_keep_remove(lock);
	flock_table_remove(lock);
}

/* Whether the lease of a held lock has run out, as during a pause, though the service has not reported that yet. */
static bool has_lapsed(const struct lock *lock)
{
	struct service *const service = lock->fs->service;
	return lock->reach == LOCK_OFFERED && lock->claim.state == SERVICE_LOCK_HELD &&
	       service_locks_lease_ms(service) == 0 && service_lock_safe_ms(service, &lock->claim) == 0;
}

int flock_queue_repeats(const struct lock *own, const struct lock_name *name, enum service_lock_mode mode)
{
	if (own->state == LOCK_LOST || has_lapsed(own))
		return -ENOLCK;
	return own->name == name && own->claim.mode == mode ? LOCKS_HAD_IT : 0;
}

void flock_queue_grant(struct lock *lock)
{
	if (lock->claim.grant == 0)
		lock->claim.since_ns = clock_ns(CLOCK_REALTIME);
	decide(lock, 0);
	flock_queue_move(lock, LOCK_HELD);
}

static void note(struct obstacles *obstacles, const struct lock *lock)
{
	if (lock->broken)
		return;
	if (lock->released || (lock->call != NULL && !lock->call->waits))
		obstacles->passing |= STATE(lock->claim.mode);
	else
		obstacles->lasting |= STATE(lock->claim.mode);
}

static bool conflicts(uint32_t modes, const struct lock *lock)
{
	for (enum service_lock_mode mode = SERVICE_LOCK_SHARED; mode <= SERVICE_LOCK_CREATION; mode++)
		if (STATE_IN(mode, modes) && service_locks_conflict(mode, lock->claim.mode))
			return true;
	return false;
}

/* Admits a QUEUED lock, refuses it, or leaves it waiting. Returns false if other locks may have ended. */
static bool try_lock(struct lock *lock, struct obstacles *obstacles)
{
	const struct fs *const fs = lock->fs;
	const bool waits = lock->call->waits, refused = conflicts(obstacles->lasting, lock);
	/* While this request waited, another process may have locked through the same open file. */
	struct lock *const own = flock_table_owned(fs, lock->name->node, lock->owner,
	                                           lock->claim.mode == SERVICE_LOCK_CREATION);
	if (own != NULL) {
		const int had = flock_queue_repeats(own, lock->name, lock->claim.mode);
		flock_table_note_change(lock->fs, lock->name);
		flock_queue_end(had != 0 ? lock : own, had);
		return false;
	}
	if (refused && (!waits || fs->draining)) {
		flock_queue_end(lock, waits ? -ESHUTDOWN : -EWOULDBLOCK);
		return true;
	}
	/* During a hand-over, blocking requests stay queued: the next process answers them. */
	if (refused || conflicts(obstacles->passing, lock) || (waits && fs->leaving)) {
		if (lock->name->node == 0)
			note(obstacles, lock);
		return true;
	}
	if (lock->reach == LOCK_LOCAL) {
		flock_queue_grant(lock);
		note(obstacles, lock);
		return true;
	}
	flock_queue_move(lock, LOCK_ASKED);
	note(obstacles, lock);
	const struct lock_name *const name = lock->name;
	flock_claim_ask(lock);
	return !name->changed;
}

static void advance(struct lock_name *name)
{
	struct obstacles obstacles = {0};
	/* Stop at the first flock(2) lock that stays: it blocks as much as all the rest, which may be thousands. */
	for (const struct lock *lock = TAILQ_FIRST(&name->admitted);
	     lock != NULL && (obstacles.lasting & ~STATE(SERVICE_LOCK_CREATION)) == 0; lock = TAILQ_NEXT(lock, in_name))
		note(&obstacles, lock);
	for (struct lock *lock = TAILQ_FIRST(&name->queue), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_name);
		if (!try_lock(lock, &obstacles))
			return; /* the name is marked as changed, so its queue is checked again */
	}
}

static void answer(struct fs *fs, struct lock_call *call)
{
	fs->current = call->current;
	call->answered(fs, call->req, call->handle, call->status);
	if (call->handle != NULL)
		handle_destroy(call->handle);
	free(call);
}

void flock_queue_run(struct fs *fs)
{
	struct locks *const locks = fs->locks;
	while (!STAILQ_EMPTY(&locks->changes)) {
		struct lock_name *const name = STAILQ_FIRST(&locks->changes);
		STAILQ_REMOVE_HEAD(&locks->changes, change);
		name->changed = false;
		advance(name);
		flock_table_tidy(name);
	}
	while (!STAILQ_EMPTY(&locks->answers)) {
		struct lock_call *const call = STAILQ_FIRST(&locks->answers);
		STAILQ_REMOVE_HEAD(&locks->answers, link);
		answer(fs, call);
	}
}
