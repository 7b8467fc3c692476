/* file: the operations of a kind of file. The kind's row in the table of node.c selects them.
 *
 * operations.c takes every request, and makes the checks that are listed here before it calls an operation:
 *
 *     present   the node's log and reader exist
 *     caller    they exist, and the caller has the right that the row names
 *     opener    the same for the user who opened the file, which is still open
 *     once      the kernel has not sent the request again after a crash, when it may already have taken effect.
 *               Except for close and fsync, it also waits for commits that began after a close (late.h)
 *
 * A kind gets all checks unless it names one in `skips`. An operation answers its request, now or later. One that is
 * NULL is refused with EPERM, unless its comment says otherwise. */
#ifndef CLOG_FS_FILE_H
#define CLOG_FS_FILE_H

#include "fs/listing.h"
#include "fs/private.h"

#include <limits.h>

struct fuse_in_header;
struct probe_question;

/* Flags for checks of operations.c that a kind of file makes itself, or does not need. */
enum file_skip {
	FILE_SKIPS_ONCE_AT_CREATE = 1 << 0,
	FILE_SKIPS_ONCE_AT_WRITE = 1 << 1,
	FILE_SKIPS_ONCE_AT_END = 1 << 2,
	FILE_SKIPS_OPENER_AT_END = 1 << 3,
	FILE_SKIPS_READER_AT_OPEN = 1 << 4, /* O_RDWR needs only the right to write, not also to read */
	FILE_SKIPS_CHECKS_AT_ATTR = 1 << 5,
	FILE_SKIPS_CALLER_AT_XATTR = 1 << 6,
	FILE_SKIPS_CUT_AT_WRITE = 1 << 7, /* do not refuse a write that ulimit -f has truncated */
	FILE_SKIPS_RIGHT_AT_CREATE = 1 << 8,
	FILE_SKIPS_CLUSTER = 1 << 9, /* every check that asks the service, or waits for it */
	FILE_SKIPS_ALL = (1 << 10) - 1,
};

struct file_ops {
	unsigned skips; /* enum file_skip */
	bool is_text;   /* the file's size is the length of the text from text_render */

	/* Whether a request must wait until a helper process has read more about its caller from /proc
	 * (caller/inquiry.h). May add to *question. NULL: no request has to. */
	bool (*asks)(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question);

	/* ---- Names in a folder. Checks: `caller`, and except for lookup also `once` ---- */

	/* NULL: the folder has only the fixed names in the table of node.c. */
	void (*lookup)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	/* For acl, retention and delivery (draft.c), create and unlink get the file's own node as `folder`. */
	void (*create)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
	               struct fuse_file_info *file);
	void (*unlink)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	void (*mkdir)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	void (*rmdir)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	void (*rename)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *from, const char *to, bool replaces);
	/* Adds a folder's entries from that number on (listing.c). NULL: the fixed names in the table of node.c. */
	void (*list)(struct listing *listing, uint64_t number);
	/* Called when the kernel takes a reference to a node by a lookup, or drops `count` of them. May be NULL. */
	void (*looked_up)(struct fs *fs, uint64_t node);
	void (*forget)(struct fs *fs, uint64_t node, uint64_t count);

	/* ---- Attributes ---- */

	/* Writes the name of a node whose kind has no fixed one, for messages. May be NULL. */
	void (*name)(const struct fs *fs, uint64_t node, char name[NAME_MAX + 1]);
	/* Answers getattr, after a check that the node's log and reader exist. NULL: tree_attr answers. */
	void (*attr)(struct fs *fs, fuse_req_t req, uint64_t node);
	/* Getattr of an open file, as before a cached read. The opener's rights are checked. NULL: use attr. */
	void (*file_attr)(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
	/* The opener's rights are checked first, or the caller's if file is NULL. */
	void (*setattr)(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr, int set,
	                const struct fuse_file_info *file);
	/* Whether the caller's changes of mode, owner, times and extended attributes succeed, without any effect.
	 * Programs that copy a file make them, and would report the whole copy as failed. NULL: they are refused. */
	bool (*takes_attributes)(const struct fs *fs, fuse_req_t req, uint64_t node);
	/* The caller's rights are checked first. NULL: the file has no extended attributes. */
	void (*xattr)(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size);
	void (*list_xattr)(struct fs *fs, fuse_req_t req, uint64_t node, size_t size);

	/* ---- Open files and folders ---- */

	/* Hooks that run before the rights are checked, for an open and for a request on an open file. They return 0,
	 * or an error that refuses the request, and may set *change to require write access. May be NULL. */
	int (*before_open)(struct fs *fs, fuse_req_t req, uint64_t node, bool *change);
	int (*before_use)(const struct handle *handle, bool *change);
	/* The caller's rights are checked first. NULL: the file can only be opened by creating it. */
	void (*open)(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
	/* The opener's rights are checked first. Every kind that can be opened must provide read. */
	void (*read)(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
	             const struct fuse_file_info *file);
	/* The opener's rights are checked first. Never gets an empty, resent or truncated (ulimit -f) write. */
	void (*write)(struct fs *fs, const struct write *write);
	/* Close and fsync, after the checks `once` and `opener`. NULL: they succeed, as each write was durable. */
	void (*end)(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end);
	/* Handles the last close, without checks; operations.c then destroys the handle. NULL: it succeeds. */
	void (*release)(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
	/* No check but that the file is open. NULL means always ready (poll), or locks local to this mount (flock). */
	void (*poll)(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
	void (*flock)(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, int operation);
};

/* The operations of all kinds of files. Shared code reaches a kind only through this table, as fs->ops. */
extern const struct file_ops *const file_table[OPS_COUNT];
extern const struct file_ops ops_keys, ops_key; /* of keys/operations.c */
extern const struct file_ops ops_spool, ops_spool_file;

/* Returns the operations for a node's kind of file, or an empty set if the id is invalid. */
static inline const struct file_ops *node_ops(const struct fs *fs, uint64_t id)
{
	return fs->ops[node_kind(id) == NODE_NONE ? OPS_NONE : node_type(node_kind(id))->ops];
}

/* Whether the request at hand is for a kind that skips the checks that need the cluster. */
static inline bool file_is_local(fuse_req_t req)
{
	const struct fs *const fs = fuse_req_userdata(req);
	return (node_ops(fs, fs->current.node)->skips & FILE_SKIPS_CLUSTER) != 0;
}

/* An implementation of file_ops.takes_attributes that accepts every caller. */
static inline bool file_takes_attributes(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	(void)fs, (void)req, (void)node;
	return true;
}

#endif
