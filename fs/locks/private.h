/* private: what the files of locks/ share. */
#ifndef CLOG_FS_LOCKS_PRIVATE_H
#define CLOG_FS_LOCKS_PRIVATE_H

#include "fs/locks/locks.h"

#define LOCKS_BUCKETS 1024U

enum lock_state {
	LOCK_QUEUED, /* it waits for others in this mount */
	LOCK_ASKED,  /* it excludes others in this mount, and waits for the cluster */
	LOCK_HELD,
	LOCK_LOST,
	LOCK_STATES,
};

enum lock_reach {
	LOCK_LOCAL,   /* it covers only this mount */
	LOCK_WANTED,  /* it should cover the cluster, but is not registered with the service */
	LOCK_OFFERED, /* it is registered with the service (service_lock) */
};

TAILQ_HEAD(lock_list, lock);

/* The target of locks: a key, or the node of another file. It is freed once it has no locks and is not `changed`. */
struct lock_name {
	LIST_ENTRY(lock_name) link;
	STAILQ_ENTRY(lock_name) change;
	struct lock_list queue;    /* locks that wait for others in this mount, in the order of arrival */
	struct lock_list admitted; /* all other locks; only broken ones conflict. An O_EXCL lock comes first */
	bool changed;              /* the name is in locks.changes, so its queue will be checked */
	uint64_t node;             /* 0 for a key */
	uint32_t log;
	uint32_t key_size;
	char key[];
};

/* A request for a lock, until it is answered. */
struct lock_call {
	struct wait wait;
	STAILQ_ENTRY(lock_call) link;
	struct lock *lock;     /* NULL once the request is granted or refused */
	struct handle *handle; /* the open key; NULL for other files */
	void (*answered)(struct fs *fs, fuse_req_t req, struct handle *owner, int status);
	bool waits;
	fuse_req_t req; /* taken from `wait` when the request is granted or refused */
	struct current current; /* as of then, since several requests may be decided before one is answered */
	int status;
};

struct lock {
	struct service_lock claim; /* the request to the cluster; holds the mode of a local lock, too */
	struct fs *fs;
	struct lock_name *name;
	TAILQ_ENTRY(lock) in_name, in_all;
	LIST_ENTRY(lock) in_owner, in_pinned;
	uint64_t owner; /* for a key, its open file's handle number; otherwise the kernel's lock owner */
	struct auth_principal user;
	enum lock_state state;
	enum lock_reach reach;
	bool broken;            /* it is LOST because an administrator has broken it, and excludes nobody */
	bool released;          /* it is about to end, so even non-blocking requests wait for it */
	bool ended;             /* it is unlocked, and stays only until `pins` is 0 */
	uint32_t pins;          /* unfinished key changes that carry its token, plus one for `delay` */
	uint64_t late;          /* the newest late commit (fs/late.h) that its end waits for, or 0 */
	struct wait delay;      /* waits for the commits up to number `late` */
	struct lock_call *call; /* its request; set exactly while the lock is QUEUED or ASKED */
	struct keep_file *kept;
	struct pools_charge charge;
};

struct locks {
	LIST_HEAD(, lock_name) names[LOCKS_BUCKETS];
	LIST_HEAD(, lock) owners[LOCKS_BUCKETS];
	LIST_HEAD(, lock) pinned;
	struct lock_list all;              /* in the order of arrival */
	STAILQ_HEAD(, lock_name) changes;  /* names whose queues must be checked again */
	STAILQ_HEAD(, lock_call) answers;  /* requests that are granted or refused, and await their reply */
	struct fs *fs;
	struct timer review;             /* periodic check; runs while there are locks on keys */
	struct observe_limit lock_local; /* rate limit of the event lock_local */
};

/* ---- flock_table.c ---- */

struct lock_plan {
	uint64_t node; /* 0 for a key */
	uint32_t log;
	struct service_bytes key;
	uint64_t owner;
	struct auth_principal user;
	uint32_t pid;
	enum service_lock_mode mode;
	enum lock_reach reach;
};

struct lock_name *flock_table_name(const struct fs *fs, uint64_t node, uint32_t log, struct service_bytes key);
/* Iterates over the owner's locks, awaited ones included. `after` is NULL at first. */
struct lock *flock_table_next(const struct fs *fs, uint64_t node, uint64_t owner, const struct lock *after);
/* Returns the owner's O_EXCL lock (`creation`) or flock(2) lock, or NULL. Ignores a lock that is still awaited. */
struct lock *flock_table_owned(const struct fs *fs, uint64_t node, uint64_t owner, bool creation);
/* Adds a QUEUED lock at the end of its name's queue. -ENOMEM; with `limited`, -ENOLCK past the user's quota. */
int flock_table_add(struct fs *fs, const struct lock_plan *plan, bool limited, struct lock **added);
/* Moves a lock from its name's queue to the `admitted` list, when it stops being QUEUED. */
void flock_table_admit(struct lock *lock);
/* Frees a lock, and marks its name's queue to be checked again. */
void flock_table_remove(struct lock *lock);
void flock_table_note_change(struct fs *fs, struct lock_name *name);
void flock_table_tidy(struct lock_name *name);

/* ---- flock_queue.c: only flock_queue_run replies to requests ---- */

/* A pinned lock stays in place after its owner has unlocked it. The last unpin then frees it. */
void flock_queue_pin(struct lock *lock);
void flock_queue_unpin(struct lock *lock);
/* Ends a lock; its unanswered request, if any, gets `status`. The lock stays while it is pinned, or while commits that
 * began after their close(2) are under way (fs/late.h). */
void flock_queue_end(struct lock *lock, int status);
/* Judges a request for a name and a mode whose owner already has the lock `own`. Returns -ENOLCK if that is lost,
 * LOCKS_HAD_IT if it is the same lock, and 0 if the request replaces it. */
int flock_queue_repeats(const struct lock *own, const struct lock_name *name, enum service_lock_mode mode);
/* Makes the lock HELD, and queues the successful reply to its request. */
void flock_queue_grant(struct lock *lock);
void flock_queue_move(struct lock *lock, enum lock_state state);
/* Asserts the invariants of a lock that is neither being added nor being freed. */
void flock_queue_check(const struct lock *lock);
/* Call this after every change: advances the queues, and sends the queued replies. It may free any lock. */
void flock_queue_run(struct fs *fs);

/* ---- flock_claim.c: locks in the cluster ---- */

/* Asks the cluster for a WANTED lock, which is ASKED or HELD. The lock may be granted, freed or lost at once. */
void flock_claim_ask(struct lock *lock);
/* Unregisters the lock from the service, if it is registered. With `stay` the next process can resume it. */
void flock_claim_withdraw(struct lock *lock, bool stay);
/* Starts a periodic check that registers held locks with the cluster, and ends those whose user has lost the right. */
void flock_claim_watch(struct fs *fs);

/* ---- flock_keep.c ---- */

/* Adds a new lock to the state that the next process gets after a hand-over or crash. -ENFILE. */
int flock_keep_add(struct lock *lock);
/* Saves the lock for the next process again, after its state, reach or grant has changed. */
void flock_keep_update(const struct lock *lock);
void flock_keep_remove(const struct lock *lock);

#endif
