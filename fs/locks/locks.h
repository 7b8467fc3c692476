/* locks: flock(2) for all files of the mount, and the names that O_EXCL holds in keys/.
 *
 * A lock on a key belongs to its name. It is first taken in this mount, and then in the cluster (service/locks.h). If the
 * cluster has no locks, or the log is not compacted, the first step is all. A lock that the cluster has taken back is
 * *lost*: it still excludes others in this mount, and keeps the mount from changing that key, until its owner ends it.
 * A lock on any other file belongs to its node, and covers this mount. */
#ifndef CLOG_FS_LOCKS_LOCKS_H
#define CLOG_FS_LOCKS_LOCKS_H

#include "fs/private.h"
#include "service/locks.h"

/* ---- For keys/ ---- */

struct locks_request {
	struct handle *owner; /* it has at most one lock of flock(2), and one creation. Kept until answered() returns */
	uint32_t log;
	struct service_bytes key; /* copied */
	enum service_lock_mode mode;
	bool waits;
	bool local; /* it covers only this mount, as for a temporary file */
	/* Answers the request. req is NULL if a signal has ended the wait, and the lock is then not taken. A conflict is
	 * -EWOULDBLOCK. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct handle *owner, int status);
};

/* Takes a lock, or converts the owner's as flock(2) does. answered() is called now or later. */
void locks_take(struct fs *fs, fuse_req_t req, const struct locks_request *request);
/* End the owner's lock of flock(2), and its creation, if it has one. The end of a handle ends both. */
void locks_unlock(struct handle *owner);
void locks_end_creation(struct handle *owner);
/* The kernel has released the owner, which lives on until its commit is answered. Meanwhile a request that conflicts
 * only with such owners waits for them, even if it would not wait otherwise. */
void locks_note_released(struct handle *owner);
/* Whether the owner has a lock of flock(2), held or lost. */
bool locks_is_owner(const struct handle *owner);
/* Gives the token that a change of the key has to carry, or 0 if this mount holds no lock of flock(2) on it in the
 * cluster. -ENOLCK: it has lost one. */
int locks_fence(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t *token);

#endif
