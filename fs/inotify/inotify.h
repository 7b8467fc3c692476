/* inotify: events for watchers of stream, since/WHEN, parts/, keys/ and the top folder.
 *
 * The kernel raises no event for what a FUSE server changes, only for system calls on its mount. So a child process,
 * the toucher, makes such calls, and the mount lets them succeed without any effect:
 *
 *     IN_MODIFY   utimensat on the file; on a hidden name if the node has lost its own, or never had a lasting one
 *     IN_CREATE   mknod of a part or a key, or mkdir of a log, whose name the toucher alone does not find
 *     IN_DELETE   unlink or rmdir of one that is gone, whose name the toucher alone still finds
 *
 *     inotify.c    runs the toucher's jobs in rounds, one job at a time
 *     watched.c    the files that the kernel knows, and so may have watchers; kept for the next process
 *     touches.c    the next job of a log
 *     key_events.c the same for its keys
 *     changes.c    finds the keys that have changed
 *     top.c        the next job of the top folder
 *     entries.c    the names in keys/ and at the top, as watchers know them
 *     saved.c      hands those to the next process
 *     audience.c   who may watch a folder, and whether its events may have names
 *     requests.c   answers the toucher's requests
 *     toucher.c    the process
 *
 * On a mount without inotify these functions only check who may watch, for the kernel raises events of its own. */
#ifndef CLOG_FS_INOTIFY_INOTIFY_H
#define CLOG_FS_INOTIFY_INOTIFY_H

#include "fs/private.h"

/* Begins, before the first request is served, with what the previous process has kept. A failure is only an event.
 * It may wait for the user directory, so the loop must not be serving anything yet. */
void inotify_start(struct fs *fs, bool wanted);
/* Ends the toucher and frees everything. Only while the service has nothing to answer. */
void inotify_stop(struct fs *fs);

/* Sees each entry and all attributes before the kernel gets them: notes files that may get watchers, and amends what
 * the toucher gets. */
void inotify_reply(fuse_req_t req, struct fuse_entry_param *entry);
/* Checks a getattr, which may be the kernel's check of a new watch. False: it has refused the request. */
bool inotify_admits(fuse_req_t req, uint64_t node);
/* A valid name in since/ is looked up. */
void inotify_note_since(struct fs *fs, uint64_t folder, const char *name);
/* A user's mkdir or rmdir of a log has succeeded, so the kernel raises its event. */
void inotify_note_log(struct fs *fs, const char *name, uint32_t id, bool created);

/* These answer a request of the toucher at once. They return false for all others, which are still to be answered. */
bool inotify_lookup(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_attr(fuse_req_t req, uint64_t node);
bool inotify_setattr(fuse_req_t req, uint64_t node);
bool inotify_mknod(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_unlink(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_mkdir(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_rmdir(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_open(fuse_req_t req, uint64_t node, struct fuse_file_info *file);

#endif
