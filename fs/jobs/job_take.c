#include "fs/jobs/job_source.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Once a record is evicted from memory, it is read again in pieces of at least this size. Reading it whole would make
 * many handlers with small reads evict each other's records at every read. */
#define PIECE_SIZE_MIN (32u << 10)

struct take_job {
	struct job job;
	struct service_take take;
	bool asked;        /* service_take was called, and service_take_end is still due */
	bool fetched;      /* the record has been read from the log at least once */
	size_t piece_size; /* how many bytes of the record to cache from the read under way */
};

static bool is_shown(const struct take_job *job)
{
	return job_kept(&job->job)->flags & JOB_SHOWN;
}

/* How to end an unanswered take. No attempt has failed if the record was unreadable, or if the mount is ending. */
static enum service_take_end outcome(const struct take_job *job)
{
	const struct fs *fs = job->job.handle.fs;
	const uint32_t flags = job_kept(&job->job)->flags;
	const bool closed = flags & JOB_OVER;
	if (!is_shown(job) || (closed && (job_callers_is_starved(&job->job) || (flags & JOB_EXCUSED))))
		return SERVICE_TAKE_UNSEEN;
	if ((fs->leaving && !closed) || job->take.delayed)
		return SERVICE_TAKE_STAY;
	return !fs->leaving && (fs->draining || fs->closing) ? SERVICE_TAKE_UNSEEN : SERVICE_TAKE_FAILED;
}

static void end(struct job *any)
{
	struct take_job *job = (struct take_job *)any;
	if (job->asked)
		service_take_end(any->handle.fs->service, &job->take, outcome(job));
	job->asked = false;
}

/* Copies the record's attributes, and the piece of its value that was asked for. */
static int copy_piece(struct job *job)
{
	const struct service_read *read = &job->read;
	const struct service_bytes attributes = read->record.attributes;
	if (read->status != 0 || job->bytes_position > read->record.size)
		return read->status != 0 ? read->status : -EIO;
	const size_t size = MIN(((struct take_job *)job)->piece_size, read->record.size - job->bytes_position);
	job->bytes = malloc(size + attributes.size + 1);
	if (job->bytes == NULL)
		return -ENOMEM;
	if (size > 0)
		memcpy(job->bytes, (const char *)read->data + job->bytes_position, size);
	if (attributes.size > 0)
		memcpy(job->bytes + size, attributes.data, attributes.size);
	job->attributes = (struct service_bytes){job->bytes + size, attributes.size};
	job->bytes_size = size;
	((struct take_job *)job)->take.delayed = false;
	service_share_hold(&job->share, size + attributes.size + 1);
	return 0;
}

static int fetch(struct take_job *job, uint64_t position, size_t size, int (*on_read)(struct job *job))
{
	if (job->job.on_read != NULL)
		return JOB_BUSY;
	job_drop_copy(&job->job);
	job->job.bytes_position = position;
	job->piece_size = size;
	job->take.delayed = true;
	return job_ask(&job->job, (struct service_read){.kind = SERVICE_RECORD, .offset = job_kept(&job->job)->offset},
	               on_read);
}

static int record_read(struct job *job)
{
	const struct service_read *read = &job->read;
	struct take_job *taking = (struct take_job *)job;
	struct keep_job *kept = job_kept(job);
	if (!is_shown(taking) &&
	    (!taking->asked || taking->take.state != SERVICE_TAKE_IN_HAND || read->offset != taking->take.offset))
		return 0; /* the record was handed back during the read */
	if (read->status == -ESTALE && !is_shown(taking)) {
		end(job); /* a trim has removed the record, so ask for another */
		return 0;
	}
	if (read->status != 0) {
		kept->flags |= JOB_SHOWN; /* counts as an attempt, so it is not redelivered in a tight loop */
		return read->status;
	}
	const int rc = copy_piece(job);
	kept->size = read->record.size;
	taking->fetched = rc == 0;
	return rc;
}

static void changed(struct service_take *take, void *arg)
{
	struct job *job = arg;
	if (take->state == SERVICE_TAKE_OVER && take->status == 0)
		job_kept(job)->flags |= JOB_DONE;
	job_changed(job);
}

/* Asks the service for a record: the one that the program has already seen, or else any. */
static int ask(struct take_job *job, bool at_once)
{
	struct handle *handle = &job->job.handle;
	struct keep_job *kept = job_kept(&job->job);
	if (job->asked)
		return 0;
	if (!is_shown(job)) {
		job_drop_copy(&job->job);
		job->fetched = false;
		*kept = (struct keep_job){.flags = kept->flags};
	}
	const uint32_t reader = (uint32_t)node_log_number(&handle->fs->keep, handle->kept->node);
	if (kept->token == 0)
		kept->token = service_token(handle->fs->service, reader);
	job->take = (struct service_take){.reader = reader,
	                                  .token = kept->token,
	                                  .proof = service_token_proof(handle->fs->service, reader, kept->token),
	                                  .relayed = true,
	                                  .delayed = !job->fetched,
	                                  .at_once = at_once,
	                                  .offset = kept->offset,
	                                  .attempt = kept->attempt};
	job->take.user = access_user(handle->fs, handle->opener.uid);
	access_worker(handle, &job->take.worker);
	const int rc = service_take(handle->fs->service, &job->take, changed, job);
	job->asked = rc == 0;
	if (rc == 0 && is_shown(job))
		job_callers_watch(&job->job); /* its handler may have failed before a restart */
	if (rc == 0 || settle_done(handle->fs))
		return handle_explain(handle, rc);
	job_watch(&job->job); /* just after a restart the member may not know the reader yet */
	return JOB_IDLE;
}

/* Returns 0 once the service has assigned a record to this file; otherwise JOB_BUSY, JOB_IDLE or an error. */
static int find_record(struct take_job *job, bool at_once)
{
	const struct service_take *take = &job->take;
	if (job->asked && take->state == SERVICE_TAKE_OVER) {
		const int status = take->status;
		end(&job->job);
		/* Just ask again if the record went to another worker before this one saw it. */
		if (status == -ENODATA ? at_once : status != -ECANCELED)
			return status == -ENODATA ? -EAGAIN : handle_explain(&job->job.handle, status);
	}
	const int rc = ask(job, at_once);
	if (rc != 0 || take->state == SERVICE_TAKE_WAITING)
		return rc != 0 ? rc : take->at_once ? JOB_BUSY : JOB_IDLE;
	job_kept(&job->job)->offset = take->offset;
	job_kept(&job->job)->attempt = take->attempt;
	return 0;
}

static int prepare(struct job *any, bool at_once)
{
	struct take_job *job = (struct take_job *)any;
	const struct keep_job *kept = job_kept(any);
	/* A handler must not begin with a record that was handed back, nor get one after it has declined. */
	if (is_shown(job) ? (kept->flags & (JOB_LOST | JOB_READ)) == JOB_LOST : kept->flags & JOB_DECLINED)
		return -ECANCELED;
	/* Reclaim the record after a restart. Its bytes stay readable even if that fails. */
	if (is_shown(job) && !(kept->flags & (JOB_DONE | JOB_LOST)))
		ask(job, false);
	for (;;) {
		int rc = is_shown(job) ? 0 : find_record(job, at_once);
		if (rc != 0 || job->fetched)
			return rc;
		rc = fetch(job, 0, SIZE_MAX, record_read);
		if (rc != 0)
			return rc;
	}
}

static int fill(struct job *job, uint64_t position, size_t size)
{
	const uint64_t end = MIN(position + size, job_kept(job)->size);
	if (size == 0 ||
	    (job->bytes != NULL && position >= job->bytes_position && end <= job->bytes_position + job->bytes_size))
		return 0;
	return fetch((struct take_job *)job, position, MAX(size, PIECE_SIZE_MIN), copy_piece);
}

/* Sends the worker's reply (job->word) to the service, once. Returns JOB_BUSY until the reply has taken effect. */
static int send_word(struct job *any)
{
	struct take_job *job = (struct take_job *)any;
	struct keep_job *kept = job_kept(any);
	if (kept->flags & JOB_DONE)
		return any->word_error;
	if ((kept->flags & JOB_DOUBTED) && !any->word_passed && any->word_error == 0 &&
	    any->word.kind != SERVICE_WORD_WORKING)
		any->word_error = job_doubt_replace_word(any);
	const bool accepts = any->word.kind == SERVICE_WORD_OK;
	int rc = (kept->flags & JOB_LOST) && !accepts ? -ECANCELED : ask(job, false);
	if (rc == 0 && !any->word_passed &&
	    (job->take.state == SERVICE_TAKE_IN_HAND || job->take.state == SERVICE_TAKE_OVER)) {
		any->word_passed = true;
		rc = service_take_say(any->handle.fs->service, &job->take, &any->word);
		kept->flags |= accepts && rc == 0 ? JOB_ACCEPTED : 0;
	}
	if (rc != 0 || job->take.state == SERVICE_TAKE_OVER)
		return rc != 0 ? rc : job->take.status;
	return job->take.state == SERVICE_TAKE_IN_HAND ? 0 : JOB_BUSY;
}

static int ok(struct job *job, uint64_t position)
{
	(void)position; /* a handler need not read all of its record */
	return send_word(job);
}

static int decline(struct job *job)
{
	const int rc = send_word(job);
	const bool puts_off = job->word.kind == SERVICE_WORD_RELEASE && job->word.pause_ns != 0;
	if (puts_off && (rc == -ENOSPC || rc == -EPROTONOSUPPORT))
		return job_words_refuse(
			job, rc,
			rc == -ENOSPC
				? "cannot store the delay because the disk is full; the job may be delivered early"
				: "cannot store the delay because a member runs an older version of clog; the job may "
		                  "be delivered early");
	if (rc != -EPROTONOSUPPORT)
		return rc;
	return job_words_refuse(job, rc,
	                        "a member runs an old version of clog that does not support this reply; upgrade it");
}

bool job_take_is_unanswered(const struct job *any)
{
	const struct take_job *job = (const struct take_job *)any;
	return job->asked && is_shown(job) && !(job_kept(any)->flags & JOB_LOST) &&
	       (job->take.state == SERVICE_TAKE_IN_HAND || job->take.state == SERVICE_TAKE_WAITING);
}

void job_take_extend(struct job *any)
{
	struct take_job *job = (struct take_job *)any;
	if (job->take.state == SERVICE_TAKE_IN_HAND)
		service_take_say(any->handle.fs->service, &job->take,
		                 &(struct service_word){.kind = SERVICE_WORD_WORKING});
}

void job_take_give_up(struct job *any, enum service_take_end how)
{
	struct take_job *job = (struct take_job *)any;
	job_kept(any)->flags |= JOB_LOST;
	service_take_end(any->handle.fs->service, &job->take, how);
	job->asked = false;
	job_changed(any);
}

/* Cancels the request for a record when nobody waits for it any more, for example after a signal. */
static void rest(struct job *any)
{
	const struct take_job *job = (const struct take_job *)any;
	if (job->asked && job->take.state == SERVICE_TAKE_WAITING && !is_shown(job))
		end(any);
}

const struct job_source job_take_source = {
	.prepare = prepare, .fill = fill, .ok = ok, .working = send_word, .decline = decline, .rest = rest, .end = end};
const struct handle_type handle_take_job = {
	.kind = HANDLE_TAKE_JOB, .size = sizeof(struct take_job), .finish = job_finish};
