#include "base/observe/metrics.h"

#include "base/observe/durations.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define SECOND_NS 1000000000u
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static int64_t values[OBSERVE_METRIC_COUNT] = {[OBSERVE_DISK_FREE_BYTES] = OBSERVE_UNKNOWN,
                                               [OBSERVE_DISK_SIZE_BYTES] = OBSERVE_UNKNOWN,
                                               [OBSERVE_DISK_RESERVED_BYTES] = OBSERVE_UNKNOWN,
                                               [OBSERVE_TOKEN_SECONDS] = OBSERVE_UNKNOWN};

void observe_add(enum observe_metric metric, uint64_t amount)
{
	assert(metric < OBSERVE_DISK_FREE_BYTES);
	values[metric] += (int64_t)amount;
}

void observe_set(enum observe_metric metric, int64_t value)
{
	assert(metric >= OBSERVE_DISK_FREE_BYTES && metric < OBSERVE_METRIC_COUNT);
	values[metric] = value;
}

int64_t metrics_value(enum observe_metric metric)
{
	return values[metric];
}

/* ---- Labels from fixed lists ---- */

enum reason {
	QUEUE_FULL,
	NO_LEADER,
	DISK_FULL,
	TOO_LARGE,
	STOPPED,
	CONDITION,
	SESSION,
	NO_LOG,
	DAMAGE,
	UNKNOWN,
	OTHER,
	CAPPED,
	REASON_COUNT
};
static const char *const reasons[] = {
	[QUEUE_FULL] = "queue_full", [NO_LEADER] = "no_leader", [DISK_FULL] = "disk_full", [TOO_LARGE] = "too_large",
	[STOPPED] = "stopped",       [CONDITION] = "condition", [SESSION] = "session",     [UNKNOWN] = "unknown",
	[OTHER] = "other",           [NO_LOG] = "no_log",       [DAMAGE] = "damage",       [CAPPED] = "capped",
};
static const char *const listeners[] = {
	[OBSERVE_GRPC] = "grpc", [OBSERVE_HTTP] = "http", [OBSERVE_KAFKA] = "kafka", [OBSERVE_PEER] = "peer"};
static const char *const refusals[] = {[OBSERVE_CROWDED] = "crowded",
                                       [OBSERVE_FILES] = "files",
                                       [OBSERVE_UNTRUSTED] = "untrusted",
                                       [OBSERVE_MALFORMED] = "malformed",
                                       [OBSERVE_LATE] = "late"};
static const char *const interfaces[] = {"mount", "grpc", "http", "kafka"};
static const char *const actions[] = {"produce", "read", "consume", "observe", "admin", "any"};
static const char *const watched[] = {
#define WATCH(name, levels, fields, meaning) (name),
#define EVENT(name, levels, fields, meaning)
#include "base/observe/events.def"
#undef WATCH
#undef EVENT
};

#define LABEL(key, list)                                                                                               \
	{                                                                                                              \
		(key), (list), COUNT(list)                                                                             \
	}
static const struct metrics_cells append_errors = {{LABEL("reason", reasons)}, (_Atomic uint64_t[REASON_COUNT]){0}};
static const struct metrics_cells connections = {{LABEL("interface", listeners)},
                                                 (_Atomic uint64_t[OBSERVE_LISTENER_COUNT]){0}};
static const struct metrics_cells refused_connections = {
	{LABEL("interface", listeners), LABEL("reason", refusals)},
	(_Atomic uint64_t[OBSERVE_LISTENER_COUNT * OBSERVE_REFUSAL_COUNT]){0}};
static const struct metrics_cells denied = {{LABEL("interface", interfaces), LABEL("action", actions)},
                                            (_Atomic uint64_t[COUNT(interfaces) * COUNT(actions)]){0}};
static const struct metrics_cells events = {{LABEL("event", watched)}, (_Atomic uint64_t[COUNT(watched)]){0}};

/* The place of a word in a label's list, or the list's count. */
static size_t place(const struct metrics_label *label, const char *word)
{
	size_t i = 0;
	while (i < label->count && strcmp(label->values[i], word) != 0)
		i++;
	return i;
}

static enum reason reason_of(int status)
{
	switch (status) {
	case -EAGAIN:
		return QUEUE_FULL;
	case -EHOSTUNREACH:
		return NO_LEADER;
	case -ENOSPC:
		return DISK_FULL;
	case -EMSGSIZE:
		return TOO_LARGE;
	case -ESHUTDOWN:
		return STOPPED;
	case -EEXIST:
	case -ENOLCK:
	case -ENXIO:
		return CONDITION;
	case -EKEYEXPIRED:
	case -EINVAL:
		return SESSION;
	case -EIDRM:
		return NO_LOG;
	case -EDQUOT:
		return CAPPED;
	case -EUCLEAN:
		return DAMAGE;
	case -ETIMEDOUT:
	case -ECONNABORTED:
		return UNKNOWN;
	default:
		return OTHER;
	}
}

void observe_refused_appends(int status, uint64_t count)
{
	observe_add(OBSERVE_REFUSED_APPENDS, count);
	append_errors.values[reason_of(status)] += count;
}

void observe_connections(enum observe_listener listener, uint64_t count)
{
	connections.values[listener] = count;
}

void observe_refused_connection(enum observe_listener listener, enum observe_refusal reason)
{
	refused_connections.values[listener * OBSERVE_REFUSAL_COUNT + reason]++;
}

void metrics_count_event(const char *event)
{
	const size_t i = place(&events.labels[0], event);
	if (i < COUNT(watched))
		events.values[i]++;
}

void metrics_count_denied(const char *interface, const char *action)
{
	const size_t i = place(&denied.labels[0], interface), k = place(&denied.labels[1], action);
	if (i < COUNT(interfaces))
		denied.values[i * COUNT(actions) + (k < COUNT(actions) ? k : COUNT(actions) - 1)]++;
}

/* ---- Histograms ---- */

static const struct metrics_bounds durations = {SECOND_NS,
                                                OBSERVE_DURATION_BOUNDS,
                                                {50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000,
                                                 25000000, 50000000, 100000000, 250000000, 500000000, 1000000000,
                                                 2500000000, 5000000000, 10000000000}};
static const struct metrics_bounds counts = {1, 11, {1, 4, 16, 64, 256, 1024, 4096, 16384, 65536, 262144, 1048576}};
static const struct metrics_bounds sizes = {1, 9, {64, 256, 1024, 4096, 16384, 65536, 262144, 1048576, 4194304}};

enum stage { QUEUE, DISK, QUORUM, LEADER };
static struct metrics_histogram append_total[] = {{.bounds = &durations}};
static struct metrics_histogram append_stages[] = {[QUEUE] = {.label = "queue", .bounds = &durations},
                                                   [DISK] = {.label = "disk", .bounds = &durations},
                                                   [QUORUM] = {.label = "quorum", .bounds = &durations},
                                                   [LEADER] = {.label = "leader", .bounds = &durations}};
static struct metrics_histogram syncs[] = {{.bounds = &durations}};
static struct metrics_histogram batch_records[] = {{.bounds = &counts}};
static struct metrics_histogram batch_bytes[] = {{.bounds = &sizes}};

static void put(struct metrics_histogram *histogram, uint64_t amount)
{
	const struct metrics_bounds *const bounds = histogram->bounds;
	size_t bucket = 0;
	while (bucket < bounds->count && amount > bounds->bounds[bucket])
		bucket++;
	histogram->counts[bucket]++;
	histogram->sum += amount;
}

/* The time between two readings of a clock. 0 where it leapt in between, as far as that shows. */
static uint64_t between(uint64_t begin_ns, uint64_t end_ns)
{
	const uint64_t time_ns = end_ns > begin_ns ? end_ns - begin_ns : 0;
	return time_ns <= (uint64_t)OBSERVE_APPEND_S_MAX * SECOND_NS ? time_ns : 0;
}

void observe_append(const struct observe_append *append)
{
	const bool here = append->begun_ns != 0;
	if (here)
		put(append_total, between(append->begun_ns, append->ended_ns));
	if (append->proposed_ns == 0)
		return;
	if (here)
		put(&append_stages[QUEUE], between(append->begun_ns, append->proposed_ns));
	if (append->written_ns == 0) {
		put(&append_stages[LEADER], between(append->proposed_ns, append->ended_ns));
		return;
	}
	put(&append_stages[DISK], between(append->proposed_ns, append->written_ns));
	put(&append_stages[QUORUM], between(append->written_ns, append->ended_ns));
}

void observe_sync(uint64_t duration_ns)
{
	put(syncs, duration_ns);
}

static struct observe_durations durations_of(const struct metrics_histogram *histogram)
{
	static_assert(OBSERVE_DURATION_BOUNDS <= METRICS_BUCKETS_MAX, "a histogram has all the buckets");
	struct observe_durations copy = {.bounds_ns = durations.bounds};
	memcpy(copy.counts, histogram->counts, sizeof copy.counts);
	return copy;
}

struct observe_durations observe_append_durations(void)
{
	return durations_of(append_total);
}

struct observe_durations observe_sync_durations(void)
{
	return durations_of(syncs);
}

void observe_batch(uint64_t records, uint64_t bytes)
{
	put(batch_records, records);
	put(batch_bytes, bytes);
}

/* ---- The table ---- */

const struct metrics_row metrics_rows[] = {
#define METRIC(name, type, labels, help, source) {(name), (type), (labels), (help), source},
#define VALUE(metric)                                                                                                  \
	{                                                                                                              \
		.value = (metric) + 1                                                                                  \
	}
#define CELLS(set)                                                                                                     \
	{                                                                                                              \
		.cells = &(set)                                                                                        \
	}
#define HISTOGRAMS(list)                                                                                               \
	{                                                                                                              \
		.histograms = (list), .histogram_count = COUNT(list)                                                   \
	}
#define GIVEN                                                                                                          \
	{                                                                                                              \
		0                                                                                                      \
	}
#include "base/observe/metrics.def"
};
const size_t metrics_row_count = COUNT(metrics_rows);
