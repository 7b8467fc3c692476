/* Gets records by takes from the work queue. The cluster counts the attempts, and waits between them. */
#include "cmd/consume/job.h"

#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#define DAMAGE_PAUSE_MS 3000u /* how long a slot pauses after getting a record that cannot be read */
#define REPEAT_MS 3000u       /* the interval for repeating a `release TIME` that the cluster has not stored */
#define LOOK_SHARE 4u         /* the interval between checks for the end, as a multiple of one check's duration */
#define LOOK_MAX_MS 10000u    /* the upper bound for the interval between checks for the end */

static struct service *service_of(const struct jobs *jobs)
{
	return jobs->source->remote->service;
}

static void wake(void *jobs)
{
	uv_stop(&((struct jobs *)jobs)->source->remote->loop);
}

/* ---- A take ---- */

static void on_take(struct service_take *take, void *arg)
{
	struct job *job = arg;
	struct service_cursor *cursor = &job->taking.cursor;
	if (take->state == SERVICE_TAKE_IN_HAND) {
		service_cursor_drop(cursor);
		cursor->offset = take->offset;
		service_cursor_peek(cursor, 1); /* reading inside this callback saves a round trip */
	}
	wake(job->jobs);
}

static void end_take(struct job *job)
{
	if (job->taking.asked)
		service_take_end(service_of(job->jobs), &job->taking.take, SERVICE_TAKE_UNSEEN);
	job->taking.asked = job->taking.seen = job->taking.repeats = false;
}

/* Ends the take, which leaves its record to other workers, and pauses the slot. A permanent error stops all slots. With
 * --follow, a damaged record is not permanent: the cluster may repair it, or an operator skip it. */
static void pause_job(struct job *job, int error)
{
	static const int passing[] = {0,          -EAGAIN, -ECANCELED, -EHOSTUNREACH, -ENOENT,
	                              -ESHUTDOWN, -ENOSPC, -ESTALE,    -ETIMEDOUT};
	struct jobs_source *source = job->jobs->source;
	const bool damaged = error == -EIO && source->options->follow;
	for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++)
		error = error == passing[i] ? 0 : error;
	end_take(job);
	job->again_ms = jobs_now_ms() + (damaged ? DAMAGE_PAUSE_MS : JOBS_LOOK_MS);
	if (damaged)
		fprintf(stderr, "clog: cannot read a record: %s; retrying\n", remote_meaning(error));
	else if (error != 0)
		source->error = error;
}

/* Whether the cluster has taken the record back after `release TIME`, but has not stored the time. */
static bool has_lost_time(const struct job *job)
{
	const struct service_take *take = &job->taking.take;
	const struct jobs_answer *answer = &job->taking.owed.answer;
	return job->taking.owed.forget_ms != 0 && answer->word.kind == SERVICE_WORD_RELEASE &&
	       answer->offset == take->offset && (take->status == -EPROTONOSUPPORT || take->status == -ENOSPC);
}

static void report(const struct job *job)
{
	const struct service_take *take = &job->taking.take;
	if (has_lost_time(job))
		fprintf(stderr,
		        "clog: record %" PRIu64
		        " was postponed, but may be redelivered early: cannot save the delay because %s\n",
		        take->offset,
		        take->status == -ENOSPC ? "the cluster is out of space"
		                                : "a member runs an old version of clog");
	else if (take->status == -EPROTONOSUPPORT)
		fprintf(stderr,
		        "clog: record %" PRIu64 ": the server is too old to support 'retry TIME' or 'fail'; retrying "
		        "after the normal delay instead\n",
		        take->offset);
	else if (take->status != 0)
		fprintf(stderr, "clog: record %" PRIu64 " may be delivered again: %s\n", take->offset,
		        take->status == -ECANCELED
		                ? "it is no longer assigned to this worker (the job may have timed out)"
		                : remote_meaning(take->status));
}

/* Cleans up a take that the cluster has ended, and reports a failure. */
static void close_take(struct job *job)
{
	struct jobs *jobs = job->jobs;
	const struct service_take *take = &job->taking.take;
	const bool seen = job->taking.seen, lost = seen && has_lost_time(job);
	if (seen) {
		if (!lost || !job->taking.repeats)
			report(job);
		jobs->taking.look_ms = take->offset + 1 >= jobs->source->end ? 0 : jobs_now_ms() + JOBS_LOOK_MS;
		if (job->taking.owed.answer.offset == take->offset)
			job->taking.owed.forget_ms = lost ? jobs_now_ms() + REPEAT_MS : 0;
	}
	if (lost)
		pause_job(job, 0);
	else if (take->status == 0 || (seen && take->status == -EPROTONOSUPPORT))
		end_take(job);
	else
		pause_job(job, take->status);
}

static void begin_take(struct job *job)
{
	struct jobs *jobs = job->jobs;
	struct service_take *take = &job->taking.take;
	*take = (struct service_take){.reader = jobs->source->reader.id, .worker.pid = (uint32_t)getpid()};
	int rc = getrandom(&take->token, sizeof take->token, 0) < 0 ? -errno : 0;
	if (rc == 0)
		rc = service_take(service_of(jobs), take, on_take, job);
	job->taking.asked = rc == 0;
	if (rc != 0)
		pause_job(job, rc);
}

static bool has_record(const struct job *job)
{
	return job->taking.asked && job->taking.take.state == SERVICE_TAKE_IN_HAND;
}

/* Sends a reply for the record. The result is ignored: only a take that is over refuses, and close_take reports it. */
static void say(struct job *job, const struct service_word *word)
{
	const uint64_t now_ms = jobs_now_ms();
	if (word->kind == SERVICE_WORD_RELEASE && word->pause_ns != 0) {
		job->taking.owed.answer = (struct jobs_answer){.offset = job->taking.take.offset,
		                                               .word = *word,
		                                               .until_ms = now_ms + word->pause_ns / 1000000};
		job->taking.owed.repeat_ms = job->taking.owed.forget_ms = now_ms + REPEAT_MS;
	}
	service_take_say(service_of(job->jobs), &job->taking.take, word);
}

/* Copies into this slot the latest unsaved answer that any slot has for its record. Returns whether there is one. */
static bool collect_owed(struct job *job, uint64_t now_ms)
{
	const struct jobs *jobs = job->jobs;
	const struct job *last = NULL;
	for (const struct job *other = jobs->all; other < jobs->all + jobs->count; other++)
		if (now_ms < other->taking.owed.forget_ms &&
		    other->taking.owed.answer.offset == job->taking.take.offset &&
		    (last == NULL || other->taking.owed.repeat_ms > last->taking.owed.repeat_ms))
			last = other;
	if (last != NULL && last != job)
		job->taking.owed = last->taking.owed;
	return last != NULL;
}

/* If the record came back because the cluster did not store its last answer, repeats that answer instead of running the
 * command, and returns true. */
static bool repeats_answer(struct job *job)
{
	static const struct service_word working = {.kind = SERVICE_WORD_WORKING};
	const uint64_t now_ms = jobs_now_ms();
	if (!collect_owed(job, now_ms))
		return false;
	struct service_word word = job->taking.owed.answer.word;
	const uint64_t until_ms = job->taking.owed.answer.until_ms;
	if (word.kind == SERVICE_WORD_RELEASE && now_ms >= until_ms) {
		job->taking.owed.forget_ms = 0;
		return false;
	}
	if (now_ms < job->taking.owed.repeat_ms) {
		job->taking.owed.forget_ms = now_ms + REPEAT_MS;
		say(job, &working);
		return true;
	}
	if (word.pause_ns != 0)
		word.pause_ns = now_ms < until_ms ? MIN((until_ms - now_ms) * 1000000, word.pause_ns) : 1;
	job->taking.seen = true;
	job->taking.repeats = job->taking.owed.repeat_ms != 0;
	say(job, &word);
	return true;
}

static bool fetch(struct job *job)
{
	struct service_cursor *cursor = &job->taking.cursor;
	if (!job->taking.asked && jobs_now_ms() >= job->again_ms)
		begin_take(job);
	if (!has_record(job))
		return false;
	const int rc = service_cursor_peek(cursor, 1);
	if (rc < 0 || job->taking.take.offset >= job->jobs->source->end)
		pause_job(job, rc < 0 ? rc : 0);
	if (rc != SERVICE_DONE || !job->taking.asked || repeats_answer(job))
		return false;
	job->read = (struct service_read){
		.record = cursor->record, .data = cursor->data, .data_size = cursor->record.size};
	job->attempt = job->taking.take.attempt;
	job->taking.seen = true;
	return true;
}

/* Ends finished takes. A take that is over stays until its command has answered, since a late `ok` may still count. */
static bool tend(struct job *job)
{
	if (job->taking.asked && job->taking.take.state == SERVICE_TAKE_OVER && !job->open)
		close_take(job);
	if (jobs_are_ending(job->jobs) && !job->taking.seen)
		end_take(job);
	return job->taking.seen || job->taking.cursor.waiting;
}

/* ---- The loop ---- */

static int find_reader(struct jobs *jobs, struct service_reader *reader)
{
	struct service_command command = {.kind = SERVICE_FIND_READERS, .log = jobs->source->reader.log};
	const int rc = remote_command(jobs->source->remote, &command);
	return rc != 0 ? rc : service_reader(service_of(jobs), jobs->source->reader.id, reader);
}

/* Checks whether all records are done. A check that lists many waiting records is slow, and so runs less often. */
static void look_for_end(struct jobs *jobs)
{
	const uint64_t begun_ms = jobs_now_ms();
	jobs->done = job_end_is_reached(jobs);
	const uint64_t now_ms = jobs_now_ms();
	jobs->taking.look_ms = now_ms + MAX(JOBS_LOOK_MS, MIN(LOOK_SHARE * (now_ms - begun_ms), LOOK_MAX_MS));
}

static void on_time(uv_timer_t *timer)
{
	wake(timer->data);
}

/* Stops polling: the descriptor stays readable until jobs_loop drains it, so a nested run of the loop would spin. */
static void on_news(uv_poll_t *news, int status, int events)
{
	uv_poll_stop(news);
	wake(news->data);
}

static void wait_for_news(struct jobs *jobs, bool busy)
{
	if (!busy && !jobs->source->options->follow && jobs_now_ms() >= jobs->taking.look_ms) {
		look_for_end(jobs);
		return;
	}
	uv_timer_start(&jobs->taking.timer, on_time, busy ? JOB_LISTEN_MS : JOBS_LOOK_MS, 0);
	if (!uv_is_active((uv_handle_t *)&jobs->taking.news))
		uv_poll_start(&jobs->taking.news, UV_READABLE, on_news);
	uv_run(&jobs->source->remote->loop, UV_RUN_ONCE);
}

/* After the switch from a hold to takes, carries over the pause and reason of a failed or postponed record. */
static void inherit_answer(struct jobs *jobs)
{
	const struct jobs_answer *answer = &jobs->source->answer;
	if (answer->word.kind == SERVICE_WORD_OK)
		return;
	jobs->all[0].taking.owed.answer = *answer;
	jobs->all[0].taking.owed.forget_ms = MAX(answer->until_ms, jobs_now_ms()) + REPEAT_MS;
}

/* Runs the event loop on this thread: with takes, there is no consumer thread to do it. */
static void run(struct jobs *jobs)
{
	struct jobs_source *source = jobs->source;
	source->error = uv_poll_init(&source->remote->loop, &jobs->taking.news, source->handlers->news);
	if (source->error != 0)
		return;
	uv_timer_init(&source->remote->loop, &jobs->taking.timer);
	jobs->taking.timer.data = jobs->taking.news.data = jobs;
	jobs->taking.look_ms = jobs_now_ms() + JOBS_LOOK_MS;
	for (size_t i = 0; i < jobs->count; i++)
		jobs->all[i].taking.cursor = (struct service_cursor){.service = service_of(jobs),
		                                                     .log = source->reader.log,
		                                                     .range_size = 1,
		                                                     .cb = wake,
		                                                     .arg = jobs};
	inherit_answer(jobs);
	jobs_loop(jobs);
	for (size_t i = 0; i < jobs->count; i++)
		service_cursor_drop(&jobs->all[i].taking.cursor);
	uv_timer_stop(&jobs->taking.timer);
	remote_close_handle(source->remote, (uv_handle_t *)&jobs->taking.news);
	remote_close_handle(source->remote, (uv_handle_t *)&jobs->taking.timer);
}

const struct job_kind job_take_kind = {.run = run,
                                       .fetch = fetch,
                                       .say = say,
                                       .has_record = has_record,
                                       .tend = tend,
                                       .find_reader = find_reader,
                                       .wait = wait_for_news};
