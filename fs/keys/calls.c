/* calls: sends reads and changes of keys to the service, and waits for the answers.
 *
 * Some files are committed only after their close(2) has returned (close.c). Reads on this mount wait for those, so a
 * program always finds what it has written. */
#include "fs/keys/private.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void calls_report(struct fs *fs, uint32_t log, struct service_bytes key, uid_t uid, int error, const char *reason)
{
	struct service_log known;
	struct clog_error cause;
	char name[SERVICE_KEY_NAME_MAX + 1], limit[POOL_REASON_SIZE];
	const bool is_own = reason != NULL;
	service_key_name_print(key, name); /* truncated if it is too long */
	reason = reason != NULL ? reason : pools_reason(fs, access_without_groups(uid), error, limit);
	if (reason == NULL)
		reason = service_explain_key(error, &cause) ? cause.text : submit_reason(error);
	const char *const folder = service_log(fs->service, log, &known) == 0 ? known.name : "?";
	observe_event(OBSERVE_WARNING, "key_failed", OBSERVE_TEXT("log", folder), OBSERVE_TEXT("key", name),
	              OBSERVE_NUMBER("uid", uid), OBSERVE_TEXT("error", strerror(reply_errno(error))),
	              OBSERVE_TEXT("reason", reason));
	char path[FS_PATH_SIZE];
	snprintf(path, sizeof path, "%s/keys/%s", folder, name);
	explain_note(fs, uid, node_in(log, NODE_KEYS, 0), path, error == -EMEDIUMTYPE && is_own ? 0 : error, reason);
}

/* ---- Reads ---- */

int calls_outcome(const struct fs *fs, const struct key_query *query, int status)
{
	struct service_log log;
	if (service_log(fs->service, query->read.log, &log) != 0 || status == -EIDRM)
		return -ESTALE; /* the kernel walks the path again, and finds the log that has the name now */
	/* A member that is too old to read keys has no compacted logs, and a client may lack the right. */
	const bool declined = status == -EACCES || status == -ENOSYS || status == -EPROTONOSUPPORT;
	if (declined && !log.compact)
		return -EMEDIUMTYPE;
	const bool reveals = status == 0 || status == -ENOENT || status == -ENOBUFS || status == -EIO;
	return reveals && !query->may_consume ? -EACCES : status;
}

static void end_query(struct fs *fs, struct key_query *query, int status, bool held)
{
	struct handle *const handle = query->handle;
	fuse_req_t req = wait_take(&query->wait);
	if (req != NULL)
		query->answered(fs, req, query, query->reads ? calls_outcome(fs, query, status) : 0);
	if (held)
		service_read_end(fs->service, &query->read);
	wait_end(&query->wait);
	free(query);
	if (handle != NULL)
		handle_destroy(handle);
}

static void send_read(struct fs *fs, struct key_query *query);

/* Whether the member's last known state can answer the query. Just after a start it may be older than what this mount
 * has already shown, so it then serves only listings: an old one is better than none. */
static bool has_stale_answer(const struct fs *fs, const struct key_query *query)
{
	struct service_state state;
	service_state(fs->service, &state);
	return query->accepts_stale && state.no_server == NULL && (state.settled || query->read.kind == SERVICE_KEYS);
}

/* Ends a read, or repeats it once: from local state if no leader has answered, or at the leader if local state has
 * failed. Only the leader can say that a key is absent, unless stale_keys is set. held: call service_read_end. */
static void finish_read(struct fs *fs, struct key_query *query, int status, bool held)
{
	const bool stale = query->accepts_stale && !query->read.fresh;
	const bool lacks = stale && status != 0 && !(status == -ENOENT && fs->stale_keys);
	const bool leaderless = !stale && keys_is_outage(status) && has_stale_answer(fs, query);
	if (query->repeated || !(lacks || leaderless)) {
		end_query(fs, query, lacks ? -EHOSTUNREACH : status, held);
		return;
	}
	if (held)
		service_read_end(fs->service, &query->read);
	const struct service_read *const read = &query->read;
	query->read = (struct service_read){
		.kind = read->kind, .log = read->log, .size = read->size, .key = read->key, .fresh = stale};
	query->repeated = true;
	send_read(fs, query);
}

static void read_answered(struct service_read *read, void *arg)
{
	struct key_query *const query = arg;
	finish_read(query->wait.fs, query, read->status, true);
}

static void send_read(struct fs *fs, struct key_query *query)
{
	int rc = -ESHUTDOWN;
	query->change_count = fs->keys->change_count;
	query->read.user = access_requester(fs, query->wait.req);
	if (query->reads && !fs->draining && query->wait.req != NULL)
		rc = service_read(fs->service, &query->read, read_answered, query);
	if (rc != SERVICE_PENDING)
		finish_read(fs, query, rc == SERVICE_DONE ? query->read.status : rc, rc == SERVICE_DONE);
}

/* Whether the cluster has had no leader for a while. A leader that is only slow is worth waiting for. */
static bool has_no_leader(const struct fs *fs)
{
	struct service_state state;
	service_state(fs->service, &state);
	return state.leader == 0 && settle_leaderless(fs);
}

static void go_on(struct fs *fs, struct key_query *query)
{
	struct service_refresh refresh;
	/* Without a leader, read local state. The refresh returns at once, and counts the read as unconfirmed. */
	if (query->accepts_stale && has_no_leader(fs) && has_stale_answer(fs, query)) {
		const int rc = service_refresh(fs->service, &refresh, query->read.log, NULL, NULL);
		assert(rc == SERVICE_DONE);
		query->read.fresh = rc != SERVICE_DONE;
	}
	send_read(fs, query);
}

static void begin_query(struct fs *fs, fuse_req_t req, const struct key_query *question, bool reads,
                        struct key_change *awaited)
{
	const struct service_bytes key = question->read.key;
	struct key_query *const query = malloc(sizeof *query + key.size + 1);
	if (query == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	*query = *question;
	query->reads = reads;
	if (key.data != NULL)
		query->read.key.data = memcpy(query->key, key.data, key.size);
	else if (query->read.kind != SERVICE_KEYS)
		query->read.key = keys_key(&query->name);
	if (query->handle != NULL)
		handle_keep(query->handle);
	wait_for_service(&query->wait, fs, req);
	if (query->copies && wait_copy(&query->wait, fs->at_hand) != 0)
		reply_error(wait_take(&query->wait), -ENOMEM);
	if (awaited != NULL)
		wait_join(&query->wait, &awaited->waiting);
	else
		go_on(fs, query);
}

static bool concerns(const struct key_change *change, uint32_t log, const struct service_bytes *key)
{
	return change->change.log == log &&
	       (key == NULL || (key->size == change->name.size && memcmp(key->data, change->name.key, key->size) == 0));
}

/* Returns the newest late change of the key that is under way, or NULL. Without a key: of any key in the log. */
static struct key_change *last_late(const struct fs *fs, uint32_t log, const struct service_bytes *key)
{
	struct key_change *change = TAILQ_LAST(&fs->keys->changes, key_changes);
	while (change != NULL && !(change->late && concerns(change, log, key)))
		change = TAILQ_PREV(change, key_changes, link);
	return change;
}

void calls_ask(struct fs *fs, fuse_req_t req, const struct key_query *question)
{
	const struct service_bytes key = keys_key(&question->name);
	keys_begin_due(fs);
	begin_query(fs, req, question, true,
	            last_late(fs, question->read.log, question->read.kind == SERVICE_KEYS ? NULL : &key));
}

void calls_wait(struct fs *fs, fuse_req_t req, const struct key_query *question, struct key_change *change)
{
	begin_query(fs, req, question, false, change);
}

/* ---- Changes ---- */

/* A record's slot in keys.own. Each log starts at another, or logs of equal length would evict each other's entries. */
static struct key_own *own_place(const struct fs *fs, uint32_t log, uint64_t offset)
{
	return &fs->keys->own[(log * UINT64_C(61) + offset) % KEYS_OWN_COUNT];
}

bool keys_is_local(const struct fs *fs, uint32_t log, uint64_t offset)
{
	const struct key_own *const own = own_place(fs, log, offset);
	return own->end == offset + 1 && own->log == log;
}

bool keys_is_own(const struct fs *fs, uint32_t log, uint64_t offset)
{
	return keys_is_local(fs, log, offset) && !own_place(fs, log, offset)->late;
}

static void note_own(const struct fs *fs, const struct service_key_change *change, bool late)
{
	const uint64_t end = change->offset + (change->action == SERVICE_KEY_RENAME ? 2 : 1);
	for (uint64_t offset = change->offset; offset < end; offset++)
		*own_place(fs, change->log, offset) = (struct key_own){offset + 1, change->log, late};
}

/* Whether the key's inotify watchers have missed this commit, because the file was written through another node. */
static bool is_unseen(const struct fs *fs, const struct key_change *change)
{
	const struct key_file *const file = (const struct key_file *)change->handle;
	const uint64_t watched = keys_next_node(fs, change->change.log, change->change.key, 0);
	return file != NULL && watched != 0 && watched != file->node->state.id;
}

int calls_check_lock(struct fs *fs, uint32_t log, struct service_bytes key)
{
	uint64_t token = 0;
	const int rc = locks_fence(fs, log, key, &token);
	locks_unfence(fs, token);
	return rc;
}

static void note_ended(struct keys *keys, const struct service_key_change *change, struct service_bytes key, int status)
{
	keys->ended[keys->change_count++ % KEYS_OWN_COUNT] =
		(struct key_ended){keys_hash(change->log, key), status == 0 ? change->offset : UINT64_MAX};
}

bool calls_changed(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t change_count, uint64_t as_of)
{
	const struct keys *const keys = fs->keys;
	const uint64_t hash = keys_hash(log, key);
	if (keys->change_count - change_count > KEYS_OWN_COUNT)
		return true;
	for (; change_count < keys->change_count; change_count++) {
		const struct key_ended *const ended = &keys->ended[change_count % KEYS_OWN_COUNT];
		if (ended->hash == hash && ended->version >= as_of)
			return true;
	}
	return last_late(fs, log, &key) != NULL;
}

static void end_change(struct fs *fs, struct key_change *change, int status)
{
	TAILQ_REMOVE(&fs->keys->changes, change, link);
	note_ended(fs->keys, &change->change, change->change.key, status);
	if (change->change.action == SERVICE_KEY_RENAME)
		note_ended(fs->keys, &change->change, change->change.to, status);
	fs->submit_count--;
	late_end(fs, &change->order);
	if (status == 0 && !change->change.is_trial) {
		fs->appended_ms = uv_now(fs->poll.loop);
		note_own(fs, &change->change, change->late || is_unseen(fs, change));
	}
	locks_unfence(fs, change->change.lock);
	locks_unfence(fs, change->change.to_lock);
	change->answered(fs, wait_end(&change->wait), change, status);
	for (struct wait *wait; (wait = TAILQ_FIRST(&change->waiting)) != NULL;) {
		wait_leave(wait);
		go_on(fs, CONTAINER_OF(wait, struct key_query, wait));
	}
	if (change->handle != NULL)
		handle_destroy(change->handle);
	pools_set(fs, &change->charge, 0);
	free(change->seen[0]);
	free(change->seen[1]);
	free(change);
}

/* A change that has found the service's queue full is sent again at each tick, until its deadline has passed. */
static void finish_attempt(struct fs *fs, struct key_change *change, int status)
{
	const uid_t user = (uid_t)(change->change.user.id - POOL_LOCAL_ID(0));
	if (status != -EAGAIN) {
		end_change(fs, change, status);
	} else if (uv_now(fs->timers.loop) < service_deadline(&fs->patience, change->wait.since_ms, FS_DEADLINE_MS)) {
		pools_forget(fs, user, status);
		wait_set_deadline(&change->wait, timers_next_tick_ms(&fs->timers));
	} else {
		wait_focus(&change->wait);
		pools_explain(fs, access_without_groups(user), node_in(change->change.log, NODE_KEYS, 0), status);
		end_change(fs, change, -EHOSTUNREACH);
	}
}

static void changed(struct service_key_change *service_change, void *arg)
{
	struct key_change *const change = arg;
	finish_attempt(change->wait.fs, change, service_change->status);
}

static void send_change(struct fs *fs, struct key_change *change)
{
	change->change.user = change->handle != NULL ? access_user(fs, change->handle->opener.uid)
	                                             : access_requester(fs, change->wait.req);
	const int rc = fs->draining ? -ESHUTDOWN : service_key_change(fs->service, &change->change, changed, change);
	if (rc != SERVICE_PENDING)
		finish_attempt(fs, change, rc == SERVICE_DONE ? change->change.status : rc);
}

static void retry(struct wait *wait)
{
	send_change(wait->fs, CONTAINER_OF(wait, struct key_change, wait));
}

static const struct wait_type change_wait = {.due = retry};

struct key_change *calls_prepare(enum service_key_action action, uint32_t log, const void *value, size_t size)
{
	struct key_change *const change = calloc(1, sizeof *change + size);
	if (change == NULL)
		return NULL;
	if (size > 0)
		memcpy(change->value, value, size);
	change->change = (struct service_key_change){.action = action,
	                                             .log = log,
	                                             .version = SERVICE_VERSION_ANY,
	                                             .to_version = SERVICE_VERSION_ANY,
	                                             .value = {change->value, (uint32_t)size}};
	return change;
}

void calls_change(struct fs *fs, fuse_req_t req, struct key_change *change)
{
	change->change.key = keys_key(&change->name);
	change->change.to = keys_key(&change->to);
	change->change.known = change->seen[0] != NULL ? &change->seen[0]->read : NULL;
	change->change.to_known = change->seen[1] != NULL ? &change->seen[1]->read : NULL;
	change->change.patience = fs->patience.timeout_ms != 0 ? &fs->patience : NULL;
	TAILQ_INIT(&change->waiting);
	TAILQ_INSERT_TAIL(&fs->keys->changes, change, link);
	if (change->handle != NULL)
		handle_keep(change->handle);
	fs->submit_count++;
	wait_begin(&change->wait, fs, &change_wait);
	wait_attach(&change->wait, req);
	int rc = locks_fence(fs, change->change.log, change->change.key, &change->change.lock);
	if (rc == 0 && change->change.action == SERVICE_KEY_RENAME)
		rc = locks_fence(fs, change->change.log, change->change.to, &change->change.to_lock);
	if (rc == 0)
		send_change(fs, change);
	else
		end_change(fs, change, rc);
}
