/* A slot: magic, the value's size, the generation, the value, extra bytes, zeros, and the CRC32C of all before it in
 * the last four bytes. Generation g stands in slot g % 2. */
#include "log/log.h"

#include "base/error/error.h"
#include "log/bytes.h"
#include "log/crc.h"
#include "log/pages.h"
#include "log/repair/scrub_job.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define SLOT_MAGIC 0x4c4c4543u /* "CELL" */
#define SLOT_VALUE 16
#define SLOT_CHECKSUM (LOG_CELL_SLOT_SIZE - 4)
#define MIRROR PAGES_SIZE /* the position of the third slot */

static_assert(SLOT_VALUE + LOG_CELL_VALUE_SIZE_MAX <= SLOT_CHECKSUM, "a value fits its slot");

static void slot_encode(unsigned char *slot, uint64_t generation, const void *value, size_t size,
                        struct log_cell_extra extra)
{
	assert(size + extra.size <= LOG_CELL_VALUE_SIZE_MAX);
	memset(slot, 0, LOG_CELL_SLOT_SIZE);
	put_u32(slot, SLOT_MAGIC);
	put_u32(slot + 4, (uint32_t)size);
	put_u64(slot + 8, generation);
	memcpy(slot + SLOT_VALUE, value, size);
	if (extra.size > 0)
		memcpy(slot + SLOT_VALUE + size, extra.bytes, extra.size);
	put_u32(slot + SLOT_CHECKSUM, crc32c(slot, SLOT_CHECKSUM));
}

/* The slot's generation, 0 when it is not valid. */
static uint64_t slot_generation(const unsigned char *slot, unsigned place, size_t size)
{
	uint64_t generation = take_u64(slot + 8);
	bool valid = take_u32(slot) == SLOT_MAGIC && take_u32(slot + 4) == size && generation % 2 == place &&
	             take_u32(slot + SLOT_CHECKSUM) == crc32c(slot, SLOT_CHECKSUM);
	return valid ? generation : 0;
}

int log_cell_read_extra(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, void *value,
                        size_t size, struct log_cell_extra extra)
{
	assert(size + extra.size <= LOG_CELL_VALUE_SIZE_MAX);
	unsigned char slots[LOG_CELL_SIZE] = {0};
	ssize_t count = pages_read(disk, handle, slots, sizeof slots, position, true);
	if (count < 0)
		return (int)count;
	uint64_t even = slot_generation(slots, 0, size), odd = slot_generation(slots + LOG_CELL_SLOT_SIZE, 1, size);
	const int unreadable = even == 0 && odd == 0 ? pages_unreadable(disk, handle, sizeof slots, position) : 0;
	if (unreadable != 0)
		return unreadable < 0 ? unreadable : LOG_CELL_UNREADABLE;
	if (even == 0 && odd == 0)
		return are_zeros(slots, sizeof slots) && count == sizeof slots ? -ENODATA : -EBADMSG;
	const unsigned char *newer = even > odd ? slots : slots + LOG_CELL_SLOT_SIZE;
	memcpy(value, newer + SLOT_VALUE, size);
	if (extra.size > 0)
		memcpy(extra.bytes, newer + SLOT_VALUE + size, extra.size);
	cell->generation = even > odd ? even : odd;
	cell->flawed = even == 0 || odd == 0;
	return 0;
}

int log_cell_read(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, void *value, size_t size)
{
	return log_cell_read_extra(cell, disk, handle, position, value, size, (struct log_cell_extra){0});
}

int log_cell_write_extra(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, const void *value,
                         size_t size, struct log_cell_extra extra)
{
	unsigned char slot[LOG_CELL_SLOT_SIZE];
	uint64_t generation = cell->generation + 1;
	slot_encode(slot, generation, value, size, extra);
	int rc = pages_write(disk, handle, slot, sizeof slot, position + generation % 2 * LOG_CELL_SLOT_SIZE);
	if (rc == 0)
		cell->generation = generation;
	return rc;
}

int log_cell_write(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, const void *value,
                   size_t size)
{
	return log_cell_write_extra(cell, disk, handle, position, value, size, (struct log_cell_extra){0});
}

/* Takes the third slot's value if it is newer than the one that was read. */
static int read_mirror(struct log_cell *cell, struct log_disk *disk, int handle, void *value, size_t size)
{
	unsigned char slot[LOG_CELL_SLOT_SIZE] = {0};
	const ssize_t count = pages_read(disk, handle, slot, sizeof slot, MIRROR, true);
	const uint64_t generation = slot_generation(slot, take_u64(slot + 8) % 2, size);
	if (count < 0 || generation <= cell->generation)
		return count < 0 ? (int)count : 0;
	memcpy(value, slot + SLOT_VALUE, size);
	cell->generation = generation;
	return 0;
}

static int write_mirror(const struct log_cell *cell, struct log_disk *disk, int handle, const void *value, size_t size)
{
	unsigned char slot[LOG_CELL_SLOT_SIZE];
	slot_encode(slot, cell->generation, value, size, (struct log_cell_extra){0});
	const int rc = pages_write(disk, handle, slot, sizeof slot, MIRROR);
	return log_lacks(rc) ? 0 : rc;
}

/* Writes a value as it was read once more, in its place: a sync that failed has left it in memory alone, and the next one
 * would find nothing to write. */
static int settle(const struct log_cell *cell, struct log_disk *disk, int handle, const void *value, size_t size)
{
	struct log_cell before = {.generation = cell->generation - 1};
	int rc = log_cell_write(&before, disk, handle, 0, value, size);
	return rc == 0 ? disk->sync(disk, handle) : rc;
}

static int load(struct log_disk *disk, const char *path, bool durably, struct log_cell *cell, void *value, size_t size,
                struct clog_error *err)
{
	int handle = disk->open(disk, path, durably ? O_RDWR : O_RDONLY);
	if (handle < 0)
		return clog_error_set(err, handle, "%s: %s", path, strerror(-handle));
	int rc = log_cell_read(cell, disk, handle, 0, value, size);
	bool corrupt = rc == -ENODATA || rc == -EBADMSG;
	if (rc == 0 && cell->mirrored)
		rc = read_mirror(cell, disk, handle, value, size);
	if (rc == 0 && durably)
		rc = settle(cell, disk, handle, value, size);
	disk->close(disk, handle);
	if (corrupt)
		return clog_error_set(err, -EBADMSG, "%s: corrupt: the file contains no valid data", path);
	if (rc != 0)
		return clog_error_set(err, rc, "%s: %s", path, strerror(rc == LOG_CELL_UNREADABLE ? EIO : -rc));
	return 0;
}

int log_disk_path(char *path, const char *folder, const char *name, struct clog_error *err)
{
	if (snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX)
		return 0;
	return clog_error_set(err, -ENAMETOOLONG, "%s: path too long", folder);
}

int log_disk_lock(struct log_disk *disk, const char *folder, const char *name, const char *busy, int *handle,
                  struct clog_error *err)
{
	char path[PATH_MAX];
	int rc = log_disk_path(path, folder, name, err);
	if (rc != 0)
		return rc;
	*handle = disk->open(disk, path, O_RDWR | O_CREAT);
	if (*handle < 0)
		return clog_error_set(err, *handle, "%s: %s", path, strerror(-*handle));
	rc = disk->lock(disk, *handle);
	if (rc == -EBUSY)
		return clog_error_set(err, rc, "%s: %s", folder, busy);
	return rc == 0 ? 0 : clog_error_set(err, rc, "%s: cannot lock the file: %s", path, strerror(-rc));
}

int log_cell_load(struct log_disk *disk, const char *path, struct log_cell *cell, void *value, size_t size,
                  struct clog_error *err)
{
	return load(disk, path, true, cell, value, size, err);
}

int log_cell_peek(struct log_disk *disk, const char *path, struct log_cell *cell, void *value, size_t size,
                  struct clog_error *err)
{
	return load(disk, path, false, cell, value, size, err);
}

/* Both slots get the value, one after the other is durable: a torn write hurts the slot that is being written, and what
 * rots later has a twin. */
static int write_twice(struct log_disk *disk, int handle, struct log_cell *cell, const void *value, size_t size)
{
	for (int i = 0; i < 2; i++) {
		int rc = log_cell_write(cell, disk, handle, 0, value, size);
		if (rc == 0 && i == 1 && cell->mirrored)
			rc = write_mirror(cell, disk, handle, value, size);
		if (rc == 0)
			rc = disk->sync(disk, handle);
		if (rc != 0)
			return rc;
	}
	return 0;
}

static int save(struct log_disk *disk, const char *folder, const char *path, struct log_cell *cell, const void *value,
                size_t size)
{
	char fresh[PATH_MAX];
	bool create = cell->generation == 0;
	if (create && snprintf(fresh, sizeof fresh, "%s.new", path) >= (int)sizeof fresh)
		return -ENAMETOOLONG;
	int handle = disk->open(disk, create ? fresh : path, create ? O_RDWR | O_CREAT : O_RDWR);
	if (handle < 0)
		return handle;
	int rc = write_twice(disk, handle, cell, value, size);
	disk->close(disk, handle);
	if (rc == 0 && create)
		rc = disk->rename(disk, fresh, path);
	if (rc == 0 && create)
		rc = disk->sync_folder(disk, folder);
	/* Whether it has its name or not, the next try makes another. */
	if (rc != 0 && create)
		cell->generation = 0;
	return rc;
}

int log_cell_save(struct log_disk *disk, const char *folder, const char *path, struct log_cell *cell, const void *value,
                  size_t size, struct clog_error *err)
{
	int rc = save(disk, folder, path, cell, value, size);
	return rc == 0 ? 0 : clog_error_set(err, rc, "%s: write failed: %s", path, strerror(-rc));
}

/* Gives the other slot the value of a valid one, under the generation before. */
static int copy_slot(struct log_disk *disk, const char *path, const unsigned char *slot)
{
	const uint64_t generation = take_u64(slot + 8);
	struct log_cell cell = {.generation = generation < 2 ? generation : generation - 2};
	const int handle = disk->open(disk, path, O_RDWR);
	if (handle < 0)
		return handle;
	int rc = log_cell_write(&cell, disk, handle, 0, slot + SLOT_VALUE, take_u32(slot + 4));
	if (rc == 0)
		rc = disk->sync(disk, handle);
	disk->close(disk, handle);
	return rc;
}

int cell_scrub(struct log_disk *reader, struct log_disk *writer, const char *path)
{
	unsigned char slots[2][LOG_CELL_SLOT_SIZE] = {0};
	bool valid[2];
	const int handle = reader->open(reader, path, O_RDONLY);
	if (handle < 0)
		return handle;
	const ssize_t count = pages_read(reader, handle, slots, sizeof slots, 0, true);
	reader->close(reader, handle);
	if (count < 0)
		return (int)count;
	for (unsigned i = 0; i < 2; i++) {
		const uint32_t size = take_u32(slots[i] + 4);
		valid[i] = size <= LOG_CELL_VALUE_SIZE_MAX && slot_generation(slots[i], i, size) != 0;
	}
	const int rc = writer != NULL && valid[0] != valid[1] ? copy_slot(writer, path, slots[valid[1]]) : 0;
	return rc != 0 ? rc : valid[0] + valid[1];
}
