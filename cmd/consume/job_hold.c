/* Gets records by holding the reader. This process itself counts the attempts, and waits between them. */
#include "cmd/consume/job.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/param.h>

#define BACKOFF_MIN_MS 100u
#define BACKOFF_MAX_MS 30000u

int jobs_next_held(struct jobs_source *source, int timeout_ms, struct service_read *read)
{
	const int rc = client_consumer_next(source->consumer, timeout_ms, &read->record, &read->data);
	read->data_size = read->record.size;
	if (rc == -ESTALE)
		fprintf(stderr, "clog: the records before offset %" PRIu64 " were trimmed before they could be read\n",
		        read->record.offset);
	else if (rc != -EAGAIN && rc != -ENOENT)
		source->error = rc;
	return rc;
}

void jobs_warn_if_early(struct jobs_source *source)
{
	const char *const wait = source->warned_early ? NULL : client_consumer_early(source->consumer);
	if (wait == NULL)
		return;
	fprintf(stderr, "clog: warning: ignoring %s: this command consumes the jobs of '%s' early; to wait, use %s\n",
	        wait, source->reader.name, source->options->command != NULL ? "--jobs" : "--exec");
	source->warned_early = true;
}

/* Whether the pause before a retry still lasts. A skip, a seek, a trim or new delivery settings end it early. */
static bool is_pausing(struct job *job)
{
	struct jobs_source *source = job->jobs->source;
	if (jobs_now_ms() >= job->again_ms || !client_consumer_stays_at(source->consumer, source->answer.offset))
		job->again_ms = 0;
	else if (source->answer.word.pause_ns != 0)
		client_consumer_working(source->consumer); /* or the reader's timeout would cut the pause short */
	return job->again_ms != 0;
}

/* Checks the record itself, because the server that renews the hold may not know yet that the log has due times. */
static bool has_due_time(const struct service_record *record)
{
	struct service_due due;
	return service_due_find(&due, record->attributes, record->time_ns);
}

static bool fetch(struct job *job)
{
	struct jobs_source *source = job->jobs->source;
	struct service_read read = {0};
	if (is_pausing(job))
		return false;
	const int rc = jobs_next_held(source, JOBS_LOOK_MS, &read);
	job->jobs->done = rc == -ENOENT;
	if (rc == 0 && !source->lacks_takes && has_due_time(&read.record))
		source->error = JOBS_NEED_TAKES;
	if (rc != 0 || source->error != 0)
		return false;
	if (!source->lacks_takes)
		jobs_warn_if_early(source);
	const bool same = source->answer.attempt != 0 && read.record.offset == source->answer.offset;
	const bool acknowledged = source->answer.word.kind == SERVICE_WORD_OK;
	if (same && acknowledged)
		fprintf(stderr,
		        "clog: record %" PRIu64 " is being delivered again: its acknowledgement was not saved, or the "
		        "reader was rewound\n",
		        read.record.offset);
	job->attempt = same && !acknowledged ? source->answer.attempt : 1;
	job->read = read;
	return true;
}

static uint64_t pause_ms(const struct job *job, const struct service_word *word)
{
	if (word->pause_ns != 0)
		return word->pause_ns / 1000000 + 1;
	if (word->kind == SERVICE_WORD_OK || word->kind == SERVICE_WORD_RELEASE)
		return 0;
	return MIN(BACKOFF_MIN_MS << MIN(job->attempt - 1, 9), BACKOFF_MAX_MS);
}

static void say(struct job *job, const struct service_word *word)
{
	struct jobs_source *source = job->jobs->source;
	const bool releases = word->kind == SERVICE_WORD_RELEASE;
	if (word->kind == SERVICE_WORD_WORKING) {
		client_consumer_working(source->consumer);
		return;
	}
	if (word->kind == SERVICE_WORD_OK)
		client_consumer_acknowledge(source->consumer);
	else
		client_consumer_repeat(source->consumer); /* redelivered only if we still hold the reader */
	job->again_ms = jobs_now_ms() + pause_ms(job, word);
	source->answer = (struct jobs_answer){.offset = job->read.record.offset,
	                                      .attempt = job->attempt + !releases,
	                                      .word = *word,
	                                      .until_ms = job->again_ms};
	/* Switch to takes: only they let later records overtake a postponed one. But they would skip a kept record. */
	if (releases && word->pause_ns != 0 && !source->lacks_takes &&
	    !client_consumer_is_overtaken(source->consumer, job->read.record.offset))
		source->error = JOBS_NEED_TAKES;
}

static bool has_record(const struct job *job)
{
	return client_consumer_holds(job->jobs->source->consumer);
}

static bool tend(struct job *job)
{
	return false;
}

/* Opens a separate connection, because the consumer owns the main one. */
static int find_reader(struct jobs *jobs, struct service_reader *reader)
{
	struct clog_error err = {0};
	struct remote remote;
	int status = remote_open(&remote, jobs->source->target, 1, &err);
	if (status == CLOG_OK) {
		status = remote_reader(&remote, jobs->source->reader.name, reader, &err);
		remote_close(&remote);
	}
	return status == CLOG_OK ? 0 : -EHOSTUNREACH;
}

/* Waits while a command runs or a pause lasts. Otherwise returns at once, because fetch waits for the next record. */
static void wait_for_news(struct jobs *jobs, bool busy)
{
	const uint64_t now_ms = jobs_now_ms(), again_ms = jobs->all[0].again_ms;
	const uint64_t wait_ms = busy ? JOB_LISTEN_MS : again_ms > now_ms ? MIN(again_ms - now_ms, JOBS_LOOK_MS) : 0;
	if (wait_ms > 0)
		poll(&(struct pollfd){.fd = jobs->source->handlers->news, .events = POLLIN}, 1, (int)wait_ms);
}

static void run(struct jobs *jobs)
{
	client_consumer_yield_to_takes(jobs->source->consumer);
	jobs->all[0].again_ms = jobs->source->answer.until_ms;
	jobs_loop(jobs);
}

const struct job_kind job_hold_kind = {.run = run,
                                       .fetch = fetch,
                                       .say = say,
                                       .has_record = has_record,
                                       .tend = tend,
                                       .find_reader = find_reader,
                                       .wait = wait_for_news};
