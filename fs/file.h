/* file: the operations of a kind of file. Its row in node.c names them.
 *
 * operations.c takes every request, and makes the checks that are listed here before it calls an operation:
 *
 *     present   the node's log and reader exist
 *     caller    they exist, and the caller has the right that the row names
 *     opener    the same for the user who opened the file, which is still open
 *     once      the kernel has not sent the request again after a crash, when it may already have taken effect.
 *               Except at an end, it also overtakes no late change (late.h)
 *
 * A kind gets all checks unless it names one in `skips`. An operation answers its request, now or later. One that is
 * NULL is refused with EPERM, unless its comment says otherwise. */
#ifndef CLOG_FS_FILE_H
#define CLOG_FS_FILE_H

#include "fs/private.h"

struct fuse_in_header;
struct probe_question;

/* Checks that a kind makes itself, or does not need. */
enum file_skip {
	FILE_SKIPS_ONCE_AT_CREATE = 1 << 0,
	FILE_SKIPS_ONCE_AT_WRITE = 1 << 1,
	FILE_SKIPS_ONCE_AT_END = 1 << 2,
	FILE_SKIPS_OPENER_AT_END = 1 << 3,
	FILE_SKIPS_READER_AT_OPEN = 1 << 4, /* the right to change it is enough for O_RDWR */
	FILE_SKIPS_CHECKS_AT_ATTR = 1 << 5,
	FILE_SKIPS_CALLER_AT_XATTR = 1 << 6,
	FILE_SKIPS_CUT_AT_WRITE = 1 << 7, /* write_is_cut */
};

struct file_ops {
	unsigned skips; /* enum file_skip */
	bool is_text;   /* its size is that of text_render */

	/* Whether a request needs facts about its caller that are not at hand (caller/inquiry.h). It may complete the
	 * question. NULL: none does. */
	bool (*asks)(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question);

	/* ---- Names in a folder. Checks: caller; and once, except for lookup ---- */

	/* NULL: the names are those of the rows. */
	void (*lookup)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	/* A file of draft.c gets these two for its own name, with its own node in place of the folder. */
	void (*create)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
	               struct fuse_file_info *file);
	void (*unlink)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	void (*mkdir)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	void (*rmdir)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
	void (*rename)(struct fs *fs, fuse_req_t req, uint64_t folder, const char *from, const char *to, bool replaces);
	/* Adds a folder's entries from that number on (listing.c). NULL: those of the rows. */
	void (*list)(struct listing *listing, uint64_t number);
	/* The kernel has taken the node from a lookup; it has forgotten so many lookups. No check. May be NULL. */
	void (*looked_up)(struct fs *fs, uint64_t node);
	void (*forget)(struct fs *fs, uint64_t node, uint64_t count);

	/* ---- Attributes ---- */

	/* Check: present. NULL: tree_attr. */
	void (*attr)(struct fs *fs, fuse_req_t req, uint64_t node);
	/* The kernel's own question, as before a read from its cache. Check: opener. NULL: as without an open file. */
	void (*file_attr)(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
	/* Check: opener, or caller if file is NULL. */
	void (*setattr)(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr, int set,
	                const struct fuse_file_info *file);
	/* Whether the caller may set modes, owners, times and extended attributes, to no effect. Programs that copy a
	 * file do that, and would call the whole copy a failure. NULL: no. */
	bool (*takes_attributes)(const struct fs *fs, fuse_req_t req, uint64_t node);
	/* Check: caller. NULL: it has no extended attributes. */
	void (*xattr)(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size);
	void (*list_xattr)(struct fs *fs, fuse_req_t req, uint64_t node, size_t size);

	/* ---- Open files and folders ---- */

	/* These come before the check of an open, and before that of the opener. They return an error that refuses the
	 * request, or 0. They may set *change to demand the right to change the node. May be NULL. */
	int (*before_open)(struct fs *fs, fuse_req_t req, uint64_t node, bool *change);
	int (*before_use)(const struct handle *handle, bool *change);
	/* Check: caller. NULL: only its creation opens it. */
	void (*open)(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
	/* Check: opener. Whatever can be opened has it. */
	void (*read)(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
	             const struct fuse_file_info *file);
	/* Checks: once, opener, and that the write is not cut. It is not empty. */
	void (*write)(struct fs *fs, const struct write *write);
	/* A close or an fsync. Checks: once, opener. NULL: it succeeds, since each write was durable. */
	void (*end)(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end);
	/* The last close, after which operations.c destroys the handle. No check. NULL: it succeeds. */
	void (*release)(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
	/* No check but that the file is open. NULL: it is always ready; its locks cover only this mount. */
	void (*poll)(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
	void (*flock)(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, int operation);
};

/* All operations. The mount gets this table as fs->ops, and the shared code reaches a kind of file only through that. */
extern const struct file_ops *const file_table[OPS_COUNT];
extern const struct file_ops ops_keys, ops_key; /* of keys/operations.c */

/* The operations of a node; none if the id is not one of ours. */
static inline const struct file_ops *node_ops(const struct fs *fs, uint64_t id)
{
	return fs->ops[node_kind(id) == NODE_NONE ? OPS_NONE : node_type(node_kind(id))->ops];
}

/* A takes_attributes for all callers. */
static inline bool file_takes_attributes(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	(void)fs, (void)req, (void)node;
	return true;
}

#endif
