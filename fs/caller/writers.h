/* writers: follows those who write a file that takes effect as a whole (files/draft.c, keys/), to guess which close(2)
 * completes it, and whether it is whole then.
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

#define WRITERS_STARTERS_MAX 8U /* of more, those nearest to the writer are noted, and the one nearest to the opener */
#define WRITERS_KILLED "the writing program was killed before it closed the file"

struct fs;

/* What the mount has seen of those who use an open file. */
struct writers {
	pid_t opener;         /* a process (caller_process); 0 for one in another PID namespace */
	pid_t writer;         /* the last one, likewise */
	uint64_t command;     /* the opener's at the open (process_command) */
	uint32_t descriptors; /* that the opener had at the open; 0: unknown */
	uint64_t
		first_table; /* of descriptors, which made the first write or close: the kernel's lock owner. 0: none */
	bool has_written;     /* somebody has, since the open */
	bool opener_closed;   /* the opener has closed one of its descriptors */
	bool is_shared;       /* another table has written too, or a close came before the first write */
};

/* The ancestors of the last writer, up to the opener. Zeros at first. */
struct starters {
	pid_t processes[WRITERS_STARTERS_MAX]; /* 0: none */
	pid_t killed;                          /* the opener or a descendant, if it may have left orphans */
	uint8_t threaded;                      /* a bit for each of the processes that had several threads */
	bool reach_opener;
	bool interrupted; /* a starter was killed, and nobody has carried on: the file is not whole now */
};

/* Whether writers_open needs a probe. */
bool writers_open_asks(pid_t caller, bool writes);
void writers_open(struct writers *writers, pid_t caller, bool writes);
/* After a hand-over, which keeps only these. The close that completes the file may then be found late. */
struct writers writers_resume(pid_t opener, pid_t writer, uint64_t command, bool has_written);
void writers_wrote(struct writers *writers, struct starters *starters, pid_t caller, uint64_t table);

/* Whether the two calls below need a probe, for a file that has changes. */
bool writers_close_asks(const struct writers *writers, pid_t caller);
/* The caller closes the file. Returns true if it was killed, and the file can never be whole. With `trusts`, a kill
 * that may be a thread's exit(3) counts as none. */
bool writers_closed(const struct writers *writers, struct starters *starters, pid_t caller, bool trusts);
/* Then guesses whether that close completes the file. `close` has the facts about the file. A list or a setting is
 * completed by its opener's close even if that is a shell. */
enum guess_end writers_end(const struct writers *writers, const struct starters *starters, pid_t caller, uint64_t table,
                           const struct guess_close *close);
/* Last of all, and for a file without changes, too. */
void writers_note_close(struct writers *writers, pid_t caller, uint64_t table);

/* Adds the starters of all handles to what the next process gets; and takes them up, once the handles are there. */
int writers_save(struct fs *fs);
int writers_load(struct fs *fs);

#endif
