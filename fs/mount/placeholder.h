/* placeholder: links to nowhere in the folder under the mount, which have the names of the files that a user writes
 * there.
 *
 * Whoever appends while nothing is mounted, or from a mount namespace that does not have the mount, gets ENOENT instead
 * of a plain file. (A folder in their place would do for a shell, but root's cp would put its file into it.) Unlike the
 * immutable flag this holds on every filesystem and for every user; and a folder comes and goes with them in one step,
 * so that it is never there without them. */
#ifndef CLOG_FS_MOUNT_PLACEHOLDER_H
#define CLOG_FS_MOUNT_PLACEHOLDER_H

#include <stdbool.h>

/* Whether that name in an open folder is a placeholder. */
bool placeholder_is(int folder, const char *name);
/* Puts them into an open folder. Returns 1, or 0 when all were there; -EEXIST when something else has the name of
 * one. */
int placeholder_put(int folder);
/* Takes them out. */
void placeholder_take(int folder);
/* Makes a folder with them in it. -EEXIST when the path is taken, and mkdir's errors. */
int placeholder_make(const char *path);
/* Removes an empty folder, or one with nothing but placeholders in it. -ENOTEMPTY, and then the folder is as it was. */
int placeholder_remove(const char *path);

#endif
