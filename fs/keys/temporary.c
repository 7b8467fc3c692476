/* temporary: files that a program writes in order to rename or remove them.
 *
 * In a log that is not compacted, a record cannot be renamed, so such a file stays in this mount's memory until its
 * rename appends it. One that is never renamed is appended under its own name: after KEYS_TEMPORARY_MS, or when the
 * mount ends. In a compacted log these files are ordinary keys.
 *
 * There only vim's swap and backup files are temporary, which saves their records. If they are left behind they become
 * keys after EDITORS_MS, as those of an editor with another name do at once. The swap file of a caller that cannot read
 * keys is never appended, since it would become a job. */
#include "fs/keys/private.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>

#define EDITORS_MS 10000U
#define VIM_PROBE 4913U /* the name of vim's test file; vim adds the step while that name exists */
#define VIM_PROBE_STEP 123U

static bool begins(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0;
}

static bool ends(const char *name, const char *suffix)
{
	const size_t size = strlen(name);
	return size > strlen(suffix) && strcmp(name + size - strlen(suffix), suffix) == 0;
}

bool temporary_is_name(const struct service_key_name *name)
{
	return ends(name->key, ".tmp") || ends(name->key, ".part");
}

/* .NAME.swp, whose last letter counts down while the name is taken; and .NAME.swpx, with which vim tests the folder. */
static bool is_swap_name(const char *name)
{
	const char *const suffix = strrchr(name, '.');
	return name[0] == '.' && begins(suffix, ".sw") && strlen(suffix) <= strlen(".swpx");
}

static bool is_probe_name(const char *name)
{
	uint64_t number;
	return records_offset(name, &number) && number >= VIM_PROBE && (number - VIM_PROBE) % VIM_PROBE_STEP == 0;
}

enum temporary_kind temporary_judge(pid_t caller, const struct service_key_name *name, int flags, mode_t mode,
                                    bool blind)
{
	const char *const key = name->key;
	if (name->version != SERVICE_VERSION_ANY)
		return TEMPORARY_NO;
	/* vim creates the file that its user saves without O_EXCL, whatever its name. */
	const bool is_vims = (flags & O_EXCL) && caller_has_habit(caller, PROGRAM_EDITS);
	if (is_vims && is_probe_name(key))
		return TEMPORARY_PROBE;
	if (!blind)
		return is_vims && (is_swap_name(key) || ends(key, "~")) ? TEMPORARY_EDITORS : TEMPORARY_NO;
	/* mkstemp(3) and its equivalents in other languages open like this. cp, tar and shells open write-only. */
	const bool unique = (flags & (O_ACCMODE | O_EXCL)) == (O_RDWR | O_EXCL) && (mode & 077) == 0;
	if (unique && is_swap_name(key))
		return TEMPORARY_EDITORS;
	return unique || temporary_is_name(name) || (is_vims && ends(key, "~")) ? TEMPORARY_YES : TEMPORARY_NO;
}

int temporary_begin(struct fs *fs, struct key_node *node, struct auth_principal creator, bool blind,
                    enum temporary_kind kind)
{
	const int rc = pools_check(fs, POOLS_TEMPORARY_FILES, creator.uid, 1);
	if (rc != 0)
		return rc;
	node->charge.uid = creator.uid;
	node->state.creator = access_pack(creator);
	node->state.of_editor = kind == TEMPORARY_EDITORS;
	node->state.blind = blind;
	node->state.used_ms = uv_now(fs->poll.loop);
	nodes_move(fs, node, KEY_TEMPORARY);
	temporary_review(fs);
	return 0;
}

void temporary_remove(struct fs *fs, struct key_node *node)
{
	for (struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link))
		key_file_set_unlinked(file, true);
	node->is_sent = false;
	nodes_move(fs, node, KEY_OPEN);
	nodes_tidy(fs, node);
}

bool temporary_is_visible(const struct key_node *node, uid_t uid)
{
	return uid == access_unpack(node->state.creator).uid || uid == 0;
}

struct key_node *temporary_find(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	for (struct key_node *node = NULL; (node = nodes_next(fs, log, keys_key(name), node)) != NULL;)
		if (node->state.list == KEY_TEMPORARY && name->version == SERVICE_VERSION_ANY &&
		    temporary_is_visible(node, fuse_req_ctx(req)->uid))
			return node;
	return NULL;
}

/* ---- Files that nobody has renamed ---- */

static void report(struct fs *fs, const struct key_node *node, int error, const char *reason)
{
	calls_report(fs, node->state.log, (struct service_bytes){node->key, node->key_size},
	             access_unpack(node->state.creator).uid, error, reason);
}

static void appended(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_node *const node = nodes_find(fs, change->node);
	(void)req;
	if (node == NULL || node->state.list != KEY_TEMPORARY)
		return;
	node->is_sent = false;
	if (status != 0)
		report(fs, node, status, NULL);
	/* After a temporary refusal, restart the file's expiry, so that it is tried again. */
	if (keys_may_pass(status))
		node->state.used_ms = uv_now(fs->poll.loop);
	else
		temporary_remove(fs, node);
}

static void append_or_drop(struct fs *fs, struct key_node *node)
{
	if ((node->state.of_editor && node->state.blind) || node->state.spoiled) {
		temporary_remove(fs, node);
		return;
	}
	const int rc = access_ask(fs, access_unpack(node->state.creator), node->state.id, true);
	if (rc != 0) {
		report(fs, node, rc, NULL);
		temporary_remove(fs, node);
		return;
	}
	struct key_change *const change =
		calls_prepare(SERVICE_KEY_PUT, node->state.log, node->content.data, node->content.size);
	if (change == NULL)
		return;
	nodes_name(node, &change->name);
	if (node->state.of_editor)
		change->change.version = SERVICE_VERSION_NONE; /* the editor opened it with O_EXCL */
	change->node = node->state.id;
	change->late = true;
	change->answered = appended;
	node->is_sent = true;
	calls_change(fs, NULL, change);
}

bool temporary_is_incomplete(const struct key_node *node)
{
	for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link))
		if (key_file_is_dirty(file))
			return true;
	return false;
}

static void expire(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct keys, expiry)->fs;
	uint64_t first_ms = TIMER_NEVER;
	if (fs->leaving || fs->draining)
		return;
	for (struct key_node *node = TAILQ_FIRST(&fs->keys->lists[KEY_TEMPORARY]), *next; node != NULL; node = next) {
		next = TAILQ_NEXT(node, link);
		const uint64_t due_ms = node->state.used_ms +
		                        (node->state.of_editor && !node->state.blind ? EDITORS_MS : KEYS_TEMPORARY_MS);
		first_ms = MIN(first_ms, due_ms);
		if (due_ms <= uv_now(fs->timers.loop) && !node->is_sent && LIST_EMPTY(&node->files) && settle_done(fs))
			append_or_drop(fs, node);
	}
	timer_set(&fs->timers, timer, MAX(first_ms, timers_next_tick_ms(&fs->timers)), expire);
}

void temporary_review(struct fs *fs)
{
	timer_tick(&fs->timers, &fs->keys->expiry, expire);
}

void temporary_drain(struct fs *fs)
{
	for (struct key_node *node = TAILQ_FIRST(&fs->keys->lists[KEY_TEMPORARY]), *next; node != NULL; node = next) {
		next = TAILQ_NEXT(node, link);
		if (!node->is_sent && !temporary_is_incomplete(node))
			append_or_drop(fs, node);
	}
}
