/* When a job is due, and which sets it is in.
 *
 * A job's time_ms is on the clock of cluster_now, except for SERVICE_CAUSE_DUE_AT, where it is a time of day. After a
 * failure without a pause of its own it is the time of that failure, so that a change of retry= applies to the pauses
 * under way. Every conversion rounds up. */
#include "cluster/queue/ticket.h"

#include <stdlib.h>
#include <sys/param.h>

#define FIRST_NS (100 * NS_PER_MS) /* the first and the longest pause of a reader without retry= */
#define MOST_NS (30000 * NS_PER_MS)
#define SKEW_MS 100 /* smaller jumps of the wall clock are ignored */

static int64_t to_ms(uint64_t ns)
{
	return (int64_t)(ns / NS_PER_MS + (ns % NS_PER_MS != 0));
}

static uint64_t add_ms(uint64_t ns, int64_t ms)
{
	if (ms < 0)
		return ns - MIN((uint64_t)-ms, ns / NS_PER_MS) * NS_PER_MS;
	return ns + MIN((uint64_t)ms, (UINT64_MAX - ns) / NS_PER_MS) * NS_PER_MS;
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

unsigned retry_sort(const void *arg, const struct job *job, int64_t *due_ms)
{
	const struct retry_rule *rule = arg;
	const bool listed = job->cause != JOB_RETURNED;
	const bool stale = job->has_slip && rule->rewrite_end != 0 && (int32_t)(job->slip - rule->rewrite_end) < 0;
	*due_ms = job->time_ms;
	if (has_readers_pause(job))
		*due_ms += readers_pause_ms(rule, job);
	else if (job->cause == SERVICE_CAUSE_DUE_AT)
		*due_ms -= rule->skew_ms;
	unsigned sets = 1U << set_of(rule, job);
	if (rule->attempts != 0 && (job->failures >= rule->attempts || job->cause == SERVICE_CAUSE_FAIL)) {
		sets = (sets & JOBS(HOLDING)) | JOBS(SPENT);
		*due_ms = INT64_MAX;
	}
	return (job->in_hand ? 0 : sets) | (listed ? JOBS(LISTED) : 0) | (is_put_off(job) ? JOBS(PUT_OFF) : 0) |
	       (job->failures > 0 ? JOBS(FAILED) : 0) | (job->has_slip ? JOBS(SLIPPED) : 0) |
	       (stale || (listed && !job->saved) ? JOBS(UNSAVED) : 0) | (stale ? JOBS(STALE) : 0);
}

void retry_follow(struct queue *queue, const struct readers_row *row)
{
	struct cluster *cluster = queue->cluster;
	struct retry_rule *rule = &queue->agenda.rule;
	const struct service_delivery *delivery = &row->reader.delivery;
	const int64_t time_ms = (int64_t)(cluster->host->time_ns(cluster->host) / NS_PER_MS);
	const int64_t skew_ms = time_ms - (int64_t)cluster_now(cluster) - 1;
	const bool leapt = llabs(skew_ms - rule->skew_ms) > SKEW_MS && (!cluster->clock.far || rule->skew_ms == 0);
	if (!leapt && rule->first_ns == delivery->retry_ns && rule->most_ns == delivery->retry_most_ns &&
	    rule->attempts == delivery->attempts && rule->ordered == (delivery->in_flight <= 1))
		return;
	rule->first_ns = delivery->retry_ns;
	rule->most_ns = delivery->retry_most_ns;
	rule->attempts = delivery->attempts;
	rule->ordered = delivery->in_flight <= 1;
	rule->skew_ms = leapt ? skew_ms : rule->skew_ms;
	timetable_revise(&queue->agenda.jobs, NULL, NULL);
}

uint64_t retry_due_ns(const struct queue *queue, const struct job *job)
{
	const struct cluster *cluster = queue->cluster;
	const int64_t now_ms = (int64_t)cluster_now(cluster);
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	int64_t due_ms;
	if ((retry_sort(&queue->agenda.rule, job, &due_ms) & JOBS(SPENT)) != 0 || due_ms <= now_ms)
		return now_ns;
	return job->cause == SERVICE_CAUSE_DUE_AT ? add_ms(0, job->time_ms) : add_ms(now_ns, due_ms - now_ms);
}

bool retry_wake(const struct retry_rule *rule, struct job *job, uint64_t now_ms)
{
	int64_t due_ms;
	retry_sort(rule, job, &due_ms);
	/* INT64_MAX: no attempts are left. Ignore in_hand, which stays set for a while if the worker's member dies. */
	if (due_ms == INT64_MAX || due_ms <= (int64_t)now_ms)
		return false;
	if (has_readers_pause(job))
		job->cause = SERVICE_CAUSE_RETRY;
	if (job->cause == SERVICE_CAUSE_DUE_AT)
		job->cause = SERVICE_CAUSE_DUE;
	job->time_ms = (int64_t)now_ms;
	return true;
}

/* ---- Slips, marks and tickets ---- */

/* Converts a stored job to the monotonic clock. If a fast clock has put the start of its wait in the future, the wait
 * starts now. The 1 is for the part of the current millisecond that has passed. */
struct job retry_job_of_slip(const struct cluster *cluster, const struct service_slip *slip)
{
	struct job job = {.offset = slip->offset, .failures = slip->failures, .cause = slip->cause};
	if (slip->cause == SERVICE_CAUSE_DUE_AT) {
		job.time_ms = to_ms(slip->since_ns + MIN(slip->pause_ns, UINT64_MAX - slip->since_ns));
		return job;
	}
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	const uint64_t passed_ns = MUTANT(PAUSE_FORGOTTEN) ? UINT64_MAX : now_ns - MIN(slip->since_ns, now_ns);
	job.time_ms = (int64_t)cluster_now(cluster) + 1 - (int64_t)(passed_ns / NS_PER_MS) +
	              (has_readers_pause(&job) ? 0 : to_ms(slip->pause_ns));
	return job;
}

struct service_slip retry_slip_of_job(const struct cluster *cluster, const struct job *job)
{
	const int64_t now_ms = (int64_t)cluster_now(cluster);
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	const uint64_t time_ns = job->cause == SERVICE_CAUSE_DUE_AT ? add_ms(0, job->time_ms)
	                                                            : add_ms(now_ns, job->time_ms - now_ms);
	const uint64_t since_ns = has_readers_pause(job) ? time_ns : MIN(time_ns, now_ns);
	return (struct service_slip){job->offset, since_ns, time_ns - since_ns, job->failures,
	                             (enum service_cause)job->cause};
}

static struct service_slip slip_of_failure(uint64_t offset, uint32_t failures, uint64_t pause_ns, uint64_t since_ns)
{
	if (pause_ns == 0 || pause_ns == SERVICE_PAUSE_FINAL)
		return (struct service_slip){offset, since_ns, 0, failures,
		                             pause_ns == 0 ? SERVICE_CAUSE_FAILURE : SERVICE_CAUSE_FAIL};
	return (struct service_slip){offset, since_ns, pause_ns, failures, SERVICE_CAUSE_RETRY};
}

/* Makes a job of a failed mark. If the failure's time is unknown, the pause restarts, unless it is the default one. */
struct job retry_job_of_mark(const struct queue *queue, const struct marks_failure *mark)
{
	const bool pauses_again = queue->agenda.rule.first_ns != 0 || mark->pause_ns != 0;
	const uint64_t since_ns = mark->failed_ns == 0 && pauses_again ? UINT64_MAX : mark->failed_ns;
	const struct service_slip slip = slip_of_failure(mark->offset, mark->failures, mark->pause_ns, since_ns);
	return retry_job_of_slip(queue->cluster, &slip);
}

struct job retry_job_of_ticket(const struct ticket *ticket)
{
	const struct queue *queue = ticket->queue;
	const struct job *known = timetable_find(&queue->agenda.jobs, ticket->offset);
	struct service_slip slip = slip_of_failure(ticket->offset, ticket->attempt, ticket->pause_ns, UINT64_MAX);
	if (ticket->puts_off) {
		slip.cause = SERVICE_CAUSE_RELEASE;
		slip.failures = (known != NULL ? known->failures : 0) + MUTANT(RELEASE_COUNTS);
	}
	struct job job = retry_job_of_slip(queue->cluster, &slip);
	job.seen = true;
	if (known == NULL)
		return job;
	job.has_slip = known->has_slip;
	job.slip = known->slip;
	if (ticket->puts_off && known->cause == SERVICE_CAUSE_RELEASE && known->time_ms > job.time_ms &&
	    !MUTANT(RELEASE_SHORTENS))
		job.time_ms = known->time_ms;
	return job;
}
