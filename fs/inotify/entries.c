#include "fs/inotify/entries.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#define OVERHEAD 48U /* approximate bytes of a tsearch node and of malloc's headers, per entry */

static int by_name(const void *a, const void *b)
{
	return strcmp(a, b);
}

static size_t cost(const char *name)
{
	return sizeof(struct folder_entry) + strlen(name) + 1 + OVERHEAD;
}

static struct entry_list *list_of(struct entries *entries, const struct folder_entry *entry)
{
	return entry->state.due ? &entries->due : &entries->told;
}

void entries_init(struct entries *entries, size_t *total)
{
	*entries = (struct entries){0};
	entries->total = total;
	TAILQ_INIT(&entries->told);
	TAILQ_INIT(&entries->due);
}

static void free_nothing(void *name)
{
	(void)name;
}

static void free_list(struct entry_list *list)
{
	for (struct folder_entry *entry = TAILQ_FIRST(list), *next; entry != NULL; entry = next) {
		next = TAILQ_NEXT(entry, link);
		free(entry);
	}
}

void entries_clear(struct entries *entries)
{
	tdestroy(entries->tree, free_nothing);
	free_list(&entries->told);
	free_list(&entries->due);
	*entries->total -= entries->size;
	entries_init(entries, entries->total);
}

struct folder_entry *entries_find(const struct entries *entries, const char *name)
{
	char *const *const found = tfind(name, &entries->tree, by_name);
	return found == NULL ? NULL : (void *)(*found - offsetof(struct folder_entry, name));
}

struct folder_entry *entries_add(struct entries *entries, const char *name)
{
	const size_t size = strlen(name) + 1;
	struct folder_entry *const entry = calloc(1, sizeof *entry + size);
	if (entry == NULL)
		return NULL;
	memcpy(entry->name, name, size);
	if (tsearch(entry->name, &entries->tree, by_name) == NULL) {
		free(entry);
		return NULL;
	}
	entry->state.version = ENTRY_NO_VERSION;
	entry->state.exists = true;
	entry->pass = entries->pass;
	TAILQ_INSERT_TAIL(&entries->told, entry, link);
	entries->size += cost(name);
	*entries->total += cost(name);
	return entry;
}

void entries_remove(struct entries *entries, struct folder_entry *entry)
{
	tdelete(entry->name, &entries->tree, by_name);
	TAILQ_REMOVE(list_of(entries, entry), entry, link);
	entries->size -= cost(entry->name);
	*entries->total -= cost(entry->name);
	free(entry);
}

void entries_set_due(struct entries *entries, struct folder_entry *entry, bool due)
{
	if (entry->state.due == due)
		return;
	TAILQ_REMOVE(list_of(entries, entry), entry, link);
	entry->state.due = due;
	TAILQ_INSERT_TAIL(list_of(entries, entry), entry, link);
}

void entries_sweep(struct entries *entries, uint64_t start, bool unseen)
{
	struct entry_list *const lists[] = {&entries->due, &entries->told};
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		for (struct folder_entry *entry = TAILQ_FIRST(lists[i]), *next; entry != NULL; entry = next) {
			next = TAILQ_NEXT(entry, link);
			if (entry->state.version >= start && !(unseen && entry->pass != entries->pass))
				continue;
			entry->state.version = ENTRY_NO_VERSION;
			entry->state.exists = false;
			entries_set_due(entries, entry, true);
		}
}
