/* placeholder: dangling symbolic links in the folder beneath the mount, named like the files that users write there.
 *
 * A program that appends while nothing is mounted, or from a mount namespace that does not have the mount, gets ENOENT
 * instead of a plain file. (A folder in their place would do for a shell, but root's cp would put its file into it.)
 * Unlike the immutable flag this works on every filesystem and for every user. The folder is created and removed
 * atomically with its links, so it never exists without them. */
#ifndef CLOG_FS_MOUNT_PLACEHOLDER_H
#define CLOG_FS_MOUNT_PLACEHOLDER_H

/* Whether this name in the open folder is one of our dangling links. */
bool placeholder_is(int folder, const char *name);
/* Creates the placeholder links in an open folder. Returns 1, or 0 if all were there already, or -EEXIST if another
 * file has one of their names. */
int placeholder_put(int folder);
/* Removes the placeholder links from an open folder. */
void placeholder_take(int folder);
/* Atomically creates a folder that contains the placeholder links. -EEXIST if the path exists, or an error of mkdir. */
int placeholder_make(const char *path);
/* Removes a folder that is empty except for placeholder links. Otherwise returns -ENOTEMPTY, and changes nothing. */
int placeholder_remove(const char *path);

#endif
