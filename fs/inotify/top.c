/* top: produces the toucher's tasks that tell the watchers of the mount's top folder about new and removed logs.
 *
 * The kernel caches this folder's attributes, so nobody knows who watches it. A log's name therefore goes into an event
 * only if every user of the mount may see it. Otherwise the dummy folder TOP_STAND_IN is created and removed, which
 * makes programs list the folder again. */
#include "fs/inotify/private.h"

#include "base/auth/auth.h"

#include <stdio.h>

#define TOP_STAND_IN ".logs"

static void take_log(struct entries *entries, struct folder_entry *entry, uint32_t id)
{
	entry->pass = entries->pass;
	if (entry->state.exists && entry->state.version == id)
		return;
	entry->state.replaced = entry->state.announced;
	entry->state.version = id;
	entry->state.exists = true;
	entries_set_due(entries, entry, true);
}

/* Updates the table from the list of logs. With `tells` each difference gets an event; otherwise none does. */
static void compare(struct inotify *inotify, bool tells)
{
	struct watched_top *const top = &inotify->top;
	struct service_log log;
	top->changed = false;
	top->entries.pass++;
	for (uint32_t slot = 1; service_log_next(inotify->fs->service, &slot, &log);) {
		struct folder_entry *entry = entries_find(&top->entries, log.name);
		entry = entry != NULL ? entry : entries_add(&top->entries, log.name);
		top->owes_nameless |= entry == NULL;
		if (entry != NULL && tells)
			take_log(&top->entries, entry, log.id);
		else if (entry != NULL)
			entry->state = (struct entry_state){.version = log.id, .exists = true, .announced = true};
	}
	entries_sweep(&top->entries, 0, true);
}

static void changed(void *arg)
{
	struct inotify *const inotify = arg;
	inotify->top.changed = true;
	inotify_wake(inotify);
}

void top_start(struct inotify *inotify, bool loaded)
{
	struct watched_top *const top = &inotify->top;
	if (!loaded)
		compare(inotify, false);
	top->doubts = !loaded && inotify->fs->taken;
	service_watch_list(inotify->fs->service, &top->watch, changed, inotify);
	if (inotify->fs->taken)
		changed(inotify);
}

void top_stop(struct inotify *inotify)
{
	service_unwatch(inotify->fs->service, &inotify->top.watch);
	entries_clear(&inotify->top.entries);
}

bool top_has_work(const struct watched_top *top)
{
	return top->changed || top->owes_nameless || top->has_stand_in || !TAILQ_EMPTY(&top->entries.due);
}

void inotify_note_log(struct fs *fs, const char *name, uint32_t id, bool created)
{
	if (fs->inotify == NULL)
		return;
	struct entries *const entries = &fs->inotify->top.entries;
	struct folder_entry *entry = entries_find(entries, name);
	if (entry == NULL && created)
		entry = entries_add(entries, name);
	/* Leave an announced entry alone: watchers must first learn that the previous log of this name is gone. */
	if (entry == NULL || (created && entry->state.announced))
		return;
	entry->state.version = id;
	entry->state.exists = entry->state.announced = created;
	entry->state.replaced = false;
	entries_set_due(entries, entry, true);
	changed(fs->inotify);
}

/* ---- Tasks for the toucher ---- */

static bool needs(const struct folder_entry *entry, enum toucher_call call)
{
	if (call == TOUCHER_RMDIR)
		return entry->state.announced && (!entry->state.exists || entry->state.replaced);
	return !entry->state.announced && entry->state.exists;
}

/* Sets up a mkdir or rmdir task in the top folder. An rmdir hits a dummy node, since the kernel disables a removed
 * folder for good, and a client may only have lost sight of the log. Without an entry, a mkdir creates a dummy too. */
static bool name_task(struct inotify *inotify, const struct folder_entry *entry, enum toucher_call call,
                      struct touch *task)
{
	task->message.call = call;
	snprintf(task->message.folder, sizeof task->message.folder, ".");
	snprintf(task->message.name, sizeof task->message.name, "%s", entry != NULL ? entry->name : TOP_STAND_IN);
	task->folder = node_id(NODE_ROOT, 0);
	task->node = entry != NULL && call == TOUCHER_MKDIR ? node_in((uint32_t)entry->state.version, NODE_LOG, 0)
	                                                    : INOTIFY_DECOY(inotify->fs);
	return true;
}

bool top_next(struct inotify *inotify, struct touch *task)
{
	struct watched_top *const top = &inotify->top;
	if (top->changed && TAILQ_EMPTY(&top->entries.due))
		compare(inotify, true);
	if (top->doubts) {
		struct service_state state;
		service_state(inotify->fs->service, &state);
		top->owes_nameless |= state.logs_entry != 0;
		top->doubts = false;
	}
	for (struct folder_entry *entry; (entry = TAILQ_FIRST(&top->entries.due)) != NULL;) {
		const enum toucher_call call = needs(entry, TOUCHER_RMDIR) ? TOUCHER_RMDIR : TOUCHER_MKDIR;
		if (needs(entry, call) && auth_all_users_see(inotify->fs->auth, entry->name))
			return name_task(inotify, entry, call, task);
		top->owes_nameless |= needs(entry, call);
		entry->state.announced = true;
		entry->state.replaced = false;
		if (entry->state.exists)
			entries_set_due(&top->entries, entry, false);
		else
			entries_remove(&top->entries, entry);
	}
	return (top->owes_nameless || top->has_stand_in) &&
	       name_task(inotify, NULL, top->has_stand_in ? TOUCHER_RMDIR : TOUCHER_MKDIR, task);
}

bool top_needs(const struct inotify *inotify, const struct touch *task)
{
	const struct folder_entry *const entry = entries_find(&inotify->top.entries, task->message.name);
	return entry == NULL || needs(entry, task->message.call);
}

void top_done(struct inotify *inotify, const struct touch *task)
{
	struct watched_top *const top = &inotify->top;
	struct folder_entry *const entry = entries_find(&top->entries, task->message.name);
	const bool created = task->message.call == TOUCHER_MKDIR;
	if (entry == NULL) {
		top->has_stand_in = created;
		top->owes_nameless &= !created;
	} else if (needs(entry, task->message.call)) {
		entry->state.announced = created;
		entry->state.replaced = false;
	}
}
