/* file: the operations of each kind of file, except those of keys/. */
#include "fs/file.h"

#include "fs/caller/splicing.h"
#include "fs/files/acl.h"
#include "fs/files/parts.h"
#include "fs/files/readers.h"
#include "fs/files/stream_inode.h"
#include "fs/jobs/job.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>

/* Links have no operations: tree_link reads them. */
static const struct file_ops ops_none = {0};

/* Accepts truncate and touch on a writable file without any effect, so that programs that do this by habit succeed. */
static void set_nothing(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr, int set,
                        const struct fuse_file_info *file)
{
	const struct file_ops *const ops = node_ops(fs, node);
	struct stat now;
	(void)file;
	tree_attr_begin(fs, node, 0, &now);
	const bool sets_mode = (set & FUSE_SET_ATTR_MODE) != 0, is_list = node_kind(node) == NODE_ACL;
	if (sets_mode && is_list && draft_is_open_in(fs, req, node))
		acl_note_copy(fs, req);
	const bool same = (!sets_mode || is_list || (attr->st_mode & 07777) == (now.st_mode & 07777)) &&
	                  (!(set & FUSE_SET_ATTR_UID) || attr->st_uid == now.st_uid) &&
	                  (!(set & FUSE_SET_ATTR_GID) || attr->st_gid == now.st_gid);
	if (same || (ops->takes_attributes != NULL && ops->takes_attributes(fs, req, node)))
		tree_attr(fs, req, node);
	else
		reply_error(req, -EPERM);
}

/* ---- Streams, parts and records ---- */

/* Whether the request must wait for a probe of /proc, because stream_inode.c needs the caller's start time. */
static bool stream_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	(void)fs;
	return question->start && head->opcode != FUSE_READ && caller_lacks_start(question->caller);
}

static void open_stream(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	stream_open(fs, req, node, file);
}

static void release_stream(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	stream_inode_close(fs, node, file->fh);
	reply_error(req, 0);
}

static bool follow_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	if (head->opcode == FUSE_READ)
		return splicing_asks(fs, (const void *)(head + 1), question);
	return head->opcode == FUSE_POLL && node_is_of_reader(head->nodeid) && caller_lacks_program(question->caller);
}

static void read_follow(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                        const struct fuse_file_info *file)
{
	(void)node;
	follow_read(fs, req, size, position, file);
}

static void name_record(const struct fs *fs, uint64_t node, char name[NAME_MAX + 1])
{
	(void)snprintf(name, NAME_MAX + 1, "%" PRIu64, node_log_number(&fs->keep, node));
}

static const struct file_ops ops_stream = {
	.asks = stream_asks, .open = open_stream, .read = stream_read, .release = release_stream};
static const struct file_ops ops_follow = {
	.asks = follow_asks, .open = follow_open, .read = read_follow, .poll = follow_poll};
static const struct file_ops ops_part = {
	.attr = tree_part_attr, .file_attr = parts_attr_for_read, .open = parts_open, .read = parts_read};
static const struct file_ops ops_period = {.attr = period_attr, .open = period_open, .read = period_read};
static const struct file_ops ops_record = {.name = name_record,
                                           .attr = records_attr,
                                           .xattr = records_xattr,
                                           .list_xattr = records_list_xattr,
                                           .open = records_open,
                                           .read = records_read};

/* ---- Files that append ---- */

static void end_line(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end)
{
	const uint64_t node = ((const struct handle *)handle_of(fs, file))->kept->node;
	write_start(fs, &(struct write){.req = req, .node = node, .file = *file, .closes = end == DRAFT_CLOSED});
}

/* Those who search a file that only takes writes have probably taken its path from a daemon's configuration. All such
 * warnings have one subject, or `grep -r` would push out the user's other lines. */
static void warn_of_reading(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	char path[FS_PATH_SIZE];
	if ((file->flags & O_ACCMODE) != O_RDONLY)
		return;
	logs_path(fs, node, path);
	refusals_warn(&fs->refusals, fuse_req_ctx(req)->uid, UINT64_MAX, path,
	              "this file only takes writes, and reads as empty; the records are in the log's 'stream'");
}

static void read_nothing(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                         const struct fuse_file_info *file)
{
	(void)size, (void)position;
	warn_of_reading(fs, req, node, file);
	reply_data(req, NULL, 0);
}

static void read_offset(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                        const struct fuse_file_info *file)
{
	warn_of_reading(fs, req, node, file);
	acknowledgement_answer(fs, req, node, size, position, file);
}

/* cp makes a hole at a file's end by truncating. */
static void set_once(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr, int set,
                     const struct fuse_file_info *file)
{
	if (!(set & FUSE_SET_ATTR_SIZE) || file == NULL || once_truncate(fs, req, file, (uint64_t)attr->st_size))
		set_nothing(fs, req, node, attr, set, file);
}

#define APPENDS .setattr = set_nothing, .takes_attributes = file_takes_attributes, .write = write_start

static const struct file_ops ops_append = {APPENDS, .open = append_open, .read = read_offset};
static const struct file_ops ops_due_file = {APPENDS, .open = due_open, .read = read_offset};
static const struct file_ops ops_once_file = {.skips = FILE_SKIPS_ONCE_AT_END | FILE_SKIPS_OPENER_AT_END,
                                              .setattr = set_once,
                                              .takes_attributes = file_takes_attributes,
                                              .write = write_start,
                                              .read = read_offset,
                                              .end = once_end};
static const struct file_ops ops_claim = {APPENDS, .read = read_nothing};
static const struct file_ops ops_lines = {APPENDS, .open = lines_open, .read = read_offset, .end = end_line,
                                          .release = lines_release};
/* It knows by itself which requests are safe to repeat, and checks the right again for each batch. Its writes promise
 * nothing yet, so they need not wait for a late change. */
static const struct file_ops ops_buffered = {.skips = FILE_SKIPS_ONCE_AT_WRITE | FILE_SKIPS_ONCE_AT_END |
                                                      FILE_SKIPS_OPENER_AT_END,
                                             .setattr = set_nothing,
                                             .takes_attributes = file_takes_attributes,
                                             .open = buffered_open,
                                             .read = read_nothing,
                                             .write = buffered_write,
                                             .end = buffered_end,
                                             .release = buffered_release};

/* ---- Texts ---- */

static void open_text(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	readers_open(fs, req, node, file, text_open);
}

static void write_setting(struct fs *fs, const struct write *write)
{
	admin_write(fs, write, write->data, write->size);
}

#define TEXT .is_text = true, .read = text_read

static const struct file_ops ops_text = {TEXT, .open = open_text};
static const struct file_ops ops_holders = {TEXT, .open = holders_open};
static const struct file_ops ops_setting = {TEXT, .open = open_text, .setattr = set_nothing, .write = write_setting};
static const struct file_ops ops_skip = {TEXT, .open = open_text, .setattr = set_nothing, .write = skip_write};

/* ---- Texts that programs replace in pieces, or delete first ---- */

static bool draft_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	(void)fs;
	if (head->opcode == FUSE_OPEN)
		return caller_lacks_name(question->caller);
	return head->opcode == FUSE_FLUSH && caller_is_exiting(question->caller);
}

static void unlink_draft(struct fs *fs, fuse_req_t req, uint64_t node, const char *name)
{
	(void)name;
	if (draft_delete(fs, req, node))
		return;
	if (node_kind(node) == NODE_ACL)
		acl_unlink(fs, req);
	else
		reply_error(req, -EPERM);
}

static bool is_draft_writer(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	return draft_is_written_by(fs, req) || draft_is_open_in(fs, req, node);
}

static void open_draft_now(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	if ((file->flags & O_ACCMODE) != O_RDONLY) {
		draft_open(fs, req, node, file);
		return;
	}
	draft_read_by(fs, req);
	text_open(fs, req, node, file);
}

static void open_draft(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	readers_open(fs, req, node, file, open_draft_now);
}

static void read_draft(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                       const struct fuse_file_info *file)
{
	if (!draft_read(fs, req, size, position, file))
		text_read(fs, req, node, size, position, file);
}

static void release_draft(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	(void)node;
	draft_end(fs, req, file, DRAFT_RELEASED);
}

/* Creating the file changes nothing yet, and the command sent at close or fsync checks the rights itself. */
static const struct file_ops ops_draft = {.skips = FILE_SKIPS_ONCE_AT_CREATE | FILE_SKIPS_OPENER_AT_END,
                                          .is_text = true,
                                          .asks = draft_asks,
                                          .create = draft_create,
                                          .unlink = unlink_draft,
                                          .setattr = set_nothing,
                                          .takes_attributes = is_draft_writer,
                                          .open = open_draft,
                                          .read = read_draft,
                                          .write = draft_write,
                                          .end = draft_end,
                                          .release = release_draft};

/* ---- Jobs ---- */

static bool job_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	if (head->opcode == FUSE_READ)
		return splicing_asks(fs, (const void *)(head + 1), question);
	if (head->opcode == FUSE_GETATTR || head->opcode == FUSE_GETXATTR || head->opcode == FUSE_LISTXATTR)
		return job_look_asks(fs, head->nodeid, question);
	return head->opcode == FUSE_FLUSH && node_kind(head->nodeid) == NODE_TAKE_JOB &&
	       job_close_asks(fs, head->nodeid, question->caller);
}

/* The first open of a reader's `pending` file asks the leader, so that the file reaches to the log's current end. */
static void open_job(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	if (node_kind(node) == NODE_PENDING_JOB && !job_is_open(fs, node))
		readers_open(fs, req, node, file, job_open);
	else
		job_open(fs, req, node, file);
}

static void end_job(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end)
{
	if (end == DRAFT_CLOSED)
		job_flush(fs, req, file);
	else
		reply_error(req, 0);
}

/* A job file needs fewer checks: a write is a command such as `ok`, not a record, and a close only notes an exit. */
static const struct file_ops ops_job = {.skips = FILE_SKIPS_CUT_AT_WRITE | FILE_SKIPS_ONCE_AT_END |
                                                 FILE_SKIPS_OPENER_AT_END,
                                        .asks = job_asks,
                                        .attr = job_attr,
                                        .file_attr = job_file_attr,
                                        .setattr = job_touch,
                                        .xattr = job_xattr,
                                        .list_xattr = job_list_xattr,
                                        .open = open_job,
                                        .read = job_read,
                                        .write = job_write,
                                        .end = end_job,
                                        .poll = job_poll};

/* ---- Folders ---- */

static void open_folder(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	(void)fs, (void)node;
	file->fh = access_pack(access_caller(req));
	reply_open(req, file);
}

static void open_readers(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	readers_open(fs, req, node, file, open_folder);
}

static void create_reader(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	admin_change_reader(fs, req, folder, name, true);
}

static void remove_reader(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	admin_change_reader(fs, req, folder, name, false);
}

static bool top_asks(const struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	question->call = head->opcode == FUSE_LOOKUP && strcmp((const char *)(head + 1), AUTH_ACL_KEY) == 0 &&
	                 acl_is_remover(fs, question->caller);
	return question->call;
}

#define FOLDER .open = open_folder, .read = listing_read

static const struct file_ops ops_folder = {FOLDER};
static const struct file_ops ops_log = {FOLDER, .asks = stream_asks};
static const struct file_ops ops_since = {FOLDER, .lookup = since_lookup};
static const struct file_ops ops_parts = {FOLDER, .lookup = parts_lookup, .list = listing_add_parts};
static const struct file_ops ops_cluster = {FOLDER, .rmdir = admin_remove, .list = listing_add_members};
static const struct file_ops ops_top = {FOLDER, .asks = top_asks, .mkdir = admin_create_log, .rmdir = admin_remove_log,
                                        .list = listing_add_top};
static const struct file_ops ops_readers = {.lookup = readers_lookup,
                                            .mkdir = create_reader,
                                            .rmdir = remove_reader,
                                            .list = listing_add_readers,
                                            .open = open_readers,
                                            .read = listing_read};
/* Creating a file in due/, once/ or records/ appends nothing yet, so it is safe to repeat after a crash. */
static const struct file_ops ops_due = {FOLDER, .skips = FILE_SKIPS_ONCE_AT_CREATE, .create = due_create};
static const struct file_ops ops_once = {FOLDER, .skips = FILE_SKIPS_ONCE_AT_CREATE, .create = once_create};
static const struct file_ops ops_records = {FOLDER, .skips = FILE_SKIPS_ONCE_AT_CREATE, .lookup = records_lookup,
                                            .create = claim_create, .list = listing_add_records};

const struct file_ops *const file_table[OPS_COUNT] = {
	[OPS_NONE] = &ops_none,
	[OPS_FOLDER] = &ops_folder,
	[OPS_TOP] = &ops_top,
	[OPS_LOG] = &ops_log,
	[OPS_RECORDS] = &ops_records,
	[OPS_PARTS] = &ops_parts,
	[OPS_SINCE] = &ops_since,
	[OPS_PERIOD] = &ops_period,
	[OPS_DUE] = &ops_due,
	[OPS_READERS] = &ops_readers,
	[OPS_CLUSTER] = &ops_cluster,
	[OPS_TEXT] = &ops_text,
	[OPS_SETTING] = &ops_setting,
	[OPS_DRAFT] = &ops_draft,
	[OPS_HOLDERS] = &ops_holders,
	[OPS_SKIP] = &ops_skip,
	[OPS_APPEND] = &ops_append,
	[OPS_LINES] = &ops_lines,
	[OPS_CLAIM] = &ops_claim,
	[OPS_DUE_FILE] = &ops_due_file,
	[OPS_RECORD] = &ops_record,
	[OPS_STREAM] = &ops_stream,
	[OPS_PART] = &ops_part,
	[OPS_FOLLOW] = &ops_follow,
	[OPS_JOB] = &ops_job,
	[OPS_KEYS] = &ops_keys,
	[OPS_KEY] = &ops_key,
	[OPS_SPOOL] = &ops_spool,
	[OPS_SPOOL_FILE] = &ops_spool_file,
	[OPS_BUFFERED] = &ops_buffered,
	[OPS_ONCE] = &ops_once,
	[OPS_ONCE_FILE] = &ops_once_file,
};
