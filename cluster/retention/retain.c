#include "base/observe/observe.h"
#include "cluster/state.h"

#include <errno.h>

#define STEP_MS_MIN 1000u    /* between two trims by age there is a sixteenth of the limit, but at least this */
#define STEP_MS_MAX 3600000u /* and at most this */

bool retain_wanted(const struct cluster *cluster)
{
	if (catalog_active(&cluster->machine.logs))
		return cluster->machine.logs.retained > 0;
	return cluster->machine.retain_bytes > 0 || cluster->machine.retain_ns > 0;
}

void retain_start(struct cluster *cluster)
{
	cluster->expiry.start_entry = cluster->applied.entry;
	age_note(&cluster->expiry.age, cluster->applied.entry + 1, cluster_now(cluster));
	cluster->retain.start_offset = cluster->applied.next_offset;
	age_note(&cluster->retain.age, cluster->applied.next_offset, cluster_now(cluster));
}

static uint64_t past_size(const struct cluster *cluster)
{
	const struct machine *machine = &cluster->machine;
	struct log_oldest oldest;
	struct log_stat stat;
	if (machine->retain_bytes == 0 || !log_oldest(cluster->log, &oldest))
		return 0;
	log_stat(cluster->log, &stat);
	return stat.bytes - oldest.bytes >= machine->retain_bytes ? oldest.next_offset : 0;
}

/* ---- By the records' times ---- */

enum verdict retain_judge(uint64_t limit_ns, uint64_t time_ns, uint64_t now_ns)
{
	if (time_ns < CLOCK_SET_NS || time_ns > now_ns + CLOCK_FAR_NS)
		return WRONG;
	return time_ns < now_ns && now_ns - time_ns > limit_ns ? PAST : FRESH;
}

static enum verdict judge_record(struct cluster *cluster, uint64_t offset, uint64_t now_ns)
{
	uint64_t time_ns;
	const int rc = clock_of_record(cluster, offset, &time_ns);
	cluster->retain.reads = cluster->retain.reads || rc == -EAGAIN;
	return rc == 0 ? retain_judge(cluster->machine.retain_ns, time_ns, now_ns) : WRONG;
}

/* The offset below which records are past the limit by their times, in the oldest segment and from before the start. What
 * comes before a record is older than it, whatever its time says; and nothing is past while the first one is not. */
static uint64_t past_times(struct cluster *cluster, uint64_t low)
{
	uint64_t now_ns = cluster->host->time_ns(cluster->host), high = cluster->retain.start_offset, past = 0;
	struct log_oldest oldest;
	if (judge_record(cluster, low, now_ns) == FRESH)
		return 0;
	if (log_oldest(cluster->log, &oldest) && oldest.next_offset > low && oldest.next_offset <= high) {
		high = oldest.next_offset;
		if (retain_judge(cluster->machine.retain_ns, oldest.time_ns, now_ns) == PAST)
			return high;
	}
	if (judge_record(cluster, high - 1, now_ns) == PAST)
		return high;
	while (low < high) {
		uint64_t middle = low + (high - low) / 2;
		enum verdict verdict = judge_record(cluster, middle, now_ns);
		if (verdict == FRESH)
			high = middle;
		else
			low = middle + 1;
		if (verdict == PAST)
			past = middle + 1;
	}
	return past;
}

static void tell_waiting(struct cluster *cluster)
{
	if (cluster->retain.waits)
		return;
	cluster->retain.waits = true;
	observe_event(OBSERVE_INFO, "retention_waits",
	              OBSERVE_TEXT("reason",
	                           "what was there before the start, or before the clock leapt, is trimmed by "
	                           "age once the clock has been steady for an hour"));
}

bool retain_trusts_clock(struct cluster *cluster)
{
	if (!clock_steady(cluster) && !MUTANT(AGE_BY_ANY_CLOCK)) {
		tell_waiting(cluster);
		return false;
	}
	return !cluster->clock.far && cluster->clock.time_ns >= CLOCK_SET_NS;
}

static uint64_t past_before_start(struct cluster *cluster, uint64_t step_ms)
{
	uint64_t first_offset, stream_begin, now_ms = cluster_now(cluster);
	log_begin(cluster->log, &first_offset, &stream_begin);
	if (first_offset >= cluster->retain.start_offset || now_ms < cluster->retain.look_ms)
		return 0;
	if (!retain_trusts_clock(cluster))
		return 0;
	cluster->retain.reads = false;
	uint64_t past = past_times(cluster, first_offset);
	if (cluster->retain.reads)
		return 0;
	/* Segments that are past go one after the other. */
	if (past == 0)
		cluster->retain.look_ms = now_ms + step_ms;
	return past;
}

/* ---- All ---- */

uint64_t retain_step_ms(uint64_t limit_ns)
{
	const uint64_t step_ms = (limit_ns / 1000000u + 1) / 16;
	return step_ms < STEP_MS_MIN ? STEP_MS_MIN : step_ms > STEP_MS_MAX ? STEP_MS_MAX : step_ms;
}

static uint64_t past_age(struct cluster *cluster)
{
	uint64_t limit_ms = cluster->machine.retain_ns / 1000000u + 1, now_ms = cluster_now(cluster);
	uint64_t step_ms = retain_step_ms(cluster->machine.retain_ns);
	if (cluster->machine.retain_ns == 0 || now_ms < cluster->retain.again_ms)
		return 0;
	uint64_t seen = age_older(&cluster->retain.age, limit_ms, now_ms);
	if (seen > cluster->machine.first_offset) {
		cluster->retain.again_ms = now_ms + step_ms;
		return seen;
	}
	return past_before_start(cluster, step_ms);
}

void retain_look(struct cluster *cluster)
{
	unsigned char code[CONTROL_SIZE];
	age_note(&cluster->retain.age, cluster->applied.next_offset, cluster_now(cluster));
	if (!retain_wanted(cluster) || !cluster_ready(cluster) || catalog_active(&cluster->machine.logs))
		return;
	uint64_t size = past_size(cluster), age = past_age(cluster), offset = size > age ? size : age;
	if (offset <= cluster->machine.first_offset || offset > cluster->applied.next_offset)
		return;
	const struct control control = {.type = CONTROL_TRIM, .offset = offset};
	control_encode(&control, code);
	int rc = entries_propose(cluster, LOG_CONTROL, code, sizeof code);
	/* What cannot be proposed now is looked at again. */
	if (rc == -ENOMEM || rc == -ENOTRECOVERABLE)
		cluster_check(cluster, rc, "a trim could not be proposed");
}
