#include "log/pages.h"

#include <errno.h>
#include <string.h>

#define PAUSE_MS 250U

static thread_local uint64_t missed;
static thread_local unsigned patience_ms;

uint64_t pages_missed(void)
{
	return missed;
}

void pages_set_patience(unsigned ms)
{
	patience_ms = ms;
}

/* Sleeps once, if the thread's time for retries allows it. Returns true if it slept, so that the caller retries. */
static bool pause_once(struct log_disk *disk)
{
	if (patience_ms < PAUSE_MS || disk->pause == NULL)
		return false;
	patience_ms -= PAUSE_MS;
	disk->pause(disk, PAUSE_MS);
	return true;
}

/* Prepares for reading a range page by page after it has failed, and gives the file's size. */
static int begin_retry(struct log_disk *disk, int handle, size_t size, uint64_t position, uint64_t *file_size)
{
	if (disk->isolate != NULL)
		disk->isolate(disk, handle, size, position);
	return disk->size(disk, handle, file_size);
}

static ssize_t read_patiently(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position)
{
	ssize_t count;
	do
		count = disk->read(disk, handle, data, size, position, true);
	while (count == -EIO && pause_once(disk));
	return count;
}

/* How many of the `size` bytes at `position` lie in the first page that they touch. */
static size_t in_page(size_t size, uint64_t position)
{
	const size_t left = PAGES_SIZE - position % PAGES_SIZE;
	return size < left ? size : left;
}

ssize_t pages_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	uint64_t file_size;
	ssize_t count = disk->read(disk, handle, data, size, position, wait);
	if (count != -EIO || !wait)
		return count;
	const int rc = begin_retry(disk, handle, size, position, &file_size);
	if (rc != 0)
		return rc;
	size_t done = 0;
	while (done < size && position + done < file_size) {
		const uint64_t at = position + done;
		const size_t piece = in_page(size - done < file_size - at ? size - done : (size_t)(file_size - at), at);
		count = read_patiently(disk, handle, (unsigned char *)data + done, piece, at);
		missed += count == -EIO;
		if (count == -EIO)
			memset((unsigned char *)data + done, 0, piece);
		else if (count != (ssize_t)piece)
			return count < 0 ? count : (ssize_t)done + count;
		done += piece;
	}
	return (ssize_t)done;
}

int pages_unreadable(struct log_disk *disk, int handle, size_t size, uint64_t position)
{
	for (uint64_t at = position - position % PAGES_SIZE; at < position + size; at += PAGES_SIZE) {
		unsigned char byte;
		uint64_t file_size;
		ssize_t count = disk->read(disk, handle, &byte, 1, at, true);
		const int rc = count == -EIO ? begin_retry(disk, handle, 1, at, &file_size) : 0;
		if (rc != 0)
			return rc;
		if (count == -EIO)
			count = read_patiently(disk, handle, &byte, 1, at);
		if (count < 0)
			return count == -EIO ? 1 : (int)count;
	}
	return 0;
}

/* If the one page that holds these bytes is unreadable, overwrites all of it with the bytes and zeros. Returns 1 if it
 * did, 0 if not, or the disk's error. */
static int replace(struct log_disk *disk, int handle, const unsigned char *data, size_t size, uint64_t position)
{
	unsigned char page[PAGES_SIZE] = {0};
	if (size == 0 || size == PAGES_SIZE)
		return 0;
	/* Only writes at the log's end wait for pages, so wait only if the page has data before `position`. */
	const unsigned saved_ms = position % PAGES_SIZE == 0 ? patience_ms : 0;
	patience_ms -= saved_ms;
	const int unreadable = pages_unreadable(disk, handle, size, position);
	patience_ms += saved_ms;
	if (unreadable != 1)
		return 0;
	memcpy(page + position % PAGES_SIZE, data, size);
	const int rc = disk->write(disk, handle, page, sizeof page, position - position % PAGES_SIZE);
	return rc == 0 ? 1 : rc;
}

int pages_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	const int rc = disk->write(disk, handle, data, size, position);
	if (rc != -EIO)
		return rc;
	const unsigned before_ms = patience_ms;
	const unsigned char *bytes = data;
	const size_t head = in_page(size, position), tail = (size - head) % PAGES_SIZE;
	const int first = replace(disk, handle, bytes, head, position);
	const int last = first < 0 ? first : replace(disk, handle, bytes + size - tail, tail, position + size - tail);
	if (last < 0)
		return last;
	const bool was_unreadable = first + last > 0 || patience_ms < before_ms;
	return was_unreadable ? disk->write(disk, handle, data, size, position) : rc;
}
