/* nodes: the table of keys' nodes, by id and by key, and the memory of their contents.
 *
 * Unlike the mount's other node ids, these encode only their log. No id is used twice, so one that is not in the table
 * is stale, and the kernel looks its name up again. */
#include "fs/keys/private.h"

#include "base/hash/hash.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)
#define GOLDEN UINT64_C(0x9e3779b97f4a7c15)

static const uint32_t moves[KEY_LIST_COUNT] = {
	[KEY_LISTED] = STATE(KEY_LISTED) | STATE(KEY_NAMED) | STATE(KEY_OPEN) | STATE(KEY_TEMPORARY),
	[KEY_NAMED] = STATE(KEY_NAMED) | STATE(KEY_OPEN),
	[KEY_OPEN] = STATE(KEY_NAMED) | STATE(KEY_OPEN),
	[KEY_TEMPORARY] = STATE(KEY_OPEN),
};

uint64_t keys_hash(uint32_t log, struct service_bytes key)
{
	uint64_t hash = FNV_BASIS + log * GOLDEN;
	for (uint32_t i = 0; i < key.size; i++)
		hash = (hash ^ ((const unsigned char *)key.data)[i]) * FNV_PRIME;
	hash = (hash ^ hash >> 32) * GOLDEN;
	return hash ^ hash >> 32;
}

uint64_t keys_hash_name(uint32_t log, const struct service_key_name *name)
{
	return keys_hash(log, keys_key(name)) + name->version * GOLDEN;
}

/* ---- Contents ---- */

int nodes_resize(struct fs *fs, struct buffer *content, struct pools_charge *charge, uint64_t size)
{
	if (size > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	size_t capacity = BUFFER_CAPACITY_MIN;
	while (capacity < size)
		capacity *= 2;
	if (size > content->capacity && pools_ask(fs, charge, capacity) != 0)
		return -ENOMEM;
	if (size > content->size) {
		if (buffer_reserve(content, size - content->size) != 0)
			return -ENOMEM;
		memset(buffer_end(content), 0, size - content->size);
	}
	content->size = size;
	return 0;
}

int nodes_fill(struct fs *fs, struct buffer *content, struct pools_charge *charge, const void *data, size_t size)
{
	const int rc = nodes_resize(fs, content, charge, size);
	if (rc == 0 && size > 0)
		memcpy(content->data, data, size);
	return rc;
}

int nodes_restore(struct fs *fs, struct buffer *content, struct pools_charge *charge, const void *data, size_t size)
{
	if (size > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	const int rc = size > 0 ? buffer_add(content, data, size) : 0;
	pools_set(fs, charge, content->capacity);
	return rc;
}

void nodes_empty(struct fs *fs, struct buffer *content, struct pools_charge *charge)
{
	pools_set(fs, charge, 0);
	buffer_finish(content);
}

/* ---- The table ---- */

struct key_node *nodes_find(const struct fs *fs, uint64_t id)
{
	struct key_node *node = LIST_FIRST(&fs->keys->by_id[node_number(id) % KEYS_BUCKETS]);
	while (node != NULL && node->state.id != id)
		node = LIST_NEXT(node, by_id);
	return node;
}

static size_t bucket_of(uint32_t log, struct service_bytes key)
{
	return hash_name(log, key.data, key.size) % KEYS_BUCKETS;
}

struct key_node *nodes_next(const struct fs *fs, uint32_t log, struct service_bytes key, const struct key_node *after)
{
	struct key_node *node = after != NULL ? LIST_NEXT(after, by_key)
	                                      : LIST_FIRST(&fs->keys->by_key[bucket_of(log, key)]);
	while (node != NULL &&
	       (node->state.log != log || node->key_size != key.size || memcmp(node->key, key.data, key.size) != 0))
		node = LIST_NEXT(node, by_key);
	return node;
}

static uint32_t *log_counts(struct keys *keys, const struct key_node *node)
{
	return keys->log_counts[node->state.log % SERVICE_LOG_SLOTS];
}

static bool is_idle(enum key_list list)
{
	return list == KEY_LISTED || list == KEY_NAMED;
}

/* Does not assert that a KEY_OPEN node has files: a hand-over loads them after the node. */
static void assert_invariants(const struct key_node *node)
{
	assert(!is_idle(node->state.list) || (LIST_EMPTY(&node->files) && node->content.size == 0));
	assert(!node->is_sent || node->state.list == KEY_TEMPORARY);
}

static void leave_list(struct keys *keys, struct key_node *node)
{
	TAILQ_REMOVE(&keys->lists[node->state.list], node, link);
	keys->counts[node->state.list]--;
	log_counts(keys, node)[node->state.list]--;
	pools_set(keys->fs, &node->slot, 0);
}

static void join_list(struct keys *keys, struct key_node *node, enum key_list list)
{
	node->state.list = list;
	TAILQ_INSERT_TAIL(&keys->lists[list], node, link);
	keys->counts[list]++;
	log_counts(keys, node)[list]++;
	node->slot = (struct pools_charge){.kind = POOLS_TEMPORARY_FILES, .uid = node->charge.uid};
	pools_set(keys->fs, &node->slot, list == KEY_TEMPORARY);
	assert_invariants(node);
}

static void drop(struct fs *fs, struct key_node *node)
{
	assert(LIST_EMPTY(&node->files) && !node->is_sent);
	leave_list(fs->keys, node);
	LIST_REMOVE(node, by_id);
	LIST_REMOVE(node, by_key);
	nodes_empty(fs, &node->content, &node->charge);
	free(node->key);
	free(node);
}

/* Chooses the node to evict from a full list: the oldest, but a log that fills half the list spares small logs. */
static struct key_node *displaced_by(struct keys *keys, const struct key_node *node, enum key_list list)
{
	struct key_node *oldest = TAILQ_FIRST(&keys->lists[list]);
	while (log_counts(keys, node)[list] >= KEYS_IDLE_MAX / 2 && log_counts(keys, oldest)[list] <= KEYS_IDLE_FEW) {
		leave_list(keys, oldest);
		join_list(keys, oldest, list);
		oldest = TAILQ_FIRST(&keys->lists[list]);
	}
	return oldest;
}

void nodes_move(struct fs *fs, struct key_node *node, enum key_list list)
{
	assert(STATE_IN(list, moves[node->state.list]));
	leave_list(fs->keys, node);
	if (is_idle(list) && fs->keys->counts[list] >= KEYS_IDLE_MAX)
		drop(fs, displaced_by(fs->keys, node, list));
	join_list(fs->keys, node, list);
}

void nodes_tidy(struct fs *fs, struct key_node *node)
{
	if (node->state.list == KEY_TEMPORARY)
		return;
	if (!LIST_EMPTY(&node->files)) {
		nodes_move(fs, node, KEY_OPEN);
	} else if (node->state.lookups == 0) {
		drop(fs, node);
	} else if (node->state.list == KEY_OPEN) {
		nodes_empty(fs, &node->content, &node->charge);
		nodes_move(fs, node, KEY_NAMED);
	}
}

int nodes_rename(struct fs *fs, struct key_node *node, const struct service_key_name *name)
{
	char *const key = malloc(name->size + 1);
	if (key == NULL)
		return -ENOMEM;
	if (node->key != NULL)
		LIST_REMOVE(node, by_key);
	free(node->key);
	node->key = memcpy(key, name->key, name->size + 1);
	node->key_size = name->size;
	node->state.condition = name->version;
	node->hash = keys_hash(node->state.log, keys_key(name));
	LIST_INSERT_HEAD(&fs->keys->by_key[bucket_of(node->state.log, keys_key(name))], node, by_key);
	return 0;
}

void nodes_name(const struct key_node *node, struct service_key_name *name)
{
	name->version = node->state.condition;
	name->size = node->key_size;
	memcpy(name->key, node->key, node->key_size + 1);
}

static struct key_node *insert(struct fs *fs, const struct key_node_state *state, const struct service_key_name *name)
{
	struct key_node *const node = calloc(1, sizeof *node);
	if (node == NULL)
		return NULL;
	node->state = *state;
	node->charge = (struct pools_charge){.uid = access_unpack(state->creator).uid, .kind = POOLS_TEMPORARY_BYTES};
	if (nodes_rename(fs, node, name) != 0) {
		free(node);
		return NULL;
	}
	LIST_INSERT_HEAD(&fs->keys->by_id[node_number(state->id) % KEYS_BUCKETS], node, by_id);
	join_list(fs->keys, node, state->list);
	return node;
}

struct key_node *nodes_add(struct fs *fs, uint32_t log, const struct service_key_name *name)
{
	struct key_node_state state = {.log = log, .list = KEY_LISTED, .stamp = {.version = SERVICE_VERSION_NONE}};
	if (node_make(&fs->keep, log, NODE_KEY, tree_number(fs, NODE_KEY), &state.id) != 0)
		return NULL;
	struct key_node *const node = insert(fs, &state, name);
	if (node != NULL)
		nodes_move(fs, node, KEY_LISTED);
	return node;
}

int keys_table_create(struct fs *fs)
{
	fs->keys = calloc(1, sizeof *fs->keys);
	if (fs->keys == NULL)
		return -ENOMEM;
	for (int list = 0; list < KEY_LIST_COUNT; list++)
		TAILQ_INIT(&fs->keys->lists[list]);
	fs->keys->fs = fs;
	TAILQ_INIT(&fs->keys->changes);
	TAILQ_INIT(&fs->keys->overdue);
	TAILQ_INIT(&fs->keys->turns);
	TAILQ_INIT(&fs->keys->sizings);
	const int rc = visits_create(fs);
	if (rc != 0)
		free(fs->keys);
	return rc;
}

void keys_table_clear(struct fs *fs)
{
	timer_stop(&fs->timers, &fs->keys->expiry);
	for (int list = 0; list < KEY_LIST_COUNT; list++)
		for (struct key_node *node = TAILQ_FIRST(&fs->keys->lists[list]), *next; node != NULL; node = next) {
			next = TAILQ_NEXT(node, link);
			drop(fs, node);
		}
}

void keys_table_destroy(struct fs *fs)
{
	keys_table_clear(fs);
	visits_destroy(fs);
	sightings_finish(&fs->keys->sightings);
	for (size_t i = 0; i < KEYS_LAST_PAGES; i++)
		buffer_finish(&fs->keys->last_pages[i].keys);
	free(fs->keys);
}

/* ---- From one process to the next: the callers, and then each node with its key and content ---- */

struct saved {
	struct key_node_state state;
	uint32_t key_size, content_size;
};
static_assert(KEYS_CALLERS == 256, "other versions read so many");
FORMAT(key_caller, 40, AT(until_ms, 0) && AT(written, 8) && AT(size, 16) && AT(deleted, 24) && AT(process, 32) &&
       AT(has_read, 36) && AT(is_unstored, 37));
FORMAT(key_node_state, 80, AT(id, 0) && AT(lookups, 8) && AT(condition, 16) && AT(used_ms, 24) && AT(creator, 32) &&
       AT(stamp, 40) && AT(log, 64) && AT(list, 68) && AT(blind, 72) && AT(of_editor, 73) && AT(spoiled, 74) &&
       AT(announced, 75));
FORMAT(saved, 88, AT(state, 0) && AT(key_size, 80) && AT(content_size, 84));

static int add_saved(struct buffer *all, const struct key_node *node)
{
	const struct saved saved = {node->state, node->key_size, (uint32_t)node->content.size};
	if (buffer_add(all, &saved, sizeof saved) != 0 || buffer_add(all, node->key, node->key_size) != 0)
		return -ENOMEM;
	return buffer_add(all, node->content.data, node->content.size);
}

int keys_save(struct fs *fs)
{
	struct buffer all = {0};
	int rc = buffer_add(&all, fs->keys->callers, sizeof fs->keys->callers);
	for (int list = 0; list < KEY_LIST_COUNT; list++)
		for (const struct key_node *node = TAILQ_FIRST(&fs->keys->lists[list]); node != NULL && rc == 0;
		     node = TAILQ_NEXT(node, link))
			rc = add_saved(&all, node);
	if (rc == 0 && all.size > sizeof fs->keys->callers)
		rc = keep_put(&fs->keep, KEEP_KEYS, all.data, all.size);
	buffer_finish(&all);
	return rc != 0 ? rc : visits_save(fs);
}

static int load_nodes(struct fs *fs, const char *bytes, size_t size)
{
	struct service_key_name name;
	struct saved saved;
	size_t at = sizeof fs->keys->callers;
	if (size < at)
		return -EPROTO;
	memcpy(fs->keys->callers, bytes, at);
	while (size - at >= sizeof saved) {
		memcpy(&saved, bytes + at, sizeof saved);
		at += sizeof saved;
		if (saved.key_size > SERVICE_KEY_NAME_MAX || saved.state.list >= KEY_LIST_COUNT ||
		    (size_t)saved.key_size + saved.content_size > size - at)
			return -EPROTO;
		name = (struct service_key_name){.version = saved.state.condition, .size = saved.key_size};
		memcpy(name.key, bytes + at, name.size);
		struct key_node *const node = insert(fs, &saved.state, &name);
		if (node == NULL ||
		    nodes_restore(fs, &node->content, &node->charge, bytes + at + name.size, saved.content_size) != 0)
			return -ENOMEM;
		at += name.size + saved.content_size;
	}
	return at == size ? 0 : -EPROTO;
}

int nodes_load_bytes(struct fs *fs, uint32_t mark, int (*load)(struct fs *fs, const char *bytes, size_t size))
{
	char *bytes;
	size_t size;
	int rc = keep_fetch(&fs->keep, mark, &bytes, &size);
	if (bytes != NULL)
		rc = load(fs, bytes, size);
	free(bytes);
	return rc;
}

int keys_load(struct fs *fs)
{
	const int rc = nodes_load_bytes(fs, KEEP_KEYS, load_nodes);
	temporary_review(fs);
	return rc != 0 ? rc : visits_load(fs);
}
