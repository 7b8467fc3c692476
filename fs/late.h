/* late: a *late change* commits only after its close(2) has returned. This keeps later requests from overtaking it.
 *
 * Where the mount cannot tell which close(2) completes a file, the commit begins when the kernel releases the file. The
 * kernel sends that release before the close returns, so before any later request of that program. Until the commit has
 * its answer:
 *
 * 1. reads of that key wait, whoever makes them (keys/calls.c);
 * 2. no lock on a key ends in the cluster (locks/);
 * 3. the same user's requests wait if they change or acknowledge something, or look at a file of that log. The user
 *    stands for the writer, since a script is many processes, and callers in other PID namespaces have no pid. */
#ifndef CLOG_FS_LATE_H
#define CLOG_FS_LATE_H

#include <stdint.h>
#include <sys/queue.h>
#include <sys/types.h>

#define LATE_READ_MS 2000U    /* a request that only reads waits at most this long */
#define LATE_ALL ((uid_t)-1)  /* as a late change's user: it blocks the requests of all users */
#define LATE_SMALL_SIZE 4096U /* a request up to this size is parked even if the pool for parked ones is full */

struct fs;
struct fuse_req;
struct wait;
struct wait_type;

/* A change whose commit began after its close(2) had returned. A zeroed struct has not begun. */
struct late {
	uint64_t number;
	uid_t user;
	uint32_t log;
	TAILQ_ENTRY(late) link;
};

void late_begin(struct fs *fs, struct late *late, uid_t user, uint32_t log);
/* Ends a late change, if it has begun. The requests that waited for it are checked again from a timer. */
void late_end(struct fs *fs, struct late *late);

/* late_newest returns the sequence number of the last late change to begin, or 0 if none is in progress. late_goes_on
 * tells whether a change with at most that number is still in progress. */
uint64_t late_newest(const struct fs *fs);
bool late_goes_on(const struct fs *fs, uint64_t number);
/* Begins a wait whose due() callback runs each time a late change ends. */
void late_await(struct wait *wait, struct fs *fs, const struct wait_type *type);

/* Parks the current request if it could overtake a late change (rule 3), and then returns true: it is replayed later.
 * Call keys_begin_due first, so that delayed removals of keys that are now due count as late changes. */
bool late_holds_change(struct fs *fs, struct fuse_req *req);
bool late_holds_read(struct fs *fs, struct fuse_req *req, uint64_t node);

#endif
