#include "fs/jobs/job_source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OFFER_MS 10000u /* how long a slot stays reserved between a process's readlink and its open */
#define DIGITS 4
#define SLOT_COUNT POOL_CAPACITY(JOB_SLOTS_MAX)

struct job_slot {
	struct job *job;
	uint64_t reserved_until_ms;
};

static uint32_t slot_of(const struct fs *fs, uint64_t node)
{
	return (uint32_t)(node_log_number(&fs->keep, node) >> 32);
}

static int make_room(struct fs *fs, uint32_t slot)
{
	if (slot < fs->job_slot_count)
		return 0;
	struct job_slot *slots = reallocarray(fs->job_slots, slot + 1, sizeof *slots);
	if (slots == NULL)
		return -ENOMEM;
	memset(slots + fs->job_slot_count, 0, (slot + 1 - fs->job_slot_count) * sizeof *slots);
	fs->job_slots = slots;
	fs->job_slot_count = slot + 1;
	return 0;
}

/* Reserves the lowest free slot, so that few nodes are in use. At the limit, reuses the oldest reservation. */
static int reserve(struct fs *fs, uint32_t *slot)
{
	const uint64_t now_ms = uv_now(fs->poll.loop);
	uint64_t least_ms = UINT64_MAX;
	for (uint32_t i = 0; i < fs->job_slot_count && least_ms > now_ms; i++)
		if (fs->job_slots[i].job == NULL && fs->job_slots[i].reserved_until_ms < least_ms) {
			least_ms = fs->job_slots[i].reserved_until_ms;
			*slot = i;
		}
	if (least_ms > now_ms && fs->job_slot_count < SLOT_COUNT)
		*slot = fs->job_slot_count;
	else if (least_ms == UINT64_MAX)
		return -ENFILE;
	const int rc = make_room(fs, *slot);
	if (rc == 0)
		fs->job_slots[*slot].reserved_until_ms = now_ms + OFFER_MS;
	return rc;
}

static void print_name(enum node_kind link, uint32_t slot, char name[static JOB_NAME_SIZE])
{
	snprintf(name, JOB_NAME_SIZE, ".%s.%0*x", node_type(link)->name, DIGITS, slot % SLOT_COUNT);
}

void job_link_name(const struct job *job, char name[static JOB_NAME_SIZE])
{
	const uint64_t node = job->handle.kept->node;
	print_name(node_kind(node) == NODE_TAKE_JOB ? NODE_READER_TAKE : NODE_READER_PENDING,
	           slot_of(job->handle.fs, node), name);
}

int job_link(struct fs *fs, uint64_t link, bool offer, char name[static JOB_NAME_SIZE])
{
	uint32_t slot = 0;
	const int rc = offer ? reserve(fs, &slot) : 0;
	print_name(node_kind(link), slot, name);
	return rc;
}

int job_find(struct fs *fs, uint64_t folder, const char *name, uint64_t *node)
{
	char canonical[JOB_NAME_SIZE];
	const bool is_take = name[1] == 't';
	uint32_t slot = (uint32_t)strtoul(strrchr(name, '.') + 1, NULL, 16);
	print_name(is_take ? NODE_READER_TAKE : NODE_READER_PENDING, slot, canonical);
	if (strcmp(name, canonical) != 0)
		return -ENOENT;
	/* A program may have resolved the link once, and open that name for each record. */
	const int rc = slot < fs->job_slot_count && fs->job_slots[slot].job != NULL ? reserve(fs, &slot) : 0;
	if (rc != 0)
		return rc;
	return node_make(&fs->keep, node_log(&fs->keep, folder), is_take ? NODE_TAKE_JOB : NODE_PENDING_JOB,
	                 (uint64_t)slot << 32 | node_log_number(&fs->keep, folder), node);
}

struct job *job_link_user(const struct fs *fs, uint64_t node)
{
	const uint32_t slot = slot_of(fs, node);
	return slot < fs->job_slot_count ? fs->job_slots[slot].job : NULL;
}

int job_link_enter(struct job *job)
{
	struct fs *fs = job->handle.fs;
	const uint32_t slot = slot_of(fs, job->handle.kept->node);
	const int rc = make_room(fs, slot);
	if (rc != 0)
		return rc;
	fs->job_slots[slot] = (struct job_slot){.job = job};
	job->slot = (struct pools_charge){.kind = POOLS_JOBS, .uid = job->handle.opener.uid};
	pools_set(fs, &job->slot, 1);
	return 0;
}

void job_link_leave(struct job *job)
{
	struct fs *fs = job->handle.fs;
	pools_set(fs, &job->slot, 0);
	if (job_link_user(fs, job->handle.kept->node) == job)
		fs->job_slots[slot_of(fs, job->handle.kept->node)].job = NULL;
}

struct job *job_link_next(const struct fs *fs, uint32_t *slot)
{
	while (*slot < fs->job_slot_count)
		if (fs->job_slots[(*slot)++].job != NULL)
			return fs->job_slots[*slot - 1].job;
	return NULL;
}
