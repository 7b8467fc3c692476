/* Measures the turns of a program's event loop, in processor time of its main thread. It is preloaded, so it works
 * on any version of clogd:
 *
 *   LD_PRELOAD=bench_meter.so BENCH_METER=FILE clogd ...
 *
 * FILE must exist, and is mapped as a struct meter. A turn lasts from one poll to the next. */
#include "base/clock/clock.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

struct meter {
	_Atomic uint64_t longest_ns; /* of a turn; the reader sets it to 0 to begin a measurement */
	_Atomic uint64_t total_ns;   /* the thread's processor time at the end of its last turn */
};

static thread_local struct meter *meter; /* NULL on other threads */

__attribute__((constructor)) static void start(void)
{
	const char *const path = getenv("BENCH_METER");
	const int file = path != NULL ? open(path, O_RDWR) : -1;
	meter = mmap(NULL, sizeof *meter, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	if (meter == MAP_FAILED)
		abort();
	close(file);
	unsetenv("LD_PRELOAD"); /* Child processes must not write to the file. */
}

static void end_turn(void)
{
	const uint64_t now_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID), turn_ns = now_ns - meter->total_ns;
	if (turn_ns > meter->longest_ns)
		meter->longest_ns = turn_ns;
	meter->total_ns = now_ns;
}

__attribute__((visibility("default"))) int epoll_pwait(int epfd, struct epoll_event *events, int maxevents, int timeout,
                                                       const sigset_t *ss)
{
	/* After a poll that fills its array, libuv polls again without running timers or Raft: the turn goes on. */
	static thread_local bool was_full;
	if (meter != NULL && !(was_full && timeout == 0))
		end_turn();
	const int count = (int)syscall(SYS_epoll_pwait, epfd, events, maxevents, timeout, ss, _NSIG / 8);
	was_full = count == maxevents;
	return count;
}

__attribute__((visibility("default"))) int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
	return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
