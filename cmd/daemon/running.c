#include "cmd/daemon/running.h"

#include "cmd/options/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#define PROC_PATH_SIZE 64u
#define LOOK_MS 10

/* Splits `size` bytes of NUL-terminated strings into a NULL-terminated list, in a single allocation. */
static char **split(const char *text, size_t size)
{
	size_t count = 0;
	for (size_t i = 0; i < size; i++)
		count += text[i] == '\0';
	char **const words = malloc((count + 1) * sizeof *words + size);
	if (words == NULL)
		return NULL;
	char *word = memcpy(words + count + 1, text, size);
	for (size_t i = 0; i < count; i++, word += strlen(word) + 1)
		words[i] = word;
	words[count] = NULL;
	return words;
}

char **running_words(pid_t pid, const char *file)
{
	char path[PROC_PATH_SIZE], **words = NULL;
	snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, file);
	FILE *const stream = fopen(path, "re");
	if (stream == NULL)
		return NULL;
	char *const text = malloc(RUNNING_WORDS_SIZE_MAX + 1);
	const size_t size = text == NULL ? 0 : fread(text, 1, RUNNING_WORDS_SIZE_MAX + 1, stream);
	if (size > RUNNING_WORDS_SIZE_MAX)
		errno = E2BIG;
	else if (text != NULL && !ferror(stream))
		words = split(text, size);
	if (words != NULL)
		process_drop_loader(words);
	const int error = errno;
	free(text);
	fclose(stream);
	errno = error;
	return words;
}

/* Whether this process's arguments are its parent's plus one more, as when the parent adds --check. */
static bool is_parents_check(char *const *arguments)
{
	char **const parents = running_words(getppid(), "cmdline");
	size_t i = 0;
	while (parents != NULL && parents[i] != NULL && arguments[i] != NULL && strcmp(parents[i], arguments[i]) == 0)
		i++;
	const bool same = i > 0 && parents[i] == NULL && arguments[i] != NULL && arguments[i + 1] == NULL;
	free(parents);
	return same;
}

pid_t running_asker(char *const *arguments)
{
	const char *const service = getenv("MAINPID");
	if (is_parents_check(arguments))
		return getppid();
	return service == NULL ? 0 : (pid_t)strtol(service, NULL, 10);
}

/* Returns the pid in a line of /proc/locks, "1: FLOCK ADVISORY WRITE 1234 fe:01:5678 0 EOF", if it locks the inode. */
static pid_t locker_of(char *line, ino_t inode)
{
	char *fields[6], *rest = NULL;
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
		if ((fields[i] = strtok_r(i == 0 ? line : NULL, " ", &rest)) == NULL)
			return 0;
	const char *const number = strrchr(fields[5], ':');
	if (strcmp(fields[1], "FLOCK") != 0 || number == NULL || strtoull(number + 1, NULL, 10) != inode)
		return 0;
	return (pid_t)strtol(fields[4], NULL, 10);
}

/* Whether is(link, arg) holds for the /proc link of any descriptor of a process. Also true if /proc denies access. */
static bool any_descriptor(pid_t pid, bool (*is)(const char *link, const void *arg), const void *arg)
{
	char folder[PROC_PATH_SIZE], link[PROC_PATH_SIZE + NAME_MAX + 1];
	snprintf(folder, sizeof folder, "/proc/%d/fd", (int)pid);
	DIR *const directory = opendir(folder);
	if (directory == NULL)
		return errno == EACCES;
	bool found = false;
	for (const struct dirent *entry; !found && (entry = readdir(directory)) != NULL;) {
		snprintf(link, sizeof link, "%s/%s", folder, entry->d_name);
		errno = 0;
		found = is(link, arg) || errno == EACCES;
	}
	closedir(directory);
	return found;
}

static bool is_file(const char *link, const void *arg)
{
	const struct stat *const wanted = arg;
	struct stat attr;
	return stat(link, &attr) == 0 && attr.st_dev == wanted->st_dev && attr.st_ino == wanted->st_ino;
}

/* Reads /proc/locks instead of trying the lock, which could keep a clogd that is just starting from getting it. */
pid_t running_holder(const char *data)
{
	char path[PATH_MAX], line[256];
	struct stat lock;
	if (snprintf(path, sizeof path, "%s/lock", data) >= (int)sizeof path || stat(path, &lock) != 0)
		return 0;
	FILE *const locks = fopen("/proc/locks", "re");
	pid_t holder = 0;
	while (locks != NULL && holder == 0 && fgets(line, sizeof line, locks) != NULL) {
		/* Compare only inodes, then verify: on Btrfs and overlayfs the device differs from stat's. */
		const pid_t pid = locker_of(line, lock.st_ino);
		holder = pid > 0 && any_descriptor(pid, is_file, &lock) ? pid : 0;
	}
	if (locks != NULL)
		fclose(locks);
	return holder;
}

static bool has_target(const char *link, const void *target)
{
	char text[PATH_MAX];
	const ssize_t size = readlink(link, text, sizeof text);
	return size == (ssize_t)strlen(target) && memcmp(text, target, (size_t)size) == 0;
}

bool running_has_open(pid_t pid, const char *target)
{
	return pid > 0 && any_descriptor(pid, has_target, target);
}

static bool is_mounted(const char *mount)
{
	struct statfs filesystem;
	return statfs(mount, &filesystem) == 0 && filesystem.f_type == FUSE_SUPER_MAGIC;
}

bool running_lost_mount(pid_t pid, const char *mount)
{
	char path[PATH_MAX];
	return realpath(mount, path) != NULL && running_has_open(pid, path) && !is_mounted(path);
}

/* Polls the lock itself, because /proc/locks may omit a line while other locks change. */
void running_await_stop(const char *data, const char *mount)
{
	char path[PATH_MAX];
	if (is_mounted(mount) || snprintf(path, sizeof path, "%s/lock", data) >= (int)sizeof path)
		return;
	const int lock = open(path, O_RDONLY | O_CLOEXEC);
	if (lock < 0)
		return;
	for (int past_ms = 0; past_ms < RUNNING_STOP_MS && flock(lock, LOCK_SH | LOCK_NB) != 0; past_ms += LOOK_MS)
		(void)poll(NULL, 0, LOOK_MS);
	close(lock);
}
