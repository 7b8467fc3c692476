/* metrics: the storage of the values that page.c prints. */
#ifndef CLOG_BASE_OBSERVE_METRICS_H
#define CLOG_BASE_OBSERVE_METRICS_H

#include "base/observe/observe.h"
#include "base/pool/pool.h"

#include <stdatomic.h>

/* A label of a metric: its key, and the values that it may have. */
struct metrics_label {
	const char *key; /* NULL: there is no such label */
	const char *const *values;
	size_t count;
};

/* The counters of a metric with one or two labels from fixed lists. `values` has one for each pair of label values,
 * with the second label varying fastest. */
struct metrics_cells {
	struct metrics_label labels[2];
	_Atomic uint64_t *values;
};

#define METRICS_BUCKETS_MAX 17u
/* Upper bounds of a histogram's buckets, lowest first. */
struct metrics_bounds {
	uint64_t unit; /* the divisor from counted to displayed values, such as 10^9 for ns shown as seconds */
	size_t count;
	uint64_t bounds[METRICS_BUCKETS_MAX];
};
struct metrics_histogram {
	const char *label; /* the value of the metric's label for this histogram; NULL: no label */
	const struct metrics_bounds *bounds;
	uint64_t counts[METRICS_BUCKETS_MAX + 1]; /* per bucket, not cumulative; the last is above all bounds */
	uint64_t sum;
};

/* A metric from metrics.def. `from` locates its values; if it is all zero, they are gauges that are matched by name. */
struct metrics_row {
	const char *name, *type, *labels, *help;
	struct {
		int value; /* 1 + enum observe_metric */
		const struct metrics_cells *cells;
		const struct metrics_histogram *histograms;
		size_t histogram_count;
	} from;
};
extern const struct metrics_row metrics_rows[];
extern const size_t metrics_row_count;

/* The value of a counter or gauge, or OBSERVE_UNKNOWN. */
int64_t metrics_value(enum observe_metric metric);

/* Counts an event in the metrics, if they have a counter for it. Any thread may call this. */
void metrics_count_event(const char *event);
/* Counts a denied request, by its interface and action. */
void metrics_count_denied(const char *interface, const char *action);

/* Counts a refusal at a limit in reached_refusals, and sends its event. It is the listener of base/pool/pool.h. */
void reached_report(const struct pool_report *report);
extern struct metrics_cells reached_refusals;

/* Gives the standard Prometheus metrics about this process, and returns how many. Leaves out those that the kernel does
 * not report. */
#define PROCESS_GAUGES_MAX 6u
size_t process_gauges(struct observe_gauge gauges[PROCESS_GAUGES_MAX]);

#endif
