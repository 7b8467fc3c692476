#include "fs/pools.h"

#include "fs/caller/movers.h"
#include "fs/keys/keys.h"
#include "fs/locks/locks.h"

#include <errno.h>

/* The sizes of a pool of which each user gets half of what the others leave. */
#define HALVES(size) 0, (size), (size) / 32

static const struct pool_rule rules[POOLS_KIND_COUNT] = {
	[POOLS_TEXT_BYTES] = {"mount_memory",
                              "this user has reached the mount's memory quota for open and temporary files (at most "
                              "64 MiB)",
                              -ENOMEM, HALVES(POOLS_MEMORY_SIZE)},
	[POOLS_TEMPORARY_FILES] = {"mount_temporary_files",
                                   "too many temporary files in this mount (at most 1,024 per user, 2,048 in all)",
                                   -ENFILE, HALVES(KEYS_TEMPORARY_MAX)},
	[POOLS_KEY_LOCKS] = {"mount_key_locks",
                             "too many locks on keys in this mount (at most 2,048 per user, 4,096 in all)", -ENOLCK,
                             HALVES(LOCKS_KEYS_MAX)},
	[POOLS_LOCAL_LOCKS] = {"mount_other_locks",
                               "too many locks on files in this mount (at most 32,768 per user, 65,536 in all)",
                               -ENOLCK, HALVES(LOCKS_LOCAL_MAX)},
	[POOLS_MOVERS] = {"mount_deferred_removals",
                          "cannot defer a removal: too many mv, install, cp and tar in this mount (at most 256 per "
                          "user, 512 in all)",
                          -ENFILE, HALVES(MOVERS_MAX)},
};

void pools_init(struct fs *fs)
{
	for (size_t kind = 0; kind < POOLS_KIND_COUNT; kind++)
		fs->pools[kind].rule = rules[kind];
}

static struct pool *pool_of(struct fs *fs, enum pools_kind kind)
{
	return &fs->pools[kind < POOLS_TEXT_BYTES ? POOLS_TEXT_BYTES : kind];
}

static struct pool_user user_of(const struct fs *fs, enum pools_kind kind, uid_t uid)
{
	struct pool_user user = access_user(fs, uid);
	user.use = (uint8_t)kind;
	return user;
}

int pools_ask(struct fs *fs, struct pools_charge *charge, size_t size)
{
	const struct pool_user user = user_of(fs, charge->kind, charge->uid);
	return pool_take(pool_of(fs, charge->kind), &user, &charge->units, size);
}

void pools_set(struct fs *fs, struct pools_charge *charge, size_t size)
{
	if (size == charge->units.size)
		return;
	const struct pool_user user = user_of(fs, charge->kind, charge->uid);
	pool_force(pool_of(fs, charge->kind), &user, &charge->units, size);
}

int pools_check(struct fs *fs, enum pools_kind kind, uid_t uid, size_t more)
{
	const struct pool_user user = user_of(fs, kind, uid);
	return pool_allows(pool_of(fs, kind), &user, more) ? 0 : pool_refuse(pool_of(fs, kind), &user);
}

const char *pools_reason(const struct fs *fs, struct auth_principal user, int status, char text[POOL_REASON_SIZE])
{
	if (status == 0 || status == -ENOENT || status == -ENODATA) /* frequent, and never about a limit */
		return NULL;
	return access_limit(fs, user, status, text);
}

void pools_explain(struct fs *fs, struct auth_principal user, uint64_t node, int status)
{
	char text[POOL_REASON_SIZE], path[FS_PATH_SIZE];
	if (pools_reason(fs, user, status, text) == NULL)
		return;
	logs_path(fs, node, path);
	refusals_note(&fs->refusals, user.uid, path, "%s", text);
}
