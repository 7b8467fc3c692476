#include "fs/caller/splicing.h"

#include "fs/caller/process.h"
#include "fs/mount/handshake.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/param.h>

#define PAGED_SPLICE_MINOR 39U /* of FUSE's protocol, in Linux 6.6: 6.5 has the same as 6.4 */
#define PIPE_PAGES 16U         /* unless the pipe was enlarged to another power of two */

/* Whether a splice that may wait would look like read(2). */
static bool is_disguised(const struct fs *fs, int flags)
{
	return !(flags & O_NONBLOCK) && ((flags & O_DIRECT) || handshake_minor(fs) < PAGED_SPLICE_MINOR);
}

/* After a refusal the caller goes on with read(2), so that answer serves only once. */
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

/* The kernel asks for the pipe's free pages, and each answer takes whole pages. */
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
