/* inotify: events for watchers of stream, since/WHEN, parts/, keys/ and the top folder.
 *
 * The kernel raises no event for changes that a FUSE server makes, only for system calls on its mount. So a child
 * process, the toucher, makes such calls, and the mount lets them succeed without any effect:
 *
 *     IN_MODIFY   utimensat on the file; on a hidden name if the node has lost its own, or never had a lasting one
 *     IN_CREATE   mknod of a part or a key, or mkdir of a log, whose name the toucher alone does not find
 *     IN_DELETE   unlink or rmdir of one that is gone, whose name the toucher alone still finds
 *
 *     inotify.c    runs the toucher's tasks in rounds, one task at a time
 *     watched.c    the files that the kernel knows, and so may have watchers; kept for the next process
 *     touches.c    the next task for a log
 *     key_events.c the same for its keys
 *     changes.c    finds the keys that have changed
 *     top.c        the next task for the top folder
 *     entries.c    the names in keys/ and at the top, as watchers know them
 *     saved.c      hands those to the next process
 *     audience.c   who may watch a folder, and whether its events may have names
 *     requests.c   answers the toucher's requests
 *     toucher.c    the process
 *
 * On a mount without inotify these functions only check who may watch, for the kernel raises events of its own.
 *
 * If clogd is not root and --owner names another user, --mode must let that owner read as a member of the group, or
 * as anybody. Otherwise there are no events. While the toucher is in a call, `fusermount3 -u` finds the mount busy.
 * The folders inside a log that is removed elsewhere get no event. */
#ifndef CLOG_FS_INOTIFY_INOTIFY_H
#define CLOG_FS_INOTIFY_INOTIFY_H

#include "fs/private.h"

/* Starts raising events, and restores the previous process's watched files. A failure only logs a warning. Call it
 * before the loop serves anything, because its lookup of a user may block. */
void inotify_start(struct fs *fs, bool wanted);
/* Stops the helper process and frees everything. No read of the service may be in progress. */
void inotify_stop(struct fs *fs);

/* Called with each entry or attributes before they go to the kernel. Tracks files that may get watchers, and adjusts
 * the answers to the helper process. */
void inotify_reply(fuse_req_t req, struct fuse_entry_param *entry);
/* Checks the rights for a getattr of keys/, which may precede a new watch. False: it has refused the request. */
bool inotify_admits(fuse_req_t req, uint64_t node);
/* Records the lookup of a valid name in since/, so that the name is evicted from the kernel's cache later. */
void inotify_note_since(struct fs *fs, uint64_t folder, const char *name);
/* Records a user's successful mkdir or rmdir of a log. The kernel raises that event, so we must not repeat it. */
void inotify_note_log(struct fs *fs, const char *name, uint32_t id, bool created);

/* Each answers a request of the helper process at once. For other requests it returns false, without an answer. */
bool inotify_lookup(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_attr(fuse_req_t req, uint64_t node);
bool inotify_setattr(fuse_req_t req, uint64_t node);
bool inotify_mknod(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_unlink(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_mkdir(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_rmdir(fuse_req_t req, uint64_t folder, const char *name);
bool inotify_open(fuse_req_t req, uint64_t node, struct fuse_file_info *file);

#endif
