/* mapped: copies of the parts and records that programs have mapped, so that a trim does not kill them.
 *
 * A page fault cannot report an error: if its read fails, the program gets SIGBUS. A trim waits for no reader, and the
 * mount learns of it too late to save anything. So the mount copies a file as soon as it seems to be mapped, serves its
 * pages from that copy, and frees it at the last close.
 *
 * The kernel does not report mmap(2). But read(2) asks for the attributes of a part first (parts.h), and a fault does
 * not. So a finished part is copied
 *
 *   - at a read of pages without that question, which waits for the copy. sendfile(2) looks the same;
 *   - if its opener has not used read(2) for MAPPED_IDLE_MS: it may be at work on pages that the kernel had cached.
 *
 * A record is always fetched whole, so it is kept if the kernel asks for less.
 *
 * Copies survive a hand-over but not a crash. A file that was opened unseen is noted at its next read. Where there is
 * no copy, the pages that the log still has are read from there (parts.c). */
#ifndef CLOG_FS_FILES_MAPPED_H
#define CLOG_FS_FILES_MAPPED_H

#include "fs/private.h"

#define MAPPED_SIZE_MAX (68U << 20) /* bytes of a mount's copies: four of the largest parts. Past it none is made */
#define MAPPED_FILES_MAX 65536U     /* files that are noted; further ones get no copy */
#define MAPPED_IDLE_MS 100U

/* Takes up what the previous process has saved. Before any request is served. */
void mapped_start(struct fs *fs);
/* Adds all to what the next process gets. If that fails, it goes on without copies. */
void mapped_save(struct fs *fs);
/* Frees everything. Only while the service has nothing to answer. */
void mapped_finish(struct fs *fs);
/* Copies the parts whose openers are idle, without waiting for MAPPED_IDLE_MS. */
void mapped_hurry(struct fs *fs);

/* The caller opens a part or a record, before the answer. Each call has one of mapped_close, which takes any node. */
void mapped_open(struct fs *fs, fuse_req_t req, uint64_t node);
void mapped_close(struct fs *fs, uint64_t node);
/* Notes the size of a part, or 0 for one that may still grow. */
void mapped_note_size(struct fs *fs, uint64_t node, uint64_t size);
/* Notes that the caller uses read(2) or lseek(2) on a part. */
void mapped_note_reader(struct fs *fs, fuse_req_t req, uint64_t node);
/* Offers the value of a record, which is copied. */
void mapped_keep_record(struct fs *fs, uint64_t node, const void *value, uint32_t size);

/* Answers a read from the copy. False if that does not have the bytes. */
bool mapped_answer(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position);
/* Serves a read of a part's pages: copies the part if that is due, and answers from the copy or calls again(). */
void mapped_read(struct fs *fs, fuse_req_t req, const struct settle *settle);

#endif
