#include "fs/spool/directory.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK "lock"
#define PROBE "probe"  /* an empty file, on which a start tries a lease */
#define NEW_LINK "new" /* a link before it gets its name */
#define MARKS ".times" /* after a queue's number */
#define DIGITS 16U     /* of a number in a name, in hexadecimal */
#define HEX "0123456789abcdef"
#define PAGE 4096U
#define PUNCH (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)

static int outcome(long result)
{
	return result < 0 ? -errno : 0;
}

static int open_file(const struct directory *dir, const char *path, int flags)
{
	const int fd = openat(dir->fd, path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
	return fd < 0 ? -errno : fd;
}

/* Closes the descriptor, and passes the status on. */
static int closing(int fd, int status)
{
	close(fd);
	return status;
}

static const char *join(char path[static DIRECTORY_PATH_SIZE], const char *folder, const char *name)
{
	(void)snprintf(path, DIRECTORY_PATH_SIZE, "%s/%s", folder, name);
	return path;
}

/* ---- The directory ---- */

/* Returns 0 if the file has no writer, -EAGAIN if it has, or another error if the filesystem cannot tell. */
static int try_lease(const struct directory *dir, const char *path, int flags)
{
	const int fd = open_file(dir, path, O_RDONLY | flags);
	if (fd < 0)
		return fd;
	/* An open during the lease sends a signal. The usual one would end the process, but this one is ignored. */
	const int rc = outcome(fcntl(fd, F_SETSIG, SIGURG) != 0 ? -1 : fcntl(fd, F_SETLEASE, F_RDLCK));
	if (rc == 0)
		fcntl(fd, F_SETLEASE, F_UNLCK);
	return closing(fd, rc);
}

/* Another user who could put a folder there would write to any log in any user's name. */
static int check_directory(const char *path, struct clog_error *err)
{
	struct stat attr;
	const bool exists = stat(path, &attr) == 0;
	if (exists && !S_ISDIR(attr.st_mode))
		return clog_error_set(err, -ENOTDIR, "%s: cannot use it as the spool: it is not a folder", path);
	if (!exists || access(path, R_OK | W_OK | X_OK) != 0)
		return clog_error_set(err, -errno, "%s: cannot use it as the spool: %s", path, strerror(errno));
	if (attr.st_mode & S_IWOTH)
		return clog_error_set(err, -EPERM, "%s: all users may write to it; give the spool a new folder inside",
		                      path);
	if (attr.st_uid != geteuid() && attr.st_uid != 0)
		return clog_error_set(err, -EPERM, "%s: the spool belongs to user %u; run as that user", path,
		                      (unsigned)attr.st_uid);
	return 0;
}

static int refuse_shared(const char *path, struct clog_error *err)
{
	return clog_error_set(err, -EBUSY, "%s: another process uses this spool; give each its own folder", path);
}

int directory_check(const char *path, bool is_replacement, struct clog_error *err)
{
	char copy[PATH_MAX];
	struct flock lock = {.l_type = F_WRLCK};
	if (access(path, F_OK) != 0 && errno == ENOENT) {
		(void)snprintf(copy, sizeof copy, "%s", path);
		return access(dirname(copy), W_OK | X_OK) == 0
		               ? 0
		               : clog_error_set(err, -errno, "%s: cannot create the spool: %s", path, strerror(errno));
	}
	const int rc = check_directory(path, err);
	(void)snprintf(copy, sizeof copy, "%s/" LOCK, path);
	const int fd = rc != 0 || is_replacement ? -1 : open(copy, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return rc;
	const bool is_locked = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	return closing(fd, is_locked ? refuse_shared(path, err) : 0);
}

/* A lock of fcntl(2), which no child inherits: a child may outlive a crash. */
static int lock(struct directory *dir, const char *path, struct clog_error *err)
{
	dir->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	dir->lock = dir->fd < 0 ? -errno : open_file(dir, LOCK, O_RDWR | O_CREAT);
	const int rc = dir->lock < 0 ? dir->lock
	                             : outcome(fcntl(dir->lock, F_SETLK, &(struct flock){.l_type = F_WRLCK}));
	if (rc == -EAGAIN)
		return refuse_shared(path, err);
	if (rc != 0)
		return clog_error_set(err, rc, "%s/" LOCK ": %s", path, strerror(-rc));
	if (fallocate(dir->lock, PUNCH, 0, PAGE) != 0 && errno == EOPNOTSUPP)
		return clog_error_set(err, -EOPNOTSUPP,
		                      "%s: its filesystem cannot free parts of files; put the spool on ext4 or XFS",
		                      path);
	return 0;
}

int directory_open(struct directory *dir, const char *path, struct clog_error *err)
{
	*dir = (struct directory){.fd = -1, .lock = -1};
	const bool is_new = mkdir(path, 0700) == 0;
	if (!is_new && errno != EEXIST)
		return clog_error_set(err, -errno, "%s: cannot create the spool: %s", path, strerror(errno));
	int rc = check_directory(path, err);
	if (rc == 0)
		rc = lock(dir, path, err);
	if (rc != 0) {
		directory_close(dir);
		return rc;
	}
	if (is_new)
		directory_sync_folder(dir, "..");
	dir->has_leases = try_lease(dir, PROBE, O_CREAT) == 0;
	return 0;
}

void directory_close(struct directory *dir)
{
	if (dir->lock >= 0)
		close(dir->lock);
	if (dir->fd >= 0)
		close(dir->fd);
	*dir = (struct directory){.fd = -1, .lock = -1};
}

/* ---- Folders ---- */

void directory_name_folder(char folder[DIRECTORY_FOLDER_SIZE], const char *log)
{
	uint64_t random;
	arc4random_buf(&random, sizeof random);
	(void)snprintf(folder, DIRECTORY_FOLDER_SIZE, "%.*s.%016" PRIx64, (int)(DIRECTORY_FOLDER_SIZE - DIGITS - 2),
	               log, random);
}

bool directory_is_folder(const char *name)
{
	const char *const dot = strrchr(name, '.');
	return strlen(name) < DIRECTORY_FOLDER_SIZE && dot != NULL && dot > name && strlen(dot + 1) == DIGITS &&
	       strspn(dot + 1, HEX) == DIGITS;
}

static int make_folders(const struct directory *dir, const char *folder)
{
	char path[DIRECTORY_PATH_SIZE];
	if (mkdirat(dir->fd, folder, 0700) != 0 && errno != EEXIST)
		return -errno;
	return mkdirat(dir->fd, join(path, folder, DIRECTORY_NAMES), 0700) != 0 && errno != EEXIST ? -errno : 0;
}

/* Writes zeros, not just a reservation, so that later syncs of the file change no metadata. */
static int make_state(const struct directory *dir, const char *path)
{
	static const char zeros[DIRECTORY_STATE_SIZE];
	struct stat attr;
	if (fstatat(dir->fd, path, &attr, 0) == 0 && attr.st_size >= DIRECTORY_STATE_SIZE)
		return 0;
	const int fd = open_file(dir, path, O_WRONLY | O_CREAT | O_APPEND);
	if (fd < 0)
		return fd;
	const ssize_t size = write(fd, zeros, sizeof zeros);
	return closing(fd, size < 0 ? -errno : (size_t)size < sizeof zeros ? -ENOSPC : 0);
}

int directory_prepare(const struct directory *dir, const char *folder, const char *about)
{
	char path[DIRECTORY_PATH_SIZE];
	int rc = make_folders(dir, folder);
	if (rc == 0 && symlinkat(about, dir->fd, join(path, folder, DIRECTORY_ABOUT)) != 0 && errno != EEXIST)
		rc = -errno;
	if (rc == 0)
		rc = make_state(dir, join(path, folder, DIRECTORY_STATE ".0"));
	return rc != 0 ? rc : make_state(dir, join(path, folder, DIRECTORY_STATE ".1"));
}

int directory_list(const struct directory *dir, const char *folder, const char *subfolder,
                   int (*cb)(void *arg, const char *name), void *arg)
{
	char path[DIRECTORY_PATH_SIZE];
	const int fd = open_file(dir, subfolder != NULL ? join(path, folder, subfolder) : folder, O_DIRECTORY);
	DIR *const list = fd < 0 ? NULL : fdopendir(fd);
	if (list == NULL)
		return fd < 0 ? fd : closing(fd, -ENOMEM);
	int rc = 0;
	while (rc == 0) {
		errno = 0;
		const struct dirent *const entry = readdir(list);
		if (entry == NULL) {
			rc = -errno;
			break;
		}
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			rc = cb(arg, entry->d_name);
	}
	closedir(list);
	return rc;
}

struct removal {
	const struct directory *dir;
	const char *folder;
};

/* Anything but the folder's own files may be lines. */
static int refuse_others(void *arg, const char *name)
{
	static const char *const own[] = {DIRECTORY_ABOUT, DIRECTORY_NAMES, NEW_LINK, DIRECTORY_STATE ".0",
	                                  DIRECTORY_STATE ".1"};
	(void)arg;
	for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
		if (strcmp(name, own[i]) == 0)
			return 0;
	return strspn(name, HEX) == DIGITS && strcmp(name + DIGITS, MARKS) == 0 ? 0 : -ENOTEMPTY;
}

static int remove_name(void *arg, const char *name)
{
	const struct removal *const removal = arg;
	return directory_write_link(removal->dir, removal->folder, name, NULL);
}

static int remove_entry(void *arg, const char *name)
{
	const struct removal *const removal = arg;
	char path[DIRECTORY_PATH_SIZE];
	const int flags = strcmp(name, DIRECTORY_NAMES) == 0 ? AT_REMOVEDIR : 0;
	return outcome(unlinkat(removal->dir->fd, join(path, removal->folder, name), flags));
}

int directory_remove_folder(const struct directory *dir, const char *folder)
{
	struct removal removal = {dir, folder};
	int rc = directory_list(dir, folder, NULL, refuse_others, NULL);
	if (rc == 0) {
		directory_list(dir, folder, DIRECTORY_NAMES, remove_name, &removal);
		rc = directory_list(dir, folder, NULL, remove_entry, &removal);
	}
	return rc != 0 ? rc : outcome(unlinkat(dir->fd, folder, AT_REMOVEDIR));
}

int directory_sync_folder(const struct directory *dir, const char *folder)
{
	const int fd = open_file(dir, folder, O_DIRECTORY);
	return fd < 0 ? fd : closing(fd, outcome(fsync(fd)));
}

/* ---- Links ---- */

static const char *link_path(char path[static DIRECTORY_PATH_SIZE], const char *folder, const char *name)
{
	if (name == NULL)
		return join(path, folder, DIRECTORY_ABOUT);
	(void)snprintf(path, DIRECTORY_PATH_SIZE, "%s/" DIRECTORY_NAMES "/%s", folder, name);
	return path;
}

int directory_read_link(const struct directory *dir, const char *folder, const char *name,
                        char text[DIRECTORY_TEXT_SIZE])
{
	char path[DIRECTORY_PATH_SIZE];
	const ssize_t size = readlinkat(dir->fd, link_path(path, folder, name), text, DIRECTORY_TEXT_SIZE - 1);
	text[size < 0 ? 0 : size] = '\0';
	return outcome(size);
}

int directory_write_link(const struct directory *dir, const char *folder, const char *name, const char *text)
{
	char path[DIRECTORY_PATH_SIZE];
	char new[DIRECTORY_PATH_SIZE];
	link_path(path, folder, name);
	if (text == NULL)
		return unlinkat(dir->fd, path, 0) != 0 && errno != ENOENT ? -errno : 0;
	unlinkat(dir->fd, join(new, folder, NEW_LINK), 0);
	int rc = make_folders(dir, folder);
	if (rc == 0)
		rc = outcome(symlinkat(text, dir->fd, new));
	return rc != 0 ? rc : outcome(renameat(dir->fd, new, dir->fd, path));
}

int directory_rename_link(const struct directory *dir, const char *folder, const char *from, const char *to)
{
	char old[DIRECTORY_PATH_SIZE];
	char new[DIRECTORY_PATH_SIZE];
	return outcome(renameat(dir->fd, link_path(old, folder, from), dir->fd, link_path(new, folder, to)));
}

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

int directory_sync(const struct directory *dir, struct directory_queue *queue)
{
	char folder[DIRECTORY_PATH_SIZE];
	const int fd = directory_open_queue(dir, queue, O_RDONLY);
	if (fd < 0)
		return fd;
	int rc = closing(fd, outcome(fdatasync(fd)));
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

static int punch(const struct directory *dir, const char *path, uint64_t begin, uint64_t end)
{
	if (begin >= end)
		return 0;
	const int fd = open_file(dir, path, O_WRONLY);
	if (fd < 0)
		return fd;
	/* A punch holds up the file's writers, so the cached pages go before it. */
	posix_fadvise(fd, (off_t)begin, (off_t)(end - begin), POSIX_FADV_DONTNEED);
	return closing(fd, outcome(fallocate(fd, PUNCH, (off_t)begin, (off_t)(end - begin))));
}

int directory_free(const struct directory *dir, const struct directory_queue *queue, uint64_t begin, uint64_t end,
                   uint64_t mark)
{
	char path[DIRECTORY_PATH_SIZE];
	punch(dir, marks_of(queue, path), 0, mark * sizeof(struct directory_mark) / PAGE * PAGE);
	return punch(dir, queue->path, begin, end);
}

uint64_t directory_skip_freed(const struct directory *dir, const struct directory_queue *queue, uint64_t position)
{
	char page[PAGE];
	const int fd = directory_open_queue(dir, queue, O_RDONLY);
	if (fd < 0)
		return position;
	/* A freed range begins within a block, and only its whole blocks become a hole. */
	const off_t probe = (off_t)(position + PAGE - 1) / PAGE * PAGE;
	const off_t data = lseek(fd, probe, SEEK_DATA);
	const bool is_freed = data > probe && pread(fd, page, 1, (off_t)position) == 1 && page[0] == '\0';
	const ssize_t size = is_freed ? pread(fd, page, sizeof page, data) : 0;
	close(fd);
	ssize_t zeros = 0;
	while (zeros < size && page[zeros] == '\0')
		zeros++;
	return zeros < size ? (uint64_t)(data + zeros + (page[zeros] == '\n')) : position;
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
                         const struct directory_mark *mark)
{
	char path[DIRECTORY_PATH_SIZE];
	const int fd = open_file(dir, marks_of(queue, path), O_WRONLY | O_CREAT);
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
