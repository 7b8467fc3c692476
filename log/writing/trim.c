/* Trimming the head: what is below an offset is hidden at once; whole segments go by chores, the lowest first.
 *
 * The file LOG_BASE is durable before a store is deleted: it tells a start where the log begins. Of the last segment
 * that went the index stays: its footer has the state of the log's user where the log begins.
 *
 * The state at the new base is also copied to a .state file beforehand. A segment whose state is lost is deleted
 * only together with a later one that has its state. */
#include "log/writing/base.h"
#include "log/writing/job.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Where a record of a segment begins in the joined stream, by the segment's index. If damage hides that, the record
 * may begin where the damage does: a later position would pass its bytes off as trimmed. */
static uint64_t stream_in(const struct log_segment *segment, uint64_t offset)
{
	const struct index_record *record = &segment->index->records[offset - segment->base.next_offset];
	while (record > segment->index->records && record[-1].position == record->position)
		record--;
	return segment->base.stream_size + record->stream;
}

void log_trim_mended(struct log *log, const struct log_segment *segment)
{
	if (log->first_offset <= segment->base.next_offset || log->first_offset >= segment->end.next_offset ||
	    log->first_stream >= stream_in(segment, log->first_offset))
		return;
	log->first_stream = stream_in(segment, log->first_offset);
	log->kept_first_offset = UINT64_MAX;
}

/* Where a record begins in the joined stream. */
static int stream_of_offset(struct log *log, uint64_t offset, uint64_t *stream)
{
	if (offset == log->durable.next_offset) {
		*stream = log->durable.stream_size;
		return 0;
	}
	size_t i = log->segment_count;
	while (log->segments[i - 1]->base.next_offset > offset)
		i--;
	struct log_segment *segment = log->segments[i - 1];
	*stream = segment->base.stream_size;
	if (offset == segment->base.next_offset)
		return 0;
	segment->pins++;
	int rc = log_load_index(log, segment);
	if (rc == 0)
		*stream = stream_in(segment, offset);
	segment->pins--;
	return rc;
}

#define STREAM_UNKNOWN UINT64_MAX

int log_trim(struct log *log, uint64_t offset, struct clog_error *err)
{
	return log_trim_at(log, offset, STREAM_UNKNOWN, err);
}

int log_trim_at(struct log *log, uint64_t offset, uint64_t stream, struct clog_error *err)
{
	struct log_stat stat;
	log_stat(log, &stat);
	if (log->read_only)
		return clog_error_set(err, -EROFS, "%s: cannot change the log: it is open read-only", log->path);
	if (offset > log->durable.next_offset)
		return clog_error_set(err, -EINVAL,
		                      "%s: cannot trim to offset %llu: the log's next offset is only %llu", log->path,
		                      (unsigned long long)offset, (unsigned long long)log->durable.next_offset);
	if (offset <= stat.first_offset)
		return 0;
	int rc = stream == STREAM_UNKNOWN ? stream_of_offset(log, offset, &stream) : 0;
	if (rc != 0)
		return clog_error_set(err, rc, "%s: cannot trim to offset %llu: %s", log->path,
		                      (unsigned long long)offset, strerror(-rc));
	log->first_offset = offset;
	log->first_stream = stream;
	log->chore_failed = false;
	return 0;
}

bool log_head(const struct log *log, struct log_tail *end)
{
	for (size_t i = 0; i + 1 < log->segment_count; i++) {
		const struct log_segment *segment = log->segments[i];
		*end = segment->end;
		if (end->next_offset > log->first_offset && end->next_offset > segment->base.next_offset &&
		    (segment->has_state || log->state_cb == NULL))
			return segment->sealed;
	}
	return false;
}

bool log_trim_is_pending(const struct log *log)
{
	for (size_t i = 0; i + 1 < log->segment_count; i++) {
		const struct log_segment *segment = log->segments[i];
		if (segment->end.next_offset > segment->base.next_offset)
			return segment->end.next_offset <= log->first_offset;
	}
	return false;
}

void log_keep_after(struct log *log, uint64_t entry)
{
	log->final_entry = entry;
}

/* Whether everything in a segment is below the lowest offset that is shown. One without records is, only when it is
 * strictly below: what was not asked to go stays. But on a full disk commands would have no other way to go. */
static bool is_trimmed(const struct log *log, const struct log_segment *segment)
{
	return segment->end.entry <= log->final_entry &&
	       (segment->base.next_offset < log->first_offset || (log->no_space && reserve_kept(log))) &&
	       segment->end.next_offset <= log->first_offset;
}

/* The last of the segments that have to go together: those without a state go with the next one that has one. */
static const struct log_segment *first_with_state(const struct log *log)
{
	for (size_t i = 0; i + 1 < log->segment_count && log->segments[i]->sealed; i++)
		if (log->segments[i]->has_state || log->state_cb == NULL)
			return log->segments[i];
	return NULL;
}

bool job_trim_awaits_seal(const struct log *log)
{
	return first_with_state(log) == NULL;
}

int job_plan_trim(struct log *log, struct log_job **job)
{
	struct log_segment *first = log->segment_count > 1 ? log->segments[0] : NULL;
	/* The state at its end is what the log then begins with. And the next store must be there: a log whose stores are all
	 * gone has lost them. */
	const struct log_segment *last = first_with_state(log);
	bool goes = last != NULL && is_trimmed(log, last) && log->durable.entry > last->end.entry &&
	            !log->scrubbed.head_unreadable;
	if (!goes && log->first_offset == log->kept_first_offset)
		return 0;
	/* A log that has never had room for a second segment has no file LOG_BASE yet. Creating that needs room too, so
	 * it is a job of its own, which may be tried again. */
	goes = goes && log->base.generation > 0;
	struct log_job *made = job_create(log, JOB_TRIM);
	if (made == NULL)
		return -ENOMEM;
	made->cell = log->base;
	made->base = goes ? last->end : log->segments[0]->base;
	made->first_offset = log->first_offset;
	made->first_stream = log->first_stream;
	if (goes) {
		bool taken = log->write != NULL && log->write->takes_prepared;
		made->segment = first;
		made->unread = first->pins == 0;
		/* Small rounds get a blank store instead, in which damage cannot pass for a tear (segment/tear.h). */
		made->recycle = !log->prepared && !taken && made->unread &&
		                (made->large || log->no_space || made->reserve.small);
		made->stale_index = log->stale_index;
		first->pins++;
		memmove(log->segments, log->segments + 1, --log->segment_count * sizeof *log->segments);
		summaries_trim(&log->summaries, log->segments[0]->number);
	}
	*job = made;
	return 0;
}

/* Deletes the store, or makes it the prepared file: what is in it has no meaning for the next segment. */
static int remove_store(struct log_job *job)
{
	char path[PATH_MAX], prepared[PATH_MAX];
	segment_path(path, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_STORE);
	log_file_path(prepared, job->folder, LOG_PREPARED);
	/* The space of an open file does not return. */
	if (job->unread)
		segment_close(job->segment, job->reserve.disk);
	job->recycle = job->recycle && reserve_allows_reuse(&job->reserve, path);
	int rc = job->recycle ? job->disk->rename(job->disk, path, prepared) : job->disk->remove(job->disk, path);
	/* Of a store that is gone already nothing is made. */
	if (rc != 0)
		job->recycle = false;
	return rc == 0 || rc == -ENOENT ? 0 : job_fail(job, path, "deleting", rc);
}

static int remove_stale_index(struct log_job *job)
{
	char path[PATH_MAX];
	if (job->stale_index == 0)
		return 0;
	segment_path(path, job->folder, job->stale_index, LOG_SUFFIX_INDEX);
	int rc = job->disk->remove(job->disk, path);
	return rc == 0 || rc == -ENOENT ? 0 : job_fail(job, path, "deleting", rc);
}

int job_run_trim(struct log_job *job)
{
	int rc = base_save(job->disk, job->folder, &job->cell, &job->base, job->first_offset, job->first_stream,
	                   &job->error);
	if (rc != 0 || job->segment == NULL)
		return rc;
	if (remove_store(job) != 0 || remove_stale_index(job) != 0)
		return job->error.code;
	rc = job->disk->sync_folder(job->disk, job->folder);
	return rc == 0 ? 0 : job_fail(job, job->folder, "syncing the folder", rc);
}

void log_forget_damage(struct log *log, const struct log_segment *segment)
{
	size_t kept = 0;
	for (size_t i = 0; i < log->damage_count; i++)
		if (log->damage[i].segment != segment->base.entry + 1)
			log->damage[kept++] = log->damage[i];
	log->damage_count = kept;
}

void job_end_trim(struct log *log, struct log_job *job)
{
	log->base = job->cell;
	struct log_segment *segment = job->segment;
	if (segment != NULL) {
		log->stale_index = segment->base.entry + 1;
		log->reserve.copied = false;
		log->reserve.due = log->reserve.due || !log->reserve.overflow;
		segment->pins--;
		log_forget_damage(log, segment);
		log_drop_segment(log, segment);
		/* Entries of terms and configurations below the base are not asked for any more; they are few and
		 * stay. */
	}
	if (job->cell.generation == 0 && log_lacks(job->error.code))
		return;
	if (job->error.code != 0) {
		/* Whether the base is on the disk is not known: nothing more can be trimmed by this process. */
		log->failure = job->error;
		return;
	}
	log->kept_first_offset = job->first_offset;
	/* What was freed may have gone to the reserve: the next segment that is prepared tells. */
	log->no_space = log->no_space && (segment == NULL || reserve_kept(log));
	log->prepared = log->prepared || job->recycle;
	log->prepared_bare = log->prepared_bare && !job->recycle;
}
