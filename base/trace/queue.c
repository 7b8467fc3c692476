#include "base/trace/private.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* A ring buffer of the spans that wait to be sent. */
static struct {
	struct encoded *spans;
	uint32_t capacity, first, count;
	uint32_t batch;
	void (*wake)(void *arg, bool full);
	void *arg;
} queue;

int queue_open(uint32_t capacity, uint32_t batch, void (*wake)(void *arg, bool full), void *arg)
{
	queue.spans = calloc(capacity, sizeof *queue.spans);
	if (queue.spans == NULL)
		return -ENOMEM;
	queue.capacity = capacity;
	queue.batch = batch;
	queue.wake = wake;
	queue.arg = arg;
	return 0;
}

void queue_close(void)
{
	struct encoded span;
	queue_lose(queue.count);
	while (queue_take(&span, 1) == 1)
		free(span.bytes);
	free(queue.spans);
	queue.spans = NULL;
	queue.capacity = 0;
}

bool queue_has_room(void)
{
	return queue.count < queue.capacity;
}

void queue_add(struct encoded span)
{
	assert(queue_has_room());
	queue.spans[(queue.first + queue.count++) % queue.capacity] = span;
	if (queue.count == 1 || queue.count == queue.batch)
		queue.wake(queue.arg, queue.count >= queue.batch);
}

uint32_t queue_count(void)
{
	return queue.count;
}

size_t queue_take(struct encoded *spans, size_t capacity)
{
	size_t taken = 0;
	for (; taken < capacity && queue.count > 0; queue.count--) {
		spans[taken++] = queue.spans[queue.first];
		queue.first = (queue.first + 1) % queue.capacity;
	}
	return taken;
}

void queue_lose(uint64_t count)
{
	observe_add(OBSERVE_LOST_SPANS, count);
}
