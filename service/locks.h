/* Locks on the names of keys, in the whole cluster. The key need not exist.
 *
 * A lock is advisory: it excludes other locks, and no writer. It lasts until its caller ends it, or until the lease of
 * its service runs out. A holder that is cut off hears of that late or never, so a change can name the lock that it
 * relies on (service_key_change.lock). Such a change commits only if the lock was held without a break, and whoever
 * gets the lock next reads it. So the version of a holder's change is a fencing token.
 *
 * Locks need SERVICE_LOCKS_LEVEL, and never raise the cluster to it. */
#ifndef CLOG_SERVICE_LOCKS_H
#define CLOG_SERVICE_LOCKS_H

#include "service/readers/readers.h"
#include "service/service.h"

#define SERVICE_LOCKS_LEVEL 5U    /* of a cluster with locks */
#define SERVICE_LOCK_KEY_MAX 255U /* bytes of the key of a lock, as of a file's name; past that -ENAMETOOLONG */
#define SERVICE_LOCKS_MAX 4096U   /* that are held or awaited at one member; past that -EOVERFLOW */
#define SERVICE_LOCK_ROWS_MAX 1024U /* of an answer to SERVICE_FIND_LOCKS */

enum service_lock_mode {
	SERVICE_LOCK_SHARED,
	SERVICE_LOCK_EXCLUSIVE,
	SERVICE_LOCK_CREATION, /* somebody is creating the key. It excludes only other locks of this mode */
};
_Static_assert(SERVICE_LOCK_CREATION == 2, "other versions use these numbers: add new ones at the end");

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

/* In the caller's memory, and in place until service_unlock. The caller zeroes it and sets the first group. */
struct service_lock {
	uint32_t log;
	struct service_bytes key; /* borrowed until service_unlock */
	enum service_lock_mode mode;
	uint64_t token; /* names this lock: random, not 0 */
	struct service_worker holder;
	bool waits; /* for as long as it takes, also without a leader. Otherwise a conflict is -EBUSY */
	/* Not 0: the lock is resumed. It was held with this token and grant, and then ended with `stay`, or its process
	 * or connection broke. It is HELD again only if nobody else can have had it meanwhile. The service sets this
	 * while the lock is held, and may change it: it calls cb after each change. */
	uint64_t grant;
	uint64_t since_ns; /* when it was granted, since 1970; set and resumed with the grant */
	/* Kept up to date by the service. */
	enum service_lock_state state;
	/* Once it is OVER. -EBUSY: it does not wait, and there is a conflict. -ENOLCK: it was held, and is lost.
	 * -EHOSTUNREACH: it does not wait, and no leader has answered in time. -EPROTONOSUPPORT: the cluster is below
	 * SERVICE_LOCKS_LEVEL, or the server is too old. -EIDRM, -ESHUTDOWN, -EOVERFLOW, -ENOMEM, -EACCES (of a
	 * client), -EUCLEAN (damage at the leader). After -ESHUTDOWN a held lock can be resumed, as after `stay`. */
	int status;
	/* Private to the service. */
	service_lock_cb cb;
	void *arg;
	void *inner;
};

/* Asks for a lock. Returns 0, and calls cb later whenever the state or the grant has changed; cb may make any call. Or
 * refuses with one of the errors above. Waiters get the lock in the order in which the leader has heard of them. The
 * leader hears of one service's locks and unlocks in the order of these calls.
 *
 * A call with the token of a lock that is held or awaited, here or at another member, takes that lock over. Its former
 * caller gets -ENOLCK. Never repeat the token of a lock that was HELD and then ended without `stay`. */
int service_lock(struct service *service, struct service_lock *lock, service_lock_cb cb, void *arg);
/* Ends a lock in any state; cb is not called any more. With `stay`, a held lock is left to its lease, for the next
 * process to resume. */
void service_unlock(struct service *service, struct service_lock *lock, bool stay);
/* For how many ms from now no leader gives away the locks that are HELD here, even if they are ended with `stay` now.
 * 0 if the service does not know. */
uint32_t service_locks_lease_ms(struct service *service);

/* A lock that is held or awaited: a row of the answer to SERVICE_FIND_LOCKS. That command lists a log's locks at the
 * leader, by key, and for each key the holders before the waiters. */
struct service_lock_row {
	char key[SERVICE_LOCK_KEY_MAX];
	uint32_t key_size;
	enum service_lock_mode mode;
	bool held;
	uint64_t member;   /* the id of the member that serves it */
	uint64_t since_ns; /* when it was granted or began to wait, since 1970 */
	struct service_worker holder;
};

#endif
