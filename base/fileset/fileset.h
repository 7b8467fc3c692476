/* fileset: copies in memory of files that the operator has configured, such as certificates and keys.
 *
 * Such a path may lead to any filesystem, so a loop that serves others must not touch it. A watch has an errand read
 * the files, and the loop parses the copies. */
#ifndef CLOG_BASE_FILESET_FILESET_H
#define CLOG_BASE_FILESET_FILESET_H

#include "base/errand/errand.h"

#include <limits.h>
#include <sys/stat.h>

#define FILESET_FILE_SIZE_MAX (4U << 20) /* bytes of a file that are copied; attr has the true size */
#define FILESET_DEADLINE_MS 10000U       /* for a watch's look at its files */
#define FILESET_OWN_MOUNT (-EDEADLK)     /* the error of a file in a folder of fileset_avoid */

/* One file, with links followed. */
struct fileset_file {
	char name[NAME_MAX + 1];
	int error;            /* why it cannot be read, or 0. -EINVAL: it is no regular file */
	bool found;           /* it exists */
	bool read_only_tmpfs; /* it is on one */
	struct stat attr;
	size_t size;
	char text[];
};

/* All zeros is an empty set. */
struct fileset {
	int error;      /* why the set could not be read: every file then has this error */
	uint64_t stamp; /* changes with the files' names, inodes, sizes and times */
	/* Private. */
	size_t size; /* that the files take, by the sizes in the stamp */
	struct buffer files;
};

/* Reads a set. `names` is one of
 *   "a b"      these files of the folder at `path`, also if they are missing;
 *   "*.a *.b"  those that match, without hidden ones, sorted by pattern and then by name;
 *   ""         the file at `path` itself, whose name is "".
 * Errors are in the set, which the caller finishes. Blocks, but not on a pipe. */
void fileset_read(struct fileset *set, const char *path, const char *names);
/* The stamp that fileset_read would give, without reading the files. Blocks. */
uint64_t fileset_stamp(const char *path, const char *names);
/* Erases and frees the copies. */
void fileset_finish(struct fileset *set);
/* The file after another, or with NULL the first one. NULL at the end. Valid as long as the set. */
const struct fileset_file *fileset_next(const struct fileset *set, const struct fileset_file *file);
/* Gives the file of that name, or NULL. Returns its error, or the set's; -ENOENT. */
int fileset_find(const struct fileset *set, const char *name, const struct fileset_file **file);
/* A file's or a set's error in words. Static. */
const char *fileset_reason(int error);

/* Names a folder where this process mounts. From now on no path is followed into it, or into the bind mounts that
 * it has now: at a start or a hand-over nobody would answer. Before other threads use this module. Blocks. */
void fileset_avoid(const char *folder);

/* In the caller's memory, and in place until fileset_unwatch. The texts are borrowed until then. */
struct fileset_watch {
	const char *path; /* NULL: there is nothing to watch */
	const char *names;
	/* Gets the files, borrowed for the call. */
	void (*changed)(void *arg, const struct fileset *set);
	void *arg;
	uint64_t stamp; /* of the files in use; the watch keeps it current */
	/* Private; zeros at first. */
	bool forced; /* the next look is */
	struct errand errand;
	struct buffer question;
};

/* Reads the files and calls changed() at once. Blocks: for a start. */
void fileset_load(struct fileset_watch *watch);
/* Calls changed() if the stamp is another one now, or if `force` is set. That happens later, by an errand; if one is
 * under way, `force` counts for the next look. In a program without errands it blocks, and calls changed() at once. */
void fileset_look(struct fileset_watch *watch, bool force);
/* changed() is not called any more. A watch of zeros is allowed. */
void fileset_unwatch(struct fileset_watch *watch);

#endif
