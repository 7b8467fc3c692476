/* late: keeps a change from being overtaken that takes effect only after its system call has returned.
 *
 * Where the mount cannot tell which close(2) completes a file, the commit begins when the kernel releases the file. The
 * kernel sends that release before the close returns, so before any later request of that program. Until the commit has
 * its answer:
 *
 * 1. reads of that key wait, whoever makes them (keys/calls.c);
 * 2. no lock on a key ends in the cluster (locks/);
 * 3. the same user's requests wait if they change or acknowledge something, or look at a file of that log. The user
 *    stands for the writer, since a script is many processes, and foreign callers have no ids. */
#ifndef CLOG_FS_LATE_H
#define CLOG_FS_LATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/types.h>

#define LATE_READ_MS 2000U    /* after which a request that only reads goes ahead */
#define LATE_ALL ((uid_t)-1)  /* in place of a user: the change bears on all requests of all users */
#define LATE_SMALL_SIZE 4096U /* bytes of a request that waits even if the parked ones have no room left */

struct fs;
struct fuse_req;
struct wait;
struct wait_type;

/* All zero has not begun. */
struct late {
	uint64_t number;
	uid_t user;
	uint32_t log;
	TAILQ_ENTRY(late) link;
};

void late_begin(struct fs *fs, struct late *late, uid_t user, uint32_t log);
/* Does nothing unless it has begun. Those who have waited go on a moment later. */
void late_end(struct fs *fs, struct late *late);

/* The number of the newest change under way, or 0; and whether that one or an older one still is. */
uint64_t late_newest(const struct fs *fs);
bool late_goes_on(const struct fs *fs, uint64_t number);
/* Begins a wait whose due() is called whenever a late change has ended. */
void late_await(struct wait *wait, struct fs *fs, const struct wait_type *type);

/* Rule 3, for the request at hand. True: it waits, and is served again from its start. Call
 * keys_begin_due first, so that removals which are due count. */
bool late_holds_change(struct fs *fs, struct fuse_req *req);
bool late_holds_read(struct fs *fs, struct fuse_req *req, uint64_t node);

#endif
