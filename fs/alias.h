/* alias: hidden names of log/append, which the link at the top rotates through while it is busy.
 *
 * The kernel lets one write at a time into a node, so each lookup of log/append makes a new one; but those lookups take
 * turns, and undo one another. An alias has one node for ever, so the kernel keeps its name; the link names one that is
 * not open. Each use still asks once, which makes the caller the owner (tree_own) of an empty file (ulimit -f). */
#ifndef CLOG_FS_ALIAS_H
#define CLOG_FS_ALIAS_H

#include "fs/node.h"

#define ALIAS_COUNT 4096u                   /* they are the highest numbers of the default log's append */
#define ALIAS_PATH_SIZE sizeof "log/append" /* a link's size does not change */

/* All zero at first. */
struct aliases {
	uint64_t period;         /* of time, in which the link was read last */
	uint32_t reads, earlier; /* how often in that period, and in the one before */
	uint32_t next;
	uint32_t open[ALIAS_COUNT]; /* handles of each */
};

/* The link is read: replaces its target by an alias if it is busy, and one is free. */
void alias_choose(struct aliases *aliases, uint64_t now_ms, char path[static ALIAS_PATH_SIZE]);
/* The node of a name in log/; 0 if it is no alias. */
uint64_t alias_find(const char *name);
/* A node of append, alias or not, has one handle more (1) or fewer (-1). */
void alias_count(struct aliases *aliases, uint64_t node, int change);

#endif
