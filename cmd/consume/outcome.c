/* Turns a command's replies and exit status into an answer for its record. */
#include "cmd/consume/job.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct service_word ok = {.kind = SERVICE_WORD_OK};
static const struct service_word release = {.kind = SERVICE_WORD_RELEASE};
static const struct service_word retry = {.kind = SERVICE_WORD_RETRY};

static void answer(struct job *job, const struct service_word *word)
{
	assert(job->open);
	job->open = false;
	job->jobs->kind->say(job, word);
}

/* ---- Failed attempts ---- */

static bool is_last_attempt(const struct job *job)
{
	const uint64_t attempts = job->jobs->source->options->attempts;
	return attempts != 0 && job->attempt >= attempts;
}

/* Moves the record to the dead-letter log and acknowledges it. If that fails, answers with `otherwise`. */
static void set_aside(struct job *job, uint64_t attempts, const struct service_word *otherwise)
{
	bool delegated;
	const int status = dead_letter_append(job, attempts, &delegated);
	if (status != CLOG_OK)
		job->jobs->status = status;
	if (delegated && otherwise == &release)
		otherwise = &retry;
	answer(job, status == CLOG_OK && !delegated ? &ok : otherwise);
}

static void count_failure(struct job *job, const struct service_word *word)
{
	struct jobs *jobs = job->jobs;
	const bool moves = jobs->source->options->dead_letter != NULL;
	job->failed = job->read.record.offset;
	job->failure = *word;
	if (moves && (is_last_attempt(job) || word->kind == SERVICE_WORD_FAIL) && jobs->status == CLOG_OK &&
	    jobs->kind->has_record(job)) {
		set_aside(job, job->attempt, word);
		return;
	}
	if (!moves && is_last_attempt(job) && !jobs_are_ending(jobs))
		jobs->status = clog_fail(
			jobs->source->err, -ECANCELED,
			"record %" PRIu64
			" failed on every attempt and %s; use --dead-letter or 'clog reader skip' to get past it",
			job->failed, jobs->count == 1 ? "is blocking the reader" : "is still unacknowledged");
	answer(job, word);
}

void outcome_of_used_up(struct job *job)
{
	set_aside(job, job->attempt - 1, &release);
}

/* ---- Replies ---- */

static void note_run(struct jobs *jobs)
{
	jobs->has_run = true;
	jobs->suspect = JOB_NO_RECORD;
}

void outcome_of_word(struct job *job, const struct service_word *word)
{
	note_run(job->jobs);
	if (word->kind == SERVICE_WORD_OK || word->kind == SERVICE_WORD_RELEASE) {
		answer(job, word);
		return;
	}
	fprintf(stderr, "clog: record %" PRIu64 ": attempt %" PRIu64 " failed%s%s\n", job->read.record.offset,
	        job->attempt, word->reason[0] != '\0' ? ": " : "", word->reason);
	count_failure(job, word);
}

void outcome_of_garbled(struct job *job)
{
	struct jobs *jobs = job->jobs;
	const uint64_t offset = job->read.record.offset;
	if (input_fs_insist(&jobs->source->handlers->inputs.fs))
		fprintf(stderr,
		        "clog: record %" PRIu64 ": running the command again: it may have overwritten unread input by "
		        "writing a reply to its stdin\n",
		        offset);
	else
		jobs->status = clog_fail(
			jobs->source->err, -ENOTSUP,
			"record %" PRIu64 " stays unacknowledged: the command may have overwritten unread input by "
			"writing a reply to its stdin; write replies to \"$CLOG_WORDS\" instead, or use "
			"'touch /dev/stdin' for 'working'",
			offset);
	answer(job, &release);
}

/* ---- Exit statuses ---- */

/* Whether the queue continues past a record that always fails. Fetches the settings, as they may have changed. */
static bool gets_past_failures(struct jobs *jobs)
{
	struct jobs_source *source = jobs->source;
	struct service_reader reader;
	if (source->options->dead_letter != NULL || source->consumer != NULL)
		return source->options->dead_letter != NULL;
	if (jobs->kind->find_reader(jobs, &reader) != 0)
		reader = source->reader;
	return reader.delivery.attempts != 0 || (source->options->follow && reader.delivery.in_flight > 1);
}

/* Whether exit status 126 or 127 (the shell cannot run a program) counts as the record's failure. If the command is
 * broken, counting it would make every record a dead letter. If one record causes it, not counting it would stop the
 * workers for good. So it counts for one record at a time, and a second record in a row shows that the command is
 * broken. Retries prove nothing, because a quiet queue delivers nothing else. It never counts if the program is
 * missing, or if the queue cannot get past the record: that takes a dead-letter log, or in_flight above 1 and -f. */
static bool blames_record(struct job *job)
{
	struct jobs *jobs = job->jobs;
	const uint64_t offset = job->read.record.offset;
	if (job->handler.lacks_program || !gets_past_failures(jobs))
		return false;
	if (job->attempt > 1 && jobs->has_run)
		return true;
	if (jobs->suspect == JOB_NO_RECORD)
		jobs->suspect = offset;
	return jobs->suspect == offset;
}

/* Whether this failure would hit every record. If so, sets the error message with which clog exits. */
static bool is_general(struct job *job, int result)
{
	struct clog_error *err = job->jobs->source->err;
	if (result == -EBADMSG || result == -EMSGSIZE)
		return false;
	if (result >= 0 && result != HANDLER_NOT_EXECUTABLE && result != HANDLER_NOT_FOUND) {
		note_run(job->jobs);
		return result == 128 + SIGPIPE && output_check(err) != CLOG_OK;
	}
	if (result > 0 && blames_record(job))
		return false;
	if (result == -EPIPE)
		clog_error_set(
			err, -ENOEXEC,
			"cannot run the command: the helper process that forwards stderr ('exec-stderr') has exited");
	else
		handler_explain(result < 0 ? result : result == HANDLER_NOT_FOUND ? -ENOENT : -EACCES, err);
	return true;
}

static void fail_with_result(struct job *job, int result)
{
	const char *const line = job->handler.line;
	struct service_word word = retry;
	char text[2 * SERVICE_FAILURE_SIZE];
	if (result < 0)
		snprintf(text, sizeof text, "%s",
		         result == -EBADMSG ? "the record's key and headers are damaged"
		                            : "the record's key cannot be passed in an environment variable");
	else
		snprintf(text, sizeof text, "status %d%s%s", result, line[0] != '\0' ? ": " : "", line);
	service_failure_copy(word.reason, text, strlen(text));
	if (result < 0)
		fprintf(stderr, "clog: record %" PRIu64 ": attempt %" PRIu64 " failed: %s\n", job->read.record.offset,
		        job->attempt, text);
	else
		fprintf(stderr, "clog: record %" PRIu64 ": attempt %" PRIu64 " failed with status %d\n",
		        job->read.record.offset, job->attempt, result);
	count_failure(job, &word);
}

bool outcome_may_be_stop(const struct job *job)
{
	const struct jobs_source *source = job->jobs->source;
	return job->handler.result > 0 && (source->consumer == NULL || is_last_attempt(job));
}

void outcome_of_result(struct job *job)
{
	struct jobs *jobs = job->jobs;
	const int result = job->handler.result;
	if (result == 0) {
		outcome_of_word(job, &ok);
	} else if (*jobs->source->stop_signal != 0) {
		answer(job, &release);
	} else if (is_general(job, result)) {
		jobs->status = CLOG_FAILED;
		answer(job, &release);
	} else {
		fail_with_result(job, result);
	}
}
