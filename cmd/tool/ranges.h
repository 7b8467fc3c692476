/* ranges: reads many records fast. It keeps several reads in flight, so that the server and the caller work at the same
 * time. */
#ifndef CLOG_CMD_TOOL_RANGES_H
#define CLOG_CMD_TOOL_RANGES_H

#include "base/buffer/buffer.h"
#include "log/blocks.h"
#include "service/service.h"

struct remote;

#define RANGES_SIZE (256u << 10) /* bytes per read; larger reads would delay a member's appends */
#define RANGES_AHEAD 3u          /* the most reads in flight */

/* A block of records whose checksums have been verified. */
struct ranges_block {
	struct log_block head;
	const void *stored;
	struct log_cursor cursor; /* positioned just before the record at ranges->offset */
};

struct ranges {
	struct remote *remote;
	uint32_t log;
	uint64_t offset; /* of the next record to deliver */
	uint64_t end;    /* the offset at which to stop; the callbacks may lower it */
	uint32_t size;   /* the bytes to request in the next read; doubles up to RANGES_SIZE */
	/* Handles a read's answer, valid only during the call. Returns CLOG_OK, or a status that ends the run. */
	int (*take)(struct ranges *ranges, const struct service_read *read);
	/* If set, receives whole blocks in place of `take`, and must advance `offset` past the records that it uses. On
	 * damage, or if the member is too old, ranges_run clears it and continues with `take`. */
	int (*take_block)(struct ranges *ranges, struct ranges_block *block);
	void *arg;
	struct buffer room; /* private: the buffer for decompressing a block */
};

/* Calls `take` with the records up to `end`, as SERVICE_RANGE answers that begin at `offset` and may pass `end`.
 * Returns CLOG_OK, take's status, or the negative status of the read at `offset`; it may then be called again. */
int ranges_run(struct ranges *ranges);

#endif
