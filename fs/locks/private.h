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
	LOCK_WANTED,  /* it is meant for the cluster, and the service does not have it */
	LOCK_OFFERED, /* the service has it */
};

TAILQ_HEAD(lock_list, lock);

/* What is locked: a key, or the node of another file. It exists while it has locks, or has changed. */
struct lock_name {
	LIST_ENTRY(lock_name) link;
	STAILQ_ENTRY(lock_name) change;
	struct lock_list queue;    /* the QUEUED ones, in the order of arrival */
	struct lock_list admitted; /* all others, of which no two conflict. A creation comes first */
	bool changed;              /* it is in locks.changes */
	uint64_t node;             /* 0: it is a key */
	uint32_t log;
	uint32_t key_size;
	char key[];
};

/* A request that has no answer yet. */
struct lock_call {
	struct wait wait;
	STAILQ_ENTRY(lock_call) link;
	struct lock *lock;     /* NULL once it is decided */
	struct handle *handle; /* NULL: not of a key */
	void (*answered)(struct fs *fs, fuse_req_t req, struct handle *owner, int status);
	bool waits;
	fuse_req_t req; /* once it is decided */
	int status;
};

struct lock {
	struct service_lock claim; /* has its mode, whatever its reach */
	struct fs *fs;
	struct lock_name *name;
	TAILQ_ENTRY(lock) in_name, in_all;
	LIST_ENTRY(lock) in_owner, in_pinned;
	uint64_t owner; /* of a key: the number of a handle. Otherwise the kernel's number for the open file */
	struct auth_principal user;
	enum lock_state state;
	enum lock_reach reach;
	bool unlisted;          /* the file locks does not show it */
	bool released;          /* it is about to end */
	bool ended;             /* it has no owner any more, and stays only for its pins */
	uint32_t pins;          /* changes under way that carry its token, and one for the next field */
	uint64_t late;          /* the number of the late change that its end waits for */
	struct wait delay;      /* for that change */
	struct lock_call *call; /* exactly while it is QUEUED or ASKED */
	struct keep_file *kept;
	struct quota *pool;
	struct quota_charge charge;
};

struct locks {
	LIST_HEAD(, lock_name) names[LOCKS_BUCKETS];
	LIST_HEAD(, lock) owners[LOCKS_BUCKETS];
	LIST_HEAD(, lock) pinned;
	struct lock_list all;              /* in the order of arrival */
	STAILQ_HEAD(, lock_name) changes;  /* names whose queues have to be looked at */
	STAILQ_HEAD(, lock_call) answers;  /* calls that are decided */
	struct quota local_pool, key_pool; /* of LOCKS_LOCAL_MAX and LOCKS_KEYS_MAX */
	struct fs *fs;
	struct timer review;               /* runs while there are locks in the cluster */
	struct observe_limit lock_local;   /* of the event of that name */
};

/* ---- flock_table.c ---- */

/* Describes a new lock. */
struct lock_plan {
	uint64_t node; /* 0: of a key */
	uint32_t log;
	struct service_bytes key;
	uint64_t owner;
	struct auth_principal user;
	uint32_t pid;
	enum service_lock_mode mode;
	enum lock_reach reach;
	bool unlisted;
};

struct lock_name *flock_table_name(const struct fs *fs, uint64_t node, uint32_t log, struct service_bytes key);
/* Gives the owner's next lock after one, or its first. */
struct lock *flock_table_next(const struct fs *fs, uint64_t node, uint64_t owner, const struct lock *after);
/* Gives the owner's creation, or its lock of flock(2), if that is held or lost. */
struct lock *flock_table_owned(const struct fs *fs, uint64_t node, uint64_t owner, bool creation);
/* Adds a QUEUED lock at the end of its name's queue. With `limited`, -ENOLCK past its user's share. -ENOMEM. */
int flock_table_add(struct fs *fs, const struct lock_plan *plan, bool limited, struct lock **added);
/* Moves a lock out of its name's queue, as its state ceases to be QUEUED. */
void flock_table_admit(struct lock *lock);
/* Frees a lock, and leaves its name changed. */
void flock_table_remove(struct lock *lock);
void flock_table_note_change(struct fs *fs, struct lock_name *name);
/* Frees the name if it has no more use. */
void flock_table_tidy(struct lock_name *name);

/* ---- flock_queue.c: nothing here answers a request but flock_queue_run ---- */

/* A pinned lock outlasts its end. The last unpin may free it. */
void flock_queue_pin(struct lock *lock);
void flock_queue_unpin(struct lock *lock);
/* Ends a lock, which stays while it is pinned or earlier late changes go on. If it has a call, that gets the status. */
void flock_queue_end(struct lock *lock, int status);
/* The lock is held, and its call succeeds. */
void flock_queue_grant(struct lock *lock);
void flock_queue_move(struct lock *lock, enum lock_state state);
/* Asserts the invariants of a lock that is neither being added nor being freed. */
void flock_queue_check(const struct lock *lock);
/* Follows every change: lets those go on that can, and answers the decided calls. Any lock may be gone afterwards. */
void flock_queue_run(struct fs *fs);

/* ---- flock_claim.c: locks in the cluster ---- */

/* Asks the cluster for a lock that is ASKED, or held and WANTED. May grant it, end it or lose it at once. */
void flock_claim_ask(struct lock *lock);
/* Takes it back from the service, if that has it. */
void flock_claim_withdraw(struct lock *lock, bool stay);
/* From now on checks all locks at intervals: asks for a held one that the cluster can now take, and ends one whose user
 * has lost the right. */
void flock_claim_watch(struct fs *fs);
/* Returns 0 if the user may lock the log's keys; or -EACCES, or -EIDRM. */
int flock_claim_check(const struct fs *fs, struct auth_principal user, uint32_t log);

/* ---- flock_keep.c ---- */

/* Gives a new lock its place in the keep. -ENFILE. */
int flock_keep_add(struct lock *lock);
/* After a change of its state, its reach or its grant. */
void flock_keep_update(const struct lock *lock);
void flock_keep_remove(const struct lock *lock);

#endif
