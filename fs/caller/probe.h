/* probe: reads the parts of /proc that may block on their process. It runs in a helper process, never on the loop.
 *
 *   cmdline              waits for the memory lock, which a thread holds during a fault in a mapped file
 *   fdinfo               for epoll's mutex, which a thread holds during a poll
 *   stat, fd, cwd        for the lock of execve(2), which closes files
 *   syscall              for the same lock
 *
 * The helpers are named clog-errand. If one takes longer than PROBE_DEADLINE_MS, the mount reports the event
 * caller_unknown, and treats a writer that is exiting as killed. */
#ifndef CLOG_FS_CALLER_PROBE_H
#define CLOG_FS_CALLER_PROBE_H

#include "base/errand/errand.h"
#include "fs/caller/process.h"

#define PROBE_DEADLINE_MS 5000U

/* The kind of errand (work for a helper process) that answers a probe_question with a struct process_facts. */
const struct errand_kind *probe_kind(void);

#endif
