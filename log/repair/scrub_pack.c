/* Scrubbing a pack: its file is compared with the directory that the archive has in memory. That of an evicted
 * pack is loaded first. */
#include "log/archive/evict.h"
#include "log/pages.h"
#include "log/repair/scrub_job.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK_NEEDED = 1, BLOCK_DAMAGED = 2 };

/* The first pack with live records whose number is at least `number`, or NULL. */
static struct log_pack_file *pack_from(const struct archive *archive, uint64_t number)
{
	size_t i = archive_file_place(archive, number);
	while (i < archive->file_count && archive->files[i]->alive == 0)
		i++;
	return i < archive->file_count ? archive->files[i] : NULL;
}

/* Whether block `number` of the pack has any live records. */
static bool is_alive(const struct archive *archive, const struct log_pack_file *file, uint32_t number)
{
	const struct log_block *block = &file->directory.blocks[number];
	size_t count;
	const struct archive_piece *piece = archive_pieces_from(archive, block->log, block->offset, &count);
	for (; count > 0 && piece->span.offset < block->offset + block->count; piece++, count--)
		if (piece->file == file && piece->block == number)
			return true;
	return false;
}

int scrub_pack_plan(struct log *log, struct scrub_job *step)
{
	const uint64_t number = step->scrub->place.number;
	if (log->scrubbed.suspect_pack == number)
		log->scrubbed.suspect_pack = 0;
	struct log_pack_file *file = pack_from(&log->archive, number);
	if (file == NULL)
		return 0;
	step->job.data = calloc(file->directory.count, 1);
	if (step->job.data == NULL)
		return -ENOMEM;
	/* All blocks are needed while a pack is provisional: it may have replaced some, and may still be deleted. */
	const bool provisional = log_archive_provisional(log) != 0;
	step->evicted = file->state != PACK_LOADED;
	for (uint32_t i = 0; i < file->directory.count; i++)
		step->job.data[i] = provisional || step->evicted || is_alive(&log->archive, file, i) ? BLOCK_NEEDED : 0;
	step->pack = file;
	file->pins++;
	step->next.number = file->number < step->next.last_pack ? file->number + 1 : 0;
	return 0;
}

/* Reads a file into `bytes`. If the file is short or missing, the rest of `bytes` stays unchanged. */
static int load(struct log_disk *disk, const char *path, unsigned char *bytes, size_t size)
{
	const int handle = disk->open(disk, path, O_RDONLY);
	if (handle < 0)
		return handle;
	const ssize_t count = pages_read(disk, handle, bytes, size, 0, true);
	disk->close(disk, handle);
	return count < 0 ? (int)count : 0;
}

/* Sets BLOCK_DAMAGED in job->data for each damaged block. Fails with -ENOMEM. */
static int check_blocks(struct log_job *job, const struct pack_directory *directory, const unsigned char *bytes)
{
	unsigned char *const room = pack_block_room(directory);
	int rc = room == NULL ? -ENOMEM : 0;
	for (uint32_t i = 0; rc != -ENOMEM && i < directory->count; i++) {
		rc = pack_block_check(&directory->blocks[i], bytes + directory->blocks[i].place, room);
		job->data[i] |= rc != 0 ? BLOCK_DAMAGED : 0;
	}
	free(room);
	job->data_size = rc == -ENOMEM ? 0 : directory->count;
	return rc == -ENOMEM ? rc : 0;
}

static int check(struct scrub_job *step, const char *path, unsigned char *bytes)
{
	struct log_job *job = &step->job;
	const struct pack_directory *directory = step->evicted ? &job->directory : &step->pack->directory;
	const uint64_t missed = pages_missed();
	const int found = step->evicted ? evict_read(step->pack, &job->directory, step->reader, job->folder) : 0;
	step->directory_lost = found == -EBADMSG || found == -EIO;
	job->unreadable = step->directory_lost && (found == -EIO || pages_missed() != missed);
	if (found != 0)
		return step->directory_lost ? 0 : found;
	const int rc = load(step->reader, path, bytes, directory->size);
	/* In a read-only log, the process that writes the log may have just deleted the pack. */
	if (rc != 0 && (rc != -ENOENT || step->read_only))
		return rc == -ENOENT ? 0 : rc;
	if (check_blocks(job, directory, bytes) != 0)
		return -ENOMEM;
	/* After a read error, do not rewrite the pack: zeros would replace records that may become readable. */
	job->unreadable = pages_missed() != missed &&
	                  memchr(job->data, BLOCK_NEEDED | BLOCK_DAMAGED, directory->count) != NULL;
	if (rc != 0 || job->unreadable || !pack_restore_edges(directory, bytes))
		return 0;
	scrub_found(step, LOG_SCRUB_FLAWED, path);
	const int saved = step->repairs ? log_file_save(job->disk, job->folder, path, bytes, directory->size) : 0;
	if (saved != 0)
		log_file_abandon(job->disk, path);
	return saved;
}

int scrub_pack_run(struct scrub_job *step)
{
	char path[PATH_MAX];
	if (step->pack == NULL)
		return 0;
	segment_path(path, step->job.folder, step->pack->number, LOG_SUFFIX_PACK);
	unsigned char *bytes = calloc(step->pack->directory.size, 1);
	const int rc = bytes == NULL ? -ENOMEM : check(step, path, bytes);
	free(bytes);
	return rc == 0 ? 0 : job_fail(&step->job, path, "verifying the checksums", rc);
}

/* Marks the live pieces of block `number` as damaged or intact. */
static void mark(struct archive *archive, struct log_pack_file *file, uint32_t number, bool damaged)
{
	const struct log_block *block = &file->directory.blocks[number];
	size_t count;
	struct archive_piece *piece = archive_pieces_from(archive, block->log, block->offset, &count);
	for (; count > 0 && piece->span.offset < block->offset + block->count; piece++, count--) {
		if (piece->file != file || piece->block != number)
			continue;
		file->damaged = file->damaged - piece->damaged + damaged;
		piece->damaged = damaged;
	}
}

void scrub_pack_end(struct log *log, struct scrub_job *step)
{
	struct log_pack_file *file = step->pack;
	char path[PATH_MAX];
	if (file == NULL)
		return;
	if (step->directory_lost && file->state != PACK_LOADED)
		evict_lose(log, file, step->job.unreadable);
	if (step->job.directory.blocks != NULL && evict_load(log, file, &step->job.directory) != 0) {
		clog_error_set(&step->job.error, -ENOMEM, "%s: out of memory while loading an archive file", log->path);
		step->job.data_size = 0;
	}
	for (uint32_t i = 0; i < step->job.data_size; i++)
		mark(&log->archive, file, i, (step->job.data[i] & BLOCK_DAMAGED) != 0);
	if (step->job.data_size > 0)
		file->unreadable = step->job.unreadable;
	segment_path(path, log->path, file->number, LOG_SUFFIX_PACK);
	if (file->damaged > 0)
		scrub_found(step, LOG_SCRUB_DAMAGED, path);
	file->pins--;
	log->archive.sweep = log->archive.sweep || file->alive == 0;
	evict_shrink(log);
}
