/* saved: hands the tables of key and log names to the next process. A crash loses them, as does an older version.
 *
 * The bytes are a series of tables: a `struct saved_table`, and for each entry a `struct saved_entry` and its name. A
 * version that changes these needs another mark than KEEP_ENTRIES. */
#include "fs/inotify/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct saved_table {
	uint64_t node; /* the node id of the folder that the table describes */
	uint64_t count;
	struct watched_keys_state state; /* for the top folder, only owes_nameless is used */
};
FORMAT(watched_keys_state, 16, AT(start, 0) && AT(begun, 8) && AT(shown, 9) && AT(complete, 10) &&
       AT(wants_listing, 11) && AT(owes_nameless, 12));
FORMAT(entry_state, 16, AT(version, 0) && AT(exists, 8) && AT(announced, 9) && AT(replaced, 10) && AT(due, 11));
FORMAT(saved_table, 32, AT(node, 0) && AT(count, 8) && AT(state, 16));

struct saved_entry {
	struct entry_state state;
	uint32_t name_size;
};
FORMAT(saved_entry, 24, AT(state, 0) && AT(name_size, 16));

static int add_list(struct buffer *all, const struct entry_list *list, uint64_t *count)
{
	for (const struct folder_entry *entry = TAILQ_FIRST(list); entry != NULL;
	     entry = TAILQ_NEXT(entry, link), ++*count) {
		const struct saved_entry saved = {entry->state, (uint32_t)strlen(entry->name)};
		if (buffer_add(all, &saved, sizeof saved) != 0 || buffer_add(all, entry->name, saved.name_size) != 0)
			return -ENOMEM;
	}
	return 0;
}

static int add_table(struct buffer *all, struct saved_table table, const struct entries *entries)
{
	const size_t position = all->size;
	if (buffer_add(all, &table, sizeof table) != 0 || add_list(all, &entries->told, &table.count) != 0 ||
	    add_list(all, &entries->due, &table.count) != 0)
		return -ENOMEM;
	memcpy((char *)all->data + position, &table, sizeof table);
	return 0;
}

static int add_keys(struct buffer *all, const struct watched_log *log)
{
	const struct watched_changes *const changes = &log->changes;
	if (log->keys == NULL)
		return 0;
	struct saved_table table = {.node = log->keys->node, .state = changes->state};
	table.state.wants_listing |= changes->listing != LISTING_NONE || changes->sweep == SWEEP_UNLISTED;
	return add_table(all, table, &changes->entries);
}

void saved_store(struct inotify *inotify)
{
	const struct watched_top *const top = &inotify->top;
	const struct saved_table table = {.node = node_id(NODE_ROOT, 0),
	                                  .state.owes_nameless = top->owes_nameless || top->has_stand_in ||
	                                                         top->doubts};
	struct buffer all = {0};
	int rc = add_table(&all, table, &top->entries);
	for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
		for (const struct watched_log *log = inotify->logs[slot]; log != NULL && rc == 0; log = log->next)
			rc = add_keys(&all, log);
	if (rc == 0)
		keep_put(&inotify->fs->keep, KEEP_ENTRIES, all.data, all.size);
	buffer_finish(&all);
}

struct rest {
	const char *data;
	size_t size;
};

static bool take(struct rest *rest, void *to, size_t size)
{
	if (size > rest->size)
		return false;
	memcpy(to, rest->data, size);
	rest->data += size;
	rest->size -= size;
	return true;
}

/* Reads `count` saved entries into a table, or skips them if `entries` is NULL. Returns false on failure. */
static bool take_entries(struct rest *rest, uint64_t count, struct entries *entries)
{
	struct saved_entry saved;
	char name[NAME_MAX + 1];
	for (; count > 0; count--) {
		if (!take(rest, &saved, sizeof saved) || saved.name_size > NAME_MAX ||
		    !take(rest, name, saved.name_size))
			return false;
		name[saved.name_size] = '\0';
		if (entries == NULL)
			continue;
		struct folder_entry *const entry = entries_add(entries, name);
		if (entry == NULL)
			return false;
		entries_set_due(entries, entry, saved.state.due);
		entry->state = saved.state;
	}
	return true;
}

static bool take_tables(struct inotify *inotify, struct rest rest)
{
	struct saved_table table;
	if (!take(&rest, &table, sizeof table) || !take_entries(&rest, table.count, &inotify->top.entries)) {
		entries_clear(&inotify->top.entries);
		return false;
	}
	inotify->top.owes_nameless = table.state.owes_nameless;
	while (take(&rest, &table, sizeof table)) {
		struct watched_log *const log = watched_find(inotify, node_log(&inotify->fs->keep, table.node));
		const bool wanted = log != NULL && log->keys != NULL;
		if (!take_entries(&rest, table.count, wanted ? &log->changes.entries : NULL))
			break;
		if (wanted)
			log->changes.state = table.state;
	}
	return true;
}

bool saved_load(struct fs *fs)
{
	char *bytes;
	size_t size;
	keep_fetch(&fs->keep, KEEP_ENTRIES, &bytes, &size);
	const bool loaded = fs->inotify != NULL && take_tables(fs->inotify, (struct rest){bytes, size});
	free(bytes);
	return loaded;
}
