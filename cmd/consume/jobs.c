/* The loop of clog read --exec, and the states of its slots. */
#include "cmd/consume/job.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* A signal to a whole process group or cgroup may kill a command first. So a failure counts only after this delay. */
#define STOP_LAG_MS 250u
#define CHECK_MS 1000u      /* the interval between checks for a hanging command that still has its record */
#define GRACE_MAX_MS 10000u /* a command may overrun the timeout by the timeout again, but at most by this */

static const struct service_word working = {.kind = SERVICE_WORD_WORKING};

uint64_t jobs_now_ms(void)
{
	return uv_hrtime() / 1000000;
}

bool jobs_are_ending(const struct jobs *jobs)
{
	return jobs->done || jobs->status != CLOG_OK || jobs->source->error != 0 || *jobs->source->stop_signal != 0;
}

static void start(struct job *job)
{
	struct jobs_source *source = job->jobs->source;
	source->begun = job->open = true;
	if (source->options->dead_letter != NULL && job->attempt > source->options->attempts) {
		outcome_of_used_up(job);
		return;
	}
	const int rc = handler_start(&job->handler, source->handlers, &job->read, job->attempt);
	if (rc != 0) {
		job->handler.result = rc;
		outcome_of_result(job);
		return;
	}
	job->state = JOB_RUNNING;
	job->heard_ms = jobs_now_ms();
	job->due_ms = job->heard_ms + CHECK_MS;
}

/* Handles the command's replies. The first other than `working` decides; later ones are drained so it cannot block. */
static void listen_to(struct job *job, bool ended)
{
	struct jobs *jobs = job->jobs;
	const struct handler_words words = handler_input_listen(&job->handler.input, ended);
	if (!job->open)
		return;
	if (words.stray && !jobs->warned)
		fprintf(stderr,
		        "clog: ignoring an unknown reply from the command; expected " SERVICE_WORDS_SYNTAX "\n");
	jobs->warned |= words.stray;
	if (words.working || words.decided)
		job->heard_ms = jobs_now_ms();
	if (words.garbled)
		outcome_of_garbled(job);
	else if (words.decided)
		outcome_of_word(job, &words.word);
	else if (words.working)
		jobs->kind->say(job, &working);
}

/* Kills a command that has lost or answered its record and has overrun the reader's timeout: it could occupy its slot
 * forever. The timeout is fetched each time, because it may have been raised. */
static void check_for_hang(struct job *job)
{
	struct jobs *jobs = job->jobs;
	struct service_reader reader;
	job->due_ms = jobs_now_ms() + CHECK_MS;
	if (job->handler.child == 0 || (job->open && jobs->kind->has_record(job)))
		return;
	const uint64_t timeout_ms = jobs->kind->find_reader(jobs, &reader) == 0 ? reader.delivery.timeout_ns / 1000000
	                                                                        : 0;
	const uint64_t limit_ms = job->heard_ms + timeout_ms + MIN(timeout_ms, GRACE_MAX_MS), now_ms = jobs_now_ms();
	job->due_ms = now_ms + GRACE_MAX_MS;
	if (timeout_ms == 0)
		return;
	if (now_ms < limit_ms) {
		job->due_ms = MIN(job->due_ms, limit_ms);
		return;
	}
	fprintf(stderr, "clog: record %" PRIu64 ": killing the command because it exceeded the reader's timeout\n",
	        job->read.record.offset);
	const pid_t survivor = handler_kill(&job->handler);
	if (survivor != 0)
		fprintf(stderr,
		        "clog: record %" PRIu64
		        ": cannot end process %d, which belongs to another user; it may run beside the next attempt\n",
		        job->read.record.offset, survivor);
}

static void watch_command(struct job *job, bool reaps, bool listens)
{
	struct jobs *jobs = job->jobs;
	const bool ended = handler_ended(&job->handler, jobs->source->handlers, reaps);
	if (ended || listens)
		listen_to(job, ended);
	if (!ended) {
		if (listens && jobs_now_ms() >= job->due_ms)
			check_for_hang(job);
		return;
	}
	handler_input_close(&job->handler.input);
	job->state = JOB_IDLE;
	if (job->open && outcome_may_be_stop(job)) {
		job->state = JOB_FAILED;
		job->due_ms = jobs_now_ms() + STOP_LAG_MS;
		jobs->kind->say(job, &working);
	} else if (job->open) {
		outcome_of_result(job);
	}
}

/* Moves a slot through its states. Returns whether it is busy with a command or a record. */
static bool advance(struct job *job, bool reaps, bool listens)
{
	struct jobs *jobs = job->jobs;
	if (job->state == JOB_RUNNING)
		watch_command(job, reaps, listens);
	if (job->state == JOB_FAILED && (jobs_now_ms() >= job->due_ms || *jobs->source->stop_signal != 0)) {
		job->state = JOB_IDLE;
		outcome_of_result(job);
	}
	jobs->kind->tend(job);
	while (job->state == JOB_IDLE && !jobs_are_ending(jobs) && jobs->kind->fetch(job))
		start(job);
	return jobs->kind->tend(job) || job->state != JOB_IDLE;
}

void jobs_loop(struct jobs *jobs)
{
	const struct relay *relay = &jobs->source->handlers->relay;
	for (;;) {
		const bool reaps = handlers_take_news(jobs->source->handlers), ending = jobs_are_ending(jobs);
		const bool listens = jobs_now_ms() >= jobs->listen_ms;
		bool busy = false, exited = false;
		if (listens)
			jobs->listen_ms = jobs_now_ms() + JOB_LISTEN_MS / 2;
		for (struct job *job = jobs->all; job < jobs->all + jobs->count; job++) {
			busy |= advance(job, reaps, listens);
			exited |= job->state == JOB_RUNNING && job->handler.child == 0;
		}
		if (ending && !busy)
			return;
		/* Do not wait if an exited command found the relay busy with another slot, and it is free now. */
		if (ending == jobs_are_ending(jobs) && !(exited && relay->asked == 0))
			jobs->kind->wait(jobs, busy);
	}
}

int jobs_run(struct jobs_source *source)
{
	const size_t count = source->options->jobs > 1 ? (size_t)source->options->jobs : 1;
	struct jobs *jobs = malloc(sizeof *jobs + count * sizeof(struct job));
	if (jobs == NULL) {
		source->error = -ENOMEM;
		return CLOG_OK;
	}
	*jobs = (struct jobs){.source = source,
	                      .kind = source->consumer != NULL ? &job_hold_kind : &job_take_kind,
	                      .suspect = JOB_NO_RECORD,
	                      .count = count};
	for (size_t i = 0; i < count; i++)
		jobs->all[i] = (struct job){.jobs = jobs, .failed = JOB_NO_RECORD};
	source->begun = false;
	jobs->kind->run(jobs);
	dead_letter_finish(jobs);
	const int status = jobs->status;
	free(jobs);
	return status;
}
