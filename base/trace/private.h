/* The private parts of trace/. A span goes from span.c, where it is encoded, through queue.c to send.c. */
#ifndef CLOG_BASE_TRACE_PRIVATE_H
#define CLOG_BASE_TRACE_PRIVATE_H

#include "base/trace/trace.h"
#include "proto/otlp.pb-c.h"

/* ---- context.c ---- */

/* Decides which traces are recorded from now on. A zeroed sampler records none, whatever callers ask for. */
struct sampler {
	bool on;
	bool parent_based;
	uint64_t share; /* the sampling ratio, multiplied by 2^63 */
};
void context_sample(const struct sampler *chosen);

/* ---- queue.c: finished spans, encoded ---- */

struct encoded {
	unsigned char *bytes; /* from malloc */
	size_t size;
};

/* Allocates a queue for `capacity` spans. It calls `wake` when the first span arrives, and when `batch` spans wait.
 * Fails with -ENOMEM. */
int queue_open(uint32_t capacity, uint32_t batch, void (*wake)(void *arg, bool full), void *arg);
/* Frees the queue. Spans that are still in it count as lost. */
void queue_close(void);
bool queue_has_room(void);
void queue_add(struct encoded span);
uint32_t queue_count(void);
/* Removes up to `capacity` spans from the queue, and returns how many. The caller frees their bytes. */
size_t queue_take(struct encoded *spans, size_t capacity);
/* Adds `count` to the metric of lost spans. */
void queue_lose(uint64_t count);

/* ---- body.c: the request to the collector ---- */

/* Encodes an OTLP request with these spans into *body, whose bytes the caller frees. Returns false if out of memory. */
bool body_encode(const struct trace_settings *settings, const char *instance, const struct encoded *spans, size_t count,
                 struct encoded *body);

#endif
