#include "log/repair/uncached.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#define PAGE ((size_t)4096) /* the alignment of direct reads */
#define BUFFER_SIZE ((size_t)1 << 20)

static int uncached_open(struct log_disk *disk, const char *path, int flags)
{
	struct uncached *uncached = (struct uncached *)disk;
	struct log_disk *inner = uncached->inner;
	const int handle = inner->open(inner, path, flags);
	uncached->direct = handle < 0 ? -1 : inner->open(inner, path, flags | O_DIRECT);
	return handle;
}

static void uncached_close(struct log_disk *disk, int handle)
{
	struct uncached *uncached = (struct uncached *)disk;
	if (uncached->direct >= 0)
		uncached->inner->close(uncached->inner, uncached->direct);
	uncached->inner->close(uncached->inner, handle);
}

static int uncached_size(struct log_disk *disk, int handle, uint64_t *size)
{
	struct log_disk *inner = ((struct uncached *)disk)->inner;
	return inner->size(inner, handle, size);
}

/* Reads whole pages into the buffer, through the cache if the filesystem refuses the direct read. */
static ssize_t read_pages(struct uncached *uncached, int handle, size_t size, uint64_t position)
{
	struct log_disk *inner = uncached->inner;
	if (size > uncached->buffer_size) {
		free(uncached->buffer);
		uncached->buffer = aligned_alloc(PAGE, size);
		uncached->buffer_size = uncached->buffer == NULL ? 0 : size;
	}
	unsigned char *to = uncached->buffer;
	if (to == NULL)
		return -ENOMEM;
	const ssize_t count = uncached->direct < 0 ? -EINVAL
	                                           : inner->read(inner, uncached->direct, to, size, position, true);
	return count == -EINVAL ? inner->read(inner, handle, to, size, position, true) : count;
}

static ssize_t uncached_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	struct uncached *uncached = (struct uncached *)disk;
	size_t done = 0;
	while (done < size) {
		const size_t skip = (position + done) % PAGE;
		const size_t wanted = size - done < BUFFER_SIZE - skip ? size - done : BUFFER_SIZE - skip;
		const ssize_t count = read_pages(uncached, handle, (skip + wanted + PAGE - 1) / PAGE * PAGE,
		                                 position + done - skip);
		if (count < 0)
			return count;
		const size_t there = (size_t)count > skip ? (size_t)count - skip : 0;
		const size_t taken = there < wanted ? there : wanted;
		memcpy((unsigned char *)data + done, uncached->buffer + skip, taken);
		done += taken;
		if (taken < wanted)
			break;
	}
	uncached->bytes += done;
	return (ssize_t)done;
}

void uncached_init(struct uncached *uncached, struct log_disk *inner)
{
	*uncached = (struct uncached){
		.disk = {.open = uncached_open, .close = uncached_close, .read = uncached_read, .size = uncached_size},
		.inner = inner};
}

void uncached_finish(struct uncached *uncached)
{
	free(uncached->buffer);
}
