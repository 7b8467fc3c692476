/* locks: flock(2) for all files of the mount, and the locks by which an O_EXCL open reserves a name in keys/.
 *
 * A lock on a key belongs to its name. It is first taken in this mount, and then in the cluster (service/locks.h). If
 * the cluster has no locks, only the first step applies. A lock on any other file belongs to its node, and covers this
 * mount.
 *
 * A lock that the cluster takes back is *lost*. It lasts until its owner unlocks or closes the file, or loses the right
 * to lock. Meanwhile it keeps the mount from changing that key, unless it is shared and its owner may not write. It
 * also excludes other locks in this mount, unless an administrator has broken it.
 *
 *     locks.c        takes the requests, and ends locks with their owners
 *     flock_table.c  finds locks by name and by owner, and bounds their number
 *     flock_queue.c  decides who gets a name next in this mount
 *     flock_claim.c  takes a key's lock in the cluster
 *     flock_keep.c   takes locks to the next process
 *
 * May use: caller/, core/, mount/.
 *
 * FUSE forwards all flock(2) calls or none, so the mount serves them for every file. The saved reply to FUSE_INIT lists
 * flock only once a program has used it: 0.4.0 compares that reply, and can continue the mount until then.
 *
 * flock(1) creates a missing key if its user may produce and read. Otherwise it only locks. For a missing key, the
 * mount's --mode must also let the user write.
 *
 * Without a leader, a log's file `locks` opens only if the log is not compacted, and shows only this mount's locks. */
#ifndef CLOG_FS_LOCKS_LOCKS_H
#define CLOG_FS_LOCKS_LOCKS_H

#include "fs/private.h"
#include "service/locks.h"

/* Limits on the locks that are held or awaited in a mount. A user who exceeds a fair share (pools.h) gets -ENOLCK. */
#define LOCKS_KEYS_MAX SERVICE_LOCKS_MAX /* on keys */
#define LOCKS_LOCAL_MAX (64U << 10)      /* on other files */

#define LOCKS_HAD_IT 1 /* the status of a request for a lock that its owner already has */

/* ---- For keys/. A call that ends a lock may run the answered() callbacks of other owners ---- */

struct locks_request {
	struct handle *owner; /* the open file: one flock(2) and one O_EXCL lock at most. Outlives answered() */
	uint32_t log;
	struct service_bytes key; /* copied */
	enum service_lock_mode mode;
	bool waits; /* block on a conflict. Only if the request being served is a flock(2) */
	/* Must reply to the kernel's request. status is 0, LOCKS_HAD_IT, or an error: -EWOULDBLOCK on a conflict. req
	 * is NULL if the wait was aborted (core/wait.h), and the lock is then not taken. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct handle *owner, int status);
};

/* Takes a lock, or converts the owner's as flock(2) does. answered() is called now or later: with -EACCES if the file's
 * opener may not lock keys, and with -ENOLCK at a limit or if the owner has a lost lock. */
void locks_take(struct fs *fs, fuse_req_t req, const struct locks_request *request);
/* Returns 0 if the user may lock the key; or -EIDRM, or -EACCES with a line in status/errors. */
int locks_check(struct fs *fs, struct auth_principal user, uint32_t log, struct service_bytes key);
/* Adds a line about a key to the user's status/errors. */
void locks_note(struct fs *fs, uid_t user, uint32_t log, struct service_bytes key, const char *reason);
/* Release the open file's flock(2) lock or its O_EXCL lock, if it has one. Destroying the handle releases both. */
void locks_unlock(struct handle *owner);
void locks_end_creation(struct handle *owner);
/* Notes that the file's last descriptor is closed, though its locks last until its commit is answered. Meanwhile even a
 * non-blocking request waits for these locks, if no others conflict with it. */
void locks_note_released(struct handle *owner);
/* Whether the open file has got a flock(2) lock, even if the cluster has since taken it back. */
bool locks_is_owner(const struct handle *owner);
/* Returns service_lock.log_end of the open file's flock(2) or O_EXCL lock; 0 if the cluster has not granted one. */
uint64_t locks_log_end(const struct handle *owner, bool creation);
/* Whether the open file has a flock(2) lock, or waits for one. */
bool locks_is_user(const struct handle *owner);
/* Gives the fencing token for a change of the key, or 0 if this mount holds no cluster-wide flock(2) lock on it.
 * -ENOLCK: a lost lock fences the key. The lock is pinned until locks_unfence: if its owner unlocks, it
 * still makes others wait, but gives its token to no further change. */
int locks_fence(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t *token);
/* Unpins the lock once the change that locks_fence gave this token to has ended. Does nothing for the token 0. */
void locks_unfence(struct fs *fs, uint64_t token);

/* ---- For operations.c and handle.c ---- */

/* Serve flock(2) for a file outside keys/, and end its lock when the kernel releases the file. */
void locks_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, int operation);
void locks_release(struct fs *fs, uint64_t node, const struct fuse_file_info *file);
/* Ends the locks of the handle that had this number. */
void locks_end_handle(struct fs *fs, uint64_t number);

/* ---- For a log's `locks` file ---- */

/* Adds this mount's locks on the log's keys to the rows of SERVICE_FIND_LOCKS. With `from_leader` the command has the
 * leader's rows, and gets only those that the leader does not know, such as lost ones. */
void locks_list(const struct fs *fs, struct service_command *command, bool from_leader);

/* ---- For mount/ ---- */

int locks_create(struct fs *fs);
/* Frees all locks once nobody waits, before handle_destroy_all. In a hand-over they stay held in the cluster. */
void locks_clear(struct fs *fs);
void locks_destroy(struct fs *fs);
/* Load the previous process's locks; and claim them in the cluster again, once the mount is certain to continue. */
int locks_load(struct fs *fs);
void locks_resume(struct fs *fs);

#endif
