/* caveats: the rows of the table in docs/reference/environments.md that apply to this process's mounts. fs_caveats
 * gives them. */
#ifndef CLOG_FS_CAVEATS_H
#define CLOG_FS_CAVEATS_H

#include <stdbool.h>
#include <stddef.h>

struct fs;
struct fuse_req;

/* What the rows depend on. */
struct caveats {
	bool has_mount;
	bool met_foreign, met_hidden;
	bool is_untraced; /* other users may use a mount, and this process may not trace them */
	unsigned kernel;  /* its version: 601 for Linux 6.1 */
};

#define CAVEATS_SIZE 1024U /* bytes of all rows, with their NUL */

/* Gives a line for each row, "NAME: SENTENCE". */
void caveats_print(const struct caveats *caveats, char text[static CAVEATS_SIZE]);

void caveats_note_mount(bool allows_others);
void caveats_note_hidden(void);
/* A file is opened. A mount's first foreign caller raises an event. Each foreign user gets a line in status/errors. */
void caveats_note_open(struct fs *fs, struct fuse_req *req);

#endif
