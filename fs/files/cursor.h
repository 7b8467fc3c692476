/* cursor: the position of an open readers/NAME/follow. It leases the reader, delivers records and acknowledges them;
 * follow.c queues the reads. All state but the buffer is in the handle's keep_file, so the next process resumes at the
 * same byte.
 *
 * The file can seek, because bash then reads a block for each line and seeks back, where it would read byte by byte. A
 * read may begin anywhere from the start of the last answer on, and acknowledges the records that end at or before its
 * position.
 *
 * Below the log's first offset it delivers the records that compaction has kept. Their offsets have gaps, and a pass
 * may drop any of them. So an answer has only consecutive offsets, and `taken` never counts across a gap: if a fetch
 * lacks one of the records that it counts, the read fails with ESTALE. So does a read after a seek forward across a
 * gap. */
#ifndef CLOG_FS_FILES_CURSOR_H
#define CLOG_FS_FILES_CURSOR_H

#include "fs/private.h"
#include "service/readers/readers.h"

struct cursor {
	struct handle *handle;
	void (*changed)(void *handle);
	struct service_hold hold;
	bool asked;          /* `hold`, the lease on the reader, has been requested from the service */
	uint64_t busy_grant; /* the lease's grant for which the reader's timeout is running; 0: it is not */
	char *range;         /* records fetched by a SERVICE_RANGE read; NULL once used up or evicted */
	struct service_share share;
	uint32_t range_size, range_position;
	uint32_t range_before; /* range_position before the last answer */
	bool several_lines;    /* the last answer had more than one line */
	bool has_answered;     /* this process has given the file an answer, */
	bool has_unended;      /* and one that ended with a record without a newline */
	struct {
		uint64_t grant, position, offset;
	} piped; /* a past position, not acknowledged yet because its records may still be in a pipe */
};

/* changed(handle) is called when cursor_ready may have become true. */
void cursor_init(struct cursor *cursor, struct handle *handle, void (*changed)(void *handle));
/* Releases the lease on the reader. The next cursor_ready requests it again. */
void cursor_finish(struct cursor *cursor);
/* Moves to the position of the next read, and acknowledges the records before it, except those in the last pipe_size
 * bytes. May be repeated for the same read. Returns -ESPIPE if the position is out of reach. */
int cursor_seek(struct cursor *cursor, uint64_t request, uint64_t position, size_t pipe_size);
/* Handles a poll. Returns true if the caller is a shell that has probably sought back to unread lines. */
bool cursor_poll(struct cursor *cursor, pid_t caller);
/* Requests the lease on the reader if necessary, and catches up with it and with the log. Returns whether a read can be
 * answered now, with records or with an error. */
bool cursor_ready(struct cursor *cursor);
/* Call when no read is waiting. Starts the reader's timeout if there are records to handle: the process may be hung. */
void cursor_unattended(struct cursor *cursor, bool ready);
/* After cursor_ready: whether records must be fetched for a read of `size` bytes. Sets up *read to fetch them. */
bool cursor_needs(const struct cursor *cursor, uint32_t size, struct service_read *read);
/* Stores the records that were fetched for cursor_needs. Returns 0, or the error for the program's read. */
int cursor_fill(struct cursor *cursor, const struct service_read *read, int status);
/* Takes the request from the wait, and answers it from the fetched records. Returns false, and leaves the request
 * waiting, if it has only skipped records. */
bool cursor_answer(struct cursor *cursor, struct wait *wait, uint64_t request, uint32_t size);

#endif
