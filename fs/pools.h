/* pools: the resources that the users of a mount share (base/pool/pool.h), and the lines in status/errors about limits.
 *
 * Every object that holds units has a charge. No account is saved: after a hand-over or a crash, each restored object
 * sets its charge again with pools_set.
 *
 * explain.c calls pools_explain_answer, so code that meets a limit, here or in the service, only passes the errno on.
 * It calls pools_explain if the request succeeds in spite of the limit, or fails in a later turn of the loop.
 *
 * Read-ahead and the limits on inotify events are not pools: they are first come, first served, and get no line in
 * status/errors. The kernel does not say who watches a file. */
#ifndef CLOG_FS_POOLS_H
#define CLOG_FS_POOLS_H

#include "base/auth/auth.h"
#include "base/pool/pool.h"

#include <sys/types.h>

#define POOLS_MEMORY_SIZE (128U << 20) /* bytes of open keys, temporary files and open texts */
#define POOLS_PIECES_SIZE (64U << 20)  /* bytes of unfinished lines in `lines` and `buffered` */
#define POOLS_VITAL_MAX 256U           /* files in POOLS_VITAL_FILES; further ones count as any other file */

struct fs;
struct fs_options;
struct fuse_req;

/* What a charge pays for. pools.c has the rule of each. */
enum pools_kind {
	/* These share one pool of bytes, with a share each: a user with too many temporary files can still list
	 * them, and read keys. */
	POOLS_KEY_BYTES,       /* open keys, and listings of keys/ */
	POOLS_TEMPORARY_BYTES, /* temporary files in keys/ */
	POOLS_TEXT_BYTES,      /* open texts, such as a reader's `failing` */
	/* Each of these has a pool of its own. */
	POOLS_TEMPORARY_FILES,
	POOLS_KEY_LOCKS,
	POOLS_LOCAL_LOCKS,
	POOLS_MOVERS,
	POOLS_FILES,        /* handles of open files */
	POOLS_VITAL_FILES,  /* open status/errors, status/health and acl, which must open at every other limit */
	POOLS_JOBS,         /* open take and pending files */
	POOLS_STREAMS,      /* open streams with a stable inode number */
	POOLS_MAPPED_FILES, /* open parts and records that may get a copy, */
	POOLS_MAPPED_BYTES, /* and those copies */
	POOLS_WRITES,       /* writes that wait for room in the service's queue, */
	POOLS_WRITE_BYTES,  /* and their data */
	POOLS_BUFFERED_BYTES, /* lines that `buffered` has accepted */
	POOLS_PIECE_BYTES,  /* unfinished lines of `buffered` and `lines` */
	POOLS_PARKED_BYTES, /* copies of requests that wait for a late commit, or for a log after a restart */
	POOLS_NAME_BYTES,   /* copies of requests that wait for their user's name */
	POOLS_FACT_BYTES,   /* copies of requests that wait for facts about their process */
	POOLS_KIND_COUNT,
};

/* The units that one object holds. Its owner sets `kind` and `uid` while it holds none. */
struct pools_charge {
	enum pools_kind kind;
	uid_t uid;
	struct pool_charge units;
};

void pools_init(struct fs *fs, const struct fs_options *options);

/* Sets the size of a charge. If its user may not have that much, reports the refusal, changes nothing and returns the
 * pool's errno. */
int pools_ask(struct fs *fs, struct pools_charge *charge, size_t size);
/* As pools_ask without the limit: to return units, or for units that were already granted. */
void pools_set(struct fs *fs, struct pools_charge *charge, size_t size);
/* Returns the outcome that pools_ask would have for `more` units, and reports a refusal. Takes nothing. */
int pools_check(struct fs *fs, enum pools_kind kind, uid_t uid, size_t more);
/* The two halves of pools_check: whether the user may have `more` units, and the report, which returns the errno. */
bool pools_allow(struct fs *fs, enum pools_kind kind, uid_t uid, size_t more);
int pools_refuse(struct fs *fs, enum pools_kind kind, uid_t uid);
/* The units that the user holds. */
size_t pools_held(struct fs *fs, enum pools_kind kind, uid_t uid);

/* If a limit has just refused the user with this status, writes the sentence into `text` and returns it, once.
 * Otherwise returns NULL. */
const char *pools_reason(const struct fs *fs, struct auth_principal user, int status, char text[POOL_REASON_SIZE]);
/* Drops that sentence, because the request waits instead of failing. A later answer must not get it by mistake. */
void pools_forget(const struct fs *fs, uid_t uid, int status);
/* If the status of a pool or of the service stands for a limit, adds a line to the user's status/errors. */
void pools_explain(struct fs *fs, struct auth_principal user, uint64_t node, int status);
/* The same for the answer to a request, unless that has its line already. Here -EAGAIN counts only if a pool of this
 * process has refused, because it may also mean that the call would block. */
void pools_explain_answer(struct fuse_req *req, int status);

#endif
