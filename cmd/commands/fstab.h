/* fstab: clog as the program of the filesystem type fuse.clog.
 *
 * For that type mount(8) runs mount.fuse3, which runs `clog SERVERS DIR -o OPTIONS`. Each option NAME[=VALUE] stands
 * for the flag --NAME[=VALUE] of clog mount, so a new flag needs no code here. uid= and gid= stand for --owner.
 *
 * With drop_privileges, mount.fuse3 mounts by itself, gives up all capabilities, and passes /dev/fd/N as DIR. */
#ifndef CLOG_CMD_COMMANDS_FSTAB_H
#define CLOG_CMD_COMMANDS_FSTAB_H

#include <stdbool.h>

struct clog_error;

/* Whether a command line has that form. The caller checks that the first word is not a command. */
bool fstab_called(int argc, char *const argv[]);
/* Replaces such a command line by the equivalent one of clog mount, which stays for the rest of the process's life.
 * Errors have a sentence. */
int fstab_translate(int *argc, char ***argv, struct clog_error *err);
/* Points to the FUSE descriptor that mount.fuse3 has passed, or to -1 if it has passed none. Whoever moves or takes
 * the descriptor updates the value. */
int *fstab_device(void);

#endif
