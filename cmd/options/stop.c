#include "cmd/options/stop.h"

#include "base/clock/clock.h"
#include "cmd/options/init.h"

#include <stddef.h>
#include <stdint.h>

#define ECHO_MS 250 /* a repeat within this time is one signal, sent to both clog and its process group */

volatile sig_atomic_t stop_signal;

static void note_signal(int number)
{
	static int64_t first_ms[NSIG];
	const int64_t now_ms = (int64_t)(clock_ns(CLOCK_MONOTONIC) / 1000000);
	stop_signal = number;
	if (first_ms[number] == 0)
		first_ms[number] = now_ms;
	if (now_ms - first_ms[number] >= ECHO_MS)
		init_die(number);
}

void stop_catch_signals(void)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction action = {.sa_handler = note_signal};
	struct sigaction before;
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
		if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
			sigaction(numbers[i], &action, NULL);
}
