#include "log/segment/recover.h"

#include "log/pages.h"
#include "log/segment/expect.h"
#include "log/segment/tail.h"
#include "log/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>

struct walk {
	struct recovery *recovery;
	struct store_scan scan;
	unsigned char *buffer;
	size_t buffer_size;
	bool damaged;
	struct store_history history;
	bool followed;      /* the headers have been followed ahead of the scan, */
	bool leads;         /* and they lead to the goal; */
	uint64_t committed; /* the highest commit that they name */
};

static int tell_entry(struct recovery *recovery, uint64_t entry, uint64_t term, enum log_type type)
{
	return recovery->entry_cb == NULL ? 0 : recovery->entry_cb(entry, term, type, recovery->arg);
}

static int tell_damage(struct walk *walk, const struct log_tail *after, uint64_t position)
{
	const struct log_tail *before = &walk->scan.tail;
	struct log_damage damage = {.segment = walk->recovery->base.entry + 1,
	                            .position = walk->scan.position,
	                            .size = position - walk->scan.position,
	                            .first_entry = before->entry + 1,
	                            .last_entry = after->entry,
	                            .first_offset = before->next_offset,
	                            .next_offset = after->next_offset};
	walk->damaged = true;
	return walk->recovery->damage_cb == NULL ? 0 : walk->recovery->damage_cb(&damage, walk->recovery->arg);
}

/* Takes a frame whose header is right, whatever its body is. */
static int take_frame(struct walk *walk, const struct frame_header *header, const unsigned char *bytes, bool damaged)
{
	struct log_tail after = walk->scan.tail;
	frame_advance(header, &after);
	int rc = damaged ? index_add_damaged(walk->recovery->index, header, bytes)
	                 : index_add(walk->recovery->index, header, bytes);
	if (rc == 0 && damaged)
		rc = tell_damage(walk, &after, walk->scan.position + header->shown.size);
	if (rc == 0)
		rc = tell_entry(walk->recovery, after.entry, header->shown.term, header->shown.type);
	if (rc == 0)
		store_scan_step(&walk->scan, header);
	return rc;
}

/* Whether what lies between two places of the log can be as much as the numbers say. */
static bool can_hold(const struct log_tail *before, const struct log_tail *after, uint64_t size)
{
	return after->entry > before->entry && after->next_offset >= before->next_offset &&
	       after->stream_size >= before->stream_size && after->entry - before->entry <= size / FRAME_HEADER_SIZE &&
	       after->next_offset - before->next_offset <= size / ITEM_HEADER_SIZE &&
	       (after->next_offset > before->next_offset || after->stream_size == before->stream_size) &&
	       after->stream_size - before->stream_size <= size;
}

/* Follows the headers from one on: whether they lead to the goal. */
static int leads_to_goal(struct walk *walk, uint64_t position, const struct log_tail *before, bool *leads)
{
	struct store_scan scan = walk->scan;
	scan.position = position;
	scan.tail = *before;
	*leads = false;
	while (scan.tail.entry < walk->recovery->goal.entry) {
		struct frame_header header;
		const unsigned char *bytes;
		int rc = store_scan_header(&scan, &header, &bytes);
		/* The window is one for both. */
		walk->scan.window = scan.window;
		if (rc != 0)
			return rc == -ENODATA ? 0 : rc;
		walk->committed = MAX(walk->committed, header.shown.commit);
		store_scan_step(&scan, &header);
	}
	/* A misplaced write may have put a copy of the last frames here. */
	*leads = tail_same(&scan.tail, &walk->recovery->goal) &&
	         (walk->recovery->goal_position == 0 || walk->recovery->goal_position == scan.position);
	return 0;
}

/* The log's end before a frame, as its header tells. The term and time there are not in it, and of no use here. */
static void tail_before(const struct frame_header *header, uint64_t term, struct log_tail *tail)
{
	*tail = (struct log_tail){.entry = header->shown.entry - 1,
	                          .term = term,
	                          .next_offset = header->shown.first_offset,
	                          .stream_size = header->shown.stream_size,
	                          .chain = header->previous};
}

/* Looks for the next frame that leads to the goal. -ENODATA when there is none. */
static int find_frame(struct walk *walk, uint64_t *position, struct log_tail *before)
{
	const struct recovery *recovery = walk->recovery;
	for (*position = walk->scan.position + FRAME_ALIGN;; *position += FRAME_ALIGN) {
		struct frame_header header;
		const unsigned char *bytes;
		int rc = window_at(&walk->scan.window, *position, FRAME_HEADER_SIZE, &bytes);
		if (rc != 0)
			return rc;
		if (frame_decode_header(bytes, &header) != 0 || header.shown.entry > recovery->goal.entry)
			continue;
		tail_before(&header, walk->scan.tail.term, before);
		if (!can_hold(&walk->scan.tail, before, *position - walk->scan.position))
			continue;
		bool leads;
		rc = leads_to_goal(walk, *position, before, &leads);
		if (rc != 0 || leads)
			return rc;
	}
}

/* The least that a stretch of the log takes in a store. */
static uint64_t least_size(const struct log_tail *before, const struct log_tail *after)
{
	return (after->entry - before->entry) * FRAME_HEADER_SIZE +
	       (after->next_offset - before->next_offset) * ITEM_HEADER_SIZE +
	       (after->stream_size - before->stream_size);
}

/* Where the goal is, when no frame leads to it: at the mark's position, or, in a store that another one follows, at its
 * end, or past that, if it was cut. */
static int jump_to_goal(struct walk *walk, uint64_t *position, struct log_tail *after)
{
	const struct recovery *recovery = walk->recovery;
	const uint64_t most = LOG_SEGMENT_SIZE_MAX + LOG_FRAME_SIZE_MAX;
	*after = recovery->goal;
	if (!can_hold(&walk->scan.tail, after, most))
		return -EBADMSG;
	*position = walk->scan.position + least_size(&walk->scan.tail, after);
	if (recovery->goal_position != 0 && recovery->goal_position < *position)
		return -EBADMSG;
	if (recovery->goal_position != 0)
		*position = recovery->goal_position;
	else if (*position < walk->scan.window.limit)
		*position = walk->scan.window.limit;
	return *position <= most ? 0 : -EBADMSG;
}

/* Passes over damage that hides headers: to the next frame that leads to the goal, or to the goal itself. */
static int pass_over(struct walk *walk)
{
	struct recovery *recovery = walk->recovery;
	struct log_tail after;
	uint64_t position;
	int rc = find_frame(walk, &position, &after);
	if (rc == -ENODATA)
		rc = jump_to_goal(walk, &position, &after);
	if (rc == 0)
		rc = index_add_lost(recovery->index, (uint32_t)(after.entry - walk->scan.tail.entry),
		                    (uint32_t)(after.next_offset - walk->scan.tail.next_offset),
		                    (uint32_t)(after.stream_size - walk->scan.tail.stream_size), (uint32_t)position);
	if (rc == 0)
		rc = tell_damage(walk, &after, position);
	/* The term before the first entry is 0, which Raft would take for a missing entry. */
	uint64_t guess = MAX(walk->scan.tail.term, 1);
	for (uint64_t entry = walk->scan.tail.entry + 1; rc == 0 && entry <= after.entry; entry++) {
		/* The goal knows its term. A log that seemed to end in an earlier one would vote for a candidate that
		 * lacks entries. */
		const uint64_t known = entry == after.entry ? after.term : 0;
		const uint64_t expected = expect_term(&recovery->expected, entry);
		guess = MAX(guess, MAX(known, expected));
		rc = tell_entry(recovery, entry, guess, LOG_RECORDS);
	}
	if (rc != 0)
		return rc;
	walk->followed = walk->leads = true;
	walk->scan.tail = after;
	walk->scan.position = position;
	return 0;
}

/* Whether the frame may have been cut, by the rules of recover.h. */
static bool is_doubtful(const struct walk *walk, const struct log_header *header)
{
	const struct recovery *recovery = walk->recovery;
	const bool forgets = walk->history.dropped[STORE_DROPPED_MAX - 1] != 0;
	const uint64_t expected = expect_term(&recovery->expected, header->entry);
	if (header->term < expected || store_has_dropped(&walk->history, header->chain))
		return true;
	if (expected != 0)
		return forgets && header->term != expected;
	return forgets && header->entry > walk->committed && header->term < recovery->goal.term;
}

/* Returns -ENODATA if the next frame may be a cut one, which is back because the disk has lost later writes. */
static int expect_current(struct walk *walk)
{
	struct frame_header header;
	const unsigned char *bytes;
	if (walk->leads ||
	    (!store_was_cut(&walk->history) && walk->recovery->expected.last.term <= walk->scan.tail.term))
		return 0;
	int rc = store_scan_header(&walk->scan, &header, &bytes);
	if (rc != 0 || !is_doubtful(walk, &header.shown))
		return rc;
	if (!walk->followed)
		rc = leads_to_goal(walk, walk->scan.position, &walk->scan.tail, &walk->leads);
	walk->followed = true;
	return rc == 0 && !walk->leads && is_doubtful(walk, &header.shown) ? -ENODATA : rc;
}

/* Takes what stands next. -ENODATA at the end. */
static int step(struct walk *walk)
{
	const struct recovery *recovery = walk->recovery;
	struct frame_header header;
	const unsigned char *bytes;
	bool below = walk->scan.tail.entry < recovery->goal.entry;
	if (!below && !recovery->beyond)
		return -ENODATA;
	int rc = below ? expect_current(walk) : 0;
	if (rc == 0)
		rc = store_scan_next(&walk->scan, &header, &bytes);
	if (rc == 0 && !below && recovery->beyond_cb != NULL)
		rc = recovery->beyond_cb(bytes, header.shown.size, walk->scan.position, recovery->arg);
	if (rc == 0)
		return take_frame(walk, &header, bytes, false);
	if (below && rc == -EBADMSG)
		return take_frame(walk, &header, bytes, true);
	if (below && rc == -ENODATA)
		return pass_over(walk);
	return rc == -EBADMSG ? -ENODATA : rc;
}

int recover(struct recovery *recovery)
{
	struct walk walk = {.recovery = recovery};
	recovery->index = index_create(STORE_FRAMES);
	int rc = recovery->index == NULL ? -ENOMEM
	                                 : store_read_history(recovery->disk, recovery->handle, &walk.history);
	const uint64_t missed = pages_missed();
	if (rc == 0)
		rc = store_scan_begin(&walk.scan, recovery->disk, recovery->handle, &recovery->base, &walk.buffer,
		                      &walk.buffer_size);
	while (rc == 0)
		rc = step(&walk);
	recovery->tail = walk.scan.tail;
	recovery->position = walk.scan.position;
	free(walk.buffer);
	if (rc == -ENODATA && walk.scan.tail.entry <= recovery->goal.entry &&
	    !tail_same(&walk.scan.tail, &recovery->goal))
		rc = -EBADMSG;
	recovery->unreadable = (walk.damaged || rc == -EBADMSG) && pages_missed() != missed;
	if (rc == -ENODATA)
		return 0;
	index_destroy(recovery->index);
	recovery->index = NULL;
	return rc;
}

/* Where the valid frames of a store end; its base if it cannot be read. */
static struct log_tail end_of(const struct log *log, const struct log_segment *segment)
{
	char path[PATH_MAX];
	segment_path(path, log->path, segment->base.entry + 1, LOG_SUFFIX_STORE);
	struct recovery recovery = {.disk = log->disk,
	                            .handle = log->disk->open(log->disk, path, O_RDONLY),
	                            .base = segment->base,
	                            .goal = segment->base,
	                            .beyond = true};
	if (recovery.handle < 0)
		return segment->base;
	const int rc = recover(&recovery);
	index_destroy(recovery.index);
	log->disk->close(log->disk, recovery.handle);
	return rc == 0 ? recovery.tail : segment->base;
}

bool recover_head(const struct log *log, const struct log_tail *begin, uint64_t first_entry, struct log_tail *base)
{
	const struct log_segment *before = log_last_segment(log);
	struct index_footer footer = {0};
	char path[PATH_MAX];
	*base = *begin;
	if (before != NULL) {
		segment_path(path, log->path, before->base.entry + 1, LOG_SUFFIX_INDEX);
		*base = index_skim_footer(&footer, log->disk, path) == 0 ? footer.end : end_of(log, before);
		index_footer_finish(&footer);
	}
	return base->entry + 1 == first_entry;
}
