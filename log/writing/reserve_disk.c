/* Wraps the log's disk for jobs that may use the reserve: a call that finds the disk full shrinks the reserve, and is
 * retried. Only calls that are safe to repeat are retried, so a sync never is. */
#include "log/state.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/vfs.h>

#define DRAWS_MAX 4u             /* retries of one call; if these fail, another program is taking the freed space */
#define SLACK_SHARE 256u         /* each draw adds 1/SLACK_SHARE of a segment or more, for the filesystem's metadata */
#define COW_DRAW_SIZE (1u << 20) /* bytes freed at a time: Btrfs frees an extent only when all of it is cut off */

static struct log_disk *inner(struct log_disk *disk)
{
	return ((struct reserve_use *)disk)->disk;
}

static bool is_full(int rc)
{
	return rc == -ENOSPC || rc == -EDQUOT;
}

/* Frees `size` bytes by truncating the reserve file at `path`. Returns false if the file is empty, or on an error. */
static bool shrink(struct log_disk *disk, const char *path, uint64_t size)
{
	uint64_t held;
	const int handle = disk->open(disk, path, O_RDWR);
	if (handle < 0)
		return false;
	/* A journaling filesystem reuses freed blocks only after a sync. */
	const bool shrunk = disk->size(disk, handle, &held) == 0 && held > 0 &&
	                    disk->resize(disk, handle, held > size ? held - size : 0) == 0 &&
	                    disk->sync(disk, handle) == 0;
	disk->close(disk, handle);
	return shrunk;
}

/* ---- A filesystem that copies on write ---- */

static int cow_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	struct log_disk *posix = log_disk_posix();
	uint64_t file_size;
	int rc;
	do
		rc = posix->write(posix, handle, data, size, position);
	while (is_full(rc) && posix->size(posix, handle, &file_size) == 0 && position + size <= file_size &&
	       shrink(posix, ((struct log_cow_disk *)disk)->reserve_path, COW_DRAW_SIZE));
	return rc;
}

struct log_disk *log_disk_for(const char *folder, struct log_cow_disk *cow)
{
	char copy[PATH_MAX];
	struct statfs system = {0};
	if (snprintf(cow->reserve_path, PATH_MAX, "%s/" LOG_RESERVE, folder) >= PATH_MAX)
		return log_disk_posix();
	snprintf(copy, sizeof copy, "%s", folder);
	/* The folder, and the data folder above it, may not exist yet, so try their parents too. */
	char *path = copy;
	for (unsigned i = 0; i < 3 && statfs(path, &system) != 0; i++)
		path = dirname(path);
	cow->calls = *log_disk_posix();
	cow->calls.write = cow_write;
	return (uint32_t)system.f_type == BTRFS_SUPER_MAGIC ? &cow->calls : log_disk_posix();
}

/* ---- Jobs ---- */

/* If `rc` says that the disk is full, frees `size` bytes and some slack from the reserve, and counts that in *draws.
 * Returns whether to retry the call. */
static bool draw(struct log_disk *drawing, int rc, uint64_t size, unsigned *draws)
{
	struct reserve_use *use = (struct reserve_use *)drawing;
	char path[PATH_MAX];
	if (!is_full(rc) || *draws == DRAWS_MAX)
		return false;
	size += (uint64_t)(use->segment_size / SLACK_SHARE) << (*draws)++;
	log_file_path(path, use->folder, LOG_RESERVE);
	const bool drawn = shrink(use->disk, path, size);
	use->drawn = use->drawn || drawn;
	return drawn;
}

static int drawing_open(struct log_disk *disk, const char *path, int flags)
{
	unsigned draws = 0;
	int rc;
	do
		rc = inner(disk)->open(inner(disk), path, flags);
	while (draw(disk, rc, 0, &draws));
	return rc;
}

/* After a failed call, how many bytes the file still lacks to reach `end`. The call may have added some. */
static uint64_t lacking(struct log_disk *disk, int handle, int rc, uint64_t end)
{
	uint64_t size;
	return rc != 0 && inner(disk)->size(inner(disk), handle, &size) == 0 && size < end ? end - size : 0;
}

static int drawing_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	unsigned draws = 0;
	int rc;
	do
		rc = inner(disk)->write(inner(disk), handle, data, size, position);
	while (draw(disk, rc, lacking(disk, handle, rc, position + size), &draws));
	return rc;
}

static int drawing_resize(struct log_disk *disk, int handle, uint64_t size)
{
	unsigned draws = 0;
	int rc;
	do
		rc = inner(disk)->resize(inner(disk), handle, size);
	while (draw(disk, rc, lacking(disk, handle, rc, size), &draws));
	return rc;
}

static int drawing_rename(struct log_disk *disk, const char *from, const char *to)
{
	unsigned draws = 0;
	int rc;
	do
		rc = inner(disk)->rename(inner(disk), from, to);
	while (draw(disk, rc, 0, &draws));
	return rc;
}

static void pass_close(struct log_disk *disk, int handle)
{
	inner(disk)->close(inner(disk), handle);
}

static ssize_t pass_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	return inner(disk)->read(inner(disk), handle, data, size, position, wait);
}

static int pass_sync(struct log_disk *disk, int handle)
{
	return inner(disk)->sync(inner(disk), handle);
}

static int pass_size(struct log_disk *disk, int handle, uint64_t *size)
{
	return inner(disk)->size(inner(disk), handle, size);
}

static int pass_remove(struct log_disk *disk, const char *path)
{
	return inner(disk)->remove(inner(disk), path);
}

static int pass_sync_folder(struct log_disk *disk, const char *path)
{
	return inner(disk)->sync_folder(inner(disk), path);
}

static void pass_isolate(struct log_disk *disk, int handle, size_t size, uint64_t position)
{
	inner(disk)->isolate(inner(disk), handle, size, position);
}

static void pass_pause(struct log_disk *disk, unsigned ms)
{
	inner(disk)->pause(inner(disk), ms);
}

void reserve_init(const struct log *log, struct reserve_use *use)
{
	*use = (struct reserve_use){.drawing = {.open = drawing_open,
	                                        .close = pass_close,
	                                        .read = pass_read,
	                                        .write = drawing_write,
	                                        .sync = pass_sync,
	                                        .size = pass_size,
	                                        .rename = drawing_rename,
	                                        .remove = pass_remove,
	                                        .sync_folder = pass_sync_folder,
	                                        .resize = drawing_resize,
	                                        .isolate = log->disk->isolate != NULL ? pass_isolate : NULL,
	                                        .pause = log->disk->pause != NULL ? pass_pause : NULL},
	                            .disk = log->disk,
	                            .folder = log->path,
	                            .segment_size = log->segment_size,
	                            .kept = reserve_kept(log),
	                            .watched = reserve_kept(log) && log->disk->write == cow_write};
}

struct log_disk *reserve_disk(struct reserve_use *use)
{
	return use->kept ? &use->drawing : use->disk;
}
