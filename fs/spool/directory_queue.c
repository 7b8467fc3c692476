/* directory_queue: the calls of directory.h for a queue's lines and marks. */
#include "fs/spool/directory_calls.h"

#include "base/parse/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>

/* ---- Queues ---- */

void directory_name_queue(struct directory_queue *queue, const char *folder, uint64_t number, uint64_t user,
                          const char *name)
{
	*queue = (struct directory_queue){.number = number, .user = user};
	(void)snprintf(queue->path, sizeof queue->path, "%s/%016" PRIx64 "-%" PRIu32 "-%" PRIu32 "-%s", folder, number,
	               (uint32_t)user, (uint32_t)(user >> 32), name);
	queue->name = queue->path + strlen(queue->path) - strlen(name);
}

/* Reads a decimal id and the dash after it. */
static bool parse_id(const char **text, uint64_t *id)
{
	const size_t size = strcspn(*text, "-");
	const bool is_valid = (*text)[size] == '-' && parse_canonical_decimal(*text, size, UINT32_MAX, id);
	*text += size + is_valid;
	return is_valid;
}

bool directory_parse_queue(struct directory_queue *queue, const char *folder, const char *entry)
{
	uint64_t uid = 0;
	uint64_t gid = 0;
	if (strspn(entry, HEX) != DIGITS || entry[DIGITS] != '-')
		return false;
	const char *name = entry + DIGITS + 1;
	if (!parse_id(&name, &uid) || !parse_id(&name, &gid) || name[0] == '\0' || strlen(name) > SPOOL_NAME_MAX)
		return false;
	directory_name_queue(queue, folder, strtoull(entry, NULL, 16), gid << 32 | uid, name);
	return true;
}

static const char *folder_of(const struct directory_queue *queue, char path[static DIRECTORY_PATH_SIZE])
{
	(void)snprintf(path, DIRECTORY_PATH_SIZE, "%.*s", (int)strcspn(queue->path, "/"), queue->path);
	return path;
}

static const char *marks_of(const struct directory_queue *queue, char path[static DIRECTORY_PATH_SIZE])
{
	(void)snprintf(path, DIRECTORY_PATH_SIZE, "%.*s" MARKS, (int)(strcspn(queue->path, "/") + 1 + DIGITS),
	               queue->path);
	return path;
}

int directory_open_queue(const struct directory *dir, const struct directory_queue *queue, int flags)
{
	return open_file(dir, queue->path, flags);
}

bool directory_has_writer(const struct directory *dir, const struct directory_queue *queue)
{
	const int rc = dir->has_leases ? try_lease(dir, queue->path, 0) : 0;
	return rc != 0 && rc != -ENOENT;
}

static int read_file(const struct directory *dir, const char *path, void *to, size_t size, uint64_t position)
{
	const int fd = open_file(dir, path, O_RDONLY);
	if (fd < 0)
		return fd;
	for (size_t done = 0; done < size;) {
		const ssize_t count = pread(fd, (char *)to + done, size - done, (off_t)(position + done));
		if (count <= 0)
			return closing(fd, count < 0 ? -errno : -ENODATA);
		done += (size_t)count;
	}
	return closing(fd, 0);
}

int directory_read(const struct directory *dir, const struct directory_queue *queue, void *to, size_t size,
                   uint64_t position)
{
	return read_file(dir, queue->path, to, size, position);
}

/* Where the hole at that position of a file of that size ends. Without one, that is the position. */
static off_t hole_end(int fd, off_t position, off_t size)
{
	const off_t data = lseek(fd, position, SEEK_DATA);
	return data >= 0 ? data : errno == ENXIO ? MAX(position, size) : position;
}

int directory_cut_zeros(const struct directory *dir, const struct directory_queue *queue)
{
	char page[PAGE];
	struct stat attr;
	const int fd = directory_open_queue(dir, queue, O_RDWR);
	if (fd < 0 || fstat(fd, &attr) != 0)
		return fd < 0 ? fd : closing(fd, -errno);
	off_t end = attr.st_size;
	for (ssize_t rest = 0; rest == 0 && end > 0;) {
		const off_t begin = (end - 1) / PAGE * PAGE;
		if (hole_end(fd, begin, attr.st_size) > begin) /* it may have terabytes */
			break;
		rest = pread(fd, page, (size_t)(end - begin), begin);
		if (rest != end - begin)
			return closing(fd, -EIO);
		while (rest > 0 && page[rest - 1] == '\0')
			rest--;
		end = begin + rest;
	}
	return closing(fd, end < attr.st_size ? outcome(ftruncate(fd, end)) : 0);
}

int directory_end_line(const struct directory *dir, const struct directory_queue *queue)
{
	struct stat attr;
	char last = '\n';
	int rc = outcome(fstatat(dir->fd, queue->path, &attr, 0));
	if (rc == 0 && attr.st_size > 0)
		rc = directory_read(dir, queue, &last, 1, (uint64_t)attr.st_size - 1);
	if (rc != 0 || last == '\n')
		return rc;
	const int fd = directory_open_queue(dir, queue, O_WRONLY | O_APPEND);
	return fd < 0 ? fd : closing(fd, outcome(write(fd, "\n", 1)));
}

/* Goes on after the sync of the lines, which had that outcome. */
static int sync_name(const struct directory *dir, struct directory_queue *queue, int rc)
{
	char folder[DIRECTORY_PATH_SIZE];
	if (rc != 0)
		queue->has_failed = true;
	if (rc != 0 || queue->has_failed)
		return rc != 0 ? rc : -EIO;
	if (queue->is_durable)
		return 0;
	rc = directory_sync_folder(dir, folder_of(queue, folder));
	if (rc == 0)
		rc = outcome(fsync(dir->fd));
	queue->is_durable = rc == 0;
	if (rc == -EIO || rc == -ENOSPC)
		queue->has_failed = true;
	return rc;
}

int directory_sync(const struct directory *dir, struct directory_queue *queue)
{
	const int fd = directory_open_queue(dir, queue, O_RDONLY);
	return fd < 0 ? fd : sync_name(dir, queue, closing(fd, outcome(fdatasync(fd))));
}

/* msync(2) is Linux's fdatasync for a range. It needs a mapping of a writable descriptor, but none of its pages. */
int directory_sync_part(const struct directory *dir, struct directory_queue *queue, uint64_t begin, uint64_t end)
{
	const uint64_t first = begin - begin % (uint64_t)getpagesize();
	const int fd = directory_open_queue(dir, queue, O_RDWR);
	if (fd < 0)
		return fd;
	void *const part = mmap(NULL, end - first, PROT_NONE, MAP_SHARED, fd, (off_t)first);
	const int rc = outcome(part != MAP_FAILED ? msync(part, end - first, MS_SYNC) : fdatasync(fd));
	if (part != MAP_FAILED)
		munmap(part, end - first);
	return sync_name(dir, queue, closing(fd, rc));
}

static int punch(const struct directory *dir, const char *path, uint64_t begin, uint64_t end)
{
	struct stat attr;
	if (begin + PAGE > end)
		return -ERANGE;
	const int fd = open_file(dir, path, O_WRONLY);
	if (fd < 0 || fstat(fd, &attr) != 0)
		return fd < 0 ? fd : closing(fd, -errno);
	const uint64_t block = MAX(PAGE, MIN((uint64_t)attr.st_blksize, DIRECTORY_BLOCK_MAX));
	if (roundup(begin, block) + block > end)
		return closing(fd, -ERANGE);
	return closing(fd, outcome(fallocate(fd, PUNCH, (off_t)begin, (off_t)(end - begin))));
}

void directory_uncache(const struct directory *dir, const struct directory_queue *queue, uint64_t begin, uint64_t end)
{
	const int fd = begin < end ? directory_open_queue(dir, queue, O_RDONLY) : -1;
	if (fd >= 0)
		(void)closing(fd, posix_fadvise(fd, (off_t)begin, (off_t)(end - begin), POSIX_FADV_DONTNEED));
}

int directory_free(const struct directory *dir, const struct directory_queue *queue, uint64_t begin, uint64_t end,
                   uint64_t mark)
{
	char path[DIRECTORY_PATH_SIZE];
	punch(dir, marks_of(queue, path), 0, mark * sizeof(struct directory_mark) / PAGE * PAGE);
	return punch(dir, queue->path, begin, end);
}

/* Where the hole at the start of that page ends. Space that was never written counts as one only while it is not
 * cached. */
static uint64_t probe_page(const struct directory *dir, const struct directory_queue *queue, uint64_t page)
{
	struct stat attr;
	const int fd = directory_open_queue(dir, queue, O_RDONLY);
	if (fd < 0)
		return page;
	posix_fadvise(fd, (off_t)page, PAGE, POSIX_FADV_DONTNEED);
	const off_t end = hole_end(fd, (off_t)page, fstat(fd, &attr) == 0 ? attr.st_size : 0);
	close(fd);
	return (uint64_t)end;
}

/* Lines may have zeros, so only the filesystem can tell. It is asked about each page that has nothing else. */
size_t directory_find_hole(const struct directory *dir, const struct directory_queue *queue, const char *bytes,
                           size_t size, uint64_t position, uint64_t *end)
{
	static const char zeros[PAGE];
	for (uint64_t page = roundup(position, PAGE); page - position < size + PAGE; page += PAGE) {
		size_t at = MIN(page - position, size - 1); /* zeros at the end may lead to a hole in the next page */
		if (bytes[at] != '\0' || memcmp(bytes + at, zeros, MIN(PAGE, size - at)) != 0)
			continue;
		*end = probe_page(dir, queue, page);
		if (*end == page)
			continue;
		while (at > 0 && bytes[at - 1] == '\0')
			at--;
		return at;
	}
	return size;
}

int directory_remove(const struct directory *dir, const struct directory_queue *queue)
{
	char path[DIRECTORY_PATH_SIZE];
	unlinkat(dir->fd, marks_of(queue, path), 0);
	return unlinkat(dir->fd, queue->path, 0) != 0 && errno != ENOENT ? -errno : 0;
}

/* ---- Marks ---- */

uint64_t directory_count_marks(const struct directory *dir, const struct directory_queue *queue)
{
	char path[DIRECTORY_PATH_SIZE];
	struct stat attr;
	if (fstatat(dir->fd, marks_of(queue, path), &attr, 0) != 0)
		return 0;
	return (uint64_t)attr.st_size / sizeof(struct directory_mark);
}

int directory_write_mark(const struct directory *dir, const struct directory_queue *queue, uint64_t index,
                         const struct directory_mark *mark, bool creates)
{
	char path[DIRECTORY_PATH_SIZE];
	const int fd = open_file(dir, marks_of(queue, path), O_WRONLY | (creates ? O_CREAT : 0));
	if (fd < 0)
		return fd;
	return closing(fd, pwrite(fd, mark, sizeof *mark, (off_t)(index * sizeof *mark)) == sizeof *mark ? 0 : -EIO);
}

int directory_read_mark(const struct directory *dir, const struct directory_queue *queue, uint64_t index,
                        struct directory_mark *mark)
{
	char path[DIRECTORY_PATH_SIZE];
	return read_file(dir, marks_of(queue, path), mark, sizeof *mark, index * sizeof *mark);
}
