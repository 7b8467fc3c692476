/* line_queue: turns the bytes written to one open file into a queue of records, each a line with its newline.
 *
 * The bytes after the last newline are the *piece*. It joins the queue when its newline arrives, or gets one from
 * line_queue_end. A line that is too long for a record is split between UTF-8 characters, and each part gets a newline.
 *
 * A *position* counts the bytes of all lines that the queue has ever had. This file does no I/O, and has no limit on
 * the queue's size. */
#ifndef CLOG_FS_BUFFERED_LINE_QUEUE_H
#define CLOG_FS_BUFFERED_LINE_QUEUE_H

#include "base/buffer/buffer.h"
#include "service/append.h"

#include <stdint.h>

#define LINE_QUEUE_BATCH_SIZE (1U << 20)                   /* the most bytes in a batch */
#define LINE_QUEUE_BATCH_COUNT 65536U                      /* the most lines in a batch: a client's limit */
#define LINE_QUEUE_PIECE_MAX (SERVICE_RECORD_SIZE_MAX - 1) /* bytes; this leaves room for a newline */

struct line_chunk;

/* All zeros is an empty queue. */
struct line_queue {
	/* For the caller to read. */
	uint64_t begin, end; /* the positions of the first line, and after the last */
	uint64_t count;      /* of lines in the queue */
	struct buffer piece;
	/* Private. */
	struct line_chunk *first, *last;
	bool has_added_newline; /* line_queue_end has come after the last byte */
};

/* The first lines of a queue. */
struct line_batch {
	const char *data; /* valid until the queue changes */
	size_t size;
	uint32_t count;
};

/* Adds written bytes, at the caller's time now_ms. A newline right after line_queue_end is skipped, because that line
 * has one already. Returns 0, or -ENOMEM and changes nothing. */
int line_queue_add(struct line_queue *queue, const char *data, size_t size, uint64_t now_ms);
/* Ends the piece with a newline, if there is one. Fails as line_queue_add. */
int line_queue_end(struct line_queue *queue, uint64_t now_ms);

/* Gives at least one line and at most count_max, and replaces the content of `sizes` by their sizes, as uint32_t. The
 * queue must not be empty, and keeps the lines. Returns 0 or -ENOMEM. */
int line_queue_peek(struct line_queue *queue, uint32_t count_max, struct buffer *sizes, struct line_batch *batch);
/* Removes the lines of the last line_queue_peek. Lines may have been added since. */
void line_queue_pop(struct line_queue *queue, const struct line_batch *batch);
/* When the first line was added, or a line before it in the same batch. The queue must not be empty. */
uint64_t line_queue_since_ms(const struct line_queue *queue);
/* Removes all lines and the piece, and frees the memory. The queue stays usable. */
void line_queue_clear(struct line_queue *queue);

static inline uint64_t line_queue_size(const struct line_queue *queue)
{
	return queue->end - queue->begin;
}

#endif
