/* Full disks. This header continues the library's manual in log.h and views.h.
 *
 * Freeing space takes space: for the entry that orders the trim, the index of the segment to delete, and packs for its
 * live records. A log with a reserve_size, on a disk with `space` and `resize`, therefore keeps a *reserve*, in two
 * files that no other program can take:
 *
 *   overflow   an eighth of a segment. It becomes the next store when a command finds no room, and takes no new
 *              records but copies (5).
 *   reserve    working space. A job that finds the disk full shrinks this file by the missing bytes and retries.
 *              A job that deletes a file gives the space back to it first.
 *
 * Why the log cannot get stuck, if its user archives the first segment whenever log_overflow_spent says so:
 *
 * 1. New records never use the reserve: a segment is prepared, or a trimmed one reused, only while the reserve is
 *    whole.
 * 2. Commands never use the part of it that moving segments needs: a further overflow store is made only above that
 *    floor.
 * 3. So the first segment can always be sealed and archived. Deleting it returns the space that this took, because
 *    packs and index together are smaller than the store and index that they replace. (Packs of large records can be
 *    0.15% larger, so the reserve grows by 1/256 of the stores.) The same holds for merging packs.
 * 4. Packs hold no commands. So once the segments before an overflow store have gone, it goes too, and all that
 *    commands took is back. By 3 this point is always reached, and the next command fits.
 * 5. A user may have to copy a record before it can let the original go. Such copies may use the overflow stores, which
 *    by 2 leaves 3 true. Their space need not come back, so they must leave enough for 4. There only the last overflow
 *    store is left, and the floor, which is at most twice the stores, has fallen to two of them. The next store
 *    therefore fits if the reserve holds three. Copies go on only while it holds five (log_headroom), and then take at
 *    most one. A record that lets others go, such as the removal of a key, counts as a copy.
 *
 * Each index also holds the user's state, even that of an overflow store. A segment's packs and the rest of its index
 * take at most one and a half segments of the floor's two. The other half is for two states: in the index of the last
 * segment, and in that of the first overflow store. So the argument needs a state of at most a quarter of a segment,
 * which LOG_STATE_SIZE_MAX is of the default size. The last deleted segment's index stays, and the one before it goes,
 * so by 4 only the state's growth since then is not back. On a full disk the log skips the spare copies of the state.
 *
 * A user that never archives has no step 4 while it keeps old records; cluster/retention/retention.h has the rules for
 * it.
 *
 * A disk that is too small for two segments and the reserve gets the two segments, and as much of the reserve as is
 * left. The reserve's space is free for a moment before a job uses it. A program that takes it in that moment, again
 * and again, can empty the reserve; then only the overflow store, and deleting segments without live records, still
 * work. On ZFS the reserve has no effect, and the log relies on the reserve_size bytes that it leaves free.
 *
 * Btrfs copies on write: it needs new space even to overwrite a cell, or the zeros of a store. There a log needs two
 * more rules:
 *
 * - A write within a file's size that finds no room shrinks the reserve until it fits (struct log_cow_disk). Btrfs
 *   refuses such a write before it has changed the rest of it, and never at the sync, so it may be repeated.
 * - With less than half a segment free the log is *starved*. It refuses records although its last store has room, which
 *   keeps 1 true. It also deletes the prepared segment, whose space pays for the commands in the rest of that store,
 *   which keeps 2 true.
 *
 * Only the reserve protects such a log, so it fails if the reserve is emptied, or if a snapshot holds on to its
 * blocks. */
#ifndef CLOG_LOG_SPACE_H
#define CLOG_LOG_SPACE_H

#include "log/log.h"

#include <limits.h>

struct log_cow_disk {
	struct log_disk calls; /* must come first: the calls cast their disk back to this struct */
	char reserve_path[PATH_MAX];
};
/* Chooses the disk for a log in `folder`, which need not exist yet, and for cells on the same filesystem. Returns
 * log_disk_posix(), or on Btrfs a disk in *cow, which must then outlive its users. Blocks. */
struct log_disk *log_disk_for(const char *folder, struct log_cow_disk *cow);

/* As log_room, but also -ENOSPC while the log is starved: on Btrfs, with less than half a segment free. */
int log_room_for_records(const struct log *log, uint32_t size);
/* As log_room, for frames that may use the overflow store: commands, and records that can no longer be refused. In a
 * log with a reserve the caller must make this check, since log_append returns -ENOSPC only if log_waits does. */
int log_room_with_overflow(const struct log *log, uint32_t size);
/* Whether the disk is full, the overflow store is in use, and no new one can be made until segments are deleted. */
bool log_overflow_spent(const struct log *log);

/* Which writes a full disk still allows. Each value includes those before it. Members exchange these numbers. */
enum log_headroom {
	LOG_HEADROOM_NONE,     /* no overflow store is ready: commands can use only the rest of the last store */
	LOG_HEADROOM_COMMANDS, /* an overflow store is ready for commands */
	LOG_HEADROOM_MOVES,    /* also copies of records whose originals will be deleted, which returns the space */
	LOG_HEADROOM_COPIES,   /* any copy: the reserve is above its highest floor, so most of it remains for moves */
};
/* Returns which writes the log can accept. The answer stays true for up to one overflow store's worth of entries. */
enum log_headroom log_headroom(const struct log *log);

#endif
