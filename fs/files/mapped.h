/* mapped: copies of the parts and records that programs have mapped, so that a trim does not kill them.
 *
 * A page fault cannot report an error: if its read fails, the program gets SIGBUS. A trim waits for no reader, and the
 * mount learns of it too late to save anything. So the mount copies a file as soon as it seems to be mapped, serves its
 * pages from that copy, and frees it at the last close.
 *
 * The kernel does not report mmap(2). But read(2) asks for the attributes of a part first (parts.h), and a fault does
 * not. So a finished part is copied
 *
 *   - at a read of pages without a getattr before it; that read waits for the copy. sendfile(2) looks the same;
 *   - if its opener has not used read(2) for MAPPED_IDLE_MS: it may be at work on pages that the kernel had cached.
 *
 * A record is always fetched whole, so it is kept if the kernel asks for less.
 *
 * Copies survive a hand-over but not a crash. A file that this process did not see opened is tracked from its next
 * read. Where there is no copy, the pages that the log still has are read from there (parts.c).
 *
 * So touching a trimmed page still raises SIGBUS, as in a plain file that was truncated, if
 *
 *   - the trim came before the copy was made, or clogd has crashed since;
 *   - the mount's copies have reached MAPPED_SIZE_MAX or MAPPED_FILES_MAX;
 *   - it is a MAP_PRIVATE mapping of `stream` or of the last part.
 *
 * Removing the log, or the user's right to read it, has the same effect. */
#ifndef CLOG_FS_FILES_MAPPED_H
#define CLOG_FS_FILES_MAPPED_H

#include "fs/private.h"

#define MAPPED_SIZE_MAX (68U << 20) /* total bytes of a mount's copies, without the reserve: four large parts */
#define MAPPED_FILES_MAX 65536U     /* limit on tracked files; further ones get no copy */
#define MAPPED_IDLE_MS 100U

/* Restores the copies that the previous process has saved. Call it before any request is served. */
void mapped_start(struct fs *fs);
/* Saves all copies for the next process. If that fails, the next process runs without them. */
void mapped_save(struct fs *fs);
/* Frees all copies. No read of the service may be in progress. */
void mapped_finish(struct fs *fs);
/* Starts at once the copies that would begin after MAPPED_IDLE_MS. Call it before a command that may trim a log. */
void mapped_hurry(struct fs *fs);

/* Call mapped_open before answering an open of a part or a record, and mapped_close at the release of any node. */
void mapped_open(struct fs *fs, fuse_req_t req, uint64_t node);
void mapped_close(struct fs *fs, uint64_t node);
/* Notes the size of a part, or 0 for one that may still grow. */
void mapped_note_size(struct fs *fs, uint64_t node, uint64_t size);
/* Notes that the caller uses read(2) or lseek(2) on a part, which suggests that it has not mapped the file. */
void mapped_note_reader(struct fs *fs, fuse_req_t req, uint64_t node);
/* Keeps a copy of a record's value until its file is closed, if there is room. */
void mapped_keep_record(struct fs *fs, fuse_req_t req, uint64_t node, const void *value, uint32_t size);

/* Answers a read from the file's copy. Returns false, without an answer, if the copy lacks some of the bytes. */
bool mapped_answer(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position);
/* Serves a page read of a part. Copies the part if it seems mapped; answers from the copy or calls settle->again(). */
void mapped_read(struct fs *fs, fuse_req_t req, const struct settle *settle);

#endif
