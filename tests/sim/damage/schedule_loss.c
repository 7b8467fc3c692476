/* Pages that cannot be read, and files that go missing or are cut short. Both may take entries that the member has
 * acknowledged without leaving a trace of them: then it must start on probation. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/segment/near.h"
#include "tests/sim/look.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sim.h"

#define NEAR_LOOKS 100U /* for a member that is in a run of small rounds, */
#define NEAR_LOOK_MS 20U /* so far apart */

/* One of the files of a folder, drawn while they are listed; and its last store. */
struct files {
	struct world *world;
	const char *folder;
	unsigned count, stores;
	bool installs;
	char path[MEMORY_PATH_SIZE], last[MEMORY_PATH_SIZE];
};

static bool is_store(const char *path)
{
	return strstr(path, "/0") != NULL && strcmp(strrchr(path, '.'), ".store") == 0;
}

static int look_at_file(const char *name, void *arg)
{
	struct files *files = arg;
	char path[MEMORY_PATH_SIZE];
	(void)snprintf(path, sizeof path, "%s/%s", files->folder, name);
	files->installs = files->installs || strstr(name, "install") != NULL;
	if (world_between(files->world, 0, files->count++) == 0)
		memcpy(files->path, path, sizeof path);
	files->stores += is_store(path);
	if (is_store(path) && strcmp(path, files->last) > 0)
		memcpy(files->last, path, sizeof path);
	return 0;
}

/* False during an install, which needs all its files. */
static bool list(const struct node *node, const char *folder, struct files *files)
{
	struct log_disk *disk = memory_disk_door(node->memory);
	*files = (struct files){.world = &node->sim->world, .folder = folder};
	return disk->list(disk, folder, look_at_file, files) == 0 && files->count > 0 && !files->installs;
}

/* Where the last bytes of a file are that are not zeros: in a store that was never used before, its last frame. */
static size_t last_written(const struct node *node, const char *path)
{
	size_t size;
	const unsigned char *bytes = memory_disk_bytes(node->memory, path, &size);
	while (size > 0 && bytes[size - 1] == 0)
		size--;
	return size > 0 ? size - 1 : 0;
}

static struct node *victim(struct sim *sim, bool *has_copies)
{
	struct node *node = schedule_victim(sim);
	if (node == NULL || !node_up(node) || node->troubled)
		return NULL;
	*has_copies = schedule_has_copies(node);
	return node;
}

static void note_loss(struct node *node, enum fault fault)
{
	sim_count(node->sim, fault);
	node->overwritten = node_up(node) || !node->log_noted ? 0 : node->durable;
	schedule_mark_damaged(node, node_up(node) ? log_durable(look_log(node->cluster)) : node->durable);
	node->rotted = node->lossy = true;
}

/* Whether the store has frames that only its near mark covers. */
static bool read_marks(const struct node *node, const char *path, struct store_mark *head, struct store_mark *latest)
{
	struct log_disk *disk = memory_disk_door(node->memory);
	const int handle = disk->open(disk, path, O_RDONLY);
	if (handle < 0)
		return false;
	const bool ahead = store_read_mark(disk, handle, &(struct log_cell){0}, head) == 0 &&
	                   near_read(disk, handle, head, latest) == 0 && latest->position > head->position;
	disk->close(disk, handle);
	return ahead;
}

/* Zeroes the store from within those frames on: up to the near mark, which then tells what is lost, or through it. */
static void wipe_near(struct node *node, const char *path)
{
	static const unsigned char zeros[2 * MEMORY_PAGE_SIZE];
	struct world *world = &node->sim->world;
	struct store_mark head, latest;
	if (!read_marks(node, path, &head, &latest))
		return;
	const bool through = world_chance(world, 500);
	const size_t from = world_between(world, head.position, latest.position - 1);
	const size_t to = through ? near_position(head.position) + (size_t)LOG_CELL_SIZE : latest.position;
	world_trace(world, "%s: %s is zeroed from %zu to %zu", node->name, path, from, to);
	memory_disk_poke(node->memory, path, from, zeros, to - from);
	node->sim->counts.events[through ? SIM_NEAR_LOST : SIM_NEAR_ROT]++;
	if (through) {
		note_loss(node, FAULT_MISSING);
		return;
	}
	schedule_mark_damaged(node, node->durable);
	node->rotted = true;
}

static void fire_near(void *arg, uint64_t looks)
{
	struct sim *sim = arg;
	struct store_mark head, latest;
	struct files files;
	bool has_copies;
	if (sim->schedule.calm || looks == NEAR_LOOKS)
		return;
	struct node *node = victim(sim, &has_copies);
	if (node == NULL || !list(node, NODE_DATA "/log", &files) || !read_marks(node, files.last, &head, &latest)) {
		world_after(&sim->world, NEAR_LOOK_MS * WORLD_MS, fire_near, sim, looks + 1);
		return;
	}
	node_die(node, NODE_POWER);
	if (list(node, NODE_DATA "/log", &files))
		wipe_near(node, files.last);
}

void schedule_unreadable(struct sim *sim)
{
	struct world *world = &sim->world;
	struct files files, cells;
	bool has_copies;
	size_t size;
	struct node *node = victim(sim, &has_copies);
	if (node == NULL)
		return;
	if (world_chance(world, 600))
		node_die(node, NODE_POWER);
	if (!list(node, NODE_DATA "/log", &files) || !list(node, NODE_DATA, &cells))
		return;
	const bool at_end = world_chance(world, 300);
	const char *path = at_end ? files.last : world_chance(world, 250) ? cells.path : files.path;
	if ((!has_copies && !is_store(path)) || memory_disk_bytes(node->memory, path, &size) == NULL || size == 0)
		return;
	const size_t position = at_end ? last_written(node, path) : world_between(world, 0, size - 1);
	if (!memory_disk_spoil(node->memory, path, position))
		return;
	world_trace(world, "%s: the page of %s at %zu cannot be read", node->name, path, position);
	note_loss(node, FAULT_UNREADABLE);
}

static void cut_short(struct node *node, const char *path)
{
	struct world *world = &node->sim->world;
	const size_t last = last_written(node, path);
	const size_t size = last <= STORE_FRAMES ? STORE_FRAMES : world_between(world, STORE_FRAMES, last);
	void *bytes = memcpy(world_allocate(NULL, size), memory_disk_bytes(node->memory, path, &(size_t){0}), size);
	world_trace(world, "%s: %s is cut to %zu bytes", node->name, path, size);
	memory_disk_put(node->memory, path, bytes, size);
	free(bytes);
}

static void lose(struct node *node, const char *path)
{
	struct log_disk *disk = memory_disk_door(node->memory);
	world_trace(&node->sim->world, "%s: %s goes missing", node->name, path);
	disk->remove(disk, path);
	memory_disk_settle(node->memory);
}

void schedule_missing(struct sim *sim)
{
	struct world *world = &sim->world;
	struct files files;
	bool has_copies;
	if (world_chance(world, 400)) {
		fire_near(sim, 0);
		return;
	}
	struct node *node = victim(sim, &has_copies);
	if (node == NULL)
		return;
	node_die(node, NODE_POWER);
	if (!list(node, NODE_DATA "/log", &files) || files.stores == 0)
		return;
	const bool spare = has_copies && !is_store(files.path) && strstr(files.path, "/base") == NULL;
	if (spare && world_chance(world, 400)) {
		lose(node, files.path);
	} else if (files.stores == 1 || world_chance(world, 300)) {
		cut_short(node, files.last);
	} else {
		do
			lose(node, files.last);
		while (world_chance(world, 300) && list(node, NODE_DATA "/log", &files) && files.stores > 1);
	}
	if (world_chance(world, 500))
		lose(node, NODE_DATA "/log/checkpoint");
	note_loss(node, FAULT_MISSING);
}

/* Only the file `base` tells whether an install that was cut short has taken effect, and where a log without stores
 * begins. guide/guarantees.md: a damaged member "repairs itself, waits for the others, or refuses to start". */
static bool needs_base(const struct node *node, const struct clog_error *err)
{
	struct files files;
	return node->lossy && err->code == LOG_CELL_UNREADABLE && strstr(err->text, "/base") != NULL &&
	       (!list(node, NODE_DATA "/log", &files) || files.stores == 0);
}

bool schedule_may_refuse(const struct node *node, const struct clog_error *err)
{
	/* By what is left it is the only voter; a trim had begun to delete what is left; a torn round looks like
	 * damage; all entries that name the members are lost, and so is the checkpoint. */
	static const char *const reasons[] = {"restore the last segment file", "all segment files are missing",
	                                      "later entries are also damaged",
	                                      "the list of cluster members is missing"};
	for (size_t i = 0; node->lossy && i < sizeof reasons / sizeof reasons[0]; i++)
		if (strstr(err->text, reasons[i]) != NULL)
			return true;
	return needs_base(node, err);
}
