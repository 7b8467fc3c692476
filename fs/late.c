#include "fs/late.h"

#include "fs/core/raw.h"

#include <stdlib.h>

struct follower {
	struct wait wait;
	uint64_t number; /* the request waits for the late changes up to this sequence number */
	uint64_t deadline_ms;
};

void late_begin(struct fs *fs, struct late *late, uid_t user, uint32_t log)
{
	*late = (struct late){.number = ++fs->late_count, .user = user, .log = log};
	TAILQ_INSERT_TAIL(&fs->lates, late, link);
}

void late_end(struct fs *fs, struct late *late)
{
	if (late->number == 0)
		return;
	TAILQ_REMOVE(&fs->lates, late, link);
	late->number = 0;
	for (struct wait *wait = TAILQ_FIRST(&fs->followers); wait != NULL; wait = TAILQ_NEXT(wait, in_queue))
		wait_set_deadline(wait, 0);
}

void late_await(struct wait *wait, struct fs *fs, const struct wait_type *type)
{
	wait_begin(wait, fs, type);
	wait_join(wait, &fs->followers);
}

uint64_t late_newest(const struct fs *fs)
{
	return TAILQ_EMPTY(&fs->lates) ? 0 : fs->late_count;
}

bool late_goes_on(const struct fs *fs, uint64_t number)
{
	return !TAILQ_EMPTY(&fs->lates) && TAILQ_FIRST(&fs->lates)->number <= number;
}

/* Whether a late change with a sequence number up to `number` blocks this user's requests. log NULL: on any log. */
static bool binds(const struct fs *fs, uint64_t number, uid_t user, const uint32_t *log)
{
	for (const struct late *late = TAILQ_FIRST(&fs->lates); late != NULL && late->number <= number;
	     late = TAILQ_NEXT(late, link))
		if (late->user == LATE_ALL || (late->user == user && (log == NULL || late->log == *log)))
			return true;
	return false;
}

static void follow_up(struct wait *wait)
{
	struct follower *const follower = CONTAINER_OF(wait, struct follower, wait);
	if (wait->req != NULL && uv_now(wait->fs->timers.loop) < follower->deadline_ms &&
	    binds(wait->fs, follower->number, fuse_req_ctx(wait->req)->uid, NULL)) {
		wait_set_deadline(wait, follower->deadline_ms);
		return;
	}
	wait_replay(wait, wait_take(wait), raw_serve);
	free(follower);
}

static const struct wait_type follower_wait = {.due = follow_up, .aborted = follow_up};

static bool holds(struct fs *fs, fuse_req_t req, const uint32_t *log, uint64_t deadline_ms)
{
	const uid_t user = fuse_req_ctx(req)->uid;
	if (!binds(fs, fs->late_count, user, log) || wait_was_parked(fs) || fs->draining)
		return false;
	const int rc = raw_size(fs) <= LATE_SMALL_SIZE ? 0 : pools_check(fs, POOLS_PARKED_BYTES, user, raw_size(fs));
	if (rc != 0)
		pools_explain(fs, access_caller(req), raw_node(req), rc);
	struct follower *const follower = rc == 0 ? malloc(sizeof *follower) : NULL;
	if (follower == NULL)
		return false;
	*follower = (struct follower){.number = fs->late_count, .deadline_ms = deadline_ms};
	late_await(&follower->wait, fs, &follower_wait);
	wait_set_deadline(&follower->wait, deadline_ms);
	wait_park(&follower->wait, req);
	return true;
}

bool late_holds_change(struct fs *fs, fuse_req_t req)
{
	return holds(fs, req, NULL, TIMER_NEVER);
}

/* Whether this kind of file shows a log's records or settings. Not keys/, whose reads wait by themselves. */
static bool shows_log(enum node_kind kind)
{
	while (kind != NODE_NONE && kind != NODE_LOG && kind != NODE_KEYS)
		kind = node_type(kind)->folder;
	return kind == NODE_LOG;
}

bool late_holds_read(struct fs *fs, fuse_req_t req, uint64_t node)
{
	const uint32_t log = shows_log(node_kind(node)) ? node_log(&fs->keep, node) : UINT32_MAX;
	return holds(fs, req, &log, uv_now(fs->poll.loop) + LATE_READ_MS);
}
