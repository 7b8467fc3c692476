/* ranges: reads many records fast. Several reads are under way, so that the server and the caller work at the same
 * time. */
#ifndef CLOG_CMD_TOOL_RANGES_H
#define CLOG_CMD_TOOL_RANGES_H

#include "base/buffer/buffer.h"
#include "log/blocks.h"
#include "service/service.h"

struct remote;

#define RANGES_SIZE (256u << 10) /* bytes of a read: more would keep a member from its appends for longer */
#define RANGES_AHEAD 3u          /* reads under way */

/* A block whose checksums are right. */
struct ranges_block {
	struct log_block head;
	const void *stored;
	struct log_cursor cursor; /* before the record at the ranges' offset */
};

struct ranges {
	struct remote *remote;
	uint32_t log;
	uint64_t offset; /* of the next record to be taken */
	uint64_t end;    /* take may lower it */
	uint32_t size;   /* of the next range; it doubles up to RANGES_SIZE */
	/* Handles the answer to a read, which is borrowed for the call. CLOG_OK, or a status that ends the run. */
	int (*take)(struct ranges *ranges, const struct service_read *read);
	/* If not NULL, it gets blocks instead, and moves offset past the records that it has taken. ranges_run clears
	 * it at damage or a member that is too old, and goes on with take. */
	int (*take_block)(struct ranges *ranges, struct ranges_block *block);
	void *arg;
	struct buffer room; /* private: for a block that is decompressed */
};

/* Gives take the records up to the end, as answers of SERVICE_RANGE that begin at offset and may reach past the end.
 * Returns CLOG_OK, take's status, or the negative one of the read at offset; it may then be run again. */
int ranges_run(struct ranges *ranges);

#endif
