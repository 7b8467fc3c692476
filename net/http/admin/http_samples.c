#include "net/http/admin/http_samples.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

struct http_growth {
	uint32_t log;
	uint32_t records;
};

struct http_log_end {
	uint32_t log;
	uint64_t next_offset;
};

/* Estimates a quantile in seconds (`part` is 0 to 1) of the durations between two histograms, as Prometheus does. */
static double quantile(const struct observe_durations *before, const struct observe_durations *now, double part)
{
	uint64_t all = 0;
	for (size_t i = 0; i <= OBSERVE_DURATION_BOUNDS; i++)
		all += now->counts[i] - before->counts[i];
	if (all == 0)
		return 0;
	double rank = part * (double)all, low_ns = 0;
	for (size_t i = 0; i < OBSERVE_DURATION_BOUNDS; i++) {
		const double count = (double)(now->counts[i] - before->counts[i]), high_ns = (double)now->bounds_ns[i];
		if (rank <= count)
			return (low_ns + (high_ns - low_ns) * rank / count) / 1e9;
		rank -= count;
		low_ns = high_ns;
	}
	return low_ns / 1e9;
}

static struct http_latency latency(const struct observe_durations *before, const struct observe_durations *now)
{
	return (struct http_latency){quantile(before, now, .5), quantile(before, now, .99)};
}

/* Saves the log's end in *end, and returns the records added since it was last saved; for a new log, all of them. */
static uint64_t advance(struct http_log_end *end, const struct service_log *log)
{
	const uint64_t before = end->log == log->id ? end->next_offset : log->first_offset;
	*end = (struct http_log_end){log->id, log->next_offset};
	return log->next_offset > before ? log->next_offset - before : 0;
}

static void add_growth(struct http_sample *sample, struct http_growth growth)
{
	const size_t count = sample->growth_count;
	if ((count & (count - 1)) == 0) {
		struct http_growth *more = realloc(sample->growths, MAX(2 * count, 1) * sizeof *more);
		if (more == NULL) {
			sample->counted = false;
			return;
		}
		sample->growths = more;
	}
	sample->growths[sample->growth_count++] = growth;
	sample->records += growth.records;
}

static void count_records(struct http_sample *sample, struct http_log_end *ends, struct service *service)
{
	struct service_log log;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);) {
		const uint64_t records = advance(&ends[log.id % SERVICE_LOG_SLOTS], &log);
		if (records > 0 && sample->counted)
			add_growth(sample, (struct http_growth){log.id, (uint32_t)MIN(records, UINT32_MAX)});
	}
}

void http_samples_take(struct http_samples *samples, struct service *service, const struct http_reading *reading)
{
	const struct http_reading last = samples->last;
	const bool first = samples->ends == NULL;
	const bool stalled = !first && reading->time_ms - last.time_ms >= HTTP_SAMPLE_STALL_MS;
	samples->last = *reading;
	/* After a long pause the member cannot know yet how far it has fallen behind. */
	samples->last.current = reading->current && !stalled;
	if (first)
		samples->ends = calloc(SERVICE_LOG_SLOTS, sizeof *samples->ends);
	if (samples->ends == NULL)
		return;
	struct http_sample sample = {.begin_ms = last.time_ms,
	                             .end_ms = reading->time_ms,
	                             .counted = !first && last.current && samples->last.current,
	                             .appends = latency(&last.appends, &reading->appends),
	                             .syncs = latency(&last.syncs, &reading->syncs)};
	count_records(&sample, samples->ends, service);
	if (first)
		return;
	struct http_sample *place = &samples->ring[samples->taken++ % HTTP_SAMPLES_MAX];
	free(place->growths);
	*place = sample;
}

const struct http_sample *http_samples_at(const struct http_samples *samples, size_t index)
{
	const uint64_t count = MIN(samples->taken, HTTP_SAMPLES_MAX);
	return index < count ? &samples->ring[(samples->taken - count + index) % HTTP_SAMPLES_MAX] : NULL;
}

static int compare_slots(const void *left, const void *right)
{
	const struct http_growth *const a = left, *const b = right;
	return (int)(a->log % SERVICE_LOG_SLOTS) - (int)(b->log % SERVICE_LOG_SLOTS);
}

uint64_t http_samples_records(const struct http_sample *sample, uint32_t log)
{
	const struct http_growth wanted = {.log = log};
	if (sample->growth_count == 0)
		return 0;
	const struct http_growth *found = bsearch(&wanted, sample->growths, sample->growth_count, sizeof wanted,
	                                          compare_slots);
	return found != NULL && found->log == log ? found->records : 0;
}

void http_samples_finish(struct http_samples *samples)
{
	for (size_t i = 0; i < HTTP_SAMPLES_MAX; i++)
		free(samples->ring[i].growths);
	free(samples->ends);
	memset(samples, 0, sizeof *samples);
}
