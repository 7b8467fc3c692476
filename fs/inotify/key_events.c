/* key_events: produces the toucher's tasks that tell the watchers of keys/ about changed keys.
 *
 * For a value the toucher creates the name, unless watchers know it, and then opens, touches and closes the file. For
 * a removal it unlinks it. Further nodes of the key, which an open file or a watch keeps alive, are reached by hidden
 * names, and so is the folder of a removed log.
 *
 * Where a name could reach a user who may not list the keys (audience.c), the toucher touches the folder itself, once
 * for a batch, and reaches all nodes by hidden names.
 *
 * For a change through this mount the kernel has raised the events itself, but its IN_MODIFY came before the commit.
 *
 * The toucher also touches the folder itself, which gives IN_MODIFY without a name, when changes may have been
 * missed: after a crash, after falling far behind, when the log has too many keys to track, or when a trim comes
 * while the mount is still learning the keys of a newly watched folder. */
#include "fs/inotify/private.h"

#include "fs/keys/keys.h"
#include "service/text/key_name.h"

#include <inttypes.h>
#include <stdio.h>

#define KEYS_A_TURN 256U /* keys of one log that get their events before the next log has its turn */

/* Sets up a task for the helper process on a name in keys/. The name "." means the folder itself. */
static void folder_task(struct watched_log *log, const struct service_log *now, const char *name,
                        enum toucher_call call, struct touch *task)
{
	struct toucher_task *const message = &task->message;
	message->call = call;
	if (now != NULL)
		snprintf(message->folder, sizeof message->folder, "%s/%s", now->name, node_type(NODE_KEYS)->name);
	else
		snprintf(message->folder, sizeof message->folder, TOUCHER_FOLDER "/%" PRIu64, log->keys->node);
	snprintf(message->name, sizeof message->name, "%s", name);
	task->folder = task->node = log->keys->node;
	task->known = log->keys;
}

/* Sets up a task that reaches a key's node by a hidden name, so keys/ gets no event. Returns false if node is 0. */
static bool other_task(struct watched_log *log, const struct service_log *now, const struct folder_entry *entry,
                       uint64_t node, struct touch *task)
{
	/* Evict the key's name first: the kernel may delay IN_DELETE_SELF until the node has lost all its names. */
	if (node != 0 && !entry->state.exists && log->changes.touched == 0 && !log->changes.evicted) {
		folder_task(log, now, entry->name, TOUCHER_EVICT, task);
		return true;
	}
	task->message.call = entry->state.exists ? TOUCHER_WRITE : TOUCHER_DELETE;
	snprintf(task->message.folder, sizeof task->message.folder, TOUCHER_FOLDER);
	snprintf(task->message.name, sizeof task->message.name, "%" PRIu64, node);
	task->folder = INOTIFY_HIDDEN;
	task->node = node;
	task->known = log->keys;
	return node != 0;
}

static enum toucher_call call_for(const struct folder_entry *entry, bool own)
{
	if (!entry->state.exists)
		return TOUCHER_DELETE;
	if (own)
		return TOUCHER_MODIFY;
	return entry->state.announced ? TOUCHER_WRITE : TOUCHER_CREATE;
}

/* Sets up the helper's next task for a changed key. Returns false once the key has had all its events. */
static bool next_of_entry(struct watched_log *log, const struct service_log *now, const struct folder_entry *entry,
                          struct service_bytes key, struct touch *task)
{
	struct fs *const fs = log->inotify->fs;
	const uint64_t version = entry->state.version;
	const bool is_new = version != ENTRY_NO_VERSION && version >= log->keys->value;
	const bool own = is_new && keys_is_own(fs, log->id, version), first = log->changes.touched == 0;
	/* The kernel has reported a local removal to the folder and the named node. Only older nodes need an event. */
	if (own && !entry->state.exists)
		return other_task(log, now, entry,
		                  keys_next_older_node(fs, log->id, key, log->changes.touched, version), task);
	/* Use the key's name if all watchers may see it, or the kernel has shown it to them for a local change. */
	if (first && ((is_new && keys_is_local(fs, log->id, version)) || audience_gets_names(log))) {
		folder_task(log, now, entry->name, call_for(entry, own), task);
		task->node = keys_some_node(fs, log->id, key);
		return task->node != 0;
	}
	if (first && !log->changes.folder_touched) {
		folder_task(log, now, ".", TOUCHER_MODIFY, task);
		return true;
	}
	/* Later nodes have missed nothing, and busy writers make them as fast as they could be touched. */
	const uint64_t node = keys_next_earlier_node(fs, log->id, key, log->changes.touched, version);
	return other_task(log, now, entry, node, task);
}

bool key_events_next(struct watched_log *log, const struct service_log *now, struct touch *task)
{
	struct watched_changes *const changes = &log->changes;
	struct service_key_name name;
	if (changes->reading)
		return false;
	for (struct folder_entry *entry; (entry = TAILQ_FIRST(&changes->entries.due)) != NULL;
	     log->inotify->turn_keys++) {
		if (log->inotify->turn_keys == KEYS_A_TURN) {
			inotify_queue(log);
			return false;
		}
		const bool valid = service_key_name_parse(&name, entry->name) == 0;
		const struct service_bytes key = {name.key, name.size};
		if (valid && next_of_entry(log, now, entry, key, task))
			return true;
		if (valid)
			keys_announce(log->inotify->fs, log->id, key, entry->state.exists, entry->state.version);
		changes_mark_told(changes, entry);
		changes->touched = 0;
		changes->evicted = false;
	}
	if (changes->state.owes_nameless) {
		folder_task(log, now, ".", TOUCHER_MODIFY, task);
		return true;
	}
	if (changes->end > log->keys->value)
		watched_set(log->inotify, log->keys, changes->end);
	changes->folder_touched = false;
	changes_step(log, now);
	return false;
}

void key_events_done(struct watched_log *log, const struct touch *task)
{
	struct watched_changes *const changes = &log->changes;
	if (task->message.call == TOUCHER_EVICT) {
		changes->evicted = true;
	} else if (task->node == task->folder) {
		changes->folder_touched = true;
		changes->state.owes_nameless = false;
	} else if (task->message.call == TOUCHER_CREATE) {
		TAILQ_FIRST(&changes->entries.due)->state.announced = true;
	} else {
		changes->touched = task->node;
	}
}
