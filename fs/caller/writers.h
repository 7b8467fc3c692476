/* writers: tracks the processes that write a file that takes effect as a whole (files/draft.c, keys/), to guess which
 * close(2) completes it, and whether it is whole then.
 *
 * The kernel reports the close of every duplicate of a descriptor, in every process. It reports the last one as such
 * only after close(2) has returned, which is too late for an error.
 *
 * A file is not whole if its opener or its last writer was killed. Nor is it if a *starter* was killed, an ancestor of
 * that writer such as the script in `timeout 8 sh script > file`, unless another process carries on writing, as in
 * `{ timeout 8 sh script || echo failed; } > file`. The orphans of the killed process do not count for that. */
#ifndef CLOG_FS_CALLER_WRITERS_H
#define CLOG_FS_CALLER_WRITERS_H

#include "fs/caller/caller.h"

#define WRITERS_STARTERS_MAX 8U /* ancestors recorded: those nearest to the writer, and the one below the opener */
#define WRITERS_KILLED "the writing program was killed before it closed the file"

struct fs;

/* The processes that have opened, written and closed one open file. */
struct writers {
	pid_t opener;         /* the process that opened the file; 0 if it is in another PID namespace */
	pid_t writer;         /* the process that wrote last; 0 if it is in another PID namespace */
	uint64_t command;     /* hash of the opener's command line at the open */
	uint32_t descriptors; /* number of descriptors that the opener had at the open; 0: unknown */
	uint64_t first_table; /* lock owner (descriptor table) of the first write or close; 0: none yet */
	bool has_written;     /* some process has written since the open */
	bool opener_closed;   /* the opener has closed one of its descriptors */
	bool is_shared;       /* a second descriptor table has written, or a close came before the first write */
};

/* The ancestors ("starters") of the process that last wrote to a file, up to the file's opener. Starts zeroed. */
struct starters {
	pid_t processes[WRITERS_STARTERS_MAX]; /* the writer's parent comes first; 0: unused */
	pid_t killed;                          /* a killed opener or descendant that may have left orphans */
	uint8_t threaded;                      /* bit i is set if processes[i] had several threads */
	bool reach_opener;
	bool interrupted; /* an ancestor was killed and no other process has written since: the file is incomplete */
};

/* Whether writers_open needs a probe of the caller in /proc first. */
bool writers_open_asks(pid_t caller, bool writes);
void writers_open(struct writers *writers, pid_t caller, bool writes);
/* Rebuilds the struct from the fields that a hand-over saves. The file may then commit only at its final release. */
struct writers writers_resume(pid_t opener, pid_t writer, uint64_t command, bool has_written);
void writers_wrote(struct writers *writers, struct starters *starters, pid_t caller, uint64_t table);

/* Whether writers_closed and writers_end need a probe of the caller in /proc first. For a file that has changes. */
bool writers_close_asks(const struct writers *writers, pid_t caller);
/* Call first at each close. Returns true if the caller was killed, so that the file must never be committed. With
 * `trusts`, a signal that may only be exit(3) ending other threads does not count as a kill. */
bool writers_closed(const struct writers *writers, struct starters *starters, pid_t caller, bool trusts);
/* Call after writers_closed: guesses whether this close completes the file, which `close` describes. The opener's close
 * completes an access list or a setting even if the opener is a shell. */
enum guess_end writers_end(const struct writers *writers, const struct starters *starters, pid_t caller, uint64_t table,
                           const struct guess_close *close);
/* Records a close. Call it after writers_end, and also for a file without changes. */
void writers_note_close(struct writers *writers, pid_t caller, uint64_t table);

/* Save the `starters` of all open files for the next process, and restore them there after its handles are loaded. */
int writers_save(struct fs *fs);
int writers_load(struct fs *fs);

#endif
