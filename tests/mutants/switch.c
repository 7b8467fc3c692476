/* Switches a mutant on. The log has no hooks, so its mutants stand between it and the disk, by the linker's --wrap. */
#include <string.h>

#include "cluster/raft/shim.h"
#include "log/segment/expect.h"
#include "log/writing/job.h"
#include "tests/disk/memory.h"
#include "tests/mutants/mutants.h"

struct log_disk *__real_memory_disk_door(struct memory_disk *disk);
struct log_disk *__wrap_memory_disk_door(struct memory_disk *disk);
void __real_log_job_run(struct log_job *job);
void __wrap_log_job_run(struct log_job *job);
int __real_expect_header(const unsigned char *bytes, uint64_t entry, uint64_t term, struct frame_header *header);
int __wrap_expect_header(const unsigned char *bytes, uint64_t entry, uint64_t term, struct frame_header *header);

static struct mutant current;
static struct log_disk sound; /* the calls of a disk in memory */
static bool cutting;

const struct mutant *mutant_find(const char *name)
{
	for (size_t i = 0; i < mutant_count; i++)
		if (strcmp(mutants[i].name, name) == 0)
			return &mutants[i];
	return NULL;
}

void mutant_switch(const struct mutant *mutant)
{
	current = mutant != NULL ? *mutant : (struct mutant){0};
	shims_off = current.shims_off;
	cluster_mutant = current.mutation;
}

static int rename_or_lose(struct log_disk *disk, const char *from, const char *to)
{
	return strstr(to, current.lost_ending) != NULL ? sound.remove(disk, from) : sound.rename(disk, from, to);
}

static int sync_unless_cutting(struct log_disk *disk, int handle)
{
	return cutting ? 0 : sound.sync(disk, handle);
}

static int sync_folder_unless_cutting(struct log_disk *disk, const char *path)
{
	return cutting ? 0 : sound.sync_folder(disk, path);
}

struct log_disk *__wrap_memory_disk_door(struct memory_disk *disk)
{
	struct log_disk *door = __real_memory_disk_door(disk);
	if (sound.sync == NULL)
		sound = *door;
	if (current.ignored_sync != NULL)
		memory_disk_ignore_sync(disk, current.ignored_sync);
	if (current.lost_ending != NULL)
		door->rename = rename_or_lose;
	if (current.no_resize)
		door->resize = NULL;
	if (current.cut == CUT_NOT_SYNCED) {
		door->sync = sync_unless_cutting;
		door->sync_folder = sync_folder_unless_cutting;
	}
	return door;
}

void __wrap_log_job_run(struct log_job *job)
{
	cutting = job->kind == JOB_TRUNCATE;
	if (!cutting || current.cut != CUT_NOT_DONE)
		__real_log_job_run(job);
	cutting = false;
}

int __wrap_expect_header(const unsigned char *bytes, uint64_t entry, uint64_t term, struct frame_header *header)
{
	if (current.any_term && frame_decode_header(bytes, header) == 0)
		term = header->shown.term;
	return __real_expect_header(bytes, entry, term, header);
}
