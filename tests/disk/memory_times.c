/* The times of files, and what programs that copy files do to them. */
#include <errno.h>
#include <fcntl.h>

#include "tests/disk/memory_state.h"

static uint64_t now_ns(const struct memory_disk *disk)
{
	return disk->time_ns == NULL ? 0 : disk->time_ns(disk->time_arg);
}

void memory_times_written(const struct memory_disk *disk, struct memory_file *file)
{
	file->stamps.written_ns = file->stamps.changed_ns = now_ns(disk);
}

void memory_times_born(struct memory_disk *disk, struct memory_file *file)
{
	memory_times_written(disk, file);
	file->stamps.born_ns = now_ns(disk) + ++disk->births;
}

/* A folder's times are durable at once. */
static void stamp_folder(struct memory_disk *disk, const char *path, uint64_t written_ns)
{
	struct memory_name *const names[] = {memory_names_find(&disk->names, path),
	                                     memory_names_find(&disk->durable_names, path)};

	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (names[i] != NULL)
			names[i]->stamps = (struct log_stamps){.written_ns = written_ns, .changed_ns = now_ns(disk)};
}

void memory_times_named(struct memory_disk *disk, const char *path)
{
	char folder[MEMORY_PATH_SIZE];

	memory_folder_of(path, folder);
	stamp_folder(disk, folder, now_ns(disk));
}

int memory_stamps(struct log_disk *door, const char *path, struct log_stamps *stamps)
{
	struct memory_disk *disk = memory_look(door);
	const struct memory_name *name = memory_names_find(&disk->names, path);

	if (name == NULL)
		return memory_end(disk, -ENOENT);
	*stamps = name->file == MEMORY_FOLDER ? name->stamps : disk->files[name->file]->stamps;
	return memory_end(disk, 0);
}

static int make_link(struct log_disk *door, const char *target, const char *path)
{
	const int handle = door->open(door, path, O_RDWR | O_CREAT | O_EXCL);

	if (handle < 0)
		return handle;
	door->close(door, handle);
	struct memory_disk *disk = memory_look(door);
	memory_file_at(disk, path)->link = true;
	return memory_end(disk, 0);
}

void memory_disk_set_clock(struct memory_disk *disk, uint64_t (*time_ns)(void *arg), void *arg)
{
	disk->time_ns = time_ns;
	disk->time_arg = arg;
	disk->door.make_link = make_link;
}

void memory_disk_chown(struct memory_disk *disk)
{
	for (size_t i = 0; i < disk->file_count; i++)
		if (disk->files[i] != NULL)
			disk->files[i]->stamps.changed_ns = now_ns(disk);
	for (size_t i = 0; i < disk->names.count; i++)
		if (disk->names.items[i].file == MEMORY_FOLDER)
			stamp_folder(disk, disk->names.items[i].path, disk->names.items[i].stamps.written_ns);
}

void memory_disk_recreate_files(struct memory_disk *disk)
{
	/* Further on than any disk counts by itself: no file of the original has had one of these. */
	disk->births += 1u << 20;
	for (size_t i = 0; i < disk->file_count; i++)
		if (disk->files[i] != NULL)
			disk->files[i]->stamps.born_ns = now_ns(disk) + ++disk->births;
	memory_disk_chown(disk);
}

static void put_back(struct memory_disk *disk, const char *path, const struct memory_file *old,
                     enum memory_copier copier)
{
	struct memory_file *file = memory_file_at(disk, path);
	const bool same = file != NULL &&
	                  (old->link || (file->size == old->size && file->stamps.written_ns == old->stamps.written_ns));

	if (same && copier != MEMORY_CP)
		return;
	memory_disk_put(disk, path, old->data, old->size);
	file = memory_file_at(disk, path);
	if (old->link || copier == MEMORY_RSYNC)
		memory_times_born(disk, file);
	file->link = old->link;
	file->stamps.written_ns = old->stamps.written_ns;
	file->stamps.changed_ns = now_ns(disk);
}

void memory_disk_put_back(struct memory_disk *disk, const struct memory_disk *old, enum memory_copier copier,
                          bool deletes)
{
	for (size_t i = disk->names.count; deletes && i-- > 0;)
		if (memory_names_find(&old->names, disk->names.items[i].path) == NULL)
			memory_names_remove(&disk->names, disk->names.items[i].path);
	for (size_t i = 0; i < old->names.count; i++) {
		const struct memory_name *name = &old->names.items[i];

		if (name->file == MEMORY_FOLDER)
			memory_names_put(&disk->names, name->path, MEMORY_FOLDER);
		else
			put_back(disk, name->path, old->files[name->file], copier);
	}
	for (size_t i = 0; i < old->names.count; i++) {
		const struct memory_name *name = &old->names.items[i],
					 *now = memory_names_find(&disk->names, name->path);

		if (name->file == MEMORY_FOLDER && now != NULL && now->stamps.written_ns != name->stamps.written_ns)
			stamp_folder(disk, name->path, name->stamps.written_ns);
	}
	memory_disk_settle(disk);
}
