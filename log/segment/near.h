/* The near mark: a copy of the durable mark just ahead of the frames, so that a small round (one write and sync) need
 * not also write the store's head.
 *
 * A round that changes both the head and the end of a store takes two requests to the disk. So during a run of small
 * rounds the mark goes into a cell at the end of the page after the frames' page, and the kernel writes both pages as
 * one. The head is written once for each page, and its flag `near` says that the cell for its position exists.
 *
 * While the head has that flag on the disk, that cell has a valid slot:
 * - The cell is written, and synced, one round before the head names it.
 * - No frame reaches it. A round that would reach it first clears the flag, with a sync of its own.
 * So a start finds either the same mark as if every round had written the head, or a head that names a missing cell. A
 * crash cannot cause the latter. It proves damage of unknown extent, which counts as a lost end (end.h).
 *
 * The exception is when the frames end at a *stop marker*. While the head has the flag, each round writes this marker
 * after its last frame, and the next round's first frame overwrites them. So where the valid frames end at a stop
 * marker, no later frame has been synced, and the damage has taken only the cell. Zeros there would prove nothing,
 * since damage can leave them too.
 *
 * A start takes the later of the two marks. Some members of level 5 write no stop markers, and ignore them. */
#ifndef CLOG_LOG_SEGMENT_NEAR_H
#define CLOG_LOG_SEGMENT_NEAR_H

#include "log/segment/store.h"

#define NEAR_FRAME_VERSION 5U     /* a frame version that keeps out programs which do not know the near mark */
#define NEAR_ROUND_SIZE_MAX 1400U /* bytes of a small round: two of them fit before the cell in its page */
#define NEAR_STREAK 16U /* small rounds in a row before the near mark is used; enough to pay for its extra sync */

#define NEAR_STOP "CLOGSTOP"
#define NEAR_STOP_SIZE 8U /* bytes; frames are aligned to this, so the marker never spans two sectors */

/* The near mark's state in the store that is being written. All zeros while the head does not point to a near cell. */
struct near {
	uint64_t named; /* the position of the near cell that the store's head points to; 0: none */
	uint64_t ready; /* the position of the most recently written near cell; 0: none */
	struct log_cell cell;
	unsigned streak;
};

/* The frames of one write and sync. They begin at the position in the durable mark. */
struct near_round {
	uint64_t end;   /* the position after the frames; 0 if the round has no frames */
	uint64_t limit; /* the store's space is already written up to here; 0: put the mark into the head */
};

/* Where the near cell lies for frames that end at `position`: at the end of the next page. */
uint64_t near_position(uint64_t position);
/* Writes a round's durable mark, before its frames; the next sync makes it durable. Returns 1 if the mark went into the
 * store's head (the cell `head`), 0 if into the near cell, or the disk's error. */
int near_write(struct near *near, struct log_disk *disk, int handle, struct log_cell *head, struct store_mark mark,
               struct near_round round);
/* Gives a store's latest durable mark: the one from its head, or a newer one from the near cell. Returns -EBADMSG if
 * the head points to a lost cell, or the disk's error; *latest is then the head's mark. */
int near_read(struct log_disk *disk, int handle, const struct store_mark *head, struct store_mark *latest);
/* Writes the stop marker at `position`, just after the last frame. */
int near_write_stop(struct log_disk *disk, int handle, uint64_t position);
/* Returns 1 if the stop marker is at `position`, 0 if not, or the disk's error. */
int near_has_stop(struct log_disk *disk, int handle, uint64_t position);
/* Whether bytes at a position, which end in the same sector, may be left of a near cell. */
bool near_may_be_cell(uint64_t position, const unsigned char *bytes, uint32_t size);

#endif
