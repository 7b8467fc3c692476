/* input_fs: a private file system for the handlers' stdin. A part of handler_input.h.
 *
 * A write to an ordinary file changes it and moves its position before clog can react. Only FUSE lets a regular file
 * take words and stay as it is. This file system is mounted in no folder, and ends when its last file is closed. A
 * sidecar serves it, so a handler can read all of its record whatever happens to clog. The sidecar
 * waits for no other process, because clog and the handlers wait for it.
 *
 * Commands rely on all that a memory file can do. So at first it is used only where its files can do the same:
 * - They can be mapped with MAP_SHARED, which takes Linux 6.6.
 * - A handler that changes its user can use them. That takes CAP_SYS_ADMIN. Any other process gets them in a user
 *   namespace, which is as good only if its handlers cannot change their user anyway, because it has no_new_privs. */
#ifndef CLOG_CMD_CONSUME_INPUT_FS_H
#define CLOG_CMD_CONSUME_INPUT_FS_H

#include "cmd/consume/sidecar.h"

#include <stdint.h>
#include <sys/stat.h>

/* In the mode of a memory file: the handler may have read something else than its record. See input_file.h. */
#define INPUT_FS_DOUBTED S_ISVTX

struct input_fs {
	struct sidecar sidecar; /* is not running if the file system cannot be had */
	int root;
	bool used;
	bool caches; /* the sidecar gets a copy of stdin. Before Linux 5.16 it would wait for itself to close that */
};

/* As sidecar_start and sidecar_stop. A failure shows at input_fs_open. */
void input_fs_start(struct input_fs *fs);
void input_fs_stop(struct input_fs *fs);

/* Has it used from now on, for a command that a memory file does not serve. False if it cannot be had. */
bool input_fs_insist(struct input_fs *fs);

/* Opens a file that shows the first `size` bytes of a memory file. Each write to it appends a line to the memory file
 * before it returns. Returns the descriptor, or a negative errno. */
int input_fs_open(struct input_fs *fs, int memory, uint64_t size);
/* Call it when that file's handler has ended, before closing the memory file. The file stays usable. */
void input_fs_close(struct input_fs *fs, int memory);

#endif
