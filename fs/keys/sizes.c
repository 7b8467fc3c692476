/* sizes: makes sure that the kernel has the size of the value that a reader opens, since sendfile(2) goes by that.
 *
 * The toucher (fs/inotify/) comes just after a key has changed, while its nodes still show the old size. The kernel
 * may keep an old size in three ways:
 *
 * 1. It applies a setattr's answer whenever the toucher runs again, even over a later answer.
 * 2. It drops the reader's attributes if the toucher's arrived while the reader waited for the leader.
 * 3. The key changes between the attributes and the open, whose answer has no size.
 *
 * So a lookup of another size avoids the node of the toucher's task. In case 3, and through a bind mount, the open
 * waits until the toucher has fetched the open file's size. A mount without a toucher has only case 3, and no cure. */
#include "fs/keys/private.h"

#include <stdlib.h>

/* After this the open goes on without the toucher. read(2) needs no size and is exact; sendfile(2) may end early. */
#define PATIENCE_MS 3000U

struct sizing {
	struct wait wait;
	struct key_file *file;
	bool has_begun; /* it is the toucher's current task */
};

/* ---- Lookups ---- */

void keys_note_touch(struct fs *fs, uint64_t id, uint64_t size)
{
	fs->keys->touched_node = id;
	fs->keys->touched_size = size;
}

bool sizes_allow(const struct fs *fs, const struct key_node *node, uint64_t size)
{
	return node->state.id != fs->keys->touched_node || size == fs->keys->touched_size;
}

/* ---- Opens ---- */

void sizes_note(struct key_node *node, uint64_t size)
{
	node->is_resized = node->is_resized || size != node->state.stamp.size;
}

static void end(struct wait *wait)
{
	struct sizing *const sizing = CONTAINER_OF(wait, struct sizing, wait);
	struct key_file *const file = sizing->file;
	struct fs *const fs = wait->fs;
	fuse_req_t req = wait_end(wait);
	free(sizing);
	if (req == NULL) {
		handle_destroy(&file->handle);
		return;
	}
	file->node->is_resized = false;
	file->node->sized_end = file->stamp.version + 1;
	open_reply(fs, req, file, false);
}

/* Not if the node has other values open: no size would suit them all. */
static bool needs_size(const struct key_file *file)
{
	const struct key_node *const node = file->node;
	if (!node->is_resized && (!node->visits.bound || node->sized_end == file->stamp.version + 1))
		return false;
	for (const struct key_file *other = LIST_FIRST(&node->files); other != NULL; other = LIST_NEXT(other, link))
		if (key_file_writes(other) || other->stamp.version != file->stamp.version)
			return false;
	return true;
}

void sizes_open(struct fs *fs, fuse_req_t req, struct key_file *file)
{
	static const struct wait_type type = {.ending = WAIT_HURRIES, .due = end, .aborted = end};
	struct sizing *const sizing = needs_size(file) && fs->inotify != NULL && fs->hurry_toucher(fs)
	                                      ? calloc(1, sizeof *sizing)
	                                      : NULL;
	if (sizing == NULL) {
		open_reply(fs, req, file, false);
		return;
	}
	sizing->file = file;
	wait_begin(&sizing->wait, fs, &type);
	wait_set_deadline(&sizing->wait, sizing->wait.since_ms + PATIENCE_MS);
	wait_join(&sizing->wait, &fs->keys->sizings);
	wait_attach(&sizing->wait, req);
}

static struct sizing *first_of(const struct fs *fs)
{
	struct wait *const wait = TAILQ_FIRST(&fs->keys->sizings);
	return wait != NULL ? CONTAINER_OF(wait, struct sizing, wait) : NULL;
}

uint64_t keys_begin_stat(struct fs *fs)
{
	struct sizing *const sizing = first_of(fs);
	if (sizing == NULL)
		return 0;
	sizing->has_begun = true;
	return sizing->file->node->state.id;
}

void keys_end_task(struct fs *fs)
{
	struct sizing *const sizing = first_of(fs);
	fs->keys->touched_node = 0;
	if (sizing != NULL && sizing->has_begun)
		end(&sizing->wait);
}
