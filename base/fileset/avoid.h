/* avoid: finds out whether a path leads into one of this process's own mounts, without entering it. */
#ifndef CLOG_BASE_FILESET_AVOID_H
#define CLOG_BASE_FILESET_AVOID_H

#include "base/fileset/fileset.h"

#define AVOID_SIZE_MAX (8 * PATH_MAX) /* total bytes of the listed paths */

/* The resolved paths of our own mounts, each ending in a NUL. A child process gets them with its request. */
struct avoid_list {
	size_t size;
	char paths[AVOID_SIZE_MAX];
};
struct avoid_list *avoid_list(void);

/* Whether the path leads into one of our own mounts, judging by its names and symbolic links. Blocks. */
bool avoid_includes(const char *path);

#endif
