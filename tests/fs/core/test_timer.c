#include "tests/fs/core/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COUNT 200U
#define STEPS 200000U

/* A timer, and what a plain model says of it. */
static struct item {
	struct timer timer;
	uint64_t due_ms; /* TIMER_NEVER: it is not set */
	uint64_t order;
	unsigned fired;
} items[COUNT];
static struct timers timers;
static uint64_t order;
static unsigned short seed[3];
static bool meddles; /* callbacks set and stop timers, too */

static uint32_t below(uint32_t limit)
{
	return (uint32_t)nrand48(seed) % limit;
}

static void change_any(void);

static void fire(struct timer *timer)
{
	struct item *const item = CONTAINER_OF(timer, struct item, timer);
	assert_false(timer_is_set(timer));
	assert_int_equal(item->due_ms, fake_clock.now_ms);
	for (const struct item *other = items; other < items + COUNT; other++)
		assert_true(other->due_ms > item->due_ms ||
		            (other->due_ms == item->due_ms && other->order >= item->order));
	item->due_ms = TIMER_NEVER;
	item->fired++;
	if (meddles && below(2) == 0)
		change_any();
}

static void set(struct item *item, uint64_t due_ms)
{
	timer_set(&timers, &item->timer, due_ms, fire);
	item->due_ms = due_ms > fake_clock.now_ms ? due_ms : fake_clock.now_ms;
	item->order = order++;
}

static void change_any(void)
{
	struct item *const item = &items[below(COUNT)];
	if (below(4) == 0) {
		timer_stop(&timers, &item->timer);
		item->due_ms = TIMER_NEVER;
	} else {
		set(item, below(20) == 0 ? TIMER_NEVER : fake_clock.now_ms - 5 + below(100));
	}
}

static int setup(void **state)
{
	(void)state;
	memset(&timers, 0, sizeof timers);
	memset(&fake_clock, 0, sizeof fake_clock);
	fake_clock.now_ms = 1000;
	meddles = false;
	for (struct item *item = items; item < items + COUNT; item++)
		*item = (struct item){.due_ms = TIMER_NEVER};
	return 0;
}

static void timers_fire_on_time_and_in_order_whatever_is_set_and_stopped(void **state)
{
	const char *const given = getenv("CLOG_SEED");
	unsigned fired = 0;
	(void)state;
	seed[0] = given != NULL ? (unsigned short)strtoul(given, NULL, 10) : 1;
	print_message("CLOG_SEED=%u\n", seed[0]);
	meddles = true;
	timers_start(&timers);
	for (unsigned step = 0; step < STEPS; step++) {
		if (below(10) == 0)
			pass_ms(below(8));
		else
			change_any();
	}
	meddles = false;
	pass_ms(100);
	for (const struct item *item = items; item < items + COUNT; item++) {
		assert_int_equal(item->due_ms, TIMER_NEVER);
		fired += item->fired;
	}
	assert_true(fired > STEPS / 10);
	assert_null(fake_clock.alarm);
}

static void a_timer_that_is_set_before_the_start_fires_after_it(void **state)
{
	(void)state;
	set(&items[0], 1010);
	assert_null(fake_clock.alarm);
	timers_start(&timers);
	pass_ms(9);
	assert_int_equal(items[0].fired, 0);
	pass_ms(1);
	assert_int_equal(items[0].fired, 1);
}

static void ticks_that_are_asked_for_at_different_times_come_together(void **state)
{
	(void)state;
	timers_start(&timers);
	for (struct item *item = items; item < items + TIMER_TICK_MS; item++) {
		assert_int_equal(items[0].fired, 0);
		timer_tick(&timers, &item->timer, fire);
		item->due_ms = 1000 + TIMER_TICK_MS;
		item->order = order++;
		pass_ms(1);
	}
	assert_int_equal(items[0].fired + items[TIMER_TICK_MS - 1].fired, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(timers_fire_on_time_and_in_order_whatever_is_set_and_stopped, setup),
		cmocka_unit_test_setup(a_timer_that_is_set_before_the_start_fires_after_it, setup),
		cmocka_unit_test_setup(ticks_that_are_asked_for_at_different_times_come_together, setup),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
