/* splicing: tells splice(2) and sendfile(2) from read(2), for the files whose reads can wait for records.
 *
 * A splice into a pipe locks the pipe until its read is answered, so the consumer cannot take what is there already.
 * Such a read must not wait. Usually it is a page cache read, which is easy to refuse. But before Linux 6.5, and with
 * O_DIRECT, it looks like any other. Then only a probe can tell, if it has the right to trace the caller. Without that
 * right the sizes of the reads give a hint, which is too weak for an error: fread(3) asks for the same sizes.
 *
 * The installed service lacks that right. A splice then waits, and holds back the records in its pipe until the next
 * one arrives. If the reads of a reader's follow give the hint, status/errors says so, and up to two pipes' worth of
 * records stay unacknowledged. That also happens to a program that calls fread(3) for 64 KiB or more. */
#ifndef CLOG_FS_CALLER_SPLICING_H
#define CLOG_FS_CALLER_SPLICING_H

#include "fs/caller/caller.h"
#include "fs/private.h"

struct fuse_read_in;

/* Recent reads of one open file, to guess whether they are splices into a pipe. Zeroed before the first read. */
struct splicing {
	size_t pipe_size; /* size of the last read that looked like a splice into an empty pipe; 0: none */
	size_t last_size;
	uint64_t last_position;
};

/* For file_ops.asks: whether /proc must be probed to tell this read from a splice. Sets question->call. */
bool splicing_asks(const struct fs *fs, const struct fuse_read_in *read, struct probe_question *question);
/* Whether a blocking read that looks like read(2) really comes from splice(2) or sendfile(2). */
enum guess_answer splicing_is_call(const struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
/* Records a read. If its size is just the space that the earlier answers would have left free in a pipe, returns that
 * pipe's size; otherwise 0. */
size_t splicing_guess_pipe(struct splicing *reads, size_t page_size, size_t size, uint64_t position);

#endif
