/* Computes the size of the reserve, and refills it. */
#include "log/writing/job.h"

#include <errno.h>
#include <fcntl.h>

#define OVERFLOW_SHARE 8u             /* an overflow store is 1/OVERFLOW_SHARE of a segment */
#define OVERFLOW_SIZE_MIN (64u << 10) /* bytes of an overflow store at least, but never over half a segment */
#define OVERFLOWS_HELD 2u             /* overflow stores that a full reserve can pay for, above its floor */
#define OVERFLOWS_LEFT 5u      /* copies are refused once the reserve is smaller than this many overflow stores */
#define PACK_GROWTH_SHARE 256u /* packs exceed their stores' size by less than 1/PACK_GROWTH_SHARE */
#define FREE_SHARE 64u         /* 1/FREE_SHARE of a segment stays free, even while the reserve is not full */
static_assert(2 * LOG_STATE_SIZE_MAX <= LOG_SEGMENT_SIZE_DEFAULT / 2, "the floor has room for two states (space.h)");

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* ---- The owner's thread ---- */

bool reserve_kept(const struct log *log)
{
	return log->reserve_size > 0 && !log->bulk && !log->read_only && log->disk->space != NULL &&
	       log->disk->resize != NULL;
}

uint32_t reserve_overflow_size(uint32_t segment_size)
{
	const uint32_t share = segment_size / OVERFLOW_SHARE;
	return share >= OVERFLOW_SIZE_MIN ? share : (uint32_t)least(OVERFLOW_SIZE_MIN, segment_size / 2);
}

/* The reserve that a large log needs to archive a segment (the floor of space.h), given the total size of its stores.
 * The index and packs of a segment of tiny records take 1.5 times its size, and the index outlives the segment. */
static uint64_t highest_floor(const struct log *log, uint64_t stores_size)
{
	return 2 * (uint64_t)log->segment_size + reserve_overflow_size(log->segment_size) +
	       stores_size / PACK_GROWTH_SHARE;
}

void reserve_plan(const struct log *log, struct reserve_use *use)
{
	const struct log_segment *last = log_last_segment(log);
	const uint64_t segment = log->segment_size, overflow = reserve_overflow_size(log->segment_size);
	const uint64_t last_size = last == NULL ? 0 : last->position, there = last == NULL ? 0 : last->there;
	struct log_archive_stat archive;
	struct log_stat stat;
	log_archive_stat(log, &archive);
	log_stat(log, &stat);
	const uint64_t floor_size = highest_floor(log, stat.bytes);
	use->whole_size = floor_size + OVERFLOWS_HELD * overflow;
	use->floor_size = least(floor_size, 2 * stat.bytes);
	use->free_size = log->reserve_size;
	use->small = stat.bytes - last_size + archive.alive_bytes <= segment / 4;
	use->owed_size = !use->small ? 0 : (log->prepared ? 0 : segment) + segment - least(there, segment);
	use->copied = log->reserve.copied;
}

/* Whether a segment has claimed the overflow store, but has not renamed that file yet. */
static bool is_claimed(const struct log *log)
{
	for (size_t i = log->segment_count; i > 0 && !log->segments[i - 1]->created; i--)
		if (log->segments[i - 1]->overflow)
			return true;
	return false;
}

int reserve_begin(struct log *log, struct log_job **job)
{
	if (!log->reserve.due || !reserve_kept(log) || is_claimed(log))
		return 0;
	*job = job_create(log, JOB_RESERVE);
	if (*job == NULL)
		return -ENOMEM;
	log->reserve.due = false;
	reserve_plan(log, &(*job)->reserve);
	(*job)->reserve.overflow = !log->reserve.overflow;
	(*job)->reserve.drops_prepared = log->reserve.starved && log->prepared;
	log->prepared = log->prepared && !log->reserve.starved;
	/* The first overflow store ignores the floor: the disk may have filled before the log had a reserve. */
	if (!log_in_overflow(log))
		(*job)->reserve.floor_size = 0;
	return 0;
}

void reserve_end(struct log *log, const struct log_job *job)
{
	log->chore = NULL;
	log->reserve.overflow = log->reserve.overflow || job->reserve.overflow;
}

void reserve_learn(struct log *log, const struct reserve_use *use)
{
	if (use->measured)
		log->reserve.size = use->size;
	if (!use->watched)
		return;
	log->reserve.starved = use->starved;
	log->no_space = log->no_space || use->starved;
	log->reserve.due = log->reserve.due || (use->starved && log->prepared);
}

int log_room_for_records(const struct log *log, uint32_t size)
{
	const int rc = log_room(log, size);
	return rc == 0 && log->reserve.starved ? -ENOSPC : rc;
}

bool log_overflow_spent(const struct log *log)
{
	return reserve_kept(log) && log->no_space && !log->prepared && !log->reserve.overflow && !log->reserve.due &&
	       (log->chore == NULL || log->chore->kind != JOB_RESERVE);
}

enum log_headroom log_headroom(const struct log *log)
{
	const uint64_t overflow = reserve_overflow_size(log->segment_size);
	struct log_stat stat;
	if (log_room_for_records(log, LOG_SEGMENT_SIZE_MAX) == 0)
		return LOG_HEADROOM_COPIES;
	if (!log->reserve.overflow || log->waits.code != 0)
		return LOG_HEADROOM_NONE;
	log_stat(log, &stat);
	const uint64_t left_size = OVERFLOWS_LEFT * overflow + stat.bytes / PACK_GROWTH_SHARE;
	if (log->reserve.size < left_size)
		return LOG_HEADROOM_COMMANDS;
	/* The second condition is for small segments, where the floor alone would save no space for moves. */
	const bool ample = log->reserve.size >= highest_floor(log, stat.bytes) &&
	                   log->reserve.size >= left_size + overflow;
	return ample ? LOG_HEADROOM_COPIES : LOG_HEADROOM_MOVES;
}

/* ---- Any thread ---- */

/* The size of the file at `path`; 0 if it is missing. */
static uint64_t size_at(struct log_disk *disk, const char *path)
{
	uint64_t size = 0;
	const int handle = disk->open(disk, path, O_RDONLY);
	if (handle < 0)
		return 0;
	const int rc = disk->size(disk, handle, &size);
	disk->close(disk, handle);
	return rc == 0 ? size : 0;
}

static uint64_t size_of(const struct reserve_use *use, const char *name)
{
	char path[PATH_MAX];
	log_file_path(path, use->folder, name);
	return size_at(use->disk, path);
}

static uint64_t free_size(const struct reserve_use *use)
{
	uint64_t size;
	return use->disk->space(use->disk, use->folder, &size) == 0 ? size : 0;
}

/* The reserve's full size, capped by the process's limit on file sizes. */
static uint64_t wanted_size(const struct reserve_use *use)
{
	uint64_t largest;
	const bool limited = use->disk->largest != NULL && use->disk->largest(use->disk, &largest) == 0;
	return limited ? least(use->whole_size, largest) : use->whole_size;
}

/* Grows the reserve, but leaves left_size bytes free. It grows in steps, because `space` ignores quotas. */
static void fill(struct reserve_use *use, uint64_t left_size)
{
	struct log_disk *disk = use->disk;
	char path[PATH_MAX];
	uint64_t size;
	log_file_path(path, use->folder, LOG_RESERVE);
	const int handle = disk->open(disk, path, O_RDWR | O_CREAT);
	if (handle < 0)
		return;
	if (disk->size(disk, handle, &size) == 0) {
		const uint64_t space = free_size(use), step = reserve_overflow_size(use->segment_size);
		const uint64_t goal = least(wanted_size(use), size + space - least(space, left_size));
		/* Resize at least once, to allocate the blocks: the file may be a sparse copy. */
		do
			size = least(goal, size + step);
		while (disk->resize(disk, handle, size) == 0 && size < goal);
		use->measured = disk->size(disk, handle, &use->size) == 0;
	}
	disk->close(disk, handle);
}

/* Grows the reserve, but leaves the space that is promised to other programs, or that a small log still needs. */
static void fill_spare(struct reserve_use *use)
{
	fill(use, use->free_size + use->owed_size);
}

void reserve_restore(struct reserve_use *use)
{
	if (use->kept && use->small)
		fill_spare(use);
	else if (use->kept)
		fill(use, use->segment_size / FREE_SHARE);
}

void reserve_watch(struct reserve_use *use)
{
	use->starved = use->watched && free_size(use) < use->segment_size / 2;
}

/* Whether the reserve would be full after growing by `more` bytes. It may fall short by an index or two, so that
 * segments are still reused on a disk that another program keeps full. */
static bool is_whole(const struct reserve_use *use, uint64_t more)
{
	return size_of(use, LOG_RESERVE) + more + reserve_overflow_size(use->segment_size) >= wanted_size(use);
}

static bool make_overflow(struct reserve_use *use)
{
	const uint64_t size = reserve_overflow_size(use->segment_size), had = size_of(use, LOG_OVERFLOW);
	const uint64_t held = size_of(use, LOG_RESERVE) + had, needed = use->floor_size + size;
	char path[PATH_MAX];
	if (had < size && held + free_size(use) < needed)
		return false;
	/* Use the reserve only if it alone stays above the floor: under a quota, the free space may be unusable. */
	struct log_disk *disk = held >= needed ? reserve_disk(use) : use->disk;
	log_file_path(path, use->folder, LOG_OVERFLOW);
	const int handle = disk->open(disk, path, O_RDWR | O_CREAT);
	if (handle < 0)
		return false;
	const int rc = disk->resize(disk, handle, size);
	disk->close(disk, handle);
	return rc == 0;
}

int reserve_run(struct log_job *job)
{
	struct reserve_use *use = &job->reserve;
	char path[PATH_MAX];
	log_file_path(path, use->folder, LOG_PREPARED);
	if (use->drops_prepared && use->disk->remove(use->disk, path) == 0)
		use->disk->sync_folder(use->disk, use->folder);
	use->overflow = use->overflow && make_overflow(use);
	fill_spare(use);
	return 0;
}

/* Whether `space` free bytes allow another segment. A small log may spend its reserve on its second segment, because
 * with only one it could never delete any. */
static bool has_room_for_segment(const struct reserve_use *use, uint64_t space)
{
	const uint64_t needed = use->segment_size + use->free_size;
	if (!use->kept)
		return space >= needed;
	return use->small ? space + size_of(use, LOG_RESERVE) >= needed
	                  : space >= needed && is_whole(use, space - needed);
}

int reserve_allows_segment(struct reserve_use *use)
{
	uint64_t space;
	if (use->disk->space == NULL)
		return 0;
	if (use->kept)
		fill_spare(use);
	const int rc = use->disk->space(use->disk, use->folder, &space);
	return rc != 0 || has_room_for_segment(use, space) ? rc : -ENOSPC;
}

bool reserve_allows_reuse(struct reserve_use *use, const char *path)
{
	if (!use->kept)
		return true;
	if (size_at(use->disk, path) < use->segment_size)
		return false;
	if (use->small)
		return true;
	fill_spare(use);
	/* New packs may have used space that must stay free; deleting the store then returns it. */
	return is_whole(use, 0) && (!use->copied || free_size(use) >= use->free_size);
}

void reserve_open(struct log *log)
{
	struct reserve_use use;
	log->reserve.due = true;
	if (!reserve_kept(log))
		return;
	reserve_init(log, &use);
	reserve_plan(log, &use);
	/* Allocate an existing overflow file again, because it may be a sparse copy. */
	log->reserve.overflow = size_of(&use, LOG_OVERFLOW) >= reserve_overflow_size(log->segment_size) &&
	                        make_overflow(&use);
	/* Check for a full disk now, or records could enter an overflow store before the first chore notices. */
	log->no_space = !log->prepared && log_in_overflow(log) && reserve_allows_segment(&use) == -ENOSPC;
	reserve_watch(&use);
	reserve_learn(log, &use);
}
