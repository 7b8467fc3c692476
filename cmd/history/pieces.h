/* pieces: parks a file's records in a temporary file, because a merge cannot keep a whole file of each log in memory.
 * Each piece is a small file of history, so it is compressed, and is checked again when it is read. */
#ifndef CLOG_CMD_HISTORY_PIECES_H
#define CLOG_CMD_HISTORY_PIECES_H

#include "cmd/history/history_file.h"

#include <stdio.h>

struct clog_error;

/* All zeros at first. */
struct pieces {
	FILE *file;     /* NULL while no pieces are stored */
	off_t position; /* of the piece that was read last */
};

/* These return 0, or a negative errno with a sentence. The errno is never one that history.h gives a meaning. */

/* Replaces the pieces with the records from the current one on, and frees `records`. A piece has about `span` bytes
 * once it is read, or one larger record. */
int pieces_write(struct pieces *pieces, struct history_records *records, size_t span, struct clog_error *err);
/* Reads the next piece, which must exist, or with `again` the last one once more. */
int pieces_read(struct pieces *pieces, bool again, struct history_records *records, struct clog_error *err);
void pieces_finish(struct pieces *pieces);

#endif
