/* file: passes an open or a read that is allowed to the code for its kind of file. */
#include "fs/files/parts.h"
#include "fs/files/readers.h"
#include "fs/jobs/job.h"

#include <errno.h>
#include <fcntl.h>

void file_open_draft(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	if ((file->flags & O_ACCMODE) != O_RDONLY) {
		draft_open(fs, req, node, file);
		return;
	}
	draft_read_by(fs, req);
	text_open(fs, req, node, file);
}

void file_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	switch (node_kind(node)) {
	case NODE_APPEND:
		append_open(req, node, file);
		break;
	case NODE_LINES:
		lines_open(req, node, file);
		break;
	case NODE_DUE_FILE:
		due_open(fs, req, node, file);
		break;
	case NODE_RECORD:
		records_open(fs, req, node, file);
		break;
	case NODE_CLAIM: /* again, by /proc: it is no file yet */
		reply_error(req, -ESTALE);
		break;
	case NODE_FOLLOW:
	case NODE_READER_FOLLOW:
		follow_open(fs, req, node, file);
		break;
	case NODE_STREAM:
		stream_open(fs, req, node, file);
		break;
	case NODE_PART:
		parts_open(fs, req, node, file);
		break;
	case NODE_ACL:
	case NODE_RETENTION:
		file_open_draft(fs, req, node, file);
		break;
	case NODE_READER_HOLDERS:
	case NODE_READER_FAILING:
	case NODE_READER_WAITING:
	case NODE_LOCKS:
		holders_open(fs, req, node, file);
		break;
	case NODE_TAKE_JOB:
	case NODE_PENDING_JOB:
		/* A new pending ends where the leader says that the log does. */
		if (node_kind(node) == NODE_PENDING_JOB && !job_is_open(fs, node))
			readers_open(fs, req, node, file);
		else
			job_open(fs, req, node, file);
		break;
	default:
		if (node_is_of_reader(node))
			readers_open(fs, req, node, file);
		else
			text_open(fs, req, node, file);
		break;
	}
}

void file_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
               const struct fuse_file_info *file)
{
	switch (node_kind(node)) {
	case NODE_APPEND:
	case NODE_LINES:
	case NODE_DUE_FILE:
		acknowledgement_answer(fs, req, size, file);
		break;
	case NODE_RECORD:
		records_read(fs, req, node, size, position, file);
		break;
	case NODE_CLAIM:
		reply_data(req, NULL, 0);
		break;
	case NODE_FOLLOW:
	case NODE_READER_FOLLOW:
		follow_read(fs, req, size, position, file);
		break;
	case NODE_TAKE_JOB:
	case NODE_PENDING_JOB:
		job_read(fs, req, size, position, file);
		break;
	case NODE_STREAM:
		stream_read(fs, req, node, size, position, file);
		break;
	case NODE_PART:
		parts_read(fs, req, node, size, position, file);
		break;
	default:
		if (!draft_is(node_kind(node)) || !draft_read(fs, req, size, position, file))
			text_read(fs, req, size, position, file);
		break;
	}
}
