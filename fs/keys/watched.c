/* watched: what fs/inotify/ needs from the table of nodes. */
#include "fs/keys/private.h"

#include <string.h>
#include <sys/param.h>

static bool is_plain(const struct key_node *node)
{
	return node->state.condition == SERVICE_VERSION_ANY && node->state.list != KEY_TEMPORARY;
}

/* Whether the node's last known version is below `end`, and inotify watchers do not know of its removal. */
static bool was_seen(const struct key_node *node, uint64_t end)
{
	return node->state.stamp.version >= node->removed_end && node->state.stamp.version < end;
}

uint64_t keys_next_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after)
{
	uint64_t lowest = 0;
	for (const struct key_node *node = NULL; (node = nodes_next(fs, log, key, node)) != NULL;)
		if (is_plain(node) && node->state.id > after && (lowest == 0 || node->state.id < lowest))
			lowest = node->state.id;
	return lowest;
}

uint64_t keys_next_older_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after,
                              uint64_t version)
{
	uint64_t id = keys_next_node(fs, log, key, after);
	while (id != 0 && nodes_find(fs, id)->state.stamp.version >= version)
		id = keys_next_node(fs, log, key, id);
	return id;
}

uint64_t keys_next_earlier_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after,
                                uint64_t version)
{
	uint64_t id = keys_next_node(fs, log, key, after);
	while (id != 0 && nodes_find(fs, id)->born_end > version)
		id = keys_next_node(fs, log, key, id);
	return id;
}

bool keys_is_announced(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t told)
{
	for (const struct key_node *node = NULL; (node = nodes_next(fs, log, key, node)) != NULL;)
		if (is_plain(node) && (node->state.announced || was_seen(node, told)))
			return true;
	return false;
}

void keys_announce(struct fs *fs, uint32_t log, struct service_bytes key, bool exists, uint64_t version)
{
	for (struct key_node *node = NULL; (node = nodes_next(fs, log, key, node)) != NULL;) {
		node->state.announced = exists;
		const bool is_removed = !exists && node->state.stamp.version < MIN(version, SERVICE_VERSION_NONE);
		node->removed_end = is_removed ? node->state.stamp.version + 1 : 0;
	}
}

uint64_t keys_some_node(struct fs *fs, uint32_t log, struct service_bytes key)
{
	struct service_key_name name = {.version = SERVICE_VERSION_ANY, .size = key.size};
	const uint64_t id = keys_next_node(fs, log, key, 0);
	if (id != 0 || key.size > SERVICE_KEY_NAME_MAX)
		return id;
	memcpy(name.key, key.data, key.size);
	const struct key_node *const node = nodes_add(fs, log, &name);
	return node != NULL ? node->state.id : 0;
}

bool keys_node_attr(const struct fs *fs, uint64_t id, struct stat *attr)
{
	const struct key_node *const node = nodes_find(fs, id);
	if (node == NULL)
		return false;
	names_attr(fs, node, LIST_FIRST(&node->files), attr);
	attr->st_uid = node->owner != 0 ? node->owner : attr->st_uid;
	return true;
}

bool keys_has_nodes(const struct fs *fs, uint32_t log)
{
	for (int list = 0; list < KEY_LIST_COUNT; list++)
		if (fs->keys->log_counts[log % SERVICE_LOG_SLOTS][list] > 0)
			return true;
	return false;
}

void keys_each_seen(const struct fs *fs, uint32_t log,
                    void (*cb)(void *arg, struct service_bytes key, uint64_t version), void *arg)
{
	for (int list = 0; list < KEY_LIST_COUNT; list++) {
		if (fs->keys->log_counts[log % SERVICE_LOG_SLOTS][list] == 0)
			continue;
		for (const struct key_node *node = TAILQ_FIRST(&fs->keys->lists[list]); node != NULL;
		     node = TAILQ_NEXT(node, link))
			if (node->state.log == log && is_plain(node) && was_seen(node, SERVICE_VERSION_NONE))
				cb(arg, (struct service_bytes){node->key, node->key_size}, node->state.stamp.version);
	}
}

void keys_count_lookup(struct fs *fs, uint64_t id)
{
	struct key_node *const node = nodes_find(fs, id);
	if (node != NULL)
		node->state.lookups++;
}
