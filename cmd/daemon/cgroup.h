/* cgroup: the limit that Linux puts on this process's memory, with cgroups of version 1 or 2. */
#ifndef CLOG_CMD_DAEMON_CGROUP_H
#define CLOG_CMD_DAEMON_CGROUP_H

#include <limits.h>
#include <stddef.h>

struct cgroup {
	char path[PATH_MAX]; /* the cgroup's folder, or empty if no cgroup was found */
	size_t root_size;    /* bytes of the mount point at the path's beginning */
	bool is_unified;     /* version 2 */
};

/* Finds the memory cgroup by the files `cgroup` and `mountinfo` in `proc`, which is /proc/self outside of tests. */
void cgroup_find(struct cgroup *group, const char *proc);
/* The lowest limit of the group and of those above it, in bytes; 0: none. memory.high counts, since the kernel stalls a
 * process that exceeds it. */
size_t cgroup_limit(const struct cgroup *group);
/* The bytes of sockets' buffers that count against the limit. With version 1 none do. */
size_t cgroup_socket_size(const struct cgroup *group);

#endif
