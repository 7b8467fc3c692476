/* caveats: the limitations of this environment that affect this process's mounts, as listed in the table of
 * docs/reference/environments.md. fs_caveats returns them. */
#ifndef CLOG_FS_CAVEATS_H
#define CLOG_FS_CAVEATS_H

#include <stdbool.h>

struct fs;
struct fuse_req;

/* The facts about the environment that decide which limitations apply. */
struct caveats {
	bool has_mount;
	bool met_foreign, met_hidden;
	bool is_untraced; /* other users may use a mount, and this process may not trace them */
	unsigned kernel;  /* the kernel's version: 601 for Linux 6.1 */
};

#define CAVEATS_SIZE 1024U /* bytes for the text of all limitations, with the NUL */

/* Writes one line, "NAME: SENTENCE", for each limitation that applies. */
void caveats_print(const struct caveats *caveats, char text[static CAVEATS_SIZE]);

void caveats_note_mount(bool allows_others);
void caveats_note_hidden(void);
/* Called at each open. The first caller from outside the mount's PID namespace causes a warning event, and each such
 * user gets a line in status/errors. */
void caveats_note_open(struct fs *fs, struct fuse_req *req);

#endif
