#include "fs/keys/private.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define VISITS_COUNT 8192U  /* remembered lookups. A request without one is taken to come by /proc or a bind mount */
#define RETRIES_COUNT 8192U /* threads that retry an open. Past that, different versions may share a node */
#define WAYS 8U             /* slots that an entry may use in either table, so that collisions seldom evict it */
#define CALL_MS 1000U       /* the assumed longest time between the requests of one system call */
#define STAT_MS 10000U      /* an open this soon after a stat(2) gets the same inode number */
#define RETRY_MS 300000U    /* until a retry expires without an open. With O_CREAT it waits for all earlier lookups */
#define GENERATIONS 64U     /* reusable inode numbers per key. Further ones derive from the version */

struct visit {
	uint64_t hash; /* of the key */
	uint64_t node;
	uint64_t since_ms;
	int32_t thread;
	uint32_t shown;  /* 1 + the node's generation that the thread's stat(2) has seen, or 0 */
	uint32_t wanted; /* `shown` from the thread's previous lookup of this key */
};
FORMAT(visit, 40, AT(hash, 0) && AT(node, 8) && AT(since_ms, 16) && AT(thread, 24) && AT(shown, 28) && AT(wanted, 32));

struct retry {
	uint64_t until_ms;
	int32_t thread;
};
FORMAT(retry, 16, AT(until_ms, 0) && AT(thread, 8));

struct visits {
	struct visit visits[VISITS_COUNT];
	struct retry retries[RETRIES_COUNT];
};
FORMAT(visits, 458752, AT(visits, 0) && AT(retries, 327680));

int visits_create(struct fs *fs)
{
	fs->keys->visits = calloc(1, sizeof *fs->keys->visits);
	return fs->keys->visits == NULL ? -ENOMEM : 0;
}

void visits_destroy(struct fs *fs)
{
	free(fs->keys->visits);
}

static uint64_t now_of(const struct fs *fs)
{
	return uv_now(fs->poll.loop);
}

static struct visit *way_of(const struct fs *fs, fuse_req_t req, uint64_t hash, unsigned way)
{
	return &fs->keys->visits->visits[(hash + (uint64_t)keys_pid(req) * WAYS + way) % VISITS_COUNT];
}

/* Returns the calling thread's last lookup of the key, or NULL if it has none or an open has followed. */
static struct visit *visit_of(const struct fs *fs, fuse_req_t req, uint64_t hash)
{
	for (unsigned way = 0; way < WAYS; way++) {
		struct visit *const visit = way_of(fs, req, hash, way);
		if (visit->node != 0 && visit->hash == hash && visit->thread == keys_pid(req))
			return visit;
	}
	return NULL;
}

/* Returns the slot for the thread's next lookup of the key: that of its last one, or else the oldest. */
static struct visit *place_of(const struct fs *fs, fuse_req_t req, uint64_t hash)
{
	struct visit *const last = visit_of(fs, req, hash), *oldest = way_of(fs, req, hash, 0);
	for (unsigned way = 1; last == NULL && way < WAYS; way++)
		if (way_of(fs, req, hash, way)->since_ms < oldest->since_ms)
			oldest = way_of(fs, req, hash, way);
	return last != NULL ? last : oldest;
}

/* ---- Retries ---- */

/* Returns the slot of the calling thread's retry, or else a free slot; NULL if there is neither. */
static struct retry *retry_of(const struct fs *fs, fuse_req_t req)
{
	struct retry *vacant = NULL;
	for (unsigned way = 0; way < WAYS; way++) {
		const size_t place = ((size_t)keys_pid(req) * WAYS + way) % RETRIES_COUNT;
		struct retry *const retry = &fs->keys->visits->retries[place];
		if (now_of(fs) >= retry->until_ms)
			vacant = retry;
		else if (retry->thread == keys_pid(req))
			return retry;
	}
	return vacant;
}

bool visits_is_retry(const struct fs *fs, fuse_req_t req)
{
	const struct retry *const retry = retry_of(fs, req);
	return retry != NULL && now_of(fs) < retry->until_ms;
}

void visits_retry(struct fs *fs, fuse_req_t req)
{
	struct retry *const retry = retry_of(fs, req);
	if (keys_pid(req) != 0 && retry != NULL)
		*retry = (struct retry){.until_ms = now_of(fs) + RETRY_MS, .thread = keys_pid(req)};
}

const struct key_node *visits_retried(const struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key)
{
	const struct retry *const retry = retry_of(fs, req);
	const bool is_recent = retry != NULL && now_of(fs) + RETRY_MS < retry->until_ms + CALL_MS;
	const struct visit *const visit = is_recent ? visit_of(fs, req, keys_hash(log, key)) : NULL;
	const struct key_node *const node = visit != NULL ? nodes_find(fs, visit->node) : NULL;
	return node != NULL && node->hash == visit->hash ? node : NULL; /* not if it was renamed */
}

/* ---- Generations ---- */

static bool awaits_changes(const struct key_file *file)
{
	return !key_file_writes(file) && !locks_is_user(&file->handle);
}

/* Chooses the generation, which determines st_ino, for a version of a key. It differs from that of all readers of other
 * versions, and if possible matches that of this version's open files. */
static uint32_t generation_for(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t version)
{
	uint64_t same = 0, other = 0;
	for (const struct key_node *node = NULL; (node = nodes_next(fs, log, key, node)) != NULL;) {
		const uint64_t bit = node->visits.generation < GENERATIONS ? UINT64_C(1) << node->visits.generation : 0;
		for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL;
		     file = LIST_NEXT(file, link)) {
			same |= file->stamp.version == version ? bit : 0;
			other |= file->stamp.version != version && awaits_changes(file) ? bit : 0;
		}
	}
	const uint64_t choice = (same & ~other) != 0 ? same & ~other : ~other;
	return choice != 0 ? (uint32_t)__builtin_ctzll(choice) : GENERATIONS + (uint32_t)(version % INT32_MAX);
}

/* Returns 1 + the generation (which determines st_ino) that the caller's recent stat(2) has seen, or 0. */
static uint32_t wanted_by(const struct fs *fs, fuse_req_t req, uint64_t hash)
{
	const struct visit *const visit = visit_of(fs, req, hash);
	if (visit == NULL || now_of(fs) - visit->since_ms >= STAT_MS)
		return 0;
	/* The kernel repeats a lookup that returns another node, so carry the earlier value over. */
	return visit->shown != 0 ? visit->shown : visit->wanted;
}

/* ---- Lookups and attributes ---- */

void visits_follow(struct fs *fs, struct key_node *node, const struct key_stamp *stamp)
{
	if (node->state.lookups > 0 && node->state.stamp.size != stamp->size)
		node->visits.changed_until_ms = now_of(fs) + CALL_MS;
	node->state.stamp = *stamp;
}

/* Whether a reader of that version can share the node's files. Not one that uses flock(2), which may reload it. */
static bool takes_reader(const struct key_node *node, uint64_t version)
{
	for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link))
		if (!awaits_changes(file) || key_file_shares(file) || file->stamp.version != version)
			return false;
	return true;
}

/* Whether no open of the node is expected: no lookup awaits its open, and no bind mount is known to use it. */
static bool is_unvisited(const struct key_node *node)
{
	return node->visits.visitor_until_ms == 0 && node->visits.crowded_until_ms == 0 && !node->visits.bound;
}

/* Returns an existing node that the lookup can share, or NULL. Prefers the oldest, which has any inotify watchers. */
static struct key_node *shared_node(const struct fs *fs, fuse_req_t req, uint32_t log,
                                    const struct service_key_name *name, const struct key_stamp *stamp,
                                    uint32_t generation)
{
	struct key_node *found = NULL;
	for (struct key_node *node = NULL; (node = nodes_next(fs, log, keys_key(name), node)) != NULL;)
		if (node->state.condition == name->version && node->state.list != KEY_TEMPORARY &&
		    !node->visits.reserved && (LIST_EMPTY(&node->files) || node->visits.generation == generation) &&
		    (found == NULL || node->state.id < found->state.id) && takes_reader(node, stamp->version) &&
		    sizes_allow(fs, node, stamp->size) &&
		    (keys_pid(req) != 0 || (LIST_EMPTY(&node->files) && is_unvisited(node))))
			found = node;
	return found;
}

static struct key_node *reserved_node(const struct fs *fs, fuse_req_t req, uint64_t hash)
{
	const struct visit *const visit = visit_of(fs, req, hash);
	struct key_node *const node = visit != NULL ? nodes_find(fs, visit->node) : NULL;
	return node != NULL && node->visits.reserved && LIST_EMPTY(&node->files) ? node : NULL;
}

struct key_node *visits_choose(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                               const struct key_stamp *stamp)
{
	const uint64_t hash = keys_hash(log, keys_key(name));
	const bool retries = visits_is_retry(fs, req);
	const uint32_t wanted = retries ? wanted_by(fs, req, hash) : 0;
	const uint32_t generation = wanted != 0 ? wanted - 1 : generation_for(fs, log, keys_key(name), stamp->version);
	struct key_node *node = retries ? reserved_node(fs, req, hash)
	                                : shared_node(fs, req, log, name, stamp, generation);
	if (node == NULL || node->state.condition != name->version)
		node = nodes_add(fs, log, name);
	if (node == NULL)
		return NULL;
	if (node->state.lookups == 0 && stamp->version != SERVICE_VERSION_NONE)
		node->born_end = stamp->version + 1;
	node->visits.reserved = retries;
	node->visits.generation = generation;
	visits_follow(fs, node, stamp);
	return node;
}

void visits_create_node(struct fs *fs, struct key_node *node, uint64_t version)
{
	node->visits.generation = generation_for(fs, node->state.log, (struct service_bytes){node->key, node->key_size},
	                                         version);
}

static void note_visitor(const struct fs *fs, fuse_req_t req, struct visits_node *node)
{
	if (node->visitor != keys_pid(req) && now_of(fs) < node->visitor_until_ms) {
		node->crowded_until_ms = now_of(fs) + CALL_MS;
		return;
	}
	node->visitor = keys_pid(req);
	node->visitor_until_ms = now_of(fs) + CALL_MS;
}

void visits_look_up(struct fs *fs, fuse_req_t req, struct key_node *node)
{
	const struct visit visit = {.hash = node->hash,
	                            .node = node->state.id,
	                            .since_ms = now_of(fs),
	                            .thread = keys_pid(req),
	                            .wanted = wanted_by(fs, req, node->hash)};
	*place_of(fs, req, node->hash) = visit;
	note_visitor(fs, req, &node->visits);
	if (keys_pid(req) == 0 && !LIST_EMPTY(&node->files))
		node->visits.crowded_until_ms = now_of(fs) + CALL_MS;
}

bool visits_ask(struct fs *fs, fuse_req_t req, struct key_node *node)
{
	struct visit *const visit = visit_of(fs, req, node->hash);
	if (visit == NULL || visit->node != node->state.id) {
		node->visits.bound = node->visits.bound || (LIST_EMPTY(&node->files) && keys_pid(req) != 0);
		return false;
	}
	const bool first = visit->shown == 0;
	visit->shown = node->visits.generation + 1;
	return first && now_of(fs) - visit->since_ms < CALL_MS;
}

/* ---- Opens ---- */

bool visits_is_direct(struct fs *fs, fuse_req_t req, const struct key_node *node)
{
	const struct visit *const visit = visit_of(fs, req, node->hash);
	if (keys_pid(req) == 0)
		return is_unvisited(node);
	if (visit == NULL || visit->node != node->state.id)
		return true;
	return visits_is_retry(fs, req) && !node->visits.reserved; /* that lookup belonged to an earlier system call */
}

bool visits_is_overtaken(struct fs *fs, fuse_req_t req, const struct key_node *node)
{
	if (!node->is_renamed || visits_is_retry(fs, req) || !visits_is_direct(fs, req, node))
		return false;
	visits_retry(fs, req);
	return visits_is_retry(fs, req);
}

static bool fits(const struct fs *fs, fuse_req_t req, const struct key_node *node, uint32_t wanted, bool writes,
                 uint64_t version)
{
	const struct visits_node *const visits = &node->visits;
	const uint64_t now_ms = now_of(fs);
	if (visits->bound || (wanted != 0 && wanted != visits->generation + 1))
		return false;
	if (!LIST_EMPTY(&node->files))
		return !writes && takes_reader(node, version);
	const bool crowded = now_ms < visits->crowded_until_ms ||
	                     (visits->visitor != keys_pid(req) && now_ms < visits->visitor_until_ms);
	return !crowded || (!writes && node->state.stamp.version == version && now_ms >= visits->changed_until_ms);
}

bool visits_admit(struct fs *fs, fuse_req_t req, struct key_node *node, bool writes, uint64_t version)
{
	if (keys_pid(req) == 0 && LIST_EMPTY(&node->files) && now_of(fs) >= node->visits.visitor_until_ms)
		node->visits.bound = true;
	if (keys_pid(req) == 0 || visits_is_retry(fs, req) || visits_is_direct(fs, req, node))
		return true;
	struct visit *const visit = visit_of(fs, req, node->hash);
	assert(visit != NULL); /* an open without one is direct */
	if (fits(fs, req, node, visit->wanted, writes, version))
		return true;
	visit->shown = 0; /* that was the open's permission check, not a stat(2) */
	visits_retry(fs, req);
	if (node->visits.visitor == keys_pid(req))
		node->visits.visitor_until_ms = 0;
	return !visits_is_retry(fs, req);
}

void visits_end(struct fs *fs, fuse_req_t req, struct key_node *node)
{
	struct retry *const retry = retry_of(fs, req);
	if (retry != NULL)
		*retry = (struct retry){0};
	if (node == NULL)
		return;
	struct visit *const visit = visit_of(fs, req, node->hash);
	if (visit != NULL)
		*visit = (struct visit){0};
	if (node->visits.visitor == keys_pid(req))
		node->visits.visitor_until_ms = 0;
	node->visits.reserved = false;
}

/* ---- From one process to the next: the table, and then each node's part ---- */

struct saved {
	uint64_t node;
	struct visits_node visits;
};
FORMAT(visits_node, 40, AT(visitor_until_ms, 0) && AT(crowded_until_ms, 8) && AT(changed_until_ms, 16) &&
       AT(visitor, 24) && AT(generation, 28) && AT(reserved, 32) && AT(bound, 33) && AT(confirmed, 34));
FORMAT(saved, 48, AT(node, 0) && AT(visits, 8));

int visits_save(struct fs *fs)
{
	struct buffer all = {0};
	int rc = buffer_add(&all, fs->keys->visits, sizeof *fs->keys->visits);
	for (int list = 0; list < KEY_LIST_COUNT; list++)
		for (const struct key_node *node = TAILQ_FIRST(&fs->keys->lists[list]); node != NULL && rc == 0;
		     node = TAILQ_NEXT(node, link))
			rc = buffer_add(&all, &(struct saved){node->state.id, node->visits}, sizeof(struct saved));
	if (rc == 0 && all.size > sizeof *fs->keys->visits)
		rc = keep_put(&fs->keep, KEEP_VISITS, all.data, all.size);
	buffer_finish(&all);
	return rc;
}

static int load_visits(struct fs *fs, const char *bytes, size_t size)
{
	struct saved saved;
	size_t at = sizeof *fs->keys->visits;
	if (size < at || (size - at) % sizeof saved != 0)
		return -EPROTO;
	memcpy(fs->keys->visits, bytes, at);
	for (; at < size; at += sizeof saved) {
		memcpy(&saved, bytes + at, sizeof saved);
		struct key_node *const node = nodes_find(fs, saved.node);
		if (node != NULL)
			node->visits = saved.visits;
	}
	return 0;
}

int visits_load(struct fs *fs)
{
	return nodes_load_bytes(fs, KEEP_VISITS, load_visits);
}
