/* locks: flock(2) for all files of the mount, and the names that O_EXCL holds in keys/.
 *
 * A lock on a key belongs to its name. It is first taken in this mount, and then in the cluster (service/locks.h). If
 * the cluster has no locks, or the log is not compacted, the first step is all. A lock that the cluster takes back is
 * *lost*: it still excludes others in this mount, and keeps the mount from changing that key, until its owner ends it.
 * A lock on any other file belongs to its node, and covers this mount.
 *
 *     locks.c        takes the requests, and ends locks with their owners
 *     flock_table.c  finds locks by name and by owner, and bounds their number
 *     flock_queue.c  decides who gets a name next in this mount
 *     flock_claim.c  takes a key's lock in the cluster
 *     flock_keep.c   takes locks to the next process
 *
 * May use: caller/, core/, mount/.
 *
 * FUSE hands over all flock(2) calls or none, so the mount serves them for every file. The kept answer to the
 * kernel's first request names flock only once a program has used it: 0.4.0 compares that answer, and can continue
 * the mount until then. */
#ifndef CLOG_FS_LOCKS_LOCKS_H
#define CLOG_FS_LOCKS_LOCKS_H

#include "fs/private.h"
#include "service/locks.h"

/* Locks that are held or awaited in a mount; past a user's share (quota.h) -ENOLCK. */
#define LOCKS_KEYS_MAX SERVICE_LOCKS_MAX /* on the keys of compacted logs */
#define LOCKS_LOCAL_MAX (64U << 10)      /* all others */

/* ---- For keys/. Whatever ends a lock may call answered() for other owners ---- */

struct locks_request {
	struct handle *owner; /* it has at most one lock of flock(2), and one creation. Kept until answered() returns */
	uint32_t log;
	struct service_bytes key; /* copied */
	enum service_lock_mode mode;
	bool waits; /* only for the request at hand, which must be a flock(2) */
	bool local; /* it covers only this mount, as for a temporary file */
	/* Answers the request. A conflict is -EWOULDBLOCK. req is NULL if the wait was aborted (core/wait.h), and the
	 * lock is then not taken. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct handle *owner, int status);
};

/* Takes a lock, or converts the owner's as flock(2) does. answered() is called now or later. -EACCES if the
 * owner's opener may not lock keys; -ENOLCK if the owner has lost this very lock, or at a limit. */
void locks_take(struct fs *fs, fuse_req_t req, const struct locks_request *request);
/* End the owner's lock of flock(2), and its creation, if it has one. The end of a handle ends both. */
void locks_unlock(struct handle *owner);
void locks_end_creation(struct handle *owner);
/* The kernel has released the owner, which lives on until its commit is answered. Meanwhile a request that conflicts
 * only with such owners waits for them, even if it would not wait otherwise. */
void locks_note_released(struct handle *owner);
/* Whether the owner has a lock of flock(2), held or lost. */
bool locks_is_owner(const struct handle *owner);
/* Whether it has such a lock, or waits for one. */
bool locks_is_user(const struct handle *owner);
/* Gives the token that a change of the key has to carry, or 0 if this mount holds no lock of flock(2) on it in the
 * cluster. -ENOLCK: it has lost one. The lock is pinned until locks_unfence: if its owner ends it, it stays like that
 * of a released owner, and fences no further change. */
int locks_fence(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t *token);
/* The change has ended. Does nothing for the token 0. */
void locks_unfence(struct fs *fs, uint64_t token);

/* ---- For operations.c and handle.c ---- */

/* Serves flock(2) for a file that is no key; and ends its lock when the kernel releases it. */
void locks_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, int operation);
void locks_release(struct fs *fs, uint64_t node, const struct fuse_file_info *file);
/* Ends the locks of the handle that had this number. */
void locks_end_handle(struct fs *fs, uint64_t number);

/* ---- For the file locks ---- */

/* Adds this mount's locks on the log's keys to the rows of SERVICE_FIND_LOCKS. With `from_leader` the command has the
 * leader's rows, and gets only those that the leader does not know. Lost locks and temporary files are left out. */
void locks_list(const struct fs *fs, struct service_command *command, bool from_leader);

/* ---- For mount/ ---- */

/* Makes fs->locks. -ENOMEM. */
int locks_create(struct fs *fs);
/* Forgets all locks once nobody waits, before handle_destroy_all. A mount that is left keeps them in the cluster. */
void locks_clear(struct fs *fs);
void locks_destroy(struct fs *fs);
/* Takes up the locks of the previous process; and, once the mount is certain to go on, resumes them in the cluster. */
int locks_load(struct fs *fs);
void locks_resume(struct fs *fs);

#endif
