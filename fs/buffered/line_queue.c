#include "fs/buffered/line_queue.h"

#include "service/text/printable.h"

#include <assert.h>
#include <sys/param.h>

#define SLACK_SIZE 256U

/* Whole lines. A chunk usually becomes one batch, so nothing is moved when lines leave the queue. */
struct line_chunk {
	struct line_chunk *next;
	struct buffer bytes;
	size_t popped; /* bytes at its beginning */
	uint64_t since_ms;
	bool is_closed; /* it was peeked at, and takes no more lines */
};

static void destroy_chunk(struct line_chunk *chunk)
{
	buffer_finish(&chunk->bytes);
	free(chunk);
}

/* Makes queue->last a chunk with room for `size` more bytes. The caller must add a line to it. */
static int reserve(struct line_queue *queue, size_t size, uint64_t now_ms)
{
	struct line_chunk *const last = queue->last;
	if (last != NULL && !last->is_closed && last->bytes.size + size <= LINE_QUEUE_BATCH_SIZE)
		return buffer_reserve(&last->bytes, size);
	struct line_chunk *const chunk = calloc(1, sizeof *chunk);
	if (chunk == NULL || buffer_reserve(&chunk->bytes, size) != 0) {
		free(chunk);
		return -ENOMEM;
	}
	chunk->since_ms = now_ms;
	*(last != NULL ? &last->next : &queue->first) = chunk;
	queue->last = chunk;
	return 0;
}

/* Queues a line that is given without its newline. The room is reserved. */
static void put(struct line_queue *queue, const char *text, size_t size)
{
	struct buffer *const bytes = &queue->last->bytes;
	assert(size <= LINE_QUEUE_PIECE_MAX && size < bytes->capacity - bytes->size);
	*(char *)mempcpy(buffer_end(bytes), text, size) = '\n';
	bytes->size += size + 1;
	queue->end += size + 1;
	queue->count++;
}

/* Queues the lines of a text, and returns how many of its bytes they had. */
static size_t put_lines(struct line_queue *queue, const char *text, size_t size)
{
	for (size_t done = 0;;) {
		const char *const line = text + done;
		const char *const newline = memchr(line, '\n', MIN(size - done, (size_t)SERVICE_RECORD_SIZE_MAX));
		if (newline == NULL && size - done <= LINE_QUEUE_PIECE_MAX)
			return done;
		const size_t length = newline != NULL ? (size_t)(newline - line)
		                                      : service_character_border(line, LINE_QUEUE_PIECE_MAX);
		put(queue, line, length);
		done += length + (newline != NULL);
	}
}

/* A short piece must not keep the memory of the long lines before it. */
static void shrink(struct buffer *piece)
{
	if (piece->size == 0) {
		buffer_finish(piece);
		return;
	}
	void *const data = piece->capacity > 2 * piece->size + SLACK_SIZE ? realloc(piece->data, piece->size) : NULL;
	if (data != NULL)
		*piece = (struct buffer){data, piece->size, piece->size};
}

/* Adds bytes that complete at least one line. */
static int add_lines(struct line_queue *queue, const char *data, size_t size, uint64_t now_ms)
{
	struct buffer *const piece = &queue->piece;
	const size_t total = piece->size + size;
	const size_t splits = total / (LINE_QUEUE_PIECE_MAX - SERVICE_CHARACTER_SIZE_MAX);
	const bool uses_piece = piece->size > 0 || data[size - 1] != '\n';
	if ((uses_piece && buffer_reserve(piece, size) != 0) || reserve(queue, total + splits, now_ms) != 0)
		return -ENOMEM;
	if (piece->size > 0) {
		memcpy(buffer_end(piece), data, size);
		data = piece->data;
	}
	const size_t done = put_lines(queue, data, total);
	piece->size = total - done;
	if (piece->size > 0)
		memmove(piece->data, data + done, piece->size);
	shrink(piece);
	return 0;
}

int line_queue_add(struct line_queue *queue, const char *data, size_t size, uint64_t now_ms)
{
	assert(size > 0);
	if (queue->has_added_newline && data[0] == '\n')
		data++, size--;
	int rc = 0;
	if (memchr(data, '\n', size) != NULL || queue->piece.size + size > LINE_QUEUE_PIECE_MAX)
		rc = add_lines(queue, data, size, now_ms);
	else if (size > 0)
		rc = buffer_add(&queue->piece, data, size);
	queue->has_added_newline = queue->has_added_newline && rc != 0;
	return rc;
}

int line_queue_end(struct line_queue *queue, uint64_t now_ms)
{
	if (queue->piece.size == 0)
		return 0;
	const int rc = add_lines(queue, "\n", 1, now_ms);
	queue->has_added_newline = rc == 0;
	return rc;
}

int line_queue_peek(struct line_queue *queue, uint32_t count_max, struct buffer *sizes, struct line_batch *batch)
{
	struct line_chunk *const chunk = queue->first;
	assert(chunk != NULL && count_max > 0 && count_max <= LINE_QUEUE_BATCH_COUNT);
	const size_t room = MIN(chunk->bytes.size - chunk->popped, (size_t)LINE_QUEUE_BATCH_SIZE);
	*batch = (struct line_batch){.data = (const char *)chunk->bytes.data + chunk->popped};
	chunk->is_closed = true;
	sizes->size = 0;
	while (batch->count < count_max) {
		const char *const line = batch->data + batch->size;
		const char *const newline = memchr(line, '\n', room - batch->size);
		if (newline == NULL)
			break;
		const uint32_t size = (uint32_t)(newline + 1 - line);
		if (buffer_add(sizes, &size, sizeof size) != 0)
			return -ENOMEM;
		batch->size += size;
		batch->count++;
	}
	assert(batch->count > 0);
	return 0;
}

void line_queue_pop(struct line_queue *queue, const struct line_batch *batch)
{
	struct line_chunk *const chunk = queue->first;
	chunk->popped += batch->size;
	queue->begin += batch->size;
	queue->count -= batch->count;
	if (chunk->popped < chunk->bytes.size)
		return;
	queue->first = chunk->next;
	if (queue->first == NULL)
		queue->last = NULL;
	destroy_chunk(chunk);
}

uint64_t line_queue_since_ms(const struct line_queue *queue)
{
	return queue->first->since_ms;
}

void line_queue_clear(struct line_queue *queue)
{
	for (struct line_chunk *chunk = queue->first, *next; chunk != NULL; chunk = next) {
		next = chunk->next;
		destroy_chunk(chunk);
	}
	buffer_finish(&queue->piece);
	*queue = (struct line_queue){.begin = queue->end, .end = queue->end};
}
