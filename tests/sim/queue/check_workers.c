/* Work queues by the checker's own account: only a record that a worker has handled is acknowledged, an `ok` that
 * succeeded is committed and final, a record is with one process at a time, one at a time means in order, and a dead
 * letter has used up its attempts. An attempt counts only if a worker has failed in it, and only a move that is not
 * forward undoes an `ok`. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "cluster/machine/control.h"
#include "tests/sim/look.h"
#include "tests/sim/queue/jobs.h"
#include "tests/sim/sim.h"

/* For so long after a move, records may still be given out by the place before it. */
#define MOVING_US (5 * (uint64_t)WORLD_SECOND)

struct check_job *check_job(struct check_reader *reader, uint64_t offset)
{
	if (offset >= reader->job_count) {
		const uint64_t count = 2 * offset + 64;
		reader->jobs = world_allocate(reader->jobs, count * sizeof *reader->jobs);
		memset(reader->jobs + reader->job_count, 0, (count - reader->job_count) * sizeof *reader->jobs);
		reader->job_count = count;
	}
	return &reader->jobs[offset];
}

/* ---- The truth ---- */

void check_advance(struct check_reader *reader, uint64_t offset)
{
	reader->offset = offset > reader->offset ? offset : reader->offset;
	while (reader->offset < reader->job_count && reader->jobs[reader->offset].acknowledged)
		reader->offset++;
	reader->handled = reader->offset > reader->handled ? reader->offset : reader->handled;
}

uint64_t check_acknowledged(const struct check_reader *reader)
{
	uint64_t count = 0;
	for (uint64_t offset = reader->offset; offset < reader->job_count; offset++)
		count += reader->jobs[offset].acknowledged;
	return count;
}

uint64_t check_first_open(const struct sim *sim, const struct check_reader *reader)
{
	return MAX(reader->offset, sim->check.logs[reader->log].first_offset);
}

uint32_t check_waiting(const struct sim *sim, const struct check_reader *reader, bool put_off)
{
	uint32_t count = 0;
	for (uint64_t offset = check_first_open(sim, reader); offset < reader->job_count; offset++) {
		const struct check_job *job = &reader->jobs[offset];
		count += !job->acknowledged && (job->failures > 0 || (put_off && job->slip.entry != 0));
	}
	return count;
}

void check_moved(struct sim *sim, struct check_reader *reader)
{
	reader->moved_us = sim->world.now_us;
	for (uint64_t offset = 0; offset < reader->job_count; offset++) {
		struct check_job *job = &reader->jobs[offset];
		job->acknowledged = job->confirmed = false;
		job->failures = job->marked = 0;
		job->slip = (struct agenda_slip){0};
		job->wait = (struct times_wait){0};
	}
}

void check_move_asked(struct check_reader *reader, uint64_t offset)
{
	check_job(reader, offset)->target = true;
}

bool check_is_target(const struct check_reader *reader, uint64_t offset)
{
	return offset < reader->job_count && reader->jobs[offset].target;
}

static bool has_marks(const struct check_reader *reader)
{
	for (uint64_t offset = reader->offset; offset < reader->job_count; offset++)
		if (reader->jobs[offset].acknowledged || reader->jobs[offset].marked > 0)
			return true;
	return false;
}

bool check_loses(const struct sim *sim, uint32_t id, uint32_t log, bool by_pass)
{
	const struct check_reader *reader = &sim->check.readers[id];
	const bool only_group = reader->holder == READERS_GROUP || (reader->of_group && reader->holder == 0);
	return check_reader_exists(sim, id) && reader->log == log && !(by_pass && only_group && !has_marks(reader));
}

void check_places_follow(struct sim *sim, uint32_t log, uint64_t offset, bool by_pass)
{
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		struct check_reader *reader = &sim->check.readers[id];
		if (check_loses(sim, id, log, by_pass) && (reader->for_workers || has_marks(reader)))
			check_advance(reader, offset);
	}
}

static struct check_job *open_job(struct sim *sim, const struct marks_change *change)
{
	struct check_reader *reader = &sim->check.readers[change->reader];
	struct check_job *job = check_job(reader, change->offset);
	world_trace(&sim->world, "  record %" PRIu64 " of reader %u: %u failures", change->offset, change->reader,
	            change->failures);
	if (job->acknowledged || change->offset < reader->offset)
		world_break(&sim->world, "record %" PRIu64 " of reader %u is settled twice", change->offset,
		            change->reader);
	job->changed = sim->check.last;
	return job;
}

void check_count_failure(struct sim *sim, const struct check_reader *reader, struct check_job *job, uint32_t failures)
{
	sim->counts.events[SIM_FAILED]++;
	job->failures = failures;
	job->counted_us = sim->world.now_us;
	/* No worker asks for a shorter pause than the first one of retry=. */
	if (reader->delivery.retry_ns != 0 && failures == job->failed)
		job->wait = (struct times_wait){job->failed_at, reader->delivery.retry_ns / 1000, sim->world.now_us,
		                                failures + 1, true};
}

static void take_mark(struct sim *sim, struct marks_change change)
{
	struct check_reader *reader = &sim->check.readers[change.reader];
	struct check_job *job = open_job(sim, &change);
	if (change.failures == 0 ? !job->worked : change.failures <= job->failures)
		world_break(&sim->world, "record %" PRIu64 " of reader %u is %s", change.offset, change.reader,
		            change.failures == 0 ? "acknowledged, and no worker has handled it" : "counted backwards");
	if (change.failures > job->failed)
		world_break(&sim->world,
		            "attempt %u counts against record %" PRIu64 " of reader %u, and no worker failed in it",
		            change.failures, change.offset, change.reader);
	if (change.failures != 0)
		check_count_failure(sim, reader, job, change.failures);
	else
		sim->counts.events[change.offset > reader->offset ? SIM_PASSED : SIM_WORKED]++;
	job->marked = change.failures;
	job->acknowledged = change.failures == 0;
	check_advance(reader, 0);
}

void check_marks_take(struct sim *sim, const struct control *control)
{
	for (size_t i = 0; i < marks_change_count(control); i++)
		take_mark(sim, marks_change_of(control, i));
}

const struct check_reader *check_set_aside(struct sim *sim, const struct marks_change *aside)
{
	struct check_reader *reader = &sim->check.readers[aside->reader];
	struct check_job *job = open_job(sim, aside);
	const bool used_up = job->failures >= reader->delivery.attempts || job->given_up;
	const struct check_log *log = &sim->check.logs[reader->log];
	/* A job with a due time waits before it has a slip. So does one that was released on a full disk. */
	const bool waits = job->failures > 0 || job->slip.entry != 0 || job->released ||
	                   times_may_be_due(&log->records[aside->offset]);
	const bool expires = !reader->keep && waits && check_retention_allows(log, aside->offset + 1);
	if (reader->delivery.attempts == 0 || !(used_up || expires))
		world_break(&sim->world, "record %" PRIu64 " of reader %u is set aside after %u of %u attempts",
		            aside->offset, aside->reader, job->failures, reader->delivery.attempts);
	sim->counts.events[used_up ? SIM_SET_ASIDE : SIM_RESCUED]++;
	job->acknowledged = true;
	check_advance(reader, 0);
	return reader;
}

void check_redriven(struct sim *sim, const struct marks_change *letter)
{
	open_job(sim, letter)->acknowledged = true;
	sim->counts.events[SIM_REDRIVEN]++;
	check_advance(&sim->check.readers[letter->reader], 0);
}

/* ---- The processes ---- */

void check_worked(const struct worker *worker)
{
	check_job(&worker->sim->check.readers[worker->take.reader], worker->take.offset)->worked = true;
}

void check_failed(const struct worker *worker)
{
	struct check_job *job = check_job(&worker->sim->check.readers[worker->take.reader], worker->take.offset);
	if (worker->take.attempt <= job->failed)
		return;
	job->failed = worker->take.attempt;
	job->failed_at = times_now(worker->sim);
}

/* A worker hears that its record was taken away. */
static void check_cancelled(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const struct check_reader *reader = &sim->check.readers[worker->take.reader];
	/* It has come back from an absence that began before the trial, so the narrow link is not to blame. */
	const bool too_late = worker->resumes && worker->present_us < sim->trial.since_us;
	/* Clocks differ a little. */
	if (reader->timed && sim->world.now_us > worker->busy_us + WORKER_TIMEOUT_MS_MIN * WORLD_MS * 3 / 4)
		check_failed(worker);
	else if (narrow_keeps_leases(sim) && !too_late && !excuses_trimmed(sim, reader->log, worker->take.offset))
		world_break(&sim->world, "trial narrow: a worker at %s loses its record", worker->node->name);
}

/* Whether what a worker has says something of its reader as it is now. */
static bool is_current(const struct worker *worker)
{
	const struct check_reader *reader = &worker->sim->check.readers[worker->take.reader];
	return reader->moved_us == 0 || worker->asked_us > reader->moved_us + MOVING_US || check_has_record(worker);
}

bool check_is_fresh(const struct worker *worker, uint64_t us)
{
	return worker->asked_us > us || check_has_record(worker);
}

bool check_has_record(const struct worker *worker)
{
	const struct sim *sim = worker->sim;
	const struct check_reader *reader = &sim->check.readers[worker->take.reader];
	/* A trim, a skip or a move takes its record before it is committed. */
	const bool taken = excuses_trimmed(sim, reader->log, worker->take.offset) ||
	                   (worker->take.offset < reader->job_count &&
	                    excuses_open_at(sim, reader->jobs[worker->take.offset].end_entry, sim->world.now_us)) ||
	                   excuses_open_at(sim, reader->move_entry, sim->world.now_us);
	return worker_asks(worker) && !node_mute(worker->node) && worker->take.state == SERVICE_TAKE_IN_HAND &&
	       !taken && look_takes_leased(worker->node->cluster);
}

static void check_alone(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const struct service_take *take = &worker->take;
	for (unsigned i = 0; i < sim->worker_count; i++) {
		const struct worker *other = &sim->workers[i];
		if (other != worker && other->take.reader == take->reader && other->take.offset == take->offset &&
		    check_has_record(other))
			world_break(&sim->world, "two workers have record %" PRIu64 " of reader %u, at %s and at %s",
			            take->offset, take->reader, worker->node->name, other->node->name);
	}
	for (unsigned i = 0; i < sim->holder_count; i++)
		if (sim->holders[i].hold.reader == take->reader && check_holds(&sim->holders[i]))
			world_break(&sim->world, "a worker gets a record of reader %u, which is held", take->reader);
}

static bool may_be_put_off(const struct sim *sim, const struct check_reader *reader, uint64_t offset)
{
	return reader->jobs[offset].released || times_may_be_due(&sim->check.logs[reader->log].records[offset]);
}

/* With in_flight=1, only a job that was put off leaves the order. It passes no job that has failed. */
static void check_order(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const struct service_take *take = &worker->take;
	const struct check_reader *reader = &sim->check.readers[take->reader];
	/* A worker that resumes is given nothing. It got its record in order: before the reader was moved back, or
	 * before its lease ran out and a lower record failed. A lower one goes first only if this job was put off, and
	 * the order holds "except for jobs that were put off until later" (guarantees.md). */
	const bool changes = (reader->unordered && excuses_open_at(sim, reader->delivery_entry, worker->asked_us)) ||
	                     (worker->resumes &&
	                      (worker->asked_us < reader->moved_us || may_be_put_off(sim, reader, take->offset)));
	if (reader->delivery.in_flight > 1 || !shares_judge(sim, SHARE_ORDER, changes))
		return;
	for (uint64_t at = reader->offset; at < take->offset; at++)
		if (!reader->jobs[at].acknowledged && !may_be_put_off(sim, reader, at) &&
		    (reader->jobs[at].failures > 0 || !may_be_put_off(sim, reader, take->offset)))
			world_break(&sim->world, "record %" PRIu64 " of reader %u passes record %" PRIu64, take->offset,
			            take->reader, at);
}

/* An excused record escapes the checks that follow, too. */
static void count_excused(struct sim *sim, struct check_reader *reader, const struct service_take *take)
{
	const struct check_log *log = &sim->check.logs[reader->log];
	if (take->state == SERVICE_TAKE_OVER)
		return;
	shares_judge(sim, SHARE_ALONE, true);
	if (reader->delivery.in_flight <= 1)
		shares_judge(sim, SHARE_ORDER, true);
	if (reader->delayed_us != 0 && take->attempt == 1)
		shares_judge(sim, SHARE_DELAY, true);
	if (check_job(reader, take->offset)->wait.pause_us != 0)
		shares_judge(sim, SHARE_PAUSE, true);
	if (take->offset < log->next_offset && log->records[take->offset].due_time.ns != 0)
		shares_judge(sim, SHARE_DUE, true);
}

/* The newest leader says "no job" only when it has all that was acknowledged before the worker asked. */
static void check_no_job(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const struct cluster *cluster = worker->node->cluster;
	const uint32_t log = sim->check.readers[worker->take.reader].log;
	if (!look_leads(cluster) || look_term(cluster) != sim->check.entries[sim->check.last].term || check_lags(sim) ||
	    look_logs_lost(cluster) || !check_reader_exists(sim, worker->take.reader))
		return;
	if (look_served(cluster, log).next_offset < worker->floor)
		world_break(&sim->world, "%s has no job for reader %u, but lacks acknowledged records below %" PRIu64,
		            worker->node->name, worker->take.reader, worker->floor);
}

void check_take(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const struct service_take *take = &worker->take;
	struct check_reader *reader = &sim->check.readers[take->reader];
	check_member(worker->node);
	if (take->status == -ECANCELED && take->attempt != 0)
		check_cancelled(worker);
	if (take->status == -ENODATA)
		check_no_job(worker);
	if (take->status != 0 || !check_reader_exists(sim, take->reader))
		return;
	if (!shares_judge(sim, SHARE_TAKE, check_lags(sim) || !is_current(worker))) {
		count_excused(sim, reader, take);
		return;
	}
	struct check_job *job = check_job(reader, take->offset);
	if (take->state == SERVICE_TAKE_OVER && worker->word.kind != SERVICE_WORD_OK) {
		jobs_check_word(worker);
		return;
	}
	if (take->state == SERVICE_TAKE_OVER) {
		sim->counts.events[SIM_LATE_OK] += worker->late;
		if (!job->acknowledged && take->offset >= reader->offset)
			world_break(&sim->world,
			            "%s confirms record %" PRIu64 " of reader %u, and that is not committed",
			            worker->node->name, take->offset, take->reader);
		job->confirmed = true;
		return;
	}
	sim->counts.events[SIM_RESUMED] += worker->resumes;
	if (job->confirmed)
		world_break(&sim->world, "record %" PRIu64 " of reader %u comes again after its ok", take->offset,
		            take->reader);
	if (take->offset >= client_sees(worker->node, reader->log).next_offset) {
		world_break(&sim->world, "%s hands out a record that it does not have", worker->node->name);
		return;
	}
	check_order(worker);
	jobs_check_given(worker);
	if (shares_judge(sim, SHARE_ALONE, !check_has_record(worker)))
		check_alone(worker);
}

bool check_workers_lag(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry)
{
	const struct check_reader *reader = &sim->check.readers[id];
	const struct check_log *log = &sim->check.logs[reader->log];
	for (unsigned i = 0; i < sim->worker_count; i++) {
		const struct worker *worker = &sim->workers[i];
		if (worker->take.reader == id && worker->node != NULL && (nodes & 1u << worker->node->index) &&
		    check_has_log(worker->node) && sim->check.machine.logs.level >= SERVICE_QUEUE_LEVEL &&
		    MAX(reader->offset, log->first_offset) < check_end_at(log, entry))
			return true;
	}
	return false;
}
