#include "tests/sim/queue/times.h"

#include <string.h>
#include <sys/param.h>

#include "cluster/core/clock.h"
#include "tests/sim/sim.h"

#define US_NS 1000U
#define MS_NS UINT64_C(1000000)

struct times_moment times_now(const struct sim *sim)
{
	const struct check *check = &sim->check;
	return (struct times_moment){sim->world.now_us, check->last > 0 ? check->entries[check->last].term : 0};
}

uint64_t times_draw_ns(struct sim *sim)
{
	if (features_on(sim, FEATURE_WAKE) && world_chance(&sim->world, 150))
		return TIMES_FAR_NS;
	return world_between(&sim->world, 1000, 8000) * MS_NS;
}

/* ---- Due times ---- */

void times_dress(struct check_append *append)
{
	struct sim *sim = append->sim;
	struct cluster_host *host = &append->node->door;
	/* Only once the life has run for a while at the lower levels. */
	if (!features_on(sim, FEATURE_DUE) || append->number < sim->options.seed % 200 ||
	    !world_chance(&sim->world, sim->options.seed / 2 % 4 == 0 ? 700 : 100))
		return;
	append->attributed = true;
	append->due_time.ns = times_draw_ns(sim);
	/* By a clock that leaps, a time of day may be years away. */
	append->due_time.absolute = world_chance(&sim->world, 500) &&
	                            (features_on(sim, FEATURE_WAKE) || !schedule_happens(sim, FAULT_CLOCK));
	if (append->due_time.absolute)
		append->due_time.ns += host->time_ns(host) - 2000 * MS_NS; /* some have passed */
}

struct service_due times_due(const struct check_append *append, uint32_t i)
{
	return i % 3 != 1 ? append->due_time : (struct service_due){0};
}

bool times_add_header(const struct check_append *append, uint32_t i, struct service_attributes *attributes,
                      char text[SERVICE_DUE_SIZE])
{
	if (times_due(append, i).ns == 0)
		return false;
	service_due_text(&append->due_time, text);
	service_attributes_add(attributes, (struct service_bytes){SERVICE_DUE_HEADER, sizeof SERVICE_DUE_HEADER - 1},
	                       (struct service_bytes){text, (uint32_t)strlen(text)});
	return true;
}

bool times_may_be_due(const struct check_record *record)
{
	/* A change of a key may have taken the header along. */
	return record->due_time.ns != 0 ||
	       (record->changed && memmem(record->attributes.data, record->attributes.size, SERVICE_DUE_HEADER,
	                                  sizeof SERVICE_DUE_HEADER - 1) != NULL);
}

/* How long after its append a record is due. */
static uint64_t wait_ns(const struct check_record *record)
{
	const struct service_due *due = &record->due_time;
	return due->absolute ? due->ns - MIN(due->ns, record->time_ns) : due->ns;
}

bool times_is_far(const struct sim *sim, const struct check_record *record, const struct check_job *job)
{
	return job->far || wait_ns(record) > TIMES_FAR_NS / 2 || (record->changed && times_may_be_due(record)) ||
	       (record->due_time.absolute && sim->counts.faults[FAULT_CLOCK] > 0);
}

/* ---- Early jobs ---- */

uint64_t times_leader_ns(const struct sim *sim, uint64_t since_us)
{
	const struct shifts_range range = shifts_since(sim, since_us, 0, UINT64_MAX);
	return range.high_ns == INT64_MIN ? 0 : shifts_true_ns(sim->world.now_us) + (uint64_t)range.high_ns;
}

/* Whether the clock of a leader from that term on may have shown the time of day since the worker asked. */
static bool has_shown(const struct worker *worker, uint64_t first_term, uint64_t time_ns)
{
	const struct shifts_range range = shifts_since(worker->sim, worker->asked_us, first_term, UINT64_MAX);
	return range.high_ns != INT64_MIN &&
	       shifts_true_ns(node_now_us(worker->node)) + (uint64_t)range.high_ns >= time_ns;
}

/* Whether the worker has got a job before the end of a duration. stamped_ns is that end by the record's timestamp, and
 * slip_ns by the job's slip. */
static bool is_early(const struct worker *worker, struct times_moment since, uint64_t wait_us, uint64_t stamped_ns,
                     uint64_t slip_ns)
{
	/* A leader ignores the smallest steps. */
	const uint64_t slack_us = worker->sim->counts.faults[FAULT_CLOCK] > 0 ? CLOCK_STEP_MS * WORLD_MS : 1;
	if (node_now_us(worker->node) + slack_us >= since.us + wait_us)
		return false;
	const int64_t low_ns = shifts_since(worker->sim, since.us, since.term, UINT64_MAX).low_ns;
	const uint64_t stored_ns = shifts_true_ns(since.us + wait_us - slack_us) + (uint64_t)low_ns;
	return !has_shown(worker, since.term + 1, MAX(slip_ns, MIN(stamped_ns, stored_ns)));
}

/* The time in the job's slip, if that has the cause and holds back the worker's attempt; otherwise 0. */
static uint64_t slip_ns(const struct worker *worker, const struct check_job *job, enum service_cause cause)
{
	const struct agenda_slip *slip = agenda_slip(job);
	return slip != NULL && slip->cause == cause && slip->failures + 1 == worker->take.attempt ? slip->time_ns : 0;
}

static bool still_waits(const struct worker *worker, const struct check_reader *reader, const struct check_job *job)
{
	const struct times_wait *wait = &job->wait;
	/* A release leaves the attempt as it is, so the record may also be from before it. */
	if (wait->pause_us == 0 || worker->take.attempt != wait->attempt || job->wakes.done_us >= wait->since.us ||
	    (wait->after_failure && reader->wakes.done_us >= wait->since.us))
		return false;
	const enum service_cause cause = wait->after_failure ? SERVICE_CAUSE_RETRY : SERVICE_CAUSE_RELEASE;
	/* A failed mark has the timestamp of its entry, by a clock that the majority may have overruled. */
	const bool excused = wait->after_failure ? slip_ns(worker, job, cause) == 0 && excuses_set_back(worker->sim, 0)
	                                         : !check_is_fresh(worker, wait->known_us);
	return shares_judge(worker->sim, SHARE_PAUSE, excused) &&
	       is_early(worker, wait->since, wait->pause_us, UINT64_MAX, slip_ns(worker, job, cause));
}

static bool is_younger(const struct worker *worker, const struct check_record *record, uint64_t wait_ns,
                       uint64_t slip_ns)
{
	const struct check *check = &worker->sim->check;
	const struct times_moment since = {check->appends[record->append]->of->sent_us,
	                                   check->entries[record->entry].term};
	return is_early(worker, since, wait_ns / US_NS, record->time_ns + wait_ns, slip_ns);
}

bool times_is_too_young(const struct worker *worker, const struct check_record *record, uint64_t wait_ns)
{
	return record->append != CHECK_NO_APPEND && is_younger(worker, record, wait_ns, 0);
}

static bool is_undue(const struct worker *worker, const struct check_record *record, const struct check_job *job)
{
	const struct service_due *due = &record->due_time;
	if (due->ns == 0 || job->wakes.done_us != 0)
		return false;
	/* Once a job has been out, as by a clock that was ahead, it does not wait for its due time again. */
	const bool was_out = worker->take.attempt > 1 || job->released;
	if (was_out || !shares_judge(worker->sim, SHARE_DUE, false))
		return false;
	/* Nor does one that was due when it was appended, if the clock is then set back. */
	return due->absolute ? due->ns > record->time_ns && !has_shown(worker, 0, due->ns)
	                     : is_younger(worker, record, due->ns, slip_ns(worker, job, SERVICE_CAUSE_DUE));
}

const char *times_why_early(const struct worker *worker, const struct check_reader *reader, const struct check_job *job)
{
	if (worker->take.attempt <= job->failures && check_is_fresh(worker, job->counted_us))
		return "with fewer attempts than it has had";
	if (still_waits(worker, reader, job))
		return job->wait.after_failure ? "before the pause after its failure is over"
		                               : "before the time of a release is over";
	if (is_undue(worker, &worker->sim->check.logs[reader->log].records[worker->take.offset], job))
		return "before its due time";
	return NULL;
}
