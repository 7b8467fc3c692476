/* private: what the files of trace/ share. A span goes from span.c, where it is encoded, through queue.c to send.c. */
#ifndef CLOG_BASE_TRACE_PRIVATE_H
#define CLOG_BASE_TRACE_PRIVATE_H

#include "base/trace/trace.h"
#include "proto/otlp.pb-c.h"

/* ---- context.c ---- */

/* Which new traces are recorded from here on; all 0: none, whatever their callers say. */
struct sampler {
	bool on;
	bool parent_based;
	uint64_t share; /* of 2^63 */
};
void context_sample(const struct sampler *chosen);

/* ---- queue.c: finished spans, encoded ---- */

struct encoded {
	unsigned char *bytes; /* from malloc */
	size_t size;
};

/* Makes room for so many. wake(arg) is called when there are as many as go at once, and when the first one has come.
 * -ENOMEM. */
int queue_open(uint32_t capacity, uint32_t batch, void (*wake)(void *arg, bool full), void *arg);
/* Frees it with what is in it, which is lost. */
void queue_close(void);
bool queue_has_room(void);
void queue_add(struct encoded span);
uint32_t queue_count(void);
/* Takes up to capacity of them out; they are the caller's. Returns how many. */
size_t queue_take(struct encoded *spans, size_t capacity);
/* So many spans will never arrive. */
void queue_lose(uint64_t count);

/* ---- body.c: what is sent ---- */

/* Gives the request with these spans, from malloc; false without memory. */
bool body_encode(const struct trace_settings *settings, const char *instance, const struct encoded *spans, size_t count,
                 struct encoded *body);

#endif
