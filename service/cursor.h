/* cursor: reads a log's records in order. It fetches them in ranges, and singly where a range is damaged or the server
 * has no ranges. The caller decides how to wait at the log's end, and whether a trim is an error. */
#ifndef CLOG_SERVICE_CURSOR_H
#define CLOG_SERVICE_CURSOR_H

#include "service/service.h"

enum { SERVICE_CURSOR_EMPTY = 2, SERVICE_CURSOR_NO_ROOM }; /* besides SERVICE_PENDING and SERVICE_DONE */

/* Reads a log in order. The caller zeroes it, sets the first fields, and must not move it while it is waiting. */
struct service_cursor {
	/* Set by the caller. */
	struct service *service;
	uint32_t log;
	uint32_t range_size; /* bytes to fetch at once, up to SERVICE_READ_SIZE_MAX */
	uint64_t offset;     /* of the current record. The caller advances it, and may set any value at any time */
	bool seeks;          /* first move to the first record that was appended at or after since_ns */
	uint64_t since_ns;
	bool kept; /* also read records that survived compaction (read.h); a peek then raises offset past any gap */
	void (*cb)(void *arg); /* a fetch has ended: peek again, or drop it */
	void *arg;
	struct service_share *share; /* the memory budget's share that must allow each fetch; NULL: no limit */
	struct pool_user user;       /* the principal for which the caller reads */
	/* For the caller to read. */
	struct service_record record;
	const void *data; /* the record's bytes, borrowed until the next peek or drop */
	bool waiting;     /* a fetch is in progress */
	bool rangeless;   /* the server is too old to read ranges, so records are fetched singly */
	/* Private. */
	struct service_read read;
	bool answered, borrowed; /* `read` has finished; `read` still needs service_read_end */
	bool singly;             /* the fetch retries a failed range as one record, under the same memory reservation */
	uint32_t position;       /* of the byte after `record` in the fetched range */
	uint64_t gap;            /* the fetched range has no record from this offset up to record.offset */
};

/* Gets the record at offset: SERVICE_DONE with record and data, SERVICE_PENDING during a fetch, or an error of
 * service_read. The result, an error too, stays the same until offset moves or the cursor is dropped. wanted is how
 * many records the caller may still take, and limits a fetch; with 0 the result is SERVICE_CURSOR_EMPTY instead of a
 * new fetch. SERVICE_CURSOR_NO_ROOM: the memory budget is full, so peek again when the share is woken. */
int service_cursor_peek(struct service_cursor *cursor, uint64_t wanted);
/* Frees the fetched records. Call it before freeing the cursor. Does nothing while a fetch is in progress. */
void service_cursor_drop(struct service_cursor *cursor);
/* Moves offset past the records that were trimmed, and returns their number. */
uint64_t service_cursor_skip(struct service_cursor *cursor);
/* After a peek has given a record: the offset that follows the next `count` records, this one included. If fewer have
 * been fetched, it is the offset that follows those. */
uint64_t service_cursor_reach(const struct service_cursor *cursor, uint64_t count);

/* Whether a read of this log should ask for kept records. An older server has none, and may refuse such a read. */
bool service_cursor_asks_kept(const struct service_log *log);
/* Estimates how many records from this offset on have survived compaction. There are at most that many. */
uint64_t service_cursor_kept_ahead(const struct service_log *log, uint64_t offset);

#endif
