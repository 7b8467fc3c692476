#include "service/service.h"

#include "base/search/search.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* One log's spans, by offset. They do not overlap. */
struct service_spans {
	uint32_t log;
	size_t count, capacity;
	struct service_span all[];
};

static struct service_spans *spans_of(const struct service_times *times, uint32_t log)
{
	struct service_spans *const spans = times->logs != NULL ? times->logs[log % SERVICE_LOG_SLOTS] : NULL;
	return spans != NULL && spans->log == log ? spans : NULL;
}

/* The index of the first span that ends above an offset. */
static size_t search(const struct service_spans *spans, uint64_t offset)
{
	if (spans->count == 0 || spans->all[spans->count - 1].end <= offset)
		return spans->count;
	return SEARCH_FIRST(i, 0, spans->count, spans->all[i].end > offset);
}

/* Returns a log's array of spans, grown to have room for one more. NULL if memory runs out. */
static struct service_spans *reserve(struct service_times *times, uint32_t log)
{
	if (times->logs == NULL)
		times->logs = calloc(SERVICE_LOG_SLOTS, sizeof(struct service_spans *));
	if (times->logs == NULL)
		return NULL;
	struct service_spans **const slot = &times->logs[log % SERVICE_LOG_SLOTS];
	if (*slot != NULL && (*slot)->log != log)
		service_times_keep(times, (*slot)->log, 0, 0);
	const size_t count = *slot != NULL ? (*slot)->count : 0, capacity = count + count / 2 + 1;
	if (*slot != NULL && count < (*slot)->capacity)
		return *slot;
	struct service_spans *const spans = realloc(*slot, sizeof *spans + capacity * sizeof spans->all[0]);
	if (spans == NULL)
		return NULL;
	spans->log = log;
	spans->count = count;
	spans->capacity = capacity;
	*slot = spans;
	return spans;
}

/* Adds the first part of a span to the index, up to the next edge of an existing span. Returns the offset reached. */
static uint64_t cover(struct service_times *times, struct service_span span)
{
	struct service_spans *spans = spans_of(times, span.log);
	const size_t i = spans != NULL ? search(spans, span.begin) : 0;
	struct service_span *const next = spans != NULL && i < spans->count ? &spans->all[i] : NULL;
	struct service_span *const before = i > 0 ? &spans->all[i - 1] : NULL;
	if (next != NULL && next->begin <= span.begin) {
		next->latest_ns = MAX(next->latest_ns, span.latest_ns);
		return next->end;
	}
	span.end = next != NULL ? MIN(span.end, next->begin) : span.end;
	times->added_size += span.size;
	if (before != NULL && before->end == span.begin && before->size < SERVICE_SPAN_SIZE) {
		before->end = span.end;
		before->latest_ns = MAX(before->latest_ns, span.latest_ns);
		before->size += MIN(span.size, SERVICE_SPAN_SIZE);
		return span.end;
	}
	spans = reserve(times, span.log);
	if (spans != NULL) {
		memmove(spans->all + i + 1, spans->all + i, (spans->count++ - i) * sizeof span);
		spans->all[i] = span;
		times->count++;
	}
	return span.end;
}

void service_times_add(struct service_times *times, struct service_span span)
{
	while (span.begin < span.end)
		span.begin = cover(times, span);
}

uint64_t service_times_skip(const struct service_times *times, uint32_t log, uint64_t offset, uint64_t time_ns)
{
	const struct service_spans *const spans = spans_of(times, log);
	if (spans == NULL)
		return offset;
	for (size_t i = search(spans, offset);
	     i < spans->count && spans->all[i].begin <= offset && spans->all[i].latest_ns < time_ns; i++)
		offset = spans->all[i].end;
	return offset;
}

size_t service_times_at(const struct service_times *times, uint32_t slot, const struct service_span **spans)
{
	const struct service_spans *const found = times->logs != NULL ? times->logs[slot] : NULL;
	*spans = found != NULL ? found->all : NULL;
	return found != NULL ? found->count : 0;
}

void service_times_keep(struct service_times *times, uint32_t log, uint64_t begin, uint64_t end)
{
	struct service_spans *const spans = spans_of(times, log);
	if (spans == NULL)
		return;
	const size_t first = search(spans, begin), count = MAX(search(spans, end), first) - first;
	times->count -= spans->count - count;
	spans->count = count;
	if (count == 0) {
		free(spans);
		times->logs[log % SERVICE_LOG_SLOTS] = NULL;
	} else if (first > 0) {
		memmove(spans->all, spans->all + first, count * sizeof spans->all[0]);
	}
}

void service_times_finish(struct service_times *times)
{
	for (uint32_t slot = 0; times->logs != NULL && slot < SERVICE_LOG_SLOTS; slot++)
		free(times->logs[slot]);
	free(times->logs);
	*times = (struct service_times){0};
}
