#include "log/reading/pool.h"

#include <errno.h>

#define OUTLINE_SHARE 4U /* outlines make way for indexes, but keep 1/OUTLINE_SHARE of the pool */

/* What the pool holds. */
struct use {
	size_t indexes, outlines; /* bytes */
	uint32_t open;            /* files */
	/* Of the segments that are not pinned: */
	struct log_segment *oldest_index; /* the least recently read with an index or an open store */
	struct log_segment *oldest_outline;
};

/* Keeps only the outline of its runs. */
static void drop_index(struct log *log, struct log_segment *segment)
{
	segment_close(segment, log->disk);
	if (segment->index == NULL)
		return;
	runs_destroy(segment->outline);
	segment->outline = segment->index->runs;
	segment->evicted = false;
	runs_outline(segment->outline);
	segment->index->runs = NULL;
	index_destroy(segment->index);
	segment->index = NULL;
	segment->lazy_credit = lazy_credit(segment);
	segment->used = ++log->reads;
}

static int drop_outline(struct log *log, struct log_segment *segment)
{
	if (summaries_add(&log->summaries, segment->number, segment->outline) != 0)
		return -ENOMEM;
	runs_sample(segment->outline, segment->number, &segment->sample);
	runs_destroy(segment->outline);
	segment->outline = NULL;
	segment->evicted = true;
	segment_close(segment, log->disk);
	return 0;
}

int pool_admit(struct log *log, struct pool_start *start, const struct log_segment *segment)
{
	start->size += runs_memory(segment->outline);
	while (start->size > log->pool_size) {
		struct log_segment *oldest = log->segments[start->oldest++];
		start->size -= runs_memory(oldest->outline);
		if (oldest->outline != NULL && drop_outline(log, oldest) != 0)
			return -ENOMEM;
	}
	return 0;
}

static void note_if_older(struct log_segment **oldest, struct log_segment *segment)
{
	if (segment->pins == 0 && (*oldest == NULL || segment->used < (*oldest)->used))
		*oldest = segment;
}

static struct use measure(const struct log *log)
{
	struct use use = {0};
	for (size_t i = 0; i + 1 < log->segment_count; i++) {
		struct log_segment *segment = log->segments[i];
		if (!segment->sealed)
			continue;
		use.open += (segment->handle >= 0) + (segment->index_handle >= 0);
		if (segment->index != NULL || segment->handle >= 0)
			note_if_older(&use.oldest_index, segment);
		if (segment->index != NULL) {
			use.indexes += index_memory(segment->index) + runs_memory(segment->outline);
		} else if (segment->outline != NULL) {
			use.outlines += runs_memory(segment->outline);
			note_if_older(&use.oldest_outline, segment);
		}
	}
	return use;
}

void pool_shrink(struct log *log)
{
	for (;;) {
		const struct use use = measure(log);
		const bool full = use.indexes + use.outlines > log->pool_size;
		if (full && use.outlines > log->pool_size / OUTLINE_SHARE && use.oldest_outline != NULL) {
			if (drop_outline(log, use.oldest_outline) != 0)
				return;
		} else if ((full || use.open > LOG_STORES_OPEN_MAX) && use.oldest_index != NULL) {
			drop_index(log, use.oldest_index);
		} else {
			return;
		}
	}
}
