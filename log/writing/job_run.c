/* Jobs on whatever thread runs them: files only. */
#include "log/writing/job.h"

#include "log/pages.h"
#include "log/segment/end.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define GROW_SIZE (1u << 20) /* bytes that a store gets at a time if it was not prepared, or prepared without zeros */

int job_fail(struct log_job *job, const char *path, const char *what, int rc)
{
	return clog_error_set(&job->error, rc, "%s: %s failed: %s", path, what, strerror(-rc));
}

/* Gives a file its space on the disk up to an end. Zeros make each later sync cheaper, because it changes nothing but data. They
 * also double what is written, so large rounds do without: *bare says whether the space is only allocated. */
static int extend(const struct log_job *job, struct log_disk *disk, int handle, uint64_t from, uint64_t to, bool *bare)
{
	const int rc = job->large && disk->resize != NULL ? disk->resize(disk, handle, to) : -EOPNOTSUPP;
	*bare = rc != -EOPNOTSUPP;
	return *bare ? rc : store_write_zeros(disk, handle, from, to);
}

/* Grows a store that is to hold frames up to an end, to a size or the next step above it. */
static int grow(const struct log_job *job, struct log_disk *disk, struct job_step *step, uint64_t end, uint64_t least)
{
	uint64_t wanted = (least + GROW_SIZE - 1) / GROW_SIZE * GROW_SIZE;
	if (wanted > job->segment_size)
		wanted = end > job->segment_size ? end : job->segment_size;
	if (step->there >= wanted)
		return 0;
	/* The frames of a new store are about to be written, and synced, with the rest. */
	const uint64_t from = step->create && step->there < end ? end : step->there;
	bool bare;
	int rc = extend(job, disk, step->handle, from, wanted, &bare);
	if (bare && step->bare == 0)
		step->bare = from;
	if (rc == 0 && !step->create)
		rc = disk->sync(disk, step->handle);
	if (rc != 0)
		return rc;
	/* The new size is durable, and the mark has to know it before frames rely on it (end.h). */
	step->there = step->mark.size = wanted;
	return 0;
}

/* Small rounds have reached space that was allocated for large ones: writes zeros ahead of them, under this round's sync. */
static int zero_ahead(struct log_job *job, struct job_step *step, uint64_t end)
{
	if (job->large || step->bare == 0 || end <= step->bare)
		return 0;
	const uint64_t wanted = (end / GROW_SIZE + 1) * GROW_SIZE, to = wanted < step->there ? wanted : step->there;
	step->bare = to < step->there ? to : 0;
	return store_write_zeros(reserve_disk(&job->reserve), step->handle, end, to);
}

/* Sees to it that the disk has room for all of a store up to an end, and some more, before anything counts on it: a write
 * into the store then finds its place. */
static int allocate(struct log_job *job, struct job_step *step, uint64_t end)
{
	/* Each time as much again: a log that is never prepared does not pay for it with every round. */
	const uint64_t least = end > 2 * step->there ? end : 2 * step->there;
	int rc = job->disk->size(job->disk, step->handle, &step->there);
	if (rc == 0)
		rc = grow(job, job->disk, step, end, least);
	/* These frames cannot be refused any more, and every command waits behind them. */
	if (log_lacks(rc) && job->reserve.kept)
		rc = grow(job, reserve_disk(&job->reserve), step, end, end);
	return rc;
}

static int make_room(struct log_job *job, struct job_step *step, uint64_t end, const char *path)
{
	int rc = end <= step->there || job->bulk ? 0 : allocate(job, step, end);
	if (rc == 0)
		rc = zero_ahead(job, step, end);
	return rc == 0 ? 0 : job_fail(job, path, "allocating disk space", rc);
}

/* Opens the file that a new store is made from: the prepared one, or an empty one, under a name that is not yet the
 * store's. */
static int open_source(struct log_job *job, struct job_step *step, char source[PATH_MAX])
{
	struct log_disk *disk = reserve_disk(&job->reserve);
	if (step->prepared || step->overflow)
		log_file_path(source, job->folder, step->prepared ? LOG_PREPARED : LOG_OVERFLOW);
	else
		segment_path(source, job->folder, step->base.entry + 1, LOG_SUFFIX_STORE LOG_SUFFIX_NEW);
	step->handle = disk->open(disk, source, step->prepared ? O_RDWR : O_RDWR | O_CREAT);
	if (step->handle < 0)
		return job_fail(job, source, "open", step->handle);
	unsigned char page[STORE_FRAMES];
	int rc = store_read_blank(disk, step->handle, &step->mark.history.blank);
	if (rc != 0)
		return job_fail(job, source, "read", rc);
	store_encode_page(page, &step->base, &step->cell);
	rc = disk->write(disk, step->handle, page, sizeof page, 0);
	return rc == 0 ? 0 : job_fail(job, source, "write", rc);
}

static int write_mark(struct log_disk *disk, struct job_step *step, uint64_t end)
{
	const uint64_t written = step->bare != 0 ? step->bare : step->there;
	const struct near_round round = {.end = end, .limit = step->may_be_near ? written : 0};
	const int rc = near_write(&step->near, disk, step->handle, &step->cell, step->mark, round);
	step->marks = rc > 0;
	return rc < 0 ? rc : 0;
}

static int write_frames(struct log_job *job, struct job_step *step, const struct job_piece *pieces, uint64_t end,
                        const char *path)
{
	/* Into a store that has its name, a failed write is final. */
	struct log_disk *disk = step->create ? reserve_disk(&job->reserve) : job->disk;
	int rc = step->marks ? write_mark(disk, step, end) : 0;
	/* The first page may hold acknowledged records. */
	pages_set_patience(LOG_PATIENCE_MS);
	/* The new stop is there before the old one goes, in case the process is killed. */
	if (rc == 0 && step->piece_count > 0 && step->near.named != 0)
		rc = near_write_stop(disk, step->handle, end);
	for (size_t i = 0; rc == 0 && i < step->piece_count; i++)
		rc = pages_write(disk, step->handle, pieces[i].bytes, pieces[i].size, pieces[i].position);
	pages_set_patience(0);
	/* Only now is it known how large a new store is. Its frames are durable before it has its name, so both slots
	 * of its mark may cover them. */
	const struct store_mark whole = {
		.tail = step->mark.intent, .position = end, .size = step->there, .history = step->mark.history};
	for (int i = 0; rc == 0 && step->create && i < 2; i++)
		rc = store_write_mark(disk, step->handle, &step->cell, &whole);
	if (rc != 0)
		return job_fail(job, path, "write", rc);
	rc = disk->sync(disk, step->handle);
	return rc == 0 ? 0 : job_fail(job, path, "fdatasync", rc);
}

/* A new store could not be made: nothing counts on it yet. */
static void drop_source(struct log_job *job, struct job_step *step, const char *source)
{
	if (step->handle >= 0)
		job->disk->close(job->disk, step->handle);
	step->handle = -1;
	if (!step->prepared && !step->overflow)
		job->disk->remove(job->disk, source);
}

/* Notes a store that has just got its name in the one before it (end.h). Without room for that, it loses the name again. */
static int note_store(struct log_job *job, struct job_step *step, const char *path, const char *source)
{
	struct log_disk *disk = reserve_disk(&job->reserve);
	const struct log_tail *base = &step->segment->before;
	char before[PATH_MAX];
	segment_path(before, job->folder, base->entry + 1, LOG_SUFFIX_STORE);
	const int handle = disk->open(disk, before, O_RDWR);
	/* Somebody has deleted it: the scrub finds that. */
	if (handle == -ENOENT)
		return 0;
	int rc = handle < 0 ? handle : end_note_next(disk, handle, base, true);
	job->waits = log_lacks(rc) && disk->rename(disk, path, source) == 0 &&
	             disk->sync_folder(disk, job->folder) == 0;
	if (rc > 0)
		rc = disk->sync(disk, handle);
	if (handle >= 0)
		disk->close(disk, handle);
	return rc == 0 ? 0 : job_fail(job, before, "linking this segment to the next one", rc);
}

/* Only now, when it holds what it must, does the store get its name. */
static int name_store(struct log_job *job, struct job_step *step, const char *path, const char *source)
{
	struct log_disk *disk = reserve_disk(&job->reserve);
	int rc = disk->rename(disk, source, path);
	job->waits = log_lacks(rc);
	if (rc != 0)
		return job_fail(job, path, "rename", rc);
	rc = disk->sync_folder(disk, job->folder);
	if (rc != 0)
		return job_fail(job, job->folder, "syncing the folder", rc);
	return step->segment->follows ? note_store(job, step, path, source) : 0;
}

static int write_step(struct log_job *job, struct job_step *step, const struct job_piece *pieces)
{
	char path[PATH_MAX], source[PATH_MAX];
	const struct job_piece *last = step->piece_count > 0 ? &pieces[step->piece_count - 1] : NULL;
	uint64_t end = last != NULL ? (uint64_t)last->position + last->size : 0;
	segment_path(path, job->folder, step->base.entry + 1, LOG_SUFFIX_STORE);
	int rc = step->create ? open_source(job, step, source) : 0;
	if (rc == 0)
		rc = make_room(job, step, end, path);
	job->waits = log_lacks(rc);
	if (rc == 0) {
		rc = write_frames(job, step, pieces, end, path);
		job->waits = step->create && log_lacks(rc);
	}
	if (rc == 0 && step->create)
		rc = name_store(job, step, path, source);
	if (job->waits && step->create)
		drop_source(job, step, source);
	return rc;
}

/* The steps go in order, each synced before the next: a store is complete on disk before the one after it appears. */
int job_run_write(struct log_job *job)
{
	size_t piece = 0;
	for (size_t i = 0; i < job->step_count; i++) {
		struct job_step *step = &job->steps[i];
		int rc = write_step(job, step, step->piece_count > 0 ? &job->pieces[piece] : NULL);
		if (rc != 0)
			return rc;
		piece += step->piece_count;
		job->steps_done++;
	}
	return 0;
}

static int fill(struct log_job *job, int handle, const char *path)
{
	int rc = extend(job, job->disk, handle, 0, job->segment_size, &job->bare);
	if (rc != 0)
		return job_fail(job, path, "write", rc);
	rc = job->disk->sync(job->disk, handle);
	return rc == 0 ? 0 : job_fail(job, path, "fdatasync", rc);
}

/* Makes the file LOG_BASE of a log that begins at the beginning. A trim then writes over it, which needs no room. */
static int make_base(struct log_job *job)
{
	static const unsigned char beginning[LOG_BASE_SIZE];
	char path[PATH_MAX];
	if (job->cell.generation > 0)
		return 0;
	log_file_path(path, job->folder, LOG_BASE);
	return log_cell_save(job->disk, job->folder, path, &job->cell, beginning, sizeof beginning, &job->error);
}

int job_run_prepare(struct log_job *job)
{
	if (job->reserve.small)
		job->disk = reserve_disk(&job->reserve);
	struct log_disk *disk = job->disk;
	char path[PATH_MAX], fresh[PATH_MAX];
	log_file_path(path, job->folder, LOG_PREPARED);
	log_file_path(fresh, job->folder, LOG_PREPARED LOG_SUFFIX_NEW);
	int rc = reserve_allows_segment(&job->reserve);
	if (rc != 0)
		return job_fail(job, path, "preparing the next segment", rc);
	rc = make_base(job);
	if (rc != 0)
		return rc;
	int handle = disk->open(disk, fresh, O_RDWR | O_CREAT);
	if (handle < 0)
		return job_fail(job, fresh, "open", handle);
	rc = fill(job, handle, fresh);
	disk->close(disk, handle);
	if (rc != 0) {
		/* A half filled disk must not stay full of zeros that nobody wanted. */
		disk->remove(disk, fresh);
		return rc;
	}
	rc = disk->rename(disk, fresh, path);
	if (rc != 0)
		return job_fail(job, path, "rename", rc);
	rc = disk->sync_folder(disk, job->folder);
	return rc == 0 ? 0 : job_fail(job, job->folder, "syncing the folder", rc);
}

int job_run_seal(struct log_job *job)
{
	char path[PATH_MAX];
	segment_path(path, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_INDEX);
	int rc = index_save(job->segment->index, &job->footer, job->disk, job->folder, path);
	if (rc == 0)
		return 0;
	job_fail(job, path, "writing the index", rc);
	/* Half an index must not take the room that is left. */
	segment_path(path, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_INDEX LOG_SUFFIX_NEW);
	if (log_lacks(rc))
		job->disk->remove(job->disk, path);
	return rc;
}
