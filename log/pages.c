#include "log/pages.h"

#include <errno.h>
#include <string.h>

/* How many of so many bytes from a position on are in its page. */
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
	const int rc = disk->size(disk, handle, &file_size);
	if (rc != 0)
		return rc;
	size_t done = 0;
	while (done < size && position + done < file_size) {
		const uint64_t at = position + done;
		const size_t piece = in_page(size - done < file_size - at ? size - done : (size_t)(file_size - at), at);
		count = disk->read(disk, handle, (unsigned char *)data + done, piece, at, true);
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
		const int rc = count == -EIO ? disk->size(disk, handle, &file_size) : 0;
		if (rc != 0)
			return rc;
		if (count == -EIO)
			count = disk->read(disk, handle, &byte, 1, at, true);
		if (count < 0)
			return count == -EIO ? 1 : (int)count;
	}
	return 0;
}

/* Writes bytes that lie in one page, as the whole page, if that cannot be read. Returns whether it did, or the disk's
 * error. */
static int replace(struct log_disk *disk, int handle, const unsigned char *data, size_t size, uint64_t position)
{
	unsigned char page[PAGES_SIZE] = {0};
	if (size == 0 || size == PAGES_SIZE || pages_unreadable(disk, handle, size, position) != 1)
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
	const unsigned char *bytes = data;
	const size_t head = in_page(size, position), tail = (size - head) % PAGES_SIZE;
	const int first = replace(disk, handle, bytes, head, position);
	const int last = first < 0 ? first : replace(disk, handle, bytes + size - tail, tail, position + size - tail);
	if (last < 0)
		return last;
	return first + last == 0 ? rc : disk->write(disk, handle, data, size, position);
}
