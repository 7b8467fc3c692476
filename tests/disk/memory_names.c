#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "tests/disk/memory_state.h"

/* Paths share long prefixes, so a search compares this first. */
static uint32_t hash_of(const char *path)
{
	uint32_t hash = 0;

	for (; *path != '\0'; path++)
		hash = hash * 31 + (unsigned char)*path;
	return hash;
}

struct memory_name *memory_names_find(const struct memory_names *names, const char *path)
{
	const uint32_t hash = hash_of(path);

	for (size_t i = 0; i < names->count; i++)
		if (names->items[i].hash == hash && strcmp(names->items[i].path, path) == 0)
			return &names->items[i];
	return NULL;
}

static void reserve(struct memory_names *names, size_t capacity)
{
	names->items = memory_allocate(names->items, capacity * sizeof *names->items);
	names->capacity = capacity;
}

void memory_names_put(struct memory_names *names, const char *path, int file)
{
	struct memory_name *name = memory_names_find(names, path);

	if (name == NULL) {
		if (names->count == names->capacity)
			reserve(names, 2 * names->count + 1);
		name = &names->items[names->count++];
		name->stamps = (struct log_stamps){0};
		snprintf(name->path, sizeof name->path, "%s", path);
		name->hash = hash_of(name->path);
	}
	name->file = file;
}

void memory_names_remove(struct memory_names *names, const char *path)
{
	struct memory_name *name = memory_names_find(names, path);

	if (name == NULL)
		return;
	names->count--;
	memmove(name, name + 1, (size_t)(names->items + names->count - name) * sizeof *name);
}

void memory_names_copy(struct memory_names *names, const struct memory_names *from)
{
	reserve(names, from->count + 1);
	if (from->count > 0)
		memcpy(names->items, from->items, from->count * sizeof *names->items);
	names->count = from->count;
}

void memory_names_apply(struct memory_names *names, const struct memory_change *change)
{
	switch (change->call) {
	case MEMORY_CREATE:
	case MEMORY_MAKE_FOLDER:
		memory_names_put(names, change->from, change->file);
		break;
	case MEMORY_REMOVE:
		memory_names_remove(names, change->from);
		break;
	case MEMORY_RENAME:
		if (memory_names_find(names, change->from) == NULL)
			break;
		memory_names_remove(names, change->from);
		memory_names_put(names, change->to, change->file);
		break;
	default:
		assert(!"a change that is none");
	}
}

void memory_folder_of(const char *path, char folder[static MEMORY_PATH_SIZE])
{
	const char *slash = strrchr(path, '/');
	const size_t size = slash == nullptr || slash == path ? 1 : MIN((size_t)(slash - path), MEMORY_PATH_SIZE - 1);

	memcpy(folder, slash == nullptr ? "." : path, size);
	folder[size] = '\0';
}
