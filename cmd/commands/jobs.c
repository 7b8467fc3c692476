/* Callbacks only wake the loop: it looks at every job's state itself, and so may block in a call at any point. */
#include "cmd/commands/jobs.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/commands/handler.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "service/cursor.h"
#include "service/queue.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 30000

struct job {
	struct jobs *jobs;
	struct service_read read; /* its record */
	uint64_t attempt;
	pid_t child; /* 0: no command is running */
	/* Without a consumer. */
	struct service_take take;
	struct service_cursor cursor;
	bool taking;       /* the take needs service_take_end */
	bool seen;         /* its record has gone to a command, or aside */
	uint64_t again_ms; /* no new take before then */
};

struct jobs {
	struct jobs_source *source;
	struct service *service;
	struct uv_loop_s *loop;
	int status;
	bool done;        /* all records below the end are handled */
	bool child_ended; /* since the jobs were last looked at */
	uint64_t look_ms; /* when to ask whether it is done */
	struct service_delivery lent; /* what this process has given the reader on a full disk; attempts 0: nothing */
	uv_timer_t timer;
	uv_signal_t signal;
	size_t count;
	struct job all[];
};

static bool is_ending(const struct jobs *jobs)
{
	return jobs->done || jobs->status != CLOG_OK || jobs->source->error != 0 || *jobs->source->stop_signal != 0;
}

/* ---- The dead-letter log ---- */

int jobs_check_dead_letter(const struct jobs_source *source)
{
	struct remote remote;
	uint64_t offset;
	int status = remote_open(&remote, &source->dead_letter, 1, source->err);
	if (status != CLOG_OK)
		return status;
	/* No log reaches that offset: the append only tries the right. */
	if (remote.log == source->reader.log)
		status = clog_refuse(source->err, "--dead-letter names the log that is being read");
	else if (remote_append(&remote, INT64_MAX, (struct service_bytes){0}, NULL, &offset) == -EACCES)
		status = remote_fail(&remote, -EACCES, "the dead-letter log cannot be used", source->err);
	remote_close(&remote);
	return status;
}

static int find_delivery(struct jobs *jobs, struct service_delivery *delivery)
{
	struct service_command command = {.kind = SERVICE_FIND_READERS, .log = jobs->source->reader.log};
	struct service_reader reader = {0};
	int rc = remote_command(jobs->source->remote, &command);
	if (rc == 0)
		rc = service_reader(jobs->service, jobs->source->reader.id, &reader);
	*delivery = reader.delivery;
	return rc;
}

static int set_delivery(struct jobs *jobs, struct service_delivery delivery)
{
	const struct service_reader *reader = &jobs->source->reader;
	struct service_command command = {
		.kind = SERVICE_DELIVERY, .log = reader->log, .reader = reader->id, .delivery = delivery};
	return remote_command(jobs->source->remote, &command);
}

/* A full disk refuses our append, but takes the dead letters that the cluster makes. Sees to it that the reader has such a log. */
static int delegate(struct jobs *jobs, uint32_t log)
{
	struct service_delivery delivery;
	int rc = find_delivery(jobs, &delivery);
	if (rc != 0 || delivery.attempts != 0)
		return rc;
	delivery.attempts = (uint32_t)jobs->source->options->attempts;
	delivery.dead_letter = log;
	jobs->lent = delivery;
	rc = set_delivery(jobs, delivery);
	if (rc == 0)
		fprintf(stderr,
		        "clog: the disks are full: until clog ends, the reader has attempts=%" PRIu32
		        " dead_letter=%s\n",
		        delivery.attempts, jobs->source->dead_letter.log);
	return rc;
}

/* Undoes that, unless somebody has changed the two settings since. */
static void undelegate(struct jobs *jobs)
{
	struct service_delivery delivery;
	int rc = jobs->lent.attempts == 0 ? -ENOENT : find_delivery(jobs, &delivery);
	if (rc == 0 && delivery.attempts == jobs->lent.attempts && delivery.dead_letter == jobs->lent.dead_letter) {
		delivery.attempts = delivery.dead_letter = 0;
		rc = set_delivery(jobs, delivery);
	}
	if (rc != 0 && rc != -ENOENT)
		fprintf(stderr, "clog: the reader may keep its attempts and dead_letter: %s\n", remote_meaning(rc));
}

/* Over a connection of its own: a consumer owns the other one. *delegated: the cluster will move it after enough failed attempts. */
static int move_aside(struct jobs *jobs, const struct service_read *read, bool *delegated)
{
	const struct jobs_source *source = jobs->source;
	struct remote remote;
	uint64_t offset = 0;
	int status = remote_open(&remote, &source->dead_letter, 1, source->err);
	if (status != CLOG_OK)
		return status;
	struct service_attributes attributes;
	int rc = service_attributes_decode(&attributes, read->record.attributes);
	if (rc == 0)
		rc = remote_append(&remote, SERVICE_ANYWHERE, (struct service_bytes){read->data, read->data_size},
		                   &attributes, &offset);
	*delegated = rc == -ENOSPC && source->consumer == NULL && delegate(jobs, remote.log) == 0;
	if (rc == 0)
		fprintf(stderr, "clog: record %" PRIu64 " was moved aside to the log %s, at offset %" PRIu64 "\n",
		        read->record.offset, source->dead_letter.log, offset);
	else if (!*delegated)
		status = remote_fail(&remote, rc, "the record cannot be moved aside, and stays unhandled", source->err);
	remote_close(&remote);
	return status;
}

/* ---- Records from a consumer ---- */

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

/* This process counts the attempts, and waits between them. */
static bool fetch_held(struct job *job)
{
	struct jobs *jobs = job->jobs;
	struct service_read read = {0};
	const int rc = jobs_next_held(jobs->source, JOBS_LOOK_MS, &read);
	jobs->done = rc == -ENOENT;
	if (rc != 0)
		return false;
	const bool same = jobs->source->begun && read.record.offset == job->read.record.offset;
	if (same && job->attempt == 0)
		fprintf(stderr,
		        "clog: record %" PRIu64 " comes again: the reader was moved, or lost as by its timeout\n",
		        read.record.offset);
	job->attempt = same ? job->attempt + 1 : 1;
	job->read = read;
	return true;
}

static void back_off(const struct job *job)
{
	const int wait_ms = BACKOFF_MIN_MS << (job->attempt < 10 ? job->attempt - 1 : 9);
	if (!is_ending(job->jobs) && job->attempt != job->jobs->source->options->attempts)
		poll(NULL, 0, wait_ms < BACKOFF_MAX_MS ? wait_ms : BACKOFF_MAX_MS);
}

/* ---- Records by takes ---- */

static void wake(void *jobs)
{
	uv_stop(((struct jobs *)jobs)->loop);
}

static void on_take(struct service_take *take, void *arg)
{
	struct job *job = arg;
	if (take->state == SERVICE_TAKE_IN_HAND) {
		service_cursor_drop(&job->cursor);
		job->cursor.offset = take->offset;
		service_cursor_peek(&job->cursor, 1); /* from here it needs no round trip */
	}
	wake(job->jobs);
}

static void end_take(struct job *job, enum service_take_end how)
{
	if (job->taking)
		service_take_end(job->jobs->service, &job->take, how);
	job->taking = job->seen = false;
}

/* Leaves the record, if there is one, to others, and asks again later. An error that will not pass ends all jobs. */
static void pause_job(struct job *job, int error)
{
	static const int passing[] = {0,          -EAGAIN, -ECANCELED, -EHOSTUNREACH, -ENOENT,
	                              -ESHUTDOWN, -ENOSPC, -ESTALE,    -ETIMEDOUT};
	for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++)
		error = error == passing[i] ? 0 : error;
	end_take(job, SERVICE_TAKE_UNSEEN);
	job->again_ms = uv_now(job->jobs->loop) + JOBS_LOOK_MS;
	if (error != 0)
		job->jobs->source->error = error;
}

/* Ends a take that is over. */
static void close_take(struct job *job)
{
	struct jobs *jobs = job->jobs;
	const struct service_take *take = &job->take;
	if (job->seen && take->status != 0)
		fprintf(stderr, "clog: record %" PRIu64 " may come again: %s\n", take->offset,
		        take->status == -ECANCELED ? "it was taken away, as by the reader's timeout"
		                                   : remote_meaning(take->status));
	if (job->seen)
		jobs->look_ms = take->offset + 1 >= jobs->source->end ? 0 : uv_now(jobs->loop) + JOBS_LOOK_MS;
	if (take->status == 0)
		end_take(job, SERVICE_TAKE_UNSEEN);
	else
		pause_job(job, take->status);
}

static void begin_take(struct job *job)
{
	struct jobs *jobs = job->jobs;
	struct service_take *take = &job->take;
	*take = (struct service_take){.reader = jobs->source->reader.id, .worker.pid = (uint32_t)getpid()};
	int rc = getrandom(&take->token, sizeof take->token, 0) < 0 ? -errno : 0;
	if (rc == 0)
		rc = service_take(jobs->service, take, on_take, job);
	job->taking = rc == 0;
	if (rc != 0)
		pause_job(job, rc);
}

/* The cluster counts the attempts, and waits between them. */
static bool fetch_taken(struct job *job)
{
	struct jobs *jobs = job->jobs;
	struct service_cursor *cursor = &job->cursor;
	if (!job->taking && uv_now(jobs->loop) >= job->again_ms)
		begin_take(job);
	if (!job->taking || job->take.state != SERVICE_TAKE_IN_HAND)
		return false;
	const int rc = service_cursor_peek(cursor, 1);
	if (rc < 0 || job->take.offset >= jobs->source->end)
		pause_job(job, rc < 0 ? rc : 0);
	if (rc != SERVICE_DONE || !job->taking)
		return false;
	job->read = (struct service_read){
		.record = cursor->record, .data = cursor->data, .data_size = cursor->record.size};
	job->attempt = job->take.attempt;
	job->seen = true;
	return true;
}

/* Records that wait to come again, or that other workers have, are not handled yet. */
static void look_for_end(struct jobs *jobs)
{
	struct jobs_source *source = jobs->source;
	struct service_command command = {.kind = SERVICE_FIND_READERS, .log = source->reader.log};
	struct service_reader reader;
	if (remote_command(source->remote, &command) == 0 &&
	    service_reader(jobs->service, source->reader.id, &reader) == 0)
		jobs->done = reader.offset >= source->end || remote_log(source->remote).first_offset >= source->end;
	jobs->look_ms = uv_now(jobs->loop) + JOBS_LOOK_MS;
}

/* ---- Commands ---- */

static bool has_taken(const struct job *job)
{
	return job->taking && job->take.state == SERVICE_TAKE_IN_HAND;
}

static void acknowledge(struct job *job)
{
	if (job->jobs->source->consumer != NULL)
		client_consumer_acknowledge(job->jobs->source->consumer);
	else if (has_taken(job))
		service_take_ok(job->jobs->service, &job->take);
	job->attempt = 0;
}

static void hand_back(struct job *job, enum service_take_end how)
{
	if (job->jobs->source->consumer == NULL) {
		end_take(job, how);
		return;
	}
	client_consumer_repeat(job->jobs->source->consumer); /* it comes again only if the reader is still ours */
	back_off(job);
}

/* how: what becomes of the record if that fails. */
static void set_aside(struct job *job, enum service_take_end how)
{
	bool delegated = false;
	const int status = move_aside(job->jobs, &job->read, &delegated);
	if (status == CLOG_OK && !delegated) {
		acknowledge(job);
		return;
	}
	if (status != CLOG_OK)
		job->jobs->status = status;
	hand_back(job, delegated ? SERVICE_TAKE_FAILED : how);
}

/* Whether a result is no fault of the record. If such results counted, all records would be moved aside. */
static bool is_excused(struct jobs *jobs, int result)
{
	struct clog_error *err = jobs->source->err;
	if (result < 0 || result == 126 || result == 127)
		clog_error_set(err, -ENOEXEC, "the command cannot be run: %s",
		               strerror(result < 0      ? -result
		                        : result == 126 ? EACCES
		                                        : ENOENT));
	else if (result != 128 + SIGPIPE || output_check(err) == CLOG_OK)
		return result > 128 && result - 128 == *jobs->source->stop_signal;
	jobs->status = CLOG_FAILED;
	return true;
}

static void conclude(struct job *job, int result)
{
	struct jobs *jobs = job->jobs;
	const struct consume_options *options = jobs->source->options;
	const uint64_t offset = job->read.record.offset;
	const bool last = options->attempts != 0 && job->attempt >= options->attempts;
	job->child = 0;
	if (result == 0) {
		acknowledge(job);
		return;
	}
	if (is_excused(jobs, result)) {
		hand_back(job, SERVICE_TAKE_UNSEEN);
		return;
	}
	fprintf(stderr, "clog: record %" PRIu64 ": attempt %" PRIu64 " failed with status %d\n", offset, job->attempt,
	        result);
	if (last && options->dead_letter == NULL && !is_ending(jobs)) {
		clog_error_set(jobs->source->err, -ECANCELED,
		               "record %" PRIu64 " has failed all attempts, and stays %s", offset,
		               jobs->count == 1 ? "the reader's next" : "unhandled");
		jobs->status = CLOG_FAILED;
	}
	if (last && has_taken(job) && !is_ending(jobs))
		set_aside(job, SERVICE_TAKE_FAILED);
	else
		hand_back(job, SERVICE_TAKE_FAILED);
}

static void start(struct job *job)
{
	const struct consume_options *options = job->jobs->source->options;
	job->jobs->source->begun = true;
	if (options->dead_letter != NULL && job->attempt > options->attempts) {
		set_aside(job, SERVICE_TAKE_UNSEEN);
		return;
	}
	const int rc = handler_start(&job->child, options->command, &job->read, job->attempt);
	if (rc != 0)
		conclude(job, rc);
}

/* ---- The loop ---- */

/* Returns whether the job has a record whose fate is open. */
static bool advance(struct job *job, bool reaps)
{
	struct jobs *jobs = job->jobs;
	const bool held = jobs->source->consumer != NULL;
	int result;
	if (job->child != 0 && (reaps || held) && handler_ended(job->child, held, &result))
		conclude(job, result);
	if (job->taking && job->take.state == SERVICE_TAKE_OVER)
		close_take(job);
	while (job->child == 0 && !is_ending(jobs) && (held ? fetch_held(job) : fetch_taken(job)))
		start(job);
	if (is_ending(jobs) && !job->seen)
		end_take(job, SERVICE_TAKE_UNSEEN);
	return job->child != 0 || job->seen || job->cursor.waiting;
}

static void run(struct jobs *jobs)
{
	for (;;) {
		const bool reaps = jobs->child_ended, ending = is_ending(jobs);
		bool busy = false;
		jobs->child_ended = false;
		for (size_t i = 0; i < jobs->count; i++)
			busy |= advance(&jobs->all[i], reaps);
		if (ending && !busy)
			return;
		if (jobs->source->consumer != NULL || ending != is_ending(jobs))
			continue;
		if (!busy && !jobs->source->options->follow && uv_now(jobs->loop) >= jobs->look_ms)
			look_for_end(jobs);
		else
			uv_run(jobs->loop, UV_RUN_ONCE);
	}
}

static void on_time(uv_timer_t *timer)
{
	wake(timer->data);
}

static void on_child(uv_signal_t *signal, int number)
{
	((struct jobs *)signal->data)->child_ended = true;
	wake(signal->data);
}

/* Without a consumer nobody else runs the loop. */
static void run_takes(struct jobs *jobs)
{
	const int rc = uv_signal_init(jobs->loop, &jobs->signal);
	if (rc != 0) {
		jobs->source->error = rc;
		return;
	}
	uv_timer_init(jobs->loop, &jobs->timer);
	jobs->timer.data = jobs->signal.data = jobs;
	uv_timer_start(&jobs->timer, on_time, JOBS_LOOK_MS, JOBS_LOOK_MS);
	jobs->source->error = uv_signal_start(&jobs->signal, on_child, SIGCHLD);
	jobs->look_ms = uv_now(jobs->loop) + JOBS_LOOK_MS;
	run(jobs);
	for (size_t i = 0; i < jobs->count; i++)
		service_cursor_drop(&jobs->all[i].cursor);
	uv_timer_stop(&jobs->timer);
	remote_close_handle(jobs->source->remote, (uv_handle_t *)&jobs->signal);
	remote_close_handle(jobs->source->remote, (uv_handle_t *)&jobs->timer);
}

int jobs_run(struct jobs_source *source)
{
	const size_t count = source->options->jobs > 1 ? (size_t)source->options->jobs : 1;
	struct jobs *jobs = malloc(sizeof *jobs + count * sizeof(struct job));
	if (jobs == NULL) {
		source->error = -ENOMEM;
		return CLOG_OK;
	}
	*jobs = (struct jobs){
		.source = source, .service = source->remote->service, .loop = &source->remote->loop, .count = count};
	for (size_t i = 0; i < count; i++)
		jobs->all[i] = (struct job){.jobs = jobs,
		                            .cursor = {.service = jobs->service,
		                                       .log = source->reader.log,
		                                       .range_size = 1,
		                                       .cb = wake,
		                                       .arg = jobs}};
	if (source->consumer != NULL)
		run(jobs);
	else
		run_takes(jobs);
	undelegate(jobs);
	const int status = jobs->status;
	free(jobs);
	return status;
}
