/* clock: stands in for the loop's clock and its timer, so that a test can let any time pass. Link with --wrap for the
 * three functions of libuv. */
#ifndef CLOG_TESTS_FS_CORE_CLOCK_H
#define CLOG_TESTS_FS_CORE_CLOCK_H

#include "fs/core/timer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct {
	uint64_t now_ms, alarm_ms;
	uv_timer_t *alarm; /* NULL while it is not started */
	uv_timer_cb cb;
} fake_clock;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,misc-definitions-in-headers) */
uint64_t __wrap_uv_now(const uv_loop_t *loop);
int __wrap_uv_timer_init(uv_loop_t *loop, uv_timer_t *timer);
int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout_ms, uint64_t repeat_ms);

uint64_t __wrap_uv_now(const uv_loop_t *loop)
{
	(void)loop;
	return fake_clock.now_ms;
}

int __wrap_uv_timer_init(uv_loop_t *loop, uv_timer_t *timer)
{
	(void)loop, (void)timer;
	fake_clock.alarm = NULL;
	return 0;
}

int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout_ms, uint64_t repeat_ms)
{
	assert_int_equal(repeat_ms, 0);
	fake_clock.alarm = timer;
	fake_clock.cb = cb;
	fake_clock.alarm_ms = fake_clock.now_ms + timeout_ms;
	return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,misc-definitions-in-headers) */

/* Runs the loop for so long. */
static inline void pass_ms(uint64_t span_ms)
{
	const uint64_t end_ms = fake_clock.now_ms + span_ms;
	while (fake_clock.alarm != NULL && fake_clock.alarm_ms <= end_ms) {
		uv_timer_t *const alarm = fake_clock.alarm;
		fake_clock.alarm = NULL;
		fake_clock.now_ms = fake_clock.alarm_ms;
		fake_clock.cb(alarm);
	}
	fake_clock.now_ms = end_ms;
}

#endif
