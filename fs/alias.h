/* alias: hidden names of log/append, which the link at the top rotates through while it is busy.
 *
 * The kernel lets one write at a time into a node, so each lookup of log/append makes a new one; but the kernel
 * serializes those lookups, and each invalidates the last. An alias has one node for ever, so the kernel keeps its
 * name; the link names one that is not open. Each use still sends one request, whose answer shows the caller as the
 * owner (tree_own) and a size of 0 (for ulimit -f). */
#ifndef CLOG_FS_ALIAS_H
#define CLOG_FS_ALIAS_H

#include "fs/node.h"

#define ALIAS_COUNT 4096u                   /* aliases use the highest node numbers of the default log's append */
#define ALIAS_PATH_SIZE sizeof "log/append" /* an alias has the same length: a link's size is fixed */

/* Tracks how often the top folder's `append` link is read, and which aliases are open. Starts zeroed. */
struct aliases {
	uint64_t period;         /* number of the time slice in which the link was last read */
	uint32_t reads, earlier; /* reads of the link in that time slice, and in the previous one */
	uint32_t next;
	uint32_t open[ALIAS_COUNT]; /* number of open handles for each alias */
};

/* Counts a read of the `append` link. If it is busy, overwrites its target `path` with an alias that is not open. */
void alias_choose(struct aliases *aliases, uint64_t now_ms, char path[static ALIAS_PATH_SIZE]);
/* Returns the node id for an alias's name in log/, or 0 if the name is not an alias. */
uint64_t alias_find(const char *name);
/* Counts an open (change 1) or a close (change -1) of an append node. Ignores nodes that are not aliases. */
void alias_count(struct aliases *aliases, uint64_t node, int change);

#endif
