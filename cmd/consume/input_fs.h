/* input_fs: a private file system for the handlers' stdin. A part of handler_input.h.
 *
 * A write to an ordinary file changes it and moves its position before clog can react. Only FUSE lets a regular file
 * accept replies and stay unchanged. This file system has no mount point, and ends when its last file is closed. A
 * sidecar serves it, so a handler can read its whole record whatever happens to clog. The sidecar waits for no other
 * process, because clog and the handlers wait for it.
 *
 * Commands rely on everything that a memfd can do. So by default it is used only where its files can do the same:
 * - They can be mapped with MAP_SHARED, which needs Linux 6.6.
 * - A handler that changes its user can use them. That needs CAP_SYS_ADMIN. Without it, clog uses a user namespace,
 *   which is equivalent only if no_new_privs stops handlers from changing their user anyway. */
#ifndef CLOG_CMD_CONSUME_INPUT_FS_H
#define CLOG_CMD_CONSUME_INPUT_FS_H

#include "cmd/consume/sidecar.h"

#include <stdint.h>
#include <sys/stat.h>

/* A mode bit that the sidecar sets on a memfd if the handler may have read a corrupted record. See input_file.h. */
#define INPUT_FS_DOUBTED S_ISVTX

struct input_fs {
	struct sidecar sidecar; /* not running if the file system is unavailable */
	int root;
	bool used;
	bool shares; /* send the sidecar a duplicate of stdin. Before Linux 5.16, closing that would deadlock it */
};

/* Start and stop the sidecar. Start it before clog starts a thread. If that fails, input_fs_open returns an error. */
void input_fs_start(struct input_fs *fs);
void input_fs_stop(struct input_fs *fs);

/* Forces the use of this file system from now on, since a plain memfd failed the command. False if unavailable. */
bool input_fs_insist(struct input_fs *fs);

/* Opens a file that shows the first `size` bytes of a memfd. Each write to the file appends a line to the memfd before
 * it returns. Returns the descriptor, or a negative errno. */
int input_fs_open(struct input_fs *fs, int memory, uint64_t size);
/* Tells the sidecar that this memfd's handler has ended. Call it before closing the memfd. The file stays usable. */
void input_fs_close(struct input_fs *fs, int memory);

#endif
