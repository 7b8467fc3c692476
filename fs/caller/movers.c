#include "fs/caller/movers.h"

#include "base/buffer/buffer.h"
#include "fs/core/raw.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void check(struct timer *timer)
{
	struct mover *const mover = CONTAINER_OF(timer, struct mover, timer);
	timer_tick(&mover->fs->timers, timer, check);
	if (mover->on_due == NULL && !caller_is_running(mover->state.process))
		movers_remove(mover);
	else if (mover->on_due != NULL && mover->change == NULL && movers_is_due(mover, uv_now(mover->fs->timers.loop)))
		mover->on_due(mover->fs, mover);
}

static struct mover *insert(struct fs *fs, const struct mover_state *state, movers_cb on_due)
{
	struct mover *const mover = calloc(1, sizeof *mover);
	if (mover == NULL)
		return NULL;
	*mover = (struct mover){.state = *state, .fs = fs, .on_due = on_due};
	mover->charge = (struct pools_charge){.kind = POOLS_MOVERS, .uid = state->uid};
	pools_set(fs, &mover->charge, 1);
	timer_tick(&fs->timers, &mover->timer, check);
	LIST_INSERT_HEAD(&fs->movers, mover, link);
	return mover;
}

struct mover *movers_add(struct fs *fs, fuse_req_t req, enum mover_deed deed, movers_cb on_due)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	const int rc = pools_check(fs, POOLS_MOVERS, caller->uid, 1);
	if (rc != 0) {
		pools_explain(fs, access_caller(req), raw_node(req), rc);
		return NULL;
	}
	const struct mover_state state = {.deed = deed, .process = caller_process(caller->pid), .uid = caller->uid};
	return insert(fs, &state, on_due);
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
	timer_stop(&mover->fs->timers, &mover->timer);
	LIST_REMOVE(mover, link);
	pools_set(mover->fs, &mover->charge, 0);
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
		movers_add(fs, req, reading, NULL);
}

bool movers_is_due(const struct mover *mover, uint64_t now_ms)
{
	return now_ms >= mover->state.due_ms ||
	       (!mover->state.has_failed && mover->state.process != 0 && !caller_is_running(mover->state.process));
}

void movers_clear(struct fs *fs)
{
	for (struct mover *mover = LIST_FIRST(&fs->movers), *next; mover != NULL; mover = next) {
		next = LIST_NEXT(mover, link);
		movers_remove(mover);
	}
}

/* ---- Hand-over to the next process ---- */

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

int movers_load(struct fs *fs, movers_cb on_key, movers_cb on_draft)
{
	const movers_cb on_due[] = {[MOVER_REMOVED_KEY] = on_key, [MOVER_REMOVED_DRAFT] = on_draft};
	struct mover_state state;
	char *bytes;
	size_t size;
	int rc = keep_fetch(&fs->keep, KEEP_MOVERS, &bytes, &size);
	for (size_t at = 0; rc == 0 && at + sizeof state <= size; at += sizeof state) {
		memcpy(&state, bytes + at, sizeof state);
		rc = insert(fs, &state, state.deed <= MOVER_REMOVED_DRAFT ? on_due[state.deed] : NULL) == NULL ? -ENOMEM
		                                                                                               : 0;
	}
	free(bytes);
	return rc;
}
