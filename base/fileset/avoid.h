/* avoid: finds out whether a path leads into one of this process's own mounts, without entering it. */
#ifndef CLOG_BASE_FILESET_AVOID_H
#define CLOG_BASE_FILESET_AVOID_H

#include "base/fileset/fileset.h"

#define AVOID_SIZE_MAX (8 * PATH_MAX) /* bytes of all their paths */

/* The true paths, each with its NUL. A runner sets them from its question. */
struct avoid_list {
	size_t size;
	char paths[AVOID_SIZE_MAX];
};
struct avoid_list *avoid_list(void);

/* Goes by names and symbolic links. Blocks. */
bool avoid_includes(const char *path);

#endif
