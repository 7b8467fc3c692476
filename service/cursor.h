/* cursor: reads a log's records in order. It fetches them in ranges, and singly where a range is damaged or the server
 * has no ranges. The caller decides how to wait at the log's end, and whether a trim is an error. */
#ifndef CLOG_SERVICE_CURSOR_H
#define CLOG_SERVICE_CURSOR_H

#include "service/service.h"

enum { SERVICE_CURSOR_EMPTY = 2, SERVICE_CURSOR_NO_ROOM }; /* besides SERVICE_PENDING and SERVICE_DONE */

/* In the caller's memory, all zero but for what the caller sets, and in place while it is waiting. */
struct service_cursor {
	/* Set by the caller. */
	struct service *service;
	uint32_t log;
	uint32_t range_size; /* bytes to fetch at once, up to SERVICE_READ_SIZE_MAX */
	uint64_t offset;     /* of the current record: the caller moves it, at any time and to any place */
	bool seeks;          /* the cursor first moves to the first record from since_ns on */
	uint64_t since_ns;
	bool kept; /* it also reads what compaction has kept (read.h): a peek then moves offset up, past any gap */
	void (*cb)(void *arg); /* a fetch has ended: peek again, or drop it */
	void *arg;
	struct service_share *share; /* of the answers' budget, to ask before each fetch; NULL: none */
	/* For the caller to read. */
	struct service_record record;
	const void *data; /* the record's bytes, borrowed until the next peek or drop */
	bool waiting;     /* for a fetch */
	bool rangeless;   /* a server has refused a range as unknown */
	/* Private. */
	struct service_read read;
	bool answered, borrowed; /* read has a status; it needs service_read_end */
	bool singly;             /* it repeats a range that has failed, under the same turn */
	uint32_t position;       /* in a range, after record */
	uint64_t gap;            /* the range has no record from this offset up to record's */
};

/* Looks at the record at offset: SERVICE_DONE with record and data, SERVICE_PENDING while it is waiting, or an error of
 * service_read. The result, an error too, stays the same until offset moves or the cursor is dropped. wanted is how
 * many records the caller may still take, and limits a fetch; with 0 the result is SERVICE_CURSOR_EMPTY in place of a
 * new fetch. SERVICE_CURSOR_NO_ROOM: the share was refused, so peek again when that is woken. */
int service_cursor_peek(struct service_cursor *cursor, uint64_t wanted);
/* Frees what was fetched. Needed before the cursor's memory goes; does nothing while it is waiting. */
void service_cursor_drop(struct service_cursor *cursor);
/* Moves offset past the records that were trimmed, and returns their number. */
uint64_t service_cursor_skip(struct service_cursor *cursor);

#endif
