/* cursor: where an open readers/NAME/follow stands. It holds the reader, hands out records and acknowledges them;
 * follow.c queues the reads. All but the buffer lies in the handle's keep_file, so that the next process goes on at the
 * same byte.
 *
 * The file can seek, because bash then reads a block for each line and seeks back, where it would read byte by byte. A
 * read may begin anywhere from the start of the last answer on, and acknowledges the records that end at or before its
 * position. */
#ifndef CLOG_FS_FILES_CURSOR_H
#define CLOG_FS_FILES_CURSOR_H

#include "fs/private.h"
#include "service/readers/readers.h"

struct cursor {
	struct handle *handle;
	void (*changed)(void *handle);
	struct service_hold hold;
	bool asked;   /* the service has the hold */
	uint64_t busy_grant; /* under which the reader's timeout runs; 0: it does not */
	char *range;         /* a copy of the answer to a SERVICE_RANGE; NULL once it is used up or evicted */
	struct service_share share;
	uint32_t range_size, range_position;
	uint32_t range_before; /* range_position before the last answer */
	bool several_lines;    /* the last answer had them */
	struct {
		uint64_t grant, position, offset;
	} piped; /* an earlier place, whose records may still be in a pipe */
};

/* changed(handle) is called when cursor_ready may have become true. */
void cursor_init(struct cursor *cursor, struct handle *handle, void (*changed)(void *handle));
/* Gives up the reader, until the next cursor_ready. */
void cursor_finish(struct cursor *cursor);
/* Goes to the position of the read whose turn it is; may be called again for it. -ESPIPE if that is out of reach.
 * The read does not acknowledge the records in the last pipe_size bytes. */
int cursor_seek(struct cursor *cursor, uint64_t request, uint64_t position, size_t pipe_size);
/* A process polls. Returns whether it is a shell that has sought back in the last answer. */
bool cursor_poll(struct cursor *cursor, pid_t caller);
/* Asks for the reader if need be, and catches up with the hold and the log. Returns whether there are records or an
 * error to answer a read with. */
bool cursor_ready(struct cursor *cursor);
/* No read waits, so the reader's timeout runs if there is anything to handle: the process may be stopped or hung. */
void cursor_unattended(struct cursor *cursor, bool ready);
/* Once it is ready, for a read of size bytes: whether records must be fetched first, by the read that is given. */
bool cursor_needs(const struct cursor *cursor, uint32_t size, struct service_read *read);
/* Takes the outcome of that read. Returns 0 or the error to answer with. */
int cursor_fill(struct cursor *cursor, const struct service_read *read, int status);
/* Once it is ready and needs nothing: ends the wait and answers the request. False if it has only passed over
 * records. */
bool cursor_answer(struct cursor *cursor, struct wait *wait, uint64_t request, uint32_t size);

#endif
