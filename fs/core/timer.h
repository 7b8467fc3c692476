/* timer: all deadlines of a mount, in one queue behind one timer of libuv.
 *
 * A timer is a field of the struct that needs it, and setting it is all it takes to be called: no central list names
 * it. Unlike a uv_timer_t it needs no closing, so its owner may be freed as soon as it has stopped the timer. */
#ifndef CLOG_FS_CORE_TIMER_H
#define CLOG_FS_CORE_TIMER_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#define TIMER_NEVER UINT64_MAX
#define TIMER_TICK_MS 50U /* between two checks of something that sends no notice, such as the exit of a process */

/* The struct that has `pointer` as its `field`. */
#define CONTAINER_OF(pointer, type, field) ((type *)(void *)((char *)(pointer)-offsetof(type, field)))

struct timer;
typedef void (*timer_cb)(struct timer *timer);

/* A zeroed timer is not set. All fields are private. */
struct timer {
	timer_cb cb; /* NULL while the timer is not set */
	uint64_t due_ms;
	uint64_t number;                       /* orders timers with the same deadline */
	struct timer *child, *next, *previous; /* a pairing heap; a first child's `previous` is its parent */
};

/* The owner zeroes it and sets `loop`; the other fields are private. */
struct timers {
	uv_loop_t *loop;
	uv_timer_t alarm;
	bool is_running;
	struct timer *first;
	uint64_t count; /* of calls of timer_set */
};

/* Timers can be set at any time, but fire only between these two calls. closed() may free the queue. */
void timers_start(struct timers *timers);
void timers_close(struct timers *timers, uv_close_cb closed);

/* Calls cb once, when the loop's clock reaches due_ms, and never from within this call. Timers with the same deadline
 * fire in the order in which they were set. Replaces an earlier deadline; TIMER_NEVER only removes that. */
void timer_set(struct timers *timers, struct timer *timer, uint64_t due_ms, timer_cb cb);
/* The same for the next multiple of TIMER_TICK_MS, so that all who poll share a wakeup and keep their order. */
void timer_tick(struct timers *timers, struct timer *timer, timer_cb cb);
/* Does nothing if the timer is not set. */
void timer_stop(struct timers *timers, struct timer *timer);

static inline bool timer_is_set(const struct timer *timer)
{
	return timer->cb != NULL;
}

static inline uint64_t timers_next_tick_ms(const struct timers *timers)
{
	return (uv_now(timers->loop) / TIMER_TICK_MS + 1) * TIMER_TICK_MS;
}

#endif
