/* fstab_origin: what mount(8) was asked for, but does not pass on to the program of a filesystem.
 *
 * util-linux 2.39 and later take owner=USER for their own flag `owner`, and drop it. With drop_privileges, mount.fuse3
 * passes a descriptor instead of the folder. Both can be found on the command line of mount(8), which is an ancestor of
 * this process and waits for it, or in the fstab that it has read. */
#ifndef CLOG_CMD_COMMANDS_FSTAB_ORIGIN_H
#define CLOG_CMD_COMMANDS_FSTAB_ORIGIN_H

#include <limits.h>

#define FSTAB_ORIGIN_LINE_SIZE 16384u /* of mount(8)'s command line, and of a line of a table of mounts */

/* In the caller's memory. The pointers lead into line. */
struct fstab_origin {
	char line[FSTAB_ORIGIN_LINE_SIZE];
	const char *table;  /* the fstab, or a folder of them; NULL: mount(8) has read none */
	const char *folder; /* NULL: mount(8) has taken it from the table */
	const char *owner;  /* the value of the last owner= in its -o; NULL: none */
};

/* Reads the command line of mount(8). If /proc shows none, the result is as for `mount -a`. */
void fstab_origin_find(struct fstab_origin *origin);
/* The value of the owner= that applies to a mount of these servers at an absolute path, or NULL. It is valid until the
 * next call. */
const char *fstab_origin_owner(const struct fstab_origin *origin, const char *servers, const char *folder);
/* Gives the folder at which mount.fuse3 has just mounted, without touching that mount. -ENOENT: there is none. */
int fstab_origin_mounted(const struct fstab_origin *origin, char folder[static PATH_MAX]);

/* Cuts the first option off a list, as strsep does. Commas between double quotes belong to it; the quotes are
 * dropped. */
char *fstab_origin_next_option(char **list);

#endif
