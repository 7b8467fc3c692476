/* When a job is due, and which sets it is in.
 *
 * A job has the times of its slip: the time of day at which its wait began, and the length of the wait. After a failure
 * without a pause of its own, the length comes from the reader's retry=, so that a change applies to the pauses under
 * way. Due times are on the clock of cluster_now. Every conversion rounds up. */
#include "cluster/queue/ticket.h"

#include <sys/param.h>

#define FIRST_NS (100 * NS_PER_MS) /* the first and the longest pause of a reader without retry= */
#define MOST_NS (30000 * NS_PER_MS)

static int64_t to_ms(uint64_t ns)
{
	return (int64_t)(ns / NS_PER_MS + (ns % NS_PER_MS != 0));
}

static uint64_t to_ns(int64_t ms)
{
	return MIN((uint64_t)MAX(ms, 0), UINT64_MAX / NS_PER_MS) * NS_PER_MS;
}

/* The current time of day, rounded up. */
static int64_t time_of_day_ms(const struct queue *queue)
{
	return (int64_t)cluster_now(queue->cluster) + queue->agenda.rule.skew_ms + CLOCK_ROUNDING_MS;
}

/* ---- Pauses ---- */

static bool has_readers_pause(const struct job *job)
{
	return job->cause == SERVICE_CAUSE_FAILURE || job->cause == SERVICE_CAUSE_FAIL;
}

/* Up to a tenth of the pause, to spread out jobs that failed together. Every leader computes the same value. */
static uint64_t jitter_ns(const struct job *job, uint64_t pause_ns)
{
	uint64_t hash = (job->offset ^ (uint64_t)job->failures << 40) * UINT64_C(0x9e3779b97f4a7c15);
	hash = (hash ^ hash >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	return (pause_ns / 10 >> 10) * (hash >> 54);
}

static int64_t readers_pause_ms(const struct retry_rule *rule, const struct job *job)
{
	const uint64_t first_ns = rule->first_ns != 0 ? rule->first_ns : FIRST_NS;
	const uint64_t most_ns = rule->first_ns != 0 ? rule->most_ns : MOST_NS;
	const uint32_t doublings = job->failures - 1;
	const uint64_t pause_ns = doublings < 64 && first_ns <= most_ns >> doublings ? first_ns << doublings : most_ns;
	return to_ms(pause_ns + (rule->first_ns != 0 ? jitter_ns(job, pause_ns) : 0));
}

static bool is_put_off(const struct job *job)
{
	return service_cause_puts_off((enum service_cause)job->cause);
}

static enum job_set set_of(const struct retry_rule *rule, const struct job *job)
{
	if (is_put_off(job))
		return job->failures == 0 ? JOBS_FRESH : JOBS_AGAIN;
	const bool lets_pass = rule->first_ns != 0 || job->cause == SERVICE_CAUSE_RETRY ||
	                       (job->cause == SERVICE_CAUSE_FAIL && rule->attempts != 0);
	return rule->ordered || !lets_pass ? JOBS_HOLDING : JOBS_AGAIN;
}

/* Whether an inherited wait began in the future, by this leader's clock. Its durations then count from the loading. */
static bool is_postdated(const struct retry_rule *rule, const struct job *job)
{
	return job->inherited && job->since_ms - rule->skew_ms > rule->loaded_ms;
}

static int64_t due_ms_of(const struct retry_rule *rule, const struct job *job)
{
	const int64_t since_ms = is_postdated(rule, job) ? rule->loaded_ms : job->since_ms - rule->skew_ms;
	if (has_readers_pause(job))
		return since_ms + readers_pause_ms(rule, job);
	if (job->cause == SERVICE_CAUSE_DUE_AT) {
		const int64_t date_ms = job->since_ms + job->pause_ms - rule->skew_ms;
		return rule->delay_ms != 0 ? MAX(date_ms, since_ms + rule->delay_ms) : date_ms;
	}
	/* A woken job has no pause, and no delay either. */
	const bool is_delayed = job->cause == SERVICE_CAUSE_DUE && job->pause_ms > 0;
	return since_ms + MAX(job->pause_ms, is_delayed ? rule->delay_ms : 0);
}

unsigned retry_sort(const void *arg, const struct job *job, int64_t *due_ms)
{
	const struct retry_rule *rule = arg;
	const bool listed = job->cause != JOB_RETURNED;
	const bool stale = job->has_slip && rule->rewrite_end != 0 && (int32_t)(job->slip - rule->rewrite_end) < 0;
	*due_ms = due_ms_of(rule, job);
	unsigned sets = 1U << set_of(rule, job);
	if (rule->attempts != 0 && (job->failures >= rule->attempts || job->cause == SERVICE_CAUSE_FAIL)) {
		sets = (sets & JOBS(HOLDING)) | JOBS(SPENT);
		*due_ms = INT64_MAX;
	}
	return (job->in_hand ? 0 : sets) | (listed ? JOBS(LISTED) : 0) | (is_put_off(job) ? JOBS(PUT_OFF) : 0) |
	       (job->failures > 0 ? JOBS(FAILED) : 0) | (job->has_slip ? JOBS(SLIPPED) : 0) |
	       (stale || (listed && !job->saved) ? JOBS(UNSAVED) : 0) | (stale ? JOBS(STALE) : 0);
}

/* After a step of the wall clock: moves the start of a wait of this term to the new time of day. A duration then ends
 * at the same moment as before, and a date at the same time of day. */
static void follow_step(struct job *job, void *arg)
{
	const int64_t step_ms = *(const int64_t *)arg;
	if (job->inherited || MUTANT(STEP_MOVES_WAITS))
		return;
	job->since_ms += step_ms;
	if (job->cause == SERVICE_CAUSE_DUE_AT)
		job->pause_ms -= step_ms;
	else
		job->saved = false;
}

void retry_follow(struct queue *queue, const struct readers_row *row)
{
	struct retry_rule *rule = &queue->agenda.rule;
	const struct service_delivery *delivery = &row->reader.delivery;
	const int64_t delay_ms = to_ms(delivery->delay_ns);
	int64_t step_ms = clock_skew_ms(queue->cluster) - rule->skew_ms;
	if (step_ms == 0 && rule->first_ns == delivery->retry_ns && rule->most_ns == delivery->retry_most_ns &&
	    rule->delay_ms == delay_ms && rule->attempts == delivery->attempts &&
	    rule->ordered == (delivery->in_flight <= 1))
		return;
	if ((step_ms < 0 || delay_ms < rule->delay_ms) && !MUTANT(SEARCHED_ONCE))
		intake_search_again(queue);
	rule->first_ns = delivery->retry_ns;
	rule->most_ns = delivery->retry_most_ns;
	rule->delay_ms = delay_ms;
	rule->attempts = delivery->attempts;
	rule->ordered = delivery->in_flight <= 1;
	rule->skew_ms += step_ms;
	timetable_revise(&queue->agenda.jobs, step_ms != 0 ? follow_step : NULL, &step_ms);
	if (step_ms != 0 && queue->agenda.jobs.count > 0)
		slips_revise(queue);
}

uint64_t retry_due_ns(const struct queue *queue, const struct job *job)
{
	const struct cluster *cluster = queue->cluster;
	int64_t due_ms;
	if ((retry_sort(&queue->agenda.rule, job, &due_ms) & JOBS(SPENT)) != 0 ||
	    due_ms <= (int64_t)cluster_now(cluster))
		return cluster->host->time_ns(cluster->host);
	return to_ns(due_ms + queue->agenda.rule.skew_ms);
}

uint64_t retry_put_off_ns(const struct queue *queue, const struct job *job)
{
	const struct retry_rule *rule = &queue->agenda.rule;
	const int64_t due_ms = due_ms_of(rule, job);
	return is_put_off(job) && due_ms > (int64_t)cluster_now(queue->cluster) ? to_ns(due_ms + rule->skew_ms) : 0;
}

bool retry_wake(const struct retry_rule *rule, struct job *job, uint64_t now_ms)
{
	int64_t due_ms;
	retry_sort(rule, job, &due_ms);
	/* INT64_MAX: no attempts are left. Ignore in_hand, which stays set for a while if the worker's member dies.
	 * A postdated job needs the wake even if it is due, or it would wait again at the next leader. */
	if (due_ms == INT64_MAX || (due_ms <= (int64_t)now_ms && !is_postdated(rule, job)))
		return false;
	if (has_readers_pause(job))
		job->cause = SERVICE_CAUSE_RETRY;
	if (job->cause == SERVICE_CAUSE_DUE_AT)
		job->cause = SERVICE_CAUSE_DUE;
	job->since_ms = (int64_t)now_ms + rule->skew_ms;
	job->pause_ms = 0;
	job->inherited = false;
	return true;
}

/* ---- Records, slips, marks and tickets ---- */

struct job retry_job_of_record(const struct queue *queue, const struct service_record *record,
                               const struct service_due *due)
{
	struct job job = {.offset = record->offset,
	                  .since_ms = to_ms(record->time_ns),
	                  .inherited = record->term != queue->cluster->term,
	                  .cause = due->absolute ? SERVICE_CAUSE_DUE_AT : SERVICE_CAUSE_DUE};
	if (!job.inherited)
		job.since_ms = MIN(clock_proposed_ms(queue->cluster, record->entry, record->time_ns) +
		                           queue->agenda.rule.skew_ms,
		                   time_of_day_ms(queue));
	job.pause_ms = to_ms(due->ns) - (due->absolute ? job.since_ms : 0);
	return job;
}

struct job retry_job_of_slip(const struct service_slip *slip)
{
	const int64_t since_ms = to_ms(slip->since_ns);
	const int64_t end_ms = to_ms(slip->since_ns + MIN(slip->pause_ns, UINT64_MAX - slip->since_ns));
	return (struct job){.offset = slip->offset,
	                    .failures = slip->failures,
	                    .pause_ms = end_ms - since_ms,
	                    .since_ms = MUTANT(PAUSE_FORGOTTEN) ? 0 : since_ms,
	                    .inherited = true,
	                    .cause = slip->cause};
}

struct service_slip retry_slip_of_job(const struct job *job)
{
	const uint64_t end_ns = to_ns(job->since_ms + job->pause_ms), since_ns = MIN(to_ns(job->since_ms), end_ns);
	return (struct service_slip){job->offset, since_ns, end_ns - since_ns, job->failures,
	                             (enum service_cause)job->cause};
}

/* The job of a failure that happens now. */
static struct job job_of_failure(const struct queue *queue, uint64_t offset, uint32_t failures, uint64_t pause_ns)
{
	struct job job = {.offset = offset, .failures = failures, .since_ms = time_of_day_ms(queue)};
	if (pause_ns == 0 || pause_ns == SERVICE_PAUSE_FINAL) {
		job.cause = pause_ns == 0 ? SERVICE_CAUSE_FAILURE : SERVICE_CAUSE_FAIL;
	} else {
		job.cause = SERVICE_CAUSE_RETRY;
		job.pause_ms = to_ms(pause_ns);
	}
	return job;
}

/* Makes a job of a failed mark. If the failure's time is unknown, the pause restarts, unless it is the default one. */
struct job retry_job_of_mark(const struct queue *queue, const struct marks_failure *mark)
{
	const bool pauses_again = queue->agenda.rule.first_ns != 0 || mark->pause_ns != 0;
	struct job job = job_of_failure(queue, mark->offset, mark->failures, mark->pause_ns);
	job.inherited = mark->failed_ns != 0 || !pauses_again || MUTANT(PAUSE_FORGOTTEN);
	if (job.inherited)
		job.since_ms = MUTANT(PAUSE_FORGOTTEN) ? 0 : to_ms(mark->failed_ns);
	return job;
}

struct job retry_job_of_ticket(const struct ticket *ticket)
{
	const struct queue *queue = ticket->queue;
	const struct retry_rule *rule = &queue->agenda.rule;
	const struct job *known = timetable_find(&queue->agenda.jobs, ticket->offset);
	struct job job = job_of_failure(queue, ticket->offset, ticket->attempt, ticket->pause_ns);
	if (ticket->puts_off) {
		job.cause = SERVICE_CAUSE_RELEASE;
		job.failures = (known != NULL ? known->failures : 0) + MUTANT(RELEASE_COUNTS);
	}
	job.seen = true;
	if (known == NULL)
		return job;
	job.has_slip = known->has_slip;
	job.slip = known->slip;
	if (ticket->puts_off && known->cause == SERVICE_CAUSE_RELEASE &&
	    due_ms_of(rule, known) > due_ms_of(rule, &job) && !MUTANT(RELEASE_SHORTENS)) {
		job.since_ms = known->since_ms;
		job.pause_ms = known->pause_ms;
		job.inherited = known->inherited;
	}
	return job;
}
