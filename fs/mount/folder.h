/* folder: the folder under the mount.
 *
 * An append while nothing is mounted, or by a process in another mount namespace, would make a plain file in it, and the record
 * would be lost: so it must be empty, and is guarded. A folder that was there is made immutable; where that is not possible, it
 * gets placeholders (placeholder.h). One that is made here has both, and is never there without the latter.
 *
 * The placeholders are named `append` and `acl`. A folder that is made here gets the extended attribute
 * user.clog.made, so that the next process recognizes it after a kill. If the last answers of a stop take more than
 * a second, the mount is detached first, so that a SIGKILL leaves no dead mount. Open files still get their answers. */
#ifndef CLOG_FS_MOUNT_FOLDER_H
#define CLOG_FS_MOUNT_FOLDER_H

#include "fs/fs.h"

struct folder {
	char *path;          /* absolute, without links in it; NULL while it is not prepared */
	int fd;              /* the folder itself, whatever is mounted over it, or /dev/null in its place; -1: none */
	enum fs_guard guard; /* as it was asked for */
	bool made;           /* by this process or a killed one: it goes at the end */
	bool guarded;        /* it was made immutable now, not before */
	bool placed;         /* it got placeholders in the place of that */
	bool detached;       /* by folder_detach: whatever is mounted at the path now is another's */
};

/* Prepares the folder at a path for a mount: takes dead mounts of ours off it, makes it when it is not there, checks
 * that it is empty, and guards it. Errors, with a sentence, as fs_mount's; then nothing is changed but for the dead
 * mounts. Blocks. */
int folder_prepare(struct folder *folder, const char *path, enum fs_guard guard, struct clog_error *err);
/* Instead, for a true path at which another program has mounted already: only remembers it. Errors have a sentence. */
int folder_name(struct folder *folder, const char *path, struct clog_error *err);
/* What folder_prepare would refuse, as fs_check; and a folder in a mount of clog, which may go away with this start. */
int folder_check(const char *path, bool served, struct clog_error *err);
/* Goes on with a folder that another process has prepared, at a true path. fd is the folder's from here on, unless that fails: -ENOMEM. */
int folder_take(struct folder *folder, const char *path, int fd, enum fs_guard guard);
/* Forgets it, and leaves all as it is, for another process to go on with. */
void folder_leave(struct folder *folder);
/* Takes back what folder_prepare did, when no mount came of it. */
void folder_abandon(struct folder *folder);
/* Before the mount is taken off: removes a folder that was made, with the mount, where that is possible. One that was there is
 * made immutable again, in case somebody has undone that meanwhile. */
void folder_end(struct folder *folder);
/* Does folder_end early, and takes the mount off while its open files are still served. Without CAP_SYS_ADMIN the
 * mount stays. */
void folder_detach(struct folder *folder);
/* True when the mount is still there, but dead: its connection was cut. */
bool folder_is_dead(const struct folder *folder);
/* After the end of the mount: takes it off, if it is still there and dead; removes the folder if it was made; frees.
 * A guarded folder stays so. */
void folder_finish(struct folder *folder);

#endif
