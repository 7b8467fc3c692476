/* fill: bulk-loads records into a log, as frames or as packs, at the speed of the disk. */
#ifndef CLOG_CMD_BACKUP_FILL_H
#define CLOG_CMD_BACKUP_FILL_H

#include "log/blocks.h"

#include <pthread.h>
#include <stddef.h>

struct clog_error;

#define FILL_PACK_SIZE (4u << 20) /* a pack is written once it holds this many uncompressed bytes */

/* A record, with its log and its byte position. */
struct fill_record {
	uint32_t log;
	uint64_t position; /* in that log's stream */
	struct log_record record;
	const void *data;            /* the bytes as stored, including any newline that the attributes say was added */
	struct log_bytes attributes; /* only records in packs can have attributes */
	bool is_copy; /* in a backup stream: a copy of a kept record, whose origin follows the attributes */
};

/* The caller provides the memory, sets the first two fields, and zeroes the rest. */
struct fill {
	struct log *log; /* opened with `bulk` */
	bool compresses; /* compress the packs */
	/* Private. */
	struct log_frame *frame; /* the frame being filled; `header` is its header */
	struct log_header header;
	struct log_pack *pack; /* the pack being filled */
	size_t size;           /* bytes appended since the last write began */
	/* Background work, each on its own thread: `write` writes frames, and `chore` writes a pack or an index. */
	struct fill_work {
		struct log_job *job; /* NULL: idle */
		pthread_t thread;
	} write, chore;
};

/* Appends the default log's next record with its original entry number, and fills skipped entries with barriers. Blocks
 * while the disk is behind. Returns 0, or an error of log_append or log_job_end, with a message. */
int fill_append(struct fill *fill, const struct fill_record *item, struct clog_error *err);
/* As fill_append, but adds a record of any log to a pack of the archive. */
int fill_archive(struct fill *fill, const struct fill_record *item, struct clog_error *err);
/* As fill_archive, for a whole block in its stored form. */
int fill_archive_block(struct fill *fill, const struct log_block *block, const void *stored, struct clog_error *err);
/* Makes all records durable and marks them as synced, so that a later read-only open sees them. */
int fill_finish(struct fill *fill, struct clog_error *err);
/* Waits for running writes, ignoring their errors, and frees unwritten data. Call it once, before closing the log. */
void fill_abandon(struct fill *fill);

#endif
