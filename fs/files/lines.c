/* lines: every line is one record.
 *
 * The carry is the beginning of a line whose end has not come yet. What a write makes of it is decided while the write
 * is at hand, in the order of arrival, and holds from the moment that the service takes the batch: a write that is
 * refused, then or later, leaves the handle as it was, so that it can be sent again.
 *
 * Processes share open files, and each of them closes its descriptors, also a child that never wrote. Only the close of the
 * carry's last writer ends it. The kernel names that process by a lock owner, which is the same for all its threads and needs
 * no /proc. It is kept as the handle's value.
 *
 * A process that exits with an unfinished line waits at most 10 s for it. The append then goes on without the
 * process. */
#include "fs/private.h"

#include "service/text/printable.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

struct carry {
	char *bytes;
	size_t capacity;
	uint32_t size;
	uint64_t writer; /* its lock owner; 0: not known, or it has closed the file, so that any close ends the line */
	bool dropping; /* the line at hand is too long: it is dropped through its newline */
};

struct lines_handle {
	struct handle handle;
	struct carry carry;
	struct pools_charge charge; /* for the carry */
	bool lost; /* the carry, with the process that had it */
	uint64_t carry_of;  /* the write that touched the carry last */
	uint64_t failed_of; /* the last one that failed when another had touched it already; 0: none */
	bool goes_on;       /* the last write was as large as what the kernel cuts: the next may be its rest */
	size_t untold_size; /* of a rest that failed, which its writer is not told; 0: none */
	int untold;
};

struct lines_request {
	struct submit submit;
	size_t size;         /* of the write; 0 for a flush or an fsync */
	bool is_rest;        /* of one that the kernel has cut, as far as is known */
	struct carry before; /* of the handle */
	uint64_t carry_of;   /* of the handle, after this */
};

/* A write, cut into lines. */
struct cut {
	const char *lines; /* the whole lines in it */
	size_t lines_size;
	const char *rest; /* what follows them */
	uint32_t rest_size;
	uint32_t count; /* of lines */
	bool joined;    /* the carry is at its beginning already */
};

/* Returns the buffer with room for at least so many items (one or more), NULL when there is no memory. */
static void *grown(void *buffer, size_t *capacity, size_t count, size_t item_size)
{
	if (count <= *capacity)
		return buffer;
	size_t larger = *capacity == 0 ? 256 : *capacity;
	while (larger < count)
		larger *= 2;
	void *moved = realloc(buffer, larger * item_size);
	if (moved != NULL)
		*capacity = larger;
	return moved;
}

/* Adds bytes to a carry. */
static int carry_add(struct carry *carry, const char *data, uint32_t size)
{
	if (size == 0)
		return 0;
	char *bytes = grown(carry->bytes, &carry->capacity, carry->size + size, 1);
	if (bytes == NULL)
		return -ENOMEM;
	carry->bytes = bytes;
	memcpy(carry->bytes + carry->size, data, size);
	carry->size += size;
	return 0;
}

static void finish(struct handle *handle)
{
	free(((struct lines_handle *)handle)->carry.bytes);
	pools_set(handle->fs, &((struct lines_handle *)handle)->charge, 0);
}

static void count_carry(struct lines_handle *handle)
{
	if (handle->carry.size == 0) {
		free(handle->carry.bytes);
		handle->carry.bytes = NULL;
		handle->carry.capacity = 0;
	}
	handle->charge.kind = POOLS_PIECE_BYTES;
	handle->charge.uid = handle->handle.opener.uid;
	pools_set(handle->handle.fs, &handle->charge, handle->carry.size);
}

static int save(struct handle *handle)
{
	const struct lines_handle *lines = (const struct lines_handle *)handle;
	const struct keep_lines saved = {.untold_size = lines->untold_size,
	                                 .untold = lines->untold,
	                                 .goes_on = lines->goes_on,
	                                 .dropping = lines->carry.dropping};
	const int rc = handle_add(handle, &saved, sizeof saved);
	return rc != 0 ? rc : handle_add(handle, lines->carry.bytes, lines->carry.size);
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct lines_handle *lines = (struct lines_handle *)handle;
	struct keep_lines saved;
	lines->lost = bytes == NULL && handle->kept->dirty;
	lines->carry.writer = handle->kept->value;
	if (bytes == NULL)
		return 0;
	if (size < sizeof saved || size - sizeof saved > SERVICE_RECORD_SIZE_MAX)
		return -EPROTO;
	memcpy(&saved, bytes, sizeof saved);
	lines->untold_size = saved.untold_size;
	lines->untold = saved.untold;
	lines->goes_on = saved.goes_on != 0;
	lines->carry.dropping = saved.dropping != 0;
	const int rc = carry_add(&lines->carry, bytes + sizeof saved, (uint32_t)(size - sizeof saved));
	count_carry(lines);
	return rc;
}

const struct handle_type handle_lines = {
	.kind = HANDLE_LINES, .size = sizeof(struct lines_handle), .finish = finish, .save = save, .load = load};

/* The carry is another one: the next process must know whether there is one, also after a crash. */
static void note_carry(struct lines_handle *handle)
{
	handle->handle.kept->dirty = handle->carry.size > 0 || handle->carry.dropping;
	handle->handle.kept->value = handle->carry.writer;
	count_carry(handle);
}

void lines_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	(void)fs;
	struct lines_handle *handle = handle_create(req, &handle_lines, node, access_caller(req));
	if (handle == NULL)
		return;
	file->direct_io = 1;
	handle_open(req, file, &handle->handle);
}

/* Gives the carry and the bytes after it in one piece; NULL without memory. */
static const char *join(struct fs *fs, const struct carry *carry, const char *data, size_t size)
{
	if (carry->size == 0)
		return data;
	char *joined = grown(fs->joined, &fs->joined_capacity, carry->size + size, 1);
	if (joined == NULL)
		return NULL;
	fs->joined = joined;
	memcpy(mempcpy(joined, carry->bytes, carry->size), data, size);
	return joined;
}

static int add_record(struct fs *fs, struct cut *cut, size_t size)
{
	uint32_t *sizes = grown(fs->sizes, &fs->sizes_capacity, cut->count + 1u, sizeof *sizes);
	if (sizes == NULL)
		return -ENOMEM;
	fs->sizes = sizes;
	fs->sizes[cut->count++] = (uint32_t)size;
	return 0;
}

/* As cut_lines, for a write that makes a line too long: that line becomes several records. */
static int split_lines(struct fs *fs, const struct lines_handle *handle, const struct write *write, struct cut *cut)
{
	const char *data = join(fs, &handle->carry, write->data, write->size);
	if (data == NULL)
		return -ENOMEM;
	*cut = (struct cut){.lines = data, .joined = true};
	size_t left = handle->carry.size + write->size;
	for (;;) {
		const char *newline = memchr(data, '\n', MIN(left, SERVICE_RECORD_SIZE_MAX));
		if (newline == NULL && left <= SERVICE_RECORD_SIZE_MAX)
			break;
		const size_t size = newline != NULL ? (size_t)(newline + 1 - data)
		                                    : service_character_border(data, SERVICE_RECORD_SIZE_MAX);
		if (add_record(fs, cut, size) != 0)
			return -ENOMEM;
		data += size;
		left -= size;
	}
	cut->lines_size = (size_t)(data - cut->lines);
	cut->rest = data;
	cut->rest_size = (uint32_t)left;
	return 0;
}

/* Finds the lines in a write; fs->sizes gets their sizes, the first one's with the carry. */
static int cut_lines(struct fs *fs, const struct lines_handle *handle, const char *data, size_t size, struct cut *cut)
{
	const char *end = data + size, *newline;
	if (handle->carry.dropping) {
		newline = memchr(data, '\n', size);
		if (newline == NULL || newline + 1 == end)
			return -EMSGSIZE; /* nothing in it but of the line that is too long */
		data = newline + 1;
	}
	*cut = (struct cut){.lines = data};
	size_t carried = handle->carry.size;
	while ((newline = memchr(data, '\n', (size_t)(end - data))) != NULL) {
		size_t line = (size_t)(newline + 1 - data) + carried;
		if (line > SERVICE_RECORD_SIZE_MAX)
			return -EMSGSIZE;
		if (add_record(fs, cut, line) != 0)
			return -ENOMEM;
		carried = 0;
		data = newline + 1;
	}
	if ((size_t)(end - data) + carried > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	cut->lines_size = (size_t)(data - cut->lines);
	cut->rest = data;
	cut->rest_size = (uint32_t)(end - data);
	return 0;
}

/* Of a write(2) whose first piece was taken, the writer is told just how far it got, and sends the rest again. What it
 * failed with is the answer then: taken as new, it would be a part of a line. */
static void fail_rest(struct lines_handle *handle, size_t size, int error)
{
	handle->untold_size = size;
	handle->untold = error;
}

/* After a failure: the handle is as it was where the write was refused. Else the writer is told that all of it may be
 * lost: nothing of it may come later, at the close. */
static void take_back(struct lines_handle *handle, struct lines_request *request, int status)
{
	if (handle->carry_of != request->carry_of) {
		handle->failed_of = request->carry_of;
	} else if (submit_refused(status) && handle->failed_of != request->carry_of - 1) {
		const struct carry after = handle->carry;
		handle->carry = request->before;
		handle->carry_of--;
		request->before = after;
	} else {
		handle->carry.size = 0;
	}
	note_carry(handle);
	if (request->is_rest && !submit_refused(status))
		fail_rest(handle, request->size, status);
}

static void warn_unfinished(const struct handle *handle)
{
	char path[FS_PATH_SIZE];
	const uint32_t log = node_log(&handle->fs->keep, handle->kept->node);
	logs_path(handle->fs, handle->kept->node, path);
	refusals_warn(&handle->fs->refusals, handle->opener.uid, node_in(log, NODE_LINES, 0), path,
	              "stored a line without its newline, so 'stream' joins it to the next record; 'buffered' adds the "
	              "newline");
}

static void answered(struct submit *submit, fuse_req_t req, int status)
{
	struct lines_request *request = (struct lines_request *)submit;
	struct lines_handle *handle = (struct lines_handle *)submit->handle;
	if (status == 0) {
		acknowledgement_set(&handle->handle, "%" PRIu64 " %" PRIu32 "\n", submit->append.first_offset,
		                    submit->append.count);
		handle->goes_on = request->size > SERVICE_RECORD_SIZE_MAX;
		if (request->size == 0)
			warn_unfinished(&handle->handle);
	} else {
		take_back(handle, request, status);
	}
	free(request->before.bytes);
	reply_done(req, request->size, status);
}

/* Gives lines to the service. What follows them, which may be nothing, is the carry from here on. */
static int submit_lines(struct fs *fs, const struct write *write, const void *data, const uint32_t *sizes,
                        uint32_t count, const struct cut *cut)
{
	struct lines_handle *handle = handle_of(fs, &write->file);
	struct carry rest = {.writer = write->file.lock_owner};
	struct lines_request *request = calloc(1, sizeof *request);
	int rc = request == NULL ? -ENOMEM : carry_add(&rest, cut->rest, cut->rest_size);
	if (rc != 0)
		goto fail;
	request->size = write->size;
	request->is_rest = handle->goes_on;
	request->before = handle->carry;
	request->carry_of = handle->carry_of + 1;
	request->submit.handle = &handle->handle;
	request->submit.expected = SERVICE_ANYWHERE;
	request->submit.answered = answered;
	request->submit.wait.closes = write->closes;
	rc = submit_start(&request->submit, fs, write->req, data, sizes, count);
	if (rc != 0)
		goto fail;
	handle->carry_of++;
	handle->goes_on = false;
	handle->carry = rest; /* the one before is the request's from here on */
	note_carry(handle);
	return 0;

fail:
	free(rest.bytes);
	free(request);
	return rc;
}

/* Appends the lines of a write, after the carry, which is the beginning of the first. */
static int append_lines(struct fs *fs, const struct write *write, const struct cut *cut)
{
	const struct lines_handle *handle = handle_of(fs, &write->file);
	const char *data = cut->joined ? cut->lines : join(fs, &handle->carry, cut->lines, cut->lines_size);
	return data == NULL ? -ENOMEM : submit_lines(fs, write, data, fs->sizes, cut->count, cut);
}

/* Takes a piece of a line into the carry: accepted, and acknowledged with the rest of its line. */
static int carry_on(struct lines_handle *handle, const struct write *write, const struct cut *cut)
{
	int rc = carry_add(&handle->carry, cut->rest, cut->rest_size);
	if (rc != 0)
		return rc;
	handle->carry_of++;
	handle->carry.writer = write->file.lock_owner;
	handle->carry.dropping = false;
	handle->goes_on = false;
	note_carry(handle);
	return 0;
}

/* Drops a line that is too long, with the write that made it so, and through its newline. */
static void carry_drop(struct lines_handle *handle, const struct write *write)
{
	if (handle->goes_on)
		fail_rest(handle, write->size, -EMSGSIZE);
	handle->goes_on = false;
	handle->carry.size = 0;
	handle->carry_of++;
	handle->carry.writer = write->file.lock_owner;
	handle->carry.dropping = write->data[write->size - 1] != '\n';
	note_carry(handle);
}

/* The beginning of the line went with a process that crashed: its writer is told once. */
static bool tell_lost(struct lines_handle *handle)
{
	const bool lost = handle->lost;
	handle->lost = false;
	if (lost)
		note_carry(handle);
	return lost;
}

static int take_write(struct fs *fs, struct lines_handle *handle, const struct write *write)
{
	struct cut cut;
	int rc = cut_lines(fs, handle, write->data, write->size, &cut);
	if (rc == -EMSGSIZE && fs->split_long_lines)
		rc = split_lines(fs, handle, write, &cut);
	if (rc == -EMSGSIZE)
		carry_drop(handle, write);
	if (rc != 0)
		return rc;
	const size_t after = cut.rest_size + (cut.count > 0 ? 0 : handle->carry.size);
	if (after > handle->carry.size &&
	    (rc = pools_check(fs, POOLS_PIECE_BYTES, handle->handle.opener.uid, after - handle->carry.size)) != 0)
		return rc;
	if (cut.count > 0)
		return append_lines(fs, write, &cut);
	rc = carry_on(handle, write, &cut);
	if (rc == 0)
		reply_written(write->req, write->size);
	return rc;
}

int lines_write(struct fs *fs, const struct write *write)
{
	struct lines_handle *handle = handle_of(fs, &write->file);
	if (tell_lost(handle))
		return -EIO;
	size_t untold_size = handle->untold_size;
	handle->untold_size = 0;
	if (untold_size == write->size)
		return handle->untold;
	/* With split_long_lines no write is too large: one with more lines than a batch takes becomes a short write. */
	for (struct write part = *write;; part.size /= 2) {
		const int rc = take_write(fs, handle, &part);
		if (rc != -EMSGSIZE || !fs->split_long_lines || part.size == 1)
			return rc;
	}
}

bool lines_begin_end(const struct fs *fs, const struct write *write)
{
	struct lines_handle *handle = handle_of(fs, &write->file);
	/* A write that waits may yet bring a carry. */
	if (!handle->handle.kept->dirty)
		return handle->handle.uses > 1;
	if (!write->closes)
		return true;
	if (handle->carry.writer != 0 && handle->carry.writer != write->file.lock_owner)
		return false;
	handle->handle.kept->value = handle->carry.writer = 0;
	return true;
}

void lines_abandon_end(const struct fs *fs, const struct write *write)
{
	struct lines_handle *handle = handle_of(fs, &write->file);
	if (handle->carry.writer == 0)
		handle->handle.kept->value = handle->carry.writer = write->file.lock_owner;
}

void lines_release(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	const struct lines_handle *handle = handle_of(fs, file);
	/* Its writer wrote through io_uring after closing, or died while its close waited for room. */
	if (handle->carry.size > 0 && handle->carry.writer != 0 &&
	    access_ask(fs, handle->handle.opener, node, true) == 0)
		write_start(fs, &(struct write){.req = req, .node = node, .file = *file});
	else
		reply_error(req, 0);
}

int lines_end(struct fs *fs, const struct write *write)
{
	static const struct cut nothing;
	struct lines_handle *handle = handle_of(fs, &write->file);
	if (tell_lost(handle))
		return -EIO;
	if (handle->carry.size > 0)
		return submit_lines(fs, write, handle->carry.bytes, &handle->carry.size, 1, &nothing);
	handle->carry.dropping = false; /* a line that was too long ends here, too */
	note_carry(handle);
	reply_error(write->req, 0);
	return 0;
}
