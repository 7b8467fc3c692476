#include <assert.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "tests/disk/memory_state.h"

void memory_disk_watch(struct memory_disk *disk, memory_watch_cb cb, void *arg)
{
	disk->watch = cb;
	disk->watch_arg = arg;
}

void memory_disk_ignore_sync(struct memory_disk *disk, const char *ending)
{
	disk->ignored_sync = ending;
}

bool memory_ends_with(const char *path, const char *ending)
{
	return ending != NULL && strlen(path) >= strlen(ending) &&
	       strcmp(path + strlen(path) - strlen(ending), ending) == 0;
}

bool memory_sync_is_ignored(const struct memory_disk *disk, const char *path)
{
	return memory_ends_with(path, disk->ignored_sync);
}

void memory_disk_set_resident(struct memory_disk *disk, size_t size, unsigned reads)
{
	disk->resident = size;
	disk->resident_reads = reads;
}

uint64_t memory_disk_used(const struct memory_disk *disk)
{
	bool *kept = memory_allocate(nullptr, (disk->file_count + 1) * sizeof *kept); /* the first is for folders */
	uint64_t used = 0;

	memset(kept, 0, (disk->file_count + 1) * sizeof *kept);
	for (size_t i = 0; i < disk->names.count; i++)
		kept[disk->names.items[i].file + 1] = true;
	for (size_t i = 0; i < disk->handle_count; i++)
		if (disk->handles[i].open)
			kept[disk->handles[i].file + 1] = true;
	for (size_t i = 0; i < disk->file_count; i++)
		used += kept[i + 1] ? disk->files[i]->size : 0;
	free(kept);
	return used;
}

void memory_disk_set_capacity(struct memory_disk *disk, uint64_t size)
{
	disk->capacity = size;
}

bool memory_disk_is_limited(const struct memory_disk *disk)
{
	return disk->room != UINT64_MAX || disk->capacity != UINT64_MAX;
}

void memory_disk_set_room(struct memory_disk *disk, uint64_t size)
{
	disk->room = size;
}

unsigned memory_disk_handles(const struct memory_disk *disk)
{
	return disk->open_handles;
}

unsigned memory_disk_handles_most(const struct memory_disk *disk)
{
	return disk->most_handles;
}

struct memory_file *memory_file_at(const struct memory_disk *disk, const char *path)
{
	const struct memory_name *name = memory_names_find(&disk->names, path);

	return name == NULL || name->file == MEMORY_FOLDER ? NULL : disk->files[name->file];
}

const unsigned char *memory_disk_bytes(const struct memory_disk *disk, const char *path, size_t *size)
{
	const struct memory_file *file = memory_file_at(disk, path);

	*size = file == NULL ? 0 : file->size;
	if (file == NULL)
		return NULL;
	return file->size == 0 ? (const unsigned char *)"" : file->data;
}

void memory_disk_poke(struct memory_disk *disk, const char *path, size_t position, const void *data, size_t size)
{
	struct memory_file *file = memory_file_at(disk, path);

	assert(file != NULL && position + size <= file->size);
	memcpy(file->data + position, data, size);
	memcpy(file->durable + position, data, size);
}

bool memory_disk_spoil(struct memory_disk *disk, const char *path, size_t position)
{
	struct memory_file *file = memory_file_at(disk, path);
	const size_t page = position - position % MEMORY_PAGE_SIZE;

	if (file == NULL || position >= file->durable_size || file->spoiled_count == MEMORY_SPOILED_MAX)
		return false;
	for (size_t at = page; at < page + MEMORY_PAGE_SIZE && at < file->size; at += MEMORY_SECTOR_SIZE)
		if (file->dirty[at / MEMORY_SECTOR_SIZE])
			return false;
	if (!memory_file_unreadable(file, position, 1))
		file->spoiled[file->spoiled_count++] = page;
	return true;
}

void memory_disk_fail_reads(struct memory_disk *disk, const char *text)
{
	disk->failed_reads = text;
}

void memory_disk_unspoil(struct memory_disk *disk)
{
	for (size_t i = 0; i < disk->file_count; i++)
		if (disk->files[i] != NULL)
			disk->files[i]->spoiled_count = 0;
}

bool memory_disk_spoiled(const struct memory_disk *disk, const char *path, size_t position)
{
	const struct memory_file *file = memory_file_at(disk, path);

	return file != NULL && memory_file_unreadable(file, position, 1);
}

void memory_disk_put(struct memory_disk *disk, const char *path, const void *data, size_t size)
{
	struct log_disk *door = memory_disk_door(disk);
	struct memory_file *file = memory_file_at(disk, path);
	int handle;

	if (file == NULL) {
		handle = door->open(door, path, O_RDWR | O_CREAT);
		assert(handle >= 0);
		door->close(door, handle);
		file = memory_file_at(disk, path);
		assert(file != NULL);
	}
	if (file->sectors > 0) {
		memset(file->data, 0, file->sectors * MEMORY_SECTOR_SIZE);
		memset(file->dirty, 1, file->sectors * sizeof *file->dirty);
	}
	file->size = 0;
	if (size > 0)
		memory_file_write(file, data, size, 0);
	memory_disk_settle(disk);
}
