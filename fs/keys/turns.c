/* turns: lets the opens of one key retry one at a time.
 *
 * An open that gets ESTALE (visits.h) looks its name up again, and gets a node of its own. The kernel has one entry for
 * the name, so each such lookup undoes those of all other threads that are retrying, and they begin again. N retries at
 * once would take N * N requests. So a thread gets its ESTALE only when the previous one has reached its open. */
#include "fs/keys/private.h"

#include <stdlib.h>

#define TURN_MS 100U      /* until the next thread goes on, if no open follows the ESTALE */
#define PATIENCE_MS 5000U /* the longest wait for a turn */

struct turn {
	struct wait wait; /* without a request once the turn has begun */
	uint64_t hash;    /* of the key */
	pid_t thread;
	bool has_begun;
};

static struct turn *first_of(const struct fs *fs, uint64_t hash)
{
	for (struct wait *wait = TAILQ_FIRST(&fs->keys->turns); wait != NULL; wait = TAILQ_NEXT(wait, in_queue))
		if (CONTAINER_OF(wait, struct turn, wait)->hash == hash)
			return CONTAINER_OF(wait, struct turn, wait);
	return NULL;
}

static void send_back(struct wait *wait)
{
	fuse_req_t req = wait_take(wait);
	if (req != NULL)
		visits_retry(wait->fs, req); /* again, so that the retry's time counts from now */
	reply_error(req, -ESTALE);
}

static void begin_first(struct fs *fs, uint64_t hash)
{
	struct turn *const turn = first_of(fs, hash);
	if (turn == NULL || turn->has_begun)
		return;
	turn->has_begun = true;
	wait_set_deadline(&turn->wait, fs->leaving || fs->draining ? 0 : uv_now(fs->timers.loop) + TURN_MS);
	send_back(&turn->wait);
}

static void end(struct wait *wait)
{
	struct turn *const turn = CONTAINER_OF(wait, struct turn, wait);
	struct fs *const fs = wait->fs;
	const uint64_t hash = turn->hash;
	send_back(wait);
	wait_end(wait);
	free(turn);
	begin_first(fs, hash);
}

static const struct wait_type turn_wait = {.ending = WAIT_HURRIES, .due = end, .aborted = end};

void turns_refuse(struct fs *fs, fuse_req_t req, const struct key_node *node)
{
	const uint64_t hash = node->hash;
	struct turn *const turn = malloc(sizeof *turn);
	if (turn == NULL) {
		reply_error(req, -ESTALE);
		return;
	}
	*turn = (struct turn){.hash = hash, .thread = keys_pid(req)};
	wait_begin(&turn->wait, fs, &turn_wait);
	wait_set_deadline(&turn->wait, turn->wait.since_ms + PATIENCE_MS);
	wait_join(&turn->wait, &fs->keys->turns);
	wait_attach(&turn->wait, req);
	begin_first(fs, hash);
}

void turns_note_open(struct fs *fs, fuse_req_t req, const struct key_node *node)
{
	struct turn *const turn = first_of(fs, node->hash);
	if (turn != NULL && turn->has_begun && turn->thread == keys_pid(req))
		end(&turn->wait);
}
