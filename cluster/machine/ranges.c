#include "cluster/machine/ranges.h"

#include "cluster/machine/input.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define OFFSET_SIZE 8
#define RUN_SIZE_MAX 15U /* bytes of an encoded run: at most 5 for the count and 10 for the gap */
#ifndef CLOG_SIMULATED
#define PAGE_ROOM 119U /* bytes of runs in a page: with its size field and malloc's header, that makes 128 */
#else                  /* Smaller pages, so that simulations (mutant.h) also split and merge them. */
#define PAGE_ROOM 63U
#endif
#define MERGED_SIZE_MAX (PAGE_ROOM * 3 / 4) /* adjacent pages merge if they total at most this many bytes */
#define SPARE_SLOTS_MAX 8192U
static_assert(PAGE_ROOM >= 4 * RUN_SIZE_MAX, "both halves of a page that overflows fit");

union ranges_page {
	struct {
		uint8_t size; /* bytes in use; never 0 */
		unsigned char bytes[PAGE_ROOM];
	};
	union ranges_page *next; /* the next spare page, while this one is in the pool */
};

struct ranges_slot {
	uint64_t offset; /* the record offset at which the page's first run begins */
	union ranges_page *page;
};

/* ---- Runs ---- */

struct run {
	uint64_t offset, count, gap;
};

static inline uint64_t end_of(const struct run *run)
{
	return run->offset + run->count;
}

static inline uint32_t read_varint(const unsigned char *bytes, uint64_t *value)
{
	uint32_t size = 1;
	*value = bytes[0] & 0x7fU;
	for (; bytes[size - 1] >= 0x80 && size < 10; size++)
		*value |= (uint64_t)(bytes[size] & 0x7fU) << 7 * size;
	return size;
}

static uint32_t write_varint(unsigned char *bytes, uint64_t value)
{
	uint32_t size = 0;
	for (; value >= 0x80; value >>= 7)
		bytes[size++] = (unsigned char)(value | 0x80);
	bytes[size] = (unsigned char)value;
	return size + 1;
}

/* Decodes a run, whose first record is at `offset`. Returns its encoded size. */
static inline uint32_t read_run(const unsigned char *bytes, uint64_t offset, struct run *run)
{
	uint64_t head;
	const uint32_t size = read_varint(bytes, &head);
	*run = (struct run){offset, head / 2, 1};
	return head % 2 == 0 ? size : size + read_varint(bytes + size, &run->gap);
}

static uint32_t write_run(unsigned char *bytes, const struct run *run)
{
	const uint32_t size = write_varint(bytes, 2 * run->count + (run->gap != 1));
	return run->gap == 1 ? size : size + write_varint(bytes + size, run->gap);
}

/* ---- Finding ---- */

/* A decoded run, and the location of its bytes in the list's pages. */
struct spot {
	uint32_t page, position, size;
	struct run run;
};

static bool starts_above(const struct ranges *ranges, uint64_t offset)
{
	return ranges->page_count == 0 || offset < ranges->slots[0].offset;
}

/* The last run that begins at or below the offset. There must be one. */
static inline struct spot find(const struct ranges *ranges, uint64_t offset)
{
	uint32_t low = 0;
	for (uint32_t count = ranges->page_count; count > 1; count -= count / 2)
		low += ranges->slots[low + count / 2].offset <= offset ? count / 2 : 0;
	const union ranges_page *const page = ranges->slots[low].page;
	struct spot spot = {.page = low};
	for (uint64_t next = ranges->slots[low].offset;; spot.position += spot.size) {
		spot.size = read_run(page->bytes + spot.position, next, &spot.run);
		next = end_of(&spot.run) + spot.run.gap;
		if (next > offset || spot.position + spot.size == page->size)
			return spot;
	}
}

uint64_t ranges_skip(const struct ranges *ranges, uint64_t offset, uint64_t *end)
{
	uint64_t next = offset >= ranges->end ? UINT64_MAX : MAX(offset, ranges->slots[0].offset);
	while (next == offset && offset < ranges->end) {
		const struct run run = find(ranges, offset).run;
		offset = MAX(offset, end_of(&run));
		next = offset < ranges->end ? end_of(&run) + run.gap : UINT64_MAX;
	}
	if (end != NULL)
		*end = next;
	return offset;
}

static void step(struct ranges_cursor *cursor, struct run *run)
{
	const union ranges_page *const page = cursor->ranges->slots[cursor->page].page;
	cursor->position += read_run(page->bytes + cursor->position, cursor->offset, run);
	cursor->offset = end_of(run) + run->gap;
	if (cursor->position == page->size) {
		cursor->page++;
		cursor->position = 0;
	}
}

struct ranges_cursor ranges_seek(const struct ranges *ranges, uint64_t offset)
{
	if (starts_above(ranges, offset))
		return (struct ranges_cursor){ranges, .offset = ranges->page_count > 0 ? ranges->slots[0].offset : 0};
	struct spot spot = find(ranges, offset);
	struct ranges_cursor cursor = {ranges, spot.page, spot.position, spot.run.offset};
	if (end_of(&spot.run) <= offset)
		step(&cursor, &spot.run);
	return cursor;
}

bool ranges_next(struct ranges_cursor *cursor, struct ranges_range *range)
{
	struct run run;
	if (cursor->page == cursor->ranges->page_count)
		return false;
	step(cursor, &run);
	*range = (struct ranges_range){run.offset, (uint32_t)run.count};
	return true;
}

/* ---- Pages ---- */

int ranges_reserve(struct ranges *ranges, uint32_t count)
{
	const uint32_t needed = ranges->page_count + count, capacity = needed + ranges->page_count / 2;
	if (needed <= ranges->capacity && ranges->capacity <= 2 * needed + SPARE_SLOTS_MAX)
		return 0;
	struct ranges_slot *const slots = realloc(ranges->slots, MAX(capacity, 1) * sizeof *slots);
	if (slots == NULL)
		return needed <= ranges->capacity ? 0 : -ENOMEM;
	ranges->slots = slots;
	ranges->capacity = capacity;
	return 0;
}

int ranges_pool_reserve(struct ranges_pool *pool, uint32_t count)
{
	for (; pool->count < count; pool->count++) {
		union ranges_page *const page = malloc(sizeof *page);
		if (page == NULL)
			return -ENOMEM;
		page->next = pool->first;
		pool->first = page;
	}
	return 0;
}

/* Takes a page from the pool, and inserts it empty at index i. */
static union ranges_page *insert_page(struct ranges *ranges, struct ranges_pool *pool, uint32_t i, uint64_t offset)
{
	union ranges_page *const page = pool->first;
	assert(page != NULL && ranges->page_count < ranges->capacity);
	pool->first = page->next;
	pool->count--;
	page->size = 0;
	memmove(ranges->slots + i + 1, ranges->slots + i, (ranges->page_count++ - i) * sizeof *ranges->slots);
	ranges->slots[i] = (struct ranges_slot){offset, page};
	return page;
}

static void remove_pages(struct ranges *ranges, uint32_t i, uint32_t count)
{
	for (uint32_t k = i; k < i + count; k++)
		free(ranges->slots[k].page);
	ranges->page_count -= count;
	memmove(ranges->slots + i, ranges->slots + i + count, (ranges->page_count - i) * sizeof *ranges->slots);
}

static void extend(union ranges_page *page, const unsigned char *bytes, uint32_t size)
{
	assert(page->size + size <= PAGE_ROOM);
	memcpy(page->bytes + page->size, bytes, size);
	page->size = (uint8_t)(page->size + size);
}

/* Drops the runs before a cursor from its page. */
static void cut_front(struct ranges *ranges, const struct ranges_cursor *cursor)
{
	struct ranges_slot *const slot = &ranges->slots[cursor->page];
	slot->offset = cursor->offset;
	slot->page->size = (uint8_t)(slot->page->size - cursor->position);
	memmove(slot->page->bytes, slot->page->bytes + cursor->position, slot->page->size);
}

/* Merges page i with the next one, if that exists and both are small. */
static void merge(struct ranges *ranges, uint32_t i)
{
	if (i + 1 >= ranges->page_count)
		return;
	union ranges_page *const page = ranges->slots[i].page, *const next = ranges->slots[i + 1].page;
	if ((uint32_t)page->size + next->size > MERGED_SIZE_MAX)
		return;
	extend(page, next->bytes, next->size);
	remove_pages(ranges, i + 1, 1);
}

/* Replaces the contents of page i with these encoded runs, and splits it if they do not fit. Lists grow at their end,
 * so the last page stays nearly full when it splits. */
static void fill(struct ranges *ranges, struct ranges_pool *pool, uint32_t i, const unsigned char *bytes, uint32_t size)
{
	union ranges_page *const page = ranges->slots[i].page;
	uint32_t kept = size;
	if (size > PAGE_ROOM) {
		const uint32_t least = i + 1 == ranges->page_count ? PAGE_ROOM - RUN_SIZE_MAX : size / 2;
		struct run run = {ranges->slots[i].offset};
		for (kept = 0; kept < least;)
			kept += read_run(bytes + kept, end_of(&run) + run.gap, &run);
		extend(insert_page(ranges, pool, i + 1, end_of(&run) + run.gap), bytes + kept, size - kept);
	}
	page->size = 0;
	extend(page, bytes, kept);
}

/* ---- Changing ---- */

/* A planned insertion of a range: `bytes` holds one or two runs, which replace the run before the range and, if the
 * range merges with it, the run after. */
struct edit {
	struct spot before; /* the run before the new range; its size is 0 if none exists */
	uint32_t next_size; /* the encoded size of the next run if it is merged, else 0 */
	uint32_t joined;    /* how many neighbouring runs merge with the new range */
	int growth;         /* the change in the list's encoded size */
	uint32_t size;
	unsigned char bytes[2 * RUN_SIZE_MAX];
};

/* A cursor at the run after `spot`. */
static struct ranges_cursor behind(const struct ranges *ranges, const struct spot *spot)
{
	const uint32_t position = spot->position + spot->size;
	const bool turns = position == ranges->slots[spot->page].page->size;
	return (struct ranges_cursor){ranges, spot->page + turns, turns ? 0 : position,
	                              end_of(&spot->run) + spot->run.gap};
}

static void plan(const struct ranges *ranges, struct ranges_range range, bool joins, struct edit *edit)
{
	struct run run = {range.offset, range.count, 1}, next;
	*edit = (struct edit){0};
	if (!starts_above(ranges, run.offset))
		edit->before = find(ranges, run.offset);
	if (run.offset < ranges->end) {
		const struct ranges_cursor at = edit->before.size > 0 ? behind(ranges, &edit->before)
		                                                      : ranges_seek(ranges, run.offset);
		const uint32_t size = read_run(ranges->slots[at.page].page->bytes + at.position, at.offset, &next);
		assert(end_of(&run) <= next.offset);
		run.gap = next.offset - end_of(&run);
		if (joins && run.gap == 0 && run.count + next.count <= UINT32_MAX) {
			run = (struct run){run.offset, run.count + next.count, next.gap};
			edit->next_size = size;
			edit->joined++;
		}
	}
	if (edit->before.size > 0) {
		struct run before = edit->before.run;
		assert(end_of(&before) <= run.offset);
		before.gap = run.offset - end_of(&before);
		if (joins && before.gap == 0 && before.count + run.count <= UINT32_MAX) {
			run = (struct run){before.offset, before.count + run.count, run.gap};
			edit->joined++;
		} else {
			edit->size = write_run(edit->bytes, &before);
		}
	}
	edit->size += write_run(edit->bytes + edit->size, &run);
	edit->growth = (int)edit->size - (int)(edit->before.size + edit->next_size) +
	               (ranges->count == 0 ? OFFSET_SIZE : 0);
}

static void perform(struct ranges *ranges, struct ranges_pool *pool, struct ranges_range range, const struct edit *edit)
{
	const uint32_t i = edit->before.page, from = edit->before.position;
	union ranges_page *const page = ranges->page_count > 0 ? ranges->slots[i].page
	                                                       : insert_page(ranges, pool, 0, 0);
	uint32_t to = from + edit->before.size + edit->next_size;
	const bool crosses = to > page->size; /* the range merges with the first run of the next page */
	if (crosses) {
		struct ranges_cursor cursor = behind(ranges, &edit->before);
		struct run next;
		step(&cursor, &next);
		if (cursor.position == 0)
			remove_pages(ranges, i + 1, 1);
		else
			cut_front(ranges, &cursor);
		to = page->size;
	}
	if (edit->before.size == 0)
		ranges->slots[0].offset = range.offset;
	unsigned char bytes[PAGE_ROOM + sizeof edit->bytes], *at = mempcpy(bytes, page->bytes, from);
	at = mempcpy(mempcpy(at, edit->bytes, edit->size), page->bytes + to, page->size - to);
	fill(ranges, pool, i, bytes, (uint32_t)(at - bytes));
	if (crosses)
		merge(ranges, i + 1);
	if (edit->growth < 0) {
		merge(ranges, i);
		merge(ranges, i > 0 ? i - 1 : 0);
	}
	ranges->count += 1 - edit->joined;
	ranges->size += (uint32_t)edit->growth;
	ranges->records += range.count;
	ranges->end = MAX(ranges->end, range.offset + range.count);
}

struct ranges_cost ranges_cost(const struct ranges *ranges, uint64_t offset)
{
	struct edit edit;
	plan(ranges, (struct ranges_range){offset, 1}, true, &edit);
	return (struct ranges_cost){edit.growth, edit.joined > 0};
}

void ranges_add(struct ranges *ranges, struct ranges_pool *pool, uint64_t offset)
{
	const struct ranges_range range = {offset, 1};
	struct edit edit;
	plan(ranges, range, true, &edit);
	perform(ranges, pool, range, &edit);
}

bool ranges_append(struct ranges *ranges, struct ranges_pool *pool, struct ranges_range range, bool joins, size_t room)
{
	struct edit edit;
	assert(range.offset >= ranges->end && range.count > 0);
	plan(ranges, range, joins, &edit);
	if ((size_t)edit.growth > room)
		return false;
	perform(ranges, pool, range, &edit);
	return true;
}

void ranges_drop_below(struct ranges *ranges, uint64_t offset)
{
	if (ranges->page_count == 0 || offset <= ranges->slots[0].offset)
		return;
	struct ranges_cursor cursor = {ranges, .offset = ranges->slots[0].offset};
	for (struct run run; cursor.page < ranges->page_count && cursor.offset < offset; ranges->count--) {
		step(&cursor, &run);
		ranges->records -= run.count;
	}
	for (uint32_t i = 0; i < cursor.page; i++)
		ranges->size -= ranges->slots[i].page->size;
	ranges->size -= cursor.position;
	if (cursor.page < ranges->page_count)
		cut_front(ranges, &cursor);
	else
		ranges->end = ranges->size = 0;
	if (cursor.page > 0)
		remove_pages(ranges, 0, cursor.page);
}

void ranges_finish(struct ranges *ranges)
{
	for (uint32_t i = 0; i < ranges->page_count; i++)
		free(ranges->slots[i].page);
	free(ranges->slots);
	*ranges = (struct ranges){0};
}

void ranges_pool_finish(struct ranges_pool *pool)
{
	for (; pool->count > 0; pool->count--) {
		union ranges_page *const page = pool->first;
		pool->first = page->next;
		free(page);
	}
}

/* ---- Encoding ---- */

unsigned char *ranges_encode(const struct ranges *ranges, unsigned char *at)
{
	const uint32_t size = htole32(ranges->size);
	at = mempcpy(at, &size, sizeof size);
	if (ranges->page_count == 0)
		return at;
	const uint64_t offset = htole64(ranges->slots[0].offset);
	at = mempcpy(at, &offset, sizeof offset);
	for (uint32_t i = 0; i < ranges->page_count; i++)
		at = mempcpy(at, ranges->slots[i].page->bytes, ranges->slots[i].page->size);
	return at;
}

/* As read_run, for untrusted bytes. Returns 0 unless they are a valid run, encoded exactly as write_run would. */
static uint32_t check_run(const unsigned char *bytes, size_t left, uint64_t offset, struct run *run)
{
	unsigned char padded[2 * RUN_SIZE_MAX] = {0}, again[RUN_SIZE_MAX];
	if (left >= sizeof padded)
		memcpy(padded, bytes, sizeof padded);
	else
		memcpy(padded, bytes, left);
	const uint32_t size = read_run(padded, offset, run);
	if (size > left || run->count == 0 || run->count > UINT32_MAX || run->count > UINT64_MAX - offset ||
	    run->gap > UINT64_MAX - end_of(run) || (size == left && run->gap != 1))
		return 0;
	return size == 1 || (write_run(again, run) == size && memcmp(again, padded, size) == 0) ? size : 0;
}

int ranges_decode(struct ranges *ranges, struct input *input, size_t room)
{
	struct ranges_pool pool = {0};
	union ranges_page *page = NULL;
	uint32_t size;
	uint64_t offset;
	if (!input_take(input, &size, sizeof size) || le32toh(size) > MIN(room, input->left))
		return -EBADMSG;
	if (size == 0)
		return 0;
	if (le32toh(size) <= OFFSET_SIZE || !input_take(input, &offset, sizeof offset))
		return -EBADMSG;
	ranges->size = OFFSET_SIZE;
	for (offset = le64toh(offset); ranges->size < le32toh(size); ranges->count++) {
		struct run run;
		const uint32_t taken = check_run(input->at, le32toh(size) - ranges->size, offset, &run);
		if (taken == 0)
			return -EBADMSG;
		if (page == NULL || page->size + taken > PAGE_ROOM) {
			if (ranges_reserve(ranges, 1) != 0 || ranges_pool_reserve(&pool, 1) != 0)
				return -ENOMEM;
			page = insert_page(ranges, &pool, ranges->page_count, offset);
		}
		extend(page, input->at, taken);
		input->at += taken;
		input->left -= taken;
		ranges->size += taken;
		ranges->records += run.count;
		ranges->end = end_of(&run);
		offset = ranges->end + run.gap;
	}
	return 0;
}
