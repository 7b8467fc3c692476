/* merge: gives the records of several logs in the order of their appends, and deals with what happens to the logs
 * meanwhile. All logs share one Raft log, so a record's time and entry order it among those of any other log. */
#ifndef CLOG_CMD_SEARCH_MERGE_H
#define CLOG_CMD_SEARCH_MERGE_H

#include "cmd/search/heap.h"
#include "cmd/search/lanes.h"
#include "cmd/search/past.h"

#define MERGE_AGAIN_MS 500U /* after which a merge that follows repeats a failed read */

/* One of the logs. */
struct merge_source {
	struct lane lane; /* its offsets and its record also serve while the source reads its history */
	struct past_source past;
	char name[SERVICE_LOG_NAME_SIZE];
	bool is_named; /* otherwise only a pattern has chosen it, and it is no error if it may not be read */
	bool is_over;  /* it was removed or may not be read, so the merge ignores it */
	bool was_readable;
	/* For merge_seek. */
	bool seeks;
	uint64_t seek_ns, sought;
	/* For the searches of search.c. */
	uint64_t start;   /* the offset of the log's first record */
	uint64_t from;    /* the lowest offset that was read so far */
	uint64_t found;   /* the offset of the first record that the selection accepts */
	uint64_t lead_ns; /* the most by which a producer's time was ahead of its append */
};

struct merge {
	struct remote *remote; /* NULL: there is only the history */
	struct past *past;     /* NULL if the search reads only the cluster */
	bool follows;          /* repeat reads that fail in an outage, instead of failing */
	struct clog_error *err;
	struct merge_source *sources[SERVICE_LOG_SLOTS];
	size_t count;
	/* For the caller to read. */
	bool has_lost;     /* records were trimmed, or a log was removed or withheld, after the merge began */
	bool has_withheld; /* a pattern has chosen a log that may not be read */
	/* Private. */
	struct lanes lanes;
	struct heap_item heap[SERVICE_LOG_SLOTS];
	bool has_complained; /* of the present outage */
};

/* Gets the record in source->lane. Returns CLOG_OK, or a status that ends merge_run. */
typedef int (*merge_cb)(void *arg, struct merge_source *source);

/* The calls that return int give CLOG_OK, or CLOG_FAILED with a sentence in `err`. */

void merge_init(struct merge *merge, struct remote *remote, struct past *past, struct clog_error *err);
void merge_finish(struct merge *merge);
/* Adds a source at the end of `sources`, with both of its lane's offsets at the log's end. */
int merge_add(struct merge *merge, const struct service_log *log, bool is_named, bool kept);
/* Frees the source at that index, and moves the last one there. */
void merge_remove(struct merge *merge, size_t index);

/* For each source with `seeks`, sets `sought` to the offset of the first record from seek_ns on, and clears `seeks`.
 * This needs the right to read, so it also finds the logs that may not be read. */
int merge_seek(struct merge *merge);
/* Asks for the offset of a source's first record, since the client may not have heard of a trim yet. After CLOG_OK the
 * source may be over instead. */
int merge_find_first(struct merge *merge, struct merge_source *source, uint64_t *offset);
/* Passes the records of all sources, from each lane's `offset` to its `end`, to cb. May also return cb's status. It
 * flushes stdout before it waits, and reports on stderr what it has lost. */
int merge_run(struct merge *merge, merge_cb cb, void *arg);
/* Deals with a source's error, such as -EIDRM, as these two do. After CLOG_OK the source is over, or may try again. */
int merge_handle(struct merge *merge, struct merge_source *source, int error);

#endif
