/* progress: what was sent of a log's queues, and the batch that may be on its way.
 *
 * It is saved to two files in turn, each time whole and with a checksum, so that a torn write leaves the state before.
 * The structs are its format on disk (docs/internals/formats.md). */
#ifndef CLOG_FS_SPOOL_PROGRESS_H
#define CLOG_FS_SPOOL_PROGRESS_H

#include "base/buffer/buffer.h"
#include "fs/mount/format.h"
#include "fs/spool/directory.h"

#define PROGRESS_PIECES_MAX 4096U     /* of a batch */
#define PROGRESS_SIZE_MAX (64U << 20) /* bytes of a file that is read; far more than all queues need */

/* A place in a queue: a byte, and the index of the first mark that may cover it. */
struct progress_place {
	uint64_t position;
	uint64_t mark;
};

/* A queue. From `sent` on, batch_size bytes are in the batch. Any further ones below `next` were dropped. */
struct progress_row {
	uint64_t number;
	uint64_t user; /* whose right and share its lines use, as access_pack gives that */
	struct progress_place sent;
	struct progress_place next;
	uint32_t batch_size;
	uint32_t batch_lines;
};
FORMAT(progress_row, 56, AT(user, 8) && AT(sent, 16) && AT(next, 32) && AT(batch_size, 48) && AT(batch_lines, 52));

/* Lines of one queue that are in the batch, and have the same time. */
struct progress_piece {
	uint64_t number;
	uint64_t begin;
	uint64_t end;
	uint64_t time_ns;
};
FORMAT(progress_piece, 32, AT(begin, 8) && AT(end, 16) && AT(time_ns, 24));

/* Dropped lines. */
struct progress_loss {
	uint64_t lines;
	uint64_t size;
	uint64_t time_ns;              /* of the oldest */
	char name[SPOOL_NAME_MAX + 8]; /* of their file; empty if they are of several */
};
FORMAT(progress_loss, 232, AT(size, 8) && AT(time_ns, 16) && AT(name, 24));

enum progress_flag {
	PROGRESS_BATCH = 1, /* there is a batch */
	PROGRESS_ATTRIBUTES = 2,
	PROGRESS_ID = 4, /* all of its tries had the id */
};

/* With its pieces, all that is needed to make a batch's records again. */
struct progress_batch {
	uint8_t id[16];
	uint64_t first_ns;  /* the time of its first try */
	uint64_t principal; /* service_state.principal at that time */
	uint32_t checksum;  /* of its records' values */
	uint32_t flags;     /* enum progress_flag */
	char host[72];
	struct progress_loss loss; /* what its first record reports, unless that is no lines */
};
FORMAT(progress_batch, 344,
       AT(first_ns, 16) && AT(principal, 24) && AT(checksum, 32) && AT(flags, 36) && AT(host, 40) && AT(loss, 112));

struct progress {
	uint64_t sequence;         /* counts the saves */
	struct progress_loss loss; /* that no batch reports yet */
	struct progress_batch batch;
};
FORMAT(progress, 584, AT(loss, 8) && AT(batch, 240));

/* Adds a loss to a sum. */
void progress_add_loss(struct progress_loss *sum, const struct progress_loss *loss);
/* Makes the loss of lines from a file of that name. */
struct progress_loss progress_loss(const char *name, uint64_t lines, uint64_t size, uint64_t time_ns);
uint32_t progress_checksum(const void *data, size_t size);

/* Encodes into an empty buffer; and decodes, which changes nothing at -EBADMSG. Both may return -ENOMEM. */
int progress_encode(const struct progress *progress, const struct buffer *pieces, const struct buffer *rows,
                    struct buffer *bytes);
int progress_decode(const void *bytes, size_t size, struct progress *progress, struct buffer *pieces,
                    struct buffer *rows);

/* Writes and syncs the file that the sequence chooses. After an error, save again with the same sequence. Blocks. */
int progress_save(const struct directory *dir, const char *folder, const struct progress *progress,
                  const struct buffer *pieces, const struct buffer *rows);
/* Syncs both files, and gives the newer one that is intact; all zeros if there is none. Returns
 * PROGRESS_DAMAGED if a file is torn, damaged or missing. Blocks. */
#define PROGRESS_DAMAGED 1
int progress_load(const struct directory *dir, const char *folder, struct progress *progress, struct buffer *pieces,
                  struct buffer *rows);

#endif
