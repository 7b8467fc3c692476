/* round: the blocking work for one log. It has its own copy of the log's state, so it can run on any thread.
 *
 * In this order it drops lines, makes a batch, saves the progress, removes the queues that are done with, and frees
 * space. If it fails, the copy is void, and nothing was freed that the old state needs. */
#ifndef CLOG_FS_SPOOL_ROUND_H
#define CLOG_FS_SPOOL_ROUND_H

#include "fs/spool/progress.h"
#include "service/append.h"

#define ROUND_BATCH_SIZE (1U << 20) /* bytes of a batch with its attributes, unless its only record is larger */
#define ROUND_BATCH_COUNT 32768U    /* its records */

/* How far a queue reaches. Only looks change this. */
struct round_extent {
	uint64_t size;
	uint64_t time_ns; /* when it was first seen with that size; it stands in for a missing mark */
	uint64_t mark_count;
};

/* What has become of a queue's bytes. While a round runs, only that changes it. */
struct round_standing {
	struct progress_row row;
	uint64_t scanned; /* from row.next up to here, no line ends */
	uint64_t next_ns; /* the time of the line at row.next; 0: not known */
	uint64_t synced;  /* the bytes below this are durable */
	uint64_t freed;   /* those below this are freed */
	int damage;       /* the error of a read of its lines. Rounds then leave it alone */
	bool is_doubtful; /* the row may be older than what was freed, if the newer state file is damaged */
};

struct round_queue {
	struct directory_queue *file;
	struct round_extent extent;
	struct round_standing standing;
	bool may_send;
	bool is_sealed;  /* it has no writer */
	bool is_retired; /* the round removes it */
	/* Set by the round. */
	bool has_dropped;
	int sync_error;
};

/* Lines to drop: the oldest of one user, until they have that size, or are newer than that time. */
struct round_drop {
	uid_t uid;
	uint64_t size; /* 0: none */
	uint64_t until_ns;
};

struct round {
	const struct directory *dir;
	const char *folder;
	struct round_queue *queues; /* by their numbers */
	size_t queue_count;
	struct progress progress;
	struct buffer pieces; /* struct progress_piece */
	struct round_drop drop;
	/* Whether to make the records of the batch. Without one, it makes a new one from `plan`, if it finds lines. */
	bool makes_records;
	struct progress_batch plan;
	uint64_t batch_size; /* the bytes that a new one may have, up to ROUND_BATCH_SIZE */
	uint64_t free_size;  /* a queue's sent bytes are freed once they are so many */
	bool lacks_room;     /* the state files may not be able to grow */
	char *bytes;         /* private: for reading */
	/* Set by the round. */
	int status;
	struct service_builder records;
	bool is_full;    /* the new batch has left lines behind */
	bool is_spoiled; /* the lines of the old batch have changed or cannot be read, so it has no records */
	struct progress_loss dropped;
};

/* Whether the queue may have a line that is in no batch yet. */
static inline bool round_has_work(const struct round_extent *extent, const struct round_standing *standing)
{
	return standing->scanned < extent->size;
}

void round_run(struct round *round);
/* Frees the buffers and the list of queues. */
void round_finish(struct round *round);

#endif
