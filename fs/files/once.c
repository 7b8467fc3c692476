/* once: a name in once/ is an id (service/ids.h), and a single write to it appends a record with that id.
 *
 * As in due/, no lookup finds such a name, so every open(2) arrives as a creation. The open file keeps the id. It is
 * saved as the text of a handle_newer_text, so that an older version refuses its writes after a hand-over.
 *
 * The record must be the whole file. So a hole is refused, whether a seek or a truncation makes it: cp skips the zeros
 * of a sparse file in these ways.
 *
 * The id survives a reload. After a crash of the mount's process, the open file's write fails with ESTALE. */
#include "fs/private.h"

#include "base/hash/hash.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

static_assert(NAME_MAX <= SERVICE_ID_SIZE_MAX, "every name is an id");

#define HOLE                                                                                                           \
	"a record must be the whole file, in one write, but this file has a hole or was truncated; copy a sparse "     \
	"file with 'dd bs=1M'"

/* kept->value is 0 before the first write, and then a hash of its bytes. kept->dirty says that it has not failed. */
struct once_handle {
	struct handle handle;
	uint32_t size; /* of the id; 0: it was lost in a crash */
	char id[SERVICE_ID_SIZE_MAX];
	uint64_t file_size; /* from the write or a truncation; 0 before those */
};

struct once_request {
	struct submit submit;
	uint32_t size;
};

static int save(struct handle *handle)
{
	const struct once_handle *once = (const struct once_handle *)handle;
	return handle_add(handle, once->id, once->size);
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct once_handle *once = (struct once_handle *)handle;
	if (bytes != NULL && service_id_fits(size)) {
		memcpy(once->id, bytes, size);
		once->size = (uint32_t)size;
	}
	return 0;
}

const struct handle_type handle_once = {.kind = HANDLE_NEWER_TEXT,
                                        .only = NODE_ONCE_FILE,
                                        .size = sizeof(struct once_handle),
                                        .save = save,
                                        .load = load};

void once_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                 struct fuse_file_info *file)
{
	(void)mode;
	struct stat attr;
	if (!service_id_fits(strlen(name))) {
		reply_error(req, -ENAMETOOLONG);
		return;
	}
	const uint64_t node = node_in(node_log(&fs->keep, folder), NODE_ONCE_FILE, tree_number(fs, NODE_ONCE_FILE));
	struct once_handle *once = handle_create(req, &handle_once, node, access_caller(req));
	if (once == NULL)
		return;
	load(&once->handle, name, strlen(name));
	tree_attr_begin(fs, node, 0, &attr);
	tree_own(fs, req, node, &attr);
	file->fh = handle_number(&once->handle);
	file->direct_io = 1;
	if (!reply_created(req, node, &attr, file))
		handle_destroy(&once->handle);
}

static void answered(struct submit *submit, fuse_req_t req, int status)
{
	const struct once_request *request = (const struct once_request *)submit;
	const struct service_append *append = &submit->append;
	if (status != 0) {
		submit->handle->kept->dirty = false;
		reply_error(req, status);
		return;
	}
	acknowledgement_set(submit->handle, "%" PRIu64 "%s\n", append->first_offset,
	                    append->repeated ? " repeated" : "");
	reply_written(req, request->size);
}

/* After a failure only the same bytes may follow. Others would be the rest of the record, without its beginning. */
int once_write(struct fs *fs, const struct write *write)
{
	struct once_handle *once = handle_of(fs, &write->file);
	struct keep_file *kept = once->handle.kept;
	const uint64_t hash = hash_name(0, write->data, write->size) | 1;
	struct service_id id;
	if (kept->dirty || (kept->value != 0 && kept->value != hash))
		return -EPERM;
	if (once->size == 0)
		return -ESTALE;
	if (write->position != 0 || (once->file_size != 0 && once->file_size != write->size)) {
		kept->value = UINT64_MAX - 1; /* no hash, so that no further piece is appended */
		reply_refusal(write->req, -EPERM, HOLE);
		return 0;
	}
	once->file_size = write->size;
	kept->value = hash;
	if (write->size > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	struct once_request *request = malloc(sizeof *request);
	if (request == NULL)
		return -ENOMEM;
	access_id(&once->handle, (struct service_bytes){once->id, once->size}, &id);
	request->size = (uint32_t)write->size;
	request->submit = (struct submit){
		.handle = &once->handle, .expected = SERVICE_ANYWHERE, .id = &id, .answered = answered};
	const int rc = submit_start(&request->submit, fs, write->req, write->data, &request->size, 1);
	kept->dirty = rc == 0;
	if (rc != 0)
		free(request);
	return rc;
}

bool once_truncate(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, uint64_t size)
{
	struct once_handle *once = handle_of(fs, file);
	if (once->handle.kept->dirty && size != once->file_size) {
		reply_refusal(req, -EPERM, HOLE);
		return false;
	}
	once->file_size = size;
	return true;
}

/* A file that is one hole gets no write at all. */
void once_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end)
{
	const struct once_handle *once = handle_of(fs, file);
	if (once->file_size != 0 && once->handle.kept->value == 0)
		reply_refusal(req, -EPERM, HOLE);
	else
		reply_error(req, 0);
}
