/* logs: the log or reader that a node belongs to. */
#include "fs/private.h"

#include <stdio.h>
#include <string.h>

int logs_of(const struct fs *fs, uint64_t node, struct service_log *log)
{
	return service_log(fs->service, node_log(&fs->keep, node), log);
}

int readers_of(const struct fs *fs, uint64_t node, struct service_reader *reader)
{
	return service_reader(fs->service, (uint32_t)node_log_number(&fs->keep, node), reader);
}

/* Appends to a path the folders above a kind of file, and then its name if that is known. */
static void add_names(const struct fs *fs, uint64_t node, enum node_kind kind, char path[static FS_PATH_SIZE])
{
	struct service_log log;
	struct service_reader reader;
	struct service_member member;
	const char *name = node_type(kind)->name;
	if (node_type(kind)->folder > NODE_ROOT)
		add_names(fs, node, node_type(kind)->folder, path);
	if (kind == NODE_LOG)
		name = logs_of(fs, node, &log) == 0 ? log.name : "?";
	else if (kind == NODE_READER)
		name = readers_of(fs, node, &reader) == 0 ? reader.name : "?";
	else if (kind == NODE_MEMBER)
		name = member_by_id(fs, node_number(node), &member) == 0 ? member.name : "?";
	else if (kind == NODE_TAKE_JOB || kind == NODE_PENDING_JOB)
		name = node_type(kind == NODE_TAKE_JOB ? NODE_READER_TAKE : NODE_READER_PENDING)->name;
	const size_t size = strlen(path);
	if (name != NULL)
		snprintf(path + size, FS_PATH_SIZE - size, "%s%s", size > 0 ? "/" : "", name);
}

void logs_path(const struct fs *fs, uint64_t node, char path[static FS_PATH_SIZE])
{
	snprintf(path, FS_PATH_SIZE, "%s", node_kind(node) > NODE_ROOT ? "" : ".");
	if (node_kind(node) > NODE_ROOT)
		add_names(fs, node, node_kind(node), path);
}
