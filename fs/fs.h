/* fs: a log as files, by FUSE's low-level interface on the libuv loop.
 *
 * docs/reference/mount.md has the tree. One thread: everything here belongs to the loop's. The loop must never touch its own
 * mount: what asks for a file in it waits for the loop to answer.
 *
 * The kernel dictates these details:
 * - The mount asks for 256 pages a request, whatever their size. libfuse asks for 1 MiB, so with pages of 64 KiB the
 *   kernel would cut a writev after 16 buffers.
 * - The write of a process that is being killed fails with EINTR at once: the kernel reports only the first signal,
 *   and then not even SIGKILL ends the wait.
 * - The kernel may have 65,535 background requests, not 12: the last close is one, and a later flock(2) must not
 *   overtake it.
 * - Dead mounts are found with AT_STATX_FORCE_SYNC, because stat(2) answers from the kernel's cache.
 * - Records are cached for an hour, names for a second, and "not found" never: records are immutable, but the next one
 *   may appear at any time.
 * - Everything but records and finished parts uses direct_io, because the page cache splits and merges writes, and
 *   keeps old sizes.
 * - The largest record is one page less than 1 MiB, and asynchronous direct writes are off. The kernel splits a larger
 *   write(2), so its first piece must already be too large, and the rest must not follow.
 * - A close that may be the last one sends an append that expects an impossible offset. That meets every refusal of the
 *   real commit, also at a server that hides the log's size from a producer.
 * - The mount answers every operation, even if it has nothing to do: after one ENOSYS, the kernel disables that
 *   operation for the whole mount.
 * - fallocate fails with EPERM except on a key, and copy_file_range within the mount with EINVAL. After EOPNOTSUPP or
 *   EXDEV, the caller's fallback would append zeros or pieces as records.
 *
 * These headers apply to all kinds of files:
 *   node.h                 node ids encode their file, so the mount needs no table of files
 *   file.h                 all files get the same requests, so each kind has a table of operations, and one place
 *                          checks rights before it calls them
 *   core/wait.h            a caller cannot be killed while its request has no answer, and a request can outlast this
 *                          process. So one wait owns the request, its deadline and its hand-over
 *   pools.h                users share one process, but none may fill it for the others, and an errno does not say
 *                          which limit is in the way
 *   caller/caller.h        requests do not say which close is the last or who was killed, so the mount guesses from
 *                          /proc (caller/guess.h)
 *   late.h                 the last close is reported only after it has returned, and nothing may overtake that commit
 *   mount/keep.h           the next clogd must continue with the open files. It may be another version, so each saved
 *                          struct has a fixed layout (mount/format.h)
 *
 * These headers explain the problems of single kinds of files:
 *   alias.h                the kernel allows one write at a time per node, so each lookup of `append` gets a new one
 *   buffered/buffered.h    the kernel's own cache would cut lines and resend pages, so the mount queues them itself
 *   spool/spool.h          a daemon's calls must not wait for the cluster, so its lines go through a local file
 *   keys/file.h            an open key can be written, renamed, unlinked and locked during its commit
 *   keys/visits.h          a node has one size and one page cache, but a key has many versions
 *   keys/sightings.h       one system call makes several requests, but should ask the leader only once
 *   locks/locks.h          the kernel locks by node, but a lock belongs to a key's name
 *   inotify/inotify.h      the kernel raises events only for system calls on the mount
 *   files/stream_inode.h   a program that resumes must notice a trim, but `tail -F` must not
 *   files/mapped.h         a page fault on trimmed bytes would kill the program
 *
 * Shared code reaches a kind of file only through its table of operations (file.h), a wait's callbacks (core/wait.h) or
 * a timer (core/timer.h). Only operations.c, tree.c, listing.c, write.c, defer.c and mount/ also call some kinds by
 * name. */
#ifndef CLOG_FS_FS_H
#define CLOG_FS_FS_H

#include <stdint.h>

struct clog_error;
struct service;
struct auth_policy;
struct uv_loop_s;
struct fs;

enum fs_guard {
	FS_GUARD_YES, /* let no append make a plain file in the folder under the mount: see folder.h */
	FS_GUARD_NO,  /* leave it alone */
};

/* What a process leaves of a mount, so that another can go on serving it: descriptors, or -1. Meanwhile those who use the mount
 * wait. */
struct fs_left {
	int device; /* the kernel's connection */
	int kept;   /* what is open in the mount, and how it was mounted: a file in memory */
	int folder; /* the folder under the mount */
};
#define FS_LEFT_NONE ((struct fs_left){-1, -1, -1})
/* Whether the mount is at a folder, as fs_options named it. Does not touch the mount. */
bool fs_left_at(const struct fs_left *left, const char *folder);
/* Gives the requests that the last process had taken back to the kernel (Linux 6.9 and newer), so that their callers can be killed
 * while nobody serves the mount. fs_mount gets them again. */
void fs_left_requeue(const struct fs_left *left);
/* Gives the lowest id, at or above from, of a log in which a file of a named reader is open. False: there is none. The service
 * must know the readers of these logs (SERVICE_FIND_READERS) before the mount goes on. */
bool fs_left_reader_log(const struct fs_left *left, uint64_t from, uint32_t *log);
/* Takes the mount off, and closes the descriptors. */
void fs_left_drop(struct fs_left *left);

#define FS_LINGER_MS 1000u /* the usual linger_ms: a kubelet may send SIGKILL 2 s after SIGTERM */

/* Where the lines of spool/ wait. All mounts of a process must have the same, or none. */
struct fs_spool {
	const char *folder; /* NULL: the mount has no spool/. Made when it is not there, but not its parent; copied */
	uint64_t size;      /* bytes of unsent lines; 0: only its disk limits them */
	/* If this folder is on the same filesystem, the spool leaves so many bytes free for it. NULL: none. */
	const char *neighbour;
	uint64_t neighbour_size;
};

struct fs_options {
	const char *folder;             /* where to mount; made when it is not there, but not its parent; copied */
	const char *source;             /* what the table of mounts shows as mounted; NULL: "clog" */
	const char *config;             /* the text of status/config; borrowed while mounted */
	const struct auth_policy *auth; /* borrowed while mounted */
	enum fs_guard guard;
	bool allow_other; /* let other users in; the kernel then checks modes */
	bool read_only;   /* the kernel refuses all changes with EROFS */
	bool inotify;     /* raise events for stream, since/ and parts/, by a child process; not if read_only */
	/* How long a write waits for room in the queue, and then for its commit; 0: the usual 10 s. May be SERVICE_NEVER. From
	 * fs_unmount or fs_leave on, writes have at most the usual time left. */
	uint64_t append_timeout_ms;
	/* How long after fs_unmount the mount may stay at its folder; 0: until all is answered. See fs_unmount. */
	uint64_t linger_ms;
	bool split_long_lines; /* a line that is too long for a record becomes several */
	bool stale_keys;       /* without a leader, keys can be opened to read their last known values */
	bool is_client;        /* the service is a client's, so the mount may be on another machine than its member */
	struct fs_spool spool;
	/* A mount at the folder to go on with, or NULL. If that cannot be done, it is taken off, and a new one made. The descriptors
	 * are fs's from here on. */
	struct fs_left *left;
	/* Otherwise, unless it is 0: the descriptor of /dev/fuse for a new mount that another program has made at the folder,
	 * whose path must then be a true one. It is fs's from here on. The folder is neither checked nor guarded. */
	int device;
};

/* Mounts the service's log. Dead mounts that earlier clogds left at the folder are taken off first. Blocks; before the
 * loop runs, and after errand_open and turn_open. When the mount is ended from outside (umount, or its connection is cut), ended(arg) is called, on the
 * loop, once; fs_unmount is then still to be called. service must outlive the mount. Errors, with a sentence in err:
 * -ENOTEMPTY (the folder has something in it, named), -EBUSY (something is mounted there), -ENOENT (no /dev/fuse, or no
 * parent folder), -EACCES, -EPERM, -ENOTDIR, -EINVAL (the kernel is set to cut writes below 1 MiB), -ENOMEM; nothing is
 * left of the attempt. */
int fs_mount(struct fs **fs, struct uv_loop_s *loop, struct service *service, const struct fs_options *options,
             void (*ended)(void *arg), void *arg, struct clog_error *err);

/* Tells whether fs_mount would accept a folder, with its errors, and changes nothing. The right to mount is not tried. served:
 * a mount of clog there is that of the process that the caller replaces. Blocks. */
int fs_check(const char *folder, bool served, struct clog_error *err);

/* The same for the spool of a mount at that folder. is_replacement: the process that the caller replaces may have it. */
int fs_check_spool(const char *spool, const char *folder, bool is_replacement, struct clog_error *err);

/* Unmounts: from now on what needs the service is refused (EHOSTUNREACH); when all that the service has under way is
 * answered, the mount is taken off, and done(arg) called, on the loop, later; fs is freed by then. The folder is
 * removed if fs_mount made it, also in a process that was killed; else it stays guarded. Once; ended() is not called after it. The service must go on
 * answering until done. If the answers take longer than linger_ms, a process with CAP_SYS_ADMIN detaches the mount
 * first, so that SIGKILL leaves no dead mount. Open files still get their answers. */
void fs_unmount(struct fs *fs, void (*done)(void *arg), void *arg);

/* What differs for this process's mounts from the manual's usual case, because of the kernel, the process's rights or the
 * callers that it has met: a line for each, "NAME: SENTENCE". The last may tell of the spool, and of lines that wait in `buffered`.
 * Empty without a mount. Valid until the next call. */
const char *fs_caveats(void);

/* The descriptors by which another process could go on with the mount if this one crashed: for who keeps copies of them (on Linux
 * 6.9 and newer; before that the next process makes a new mount). Borrowed while it is mounted. */
struct fs_left fs_descriptors(const struct fs *fs);

/* Whether fs_leave should be put off. Returns 0, or with the cause in err: -EBUSY, it would lose lines that `buffered`
 * has accepted; -EAGAIN, it would fail writes that are waiting out an outage under a long append_timeout_ms. */
int fs_obstacle(const struct fs *fs, struct clog_error *err);
/* The id of the cluster whose logs the process's spool knows; 0: none. */
uint64_t fs_spool_cluster(void);
/* Whether a process with that spool, or with an empty text none, may follow this one. -EBUSY with the cause: it is another
 * folder, and files in spool/ are open or have unsent lines. */
int fs_spool_obstacle(const char *next, struct clog_error *err);
/* Prepares fs_leave: takes no more requests, and returns whether all lines of `buffered` are appended. Calls again(arg)
 * in a moment, unless fs_resume, fs_leave or fs_unmount comes first. That should ask fs_obstacle, and then call one of
 * the four. */
bool fs_drain(struct fs *fs, void (*again)(void *arg), void *arg);
/* Takes requests again after fs_drain. Does nothing otherwise. */
void fs_resume(struct fs *fs);

/* As fs_unmount, but leaves the mount, for another process to go on with. No more requests are taken, and none is refused: done gets the
 * descriptors once all that the service has under way is answered. They are the caller's, and closed on exec. */
void fs_leave(struct fs *fs, void (*done)(void *arg, const struct fs_left *left), void *arg);

#endif
