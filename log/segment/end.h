/* Detects that a log has lost entries at its end.
 *
 * Damage below the durable mark has a known extent. Past the mark, and after the last store, a loss would look like a
 * log that never got that far. So the mark also says what follows it (enum store_end):
 * - A store's mark says STORE_CONTINUED once the next store has its name, and before any frame there counts as durable.
 *   A truncation clears that before it deletes the next store. So no crash leaves it in the last store; only a loss
 *   does, and however many files are lost, the last store that remains has it.
 * - A start that finds the frames ending at an unreadable page, or where the file was cut short, records that in the
 *   mark before it overwrites those bytes.
 * - So does a start that finds the near mark lost, and no stop marker after the frames (near.h), or that can prove
 *   damage in the last write (tear.h).
 * The mark keeps this record until log_accept_end, which clogd calls once its probation is durable.
 * A checkpoint (log/scrub.h) that lies past the last entry also reveals a lost end.
 *
 * The mark also reveals an old copy that was put over the folder while newer stores stayed: the copy's last store lacks
 * STORE_CONTINUED. Its last entries may never have been committed, but the newer stores say that entries with those
 * numbers were. No chain of checksums crosses the gap, so only terms can prove that both belong to one log. */
#ifndef CLOG_LOG_SEGMENT_END_H
#define CLOG_LOG_SEGMENT_END_H

#include "log/state.h"

/* Sets or clears STORE_CONTINUED ("a next store exists") in the mark of the open store that begins after `base`. The
 * change is durable after the store's next sync. Returns 1 if it wrote, 0 if not, or the disk's error. */
int end_note_next(struct log_disk *disk, int handle, const struct log_tail *base, bool exists);
/* Part of log_open: sets STORE_CONTINUED in every store but the last, where a crash or an older version left it out,
 * unless the disk is full. If a copied folder has a stale store, it only sets log->stale_store, to keep the
 * evidence. */
int end_note_all(struct log *log, struct clog_error *err);
/* Call this after reading the last store's frames, if the near mark that its head points to is lost. Records a possible
 * loss of frames in `mark`, unless a stop marker (near.h) proves that none is missing. Returns the disk's error. */
int end_lose_near(struct log_disk *disk, const struct log_segment *segment, struct store_mark *mark);
/* Call this after reading the last store's frames. Finds out why they end, and updates the head's mark->end.
 * `latest` is that or the near mark. -EIO if the store now reads differently. `lost` says that the durable mark was
 * lost: then -EBADMSG if a later frame shows that the log went on, and -EIO if a page that could show it is unreadable.
 * Also -ENOMEM, or the disk's error. */
int end_judge(struct log *log, struct log_segment *segment, struct store_mark *mark, const struct store_mark *latest,
              bool lost);
/* Gives the durable mark to write when a store's first page has to be rewritten. */
void end_mark(const struct log *log, const struct log_segment *segment, struct store_mark *mark);

/* In states.c. Returns the checkpoint's entry, or 0 if it is missing or damaged, and gives its path. Blocks. */
uint64_t states_checkpoint(struct log *log, char path[PATH_MAX]);

#endif
