#include "log/segment/store.h"

#include "log/bytes.h"
#include "log/crc.h"
#include "log/pages.h"
#include "log/segment/tail.h"

#include <assert.h>
#include <errno.h>

#define STORE_MAGIC 0x524f5453474f4c43u /* "CLOGSTOR" */
#define STORE_VERSION 1u
#define HEAD_SIZE 512u
#define HEAD_CHECKSUM (HEAD_SIZE - 4)
#define MARK_SIZE (TAIL_SIZE + 8u)
#define MARK_END (TAIL_SIZE - 4) /* where a tail has zeros: the file's size, with enum store_end in the lowest bits */
#define MARK_END_BITS 3u
#define MARK_NEAR 4u
#define MARK_SIZE_BITS (~(MARK_END_BITS | MARK_NEAR))
#define EXTRA_FLAGS (TAIL_SIZE - 4) /* in the slot's extra bytes, where the intent has zeros */
#define FLAG_BLANK 1u
#define FLAG_DAMAGED 2u
#define EXTRA_SIZE (TAIL_SIZE + 4 * STORE_DROPPED_MAX)
#define SCAN_PIECE (1u << 20)
/* Bytes of zeros written at a time. The kernel caches a write in pages as large as the write, and walks all blocks of
 * such a page whenever a round changes or syncs one of them. */
#define ZEROS_SIZE (32u << 10)

static_assert(16 + MARK_SIZE + EXTRA_SIZE <= STORE_SLOT_USED, "a slot's head, value and extra bytes");

static void encode_head(unsigned char *head, const struct log_tail *base)
{
	put_u64(head, STORE_MAGIC);
	put_u32(head + 8, STORE_VERSION);
	tail_encode(head + 16, base);
	put_u32(head + HEAD_CHECKSUM, crc32c(head, HEAD_CHECKSUM));
}

static void encode_mark(unsigned char *value, const struct store_mark *mark)
{
	tail_encode(value, &mark->tail);
	put_u32(value + MARK_END, ((uint32_t)mark->size & MARK_SIZE_BITS) | (mark->near ? MARK_NEAR : 0) | mark->end);
	put_u64(value + TAIL_SIZE, mark->position);
}

static void encode_extra(unsigned char *extra, const struct store_mark *mark)
{
	tail_encode(extra, &mark->intent);
	put_u32(extra + EXTRA_FLAGS, (mark->history.blank ? FLAG_BLANK : 0) | (mark->damaged ? FLAG_DAMAGED : 0));
	for (size_t i = 0; i < STORE_DROPPED_MAX; i++)
		put_u32(extra + TAIL_SIZE + 4 * i, mark->history.dropped[i]);
}

static void decode_extra(const unsigned char *extra, struct store_mark *mark)
{
	tail_decode(extra, &mark->intent);
	mark->history.blank = take_u32(extra + EXTRA_FLAGS) & FLAG_BLANK;
	mark->damaged = take_u32(extra + EXTRA_FLAGS) & FLAG_DAMAGED;
	for (size_t i = 0; i < STORE_DROPPED_MAX; i++)
		mark->history.dropped[i] = take_u32(extra + TAIL_SIZE + 4 * i);
}

void store_note_dropped(struct store_history *history, uint32_t chain)
{
	if (chain == STORE_DROPPED_UNNAMED && store_was_cut(history))
		return;
	memmove(history->dropped + 1, history->dropped, sizeof history->dropped - sizeof chain);
	history->dropped[0] = chain;
}

bool store_has_dropped(const struct store_history *history, uint32_t chain)
{
	for (size_t i = 0; i < STORE_DROPPED_MAX && history->dropped[i] != 0; i++)
		if (history->dropped[i] == chain)
			return true;
	return false;
}

int store_read_history(struct log_disk *disk, int handle, struct store_history *history)
{
	struct store_mark mark;
	const int rc = store_read_mark(disk, handle, &(struct log_cell){0}, &mark);
	*history = rc == 0 ? mark.history : (struct store_history){.dropped = {STORE_DROPPED_UNNAMED}};
	return rc == -EBADMSG || rc == LOG_CELL_UNREADABLE ? 0 : rc;
}

int store_read_blank(struct log_disk *disk, int handle, bool *blank)
{
	unsigned char bytes[STORE_BLANK_SIZE];
	const uint64_t missed = pages_missed();
	const ssize_t count = pages_read(disk, handle, bytes, sizeof bytes, 0, true);
	*blank = count >= 0 && pages_missed() == missed && are_zeros(bytes, (size_t)count);
	return count < 0 ? (int)count : 0;
}

/* A disk of one page, so that the first mark is encoded by the same code as all others. */
struct page_disk {
	struct log_disk disk;
	unsigned char *page;
};

static int page_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	memcpy(((struct page_disk *)disk)->page + position, data, size);
	return 0;
}

static void encode_page(unsigned char page[STORE_FRAMES], const struct log_tail *base, const struct store_mark *mark,
                        struct log_cell *cell)
{
	memset(page, 0, STORE_FRAMES);
	encode_head(page, base);
	struct page_disk disk = {.disk = {.write = page_write}, .page = page};
	cell->generation = 0;
	store_write_mark(&disk.disk, 0, cell, mark);
	store_write_mark(&disk.disk, 0, cell, mark);
}

void store_encode_page(unsigned char page[STORE_FRAMES], const struct log_tail *base, struct log_cell *cell)
{
	encode_page(page, base, &(struct store_mark){.tail = *base, .position = STORE_FRAMES}, cell);
}

int store_write_page(struct log_disk *disk, int handle, const struct log_tail *base, const struct store_mark *mark,
                     struct log_cell *cell)
{
	unsigned char page[STORE_FRAMES];
	encode_page(page, base, mark, cell);
	return disk->write(disk, handle, page, sizeof page, 0);
}

int store_replace_page(struct log_disk *disk, int handle, const struct log_tail *base, const struct store_mark *mark,
                       struct log_cell *cell)
{
	unsigned char page[STORE_FRAMES];
	encode_page(page, base, mark, cell);
	/* One slot goes first, so the page's write does not change it. A page that is truly bad refuses that. */
	int rc = disk->write(disk, handle, page + STORE_MARK, LOG_CELL_SLOT_SIZE, STORE_MARK);
	if (rc == 0)
		rc = disk->sync(disk, handle);
	else if (rc == -EIO && pages_unreadable(disk, handle, LOG_CELL_SLOT_SIZE, STORE_MARK) == 1)
		rc = 0;
	return rc == 0 ? disk->write(disk, handle, page, sizeof page, 0) : rc;
}

int store_read_head(struct log_disk *disk, int handle, struct log_tail *base)
{
	unsigned char head[HEAD_SIZE];
	ssize_t count = pages_read(disk, handle, head, sizeof head, 0, true);
	if (count < 0)
		return (int)count;
	if (count < (ssize_t)sizeof head || take_u64(head) != STORE_MAGIC ||
	    take_u32(head + HEAD_CHECKSUM) != crc32c(head, HEAD_CHECKSUM))
		return -EBADMSG;
	if (take_u32(head + 8) != STORE_VERSION)
		return -EPROTONOSUPPORT;
	tail_decode(head + 16, base);
	return 0;
}

int store_write_head(struct log_disk *disk, int handle, const struct log_tail *base, const struct store_mark *mark)
{
	unsigned char head[HEAD_SIZE] = {0};
	struct log_cell cell;
	const int rc = store_read_mark(disk, handle, &cell, &(struct store_mark){0});
	if (rc == -EBADMSG || rc == LOG_CELL_UNREADABLE)
		return store_replace_page(disk, handle, base, mark, &cell);
	encode_head(head, base);
	return rc == 0 ? pages_write(disk, handle, head, sizeof head, 0) : rc;
}

int store_read_mark_at(struct log_disk *disk, int handle, uint64_t at, struct log_cell *cell, struct store_mark *mark)
{
	unsigned char value[MARK_SIZE], extra[EXTRA_SIZE];
	int rc = log_cell_read_extra(cell, disk, handle, at, value, sizeof value,
	                             (struct log_cell_extra){extra, sizeof extra});
	if (rc != 0)
		return rc == -ENODATA ? -EBADMSG : rc;
	decode_extra(extra, mark);
	mark->flawed = cell->flawed;
	tail_decode(value, &mark->tail);
	mark->position = take_u64(value + TAIL_SIZE);
	mark->size = take_u32(value + MARK_END) & MARK_SIZE_BITS;
	mark->near = (take_u32(value + MARK_END) & MARK_NEAR) != 0;
	mark->end = (enum store_end)(take_u32(value + MARK_END) & MARK_END_BITS);
	/* Its checksum is right, but no frame can end there: it is not one that was written here. */
	return mark->position < STORE_FRAMES || mark->position % FRAME_ALIGN != 0 ? -EBADMSG : 0;
}

int store_write_mark_at(struct log_disk *disk, int handle, uint64_t at, struct log_cell *cell,
                        const struct store_mark *mark)
{
	unsigned char value[MARK_SIZE], extra[EXTRA_SIZE];
	encode_mark(value, mark);
	encode_extra(extra, mark);
	return log_cell_write_extra(cell, disk, handle, at, value, sizeof value,
	                            (struct log_cell_extra){extra, sizeof extra});
}

int store_read_mark(struct log_disk *disk, int handle, struct log_cell *cell, struct store_mark *mark)
{
	return store_read_mark_at(disk, handle, STORE_MARK, cell, mark);
}

int store_write_mark(struct log_disk *disk, int handle, struct log_cell *cell, const struct store_mark *mark)
{
	return store_write_mark_at(disk, handle, STORE_MARK, cell, mark);
}

int store_settle_mark(struct log_disk *disk, int handle, const struct log_cell *cell, const struct store_mark *mark)
{
	struct log_cell before = {.generation = cell->generation - 1};
	return store_write_mark(disk, handle, &before, mark);
}

int store_wipe(struct log_disk *disk, int handle, uint64_t position)
{
	const unsigned char zeros[FRAME_HEADER_SIZE] = {0};
	uint64_t size;
	int rc = disk->size(disk, handle, &size);
	/* The file does not grow by it. */
	if (rc != 0 || size <= position)
		return rc;
	size -= position;
	return pages_write(disk, handle, zeros, size < sizeof zeros ? (size_t)size : sizeof zeros, position);
}

int store_write_zeros(struct log_disk *disk, int handle, uint64_t from, uint64_t to)
{
	static unsigned char zeros[ZEROS_SIZE]; /* never written: no memory is taken for it */
	int rc = 0;
	for (uint64_t position = from; rc == 0 && position < to; position += ZEROS_SIZE) {
		uint64_t left = to - position;
		rc = pages_write(disk, handle, zeros, left < ZEROS_SIZE ? left : ZEROS_SIZE, position);
	}
	return rc;
}

int store_scan_begin(struct store_scan *scan, struct log_disk *disk, int handle, const struct log_tail *base,
                     unsigned char **buffer, size_t *buffer_size)
{
	*scan = (struct store_scan){.window = {.disk = disk,
	                                       .handle = handle,
	                                       .wait = true,
	                                       .piece = SCAN_PIECE,
	                                       .buffer = buffer,
	                                       .buffer_size = buffer_size},
	                            .position = STORE_FRAMES,
	                            .tail = *base};
	return disk->size(disk, handle, &scan->window.limit);
}

int store_scan_header(struct store_scan *scan, struct frame_header *header, const unsigned char **bytes)
{
	int rc = window_at(&scan->window, scan->position, FRAME_HEADER_SIZE, bytes);
	if (rc != 0)
		return rc;
	rc = frame_decode_header(*bytes, header);
	if (rc == -EPROTONOSUPPORT)
		return rc;
	return rc != 0 || !frame_follows(header, &scan->tail) ? -ENODATA : 0;
}

int store_scan_next(struct store_scan *scan, struct frame_header *header, const unsigned char **bytes)
{
	int rc = store_scan_header(scan, header, bytes);
	if (rc == 0)
		rc = window_at(&scan->window, scan->position, header->shown.size, bytes);
	return rc == 0 ? frame_check_body(*bytes, header) : rc;
}

void store_scan_step(struct store_scan *scan, const struct frame_header *header)
{
	scan->position += header->shown.size;
	frame_advance(header, &scan->tail);
}
