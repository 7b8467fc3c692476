#include "fs/caller/splicing.h"

#include "fs/caller/process.h"
#include "fs/mount/handshake.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/param.h>

#define PAGED_SPLICE_MINOR 39U /* FUSE's minor version in Linux 6.6; 6.5 cannot be told from 6.4 */
#define PIPE_PAGES 16U         /* a pipe's default size in pages; a larger pipe has another power of two */

/* Whether a blocking splice(2) from this file would reach the mount looking like an ordinary read(2). */
static bool is_disguised(const struct fs *fs, int flags)
{
	return !(flags & O_NONBLOCK) && ((flags & O_DIRECT) || handshake_minor(fs) < PAGED_SPLICE_MINOR);
}

/* A cached "it splices" is probed again, because a caller whose splice was refused falls back to read(2). */
bool splicing_asks(const struct fs *fs, const struct fuse_read_in *read, struct probe_question *question)
{
	const pid_t caller = question->caller;
	question->call = true;
	return is_disguised(fs, (int)read->flags) && (!process_is_known(caller) || !process_facts(caller)->has_call ||
	                                              process_facts(caller)->splices == GUESS_YES);
}

enum guess_answer splicing_is_call(const struct fs *fs, fuse_req_t req, const struct fuse_file_info *file)
{
	const pid_t caller = fuse_req_ctx(req)->pid;
	if (!is_disguised(fs, file->flags))
		return GUESS_NO;
	return caller != 0 ? process_facts(caller)->splices : GUESS_UNKNOWN;
}

/* A splice asks for as many bytes as its pipe has free pages, and each answer fills whole pages of the pipe. */
size_t splicing_guess_pipe(struct splicing *reads, size_t page_size, size_t size, uint64_t position)
{
	const bool fills = size < reads->pipe_size && size % page_size == 0 && position >= reads->last_position &&
	                   size + roundup(position - reads->last_position, page_size) >= reads->last_size;
	if (!fills)
		reads->pipe_size = size >= PIPE_PAGES * page_size && powerof2(size) ? size : 0;
	reads->last_size = size;
	reads->last_position = position;
	return fills ? reads->pipe_size : 0;
}
