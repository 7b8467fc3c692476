/* Tells a torn write from a damaged one.
 *
 * The durable mark lags by one round, so a start cannot know whether the frames past it were synced. If one of them is
 * invalid, either the power failed during its write, and nobody relies on it; or the disk has damaged it since, and it
 * may have been acknowledged. Both are dropped. But after damage the log's end is unsure (end.h), which puts a member
 * on probation. A power cut tears the last write of almost every member, so only *proven* damage may do that.
 *
 * A tear leaves each sector either as it was or as it was written, and so does a write that the kernel ends early. So
 * each of these proves damage:
 * 1. Flipping one bit makes the frame valid. Old bytes may by chance differ from the new ones in just that bit, or seem
 *    to (frame/flaw.h). That costs a probation, and no record.
 * 2. The store was *blank*, and no sector of the frame's wrong part still is. A blank store has only zeros after its
 *    frames, apart from the near mark's cells and stop marker (near.h). Every store is blank unless it was reused, and
 *    a truncation or a start wipes what it drops in order to keep it so. The mark says whether the store is blank.
 * 3. The disk has also damaged the mark, or the synced frame just before the write.
 *
 * Each round's mark names the end of that round, its *intent*. So a start notices a write of which nothing is left, and
 * can say what it drops. Without an intent, only something that looks like the next frame is judged, unless a
 * damaged slot of the mark may have had the intent.
 *
 * This remains ambiguous, and counts as a tear: a sector of the last write is zeros again, or has its old bytes back,
 * or bytes that a near cell could have left. In a reused store, so does more than one wrong bit in a frame. All of
 * these need a crash before the next mark is written. */
#ifndef CLOG_LOG_SEGMENT_TEAR_H
#define CLOG_LOG_SEGMENT_TEAR_H

#include "log/state.h"

/* What a start finds after the valid frames, as bits. */
enum tear_fact {
	TEAR_INTENDED = 1 << 0,     /* the mark tells of a write there */
	TEAR_HEADER = 1 << 1,       /* the next frame's header is valid */
	TEAR_ONE_BIT = 1 << 2,      /* flipping one bit makes the frame valid, or its header; */
	TEAR_BIT_IN_ZEROS = 1 << 3, /* but the frame has only zeros in that bit's sector */
	TEAR_UNWRITTEN = 1 << 4,    /* a sector of the wrong part may have its old bytes */
	TEAR_MARK_FLAWED = 1 << 5,  /* a slot of the mark is damaged */
	TEAR_AFTER_DAMAGE = 1 << 6, /* the frame before is */
	TEAR_ALL_FACTS = (1 << 7) - 1,
};

enum tear_verdict { TEAR_NO_WRITE, TEAR_TORN, TEAR_DAMAGED };

/* Looks the facts up in the table of cases. */
[[nodiscard]] enum tear_verdict tear_verdict(unsigned facts);
/* Judges what follows the valid frames of the last store, whose latest mark is given. Sets log->last_write, and notes a
 * dropped frame in the segment's history. -ENOMEM, or the disk's error. Blocks. */
int tear_judge(struct log *log, struct log_segment *segment, const struct store_mark *latest);
/* Durably wipes all that a torn write may have left after the frames of a blank store. If the disk cannot read that,
 * this clears the store's flag `blank`. Returns the disk's other errors. */
int tear_wipe(struct log_disk *disk, struct log_segment *segment);

#endif
