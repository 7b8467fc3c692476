/* tree_node: the numbers and attributes of nodes, as far as they need no knowledge of any kind of file. */
#include "fs/private.h"

#define SECOND_NS 1000000000U

void tree_attr_begin(const struct fs *fs, uint64_t node, uint64_t time_ns, struct stat *attr)
{
	const struct node_type *type = node_type(node_kind(node));
	const struct timespec time = {.tv_sec = (time_t)(time_ns / SECOND_NS), .tv_nsec = (long)(time_ns % SECOND_NS)};
	/* Folders also report a link count of 1: their subfolders are not counted. */
	*attr = (struct stat){.st_ino = node_log_ino(&fs->keep, node),
	                      .st_mode = access_mode(fs, node_kind(node)),
	                      .st_nlink = 1,
	                      .st_uid = fs->auth->owner,
	                      .st_gid = fs->auth->group,
	                      .st_blksize = type->block_size,
	                      .st_atim = time,
	                      .st_mtim = time,
	                      .st_ctim = time};
}

uint64_t tree_number(struct fs *fs, enum node_kind kind)
{
	struct service_state state;
	switch (kind) {
	case NODE_APPEND:
	case NODE_LINES:
	case NODE_BUFFERED:
	case NODE_CLAIM:
	case NODE_DUE_FILE:
	case NODE_ONCE_FILE:
	case NODE_KEY:
	case NODE_PERIOD:
		/* Give each lookup a fresh node, because the kernel allows only one write at a time per node. */
		return fs->keep.head->lookups = (fs->keep.head->lookups + 1) & NODE_NUMBER_MAX;
	case NODE_LEADER:
		service_state(fs->service, &state);
		return state.leader;
	case NODE_SELF:
		service_state(fs->service, &state);
		return state.self;
	default:
		return 0;
	}
}

void tree_own(const struct fs *fs, fuse_req_t req, uint64_t node, struct stat *attr)
{
	const enum node_kind kind = node_kind(node);
	if (!node_appends(node) && kind != NODE_KEYS && kind != NODE_KEY)
		return;
	const struct auth_principal caller = access_caller(req);
	struct service_log log;
	if (caller.uid == 0 || caller.uid == fs->auth->owner || logs_of(fs, node, &log) != 0 ||
	    auth_authorize(fs->auth, &caller, AUTH_PRODUCE, log.name) != 0)
		return;
	attr->st_uid = caller.uid;
	attr->st_mode |= kind == NODE_KEYS ? 0700 : 0600;
}

void tree_log_entry(fuse_req_t req, uint32_t log)
{
	const struct fs *fs = fuse_req_userdata(req);
	const uint64_t node = node_in(log, NODE_LOG, 0);
	struct service_state state;
	struct stat attr;
	service_state(fs->service, &state);
	tree_attr_begin(fs, node, state.start_ns, &attr);
	reply_entry(req, node, &attr);
}
