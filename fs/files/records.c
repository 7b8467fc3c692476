/* records: a file for each record, immutable. */
#include "fs/private.h"

#include "base/parse/parse.h"
#include "fs/files/mapped.h"
#include "fs/files/xattr.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* XATTR is one of xattr_names; ATTRIBUTE is one of xattr.h. */
enum purpose { LOOKUP, ATTR, LIST, ATTRIBUTE, READ, XATTR };

/* The extended attributes of every record, as the kernel wants the list of them. */
static const char xattr_names[] = "user.clog.offset\0user.clog.term\0user.clog.index\0user.clog.crc32c";
#define XATTR_PREFIX "user.clog."

/* A question to the service about a record, for a request that waits for the answer. */
struct record_request {
	struct service_read read;
	struct wait wait; /* once it waits; then the request is there */
	struct fs *fs;
	fuse_req_t req;
	enum purpose purpose;
	char xattr[XATTR_NAME_MAX + 1]; /* its name; of XATTR without the prefix */
	size_t size;                    /* of READ; else the room for an extended attribute or their list */
	off_t position;
	bool paged; /* stream_is_paged */
};

static void answer_xattr(const struct record_request *request)
{
	const struct service_record *record = &request->read.record;
	char text[24];
	int size;
	if (strcmp(request->xattr, "crc32c") == 0)
		size = snprintf(text, sizeof text, "%08" PRIx32, record->crc32c);
	else
		size = snprintf(text, sizeof text, "%" PRIu64,
		                strcmp(request->xattr, "offset") == 0 ? request->read.offset
		                : strcmp(request->xattr, "term") == 0 ? record->term
		                                                      : record->entry);
	reply_xattr(request->req, text, (size_t)size, request->size);
}

static void answer(struct record_request *request, int status)
{
	const struct service_record *record = &request->read.record;
	uint64_t node;
	struct stat attr;

	if (request->req == NULL)
		return;
	if (status == 0)
		status = node_make(&request->fs->keep, request->read.log, NODE_RECORD, request->read.offset, &node);
	if (status != 0) {
		/* To a lookup, what was trimmed is not there. */
		reply_error(request->req, request->purpose == LOOKUP && status == -ESTALE ? -ENOENT : status);
		return;
	}
	if (request->purpose == LIST) {
		xattr_reply_list(request->req, (struct service_bytes){xattr_names, sizeof xattr_names},
		                 record->attributes, request->size);
		return;
	}
	if (request->purpose == ATTRIBUTE) {
		xattr_reply(request->req, record->attributes, request->xattr, request->size);
		return;
	}
	if (request->purpose == XATTR) {
		answer_xattr(request);
		return;
	}
	if (request->purpose == READ) {
		if (request->paged && request->size < record->size)
			mapped_keep_record(request->fs, request->req, node, request->read.data, record->size);
		reply_piece(request->req, request->read.data, record->size, request->size, request->position);
		return;
	}
	tree_attr_begin(request->fs, node, record->time_ns, &attr);
	attr.st_size = record->size;
	attr.st_blocks = (record->size + 511) / 512;
	if (request->purpose == LOOKUP)
		reply_entry(request->req, node, &attr);
	else
		reply_attr(request->req, node, &attr);
}

static void end(struct record_request *request, int status, bool held)
{
	answer(request, status);
	if (held)
		service_read_end(request->fs->service, &request->read);
	free(request);
}

static void read_answered(struct service_read *read, void *arg)
{
	struct record_request *request = arg;
	request->req = wait_end(&request->wait);
	end(request, read->status, true);
}

static void ask(struct fs *fs, fuse_req_t req, const struct record_request *question)
{
	if (fs->draining) {
		reply_error(req, -ESHUTDOWN);
		return;
	}
	struct record_request *request = malloc(sizeof *request);
	if (request == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	*request = *question;
	request->fs = fs;
	request->req = req;
	request->read.kind = request->purpose == READ || request->purpose == XATTR ? SERVICE_RECORD : SERVICE_STAT;
	request->read.user = access_requester(fs, req);
	int rc = service_read(fs->service, &request->read, read_answered, request);
	if (rc == SERVICE_PENDING)
		wait_for_service(&request->wait, fs, req);
	else if (rc == SERVICE_DONE)
		end(request, request->read.status, true);
	else if (rc < 0)
		end(request, rc, false);
}

/* Reads a canonical decimal: no sign, no leading zero, so that a record has one name. */
bool records_offset(const char *name, uint64_t *offset)
{
	return parse_canonical_decimal(name, strlen(name), NODE_NUMBER_MAX, offset);
}

void records_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	struct service_log log;
	uint64_t offset;
	/* Never an entry that says "none": the kernel would remember it, and miss the record when it comes. */
	if (logs_of(fs, folder, &log) != 0 || !records_offset(name, &offset))
		reply_refusal(req, -ENOENT, "a record's name is its offset, without a sign or leading zeros");
	else if (offset < log.first_offset)
		reply_refusal(req, -ENOENT, "the record was trimmed");
	else if (offset >= log.next_offset && settle_done(fs))
		reply_refusal(req, -ENOENT, "no record at that offset yet");
	else
		ask(fs, req, &(struct record_request){.purpose = LOOKUP, .read = {.log = log.id, .offset = offset}});
}

static struct service_read read_of(const struct fs *fs, uint64_t node)
{
	return (struct service_read){.log = node_log(&fs->keep, node), .offset = node_log_number(&fs->keep, node)};
}

void records_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	ask(fs, req, &(struct record_request){.purpose = ATTR, .read = read_of(fs, node)});
}

void records_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	struct service_log log;
	if (logs_of(fs, node, &log) != 0 || node_log_number(&fs->keep, node) < log.first_offset) {
		reply_error(req, -ESTALE);
		return;
	}
	file->fh = access_pack(access_caller(req));
	file->keep_cache = 1;
	file->noflush = 1;
	mapped_open(fs, req, node);
	if (!reply_open(req, file))
		mapped_close(fs, node);
}

void records_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                  const struct fuse_file_info *file)
{
	const bool paged = stream_is_paged(file);
	if (paged && mapped_answer(fs, req, node, size, position))
		return;
	ask(fs, req,
	    &(struct record_request){
		    .purpose = READ, .read = read_of(fs, node), .size = size, .position = position, .paged = paged});
}

void records_list_xattr(struct fs *fs, fuse_req_t req, uint64_t node, size_t size)
{
	ask(fs, req, &(struct record_request){.purpose = LIST, .read = read_of(fs, node), .size = size});
}

void records_xattr(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size)
{
	struct record_request question = {.purpose = XATTR, .read = read_of(fs, node), .size = size};
	for (const char *known = xattr_names; known < xattr_names + sizeof xattr_names; known += strlen(known) + 1) {
		if (strcmp(known, name) != 0)
			continue;
		snprintf(question.xattr, sizeof question.xattr, "%s", known + sizeof XATTR_PREFIX - 1);
		ask(fs, req, &question);
		return;
	}
	question.purpose = ATTRIBUTE;
	snprintf(question.xattr, sizeof question.xattr, "%s", name);
	if (xattr_is_possible(name))
		ask(fs, req, &question);
	else
		reply_error(req, -ENODATA);
}
