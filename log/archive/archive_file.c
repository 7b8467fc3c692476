/* Opens, writes, reads and deletes the archive's pack files. */
#include "log/archive/block.h"
#include "log/archive/evict.h"
#include "log/archive/search.h"
#include "log/crc.h"
#include "log/listing.h"
#include "log/reading/read.h"
#include "log/reading/view.h"
#include "log/scrub.h"
#include "log/writing/job.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

/* ---- Opening ---- */

static int remove_pack(struct log_disk *disk, const char *folder, const char *path)
{
	const int rc = disk->remove(disk, path);
	return rc == 0 || rc == -ENOENT ? disk->sync_folder(disk, folder) : rc;
}

static int open_pack(struct log *log, uint64_t number, const char *path)
{
	struct pack_directory directory;
	struct log_tail base;
	log_base(log, &base);
	int rc = pack_load(&directory, log->disk, path);
	rc = rc == -EIO && log->bulk ? -EBADMSG : rc; /* a backup skips a pack that the disk cannot read */
	log->archive.last_number = number;
	log->archive.unreadable += rc == -EBADMSG;
	/* In a read-only log, the process that writes the log may have just deleted the pack. */
	if (rc == -EBADMSG || (rc == -ENOENT && log->read_only))
		return 0;
	if (rc == 0 && directory.base <= base.entry)
		rc = archive_add(&log->archive, number, &directory, false);
	else if (rc == 0 && !log->read_only)
		rc = remove_pack(log->disk, log->path, path);
	free(directory.blocks);
	evict_shrink(log);
	return rc;
}

int archive_open(struct log *log, struct listing *listing, struct clog_error *err)
{
	char path[PATH_MAX];
	listing_sort(listing->packs, listing->pack_count);
	for (size_t i = 0; i < listing->pack_count; i++) {
		segment_path(path, log->path, listing->packs[i], LOG_SUFFIX_PACK);
		const int rc = open_pack(log, listing->packs[i], path);
		if (rc != 0)
			return clog_error_set(err, rc, "%s: %s", path,
			                      rc == -EPROTONOSUPPORT
			                              ? "written by a newer version of clog; upgrade to read it"
			                              : strerror(-rc));
	}
	/* Undo the trim: a trimmed segment may now hold the only readable copy of its archived records. */
	if (log->archive.unreadable > 0 && log->segment_count > 0 && !log->read_only) {
		log->first_offset = log->segments[0]->base.next_offset;
		log->first_stream = log->segments[0]->base.stream_size;
	}
	return 0;
}

/* ---- Writing ---- */

void log_archive_number_above(struct log *log, uint64_t number)
{
	if (log->archive.last_number < number)
		log->archive.last_number = number;
}

int log_archive_begin(struct log *log, void *data, size_t size, uint64_t base, struct log_job **job)
{
	*job = NULL;
	if (log->failure.code != 0 || log->read_only)
		return log->read_only ? -EROFS : log->failure.code;
	if (log->chore != NULL || (log->write != NULL && log->write->kind != JOB_WRITE))
		return -EBUSY;
	struct log_job *made = job_create(log, JOB_ARCHIVE);
	if (made == NULL)
		return -ENOMEM;
	made->data = data;
	made->data_size = size;
	made->base.entry = base;
	made->pack = ++log->archive.last_number;
	*job = log->chore = made;
	return 0;
}

int job_run_archive(struct log_job *job)
{
	char path[PATH_MAX], fresh[PATH_MAX];
	segment_path(path, job->folder, job->pack, LOG_SUFFIX_PACK);
	int rc = pack_parse(&job->directory, job->data, job->data_size);
	if (rc != 0)
		return job_fail(job, path, "checking the records to archive", rc);
	job->directory.base = job->base.entry;
	pack_set_base(job->data, job->data_size, job->base.entry);
	rc = log_file_save(job->disk, job->folder, path, job->data, job->data_size);
	if (rc == 0)
		return 0;
	/* A retry uses another pack number, so delete this attempt's files, which would otherwise fill the disk. */
	segment_path(fresh, job->folder, job->pack, LOG_SUFFIX_PACK LOG_SUFFIX_NEW);
	job->disk->remove(job->disk, fresh);
	job->disk->remove(job->disk, path);
	return job_fail(job, path, "writing", rc);
}

void job_end_archive(struct log *log, struct log_job *job)
{
	struct log_tail base;
	log_base(log, &base);
	const bool provisional = job->base.entry > base.entry;
	log->chore = NULL;
	if (job->error.code == 0 && archive_add(&log->archive, job->pack, &job->directory, provisional) != 0)
		clog_error_set(&job->error, -ENOMEM, "%s: out of memory while loading an archive file", log->path);
	evict_shrink(log);
}

/* ---- Deleting ---- */

int job_plan_sweep(struct log *log, struct log_job **job)
{
	struct archive *archive = &log->archive;
	bool waits = false;
	for (size_t i = 0; archive->sweep && i < archive->file_count; i++) {
		struct log_pack_file *file = archive->files[i];
		if (file->alive > 0 || file->pins > 0)
			continue;
		struct log_tail base;
		log_base(log, &base);
		if (file->kept_until > base.entry) {
			waits = true;
			continue;
		}
		*job = job_create(log, JOB_SWEEP);
		if (*job == NULL)
			return -ENOMEM;
		(*job)->pack = file->number;
		archive->file_count--;
		memmove(archive->files + i, archive->files + i + 1, (archive->file_count - i) * sizeof *archive->files);
		archive->swept++;
		evict_destroy(archive, file);
		return 0;
	}
	archive->sweep = waits;
	return 0;
}

/* Deletes a pack without live records. A failure does no harm, and the next start finds the pack again. */
int job_run_sweep(struct log_job *job)
{
	char path[PATH_MAX];
	segment_path(path, job->folder, job->pack, LOG_SUFFIX_PACK);
	const int rc = remove_pack(job->disk, job->folder, path);
	return rc == 0 ? 0 : job_fail(job, path, "deleting", rc);
}

/* ---- Reading ---- */

/* Decides how to read the block. One that is marked as damaged is not returned as stored: only decompressing it proves
 * it intact again. */
static void plan_block(struct log_read *read, bool damaged)
{
	read->as_stored = read->kind == LOG_READ_BLOCK && !damaged && read->block->offset >= read->begin_offset &&
	                  read->block->offset + read->block->count <= read->end_offset;
	if (read->block->codec != PACK_PLAIN && !read->as_stored)
		read->compressed_end = read->block->offset + read->block->count;
}

int archive_read_begin(struct log *log, struct log_read *read, const struct archive_piece *piece)
{
	read->record = (struct log_record){0};
	if (piece->file == NULL)
		return search_begin(&log->archive, read, piece);
	read->pack = piece->file;
	read->block = &piece->file->directory.blocks[piece->block];
	read->pack->pins++;
	read->pack->used = ++log->archive.uses;
	plan_block(read, piece->damaged);
	/* A block marked as damaged bypasses the cache: only a read from the disk can show that it is intact again. */
	if (read->compressed_end != 0 && !piece->damaged)
		read->unpacked = unpacked_find(&log->archive.unpacked, read->pack->number, read->block->place);
	return 0;
}

static int unpack(struct log_read *read, const unsigned char *stored)
{
	struct unpacked *const block = unpacked_create(read->pack->number, read->block->place, read->block->plain_size);
	const int rc = block == NULL ? -ENOMEM : pack_block_check(read->block, stored, block->bytes);
	if (rc == 0)
		read->unpacked = block;
	else
		unpacked_unref(block);
	return rc;
}

static int load_block(struct log_read *read, const unsigned char **bytes)
{
	char path[PATH_MAX];
	struct window window;
	if (read->pack_search != NULL) {
		const int found = search_run(read);
		if (found != 0)
			return found;
		plan_block(read, false);
	}
	segment_path(path, read->folder, read->pack->number, LOG_SUFFIX_PACK);
	read->limit = read->pack->directory.size;
	read->handle = read->disk->open(read->disk, path, O_RDONLY);
	if (read->handle < 0)
		return read->handle == -ENOENT ? -EBADMSG : read->handle;
	read_open_window(read, &window, 0, true);
	const int rc = window_at(&window, read->block->place, read->block->size, bytes);
	read->disk->close(read->disk, read->handle);
	read->handle = -1;
	if (rc != 0)
		return rc;
	if (read->as_stored)
		return block_answer_stored(read, *bytes);
	return read->block->codec == PACK_PLAIN ? pack_block_check(read->block, *bytes, NULL) : unpack(read, *bytes);
}

/* Copies the cursor's record out of a decompressed block, which may be freed before the caller uses the result. */
static int copy_record(struct log_read *read, struct log_cursor *cursor)
{
	const uint32_t size = read->kind == LOG_READ_RECORD ? cursor->record.size : 0;
	if (read_reserve_out(read, (size_t)size + cursor->attributes.size + 1) != 0)
		return -ENOMEM;
	cursor->data = memcpy(read->out, cursor->data, size);
	if (cursor->attributes.size > 0)
		cursor->attributes.data = memcpy(read->out + size, cursor->attributes.data, cursor->attributes.size);
	return 0;
}

static int take_stream(struct log_read *read, struct log_cursor *cursor)
{
	uint32_t skip = (uint32_t)(read->position - cursor->position);
	if (read_reserve_out(read, read->block->plain_size) != 0)
		return -ENOMEM;
	do {
		const uint32_t left = cursor->record.size - skip, wanted = read->size - read->data_size;
		memcpy(read->out + read->data_size, (const unsigned char *)cursor->data + skip,
		       left < wanted ? left : wanted);
		read->data_size += left < wanted ? left : wanted;
		skip = 0;
	} while (read->data_size < read->size && log_cursor_next(cursor));
	read->data = read->out;
	return 0;
}

static int take_records(struct log_read *read, struct log_cursor *cursor)
{
	int rc;
	do {
		cursor->record.crc32c = crc32c(cursor->data, cursor->record.size);
		rc = view_take(read, &cursor->record, cursor->data,
		               read->attributes ? cursor->attributes : (struct log_bytes){0});
	} while (rc == 0 && view_has_many(read) && log_cursor_next(cursor));
	return read->data_size > 0 ? 0 : rc;
}

int archive_read_run(struct log_read *read, bool wait)
{
	struct log_cursor cursor;
	const unsigned char *bytes = NULL;
	/* Loading a block needs `wait`: packs are not kept open, and opening one may block. */
	const int rc = read->unpacked != NULL ? 0 : wait ? load_block(read, &bytes) : -EAGAIN;
	if (rc != 0 || read->as_stored)
		return rc;
	pack_cursor_begin(&cursor, read->block, read->unpacked != NULL ? read->unpacked->bytes : bytes);
	do {
		if (!log_cursor_next(&cursor))
			return -EBADMSG;
	} while (view_by_position(read) ? read->position - cursor.position >= cursor.record.size
	                                : read->offset != cursor.record.offset);
	read->record = cursor.record;
	read->record_stream = cursor.position;
	if (read->kind == LOG_READ_STREAM)
		return take_stream(read, &cursor);
	if (read->unpacked != NULL && !view_has_many(read) && copy_record(read, &cursor) != 0)
		return -ENOMEM;
	/* A range has its attributes inside its data. The cursor's point into a block that may be freed early. */
	if (read->attributes && !view_has_many(read))
		read->record_attributes = cursor.attributes;
	return read->kind == LOG_READ_RECORD || view_has_many(read) ? take_records(read, &cursor) : 0;
}

void archive_read_end(struct log *log, struct log_read *read)
{
	struct archive *archive = &log->archive;
	const bool searched = read->pack_search != NULL;
	if (searched)
		search_end(log, read);
	struct log_pack_file *file = read->pack;
	const bool damaged = read->status == -EBADMSG || read->status == -EIO;
	const bool loaded = read->status == 0 && (read->unpacked == NULL || !read->unpacked->shared);
	/* A read from the disk checks its whole block, so a successful one clears the piece's damage. */
	struct archive_piece *piece = damaged || loaded ? archive_find(archive, read) : NULL;
	if (piece != NULL && file != NULL && piece->file == file) {
		if (damaged && !piece->damaged)
			log->scrubbed.suspect_pack = file->number;
		file->damaged = file->damaged - piece->damaged + damaged;
		piece->damaged = damaged;
		file->unreadable = file->unreadable || read->unreadable;
	}
	if (loaded && read->unpacked != NULL)
		unpacked_keep(&archive->unpacked, read->unpacked);
	unpacked_unref(read->unpacked);
	read->unpacked = NULL;
	read->pack = NULL;
	if (file == NULL)
		return;
	file->pins--;
	archive->sweep = archive->sweep || file->alive == 0;
	if (searched)
		evict_shrink(log);
}
