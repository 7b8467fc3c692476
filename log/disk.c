/* The operating system's files as a log_disk. */
#include "log/log.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define CACHE_LINE_SIZE 64u
#define GATHER_PAGES_MAX 16384u  /* from the first piece to the last */
#define FOLIO_SIZE_MAX 0x200000U /* the largest unit of the page cache, where pages have 4 KiB */
#define ADVICE_SIZE 0x10000U     /* the kernel cuts longer advice to the device's readahead */

static int disk_open(struct log_disk *disk, const char *path, int flags)
{
	/* Reading must not make the kernel note when. It lets only the file's owner say so. */
	int fd = open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NOATIME, 0600);
	if (fd < 0 && errno == EPERM)
		fd = open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
	return fd < 0 ? -errno : fd;
}

static void disk_close(struct log_disk *disk, int handle)
{
	close(handle);
}

/* A read that may wait takes the plainer call: it is a tenth faster where all is cached. */
static ssize_t read_once(int handle, void *data, size_t size, uint64_t position, bool wait)
{
	struct iovec piece = {.iov_base = data, .iov_len = size};
	return wait ? pread(handle, data, size, (off_t)position)
	            : preadv2(handle, &piece, 1, (off_t)position, RWF_NOWAIT);
}

static ssize_t disk_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	size_t done = 0;
	while (done < size) {
		ssize_t count = read_once(handle, (char *)data + done, size - done, position + done, wait);
		if (count < 0 && errno == EINTR)
			continue;
		/* A filesystem that cannot promise not to block says EOPNOTSUPP. */
		if (count < 0 && !wait && (errno == EAGAIN || errno == EOPNOTSUPP))
			return done > 0 ? (ssize_t)done : -EAGAIN;
		/* Direct reads pass on what the device says of a bad sector, or of a wrong checksum. */
		if (count < 0)
			return errno == ENODATA || errno == EILSEQ ? -EIO : -errno;
		if (count == 0)
			break;
		done += (size_t)count;
	}
	return (ssize_t)done;
}

/* The kernel reads ahead in folios, and fails a whole folio for one bad sector. So drop those, and have the range
 * cached by advice, which makes single pages. */
static void disk_isolate(struct log_disk *disk, int handle, size_t size, uint64_t position)
{
	const uint64_t begin = position / FOLIO_SIZE_MAX * FOLIO_SIZE_MAX, end = position + size;
	(void)posix_fadvise(handle, (off_t)begin, (off_t)roundup(end - begin, FOLIO_SIZE_MAX), POSIX_FADV_DONTNEED);
	for (uint64_t at = position; at < end; at += ADVICE_SIZE)
		(void)posix_fadvise(handle, (off_t)at, (off_t)MIN(ADVICE_SIZE, end - at), POSIX_FADV_WILLNEED);
}

static int disk_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	size_t done = 0;
	while (done < size) {
		ssize_t count = pwrite(handle, (const char *)data + done, size - done, (off_t)(position + done));
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return -errno;
		if (count == 0)
			return -ENOSPC;
		done += (size_t)count;
	}
	return 0;
}

/* A sync that was interrupted has not failed yet: the call is made again. Any other error is final. */
static int sync_handle(int fd, int (*sync)(int fd))
{
	int rc;
	do
		rc = sync(fd);
	while (rc != 0 && errno == EINTR);
	return rc == 0 ? 0 : -errno;
}

static int disk_sync(struct log_disk *disk, int handle)
{
	return sync_handle(handle, fdatasync);
}

static int disk_size(struct log_disk *disk, int handle, uint64_t *size)
{
	struct stat stat;
	if (fstat(handle, &stat) != 0)
		return -errno;
	*size = (uint64_t)stat.st_size;
	return 0;
}

static int disk_rename(struct log_disk *disk, const char *from, const char *to)
{
	if (rename(from, to) != 0)
		return -errno;
	/* See struct log_stamps. */
	utimensat(AT_FDCWD, to, NULL, AT_SYMLINK_NOFOLLOW);
	return 0;
}

static int disk_remove(struct log_disk *disk, const char *path)
{
	return unlink(path) == 0 ? 0 : -errno;
}

static int disk_make_folder(struct log_disk *disk, const char *path)
{
	if (mkdir(path, 0700) == 0)
		return 0;
	if (errno != EEXIST)
		return -errno;
	struct stat stat_of;
	if (stat(path, &stat_of) != 0)
		return -errno;
	return S_ISDIR(stat_of.st_mode) ? 0 : -ENOTDIR;
}

static int disk_sync_folder(struct log_disk *disk, const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	int rc = sync_handle(fd, fsync);
	close(fd);
	return rc;
}

static int disk_list(struct log_disk *disk, const char *path, int (*cb)(const char *name, void *arg), void *arg)
{
	DIR *folder = opendir(path);
	if (folder == NULL)
		return -errno;
	int rc = 0;
	while (rc == 0) {
		errno = 0;
		struct dirent *entry = readdir(folder);
		if (entry == NULL) {
			rc = -errno;
			break;
		}
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			rc = cb(entry->d_name, arg);
	}
	closedir(folder);
	return rc;
}

static int disk_lock(struct log_disk *disk, int handle)
{
	if (flock(handle, LOCK_EX | LOCK_NB) == 0)
		return 0;
	return errno == EWOULDBLOCK ? -EBUSY : -errno;
}

static int disk_space(struct log_disk *disk, const char *path, uint64_t *size)
{
	struct statvfs space;
	if (statvfs(path, &space) != 0)
		return -errno;
	*size = (uint64_t)space.f_bavail * space.f_frsize;
	return 0;
}

static int disk_resize(struct log_disk *disk, int handle, uint64_t size)
{
	struct stat stat;
	if (fstat(handle, &stat) != 0)
		return -errno;
	if (size < (uint64_t)stat.st_size)
		return ftruncate(handle, (off_t)size) == 0 ? 0 : -errno;
	const bool holes = stat.st_blocks * S_BLKSIZE < stat.st_size;
	const off_t from = holes ? 0 : stat.st_size;
	int rc = 0;
	while (from < (off_t)size && (rc = posix_fallocate(handle, from, (off_t)size - from)) == EINTR)
		continue;
	return -rc;
}

static int disk_largest(struct log_disk *disk, uint64_t *size)
{
	struct rlimit limit;
	if (getrlimit(RLIMIT_FSIZE, &limit) != 0)
		return -errno;
	*size = limit.rlim_cur == RLIM_INFINITY ? UINT64_MAX : limit.rlim_cur;
	return 0;
}

static uint64_t ns_of(const struct statx *stat, unsigned bit, const struct statx_timestamp *time)
{
	return (stat->stx_mask & bit) != 0 ? (uint64_t)time->tv_sec * 1000000000u + time->tv_nsec : 0;
}

/* Inode numbers would tell a copy as well where they outlive a remount; not every overlay or network filesystem's do. */
static int disk_stamps(struct log_disk *disk, const char *path, struct log_stamps *stamps)
{
	struct statx stat;
	if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_BTIME | STATX_MTIME | STATX_CTIME, &stat) != 0)
		return -errno;
	*stamps = (struct log_stamps){.born_ns = ns_of(&stat, STATX_BTIME, &stat.stx_btime),
	                              .written_ns = ns_of(&stat, STATX_MTIME, &stat.stx_mtime),
	                              .changed_ns = ns_of(&stat, STATX_CTIME, &stat.stx_ctime)};
	return 0;
}

static int disk_make_link(struct log_disk *disk, const char *target, const char *path)
{
	return symlink(target, path) == 0 ? 0 : -errno;
}

static void *disk_map(struct log_disk *disk, int handle, size_t size)
{
	void *map = mmap(NULL, size, PROT_READ, MAP_SHARED, handle, 0);
	if (map == MAP_FAILED)
		return NULL;
	/* A page fault must not start reading ahead. */
	madvise(map, size, MADV_RANDOM);
	return map;
}

static void disk_unmap(struct log_disk *disk, void *map, size_t size)
{
	munmap(map, size);
}

static bool are_resident(const struct iovec *pieces, size_t count)
{
	unsigned char resident[GATHER_PAGES_MAX];
	const size_t page = (size_t)getpagesize();
	char *first = (char *)pieces[0].iov_base - (uintptr_t)pieces[0].iov_base % page;
	const size_t span = (size_t)((char *)pieces[count - 1].iov_base - first) + pieces[count - 1].iov_len;
	if (span > sizeof resident * page || mincore(first, span, resident) != 0)
		return false;
	for (size_t i = 0; i < count; i++) {
		const size_t at = (size_t)((char *)pieces[i].iov_base - first);
		/* The kernel would wait for each piece in turn. Long ones the processor fetches by itself. */
		for (size_t k = 0; k < pieces[i].iov_len && k < page; k += CACHE_LINE_SIZE)
			__builtin_prefetch((char *)pieces[i].iov_base + k, 0, 2);
		for (size_t k = at / page; k * page < at + pieces[i].iov_len; k++)
			if ((resident[k] & 1) == 0)
				return false;
	}
	return true;
}

/* The kernel copies, so that an unreadable page is an error and not SIGBUS. The pieces are the call's local side, whose pages
 * it need not pin. */
static bool disk_gather(struct log_disk *disk, void *data, size_t size, const struct iovec *pieces, size_t count)
{
	const struct iovec to = {.iov_base = data, .iov_len = size};
	return are_resident(pieces, count) && process_vm_writev(getpid(), pieces, count, &to, 1, 0) == (ssize_t)size;
}

static void disk_pause(struct log_disk *disk, unsigned ms)
{
	struct timespec left = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
	while (nanosleep(&left, &left) != 0 && errno == EINTR)
		continue;
}

struct log_disk *log_disk_posix(void)
{
	static struct log_disk disk = {
		.open = disk_open,
		.close = disk_close,
		.read = disk_read,
		.write = disk_write,
		.sync = disk_sync,
		.size = disk_size,
		.rename = disk_rename,
		.remove = disk_remove,
		.make_folder = disk_make_folder,
		.sync_folder = disk_sync_folder,
		.list = disk_list,
		.lock = disk_lock,
		.space = disk_space,
		.resize = disk_resize,
		.largest = disk_largest,
		.stamps = disk_stamps,
		.make_link = disk_make_link,
		.map = disk_map,
		.unmap = disk_unmap,
		.gather = disk_gather,
		.isolate = disk_isolate,
		.pause = disk_pause,
	};
	return &disk;
}
