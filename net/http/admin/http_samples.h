/* http_samples: the recent past of a member, as a ring of samples in memory, from which the dashboard draws its graphs.
 *
 * A sample has the differences between two readings. Its times come from a clock that only moves forward, so setting
 * the date changes nothing. It keeps only the logs that grew: 8 bytes for each. */
#ifndef CLOG_NET_HTTP_ADMIN_HTTP_SAMPLES_H
#define CLOG_NET_HTTP_ADMIN_HTTP_SAMPLES_H

#include "base/observe/durations.h"
#include "service/service.h"

#include <stddef.h>
#include <stdint.h>

#define HTTP_SAMPLES_MAX 150u       /* the ring's size; a new sample then replaces the oldest */
#define HTTP_SAMPLE_MS 2000u        /* the interval between readings */
#define HTTP_SAMPLE_STALL_MS 10000u /* a gap this long between readings means that the member was paused */

/* A snapshot of the member's counters. The ends of its logs are stored separately. */
struct http_reading {
	uint64_t time_ms;
	bool current; /* the member keeps up with a leader, so its logs grow as fast as the cluster's */
	struct observe_durations appends;
	struct observe_durations syncs;
};

/* Latencies in seconds, estimated from a histogram's buckets. Both are 0 if nothing was measured. */
struct http_latency {
	double median;
	double p99;
};

struct http_sample {
	uint64_t begin_ms;
	uint64_t end_ms;
	/* Whether `records` is valid: the member kept up with a leader throughout the sample. A member that is cut off
	 * would count nothing, and one that catches up would count old records. */
	bool counted;
	uint64_t records; /* records committed in all logs during the sample */
	struct http_latency appends;
	struct http_latency syncs;
	struct http_growth *growths; /* the logs that grew, sorted by their slots (id % SERVICE_LOG_SLOTS) */
	size_t growth_count;
};

/* A ring of the member's latest samples. Zero it before first use. */
struct http_samples {
	struct http_sample ring[HTTP_SAMPLES_MAX];
	uint64_t taken; /* samples so far */
	struct http_reading last;
	struct http_log_end *ends; /* each log's end at the last reading; NULL before the first reading */
};

/* Adds a sample for the time since the previous reading; the first call only sets the baseline. If memory runs out, the
 * sample's `counted` is false. */
void http_samples_take(struct http_samples *samples, struct service *service, const struct http_reading *reading);
/* Returns a sample, with the oldest at index 0, or NULL past the newest. It is valid until the next reading. */
const struct http_sample *http_samples_at(const struct http_samples *samples, size_t index);
/* Returns how many records the log with this id gained during the sample. */
uint64_t http_samples_records(const struct http_sample *sample, uint32_t log);
/* Frees the ring's memory. */
void http_samples_finish(struct http_samples *samples);

#endif
