/* entries: the names in a folder, each with what its watchers were told.
 *
 * A removal often leaves no record to read: a key expires, a tombstone is compacted away, a log is gone. Only such a
 * table can still give its name. An entry that differs from what watchers know is *due*, so all changes of a name that
 * come before its turn share their events. */
#ifndef CLOG_FS_INOTIFY_ENTRIES_H
#define CLOG_FS_INOTIFY_ENTRIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define ENTRY_NO_VERSION UINT64_MAX

/* What the next process gets of an entry, besides its name. */
struct entry_state {
	uint64_t version; /* a key's last offset, or a log's id */
	bool exists;
	bool announced; /* watchers know that the name exists */
	bool replaced;  /* but they know another log under it */
	bool due;
};

struct folder_entry {
	TAILQ_ENTRY(folder_entry) link; /* in one of the two lists */
	struct entry_state state;
	uint32_t pass; /* the last that has found it */
	char name[];
};

struct entries {
	void *tree; /* of tsearch */
	TAILQ_HEAD(entry_list, folder_entry) told, due;
	uint32_t pass; /* counts comparisons with the whole folder */
	size_t size;   /* bytes of memory, about */
	size_t *total; /* the same of all tables that share a limit */
};

void entries_init(struct entries *entries, size_t *total);
/* Removes all. */
void entries_clear(struct entries *entries);
struct folder_entry *entries_find(const struct entries *entries, const char *name);
/* Adds a name that is not in the table: it exists, has no version, and was found by this pass. NULL: no memory. */
struct folder_entry *entries_add(struct entries *entries, const char *name);
void entries_remove(struct entries *entries, struct folder_entry *entry);
/* Moves it to the end of that list, unless it is in it. */
void entries_set_due(struct entries *entries, struct folder_entry *entry, bool due);
/* Marks as removed, and due, the entries with a version below `start`; with `unseen` also those that this pass has not
 * found. */
void entries_sweep(struct entries *entries, uint64_t start, bool unseen);

#endif
