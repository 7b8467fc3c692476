#include "fs/core/timer.h"

#include <sys/param.h>

/* Joins two heaps, of which either may be empty. */
static struct timer *meld(struct timer *one, struct timer *other)
{
	if (one == NULL || other == NULL)
		return one != NULL ? one : other;
	const bool is_first = one->due_ms != other->due_ms ? one->due_ms < other->due_ms : one->number < other->number;
	struct timer *const parent = is_first ? one : other, *const child = is_first ? other : one;
	child->previous = parent;
	child->next = parent->child;
	if (child->next != NULL)
		child->next->previous = child;
	parent->child = child;
	return parent;
}

/* Joins a list of siblings: in pairs from left to right, and then the pairs from right to left. */
static struct timer *meld_all(struct timer *siblings)
{
	struct timer *pairs = NULL, *heap = NULL;
	while (siblings != NULL) {
		struct timer *const one = siblings, *const other = one->next;
		siblings = other != NULL ? other->next : NULL;
		struct timer *const pair = meld(one, other);
		pair->next = pairs;
		pairs = pair;
	}
	for (struct timer *next; pairs != NULL; pairs = next) {
		next = pairs->next;
		heap = meld(heap, pairs);
	}
	return heap;
}

void timer_stop(struct timers *timers, struct timer *timer)
{
	if (!timer_is_set(timer))
		return;
	if (timer == timers->first) {
		timers->first = NULL;
	} else {
		*(timer->previous->child == timer ? &timer->previous->child : &timer->previous->next) = timer->next;
		if (timer->next != NULL)
			timer->next->previous = timer->previous;
	}
	timers->first = meld(timers->first, meld_all(timer->child));
	timer->cb = NULL;
}

static void fire(uv_timer_t *alarm);

static void set_alarm(struct timers *timers)
{
	const uint64_t now_ms = uv_now(timers->loop);
	if (timers->is_running && timers->first != NULL)
		uv_timer_start(&timers->alarm, fire, MAX(timers->first->due_ms, now_ms) - now_ms, 0);
}

static void fire(uv_timer_t *alarm)
{
	struct timers *const timers = CONTAINER_OF(alarm, struct timers, alarm);
	while (timers->is_running && timers->first != NULL && timers->first->due_ms <= uv_now(timers->loop)) {
		struct timer *const timer = timers->first;
		const timer_cb cb = timer->cb;
		timer_stop(timers, timer);
		cb(timer);
	}
	set_alarm(timers);
}

void timer_set(struct timers *timers, struct timer *timer, uint64_t due_ms, timer_cb cb)
{
	timer_stop(timers, timer);
	if (due_ms == TIMER_NEVER)
		return;
	*timer = (struct timer){.cb = cb, .due_ms = MAX(due_ms, uv_now(timers->loop)), .number = timers->count++};
	timers->first = meld(timers->first, timer);
	if (timers->first == timer)
		set_alarm(timers);
}

void timer_tick(struct timers *timers, struct timer *timer, timer_cb cb)
{
	timer_set(timers, timer, timers_next_tick_ms(timers), cb);
}

void timers_start(struct timers *timers)
{
	uv_timer_init(timers->loop, &timers->alarm);
	timers->is_running = true;
	set_alarm(timers);
}

void timers_close(struct timers *timers, uv_close_cb closed)
{
	timers->is_running = false;
	uv_close((uv_handle_t *)&timers->alarm, closed);
}
