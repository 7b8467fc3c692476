#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>

static const struct handle_type *find_type(const struct handle_type *const *types, const struct keep_file *kept)
{
	while (*types != NULL && ((*types)->kind != kept->type ||
	                          ((*types)->only != NODE_NONE && (*types)->only != node_kind(kept->node))))
		types++;
	return *types;
}

static uint32_t number_of(const struct handle *handle)
{
	return (uint32_t)(handle->kept - handle->fs->keep.files);
}

/* Makes room for a handle of that number. */
static int make_room(struct fs *fs, uint32_t number)
{
	uint32_t capacity = fs->handle_capacity == 0 ? 64 : fs->handle_capacity;
	while (capacity <= number)
		capacity *= 2;
	if (capacity == fs->handle_capacity)
		return 0;
	struct handle **const handles = reallocarray(fs->handles, capacity, sizeof(struct handle *));
	if (handles == NULL)
		return -ENOMEM;
	for (uint32_t i = fs->handle_capacity; i < capacity; i++)
		handles[i] = NULL;
	fs->handles = handles;
	fs->handle_capacity = capacity;
	return 0;
}

/* A user at any limit must be able to learn why, and the owner to check the cluster and to revoke a right. */
static enum pools_kind pool_for(struct fs *fs, uint64_t node, uid_t opener)
{
	const enum node_kind kind = node_kind(node);
	const bool is_vital = kind == NODE_ERRORS || kind == NODE_HEALTH || kind == NODE_ACL;
	return is_vital && pools_allow(fs, POOLS_VITAL_FILES, opener, 1) ? POOLS_VITAL_FILES : POOLS_FILES;
}

/* Makes the handle of what is kept. */
static int make(struct fs *fs, uint32_t number, const struct handle_type *type, struct handle **made)
{
	const int rc = make_room(fs, number);
	struct handle *const handle = rc == 0 ? calloc(1, type->size) : NULL;
	if (handle == NULL)
		return -ENOMEM;
	handle->fs = fs;
	handle->type = type;
	handle->kept = &fs->keep.files[number];
	handle->opener = access_unpack(handle->kept->opener);
	handle->charge = (struct pools_charge){.kind = pool_for(fs, handle->kept->node, handle->opener.uid),
	                                       .uid = handle->opener.uid};
	pools_set(fs, &handle->charge, 1);
	handle->uses = 1;
	fs->handles[number] = handle;
	*made = handle;
	return 0;
}

void *handle_create(fuse_req_t req, const struct handle_type *type, uint64_t node, struct auth_principal opener)
{
	struct fs *const fs = fuse_req_userdata(req);
	struct handle *handle = NULL;
	uint32_t number = 0;
	int rc = pools_check(fs, pool_for(fs, node, opener.uid), opener.uid, 1);
	if (rc == 0)
		rc = keep_take(&fs->keep, &number);
	if (rc == 0) {
		struct keep_file *const kept = &fs->keep.files[number];
		kept->type = type->kind;
		kept->node = node;
		kept->opener = access_pack(opener);
		rc = make(fs, number, type, &handle);
		if (rc != 0)
			keep_give(&fs->keep, number);
	}
	if (rc != 0)
		reply_error(req, rc);
	return handle;
}

void handle_keep(struct handle *handle)
{
	handle->uses++;
}

static void drop(struct handle *handle)
{
	late_end(handle->fs, &handle->late);
	if (handle->type->finish != NULL)
		handle->type->finish(handle);
	handle->fs->handles[number_of(handle)] = NULL;
	pools_set(handle->fs, &handle->charge, 0);
	free(handle);
}

void handle_destroy(struct handle *handle)
{
	if (--handle->uses > 0)
		return;
	struct fs *const fs = handle->fs;
	const uint32_t number = number_of(handle);
	const struct handle_type *const type = handle->type;
	drop(handle);
	if (type->destroyed != NULL)
		type->destroyed(fs, number + UINT64_C(1));
	keep_give(&fs->keep, number);
}

void handle_destroy_all(struct fs *fs)
{
	for (uint32_t i = 0; i < fs->handle_capacity; i++)
		if (fs->handles[i] != NULL)
			drop(fs->handles[i]);
	free(fs->handles);
	fs->handles = NULL;
	fs->handle_capacity = 0;
}

int handle_explain(const struct handle *handle, int status)
{
	pools_explain(handle->fs, handle->opener, handle->kept->node, status);
	return status;
}

uint64_t handle_number(const struct handle *handle)
{
	return number_of(handle) + UINT64_C(1);
}

void handle_open(fuse_req_t req, struct fuse_file_info *file, struct handle *handle)
{
	file->fh = handle_number(handle);
	if (!reply_open(req, file))
		handle_destroy(handle);
}

bool handle_is_used_by(enum node_kind kind)
{
	return kind != NODE_NONE && kind != NODE_RECORD && kind != NODE_STREAM && kind != NODE_PART &&
	       (kind == NODE_KEYS || !S_ISDIR(node_type(kind)->mode));
}

void *handle_of(const struct fs *fs, const struct fuse_file_info *file)
{
	return file->fh >= 1 && file->fh <= fs->handle_capacity ? fs->handles[file->fh - 1] : NULL;
}

int handle_add(struct handle *handle, const void *bytes, size_t size)
{
	uint64_t place;
	const int rc = keep_add(&handle->fs->keep, bytes, size, &place);
	if (rc == 0 && handle->kept->rest == 0)
		handle->kept->rest = place;
	handle->kept->rest_size += rc == 0 ? size : 0;
	return rc;
}

int handle_save_all(struct fs *fs)
{
	int rc = 0;
	for (uint32_t i = 0; i < fs->handle_capacity && rc == 0; i++)
		if (fs->handles[i] != NULL && fs->handles[i]->type->save != NULL)
			rc = fs->handles[i]->type->save(fs->handles[i]);
	return rc != 0 ? rc : writers_save(fs);
}

static int load(struct fs *fs, const struct handle_type *const *types, uint32_t number)
{
	struct keep_file *const kept = &fs->keep.files[number];
	const struct handle_type *const type = find_type(types, kept);
	struct handle *handle;
	char *bytes = NULL;
	int rc = type == NULL ? -EPROTO : make(fs, number, type, &handle);
	if (rc == 0 && fs->keep.head->ended != 0 && type->save != NULL)
		rc = keep_read(&fs->keep, kept->rest, kept->rest_size, &bytes);
	if (rc == 0 && type->load != NULL)
		rc = type->load(handle, bytes, kept->rest_size);
	free(bytes);
	if (type != NULL && type->save != NULL)
		kept->rest = kept->rest_size = 0;
	return rc;
}

int handle_load_all(struct fs *fs, const struct handle_type *const *types)
{
	int rc = 0;
	for (uint32_t number = 0; number < fs->keep.head->file_end && rc == 0; number++)
		rc = fs->keep.files[number].type == 0 ? 0 : load(fs, types, number);
	return rc != 0 ? rc : writers_load(fs);
}
