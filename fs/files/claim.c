/* claim: a name in records/ that was created by O_CREAT|O_EXCL: its first write appends a record, if that gets the
 * offset that the name says. A close without a write leaves nothing: the name was never in the folder. */
#include "fs/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

/* Its offset is what is kept as the value. It is dirty once a write has come that may have appended it. */
const struct handle_type handle_claim = {.kind = HANDLE_CLAIM, .size = sizeof(struct handle)};

struct claim_request {
	struct submit submit;
	uint32_t size;
};

void claim_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                  struct fuse_file_info *file)
{
	(void)mode;
	struct stat attr;
	uint64_t offset, node = node_in(node_log(&fs->keep, folder), NODE_CLAIM, tree_number(fs, NODE_CLAIM));
	/* Without O_EXCL it would be a name for a record that may be another's. */
	if (!(file->flags & O_EXCL) || !records_offset(name, &offset)) {
		reply_error(req, -EPERM);
		return;
	}
	struct handle *handle = handle_create(req, &handle_claim, node, access_caller(req));
	if (handle == NULL)
		return;
	handle->kept->value = offset;
	tree_attr_begin(fs, node, 0, &attr);
	tree_own(fs, req, node, &attr);
	file->fh = handle_number(handle);
	file->direct_io = 1;
	file->noflush = 1;
	if (!reply_created(req, node, &attr, file))
		handle_destroy(handle);
}

static void answered(struct submit *submit, fuse_req_t req, int status)
{
	struct claim_request *request = (struct claim_request *)submit;
	if (submit_refused(status))
		submit->handle->kept->dirty = false;
	if (status == 0)
		reply_written(req, request->size);
	else
		reply_error(req, status);
}

int claim_write(struct fs *fs, const struct write *write)
{
	struct handle *handle = handle_of(fs, &write->file);
	if (handle->kept->dirty)
		return -EPERM;
	if (write->size > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	struct claim_request *request = calloc(1, sizeof *request);
	if (request == NULL)
		return -ENOMEM;
	request->size = (uint32_t)write->size;
	request->submit.handle = handle;
	request->submit.expected = handle->kept->value;
	request->submit.answered = answered;
	handle->kept->dirty = true;
	int rc = submit_start(&request->submit, fs, write->req, write->data, &request->size, 1);
	if (rc != 0) {
		handle->kept->dirty = false;
		free(request);
	}
	return rc;
}
