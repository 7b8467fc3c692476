/* requests: answers the toucher's requests.
 *
 * Each is answered at once: a caller whose request was read cannot be killed until it has the answer. Only the current
 * task's call succeeds. The toucher is not a user, so the access policy does not apply; it never reads or lists
 * anything.
 *
 * The kernel caches names and attributes for all users together. Answers meant only for the toucher have a cache time
 * of 0, so the kernel asks again for anybody else. */
#include "fs/inotify/private.h"

#include "fs/keys/keys.h"
#include "service/text/key_name.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* When a lookup fails, the kernel drops the cached name for all users, except after this error. */
#define NOT_NOW (-EINTR)

/* Returns the inotify state if the request comes from the helper process during a task, otherwise NULL. */
static struct inotify *of_toucher(fuse_req_t req)
{
	struct inotify *const inotify = ((struct fs *)fuse_req_userdata(req))->inotify;
	if (inotify == NULL || !inotify->busy)
		return NULL;
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	return caller->pid == inotify->toucher.pid && caller->uid == inotify->uid ? inotify : NULL;
}

static bool is_named(const struct touch *task, uint64_t folder, const char *name)
{
	return folder == task->folder && strcmp(name, task->message.name) == 0;
}

/* Whether only the helper process can see this folder: its hidden folder, a dummy folder, or keys/ of a removed log. */
static bool is_hidden(const struct inotify *inotify, uint64_t node)
{
	struct service_log log;
	if (node_kind(node) == NODE_KEYS)
		return logs_of(inotify->fs, node, &log) != 0;
	return node_kind(node) == NODE_SINCE && node_is_plain(node) && node_number(node) != 0;
}

/* Shows the helper process as the file's owner, uncached: the kernel lets only the owner set a time, and checks a
 * folder's mode itself. Another user's simultaneous check may see this. Its result is the same (may_lend), except that
 * a change of a folder may reach us and be refused here. The helper's own user may get a stat, but no open. */
static void lend(const struct inotify *inotify, struct fuse_entry_param *entry)
{
	struct stat *const attr = &entry->attr;
	const mode_t needed = S_ISDIR(attr->st_mode) ? S_IRWXU : 0;
	if (inotify->uid == 0 || (attr->st_uid == inotify->uid && (attr->st_mode & needed) == needed))
		return;
	attr->st_uid = inotify->uid;
	attr->st_mode |= needed != 0 ? needed | S_IWGRP | S_IWOTH : 0;
	entry->attr_timeout = 0;
}

void inotify_reply(fuse_req_t req, struct fuse_entry_param *entry)
{
	const struct fs *const fs = fuse_req_userdata(req);
	const struct inotify *const inotify = of_toucher(req);
	if (fs->inotify == NULL)
		return;
	/* Do not cache logs during the helper's rmdir, or it could hit the real folder instead of its dummy. */
	if (fs->inotify->busy && fs->inotify->task.message.call == TOUCHER_RMDIR && node_kind(entry->ino) == NODE_LOG)
		entry->entry_timeout = 0;
	if (inotify == NULL) {
		watched_note(fs->inotify, entry->ino);
		return;
	}
	if (entry->ino == INOTIFY_HIDDEN) {
		entry->attr.st_uid = inotify->uid;
		entry->attr.st_mode = S_IFDIR | S_IRWXU;
		entry->attr.st_size = inotify->toucher.pid;
	}
	if (is_hidden(inotify, entry->ino) ||
	    (entry->ino == inotify->task.node && inotify->task.message.call == TOUCHER_DELETE))
		entry->entry_timeout = 0;
	lend(inotify, entry);
}

bool inotify_admits(fuse_req_t req, uint64_t node)
{
	struct fs *const fs = fuse_req_userdata(req);
	if (node_kind(node) != NODE_KEYS || of_toucher(req) != NULL)
		return true;
	const int rc = audience_admit(fs, access_caller(req), node);
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0;
}

/* Answers a request of the helper process with the attributes of the file that its task names. */
static void reply_file(const struct inotify *inotify, fuse_req_t req,
                       void (*reply)(fuse_req_t req, uint64_t node, const struct stat *attr))
{
	const struct touch *const task = &inotify->task;
	const uint64_t begin = node_log_number(&inotify->fs->keep, task->node);
	struct service_log log;
	struct stat attr;
	const bool of_key = node_kind(task->node) == NODE_KEY;
	if (of_key ? !keys_node_attr(inotify->fs, task->node, &attr) : logs_of(inotify->fs, task->node, &log) != 0) {
		reply_quietly(req, -ENOENT);
		return;
	}
	if (of_key) {
		attr.st_mode |= S_IWUSR;
		keys_note_touch(inotify->fs, task->node, (uint64_t)attr.st_size);
		reply(req, task->node, &attr);
		return;
	}
	const uint64_t end = node_kind(task->node) == NODE_PART ? touches_part_end(inotify->log, task->known)
	                                                        : log.stream_end;
	tree_attr_begin(inotify->fs, task->node, log.time_ns, &attr);
	attr.st_size = end > begin ? (off_t)(end - begin) : 0;
	attr.st_blocks = (attr.st_size + 511) / 512;
	/* A changed size or time would drop the pages of a program that has mapped the part. So expire the attributes
	 * now: the kernel ignores an answer if they expired while it waited for it. */
	if (task->message.call == TOUCHER_DELETE)
		watched_in_kernel(inotify->fs, task->node);
	reply(req, task->node, &attr);
}

/* Answers with a folder's attributes, without checking that its log still exists. */
static void reply_folder(const struct inotify *inotify, fuse_req_t req, uint64_t node,
                         void (*reply)(fuse_req_t req, uint64_t node, const struct stat *attr))
{
	struct service_state state;
	struct stat attr;
	service_state(inotify->fs->service, &state);
	tree_attr_begin(inotify->fs, node, state.start_ns, &attr);
	reply(req, node, &attr);
}

static void look_up_at_top(struct inotify *inotify, fuse_req_t req)
{
	struct touch *const task = &inotify->task;
	const bool needed = top_needs(inotify, task);
	task->has_decoy = needed && task->message.call == TOUCHER_RMDIR;
	if (task->has_decoy)
		reply_folder(inotify, req, task->node, reply_entry);
	else
		reply_quietly(req, needed ? -ENOENT : NOT_NOW);
}

/* Finds the key's current node for the task. The task's own lookup may make the kernel forget the old one. */
static void renew_node(struct inotify *inotify)
{
	struct touch *const task = &inotify->task;
	struct service_key_name name;
	const uint32_t log = node_log(&inotify->fs->keep, task->folder);
	const uint64_t node = service_key_name_parse(&name, task->message.name) == 0
	                              ? keys_some_node(inotify->fs, log, (struct service_bytes){name.key, name.size})
	                              : 0;
	task->node = node != 0 ? node : task->node;
}

static void look_up_named(struct inotify *inotify, fuse_req_t req)
{
	struct touch *const task = &inotify->task;
	struct service_log log;
	int rc = task->message.call == TOUCHER_CREATE || task->message.call == TOUCHER_EVICT ? -ENOENT : 0;
	if (rc == 0 && node_kind(task->folder) == NODE_LOG) {
		rc = logs_of(inotify->fs, task->folder, &log) == 0 ? 0 : -ENOENT;
		if (rc == 0)
			rc = node_make(&inotify->fs->keep, log.id, NODE_STREAM, log.stream_begin, &task->node);
	}
	if (rc == 0 && node_kind(task->folder) == NODE_KEYS)
		renew_node(inotify);
	if (rc == 0)
		reply_file(inotify, req, reply_entry);
	else
		reply_quietly(req, rc);
}

bool inotify_lookup(fuse_req_t req, uint64_t folder, const char *name)
{
	struct inotify *const inotify = of_toucher(req);
	struct service_log log;
	if (inotify == NULL)
		return false;
	struct fs *const fs = inotify->fs;
	const enum node_kind kind = node_find(node_kind(folder), name);
	/* Find parts/ or keys/ only for the task's own log, whose name a new log may have taken. If the kernel cached
	 * the new log's folder now, a watcher would need no lookup, and we would never track it. */
	const bool is_own_folder = (kind == NODE_PARTS || kind == NODE_KEYS) &&
	                           node_in(node_log(&fs->keep, folder), kind, 0) == inotify->task.folder;
	if (is_named(&inotify->task, folder, name) && toucher_is_at_top(inotify->task.message.call))
		look_up_at_top(inotify, req);
	else if (is_named(&inotify->task, folder, name))
		look_up_named(inotify, req);
	else if (folder == INOTIFY_HIDDEN && strtoull(name, NULL, 10) == inotify->task.folder)
		reply_folder(inotify, req, inotify->task.folder, reply_entry);
	else if (is_own_folder || kind == NODE_SINCE || kind == NODE_LOG)
		tree_entry(fs, req, node_in(node_log(&fs->keep, folder), kind, 0));
	else if (node_kind(folder) == NODE_ROOT && strcmp(name, TOUCHER_FOLDER) == 0)
		tree_entry(fs, req, INOTIFY_HIDDEN);
	else if (node_kind(folder) == NODE_ROOT && service_log_find(fs->service, name, &log) == 0)
		tree_log_entry(req, log.id);
	else
		reply_quietly(req, NOT_NOW);
	return true;
}

bool inotify_attr(fuse_req_t req, uint64_t node)
{
	const struct inotify *const inotify = of_toucher(req);
	if (inotify == NULL || (S_ISDIR(node_type(node_kind(node))->mode) && !is_hidden(inotify, node)))
		return false;
	if (is_hidden(inotify, node))
		reply_folder(inotify, req, node, reply_attr);
	else if (node == inotify->task.node)
		reply_file(inotify, req, reply_attr);
	else
		reply_quietly(req, NOT_NOW);
	return true;
}

bool inotify_setattr(fuse_req_t req, uint64_t node)
{
	if (node_kind(node) != NODE_KEYS)
		return inotify_attr(req, node);
	const struct inotify *const inotify = of_toucher(req);
	const bool ours = inotify != NULL && node == inotify->task.node;
	if (ours && !inotify_attr(req, node))
		tree_attr(inotify->fs, req, node);
	return ours;
}

/* Returns the inotify state if the request is the helper's current task, with this call and name; otherwise NULL. */
static const struct inotify *of_task(fuse_req_t req, enum toucher_call call, uint64_t folder, const char *name)
{
	const struct inotify *const inotify = of_toucher(req);
	return inotify != NULL && inotify->task.message.call == call && is_named(&inotify->task, folder, name) ? inotify
	                                                                                                       : NULL;
}

bool inotify_mknod(fuse_req_t req, uint64_t folder, const char *name)
{
	const struct inotify *const inotify = of_task(req, TOUCHER_CREATE, folder, name);
	if (inotify != NULL && node_kind(folder) == NODE_KEYS)
		renew_node(of_toucher(req));
	if (inotify != NULL)
		reply_file(inotify, req, reply_entry);
	return inotify != NULL;
}

bool inotify_unlink(fuse_req_t req, uint64_t folder, const char *name)
{
	const bool ours = of_task(req, TOUCHER_DELETE, folder, name) != NULL;
	if (ours)
		reply_quietly(req, 0);
	return ours;
}

/* Refuses a mkdir or rmdir of a helper process outside its task, as after a kill: it must not reach a real log. */
static bool refuses_stray(fuse_req_t req)
{
	const bool stray = of_toucher(req) != NULL || caller_is_named(fuse_req_ctx(req)->pid, TOUCHER_NAME);
	if (stray)
		reply_quietly(req, -EPERM);
	return stray;
}

bool inotify_mkdir(fuse_req_t req, uint64_t folder, const char *name)
{
	const struct inotify *const inotify = of_task(req, TOUCHER_MKDIR, folder, name);
	if (inotify == NULL)
		return refuses_stray(req);
	reply_folder(inotify, req, inotify->task.node, reply_entry);
	return true;
}

bool inotify_rmdir(fuse_req_t req, uint64_t folder, const char *name)
{
	const struct inotify *const inotify = of_task(req, TOUCHER_RMDIR, folder, name);
	if (inotify == NULL)
		return refuses_stray(req);
	/* ESTALE makes the kernel look the name up again, and that lookup returns the dummy folder. */
	reply_quietly(req, inotify->task.has_decoy ? 0 : -ESTALE);
	return true;
}

bool inotify_open(fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	const struct inotify *const inotify = node_kind(node) == NODE_KEY ? of_toucher(req) : NULL;
	if (inotify == NULL || inotify->task.message.call != TOUCHER_WRITE || node != inotify->task.node)
		return false;
	struct handle *const handle = handle_create(req, &handle_key, node, access_caller(req));
	file->direct_io = 1;
	file->noflush = 1;
	if (handle != NULL)
		handle_open(req, file, handle);
	return true;
}
