#include "tests/sim/waits.h"

#include <assert.h>
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "tests/sim/sim.h"

#define FRAMES_MAX 40
#define RECOVERY_US (30 * (uint64_t)WORLD_SECOND) /* after an outage, while other faults go on */
#define NAMES_MAX 1024u /* of code addresses, in the cache */

/* The functions below which the event loop still waits for the disk. They must have external linkage. */
static const char *const callers[] = {
	"open_founded", /* the end of a start with --bootstrap */
	"validate_frames",
	"log_truncate_begin",
	"entries_load_machine", /* a follower cuts its log */
	"mend_allows_cut",
	"groups_rosters_cut",
	"groups_rosters_mended", /* the same two cases, for rosters */
	/* damage is repaired, or passed over */
	"entries_machine_at",
	"entries_replay",
	"guesses_load_terms",
	"log_set_state",
	"served_trim_only",
};
#define CALLER_COUNT (sizeof callers / sizeof callers[0])
static_assert(CALLER_COUNT <= WAITS_CALLERS_MAX, "each has a count");

const char *waits_caller(unsigned i)
{
	return i < CALLER_COUNT ? callers[i] : NULL;
}

/* ---- Who calls ---- */

/* The function with external linkage that a return address lies in, or "". */
static const char *name_of(void *address)
{
	static struct {
		void *address;
		const char *name;
	} cache[NAMES_MAX];
	const size_t i = (uintptr_t)address % NAMES_MAX;
	Dl_info info;
	if (cache[i].address != address) {
		const bool named = dladdr((char *)address - 1, &info) != 0 && info.dli_sname != NULL;
		cache[i].address = address;
		cache[i].name = named ? info.dli_sname : "";
	}
	return cache[i].name;
}

static void count_caller(struct node *node, const char *call)
{
	void *frames[FRAMES_MAX];
	char stack[256] = "";
	const int count = backtrace(frames, FRAMES_MAX);
	for (int i = 0; i < count; i++) {
		for (size_t k = 0; k < CALLER_COUNT; k++) {
			if (strcmp(name_of(frames[i]), callers[k]) == 0) {
				node->sim->counts.waits[k]++;
				return;
			}
		}
	}
	for (int i = 0; i < count && strcmp(name_of(frames[i]), "world_step") != 0; i++)
		if (name_of(frames[i])[0] != '\0')
			snprintf(stack + strlen(stack), sizeof stack - strlen(stack), " < %s", name_of(frames[i]));
	world_break(&node->sim->world, "%s waits for its disk on the event loop: %s%s", node->name, call, stack);
}

/* ---- The calls ---- */

enum call { READS, CHANGES, SYNCS };

static void wait_for(struct log_disk *disk, enum call kind, const char *call)
{
	struct node *node = node_of_disk(disk);
	struct waits *waits = &node->waits;
	const uint64_t now_us = node_now_us(node);
	const uint64_t us = kind == SYNCS && waits->crawl_until_us > now_us ? waits->sync_us : 0;
	if (waits->off_loop > 0 || node->dying) {
		waits->owed_us += us;
		return;
	}
	if (sim_checks(node->sim, SIM_CHECK_LOOP))
		count_caller(node, call);
	const bool hangs = waits->hung_until_us > now_us && (kind != READS || waits->cold);
	const uint64_t until_us = (hangs ? waits->hung_until_us : now_us) + us;
	if (until_us == now_us)
		return;
	world_trace(&node->sim->world, "%s's event loop waits for the disk", node->name);
	waits->blocked_until_us = until_us;
	node->paused_us += until_us - now_us;
}

/* The calls as they were: all nodes have the same. */
static struct log_disk inner;

static ssize_t on_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	const struct node *node = node_of_disk(disk);
	if (wait)
		wait_for(disk, READS, "read");
	else if (node->waits.cold && waits_hangs(node))
		return -EAGAIN;
	if (node->waits.outage_until_us > node->sim->world.now_us && !node->waits.checker_reads)
		memory_disk_fail_reads(node->memory, node->waits.outage_files);
	const ssize_t count = inner.read(disk, handle, data, size, position, wait);
	memory_disk_fail_reads(node->memory, NULL);
	if (count < 0 && count != -EAGAIN && node->waits.outage_until_us > node->sim->world.now_us)
		excuses_meets_outage(node);
	return count;
}

static void end_outage(struct node *node)
{
	if (node->waits.outage_until_us > node->sim->world.now_us)
		node->waits.outage_until_us = node->sim->world.now_us;
}

/* No outage is longer than a member's patience, and no time passes within a call. */
static void on_pause(struct log_disk *disk, unsigned ms)
{
	wait_for(disk, READS, "pause");
	end_outage(node_of_disk(disk));
}

static int on_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	wait_for(disk, CHANGES, "write");
	return inner.write(disk, handle, data, size, position);
}

static int on_sync(struct log_disk *disk, int handle)
{
	wait_for(disk, SYNCS, "sync");
	return inner.sync(disk, handle);
}

static int on_sync_folder(struct log_disk *disk, const char *path)
{
	wait_for(disk, SYNCS, "sync_folder");
	return inner.sync_folder(disk, path);
}

static int on_open(struct log_disk *disk, const char *path, int flags)
{
	wait_for(disk, (flags & O_CREAT) ? CHANGES : READS, "open");
	return inner.open(disk, path, flags);
}

static int on_resize(struct log_disk *disk, int handle, uint64_t size)
{
	wait_for(disk, CHANGES, "resize");
	return inner.resize(disk, handle, size);
}

static int on_rename(struct log_disk *disk, const char *from, const char *to)
{
	wait_for(disk, CHANGES, "rename");
	return inner.rename(disk, from, to);
}

static int on_remove(struct log_disk *disk, const char *path)
{
	wait_for(disk, CHANGES, "remove");
	return inner.remove(disk, path);
}

static int on_list(struct log_disk *disk, const char *path, int (*cb)(const char *name, void *arg), void *arg)
{
	wait_for(disk, READS, "list");
	return inner.list(disk, path, cb, arg);
}

void waits_watch(struct node *node)
{
	struct log_disk *disk = node->door.disk;
	inner = *disk;
	disk->open = on_open;
	disk->read = on_read;
	disk->write = on_write;
	disk->sync = on_sync;
	disk->resize = inner.resize != NULL ? on_resize : NULL;
	disk->rename = on_rename;
	disk->remove = on_remove;
	disk->sync_folder = on_sync_folder;
	disk->list = on_list;
	disk->pause = on_pause;
}

/* ---- The disk's state ---- */

void waits_hang(struct node *node, uint64_t us)
{
	struct world *world = &node->sim->world;
	sim_count(node->sim, FAULT_HANG);
	node->waits.hung_until_us = world->now_us + us;
	node->waits.cold = world_chance(world, 500);
	world_trace(world, "%s's disk hangs%s", node->name, node->waits.cold ? ", for reads too" : "");
}

void waits_crawl(struct node *node, uint64_t sync_us, uint64_t us)
{
	struct world *world = &node->sim->world;
	sim_count(node->sim, FAULT_CRAWL);
	node->waits.crawl_until_us = world->now_us + us;
	node->waits.sync_us = sync_us;
	world_trace(world, "%s's disk takes %u ms for a sync", node->name, (unsigned)(sync_us / WORLD_MS));
}

void waits_fail_reads(struct node *node, const char *files, uint64_t us)
{
	struct world *world = &node->sim->world;
	sim_count(node->sim, FAULT_OUTAGE);
	node->waits.outage_until_us = world->now_us + us;
	node->waits.outage_files = files;
	world_trace(world, "%s cannot read *%s* for %u ms", node->name, files, (unsigned)(us / WORLD_MS));
}

bool waits_outage(const struct node *node)
{
	return node->waits.outage_until_us != 0 && node->sim->world.now_us < node->waits.outage_until_us + RECOVERY_US;
}

void waits_end(struct node *node)
{
	end_outage(node);
	node->waits.hung_until_us = node->waits.crawl_until_us = 0;
}

bool waits_hangs(const struct node *node)
{
	return node->waits.hung_until_us > node->sim->world.now_us;
}

void waits_leave_loop(struct node *node)
{
	if (node->waits.off_loop++ == 0)
		node->waits.owed_us = 0;
}

uint64_t waits_enter_loop(struct node *node)
{
	node->waits.off_loop--;
	return node->waits.owed_us;
}
