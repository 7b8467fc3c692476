/* writer: lines on their way to stderr.
 *
 * stderr is often shared with other processes, so it cannot be made non-blocking, and a poll would not tell whether the
 * next write blocks. So a thread of its own does the writing. Senders fill one buffer while the thread writes out the
 * other.
 *
 * Scripts expect an event in a file by the time that they get their answer, and a crash should lose none. So if stderr
 * is a file, a sender waits briefly for the thread. It gives up on a filesystem that hangs or is slow. */
#include "base/observe/writer.h"

#include "base/clock/clock.h"
#include "base/observe/event.h"
#include "base/observe/metrics.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS INT64_C(1000000000)
#define GRACE_NS (SECOND_NS / 4) /* the most that senders wait per second for writes to a file */

/* A buffer of lines that wait to be written, and a count of the later lines that did not fit. */
struct backlog {
	char text[OBSERVE_BACKLOG_SIZE];
	size_t size;
	uint64_t dropped; /* once this is not 0 no more lines are accepted, so that the lost ones are consecutive */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t wanted = PTHREAD_COND_INITIALIZER; /* something waits to be written */
static pthread_cond_t written;                           /* signalled when all is written; uses the monotonic clock */
static struct backlog backlogs[2];
static struct backlog *filling = &backlogs[0];
static bool started; /* the thread runs */
static bool writing; /* the thread is writing out a backlog */
static uint64_t lost;
static bool journal; /* stderr goes to systemd's journal; fixed once the thread runs */
static bool to_file; /* stderr is a regular file; fixed once the thread runs */
static bool behind;  /* a sender has stopped waiting for the thread, which has not caught up since */

static bool is_journal(void)
{
	char name[48];
	struct stat stat;
	const char *const stream = getenv("JOURNAL_STREAM"); /* a child inherits it, but may have another stderr */
	if (stream == NULL || fstat(STDERR_FILENO, &stat) != 0)
		return false;
	snprintf(name, sizeof name, "%ju:%ju", (uintmax_t)stat.st_dev, (uintmax_t)stat.st_ino);
	return strcmp(name, stream) == 0;
}

/* Returns whether all of the line was written. Blocks for as long as the reader does. */
static bool write_line(const char *line, size_t size)
{
	char ranked[sizeof "<3>" + EVENT_LINE_SIZE_MAX];
	if (journal) {
		size = (size_t)snprintf(ranked, sizeof ranked, "<%d>%.*s", event_priority(line, size), (int)size, line);
		line = ranked;
	}
	while (size > 0) {
		const ssize_t count = write(STDERR_FILENO, line, size);
		if (count > 0) {
			line += count;
			size -= (size_t)count;
		} else if (count < 0 && errno == EAGAIN) {
			/* Another process that shares our stderr has made it non-blocking, so wait for it. */
			poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
		} else if (count == 0 || errno != EINTR) {
			return false;
		}
	}
	return true;
}

static bool write_loss(uint64_t count)
{
	char line[EVENT_LINE_SIZE_MAX];
	const size_t size = event_format(line, clock_ns(CLOCK_REALTIME), OBSERVE_WARNING, "events_lost",
	                                 &OBSERVE_NUMBER("count", count), 1);
	metrics_count_event("events_lost");
	return write_line(line, size);
}

/* Writes each line separately, since a pipe keeps a write of that size whole even if other processes write to it.
 * Returns how many lines failed. */
static uint64_t write_out(const struct backlog *backlog)
{
	uint64_t failed = 0;
	for (size_t begin = 0, end; begin < backlog->size; begin = end) {
		const char *const newline = memchr(backlog->text + begin, '\n', backlog->size - begin);
		end = (size_t)(newline - backlog->text) + 1;
		failed += !write_line(backlog->text + begin, end - begin);
	}
	return failed;
}

static void *run(void *arg)
{
	uint64_t untold = 0; /* lost lines that no events_lost event has reported yet */
	pthread_mutex_lock(&lock);
	for (;;) {
		while (filling->size == 0) {
			writing = behind = false;
			pthread_cond_broadcast(&written);
			pthread_cond_wait(&wanted, &lock);
		}
		struct backlog *const backlog = filling;
		filling = backlog == &backlogs[0] ? &backlogs[1] : &backlogs[0];
		writing = true;
		pthread_mutex_unlock(&lock);
		const uint64_t failed = write_out(backlog);
		untold += failed + backlog->dropped;
		if (untold > 0 && write_loss(untold))
			untold = 0;
		backlog->size = 0;
		backlog->dropped = 0;
		pthread_mutex_lock(&lock);
		lost += failed;
	}
	return arg;
}

static int64_t now_ns(void)
{
	return (int64_t)clock_ns(CLOCK_MONOTONIC);
}

/* Waits until all lines are written or the deadline passes, and returns whether they are. The caller holds the lock. */
static bool await_written(int64_t deadline_ns)
{
	const struct timespec deadline = {deadline_ns / SECOND_NS, deadline_ns % SECOND_NS};
	int status = 0;
	while ((writing || filling->size > 0) && status == 0)
		status = pthread_cond_timedwait(&written, &lock, &deadline);
	return !writing && filling->size == 0;
}

static void await_file(void)
{
	static int64_t second, waited_ns;
	const int64_t begin_ns = now_ns();
	waited_ns = begin_ns / SECOND_NS == second ? waited_ns : 0;
	second = begin_ns / SECOND_NS;
	if (behind || waited_ns >= GRACE_NS)
		return;
	behind = !await_written(begin_ns + GRACE_NS - waited_ns);
	waited_ns += now_ns() - begin_ns;
}

void writer_put(const char *line, size_t size)
{
	pthread_mutex_lock(&lock);
	if (!started) {
		journal = is_journal();
		lost += !write_line(line, size);
	} else if (filling->dropped > 0 || filling->size + size > sizeof filling->text) {
		filling->dropped++;
		lost++;
	} else {
		memcpy(filling->text + filling->size, line, size);
		filling->size += size;
		pthread_cond_signal(&wanted);
		if (to_file)
			await_file();
	}
	pthread_mutex_unlock(&lock);
}

uint64_t writer_lost(void)
{
	pthread_mutex_lock(&lock);
	const uint64_t count = lost;
	pthread_mutex_unlock(&lock);
	return count;
}

static bool is_file(void)
{
	struct stat stat;
	return fstat(STDERR_FILENO, &stat) == 0 && S_ISREG(stat.st_mode);
}

void observe_start(void)
{
	pthread_condattr_t clock;
	pthread_attr_t detached;
	pthread_t thread;
	sigset_t all, before;
	pool_listen(reached_report);
	pthread_condattr_init(&clock);
	pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
	pthread_cond_init(&written, &clock);
	pthread_condattr_destroy(&clock);
	pthread_attr_init(&detached);
	pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before); /* the new thread inherits this mask, so it gets no signals */
	pthread_mutex_lock(&lock);
	journal = is_journal();
	to_file = is_file();
	started = pthread_create(&thread, &detached, run, NULL) == 0;
	if (started)
		pthread_setname_np(thread, "clog-events");
	pthread_mutex_unlock(&lock);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&detached);
}

void observe_finish(void)
{
	pthread_mutex_lock(&lock);
	await_written(now_ns() + OBSERVE_FINISH_S * SECOND_NS);
	pthread_mutex_unlock(&lock);
}

void observe_say(const char *program, const char *sentence)
{
	char line[EVENT_LINE_SIZE_MAX];
	int size = snprintf(line, sizeof line - 1, "%s: %s", program, sentence);
	if (size < 0)
		return;
	if ((size_t)size > sizeof line - 2)
		size = sizeof line - 2;
	for (char *byte = line; byte < line + size; byte++)
		if ((unsigned char)*byte < ' ' || *byte == 0x7f)
			*byte = '?';
	line[size] = '\n';
	writer_put(line, (size_t)size + 1);
}
