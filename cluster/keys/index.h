/* A member's index of a compacted log: each key's last offset, time and size.
 *
 * It is built at the first read by key, from the kept records and the log, a little in each turn of the event loop.
 * From then on it follows the log. It is only in memory, and goes when another log needs the room.
 *
 * It answers only between two entries, so that a batch or a rename shows whole.
 *
 * A pass may drop a record ahead of an index, because a later one replaces it. So an index that has read across a gap
 * is right only once it has reached what was the log's end then. If a tombstone has gone ahead of it, it begins
 * again.
 *
 * Each row also notes where the copy of its record is, so that a read of a kept value needs no search. Every pass moves
 * the copies, so an index that has reached the log's end goes on to read the companion's new records. No answer waits
 * for that, or depends on it: a note is only a guess for gaps_read.
 *
 * A *narrow* index has only some given keys of a log, and does not count towards the limits. */
#ifndef CLOG_CLUSTER_KEYS_INDEX_H
#define CLOG_CLUSTER_KEYS_INDEX_H

#include "cluster/keys/table.h"
#include "service/keys.h"

#include <sys/queue.h>

struct cluster;
struct index;

/* For so long after its last use an index does not give way to another, and one that did not fit is not built again
 * unless its log's beginning moves. */
#define INDEX_HOLD_MS 60000U

/* In its owner's memory. */
struct index_wait {
	uint64_t offset;          /* the index must have all records below it */
	struct service_bytes key; /* the only one that is needed; NULL: all */
	/* Is called once: with an index that is valid during the call, or with an error. */
	void (*cb)(struct index_wait *wait, const struct index *index, int status);
	TAILQ_ENTRY(index_wait) link;
};

enum index_state {
	INDEX_FOLLOWING, /* It reads on whenever the log has more. */
	INDEX_READING,   /* A read is under way. */
	INDEX_LOCATING,  /* A read of the companion is under way. */
	INDEX_FAILED,    /* A read or an allocation has failed. It keeps its table, and goes on at its next use. */
	INDEX_EVICTED,   /* It was emptied to keep the limits. A later use builds it again. */
	INDEX_STATES
};

/* Invariants, which index.c asserts at each move:
 *
 * - It has a status exactly if it is FAILED or EVICTED.
 * - It makes one read at a time, at `offset` or `located`, and only after it has taken in the log's trims.
 * - An eviction leaves no key, and sets `offset` back to 0. It hits no index that waits for a read.
 * - A narrow index has no more keys than it was given, and is never evicted. No other index is `replaced`.
 *
 * And after each turn: the totals in struct indexes are the sums over the indexes that are not narrow. */
struct index {
	struct table table;
	uint64_t offset; /* of the next record to take in */
	/* Private. */
	struct cluster *cluster;
	uint32_t log;
	struct table only;         /* the keys of a narrow one; else empty */
	bool replaced;             /* by a newer narrow one */
	uint64_t right_offset;     /* from which on it is right again */
	uint64_t start, forgotten; /* as it has last seen them (machine/kept.h) */
	uint64_t located;          /* in the companion: it has noted the copies below */
	struct service_read read;
	uint64_t copy; /* for gaps_read */
	enum index_state state;
	int status; /* why it has stopped; 0: it follows the log */
	uint64_t used_ms, moved_ms;
	uint64_t refused_ms, refused_first; /* with -ENOBUFS: the time, and the log's first offset */
	TAILQ_HEAD(, index_wait) waits;
	LIST_ENTRY(index) link;
};

/* All zeros at first. */
struct indexes {
	LIST_HEAD(, index) all; /* the most recently used first */
	size_t count, size;     /* of all tables */
	bool due;               /* one of them has work for the next turn */
};

/* Asks for a log's index. Returns it if it has reached the wait's offset. Otherwise it returns NULL and sets *status:
 * to an error of service/read.h, or to SERVICE_PENDING, and then the callback follows. */
const struct index *index_await(struct cluster *cluster, uint32_t log, struct index_wait *wait, int *status);
/* Where the copy of a row's record probably is, for gaps_read. */
uint64_t index_copy(const struct index *index, const struct table_row *row);
/* Makes a narrow index for these keys, at least one, and takes the table over unless it fails. It lasts until the log's
 * next one, or for INDEX_HOLD_MS after its last use. -ENOMEM. */
int index_narrow(struct cluster *cluster, uint32_t log, const struct table *keys);
/* Has the indexes follow their logs, and drops those of logs that are gone or no longer compacted. */
void index_look(struct cluster *cluster);
/* Does the work of one turn. */
void index_turn(struct cluster *cluster);
/* Ends all waits with -ESHUTDOWN. */
void index_stop(struct cluster *cluster);
void index_finish(struct cluster *cluster);

#endif
