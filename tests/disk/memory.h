/* memory: a disk in memory that can crash.
 *
 * It keeps what a real disk would have after a power cut beside what the programs see, and so knows at each moment
 * what is at stake:
 * - A file's bytes are durable from its sync. Until then each 512-byte sector that was written may be lost, kept or
 *   torn, whatever becomes of the others, and a file that grew may have any size up to the last sector kept.
 * - A name (made, renamed, removed) is durable from the sync of its folder. Until then each change may be undone alone.
 *   Syncing a file does not make its name durable.
 *
 * memory_disk_crash() picks one of these outcomes. To look at many, clone the disk first; to do so at every step of a
 * run, watch it. All calls are safe from any thread but for crash, clone and destroy against calls in progress.
 *
 * Running out of memory ends the process: this is for tests. */
#ifndef CLOG_TESTS_DISK_MEMORY_H
#define CLOG_TESTS_DISK_MEMORY_H

#include "log/log.h"

#define MEMORY_SECTOR_SIZE 512u
#define MEMORY_PAGE_SIZE 4096u
#define MEMORY_PATH_SIZE 256u /* bytes of the longest path, its NUL included */

struct memory_disk;

struct memory_disk *memory_disk_create(void);
void memory_disk_destroy(struct memory_disk *disk);
/* The calls of the disk. Valid as long as the disk. */
struct log_disk *memory_disk_door(struct memory_disk *disk);
/* A copy with all that is at stake, but without handles, locks and watcher. */
struct memory_disk *memory_disk_clone(const struct memory_disk *disk);

/* ---- Times and copies ---------------------------------------------------------------------------------------- */

/* From now on files have the times of this clock, and the disk has symbolic links. Without one, which a clone also is, files
 * differ only in when they were created. */
void memory_disk_set_clock(struct memory_disk *disk, uint64_t (*time_ns)(void *arg), void *arg);
/* Its files are copies from now on, as `cp -a` makes them, and not those that they were: each has another birth. */
void memory_disk_recreate_files(struct memory_disk *disk);
/* As `chown -R`: every file has changed, and none was written. */
void memory_disk_chown(struct memory_disk *disk);

/* Programs that put a copy back over a folder, keeping the times of writing. */
enum memory_copier {
	MEMORY_CP,           /* cp -a: writes over every file, and makes links anew */
	MEMORY_RSYNC,        /* rsync -a: replaces the files whose size or time differs */
	MEMORY_RSYNC_INPLACE /* writes over those */
};
/* Puts the files of an old clone back, durably. With `deletes` the others go. Nothing may be open. */
void memory_disk_put_back(struct memory_disk *disk, const struct memory_disk *old, enum memory_copier copier,
                          bool deletes);

/* ---- Crashing ------------------------------------------------------------------------------------------------ */

/* What becomes of a sector that was written and not synced. */
enum memory_fate {
	MEMORY_LOST, /* as it was at the last sync; zeros, if it counts for the size at all, when it was not there */
	MEMORY_KEPT, /* as written */
	MEMORY_TORN_HEAD, /* the first bytes as written, the others lost */
	MEMORY_TORN_TAIL, /* the last bytes as written, the others lost */
	MEMORY_ZEROED,    /* for a sector past the size at the last sync: there, and zeros. Else lost */
};

/* From now on a crash tears no sector of a file whose path ends with this: such a sector is kept. Borrowed. */
void memory_disk_keep_sectors_whole(struct memory_disk *disk, const char *ending);
/* How many sectors, and changes of names, are at stake. */
size_t memory_disk_sectors(const struct memory_disk *disk);
size_t memory_disk_changes(const struct memory_disk *disk);
/* Crashes: fates has one memory_fate for each sector, kept one bool for each change of names, oldest first; NULL means
 * that all are lost. Every handle is closed, every lock released. What is left is durable. */
void memory_disk_crash(struct memory_disk *disk, const unsigned char *fates, const bool *kept);
/* The program dies and the machine does not: every handle is closed, every lock released; the bytes and names are as
 * the program left them, and what was at stake still is. */
void memory_disk_kill(struct memory_disk *disk);
/* Makes durable all that is at stake; handles stay open. */
void memory_disk_settle(struct memory_disk *disk);
/* The write-back of a file fails, as a kernel's does: what was not synced is not on the disk, but is read back and counts as
 * if it were, so that the next sync has nothing to write. Only what is written again gets there. For
 * faulty_disk_lose_synced. */
void memory_disk_fail_sync(struct log_disk *door, int handle);
/* The kernel gives up memory: what is not waiting for a sync is read from the disk again. */
void memory_disk_evict(struct memory_disk *disk);
/* A number for what programs see, names and bytes: equal for equal disks. */
uint64_t memory_disk_hash(const struct memory_disk *disk);

/* ---- Watching and meddling ----------------------------------------------------------------------------------- */

enum memory_call {
	MEMORY_CREATE,
	MEMORY_WRITE,
	MEMORY_SYNC,
	MEMORY_RENAME,
	MEMORY_REMOVE,
	MEMORY_MAKE_FOLDER,
	MEMORY_SYNC_FOLDER,
};
const char *memory_call_name(enum memory_call call);

/* Called just before each call that changes the disk, with the path it is about. */
typedef void (*memory_watch_cb)(struct memory_disk *disk, enum memory_call call, const char *path, void *arg);
/* NULL to stop watching. */
void memory_disk_watch(struct memory_disk *disk, memory_watch_cb cb, void *arg);

/* Syncs of files and folders whose path ends with this are answered with 0 and not done: the disk of a program that
 * forgets them. "" means all, NULL none. Borrowed. */
void memory_disk_ignore_sync(struct memory_disk *disk, const char *ending);
/* From now on reads that may not wait find at most size bytes a read (0: -EAGAIN), and after so many reads nothing. */
void memory_disk_set_resident(struct memory_disk *disk, size_t size, unsigned reads);
/* Bytes in all files that have a name or are open. */
uint64_t memory_disk_used(const struct memory_disk *disk);
/* The files may take so many bytes: the disk's `space` tells what is left, and a write that needs more fails with -ENOSPC.
 * Lower it to let somebody else fill the disk, also below what is used. UINT64_MAX, as at first: no limit. */
void memory_disk_set_capacity(struct memory_disk *disk, uint64_t size);
/* A second limit of that kind, of which `space` knows nothing: a quota, or somebody who is quicker. */
void memory_disk_set_room(struct memory_disk *disk, uint64_t size);
/* Whether either limit is set. */
bool memory_disk_is_limited(const struct memory_disk *disk);
/* Handles that are open now; and the most that were at once. */
unsigned memory_disk_handles(const struct memory_disk *disk);
unsigned memory_disk_handles_most(const struct memory_disk *disk);

/* The bytes of a file as programs see them; NULL when there is none. Valid until the disk is next used. */
const unsigned char *memory_disk_bytes(const struct memory_disk *disk, const char *path, size_t *size);
/* Changes bytes of a file in place, durably, as a failing medium does. They must be within the file. */
void memory_disk_poke(struct memory_disk *disk, const char *path, size_t position, const void *data, size_t size);
/* The page of MEMORY_PAGE_SIZE bytes at a position of a file cannot be read any more: reads of it, and writes of a part of it,
 * fail with -EIO. A write of the whole page mends it, for good once that is synced; a crash before then leaves it unreadable.
 * False if there is no such page, or if it waits for a sync. memory_disk_bytes still shows its old bytes. */
bool memory_disk_spoil(struct memory_disk *disk, const char *path, size_t position);
/* All such pages can be read again, with their old bytes. */
void memory_disk_unspoil(struct memory_disk *disk);
/* Reads of files whose path contains the text fail with -EIO, and writes still work. "" means all, NULL none. Borrowed. */
void memory_disk_fail_reads(struct memory_disk *disk, const char *text);
/* Whether that page is such a page. */
bool memory_disk_spoiled(const struct memory_disk *disk, const char *path, size_t position);
/* Gives a file these bytes and this size, durably; makes it when it is not there. */
void memory_disk_put(struct memory_disk *disk, const char *path, const void *data, size_t size);

#endif
