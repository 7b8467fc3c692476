/* Each open stream is a keep_file marked KEEP_STREAM, and fs->streams lists their numbers. One more, without a node,
 * says since when the mount has noted its opens. */
#include "fs/files/stream_inode.h"

#include "fs/process.h"

#define TAG UINT32_C(0xffe00000) /* plus the entry's number, in place of a group */

static struct keep_file *entry_at(const struct fs *fs, uint32_t index)
{
	return &fs->keep.files[fs->streams[index]];
}

/* Gives the index in fs->streams; fs->stream_count if there is none. */
static uint32_t find(const struct fs *fs, uint64_t node, uint64_t handle)
{
	uint32_t index = 0;
	while (index < fs->stream_count &&
	       (entry_at(fs, index)->node != node || entry_at(fs, index)->stream.handle != handle))
		index++;
	return index;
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
		else if (fs->stream_count < STREAM_OPENS_MAX)
			fs->streams[fs->stream_count++] = number;
	}
	fs->streams_since = origin != NULL ? origin->value : fs->taken ? process_ticks_now() : 0;
	if (origin == NULL && keep_take(&fs->keep, &number) == 0)
		fs->keep.files[number] = (struct keep_file){.dirty = KEEP_STREAM, .value = fs->streams_since};
}

uint64_t stream_inode(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	const struct keep *const keep = &fs->keep;
	if (node_is_since(node) || (fs->stream_count == 0 && fs->streams_since == 0))
		return node_log_ino(keep, node);
	const uint32_t log = node_log(keep, node);
	const pid_t pid = process_of(fuse_req_ctx(req)->pid);
	for (uint32_t index = 0; index < fs->stream_count; index++) {
		const struct keep_file *const entry = entry_at(fs, index);
		/* Processes outside our PID namespace all have the id 0. Only their users tell them apart. */
		if (entry->stream.pid == (uint32_t)pid && node_log(keep, entry->node) == log &&
		    (pid != 0 || access_unpack(entry->opener).uid == fuse_req_ctx(req)->uid))
			return entry->stream.inode;
	}
	/* It may have opened the stream under a version that noted nothing, and showed one number for good. */
	const uint64_t started = fs->streams_since != 0 ? process_facts(fuse_req_ctx(req)->pid)->start_ticks : 0;
	return node_log_ino(keep, started != 0 && started <= fs->streams_since ? node_in(log, NODE_STREAM, 0) : node);
}

uint64_t stream_inode_open(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct auth_principal opener = access_caller(req);
	const uint64_t plain = access_pack(opener);
	uint32_t number;
	if (node_kind(node) != NODE_STREAM || node_is_since(node) || fs->stream_count == STREAM_OPENS_MAX ||
	    keep_take(&fs->keep, &number) != 0)
		return plain;
	if (find(fs, node, plain) < fs->stream_count)
		opener.gid = TAG + number;
	fs->keep.files[number] = (struct keep_file){.dirty = KEEP_STREAM,
	                                            .node = node,
	                                            .opener = plain,
	                                            .stream = {.handle = access_pack(opener),
	                                                       .inode = stream_inode(fs, req, node),
	                                                       .pid = (uint32_t)process_of(fuse_req_ctx(req)->pid)}};
	fs->streams[fs->stream_count++] = number;
	return access_pack(opener);
}

void stream_inode_close(struct fs *fs, uint64_t node, uint64_t handle)
{
	const uint32_t index = find(fs, node, handle);
	if (index == fs->stream_count)
		return;
	keep_give(&fs->keep, fs->streams[index]);
	fs->streams[index] = fs->streams[--fs->stream_count];
}

struct auth_principal stream_inode_opener(const struct fs *fs, uint64_t node, uint64_t handle)
{
	const uint32_t index = access_unpack(handle).gid >= TAG ? find(fs, node, handle) : fs->stream_count;
	return access_unpack(index < fs->stream_count ? entry_at(fs, index)->opener : handle);
}
