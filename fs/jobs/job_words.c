/* job_words: parses the replies that a worker writes to take or pending. The first reply for a record is final: a
 * script that writes `ok` after its handler has written `retry` must not acknowledge. */
#include "fs/jobs/job_source.h"

#include "base/error/error.h"
#include "base/observe/observe.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* The part of a write that is not parsed yet. */
struct rest {
	const char *at, *end;
};

static void pass_space(struct rest *rest)
{
	while (rest->at < rest->end && isspace((unsigned char)*rest->at))
		rest->at++;
}

static bool is_blank(struct rest rest)
{
	pass_space(&rest);
	return rest.at == rest.end;
}

/* Skips white space, and then `word` if that comes next. Returns whether it did. */
static bool pass_word(struct rest *rest, const char *word)
{
	const size_t size = strlen(word);
	pass_space(rest);
	const size_t left = (size_t)(rest->end - rest->at);
	if (left < size || memcmp(rest->at, word, size) != 0 ||
	    (left > size && !isspace((unsigned char)rest->at[size])))
		return false;
	rest->at += size;
	return true;
}

static bool says_lines(struct rest rest, uint64_t *lines)
{
	if (!pass_word(&rest, "ok"))
		return false;
	while (rest.at < rest.end && isblank((unsigned char)*rest.at))
		rest.at++;
	const char *const digits = rest.at;
	for (*lines = 0; rest.at < rest.end && isdigit((unsigned char)*rest.at) && *lines < UINT64_MAX / 10; rest.at++)
		*lines = *lines * 10 + (uint64_t)(*rest.at - '0');
	return rest.at > digits && is_blank(rest);
}

/* Whether the text is meant to hand the record back, even if its arguments are invalid. */
static bool declines(struct rest rest)
{
	return pass_word(&rest, "release") || pass_word(&rest, "retry") || pass_word(&rest, "fail");
}

int job_words_refuse(struct job *job, int error, const char *reason)
{
	char path[FS_PATH_SIZE];
	job_path(job, path);
	explain_note(job->handle.fs, job->handle.opener.uid, 0, path, error, reason);
	if (job->refusal_logged)
		return error;
	job->refusal_logged = true;
	observe_event(OBSERVE_WARNING, "word_refused", OBSERVE_TEXT("file", path),
	              OBSERVE_NUMBER("pid", job->handle.kept->pid), OBSERVE_TEXT("reason", reason));
	return error;
}

/* Sets *position to how far the handler has read, or returns why it cannot acknowledge. The file position counts, since
 * a shell reads ahead and seeks back. If it is 0, as after pread(2), mmap(2) or a reopen, the furthest read counts. */
static int find_progress(const struct job *job, const struct write *write, uint64_t *position)
{
	const struct keep_job *kept = job_kept(job);
	const bool is_take = job->source == &job_take_source;
	const uint64_t sizer = job->handle.kept->value, writer = (uint64_t)fuse_req_ctx(write->req)->pid + 1;
	if ((write->file.flags & O_ACCMODE) == O_WRONLY && !is_take)
		return -EBADF;
	if (*position == 0 || (write->file.flags & O_APPEND))
		*position = kept->furthest;
	/* A stat by another thread counts as handling, as for wc -c. The writer's own does not: echo makes one. */
	const bool sized = sizer != 0 && sizer != writer && (is_take || kept->size == 0);
	const bool handled = (kept->flags & (JOB_READ | JOB_HANDLED)) || sized;
	return handled || ((kept->flags & JOB_SHOWN) && *position > 0) ? 0 : -ENODATA;
}

/* Refuses `release`, `retry` and `fail` on pending. `release TIME` also blocks a later `ok`, so that the script around
 * a handler cannot acknowledge a record that the handler meant to postpone. */
static int refuse_decline(struct job *job, const struct write *write)
{
	struct service_word word;
	if (service_word_parse(&word, write->data, write->size, NULL) != 0 || word.kind != SERVICE_WORD_RELEASE ||
	    word.pause_ns == 0)
		return job_words_refuse(job, -EINVAL,
		                        "'release', 'retry' and 'fail' work only on the 'take' file; close the "
		                        "'pending' file to have its records delivered again");
	job_kept(job)->flags |= JOB_DECLINED;
	return job_words_refuse(job, -EINVAL,
	                        "'release TIME' works only on the 'take' file; close and reopen the 'pending' file to "
	                        "continue");
}

static int read_decline(struct job *job, const struct write *write, uint64_t position, enum job_saying *saying)
{
	struct keep_job *kept = job_kept(job);
	struct clog_error err;
	if (job->source->decline == NULL)
		return refuse_decline(job, write);
	if (kept->flags & (JOB_DONE | JOB_ACCEPTED))
		return -EALREADY;
	kept->flags |= JOB_DECLINED;
	if (!(kept->flags & JOB_SHOWN)) {
		job->source->end(job);
		job_changed(job);
	}
	if (service_word_parse(&job->word, write->data, write->size, &err) != 0)
		return job_words_refuse(job, -EINVAL, err.text);
	if (job->word.kind == SERVICE_WORD_RETRY && !(kept->flags & JOB_SHOWN))
		return job_words_refuse(job, -ENODATA,
		                        "no job to retry; read a job from this file before writing 'retry'");
	if (job->word.kind == SERVICE_WORD_RELEASE && job->word.pause_ns != 0 && !(kept->flags & JOB_SHOWN))
		return job_words_refuse(job, -ENODATA,
		                        "no job to postpone; read a job from this file before writing 'release TIME'");
	if (job->word.kind == SERVICE_WORD_FAIL && find_progress(job, write, &position) != 0)
		return job_words_refuse(job, -ENODATA,
		                        "no job to mark as failed; read a job from this file before writing 'fail'");
	*saying = kept->flags & JOB_SHOWN ? JOB_SAYS_DECLINE : JOB_SAYS_NOTHING;
	return 0;
}

int job_words_read(struct job *job, const struct write *write, uint64_t *position, enum job_saying *saying)
{
	const struct rest text = {write->data, write->data + write->size};
	const uint32_t flags = job_kept(job)->flags;
	/* Once the record is handed back, accept any text: bash writes each line of a reason separately. */
	const bool handed_back = job->source->decline != NULL && (flags & JOB_DECLINED) &&
	                         ((flags & JOB_DONE) || !(flags & JOB_SHOWN));
	struct clog_error err;
	*saying = JOB_SAYS_NOTHING;
	job->word_passed = false;
	job->word_error = 0;
	job->tally = (struct job_tally){.position = job->handle.kept->counted};
	if (is_blank(text))
		return 0;
	if (declines(text))
		return handed_back ? 0 : read_decline(job, write, *position, saying);
	if (job->source->count != NULL && says_lines(text, &job->tally.lines)) {
		*saying = JOB_SAYS_LINES;
		return flags & JOB_DECLINED ? -EALREADY : find_progress(job, write, position);
	}
	if (service_word_parse(&job->word, write->data, write->size, &err) != 0) {
		const char *reason = job->source->count != NULL
		                             ? "invalid reply: 'pending' accepts 'ok', 'ok N' or 'working'"
		                             : err.text;
		return handed_back ? 0 : job_words_refuse(job, -EINVAL, reason);
	}
	if (job->word.kind == SERVICE_WORD_WORKING) {
		*saying = flags & JOB_SHOWN ? JOB_SAYS_WORKING : JOB_SAYS_NOTHING;
		return handed_back ? -EALREADY : 0;
	}
	*saying = JOB_SAYS_OK;
	const int rc = flags & JOB_DECLINED ? -EALREADY : find_progress(job, write, position);
	return rc == -ENODATA ? job_words_refuse(job, rc,
	                                         "nothing to acknowledge; read from this file before writing 'ok', on "
	                                         "the same descriptor: { handler && echo ok >&0; } <> FILE")
	                      : rc;
}
