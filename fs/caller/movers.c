#include "fs/caller/movers.h"

#include "base/buffer/buffer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static struct mover *insert(struct fs *fs, const struct mover_state *state)
{
	struct mover *const mover = calloc(1, sizeof *mover);
	if (mover == NULL)
		return NULL;
	mover->state = *state;
	LIST_INSERT_HEAD(&fs->movers, mover, link);
	return mover;
}

struct mover *movers_add(struct fs *fs, fuse_req_t req, enum mover_deed deed)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	size_t own = 1, total = 1;
	for (const struct mover *other = LIST_FIRST(&fs->movers); other != NULL; other = LIST_NEXT(other, link)) {
		own += other->state.uid == caller->uid;
		total++;
	}
	if (!quota_is_fair(own, total, MOVERS_MAX))
		return NULL;
	session_look(fs);
	return insert(fs,
	              &(struct mover_state){.deed = deed, .process = caller_process(caller->pid), .uid = caller->uid});
}

struct mover *movers_next(const struct fs *fs, fuse_req_t req, enum mover_deed deed, const struct mover *after)
{
	struct mover *mover = after != NULL ? LIST_NEXT(after, link) : LIST_FIRST(&fs->movers);
	const pid_t process = mover != NULL ? caller_process(fuse_req_ctx(req)->pid) : 0;
	while (mover != NULL && (mover->state.deed != deed || mover->state.process != process))
		mover = LIST_NEXT(mover, link);
	return mover;
}

void movers_remove(struct mover *mover)
{
	LIST_REMOVE(mover, link);
	free(mover);
}

bool movers_hold_back(const struct fs *fs, fuse_req_t req, enum mover_deed reading)
{
	const pid_t caller = fuse_req_ctx(req)->pid;
	return caller != 0 && caller_has_habit(caller, PROGRAM_RECREATES) &&
	       movers_next(fs, req, reading, NULL) == NULL;
}

void movers_note_read(struct fs *fs, fuse_req_t req, enum mover_deed reading)
{
	if (movers_hold_back(fs, req, reading))
		movers_add(fs, req, reading);
}

bool movers_is_due(const struct mover *mover, uint64_t now_ms)
{
	return now_ms >= mover->state.due_ms ||
	       (!mover->state.has_failed && mover->state.process != 0 && !caller_is_running(mover->state.process));
}

bool movers_look(struct fs *fs)
{
	for (struct mover *mover = LIST_FIRST(&fs->movers), *next; mover != NULL; mover = next) {
		next = LIST_NEXT(mover, link);
		const bool removes = mover->state.deed == MOVER_REMOVED_KEY || mover->state.deed == MOVER_REMOVED_DRAFT;
		if (!removes && !caller_is_running(mover->state.process))
			movers_remove(mover);
	}
	return !LIST_EMPTY(&fs->movers);
}

void movers_clear(struct fs *fs)
{
	for (struct mover *mover = LIST_FIRST(&fs->movers), *next; mover != NULL; mover = next) {
		next = LIST_NEXT(mover, link);
		movers_remove(mover);
	}
}

/* ---- From one process to the next ---- */

int movers_save(struct fs *fs)
{
	struct buffer all = {0};
	int rc = 0;
	for (const struct mover *mover = LIST_FIRST(&fs->movers); mover != NULL && rc == 0;
	     mover = LIST_NEXT(mover, link))
		rc = buffer_add(&all, &mover->state, sizeof mover->state);
	rc = rc != 0 ? rc : keep_put(&fs->keep, KEEP_MOVERS, all.data, all.size);
	buffer_finish(&all);
	return rc;
}

int movers_load(struct fs *fs)
{
	struct mover_state state;
	char *bytes;
	size_t size;
	int rc = keep_fetch(&fs->keep, KEEP_MOVERS, &bytes, &size);
	for (size_t at = 0; rc == 0 && at + sizeof state <= size; at += sizeof state) {
		memcpy(&state, bytes + at, sizeof state);
		rc = insert(fs, &state) == NULL ? -ENOMEM : 0;
	}
	free(bytes);
	return rc;
}
