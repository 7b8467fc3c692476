/* pools: the resources that the users of a mount share (base/pool/pool.h), and the lines in status/errors about limits.
 *
 * Every object that holds units has a charge. No account is saved: after a hand-over or a crash, each restored object
 * sets its charge again with pools_set.
 *
 * reply_error calls pools_explain for every request, so code that meets a limit, here or in the service, only passes
 * the errno on. It calls pools_explain itself if the request goes on, or fails in a later turn of the loop. */
#ifndef CLOG_FS_POOLS_H
#define CLOG_FS_POOLS_H

#include "base/auth/auth.h"
#include "base/pool/pool.h"

#include <sys/types.h>

#define POOLS_MEMORY_SIZE (128U << 20) /* bytes of open keys, temporary files and open texts */

struct fs;

/* What a charge pays for. pools.c has the rule of each. */
enum pools_kind {
	/* These share one pool of bytes, with a share each: a user whose temporary files are at the limit can still list
	 * them, and read keys. */
	POOLS_KEY_BYTES,       /* open keys, and listings of keys/ */
	POOLS_TEMPORARY_BYTES, /* temporary files in keys/ */
	POOLS_TEXT_BYTES,      /* open texts, such as a reader's `failing` */
	/* Each of these has a pool of its own. */
	POOLS_TEMPORARY_FILES,
	POOLS_KEY_LOCKS,
	POOLS_LOCAL_LOCKS,
	POOLS_MOVERS,
	POOLS_KIND_COUNT,
};

/* The units that one object holds. Its owner sets `kind` and `uid` while it holds none. */
struct pools_charge {
	enum pools_kind kind;
	uid_t uid;
	struct pool_charge units;
};

void pools_init(struct fs *fs);

/* Sets the size of a charge. If its user may not have that much, reports the refusal, changes nothing and returns the
 * pool's errno. */
int pools_ask(struct fs *fs, struct pools_charge *charge, size_t size);
/* As pools_ask without the limit: to return units, or for units that were already granted. */
void pools_set(struct fs *fs, struct pools_charge *charge, size_t size);
/* Returns the outcome that pools_ask would have for `more` units, and reports a refusal. Takes nothing. */
int pools_check(struct fs *fs, enum pools_kind kind, uid_t uid, size_t more);

/* If a limit has just refused the user with this status, writes the sentence into `text` and returns it, once.
 * Otherwise returns NULL. */
const char *pools_reason(const struct fs *fs, struct auth_principal user, int status, char text[POOL_REASON_SIZE]);
/* Adds that sentence, if there is one, to the user's status/errors under the node's path. */
void pools_explain(struct fs *fs, struct auth_principal user, uint64_t node, int status);

#endif
