/* Locks on the names of keys, in the whole cluster. The key need not exist.
 *
 * A lock is advisory: it excludes other locks, and no writer. It lasts until its caller ends it, or until the lease of
 * its service runs out. A holder that is cut off may not notice the loss, so a change can name the lock that it relies
 * on (service_key_change.lock). Such a change commits only if the lock was held without a break, and the next holder
 * sees the change.
 *
 * SERVICE_FENCE gives the holder of a lock a *fencing token* for other systems: a number from 1 to INT64_MAX that is
 * higher than the fencing token of every earlier holder that its lock excludes. That needs no clock, except after a
 * restore or a recovery. The command changes no key and no log, and each call gives a new number. It fails with -ENOLCK
 * if the lock is not held, and with -EPROTONOSUPPORT if the server or the leader is too old.
 *
 * SERVICE_BREAK_LOCKS ends the locks that are held on a key, and lists them as SERVICE_FIND_LOCKS does. Their callers
 * get -ECANCELED and cannot resume them. The key passes to the next waiter only after their leases have run out. The
 * command fails with -ESRCH if no holder matches, with -EAGAIN while the leader is breaking another lock, and with
 * -EPROTONOSUPPORT if the server, the leader or a holder's member is too old. It is never repeated, since a second
 * try could hit the next holder.
 *
 * Locks need SERVICE_LOCKS_LEVEL, and never raise the cluster to it. */
#ifndef CLOG_SERVICE_LOCKS_H
#define CLOG_SERVICE_LOCKS_H

#include "base/pool/pool.h"
#include "service/readers/readers.h"
#include "service/service.h"

#define SERVICE_LOCKS_LEVEL 5U      /* the format level that locks need */
#define SERVICE_LOCK_KEY_MAX 255U   /* the longest key that can be locked, as for a file name; else -ENAMETOOLONG */
#define SERVICE_LOCKS_MAX 4096U     /* the limit of the pool of held and awaited locks, at a member or a client */
#define SERVICE_LOCK_ROWS_MAX 1024U /* the most rows in an answer to SERVICE_FIND_LOCKS */
#define SERVICE_MACHINE_SIZE 65U    /* bytes of a holder's host name, its NUL included; a longer one is cut */

enum service_lock_mode {
	SERVICE_LOCK_SHARED,
	SERVICE_LOCK_EXCLUSIVE,
	SERVICE_LOCK_CREATION, /* somebody is creating the key. It excludes only other locks of this mode */
};
static_assert(SERVICE_LOCK_CREATION == 2, "other versions use these numbers: add new ones at the end");

/* Whether two locks on one key exclude each other. */
static inline bool service_locks_conflict(enum service_lock_mode one, enum service_lock_mode other)
{
	if (one == SERVICE_LOCK_CREATION || other == SERVICE_LOCK_CREATION)
		return one == other;
	return one == SERVICE_LOCK_EXCLUSIVE || other == SERVICE_LOCK_EXCLUSIVE;
}

/* "shared", "exclusive" or "creation". Static. */
const char *service_lock_mode_name(enum service_lock_mode mode);

enum service_lock_state {
	SERVICE_LOCK_WAITING,
	SERVICE_LOCK_HELD,
	SERVICE_LOCK_OVER, /* see status */
};

struct service_lock;
typedef void (*service_lock_cb)(struct service_lock *lock, void *arg);

/* A lock on a key. The caller zeroes it, sets the fields up to since_ns, and keeps it until service_unlock. */
struct service_lock {
	uint32_t log;
	struct service_bytes key; /* borrowed until service_unlock */
	enum service_lock_mode mode;
	uint64_t token; /* names this lock: random, not 0 */
	struct service_worker holder;
	/* The holder's host name, borrowed until service_unlock. NULL: the machine on which this service runs. */
	const char *machine;
	struct pool_user user; /* the principal whose share of the locks this takes (gate_user) */
	bool waits; /* wait for the lock without limit, even without a leader. If false, a conflict gives -EBUSY */
	/* Proves to a leader that the lock was granted. The service sets it while the lock is held, and calls cb after
	 * each change. The caller passes it back with the token to resume a lock that ended with `stay`, or whose
	 * process or connection broke. That succeeds only if nobody else can have had the lock meanwhile. */
	uint64_t grant;
	uint64_t since_ns; /* when the lock was granted, since 1970; the caller passes it back with the grant */
	/* Kept up to date by the service. */
	enum service_lock_state state;
	/* Once it is HELD: 1 + the log's next offset when the leader granted it, or 0 if an older version did not say.
	 * A read that sees the records up to there is linearizable without `fresh`, and sees all of earlier holders. */
	uint64_t log_end;
	/* Why the lock is OVER. -EBUSY: a conflict, without `waits`. -ENOLCK: it was held, and is lost. -ECANCELED:
	 * it is lost because an administrator broke it. -EHOSTUNREACH: no leader has answered in time, without `waits`.
	 * -EPROTONOSUPPORT: the cluster is below SERVICE_LOCKS_LEVEL, or the server is too old. -EIDRM, -ESHUTDOWN,
	 * -EOVERFLOW, -ENOMEM, -EACCES (of a client), -EUCLEAN (damage at the leader). After -ESHUTDOWN a held lock can
	 * be resumed, as after `stay`. */
	int status;
	/* Private to the service. */
	service_lock_cb cb;
	void *arg;
	void *inner;
};

/* The rule of the pool of locks, at a member and at a client. It refuses with -EOVERFLOW. */
extern const struct pool_rule service_locks_rule;

/* Asks for a lock. Returns 0, and calls cb later whenever the state or the grant has changed; cb may make any call. Or
 * returns an error of service_lock.status. Waiters get the lock in the order in which their requests reach the leader,
 * which gets one service's locks and unlocks in the order of these calls.
 *
 * A call with the token of a lock that is held or awaited, here or at another member, takes that lock over. Its former
 * caller gets -ENOLCK. Never repeat the token of a lock that was HELD and then ended without `stay`. */
int service_lock(struct service *service, struct service_lock *lock, service_lock_cb cb, void *arg);
/* Ends a lock in any state; cb is not called any more. With `stay`, a held lock lasts until its lease runs out, so that
 * the next process can resume it. */
void service_unlock(struct service *service, struct service_lock *lock, bool stay);
/* For how many more ms this service's held locks are safe from being given to others, even if they are ended with
 * `stay` now. 0 if the service does not know. */
uint32_t service_locks_lease_ms(struct service *service);
/* At a client: for how many ms after the loop's time (uv_now) the leader cannot give this lock to anybody else, unless
 * the caller unlocks it. The time grows while servers renew the lease, without a call of cb. It keeps running down
 * after the lock has ended with -ECANCELED or -EACCES. It is 0 after any other end, before the grant, and at a
 * member. */
uint32_t service_lock_safe_ms(struct service *service, const struct service_lock *lock);
/* This machine's host name, as of the first call. Static, and safe to print. */
const char *service_machine(void);
/* Copies a host name of `size` bytes. Cuts it to fit, and replaces blanks and other unsafe bytes with '?'. */
void service_machine_copy(char to[SERVICE_MACHINE_SIZE], const void *name, size_t size);

/* A lock that is held or awaited: a row of the answer to SERVICE_FIND_LOCKS. That command lists a log's locks at the
 * leader, by key, and for each key the holders before the waiters. */
struct service_lock_row {
	char key[SERVICE_LOCK_KEY_MAX];
	uint32_t key_size;
	enum service_lock_mode mode;
	/* OVER stands for a lost lock that its holder has not unlocked yet. Only a mount adds such rows. */
	enum service_lock_state state;
	uint64_t member;   /* the id of the member through which the lock was requested */
	uint64_t since_ns; /* when it was granted or began to wait, since 1970 */
	struct service_worker holder;
	char machine[SERVICE_MACHINE_SIZE]; /* the holder's host name, safe to print; "": the member's, or unknown */
};

#endif
