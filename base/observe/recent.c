/* recent: keeps the latest events in memory. */
#include "base/observe/event.h"

#include <pthread.h>
#include <string.h>

static_assert(EVENT_LINE_SIZE_MAX <= OBSERVE_RECENT_SIZE / 2, "a line fits once half of them are dropped");

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char lines[OBSERVE_RECENT_SIZE];
static size_t used;

void recent_put(const char *line, size_t size)
{
	pthread_mutex_lock(&lock);
	if (size > sizeof lines - used) {
		const char *const kept = (const char *)memchr(lines + sizeof lines / 2 - 1, '\n',
		                                              used - sizeof lines / 2 + 1) +
		                         1;
		used -= (size_t)(kept - lines);
		memmove(lines, kept, used);
	}
	memcpy(lines + used, line, size);
	used += size;
	pthread_mutex_unlock(&lock);
}

size_t observe_recent(char text[OBSERVE_RECENT_SIZE])
{
	pthread_mutex_lock(&lock);
	const size_t size = used;
	memcpy(text, lines, size);
	pthread_mutex_unlock(&lock);
	return size;
}
