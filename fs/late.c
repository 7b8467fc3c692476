#include "fs/late.h"

#include "fs/keys/keys.h"
#include "fs/parked.h"

#include <linux/fuse.h>

struct follower {
	struct parked parked;
	uint64_t number; /* of the newest change that it waits for */
	uint64_t deadline_ms;
	uid_t user;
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
	session_resume_soon(fs);
}

uint64_t late_newest(const struct fs *fs)
{
	return TAILQ_EMPTY(&fs->lates) ? 0 : fs->late_count;
}

bool late_goes_on(const struct fs *fs, uint64_t number)
{
	return !TAILQ_EMPTY(&fs->lates) && TAILQ_FIRST(&fs->lates)->number <= number;
}

/* Whether a change up to that number binds the user. log may be NULL for any. */
static bool binds(const struct fs *fs, uint64_t number, uid_t user, const uint32_t *log)
{
	for (const struct late *late = TAILQ_FIRST(&fs->lates); late != NULL && late->number <= number;
	     late = TAILQ_NEXT(late, link))
		if (late->user == LATE_ALL || (late->user == user && (log == NULL || late->log == *log)))
			return true;
	return false;
}

static enum parked_turn turn(const struct parked *parked, uint64_t now_ms)
{
	const struct follower *const follower = (const struct follower *)parked;
	const bool waits = parked->pending.req != NULL && now_ms < follower->deadline_ms &&
	                   binds(parked->pending.fs, follower->number, follower->user, NULL);
	return waits ? PARKED_WAITS : PARKED_GOES_ON;
}

static bool holds(struct fs *fs, fuse_req_t req, const uint32_t *log, uint64_t deadline_ms)
{
	const uid_t user = fuse_req_ctx(req)->uid;
	keys_begin_due(fs);
	if (!binds(fs, fs->late_count, user, log) || parked_was(fs) || fs->draining)
		return false;
	const bool fits = parked_has_room(fs) || ((const struct fuse_in_header *)fs->at_hand)->len <= LATE_SMALL_SIZE;
	struct follower *const follower = fits ? parked_create(fs, sizeof *follower) : NULL;
	if (follower == NULL)
		return false;
	follower->parked.turn = turn;
	follower->number = fs->late_count;
	follower->deadline_ms = deadline_ms;
	follower->user = user;
	parked_start(&follower->parked, fs, req);
	return true;
}

bool late_holds_change(struct fs *fs, fuse_req_t req)
{
	return holds(fs, req, NULL, UINT64_MAX);
}

/* Whether it shows a log's records or settings. keys/ has rule 1. */
static bool shows_log(enum node_kind kind)
{
	while (kind != NODE_NONE && kind != NODE_LOG && kind != NODE_KEYS)
		kind = node_type(kind)->folder;
	return kind == NODE_LOG;
}

bool late_holds_read(struct fs *fs, fuse_req_t req, uint64_t node)
{
	if (TAILQ_EMPTY(&fs->lates))
		return false;
	const uint32_t log = shows_log(node_kind(node)) ? node_log(&fs->keep, node) : UINT32_MAX;
	return holds(fs, req, &log, uv_now(fs->poll.loop) + LATE_READ_MS);
}
