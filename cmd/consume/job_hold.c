/* Records under a hold. This process counts the attempts, and waits between them. */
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
		fprintf(stderr, "clog: the records before %" PRIu64 " were trimmed before they were read\n",
		        read->record.offset);
	else if (rc != -EAGAIN && rc != -ENOENT)
		source->error = rc;
	return rc;
}

static bool fetch(struct job *job)
{
	struct jobs *jobs = job->jobs;
	struct service_read read = {0};
	if (jobs_now_ms() < job->again_ms) {
		if (job->failure.pause_ns != 0)
			client_consumer_working(jobs->source->consumer); /* or the timeout would cut the pause short */
		return false;
	}
	const int rc = jobs_next_held(jobs->source, JOBS_LOOK_MS, &read);
	jobs->done = rc == -ENOENT;
	if (rc != 0)
		return false;
	const bool same = jobs->source->begun && read.record.offset == job->read.record.offset;
	if (same && job->hold.next_attempt == 0)
		fprintf(stderr,
		        "clog: record %" PRIu64 " comes again: the reader was moved, or lost as by its timeout\n",
		        read.record.offset);
	job->attempt = same ? MAX(job->hold.next_attempt, 1) : 1;
	job->read = read;
	return true;
}

static uint64_t pause_ms(const struct job *job, const struct service_word *word)
{
	if (word->pause_ns != 0)
		return word->pause_ns / 1000000 + 1;
	return MIN(BACKOFF_MIN_MS << MIN(job->attempt - 1, 9), BACKOFF_MAX_MS);
}

static void say(struct job *job, const struct service_word *word)
{
	struct client_consumer *consumer = job->jobs->source->consumer;
	if (word->kind == SERVICE_WORD_WORKING) {
		client_consumer_working(consumer);
	} else if (word->kind == SERVICE_WORD_OK) {
		client_consumer_acknowledge(consumer);
		job->hold.next_attempt = 0;
	} else {
		const bool failed = word->kind != SERVICE_WORD_RELEASE;
		client_consumer_repeat(consumer); /* it comes again only if the reader is still ours */
		job->hold.next_attempt = job->attempt + failed;
		job->again_ms = failed ? jobs_now_ms() + pause_ms(job, word) : 0;
	}
}

static bool has_record(const struct job *job)
{
	return client_consumer_holds(job->jobs->source->consumer);
}

static bool tend(struct job *job)
{
	return false;
}

/* Over a connection of its own: the consumer owns the other one. */
static int find_delivery(struct jobs *jobs, struct service_delivery *delivery)
{
	struct clog_error err = {0};
	struct service_reader reader = {0};
	struct remote remote;
	int status = remote_open(&remote, jobs->source->target, 1, &err);
	if (status == CLOG_OK) {
		status = remote_reader(&remote, jobs->source->reader.name, &reader, &err);
		remote_close(&remote);
	}
	*delivery = reader.delivery;
	return status == CLOG_OK ? 0 : -EHOSTUNREACH;
}

/* A job that has no command and no pause waits in fetch. */
static void wait_for_news(struct jobs *jobs, bool busy)
{
	const uint64_t now_ms = jobs_now_ms(), again_ms = jobs->all[0].again_ms;
	const uint64_t wait_ms = busy ? JOB_LISTEN_MS : again_ms > now_ms ? MIN(again_ms - now_ms, JOBS_LOOK_MS) : 0;
	if (wait_ms > 0)
		poll(&(struct pollfd){.fd = jobs->source->handlers->news, .events = POLLIN}, 1, (int)wait_ms);
}

const struct job_kind job_hold_kind = {.run = jobs_loop,
                                       .fetch = fetch,
                                       .say = say,
                                       .has_record = has_record,
                                       .tend = tend,
                                       .find_delivery = find_delivery,
                                       .wait = wait_for_news};
