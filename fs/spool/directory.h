/* directory: the files of a spool's directory, whose layout is in docs/internals/formats.md. Each log has a
 * *folder* there.
 *
 * All calls block, and may run on any thread. They return 0 or a negative errno. No descriptor stays open, so the
 * number of files is not limited by that of descriptors. Small facts are the texts of symbolic links, which are never
 * followed: a link appears whole or not at all, without a sync. */
#ifndef CLOG_FS_SPOOL_DIRECTORY_H
#define CLOG_FS_SPOOL_DIRECTORY_H

#include "fs/spool/spool.h"

#include <limits.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/types.h>

#define DIRECTORY_FOLDER_SIZE 82U /* bytes of a folder's name, with the NUL */
#define DIRECTORY_PATH_SIZE (DIRECTORY_FOLDER_SIZE + NAME_MAX + 1)
#define DIRECTORY_TEXT_SIZE 1024U        /* bytes of a link's text, with the NUL; XFS has no longer ones */
#define DIRECTORY_STATE_SIZE (32U << 10) /* bytes that each state file has from the start, for a full disk */
#define DIRECTORY_BLOCK_MAX (128U << 10) /* bytes of the largest block of a filesystem */
#define DIRECTORY_ABOUT "log"            /* in a folder: the link that describes the log */
#define DIRECTORY_NAMES "names"          /* the subfolder with a link for each file of spool/ */
#define DIRECTORY_STATE "state"          /* with the ending .0 and .1: progress.h */

struct directory {
	int fd;          /* the directory */
	int lock;        /* the file whose lock keeps other processes out */
	bool has_leases; /* the filesystem can tell whether a file has writers */
};

/* The two files of a queue. Only the flags change, so threads can share it. */
struct directory_queue {
	uint64_t number;
	uint64_t user;                  /* who first opened it, as access_pack gives that */
	const char *name;               /* of its file in spool/; the end of `path` */
	char path[DIRECTORY_PATH_SIZE]; /* of its lines, within the directory */
	atomic_bool is_durable;         /* its name in the directory is synced */
	atomic_bool has_failed;         /* a sync of it has failed, so all later ones do */
};

/* The queue had `end` bytes at that time. */
struct directory_mark {
	uint64_t end;
	uint64_t time_ns;
};

/* Makes the directory if it is missing, and locks it. directory_check only tells whether that would succeed; with
 * `is_replacement`, another process may have the lock. Errors have a sentence. */
[[nodiscard]] int directory_open(struct directory *dir, const char *path, struct clog_error *err);
[[nodiscard]] int directory_check(const char *path, bool is_replacement, struct clog_error *err);
void directory_close(struct directory *dir);

/* ---- Folders ---- */

/* Chooses the name of a new folder for a log; and tells whether a name is such a one. Neither blocks. */
void directory_name_folder(char folder[DIRECTORY_FOLDER_SIZE], const char *log);
[[nodiscard]] bool directory_is_folder(const char *name);
/* Creates whatever the folder lacks. An existing description stays. */
[[nodiscard]] int directory_prepare(const struct directory *dir, const char *folder, const char *about);
/* Removes a folder, unless it has a queue or an unknown file. */
[[nodiscard]] int directory_remove_folder(const struct directory *dir, const char *folder);
/* Calls cb with each name in a folder, or in its subfolder unless that is NULL, until it returns an error. */
[[nodiscard]] int directory_list(const struct directory *dir, const char *folder, const char *subfolder,
                                 int (*cb)(void *arg, const char *name), void *arg);
[[nodiscard]] int directory_sync_folder(const struct directory *dir, const char *folder);

/* These read, replace and rename the link of a file in spool/, or with name NULL the log's description. A NULL text
 * removes the link. Only one thread may change links. */
[[nodiscard]] int directory_read_link(const struct directory *dir, const char *folder, const char *name,
                                      char text[DIRECTORY_TEXT_SIZE]);
[[nodiscard]] int directory_write_link(const struct directory *dir, const char *folder, const char *name,
                                       const char *text);
[[nodiscard]] int directory_rename_link(const struct directory *dir, const char *folder, const char *from,
                                        const char *to);

/* ---- Queues ---- */

/* Fill in a struct, for a new queue or from a name in the folder. False: that is no queue's. Neither blocks. */
void directory_name_queue(struct directory_queue *queue, const char *folder, uint64_t number, uint64_t user,
                          const char *name);
[[nodiscard]] bool directory_parse_queue(struct directory_queue *queue, const char *folder, const char *entry);

/* Opens the lines with these flags of open(2), and returns the descriptor. */
[[nodiscard]] int directory_open_queue(const struct directory *dir, const struct directory_queue *queue, int flags);
/* Whether any process or the kernel has the lines open for writing. */
[[nodiscard]] bool directory_has_writer(const struct directory *dir, const struct directory_queue *queue);
/* Removes the zeros at the end, which a power cut leaves in place of unsynced bytes, but no hole. There must
 * be no writer. */
[[nodiscard]] int directory_cut_zeros(const struct directory *dir, const struct directory_queue *queue);
/* Adds a newline if the last line lacks one. */
[[nodiscard]] int directory_end_line(const struct directory *dir, const struct directory_queue *queue);
/* Reads exactly so many bytes; -ENODATA if the file ends before. */
[[nodiscard]] int directory_read(const struct directory *dir, const struct directory_queue *queue, void *to,
                                 size_t size, uint64_t position);
/* Makes the lines durable, and the first time also the queue's name. directory_sync_part covers only the bytes from
 * begin to end, so that it does not wait for gigabytes that were written after them. */
[[nodiscard]] int directory_sync(const struct directory *dir, struct directory_queue *queue);
[[nodiscard]] int directory_sync_part(const struct directory *dir, struct directory_queue *queue, uint64_t begin,
                                      uint64_t end);
/* Frees the bytes from begin to end, and the marks below that index. Both then read as zeros. Less than a whole block
 * stays as it is, with -ERANGE, so that a hole shows wherever bytes were freed. */
[[nodiscard]] int directory_free(const struct directory *dir, const struct directory_queue *queue, uint64_t begin,
                                 uint64_t end, uint64_t mark);
/* Takes synced bytes out of the cache. Freeing them then holds up the file's writers for less time. */
void directory_uncache(const struct directory *dir, const struct directory_queue *queue, uint64_t begin, uint64_t end);
/* Looks for a hole among bytes that were read at that position. Returns how many of them come before it and the zeros
 * next to it, and sets *end to where it ends. Without a hole it returns `size`. */
[[nodiscard]] size_t directory_find_hole(const struct directory *dir, const struct directory_queue *queue,
                                         const char *bytes, size_t size, uint64_t position, uint64_t *end);
[[nodiscard]] int directory_remove(const struct directory *dir, const struct directory_queue *queue);

[[nodiscard]] uint64_t directory_count_marks(const struct directory *dir, const struct directory_queue *queue);
[[nodiscard]] int directory_write_mark(const struct directory *dir, const struct directory_queue *queue, uint64_t index,
                                       const struct directory_mark *mark, bool creates);
[[nodiscard]] int directory_read_mark(const struct directory *dir, const struct directory_queue *queue, uint64_t index,
                                      struct directory_mark *mark);

#endif
