/* entries: the names in a folder, each with the state that inotify watchers were last told about.
 *
 * A removal often leaves no record to read: a key expires, a tombstone is compacted away, a log is gone. Only such a
 * table can still give its name. An entry that differs from what watchers know is *due*, so all changes of a name that
 * come before its turn share their events. */
#ifndef CLOG_FS_INOTIFY_ENTRIES_H
#define CLOG_FS_INOTIFY_ENTRIES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define ENTRY_NO_VERSION UINT64_MAX

/* The state of one name in a watched folder. A hand-over saves it together with the name. */
struct entry_state {
	uint64_t version; /* for a key, the offset of its last record; for a log, its id */
	bool exists;
	bool announced; /* watchers have been told that the name exists */
	bool replaced;  /* the log that watchers know under this name has been replaced by another */
	bool due;
};

struct folder_entry {
	TAILQ_ENTRY(folder_entry) link; /* in entries.due if state.due is set, otherwise in entries.told */
	struct entry_state state;
	uint32_t pass; /* the last comparison with the folder (entries.pass) that found this name */
	char name[];
};

struct entries {
	void *tree; /* the root for tsearch(3), ordered by name */
	TAILQ_HEAD(entry_list, folder_entry) told, due;
	uint32_t pass; /* counts comparisons with the whole folder */
	size_t size;   /* approximate bytes of memory that this table uses */
	size_t *total; /* the sum of `size` over all tables that share one limit */
};

void entries_init(struct entries *entries, size_t *total);
void entries_clear(struct entries *entries);
struct folder_entry *entries_find(const struct entries *entries, const char *name);
/* Adds a new name, as existing, without a version, and seen by the current comparison. NULL: no memory. */
struct folder_entry *entries_add(struct entries *entries, const char *name);
void entries_remove(struct entries *entries, struct folder_entry *entry);
/* Sets whether the entry is due for an event. If that changes, the entry moves to the end of the other list. */
void entries_set_due(struct entries *entries, struct folder_entry *entry, bool due);
/* Marks entries as removed and due for an event: those with a version below `start`, and with `unseen` also those that
 * the current comparison with the folder has not found. */
void entries_sweep(struct entries *entries, uint64_t start, bool unseen);

#endif
