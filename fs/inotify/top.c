/* top: produces the toucher's tasks that tell the watchers of the mount's top folder about new and removed logs.
 *
 * The kernel caches this folder's attributes, so nobody knows who watches it. A log's name therefore goes into an event
 * only if every user of the mount may see it. Otherwise the dummy folder TOP_STAND_IN is created and removed, which
 * makes programs list the folder again. */
#include "fs/inotify/private.h"

#include "base/auth/auth.h"

#include <stdio.h>

#define TOP_STAND_IN ".logs"

/* Notes that an entry's log is gone. The entry may be NULL. */
static void vacate(struct watched_top *top, struct folder_entry *entry)
{
	if (entry == NULL)
		return;
	const uint32_t slot = entry->state.version % SERVICE_LOG_SLOTS;
	if (top->slots[slot] == entry)
		top->slots[slot] = NULL;
	top->checked[slot] = false;
	entry->state.version = ENTRY_NO_VERSION;
	entry->state.exists = false;
	entries_set_due(&top->entries, entry, true);
}

/* Notes that the log with the entry's name has this id. */
static void occupy(struct watched_top *top, struct folder_entry *entry, uint32_t id)
{
	const uint32_t slot = id % SERVICE_LOG_SLOTS;
	vacate(top, entry);
	vacate(top, top->slots[slot]);
	top->slots[slot] = entry;
	top->checked[slot] = false;
	entry->state.version = id;
	entry->state.exists = true;
	entry->state.replaced = entry->state.announced;
}

/* Returns false if there was no memory for the name. */
static bool compare_slot(struct inotify *inotify, uint32_t slot, bool tells)
{
	struct watched_top *const top = &inotify->top;
	struct service_log log;
	const bool exists = service_log_at(inotify->fs->service, slot, &log);
	if (exists && top->slots[slot] != NULL && top->slots[slot]->state.version == log.id)
		return true;
	vacate(top, top->slots[slot]);
	if (!exists)
		return true;
	struct folder_entry *entry = entries_find(&top->entries, log.name);
	entry = entry != NULL ? entry : entries_add(&top->entries, log.name);
	if (entry == NULL)
		return false;
	occupy(top, entry, log.id);
	entry->state.announced |= !tells;
	entries_set_due(&top->entries, entry, tells);
	return true;
}

/* Updates the table from the list of logs. With `tells` each difference gets an event; otherwise none does. */
static void compare(struct inotify *inotify, bool tells)
{
	struct watched_top *const top = &inotify->top;
	top->changed = false;
	for (uint32_t slot = 1; slot < SERVICE_LOG_SLOTS; slot++) {
		if (top->checked[slot])
			continue;
		top->checked[slot] = compare_slot(inotify, slot, tells);
		top->owes_nameless |= !top->checked[slot];
	}
}

static void changed(void *arg)
{
	struct inotify *const inotify = arg;
	inotify->top.changed = true;
	inotify_wake(inotify);
}

static void on_list(void *arg)
{
	struct inotify *const inotify = arg;
	for (uint32_t slot = 0; (slot = service_changed_slot(inotify->fs->service, slot + 1)) < SERVICE_LOG_SLOTS;)
		inotify->top.checked[slot] = false;
	changed(inotify);
}

/* Gives slots to the entries that a hand-over has restored. */
static void place_loaded(struct watched_top *top, const struct entry_list *list)
{
	for (struct folder_entry *entry = TAILQ_FIRST(list); entry != NULL; entry = TAILQ_NEXT(entry, link))
		if (entry->state.exists)
			top->slots[entry->state.version % SERVICE_LOG_SLOTS] = entry;
}

void top_start(struct inotify *inotify, bool loaded)
{
	struct watched_top *const top = &inotify->top;
	place_loaded(top, &top->entries.told);
	place_loaded(top, &top->entries.due);
	if (!loaded)
		compare(inotify, false);
	top->doubts = !loaded && inotify->fs->taken;
	service_watch_list(inotify->fs->service, &top->watch, on_list, inotify);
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
	if (created)
		occupy(&fs->inotify->top, entry, id);
	else
		vacate(&fs->inotify->top, entry);
	entry->state.announced = created;
	entry->state.replaced = false;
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
