/* buffer: bytes on the heap that grow at their end.
 *
 * All zeros is an empty buffer. The caller may read the fields, lower `size`, and raise `size` over reserved bytes that
 * it has filled. It may also take ownership of `data`. The capacity is a power of two, so a buffer never has twice the
 * memory that it was asked for, beyond its first BUFFER_CAPACITY_MIN bytes. */
#ifndef CLOG_BASE_BUFFER_BUFFER_H
#define CLOG_BASE_BUFFER_BUFFER_H

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define BUFFER_CAPACITY_MIN ((size_t)256)     /* bytes of the first allocation, at least */
#define BUFFER_CAPACITY_MAX ((size_t)1 << 30) /* bytes; each user has a lower limit of its own */

/* Growing moves the bytes: pointers into them are valid until the next buffer_reserve or buffer_add. */
struct buffer {
	void *data;
	size_t size;     /* bytes in use */
	size_t capacity; /* bytes allocated */
};

/* Makes room for `more` bytes after those in use. Afterwards data is not NULL, even if `more` is 0. -ENOMEM, also past
 * BUFFER_CAPACITY_MAX: the buffer is unchanged. */
static inline int buffer_reserve(struct buffer *buffer, size_t more)
{
	if (buffer->capacity > 0 && more <= buffer->capacity - buffer->size)
		return 0;
	if (more > BUFFER_CAPACITY_MAX - buffer->size)
		return -ENOMEM;
	size_t capacity = BUFFER_CAPACITY_MIN;
	while (capacity < buffer->size + more)
		capacity *= 2;
	void *const data = realloc(buffer->data, capacity);
	if (data == NULL)
		return -ENOMEM;
	buffer->data = data;
	buffer->capacity = capacity;
	return 0;
}

/* Where the next byte goes. Call buffer_reserve first. */
static inline void *buffer_end(const struct buffer *buffer)
{
	return (char *)buffer->data + buffer->size;
}

/* Appends a copy of bytes that lie outside the buffer; `data` may be NULL if `size` is 0. Fails as buffer_reserve. */
static inline int buffer_add(struct buffer *buffer, const void *data, size_t size)
{
	const int rc = buffer_reserve(buffer, size);
	if (rc == 0 && size > 0) {
		memcpy(buffer_end(buffer), data, size);
		buffer->size += size;
	}
	return rc;
}

/* Frees the bytes, and leaves an empty buffer. */
static inline void buffer_finish(struct buffer *buffer)
{
	free(buffer->data);
	*buffer = (struct buffer){0};
}

#endif
