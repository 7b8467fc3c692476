/* fileset: copies in memory of files that the operator has configured, such as certificates and keys.
 *
 * Such a path may lead to any filesystem, so a loop that serves others must not touch it. A watch reads the files in a
 * child process (an errand), and the loop parses the copies. */
#ifndef CLOG_BASE_FILESET_FILESET_H
#define CLOG_BASE_FILESET_FILESET_H

#include "base/errand/errand.h"

#include <limits.h>
#include <sys/stat.h>

#define FILESET_FILE_SIZE_MAX (4U << 20) /* the most bytes copied from a file; attr has the true size */
#define FILESET_DEADLINE_MS 10000U       /* the time limit for one check of a watch's files */
#define FILESET_OWN_MOUNT (-EDEADLK)     /* the error for a file inside a folder given to fileset_avoid */

/* A copy of one file, after following symbolic links. */
struct fileset_file {
	char name[NAME_MAX + 1];
	int error;            /* why the file cannot be read, or 0; -EINVAL if it is not a regular file */
	bool found;           /* the file exists */
	bool read_only_tmpfs; /* the file is on a read-only tmpfs */
	struct stat attr;
	size_t size;
	char text[];
};

/* A zeroed struct is an empty set. */
struct fileset {
	int error;      /* why the set could not be read: every file then has this error */
	uint64_t stamp; /* a hash of the files' names, inodes, sizes and times */
	/* Private. */
	size_t size; /* bytes needed for the files, by the sizes that stat reported */
	struct buffer files;
};

/* Reads a set. `names` is one of
 *   "a b"      these files in the folder `path`, even if they are missing;
 *   "*.a *.b"  the files that match, except hidden ones, sorted by pattern and then by name;
 *   ""         the file at `path` itself, whose name is "".
 * Errors are stored in the set. The caller calls fileset_finish. Blocks, but never on a pipe. */
void fileset_read(struct fileset *set, const char *path, const char *names);
/* The stamp that fileset_read would give, without reading the files. Blocks. */
uint64_t fileset_stamp(const char *path, const char *names);
/* Erases and frees the copies. */
void fileset_finish(struct fileset *set);
/* Returns the file after `file`, or the first one if that is NULL; NULL at the end. Valid as long as the set. */
const struct fileset_file *fileset_next(const struct fileset *set, const struct fileset_file *file);
/* Sets *file to the named file, or NULL. Returns the file's error; if it is absent, the set's error or -ENOENT. */
int fileset_find(const struct fileset *set, const char *name, const struct fileset_file **file);
/* A static message for the error of a file or a set. */
const char *fileset_reason(int error);

/* Registers one of our mount points. From now on no path is followed into it, or into its current bind mounts, because
 * during a start or a hand-over nobody would answer. Call it before other threads use this module. Blocks. */
void fileset_avoid(const char *folder);

/* Watches files for changes. The caller owns the struct, and keeps it and its strings in place until
 * fileset_unwatch. */
struct fileset_watch {
	const char *path; /* NULL: there is nothing to watch */
	const char *names;
	/* Receives the changed files, borrowed for the call. */
	void (*changed)(void *arg, const struct fileset *set);
	void *arg;
	uint64_t stamp; /* the stamp of the files in use; the watch updates it */
	/* Optional: called at the end of each check that has run in a child process, after changed(). */
	void (*checked)(void *arg);
	/* Private; must start as zeros. */
	bool forced; /* the next check calls changed() even if nothing has changed */
	struct errand errand;
	struct buffer question;
};

/* Reads the files and calls changed() at once. It blocks, so use it only at start-up. */
void fileset_load(struct fileset_watch *watch);
/* Checks the files, and calls changed() if their stamp differs or `force` is set. The check runs later, in a child
 * process; if one is already running, `force` applies to the next check. In a program without errands (child processes)
 * it blocks, and calls changed() at once. */
void fileset_look(struct fileset_watch *watch, bool force);
/* Whether a check is running in a child process. */
bool fileset_is_looking(const struct fileset_watch *watch);
/* Stops the watch, so that changed() is not called again. A zeroed watch is allowed. */
void fileset_unwatch(struct fileset_watch *watch);

#endif
