#include "fs/pools.h"

#include "fs/caller/movers.h"
#include "fs/core/raw.h"
#include "fs/files/mapped.h"
#include "fs/jobs/job.h"
#include "fs/keys/keys.h"
#include "fs/locks/locks.h"

#include <errno.h>

#define FILE_SIZE 512U /* bytes of memory for an open file, roughly */
/* The sizes of a pool of which each user gets half of what the others leave. */
#define HALVES(size) 0, (size), (size) / 32
/* Parts of rules that several pools have in common. */
#define NO_COPY "a program that maps this file can get SIGBUS after a trim: this mount has "
#define WRITE_BYTES(text, size)                                                                                        \
	"mount_write_memory", "too many writes are waiting in this mount (at most " text ")", -EHOSTUNREACH,           \
		POOL_SIZES((size_t)(size)), .bytes = 1
#define LOOKUPS(name, subject)                                                                                         \
	name, "did not look up " subject ": too many requests are waiting for lookups (at most 8 MiB per user)",       \
		-EAGAIN, POOL_SIZES(2 * (size_t)WAIT_INQUIRIES_SIZE_MAX), .bytes = 1

static_assert(POOL_CAPACITY(KEEP_FILES_MAX) + 2 * POOLS_VITAL_MAX + POOL_CAPACITY(LOCKS_LOCAL_MAX) +
                              POOL_CAPACITY(LOCKS_KEYS_MAX) * (1 + KEEP_LOCK_PIECES) + POOL_CAPACITY(STREAM_OPENS_MAX) +
                              KEEP_OTHERS_MAX <=
                      KEEP_SLOTS_MAX,
              "the hand-over state has slots for all that the pools grant");

static const struct pool_rule rules[POOLS_KIND_COUNT] = {
	[POOLS_TEXT_BYTES] = {"mount_memory",
                              "this user has reached the mount's memory quota for open and temporary files (at most "
                              "64 MiB)",
                              -ENOMEM, HALVES(POOLS_MEMORY_SIZE), .bytes = 1},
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
	[POOLS_FILES] = {"mount_files", "too many open files in this mount (at most 262,144)", -ENFILE,
                         POOL_SIZES(KEEP_FILES_MAX), .bytes = FILE_SIZE},
	[POOLS_VITAL_FILES] = {NULL, NULL, 0, HALVES(POOLS_VITAL_MAX)}, /* it refuses nothing */
	[POOLS_JOBS] = {"mount_jobs", "too many open 'take' and 'pending' files in this mount (at most 16,384)",
                        -ENFILE, POOL_SIZES(JOB_SLOTS_MAX)},
	[POOLS_STREAMS] =
		{"mount_streams",
                 "a trim will change this file's inode number: too many open streams in this mount (at most 4,096)",
                 -ENFILE, POOL_SIZES(STREAM_OPENS_MAX)},
	[POOLS_MAPPED_FILES] = {"mount_mapped_files", NO_COPY "too many open parts and records (at most 65,536)",
                                -ENFILE, POOL_SIZES(MAPPED_FILES_MAX)},
	/* The reserve lets another user copy one of the largest parts. */
	[POOLS_MAPPED_BYTES] = {"mount_mapped_memory", NO_COPY "too many copies of mapped files (at most 68 MiB)",
                                -ENOMEM, MAPPED_SIZE_MAX, MAPPED_SIZE_MAX / 2, MAPPED_SIZE_MAX / 32, .bytes = 1},
	[POOLS_WRITES] = {"mount_writes", "too many writes are waiting in this mount (at most 16,384)", -EHOSTUNREACH,
                          POOL_SIZES(WAIT_WRITES_MAX)},
	[POOLS_WRITE_BYTES] = {WRITE_BYTES("32 MiB", WAIT_WRITES_SIZE_MAX)},
	[POOLS_BUFFERED_BYTES] = {"mount_buffered",
                                  "a write has to wait: too many lines of 'buffered' are queued in this mount (at most "
                                  "48 MiB)",
                                  -EAGAIN, POOL_SIZES(BUFFERED_POOL_SIZE), .bytes = 1},
	/* A write must not wait here: the writers that hold the pool may be waiting themselves. */
	[POOLS_PIECE_BYTES] = {"mount_unfinished_lines",
                               "too many bytes of lines without a newline are waiting in this mount (at most 64 MiB)",
                               -ENOMEM, POOL_SIZES(POOLS_PIECES_SIZE), .bytes = 1},
	[POOLS_PARKED_BYTES] = {"mount_parked_requests",
                                "too many requests are waiting for a late commit or a restart (at most 32 MiB)",
                                -EAGAIN, POOL_SIZES(WAIT_PARKED_SIZE_MAX), .bytes = 1},
	[POOLS_NAME_BYTES] = {LOOKUPS("mount_name_lookups", "the user's name")},
	[POOLS_FACT_BYTES] = {LOOKUPS("mount_process_lookups", "the calling process")},
};

void pools_init(struct fs *fs, const struct fs_options *options)
{
	static const struct pool_rule outage = {WRITE_BYTES("256 MiB", WAIT_OUTAGE_FACTOR * WAIT_WRITES_SIZE_MAX)};
	for (size_t kind = 0; kind < POOLS_KIND_COUNT; kind++)
		fs->pools[kind].rule = rules[kind];
	/* A mount with several users or a spool hardly stalls in an outage (defer.c), so it has to hold the writes
	 * itself. */
	if (options->append_timeout_ms > FS_DEADLINE_MS || options->allow_other || options->spool.folder != NULL)
		fs->pools[POOLS_WRITE_BYTES].rule = outage;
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

bool pools_allow(struct fs *fs, enum pools_kind kind, uid_t uid, size_t more)
{
	const struct pool_user user = user_of(fs, kind, uid);
	return pool_allows(pool_of(fs, kind), &user, more);
}

int pools_refuse(struct fs *fs, enum pools_kind kind, uid_t uid)
{
	const struct pool_user user = user_of(fs, kind, uid);
	return pool_refuse(pool_of(fs, kind), &user);
}

int pools_check(struct fs *fs, enum pools_kind kind, uid_t uid, size_t more)
{
	return pools_allow(fs, kind, uid, more) ? 0 : pools_refuse(fs, kind, uid);
}

size_t pools_held(struct fs *fs, enum pools_kind kind, uid_t uid)
{
	const struct pool_user user = user_of(fs, kind, uid);
	return pool_held(pool_of(fs, kind), &user);
}

const char *pools_reason(const struct fs *fs, struct auth_principal user, int status, char text[POOL_REASON_SIZE])
{
	if (status == 0 || status == -ENOENT || status == -ENODATA) /* frequent, and never about a limit */
		return NULL;
	return access_limit(fs, user, status, text);
}

void pools_forget(const struct fs *fs, uid_t uid, int status)
{
	const struct pool_user user = access_user(fs, uid);
	char text[POOL_REASON_SIZE];
	pool_reason(&user, status, false, text);
}

/* Whether an errno of the service always stands for a limit. */
static bool is_limit(int status)
{
	return status == -EOVERFLOW || status == -ENOBUFS || status == -EMLINK || status == -EMSGSIZE;
}

void pools_explain(struct fs *fs, struct auth_principal user, uint64_t node, int status)
{
	char text[POOL_REASON_SIZE];
	if (pools_reason(fs, user, status, text) != NULL)
		explain_note(fs, user.uid, node, NULL, 0, text);
	else if (status == -EAGAIN || is_limit(status)) /* another process has refused, and sent only the errno */
		explain_note(fs, user.uid, node, NULL, status, submit_reason(status));
}

void pools_explain_answer(struct fuse_req *req, int status)
{
	struct fs *const fs = fuse_req_userdata(req);
	char text[POOL_REASON_SIZE];
	/* Not access_caller, which may read /proc. Without its further groups the user can only learn less. */
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	const struct auth_principal user = {.kind = AUTH_USER, .uid = caller->uid, .gid = caller->gid};
	const char *const reason = pools_reason(fs, user, status, text);
	/* A fixed limit has no user to name, so a line that the request already has says it all. */
	const bool is_fixed = is_limit(status) || status == -ENOSPC;
	if (reason != NULL && !(is_fixed && fs->current.is_explained))
		explain_note(fs, user.uid, raw_node(req), NULL, 0, reason);
}
