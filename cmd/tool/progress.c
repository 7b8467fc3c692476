#include "cmd/tool/progress.h"

#include "base/clock/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define INTERVAL_MS 200u
#define LINE_SIZE 80u

static struct progress {
	const char *what; /* the line's label; NULL: nothing is shown */
	uint64_t expected, records, bytes;
	uint64_t begun_ms, due_ms;
	bool drawn;
} task;

static uint64_t now_ms(void)
{
	return clock_ns(CLOCK_MONOTONIC_COARSE) / 1000000;
}

void progress_begin(const char *what, uint64_t records)
{
	const char *const terminal = getenv("TERM");
	progress_end();
	if (isatty(STDERR_FILENO) && (terminal == NULL || strcmp(terminal, "dumb") != 0))
		task = (struct progress){.what = what, .expected = records, .begun_ms = now_ms()};
}

static void draw(uint64_t elapsed_ms)
{
	char share[32] = "", records[40] = "", rate[40] = "", line[3 * LINE_SIZE];
	struct winsize window = {0};
	const pid_t foreground = tcgetpgrp(STDERR_FILENO);
	if (foreground > 0 && foreground != getpgrp())
		return;
	if (task.expected > 0) /* capped at 100, as a log may grow meanwhile */
		snprintf(share, sizeof share, "%" PRIu64 "%%, ",
		         task.records < task.expected ? 100 * task.records / task.expected : 100);
	if (task.records > 0)
		snprintf(records, sizeof records, "%" PRIu64 " records, ", task.records);
	if (elapsed_ms >= INTERVAL_MS)
		snprintf(rate, sizeof rate, ", %" PRIu64 " MB/s", task.bytes / 1000 / elapsed_ms);
	snprintf(line, sizeof line, "%.32s: %s%s%" PRIu64 " MB%s", task.what, share, records, task.bytes / 1000000,
	         rate);
	/* Cut the line to the terminal's width, because a wrapped line cannot be erased. */
	const bool sized = ioctl(STDERR_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 0;
	fprintf(stderr, "\r%.*s\033[K", (sized ? window.ws_col : (int)LINE_SIZE) - 1, line);
	task.drawn = true;
}

void progress_add(uint64_t records, uint64_t bytes)
{
	if (task.what == NULL)
		return;
	task.records += records;
	task.bytes += bytes;
	const uint64_t time_ms = now_ms();
	if (time_ms < task.due_ms)
		return;
	task.due_ms = time_ms + INTERVAL_MS;
	draw(time_ms - task.begun_ms);
}

void progress_erase(void)
{
	if (task.drawn)
		fprintf(stderr, "\r\033[K");
	task.drawn = false;
}

void progress_end(void)
{
	progress_erase();
	task.what = NULL;
}
