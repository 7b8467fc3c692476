/* fill: many records into a log at once, as frames or as packs, as fast as the disk takes them. */
#ifndef CLOG_CMD_BACKUP_FILL_H
#define CLOG_CMD_BACKUP_FILL_H

#include "log/blocks.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

struct clog_error;

#define FILL_PACK_SIZE (4u << 20) /* plain bytes at which a pack is written */

/* A record with its place. */
struct fill_record {
	uint32_t log;
	uint64_t position; /* in that log's stream */
	struct log_record record;
	const void *data;            /* the stored bytes, with the newline that the attributes may name */
	struct log_bytes attributes; /* only packs can have them */
	bool is_copy;                /* in a stream: of a kept record, with its origin after the attributes */
};

/* In the caller's memory; all zero but for the first two fields. */
struct fill {
	struct log *log; /* opened with `bulk` */
	bool compresses; /* its packs */
	/* Private. */
	struct log_frame *frame; /* that is being filled, with its header */
	struct log_header header;
	struct log_pack *pack; /* likewise */
	size_t size;           /* bytes that were appended since the last write was begun */
	/* Jobs, each on a thread of its own: one that writes frames, and one that writes a pack or an index. */
	struct fill_work {
		struct log_job *job; /* NULL: none */
		pthread_t thread;
	} write, chore;
};

/* Appends the default log's next record under its own entry, after barriers for the entries between. Blocks while the
 * disk is behind. Returns 0, or an error of log_append's or log_job_end's, with a sentence. */
int fill_append(struct fill *fill, const struct fill_record *item, struct clog_error *err);
/* The same, but puts a record of any log into the archive. */
int fill_archive(struct fill *fill, const struct fill_record *item, struct clog_error *err);
/* The same with a whole block, as it is stored. */
int fill_archive_block(struct fill *fill, const struct log_block *block, const void *stored, struct clog_error *err);
/* Makes all of it durable, and known to be: what is opened read-only later has it. */
int fill_finish(struct fill *fill, struct clog_error *err);
/* Waits for what is under way, whatever becomes of it, and frees the rest; once, before the log is closed. */
void fill_abandon(struct fill *fill);

#endif
