/* round: reads the lines of some queues, to make a batch of them or to drop them. It has its own copy of their state,
 * so it can run on any thread, and it never syncs. If it fails, the copy is void.
 *
 * A *hole* is a part of a file that has no blocks: its bytes were freed, skipped by a writer, or lost in a power cut.
 * A round skips it together with the lines that it cuts, from the last newline before it to the first one after it. */
#ifndef CLOG_FS_SPOOL_ROUND_H
#define CLOG_FS_SPOOL_ROUND_H

#include "fs/spool/progress.h"
#include "fs/spool/sorted.h"
#include "service/append.h"

#define ROUND_BATCH_SIZE (1U << 20) /* bytes of a batch with its attributes, unless its only record is larger */
#define ROUND_BATCH_COUNT 32768U    /* its records */

/* An unreadable queue that may still grow cannot be dropped until it has so many bytes. */
#define ROUND_BLIND_SIZE (4 * DIRECTORY_BLOCK_MAX)

/* How far a queue reaches. Only looks change this. */
struct round_extent {
	uint64_t size;
	uint64_t allocated; /* bytes of its blocks */
	uint64_t time_ns;   /* when it was first seen with that size; it stands in for a missing mark */
	uint64_t mark_count;
};

/* What has become of a queue's bytes. */
struct round_standing {
	struct progress_row row;
	uint64_t scanned; /* from row.next up to here, no line ends */
	uint64_t next_ns; /* the time of the line at row.next; 0: not known */
	int damage;       /* the error of the last read of its lines */
	bool is_doubtful; /* the row may be older than what was freed, because a state file is lost */
};

struct round_queue {
	struct directory_queue *file;
	struct round_extent extent;
	struct round_standing standing;
	bool is_sealed;    /* it has no writer */
	uint64_t rank;     /* queues with a lower one go first, however old their lines are */
	uint64_t until_ns; /* newer lines stay, since a queue that the round lacks has older ones; 0: no limit */
	/* The number of a sealed queue of the same file, which goes first even if the clock was set back; 0: none. */
	uint64_t older;
	/* Set by the round. */
	uint64_t step;      /* of the round, in which it last got further, from 1 on */
	uint64_t hole_size; /* bytes that were skipped */
	struct progress_loss dropped;
	/* Private. */
	struct sorted_node in_order;
};

/* The oldest lines to drop. A queue's *weight* is what it counts for against a limit. */
struct round_drop {
	uint64_t weight;
	uint64_t byte_weight; /* 1 or 0 */
	uint64_t file_weight; /* of a sealed queue that loses its last line */
	bool frees;           /* their space at once, and not only after the next save */
	bool estimates;       /* the number of lines from samples, because reading all would take too long */
};

struct round {
	const struct directory *dir;
	struct round_queue *queues; /* by their numbers */
	size_t queue_count;
	/* For a batch. */
	struct progress progress;
	struct buffer pieces; /* struct progress_piece */
	struct progress_batch plan;
	uint64_t batch_size; /* the bytes that a new one may have, up to ROUND_BATCH_SIZE */
	bool lacks_room;     /* the state files may not be able to grow */
	/* Set by the round. */
	int status;
	struct service_builder records;
	uint64_t step_count;
	bool is_full;      /* the new batch has left lines behind */
	bool is_spoiled;   /* the lines of the old batch have changed or cannot be read, so it has no records */
	bool is_estimated; /* the number of dropped lines */
};

/* Whether the queue may have a line that is in no batch yet. */
static inline bool round_has_work(const struct round_extent *extent, const struct round_standing *standing)
{
	return standing->scanned < extent->size;
}

/* The time of the queue's next line, by its marks. Blocks. */
uint64_t round_next_ns(const struct directory *dir, struct round_queue *queue);
/* Makes the records of the progress's batch again. Without one, makes a new one from `plan`, if it finds lines. */
void round_run(struct round *round);
/* Moves the queues' row.next past the lines to drop. It leaves the lines of a batch alone. */
void round_drop(struct round *round, const struct round_drop *drop);
/* Frees the buffers and the list of queues. */
void round_finish(struct round *round);

#endif
