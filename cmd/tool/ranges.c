#include "cmd/tool/ranges.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>

#define OVERLAP 32u /* read-ahead ranges overlap by 1/OVERLAP, because their records may be larger than expected */

/* A ring of the reads in flight. */
struct window {
	struct remote_question questions[RANGES_AHEAD];
	uint64_t asked, taken;
};

static struct remote_question *oldest(struct window *window)
{
	return &window->questions[window->taken % RANGES_AHEAD];
}

/* Allocates the ring's slot for one more read. */
static struct remote_question *newest(struct window *window)
{
	return &window->questions[window->asked++ % RANGES_AHEAD];
}

static void drop_oldest(struct remote *remote, struct window *window)
{
	remote_await(remote, oldest(window));
	remote_forget(remote, oldest(window));
	window->taken++;
}

static void drop_all(struct remote *remote, struct window *window)
{
	while (window->taken < window->asked)
		drop_oldest(remote, window);
}

static enum service_read_kind kind_of(const struct ranges *ranges)
{
	return ranges->take_block != NULL ? SERVICE_BLOCK : SERVICE_RANGE;
}

/* As take_range, for a block. Returns -EBADMSG also if the block should have advanced the offset but did not. */
static int take_block(struct ranges *ranges, const struct service_read *read, uint64_t *count)
{
	struct ranges_block block;
	const uint64_t offset = ranges->offset;
	if (log_block_decode(&block.head, read->data, read->data_size) != 0 ||
	    read->offset - block.head.offset >= block.head.count)
		return -EBADMSG;
	*count = block.head.count;
	if (block.head.offset + block.head.count <= offset)
		return CLOG_OK;
	block.stored = (const char *)read->data + LOG_BLOCK_HEAD_SIZE;
	int status = log_block_open(&block.cursor, &block.head, block.stored, &ranges->room);
	while (status == 0 && block.cursor.record.offset + 1 != offset)
		status = log_cursor_next(&block.cursor) ? 0 : -EBADMSG;
	if (status == 0)
		status = ranges->take_block(ranges, &block);
	return status == CLOG_OK && ranges->offset == offset && offset < ranges->end ? -EBADMSG : status;
}

/* Passes an answer's records from ranges->offset on to the callback. Sets *count to all records in the answer. */
static int take_range(struct ranges *ranges, const struct service_read *read, uint64_t *count)
{
	struct service_read rest = *read;
	struct service_record record;
	const void *data;
	uint32_t skipped = 0;
	if (read->kind == SERVICE_BLOCK)
		return take_block(ranges, read, count);
	*count = 0;
	for (uint32_t position = 0; service_read_next(read, &position, &record, &data); ++*count)
		skipped = record.offset < ranges->offset ? position : skipped;
	rest.data = (const char *)read->data + skipped;
	rest.data_size -= skipped;
	if (rest.data_size == 0)
		return CLOG_OK;
	const int status = ranges->take(ranges, &rest);
	ranges->offset = read->offset + *count;
	return status;
}

/* Reads one range at ranges->offset, waits for it, and passes it to the callback. */
static int take_next(struct ranges *ranges, uint32_t size, uint64_t *count)
{
	struct remote_question question;
	remote_ask(ranges->remote, &question, kind_of(ranges), ranges->log, ranges->offset, size);
	int status = remote_await(ranges->remote, &question);
	if (status == 0)
		status = take_range(ranges, &question.read, count);
	remote_forget(ranges->remote, &question);
	return status;
}

/* Reads ahead by guessing. A range is limited in bytes, so its last offset is known only from its answer. Further reads
 * begin where the last answer's record count suggests, and any gap is read separately. */
static int run(struct ranges *ranges)
{
	struct window window = {0};
	uint64_t count = 0, ahead = 0, unused; /* records in a full range; the offset of the next read-ahead */
	int status = CLOG_OK;
	while (status == CLOG_OK && ranges->offset < ranges->end) {
		ahead = ahead > ranges->offset ? ahead : ranges->offset;
		for (; count > 0 && window.asked < window.taken + RANGES_AHEAD && ahead < ranges->end;
		     ahead += count - count / OVERLAP)
			remote_ask(ranges->remote, newest(&window), kind_of(ranges), ranges->log, ahead, RANGES_SIZE);
		remote_send(ranges->remote);
		const struct service_read *const read = &oldest(&window)->read;
		if (count == 0) {
			status = take_next(ranges, ranges->size, ranges->size < RANGES_SIZE ? &unused : &count);
			if (status == CLOG_OK)
				ranges->size = ranges->size < RANGES_SIZE / 2 ? 2 * ranges->size : RANGES_SIZE;
		} else if (window.taken == window.asked || read->offset > ranges->offset) {
			const uint64_t gap = (window.taken == window.asked ? ahead : read->offset) - ranges->offset;
			status = take_next(ranges,
			                   gap < count / 2 ? (uint32_t)(2 * gap * RANGES_SIZE / count) : RANGES_SIZE,
			                   &unused);
		} else {
			status = remote_await(ranges->remote, oldest(&window));
			if (status == 0)
				status = take_range(ranges, read, &count);
			else if (read->offset < ranges->offset) /* the failed record may be one we already have */
				status = take_next(ranges, RANGES_SIZE, &count);
			drop_oldest(ranges->remote, &window);
		}
	}
	drop_all(ranges->remote, &window);
	return status;
}

/* If reading blocks fails, retries with ranges: old members have no blocks, and only ranges locate a damaged record. */
int ranges_run(struct ranges *ranges)
{
	const int status = run(ranges);
	buffer_finish(&ranges->room);
	if (status >= 0 || ranges->take_block == NULL)
		return status;
	if (status != -EINVAL && status != -EPROTONOSUPPORT && status != -EIO && status != -EBADMSG)
		return status;
	ranges->take_block = NULL;
	return run(ranges);
}
