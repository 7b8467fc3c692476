#include "cmd/daemon/memory.h"

#include <malloc.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#define LOOK_MS 5000u
#define SPARE_SIZE (4 << 20)         /* bytes that may be kept for what comes */
#define KEPT_BLOCK_SIZE (8 << 20)    /* bytes of the largest block that stays in the heap when it is freed */
#define KEPT_SIZE (64 << 20)         /* free bytes at the heap's end that wait for the timer */

/* Bytes of memory of the process's own that nothing is in, as far as the C library knows. Pages that are allocated but
 * untouched count against them, so the result may be negative, and only its changes mean something. */
static long long spare(void)
{
	size_t resident, shared;
	FILE *file = fopen("/proc/self/statm", "re");
	if (file == NULL)
		return 0;
	const int count = fscanf(file, "%*u %zu %zu", &resident, &shared);
	fclose(file);
	if (count != 2 || shared > resident)
		return 0;
	const struct mallinfo2 known = mallinfo2();
	const size_t own = (resident - shared) * (size_t)sysconf(_SC_PAGESIZE), used = known.uordblks + known.hblkhd;
	return (long long)own - (long long)used;
}

static void look(uv_timer_t *timer)
{
	static bool has_trimmed;
	static long long after_trim;
	/* A fall counts too, because new untouched pages can hide freed ones. */
	if (has_trimmed && llabs(spare() - after_trim) <= SPARE_SIZE)
		return;
	malloc_trim(0);
	has_trimmed = true;
	after_trim = spare();
}

void memory_watch(uv_loop_t *loop, uv_timer_t *timer)
{
	/* Under load the same large buffers come and go all the time, and fresh pages cost more than the copies into them. So
	 * only the timer gives memory back. */
	mallopt(M_MMAP_THRESHOLD, KEPT_BLOCK_SIZE);
	mallopt(M_TRIM_THRESHOLD, KEPT_SIZE);
	uv_timer_init(loop, timer);
	uv_timer_start(timer, look, LOOK_MS, LOOK_MS);
	uv_unref((uv_handle_t *)timer);
}
