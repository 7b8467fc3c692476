/* fstab: clog as the program of the filesystem type fuse.clog.
 *
 * For that type mount(8) runs mount.fuse3, which runs `clog SERVERS DIR -o OPTIONS`. Each option NAME[=VALUE] stands
 * for the flag --NAME[=VALUE] of clog mount, so a new flag needs no code here. uid= and gid= stand for --owner.
 *
 * With drop_privileges, mount.fuse3 mounts by itself, gives up all capabilities, and passes /dev/fd/N as DIR. */
#ifndef CLOG_CMD_MOUNT_FSTAB_H
#define CLOG_CMD_MOUNT_FSTAB_H

struct clog_error;

/* Whether the command line is `clog SERVERS DIR -o OPTIONS`. The caller checks that SERVERS is not a command. */
bool fstab_called(int argc, char *const argv[]);
/* Replaces the command line from mount.fuse3 with the equivalent `clog mount` command line, which is never freed.
 * Errors come with a message. */
int fstab_translate(int *argc, char ***argv, struct clog_error *err);
/* Returns the address of the variable with the FUSE descriptor that mount.fuse3 passed, or -1 if it passed none. A
 * caller that moves or takes over the descriptor must update the variable. */
int *fstab_device(void);

#endif
