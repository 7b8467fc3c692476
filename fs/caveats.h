/* caveats: the limitations of this environment that affect this process's mounts, as listed in the table of
 * docs/reference/environments.md. fs_caveats returns them. A mount that cannot lock for the cluster matters to the
 * users of all other mounts too, so it goes into the list of service/mounts.h instead.
 *
 * The page's rules for shells apply to every process that guess_is_shell takes for one, such as rsync and
 * timeout(1). The page leaves out these smaller differences:
 *
 *     untraced   A process that has removed `acl` finds no such file for up to 10 s, where others find an empty one.
 *                Setting a key's time just after writing it can fail with EPERM, unless the caller owns the mount or it
 *                has --inotify no.
 *     foreign    stat(2) finds a key that is still being created.
 *                cp can refuse a key that changes while another program has it open.
 *                Lines from tee or through `exec 3>` apply to `retention` or `delivery` one by one.
 *                lsof waits at a worker's open `take` until there is a job.
 *                Opening a key asks the leader twice, and `ls -l` asks it for each key.
 *                bash's `read -t 0` on a `follow` misses lines that it has read ahead.
 *
 * `clog status` also warns of `foreign` and `hidepid` on stderr if its output is no terminal. */
#ifndef CLOG_FS_CAVEATS_H
#define CLOG_FS_CAVEATS_H

#include "service/mounts.h"

#include <sys/types.h>

struct fs;
struct fuse_req;

/* The facts about the environment that decide which limitations apply. */
struct caveats {
	bool has_mount;
	bool met_foreign, met_hidden;
	bool is_untraced; /* other users may use a mount, and this process may not trace them */
	unsigned kernel;  /* the kernel's version: 601 for Linux 6.1 */
};

#define CAVEATS_TOLD_MAX 64U /* the most users to whom a mount explains one limitation in status/errors */

/* The users who have had their line about one limitation. */
struct caveats_told {
	uid_t users[CAVEATS_TOLD_MAX];
	uint32_t count;
};

/* The state of one mount. */
struct mount_caveats {
	struct caveats_told told_foreign;
	struct caveats_told told_old_mount;
	struct service_mount listed; /* session.c removes it when the mount ends */
};

#define CAVEATS_SIZE 1024U /* bytes for the text of all limitations, with the NUL */

/* Writes one line, "NAME: SENTENCE", for each limitation that applies. */
void caveats_print(const struct caveats *caveats, char text[static CAVEATS_SIZE]);

void caveats_note_mount(struct fs *fs, bool allows_others);
void caveats_note_hidden(void);
/* Called at each open. The first caller from outside the mount's PID namespace causes a warning event, and each such
 * user gets a line in status/errors. So does each user who opens a key while the kernel handles flock(2) by itself. */
void caveats_note_open(struct fs *fs, struct fuse_req *req, bool is_key);

#endif
