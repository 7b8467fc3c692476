/* file: an open file in keys/, as a state machine. Only file.c changes its way, its life and its error.
 *
 * Its *way* says what a commit stores, and its *life* whether there is something to commit. A commit under way is no
 * state of its own: meanwhile the file can be written, fail or be unlinked. Each move asserts these invariants:
 *
 * - It has an error exactly while it is refused or has failed.
 * - A file that only reads has nothing to commit.
 * - `committed` lies within its content if it appends, and is 0 otherwise.
 * - If it shares its node's content, it has none of its own.
 * - Without a node it is lost or clean. */
#ifndef CLOG_FS_KEYS_FILE_H
#define CLOG_FS_KEYS_FILE_H

#include "base/buffer/buffer.h"
#include "base/state/state.h"
#include "fs/private.h"

struct key_change;
struct key_node;
struct opening;
struct sighting;

struct key_stamp {
	uint64_t version; /* SERVICE_VERSION_NONE: there is no record */
	uint64_t time_ns;
	uint64_t size;
};

enum key_way {
	KEY_READS,
	KEY_READS_SHARED, /* it reads a temporary file, whose content is in the node */
	KEY_REPLACES,     /* a commit stores the whole content */
	KEY_IN_PLACE,     /* a commit stores the whole content, unless another writer has changed the key */
	KEY_APPENDS,      /* a commit appends the written bytes to the key's current value */
	KEY_SHARES,       /* it writes a temporary file, whose content is in the node */
	/* Variants whose commit has a condition that the program asked for: by O_EXCL, KEY@VERSION or a rename. */
	KEY_REPLACES_IF,
	KEY_APPENDS_IF,
	KEY_SHARES_IF,
	KEY_WAYS
};

enum key_life {
	KEY_CLEAN,
	KEY_DIRTY,
	KEY_PROMISED, /* dirty, and a close that may have been the last has succeeded */
	KEY_REFUSED,  /* dirty, and that close has failed. The release drops the changes unless writes follow */
	KEY_FAILED,   /* a write was refused or a commit has failed, so the file commits nothing more */
	/* Clean, dirty or failed after an unlink, when commits do nothing. */
	KEY_UNLINKED_CLEAN,
	KEY_UNLINKED_DIRTY,
	KEY_UNLINKED_FAILED,
	KEY_LOST, /* clogd has crashed and lost the changes, and no fsync has reported that yet */
	KEY_LIVES
};

struct key_file {
	struct handle handle;
	enum key_way way;
	enum key_life life;
	int error;
	bool blind;                /* its opener could not read keys. This never changes */
	uint32_t openings;         /* opens that are not released yet; /dev/stdout reopens a file */
	struct key_stamp stamp;    /* the key's version at the open, or after the file's last commit */
	uint64_t log_end;          /* 1 + the as_of of the file's last read of its key; 0: not known */
	uint64_t expected;         /* the version that the key must have for the next commit */
	uint64_t committed;        /* leading bytes that an appending commit skips as already stored */
	struct key_change *commit; /* under way, or NULL */
	struct key_node *node;     /* NULL after a crash, and for the inotify helper's files */
	struct buffer content;
	struct pools_charge charge;
	struct writers writers;
	LIST_ENTRY(key_file) link;
	TAILQ_ENTRY(key_file) in_overdue; /* among the closed files whose commit awaits a retry */
	struct timer retry;               /* for that retry of a refused commit */
	bool was_overdue;
	bool was_closed_early; /* a close has committed its value, and yet it is still open */
};

static inline bool key_file_writes(const struct key_file *file)
{
	return !STATE_IN(file->way, STATE(KEY_READS) | STATE(KEY_READS_SHARED));
}

static inline bool key_file_appends(const struct key_file *file)
{
	return STATE_IN(file->way, STATE(KEY_APPENDS) | STATE(KEY_APPENDS_IF));
}

static inline bool key_file_shares(const struct key_file *file)
{
	return STATE_IN(file->way, STATE(KEY_READS_SHARED) | STATE(KEY_SHARES) | STATE(KEY_SHARES_IF));
}

/* Whether the program has asked for a conditional commit: by O_EXCL, KEY@VERSION or a rename. */
static inline bool key_file_is_exclusive(const struct key_file *file)
{
	return STATE_IN(file->way, STATE(KEY_REPLACES_IF) | STATE(KEY_APPENDS_IF) | STATE(KEY_SHARES_IF));
}

static inline bool key_file_is_dirty(const struct key_file *file)
{
	return STATE_IN(file->life,
	                STATE(KEY_DIRTY) | STATE(KEY_PROMISED) | STATE(KEY_REFUSED) | STATE(KEY_UNLINKED_DIRTY));
}

static inline bool key_file_has_failed(const struct key_file *file)
{
	return STATE_IN(file->life, STATE(KEY_FAILED) | STATE(KEY_UNLINKED_FAILED));
}

static inline bool key_file_is_unlinked(const struct key_file *file)
{
	return STATE_IN(file->life, STATE(KEY_UNLINKED_CLEAN) | STATE(KEY_UNLINKED_DIRTY) | STATE(KEY_UNLINKED_FAILED));
}

struct buffer *key_file_content(struct key_file *file);
/* If the file's last read found no key, returns a new sighting of that (sightings.h) for its commit; else NULL. */
struct sighting *key_file_absence(const struct key_file *file);
/* Returns the error that further writes to the file fail with, or 0. */
int key_file_error(const struct key_file *file);

/* Initializes a new handle as an open file without content or changes, and adds it to the node. */
void key_file_open(struct key_file *file, const struct opening *opening);
/* Count a further open of the file, as by /dev/stdout, and a release. That returns whether it was the last one. */
void key_file_reopen(struct key_file *file);
bool key_file_release(struct key_file *file);

/* ---- Whether it has something to commit ---- */

/* Marks the file as having changes to commit. It must not have failed. */
void key_file_change(struct key_file *file);
/* Marks the file as unchanged, because a commit has taken its changes or they are discarded. */
void key_file_clean(struct key_file *file);
/* Records the outcome of a dry run of the commit at a close(2). Does nothing if the file is clean or unlinked. */
void key_file_note_trial(struct key_file *file, int status);
/* Marks the file as failed and raises an event, unless it has already failed. reason may be NULL. */
void key_file_fail(struct key_file *file, int error, const char *reason);
/* Marks the file as unlinked; or undoes that, if the cluster has refused the unlink. */
void key_file_set_unlinked(struct key_file *file, bool unlinked);

/* ---- What a commit stores ---- */

/* Makes the file read-only and unchanged, for an open with O_CREAT that only reads. */
void key_file_stop_writing(struct key_file *file);
/* Resizes the content, and marks the file as changed. An error marks it as failed. */
int key_file_resize(struct key_file *file, uint64_t size);
/* Notes a rename of the file. Its next commit then requires the key's version to be `expected`. */
void key_file_rename(struct key_file *file, uint64_t expected);

#endif
