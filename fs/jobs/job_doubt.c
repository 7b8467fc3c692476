/* job_doubt: finds the runs of a take whose handler may have got wrong input because it wrote a word such as `working`.
 *
 * A write changes the size that the kernel assumes, and so does an open with O_TRUNC. The kernel asks for the true size
 * before it serves a read from the page cache or a seek from the end, but a change by another thread can overtake the
 * answer. Such a read then gets zeros after the record, or ends early. Only O_TRUNC can disturb the seek, which takes
 * the same lock as a write. The mount sees where these calls begin but not where they end. So a call counts as
 * unfinished until its thread makes another request, sleeps or exits. splice(2) depends on that size too, but does not
 * ask for it, and its requests look like those of a mapping. So only the position that it leaves can give it away.
 *
 * The record of a *doubted* run is handed back whatever the handler answers. If a cached read was the cause, that costs
 * no attempt, and the mount stops caching for the reader, so that the next run is right. Other causes may recur, and
 * count as a failed attempt. The handler's answer fails with ECANCELED, and status/errors says why.
 *
 * What happens if the handler writes `working` before it has finished with its input:
 * - Reads of its descriptor in order, and fstat(2), are right.
 * - If another thread or process reads /dev/stdin meanwhile, the job comes again without a failed attempt. This mount
 *   then serves the reader's jobs uncached, so such reads are right, but mapping /dev/stdin needs MAP_PRIVATE.
 * - If another thread or process copies the job with sendfile(2) or splice(2) meanwhile, as busybox's cat does, the
 *   attempt fails if the position reveals it. Otherwise the copy may end early, or with extra zeros.
 * - With `> /dev/stdin`, a seek to the end by another thread or process fails the attempt, and one that uses a mapping
 *   meanwhile may get SIGBUS.
 * - After `>&0`, a mapping of that descriptor gets SIGBUS.
 * - After `>&0`, a seek or pread(2) fails the attempt if it goes back past the last read to a place after the word,
 *   even one from tell() (service/readers/shift.h). Other seeks can be off by the length of the word, as those of
 *   wc -c, tail and fseek(3) are. */
#include "fs/jobs/job_source.h"

#include <errno.h>
#include <fcntl.h>

#define ANYONE (-1) /* in place of a thread's id: several threads, or one that the mount cannot see */

static pid_t thread_of(fuse_req_t req)
{
	return fuse_req_ctx(req)->pid != 0 ? fuse_req_ctx(req)->pid : ANYONE;
}

/* Whether `noted`, which is 0 if no thread was noted, may be another thread than this one. */
static bool is_other(pid_t noted, pid_t thread)
{
	return noted != 0 && (noted == ANYONE || noted != thread);
}

static bool other_is_awake(pid_t noted, pid_t thread)
{
	return is_other(noted, thread) && (noted == ANYONE || caller_sleeps(noted) != CALLER_AT_REST);
}

static bool other_may_write(const struct job_opening *opening, pid_t thread)
{
	return is_other(opening->writer, thread) &&
	       (opening->writer == ANYONE || caller_sleeps(opening->writer) <= opening->writer_sleeps);
}

static uint32_t reader_id(const struct job *job)
{
	return (uint32_t)node_log_number(&job->handle.fs->keep, job->handle.kept->node);
}

static uint32_t *uncached_entry(const struct job *job)
{
	return &job->handle.fs->uncached_readers[reader_id(job) % JOB_UNCACHED_COUNT];
}

bool job_doubt(struct job *job)
{
	struct keep_job *kept = job_kept(job);
	const bool open = job->source == &job_take_source && !(kept->flags & (JOB_DONE | JOB_ACCEPTED | JOB_DECLINED));
	kept->flags |= open ? JOB_DOUBTED : 0;
	return open;
}

/* Doubts the run because of a cached read, or a seek from the end, on this opening. */
static void doubt_read(struct job_opening *opening)
{
	if (job_doubt(opening->job) && opening->cached) {
		job_kept(opening->job)->flags |= JOB_EXCUSED;
		*uncached_entry(opening->job) = reader_id(opening->job) + 1;
	}
}

int job_doubt_replace_word(struct job *job)
{
	const bool excused = job_kept(job)->flags & JOB_EXCUSED;
	job->word = excused ? (struct service_word){.kind = SERVICE_WORD_RELEASE}
	                    : (struct service_word){.kind = SERVICE_WORD_RETRY, .reason = SERVICE_SHIFT_REASON};
	job_kept(job)->flags |= JOB_DECLINED;
	return job_words_refuse(job, -ECANCELED, "the job will be delivered again: " SERVICE_SHIFT_REASON);
}

void job_doubt_note_request(struct job *job, fuse_req_t req)
{
	const pid_t thread = fuse_req_ctx(req)->pid;
	for (struct job_opening *opening = job->openings; opening != NULL; opening = opening->next) {
		opening->reader = opening->reader == thread ? 0 : opening->reader;
		opening->writer = opening->writer == thread ? 0 : opening->writer;
	}
}

static void add_disturber(struct job_opening *opening, pid_t thread)
{
	opening->disturber = is_other(opening->disturber, thread) ? ANYONE : thread;
}

/* Notes that the thread is about to change the kernel's size. That is unfinished at least until its answer. */
static void note_change(struct job_opening *opening, pid_t thread, bool truncates)
{
	for (struct job_opening *other = opening->job->openings; other != NULL; other = other->next)
		add_disturber(other, thread);
	opening->writer = thread;
	opening->writer_sleeps = CALLER_AT_REST;
	opening->truncates = truncates;
}

void job_doubt_note_write(struct job_opening *opening, const struct write *write)
{
	const pid_t thread = thread_of(write->req);
	struct service_word word;
	/* A handler that answers has finished with its input, even if it has left the file open. */
	const bool answers = service_word_parse(&word, write->data, write->size, NULL) == 0 &&
	                     word.kind != SERVICE_WORD_WORKING;
	job_doubt_note_request(opening->job, write->req);
	for (struct job_opening *other = opening->job->openings; other != NULL && !answers; other = other->next)
		if (other->cached && other_is_awake(other->reader, thread))
			doubt_read(other);
	/* A splice(2) has moved the position past the record's end, so it has copied zeros. */
	if (opening->has_paged && !opening->has_written && (uint64_t)write->position > job_kept(opening->job)->size)
		job_doubt(opening->job);
	opening->has_written = true;
	note_change(opening, thread, false);
}

void job_doubt_note_answer(struct job_opening *opening)
{
	if (opening->writer <= 0 || (job_kept(opening->job)->flags & JOB_DONE) ||
	    opening->job->source != &job_take_source)
		return;
	opening->writer_sleeps = caller_sleeps(opening->writer);
	if (opening->writer_sleeps == CALLER_AT_REST)
		opening->writer = 0;
}

void job_doubt_note_xattr(struct job *job, fuse_req_t req)
{
	for (struct job_opening *opening = job->openings; opening != NULL; opening = opening->next)
		if (opening->truncates && opening->writer == fuse_req_ctx(req)->pid)
			opening->writer_sleeps = CALLER_AT_REST - 1; /* it may yet sleep for a lock, so it must rest */
}

void job_doubt_note_open(struct job_opening *opening, fuse_req_t req, int flags)
{
	struct job *const job = opening->job;
	const pid_t thread = thread_of(req);
	job_doubt_note_request(job, req);
	opening->cached = opening->next != NULL && job->source == &job_take_source && (flags & O_ACCMODE) == O_RDONLY &&
	                  *uncached_entry(job) != reader_id(job) + 1;
	for (struct job_opening *other = opening->next; other != NULL; other = other->next) {
		if (opening->cached && other_may_write(other, thread))
			add_disturber(opening, other->writer);
		if ((flags & O_TRUNC) && other_is_awake(other->reader, thread))
			doubt_read(other);
	}
	if (flags & O_TRUNC)
		note_change(opening, thread, true);
}

static bool other_may_truncate(const struct job *job, pid_t thread)
{
	const struct job_opening *opening = job->openings;
	while (opening != NULL && !(opening->truncates && other_may_write(opening, thread)))
		opening = opening->next;
	return opening != NULL;
}

void job_doubt_note_read(struct job_opening *opening, fuse_req_t req)
{
	const pid_t thread = thread_of(req);
	if (opening->cached ? is_other(opening->disturber, thread) : other_may_truncate(opening->job, thread))
		doubt_read(opening);
	opening->reader = other_is_awake(opening->reader, thread) ? ANYONE : thread;
}
