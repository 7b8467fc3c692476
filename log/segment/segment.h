/* log/segment/ has the files of one segment: its data (store.c, read through window.c), its index (index.c,
 * index_file.c, runs.c, summary.c), scanning it at a start (recover.c, settle.c), telling its frames from cut ones
 * (expect.c), and the log's end (tail.c, end.c, near.c, tear.c).
 *
 * May use: frame/; reading/lazy.c, which stands in for an index; and reading/read.c and writing/states.c, to check
 * the log's end.
 *
 * A segment: a store and its index, and what the log knows of them in memory. */
#ifndef CLOG_LOG_SEGMENT_SEGMENT_H
#define CLOG_LOG_SEGMENT_SEGMENT_H

#include <limits.h>

#include "log/segment/index.h"
#include "log/segment/near.h"
#include "log/segment/store.h"

struct log_segment {
	uint64_t number;         /* one more than that of the segment before it; only in memory */
	struct log_tail base;    /* the log's end before it */
	struct log_tail end;     /* and after its last frame; of the last segment, appended frames included */
	struct log_tail before;  /* the base of the segment before it, */
	bool follows;            /* if it was begun after one */
	uint32_t position;       /* in the store, after the last frame */
	bool created;            /* its store is on the disk, under its name */
	bool overflow;           /* it is made from the overflow store */
	uint64_t there;          /* bytes of the store that are known to have their place on the disk */
	uint64_t bare;           /* from this position on they are allocated, but were never written; 0: all were */
	bool rolled;             /* it takes no more frames, as long as the next store is prepared */
	bool sealed;             /* its index is on the disk, with a footer */
	bool unreadable;         /* the disk has failed to read it: its damage and its index may be wrong */
	struct log_index *index; /* NULL when sealed and not in memory */
	struct runs *outline;    /* of the index's runs, while that is not in memory */
	bool evicted;            /* so is the outline: see segment_is_evicted */
	struct runs_sample sample; /* of the evicted outline */
	uint32_t lazy_credit;    /* left, until a read loads the index */
	int index_handle;        /* for lazy reads; -1 when not open */
	int handle;              /* of the store; -1 when not open */
	void *map;               /* of the open store, or NULL */
	uint32_t map_size;
	uint32_t scattered;      /* extents that were read one by one for want of the map */
	struct log_cell mark;    /* the cell, while the store is written */
	uint64_t marked;         /* the entry that the mark in the head names */
	struct near near;
	struct store_history history; /* as in its marks */
	uint64_t mends;          /* counts them: who read it before has seen what is not there any more */
	struct log_segment *next_dropped;
	unsigned pins;           /* reads and jobs under way */
	bool gone;               /* not in the log any more: freed with its last pin */
	void *state;             /* of the log's user at its end; NULL: not known, or in the footer */
	uint32_t state_size;
	bool has_state; /* the state at its end is known, here or in the footer */
	uint64_t used;  /* when it was last read, in reads of the log */
};

/* Whether it has runs, but only a summary (summary.h) of them is in memory. */
static inline bool segment_is_evicted(const struct log_segment *segment)
{
	return segment->evicted && segment->index == NULL;
}

/* Its runs or their outline; NULL when it has none, or is evicted. */
static inline const struct runs *segment_runs(const struct log_segment *segment)
{
	return segment->index != NULL ? segment->index->runs : segment->outline;
}

/* Whether its index has runs, in memory or not. */
static inline bool segment_has_runs(const struct log_segment *segment)
{
	return segment_is_evicted(segment) || segment_runs(segment) != NULL;
}

/* Creates one that follows base; nothing touches the disk. NULL without memory. */
struct log_segment *segment_create(const struct log_tail *base);
/* Closes its open files. */
void segment_close(struct log_segment *segment, struct log_disk *disk);
/* Closes the store and frees. NULL is allowed. */
void segment_destroy(struct log_segment *segment, struct log_disk *disk);

/* The path of one of its files: folder/<first entry, 20 digits><suffix>. log_open refuses a folder whose path leaves no
 * room for that. */
void segment_path(char path[PATH_MAX], const char *folder, uint64_t first_entry, const char *suffix);

#endif
