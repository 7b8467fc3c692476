/* job_pending: a reader's pending file. It consists of extents: runs of unacknowledged records, as byte ranges of the
 * log's stream. After a restart they are found again from the reader's committed offset. So they are aligned with the
 * file's end, and records that were acknowledged before a restart cannot be read after it.
 *
 * A bare `ok` acknowledges the records that end at or before the descriptor's position. If that is still 0, because
 * the handler has used /dev/stdin or mmap(2), it acknowledges the records that were read to their end. */
#include "fs/jobs/job_source.h"

#include "fs/files/readers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FETCH_SIZE_MIN (64u << 10) /* for programs that read byte by byte */
#define LINE_SIZE_GUESS 256u       /* bytes to fetch for each of the N lines of an `ok N` */

struct extent {
	uint64_t begin, end; /* byte positions in the log's stream */
};

struct pending_job {
	struct job job;
	struct service_hold hold;
	bool asked;       /* service_hold was called, and service_release is still due */
	int status;       /* the error with which this file has lost the reader for good, or 0 */
	uint64_t busy_ms; /* when the reader's timeout was last restarted; 0: it is not running */

	struct extent *extents;
	size_t count;
	uint64_t size;     /* bytes in all extents */
	bool begun, found; /* the search for the extents has started; has finished */
	uint64_t next;     /* the record at which the search continues */
	uint64_t run_end;  /* the offset after the newest extent while its end is looked up, or 0 */

	size_t room;          /* the capacity of job.bytes */
	uint64_t located;     /* 1 + the stream position that was last mapped to a record, or 0 */
	uint64_t below;       /* the offset of the record at that position */
	uint32_t below_taken; /* bytes of record `below` before that position */
};

static void end(struct job *any)
{
	struct pending_job *job = (struct pending_job *)any;
	const struct fs *fs = any->handle.fs;
	if (job->asked)
		service_release(fs->service, &job->hold, fs->leaving && !(job_kept(any)->flags & JOB_OVER));
	job->asked = false;
}

static void set_busy(struct pending_job *job, bool busy)
{
	const struct fs *fs = job->job.handle.fs;
	if (!job->asked || !job->hold.held)
		return; /* service_hold_busy would ask for a lost reader again */
	job->busy_ms = busy ? uv_now(fs->poll.loop) : 0;
	service_hold_busy(fs->service, &job->hold, busy);
}

static bool has_timed_out(const struct pending_job *job)
{
	const struct handle *handle = &job->job.handle;
	struct service_reader reader;
	return !job->hold.held && job->busy_ms != 0 && readers_of(handle->fs, handle->kept->node, &reader) == 0 &&
	       reader.delivery.timeout_ns != 0 &&
	       uv_now(handle->fs->poll.loop) - job->busy_ms >= reader.delivery.timeout_ns / 1000000;
}

static void forget(struct pending_job *job)
{
	job->begun = job->found = false;
	job->count = job->size = job->run_end = 0;
}

/* Acquires the reader. Returns 0 while this file holds it; -ECANCELED if it has lost it since showing its records. */
static int hold_reader(struct pending_job *job);

static void changed(struct service_hold *hold, void *arg)
{
	(void)hold;
	hold_reader(arg);
	job_changed(arg);
}

static int ask(struct pending_job *job)
{
	struct handle *handle = &job->job.handle;
	struct keep_job *kept = job_kept(&job->job);
	while (kept->token == 0)
		arc4random_buf(&kept->token, sizeof kept->token);
	job->hold.reader = (uint32_t)node_log_number(&handle->fs->keep, handle->kept->node);
	job->hold.token = kept->token;
	job->hold.user = access_user(handle->fs, handle->opener.uid);
	access_worker(handle, &job->hold.worker);
	job_watch(&job->job);
	const int rc = service_hold(handle->fs->service, &job->hold, changed, job);
	job->asked = rc == 0;
	/* Just after a restart the member may not know the reader yet. */
	return rc == 0 || settle_done(handle->fs) ? rc : JOB_IDLE;
}

static int hold_reader(struct pending_job *job)
{
	struct keep_job *kept = job_kept(&job->job);
	int rc = job->status != 0 ? job->status : job->asked ? job->hold.status : ask(job);
	const bool moved = (kept->flags & JOB_SHOWN) && job->hold.held && job->hold.grant != kept->grant;
	if (rc == 0 && (moved || has_timed_out(job)))
		rc = -ECANCELED;
	if (rc < 0) {
		job->status = job->status != 0 ? rc : handle_explain(&job->job.handle, rc);
		end(&job->job);
	}
	if (rc != 0 || !job->hold.held)
		return rc != 0 ? rc : JOB_IDLE;
	if (job->hold.grant != kept->grant)
		forget(job);
	kept->grant = job->hold.grant;
	return 0;
}

/* ---- Extents ---- */

static int position_read(struct job *any)
{
	struct pending_job *job = (struct pending_job *)any;
	const struct service_read *read = &any->read;
	if (!job->begun || read->offset != (job->run_end != 0 ? job->run_end - 1 : job->next))
		return 0; /* a stale answer: the search has restarted */
	if (read->status == -ESTALE)
		forget(job); /* a trim has removed the record, so restart the search */
	if (read->status != 0)
		return read->status == -ESTALE ? 0 : read->status;
	if (job->run_end != 0) {
		struct extent *last = &job->extents[job->count - 1];
		last->end = read->record_position + read->record.size + read->record.newline;
		job->size += last->end - last->begin;
		job->next = job->run_end;
		job->run_end = 0;
		return 0;
	}
	struct extent *extents = reallocarray(job->extents, job->count + 1, sizeof *extents);
	if (extents == NULL)
		return -ENOMEM;
	job->extents = extents;
	extents[job->count++].begin = read->record_position;
	job->run_end = job->next + 1;
	if (job->asked)
		service_hold_unhandled(any->handle.fs->service, &job->hold, job->next, &job->run_end);
	job->run_end = MIN(job->run_end, job_kept(any)->end);
	return 0;
}

/* Takes one step in finding the byte ranges of the unacknowledged records. Sets `found` at the end. */
static int search(struct pending_job *job)
{
	struct fs *fs = job->job.handle.fs;
	struct keep_job *kept = job_kept(&job->job);
	struct service_log log;
	uint64_t unused;
	if (logs_of(fs, job->job.handle.kept->node, &log) != 0)
		return -EIDRM;
	if (job->job.on_read != NULL)
		return JOB_BUSY;
	if (!job->begun)
		job->next = MAX(job->hold.offset, log.first_offset);
	job->begun = true;
	if (job->run_end == 0)
		job->next = service_hold_unhandled(fs->service, &job->hold, job->next, &unused);
	if (job->count == 0 && !(kept->flags & JOB_SHOWN))
		kept->offset = job->next;
	if (job->next < kept->end) {
		const uint64_t offset = job->run_end != 0 ? job->run_end - 1 : job->next;
		return job_ask(&job->job, (struct service_read){.kind = SERVICE_POSITION, .offset = offset},
		               position_read);
	}
	job->found = true;
	if (job->count > 0)
		readers_warn_if_early(&job->job.handle, &job->hold);
	set_busy(job, job->count > 0 && !(kept->flags & JOB_DONE));
	if (!(kept->flags & JOB_SHOWN))
		kept->size = job->size;
	return job->size <= kept->size ? 0 : -ECANCELED;
}

static int prepare(struct job *any, bool at_once)
{
	struct pending_job *job = (struct pending_job *)any;
	(void)at_once;
	/* The bytes stay readable even if the file loses the reader. */
	if (job->found && (job_kept(any)->flags & JOB_SHOWN))
		return 0;
	int rc = hold_reader(job);
	/* A paused reader gives an empty file, whose `ok` does nothing. If it blocked, cron jobs would pile up. */
	struct keep_job *kept = job_kept(any);
	if (rc == 0 && job->hold.paused && !(kept->flags & JOB_SHOWN) && kept->end > job->hold.offset) {
		kept->end = job->hold.offset;
		forget(job);
	}
	while (rc == 0 && !job->found)
		rc = search(job);
	return rc;
}

/* Maps a file position to the log's stream: gives the range from there to the end of its extent. -ESTALE: that part was
 * acknowledged or trimmed before a restart. */
static int find(const struct pending_job *job, uint64_t position, struct extent *rest)
{
	uint64_t start = job_kept(&job->job)->size - job->size;
	for (size_t i = 0; i < job->count && position >= start; i++) {
		*rest = job->extents[i];
		if (position - start < rest->end - rest->begin) {
			rest->begin += position - start;
			return 0;
		}
		start += rest->end - rest->begin;
	}
	return -ESTALE;
}

/* ---- Reading ---- */

static int bytes_read(struct job *job)
{
	const struct service_read *read = &job->read;
	if (read->status != 0 || read->data_size == 0)
		return read->status != 0 ? read->status : -EIO;
	if (job->bytes == NULL && (job->bytes = malloc(((struct pending_job *)job)->room)) == NULL)
		return -ENOMEM;
	service_share_hold(&job->share, ((struct pending_job *)job)->room);
	memcpy(job->bytes + job->bytes_size, read->data, read->data_size);
	job->bytes_size += read->data_size;
	return 0;
}

static void move_copy(struct pending_job *job, uint64_t position, size_t size)
{
	job_drop_copy(&job->job);
	job->room = MAX(size, FETCH_SIZE_MIN);
	job->job.bytes_position = position;
}

static int fill(struct job *any, uint64_t position, size_t size)
{
	struct pending_job *job = (struct pending_job *)any;
	struct extent rest;
	int rc = any->on_read != NULL && size > 0 ? JOB_BUSY : 0;
	set_busy(job, job->count > 0 && !(job_kept(any)->flags & JOB_DONE));
	if (rc == 0 && size > 0 &&
	    (position < any->bytes_position || position > any->bytes_position + any->bytes_size ||
	     position + size > any->bytes_position + job->room))
		move_copy(job, position, size);
	while (rc == 0 && size > 0 && any->bytes_position + any->bytes_size < position + size) {
		rc = find(job, any->bytes_position + any->bytes_size, &rest);
		if (rc != 0)
			break;
		const uint64_t piece = MIN(MIN(rest.end - rest.begin, job->room - any->bytes_size),
		                           SERVICE_READ_SIZE_MAX);
		rc = job_ask(
			any,
			(struct service_read){.kind = SERVICE_STREAM, .position = rest.begin, .size = (uint32_t)piece},
			bytes_read);
	}
	return rc;
}

/* ---- Acknowledging ---- */

static int offset_read(struct job *any)
{
	struct pending_job *job = (struct pending_job *)any;
	job->below = any->read.record.offset;
	job->below_taken = (uint32_t)(any->read.position - any->read.record_position);
	job->located = any->read.status == 0 ? any->read.position + 1 : 0;
	return any->read.status;
}

/* Gives the offset of the first record that does not end at or before the position. */
static int locate(struct pending_job *job, uint64_t position, uint64_t *offset)
{
	struct extent rest;
	*offset = position >= job_kept(&job->job)->size ? job_kept(&job->job)->end : 0;
	if (position >= job_kept(&job->job)->size || find(job, position, &rest) != 0)
		return 0;
	const struct service_read read = {.kind = SERVICE_LOCATE, .position = rest.begin};
	const int rc = job->located == rest.begin + 1 ? 0 : job_ask(&job->job, read, offset_read);
	*offset = job->below;
	return rc;
}

static int working(struct job *any)
{
	struct pending_job *job = (struct pending_job *)any;
	if (job_kept(any)->flags & JOB_DONE)
		return 0;
	/* Programs that use the reader as a lock take success as proof that they hold it. So check the lease against
	 * the current time, in case clogd was suspended. */
	uv_update_time(any->handle.fs->poll.loop);
	if (job->asked)
		service_hold_check(any->handle.fs->service, &job->hold);
	int rc = hold_reader(job);
	if (rc == 0)
		rc = prepare(any, false);
	if (rc == 0)
		set_busy(job, job->count > 0);
	return rc;
}

static int ok(struct job *any, uint64_t position)
{
	struct pending_job *job = (struct pending_job *)any;
	struct service *service = any->handle.fs->service;
	struct keep_job *kept = job_kept(any);
	uint64_t offset = 0;
	int rc = working(any);
	if (rc == 0 && !(kept->flags & JOB_DONE))
		rc = locate(job, position, &offset);
	if (rc != 0 || (kept->flags & JOB_DONE))
		return rc;
	if (job->hold.offset < offset) {
		kept->flags |= offset - job->hold.offset > 1 ? JOB_MANY : 0;
		service_acknowledge(service, &job->hold, offset);
		service_commit_place(service, &job->hold);
		return JOB_BUSY;
	}
	if (position >= kept->size) {
		kept->flags |= JOB_DONE;
		set_busy(job, false);
	}
	return 0;
}

/* ---- Counting lines ----
 *
 * A line ends wherever a program may see an end: at a newline, at a lone carriage return (as in Python's text mode and
 * Node's readline), and at the end of a record. The count may lag, which repeats records, but never gets ahead. */

static void pass_lines(struct job_tally *tally, const char *text, size_t size)
{
	for (size_t i = 0; i < size && tally->lines > 0; i++) {
		tally->position++;
		tally->lines -= i + 1 == size || text[i] == '\n' || (text[i] == '\r' && text[i + 1] != '\n');
	}
}

static int lines_read(struct job *any)
{
	const struct pending_job *job = (struct pending_job *)any;
	struct job_tally *tally = &any->tally;
	struct service_record record;
	struct extent rest;
	const void *data;
	if (any->read.status != 0)
		return any->read.status;
	if (find(job, tally->position, &rest) != 0 || job->located != rest.begin + 1 || any->read.offset != job->below)
		return 0; /* a stale answer, for an earlier `ok N` whose writer has died */
	const uint64_t from = tally->position, extent_end = from + (rest.end - rest.begin);
	uint32_t taken = job->below_taken, at = 0;
	while (tally->lines > 0 && tally->position < extent_end && service_read_next(&any->read, &at, &record, &data)) {
		if (record.size + record.newline < taken)
			return -EIO;
		pass_lines(tally, (const char *)data + taken, record.size + record.newline - taken);
		taken = 0;
	}
	return tally->position > from || tally->lines == 0 ? 0 : -EIO;
}

static int count(struct job *any)
{
	struct pending_job *job = (struct pending_job *)any;
	const struct job_tally *tally = &any->tally;
	const uint64_t furthest = job_kept(any)->furthest;
	struct extent rest;
	int rc = working(any);
	while (rc == 0 && tally->lines > 0 && tally->position < furthest) {
		struct service_read read = {.kind = SERVICE_RANGE};
		read.size = (uint32_t)MIN(tally->lines, SERVICE_READ_SIZE_MAX / LINE_SIZE_GUESS) * LINE_SIZE_GUESS;
		rc = find(job, tally->position, &rest);
		if (rc == 0)
			rc = locate(job, tally->position, &read.offset);
		if (rc == 0)
			rc = job_ask(any, read, lines_read);
	}
	return rc == 0 && (tally->lines > 0 || tally->position > furthest) ? -ENODATA : rc;
}

static void finish(struct handle *handle)
{
	job_finish(handle);
	free(((struct pending_job *)handle)->extents);
}

const struct job_source job_pending_source = {
	.prepare = prepare, .fill = fill, .ok = ok, .working = working, .count = count, .end = end};
const struct handle_type handle_pending_job = {
	.kind = HANDLE_PENDING_JOB, .size = sizeof(struct pending_job), .finish = finish};
