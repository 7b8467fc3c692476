/* append, and the files in due/: one write is one record.
 *
 * Changing the file's mode, owner or times succeeds without effect, which lets `cp -p` work. */
#include "fs/core/raw.h"
#include "fs/private.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define PIECE_SIZE_MIN (64U << 10)

static int load(struct handle *handle, const char *bytes, size_t size)
{
	(void)bytes, (void)size;
	alias_count(&handle->fs->aliases, handle->kept->node, 1);
	return 0;
}

static void finish(struct handle *handle)
{
	alias_count(&handle->fs->aliases, handle->kept->node, -1);
}

const struct handle_type handle_append = {
	.kind = HANDLE_APPEND, .size = sizeof(struct handle), .finish = finish, .load = load};

struct append_request {
	struct submit submit;
	uint32_t size;
};

void acknowledgement_set(struct handle *handle, const char *format, ...)
{
	struct acknowledgement *acknowledgement = &handle->kept->acknowledgement;
	va_list args;
	va_start(args, format);
	int size = vsnprintf(acknowledgement->text, sizeof acknowledgement->text, format, args);
	va_end(args);
	acknowledgement->size = size < 0 ? 0 : (uint32_t)size;
	acknowledgement->cursor = acknowledgement->before = 0;
}

void append_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	struct handle *handle = handle_create(req, &handle_append, node, access_caller(req));
	if (handle == NULL)
		return;
	alias_count(&fs->aliases, node, 1);
	file->direct_io = 1; /* through the page cache writes would be split and merged */
	file->noflush = 1;
	handle_open(req, file, handle);
}

void acknowledgement_answer(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                            const struct fuse_file_info *file)
{
	(void)node, (void)position;
	struct handle *handle = handle_of(fs, file);
	struct acknowledgement *acknowledgement = &handle->kept->acknowledgement;
	if (acknowledgement->answered == raw_number(fs))
		acknowledgement->cursor = acknowledgement->before;
	acknowledgement->before = acknowledgement->cursor;
	acknowledgement->answered = raw_number(fs);
	/* The place asked is not looked at: it is where the writes have got to. A shell reads byte by byte. */
	uint32_t left = acknowledgement->size - acknowledgement->cursor;
	uint32_t piece = size < left ? (uint32_t)size : left;
	const char *text = acknowledgement->text + acknowledgement->cursor;
	acknowledgement->cursor += piece;
	reply_data(req, text, piece);
}

static void answered(struct submit *submit, fuse_req_t req, int status)
{
	const struct append_request *request = (const struct append_request *)submit;
	if (status != 0) {
		reply_error(req, status);
		return;
	}
	acknowledgement_set(submit->handle, "%" PRIu64 "\n", submit->append.first_offset);
	reply_written(req, request->size);
}

/* Programs copy in pieces whose size is a power of two, which a record's rarely is. The handle's value says that the
 * last write was such a piece. */
static void warn_of_pieces(struct handle *handle, size_t size)
{
	if (handle->kept->value != 0)
		explain_warn(handle->fs, handle->opener.uid, handle->kept->node, NULL,
		             "a program seems to write one text in pieces, and each has become a record; to append a "
		             "file as one record use 'clog append FILE', and for a record a line write to 'lines'");
	handle->kept->value = size >= PIECE_SIZE_MIN && (size & (size - 1)) == 0;
}

int append_write(struct fs *fs, const struct write *write)
{
	/* The kernel cuts what is larger than a piece; its first part is then larger than a record may be, and with
	 * this answer the rest is not sent. */
	if (write->size > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	char attributes[DUE_ATTRIBUTES_SIZE];
	struct append_request *request = malloc(sizeof *request);
	if (request == NULL)
		return -ENOMEM;
	request->size = (uint32_t)write->size;
	request->submit = (struct submit){
		.handle = handle_of(fs, &write->file), .expected = SERVICE_ANYWHERE, .answered = answered};
	if (node_kind(write->node) == NODE_APPEND)
		warn_of_pieces(request->submit.handle, write->size);
	if (node_kind(write->node) == NODE_DUE_FILE)
		request->submit.attributes = due_attributes(request->submit.handle, attributes);
	int rc = submit_start(&request->submit, fs, write->req, write->data, &request->size, 1);
	if (rc != 0)
		free(request);
	return rc;
}
