/* tree: names and attributes. */
#include "fs/private.h"

#include "fs/file.h"
#include "fs/files/parts.h"
#include "fs/files/stream_inode.h"
#include "fs/jobs/job.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Where a link of the root points to. */
struct target {
	char path[sizeof "cluster/" + SERVICE_NAME_SIZE];
};

static int link_target(struct fs *fs, uint64_t node, struct target *target)
{
	struct service_member member;
	switch (node_kind(node)) {
	case NODE_APPEND_LINK:
		snprintf(target->path, sizeof target->path, "log/append");
		return 0;
	case NODE_RECORDS_LINK:
		snprintf(target->path, sizeof target->path, "log/records");
		return 0;
	case NODE_LOG_HELP:
	case NODE_READER_HELP:
		snprintf(target->path, sizeof target->path, "%s../status/help", node_is_of_reader(node) ? "../../" : "");
		return 0;
	case NODE_READER_TAKE:
	case NODE_READER_PENDING:
		return job_link(fs, node, false, target->path);
	default:
		if (member_by_id(fs, node_number(node), &member) != 0)
			return -ENOENT;
		snprintf(target->path, sizeof target->path, "cluster/%s", member.name);
		return 0;
	}
}

/* Gives the attributes of a node, but for a record's. */
static int attributes(struct fs *fs, uint64_t node, struct stat *attr)
{
	struct service_member member;
	struct service_state state;
	struct service_log log;
	struct target target;
	enum node_kind kind = node_kind(node);
	char *text;
	size_t size = 0;
	int rc = 0;

	if (logs_of(fs, node, &log) != 0)
		return -ESTALE;
	service_state(fs->service, &state);
	bool of_log = node_type(kind)->folder == NODE_LOG && log.time_ns != 0;
	tree_attr_begin(fs, node, of_log ? log.time_ns : state.start_ns, attr);
	if (kind == NODE_STREAM) {
		/* A server may have found a time past the end that its client knows. */
		const uint64_t base = node_log_number(&fs->keep, node);
		size = log.stream_end > base ? log.stream_end - base : 0;
	} else if (kind == NODE_MEMBER) {
		rc = member_by_id(fs, node_number(node), &member);
	} else if (S_ISLNK(attr->st_mode)) {
		rc = link_target(fs, node, &target);
		if (rc == 0)
			size = strlen(target.path);
	} else if (node_ops(fs, node)->is_text) {
		rc = text_render(fs, node, &text, &size);
		if (rc == 0)
			free(text);
		/* grep takes a file that shrinks between its fstat(2) and its lseek(2) for one with a hole, and
		 * so for binary. */
		if (rc == 0 && kind == NODE_METRICS)
			size = fs->metrics_size = size > fs->metrics_size ? size : fs->metrics_size;
	} else if (kind == NODE_READER_FOLLOW) {
		size = 1; /* it can seek, so at size 0 sendfile(2) would find its end without asking */
	}
	if (rc == 0) {
		attr->st_size = (off_t)size;
		attr->st_blocks = (blkcnt_t)((size + 511) / 512);
	}
	return rc;
}

/* Gives the node that a name in a folder stands for; in records/ records_lookup does that. */
static int find(struct fs *fs, uint64_t folder, const char *name, uint64_t *node)
{
	struct service_member member;
	if (node_kind(folder) == NODE_CLUSTER) {
		int rc = member_by_name(fs, name, &member);
		if (rc == 0)
			*node = node_id(NODE_MEMBER, member.id);
		return rc;
	}
	/* No log can have this name. It is not listed, since programs take every new name at the top for a log. */
	if (node_kind(folder) == NODE_ROOT && strcmp(name, ".help") == 0) {
		*node = node_id(NODE_HELP, 0);
		return 0;
	}
	if (node_kind(folder) == NODE_READER && name[0] == '.')
		return job_find(fs, folder, name, node);
	*node = node_kind(folder) == NODE_LOG ? alias_find(name) : 0;
	if (*node != 0 && node_is_plain(folder))
		return 0;
	/* Another log may be bound over log/. */
	enum node_kind kind = *node != 0 ? NODE_APPEND : node_find(node_kind(folder), name);
	if (kind == NODE_NONE || (node_needs_spool(kind) && fs->spool.spool == NULL))
		return -ENOENT;
	struct service_log log;
	if (logs_of(fs, folder, &log) != 0)
		return -ESTALE;
	/* The file's size must not shrink by a trim: who opens it after one sees another node. */
	if (kind == NODE_STREAM)
		return node_make(&fs->keep, log.id, kind, log.stream_begin, node);
	if (node_kind(folder) == NODE_READER)
		return node_make(&fs->keep, log.id, kind, node_log_number(&fs->keep, folder), node);
	uint64_t number = node_kind(folder) == NODE_MEMBER ? node_number(folder) : tree_number(fs, kind);
	if (kind == NODE_LEADER && number == 0)
		return -ENOENT;
	if (kind == NODE_BUFFERED)
		return node_buffered(&fs->keep, log.id, number, node);
	*node = node_in(log.id, kind, number);
	return 0;
}

static void look_up(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);

static void look_up_stream(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	look_up(fs, req, settle->node, node_type(NODE_STREAM)->name);
}

static void look_up(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	uint64_t node;
	if (node_ops(fs, folder)->lookup != NULL && strlen(name) <= NAME_MAX) {
		node_ops(fs, folder)->lookup(fs, req, folder, name);
		return;
	}
	/* The kernel passes longer ones on. */
	int rc = strlen(name) > NAME_MAX ? -ENAMETOOLONG : find(fs, folder, name, &node);
	if (rc == 0)
		rc = access_ask(fs, access_caller(req), node, false);
	if (rc == 0 && draft_is_gone(fs, req, node))
		rc = -ENOENT;
	if (rc == 0 && node_kind(node) == NODE_STREAM &&
	    settle_first(fs, req, &(struct settle){.again = look_up_stream, .node = folder}))
		return;
	if (rc == 0)
		tree_entry(fs, req, node);
	else
		reply_error(req, rc);
}

/* Whether what a name stands for depends on where the log ends. The kernel caches none of these names. */
static bool names_end(const struct fs *fs, uint64_t folder, const char *name)
{
	struct service_log log;
	uint64_t number;
	if (logs_of(fs, folder, &log) != 0)
		return false;
	switch (node_kind(folder)) {
	case NODE_RECORDS:
		return records_offset(name, &number) && number >= log.next_offset;
	case NODE_PARTS:
		return strspn(name, "0123456789") == PARTS_DIGITS && strtoull(name, NULL, 10) >= log.next_offset;
	default:
		return node_kind(folder) == NODE_SINCE || node_find(node_kind(folder), name) == NODE_STREAM;
	}
}

static void look_up_now(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	const bool of_record = node_kind(settle->node) == NODE_RECORDS || node_kind(settle->node) == NODE_PARTS;
	if (settle->freshness == SERVICE_LAGGING && of_record && names_end(fs, settle->node, settle->name))
		reply_error(req, service_absence(settle->freshness));
	else
		look_up(fs, req, settle->node, settle->name);
}

void tree_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	if (names_end(fs, folder, name))
		settle_fresh(fs, req, &(struct settle){.again = look_up_now, .node = folder, .name = name});
	else
		look_up(fs, req, folder, name);
}

void tree_entry(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct stat attr;
	const int rc = attributes(fs, node, &attr);
	if (rc == 0)
		tree_own(fs, req, node, &attr);
	if (rc == 0 && node_kind(node) == NODE_STREAM)
		stream_inode_show(fs, req, node, true, &attr);
	if (rc == 0)
		reply_entry(req, node, &attr);
	else
		reply_error(req, rc);
}

static void stat_stream(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	tree_attr(fs, req, settle->node);
}

static void stat_part(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	parts_attr(fs, req, settle->node);
}

void tree_part_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	if (settle_shows_end(fs, node))
		settle_fresh(fs, req, &(struct settle){.again = stat_part, .node = node});
	else
		parts_attr(fs, req, node);
}

void tree_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct stat attr;
	if (node_kind(node) == NODE_STREAM &&
	    settle_first(fs, req, &(struct settle){.again = stat_stream, .node = node}))
		return;
	int rc = attributes(fs, node, &attr);
	if (rc == 0)
		tree_own(fs, req, node, &attr);
	if (rc == 0 && node_kind(node) == NODE_STREAM)
		stream_inode_show(fs, req, node, false, &attr);
	if (rc == 0)
		reply_attr(req, node, &attr);
	else
		reply_error(req, rc);
}

void tree_link(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct target target;
	int rc = S_ISLNK(node_type(node_kind(node))->mode) ? link_target(fs, node, &target) : -EINVAL;
	if (node_kind(node) == NODE_APPEND_LINK)
		alias_choose(&fs->aliases, uv_now(fs->poll.loop), target.path);
	else if (rc == 0 && (node_kind(node) == NODE_READER_TAKE || node_kind(node) == NODE_READER_PENDING))
		rc = job_link(fs, node, true, target.path);
	if (rc == 0)
		reply_link(req, target.path);
	else
		reply_error(req, rc);
}
