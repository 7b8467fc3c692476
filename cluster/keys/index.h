/* A member's index of a compacted log: each key's last offset, time and size.
 *
 * It is built at the first read by key, from the kept records and the log, a little in each turn of the event loop.
 * From then on it follows the log. It is only in memory, and is evicted when another log needs the memory.
 *
 * It answers only between two entries, so that a batch or a rename shows whole.
 *
 * A pass may drop a record ahead of an index, because a later one replaces it. So an index that has read across a gap
 * is right only once it has reached what was the log's end then. If a pass has dropped a tombstone that it had not
 * read, it begins again.
 *
 * Each row also notes where the copy of its record is, so that a read of a kept value needs no search. Every pass moves
 * the copies, so an index that has reached the log's end goes on to read the companion's new records. No answer waits
 * for that, or depends on it: a note is only a guess for gaps_read.
 *
 * The keys that a trim removes are freed over many turns (table.h). A read of one key need not wait for that, since it
 * can tell a removed row. A listing waits, because it also counts the keys.
 *
 * A *narrow* index has only some given keys of a log, and does not count towards the limits. */
#ifndef CLOG_CLUSTER_KEYS_INDEX_H
#define CLOG_CLUSTER_KEYS_INDEX_H

#include "cluster/keys/table.h"
#include "service/keys.h"

#include <sys/queue.h>

struct cluster;
struct index;

/* An index of keys is not evicted for another within this time of its last use. One that was too large is not rebuilt
 * within this time either, unless its log's first offset moves. */
#define INDEX_HOLD_MS 60000U
/* Bytes above the limits, for small indexes. Each can use half of what the others leave (index_room.c). */
#define INDEX_RESERVE_SIZE (16U << 20)

/* A request to be called back when a log's index of keys has caught up. The caller owns its memory. */
struct index_wait {
	uint64_t offset;          /* the index must include all records below this offset */
	struct service_bytes key; /* the only key that the caller needs; data NULL: all keys */
	/* Called once: with an index that is valid during the call, or with NULL and an error. */
	void (*cb)(struct index_wait *wait, const struct index *index, int status);
	TAILQ_ENTRY(index_wait) link;
};

enum index_state {
	INDEX_FOLLOWING, /* No read is pending; the index reads on whenever the log has more. */
	INDEX_READING,   /* A read of the log is pending. */
	INDEX_LOCATING,  /* A read of the hidden log of compacted records is pending. */
	INDEX_FAILED,    /* A read or an allocation has failed. It keeps its table, and goes on at its next use. */
	INDEX_EVICTED,   /* It was emptied to stay within the memory limits. A later use rebuilds it. */
	INDEX_STATES
};

/* An in-memory index of a compacted log's keys. index.c asserts these invariants at each change of state:
 *
 * - It has a status exactly if it is FAILED or EVICTED.
 * - It makes one read at a time, at `offset` or `located`, and only after it has applied the log's trims.
 * - An eviction leaves no key, and sets `offset` back to 0. An index with a pending read is never evicted.
 * - A narrow index, which covers only the keys in `only`, is never evicted. No other index is `replaced`.
 *
 * And after each turn: the totals in struct indexes are the sums over the indexes that are neither narrow nor in the
 * reserve. */
struct index {
	struct table table;
	uint64_t offset; /* the next record of the log to add to the index */
	/* Private to index.c and index_room.c. */
	struct cluster *cluster;
	struct pool_charge reserved; /* its part of the reserve; if it has one, it does not count towards the limits */
	uint32_t log;
	struct table only;         /* if not empty, the index is *narrow*: it covers only these keys */
	bool replaced;             /* a newer narrow index has replaced this one */
	uint64_t right_offset;     /* the index is consistent only once `offset` has reached this */
	uint64_t start, forgotten; /* the values of struct kept (machine/kept.h) that it last applied */
	uint64_t located;          /* the next offset to read in the hidden log of compacted records */
	struct service_read read;
	uint64_t copy; /* the offset of the next record's copy in that hidden log, or GAPS_NO_COPY */
	enum index_state state;
	int status; /* the error that has stopped the index; 0: it follows the log */
	uint64_t used_ms, moved_ms;
	uint64_t refused_ms, refused_first; /* when it proved too large; the log's first offset then */
	TAILQ_HEAD(, index_wait) waits;
	LIST_ENTRY(index) link;
};

/* This member's indexes of keys. */
struct indexes {
	LIST_HEAD(, index) all; /* the most recently used first */
	size_t count, size;     /* the keys and bytes of all indexes that count towards the limits */
	struct pool reserve;
	struct table garbage;   /* the rows of emptied indexes, until they are freed */
	bool due;               /* some index has work for the next turn of the event loop */
};

/* Returns a log's index of keys if it has reached wait->offset. Otherwise returns NULL, and sets *status to an error of
 * service/read.h, or to SERVICE_PENDING, in which case wait->cb is called later. */
const struct index *index_await(struct cluster *cluster, uint32_t log, struct index_wait *wait, int *status);
/* The likely offset of a key's record in the hidden log of compacted records: a hint for gaps_read. */
uint64_t index_copy(const struct index *index, const struct table_row *row);
/* Creates an index of only these keys (at least one), and takes over the table. It lasts until the log's next such
 * index, or for INDEX_HOLD_MS after its last use. After -ENOMEM the caller still owns the table. */
int index_narrow(struct cluster *cluster, uint32_t log, const struct table *keys);
/* The periodic check: schedules a turn in which the indexes catch up with their logs, and needless ones are freed. */
void index_look(struct cluster *cluster);
/* Lets each index of keys read a little more, and answers its waiters. Call it in each turn of the event loop. */
void index_turn(struct cluster *cluster);
/* Answers all callers that wait for an index with -ESHUTDOWN. */
void index_stop(struct cluster *cluster);
void index_finish(struct cluster *cluster);

/* ---- index_room.c ---- */

void index_room_init(struct indexes *indexes);
/* Subtracts an index's table from the totals of all indexes before a change, or with `counts` adds it back. */
void index_room_count(const struct index *index, bool counts);
/* Asserts that the totals are right. */
void index_room_assert(const struct indexes *indexes);
/* Frees some of the rows that trims and evictions have removed: one step of a sweep, for all indexes together. */
void index_room_sweep(struct indexes *indexes);
bool index_room_is_swept(const struct indexes *indexes);
/* Whether the indexes exceed their limits. It first frees as many removed rows as it takes to stay within them. */
bool index_room_is_exceeded(struct indexes *indexes);
/* Call it before emptying an index that finds no room. Reports the ceiling, if no other limit is the cause. */
void index_room_report(const struct index *index);
/* Moves an index from the totals to the reserve. False if it needs more than half of what the others leave there. */
bool index_room_enter_reserve(struct index *index);
/* Moves an index back to the totals, if it is in the reserve. */
void index_room_leave_reserve(struct index *index);

#endif
