/* Whether a log still has its end.
 *
 * Damage below the durable mark has a known extent. Past the mark, and after the last store, a loss would look like a
 * log that never got that far. So the mark also says what follows it (enum store_end):
 * - A store's mark says STORE_CONTINUED once the next store has its name, and before any frame there counts as durable.
 *   A truncation takes that back before it deletes the next store. So no crash leaves it in the last store; only a loss
 *   does, and however many files are lost, the last store that remains has it.
 * - A start that finds the frames ending at an unreadable page, or where the file was cut short, notes that in the mark
 *   before it overwrites the place.
 * - So does a start that finds the near mark lost, and no stop after the frames (near.h).
 * The note stays until log_accept_end.
 *
 * The mark also reveals an old copy that was put over the folder while newer stores stayed: the copy's last store lacks
 * STORE_CONTINUED. Its last entries may never have been committed, but the newer stores say that entries with those
 * numbers were. No chain of checksums crosses the gap, so only terms can prove that both belong to one log. */
#ifndef CLOG_LOG_SEGMENT_END_H
#define CLOG_LOG_SEGMENT_END_H

#include "log/state.h"

/* Sets or clears STORE_CONTINUED in the open store that follows base; durable after its next sync. Returns whether it
 * wrote, or the disk's error. */
int end_note_next(struct log_disk *disk, int handle, const struct log_tail *base, bool exists);
/* While a log is opened: sets it in all stores but the last, where a crash or an older version has left it out. A full
 * disk does without. If a copied folder has a stale store, sets log->stale_store instead, and keeps the evidence. */
int end_note_all(struct log *log, struct clog_error *err);
/* The last store was read up to the segment's end, and the near mark that its head names is lost: notes that in
 * `mark`, unless a stop proves that no frame is missing. Returns the disk's error. */
int end_lose_near(struct log_disk *disk, const struct log_segment *segment, struct store_mark *mark);
/* The last store was read up to the segment's end: updates mark->end. -EIO if the store does not read as it did before.
 * With `lost`, there was no mark to go by: -EBADMSG if a later frame shows that the log does not end there, and -EIO if
 * a page that could show it cannot be read. -ENOMEM, or the disk's error. */
int end_judge(const struct log *log, const struct log_segment *segment, struct store_mark *mark, bool lost);
/* The mark for a store whose first page has to be written anew. */
void end_mark(const struct log *log, const struct log_segment *segment, struct store_mark *mark);

/* states.c: the entry of the checkpoint, 0 without a whole one; and its path. Blocks. */
uint64_t states_checkpoint(struct log *log, char path[PATH_MAX]);

#endif
