/* The near mark: a copy of the durable mark just ahead of the frames, which spares small rounds the write of the head.
 *
 * A round that changes both the head and the end of a store is two requests to the disk. So during a run of small
 * rounds the mark goes into a cell at the end of the page after the frames' page, and the kernel writes both pages as
 * one. The head is written once for each page, and its flag `near` says that the cell for its position exists.
 *
 * While the head has that flag on the disk, that cell has a valid slot:
 * - The cell is written, and synced, one round before the head names it.
 * - No frame reaches it. A round that would reach it first clears the flag, with a sync of its own.
 * So a start finds either the same mark as if every round had written the head, or a head that names a missing cell. A
 * crash cannot cause the latter. It proves damage of unknown extent, which counts as a lost end (end.h).
 *
 * Unless the frames end at a *stop*. While the head has the flag, each round writes these bytes after its last frame,
 * and the next round's first frame overwrites them. So where the valid frames end at a stop, no later frame has been
 * synced, and the damage has taken only the cell. Zeros there would prove nothing, since damage can leave them too. */
#ifndef CLOG_LOG_SEGMENT_NEAR_H
#define CLOG_LOG_SEGMENT_NEAR_H

#include "log/segment/store.h"

#define NEAR_FRAME_VERSION 5U     /* programs that cannot read such frames do not know the flag either */
#define NEAR_ROUND_SIZE_MAX 1400U /* bytes: two such rounds fit before the cell in its page */
#define NEAR_STREAK 16U           /* small rounds in a row before it is used; their gain pays for the extra sync */

#define NEAR_STOP "CLOGSTOP"
#define NEAR_STOP_SIZE 8U /* bytes: as frames are aligned, it lies in one sector */

/* Of the store that is written. All zeros: the head has no flag. */
struct near {
	uint64_t named; /* position of the cell that the head names; 0: none */
	uint64_t ready; /* position of the latest cell that was made; 0: none */
	struct log_cell cell;
	unsigned streak;
};

/* A round of frames, which begins at its mark's position. */
struct near_round {
	uint64_t end;   /* position after its frames; 0 if it has none */
	uint64_t limit; /* the store has written space up to here; 0: use the head */
};

/* The position of the cell for frames that end here. */
uint64_t near_position(uint64_t position);
/* Writes a round's mark before its frames are written; it is durable after the next sync. Returns whether it went into
 * the head, whose cell is `head`, or the disk's error. */
int near_write(struct near *near, struct log_disk *disk, int handle, struct log_cell *head, struct store_mark mark,
               struct near_round round);
/* Gives the latest mark of a store whose head has that one. -EBADMSG if the head names a cell that is lost, or the
 * disk's error; *latest is then the head's. */
int near_read(struct log_disk *disk, int handle, const struct store_mark *head, struct store_mark *latest);
/* Writes a stop after the last frame. */
int near_write_stop(struct log_disk *disk, int handle, uint64_t position);
/* Returns whether there is one, or the disk's error. */
int near_has_stop(struct log_disk *disk, int handle, uint64_t position);

#endif
