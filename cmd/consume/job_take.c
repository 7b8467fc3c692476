/* Records by takes. The cluster counts the attempts, and waits between them. */
#include "cmd/consume/job.h"

#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

#define DAMAGE_PAUSE_MS 3000u /* of a job that was given a record that cannot be read */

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
		service_cursor_peek(cursor, 1); /* from here it needs no round trip */
	}
	wake(job->jobs);
}

static void end_take(struct job *job)
{
	if (job->taking.asked)
		service_take_end(service_of(job->jobs), &job->taking.take, SERVICE_TAKE_UNSEEN);
	job->taking.asked = job->taking.seen = false;
}

/* Leaves the record, if there is one, to others, and asks again later. An error that will not pass ends all jobs. A
 * worker that follows the log outlasts a damaged record, which the cluster may repair or an operator skip. */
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
		fprintf(stderr, "clog: a record cannot be read, and will come again: %s\n", remote_meaning(error));
	else if (error != 0)
		source->error = error;
}

/* Ends a take that is over. */
static void close_take(struct job *job)
{
	struct jobs *jobs = job->jobs;
	const struct service_take *take = &job->taking.take;
	const bool seen = job->taking.seen, too_old = seen && take->status == -EPROTONOSUPPORT;
	if (too_old)
		fprintf(stderr,
		        "clog: record %" PRIu64 " comes again after the usual pause: the server's version of clog "
		        "has no `retry TIME` and `fail`\n",
		        take->offset);
	else if (seen && take->status != 0)
		fprintf(stderr, "clog: record %" PRIu64 " may come again: %s\n", take->offset,
		        take->status == -ECANCELED ? "it was taken away, as by the reader's timeout"
		                                   : remote_meaning(take->status));
	if (seen)
		jobs->taking.look_ms = take->offset + 1 >= jobs->source->end ? 0 : jobs_now_ms() + JOBS_LOOK_MS;
	if (take->status == 0 || too_old)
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
	if (rc != SERVICE_DONE || !job->taking.asked)
		return false;
	job->read = (struct service_read){
		.record = cursor->record, .data = cursor->data, .data_size = cursor->record.size};
	job->attempt = job->taking.take.attempt;
	job->taking.seen = true;
	return true;
}

/* A take that refuses the word is over, and close_take reports that. */
static void say(struct job *job, const struct service_word *word)
{
	service_take_say(service_of(job->jobs), &job->taking.take, word);
}

/* A take that is over stays while its command runs, for a late `ok`. */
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
	const struct jobs_source *source = jobs->source;
	struct service_command command = {.kind = SERVICE_FIND_READERS, .log = source->reader.log};
	const int rc = remote_command(source->remote, &command);
	return rc != 0 ? rc : service_reader(service_of(jobs), source->reader.id, reader);
}

static int find_delivery(struct jobs *jobs, struct service_delivery *delivery)
{
	struct service_reader reader = {0};
	const int rc = find_reader(jobs, &reader);
	*delivery = reader.delivery;
	return rc;
}

/* Records that wait to come again, or that other workers have, are not handled yet. */
static void look_for_end(struct jobs *jobs)
{
	const struct jobs_source *source = jobs->source;
	struct service_reader reader;
	if (find_reader(jobs, &reader) == 0)
		jobs->done = reader.paused || reader.offset >= source->end ||
		             remote_log(source->remote).first_offset >= source->end;
	jobs->taking.look_ms = jobs_now_ms() + JOBS_LOOK_MS;
}

static void on_time(uv_timer_t *timer)
{
	wake(timer->data);
}

/* It stays readable until the loop looks at the jobs, which a call that runs the loop meanwhile does not. */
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

/* Without a consumer nobody else runs the loop. */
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
                                       .find_delivery = find_delivery,
                                       .wait = wait_for_news};
