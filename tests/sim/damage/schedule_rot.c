/* Durable bytes that change. Rot in frames and packs costs a member records, which it has to get from the others. A
 * *flaw* is rot in anything else, which a data folder has twice or can make again: it must cost nothing, also in a
 * cluster of one. */
#include <endian.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "log/crc.h"
#include "log/segment/index.h"
#include "log/segment/store.h"
#include "tests/sim/look.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sim.h"

#define TAIL_SIZE 1500u /* bytes: some frames */

void schedule_scrubs_start(struct sim *sim)
{
	const uint64_t period_ms = world_between(&sim->world, 2000, 8000);
	if (!world_chance(&sim->world, 100) && !(sim->schedule.drawn & FAULT_BIT(FAULT_FLAW)))
		return;
	for (unsigned i = 0; i < sim->node_count; i++)
		sim->nodes[i].door.scrub_ms = period_ms;
}

/* ---- Records ---- */

/* Stores with durable frames, counted; the one that is wanted. */
struct stores {
	struct log_disk *disk;
	unsigned count, wanted;
	char path[MEMORY_PATH_SIZE];
	char first[MEMORY_PATH_SIZE]; /* of the indexes */
	struct store_mark mark;       /* of that one */
};

static int look_at_store(const char *name, void *arg)
{
	struct stores *stores = arg;
	struct log_cell cell;
	struct store_mark mark;
	char path[MEMORY_PATH_SIZE];
	size_t length = strlen(name);
	if (length < 6 || name[0] < '0' || name[0] > '9' || strcmp(name + length - 6, ".store") != 0)
		return 0;
	snprintf(path, sizeof path, "%s/log/%s", NODE_DATA, name);
	int handle = stores->disk->open(stores->disk, path, O_RDONLY);
	if (handle < 0)
		return 0;
	if (store_read_mark(stores->disk, handle, &cell, &mark) == 0 && mark.position > STORE_FRAMES &&
	    stores->count++ == stores->wanted) {
		snprintf(stores->path, sizeof stores->path, "%s", path);
		stores->mark = mark;
	}
	stores->disk->close(stores->disk, handle);
	return 0;
}

/* Changes some bytes of durable frames. */
static bool rot(struct node *node)
{
	struct world *world = &node->sim->world;
	struct stores stores = {.disk = memory_disk_door(node->memory), .wanted = UINT32_MAX};
	if (stores.disk->list(stores.disk, NODE_DATA "/log", look_at_store, &stores) != 0 || stores.count == 0)
		return false;
	stores.wanted = (unsigned)world_between(world, 0, stores.count - 1);
	stores.count = 0;
	stores.disk->list(stores.disk, NODE_DATA "/log", look_at_store, &stores);
	unsigned char bytes[64];
	size_t size = world_chance(world, 500) ? 1 : sizeof bytes, file_size;
	size = size < stores.mark.position - STORE_FRAMES ? size : 1;
	size_t low = STORE_FRAMES, high = stores.mark.position - size;
	/* What comes last may not be committed. */
	if (world_chance(world, 500) && high - low > TAIL_SIZE)
		low = high - TAIL_SIZE;
	size_t at = world_between(world, low, high);
	const unsigned char *old = memory_disk_bytes(node->memory, stores.path, &file_size);
	if (old == NULL || at + size > file_size)
		return false;
	for (size_t i = 0; i < size; i++)
		bytes[i] = old[at + i] ^ (unsigned char)world_between(world, 1, 255);
	world_trace(world, "%s: %zu bytes of %s change at %zu", node->name, size, stores.path, at);
	memory_disk_poke(node->memory, stores.path, at, bytes, size);
	node->rotted = true;
	schedule_mark_damaged(node, stores.mark.tail.entry);
	/* A start looks at what a running member may not look at for long. */
	if (world_chance(world, 300))
		node_die(node, NODE_KILLED);
	return true;
}

/* Changes a byte of a file. */
static bool rot_byte(struct node *node, const char *path, size_t size_most)
{
	struct world *world = &node->sim->world;
	size_t size;
	const unsigned char *old = memory_disk_bytes(node->memory, path, &size);
	if (old == NULL || size == 0)
		return false;
	size_t at = world_between(world, 0, (size < size_most ? size : size_most) - 1);
	unsigned char byte = old[at] ^ (unsigned char)world_between(world, 1, 255);
	world_trace(world, "%s: a byte of %s changes at %zu", node->name, path, at);
	memory_disk_poke(node->memory, path, at, &byte, 1);
	return true;
}

/* One of the packs, drawn while they are listed. */
struct packs {
	struct world *world;
	unsigned count;
	char path[MEMORY_PATH_SIZE];
};

static int look_at_pack(const char *name, void *arg)
{
	struct packs *packs = arg;
	const char *suffix = strrchr(name, '.');
	if (suffix != NULL && strcmp(suffix, ".pack") == 0 && world_between(packs->world, 0, packs->count++) == 0)
		snprintf(packs->path, sizeof packs->path, "%s/log/%s", NODE_DATA, name);
	return 0;
}

/* Changes a byte of a pack, or loses all of them. */
static bool rot_pack(struct node *node)
{
	struct sim *sim = node->sim;
	struct log_disk *disk = memory_disk_door(node->memory);
	struct packs packs = {.world = &sim->world};
	if (disk->list(disk, NODE_DATA "/log", look_at_pack, &packs) != 0 || packs.count == 0)
		return false;
	/* Only once: the loss of both its directories would not show before the next start. */
	size_t size;
	const unsigned char *bytes = memory_disk_bytes(node->memory, packs.path, &size);
	if (log_pack_check(bytes, size) != 0 || !rot_byte(node, packs.path, SIZE_MAX))
		return false;
	if (world_chance(&sim->world, 200))
		memory_disk_put(node->memory, packs.path, "?", 1);
	sim->counts.events[SIM_PACK_ROT]++;
	schedule_mark_damaged(node, 0);
	if (world_chance(&sim->world, 300))
		node_die(node, NODE_KILLED);
	return true;
}

static bool slot_ok(const unsigned char *slot)
{
	uint32_t checksum;
	memcpy(&checksum, slot + LOG_CELL_SLOT_SIZE - sizeof checksum, sizeof checksum);
	return le32toh(checksum) == crc32c(slot, LOG_CELL_SLOT_SIZE - sizeof checksum);
}

/* Hurts one of a cell's two slots. Both must be good, and durable, and hold the same: more no cell promises to bear. */
static bool rot_cell(struct node *node)
{
	static const char *const paths[] = {NODE_DATA "/vote", NODE_DATA "/identity", NODE_DATA "/log/base"};
	const char *path = paths[world_between(&node->sim->world, 0, 2)];
	size_t size;
	const unsigned char *slots = memory_disk_bytes(node->memory, path, &size);
	if (node_up(node) || node->id == 0 || slots == NULL || size < LOG_CELL_SIZE ||
	    memory_disk_sectors(node->memory) > 0)
		return false;
	const unsigned char *other = slots + LOG_CELL_SLOT_SIZE;
	if (!slot_ok(slots) || !slot_ok(other) || memcmp(slots + 16, other + 16, LOG_CELL_SLOT_SIZE - 20) != 0)
		return false;
	return rot_byte(node, path, LOG_CELL_SIZE);
}

void schedule_rot(struct sim *sim)
{
	struct world *world = &sim->world;
	bool rotten = false;
	for (unsigned i = 0; i < sim->node_count; i++)
		rotten = (world_chance(world, 500) && rot_cell(&sim->nodes[i])) || rotten;
	struct node *node = schedule_victim(sim);
	if (node != NULL)
		rotten = (sim->many && world_chance(world, 600) && rot_pack(node)) || rot(node) || rotten;
	if (rotten)
		sim_count(sim, FAULT_ROT);
}

/* ---- Flaws ---- */

/* One of the files of a folder, drawn while they are listed. */
struct files {
	struct world *world;
	const char *folder;
	unsigned count;
	char path[MEMORY_PATH_SIZE];
	char oldest[MEMORY_PATH_SIZE]; /* of the indexes */
};

static bool ends_with(const char *name, const char *ending)
{
	return strlen(name) >= strlen(ending) && strcmp(name + strlen(name) - strlen(ending), ending) == 0;
}

static int look_at_file(const char *name, void *arg)
{
	struct files *files = arg;
	char path[MEMORY_PATH_SIZE];
	if (ends_with(name, ".pack") || ends_with(name, ".new") || strncmp(name, "install", strlen("install")) == 0)
		return 0;
	snprintf(path, sizeof path, "%s/%s", files->folder, name);
	if (world_between(files->world, 0, files->count++) == 0)
		memcpy(files->path, path, sizeof path);
	if (ends_with(name, ".index") && (files->oldest[0] == '\0' || strcmp(path, files->oldest) < 0))
		memcpy(files->oldest, path, sizeof path);
	return 0;
}

static bool is_cell(const unsigned char *bytes, size_t size)
{
	return size >= LOG_CELL_SIZE &&
	       (memcmp(bytes, "CELL", 4) == 0 || memcmp(bytes + LOG_CELL_SLOT_SIZE, "CELL", 4) == 0);
}

bool schedule_has_copies(const struct node *node)
{
	char path[MEMORY_PATH_SIZE];
	struct log_tail base;
	log_base(look_log(node->cluster), &base);
	(void)snprintf(path, sizeof path, "%s/log/%020" PRIu64 ".state", NODE_DATA, base.entry);
	return look_sealed(node->cluster) && !excuses_cramped(node) &&
	       (base.entry == 0 || memory_disk_bytes(node->memory, path, &(size_t){0}) != NULL);
}

/* How many of the file's first bytes may rot. A cell bears the loss of one slot only while the other is not being
 * written. */
static size_t may_rot(const struct node *node, const char *path, bool *repaired)
{
	size_t size;
	const unsigned char *bytes = memory_disk_bytes(node->memory, path, &size);
	*repaired = true;
	if (ends_with(path, ".index") && !schedule_has_copies(node))
		return 0;
	if (bytes == NULL || ends_with(path, ".index") || ends_with(path, ".state"))
		return size;
	if (is_cell(bytes, size))
		return ends_with(path, "/identity") && slot_ok(bytes) && slot_ok(bytes + LOG_CELL_SLOT_SIZE) ? size : 0;
	/* Nothing depends on the bytes of the others. */
	*repaired = ends_with(path, ".store") && !ends_with(path, "/prepared.store");
	return *repaired ? STORE_MARK : size;
}

/* Of an index whose store is gone only the footer counts. */
static bool is_unused(const struct node *node, const char *path)
{
	char store[MEMORY_PATH_SIZE];
	struct index_footer footer = {0};
	size_t size;
	if (!ends_with(path, ".index"))
		return false;
	snprintf(store, sizeof store, "%.*s.store", (int)(strlen(path) - strlen(".index")), path);
	const bool unused = memory_disk_bytes(node->memory, store, &size) == NULL &&
	                    index_load_footer(&footer, memory_disk_door(node->memory), path) == 0;
	index_footer_finish(&footer);
	return unused;
}

bool schedule_flawed(const struct node *node)
{
	const struct node_flaw *flaw = &node->flaw;
	size_t size;
	const unsigned char *bytes = flaw->path[0] == '\0' ? NULL : memory_disk_bytes(node->memory, flaw->path, &size);
	return bytes != NULL && size == flaw->size && crc32c(bytes, flaw->checked) == flaw->checksum &&
	       !is_unused(node, flaw->path);
}

void schedule_flaw(struct sim *sim)
{
	struct world *world = &sim->world;
	struct node *node = &sim->nodes[world_between(world, 0, sim->node_count - 1)];
	struct log_disk *disk = memory_disk_door(node->memory);
	struct files files = {.world = world, .folder = world_chance(world, 100) ? NODE_DATA : NODE_DATA "/log"};
	bool repaired;
	if (!node_up(node) || !look_sealed(node->cluster) || schedule_damaged(node) || schedule_flawed(node) ||
	    disk->list(disk, files.folder, look_at_file, &files) != 0 || files.count == 0)
		return;
	const char *path = files.oldest[0] != '\0' && world_chance(world, 400) ? files.oldest : files.path;
	const size_t size = may_rot(node, path, &repaired);
	if (size == 0 || !rot_byte(node, path, size))
		return;
	sim_count(sim, FAULT_FLAW);
	if (repaired) {
		memcpy(node->flaw.path, path, sizeof node->flaw.path);
		node->flaw.checked = size;
		node->flaw.checksum = crc32c(memory_disk_bytes(node->memory, path, &node->flaw.size), size);
	}
	if (world_chance(world, 300))
		node_die(node, NODE_KILLED);
}
