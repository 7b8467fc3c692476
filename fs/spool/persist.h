/* persist: the blocking work of a *save*. It makes a log's progress durable, and then gives up what that has made
 * needless. It has its own copy of the progress, so it can run on any thread.
 *
 * In this order it syncs the lines of a new batch, writes the progress, removes the queues that are done with, and
 * frees space. If it fails, nothing was freed that the state before needs. */
#ifndef CLOG_FS_SPOOL_PERSIST_H
#define CLOG_FS_SPOOL_PERSIST_H

#include "fs/spool/progress.h"

/* A queue that needs more than its row. */
struct persist_queue {
	struct directory_queue *file;
	struct progress_row row;
	uint64_t size;
	uint64_t synced; /* the bytes from row.sent up to here are durable. The save raises it */
	uint64_t freed;  /* those below this are freed. The save raises it */
	bool frees;      /* its sent and dropped bytes */
	bool commits;    /* also syncs that, since a journal gives freed blocks back only then */
	bool is_retired; /* the save removes it */
	int sync_error;  /* set by the save */
};

struct persist {
	const struct directory *dir;
	const char *folder;
	struct progress progress; /* with its new sequence */
	struct buffer pieces;     /* struct progress_piece */
	struct buffer rows;       /* struct progress_row, by their numbers */
	struct buffer queues;     /* struct persist_queue */
	uint64_t ahead_size;      /* bytes after a batch's lines that their sync may cover too */
};

/* Returns 0 or a negative errno. Blocks. */
[[nodiscard]] int persist_run(struct persist *save);
/* Frees the buffers. */
void persist_finish(struct persist *save);

#endif
