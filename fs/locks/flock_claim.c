/* flock_claim: takes a key's lock in the cluster, once no lock in this mount conflicts with it.
 *
 * Each lock asks the cluster by itself, and is never passed from one local owner to the next. So the next local waiter
 * queues at the leader behind those of other members, and its request travels together with the unlock. */
#include "fs/locks/private.h"

#include "base/observe/observe.h"
#include "service/gate/gate.h"
#include "service/text/key_name.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPORT_LOCAL_MS 60000U /* minimum time between two lock_local events */
#define REVIEW_MS 250U         /* between two checks of all locks */
#define NEEDS_RIGHT "locking a key needs the right 'consume' or 'produce'"

struct label {
	struct service_log log;
	char key[SERVICE_KEY_NAME_MAX + 1];
};

static void label_key(const struct fs *fs, uint32_t log, struct service_bytes key, struct label *label)
{
	if (service_log(fs->service, log, &label->log) != 0)
		memcpy(label->log.name, "?", sizeof "?");
	service_key_name_print(key, label->key); /* truncated if it is too long */
}

static void label_lock(const struct lock *lock, struct label *label)
{
	label_key(lock->fs, lock->claim.log, lock->claim.key, label);
}

void locks_note(struct fs *fs, uid_t user, uint32_t log, struct service_bytes key, const char *reason)
{
	struct label label;
	char path[FS_PATH_SIZE];
	label_key(fs, log, key, &label);
	(void)snprintf(path, sizeof path, "%s/keys/%s", label.log.name, label.key);
	explain_note(fs, user, 0, path, 0, reason);
}

static void tell_user(const struct lock *lock, const char *problem, const char *cause)
{
	char reason[REFUSALS_LINE_SIZE];
	(void)snprintf(reason, sizeof reason, "%s: %s", problem, cause);
	locks_note(lock->fs, lock->user.uid, lock->claim.log, lock->claim.key, reason);
}

static void report_local(const struct lock *lock)
{
	struct locks *const locks = lock->fs->locks;
	const uint64_t now_ms = uv_now(lock->fs->poll.loop);
	struct label label;
	if (lock->claim.mode == SERVICE_LOCK_CREATION)
		return;
	tell_user(lock, "flock has locked the key only on this mount",
	          service_mount_cause_advice(SERVICE_MOUNT_LOW_LEVEL));
	if (!observe_limit_allows(&locks->lock_local, now_ms, REPORT_LOCAL_MS))
		return;
	label_lock(lock, &label);
	observe_event(OBSERVE_WARNING, "lock_local", OBSERVE_TEXT("log", label.log.name),
	              OBSERVE_TEXT("key", label.key), OBSERVE_NUMBER("uid", lock->user.uid),
	              OBSERVE_TEXT("advice", "upgrade all members, then run 'clog cluster raise'"));
}

static const char *cause_of_loss(int status)
{
	if (status == -ENOLCK)
		return "the lock's lease expired";
	return status == -ECANCELED ? "an administrator broke the lock" : strerror(-status);
}

static void report_lost(const struct lock *lock, int status)
{
	struct label label;
	char problem[64];
	(void)snprintf(problem, sizeof problem, "process %u has lost its lock", (unsigned)lock->claim.holder.pid);
	tell_user(lock, problem, cause_of_loss(status));
	label_lock(lock, &label);
	observe_event(OBSERVE_WARNING, "lock_lost", OBSERVE_TEXT("log", label.log.name), OBSERVE_TEXT("key", label.key),
	              OBSERVE_NUMBER("uid", lock->user.uid), OBSERVE_NUMBER("pid", lock->claim.holder.pid),
	              OBSERVE_TEXT("reason", cause_of_loss(status)));
}

/* `first` found no leader. Refuses the non-blocking requests behind it, which would each wait for the same error. */
static void refuse_followers(const struct lock *first)
{
	for (struct lock *lock = TAILQ_FIRST(&first->name->queue), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_name);
		if (lock->reach != LOCK_LOCAL && !lock->call->waits)
			flock_queue_end(lock, -EHOSTUNREACH);
	}
}

/* The cluster has refused a requested lock. If it does not support locks, the lock covers only this mount. */
static void refuse(struct lock *lock, int status)
{
	if (status == -EPROTONOSUPPORT) {
		report_local(lock);
		flock_queue_grant(lock);
		flock_table_note_change(lock->fs, lock->name);
		return;
	}
	if (status == -EHOSTUNREACH)
		refuse_followers(lock);
	if (lock->call != NULL)
		wait_focus(&lock->call->wait);
	if (status == -EACCES)
		tell_user(lock, "the server refused this mount", NEEDS_RIGHT);
	if (status == -EOVERFLOW) {
		char text[POOL_REASON_SIZE];
		const char *const reason = pools_reason(lock->fs, lock->user, status, text);
		tell_user(lock, "cannot lock the key", reason != NULL ? reason : service_locks_rule.text);
	}
	flock_queue_end(lock, status == -EBUSY ? -EWOULDBLOCK : status == -EOVERFLOW ? -ENOLCK : status);
}

/* Handles a lock that the service has refused or dropped. */
static void claim_failed(struct lock *lock, int status)
{
	if (lock->state == LOCK_ASKED) {
		refuse(lock, status);
		return;
	}
	if (status == -ESHUTDOWN)
		return; /* the next process may still resume it */
	lock->reach = LOCK_LOCAL;
	if (lock->kept->lock.grant == 0) {
		flock_keep_update(lock); /* the cluster never granted it, so it stays held in this mount */
		return;
	}
	lock->broken = status == -ECANCELED;
	flock_queue_move(lock, LOCK_LOST);
	flock_table_note_change(lock->fs, lock->name);
	report_lost(lock, status);
}

static void grant(struct lock *lock)
{
	/* Two processes may have asked through the same open file. */
	struct lock *const own = flock_table_owned(lock->fs, 0, lock->owner, lock->claim.mode == SERVICE_LOCK_CREATION);
	flock_table_note_change(lock->fs, lock->name);
	if (own != NULL && own->name == lock->name)
		flock_queue_end(lock, own->state == LOCK_LOST ? -ENOLCK : LOCKS_HAD_IT);
	else
		flock_queue_grant(lock);
}

static void changed(struct service_lock *claim, void *arg)
{
	struct lock *const lock = arg;
	struct fs *const fs = lock->fs;
	const int status = claim->status;
	assert(lock->reach == LOCK_OFFERED);
	flock_queue_check(lock);
	if (lock->call != NULL && lock->call->waits && fs->leaving)
		return; /* the next process asks again */
	if (claim->state == SERVICE_LOCK_OVER) {
		flock_claim_withdraw(lock, status == -ESHUTDOWN);
		claim_failed(lock, status);
	} else if (claim->state == SERVICE_LOCK_HELD && lock->state == LOCK_ASKED) {
		grant(lock);
	} else {
		flock_keep_update(lock);
	}
	flock_queue_run(fs);
}

void flock_claim_ask(struct lock *lock)
{
	struct service_lock *const claim = &lock->claim;
	assert(lock->reach == LOCK_WANTED);
	while (claim->token == 0)
		arc4random_buf(&claim->token, sizeof claim->token);
	flock_keep_update(lock);
	claim->waits = lock->call == NULL || lock->call->waits;
	const int rc = lock->fs->draining ? -ESHUTDOWN : service_lock(lock->fs->service, claim, changed, lock);
	if (rc == 0)
		lock->reach = LOCK_OFFERED;
	/* Just after a restart the member may not know the log or the cluster's level yet: review() asks again. */
	else if (lock->state == LOCK_ASKED || settle_done(lock->fs))
		claim_failed(lock, rc);
}

void flock_claim_withdraw(struct lock *lock, bool stay)
{
	if (lock->reach != LOCK_OFFERED)
		return;
	service_unlock(lock->fs->service, &lock->claim, stay);
	lock->reach = LOCK_WANTED;
}

int locks_check(struct fs *fs, struct auth_principal user, uint32_t log, struct service_bytes key)
{
	struct gate_caller caller;
	struct service_log known;
	if (service_log(fs->service, log, &known) != 0)
		return -EIDRM;
	gate_init(&caller, "mount", fs->service, fs->auth, &user, NULL);
	if (gate_check(&caller, GATE_LOCK, known.name) == 0)
		return 0;
	locks_note(fs, user.uid, log, key, NEEDS_RIGHT);
	return -EACCES;
}

/* Whether the user has lost the right to lock. False while rules or user names are unknown, as after a hand-over. */
static bool is_revoked(const struct lock *lock, const struct service_state *state)
{
	const struct fs *const fs = lock->fs;
	struct gate_caller caller;
	struct service_log log;
	if (!state->settings_known || service_log(fs->service, lock->claim.log, &log) != 0)
		return false;
	gate_init(&caller, "mount", fs->service, fs->auth, &lock->user, NULL);
	return !gate_has(&caller, GATE_LOCK, log.name) && !auth_name_is_awaited(fs->auth, lock->user.uid);
}

static void review(struct lock *lock)
{
	struct service_state state;
	service_state(lock->fs->service, &state);
	/* End a revoked lock. Merely marking it as lost would let the user go on blocking the key in this mount. */
	if (!lock->released && is_revoked(lock, &state)) {
		if (lock->state == LOCK_HELD)
			report_lost(lock, -EACCES);
		flock_queue_end(lock, -EACCES);
	} else if (lock->state == LOCK_HELD && lock->reach == LOCK_WANTED &&
	           (lock->claim.grant != 0 || state.level >= SERVICE_LOCKS_LEVEL)) {
		flock_claim_ask(lock);
	}
}

static void review_all(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct locks, review)->fs;
	if (fs->leaving || fs->draining || fs->pools[POOLS_KEY_LOCKS].total == 0)
		return;
	for (struct lock *lock = TAILQ_FIRST(&fs->locks->all), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_all);
		if (lock->name->node == 0)
			review(lock);
	}
	timer_set(&fs->timers, timer, uv_now(fs->timers.loop) + REVIEW_MS, review_all);
	flock_queue_run(fs);
}

void flock_claim_watch(struct fs *fs)
{
	if (!timer_is_set(&fs->locks->review))
		timer_tick(&fs->timers, &fs->locks->review, review_all);
}
