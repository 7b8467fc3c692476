/* file: an open file in keys/, as a state machine. Only file.c changes its way, its life and its error.
 *
 * Its *way* says what a commit stores, and its *life* whether there is something to commit. A commit under way is
 * neither: meanwhile the file can be written, fail or be unlinked. Each move asserts these invariants:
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

/* A version of a key. */
struct key_stamp {
	uint64_t version; /* SERVICE_VERSION_NONE: there is no record */
	uint64_t time_ns;
	uint64_t size;
};

enum key_way {
	KEY_READS,
	KEY_READS_SHARED, /* its node's content, which is that of a temporary file */
	KEY_REPLACES,     /* it stores its whole content */
	KEY_IN_PLACE,     /* likewise, if the key still has the version that the content started from */
	KEY_APPENDS,      /* it adds what was written to the key's present value */
	KEY_SHARES,       /* it writes a temporary file */
	/* The same under a condition that the program has asked for: by O_EXCL, in the name, or by a rename. */
	KEY_REPLACES_IF,
	KEY_APPENDS_IF,
	KEY_SHARES_IF,
	KEY_WAYS
};

enum key_life {
	KEY_CLEAN,
	KEY_DIRTY,
	KEY_PROMISED, /* dirty, and a close that may have been the last has succeeded */
	KEY_REFUSED, /* dirty, and such a close has failed. Unless the program goes on, the release drops the changes */
	KEY_FAILED,  /* a write was refused or a commit has failed: it commits nothing any more */
	/* Clean, dirty or failed after an unlink, when commits do nothing. */
	KEY_UNLINKED_CLEAN,
	KEY_UNLINKED_DIRTY,
	KEY_UNLINKED_FAILED,
	KEY_LOST, /* its changes went with a process that crashed, and no fsync has reported that yet */
	KEY_LIVES
};

struct key_file {
	struct handle handle;
	enum key_way way;
	enum key_life life;
	int error;
	bool blind;                /* its opener could not read keys. This never changes */
	uint32_t openings;         /* that the kernel has not released: /dev/stdout opens a file again */
	struct key_stamp stamp;    /* that it was opened at, or has made */
	uint64_t expected;         /* the condition of its next commit */
	uint64_t committed;        /* bytes at the beginning that an appending commit leaves out */
	struct key_change *commit; /* under way, or NULL */
	struct key_node *node;     /* NULL after a crash, and for the toucher */
	struct buffer content;
	struct quota_charge charge;
	struct writers writers;
	LIST_ENTRY(key_file) link;
	TAILQ_ENTRY(key_file) in_overdue; /* see overdue.c */
	struct timer retry;               /* set while the file is overdue */
	bool was_overdue;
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

/* Whether the program has asked for its condition. */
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
/* The error of its further calls, or 0. */
int key_file_error(const struct key_file *file);

/* Makes a new handle the clean and empty file of an open, and adds it to the node. */
void key_file_open(struct key_file *file, const struct opening *opening);
/* The kernel opens it once more; and releases one opening. Returns whether that was the last one. */
void key_file_reopen(struct key_file *file);
bool key_file_release(struct key_file *file);

/* ---- Its life ---- */

/* It has something to commit. It must not have failed. */
void key_file_change(struct key_file *file);
/* It has nothing to commit any more: a commit has taken its changes, or they are dropped. */
void key_file_clean(struct key_file *file);
/* A close has tried its commit, with this outcome. Does nothing unless it is dirty and has its name. */
void key_file_note_trial(struct key_file *file, int status);
/* Raises an event, unless it has failed before. reason may be NULL for that of the error. */
void key_file_fail(struct key_file *file, int error, const char *reason);
/* An unlink that the cluster refuses is taken back. */
void key_file_set_unlinked(struct key_file *file, bool unlinked);

/* ---- Its way ---- */

/* Its open has created the key, and only wants to read. */
void key_file_stop_writing(struct key_file *file);
/* Sets the size of its content, which is a change. An error fails the file. */
int key_file_resize(struct key_file *file, uint64_t size);
/* It has got a new name, under this condition. */
void key_file_rename(struct key_file *file, uint64_t expected);

#endif
