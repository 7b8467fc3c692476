/* views: the nodes by which the kernel knows a file of spool/.
 *
 * With passthrough, all open files of a node must name the same backing file (Linux's fs/fuse/iomode.c), and one that
 * may read can map it, even with direct_io. So a name has a node, a *view*, for each use that is open:
 *
 *     a user's write-only files   The backing file is that user's queue. The kernel maps no write-only file.
 *     all files that may read     No backing file. With direct_io the kernel refuses a shared mapping.
 *
 * The first use gets the name's own node, its *home*. The others share its attributes and its locks of flock(2).
 *
 * A lookup shows who asks, but not how they will open the file. An open that arrives at the wrong view gets ESTALE. The
 * kernel then walks the path once more, and this *detour* leads to the right one. A path through /proc/PID/fd or a bind
 * mount has no lookup. There a write-only file sends its writes as requests, and one that may read is refused. */
#ifndef CLOG_FS_SPOOL_VIEWS_H
#define CLOG_FS_SPOOL_VIEWS_H

#include "fs/private.h"

struct spool_log;
struct spool_name;

struct view {
	uint64_t node;
	uint64_t home;
	uint32_t open_count;
	int32_t backing; /* the kernel's id of the backing file; 0: none. Only the first open may set it */
	uint64_t queue;  /* the number of the queue that is the backing file */
	/* Of its open files, for file.c to set; else nullptr. */
	struct spool_log *log;
	struct spool_name *name;
	/* Private. */
	uint64_t use;
	uint64_t lookups; /* that the kernel has not forgotten; 0 for a home, which needs no struct to be found */
	uint32_t detour_count;
	struct view *next; /* the name's views, from its home on */
};

/* The view with that node, if it has open files. */
const struct view *views_find_open(const struct fs *fs, uint64_t node);
/* The home of a view. Any other node is its own. */
uint64_t views_home(const struct fs *fs, uint64_t node);
/* Changes a home into the node that the lookup should give. may_open: the caller is root or the file's owner. */
[[nodiscard]] int views_look_up(struct fs *fs, fuse_req_t req, bool may_open, uint64_t *node);
/* For struct file_ops. */
void views_looked_up(struct fs *fs, uint64_t node);
void views_forget(struct fs *fs, uint64_t node, uint64_t count);

/* Counts an open with these flags of open(2). If it returns nullptr, it has answered the request. */
struct view *views_open(struct fs *fs, fuse_req_t req, uint64_t node, int flags);
/* Whether the open that was just counted is to make that user's queue the backing file. */
bool views_wants_backing(const struct view *view, uid_t uid);
/* Counts an open file of the previous process. is_shared: its queue has several users. nullptr: no memory. */
struct view *views_load(struct fs *fs, const struct keep_file *kept, bool is_shared);
/* One open file less. is_released: the kernel has closed it, so the backing file's id may end. */
void views_close(struct fs *fs, struct view *view, bool is_released);
/* Frees what is left when the mount has no handles any more. */
void views_clear(struct fs *fs);

#endif
