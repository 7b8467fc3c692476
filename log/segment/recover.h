/* Reading a store from its beginning: to open it, to make its index anew, to verify it.
 *
 * Up to a goal, the end of what must be there, damage is passed over: where a frame's header is not valid the next one
 * is looked for that leads to the goal by the chain of checksums, so that what stands in between is known exactly, by
 * entries, offsets and bytes of the stream, and everything else keeps its place. Past the goal the first frame that is
 * not valid is the end.
 *
 * A frame that was cut follows the frames before it like its successor, so only a chain to the goal proves a frame.
 * Without that proof, a frame is damage if
 * - its term is lower than the expected one, which is never too high (expect.h); or
 * - the store's history names it as cut; or
 * - the history is full, and so may have forgotten it, and nothing vouches for it: the expected term, or without one,
 *   the goal's term or a later frame's commit. */
#ifndef CLOG_LOG_SEGMENT_RECOVER_H
#define CLOG_LOG_SEGMENT_RECOVER_H

#include "log/segment/index.h"
#include "log/segment/store.h"

struct recovery {
	/* Asked. */
	struct log_disk *disk;
	int handle;
	struct log_tail base;   /* the log's end before the store */
	struct log_tail goal;   /* what must be there */
	uint64_t goal_position; /* of its end, 0 when not known */
	bool beyond;            /* go on past the goal, to the last valid frame */
	struct log_expected expected; /* borrowed: the terms that the log has for the store; zeros if it has none */
	/* Called for each entry, in order: its term and type; those without a header have LOG_RECORDS, and the lowest
	 * term that they can have. NULL allowed. Non-zero ends the recovery with that. */
	int (*entry_cb)(uint64_t entry, uint64_t term, enum log_type type, void *arg);
	/* Called for each stretch that is damaged. NULL allowed; likewise. */
	int (*damage_cb)(const struct log_damage *damage, void *arg);
	/* Called for each frame past the goal, which is whole, with its bytes and its place. NULL allowed; likewise. */
	int (*beyond_cb)(const void *bytes, size_t size, uint64_t position, void *arg);
	void *arg;

	/* Answered. */
	struct log_index *index; /* the caller's, on success */
	struct log_tail tail;    /* the end that was reached */
	uint64_t position;       /* of it */
	bool unreadable;         /* it has met damage, which may be only pages that the disk could not read */
};

/* Does it. Blocks. -EBADMSG when damage cannot be passed over: what it hides cannot be what the goal says;
 * -EPROTONOSUPPORT for a frame of a newer format, -ENOMEM, what a callback returned, or the disk's error; with the
 * place in position. */
int recover(struct recovery *recovery);

/* Finds out what the damaged head of the store after the log's last segment said: where the log begins, or the end of
 * the segment before, by its index or its frames. False when that is not known. Blocks. */
bool recover_head(const struct log *log, const struct log_tail *begin, uint64_t first_entry, struct log_tail *base);

#endif
