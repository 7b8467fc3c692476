/* Damage to the disk of a member that is down: flipped bits, garbage, zeros, and writes that the disk has lost or put
 * in the wrong place.
 *
 * The only damage that is left out is the one that guide/guarantees.md excludes: "damage to a member's last write that
 * looks exactly like a write that the power cut interrupted". `looks_torn` decides that from the bytes alone. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/repair/scrub_job.h"
#include "log/segment/near.h"
#include "tests/sim/sim.h"

#define FRAMES_MAX 1024U /* in a store of the simulator */

enum harm { FLIP, GARBAGE, ZEROS, LOST_WRITE, MISDIRECTED, HARMS };
static const char *const harm_names[HARMS] = {"a flipped bit", "garbage", "zeros", "a lost write",
                                              "a misdirected write"};

/* A member's last store, as the power cut has left it. */
struct store {
	struct node *node;
	char path[MEMORY_PATH_SIZE];
	const unsigned char *bytes;
	size_t size;
	struct store_mark head, mark; /* the mark in the head, and the latest one */
	size_t count;                 /* of the frames that the member knew to be durable */
	struct frame_header frames[FRAMES_MAX];
	size_t positions[FRAMES_MAX + 1];
	bool reused; /* it may have had frames before */
};

/* ---- Looking ---- */

static int keep_last(const char *name, void *arg)
{
	struct store *store = arg;
	char path[MEMORY_PATH_SIZE];
	(void)snprintf(path, sizeof path, "%s/log/%s", NODE_DATA, name);
	if (name[0] == '0' && strcmp(strrchr(name, '.'), ".store") == 0 && strcmp(path, store->path) > 0)
		memcpy(store->path, path, sizeof path);
	return 0;
}

static bool read_head(struct store *store, struct log_tail *base)
{
	struct log_disk *disk = memory_disk_door(store->node->memory);
	const int handle = disk->open(disk, store->path, O_RDONLY);
	if (handle < 0)
		return false;
	const bool whole = store_read_head(disk, handle, base) == 0 &&
	                   store_read_mark(disk, handle, &(struct log_cell){0}, &store->head) == 0 &&
	                   near_read(disk, handle, &store->head, &store->mark) == 0;
	disk->close(disk, handle);
	return whole;
}

static bool survey(struct store *store, struct node *node)
{
	struct log_disk *disk = memory_disk_door(node->memory);
	struct log_tail tail;
	*store = (struct store){.node = node, .positions = {STORE_FRAMES}, .reused = node->first_entry > 1};
	if (disk->list(disk, NODE_DATA "/log", keep_last, store) != 0 || !read_head(store, &tail))
		return false;
	store->bytes = memory_disk_bytes(node->memory, store->path, &store->size);
	while (store->count < FRAMES_MAX && tail.entry < node->durable) {
		struct frame_header *header = &store->frames[store->count];
		const size_t at = store->positions[store->count];
		if (at + FRAME_HEADER_SIZE > store->size || frame_decode_header(store->bytes + at, header) != 0 ||
		    !frame_follows(header, &tail))
			break;
		frame_advance(header, &tail);
		store->positions[++store->count] = at + header->shown.size;
	}
	return store->count > 0 && tail.entry == node->durable;
}

/* Whether the mark tells of a write after the frames that the member knew to be durable, and that write is not
 * whole. */
static bool has_torn_write(const struct store *store)
{
	struct frame_header header;
	for (size_t at = store->positions[store->count], i = store->node->durable; i < store->mark.intent.entry; i++) {
		if (at + FRAME_HEADER_SIZE > store->size || frame_decode_header(store->bytes + at, &header) != 0 ||
		    header.shown.entry != i + 1 || at + header.shown.size > store->size ||
		    frame_check_body(store->bytes + at, &header) != 0)
			return true;
		at += header.shown.size;
	}
	return false;
}

void strike_survey(struct node *node, bool *torn, bool *reused)
{
	static struct store store;
	*torn = survey(&store, node) && has_torn_write(&store);
	*reused = store.bytes != NULL && !store.mark.history.blank;
}

/* ---- Choosing ---- */

/* The frame that a strike begins in: the last one of its kind, or now and then an earlier one. */
static size_t choose_frame(const struct store *store, enum aim_target target)
{
	struct world *world = &store->node->sim->world;
	for (size_t i = store->count - 1; i > 0; i--) {
		const struct log_header *header = &store->frames[i].shown;
		const bool fits = target == AIM_LAST_WRITE ? true
		                  : target == AIM_TERM     ? header->term != store->frames[i - 1].shown.term
		                                           : header->type == LOG_CONFIGURATION;
		if (fits && world_chance(world, target == AIM_MEMBERS ? 500 : 800))
			return i;
	}
	return store->count - 1;
}

/* Fills `bytes` with what the harm leaves from `at` on. Returns false if there is nothing to take them from. */
static bool make_bytes(struct node *node, const char *path, enum harm harm, size_t at, size_t size,
                       unsigned char *bytes)
{
	struct world *world = &node->sim->world;
	const struct memory_disk *past = node->sim->aim.seen[node->index].past;
	size_t file_size, from = at;
	const unsigned char *source = memory_disk_bytes(node->memory, path, &file_size);
	if (harm == LOST_WRITE)
		source = past == NULL ? NULL : memory_disk_bytes(past, path, &file_size);
	if (harm == MISDIRECTED)
		from = world_between(world, 0, (file_size - 1) / MEMORY_PAGE_SIZE) * MEMORY_PAGE_SIZE;
	if (source == NULL || from + size > file_size)
		return false;
	memcpy(bytes, source + from, size);
	if (harm == ZEROS)
		memset(bytes, 0, size);
	for (size_t i = 0; harm == GARBAGE && i < size; i++)
		bytes[i] ^= (unsigned char)world_between(world, 1, 255);
	if (harm == FLIP) {
		const unsigned bit = 1U << world_between(world, 0, 7);
		bytes[world_between(world, 0, size - 1)] ^= bit;
	}
	return true;
}

/* Whether some sector's share of a frame past the mark is zeros; or the frame's beginning is gone where a near cell may
 * have been. */
static bool has_blank_share(const struct store *store, const unsigned char *bytes, bool cells)
{
	for (size_t i = 0; i < store->count; i++)
		for (size_t at = store->positions[i], to; at >= store->mark.position && at < store->positions[i + 1];
		     at = to) {
			to = MIN(store->positions[i + 1], (at / MEMORY_SECTOR_SIZE + 1) * MEMORY_SECTOR_SIZE);
			const bool in_cell = at % MEMORY_PAGE_SIZE >= MEMORY_PAGE_SIZE - LOG_CELL_SIZE;
			if (are_zeros(bytes + at, to - at) ||
			    (cells && in_cell && at == store->positions[i] && !frame_has_magic(bytes + at)))
				return true;
		}
	return false;
}

static bool differ(const struct store *store, const unsigned char *bytes, size_t from, size_t to)
{
	return from < to && memcmp(store->bytes + from, bytes + from, to - from) != 0;
}

/* Whether a power cut during the last write could have left the store with these bytes. */
static bool looks_torn(const struct store *store, enum harm harm, const unsigned char *bytes)
{
	const size_t mark = store->mark.position, end = store->positions[store->count];
	const size_t cell = near_position(store->head.position);
	const bool keeps_mark = !store->head.near || !differ(store, bytes, cell, cell + (size_t)LOG_CELL_SIZE);
	if (!differ(store, bytes, mark, end))
		return false;
	if (harm == FLIP)
		return has_blank_share(store, bytes, false) && !has_blank_share(store, store->bytes, false);
	if (!keeps_mark)
		return harm == LOST_WRITE || (harm == GARBAGE && !store->mark.history.blank) ||
		       (harm == MISDIRECTED && memcmp(bytes + cell, "CELL", 4) == 0 &&
		        (store->reused || has_blank_share(store, bytes, false)));
	if (differ(store, bytes, MAX(STORE_FRAMES, mark - mark % MEMORY_PAGE_SIZE), mark))
		return false;
	return harm != GARBAGE || store->reused || has_blank_share(store, bytes, true);
}

/* ---- Striking ---- */

static void note_damage(struct node *node)
{
	schedule_mark_damaged(node, node->durable);
	node->rotted = true;
}

static bool harm_store(const struct store *store, enum harm harm, size_t at, size_t size)
{
	struct node *node = store->node;
	unsigned char *bytes = memcpy(world_allocate(NULL, store->size), store->bytes, store->size);
	size = MIN(size, store->size - at);
	const bool harms = make_bytes(node, store->path, harm, at, size, bytes + at) &&
	                   differ(store, bytes, at, at + size) && !looks_torn(store, harm, bytes);
	if (harms) {
		world_trace(&node->sim->world, "%s: %s in %s, %zu bytes at %zu; the mark is at %zu, the end at %zu",
		            node->name, harm_names[harm], store->path, size, at, (size_t)store->mark.position,
		            store->positions[store->count]);
		node->sim->counts.events[SIM_PAST_MARK] += differ(store, bytes, store->mark.position,
		                                                  store->positions[store->count]);
		node->sim->counts.events[SIM_LOST_WRITE] += harm == LOST_WRITE;
		node->sim->counts.events[SIM_MISDIRECTED] += harm == MISDIRECTED;
		memory_disk_poke(node->memory, store->path, at, bytes + at, size);
	}
	free(bytes);
	return harms;
}

/* Flips a bit in the newer slot of the latest mark. */
static void flip_slot(const struct store *store)
{
	const size_t cell = store->mark.position > store->head.position ? near_position(store->head.position)
	                                                                : STORE_MARK;
	const bool second = take_u64(store->bytes + cell + 8) < take_u64(store->bytes + cell + LOG_CELL_SLOT_SIZE + 8);
	harm_store(store, FLIP, cell + (second ? LOG_CELL_SLOT_SIZE : 0), LOG_CELL_SLOT_SIZE);
}

/* Flips a bit in frame i, and maybe in the later ones of its type and in the last that the mark covers. */
static bool flip_frames(const struct store *store, size_t i)
{
	struct world *world = &store->node->sim->world;
	const bool many = store->positions[i] < store->mark.position && world_chance(world, 600);
	bool harmed = false;
	for (size_t k = i; k < (many ? store->count : i + 1); k++) {
		const size_t size = world_chance(world, 500) ? FRAME_HEADER_SIZE : store->frames[k].shown.size;
		const bool alike = store->frames[i].shown.type == LOG_CONFIGURATION &&
		                   store->frames[k].shown.type == LOG_CONFIGURATION;
		if (k == i || alike || (store->positions[k + 1] == store->mark.position && world_chance(world, 500)))
			harmed = harm_store(store, FLIP, store->positions[k], size) || harmed;
	}
	if (harmed && !many && world_chance(world, 300))
		flip_slot(store);
	return harmed;
}

static bool strike_frames(const struct store *store, enum aim_target target)
{
	struct world *world = &store->node->sim->world;
	const enum harm harm = world_chance(world, 200) ? FLIP : (enum harm)world_between(world, 0, HARMS - 1);
	const size_t i = choose_frame(store, target), begin = store->positions[i];
	if (harm == FLIP)
		return flip_frames(store, i);
	if (harm != GARBAGE)
		return harm_store(store, harm, begin - begin % MEMORY_PAGE_SIZE, MEMORY_PAGE_SIZE);
	const size_t at = world_chance(world, 600) ? begin : world_between(world, begin, store->positions[i + 1] - 1);
	const size_t most = at < store->mark.position && world_chance(world, 700) ? store->mark.position - at
	                                                                          : MEMORY_PAGE_SIZE;
	return harm_store(store, harm, at, world_chance(world, 500) ? most : world_between(world, 1, most));
}

/* Harms one page of a file without records. The member may refuse to start, which counts as a lost disk. */
static bool strike_metadata(const struct store *store)
{
	static const char *const paths[] = {NODE_DATA "/vote",   NODE_DATA "/vote",     NODE_DATA "/vote",
	                                    NODE_DATA "/stamps", NODE_DATA "/log/base", NODE_DATA "/log/checkpoint"};
	const size_t count = sizeof paths / sizeof paths[0];
	struct node *node = store->node;
	struct world *world = &node->sim->world;
	const size_t i = world_between(world, 0, count + 1);
	const char *path = i < count ? paths[i] : store->path;
	const enum harm harm = world_chance(world, 500) ? LOST_WRITE : (enum harm)world_between(world, FLIP, ZEROS);
	unsigned char bytes[MEMORY_PAGE_SIZE];
	size_t size;
	if (memory_disk_bytes(node->memory, path, &size) == NULL || size == 0)
		return false;
	const size_t at = i < count ? world_between(world, 0, (size - 1) / sizeof bytes) * sizeof bytes : 0;
	size = MIN(size - at, sizeof bytes);
	if (!make_bytes(node, path, harm, at, size, bytes))
		return false;
	world_trace(world, "%s: %s in %s at %zu", node->name, harm_names[harm], path, at);
	memory_disk_poke(node->memory, path, at, bytes, size);
	/* Only the scrub repairs a slot of the base, so an earlier flip may still be in the other one. */
	node->mixed = harm != FLIP ||
	              (strstr(path, "/base") != NULL && cell_scrub(memory_disk_door(node->memory), NULL, path) == 0);
	return true;
}

bool strike_disk(struct node *node, enum aim_target target)
{
	static struct store store;
	if (!survey(&store, node) ||
	    !(target == AIM_METADATA ? strike_metadata(&store) : strike_frames(&store, target)))
		return false;
	note_damage(node);
	node->lossy = true;
	return true;
}

bool strike_record(struct node *node, uint64_t *entry)
{
	static struct store store;
	for (size_t i = survey(&store, node) ? store.count : 0; i-- > 0;) {
		const struct frame_header *header = &store.frames[i];
		if (header->shown.entry > *entry || header->shown.type != LOG_RECORDS || header->data_size == 0 ||
		    store.positions[i] >= store.mark.position || (i + 1 == store.count && has_torn_write(&store)))
			continue;
		*entry = header->shown.entry;
		note_damage(node);
		return harm_store(&store, FLIP, store.positions[i] + frame_items(header) + ITEM_HEADER_SIZE, 1);
	}
	return false;
}
