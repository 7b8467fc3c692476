/* cursor: where an open readers/NAME/follow stands. It holds the reader, hands out records and acknowledges them; follow.c
 * queues the reads. All but the buffer lies in the handle's keep_file, so that the next process goes on at the same byte. */
#ifndef CLOG_FS_FILES_CURSOR_H
#define CLOG_FS_FILES_CURSOR_H

#include "fs/private.h"
#include "service/readers.h"

struct cursor {
	struct handle *handle;
	void (*changed)(void *handle);
	struct service_hold hold;
	bool asked;  /* the service has the hold */
	char *range; /* a copy of the answer to a SERVICE_RANGE; NULL once it is used up */
	uint32_t range_size, range_position;
};

/* changed(handle) is called when cursor_ready may have become true. */
void cursor_init(struct cursor *cursor, struct handle *handle, void (*changed)(void *handle));
/* Gives up the reader, until the next cursor_ready. */
void cursor_finish(struct cursor *cursor);
/* A read has arrived: all records that were handed out whole are handled. */
void cursor_acknowledge(struct cursor *cursor, uint64_t request);
/* Asks for the reader if need be, and catches up with the hold and the log. Returns whether there are records or an error to
 * answer a read with. */
bool cursor_ready(struct cursor *cursor);
/* Once it is ready, for a read of size bytes: whether records must be fetched first, by the read that is given. */
bool cursor_needs(const struct cursor *cursor, uint32_t size, struct service_read *read);
/* Takes the outcome of that read. Returns 0 or the error to answer with. */
int cursor_fill(struct cursor *cursor, const struct service_read *read, int status);
/* Once it is ready and needs nothing: ends the wait and answers the request. False if there were only empty records. */
bool cursor_answer(struct cursor *cursor, struct pending *pending, uint64_t request, uint32_t size);

#endif
