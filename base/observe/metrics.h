/* metrics: where the values are that page.c shows. */
#ifndef CLOG_BASE_OBSERVE_METRICS_H
#define CLOG_BASE_OBSERVE_METRICS_H

#include "base/observe/observe.h"

#include <stdatomic.h>

/* A key, and the values that a sample's label may have. */
struct metrics_label {
	const char *key; /* NULL: there is no such label */
	const char *const *values;
	size_t count;
};

/* The samples of a metric with labels from fixed lists: one for each pair of values, those of the second next to each
 * other. */
struct metrics_cells {
	struct metrics_label labels[2];
	_Atomic uint64_t *values;
};

#define METRICS_BUCKETS_MAX 17u
/* Upper bounds of a histogram's buckets, lowest first. */
struct metrics_bounds {
	uint64_t unit; /* how many of what is counted make one of what is shown: ns in a second */
	size_t count;
	uint64_t bounds[METRICS_BUCKETS_MAX];
};
struct metrics_histogram {
	const char *label; /* value of its label; NULL: it has none */
	const struct metrics_bounds *bounds;
	uint64_t counts[METRICS_BUCKETS_MAX + 1]; /* each bucket's own; the last is of what is more than all bounds */
	uint64_t sum;
};

/* A row of metrics.def, and where its values are: in one of these; else they are given by its name. */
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

/* The value of a counter, or of a gauge: OBSERVE_UNKNOWN where it is not known. */
int64_t metrics_value(enum observe_metric metric);

/* Counts an event, if it is one that is watched for. Any thread may call it. */
void metrics_count_event(const char *event);
/* Counts that somebody was not allowed to do something. */
void metrics_count_denied(const char *interface, const char *action);

/* What Prometheus' own clients tell of a process. Gives how many there are; what the kernel does not tell is left
 * out. */
#define PROCESS_GAUGES_MAX 6u
size_t process_gauges(struct observe_gauge gauges[PROCESS_GAUGES_MAX]);

#endif
