/* clock: reads the system's clocks, and prints a time of day. */
#ifndef CLOG_BASE_CLOCK_CLOCK_H
#define CLOG_BASE_CLOCK_CLOCK_H

#include <stdint.h>
#include <time.h>

#define CLOCK_TEXT_SIZE 32U /* bytes of a printed time, the NUL included */
/* Two clocks that differ by more than this disagree, and a larger step of one clock is a jump. It is far above the
 * delay of a message and the error of NTP. */
#define CLOCK_FAR_NS (60 * UINT64_C(1000000000))
/* 2023-06-10, before any system that runs clog was released. A clock that shows an earlier time was never set. */
#define CLOCK_SET_NS (1686355200 * UINT64_C(1000000000))

/* Reads a clock such as CLOCK_REALTIME. Safe in a signal handler. Code that runs in the simulator asks its
 * cluster_host instead. */
static inline uint64_t clock_ns(clockid_t clock)
{
	struct timespec now;
	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * 1000000000U + (uint64_t)now.tv_nsec;
}

/* Prints seconds since 1970 as 2030-01-31T23:59:59Z. Returns false if the year does not fit an int. */
static inline bool clock_print_utc(time_t time_s, char text[static CLOCK_TEXT_SIZE])
{
	struct tm parts;
	return gmtime_r(&time_s, &parts) != NULL && strftime(text, CLOCK_TEXT_SIZE, "%Y-%m-%dT%H:%M:%SZ", &parts) != 0;
}

#endif
