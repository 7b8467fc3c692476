#include "fs/mount/keep.h"

#include "base/pool/pool.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

static const char magic[8] = {'c', 'l', 'o', 'g', 'k', 'e', 'e', 'p'};
static const struct pool_rule windows_rule = {
	"mount_offset_ranges", "this mount has used up its 1,048,576 ranges of inode numbers; mount it again",
	-EOVERFLOW};

/* The file is sized for the maximum of open files, but it is sparse: only written pages use memory. */
#define MAPPED_SIZE (sizeof(struct keep_head) + KEEP_FILES_MAX * sizeof(struct keep_file))
#define WINDOWS_SIZE (KEEP_WINDOWS_MAX * sizeof(uint64_t))
#define WINDOWED_SIZE (MAPPED_SIZE + WINDOWS_SIZE)
#define EXTENDED_SIZE (WINDOWED_SIZE + (KEEP_SLOTS_MAX - KEEP_FILES_MAX) * sizeof(struct keep_file))
static_assert(EXTENDED_SIZE - WINDOWED_SIZE >= WINDOWS_SIZE, "the two places of the windows do not overlap");
static_assert(sizeof(struct keep_head) % alignof(struct keep_file) == 0, "the files follow the head");

static uint32_t slot_count(uint32_t version)
{
	return version & KEEP_EXTENDED ? KEEP_SLOTS_MAX : KEEP_FILES_MAX;
}

/* Bytes of the file without those that keep_add has appended. */
static uint64_t fixed_size(uint32_t version)
{
	return version & KEEP_EXTENDED ? EXTENDED_SIZE : version & KEEP_WINDOWED ? WINDOWED_SIZE : MAPPED_SIZE;
}

static int map(struct keep *keep, int fd)
{
	void *const memory = mmap(NULL, EXTENDED_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED)
		return -errno;
	*keep = (struct keep){
		.fd = fd, .head = memory, .files = (struct keep_file *)((char *)memory + sizeof *keep->head)};
	keep->windows = (uint64_t *)(keep->files + slot_count(keep->head->version));
	return 0;
}

int keep_create(struct keep *keep)
{
	*keep = (struct keep){.fd = -1};
	const int fd = memfd_create("clog", MFD_CLOEXEC);
	if (fd < 0)
		return -errno;
	const int rc = ftruncate(fd, (off_t)MAPPED_SIZE) != 0 ? -errno : map(keep, fd);
	if (rc != 0) {
		close(fd);
		return rc;
	}
	assert(keep->head != NULL);
	memcpy(keep->head->magic, magic, sizeof magic);
	keep->head->version = KEEP_VERSION;
	keep->head->end = MAPPED_SIZE;
	return 0;
}

static bool is_right(const struct keep_head *head)
{
	return memcmp(head->magic, magic, sizeof magic) == 0 &&
	       (head->version & ~(KEEP_WINDOWED | KEEP_EXTENDED)) == KEEP_VERSION &&
	       head->file_end <= slot_count(head->version) && head->end >= MAPPED_SIZE &&
	       head->init_size <= sizeof head->init && head->answer_size <= KEEP_REQUEST_SIZE &&
	       memchr(head->asked, '\0', KEEP_PATH_SIZE) != NULL && memchr(head->path, '\0', KEEP_PATH_SIZE) != NULL;
}

static bool is_free(const struct keep_file *file)
{
	return file->type == 0 && file->dirty != KEEP_WATCHED && file->dirty != KEEP_ENTRIES &&
	       file->dirty != KEEP_STREAM && file->dirty != KEEP_MAPPED && file->dirty != KEEP_STARTERS &&
	       file->dirty != KEEP_MOVERS && file->dirty != KEEP_ACL && file->dirty != KEEP_KEYS &&
	       file->dirty != KEEP_VISITS && file->dirty != KEEP_LOCK && file->dirty != KEEP_LOCK_KEY;
}

int keep_open(struct keep *keep, int fd)
{
	struct stat attr;
	*keep = (struct keep){.fd = -1};
	if (fstat(fd, &attr) != 0 || attr.st_size < (off_t)MAPPED_SIZE)
		return -EPROTO;
	const int rc = map(keep, fd);
	if (rc != 0)
		return rc;
	if (!is_right(keep->head)) {
		keep->fd = -1; /* keep_close must not close the caller's descriptor */
		keep_close(keep);
		return -EPROTO;
	}
	keep->low.used = MIN(keep->head->file_end, KEEP_FILES_MAX);
	keep->high.used = keep->head->file_end - keep->low.used;
	for (uint32_t number = keep->head->file_end; number > 0; number--)
		if (is_free(&keep->files[number - 1]))
			keep_give(keep, number - 1);
	return 0;
}

void keep_clear(struct keep *keep)
{
	keep->head->ended = 0;
	keep->head->end = fixed_size(keep->head->version);
	if (ftruncate(keep->fd, (off_t)keep->head->end) != 0)
		return; /* harmless: the memory just stays in use for the life of the mount */
}

void keep_close(struct keep *keep)
{
	if (keep->head != NULL)
		munmap(keep->head, EXTENDED_SIZE);
	if (keep->fd >= 0)
		close(keep->fd);
	*keep = (struct keep){.fd = -1};
}

/* Sets or clears KEEP_EXTENDED, and moves the windows behind the slots. Fails while bytes from keep_add are stored. */
static int set_extended(struct keep *keep, bool extended)
{
	struct keep_head *const head = keep->head;
	const uint32_t version = KEEP_VERSION | KEEP_WINDOWED | (extended ? KEEP_EXTENDED : 0);
	if (head->end != fixed_size(head->version) || ftruncate(keep->fd, (off_t)EXTENDED_SIZE) != 0)
		return -ENFILE;
	keep->windows = memcpy(keep->files + slot_count(version), keep->windows, WINDOWS_SIZE);
	atomic_signal_fence(memory_order_seq_cst); /* the process may die between any two stores */
	head->version = version;
	head->end = fixed_size(version);
	return 0;
}

void keep_fit(struct keep *keep)
{
	const bool extended = keep->high.used > 0 || keep->low.used + KEEP_TABLES_MAX > KEEP_FILES_MAX;
	if (!extended) {
		keep->head->file_end = MIN(keep->head->file_end, KEEP_FILES_MAX);
		keep->high.free = 0;
	}
	if (extended != ((keep->head->version & KEEP_EXTENDED) != 0))
		set_extended(keep, extended);
}

static struct keep_range *range_of(struct keep *keep, uint32_t number)
{
	return number < KEEP_FILES_MAX ? &keep->low : &keep->high;
}

int keep_take(struct keep *keep, uint32_t *number)
{
	struct keep_head *const head = keep->head;
	const uint32_t free = keep->low.free != 0 ? keep->low.free : keep->high.free;
	if (free == 0 && head->file_end == slot_count(head->version) &&
	    (head->file_end == KEEP_SLOTS_MAX || set_extended(keep, true) != 0))
		return -ENFILE;
	*number = free != 0 ? free - 1 : head->file_end;
	struct keep_file *const file = &keep->files[*number];
	if (free != 0)
		range_of(keep, *number)->free = (uint32_t)file->value;
	*file = (struct keep_file){0};
	atomic_signal_fence(memory_order_seq_cst); /* a new slot may still hold windows */
	head->file_end += free == 0;
	range_of(keep, *number)->used++;
	return 0;
}

void keep_give(struct keep *keep, uint32_t number)
{
	struct keep_range *const range = range_of(keep, number);
	/* Free slots form a list: `value` holds the next free number plus one. */
	keep->files[number] = (struct keep_file){.value = range->free};
	range->free = number + 1;
	range->used--;
}

int keep_window(struct keep *keep, uint64_t key, uint32_t *index)
{
	if (!(keep->head->version & KEEP_WINDOWED)) {
		if (ftruncate(keep->fd, (off_t)WINDOWED_SIZE) != 0)
			return -errno;
		keep->head->end = WINDOWED_SIZE;
		keep->head->version |= KEEP_WINDOWED;
	}
	/* Neighbouring keys share a page of memory. Quadratic probing visits each index once. */
	uint64_t at = key + (key >> 32) * 2654435761u;
	for (uint32_t step = 1; step <= KEEP_WINDOWS_MAX; at += step++) {
		*index = at % KEEP_WINDOWS_MAX;
		if (keep->windows[*index] == 0)
			keep->windows[*index] = key;
		if (keep->windows[*index] == key)
			return 0;
	}
	return pool_refuse_fixed(&windows_rule, NULL);
}

int keep_add(struct keep *keep, const void *bytes, size_t size, uint64_t *place)
{
	const char *const from = bytes;
	size_t written = 0;
	while (written < size) {
		const ssize_t count = pwrite(keep->fd, from + written, size - written,
		                             (off_t)(keep->head->end + written));
		if (count < 0)
			return -errno;
		written += (size_t)count;
	}
	*place = keep->head->end;
	keep->head->end += size;
	return 0;
}

int keep_read(const struct keep *keep, uint64_t place, uint64_t size, char **bytes)
{
	size_t got = 0;
	if (place < MAPPED_SIZE || size > keep->head->end || place > keep->head->end - size)
		return -EPROTO;
	char *const to = malloc(size + 1);
	if (to == NULL)
		return -ENOMEM;
	while (got < size) {
		const ssize_t count = pread(keep->fd, to + got, size - got, (off_t)(place + got));
		if (count <= 0) {
			free(to);
			return count < 0 ? -errno : -EPROTO;
		}
		got += (size_t)count;
	}
	to[size] = '\0';
	*bytes = to;
	return 0;
}

int keep_put(struct keep *keep, uint32_t mark, const void *bytes, size_t size)
{
	uint32_t number = 0;
	uint64_t place = 0;
	if (size == 0)
		return 0;
	int rc = keep_add(keep, bytes, size, &place);
	rc = rc != 0 ? rc : keep_take(keep, &number);
	if (rc == 0)
		keep->files[number] = (struct keep_file){.dirty = mark, .rest = place, .rest_size = size};
	return rc;
}

int keep_fetch(struct keep *keep, uint32_t mark, char **bytes, size_t *size)
{
	*bytes = NULL;
	*size = 0;
	for (uint32_t number = 0; number < keep->head->file_end; number++) {
		const struct keep_file file = keep->files[number];
		if (file.type != 0 || file.dirty != mark)
			continue;
		const int rc = keep->head->ended != 0 ? keep_read(keep, file.rest, file.rest_size, bytes) : 0;
		*size = *bytes != NULL ? file.rest_size : 0;
		keep_give(keep, number);
		return rc;
	}
	return 0;
}

void keep_advance(struct keep_file *file, uint64_t *place, uint64_t request, uint64_t to, uint32_t taken)
{
	/* The process may crash between any two stores, so the fences save the old position before it changes. */
	file->reader.before = *place;
	file->reader.taken_before = file->reader.taken;
	atomic_signal_fence(memory_order_seq_cst);
	file->reader.answered = request;
	atomic_signal_fence(memory_order_seq_cst);
	*place = to;
	file->reader.taken = taken;
}

bool keep_retract(struct keep_file *file, uint64_t *place, uint64_t request)
{
	if (file->reader.answered != request)
		return false;
	*place = file->reader.before;
	file->reader.taken = file->reader.taken_before;
	atomic_signal_fence(memory_order_seq_cst);
	file->reader.answered = 0;
	return true;
}
