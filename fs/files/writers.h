/* writers: decides which close(2) completes a file that takes effect as a whole (draft.c, keys/).
 *
 * The kernel reports the close of every duplicate of a descriptor, in every process. It reports the last one as such
 * only after close(2) has returned, which is too late for an error. */
#ifndef CLOG_FS_FILES_WRITERS_H
#define CLOG_FS_FILES_WRITERS_H

#include <stdbool.h>
#include <sys/types.h>

/* Processes (process_of); 0 for one in another PID namespace. */
struct writers {
	pid_t opener;
	pid_t writer; /* the last one */
};

/* Whether the caller is one of them, and closes the file because a signal has ended it. */
bool writers_killed(const struct writers *writers, pid_t caller);
/* Whether they have finished, now that the caller closes the file. A shell's child closes what the shell goes on
 * writing to, and a parent what its child does. */
bool writers_done(const struct writers *writers, pid_t caller);
/* Whether the caller is one of the programs that delete a file in order to create it again. */
bool writers_recreate(pid_t caller);

#endif
