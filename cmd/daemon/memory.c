#include "cmd/daemon/memory.h"

#include "base/clock/clock.h"
#include "base/observe/observe.h"
#include "base/pool/ceiling.h"
#include "cmd/daemon/cgroup.h"
#include "cmd/options/options.h"

#include <fcntl.h>
#include <malloc.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>
#include <uv.h>

#define LOOK_MS 5000u
#define SPARE_SIZE (256 << 10)       /* bytes that may be kept for what comes */
#define KEPT_BLOCK_SIZE (8 << 20)    /* bytes of the largest block that stays in the heap when it is freed */
#define KEPT_SIZE (64 << 20)         /* free bytes at the heap's end that wait for the timer */
#define TRIM_NS 20000000U            /* the least time between two trims while memory is short, */
#define TRIM_PARTS 10U               /* which take at most this part of the time */
#define SOCKETS_NS 50000000U         /* between two looks at the sockets' buffers */

static struct cgroup group; /* without a path if --memory is given */
static int statm = -1;

/* The resident bytes that belong to no file. */
static size_t own_size(void)
{
	char text[128];
	size_t resident, shared;
	const ssize_t size = pread(statm, text, sizeof text - 1, 0);
	text[MAX(size, 0)] = '\0';
	if (sscanf(text, "%*u %zu %zu", &resident, &shared) != 2 || shared > resident)
		return 0;
	return (resident - shared) * (size_t)sysconf(_SC_PAGESIZE);
}

/* ---- The ceiling ---- */

static size_t measure(bool is_short)
{
	static uint64_t trim_ns, sockets_ns;
	static size_t socket_size;
	const uint64_t now_ns = clock_ns(CLOCK_MONOTONIC);
	if (is_short && now_ns >= trim_ns) {
		malloc_trim(0);
		trim_ns = now_ns + MAX((clock_ns(CLOCK_MONOTONIC) - now_ns) * TRIM_PARTS, TRIM_NS);
	}
	if (now_ns >= sockets_ns) {
		socket_size = cgroup_socket_size(&group);
		sockets_ns = now_ns + SOCKETS_NS;
	}
	return own_size() + socket_size;
}

static void set_limit(size_t limit, const char *source)
{
	if (limit == ceiling_limit())
		return;
	ceiling_set(limit, measure);
	mallopt(M_TRIM_THRESHOLD, (int)ceiling_part(KEPT_SIZE, CEILING_CACHE_PARTS));
	observe_event(limit != 0 && limit < CEILING_LIMIT_MIN ? OBSERVE_WARNING : OBSERVE_INFO, "memory_limit",
	              OBSERVE_NUMBER("bytes", limit), OBSERVE_TEXT("source", source));
}

/* ---- Giving back ---- */

/* Bytes of memory of the process's own that nothing is in, as far as the C library knows. Pages that are allocated but
 * untouched count against them, so the result may be negative, and only its changes mean something. */
static long long spare(void)
{
	const struct mallinfo2 known = mallinfo2();
	return (long long)own_size() - (long long)(known.uordblks + known.hblkhd);
}

static void look(uv_timer_t *timer)
{
	static bool has_trimmed;
	static long long after_trim;
	if (group.path[0] != '\0')
		set_limit(cgroup_limit(&group), "cgroup");
	/* A fall counts too, because new untouched pages can hide freed ones. */
	if (has_trimmed && llabs(spare() - after_trim) <= SPARE_SIZE)
		return;
	malloc_trim(0);
	has_trimmed = true;
	after_trim = spare();
}

void memory_watch(uv_loop_t *loop, uv_timer_t *timer, const struct options *options)
{
	/* Under load the same large buffers come and go all the time, and fresh pages cost more than the copies into them. So
	 * only the timer gives memory back. */
	mallopt(M_MMAP_THRESHOLD, KEPT_BLOCK_SIZE);
	mallopt(M_TRIM_THRESHOLD, KEPT_SIZE);
	statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	if (options->memory == NULL)
		cgroup_find(&group, "/proc/self");
	set_limit(options->memory != NULL ? options->memory_size : cgroup_limit(&group),
	          options->memory != NULL ? "option" : "cgroup");
	uv_timer_init(loop, timer);
	uv_timer_start(timer, look, LOOK_MS, LOOK_MS);
	uv_unref((uv_handle_t *)timer);
}
