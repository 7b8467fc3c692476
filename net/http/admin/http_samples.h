/* http_samples: the recent past of a member, as a ring of samples in memory, from which the dashboard draws its graphs.
 *
 * A sample has the differences between two readings. Its times come from a clock that only moves forward, so setting
 * the date changes nothing. It keeps only the logs that grew: 8 bytes for each. */
#ifndef CLOG_NET_HTTP_ADMIN_HTTP_SAMPLES_H
#define CLOG_NET_HTTP_ADMIN_HTTP_SAMPLES_H

#include "base/observe/durations.h"
#include "service/service.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HTTP_SAMPLES_MAX 150u       /* a further one replaces the oldest */
#define HTTP_SAMPLE_MS 2000u        /* between two readings */
#define HTTP_SAMPLE_STALL_MS 10000u /* between two readings, from which on the member counts as having stood still */

/* The member's counters at one moment, besides the ends of its logs. */
struct http_reading {
	uint64_t time_ms;
	bool current; /* it has a leader and keeps up with it, so its logs grow as the cluster's do */
	struct observe_durations appends;
	struct observe_durations syncs;
};

/* In seconds, estimated from a histogram's buckets. Both are 0 if nothing was timed. */
struct http_latency {
	double median;
	double p99;
};

struct http_sample {
	uint64_t begin_ms;
	uint64_t end_ms;
	/* The member was current at both ends, and did not stand still. Otherwise the cluster's throughput is unknown:
	 * a member that is cut off would count nothing, and one that catches up would count old records. */
	bool counted;
	uint64_t records; /* committed in all logs */
	struct http_latency appends;
	struct http_latency syncs;
	struct http_growth *growths; /* by slot */
	size_t growth_count;
};

/* All zero at first. */
struct http_samples {
	struct http_sample ring[HTTP_SAMPLES_MAX];
	uint64_t taken; /* samples so far */
	struct http_reading last;
	struct http_log_end *ends; /* at the last reading, by slot; NULL before the first */
};

/* Reads the ends of the service's logs, and adds the sample since the last reading. The first call adds none. Without
 * memory the sample is not counted. */
void http_samples_take(struct http_samples *samples, struct service *service, const struct http_reading *reading);
/* Gives a sample, the oldest at 0; NULL past the newest. Borrowed until the next reading. */
const struct http_sample *http_samples_at(const struct http_samples *samples, size_t index);
/* The records that a sample has counted in the log with this id. */
uint64_t http_samples_records(const struct http_sample *sample, uint32_t log);
/* Frees the ring's memory. */
void http_samples_finish(struct http_samples *samples);

#endif
