/* operations: the file_ops of keys/ and of its files. fs/file.h lists the checks that come first. */
#include "fs/keys/private.h"
#include "fs/reasons.h"

#include "fs/caller/inquiry.h"
#include "fs/core/raw.h"
#include "fs/file.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>

#define VERSION_XATTR "user.clog.offset"
#define TAG_XATTR "user.clog.tag"

/* ---- Checks: each replies with the error if it returns false or NULL ---- */

static bool passes(fuse_req_t req, int rc)
{
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0;
}

static bool parses(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text, struct service_key_name *name)
{
	const int rc = service_key_name_parse(name, text);
	if (rc == -EINVAL)
		calls_report(fs, node_log(&fs->keep, folder), (struct service_bytes){text, (uint32_t)strlen(text)},
		             fuse_req_ctx(req)->uid, rc,
		             "invalid condition in the file name: expected KEY@VERSION or KEY@none; write an @ in a "
		             "key as %40");
	return passes(req, rc);
}

static struct key_node *node_of(const struct fs *fs, fuse_req_t req, uint64_t id)
{
	struct key_node *const node = nodes_find(fs, id);
	return passes(req, node == NULL ? -ESTALE : 0) ? node : NULL;
}

/* ---- The folder ---- */

static bool folder_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	if (head->opcode == FUSE_LOOKUP)
		return move_lookup_asks(fs, head);
	return head->opcode == FUSE_CREATE && writers_open_asks(question->caller, true);
}

static void on_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text)
{
	struct service_key_name name;
	if (parses(fs, req, folder, text, &name))
		names_lookup(fs, req, node_log(&fs->keep, folder), &name);
}

/* As explain_making, for the key's plain name, which is the one that its failed lookup has reported. */
static void note_making(fuse_req_t req, uint64_t folder, const struct service_key_name *name)
{
	char text[SERVICE_KEY_NAME_MAX + 1];
	service_key_name_print(keys_key(name), text);
	explain_making(req, folder, text);
}

static void on_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text, mode_t mode,
                      struct fuse_file_info *info)
{
	struct service_key_name name;
	if (!parses(fs, req, folder, text, &name))
		return;
	note_making(req, folder, &name);
	create_key(fs, req, folder, &name, mode, info);
}

static void on_unlink(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text)
{
	struct service_key_name name;
	if (parses(fs, req, folder, text, &name))
		move_unlink(fs, req, node_log(&fs->keep, folder), &name);
}

static void on_rename(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text, const char *to_text,
                      bool replaces)
{
	struct service_key_name name, to;
	if (!parses(fs, req, folder, text, &name) || !parses(fs, req, folder, to_text, &to))
		return;
	note_making(req, folder, &to);
	move_rename(fs, req, node_log(&fs->keep, folder), &name, &to, replaces);
}

static void on_folder_setattr(struct fs *fs, fuse_req_t req, uint64_t id, const struct stat *attr, int set,
                              const struct fuse_file_info *info)
{
	(void)attr, (void)set, (void)info;
	tree_attr(fs, req, id);
}

/* create.c checks the rights for a create, since flock(1) needs none to write. */
const struct file_ops ops_keys = {.skips = FILE_SKIPS_RIGHT_AT_CREATE,
                                  .asks = folder_asks,
                                  .lookup = on_lookup,
                                  .create = on_create,
                                  .unlink = on_unlink,
                                  .rename = on_rename,
                                  .setattr = on_folder_setattr,
                                  .takes_attributes = file_takes_attributes,
                                  .open = folder_keys_open,
                                  .read = folder_keys_read};

/* ---- A key's node and attributes ---- */

static bool key_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	if (head->opcode == FUSE_OPEN)
		return writers_open_asks(question->caller,
		                         open_writes((int)((const struct fuse_open_in *)(head + 1))->flags));
	const struct handle *const handle = head->opcode == FUSE_FLUSH ? inquiry_handle(fs, head) : NULL;
	return handle != NULL && close_asks((const struct key_file *)handle, question);
}

static void on_name(const struct fs *fs, uint64_t id, char name[NAME_MAX + 1])
{
	const struct key_node *const node = nodes_find(fs, id);
	if (node != NULL)
		service_key_name_print((struct service_bytes){node->key, node->key_size}, name);
}

static void on_forget(struct fs *fs, uint64_t id, uint64_t count)
{
	struct key_node *const node = nodes_find(fs, id);
	if (node != NULL) {
		node->state.lookups -= count < node->state.lookups ? count : node->state.lookups;
		nodes_tidy(fs, node);
	}
}

static struct key_file *file_meant(const struct fs *fs, fuse_req_t req, const struct key_node *node,
                                   const struct fuse_file_info *info)
{
	struct key_file *const file = info != NULL ? handle_of(fs, info) : NULL;
	return file != NULL && file->node == node ? file : names_file(node, req);
}

/* Returns the writable open file that a truncate or touch applies to, or NULL. */
static struct key_file *draft_meant(const struct fs *fs, fuse_req_t req, const struct key_node *node,
                                    const struct fuse_file_info *info)
{
	struct key_file *const file = info != NULL ? file_meant(fs, req, node, info) : names_own_file(node, req);
	return file != NULL && key_file_writes(file) ? file : NULL;
}

static void on_file_attr(struct fs *fs, fuse_req_t req, uint64_t id, const struct fuse_file_info *info)
{
	struct key_node *const node = node_of(fs, req, id);
	if (node != NULL && !create_claim(fs, req, node))
		names_stat(fs, req, node, file_meant(fs, req, node, info));
}

static void on_attr(struct fs *fs, fuse_req_t req, uint64_t id)
{
	on_file_attr(fs, req, id, NULL);
}

/* A chmod must succeed for cp -p and editors. But its caller may believe that it has made a secret private. */
static void warn_if_readable(struct fs *fs, fuse_req_t req, uint32_t log, mode_t wanted)
{
	const uint64_t folder = node_in(log, NODE_KEYS, 0);
	char path[FS_PATH_SIZE];
	if (fs->auth->closed || (access_mode(fs, NODE_KEY) & ~wanted & (S_IRGRP | S_IROTH)) == 0)
		return;
	logs_path(fs, folder, path);
	refusals_warn(&fs->refusals, fuse_req_ctx(req)->uid, folder, path,
	              "chmod does not make a key private; " REASONS_RIGHTS);
}

/* Modes, owners and times are accepted, and not stored. */
static void on_setattr(struct fs *fs, fuse_req_t req, uint64_t id, const struct stat *attr, int set,
                       const struct fuse_file_info *info)
{
	struct key_node *const node = node_of(fs, req, id);
	if (node == NULL)
		return;
	if (set & FUSE_SET_ATTR_MODE)
		warn_if_readable(fs, req, node->state.log, attr->st_mode);
	if (!(set & (FUSE_SET_ATTR_SIZE | FUSE_SET_ATTR_MTIME_NOW)))
		names_reply_attr(fs, req, node, file_meant(fs, req, node, info));
	else if (!(set & FUSE_SET_ATTR_SIZE))
		write_touch(fs, req, node, draft_meant(fs, req, node, info));
	else if (passes(req, raw_is_resent(fs) ? -ETIMEDOUT : 0)) /* a crashed clogd may have done it */
		write_truncate(fs, req, node, draft_meant(fs, req, node, info), (uint64_t)attr->st_size);
}

/* Gives the version and the tag that the caller sees of a node, or SERVICE_VERSION_NONE. Both need the right to read. A
 * writer sees no tag, which includes the record's time, because a commit does not report that. */
static bool version_of(const struct fs *fs, fuse_req_t req, uint64_t id, uint64_t *version, uint64_t *tag)
{
	const struct key_node *const node = node_of(fs, req, id);
	if (node == NULL)
		return false;
	const struct key_file *const file = names_file(node, req);
	const struct key_stamp stamp = file != NULL ? file->stamp : node->state.stamp;
	*version = *tag = SERVICE_VERSION_NONE;
	if (names_may_consume(fs, access_caller(req), node->state.log))
		*version = stamp.version;
	if (*version != SERVICE_VERSION_NONE && (file == NULL || !key_file_writes(file)))
		*tag = service_key_tag(stamp.version, stamp.time_ns);
	return true;
}

static void reply_condition(fuse_req_t req, uint64_t condition, size_t size)
{
	char text[24];
	if (passes(req, condition == SERVICE_VERSION_NONE ? -ENODATA : 0))
		reply_xattr(req, text, (size_t)snprintf(text, sizeof text, "%" PRIu64, condition), size);
}

static void on_xattr(struct fs *fs, fuse_req_t req, uint64_t id, const char *name, size_t size)
{
	const bool wants_tag = strcmp(name, TAG_XATTR) == 0;
	uint64_t version, tag;
	if (!wants_tag && strcmp(name, VERSION_XATTR) != 0)
		reply_error(req, -ENODATA);
	else if (!names_may_consume(fs, access_caller(req), node_log(&fs->keep, id)))
		reply_error(req, -EACCES);
	else if (version_of(fs, req, id, &version, &tag))
		reply_condition(req, wants_tag ? tag : version, size);
}

static void on_list_xattr(struct fs *fs, fuse_req_t req, uint64_t id, size_t size)
{
	uint64_t version, tag;
	if (version_of(fs, req, id, &version, &tag))
		reply_xattr(req, VERSION_XATTR "\0" TAG_XATTR,
		            (version != SERVICE_VERSION_NONE ? sizeof VERSION_XATTR : 0) +
		                    (tag != SERVICE_VERSION_NONE ? sizeof TAG_XATTR : 0),
		            size);
}

/* ---- Open keys ---- */

/* Only its creator or root may open a temporary file. *change makes that need the right to write, not to read. */
static int before_open(struct fs *fs, fuse_req_t req, uint64_t id, bool *change)
{
	const struct key_node *const node = nodes_find(fs, id);
	if (node == NULL) {
		visits_retry(fs, req);
		return -ESTALE;
	}
	if (node->state.list != KEY_TEMPORARY)
		return 0;
	*change = true;
	return temporary_is_visible(node, fuse_req_ctx(req)->uid) ? 0 : -EACCES;
}

/* Temporary files, and those whose opener cannot read keys, show only local writes: check the right to write. */
static int before_use(const struct handle *handle, bool *change)
{
	const struct key_file *const file = (const struct key_file *)handle;
	*change = *change || file->blind || key_file_shares(file);
	return file->node == NULL ? -EIO : 0;
}

static void on_read(struct fs *fs, fuse_req_t req, uint64_t id, size_t size, off_t position,
                    const struct fuse_file_info *info)
{
	struct key_file *const file = handle_of(fs, info);
	const struct buffer *const content = key_file_content(file);
	struct service_log log;
	/* A user who may only lock the key has this file, and must not take its emptiness for the value. */
	const bool hides_value = file->blind && file->way == KEY_READS && logs_of(fs, id, &log) == 0 && log.compact;
	if (passes(req, hides_value ? -EACCES : 0))
		reply_piece(req, content->data, content->size, size, position);
}

static void on_release(struct fs *fs, fuse_req_t req, uint64_t id, const struct fuse_file_info *info)
{
	struct key_file *const file = handle_of(fs, info);
	(void)id;
	if (!key_file_release(file)) {
		handle_keep(&file->handle); /* the file is still open, as through /dev/stdout */
		reply_error(req, 0);
		return;
	}
	locks_note_released(&file->handle);
	close_key(fs, req, info, DRAFT_RELEASED);
}

/* Why these checks are skipped: a write changes only the file's copy in memory, and one that was cut short fails the
 * file. A commit checks rights itself. A caller that cannot read keys sees only its own writes. */
const struct file_ops ops_key = {.looked_up = keys_count_lookup,
                                 .skips = FILE_SKIPS_ONCE_AT_WRITE | FILE_SKIPS_CUT_AT_WRITE |
                                          FILE_SKIPS_OPENER_AT_END | FILE_SKIPS_READER_AT_OPEN |
                                          FILE_SKIPS_CHECKS_AT_ATTR | FILE_SKIPS_CALLER_AT_XATTR,
                                 .asks = key_asks,
                                 .forget = on_forget,
                                 .name = on_name,
                                 .attr = on_attr,
                                 .file_attr = on_file_attr,
                                 .setattr = on_setattr,
                                 .takes_attributes = file_takes_attributes,
                                 .xattr = on_xattr,
                                 .list_xattr = on_list_xattr,
                                 .before_open = before_open,
                                 .before_use = before_use,
                                 .open = open_key,
                                 .read = on_read,
                                 .write = write_key,
                                 .end = close_key,
                                 .release = on_release,
                                 .flock = lock_key};
