/* logs: the log or reader that a node belongs to. */
#include "fs/private.h"

#include <stdio.h>

int logs_of(const struct fs *fs, uint64_t node, struct service_log *log)
{
	return service_log(fs->service, node_log(&fs->keep, node), log);
}

int readers_of(const struct fs *fs, uint64_t node, struct service_reader *reader)
{
	return service_reader(fs->service, (uint32_t)node_log_number(&fs->keep, node), reader);
}

void logs_path(const struct fs *fs, uint64_t node, char path[static FS_PATH_SIZE])
{
	struct service_log log;
	struct service_reader reader;
	const char *const folder = logs_of(fs, node, &log) == 0 ? log.name : "?";
	const struct node_type *const type = node_type(node_kind(node));
	const char *const name = type->name != NULL ? type->name : node_type(type->folder)->name;
	if (node_is_of_reader(node) && readers_of(fs, node, &reader) == 0)
		snprintf(path, FS_PATH_SIZE, "%s/readers/%s/%s", folder, reader.name, name);
	else
		snprintf(path, FS_PATH_SIZE, "%s/%s", folder, name);
}
