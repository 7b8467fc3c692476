/* place: where history is kept: a folder, or `rclone:REMOTE:PATH`. It stores, fetches and lists whole files.
 *
 * All calls block, and several threads may make them at once. They return 0, or a negative errno with a sentence. A
 * `path` is relative to the place, and has no part that begins with a dot, so it cannot lead out of the place. */
#ifndef CLOG_CMD_HISTORY_PLACE_H
#define CLOG_CMD_HISTORY_PLACE_H

#include "base/buffer/buffer.h"

#include <stdint.h>

struct clog_error;

#define PLACE_RCLONE "rclone:"
#define PLACE_NAME_SIZE 2048U     /* bytes of a place's name, the NUL included */
#define PLACE_PATH_SIZE 512U      /* bytes of a path in it, likewise */
#define PLACE_ENTRIES_MAX 100000U /* of one listing */
#define PLACE_TIMEOUT_S 600U      /* after which a run of rclone is killed, unless PLACE_TIMEOUT_VARIABLE is set */
#define PLACE_TIMEOUT_VARIABLE "CLOG_RCLONE_TIMEOUT"

/* An entry of a listing. Its name is whatever the store has, so check it before use. */
struct place_entry {
	const char *name;
	uint64_t size;
	bool is_folder;
};
/* Gets an entry, which is borrowed for the call. Returns 0, or -ENOMEM. */
typedef int (*place_entry_cb)(void *arg, const struct place_entry *entry);

/* In the caller's memory. */
struct place {
	char name[PLACE_NAME_SIZE]; /* for messages; ends with a slash or a colon, so that a path can follow */
	/* Private. */
	const struct place_ops *ops;
	int cancel; /* an eventfd */
	uint64_t timeout_ns;
};

/* How a place is used. A folder must exist, unless it is a fallback. */
enum place_use {
	PLACE_READING,
	PLACE_FALLBACK, /* it is read, but maybe never */
	PLACE_WRITING,  /* nor may it be on FUSE, which can confirm writes that it has not uploaded */
};

/* Checks the text, and a folder. -EINVAL is a mistake in the text. Call place_close only after 0. */
int place_open(struct place *place, const char *text, enum place_use use, struct clog_error *err);
/* Kills the running and all later runs of rclone, whose calls then return -ECANCELED. */
void place_cancel(struct place *place);
void place_close(struct place *place);

/* Stores a file, in place of any with that path, and creates its folders. Success proves nothing until place_get with
 * `proves` has returned the file. Even if this process is killed, the store never gets a part of the bytes as if it
 * were all. In a folder, this removes what killed runs have left of files with the same name up to the first dash. */
int place_put(const struct place *place, const char *path, const struct buffer *bytes, struct clog_error *err);
/* Replaces the buffer's bytes with a file's. -EBADMSG: it has more than size_max. For a missing file rclone may give
 * no bytes instead of -ENOENT. With `proves`, a folder syncs the file and its name, and reads it from the disk. */
int place_get(const struct place *place, const char *path, size_t size_max, bool proves, struct buffer *bytes,
              struct clog_error *err);
/* Lists a folder, or with "" the place itself, in any order. -ENOENT if it is missing, although a bucket then lists
 * nothing instead. -E2BIG above PLACE_ENTRIES_MAX. */
int place_list(const struct place *place, const char *path, place_entry_cb cb, void *arg, struct clog_error *err);

/* ---- For place.c ---- */

/* The three calls, for one kind of place. */
struct place_ops {
	typeof(place_put) *put;
	typeof(place_get) *get;
	typeof(place_list) *list;
};
extern const struct place_ops place_folder, place_rclone;
/* The part of place_open that looks at a folder. */
int place_folder_check(const char *folder, bool writes, struct clog_error *err);

#endif
