/* fstab_origin: what mount(8) was asked for, but does not pass on to the program of a filesystem.
 *
 * util-linux 2.39 and later take owner=USER for their own flag `owner`, and drop it. With drop_privileges, mount.fuse3
 * passes a descriptor instead of the folder. Both can be found on the command line of mount(8), which is an ancestor of
 * this process and waits for it, or in the fstab that it has read. */
#ifndef CLOG_CMD_MOUNT_FSTAB_ORIGIN_H
#define CLOG_CMD_MOUNT_FSTAB_ORIGIN_H

#include <limits.h>

#define FSTAB_ORIGIN_LINE_SIZE 16384u /* the most bytes in mount(8)'s command line or in an fstab line */

/* The parsed command line of mount(8). The caller owns the struct, and its pointers may point into `line`. */
struct fstab_origin {
	char line[FSTAB_ORIGIN_LINE_SIZE];
	const char *table;  /* the fstab that mount(8) read, or a folder of such files; NULL if it read none */
	const char *folder; /* the mount point on the command line; NULL if it came from the fstab */
	const char *owner;  /* the value of the last owner= after -o, or NULL */
};

/* Reads the command line of mount(8). If /proc shows none, the result is as for `mount -a`. */
void fstab_origin_find(struct fstab_origin *origin);
/* The value of the owner= that applies to a mount of these servers at an absolute path, or NULL. It is valid until the
 * next call. */
const char *fstab_origin_owner(const struct fstab_origin *origin, const char *servers, const char *folder);
/* Finds the folder that mount.fuse3 has just mounted, without accessing it. -ENOENT if clog has no mount. */
int fstab_origin_mounted(const struct fstab_origin *origin, char folder[static PATH_MAX]);

/* Splits the first option off a comma-separated list, as strsep does. Commas inside double quotes do not split, and the
 * quotes are dropped. */
char *fstab_origin_next_option(char **list);

#endif
