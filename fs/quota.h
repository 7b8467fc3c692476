/* quota: divides the memory of a mount's open and temporary files among its users.
 *
 * A user may hold only as much of a pool as it leaves free. So one user gets half of the pool, the next one half of the
 * rest, and so on: small files still open when several users are at their limits. Each quota_use has its own share, so
 * a user whose temporary files are at the limit can still list them, and read keys. */
#ifndef CLOG_FS_QUOTA_H
#define CLOG_FS_QUOTA_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>
#include <sys/types.h>

#define QUOTA_POOL_SIZE (128U << 20) /* bytes */
#define QUOTA_REASON "this user has reached the mount's memory quota for open and temporary files (at most 64 MiB)"
#define QUOTA_BUCKETS 256U

enum quota_use {
	QUOTA_KEYS,      /* open keys, and listings of keys/ */
	QUOTA_TEMPORARY, /* temporary files in keys/ */
	QUOTA_TEXTS,     /* open texts, such as a reader's `failing` */
};

/* The memory that a mount has charged to its users. Starts zeroed, and owns no memory once all charges are 0. */
struct quota {
	size_t size; /* total bytes of all charges */
	LIST_HEAD(, quota_account) accounts[QUOTA_BUCKETS];
};

/* The memory of one file. Its owner sets uid and use while the size is 0. */
struct quota_charge {
	uid_t uid;
	enum quota_use use;
	size_t size;
};

/* The fair-share rule: whether a user may hold `own` units of a pool if all users, this one included, hold `total`. */
bool quota_is_fair(size_t own, size_t total, size_t pool);
/* Sets the size of a charge. Returns -ENOMEM, and changes nothing, if it would exceed its user's fair share. */
int quota_ask(struct quota *quota, struct quota_charge *charge, size_t size);
/* As quota_ask without the limit, for memory that was already granted, as before a hand-over. Lowering never fails. */
int quota_set(struct quota *quota, struct quota_charge *charge, size_t size);

#endif
