/* Each open stream has a keep_file slot tagged KEEP_STREAM, and fs->streams lists their numbers. One more slot, without
 * a node, stores since when the mount has been tracking opens. */
#include "fs/files/stream_inode.h"

#include <fcntl.h>

#define TAG UINT32_C(0xffe00000) /* a duplicate handle is made unique by TAG plus its slot's number as the gid */

static struct keep_file *entry_at(const struct fs *fs, uint32_t index)
{
	return &fs->keep.files[fs->streams[index].number];
}

/* Returns the index of an open stream in fs->streams, or fs->stream_count if it is not there. */
static uint32_t find(const struct fs *fs, uint64_t node, uint64_t handle)
{
	uint32_t index = 0;
	while (index < fs->stream_count &&
	       (entry_at(fs, index)->node != node || entry_at(fs, index)->stream.handle != handle))
		index++;
	return index;
}

static void add(struct fs *fs, uint32_t number)
{
	fs->streams[fs->stream_count].number = number;
	struct pools_charge *const charge = &fs->streams[fs->stream_count++].charge;
	*charge = (struct pools_charge){.kind = POOLS_STREAMS, .uid = access_unpack(fs->keep.files[number].opener).uid};
	pools_set(fs, charge, 1);
}

void stream_inode_finish(struct fs *fs)
{
	while (fs->stream_count > 0)
		pools_set(fs, &fs->streams[--fs->stream_count].charge, 0);
}

void stream_inode_start(struct fs *fs)
{
	const struct keep_file *origin = NULL;
	uint32_t number;
	for (number = 0; number < fs->keep.head->file_end; number++) {
		const struct keep_file *const file = &fs->keep.files[number];
		if (file->type != 0 || file->dirty != KEEP_STREAM)
			continue;
		if (file->node == 0)
			origin = file;
		else if (fs->stream_count < POOL_CAPACITY(STREAM_OPENS_MAX))
			add(fs, number);
	}
	fs->streams_since = origin != NULL ? origin->value : fs->taken ? caller_ticks_now() : 0;
	if (origin == NULL && keep_take(&fs->keep, &number) == 0)
		fs->keep.files[number] = (struct keep_file){.dirty = KEEP_STREAM, .value = fs->streams_since};
}

/* Whether this open stream belongs to the caller's process, and to the same log as `node`. */
static bool is_of(const struct fs *fs, const struct keep_file *entry, fuse_req_t req, pid_t pid, uint64_t node)
{
	/* Processes outside our PID namespace all have the id 0. Only their users tell them apart. */
	return entry->stream.pid == (uint32_t)pid && node_log(&fs->keep, entry->node) == node_log(&fs->keep, node) &&
	       (pid != 0 || access_unpack(entry->opener).uid == fuse_req_ctx(req)->uid);
}

/* Returns the open stream of this log that the process follows, and whose inode number it keeps seeing; or NULL. */
static const struct keep_stream *find_followed(const struct fs *fs, fuse_req_t req, pid_t pid, uint64_t node)
{
	const struct keep_stream *reading = NULL;
	for (uint32_t index = 0; index < fs->stream_count; index++) {
		const struct keep_file *const entry = entry_at(fs, index);
		if (entry->stream.use == STREAM_FOLLOWED && is_of(fs, entry, req, pid, node))
			return &entry->stream;
		if (entry->stream.use == STREAM_READING && is_of(fs, entry, req, pid, node))
			reading = &entry->stream;
	}
	return reading;
}

uint64_t stream_inode(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	const struct keep *const keep = &fs->keep;
	if (node_is_since(node) || (fs->stream_count == 0 && fs->streams_since == 0))
		return node_log_ino(keep, node);
	const struct keep_stream *const followed = find_followed(fs, req, caller_process(fuse_req_ctx(req)->pid), node);
	if (followed != NULL)
		return followed->inode;
	/* An older process may have opened it under a clogd that tracked no opens and never changed the inode. */
	const uint64_t started = fs->streams_since != 0 ? caller_start_ticks(fuse_req_ctx(req)->pid) : 0;
	const bool older = started != 0 && started <= fs->streams_since;
	return node_log_ino(keep, older ? node_in(node_log(keep, node), NODE_STREAM, 0) : node);
}

/* Detects a follower by its repeated fstat(2), which arrives as a getattr just like stat(2). Each lookup and each open
 * explains one getattr: stat looks the name up first, and most programs call fstat once after an open. */
static void note_question(struct keep_file *entry, uint64_t node, bool announces)
{
	struct keep_stream *const stream = &entry->stream;
	if (announces)
		stream->announced += stream->announced < UINT32_MAX;
	else if (stream->announced > 0)
		stream->announced--;
	else if (entry->node == node && stream->use != STREAM_REPLACED)
		stream->use = STREAM_FOLLOWED;
}

static void note_questions(struct fs *fs, fuse_req_t req, pid_t pid, uint64_t node, bool announces)
{
	for (uint32_t index = 0; index < fs->stream_count; index++)
		if (is_of(fs, entry_at(fs, index), req, pid, node))
			note_question(entry_at(fs, index), node, announces);
}

void stream_inode_show(struct fs *fs, fuse_req_t req, uint64_t node, bool lookup, struct stat *attr)
{
	if (node_is_since(node))
		return;
	const pid_t pid = fs->stream_count > 0 ? caller_process(fuse_req_ctx(req)->pid) : 0;
	note_questions(fs, req, pid, node, lookup);
	attr->st_ino = stream_inode(fs, req, node);
	for (uint32_t index = 0; index < fs->stream_count; index++) {
		struct keep_file *const entry = entry_at(fs, index);
		if (!is_of(fs, entry, req, pid, node))
			continue;
		if (entry->node == node)
			entry->stream.size = (uint64_t)attr->st_size;
		else if (entry->stream.inode != attr->st_ino &&
		         node_log_number(&fs->keep, entry->node) < node_log_number(&fs->keep, node))
			entry->stream.use = STREAM_REPLACED;
	}
}

void stream_inode_read(struct fs *fs, const struct service_log *log, uint64_t node, uint64_t position, size_t size,
                       const struct fuse_file_info *file)
{
	const uint32_t index = node_kind(node) == NODE_STREAM ? find(fs, node, file->fh) : fs->stream_count;
	if (index == fs->stream_count)
		return;
	struct keep_stream *const stream = &entry_at(fs, index)->stream;
	const uint64_t base = node_log_number(&fs->keep, node), end = position + size;
	const bool direct = !stream_is_paged(file);
	const bool continues = stream->read_end == 0 || (stream->use == STREAM_READING && position == stream->read_end);
	if (stream->use == STREAM_REPLACED || base + position < log->stream_begin)
		stream->use = STREAM_REPLACED;
	else if (stream->use == STREAM_FOLLOWED || (direct && base + end > log->stream_end))
		stream->use = STREAM_FOLLOWED;
	else
		stream->use = direct && continues && end != stream->size ? STREAM_READING : STREAM_HELD;
	stream->read_end = end;
}

uint64_t stream_inode_open(struct fs *fs, fuse_req_t req, uint64_t node, int flags)
{
	struct auth_principal opener = access_caller(req);
	const uint64_t plain = access_pack(opener);
	uint32_t number;
	if (node_kind(node) != NODE_STREAM || node_is_since(node))
		return plain;
	const pid_t pid = caller_process(fuse_req_ctx(req)->pid);
	note_questions(fs, req, pid, node, true);
	const int rc = pools_check(fs, POOLS_STREAMS, opener.uid, 1);
	pools_explain(fs, opener, node, rc);
	if (rc != 0 || keep_take(&fs->keep, &number) != 0)
		return plain;
	if (find(fs, node, plain) < fs->stream_count)
		opener.gid = TAG + number;
	/* A follower may go on with the new file, and close the old one. */
	const struct keep_stream *const followed = find_followed(fs, req, pid, node);
	const bool follows = followed != NULL && followed->use == STREAM_FOLLOWED;
	const enum stream_use unread = flags & O_NONBLOCK ? STREAM_HELD : STREAM_READING;
	fs->keep.files[number] = (struct keep_file){.dirty = KEEP_STREAM,
	                                            .node = node,
	                                            .opener = plain,
	                                            .stream = {.handle = access_pack(opener),
	                                                       .inode = stream_inode(fs, req, node),
	                                                       .pid = (uint32_t)pid,
	                                                       .use = follows ? STREAM_FOLLOWED : unread,
	                                                       .announced = 1}};
	add(fs, number);
	return access_pack(opener);
}

void stream_inode_close(struct fs *fs, uint64_t node, uint64_t handle)
{
	const uint32_t index = find(fs, node, handle);
	if (index == fs->stream_count)
		return;
	keep_give(&fs->keep, fs->streams[index].number);
	pools_set(fs, &fs->streams[index].charge, 0);
	fs->streams[index] = fs->streams[--fs->stream_count];
}

struct auth_principal stream_inode_opener(const struct fs *fs, uint64_t node, uint64_t handle)
{
	const uint32_t index = access_unpack(handle).gid >= TAG ? find(fs, node, handle) : fs->stream_count;
	return access_unpack(index < fs->stream_count ? entry_at(fs, index)->opener : handle);
}
