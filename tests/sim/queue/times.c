#include "tests/sim/queue/times.h"

#include <string.h>
#include <sys/param.h>

#include "tests/sim/sim.h"

#define US_NS 1000U
#define MS_NS UINT64_C(1000000)

struct times_moment times_now(const struct sim *sim)
{
	return (struct times_moment){sim->world.now_us, MAX(sim->check.leader_count, 1) - 1};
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

/* Gives the earliest and the latest time of the clocks that have led since the last leap, from that leader on. */
static void read_clocks(struct sim *sim, size_t leader, uint64_t *low_ns, uint64_t *high_ns)
{
	*low_ns = UINT64_MAX;
	*high_ns = 0;
	for (leader = MAX(leader, sim->excuses.leap_leader); leader < sim->check.leader_count; leader++) {
		struct node *node = &sim->nodes[sim->check.leaders[leader].node];
		const uint64_t ns = node->door.time_ns(&node->door) - node->time_shift_ns +
		                    sim->check.leaders[leader].shift_ns;
		*low_ns = MIN(*low_ns, ns);
		*high_ns = MAX(*high_ns, ns);
	}
}

uint64_t times_skew_ns(struct sim *sim)
{
	uint64_t low_ns, high_ns;
	read_clocks(sim, 0, &low_ns, &high_ns);
	return high_ns - low_ns;
}

uint64_t times_leader_ns(struct sim *sim)
{
	uint64_t low_ns, high_ns;
	read_clocks(sim, 0, &low_ns, &high_ns);
	return high_ns;
}

static bool still_waits(const struct worker *worker, const struct check_reader *reader, const struct check_job *job)
{
	const struct times_wait *wait = &job->wait;
	uint64_t low_ns, high_ns;
	/* A release leaves the attempt as it is, so the record may also be from before it. */
	if (wait->pause_us == 0 || worker->take.attempt != wait->attempt || job->wakes.done_us >= wait->since.us ||
	    (wait->after_failure && reader->wakes.done_us >= wait->since.us))
		return false;
	const bool stale = !wait->after_failure && !check_is_fresh(worker, wait->known_us);
	if (!shares_judge(worker->sim, SHARE_PAUSE,
	                  stale || excuses_leapt_ahead(worker->sim, wait->since.us, wait->since.us + wait->pause_us)))
		return false;
	read_clocks(worker->sim, wait->since.leader, &low_ns, &high_ns);
	return node_now_us(worker->node) + (high_ns - low_ns) / US_NS + 1 < wait->since.us + wait->pause_us;
}

static bool is_undue(const struct worker *worker, const struct check_record *record, const struct check_job *job)
{
	uint64_t low_ns, high_ns;
	if (record->due_time.ns == 0 || job->wakes.done_us != 0)
		return false;
	const uint64_t due_us = worker->sim->check.appends[record->append]->sent_us + wait_ns(record) / US_NS;
	/* A time of day has come once any leader's clock has shown it. */
	const bool excused = !record->due_time.absolute &&
	                     excuses_leapt(worker->sim, EXCUSES_AHEAD, record->entry, due_us);
	if (!shares_judge(worker->sim, SHARE_DUE, excused))
		return false;
	read_clocks(worker->sim, 0, &low_ns, &high_ns);
	/* A leader has written the slip by its own clock. */
	high_ns += job->slip.entry != 0 ? high_ns - low_ns : 0;
	high_ns += excuses_was_ahead_ns(worker->sim, record->entry);
	return high_ns < record->time_ns + wait_ns(record) && node_now_us(worker->node) < due_us;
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
