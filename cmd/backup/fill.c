#include "cmd/backup/fill.h"

#include "base/error/error.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static void *run(void *arg)
{
	log_job_run(arg);
	return NULL;
}

static int await(struct fill *fill, struct fill_work *work, struct clog_error *err)
{
	struct log_job *const job = work->job;
	if (job == NULL)
		return 0;
	work->job = NULL;
	pthread_join(work->thread, NULL);
	const int rc = log_job_end(fill->log, job, err);
	/* Fail if writes are waiting for disk space, because nothing here would retry them. */
	return rc == 0 ? log_waits(fill->log, err) : rc;
}

/* Runs work->job on a new thread. rc is the result of the call that created the job; if it failed, so does this. */
static int start(struct fill *fill, struct fill_work *work, int rc, struct clog_error *err)
{
	if (rc != 0)
		return clog_error_set(err, rc, "cannot write the log: %s", strerror(-rc));
	if (work->job == NULL || pthread_create(&work->thread, NULL, run, work->job) == 0)
		return 0;
	/* No thread is available, so run the job on this one. */
	struct log_job *const job = work->job;
	work->job = NULL;
	log_job_run(job);
	return log_job_end(fill->log, job, err);
}

/* Waits for the previous write, then starts to write the frames appended since. */
static int write_next(struct fill *fill, bool idle, struct clog_error *err)
{
	const int rc = await(fill, &fill->write, err);
	fill->size = 0;
	return rc == 0 ? start(fill, &fill->write, log_write_begin(fill->log, idle, &fill->write.job), err) : rc;
}

/* Waits for the previous chore, then starts the next one: writing the index of a full segment. */
static int seal_next(struct fill *fill, struct clog_error *err)
{
	const int rc = await(fill, &fill->chore, err);
	return rc == 0 ? start(fill, &fill->chore, log_chore_begin(fill->log, &fill->chore.job), err) : rc;
}

/* ---- Frames ---- */

static int end_frame(struct fill *fill, struct clog_error *err)
{
	struct log_tail tail;
	if (fill->frame == NULL)
		return 0;
	log_tail(fill->log, &tail);
	fill->header.commit = tail.entry + 1; /* a backup holds only committed records */
	log_frame_close(fill->frame, &tail, &fill->header);
	int rc = log_append(fill->log, fill->frame, err);
	fill->size += log_frame_size(fill->frame);
	log_frame_unref(fill->frame);
	fill->frame = NULL;
	if (rc != 0 || fill->size < LOG_ROUND_SIZE_MAX)
		return rc;
	rc = write_next(fill, false, err);
	return rc == 0 ? seal_next(fill, err) : rc;
}

/* Begins the frame of the next entry: the record's own, or a barrier if the record belongs to a later entry. */
static int next_frame(struct fill *fill, const struct log_record *record, struct clog_error *err)
{
	struct log_tail tail;
	const int rc = end_frame(fill, err);
	if (rc != 0)
		return rc;
	log_tail(fill->log, &tail);
	if (record->entry <= tail.entry || record->term < tail.term || record->offset != tail.next_offset)
		return clog_error_set(err, -EBADMSG, "record %" PRIu64 " is out of sequence",
		                      record->offset);
	fill->header = (struct log_header){.type = record->entry == tail.entry + 1 ? LOG_RECORDS : LOG_BARRIER,
	                                   .entry = tail.entry + 1,
	                                   .term = record->term,
	                                   .time_ns = record->time_ns};
	return log_frame_create(&fill->frame) == 0 ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

static int fail_record(const struct fill_record *item, int rc, struct clog_error *err)
{
	return clog_error_set(err, rc, "cannot store record %" PRIu64 ": %s", item->record.offset, strerror(-rc));
}

int fill_append(struct fill *fill, const struct fill_record *item, struct clog_error *err)
{
	int rc = 0;
	while (rc == 0 && (fill->frame == NULL || fill->header.entry != item->record.entry))
		rc = next_frame(fill, &item->record, err);
	if (rc != 0)
		return rc;
	rc = log_frame_add(fill->frame, item->data, item->record.size);
	return rc == 0 ? 0 : fail_record(item, rc, err);
}

/* ---- Packs ---- */

static int end_pack(struct fill *fill, struct clog_error *err)
{
	if (fill->pack != NULL)
		log_pack_end_block(fill->pack);
	const size_t size = fill->pack == NULL ? 0 : log_pack_size(fill->pack);
	if (size == 0)
		return 0;
	void *const data = malloc(size);
	if (data == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	log_pack_encode(fill->pack, data);
	log_pack_destroy(fill->pack);
	fill->pack = NULL;
	const int before = await(fill, &fill->chore, err);
	const int rc = before == 0 ? log_archive_begin(fill->log, data, size, 0, &fill->chore.job) : before;
	if (rc != 0)
		free(data);
	return before == 0 ? start(fill, &fill->chore, rc, err) : before;
}

static int begin_pack(struct fill *fill)
{
	const int rc = fill->pack == NULL ? log_pack_create(&fill->pack) : 0;
	if (rc == 0 && fill->compresses)
		log_pack_compress(fill->pack);
	return rc;
}

int fill_archive_block(struct fill *fill, const struct log_block *block, const void *stored, struct clog_error *err)
{
	int rc = begin_pack(fill);
	if (rc == 0)
		rc = log_pack_add_block(fill->pack, block, stored);
	if (rc != 0)
		return fail_record(&(struct fill_record){.record.offset = block->offset}, rc, err);
	return log_pack_plain_size(fill->pack) < FILL_PACK_SIZE ? 0 : end_pack(fill, err);
}

int fill_archive(struct fill *fill, const struct fill_record *item, struct clog_error *err)
{
	int rc = begin_pack(fill);
	if (rc == 0)
		rc = log_pack_add(fill->pack, item->log, item->position, &item->record, item->data, item->attributes);
	if (rc != 0)
		return fail_record(item, rc, err);
	return log_pack_plain_size(fill->pack) < FILL_PACK_SIZE ? 0 : end_pack(fill, err);
}

/* ---- The end ---- */

int fill_finish(struct fill *fill, struct clog_error *err)
{
	int rc = end_frame(fill, err);
	if (rc == 0)
		rc = end_pack(fill, err);
	if (rc == 0)
		rc = await(fill, &fill->write, err);
	if (rc == 0)
		rc = log_sync(fill->log, err);
	do
		rc = rc == 0 ? seal_next(fill, err) : rc;
	while (rc == 0 && fill->chore.job != NULL);
	if (rc == 0)
		rc = write_next(fill, true, err);
	return rc == 0 ? await(fill, &fill->write, err) : rc;
}

void fill_abandon(struct fill *fill)
{
	await(fill, &fill->write, NULL);
	await(fill, &fill->chore, NULL);
	log_frame_unref(fill->frame);
	log_pack_destroy(fill->pack);
}
