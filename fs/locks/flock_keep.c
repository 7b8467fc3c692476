/* flock_keep: saves locks for the next clogd process, and loads them.
 *
 * Each lock is a keep_file marked KEEP_LOCK, and its key fills further ones. They are updated whenever the lock
 * changes, so it survives a crash. A waiting request does not: the next process gets its request again, from this one
 * or the kernel. */
#include "fs/locks/private.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/param.h>

#define PIECE_SIZE sizeof(((struct keep_file *)NULL)->lock_key)

static_assert(KEEP_LOCK_PIECES * PIECE_SIZE >= SERVICE_LOCK_KEY_MAX && SERVICE_LOCK_KEY_MAX <= UINT8_MAX,
              "every key fits");

static size_t piece_count(size_t key_size)
{
	return (key_size + PIECE_SIZE - 1) / PIECE_SIZE;
}

static void give_pieces(struct keep *keep, const struct keep_lock *lock, size_t count)
{
	for (size_t i = 0; i < count; i++)
		keep_give(keep, lock->pieces[i]);
}

int flock_keep_add(struct lock *lock)
{
	struct keep *const keep = &lock->fs->keep;
	const struct lock_name *const name = lock->name;
	struct keep_lock head = {.log = name->log,
	                         .pid = lock->claim.holder.pid,
	                         .key_size = (uint8_t)name->key_size,
	                         .mode = (uint8_t)lock->claim.mode,
	                         .unlisted = name->node != 0};
	uint32_t number;
	size_t count = 0;
	for (; count < piece_count(name->key_size) && keep_take(keep, &head.pieces[count]) == 0; count++) {
		struct keep_file *const piece = &keep->files[head.pieces[count]];
		const size_t at = count * PIECE_SIZE;
		piece->dirty = KEEP_LOCK_KEY;
		memcpy(piece->lock_key, name->key + at, MIN(PIECE_SIZE, name->key_size - at));
	}
	if (count < piece_count(name->key_size) || keep_take(keep, &number) != 0) {
		give_pieces(keep, &head, count);
		return -ENFILE;
	}
	lock->kept = &keep->files[number];
	*lock->kept = (struct keep_file){
		.node = name->node, .opener = access_pack(lock->user), .value = lock->owner, .lock = head};
	atomic_signal_fence(memory_order_seq_cst); /* the process may die between any two stores */
	lock->kept->dirty = KEEP_LOCK;
	return 0;
}

void flock_keep_update(const struct lock *lock)
{
	struct keep_lock *const kept = &lock->kept->lock;
	kept->token = lock->claim.token;
	kept->since_ns = lock->claim.since_ns;
	kept->local = lock->reach == LOCK_LOCAL;
	kept->broken = lock->broken;
	atomic_signal_fence(memory_order_seq_cst);
	kept->grant = lock->claim.grant;
	if (lock->call != NULL || lock->released)
		kept->state = KEEP_LOCK_OVER;
	else
		kept->state = lock->state == LOCK_HELD ? KEEP_LOCK_HELD : KEEP_LOCK_LOST;
}

void flock_keep_remove(const struct lock *lock)
{
	struct keep *const keep = &lock->fs->keep;
	if (lock->kept == NULL)
		return;
	const struct keep_lock head = lock->kept->lock;
	lock->kept->dirty = 0;
	atomic_signal_fence(memory_order_seq_cst);
	keep_give(keep, (uint32_t)(lock->kept - keep->files));
	give_pieces(keep, &head, piece_count(head.key_size));
}

static int load(struct fs *fs, struct keep_file *file)
{
	const struct keep_lock *const kept = &file->lock;
	char key[KEEP_LOCK_PIECES * PIECE_SIZE];
	struct lock *lock;
	for (size_t i = 0; i < piece_count(kept->key_size); i++)
		memcpy(key + i * PIECE_SIZE, fs->keep.files[kept->pieces[i]].lock_key, PIECE_SIZE);
	/* Ask the cluster also for a key's lock that the previous process held only in the mount. */
	const bool is_local = file->node != 0 || kept->state == KEEP_LOCK_LOST;
	const struct lock_plan plan = {.node = file->node,
	                               .log = kept->log,
	                               .key = {key, kept->key_size},
	                               .owner = file->value,
	                               .user = access_unpack(file->opener),
	                               .pid = kept->pid,
	                               .mode = (enum service_lock_mode)kept->mode,
	                               .reach = is_local ? LOCK_LOCAL : LOCK_WANTED};
	const int rc = flock_table_add(fs, &plan, false, &lock);
	if (rc != 0)
		return rc;
	lock->kept = file;
	flock_table_admit(lock);
	lock->state = kept->state == KEEP_LOCK_LOST ? LOCK_LOST : LOCK_HELD;
	lock->broken = kept->broken;
	lock->claim.token = kept->token;
	lock->claim.grant = kept->grant;
	lock->claim.since_ns = kept->since_ns;
	/* Also end an O_EXCL lock after a crash, which has lost the uncommitted file that the lock was for. */
	lock->released = kept->state == KEEP_LOCK_OVER ||
	                 (plan.mode == SERVICE_LOCK_CREATION && fs->keep.head->ended == 0);
	return 0;
}

int locks_load(struct fs *fs)
{
	int rc = 0;
	for (struct keep_file *file = fs->keep.files; file < fs->keep.files + fs->keep.head->file_end && rc == 0;
	     file++)
		if (file->type == 0 && file->dirty == KEEP_LOCK)
			rc = load(fs, file);
	return rc;
}

void locks_resume(struct fs *fs)
{
	for (struct lock *lock = TAILQ_FIRST(&fs->locks->all), *next; lock != NULL; lock = next) {
		next = TAILQ_NEXT(lock, in_all);
		/* Claim even a lock that ends now: the leader may have granted it, and would hold it for its lease. */
		if (lock->reach == LOCK_WANTED && (lock->released ? lock->claim.token : lock->claim.grant) != 0)
			flock_claim_ask(lock);
		if (lock->released)
			flock_queue_end(lock, 0);
	}
	flock_claim_watch(fs);
	flock_queue_run(fs);
}
