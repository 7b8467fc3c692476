/* directory_calls: what directory.c and directory_queue.c share. */
#ifndef CLOG_FS_SPOOL_DIRECTORY_CALLS_H
#define CLOG_FS_SPOOL_DIRECTORY_CALLS_H

#include "fs/spool/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#define MARKS ".times" /* after a queue's number */
#define DIGITS 16U     /* of a number in a name, in hexadecimal */
#define HEX "0123456789abcdef"
#define PAGE 4096U
#define PUNCH (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)

static inline int outcome(long result)
{
	return result < 0 ? -errno : 0;
}

static inline int open_file(const struct directory *dir, const char *path, int flags)
{
	const int fd = openat(dir->fd, path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
	return fd < 0 ? -errno : fd;
}

/* Closes the descriptor, and passes the status on. */
static inline int closing(int fd, int status)
{
	close(fd);
	return status;
}

/* Returns 0 if the file has no writer, -EAGAIN if it has, or another error if the filesystem cannot tell. */
static inline int try_lease(const struct directory *dir, const char *path, int flags)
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

#endif
